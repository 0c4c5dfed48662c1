//! Finds which steps of an edited document are those that a started campaign already has.

use std::collections::BTreeMap;

use super::{Step, graph::step_id};

/// Whether one step can keep the other's counts and deliveries. A ledger stores the index of a
/// variant, and a report compares the arms of a split, so neither may change under one number.
pub(super) fn is_same_shape(one: &Step, other: &Step) -> bool {
    let messages = |step: &Step| {
        Vec::from_iter(step.messages().map(|message| {
            let variants = message.variants.iter();
            let variants = variants.map(|one| (one.name.clone(), one.layer.clone(), one.weight));
            (message.channel.to_lowercase(), Vec::from_iter(variants))
        }))
    };
    let arms = |step: &Step| step.without_names().split;
    one.kind() == other.kind() && messages(one) == messages(other) && arms(one) == arms(other)
}

/// Whether one step can be another form of the other, such as its message on another channel.
pub(super) fn is_same_kind(one: &Step, other: &Step) -> bool {
    one.kind() == other.kind()
}

/// For each of the `new` steps, the position of the `old` step that it continues.
///
/// A written ID decides. A position does not, because inserting a step moves the others: a step
/// without an ID continues an equal one, or else a similar one between the same neighbours.
pub(super) fn match_steps(
    old: &[Step],
    new: &[Step],
    is_similar: fn(&Step, &Step) -> bool,
) -> Vec<Option<usize>> {
    let mut matched = Vec::from_iter(new.iter().map(|step| {
        let id = step.id.as_ref()?;
        let position = (0..old.len()).find(|&position| step_id(old, position) == *id)?;
        is_similar(&old[position], step).then_some(position)
    }));
    let may_pair = |from: usize, to: usize| old[from].id.is_none() || new[to].id.is_none();
    let is_equal = |from: usize, to: usize| {
        may_pair(from, to) && old[from].without_names() == new[to].without_names()
    };
    let (from, to) = unmatched(old.len(), &matched);
    for (from, to) in longest_common(&from, &to, &is_equal) {
        matched[to] = Some(from);
    }
    // Equal steps that have changed their order.
    for to in unmatched(old.len(), &matched).1 {
        let mut open = unmatched(old.len(), &matched).0.into_iter();
        matched[to] = open.find(|&from| is_equal(from, to));
    }
    for (from, to) in gaps(old.len(), &matched) {
        for &position in &to {
            let alike = |steps: &[Step], all: &[usize]| {
                let is_alike = |&one: &usize| is_similar(&steps[one], &new[position]);
                Vec::from_iter(all.iter().copied().filter(is_alike))
            };
            let (from, to) = (alike(old, &from), alike(new, &to));
            // With more on one side, it is not known which one was inserted or removed.
            if from.len() == to.len() {
                let pair = from.into_iter().zip(to).find(|pair| pair.1 == position);
                matched[position] = pair
                    .map(|pair| pair.0)
                    .filter(|&one| may_pair(one, position));
            }
        }
    }
    matched
}

/// The positions of the old and of the new steps that have no partner.
fn unmatched(old: usize, matched: &[Option<usize>]) -> (Vec<usize>, Vec<usize>) {
    let from = (0..old).filter(|&position| !matched.contains(&Some(position)));
    let to = (0..matched.len()).filter(|&position| matched[position].is_none());
    (from.collect(), to.collect())
}

/// As [`unmatched`], in groups that follow the same matched step.
fn gaps(old: usize, matched: &[Option<usize>]) -> Vec<(Vec<usize>, Vec<usize>)> {
    let mut gaps: BTreeMap<Option<usize>, (Vec<usize>, Vec<usize>)> = BTreeMap::new();
    let (from, to) = unmatched(old, matched);
    for &position in &from {
        let previous = (0..position).rfind(|one| !from.contains(one));
        gaps.entry(previous).or_default().0.push(position);
    }
    for position in to {
        let previous = matched[..position].iter().rev().find_map(|one| *one);
        gaps.entry(previous).or_default().1.push(position);
    }
    gaps.into_values().collect()
}

/// The pairs of a longest common subsequence.
fn longest_common(
    from: &[usize],
    to: &[usize],
    is_equal: &dyn Fn(usize, usize) -> bool,
) -> Vec<(usize, usize)> {
    let mut lengths = vec![vec![0_usize; to.len() + 1]; from.len() + 1];
    for row in (0..from.len()).rev() {
        for column in (0..to.len()).rev() {
            let paired =
                usize::from(is_equal(from[row], to[column])) + lengths[row + 1][column + 1];
            let skipped = lengths[row + 1][column].max(lengths[row][column + 1]);
            lengths[row][column] = paired.max(skipped);
        }
    }
    let (mut pairs, mut row, mut column) = (Vec::new(), 0, 0);
    while lengths[row][column] > 0 {
        let is_best = lengths[row][column] == lengths[row + 1][column + 1] + 1;
        if is_best && is_equal(from[row], to[column]) {
            pairs.push((from[row], to[column]));
            (row, column) = (row + 1, column + 1);
        } else if lengths[row + 1][column] >= lengths[row][column + 1] {
            row += 1;
        } else {
            column += 1;
        }
    }
    pairs
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// `w` is a wait, and any other word a message with that text. `ID:` gives an ID.
    fn steps(words: &str) -> Vec<Step> {
        let step = |word: &str| {
            let (id, text) = word.split_once(':').unzip();
            let step = match text.unwrap_or(word) {
                "w" => json!({"id": id, "wait": "1d"}),
                text => json!({"id": id, "send": {"channel": "c", "content": {"text": text}}}),
            };
            serde_json::from_value(step).unwrap()
        };
        words.split(' ').map(step).collect()
    }

    #[test]
    fn steps_are_matched_by_id_then_by_content_then_by_place() {
        for (old, new, expected) in [
            ("a w b", "a w b", "0 1 2"),
            ("a w b", "a2 w b2", "0 1 2"),
            ("a w b", "x a w b", "- 0 1 2"),
            ("a w b", "a w x w b", "0 1 - - 2"),
            ("a w b", "x w a w b2", "- - 0 1 2"),
            ("a w b", "x a2 w b", "- - 1 2"),
            ("a w b", "b w a", "2 1 0"),
            ("a w b w c", "a w c", "0 1 4"),
            ("a w b", "x:x 1:a2 2:w 3:b", "- 0 1 2"),
            ("a w b", "first:a2 w last:b", "0 1 2"),
            ("p:a q:b", "q:a p:b", "1 0"),
            ("p:a", "q:a", "-"),
            ("p:a", "p:w", "-"),
        ] {
            let found = match_steps(&steps(old), &steps(new), is_same_shape).into_iter();
            let found = found.map(|one| one.map_or("-".to_owned(), |one| one.to_string()));
            assert_eq!(Vec::from_iter(found).join(" "), expected, "{old} -> {new}");
        }
    }
}
