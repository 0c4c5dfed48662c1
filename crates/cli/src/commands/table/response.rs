//! A table as an answer.

use tagma_proto::pb::catalog::v1::{Column, IdentifierColumn, Table, TableParent};

use crate::output::{json_output, text};

json_output! {
    pub(super) struct TableAnswer from table: Table {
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

    pub(super) struct ParentAnswer from parent: TableParent {
        pub(super) table: String,
        /// The columns that hold its key; absent with `array`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub(super) on from columns: Vec<String>,
        /// Its column with the rows; absent if they are stored.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub(super) array: Option<String>,
    }

    pub(super) struct IdentifierAnswer from identifier: IdentifierColumn {
        pub(super) r#type: String,
        pub(super) column: String,
        /// Absent if none is defined.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub(super) display_name: Option<String>,
    }

    pub(super) struct ColumnAnswer from column: Column {
        pub(super) name: String,
        pub(super) r#type: String,
        /// The type of the lists or maps in a text column; absent if none is recorded.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub(super) nested_type: Option<String>,
        /// What its values look like; absent: nothing is said.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub(super) pattern: Option<String>,
        /// The level in effect. Absent if neither the table nor a tag declares one.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub(super) sensitivity: Option<String> =
            text(&column.raised_sensitivity).or(text(&column.sensitivity)),
        /// Absent if none is defined.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub(super) display_name: Option<String>,
    }
}
