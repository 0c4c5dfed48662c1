//! Where the concepts come from, and what becomes of each part of a template.

use std::collections::BTreeMap;

use tagma_core::{LogIndex, Message, document::Node};

/// Display names by language.
pub(super) type DisplayNames = BTreeMap<String, String>;

/// A template for one cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MappedProject {
    /// The table of members, and that of each kind of event.
    pub tables: Vec<MappedTable>,
    /// The documents. Each reads only earlier ones.
    pub documents: Vec<MappedDocument>,
    /// What each event counts, what the user should check, and the choices without an effect.
    pub notes: Vec<Message>,
}

/// A concept, and the table that it comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MappedTable {
    /// The table itself.
    pub table: MappedField,
    /// The columns that documents read. Empty if the table has no counterpart.
    pub columns: Vec<MappedField>,
}

/// A table or column that a concept comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MappedField {
    /// Such as `purchase` or `members.balance`.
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
    /// An existing definition is kept, and the other documents use it.
    Exists,
    /// It replaces a definition, which has this revision if it is maintained in the console.
    Outdated(Node, Option<LogIndex>),
    /// It needs something that is missing.
    LeftOut,
}

/// A root cause for which a document, or a part of one, is left out.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct MissingInput {
    /// What is missing.
    pub kind: MissingKind,
    /// The concept, `EVENT.COLUMN`, or the name of the document.
    pub key: String,
    /// Display names by language.
    pub display: BTreeMap<String, String>,
}

/// The kinds of [`MissingInput`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum MissingKind {
    /// The cluster has no such event or tag.
    Concept,
    /// An event lacks a column, or the layers a value.
    Property,
    /// The columns do not suit the document.
    Type,
    /// The caller may not define campaigns.
    Permission,
}

impl MissingKind {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}
