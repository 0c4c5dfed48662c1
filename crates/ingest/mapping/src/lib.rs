//! Rewrites the documents of a project template for tables that already exist, and proposes
//! [business events](events) for them.
//!
//! It changes nothing: it returns documents, which a client then applies.
//!
//! ```
//! use tagma_mapping::{Destination, DocumentState, Template};
//!
//! let tables = "{table: sales, kind: events, identifiers: {id: id}, time: at, \
//!               columns: {at: timestamp, amount: int}}";
//! let tags = "{tag: spend, aggregate: {table: sales, function: sum, column: amount}}";
//! let template = Template::parse(&[tables, tags], &[])?;
//! let mapped = template.map(&Destination::default(), &Default::default())?;
//! assert_eq!(mapped.documents[0].state, DocumentState::LeftOut);
//! assert_eq!(mapped.documents[0].missing[0].key, "sales");
//! # Ok::<(), tagma_core::error::ServiceError>(())
//! ```

mod condition;
mod destination;
mod documents;
pub mod events;
pub mod import;
mod inputs;
mod nodes;
mod project;
mod proposal;
mod purchase;
mod result;
mod sql;
mod synonyms;
pub mod table_check;
mod template;
mod tokens;

pub use self::destination::Destination;
pub use self::result::{
    DocumentState, EVERY_ROW, MappedDocument, MappedField, MappedProject, MappedTable,
    MissingInput, MissingKind,
};
pub use self::template::Template;

#[cfg(test)]
mod tests;
