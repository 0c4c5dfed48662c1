//! The structure of `aggregate`, `first`, `last`, `preference` and `rfm` tags.
//!
//! Numbers are stored as decimal text, which the document reader has validated.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{order_lines::OrderLines, over_event::EventShape, recommend::RecommendForm};
use crate::{
    schema::Name,
    segment::{Expr, Rows, Scalar, parse},
};

/// The default names of the RFM classes, from good R, F and M to none of them.
pub const RFM_CLASSES: [&str; 8] = [
    "重要价值客户",
    "重要发展客户",
    "重要保持客户",
    "重要挽留客户",
    "一般价值客户",
    "一般发展客户",
    "一般保持客户",
    "一般挽留客户",
];

/// A computation over the rows of one table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowForm {
    /// The rows that the computation reads.
    pub rows: RowSelection,
    /// How a person's rows become a value.
    pub computation: Computation,
}

/// A selection of one table's rows by event, filter and time window.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowSelection {
    /// The table.
    pub table: Name,
    /// Values of the event column; empty: any.
    pub events: Vec<String>,
    /// A condition on the row in the segment language, as written.
    pub filter: Option<String>,
    /// The time window, in days up to `now()`. Over a business event, they are calendar days.
    pub days: Option<u32>,
    /// What the SQL needs to know about `table` if it is a business event; `None` for a table.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub business_event: Option<EventShape>,
}

/// How a person's rows become a value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Computation {
    /// A number, or its bin.
    Aggregate(AggregateForm),
    /// The time or a column's value of the earliest row.
    First(EventValue),
    /// The time or a column's value of the latest row.
    Last(EventValue),
    /// The top values of a column.
    Preference(PreferenceForm),
    /// A class by recency, frequency and monetary value.
    Rfm(Box<RfmForm>),
    /// Recommendations: the values of a column, such as products, that a person is likely to get
    /// next.
    Recommend(Box<RecommendForm>),
}

/// The settings of an `aggregate` tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AggregateForm {
    /// The function.
    pub function: AggregateFunction,
    /// The column that the function aggregates; `None` exactly if it takes none.
    pub column: Option<Name>,
    /// Whether people without rows count as 0. See [`crate::schema::TagDefinition::resolve_form`]
    /// for the default.
    pub include_zero: bool,
    /// Whether it is a count or a sum with `include_zero: false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub omits_zero: bool,
    /// The bins that turn the number into a category, ascending; empty: the value is the number.
    pub bins: Vec<Bin>,
    /// Which rows form one order, and which rows are refunds.
    #[serde(default, skip_serializing_if = "OrderLines::is_default")]
    pub lines: OrderLines,
}

/// A function over a person's rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum AggregateFunction {
    /// The number of rows, or of orders if rows are grouped into orders.
    Count,
    /// The number of calendar days with a row.
    CountDays,
    /// The number of distinct values of a column.
    CountDistinct,
    /// The sum.
    Sum,
    /// The mean.
    Avg,
    /// The minimum.
    Min,
    /// The maximum.
    Max,
}

/// A range of numbers that begins where the previous bin ends.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bin {
    /// The exclusive upper boundary; `None` exactly in the last bin.
    pub below: Option<String>,
    /// The tag's value.
    pub value: String,
}

/// What a `first` or `last` tag takes from the row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventValue {
    /// Its timestamp.
    Time,
    /// Its local date.
    Date,
    /// The number of calendar days from the row's time until `now()`.
    DaysSince,
    /// A column. Rows in which it is NULL do not count: `skip_blanks: true`.
    Column(Name),
    /// A column, also if it is NULL. The flag is set if the document says `skip_blanks: false`.
    RowColumn(Name, bool),
}

/// The settings of a `preference` tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreferenceForm {
    /// The column whose values are ranked.
    pub column: Name,
    /// How many values are kept, at least 1.
    pub top: u32,
    /// The column whose sum ranks the values; `None`: their number of rows or occurrences does.
    pub amount: Option<Name>,
}

/// The settings of an `rfm` tag: recency (R), frequency (F) and monetary value (M).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RfmForm {
    /// The column that M adds up.
    pub amount: Name,
    /// Whether F counts calendar days instead of rows or orders.
    pub counts_days: bool,
    /// The thresholds of R, F and M.
    pub thresholds: [Threshold; 3],
    /// The names of the eight classes, in the order of [`RFM_CLASSES`].
    pub classes: [String; 8],
    /// The value of people without a purchase; `None`: they have no value.
    pub non_buyers: Option<String>,
    /// Which rows form one order, and which rows are refunds.
    #[serde(default, skip_serializing_if = "OrderLines::is_default")]
    pub lines: OrderLines,
}

/// The boundary from which an RFM measure counts as good.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Threshold {
    /// A constant, as decimal text.
    Given(String),
    /// The mean of the measure over all buyers.
    Mean,
    /// A percentile of the measure over all buyers, 1 to 99.
    Percentile(u8),
}

impl Computation {
    /// Its key in a document.
    pub fn key(&self) -> &'static str {
        self.into()
    }
}

impl AggregateFunction {
    /// All functions.
    pub const ALL: [Self; 7] = [
        Self::Count,
        Self::CountDays,
        Self::CountDistinct,
        Self::Sum,
        Self::Avg,
        Self::Min,
        Self::Max,
    ];

    /// As it is written in a document.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether it counts, so that its result is an integer.
    pub fn is_count(self) -> bool {
        matches!(self, Self::Count | Self::CountDays | Self::CountDistinct)
    }

    /// Whether its result over no rows is 0.
    pub(crate) fn has_zero(self) -> bool {
        self.is_count() || self == Self::Sum
    }
}

/// Prints the threshold as it is written in a document.
impl fmt::Display for Threshold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Given(number) => f.write_str(number),
            Self::Mean => f.write_str("mean"),
            Self::Percentile(50) => f.write_str("median"),
            Self::Percentile(percent) => write!(f, "p{percent}"),
        }
    }
}

impl RowSelection {
    /// Every row of `table`.
    pub fn all_of(table: Name) -> Self {
        Self {
            table,
            events: Vec::new(),
            filter: None,
            days: None,
            business_event: None,
        }
    }

    /// The table with the parsed filter. Names are not resolved.
    ///
    /// # Errors
    /// Why the filter is not a condition.
    pub fn filtered(&self) -> Result<Rows, String> {
        let Some(text) = &self.filter else {
            return Ok(Rows {
                table: self.table.clone(),
                join: None,
                filter: None,
            });
        };
        // The line break ends a comment at the end of the filter, which would hide the `)`.
        let subquery = format!("EXISTS (SELECT 1 FROM \"{}\" WHERE {text}\n)", self.table);
        match parse(&subquery) {
            Ok(Expr::Leaf(Scalar::Exists(rows))) => Ok(*rows),
            Ok(_) => Err("expected a single condition on the row's columns".to_owned()),
            // Parsed alone, a syntax error has its position in the filter itself.
            Err(error) => Err(parse(text).err().unwrap_or(error).to_string()),
        }
    }
}
