//! First and last: the value of the earliest or latest row by (time, arrival) that has one.

use std::cmp::Ordering;
use std::hint::select_unpredictable;
use std::sync::{Arc, OnceLock};

use tagma_blocks::{Column, Dictionary, Values};
use tagma_core::segment::scalar::EvalError;

use super::cells::{Cell, Kept, cell_of};

/// When a row was: its time, then its arrival.
pub(super) type Moment = (i64, i64);

/// The strings of a larger dictionary are not shared among people.
const SHARED_STRINGS_MAX: usize = 1 << 16;

/// Values by place.
#[derive(Debug)]
pub(super) struct Edges {
    /// `Less`: of the earliest row.
    wanted: Ordering,
    /// The position of each value in `values`, or 0 without one.
    slots: Vec<u32>,
    /// The moment of the row that counts so far. It is arbitrary without a value.
    moments: Vec<Moment>,
    /// NULL, and then the values that have counted. People may share the slot of a string. That of
    /// a number is one person's, because it is overwritten in place.
    values: Vec<Kept>,
    /// The last dictionary, and the slot of each of its codes or 0.
    shared: Option<(Arc<Dictionary>, Vec<u32>)>,
    /// See [`Self::few`].
    few: OnceLock<Vec<u8>>,
    /// Of the texts that are kept.
    text_bytes: usize,
}

impl Edges {
    pub(super) fn new(wanted: Ordering, people: usize) -> Self {
        Self {
            wanted,
            slots: vec![0; people],
            moments: vec![(0, 0); people],
            values: vec![Kept::Null],
            shared: None,
            few: OnceLock::new(),
            text_bytes: 0,
        }
    }

    /// Starts again for `people`, in the same memory.
    pub(super) fn reset(&mut self, people: usize) {
        self.slots.clear();
        self.slots.resize(people, 0);
        self.moments.resize(people, (0, 0));
        self.values.truncate(1);
        self.shared = None;
        self.few.take();
        self.text_bytes = 0;
    }

    /// Takes a value that is not null.
    pub(super) fn add(&mut self, place: usize, moment: Moment, cell: Cell<'_>) {
        if self.moves_to(place, moment) {
            self.slots[place] = self.slot_for(cell, self.slots[place]);
        }
    }

    /// Takes a row of `column`, which has no NULL, for each of `places`.
    pub(super) fn add_rows(
        &mut self,
        places: &[u32],
        (times, arrivals): (&[i64], &[i64]),
        column: &Column,
    ) -> Result<(), EvalError> {
        if matches!(column.values, Values::Other(_)) {
            (0..places.len()).try_for_each(|row| cell_of(column, row).map(drop))?;
        }
        let mut codes = None;
        let mut known = Vec::new();
        if let Values::Texts(own, dictionary) = &column.values
            && dictionary.size() <= SHARED_STRINGS_MAX
        {
            let last = self.shared.take();
            let last = last.filter(|(last, _)| Arc::ptr_eq(last, dictionary));
            known = last.map_or_else(|| vec![0; dictionary.size()], |(_, slots)| slots);
            codes = Some((own, dictionary));
        }
        for row in self.best_rows(places, times, arrivals) {
            let place = places[row] as usize;
            if !self.moves_to(place, (times[row], arrivals[row])) {
                continue;
            }
            let mut unshared = 0;
            let slot = codes.map_or(&mut unshared, |(own, _)| {
                &mut known[own.value(row) as usize]
            });
            if *slot == 0 {
                *slot = self.slot_for(cell_of(column, row)?, self.slots[place]);
            }
            self.slots[place] = *slot;
        }
        self.shared = codes.map(|(_, dictionary)| (Arc::clone(dictionary), known));
        Ok(())
    }

    /// The row that counts in each run of equal `places`.
    fn best_rows(&self, places: &[u32], times: &[i64], arrivals: &[i64]) -> Vec<usize> {
        let flipped = if self.wanted == Ordering::Less { -1 } else { 0 };
        let mut rows = vec![0; places.len() + 1];
        let mut count = 0;
        let mut best = (0, 0);
        let mut last = u32::MAX;
        for (row, ((place, time), arrival)) in places.iter().zip(times).zip(arrivals).enumerate() {
            let key =
                ((i128::from(*time) << 64) + i128::from(arrival.abs_diff(i64::MIN))) ^ flipped;
            let is_new = std::mem::replace(&mut last, *place) != *place;
            count += usize::from(is_new);
            best = select_unpredictable(is_new | (key > best.0), (key, row), best);
            rows[count] = best.1;
        }
        rows[1..=count].to_vec()
    }

    /// Whether a row at `moment` counts instead of the person's earlier ones. If so, it is noted.
    fn moves_to(&mut self, place: usize, moment: Moment) -> bool {
        let counts = self.slots[place] == 0 || moment.cmp(&self.moments[place]) == self.wanted;
        if counts {
            self.moments[place] = moment;
        }
        counts
    }

    /// Keeps `cell` for a person who had the slot `before`.
    fn slot_for(&mut self, cell: Cell<'_>, before: u32) -> u32 {
        if let own @ Kept::Number(_) = &mut self.values[before as usize] {
            *own = cell.keep();
            return before;
        }
        let kept = cell.keep();
        self.text_bytes += kept.heap_bytes();
        self.values.push(kept);
        self.values.len() as u32 - 1
    }

    pub(super) fn of(&self, place: usize) -> Cell<'_> {
        self.values[self.slots[place] as usize].cell()
    }

    /// For each place, a code of its value, if there are few. All rows must have been added.
    pub(super) fn few(&self) -> Option<&[u8]> {
        u8::try_from(self.values.len()).ok()?;
        let codes = || self.slots.iter().map(|slot| *slot as u8).collect();
        Some(self.few.get_or_init(codes))
    }

    pub(super) fn bytes(&self) -> usize {
        let shared = self.shared.as_ref();
        shared.map_or(0, |(_, slots)| size_of_val(&slots[..]))
            + size_of_val(&*self.slots)
            + size_of_val(&*self.moments)
            + size_of_val(&*self.values)
            + self.text_bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_later_arrival_is_later_at_one_time() {
        let mut edges = Edges::new(Ordering::Greater, 1);
        let empty = edges.bytes();
        for (text, moment) in [("a", (5, 2)), ("b", (5, 9)), ("c", (4, 11)), ("d", (5, 3))] {
            edges.add(0, moment, Cell::Text(text));
        }
        // A replaced string stays until the reset, because other people may have its slot.
        let kept = 2 * (size_of::<Kept>() + 1);
        assert_eq!(edges.of(0), Cell::Text("b"));
        assert_eq!(edges.bytes(), empty + kept);
        edges.reset(1);
        assert_eq!((edges.of(0), edges.bytes()), (Cell::Null, empty));
    }

    #[test]
    fn each_person_has_the_best_row_of_several_frames() {
        use arrow::array::{ArrayRef, Int64Array, StringArray};
        let texts: ArrayRef = Arc::new(StringArray::from(vec!["a", "b", "b", "c"]));
        let numbers: ArrayRef = Arc::new(Int64Array::from(vec![1, 2, 2, 3]));
        for values in [texts, numbers] {
            let column = Column::from_arrow(&values).unwrap();
            let cell = |row| cell_of(&column, row).unwrap();
            let cases = [(Ordering::Less, [1, 2, 2]), (Ordering::Greater, [0, 3, 0])];
            for (wanted, rows) in cases {
                let mut edges = Edges::new(wanted, 4);
                let first = (&[5, 5, -1, 7][..], &[2, -3, 0, 0][..]);
                edges.add_rows(&[0, 0, 1, 1], first, &column).unwrap();
                let second = (&[9, 3, 0, 0][..], &[0, 0, 1, 2][..]);
                edges.add_rows(&[2, 1, 2, 2], second, &column).unwrap();
                assert_eq!([0, 1, 2].map(|place| edges.of(place)), rows.map(cell));
                assert_eq!(edges.of(3), Cell::Null);
                let few = edges.few().unwrap();
                for (a, b) in [(0, 1), (0, 2), (1, 2), (2, 3)] {
                    assert!(few[a] != few[b] || edges.of(a) == edges.of(b));
                }
                assert_eq!(few[3], 0);
            }
        }
    }
}
