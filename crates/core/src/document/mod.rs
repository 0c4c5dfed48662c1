//! Documents: identifier types, tables, tags, segments and templates as YAML, several to a file.
//!
//! Owns the words of the documents and their errors: file, document, line, and what to write
//! instead. Needs no catalog: whether the names in them exist is decided where they are applied.

mod error;
mod fields;
mod identifier;
mod limit;
mod origin;
mod read;
mod said;
mod segment;
mod table;
mod tag;
mod template;
mod tests_key;
mod types;
mod value;
mod yaml;

pub use self::error::{DocumentError, Fault};
pub use self::fields::is_language;
pub use self::identifier::{IdentifierSpec, SharingLimit};
pub use self::read::{Document, parse_documents};
pub use self::said::{Definition, KeyChange, Said, key_changes};

#[cfg(test)]
mod tests;
