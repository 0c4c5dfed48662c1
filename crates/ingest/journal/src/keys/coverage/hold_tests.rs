//! Each hold, and the nearest file that is loaded.

use super::*;

/// A row with a key, at an hour of a day.
fn row(key: u8, day: i32, hour: i64) -> DatedKey {
    DatedKey {
        key: KeyHash([key.into(); 3]),
        day,
        time: i64::from(day) * 24 + hour,
    }
}

/// Rows at noon of day 1.
fn rows(keys: std::ops::Range<u8>) -> Vec<DatedKey> {
    keys.map(|key| row(key, 1, 12)).collect()
}

fn change(file: &[DatedKey], stored: &[DatedKey], has_later_days: bool) -> FileChange {
    let keys = file.iter().map(|row| row.key).collect();
    FileChange {
        scopes: vec![ScopeChange::new(file, &keys, stored, has_later_days)],
        rejected: 0,
        has_computed_key: true,
        has_only_dates: false,
        is_child: false,
        may_continue_parents: false,
    }
}

fn hold(file: &[DatedKey], stored: &[DatedKey]) -> Option<Hold> {
    change(file, stored, false).hold()
}

#[test]
fn an_overlapping_export_replaces_its_days() {
    let stored = [row(1, 1, 9), row(2, 1, 10), row(3, 2, 9)];
    let file = [row(1, 1, 9), row(3, 2, 9), row(4, 2, 18), row(5, 3, 9)];
    let change = change(&file, &stored, false);
    assert_eq!(
        [change.total(), change.added(), change.deleted()],
        [3, 2, 1]
    );
    assert_eq!(change.hold(), None);
}

#[test]
fn an_older_export_may_only_fill_empty_days() {
    let older = Some(Hold::OlderExport);
    assert_eq!(change(&rows(0..2), &rows(0..3), true).hold(), older);
    assert_eq!(change(&rows(0..3), &rows(0..2), true).hold(), older);
    assert_eq!(change(&rows(0..2), &[], true).hold(), None);
    let mut same = change(&rows(0..2), &rows(0..2), true);
    assert_eq!(same.hold(), None);
    same.has_computed_key = false;
    assert_eq!(same.hold(), older, "its values may be older");
    let morning = [row(1, 1, 9)];
    assert_eq!(hold(&morning, &[row(1, 1, 9), row(2, 1, 18)]), older);
}

#[test]
fn an_older_file_of_a_child_table_is_held_for_its_age_even_if_it_only_adds_rows() {
    let mut lines = change(&rows(0..3), &rows(0..2), true);
    lines.is_child = true;
    let held = lines.hold().expect("the file is older");
    assert_eq!(held.name(), "older_export");
    assert!(held.reason("").text.contains("modification time"));
}

#[test]
fn a_file_that_starts_within_a_stored_day_is_held() {
    let file = [row(2, 1, 15), row(3, 2, 9)];
    let held = hold(&file, &[row(1, 1, 9), row(2, 1, 15)]);
    assert_eq!(held, Some(Hold::PartialDay));
    assert_eq!(hold(&file, &[row(2, 1, 15), row(1, 1, 16)]), None);
}

#[test]
fn a_stray_date_does_not_delete_the_days_up_to_the_others() {
    let stored = [row(1, 1, 9), row(2, 4, 9)];
    let ending_on = |day| hold(&[row(1, 1, 9), row(3, day, 9)], &stored);
    assert_eq!(ending_on(10), Some(Hold::StrayDates));
    assert_eq!(ending_on(9), None);
    assert_eq!(hold(&[row(1, 1, 9), row(3, 99, 9)], &stored[..1]), None);
}

#[test]
fn rejected_rows_hold_only_a_file_that_deletes() {
    let with_rejected = |stored: &[DatedKey]| {
        let mut change = change(&rows(0..2), stored, false);
        change.rejected = 1;
        change.hold()
    };
    assert_eq!(with_rejected(&rows(0..3)), Some(Hold::RejectedRows));
    assert_eq!(with_rejected(&rows(0..2)), None);
}

#[test]
fn a_net_loss_is_unusual_above_five_rows_and_a_tenth() {
    let unusual = Some(Hold::UnusualDeletions);
    assert_eq!(hold(&rows(0..4), &rows(0..10)), unusual);
    assert_eq!(hold(&rows(0..5), &rows(0..10)), None);
    assert_eq!(hold(&rows(0..89), &rows(0..100)), unusual);
    assert_eq!(hold(&rows(0..90), &rows(0..100)), None);
    assert_eq!(hold(&rows(8..18), &rows(0..10)), None, "corrected rows");
    assert_eq!(hold(&rows(2..4), &rows(0..2)), unusual, "another source");
    let mut with_new_day = rows(0..4);
    with_new_day.extend((20..40).map(|key| row(key, 2, 12)));
    assert_eq!(hold(&with_new_day, &rows(0..10)), unusual);
}

#[test]
fn without_times_of_day_a_shorter_last_day_is_an_older_export() {
    let by_date = |file: &[DatedKey]| {
        let mut change = change(file, &rows(0..100), false);
        change.has_only_dates = true;
        change.hold()
    };
    assert_eq!(by_date(&rows(0..99)), Some(Hold::OlderExport));
    assert_eq!(by_date(&rows(1..101)), None, "a corrected row");
    let mut next_day = rows(0..99);
    next_day.push(row(200, 2, 12));
    assert_eq!(by_date(&next_day), None, "a voided row");
}

#[test]
fn a_large_file_does_not_hide_the_loss_of_a_day() {
    let without_day_2 = |lost: u8| {
        let mut file = rows(0..200);
        file.push(row(200, 3, 12));
        let mut stored = file.clone();
        stored.extend((0..lost).map(|key| row(201 + key, 2, 12)));
        hold(&file, &stored)
    };
    assert_eq!(without_day_2(6), Some(Hold::UnusualDeletions));
    assert_eq!(without_day_2(5), None);
}

#[test]
fn a_large_file_does_not_hide_the_loss_of_a_store() {
    let with_second_store = |kept: u8| {
        let mut both = change(&rows(0..200), &rows(0..200), false);
        let second = change(&rows(200..200 + kept), &rows(200..220), false);
        both.scopes.extend(second.scopes);
        both.hold()
    };
    assert_eq!(with_second_store(14), Some(Hold::UnusualDeletions));
    assert_eq!(with_second_store(15), None);
}
