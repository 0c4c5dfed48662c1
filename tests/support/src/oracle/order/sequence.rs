//! `sequence`: a pattern is there if some way to lay its items onto the rows is right.

use tagma_core::segment::{CompareOp, PatternItem};

use super::{Event, SECOND};

/// What the items before have left to the next `(?N)`.
#[derive(Debug, Clone, Default)]
struct Before {
    /// Time of the row that the nearest `(?N)` has taken.
    anchor: i64,
    /// What the next row that a `(?N)` takes must be after it, in seconds.
    bounds: Vec<(CompareOp, i64)>,
}

/// Whether the pattern lies somewhere in the rows that satisfy any condition; others are not seen.
pub fn has_sequence(pattern: &[PatternItem], rows: &[Event]) -> bool {
    let seen = rows.iter().filter(|row| row.holds.contains(&true));
    let seen: Vec<&Event> = seen.collect();
    (0..=seen.len()).any(|start| fits(pattern, &seen[start..], &Before::default()))
}

/// Whether the items can be laid onto the first of the rows, without a row left out in between.
fn fits(pattern: &[PatternItem], rows: &[&Event], before: &Before) -> bool {
    let Some((item, later)) = pattern.split_first() else {
        return true;
    };
    let after_any_run =
        |before: &Before| (0..=rows.len()).any(|run| fits(later, &rows[run..], before));
    match item {
        PatternItem::Any => !rows.is_empty() && fits(later, &rows[1..], before),
        PatternItem::Run => after_any_run(before),
        PatternItem::After(op, seconds) => {
            let mut before = before.clone();
            before.bounds.push((*op, *seconds));
            after_any_run(&before)
        }
        PatternItem::Row(number) => {
            let Some((row, rows)) = rows.split_first() else {
                return false;
            };
            let passed = row.time - before.anchor;
            let mut bounds = before.bounds.iter();
            let taken = Before {
                anchor: row.time,
                bounds: Vec::new(),
            };
            row.holds[usize::from(*number) - 1]
                && bounds.all(|(op, seconds)| compare(passed, *op, seconds * SECOND))
                && fits(later, rows, &taken)
        }
    }
}

fn compare(left: i64, op: CompareOp, right: i64) -> bool {
    match op {
        CompareOp::Eq => left == right,
        CompareOp::NotEq => left != right,
        CompareOp::Lt => left < right,
        CompareOp::LtEq => left <= right,
        CompareOp::Gt => left > right,
        CompareOp::GtEq => left >= right,
    }
}
