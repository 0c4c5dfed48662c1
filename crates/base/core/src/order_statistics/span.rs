//! Ranges of values.

use std::ops::RangeInclusive;

/// The values `low..=high`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Span {
    pub(crate) low: i128,
    pub(crate) high: i128,
}

impl Span {
    pub(crate) fn of(value: i128) -> Self {
        Self {
            low: value,
            high: value,
        }
    }

    /// The span's only value, if it has just one.
    pub(crate) fn value(self) -> Option<i128> {
        (self.low == self.high).then_some(self.low)
    }

    /// The groups between `cuts` that overlap this span. Group 0 is below the first cut.
    pub(crate) fn groups(self, cuts: &[i128]) -> RangeInclusive<usize> {
        let group = |value: i128| cuts.partition_point(|cut| *cut <= value);
        group(self.low)..=group(self.high)
    }

    /// The intersection with one of the groups between `cuts`; `None` if it is empty.
    pub(crate) fn within(self, cuts: &[i128], group: usize) -> Option<Self> {
        let start = group.checked_sub(1).and_then(|before| cuts.get(before));
        let low = start.map_or(self.low, |start| self.low.max(*start));
        let end = cuts.get(group);
        let high = end.map_or(self.high, |end| self.high.min(end - 1));
        (low <= high).then_some(Self { low, high })
    }
}

/// Boundaries that divide every span into equal parts, including its ends. There are about
/// `cuts_max` in total, but at least two parts per span.
pub(crate) fn cuts_through(spans: &[Span], cuts_max: usize) -> Vec<i128> {
    let parts = (cuts_max / spans.len().max(1)).max(2) as i128;
    let mut cuts = Vec::new();
    for span in spans {
        let end = span.high + 1;
        let step = (end - span.low + parts - 1) / parts;
        let mut cut = span.low;
        while cut < end {
            cuts.push(cut);
            cut += step;
        }
        cuts.push(end);
    }
    cuts.sort_unstable();
    cuts.dedup();
    cuts
}
