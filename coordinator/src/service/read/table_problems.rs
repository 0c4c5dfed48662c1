//! The stored problems of tables, and their messages. `ingest::table_check` finds them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tagma_core::{
    LogIndex, Message,
    catalog::{Catalog, DataObject, ProducerId},
    event_notice::{EventWarning, TableProblem},
    message,
    schema::{Name, TableKind, TableSchema},
    segment::Warning,
};

use super::point::ReadPoint;
use crate::service::Context;

/// The prefix of the key of a table's [`TableCheck`] record.
pub(in crate::service) const RECORD_PREFIX: &str = "table-check/";

/// `TableProblem::kind` of rows that a table has twice.
const REPEATED_ROWS: &str = "repeated_rows";

/// `TableProblem::kind` of a value that is spelled in two ways.
const RESPELLED_VALUE: &str = "respelled_value";

/// `TableProblem::kind`, and also the ID, of a table with rows from several Sensors Analytics
/// projects.
const SECOND_PROJECT: &str = "second_project";

/// The JSON of the record `table-check/TABLE`. A table that never had a problem has none.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(in crate::service) struct TableCheck {
    /// The table's generation. The record of a deleted table does not apply to its successor.
    pub(in crate::service) generation: LogIndex,
    /// The index that was read by the last check that changed the record.
    pub(in crate::service) checked: LogIndex,
    pub(in crate::service) open: Vec<Finding>,
    /// The IDs of the most recently accepted problems, oldest first.
    pub(in crate::service) settled: Vec<String>,
}

/// A problem as it is stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(in crate::service) struct Finding {
    /// The last log entry before the rows that caused the problem.
    pub(in crate::service) after: LogIndex,
    /// The last log entry with rows that caused the problem.
    pub(in crate::service) through: LogIndex,
    /// The loads that wrote those rows. Empty: they came from a stream.
    pub(in crate::service) loads: Vec<ProducerId>,
    /// The column that it concerns.
    pub(in crate::service) column: Option<Name>,
    pub(in crate::service) cause: Cause,
}

/// What a check has found.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(in crate::service) enum Cause {
    /// This many rows equal earlier ones; an estimate if people were sampled.
    Repeats { rows: u64 },
    /// The spelling `new` has replaced `old`.
    Respelling { old: String, new: String },
    /// The number of rows in effect has fallen.
    Rows { before: u64, after: u64 },
    /// The sum of the amounts has fallen.
    Sum { before: f64, after: f64 },
    /// The mean amount of the new rows is far from that of the earlier ones.
    Mean { before: f64, after: f64 },
    /// The table has rows from several Sensors Analytics projects.
    Projects,
}

impl TableCheck {
    /// The check record of a table, or an empty one.
    pub(in crate::service) fn of(catalog: &Catalog, table: &Name) -> Self {
        let generation = catalog.table_generation(table, catalog.applied);
        let record = catalog.records.get(&format!("{RECORD_PREFIX}{table}"));
        let stored = record.and_then(|record| serde_json::from_str::<Self>(&record.body).ok());
        let stored = stored.filter(|stored| stored.generation == generation);
        stored.unwrap_or_else(|| Self {
            generation,
            ..Self::default()
        })
    }
}

impl Finding {
    pub(in crate::service) fn kind(&self) -> &'static str {
        match self.cause {
            Cause::Repeats { .. } => REPEATED_ROWS,
            Cause::Respelling { .. } => RESPELLED_VALUE,
            Cause::Rows { .. } | Cause::Sum { .. } | Cause::Mean { .. } => "total_changed",
            Cause::Projects => SECOND_PROJECT,
        }
    }

    pub(in crate::service) fn id(&self) -> String {
        // Every check finds the projects again, so use a fixed ID that needs accepting only once.
        if self.cause == Cause::Projects {
            return SECOND_PROJECT.to_owned();
        }
        let first = self.after.0 + 1;
        match &self.column {
            Some(column) => format!("{}-{column}-{first}", self.kind()),
            None => format!("{}-{first}", self.kind()),
        }
    }

    /// Whether a caller who sees `table` may know of this problem. Its ID names its column, so that
    /// column must be visible.
    pub(in crate::service) fn is_shown_in(&self, table: &TableSchema) -> bool {
        let column = self.column.as_ref();
        column.is_none_or(|column| table.column(column.as_str()).is_some())
    }

    /// Whether the problem applies at `index`, as far as the catalog shows: its loads are not all
    /// undone, and the rows that it concerns are not converted or replaced.
    pub(in crate::service) fn applies(
        &self,
        catalog: &Catalog,
        table: &Name,
        index: LogIndex,
    ) -> bool {
        let is_undone = |id: &ProducerId| {
            let load = catalog.producers.get(id).and_then(|one| one.load.as_ref());
            let undone = load.and_then(|load| load.undone);
            undone.is_some_and(|undone| undone.index <= index)
        };
        if index <= self.after || (!self.loads.is_empty() && self.loads.iter().all(is_undone)) {
            return false;
        }
        let is_replaced = was_replaced(catalog, table, self.through, index);
        let schema = catalog.table_at(table.as_str(), index);
        schema.is_some_and(|schema| match self.cause {
            Cause::Repeats { .. } => schema.kind == TableKind::Events && !is_replaced,
            Cause::Mean { .. } | Cause::Projects => !is_replaced,
            _ => true,
        })
    }

    /// What is wrong, with numbers and values.
    fn details(&self) -> Message {
        let column = self.column.as_ref().map_or("", Name::as_str);
        match &self.cause {
            Cause::Repeats { rows } => message!(
                "problem_repeated_rows",
                "{rows} rows were received again, so they count twice",
                rows
            ),
            Cause::Respelling { old, new } => message!(
                "problem_respelled_value",
                "`{column}` was `{old}` in earlier rows, and is `{new}` in new ones",
                column,
                old,
                new
            ),
            Cause::Rows { before, after } => message!(
                "problem_rows_fell",
                "its rows fell from {before} to {after}",
                before,
                after
            ),
            Cause::Sum { before, after } => message!(
                "problem_sum_fell",
                "the sum of `{column}` fell from {before} to {after}",
                column,
                before = format!("{before:.2}"),
                after = format!("{after:.2}")
            ),
            Cause::Mean { before, after } => message!(
                "problem_mean_changed",
                "the mean of `{column}` is {after} in new rows, and was {before}",
                column,
                before = format!("{before:.2}"),
                after = format!("{after:.2}")
            ),
            Cause::Projects => message!(
                "problem_second_project",
                "it has events of several Sensors projects, so test events may count as real ones \
                 (see column `{column}`)",
                column
            ),
        }
    }

    /// What is wrong, for a caller who may not see the data.
    fn outline(&self) -> Message {
        match self.kind() {
            REPEATED_ROWS => message!("problem_some_rows", "some rows count twice"),
            RESPELLED_VALUE => message!("problem_some_value", "a value has a new spelling"),
            SECOND_PROJECT => self.details(),
            _ => message!("problem_some_total", "a total has changed suddenly"),
        }
    }

    fn problem(&self, table: &Name, shows_data: bool) -> TableProblem {
        let id = self.id();
        let reason = if shows_data {
            self.details()
        } else {
            self.outline()
        };
        let load = match self.loads.as_slice() {
            [only] => Some(only.0),
            _ => None,
        };
        let message = message!(
            "table_problem",
            "table `{table}` has a problem: {reason}. Undo the load or correct the data, or accept \
             it with `tagma table settle {table} {problem}`",
            table,
            reason,
            problem = id
        );
        TableProblem {
            table: table.clone(),
            id,
            kind: self.kind().to_owned(),
            load,
            message: message.with_optional("load", load),
        }
    }
}

/// Whether a table's whole contents were replaced after one entry, up to another.
pub(in crate::service) fn was_replaced(
    catalog: &Catalog,
    table: &Name,
    after: LogIndex,
    through: LogIndex,
) -> bool {
    let mut replacements = catalog.replacements.get(table).into_iter().flatten();
    replacements.any(|(at, _)| after < *at && *at <= through)
}

/// The open problems of those `tables` that the caller may see. It reads only the catalog.
pub(in crate::service) fn table_problems(
    point: &ReadPoint,
    tables: &BTreeSet<Name>,
) -> Vec<TableProblem> {
    let mut problems = Vec::new();
    for name in tables {
        let Some(table) = point.catalog.table_at(name.as_str(), point.index) else {
            continue;
        };
        for finding in TableCheck::of(&point.whole, name).open {
            if finding.is_shown_in(table) && finding.applies(&point.whole, name, point.index) {
                problems.push(finding.problem(name, point.caller.sees_statistics()));
            }
        }
    }
    problems
}

/// Adds the problems of `tables` that `warnings` lacks, and a warning if one is the consent table
/// and is out of date.
pub(super) fn add_table_warnings<'t>(
    point: &ReadPoint,
    tables: impl IntoIterator<Item = &'t Name>,
    warnings: &mut Vec<Warning>,
) {
    let tables = BTreeSet::from_iter(tables.into_iter().cloned());
    let consent = point.whole.consent_table();
    if let Some(table) = consent.filter(|table| tables.contains(&table.name)) {
        let warning = Warning::ConsentBehind(table.name.clone());
        if tagma_delivery::consent::is_table_behind(&point.whole) && !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
    if !has_records(&point.whole) {
        return;
    }
    for problem in table_problems(point, &tables) {
        let warning = Warning::Event(EventWarning::Table(Box::new(problem)));
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
}

/// The tables that `tags` read, directly or not; none while no table has had a problem.
pub(super) async fn tables_of_tags(
    context: &Context,
    point: &ReadPoint,
    tags: &[Name],
) -> Vec<Name> {
    if tags.is_empty() || !has_records(&point.whole) {
        return Vec::new();
    }
    let lineage = context.lineage_of(&point.whole).await;
    let inputs = lineage.with_inputs(tags.iter().cloned().map(DataObject::Tag).collect());
    let tables = inputs.into_iter().filter_map(|input| match input {
        DataObject::Rows(table) | DataObject::Table(table) | DataObject::Column(table, _) => {
            Some(table)
        }
        _ => None,
    });
    tables.collect()
}

fn has_records(catalog: &Catalog) -> bool {
    catalog.records_under(RECORD_PREFIX).next().is_some()
}

#[cfg(test)]
mod tests {
    use tagma_core::schema::{Column, ColumnType};

    use super::*;

    fn name(text: &str) -> Name {
        Name::new(text).unwrap()
    }

    fn finding(cause: Cause) -> Finding {
        Finding {
            after: LogIndex(10),
            through: LogIndex(12),
            loads: Vec::new(),
            column: Some(name("method")),
            cause,
        }
    }

    #[test]
    fn an_outline_has_no_numbers_or_values() {
        let causes = [
            Cause::Repeats { rows: 777 },
            Cause::Respelling {
                old: "card777".to_owned(),
                new: "CARD777".to_owned(),
            },
            Cause::Rows {
                before: 7770,
                after: 777,
            },
            Cause::Sum {
                before: 7770.0,
                after: 777.0,
            },
            Cause::Mean {
                before: 7770.0,
                after: 777.0,
            },
        ];
        for found in causes.map(finding) {
            let shown = |shows_data| format!("{:?}", found.problem(&name("sales"), shows_data));
            assert!(shown(true).contains("777"), "{found:?}");
            assert!(!shown(false).contains("777"), "{found:?}");
        }
    }

    #[test]
    fn a_problem_of_a_hidden_column_is_hidden() {
        let found = finding(Cause::Projects);
        let mut table = TableSchema::of_segment(&name("sales")).unwrap();
        assert!(!found.is_shown_in(&table));
        table
            .columns
            .push(Column::new(name("method"), ColumnType::Text));
        assert!(found.is_shown_in(&table));
    }
}
