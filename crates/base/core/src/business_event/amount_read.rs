//! The amounts that a query returns or adds up, and the columns that tell them apart. Amounts in
//! several currencies can be read only together with their currency.

use std::collections::BTreeSet;

use super::{
    columns::{AMOUNTS, ORDER_AMOUNT},
    expression::column,
    metric::{EventAggregate, EventMeasure},
};
use crate::{
    schema::Name,
    segment::{CompareOp, Scalar},
    sql_summary::SqlSummary,
};

/// A query's use of the amount columns of one business event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AmountRead {
    /// The business event.
    pub event: Name,
    /// The columns that the query shows, groups by, computes with, or fixes to one value.
    pub keys: BTreeSet<Name>,
}

impl AmountRead {
    /// How an aggregate of `value` over the lines that satisfy `filter` uses amounts; `None` if
    /// `value` reads no amount column.
    pub fn of_value(event: &Name, value: &Scalar, filter: Option<&Scalar>) -> Option<Self> {
        let mut keys = column_names(value);
        if !keys.iter().any(is_amount) {
            return None;
        }
        keys.extend(filter.into_iter().flat_map(fixed_columns));
        let event = event.clone();
        Some(Self { event, keys })
    }

    /// How SQL over a view of `event` uses amounts; `None` if it neither selects nor sums one.
    pub fn of_sql(event: &Name, summary: &SqlSummary) -> Option<Self> {
        let mut read = summary.selected_columns.union(&summary.summed_columns);
        read.any(is_amount).then(|| Self {
            event: event.clone(),
            keys: summary.key_columns.clone(),
        })
    }
}

impl EventMeasure {
    /// How the measure uses amounts in a query with this `filter`; `None` if it sums no amount.
    pub fn amount_read(&self, filter: Option<&Scalar>) -> Option<AmountRead> {
        let EventAggregate::Sum(name) = &self.aggregate else {
            return None;
        };
        let mut read = AmountRead::of_value(&self.event, &column(name), self.filter.as_ref())?;
        read.keys.extend(filter.into_iter().flat_map(fixed_columns));
        Some(read)
    }
}

fn is_amount(name: &Name) -> bool {
    AMOUNTS.contains(&name.as_str()) || name.as_str() == ORDER_AMOUNT
}

fn column_names(value: &Scalar) -> BTreeSet<Name> {
    let columns = value.columns().into_iter();
    columns.map(|column| column.name.clone()).collect()
}

/// The columns that a condition allows only one value of.
fn fixed_columns(condition: &Scalar) -> BTreeSet<Name> {
    match condition {
        Scalar::And(parts) => parts.iter().flat_map(fixed_columns).collect(),
        Scalar::Compare { op, .. } if *op == CompareOp::Eq => column_names(condition),
        Scalar::In {
            value,
            list,
            negated: false,
        } if list.len() == 1 => column_names(value),
        _ => BTreeSet::new(),
    }
}
