//! `sequence`: tries every way to align a pattern's items with the rows.

use tagma_core::segment::{CompareOp, PatternItem};

use super::{Event, SECOND};

/// The time constraints that earlier items impose on the next `(?N)`.
#[derive(Debug, Clone, Default)]
struct Before {
    /// The time of the row that the previous `(?N)` matched.
    anchor: i64,
    /// Bounds on the time from `anchor` to the row of the next `(?N)`, in seconds.
    bounds: Vec<(CompareOp, i64)>,
}

/// Whether the pattern matches anywhere in the rows. Rows that satisfy no condition are ignored.
pub fn has_sequence(pattern: &[PatternItem], rows: &[Event]) -> bool {
    let seen = rows.iter().filter(|row| row.holds.contains(&true));
    let seen: Vec<&Event> = seen.collect();
    (0..=seen.len()).any(|start| fits(pattern, &seen[start..], &Before::default()))
}

/// Whether the pattern matches a prefix of `rows`.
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
