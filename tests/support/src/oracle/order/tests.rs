//! Fixed examples with known results for the oracle, one for each rule of sequences and funnels.

use std::collections::BTreeSet;

use tagma_core::segment::{CompareOp, FunnelMode, FunnelRule, PatternItem};

use super::*;
use PatternItem::{After, Any, Row, Run};

/// Parses rows such as `a0 b5 ab7 -9`. Letters are the conditions that a row satisfies (`a` to `d`,
/// and `x` for the exclusion), and the number is its time in seconds.
fn rows(text: &str) -> Vec<Event> {
    let row = |word: &str| {
        let second = word.find(|c: char| c.is_ascii_digit());
        let (letters, second) = word.split_at(second.expect("a second"));
        Event {
            time: second.parse::<i64>().expect("a number") * SECOND,
            holds: "abcd".chars().map(|name| letters.contains(name)).collect(),
            excludes: letters.contains('x'),
        }
    };
    text.split_whitespace().map(row).collect()
}

fn has(pattern: &[PatternItem], text: &str) -> bool {
    has_sequence(pattern, &rows(text))
}

const WITHIN: PatternItem = After(CompareOp::LtEq, 5);

#[test]
fn adjacent_items_are_adjacent_rows_of_those_that_are_seen() {
    assert!(has(&[Row(1), Row(2)], "a0 b1"));
    assert!(has(&[Row(1), Row(2)], "c0 a1 b2 c3"));
    assert!(!has(&[Row(1), Row(2)], "a0 c1 b2"));
    // The row in between satisfies no condition, so it is ignored.
    assert!(has(&[Row(1), Row(2)], "a0 -1 b2"));
    assert!(!has(&[Row(1), Row(2)], "b0 a1"));
    // One row matches only one item.
    assert!(!has(&[Row(1), Row(2)], "ab0"));
    assert!(has(&[Row(1), Row(1)], "a0 a0"));
}

#[test]
fn a_point_is_one_row_and_a_run_is_any_number() {
    assert!(!has(&[Row(1), Any, Row(2)], "a0 b1"));
    assert!(has(&[Row(1), Any, Row(2)], "a0 c1 b2"));
    assert!(!has(&[Row(1), Any, Row(2)], "a0 c1 c2 b3"));
    for text in ["a0 b1", "a0 c1 b2", "a0 c1 c2 b3"] {
        assert!(has(&[Row(1), Run, Row(2)], text), "{text}");
    }
    assert!(has(&[Row(1), Run], "a0"));
    assert!(!has(&[Row(1), Any], "a0"));
    assert!(!has(&[Any, Row(1)], "a0 b1"));
}

#[test]
fn a_time_lets_rows_pass_and_includes_its_end() {
    assert!(has(&[Row(1), WITHIN, Row(2)], "a0 c1 c2 b5"));
    assert!(!has(&[Row(1), WITHIN, Row(2)], "a0 b6"));
    // The time may be measured from any row that matches the first item.
    assert!(has(&[Row(1), WITHIN, Row(2)], "a0 a4 b9"));
    let operators = [
        (CompareOp::Lt, [true, false, false]),
        (CompareOp::LtEq, [true, true, false]),
        (CompareOp::Eq, [false, true, false]),
        (CompareOp::GtEq, [false, true, true]),
        (CompareOp::Gt, [false, false, true]),
    ];
    for (op, expected) in operators {
        let pattern = [Row(1), After(op, 5), Row(2)];
        let found = ["a1 b5", "a1 b6", "a1 b7"].map(|text| has(&pattern, text));
        assert_eq!(found, expected, "{op:?}");
    }
}

#[test]
fn times_are_compared_to_the_microsecond() {
    let mut late = rows("a0 b5");
    late[1].time += 1;
    assert!(!has_sequence(&[Row(1), WITHIN, Row(2)], &late));
    assert!(has_sequence(
        &[Row(1), After(CompareOp::Gt, 5), Row(2)],
        &late
    ));
}

#[test]
fn points_and_runs_do_not_move_the_anchor() {
    let run = [Row(1), Run, WITHIN, Row(2)];
    assert!(has(&run, "a0 c3 b5"));
    assert!(!has(&run, "a0 c3 b7"));
    let point = [Row(1), Any, WITHIN, Row(2)];
    assert!(has(&point, "a0 c3 b5"));
    assert!(!has(&point, "a0 c3 b7"));
    assert!(!has(&point, "a0 b5"));
    // A `.` after the time bound does not change the row that the time is measured from, but the
    // next `(?N)` does.
    assert!(!has(&[Row(1), WITHIN, Any, Row(2)], "a0 c3 b7"));
    assert!(has(&[Row(1), WITHIN, Row(3), WITHIN, Row(2)], "a0 c3 b7"));
}

#[test]
fn several_times_between_two_rows_all_count() {
    let pattern = [Row(1), After(CompareOp::GtEq, 3), WITHIN, Row(2)];
    let found = ["a0 b2", "a0 b3", "a0 b5", "a0 b6"].map(|text| has(&pattern, text));
    assert_eq!(found, [false, true, true, false]);
}

#[test]
fn rows_of_one_instant_are_in_order_of_arrival() {
    assert!(has(&[Row(1), Row(2)], "a3 b3"));
    assert!(!has(&[Row(1), Row(2)], "b3 a3"));
    assert!(has(&[Row(1), After(CompareOp::Eq, 0), Row(2)], "a3 c3 b3"));
    assert_eq!(level(10, &[], "a3 b3 c3"), 3);
    assert_eq!(level(10, &[], "b3 a3 c3"), 1);
}

fn level(window: i64, modes: &[FunnelMode], text: &str) -> usize {
    let modes = modes.iter().copied().collect();
    let gap = None;
    funnel_level(&FunnelRule { window, gap, modes }, &rows(text))
}

#[test]
fn a_funnel_lets_other_rows_pass_and_one_row_be_several_steps() {
    let levels = [
        "d0",
        "a0",
        "b0 a1",
        "a0 c1",
        "a0 d1 b2 a3 c4",
        "abc0",
        "a0 b1 c2 d3",
    ];
    let found = levels.map(|text| level(10, &[], text));
    assert_eq!(found, [0, 1, 1, 1, 3, 3, 4]);
}

#[test]
fn a_window_runs_from_the_first_step_and_a_gap_from_the_last() {
    assert_eq!(level(10, &[], "a0 b5 c10"), 3);
    assert_eq!(level(10, &[], "a0 b5 c11"), 2);
    // The chain from the second `a` reaches step 3, while that from the first runs out of time.
    assert_eq!(level(10, &[], "a0 b5 a6 b7 c16"), 3);
    // An earlier start can also be better: the later one has no second step.
    assert_eq!(level(10, &[], "a0 b5 a6 c9"), 3);
    let gap = |text| {
        let (window, modes) = (10, BTreeSet::new());
        let gap = Some(4);
        funnel_level(&FunnelRule { window, gap, modes }, &rows(text))
    };
    assert_eq!(["a0 b4 c8", "a0 b4 c9", "a0 b1 b5 c9"].map(gap), [3, 2, 2]);
}

#[test]
fn strict_order_allows_nothing_in_between_but_reentry() {
    use FunnelMode::{Reentry, StrictOrder};
    let strict = |text| level(10, &[StrictOrder], text);
    let reentry = |text| level(10, &[StrictOrder, Reentry], text);
    assert_eq!(
        ["a0 b1 c2", "a0 b1 d2 c3", "a0 -1 b2"].map(strict),
        [3, 2, 1]
    );
    // In `a0 a1 b2 c3`, the chain starts at the second `a`.
    assert_eq!(["a0 a1 b2 c3", "a0 b1 a2 c3"].map(strict), [3, 2]);
    assert_eq!(["a0 a1 b2 c3", "a0 b1 a2 c3"].map(reentry), [3, 3]);
    assert_eq!(
        ["a0 b1 d2 c3", "a0 c1 b2", "a0 -1 b2"].map(reentry),
        [2, 1, 1]
    );
}

#[test]
fn strict_increase_and_once_part_steps() {
    use FunnelMode::{Once, StrictIncrease};
    let increase = |text| level(10, &[StrictIncrease], text);
    assert_eq!(
        ["a0 b0 c1", "a0 b1 c1 c2", "ab0 c1", "a0 a1 b1 c2"].map(increase),
        [1, 3, 1, 3]
    );
    let once = |text| level(10, &[Once], text);
    assert_eq!(
        ["ab0", "ab0 ab0", "ab0 b1 c2", "abc0 abc0 abc0"].map(once),
        [1, 2, 3, 3]
    );
}

#[test]
fn an_exclusion_ends_a_chain_only_between_its_steps() {
    let levels = [
        ("x0 a1 b2 c3 x4", 3),
        ("a0 x1 b2 c3", 1),
        ("a0 b1 x2 c3", 2),
        ("a0 x1 a2 b3", 2),
        // An excluding row that is itself a step is not between two steps.
        ("ax0 bx1 cx2", 3),
        // The exclusion separates either steps 1 and 2, or steps 2 and 3.
        ("a0 b1 x2 b3 c4", 2),
    ];
    for (text, expected) in levels {
        assert_eq!(level(10, &[], text), expected, "{text}");
    }
}

#[test]
fn retention_is_of_those_who_were_there_at_first() {
    let again = [&[1, 2][..], &[2, 4], &[], &[1, 2, 5]];
    let again = again.map(|people| people.iter().copied().collect());
    assert_eq!(retained(&BTreeSet::from([1, 2, 3]), &again), [2, 1, 0, 2]);
}
