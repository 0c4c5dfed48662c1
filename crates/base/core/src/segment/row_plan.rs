//! The bound row subqueries of a plan, with columns resolved and values typed.
//!
//! Subqueries over one table share a [`RowSource`], so that its rows are read once.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{
    plan::Node,
    rows::Aggregate,
    timeline::{FunnelRule, PathRule, SequencePattern},
};
use crate::{
    business_event::AmountRead,
    schema::{Column, ColumnType, Name, TableSchema},
    value::{Value, ValueType},
};

/// The row subqueries of a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowPlan {
    /// The tables and columns to read.
    pub sources: Vec<RowSource>,
    /// The subqueries; `NodeKind::Rows` indexes into this list.
    pub queries: Vec<RowQuery>,
    /// The business events that were expanded, except those that only a row scope reads.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub events: BTreeSet<Name>,
    /// How the subqueries aggregate amounts of business events. Only the coordinator needs this.
    #[serde(skip)]
    pub amounts: Vec<AmountRead>,
}

/// The rows of a table, each with its matching reference table row if there is a JOIN.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowSource {
    /// The table's schema at the query's log index, with `timezone` filled in.
    pub table: TableSchema,
    /// The reference table of the inner JOIN.
    pub join: Option<JoinedTable>,
    /// Columns that are read; `NodeKind::Column` indexes into it.
    pub columns: Vec<RowColumn>,
    /// Left joins: a row without a match has NULL in their columns.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lookups: Vec<JoinedTable>,
    /// The column that orders the rows, if it is not the table's declared time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<Name>,
}

/// A reference table, joined on its full key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinedTable {
    /// The reference table's schema at the query's log index.
    pub table: TableSchema,
    /// The pairs of equal columns: first that of the source's table (or of the lookup `through`),
    /// then that of the reference table. There is one per key column, and both have the same type.
    pub on: Vec<(Name, Name)>,
    /// The position in [`RowSource::lookups`] of the earlier lookup whose table has the first
    /// column of each pair.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub through: Option<usize>,
}

/// A column that is read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowColumn {
    /// Whether the column belongs to a reference table.
    pub joined: bool,
    /// The stored column's name.
    pub name: Name,
    /// Its type at the query's log index. Floats are read as decimals with nine digits after the
    /// point.
    pub column_type: ColumnType,
    /// The position of its table in [`RowSource::lookups`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lookup: Option<usize>,
}

/// One subquery, evaluated over the rows of each person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowQuery {
    /// The position of its source in [`RowPlan::sources`].
    pub source: usize,
    /// The subquery as text.
    pub text: String,
    /// Conditions that cannot fail on any row. A row is kept only if all of them are TRUE.
    pub tests: Vec<Node>,
    /// Conditions that can fail with an error, evaluated only on rows that pass `tests`.
    pub checks: Vec<Node>,
    /// What is computed from the rows that satisfy all conditions.
    pub figure: RowFigure,
    /// The type of the result.
    pub value_type: ValueType,
    /// The earlier query to whose result this query's rows are added, as for the branches of a
    /// business event. The queries of one result are consecutive, and their figures have the same
    /// kind and type.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub into: Option<usize>,
    /// The key by which a count of rows, a sequence, a funnel or a path treats rows as one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub occurrence: Option<OccurrenceKey>,
}

/// The columns that identify an occurrence of a business event among a person's rows. A row with a
/// NULL in any of them is its own occurrence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OccurrenceKey {
    /// The position of the source in its business event, which keeps equal keys of different
    /// sources apart.
    pub source: usize,
    /// Positions in [`RowSource::columns`]; at least one.
    pub columns: Vec<usize>,
}

/// A condition on a row: TRUE where all of its parts are.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowCondition {
    /// Parts that cannot fail on any row.
    pub tests: Vec<Node>,
    /// Parts that can fail with an error, evaluated only on rows that pass `tests`.
    pub checks: Vec<Node>,
}

/// What a subquery computes from a person's rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RowFigure {
    /// Whether there is at least one row.
    Exists,
    /// An aggregate; without an argument the number of rows.
    Aggregate(Aggregate, Option<Node>),
    /// Whether the rows, in order of time and arrival, match the pattern. Rows that satisfy none of
    /// the conditions are ignored.
    Sequence(SequencePattern, Vec<RowCondition>),
    /// The number of funnel steps that the person completes.
    FunnelStep {
        /// The funnel's window, gap and modes.
        rule: FunnelRule,
        /// The condition of each step, in order.
        steps: Vec<RowCondition>,
        /// Rows that break the funnel if they occur between two steps.
        exclusion: Option<RowCondition>,
    },
    /// The label of the step at an offset from the start of a path.
    PathStep(i32, Box<RowPath>),
    /// One table's part of a funnel across tables.
    FunnelPart(Box<FunnelPart>),
}

/// The conditions that a funnel across tables has on one table. The parts of a funnel are
/// consecutive queries, in the order in which rows with the same time are processed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FunnelPart {
    /// The number of the first part's query, which has the funnel's result.
    pub first: usize,
    /// The funnel's window, gap and modes.
    pub rule: FunnelRule,
    /// The number of steps of the whole funnel.
    pub steps: usize,
    /// The conditions on this table, each with its bit: that of its step, or
    /// `FunnelSearch::EXCLUDED`.
    pub conditions: Vec<(u64, RowCondition)>,
}

/// A path through the rows of each person, in order of time and arrival.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowPath {
    /// The rows at which it can start.
    pub start: RowCondition,
    /// The text that names a row's step. Rows for which it is NULL are ignored.
    pub label: Node,
    /// The path's maximum gap, its choice of start row, and its treatment of repeated steps.
    pub rule: PathRule,
}

impl RowPlan {
    /// The number of the query that has the result of query `number`.
    pub fn target(&self, number: usize) -> usize {
        let query = &self.queries[number];
        match &query.figure {
            RowFigure::FunnelPart(part) => part.first,
            _ => query.into.unwrap_or(number),
        }
    }

    /// All queries that contribute to the same result as query `number`.
    pub fn parts(&self, number: usize) -> &[RowQuery] {
        let first = self.target(number);
        let end = (number..self.queries.len()).find(|later| self.target(*later) != first);
        &self.queries[first..end.unwrap_or(self.queries.len())]
    }
}

impl RowSource {
    /// The position of a column in [`Self::columns`], to which it is added if needed.
    pub fn place(&mut self, column: RowColumn) -> usize {
        let known = self.columns.iter().position(|known| *known == column);
        known.unwrap_or_else(|| {
            self.columns.push(column);
            self.columns.len() - 1
        })
    }

    /// The reference tables: that of the JOIN, then those of the lookups.
    pub fn references(&self) -> impl Iterator<Item = &JoinedTable> {
        self.join.iter().chain(&self.lookups)
    }

    /// The table, followed by its reference tables.
    pub fn tables(&self) -> impl Iterator<Item = &TableSchema> {
        std::iter::once(&self.table).chain(self.references().map(|join| &join.table))
    }

    /// The column that orders the rows.
    pub fn time_column(&self) -> Option<&Column> {
        let name = self.time.as_ref().or(self.table.time.as_ref())?;
        self.table.column(name.as_str())
    }

    /// Whether the rows have a date but no time of day.
    pub fn has_only_dates(&self) -> bool {
        self.time_column()
            .is_some_and(|column| column.column_type == ColumnType::Date)
    }

    /// The table's columns that a scan must read besides the declared time. Names may repeat.
    pub fn stored_columns(&self) -> impl Iterator<Item = &Name> {
        let own = self.columns.iter().filter(|column| !column.joined);
        let direct = self.references().filter(|join| join.through.is_none());
        let keys = direct.flat_map(|join| &join.on);
        own.map(|column| &column.name)
            .chain(keys.map(|(own, _)| own))
            .chain(&self.time)
    }
}

impl RowQuery {
    /// The result for a person without matching rows.
    pub fn answer_without_rows(&self) -> Value {
        match (&self.figure, self.value_type) {
            (RowFigure::Exists | RowFigure::Sequence(..), _) => Value::Bool(false),
            (RowFigure::FunnelStep { .. } | RowFigure::FunnelPart(_), _) => Value::Int(0),
            (RowFigure::Aggregate(Aggregate::Count | Aggregate::CountDistinct, _), _) => {
                Value::Int(0)
            }
            (RowFigure::Aggregate(Aggregate::Sum, _), ValueType::Decimal(scale)) => {
                Value::Decimal { unscaled: 0, scale }
            }
            (RowFigure::Aggregate(Aggregate::Sum, _), _) => Value::Int(0),
            _ => Value::Null,
        }
    }
}
