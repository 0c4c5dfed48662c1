//! An event analysis as it is requested and saved, and the rules that need no catalog.

use serde::{Deserialize, Serialize};

use crate::{
    Message,
    business_event::{self, EventAggregate, MetricRef, ResolvedMetric, resolve_metric},
    message,
    schema::{Name, WrittenExpr},
    segment::{Aggregate, BindError, ColumnRef, DateUnit, Expr, Rows, Scalar, Scope, Subquery},
    time::{WeekStart, parse_date, print_date},
};

/// Maximum number of periods in the range of an event analysis.
pub const EVENT_PERIODS_MAX: u32 = 400;

/// Maximum number of values of a split that have a series of their own.
pub const EVENT_GROUPS_MAX: u32 = 100;

/// Maximum number of metrics in an event analysis.
const METRICS_MAX: usize = 10;

/// What is computed from the rows of a period.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventMeasure {
    /// The number of rows, or of occurrences of a business event.
    #[default]
    Count,
    /// The number of distinct people.
    People,
    /// The sum of a column.
    Sum,
    /// The average of a column's values, or per occurrence of a business event.
    Average,
}

/// A measure of some rows by day, week or month. The fields are the keys of its document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventQuery {
    /// The rows to measure, as a single `EXISTS (…)`; `None`: all lines of the business events that
    /// `metrics` read.
    pub rows: Option<WrittenExpr>,
    /// What is computed.
    pub measure: EventMeasure,
    /// The column of a sum or an average.
    pub column: Option<ColumnRef>,
    /// The column that places a row in a period; `None`: the table's time column.
    pub time: Option<ColumnRef>,
    /// A day, week or month.
    pub period: DateUnit,
    /// The length of the range in periods.
    pub periods: Option<u32>,
    /// The length of the range in days.
    pub days: Option<u32>,
    /// The first day of the range, in days since 1970.
    pub from: Option<i32>,
    /// The last day of the range; `None`: today.
    pub to: Option<i32>,
    /// The column whose values split the result.
    pub split_column: Option<ColumnRef>,
    /// The tag whose values split the result.
    pub split_tag: Option<Name>,
    /// The number of values with a series of their own; `None`: the default.
    pub groups: Option<u32>,
    /// Whether the previous range is computed too.
    pub compare: bool,
    /// The metrics to compute instead of `measure`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<MetricRef>,
    /// The first day of a week.
    #[serde(default, skip_serializing_if = "WeekStart::is_default")]
    pub week_start: WeekStart,
    /// Whether the result is split into new buyers, returning buyers and guests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub split_buyers: bool,
}

impl EventQuery {
    /// The daily number of `rows` in the default range.
    pub fn new(rows: WrittenExpr) -> Self {
        Self {
            rows: Some(rows),
            measure: EventMeasure::Count,
            column: None,
            time: None,
            period: DateUnit::Day,
            periods: None,
            days: None,
            from: None,
            to: None,
            split_column: None,
            split_tag: None,
            groups: None,
            compare: false,
            metrics: Vec::new(),
            week_start: WeekStart::Monday,
            split_buyers: false,
        }
    }

    /// Reads a column that is written as `name` or `table.name`.
    ///
    /// # Errors
    /// If a part is not a name.
    pub fn parse_column(text: &str) -> Result<ColumnRef, Message> {
        let (table, name) = match text.split_once('.') {
            Some((table, name)) => (Some(table), name),
            None => (None, text),
        };
        match (table.map(Name::new).transpose(), Name::new(name)) {
            (Ok(table), Ok(name)) => Ok(ColumnRef { table, name }),
            _ => Err(message!(
                "events_column_name",
                "`{text}` is not a column: write `name` or `table.name`",
                text = text.chars().take(100).collect::<String>(),
            )),
        }
    }

    /// Reads a metric that is written as `name` or `event.name`.
    ///
    /// # Errors
    /// If a part is not a name.
    pub fn parse_metric(text: &str) -> Result<MetricRef, Message> {
        MetricRef::parse(text).map_err(|_| {
            message!(
                "events_metric_name",
                "`{text}` is not a metric: write `name` or `event.name`",
                text = text.chars().take(100).collect::<String>(),
            )
        })
    }

    /// The subquery of `rows`, if it is a single `EXISTS`.
    pub fn selected(&self) -> Option<&Rows> {
        match &self.rows.as_ref()?.expr {
            Expr::Leaf(Scalar::Exists(rows)) => Some(rows),
            _ => None,
        }
    }

    /// Reads a day of the range.
    ///
    /// # Errors
    /// If it is not a date.
    pub fn parse_day(text: &str) -> Result<i32, Message> {
        parse_date(text).map_err(|_| {
            let text: String = text.chars().take(100).collect();
            message!(
                "events_day",
                "`{text}` is not a date: write YYYY-MM-DD",
                text
            )
        })
    }

    /// Checks that the fields fit together.
    ///
    /// # Errors
    /// The first rule that is broken.
    pub fn check(&self) -> Result<(), Message> {
        if self.selected().is_none() && (self.rows.is_some() || self.metrics.is_empty()) {
            return Err(message!(
                "events_rows",
                "`rows` must be a single EXISTS (SELECT 1 FROM table WHERE …)"
            ));
        }
        if self.metrics.len() > METRICS_MAX {
            return Err(message!(
                "events_too_many_metrics",
                "an analysis can have at most {limit} metrics",
                limit = METRICS_MAX,
            ));
        }
        if !self.metrics.is_empty() && self.measure != EventMeasure::Count {
            return Err(message!(
                "events_metrics_and_measure",
                "set `metrics` or `measure`, not both"
            ));
        }
        if matches!(self.measure, EventMeasure::Sum | EventMeasure::Average)
            != self.column.is_some()
        {
            return Err(message!(
                "events_measure_column",
                "a sum or an average requires `column`, and other measures do not accept it"
            ));
        }
        if self.split_column.is_some() && self.split_tag.is_some() {
            return Err(message!(
                "events_two_splits",
                "split by a column or by a tag, not by both"
            ));
        }
        if self.split_buyers && (self.split_column.is_some() || self.split_tag.is_some()) {
            return Err(message!(
                "events_buyers_and_split",
                "split by new and returning buyers, or by a column or a tag, not by both"
            ));
        }
        if let Some(groups) = self.groups.filter(|n| !(1..=EVENT_GROUPS_MAX).contains(n)) {
            return Err(message!(
                "events_groups",
                "the number of groups must be from 1 to {limit}, not {groups}",
                limit = EVENT_GROUPS_MAX,
                groups,
            ));
        }
        self.check_range()
    }

    fn check_range(&self) -> Result<(), Message> {
        if !matches!(
            self.period,
            DateUnit::Day | DateUnit::Week | DateUnit::Month
        ) {
            return Err(message!(
                "events_period",
                "`period` must be day, week or month"
            ));
        }
        let lengths = [self.periods, self.days];
        let starts = lengths.iter().flatten().count() + usize::from(self.from.is_some());
        if starts > 1 || lengths.contains(&Some(0)) {
            return Err(message!(
                "events_range_start",
                "set only one of `periods`, `days` and `from`; a length must be at least 1"
            ));
        }
        match self.from.zip(self.to) {
            Some((from, to)) => Self::check_order(from, to),
            None => Ok(()),
        }
    }

    /// Checks the first and the last day of a range.
    ///
    /// # Errors
    /// If the range ends before it starts.
    pub fn check_order(from: i32, to: i32) -> Result<(), Message> {
        if from <= to {
            return Ok(());
        }
        Err(message!(
            "events_range_order",
            "the range starts on {from}, which is after its last day, {to}",
            from = print_date(from),
            to = print_date(to),
        ))
    }

    /// The definitions of `metrics`.
    ///
    /// # Errors
    /// If one cannot be resolved, or measures another business event than `rows` selects.
    pub fn resolve_metrics(&self, scope: &dyn Scope) -> Result<Vec<ResolvedMetric>, BindError> {
        let mut found = Vec::new();
        for reference in &self.metrics {
            let metric = resolve_metric(reference, scope)?;
            if let Some(rows) = self.selected()
                && let Some(other) = metric.measures.iter().find(|own| own.event != rows.table)
            {
                return Err(BindError::Definition(message!(
                    "events_metric_event",
                    "`{metric}` measures `{event}`, but the rows are selected from `{table}`",
                    metric = reference,
                    event = other.event,
                    table = rows.table,
                )));
            }
            found.push(metric);
        }
        Ok(found)
    }

    /// Expressions that select people and together name every table, column and tag that it reads,
    /// except those of [`Self::metric_expressions`].
    pub fn expressions(&self) -> Vec<Expr> {
        let mut found = Vec::from_iter(self.rows.iter().map(|rows| rows.expr.clone()));
        if let Some(rows) = self.selected() {
            let declared_time = ColumnRef {
                table: Some(rows.table.clone()),
                name: Name::new("ts").expect("it consists of letters"),
            };
            let columns = [
                (Aggregate::Sum, self.column.as_ref()),
                (Aggregate::Max, self.time.as_ref().or(Some(&declared_time))),
                (Aggregate::Count, self.split_column.as_ref()),
            ];
            for (aggregate, column) in columns {
                let column = column.cloned().map(Scalar::Column);
                found.extend(column.map(|column| aggregated(aggregate, column, rows)));
            }
        }
        let tag = self.split_tag.clone().map(Scalar::Tag);
        found.extend(tag.map(has_value));
        found
    }

    /// Expressions that select people and name the events and columns that a metric reads here.
    pub fn metric_expressions(&self, metric: &ResolvedMetric) -> Vec<Expr> {
        let mut found = Vec::new();
        for measure in &metric.measures {
            let rows = Rows {
                table: measure.event.clone(),
                join: None,
                filter: measure.filter.clone(),
            };
            let split = self.split_column.clone().map(Scalar::Column);
            let measured = match &measure.aggregate {
                EventAggregate::Sum(name) | EventAggregate::Distinct(name) => {
                    Some(business_event::column(name))
                }
                EventAggregate::Occurrences | EventAggregate::People { .. } => None,
            };
            let columns = split.into_iter().chain(measured);
            found.extend(columns.map(|column| aggregated(Aggregate::Count, column, &rows)));
            found.push(Expr::Leaf(Scalar::Exists(Box::new(rows))));
        }
        found
    }
}

fn has_value(value: Scalar) -> Expr {
    Expr::Leaf(Scalar::IsNull {
        value: Box::new(value),
        negated: true,
    })
}

fn aggregated(aggregate: Aggregate, column: Scalar, rows: &Rows) -> Expr {
    has_value(Scalar::Subquery(Box::new(Subquery {
        aggregate,
        argument: Some(column),
        rows: Rows {
            filter: None,
            ..rows.clone()
        },
    })))
}
