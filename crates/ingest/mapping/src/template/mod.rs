//! Project templates for a cluster's own data. Their parts, in `templates/parts.yaml`, read
//! business events and concept tags, and never the user's tables.

mod choices;
mod concepts;
mod inputs;
mod parts;
mod plan;
mod render;
mod result;
#[cfg(test)]
mod tests;

pub use self::choices::Choices;
pub use self::plan::{TemplateRequest, conflicts, plan};
pub use self::result::{
    DocumentState, MappedDocument, MappedField, MappedProject, MappedTable, MissingInput,
    MissingKind,
};
