//! Maps a raw value to its group: the bin between two cuts (bin boundaries). It uses a lookup table
//! and a short binary search.

/// Maximum slots of the lookup table: it fits in the CPU cache, yet most slots have few cuts.
pub(super) const SLOTS_MAX: usize = 16_384;

/// The number of values whose searches are interleaved, so that their memory loads overlap.
const LANES: usize = 8;

/// The search is branchless, with as many steps as the fullest slot needs, if that is at most this
/// many or there are at most `FEW_CUTS` cuts. With many cuts in a few slots, branching is faster.
const FIXED_STEPS_MAX: u32 = 3;
const FEW_CUTS: usize = 256;

/// The maximum number of wide groups between the first and last cut. Up to this many, one range
/// scan per group is faster than one search per value.
const SCANNED_MAX: usize = 12;

/// A group (bin) that covers so many raw values that it is counted with a range scan of its own.
#[derive(Debug, Clone, Copy)]
pub(super) struct WideGroup {
    pub(super) number: usize,
    /// Its smallest and largest raw value.
    pub(super) low: i64,
    pub(super) high: i64,
}

/// Cuts (bin boundaries) with a lookup table that narrows the binary search. The range from the
/// first to the last cut is divided into slots of equal width.
#[derive(Debug, Clone)]
pub(super) struct CutTable {
    /// The bin boundaries, ascending.
    cuts: Vec<i64>,
    /// Log2 of the width of a slot.
    shift: u32,
    /// The number of cuts before each slot, followed by the total.
    before: Vec<u32>,
    /// Steps of a binary search through the fullest slot.
    steps: u32,
    /// The groups to count by range scans. Empty unless a few groups cover nearly all raw values,
    /// as when quantiles are refined.
    pub(super) wide: Vec<WideGroup>,
}

impl CutTable {
    /// Builds the table for `cuts`. It has at most `slots_max` slots, which must be at least 2.
    pub(super) fn new(mut cuts: Vec<i64>, slots_max: usize) -> Self {
        // Cuts come from a request, so unsorted or duplicate ones must not cause a panic.
        cuts.sort_unstable();
        cuts.dedup();
        let (first, last) = (cuts.first().copied(), cuts.last().copied());
        let span = distance(first.unwrap_or(0), last.unwrap_or(0));
        let shift = (u64::BITS - span.leading_zeros()).saturating_sub(slots_max.ilog2());
        let slots = (span >> shift) as usize + 1;
        let mut before = vec![0; slots + 1];
        for cut in &cuts {
            let slot = distance(first.unwrap_or(0), *cut) >> shift;
            before[slot as usize + 1] += 1;
        }
        let fullest: u32 = before.iter().copied().max().unwrap_or(0);
        for slot in 1..before.len() {
            before[slot] += before[slot - 1];
        }
        Self {
            wide: wide_groups(&cuts).unwrap_or_default(),
            cuts,
            shift,
            before,
            steps: u32::BITS - fullest.leading_zeros(),
        }
    }

    /// Number of groups.
    pub(super) fn groups(&self) -> usize {
        self.cuts.len() + 1
    }

    /// The group of a value: the number of cuts that are less than or equal to it.
    #[inline]
    pub(super) fn group(&self, raw: i64) -> usize {
        let Some(first) = self.cuts.first().filter(|first| **first <= raw) else {
            return 0;
        };
        let slot = (distance(*first, raw) >> self.shift) as usize;
        let Some([start, end, ..]) = self.before.get(slot..) else {
            return self.cuts.len();
        };
        let (start, end) = (*start as usize, *end as usize);
        start + self.cuts[start..end].partition_point(|cut| *cut <= raw)
    }

    /// Adds each of `raws` to the count of its group.
    pub(super) fn count(&self, mut raws: &[i64], counts: &mut [u32]) {
        let mut add = |group: usize| {
            if let Some(count) = counts.get_mut(group) {
                *count = count.wrapping_add(1);
            }
        };
        if let (Some(first), Some(last)) = (self.cuts.first(), self.cuts.last())
            && (self.steps <= FIXED_STEPS_MAX || self.cuts.len() <= FEW_CUTS)
        {
            let (blocks, rest) = raws.as_chunks::<LANES>();
            for block in blocks {
                self.groups_of(block, *first, *last)
                    .into_iter()
                    .for_each(&mut add);
            }
            raws = rest;
        }
        raws.iter().for_each(|raw| add(self.group(*raw)));
    }

    /// [`Self::group`] of several values. `first` and `last` are the outer cuts.
    #[inline]
    fn groups_of(&self, raws: &[i64; LANES], first: i64, last: i64) -> [usize; LANES] {
        let (cuts, end) = (self.cuts.as_slice(), self.cuts.len());
        let mut groups = raws.map(|raw| {
            let slot = distance(first, raw.max(first).min(last)) >> self.shift;
            self.before[slot as usize] as usize
        });
        for step in (0..self.steps).rev() {
            for (group, raw) in groups.iter_mut().zip(raws) {
                let next = group.wrapping_add(1 << step).min(end);
                let is_passed = cuts[next.wrapping_sub(1)] <= *raw;
                *group = std::hint::select_unpredictable(is_passed, next, *group);
            }
        }
        groups
    }
}

/// The two outer groups and the wide inner ones; `None` unless the wide ones are few and cover 7/8
/// of the range between the first and last cut.
fn wide_groups(cuts: &[i64]) -> Option<Vec<WideGroup>> {
    let (first, last) = (*cuts.first()?, *cuts.last()?);
    let span = distance(first, last);
    let group = |number, low, high| WideGroup { number, low, high };
    let inner = (1..).zip(cuts.windows(2));
    let inner = inner.filter(|(_, ends)| distance(ends[0], ends[1]) > span / 256);
    let inner = inner.map(|(number, ends)| group(number, ends[0], ends[1] - 1));
    let mut wide: Vec<WideGroup> = inner.collect();
    let covered: u64 = wide.iter().map(|one| distance(one.low, one.high) + 1).sum();
    if wide.len() > SCANNED_MAX || covered < span - span / 8 {
        return None;
    }
    wide.extend(first.checked_sub(1).map(|high| group(0, i64::MIN, high)));
    wide.push(group(cuts.len(), last, i64::MAX));
    Some(wide)
}

/// `to − from`, for `from ≤ to`.
fn distance(from: i64, to: i64) -> u64 {
    to.wrapping_sub(from).cast_unsigned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::for_seeds;

    #[test]
    fn a_value_may_lie_as_far_from_a_cut_as_numbers_reach() {
        let table = CutTable::new(vec![i64::MIN], SLOTS_MAX);
        assert_eq!(table.group(i64::MIN), 1);
        assert_eq!(table.group(i64::MAX), 1);
    }

    #[test]
    fn groups_are_those_of_a_search() {
        for_seeds(200, |random| {
            let bits = random.below(64);
            let draw = |random: &mut crate::testing::Random| random.next().cast_signed() >> bits;
            let mut cuts: Vec<i64> = (0..random.below(300)).map(|_| draw(random)).collect();
            if random.one_in(3) {
                cuts.extend([i64::MIN + 1, i64::MAX]);
            }
            cuts.sort_unstable();
            cuts.dedup();
            let table = CutTable::new(cuts.clone(), *random.pick(&[2, 1_024, SLOTS_MAX]));
            assert_eq!(table.groups(), cuts.len() + 1);
            let mut asked = vec![i64::MIN, -1, 0, i64::MAX];
            asked.extend((0..300).map(|_| draw(random)));
            asked.extend(cuts.iter().flat_map(|cut| [cut - 1, *cut]));
            let mut counts = vec![0; table.groups()];
            table.count(&asked, &mut counts);
            for raw in asked {
                let expected = cuts.partition_point(|cut| *cut <= raw);
                counts[expected] -= 1;
                assert_eq!(table.group(raw), expected, "{raw} between {cuts:?}");
            }
        });
    }
}
