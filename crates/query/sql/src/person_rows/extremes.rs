//! The smallest or the greatest value of each person.

use std::cmp::Ordering;

use super::cells::{Cell, Kept};

/// Of somebody without a narrow value.
const NONE: i64 = i64::MIN;

/// Values by place. Nearly all are numbers within Int64, of which a chunk fits into a processor's
/// cache; room for the others is made when the first one comes.
#[derive(Debug)]
pub(super) struct Extremes {
    /// `Less`: the smallest.
    wanted: Ordering,
    narrow: Vec<i64>,
    /// Empty, or as long as `narrow`.
    wide: Vec<Kept>,
    /// Of the texts that are kept.
    text_bytes: usize,
}

impl Extremes {
    pub(super) fn new(wanted: Ordering, people: usize) -> Self {
        Self {
            wanted,
            narrow: vec![NONE; people],
            wide: Vec::new(),
            text_bytes: 0,
        }
    }

    /// Starts again for `people`, in the same memory.
    pub(super) fn reset(&mut self, people: usize) {
        self.narrow.clear();
        self.narrow.resize(people, NONE);
        self.wide = Vec::new();
        self.text_bytes = 0;
    }

    /// Takes a value that is not null.
    #[inline]
    pub(super) fn add(&mut self, place: usize, cell: Cell<'_>) {
        let narrow = match cell {
            Cell::Number(number) => i64::try_from(number).unwrap_or(NONE),
            Cell::Null | Cell::Text(_) => NONE,
        };
        let known = self.narrow[place];
        if narrow == NONE {
            self.add_wide(place, cell);
        } else if known == NONE || narrow.cmp(&known) == self.wanted {
            self.narrow[place] = narrow;
        }
    }

    /// Takes each of `numbers`, which are above `i64::MIN`, for its place.
    pub(super) fn add_rows(&mut self, numbers: &[i64], places: &[u32]) {
        let rows = numbers.iter().zip(places.iter().map(|own| *own as usize));
        let known = self.narrow.as_mut_slice();
        if self.wanted == Ordering::Greater {
            rows.for_each(|(number, place)| known[place] = known[place].max(*number));
            return;
        }
        // One less than `NONE` is the greatest number.
        for (number, place) in rows {
            known[place] = known[place].wrapping_sub(1).min(number - 1) + 1;
        }
    }

    fn add_wide(&mut self, place: usize, cell: Cell<'_>) {
        self.wide.resize(self.narrow.len(), Kept::Null);
        let kept = &mut self.wide[place];
        if *kept == Kept::Null || cell.order(kept.cell()) == self.wanted {
            let before = std::mem::replace(kept, cell.keep());
            self.text_bytes = self.text_bytes + kept.heap_bytes() - before.heap_bytes();
        }
    }

    pub(super) fn of(&self, place: usize) -> Cell<'_> {
        let wide = self.wide.get(place).map_or(Cell::Null, Kept::cell);
        let narrow = Cell::Number(self.narrow[place].into());
        match self.narrow[place] == NONE || wide.order(narrow) == self.wanted {
            true => wide,
            false => narrow,
        }
    }

    /// The value at a place, as long as all are narrow.
    pub(super) fn narrow(&self) -> Option<impl Fn(usize) -> Option<i64>> {
        let at = |place: usize| Some(self.narrow[place]).filter(|value| *value != NONE);
        self.wide.is_empty().then_some(at)
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&*self.narrow) + size_of_val(&*self.wide) + self.text_bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn narrow_and_wide_numbers_are_compared_with_each_other() {
        let (least, beyond) = (i128::from(i64::MIN), i128::from(i64::MAX) + 1);
        let people = [
            &[3, -7][..],
            &[least, 5],
            &[5, beyond],
            &[-beyond * 2, least],
        ];
        for wanted in [Ordering::Less, Ordering::Greater] {
            let mut extremes = Extremes::new(wanted, people.len() + 1);
            for (place, numbers) in people.iter().enumerate() {
                for number in *numbers {
                    extremes.add(place, Cell::Number(*number));
                }
                let expected = match wanted {
                    Ordering::Less => numbers[0].min(numbers[1]),
                    _ => numbers[0].max(numbers[1]),
                };
                assert_eq!(extremes.of(place), Cell::Number(expected));
                assert_eq!(extremes.narrow().is_some(), place == 0);
            }
            assert_eq!(extremes.of(people.len()), Cell::Null);
        }
    }
}
