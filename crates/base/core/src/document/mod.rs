//! Documents: definitions, channels and campaigns, as YAML or JSON.
//!
//! This module defines their syntax, and errors that give the file, document, line and a hint.
//! Parsing needs no catalog: the names that documents refer to are checked when they are applied.

mod business_event;
mod column_notes;
mod dashboard;
mod declarations;
mod error;
mod event_query;
mod export;
mod fields;
mod flag;
mod form;
mod identifier;
mod json;
mod key_values;
mod limit;
mod lookalike;
mod manual;
mod metric;
mod model;
mod next_file;
mod node;
mod opaque;
mod origin;
mod policy;
mod read;
mod recommend;
mod related;
mod retyped;
mod segment;
mod table;
mod tag;
mod template;
mod tests_key;
mod types;
mod value;
mod view;
mod write;
mod yaml;

pub use self::declarations::Declarations;
pub use self::error::{DocumentError, Fault};
pub use self::export::{ExportDefinition, ExportDestination, ExportedNames};
pub use self::fields::is_language;
pub use self::flag::{flag, flag_value};
pub use self::identifier::{IdentifierSpec, SharingLimit};
pub use self::json::parse_json_document;
pub use self::key_values::{Definition, KeyChange, Said, key_changes};
pub use self::node::Node;
pub use self::opaque::{OpaqueDocument, yaml_to_json};
pub use self::policy::{TagPolicy, Violation};
pub use self::read::{Document, declared_tables, parse_documents, parse_documents_with};
pub use self::write::ToDocument;

#[cfg(test)]
mod size_tests;
#[cfg(test)]
mod tests;
