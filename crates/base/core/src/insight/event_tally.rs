//! What shards compute for an event analysis. Shards have disjoint people, so all figures add up.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{event_query::EVENT_GROUPS_MAX, tally::VALUES_MAX};
use crate::{
    business_event::BuyerType,
    segment::{Node, RowPlan},
    value::Value,
};

/// The maximum number of cells in one pass: split values times periods times layers (see
/// [`EventTally`]).
const CELLS_MAX: usize = 1 << 17;

/// Rows to aggregate by period and group. Workers below feature level 7 ignore the fields that have
/// a default.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventSpec {
    /// One source, and one query whose conditions select the rows.
    pub rows: RowPlan,
    /// The position of the date or timestamp among the source's columns.
    pub time: usize,
    /// The position of the numeric column to sum.
    pub value: Option<usize>,
    /// What the rows are grouped by.
    pub split: Option<EventSplit>,
    /// If set, only these values have a series, and the rest is [`EventTally::other`].
    pub named: Option<Vec<Value>>,
    /// Disjoint ranges, earliest first. Each lists where its periods start, and then where the last
    /// one ends, in the time column's unit: days or microseconds.
    pub ranges: Vec<Vec<i64>>,
    /// Whether distinct people are counted.
    pub counts_people: bool,
    /// Further results. Each adds a layer of cells to every series: see [`EventTally`].
    #[serde(default)]
    pub figures: Vec<EventFigure>,
    /// The position of a column that is NULL exactly where the split's lookup has no match.
    #[serde(default)]
    pub matched: Option<usize>,
    /// Whether the rows are refund lines, which count as neither rows, people nor occurrences.
    #[serde(default)]
    pub is_refund: bool,
    /// The other branches of a business event, whose rows go into the same cells. They have the
    /// same periods and kinds of figures; their own `named` and `others` are ignored.
    #[serde(default)]
    pub others: Vec<EventSpec>,
    /// Whether the rows of this branch's guests are read too. They are never people.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub counts_guests: bool,
    /// The position of a column that is true on adjustment lines, if the event has them and the
    /// split is by a column.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adjustment: Option<usize>,
    /// If set, only the rows of new or of returning buyers count. It is ignored in `others`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub buyers: Option<BuyerFilter>,
}

/// Selects new or returning buyers, separately for each period and for the total of each range.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BuyerFilter {
    /// Whose rows count.
    pub wanted: BuyerType,
    /// The branches whose earliest row is a person's first occurrence. Only their `rows`, `time`
    /// and `ranges` are read.
    pub first: Vec<EventSpec>,
}

/// An additional result of an event analysis, returned in [`EventCell::sum`] of its own layer of
/// cells.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum EventFigure {
    /// The sum of a number.
    Sum(Node),
    /// The number of occurrences.
    Occurrences,
    /// The number of people with at least this many occurrences.
    Repeaters(u32),
    /// The number of distinct values, once [`EventTally::count_distinct`] has been called.
    Distinct(Node),
}

/// Which rows a series has.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SeriesKind {
    /// All rows.
    All,
    /// The rows with this value of the split.
    Value(Value),
    /// The rows with a value that has no series of its own.
    Other,
    /// The rows without a value.
    NoValue,
    /// The rows without a match in the reference table of the split.
    NoMatch,
    /// The adjustment lines without a value of the split.
    Adjustment,
    /// The rows without a person.
    Guests,
    /// The rows of [`BuyerType::New`].
    NewBuyers,
    /// The rows of [`BuyerType::Returning`].
    ReturningBuyers,
}

/// What the rows of an event analysis are grouped by.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum EventSplit {
    /// The column at this position of the source.
    Column(usize),
    /// The tag in this slot of the audience's plan.
    Tag(usize),
    /// An expression over the columns of the source.
    Computed(Node),
}

/// The figures of some rows. It is encoded as an array, because a tally has many.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(u64, u64, u64, i128)", into = "(u64, u64, u64, i128)")]
pub struct EventCell {
    /// The number of rows.
    pub rows: u64,
    /// The number of those rows whose summed column is NULL.
    pub nulls: u64,
    /// The number of distinct people, if they are counted.
    pub people: u64,
    /// The sum in units of the column's last digit, or [`Self::OVERFLOW`].
    pub sum: i128,
}

/// The result of an event analysis, as series of cells. A series has one layer of cells for the
/// basic figures, and then one per [`EventFigure`]. A layer has the periods of all ranges in order,
/// and then one total per range. An empty series has no rows.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventTally {
    /// The people of the audience on the shards that are included.
    pub people: u64,
    /// All rows.
    pub all: Vec<EventCell>,
    /// The rows of each value of the split, including NULL.
    pub groups: BTreeMap<Value, Vec<EventCell>>,
    /// The rows whose value is neither NULL nor one of [`EventSpec::named`].
    pub other: Vec<EventCell>,
    /// Whether there were more than [`EventSpec::values_max`] values, which invalidates the series.
    pub has_too_many: bool,
    /// The rows for which [`EventSpec::matched`] and the split are NULL.
    #[serde(default)]
    pub unmatched: Vec<EventCell>,
    /// By series and value of an [`EventFigure::Distinct`], the cells in which it occurs.
    #[serde(default)]
    pub distinct: BTreeMap<(SeriesKind, Value), BTreeSet<u32>>,
    /// The part of `all` that has no person.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guests: Vec<EventCell>,
    /// The rows for which [`EventSpec::adjustment`] is true and the split is NULL.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub adjustments: Vec<EventCell>,
    /// The new buyers' part of `all`. Shards do not set it: it is `all` of another request.
    #[serde(skip)]
    pub new_buyers: Vec<EventCell>,
    /// The returning buyers' part of `all`, which shards do not set either.
    #[serde(skip)]
    pub returning_buyers: Vec<EventCell>,
}

impl EventSpec {
    /// The number of periods in all ranges.
    pub fn periods(&self) -> usize {
        let periods = |bounds: &Vec<i64>| bounds.len().saturating_sub(1);
        self.ranges.iter().map(periods).sum()
    }

    /// The maximum number of values of the split that a shard distinguishes.
    pub fn values_max(&self) -> usize {
        let cells = self.periods().max(1) * (1 + self.figures.len());
        (CELLS_MAX / cells).clamp(EVENT_GROUPS_MAX as usize, VALUES_MAX)
    }

    /// This branch and the others.
    pub fn branches(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(&self.others)
    }

    /// The branches of [`BuyerFilter::first`].
    pub fn first_branches(&self) -> impl Iterator<Item = &Self> {
        let first = self.buyers.as_ref().map(|buyers| buyers.first.as_slice());
        first.unwrap_or_default().iter()
    }

    /// Whether the series of two split values can be added to get the series of their union.
    pub fn is_additive(&self) -> bool {
        let is_sum = |figure: &EventFigure| matches!(figure, EventFigure::Sum(_));
        !self.counts_people && self.figures.iter().all(is_sum)
    }
}

impl EventCell {
    /// Marks a sum that overflowed 128 bits. No valid sum equals it, as it has over 38 digits.
    pub const OVERFLOW: i128 = i128::MIN;

    /// Adds a number to the sum.
    #[inline]
    pub fn add_number(&mut self, number: i128) {
        let is_void = self.sum == Self::OVERFLOW || number == Self::OVERFLOW;
        let sum = self.sum.checked_add(number).filter(|_| !is_void);
        self.sum = sum.unwrap_or(Self::OVERFLOW);
    }

    /// Adds other rows. `people` stays exact only if they belong to other people.
    pub fn add(&mut self, other: Self) {
        self.rows += other.rows;
        self.nulls += other.nulls;
        self.people += other.people;
        self.add_number(other.sum);
    }

    /// Adds a series to another, which may be empty.
    pub fn add_series(sums: &mut Vec<Self>, series: &[Self]) {
        sums.resize(sums.len().max(series.len()), Self::default());
        for (sum, cell) in sums.iter_mut().zip(series) {
            sum.add(*cell);
        }
    }
}

impl From<(u64, u64, u64, i128)> for EventCell {
    fn from((rows, nulls, people, sum): (u64, u64, u64, i128)) -> Self {
        Self {
            rows,
            nulls,
            people,
            sum,
        }
    }
}

impl From<EventCell> for (u64, u64, u64, i128) {
    fn from(cell: EventCell) -> Self {
        (cell.rows, cell.nulls, cell.people, cell.sum)
    }
}

impl EventTally {
    /// Adds the result of the same request for other people.
    pub fn add(&mut self, other: Self) {
        self.people += other.people;
        EventCell::add_series(&mut self.all, &other.all);
        EventCell::add_series(&mut self.other, &other.other);
        EventCell::add_series(&mut self.unmatched, &other.unmatched);
        EventCell::add_series(&mut self.guests, &other.guests);
        EventCell::add_series(&mut self.adjustments, &other.adjustments);
        for (key, cells) in other.distinct {
            self.distinct.entry(key).or_default().extend(cells);
        }
        for (value, series) in other.groups {
            EventCell::add_series(self.groups.entry(value).or_default(), &series);
        }
        // This bounds the size of a response, whatever the number of shards.
        let values = self.groups.len() - usize::from(self.groups.contains_key(&Value::Null));
        let is_too_large = values > VALUES_MAX
            || (values > EVENT_GROUPS_MAX as usize && values * self.all.len() > 2 * CELLS_MAX)
            || self.distinct.len() > 2 * CELLS_MAX;
        self.has_too_many |= other.has_too_many || is_too_large;
        if self.has_too_many {
            self.groups.clear();
            self.distinct.clear();
        }
    }

    /// The cells of a series, which are empty or zero if it has no rows.
    pub fn series(&self, kind: &SeriesKind) -> &[EventCell] {
        let value = match kind {
            SeriesKind::All => return &self.all,
            SeriesKind::Other => return &self.other,
            SeriesKind::NoMatch => return &self.unmatched,
            SeriesKind::Adjustment => return &self.adjustments,
            SeriesKind::Guests => return &self.guests,
            SeriesKind::NewBuyers => return &self.new_buyers,
            SeriesKind::ReturningBuyers => return &self.returning_buyers,
            SeriesKind::NoValue => &Value::Null,
            SeriesKind::Value(value) => value,
        };
        self.groups.get(value).map_or(&[][..], Vec::as_slice)
    }

    /// Counts the distinct values in their cells. Call it after all shards have been added.
    pub fn count_distinct(&mut self) {
        for ((kind, _), cells) in std::mem::take(&mut self.distinct) {
            let series = match kind {
                SeriesKind::All => &mut self.all,
                SeriesKind::Other => &mut self.other,
                SeriesKind::NoMatch => &mut self.unmatched,
                SeriesKind::Adjustment => &mut self.adjustments,
                SeriesKind::Guests => &mut self.guests,
                SeriesKind::NewBuyers => &mut self.new_buyers,
                SeriesKind::ReturningBuyers => &mut self.returning_buyers,
                SeriesKind::NoValue => self.groups.entry(Value::Null).or_default(),
                SeriesKind::Value(value) => self.groups.entry(value).or_default(),
            };
            for at in cells {
                if let Some(cell) = series.get_mut(at as usize) {
                    cell.add_number(1);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::codec;

    fn tally(value: &str, sum: i128) -> EventTally {
        let series = vec![EventCell::from((2, 1, 1, sum))];
        EventTally {
            people: 3,
            all: series.clone(),
            groups: [(Value::Text(value.to_owned()), series)].into(),
            ..EventTally::default()
        }
    }

    #[test]
    fn tallies_add_up_by_value_and_survive_encoding() {
        let mut total = EventTally::default();
        for (value, sum) in [("a", 5), ("b", -7), ("a", 1 << 100)] {
            let bytes = codec::encode(&tally(value, sum));
            total.add(codec::decode(&bytes, "tally").expect("a tally"));
        }
        assert_eq!(total.people, 9);
        assert_eq!(total.all, [(6, 3, 3, (1 << 100) - 2).into()]);
        let first = &total.groups[&Value::Text("a".to_owned())];
        assert_eq!(*first, [(4, 2, 2, (1 << 100) + 5).into()]);
    }

    #[test]
    fn a_distinct_value_counts_once_across_shards() {
        let mut total = EventTally::default();
        for value in [1, 2, 1] {
            let mut shard = tally("a", 0);
            shard
                .distinct
                .insert((SeriesKind::All, Value::Int(value)), [0].into());
            total.add(codec::decode(&codec::encode(&shard), "tally").expect("a tally"));
        }
        total.count_distinct();
        assert_eq!(total.all[0].sum, 2);
    }

    #[test]
    fn an_overflow_is_never_undone() {
        let mut total = tally("a", i128::MAX);
        total.add(tally("a", 1));
        total.add(tally("a", i128::MAX));
        assert_eq!(total.all[0].sum, EventCell::OVERFLOW);
    }
}
