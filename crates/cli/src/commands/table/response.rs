//! A table as an answer.

use serde::Serialize;
use tagma_proto::pb::catalog::v1::Table;

use crate::output::text;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct TableAnswer {
    pub(super) name: String,
    pub(super) kind: String,
    pub(super) time: Option<String>,
    pub(super) event: Option<String>,
    pub(super) timezone: Option<String>,
    pub(super) key: Vec<String>,
    /// Absent if none is declared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) key_scope: Option<String>,
    /// Absent if none is declared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) decimal_mark: Option<String>,
    /// Absent if none is declared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) date_order: Option<String>,
    /// Absent if rows are kept for ever.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) max_age: Option<String>,
    /// Absent if none is declared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) next_file: Option<String>,
    /// Absent unless a file replaces only the rows that have its values in these columns.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) range_scope: Vec<String>,
    /// Absent unless it is a child table.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) parent: Option<ParentAnswer>,
    /// Absent unless it declares `guests`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) guests_by: Vec<String>,
    pub(super) version: Option<String>,
    pub(super) rows: u64,
    /// Absent unless loads and streams may add columns.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) add_columns: bool,
    pub(super) identifiers: Vec<IdentifierAnswer>,
    pub(super) columns: Vec<ColumnAnswer>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct ParentAnswer {
    pub(super) table: String,
    /// The columns that hold its key; absent with `array`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) on: Vec<String>,
    /// Its column with the rows; absent if they are stored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) array: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct IdentifierAnswer {
    pub(super) r#type: String,
    pub(super) column: String,
    /// Absent if none is defined.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) display_name: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct ColumnAnswer {
    pub(super) name: String,
    pub(super) r#type: String,
    /// What its values look like; absent: nothing is said.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) pattern: Option<String>,
    /// The level in effect. Absent if neither the table nor a tag declares one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) sensitivity: Option<String>,
    /// Absent if none is defined.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) display_name: Option<String>,
}

impl From<&Table> for TableAnswer {
    fn from(table: &Table) -> Self {
        let identifiers = table.identifiers.iter().map(|identifier| IdentifierAnswer {
            r#type: identifier.r#type.clone(),
            column: identifier.column.clone(),
            display_name: text(&identifier.display_name),
        });
        let columns = table.columns.iter().map(|column| ColumnAnswer {
            name: column.name.clone(),
            r#type: column.r#type.clone(),
            pattern: text(&column.pattern),
            sensitivity: text(&column.raised_sensitivity).or(text(&column.sensitivity)),
            display_name: text(&column.display_name),
        });
        Self {
            name: table.name.clone(),
            kind: table.kind.clone(),
            time: text(&table.time),
            event: text(&table.event),
            timezone: text(&table.timezone),
            key: table.key.clone(),
            key_scope: text(&table.key_scope),
            decimal_mark: text(&table.decimal_mark),
            date_order: text(&table.date_order),
            max_age: text(&table.max_age),
            next_file: text(&table.next_file),
            range_scope: table.range_scope.clone(),
            parent: table.parent.as_ref().map(|parent| ParentAnswer {
                table: parent.table.clone(),
                on: parent.columns.clone(),
                array: text(&parent.array),
            }),
            guests_by: table.guests_by.clone(),
            version: text(&table.version),
            rows: table.rows,
            add_columns: table.add_columns,
            identifiers: identifiers.collect(),
            columns: columns.collect(),
        }
    }
}
