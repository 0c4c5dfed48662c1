//! Counts people by the values of a previewed tag.

use std::collections::BTreeMap;

use tagma_core::{OneId, Value, insight::Group, limits::TOP_VALUES_MAX, schema::TagKind};

/// The maximum number of distinct strings that are counted. Later ones are ignored, so for a tag
/// with more, the most frequent values are only those among the first.
const STRINGS_MAX: usize = 100_000;

/// Up to this many distinct numbers, dates or timestamps are listed individually, without bins.
const UNBINNED_MAX: usize = 32;

const BINS: u64 = 10;

/// The number of people in each group: a single value, or a bin of values.
pub(crate) type Counts = Vec<(Group, u64)>;

/// What the values of a tag would be.
#[derive(Debug, Default)]
pub(crate) struct ValueSummary {
    pub(crate) with_value: u64,
    pub(crate) groups: Counts,
    pub(crate) has_more_groups: bool,
    /// Example people with their values, sorted by OneID.
    pub(crate) people: Vec<(OneId, Value)>,
}

/// Collects values into a [`ValueSummary`].
pub(super) struct ValueCounter {
    kind: TagKind,
    with_value: u64,
    /// The values of an ordered tag, each as an integer, which takes the least memory.
    numbers: Vec<i64>,
    /// The number of people per value, for any other tag.
    strings: BTreeMap<Value, u64>,
}

impl ValueCounter {
    pub(super) fn new(kind: TagKind) -> Self {
        Self {
            kind,
            with_value: 0,
            numbers: Vec::new(),
            strings: BTreeMap::new(),
        }
    }

    /// Records that `people` more people have this value.
    pub(super) fn add(&mut self, value: Value, people: u64) {
        self.with_value += people;
        let number = match value {
            // The numeric values of tags fit in 64 bits.
            Value::Int(number)
            | Value::Decimal {
                unscaled: number, ..
            } => number as i64,
            Value::Date(days) => days.into(),
            Value::Timestamp(micros) => micros,
            Value::Set(elements) => {
                for element in elements {
                    self.add_string(Value::Text(element), people);
                }
                return;
            }
            Value::Null | Value::Bool(_) | Value::Text(_) => return self.add_string(value, people),
        };
        self.numbers
            .extend(std::iter::repeat_n(number, people as usize));
    }

    fn add_string(&mut self, value: Value, people: u64) {
        if people > 0 && (self.strings.len() < STRINGS_MAX || self.strings.contains_key(&value)) {
            *self.strings.entry(value).or_default() += people;
        }
    }

    /// Sorts all values, so call it off the async threads.
    pub(super) fn finish(mut self, people: Vec<(OneId, Value)>) -> ValueSummary {
        let has_more_groups = self.strings.len() > TOP_VALUES_MAX;
        let groups = if self.kind.is_ordered() {
            self.numbers.sort_unstable();
            ordered_groups(&self.numbers, self.kind)
        } else {
            let mut counts = Vec::from_iter(self.strings);
            counts.sort_by_key(|(_, people)| std::cmp::Reverse(*people));
            let top = counts.into_iter().take(TOP_VALUES_MAX);
            top.map(|(value, people)| (Group::Value(value), people))
                .collect()
        };
        ValueSummary {
            with_value: self.with_value,
            groups,
            has_more_groups,
            people,
        }
    }
}

/// The value of an ordered kind that is stored as this integer.
pub(super) fn ordered_value(number: i64, kind: TagKind) -> Value {
    match kind {
        TagKind::Decimal { scale, .. } => Value::Decimal {
            unscaled: number.into(),
            scale,
        },
        TagKind::Date => Value::Date(number as i32),
        TagKind::Timestamp => Value::Timestamp(number),
        _ => Value::Int(number.into()),
    }
}

/// One group per distinct value if there are few, and otherwise equal-frequency bins.
fn ordered_groups(sorted: &[i64], kind: TagKind) -> Counts {
    let runs = || sorted.chunk_by(|one, next| one == next);
    if runs().nth(UNBINNED_MAX).is_none() {
        let group = |run: &[i64]| (Group::Value(ordered_value(run[0], kind)), run.len() as u64);
        return runs().map(group).collect();
    }
    let rank = |bin: u64| (bin * sorted.len() as u64 / BINS) as usize;
    let mut lows: Vec<i64> = (0..BINS).map(|bin| sorted[rank(bin)]).collect();
    lows.dedup();
    bins(sorted, &lows, kind)
}

/// Counts `sorted` in the bins that start at `lows`, which ascend from at most the minimum. The
/// last bin ends at the maximum, or at its own start if that is greater.
pub(super) fn bins(sorted: &[i64], lows: &[i64], kind: TagKind) -> Counts {
    let below = |bound: i64| sorted.partition_point(|number| *number < bound);
    let bins = lows.iter().enumerate().map(|(position, low)| {
        let next = lows.get(position + 1).copied();
        let high = next.or(sorted.last().copied()).unwrap_or(*low).max(*low);
        let group = Group::Bin {
            low: ordered_value(*low, kind),
            high: ordered_value(high, kind),
            closed: next.is_none(),
        };
        let end = next.map_or(sorted.len(), below);
        (group, (end - below(*low)) as u64)
    });
    bins.collect()
}
