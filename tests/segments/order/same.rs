//! Where ClickHouse means the same as Tagma. Each rule leaves out what one line of the table in
//! `docs/reference/insights.md` explains, and nothing else: what is left must be equal.

use tagma_core::segment::PatternItem;
use tagma_tests::oracle::order::Event;

/// A time goes from one `(?N)` to the next: in ClickHouse `.` and `.*` beside it move its start
/// or its end, and it refuses two times in a row.
pub(super) fn pattern(items: &[PatternItem]) -> bool {
    let is_time = |item: &PatternItem| matches!(item, PatternItem::After(..));
    let is_row = |item: &PatternItem| matches!(item, PatternItem::Row(_));
    let mut neighbours = items.windows(3).filter(|items| is_time(&items[1]));
    neighbours.all(|items| is_row(&items[0]) && is_row(&items[2]))
}

/// Histories on which a mode means the same.
pub(super) type Rule = fn(&[Event]) -> bool;

pub(super) fn always(_: &[Event]) -> bool {
    true
}

/// No row satisfies two steps: under `strict_increase` ClickHouse forgets the row before where the
/// same row may also be the step before.
pub(super) fn one_step_a_row(rows: &[Event]) -> bool {
    steps(rows).is_some()
}

/// From the first start on no step comes twice: ClickHouse's `strict_order` lets rows of steps pass
/// that the chain has behind it, and gives up all later starts at a row that is in its way.
pub(super) fn no_step_twice(rows: &[Event]) -> bool {
    steps(rows).is_some_and(|steps| {
        let is_new = |place: usize| !steps[..place].contains(&steps[place]);
        (0..steps.len()).all(|place| steps[place].is_none() || is_new(place))
    })
}

/// Behind each start no step comes before the one before it, and none starts anew behind a row of
/// no step: ClickHouse's `allow_reentry` lets rows pass whose step is not due, and a row of no step
/// still ends everything.
pub(super) fn no_step_early(rows: &[Event]) -> bool {
    steps(rows).is_some_and(|steps| {
        let is_start = |step: &Option<usize>| *step == Some(0);
        let is_in_order = |place: usize| match steps[place] {
            None => true,
            Some(0) => !steps[..place].contains(&None),
            Some(step) => {
                let start = steps[..place].iter().rposition(is_start).unwrap_or(0);
                steps[start..place].contains(&Some(step - 1))
            }
        };
        (0..steps.len()).all(is_in_order)
    })
}

/// The step of each row from the first that satisfies the first step on; `None` where a row
/// satisfies several.
fn steps(rows: &[Event]) -> Option<Vec<Option<usize>>> {
    let of_row = |row: &Event| {
        let mut steps = (0..row.holds.len()).filter(|step| row.holds[*step]);
        let first = steps.next();
        steps.next().is_none().then_some(first)
    };
    let mut steps: Vec<Option<usize>> = rows.iter().map(of_row).collect::<Option<_>>()?;
    let start = steps.iter().position(|step| *step == Some(0));
    Some(steps.split_off(start.unwrap_or(steps.len())))
}
