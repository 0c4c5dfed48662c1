//! How several sets of one chunk overlap.

use tagma_core::insight::COMBINED_SETS_MAX;

use crate::chunk::{Arena, ChunkSet};

/// Adds to `counts` the number of people in each cell (combination of sets) that
/// `tagma_core::insight::cells` lists. With up to six sets, the first cell (people in none of the
/// sets) is not counted.
pub(super) fn count_cells(sets: &[ChunkSet], counts: &mut [u64], arena: &mut Arena) {
    if sets.len() > COMBINED_SETS_MAX {
        return count_pairs(sets, counts, arena);
    }
    let mut seen = arena.lend();
    for (number, set) in sets.iter().enumerate() {
        // Take the people who are in no earlier set, and split them by the later sets.
        let mut first = arena.lend_copy(set);
        first.and_not(&seen);
        divide(
            &first,
            &sets[number + 1..],
            (1 << number, number + 1),
            counts,
            arena,
        );
        seen.or(set);
        arena.give_back(first);
    }
    arena.give_back(seen);
}

/// Recursively splits `people` by membership in `sets`, and counts each cell. `cell` has a bit for
/// each set before number `next` that `people` are in.
fn divide(
    people: &ChunkSet,
    sets: &[ChunkSet],
    (cell, next): (usize, usize),
    counts: &mut [u64],
    arena: &mut Arena,
) {
    if people.is_empty() {
        return;
    }
    let Some((set, sets)) = sets.split_first() else {
        counts[cell] += u64::from(people.count());
        return;
    };
    let mut part = arena.lend_copy(people);
    part.and(set);
    divide(&part, sets, (cell | 1 << next, next + 1), counts, arena);
    part.assign(people);
    part.and_not(set);
    divide(&part, sets, (cell, next + 1), counts, arena);
    arena.give_back(part);
}

fn count_pairs(sets: &[ChunkSet], counts: &mut [u64], arena: &mut Arena) {
    let mut both = arena.lend();
    let pairs = (0..sets.len()).flat_map(|a| (a + 1..sets.len()).map(move |b| (a, b)));
    for ((a, b), count) in pairs.zip(counts) {
        both.assign(&sets[a]);
        both.and(&sets[b]);
        *count += u64::from(both.count());
    }
    arena.give_back(both);
}
