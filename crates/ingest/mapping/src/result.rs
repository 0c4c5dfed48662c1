//! The mapping in effect, and what becomes of each document under it.

use std::collections::BTreeMap;

use tagma_core::{Message, document::Node};

/// The target of an event that all rows of a table without an event column stand for.
pub const EVERY_ROW: &str = "*";

/// Display names by language.
pub(crate) type DisplayNames = BTreeMap<String, String>;

/// A template after mapping.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MappedProject {
    /// The tables that the template reads, in its order.
    pub tables: Vec<MappedTable>,
    /// Its other documents, in its order.
    pub documents: Vec<MappedDocument>,
    /// What the documents count as a purchase, and what the user should check about that.
    pub notes: Vec<Message>,
}

/// A table of the template, and its counterpart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MappedTable {
    /// The table itself.
    pub table: MappedField,
    /// The columns that documents read. Empty if the table has no counterpart.
    pub columns: Vec<MappedField>,
    /// The events that documents name. Empty if the table has no counterpart.
    pub events: Vec<MappedField>,
}

/// A table, column or event of the template.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MappedField {
    /// `TABLE`, `TABLE.COLUMN` or `TABLE:EVENT`.
    pub key: String,
    /// Display names by language.
    pub display: BTreeMap<String, String>,
    /// Its counterpart, chosen or proposed.
    pub target: Option<String>,
    /// The possible counterparts.
    pub candidates: Vec<String>,
}

/// A document of the template.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MappedDocument {
    /// Its type key, such as `tag`.
    pub kind: &'static str,
    /// Its name.
    pub name: String,
    /// Display names by language.
    pub display: BTreeMap<String, String>,
    /// What becomes of it.
    pub state: DocumentState,
    /// Why it is left out, or why some of its optional parts are.
    pub missing: Vec<MissingInput>,
}

/// What becomes of a document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DocumentState {
    /// It can be applied in this form.
    New(Node),
    /// A definition of this name exists. It is kept, and the other documents use it.
    Exists,
    /// It needs something that is missing.
    LeftOut,
}

/// A root cause for which a document, or a part of one, is left out.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct MissingInput {
    /// What is missing.
    pub kind: MissingKind,
    /// The key of a [`MappedField`], or the name of a tag, table or property.
    pub key: String,
    /// Display names by language.
    pub display: BTreeMap<String, String>,
}

/// The kinds of [`MissingInput`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum MissingKind {
    /// A table has no counterpart.
    Table,
    /// A column has no counterpart.
    Column,
    /// An event has no counterpart.
    Event,
    /// The saved purchase does not read a mapped table.
    Source,
    /// The saved purchase lacks a property or an amount.
    Property,
    /// An existing tag of another kind has the name.
    Name,
    /// The mapped columns do not suit the tag.
    Type,
    /// The caller may not define channels and campaigns.
    Permission,
}

impl MissingKind {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Table => "table",
            Self::Column => "column",
            Self::Event => "event",
            Self::Source => "source",
            Self::Property => "property",
            Self::Name => "name",
            Self::Type => "type",
            Self::Permission => "permission",
        }
    }
}
