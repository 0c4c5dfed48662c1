//! Which overlaps of several sets are counted, and in which order.

/// Up to this many sets, every combination of memberships is counted; with more, only pairs.
pub const COMBINED_SETS_MAX: usize = 6;

/// One counted region of the overlap of several sets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cell {
    /// The numbers of the sets that its people all belong to, ascending.
    pub sets: Vec<usize>,
    /// Whether people who also belong to another set are excluded.
    pub exactly: bool,
}

/// The cells for `sets` sets, in counting order. Up to [`COMBINED_SETS_MAX`] sets, these are all 2ⁿ
/// combinations, where set i is bit i of the cell's number. With more sets, they are the pairs (0,
/// 1), (0, 2) … (1, 2) …
pub fn cells(sets: usize) -> Vec<Cell> {
    if sets > COMBINED_SETS_MAX {
        let pairs = (0..sets).flat_map(|a| (a + 1..sets).map(move |b| vec![a, b]));
        let cell = |sets| Cell {
            sets,
            exactly: false,
        };
        return pairs.map(cell).collect();
    }
    let cell = |number: usize| Cell {
        sets: (0..sets).filter(|set| number >> set & 1 == 1).collect(),
        exactly: true,
    };
    (0..1 << sets).map(cell).collect()
}
