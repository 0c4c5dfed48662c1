//! Metrics as the catalog stores them.

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Serialize};

use super::{
    columns::{AMOUNT, IS_REFUND},
    expansion::{EventRead, Lines},
};
use crate::{
    schema::{InvalidName, Name},
    segment::{ColumnRef, Scalar},
};

/// The name of a metric: `cat_food_sales`, or `purchase.sales` for a built-in one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct MetricRef {
    /// The business event of a built-in metric; `None` for a stored metric.
    pub event: Option<Name>,
    /// The metric.
    pub name: Name,
}

impl MetricRef {
    /// Parses `NAME` or `EVENT.NAME`.
    ///
    /// # Errors
    /// If a part is not a name.
    pub fn parse(text: &str) -> Result<Self, InvalidName> {
        let parts = text.split_once('.');
        Ok(Self {
            event: parts.map(|(event, _)| Name::new(event)).transpose()?,
            name: Name::new(parts.map_or(text, |(_, name)| name))?,
        })
    }
}

impl From<&ColumnRef> for MetricRef {
    fn from(column: &ColumnRef) -> Self {
        Self {
            event: column.table.clone(),
            name: column.name.clone(),
        }
    }
}

impl fmt::Display for MetricRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.event {
            Some(event) => write!(f, "{event}.{}", self.name),
            None => write!(f, "{}", self.name),
        }
    }
}

/// A named number over business events.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Metric {
    /// Its name.
    pub name: Name,
    /// How it is computed.
    pub definition: MetricDefinition,
    /// `None`: money for a sum of amounts, and otherwise a number.
    pub format: Option<MetricFormat>,
    /// Display names by language code.
    pub display: BTreeMap<String, String>,
    /// What it means.
    pub description: Option<String>,
    /// Who is responsible for it.
    pub owner: Option<String>,
}

/// How a metric is computed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MetricDefinition {
    /// From the lines of one event.
    Measure(EventMeasure),
    /// By arithmetic on other metrics, which appear as columns.
    Formula(Scalar),
}

/// An aggregate of the lines of one business event.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct EventMeasure {
    /// The business event.
    pub event: Name,
    /// What is counted or added.
    pub aggregate: EventAggregate,
    /// A condition on the columns of the event's view.
    pub filter: Option<Scalar>,
    /// Limits the lines to those of new or of returning buyers; `None`: all lines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub buyers: Option<BuyerType>,
}

/// Classifies people by their first occurrence of a business event, regardless of any filter on the
/// lines. Guests are neither new nor returning.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BuyerType {
    /// The person's first occurrence is in the measured period.
    New,
    /// The person's first occurrence is not in the measured period.
    Returning,
}

impl BuyerType {
    /// Every type.
    pub const ALL: [Self; 2] = [Self::New, Self::Returning];

    /// The name in documents.
    pub fn name(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Returning => "returning",
        }
    }
}

/// What a measure counts or adds. Over no lines, each aggregate is 0.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventAggregate {
    /// The number of occurrences.
    Occurrences,
    /// The number of people.
    People {
        /// The minimum number of occurrences for a person to count; at least 1.
        at_least: u32,
    },
    /// The sum of a column, including refund lines.
    Sum(Name),
    /// The number of distinct values of a column, NULL excepted.
    Distinct(Name),
}

/// How the value of a metric is displayed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MetricFormat {
    /// As a plain number.
    #[default]
    Number,
    /// As an amount of money.
    Money,
    /// 0.25 as 25%.
    Percent,
}

impl MetricFormat {
    /// Every format.
    pub const ALL: [Self; 3] = [Self::Number, Self::Money, Self::Percent];

    /// The name in documents.
    pub fn name(self) -> &'static str {
        match self {
            Self::Number => "number",
            Self::Money => "money",
            Self::Percent => "percent",
        }
    }
}

impl EventMeasure {
    /// Whether the measure reads refund lines.
    pub fn reads_refunds(&self) -> bool {
        self.read().lines == Lines::WithRefunds
    }

    /// The columns and lines that it needs. Refund lines are never occurrences, so only a sum, or a
    /// distinct count that names `is_refund`, reads them.
    pub fn read(&self) -> EventRead {
        let mut read = EventRead::new(&[], Lines::Counted);
        let tested = self.filter.iter().flat_map(Scalar::columns);
        read.columns.extend(tested.map(|one| one.name.clone()));
        if let EventAggregate::Sum(name) | EventAggregate::Distinct(name) = &self.aggregate {
            read.columns.insert(name.clone());
        }
        let reads_refunds = match &self.aggregate {
            // `amount` is NULL on refund lines.
            EventAggregate::Sum(name) => name.as_str() != AMOUNT,
            EventAggregate::Distinct(_) => read.columns.contains(IS_REFUND),
            EventAggregate::Occurrences | EventAggregate::People { .. } => false,
        };
        if reads_refunds {
            read.lines = Lines::WithRefunds;
        }
        read
    }
}
