//! What somebody does most often.

use std::collections::BTreeMap;

use super::values::Word;

/// The most frequent word; of several the one that came last, then the first by its bytes.
pub(super) fn most_frequent(seen: impl Iterator<Item = (Word, i64)>) -> Option<Word> {
    let mut counts: BTreeMap<Word, (u32, i64)> = BTreeMap::new();
    for (word, at) in seen {
        let (count, last) = counts.entry(word).or_insert((0, i64::MIN));
        *count += 1;
        *last = at.max(*last);
    }
    greatest(counts)
}

/// The word with the greatest figure; of several the first by its bytes.
pub(super) fn greatest<T: Ord>(figures: BTreeMap<Word, T>) -> Option<Word> {
    let mut best: Option<(Word, T)> = None;
    for (word, figure) in figures {
        if best.as_ref().is_none_or(|(_, most)| figure > *most) {
            best = Some((word, figure));
        }
    }
    best.map(|(word, _)| word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_later_then_the_smaller_word_wins_a_tie() {
        let most = |seen: &[(Word, i64)]| most_frequent(seen.iter().copied());
        assert_eq!(most(&[("a", 9), ("b", 1), ("b", 2)]), Some("b"));
        assert_eq!(most(&[("b", 1), ("a", 2)]), Some("a"));
        assert_eq!(most(&[("b", 2), ("a", 1)]), Some("b"));
        assert_eq!(most(&[("b", 2), ("a", 2)]), Some("a"));
        assert_eq!(most(&[]), None);
    }
}
