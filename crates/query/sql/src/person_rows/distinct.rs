//! How many different values people have.

use super::cells::Cell;
use super::occurrences::Occurrences;

/// The values met, by person.
#[derive(Debug)]
pub(super) struct Distinct {
    counts: Vec<u64>,
    met: Box<Occurrences>,
}

impl Distinct {
    pub(super) fn new(people: usize) -> Self {
        Self {
            counts: vec![0; people],
            met: Box::default(),
        }
    }

    /// Starts again for `people`, in the same memory.
    pub(super) fn reset(&mut self, people: usize) {
        self.counts.clear();
        self.counts.resize(people, 0);
        self.met.clear();
    }

    pub(super) fn add(&mut self, place: u32, cell: Cell<'_>) {
        self.counts[place as usize] += u64::from(self.met.insert(place, cell));
    }

    pub(super) fn count(&self, place: usize) -> u64 {
        self.counts[place]
    }

    pub(super) fn bytes(&self) -> usize {
        self.counts.len() * size_of::<u64>() + self.met.bytes()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn people_with_few_and_with_many_values_count_each_once() {
        let mut numbers = Distinct::new(50);
        let mut texts = Distinct::new(50);
        let mut expected = vec![BTreeSet::new(); 50];
        for step in 0..5_000_u32 {
            let place = step * 7 % 50;
            let value = step / 50 * 13 % (place + 1);
            numbers.add(place, Cell::Number(value.into()));
            texts.add(place, Cell::Text(&"x".repeat(value as usize)));
            expected[place as usize].insert(value);
        }
        for (place, values) in expected.iter().enumerate() {
            let found = [numbers.count(place), texts.count(place)];
            assert_eq!(found, [values.len() as u64; 2], "person {place}");
        }
    }
}
