//! What a user asks to predict, and the SQL that selects its rows.

use serde::{Deserialize, Serialize};
use tagma_core::{
    schema::{Name, RowSelection, TableKind, TableSchema},
    sql_text::{quoted, string_literal},
};

use super::{derivation::can_be_feature, periods::check_horizon, plan::ColumnRef};
use crate::{Error, Result};

/// The cutoff. A date that is compared with a timestamp is its local midnight.
pub(crate) const TODAY: &str = "CAST(now() AS DATE)";

/// A question such as "who will not pay for an order within 60 days".
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PredictionSpec {
    /// The rows that are the event. It has no window of days.
    pub outcome: RowSelection,
    /// The number of days from the cutoff in which the event counts.
    pub horizon_days: u32,
    /// Whether to predict that the event does not occur.
    pub is_negated: bool,
    /// A person is eligible with one of these rows before the cutoff. `None`: with any row that has
    /// activity features. It cannot be a segment, because today's tags reveal the outcome.
    pub eligible: Option<RowSelection>,
    /// Columns to use although they are undated or sensitive, or look like identifiers.
    pub included: Vec<ColumnRef>,
}

impl PredictionSpec {
    /// Checks the horizon, names and conditions.
    ///
    /// # Errors
    /// The first problem, which a user can correct.
    pub fn check(&self, tables: &[TableSchema]) -> Result<()> {
        check_horizon(self.horizon_days)?;
        if self.outcome.days.is_some() {
            return Err(Error::OutcomeWindow);
        }
        for rows in [&self.outcome].into_iter().chain(&self.eligible) {
            dated_table(rows, tables)?;
            row_conditions(rows)?;
        }
        for ColumnRef { table, column } in self.included.iter().cloned() {
            let schema = find_table(&table, tables)?;
            let Some(found) = schema.column(column.as_str()) else {
                return Err(Error::UnknownColumn { table, column });
            };
            if !can_be_feature(schema, found) {
                return Err(Error::UnusableColumn { table, column });
            }
        }
        Ok(())
    }

    /// SQL for one row: `first` and `last`, the days since the event first and last occurred.
    ///
    /// # Errors
    /// [`Error::Filter`].
    pub fn history_sql(&self) -> Result<String> {
        let (table, conditions) = (quoted(&self.outcome.table), row_conditions(&self.outcome)?);
        Ok(format!(
            "SELECT days_between(min(ts), now()) AS first, days_between(max(ts), now()) AS last\n\
             FROM {table} WHERE ts < {TODAY}{conditions}"
        ))
    }

    /// SQL for the `oneid` of each person with the event in the horizon after the cutoff. As of the
    /// day of a published prediction, it shows how that turned out.
    ///
    /// # Errors
    /// [`Error::Filter`].
    pub fn outcome_sql(&self) -> Result<String> {
        let (table, conditions) = (quoted(&self.outcome.table), row_conditions(&self.outcome)?);
        let days = self.horizon_days;
        Ok(format!(
            "SELECT oneid FROM {table}\n\
             WHERE ts >= {TODAY} AND ts < {TODAY} + {days}{conditions} GROUP BY oneid"
        ))
    }
}

pub(super) fn find_table<'a>(name: &Name, tables: &'a [TableSchema]) -> Result<&'a TableSchema> {
    let found = tables.iter().find(|table| table.name == *name);
    found.ok_or_else(|| Error::UnknownTable {
        table: name.clone(),
    })
}

/// Whether each row of the table is something that a person did at a known time.
pub(super) fn is_activity(table: &TableSchema) -> bool {
    matches!(table.kind, TableKind::Events | TableKind::Keyed) && table.time.is_some()
}

/// The table of `rows`, which must record activity.
pub(crate) fn dated_table<'a>(
    rows: &RowSelection,
    tables: &'a [TableSchema],
) -> Result<&'a TableSchema> {
    let (schema, table) = (find_table(&rows.table, tables)?, rows.table.clone());
    if !is_activity(schema) {
        return Err(Error::UndatedTable { table });
    }
    if !rows.events.is_empty() && schema.event.is_none() {
        return Err(Error::NoEventColumn { table });
    }
    Ok(schema)
}

/// The conditions of `rows`, each after ` AND `. A window ends at the cutoff.
pub(crate) fn row_conditions(rows: &RowSelection) -> Result<String> {
    let mut sql = String::new();
    if !rows.events.is_empty() {
        let events = Vec::from_iter(rows.events.iter().map(|event| string_literal(event)));
        sql += &format!(" AND event IN ({})", events.join(", "));
    }
    if let Some(days) = rows.days {
        sql += &format!(" AND ts >= {TODAY} - {days}");
    }
    let filter = rows.filter_sql().map_err(|problem| Error::Filter {
        table: rows.table.clone(),
        problem,
    })?;
    sql.extend(filter.map(|filter| format!(" AND {filter}")));
    Ok(sql)
}
