//! First and last: the value of the earliest or latest row by (time, arrival) that has one.

use std::cmp::Ordering;

use super::cells::{Cell, Kept};

/// When a row was: its time, then its arrival.
pub(super) type Moment = (i64, i64);

/// Values by place.
#[derive(Debug)]
pub(super) struct Edges {
    /// `Less`: of the earliest row.
    wanted: Ordering,
    /// The row that counts so far.
    edges: Vec<(Moment, Kept)>,
    /// Of the texts that are kept.
    text_bytes: usize,
}

impl Edges {
    pub(super) fn new(wanted: Ordering, people: usize) -> Self {
        Self {
            wanted,
            edges: vec![Default::default(); people],
            text_bytes: 0,
        }
    }

    /// Starts again for `people`, in the same memory.
    pub(super) fn reset(&mut self, people: usize) {
        self.edges.clear();
        self.edges.resize(people, Default::default());
        self.text_bytes = 0;
    }

    /// Takes a value that is not null.
    pub(super) fn add(&mut self, place: usize, moment: Moment, cell: Cell<'_>) {
        let (known, kept) = &mut self.edges[place];
        if *kept == Kept::Null || moment.cmp(known) == self.wanted {
            *known = moment;
            let before = std::mem::replace(kept, cell.keep());
            self.text_bytes = self.text_bytes + kept.heap_bytes() - before.heap_bytes();
        }
    }

    pub(super) fn of(&self, place: usize) -> Cell<'_> {
        self.edges[place].1.cell()
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&*self.edges) + self.text_bytes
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
        assert_eq!((edges.of(0), edges.bytes()), (Cell::Text("b"), empty + 1));
    }
}
