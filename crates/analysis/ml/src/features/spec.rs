//! What a user asks to predict.

use serde::{Deserialize, Serialize};
use tagma_core::schema::{Name, RowSelection, TableKind, TableSchema};

use super::{
    derivation::{can_be_feature, dating_column, is_number},
    periods::check_horizon,
    plan::ColumnRef,
};
use crate::{Error, Result};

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
    /// Whether, without `eligible`, a row of attributes makes a person eligible too.
    pub needs_no_activity: bool,
    /// Columns to use although they are undated or sensitive, or look like identifiers.
    pub included: Vec<ColumnRef>,
    /// Tables, or single columns of them, not to use. The times of the event are always used.
    pub excluded: Vec<(Name, Option<Name>)>,
    /// Tables that date their changes, but lack earlier versions. They count as undated.
    pub without_history: Vec<Name>,
    /// The number of days by which the event's rows end before those of its table, as when an order
    /// takes a week to be completed. Features of the event ignore these days before every cutoff,
    /// so that training sees no more than scoring does.
    #[serde(default)]
    pub lag_days: u32,
    /// Limits who is an example without `eligible`, but not who is scored.
    #[serde(default)]
    pub visitors: VisitorWindow,
}

/// Keeps expired people from biasing a model. Of the visitors of long ago, only those remain who
/// have returned or become known, so their rate of the outcome is too high.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VisitorWindow {
    /// The tables whose rows can belong to people who expire.
    pub tables: Vec<Name>,
    /// Their rows, other than the event's, make a person an example only for this many days.
    pub days: u32,
}

/// The rows from which a lifetime value is computed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Purchases {
    /// The rows.
    pub rows: RowSelection,
    /// The column with their amounts, if the spend is predicted.
    pub amount: Option<Name>,
    /// Whether the first purchase and the refunds are summed separately. It is false in the models
    /// of release 0.3, which know only the net amount after the first day.
    #[serde(default)]
    pub separates_amounts: bool,
}

impl Purchases {
    /// Checks the table and the column.
    ///
    /// # Errors
    /// The first problem, which a user can correct.
    pub fn check(&self, tables: &[TableSchema]) -> Result<()> {
        let schema = dated_table(&self.rows, tables)?;
        let Some(column) = self.amount.clone() else {
            return Ok(());
        };
        let table = schema.name.clone();
        match schema.column(column.as_str()) {
            None => Err(Error::UnknownColumn { table, column }),
            Some(found) if !is_number(found) => Err(Error::NotAnAmount { table, column }),
            Some(_) => Ok(()),
        }
    }
}

impl PredictionSpec {
    /// Checks the horizon, the tables and the included columns.
    ///
    /// # Errors
    /// The first problem, which a user can correct.
    pub fn check(&self, tables: &[TableSchema]) -> Result<()> {
        check_horizon(self.horizon_days)?;
        for rows in [&self.outcome].into_iter().chain(&self.eligible) {
            dated_table(rows, tables)?;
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

    /// Whether a table whose rows replace each other is read as it was at each cutoff.
    pub fn rewinds(&self, table: &TableSchema) -> bool {
        dating_column(table).is_some() && !self.without_history.contains(&table.name)
    }

    /// Whether the table, or this column of it, is excluded.
    pub fn excludes(&self, table: &Name, column: Option<&Name>) -> bool {
        let mut excluded = self.excluded.iter();
        excluded.any(|one| one.0 == *table && (one.1.is_none() || one.1.as_ref() == column))
    }
}

pub(crate) fn all_rows(table: &TableSchema) -> RowSelection {
    RowSelection::all_of(table.name.clone())
}

pub(crate) fn find_table<'a>(name: &Name, tables: &'a [TableSchema]) -> Result<&'a TableSchema> {
    let found = tables.iter().find(|table| table.name == *name);
    found.ok_or_else(|| Error::UnknownTable {
        table: name.clone(),
    })
}

/// Whether each row of the table is something that a person did at a known time.
pub(crate) fn is_activity(table: &TableSchema) -> bool {
    matches!(table.kind, TableKind::Events | TableKind::Keyed) && table.time.is_some()
}

/// The table of `rows`, which must record activity.
fn dated_table<'a>(rows: &RowSelection, tables: &'a [TableSchema]) -> Result<&'a TableSchema> {
    let (schema, table) = (find_table(&rows.table, tables)?, rows.table.clone());
    if !is_activity(schema) {
        return Err(Error::UndatedTable { table });
    }
    if !rows.events.is_empty() && schema.event.is_none() {
        return Err(Error::NoEventColumn { table });
    }
    Ok(schema)
}
