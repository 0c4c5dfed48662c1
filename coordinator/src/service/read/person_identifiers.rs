//! The view `person_identifiers(oneid, type, value)` of ad hoc SQL, which requires `reveal`.

use tagma_core::{
    ErrorKind, Message,
    access::Permission,
    journal::IDENTITIES,
    schema::{Column, ColumnType, Name, TableSchema},
    sql_summary::SqlSummary,
    sql_views::declaration,
};
use tagma_sql::global::Question;

use super::global_sql::SqlSnapshot;
use crate::{
    error::{Error, Result},
    service::Context,
};

const VIEW: &str = "person_identifiers";

const VIEW_COLUMNS: [(&str, ColumnType); 2] =
    [("type", ColumnType::Text), ("value", ColumnType::Text)];

/// The other columns of the built-in table `identities` that [`QUERY`] reads.
const HISTORY_COLUMNS: [(&str, ColumnType); 2] =
    [("source_row", ColumnType::Int), ("_seq", ColumnType::Int)];

/// The view's SQL. An identifier's newest row decides, and a row without `source_row` unbinds it.
const QUERY: &str = "SELECT oneid, \"type\", \"value\" FROM identities \
                     GROUP BY oneid, \"type\", \"value\" \
                     HAVING max(_seq) = max(CASE WHEN source_row IS NOT NULL THEN _seq END)";

impl SqlSnapshot {
    /// Adds the view if `sql` mentions it and nothing else has its name. Listings of tables
    /// therefore omit it, so that no tool reads raw identifiers while it explores.
    pub(super) fn offer_identifiers(&mut self, sql: &str) {
        let mut known = self.tables.iter().chain(&self.views);
        self.has_identifiers = sql.to_ascii_lowercase().contains(VIEW)
            && known.all(|table| table.name.as_str() != VIEW);
        if self.has_identifiers {
            self.views.push(schema(VIEW, &VIEW_COLUMNS));
        }
    }

    /// Whether a query with this summary reads the view.
    pub(super) fn reads_identifiers(&self, summary: &SqlSummary) -> bool {
        self.has_identifiers && summary.may_read(VIEW)
    }

    /// Declares the view in `question`, and adds its table, if the query reads it.
    ///
    /// # Errors
    /// PermissionDenied without `reveal`; Invalid if the query names `identities` itself.
    pub(super) fn declare_identifiers(
        &self,
        context: &Context,
        summary: &SqlSummary,
        question: &mut Question,
    ) -> Result<()> {
        if !self.reads_identifiers(summary) {
            return Ok(());
        }
        context.caller.require(Permission::Reveal)?;
        let table = schema(IDENTITIES, &[VIEW_COLUMNS, HISTORY_COLUMNS].concat());
        if summary.tables.contains(&table.name) {
            let message = Message::unknown("table", &table.name);
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        question.sql.insert_str(0, &declaration(&VIEW, QUERY));
        question.tables.push(table);
        Ok(())
    }
}

fn schema(table: &str, columns: &[(&str, ColumnType)]) -> TableSchema {
    let name = |text: &str| Name::new(text).expect("a valid name");
    let columns = columns
        .iter()
        .map(|(column, column_type)| Column::new(name(column), *column_type));
    TableSchema {
        name: name(table),
        columns: columns.collect(),
        ..TableSchema::of_segment(&name(table)).expect("a short name")
    }
}
