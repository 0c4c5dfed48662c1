//! What a feature computes, and its SQL over one person's rows.

use serde::{Deserialize, Serialize};
use tagma_core::{
    schema::Name,
    sql_text::{quoted, string_literal},
};

/// What a feature computes. A `days` field is the window that ends at the cutoff, and an *active
/// day* has at least one row. All are missing for a person without rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "each variant describes its fields")]
pub enum Measure {
    /// Days since the last row. Yesterday is 1.
    DaysSinceLast,
    /// Days since the first row.
    DaysSinceFirst,
    /// Active days in the window, or ever.
    ActiveDays { days: Option<u32> },
    /// Rows in the window.
    Rows { days: u32 },
    /// The share of active days since the first row.
    ActiveShare,
    /// The mean number of days between active days. Missing with only one.
    MeanGap,
    /// The days since the last row, divided by the mean gap.
    GapsSinceLast,
    /// Active days in the window, minus those in the window before it.
    ActivityTrend { days: u32 },
    /// The sum of a column in the window, or ever.
    Amount { column: Name, days: Option<u32> },
    /// The sum of a column per active day.
    MeanAmount { column: Name },
    /// The sum of a column on the last active day.
    LastAmount { column: Name },
    /// The sum of a column in the window, minus that in the window before it.
    AmountTrend { column: Name, days: u32 },
    /// The share of rows in which a column has a value.
    ValueShare { column: Name, value: String },
    /// The rows in the window in which a column has a value.
    ValueRows {
        column: Name,
        value: String,
        days: u32,
    },
    /// Days since a column last had a value. Missing if it never did.
    DaysSinceValue { column: Name, value: String },
    /// A numeric attribute.
    Attribute { column: Name },
    /// Days since a date attribute; negative for a later date.
    DaysSinceAttribute { column: Name },
    /// 1 if an attribute has a value, and 0 if it has another one.
    AttributeIs { column: Name, value: String },
}

/// The aggregates of a person's rows on one day, or of a person's attributes, that measures read.
#[derive(Debug, Default)]
pub(super) struct InnerColumns {
    /// The aggregate at position `n` is named `c{n}`.
    pub(super) aggregates: Vec<String>,
    /// Which row gives an attribute its value.
    pub(super) latest_by: Option<Name>,
}

impl InnerColumns {
    fn name(&mut self, aggregate: String) -> String {
        let known = self.aggregates.iter().position(|one| *one == aggregate);
        let number = known.unwrap_or_else(|| {
            self.aggregates.push(aggregate);
            self.aggregates.len() - 1
        });
        format!("c{number}")
    }

    fn rows(&mut self) -> String {
        self.name("count(*)".to_owned())
    }

    fn sum(&mut self, column: &Name) -> String {
        self.name(format!("sum({})", quoted(column)))
    }

    fn rows_with(&mut self, column: &Name, value: &str) -> String {
        let condition = equals(&quoted(column), value);
        self.name(format!("count(*) FILTER (WHERE {condition})"))
    }

    fn attribute(&mut self, column: &Name) -> String {
        let aggregate = match &self.latest_by {
            Some(order) => format!("max_by({}, {})", quoted(column), quoted(order)),
            None => format!("max({})", quoted(column)),
        };
        self.name(aggregate)
    }
}

impl Measure {
    /// The column that it reads, apart from the time.
    pub fn column(&self) -> Option<&Name> {
        match self {
            Self::Amount { column, .. }
            | Self::MeanAmount { column }
            | Self::LastAmount { column }
            | Self::AmountTrend { column, .. }
            | Self::ValueShare { column, .. }
            | Self::ValueRows { column, .. }
            | Self::DaysSinceValue { column, .. }
            | Self::Attribute { column }
            | Self::DaysSinceAttribute { column }
            | Self::AttributeIs { column, .. } => Some(column),
            Self::DaysSinceLast
            | Self::DaysSinceFirst
            | Self::ActiveDays { .. }
            | Self::Rows { .. }
            | Self::ActiveShare
            | Self::MeanGap
            | Self::GapsSinceLast
            | Self::ActivityTrend { .. } => None,
        }
    }

    /// An aggregate over one row per active day, which has `age` and the `inner` columns. For an
    /// attribute, a plain expression over them. Sums are exact, so their order does not matter.
    pub(super) fn sql(&self, inner: &mut InnerColumns) -> String {
        let ratio =
            |a: &str, b: &str| format!("CAST({a} AS DOUBLE) / CAST(nullif({b}, 0) AS DOUBLE)");
        let span = "max(age) - min(age)";
        match self {
            Self::DaysSinceLast => "min(age)".to_owned(),
            Self::DaysSinceFirst => "max(age)".to_owned(),
            Self::ActiveDays { days } => total("1", *days),
            Self::Rows { days } => total(&inner.rows(), Some(*days)),
            Self::ActiveShare => ratio("count(*)", "max(age)"),
            Self::MeanGap => ratio(span, "count(*) - 1"),
            Self::GapsSinceLast => ratio("min(age) * (count(*) - 1)", span),
            Self::ActivityTrend { days } => trend("1", *days),
            Self::Amount { column, days } => total(&inner.sum(column), *days),
            Self::MeanAmount { column } => ratio(&total(&inner.sum(column), None), "count(*)"),
            Self::LastAmount { column } => format!("min_by({}, age)", inner.sum(column)),
            Self::AmountTrend { column, days } => trend(&inner.sum(column), *days),
            Self::ValueShare { column, value } => {
                let rows = total(&inner.rows_with(column, value), None);
                ratio(&rows, &total(&inner.rows(), None))
            }
            Self::ValueRows {
                column,
                value,
                days,
            } => total(&inner.rows_with(column, value), Some(*days)),
            Self::DaysSinceValue { column, value } => {
                format!(
                    "min(age) FILTER (WHERE {} > 0)",
                    inner.rows_with(column, value)
                )
            }
            Self::Attribute { column } => inner.attribute(column),
            Self::DaysSinceAttribute { column } => {
                format!("days_between({}, now())", inner.attribute(column))
            }
            Self::AttributeIs { column, value } => {
                let holds = equals(&inner.attribute(column), value);
                format!("CASE WHEN {holds} THEN 1 WHEN NOT ({holds}) THEN 0 END")
            }
        }
    }
}

fn equals(column: &str, value: &str) -> String {
    format!("CAST({column} AS TEXT) = {}", string_literal(value))
}

fn total(column: &str, days: Option<u32>) -> String {
    let window = days.map_or(String::new(), |days| {
        format!(" FILTER (WHERE age <= {days})")
    });
    format!("coalesce(sum({column}){window}, 0)")
}

fn trend(column: &str, days: u32) -> String {
    let recent = total(column, Some(days));
    format!(
        "{recent} + {recent} - {}",
        total(column, Some(days.saturating_mul(2)))
    )
}
