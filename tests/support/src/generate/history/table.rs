//! Tables of a history: one of every kind.
//!
//! Owns their columns. All have `at`, a timestamp; those of people also have identifier columns
//! `crm` and `email`, and `at` is their declared time.

use tagma_core::schema::{Name, TableKind, TagKind};

use super::super::values::Source;
use crate::oracle;

/// The definition of a generated table.
#[derive(Debug, Clone)]
pub struct Table {
    /// Its name.
    pub name: &'static str,
    /// Its kind, which decides how its rows combine.
    pub kind: TableKind,
    /// The columns other than `at`. In a table with a key, the first is the key and the second the
    /// version.
    pub columns: Vec<Column>,
}

impl Table {
    /// The same table for the oracle, without rows.
    pub(super) fn declared(&self) -> oracle::Table {
        let named = |name: &str| Name::new(name).expect("a name");
        let own = |place: usize| named(&self.columns[place].name);
        let columns = self.columns.iter().map(|c| (named(&c.name), c.kind()));
        let at = (named("at"), TagKind::Timestamp);
        oracle::Table {
            kind: self.kind,
            columns: [at].into_iter().chain(columns).collect(),
            time: self.kind.is_of_people().then(|| named("at")),
            event: None,
            key: self.kind.has_key().then(|| own(0)).into_iter().collect(),
            version: self.kind.has_key().then(|| own(1)),
            rows: Vec::new(),
        }
    }
}

/// A column of a generated table, with the distribution of its values.
#[derive(Debug, Clone)]
pub struct Column {
    /// Its name.
    pub name: String,
    pub(super) source: Source,
    /// The share of rows that have a value.
    pub(super) presence: f64,
}

impl Column {
    /// The kind of its values. The column's type has the same name, except `text` for a category.
    pub fn kind(&self) -> TagKind {
        self.source.kind
    }

    /// Its type as tables declare it.
    pub(super) fn declared(&self) -> String {
        match self.kind() {
            TagKind::Category => "text".to_owned(),
            other => kind_text(other),
        }
    }
}

/// The name of a tag kind as a YAML definition spells it.
pub(super) fn kind_text(kind: TagKind) -> String {
    match kind {
        TagKind::Bool => "bool".to_owned(),
        TagKind::Category => "category".to_owned(),
        TagKind::Int => "int".to_owned(),
        TagKind::Decimal { precision, scale } => format!("decimal({precision},{scale})"),
        TagKind::Date => "date".to_owned(),
        TagKind::Timestamp => "timestamp".to_owned(),
        TagKind::Set => "set".to_owned(),
        TagKind::Text => "text".to_owned(),
    }
}
