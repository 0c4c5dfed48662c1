//! Manual tags: each change is a row of a built-in table, and the tag is SQL over that table.
//!
//! Every coordinator derives the table's schema from this code, so changing it needs a feature
//! level.

use serde::{Deserialize, Serialize};

use crate::schema::{
    Column, ColumnType, Name, TableKind, TableLabels, TableSchema, TagDefinition, TagForm, TagKind,
};

/// The settings of a manual tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManualForm {
    /// The built-in table that stores the changes of the tag's values.
    pub table: Name,
    /// The allowed values in their canonical spelling; empty: any.
    pub values: Vec<String>,
    /// Days after which a value expires, unless its author sets another time.
    pub days: Option<u32>,
}

impl ManualForm {
    /// What precedes the tag's name in the name of its table.
    pub const TABLE_PREFIX: &str = "manual_";

    /// The tag's SQL. The newest change wins, per person or, for a set, per element.
    pub(crate) fn sql(&self, kind: TagKind) -> String {
        let table = &self.table;
        let holds = "event = 'set' AND (expires IS NULL OR expires > now())";
        if kind == TagKind::Set {
            return format!(
                "SELECT oneid, value FROM \"{table}\" GROUP BY oneid, value\n\
                 HAVING max(ts) = max(CASE WHEN {holds} THEN ts END)"
            );
        }
        format!(
            "SELECT oneid, last_value(CASE WHEN {holds} THEN value END ORDER BY ts) AS value\n\
             FROM \"{table}\" GROUP BY oneid"
        )
    }
}

impl TagDefinition {
    /// Its form, if it is a manual tag.
    pub fn manual(&self) -> Option<&ManualForm> {
        match self.form.as_deref() {
            Some(TagForm::Manual(form)) => Some(form),
            _ => None,
        }
    }

    /// The table of a manual tag's changes. It is as sensitive as the tag.
    pub fn manual_table(&self) -> Option<TableSchema> {
        let table = self.manual()?.table.clone();
        let value = match self.kind {
            TagKind::Bool => ColumnType::Bool,
            TagKind::Category | TagKind::Set | TagKind::Text => ColumnType::Text,
            TagKind::Int => ColumnType::Int,
            TagKind::Decimal { precision, scale } => ColumnType::Decimal { precision, scale },
            TagKind::Date => ColumnType::Date,
            TagKind::Timestamp => ColumnType::Timestamp,
        };
        let name = |text: &str| Name::new(text).expect("built-in names are valid");
        let columns = [
            ("ts", ColumnType::Timestamp),
            ("event", ColumnType::Text),
            ("value", value),
            ("expires", ColumnType::Timestamp),
            ("author", ColumnType::Text),
            ("note", ColumnType::Text),
        ];
        let sensitivity = columns.map(|(column, _)| (name(column), self.sensitivity));
        let columns = columns.map(|(column, column_type)| Column::new(name(column), column_type));
        Some(TableSchema {
            columns: columns.to_vec(),
            time: Some(name("ts")),
            event: Some(name("event")),
            sensitivity: sensitivity.to_vec(),
            labels: TableLabels {
                display: self.display.clone(),
                ..TableLabels::default()
            },
            ..TableSchema::new(table, TableKind::Events)
        })
    }
}

impl TableSchema {
    /// Whether it holds the changes of a manual tag. A user's events table has identifiers.
    pub fn is_manual(&self) -> bool {
        self.kind == TableKind::Events
            && self.identifiers.is_empty()
            && self.name.as_str().starts_with(ManualForm::TABLE_PREFIX)
    }
}
