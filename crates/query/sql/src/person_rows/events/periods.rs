//! Finds the period of a time with one table lookup.

use std::hint::select_unpredictable;

use crate::tables::Error;

/// The period of a time that is in no range.
pub(super) const OUTSIDE: u32 = u32::MAX;

/// Maximum number of steps. The longest ranges need about 60,000.
const STEPS_MAX: u64 = 1 << 20;

/// A span of times that contains at most one bound.
#[derive(Debug, Clone, Copy)]
struct Step {
    /// The first bound after the start of the span.
    bound: i64,
    /// The period before it, and the one that starts there.
    before: u32,
    after: u32,
}

/// The periods of all ranges, numbered consecutively.
#[derive(Debug)]
pub(super) struct PeriodTable {
    /// The first bound.
    pub(super) start: i64,
    /// A step spans `1 << shift` units of time.
    shift: u32,
    steps: Vec<Step>,
}

impl PeriodTable {
    /// The table for the ranges of an `EventSpec`.
    pub(super) fn new(ranges: &[Vec<i64>]) -> Result<Self, Error> {
        // Each bound with the period that starts there. A day that a time zone skips has no length.
        let mut bounds: Vec<(i64, u32)> = Vec::new();
        let mut numbers = 0..;
        for range in ranges {
            let periods = numbers.by_ref().take(range.len().saturating_sub(1));
            for (bound, period) in range.iter().zip(periods.chain([OUTSIDE])) {
                bounds.pop_if(|(last, _)| last == bound);
                bounds.push((*bound, period));
            }
        }
        let invalid = || Error::Shape("the periods do not ascend, or are too uneven");
        let (Some((start, _)), Some((end, _))) = (bounds.first(), bounds.last()) else {
            return Err(invalid());
        };
        let lengths = bounds.windows(2).map(|two| two[1].0.abs_diff(two[0].0));
        let shift = lengths.min().map_or(0, u64::ilog2);
        let last_step = end.abs_diff(*start) >> shift;
        if last_step >= STEPS_MAX || !bounds.is_sorted() {
            return Err(invalid());
        }
        let step = |number: u64| {
            let first = start.wrapping_add_unsigned(number << shift);
            let next = bounds.partition_point(|(bound, _)| *bound <= first);
            let (bound, later) = bounds.get(next).copied().unwrap_or((i64::MAX, OUTSIDE));
            Step {
                bound,
                before: bounds[next - 1].1,
                after: later,
            }
        };
        Ok(Self {
            start: *start,
            shift,
            steps: (0..=last_step).map(step).collect(),
        })
    }

    /// The period of a time, or [`OUTSIDE`].
    #[inline]
    pub(super) fn period(&self, time: i64) -> u32 {
        // An earlier time wraps around to a step beyond the table.
        let number = time.wrapping_sub(self.start).cast_unsigned() >> self.shift;
        match self.steps.get(number as usize) {
            Some(step) => select_unpredictable(time < step.bound, step.before, step.after),
            None => OUTSIDE,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_time_is_in_the_period_that_a_search_finds() {
        let cases: [&[&[i64]]; 4] = [
            &[&[-30, -7, 17, 41]],
            &[&[0, 1, 8, 15, 17], &[17, 18, 25]],
            &[&[-50, -22, -20], &[11, 42, 42, 70]],
            &[&[5, 5]],
        ];
        for ranges in cases {
            let owned = Vec::from_iter(ranges.iter().map(|range| range.to_vec()));
            let table = PeriodTable::new(&owned).expect("ascending");
            for time in (-100..100).chain([i64::MIN, i64::MAX]) {
                let mut periods = ranges.iter().flat_map(|range| range.windows(2));
                let found = periods.position(|ends| (ends[0]..ends[1]).contains(&time));
                let expected = found.map_or(OUTSIDE, |number| number as u32);
                assert_eq!(table.period(time), expected, "{time} in {ranges:?}");
            }
        }
    }

    #[test]
    fn malformed_ranges_are_rejected() {
        for ranges in [vec![], vec![vec![9, 3]], vec![vec![0, 1, i64::MAX]]] {
            assert!(PeriodTable::new(&ranges).is_err(), "{ranges:?}");
        }
    }
}
