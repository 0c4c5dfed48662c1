//! A set of people with a fast membership test, for filtering every row of a scan.

use std::iter::repeat_n;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use arrow::buffer::BooleanBuffer;
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use tagma_core::schema::HIDDEN_COLUMNS;
use tagma_sql::columns::numbers;

use super::snapshot::Snapshot;

/// The maximum number of bits in `FewPeople::marks`: 128 KiB, which fit into the L2 cache.
const MARKS: usize = 1 << 20;

/// People of one shard by OneID.
#[derive(Debug)]
pub(super) struct FewPeople {
    /// The OneIDs, ascending.
    people: Vec<i64>,
    /// A bitmap indexed by the low bits of a OneID, which rejects most OneIDs without a search.
    marks: Vec<u64>,
    /// The OneIDs for which the bitmap alone is exact, because the range is smaller than the
    /// bitmap.
    exact: Range<i64>,
}

impl FewPeople {
    /// Builds the set from ascending OneIDs.
    pub(super) fn new(people: Vec<i64>) -> Self {
        let mut marks = vec![0; (people.len() * 16).next_power_of_two().min(MARKS / 64)];
        for person in &people {
            let (word, mark) = mark_of(*person, marks.len());
            marks[word] |= mark;
        }
        let exact = match (people.first(), people.last()) {
            (Some(first), Some(last)) if last.abs_diff(*first) < 64 * marks.len() as u64 => {
                *first..*last
            }
            _ => 0..0,
        };
        Self {
            people,
            marks,
            exact,
        }
    }

    /// All OneIDs, ascending.
    pub(super) fn all(&self) -> &[i64] {
        &self.people
    }

    /// Whether the set contains `oneid`.
    #[inline]
    pub(super) fn has(&self, oneid: i64) -> bool {
        let (word, mark) = mark_of(oneid, self.marks.len());
        self.marks[word] & mark != 0
            && (self.exact.contains(&oneid) || self.people.binary_search(&oneid).is_ok())
    }

    /// The position of each OneID in [`FewPeople::all`]. Consecutive repeats share one search.
    pub(super) fn positions(&self, oneids: &[i64]) -> impl Iterator<Item = Option<usize>> {
        let repeats = oneids.chunk_by(|a, b| a == b);
        repeats.flat_map(|same| repeat_n(self.people.binary_search(&same[0]).ok(), same.len()))
    }

    /// A snapshot that is valid only for these people's rows. Of the records of rows that moved
    /// away (`departed`), it keeps only theirs, usually none. That saves a search among all of the
    /// shard's records for each row.
    pub(super) fn narrow(&self, snapshot: &Snapshot) -> Snapshot {
        let mut narrowed = snapshot.clone();
        if !snapshot.state.departed.is_empty() {
            let departed = snapshot.state.departed.of_people(&self.people);
            Arc::make_mut(&mut narrowed.state).departed = Arc::new(departed);
        }
        narrowed
    }

    /// The rows of these people in a stored batch; `None` if it has none.
    pub(super) fn rows_in(&self, batch: &RecordBatch) -> Result<Option<RecordBatch>, ArrowError> {
        let oneids = numbers(batch, HIDDEN_COLUMNS[0])?.values();
        let theirs = BooleanBuffer::collect_bool(oneids.len(), |row| self.has(oneids[row]));
        if theirs.count_set_bits() == 0 {
            return Ok(None);
        }
        filter_record_batch(batch, &BooleanArray::new(theirs, None)).map(Some)
    }
}

/// The word and the bit of `oneid` in a bitmap of `words` words, a power of two.
#[inline]
fn mark_of(oneid: i64, words: usize) -> (usize, u64) {
    let number = oneid.cast_unsigned() as usize & (words * 64 - 1);
    (number / 64, 1 << (number % 64))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn those_with_the_same_last_bits_are_told_apart() {
        let apart = MARKS as i64;
        let people = FewPeople::new(vec![3, 70, 70 + apart]);
        let found: Vec<i64> = (0..3 * apart).filter(|oneid| people.has(*oneid)).collect();
        assert_eq!(found, people.all());
        let positions = Vec::from_iter(people.positions(&[70, 70, 4, 3, 70]));
        assert_eq!(positions, [Some(1), Some(1), None, Some(0), Some(1)]);
        assert!(!people.has(-1) && !FewPeople::new(Vec::new()).has(0));
    }

    #[test]
    fn people_close_together_are_found_at_any_distance_around_the_filter_size() {
        // Two people have a filter of 2,048 bits.
        for last in 2_100..2_200 {
            let people = FewPeople::new(vec![100, last]);
            let found: Vec<i64> = (0..9_000).filter(|oneid| people.has(*oneid)).collect();
            assert_eq!(found, [100, last]);
        }
    }
}
