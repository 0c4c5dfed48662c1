//! The size-tiered policy for merging sorted tables, both in memory and on disk.

/// A table is merged with the next newer one unless it is at least this many times as large. With
/// 2, tables of equal size merge like the bits of a binary counter.
const SIZE_RATIO: u64 = 2;

/// A merge of files writes at most `1 / MERGED_PARTS` of all identifiers, or [`MERGED_MIN`] if that
/// is more. Its input and output need space at the same time, on disk and in the object store.
const MERGED_PARTS: u64 = 3;
const MERGED_MIN: u64 = 32_000_000;

/// As [`folded`], for generations of files: it stops before the merge would become too large.
pub(crate) fn folded_on_disk(size: u64, older: &[u64]) -> usize {
    let limit = MERGED_MIN.max((size + older.iter().sum::<u64>()) / MERGED_PARTS);
    let mut merged = size;
    let within = older.iter().copied().take_while(|older| {
        merged += older;
        merged <= limit
    });
    folded(size, within)
}

/// How many of the `older` tables, given by size and newest first, a new table of `size` absorbs.
pub(crate) fn folded(mut size: u64, older: impl IntoIterator<Item = u64>) -> usize {
    let alike = older.into_iter().take_while(|older| {
        let is_alike = *older < SIZE_RATIO * size;
        size += if is_alike { *older } else { 0 };
        is_alike
    });
    alike.count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_tables_fold_like_a_binary_counter() {
        let mut sizes: Vec<u64> = Vec::new();
        for count in 1..=100u64 {
            let taken = folded(5, sizes.iter().copied());
            let size = 5 + sizes.drain(..taken).sum::<u64>();
            sizes.insert(0, size);
            assert_eq!(sizes.len(), count.count_ones() as usize);
        }
        assert_eq!(folded(0, [3, 7]), 0, "nothing new folds nothing");
    }

    #[test]
    fn a_large_map_is_never_rewritten_at_once_and_keeps_few_generations() {
        let (mut sizes, mut total) = (Vec::new(), 0);
        while total < 1_000_000_000 {
            let new = (total / 32).max(262_144);
            let taken = folded_on_disk(new, &sizes);
            if total + new <= MERGED_MIN {
                assert_eq!(taken, folded(new, sizes.iter().copied()));
            }
            let size = new + sizes.drain(..taken).sum::<u64>();
            sizes.insert(0, size);
            total += new;
            assert!(size <= MERGED_MIN.max(total / 3), "{size} of {total}");
            let most = if total <= 100_000_000 { 8 } else { 16 };
            assert!(sizes.len() <= most, "{sizes:?}");
        }
    }
}
