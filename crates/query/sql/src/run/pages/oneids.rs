//! A page of `oneid` that is searched without decoding it.

use std::ops::Range;

use super::delta::{DeltaValues, GROUP_VALUES};

/// The encoded OneIDs of a page, and the one before each group of them.
#[derive(Debug)]
pub(super) struct OneIdPage {
    values: DeltaValues,
    previous: Vec<i64>,
}

impl OneIdPage {
    /// `None` if the page is empty.
    pub(super) fn new(values: DeltaValues) -> Option<Self> {
        let mut previous = Vec::with_capacity(values.groups());
        let mut decoded = [values.first; GROUP_VALUES];
        for group in 0..values.groups() {
            let last = decoded[GROUP_VALUES - 1];
            previous.push(last);
            values.decode(group, last, &mut decoded);
        }
        (values.count > 0).then_some(Self { values, previous })
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.values.memory_bytes() + size_of_val(self.previous.as_slice())
    }

    /// The rows of the page that have `oneid`.
    pub(super) fn rows_of(&self, oneid: i64) -> Range<usize> {
        self.rows_below(oneid)..self.rows_below(oneid.saturating_add(1))
    }

    fn rows_below(&self, oneid: i64) -> usize {
        let (first, count) = (self.values.first, self.values.count);
        let groups = self.previous.partition_point(|own| *own < oneid);
        let Some(group) = groups.checked_sub(1) else {
            return usize::from(first < oneid);
        };
        let (mut decoded, before) = ([0; GROUP_VALUES], 1 + group * GROUP_VALUES);
        self.values
            .decode(group, self.previous[group], &mut decoded);
        let decoded = &decoded[..GROUP_VALUES.min(count - before)];
        before + decoded.partition_point(|other| *other < oneid)
    }
}
