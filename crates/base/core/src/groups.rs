//! `Groups`: the connected components of one person's rows, linked by shared identifiers.
//!
//! Two rows are in the same group if they share an identifier, directly or through other rows. This
//! is used after rows are removed: a person whose rows fall into several groups is really several
//! people, and an identifier that no row has belongs to no person. Rows store only a prefix of each
//! identifier's hash. Among a person's n identifiers, two collide with probability n² / 2³³, which
//! can only keep rows together, never split them.

use std::collections::BTreeMap;

use crate::id::OneId;

/// Bytes of an identifier's hash that a row keeps.
pub const MARK_BYTES: usize = 4;

/// The column `_ids` of a row that was addressed to a OneID instead of naming identifiers, such as
/// a delivery outcome. The row follows that OneID, and is no evidence of who a person is.
pub const ADDRESSED_BY_ONEID: &[u8] = &[0];

/// A key that links the rows which have it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Mark {
    /// An identifier, represented by the prefix of its hash.
    Identifier([u8; MARK_BYTES]),
    /// The OneID under which rows arrived, for rows that do not record their identifiers.
    Origin(OneId),
}

/// A union-find structure over marks, which also records whether each group has any rows.
#[derive(Debug, Clone, Default)]
pub struct Groups {
    places: BTreeMap<Mark, usize>,
    /// Each mark's parent position. A group's root is its own parent.
    parents: Vec<usize>,
    /// Whether the group has any rows, indexed by its root.
    has_rows: Vec<bool>,
}

/// The marks that a row's `_ids` column holds.
pub fn marks_of(ids: &[u8]) -> impl Iterator<Item = Mark> + '_ {
    let (ids, _) = ids.as_chunks::<MARK_BYTES>();
    ids.iter().map(|id| Mark::Identifier(*id))
}

/// The account that a deletion of attributes is limited to, as the first three bytes of its
/// identifier's [`Mark`].
///
/// It follows the marks in the deletion's `_ids`. It is shorter than a mark, so [`marks_of`]
/// ignores it. A deletion without one applies to all rows of its person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct DeletedAccount(pub [u8; MARK_BYTES - 1]);

impl DeletedAccount {
    /// The account of the identifier with this mark.
    pub fn new(mark: [u8; MARK_BYTES]) -> Self {
        let [start @ .., _] = mark;
        Self(start)
    }

    /// The account in a deletion's `_ids`.
    pub fn of(ids: &[u8]) -> Option<Self> {
        let (_, rest) = ids.as_chunks::<MARK_BYTES>();
        rest.try_into().ok().map(Self)
    }

    /// Whether a row with these `_ids` names the account, or may, because it records no identifier.
    pub fn covers(self, ids: &[u8]) -> bool {
        let (marks, _) = ids.as_chunks::<MARK_BYTES>();
        marks.is_empty() || marks.iter().any(|mark| Self::new(*mark) == self)
    }
}

impl Groups {
    /// No rows, no marks.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a mark without a row.
    pub fn know(&mut self, mark: Mark) {
        self.place(mark);
    }

    /// Adds a row, which links all its marks. A row without marks is ignored.
    pub fn row(&mut self, marks: impl IntoIterator<Item = Mark>) {
        let mut marks = marks.into_iter();
        let Some(first) = marks.next() else {
            return;
        };
        let group = self.place(first);
        self.has_rows[group] = true;
        for mark in marks {
            self.join(first, mark);
        }
    }

    /// Merges the groups of the two marks.
    pub fn join(&mut self, a: Mark, b: Mark) {
        let (a, b) = (self.place(a), self.place(b));
        // The earlier root stays the root, so that group numbers follow insertion order.
        let (first, other) = (a.min(b), a.max(b));
        self.parents[other] = first;
        self.has_rows[first] |= self.has_rows[other];
    }

    /// The number of the mark's group; `None` if the mark is unknown or its group has no rows.
    pub fn of(&self, mark: Mark) -> Option<usize> {
        let group = self.first_of(*self.places.get(&mark)?);
        self.has_rows[group].then_some(group)
    }

    /// Whether all marks form a single group, and that group has rows.
    pub fn are_one(&self) -> bool {
        let mut firsts = (0..self.parents.len()).filter(|place| self.parents[*place] == *place);
        let first = firsts.next();
        first.is_some_and(|first| self.has_rows[first]) && firsts.next().is_none()
    }

    /// The root of the mark's group, adding the mark if it is new. Compresses the path.
    fn place(&mut self, mark: Mark) -> usize {
        let next = self.parents.len();
        let mut place = *self.places.entry(mark).or_insert(next);
        if place == next {
            self.parents.push(next);
            self.has_rows.push(false);
        }
        while self.parents[place] != place {
            self.parents[place] = self.parents[self.parents[place]];
            place = self.parents[place];
        }
        place
    }

    fn first_of(&self, mut place: usize) -> usize {
        while self.parents[place] != place {
            place = self.parents[place];
        }
        place
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn mark(id: u8) -> Mark {
        Mark::Identifier([id, 0, 0, 0])
    }

    /// Groups of rows, found by joining sets until none overlap.
    fn plain(rows: &[BTreeSet<u8>]) -> BTreeSet<BTreeSet<u8>> {
        let mut groups: Vec<BTreeSet<u8>> = Vec::new();
        for row in rows.iter().filter(|row| !row.is_empty()) {
            let (met, apart): (Vec<_>, Vec<_>) = groups
                .into_iter()
                .partition(|group| !group.is_disjoint(row));
            groups = apart;
            groups.push(met.into_iter().fold(row.clone(), |all, met| &all | &met));
        }
        groups.into_iter().collect()
    }

    proptest! {
        #[test]
        fn rows_are_grouped_as_by_hand(
            rows in prop::collection::vec(prop::collection::btree_set(0u8..12, 0..4), 0..12),
            known in prop::collection::btree_set(0u8..14, 0..4),
        ) {
            let mut groups = Groups::new();
            known.iter().for_each(|id| groups.know(mark(*id)));
            for row in &rows {
                let ids: Vec<u8> = row.iter().flat_map(|id| [*id, 0, 0, 0]).collect();
                groups.row(marks_of(&ids));
            }
            let expected = plain(&rows);
            let mut found: BTreeMap<usize, BTreeSet<u8>> = BTreeMap::new();
            for id in 0..14 {
                if let Some(group) = groups.of(mark(id)) {
                    found.entry(group).or_default().insert(id);
                }
            }
            let found: BTreeSet<_> = found.into_values().collect();
            prop_assert_eq!(&found, &expected);
            let named: BTreeSet<u8> = rows.iter().flatten().copied().collect();
            let is_one = expected.len() == 1 && known.is_subset(&named);
            prop_assert_eq!(groups.are_one(), is_one);
        }
    }

    #[test]
    fn rows_that_tell_no_identifiers_belong_to_what_they_came_in_under() {
        let origin = OneId::from_i64(1 << 32).expect("a OneID");
        let mut groups = Groups::new();
        groups.row([mark(1)]);
        groups.row([Mark::Origin(origin)]);
        assert_ne!(groups.of(mark(1)), groups.of(Mark::Origin(origin)));
        groups.join(Mark::Origin(origin), mark(1));
        assert!(groups.are_one());
        assert_eq!(groups.of(mark(2)), None);
    }
}
