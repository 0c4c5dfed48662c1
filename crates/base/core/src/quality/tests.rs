//! The drift rules at their thresholds, and the values that a profile must never store.

use super::*;
use crate::{
    catalog::{ProducerId, codec},
    id::LogIndex,
    schema::{Column, ColumnType, Name, TableKind, TableSchema},
};

fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

fn column(text: &str, column_type: ColumnType) -> ColumnProfile {
    ColumnProfile::empty(name(text), column_type)
}

/// An integer column's profile with this range and `distinct` distinct values.
fn numbers(text: &str, range: (&str, &str), distinct: u64) -> ColumnProfile {
    ColumnProfile {
        distinct,
        min: Some(range.0.to_owned()),
        max: Some(range.1.to_owned()),
        ..column(text, ColumnType::Int)
    }
}

fn load(rows: u64, columns: Vec<ColumnProfile>) -> LoadQuality {
    let profile = FileProfile {
        rows,
        columns,
        ..FileProfile::default()
    };
    LoadQuality {
        load: ProducerId(1),
        file: "a.csv".to_owned(),
        index: LogIndex(7),
        at: 0,
        rows,
        rejected: 0,
        created: 0,
        profile,
        counts: LoadCounts::default(),
    }
}

fn lines(before: &LoadQuality, now: &LoadQuality) -> Vec<String> {
    let found = drift(before, now);
    found
        .iter()
        .map(|drift| format!("{}: {drift}", drift.rule.name()))
        .collect()
}

#[test]
fn equal_loads_differ_in_nothing() {
    let one = load(1_000, vec![numbers("n", ("1", "9"), 9)]);
    assert_eq!(lines(&one, &one), [""; 0]);
}

#[test]
fn rows_are_flagged_beyond_half_and_twice() {
    let of = |before, now| lines(&load(before, vec![]), &load(now, vec![])).len();
    assert_eq!(
        [of(200, 100), of(200, 99), of(200, 400), of(200, 401)],
        [0, 1, 0, 1]
    );
    assert_eq!(
        [of(10, 99), of(99, 10), of(0, 100), of(100, 0)],
        [0, 0, 1, 1]
    );
    assert_eq!(
        lines(&load(200, vec![]), &load(401, vec![])),
        ["rows: rows: 200 before, 401 now"]
    );
}

#[test]
fn rejected_rows_are_flagged_when_they_grow_by_a_point() {
    let of = |rejected| LoadQuality {
        rejected,
        ..load(1_000 - rejected, vec![])
    };
    assert_eq!(lines(&of(5), &of(14)), [""; 0]);
    assert_eq!(
        lines(&of(5), &of(15)),
        ["rejected: rejected rows: 0.5% before, 1.5% now"]
    );
    assert_eq!(lines(&of(500), &of(0)), [""; 0], "fewer are no news");
}

#[test]
fn columns_that_come_and_go_are_flagged_where_all_are_told() {
    let before = load(
        3,
        vec![column("a", ColumnType::Int), column("b", ColumnType::Date)],
    );
    let mut now = load(
        3,
        vec![column("c", ColumnType::Text), column("a", ColumnType::Int)],
    );
    assert_eq!(
        lines(&before, &now),
        [
            "appeared: column `c` is new",
            "vanished: column `b` is missing"
        ]
    );
    let found = drift(&before, &now);
    assert_eq!((&*found[0].before, &*found[0].now), ("", "text"));
    assert_eq!((&*found[1].before, &*found[1].now), ("date", ""));
    now.profile.columns_left_out = 1;
    assert_eq!(lines(&before, &now), [""; 0]);
}

#[test]
fn nulls_are_flagged_at_ten_points_and_at_one_where_there_were_none() {
    let of = |rows, nulls| {
        let column = ColumnProfile {
            nulls,
            ..column("city", ColumnType::Text)
        };
        load(rows, vec![column])
    };
    assert_eq!(lines(&of(1_000, 100), &of(1_000, 199)), [""; 0]);
    assert_eq!(
        lines(&of(1_000, 100), &of(1_000, 200)),
        ["nulls: column `city`: nulls 10.0% before, 20.0% now"]
    );
    assert_eq!(lines(&of(1_000, 300), &of(1_000, 200)).len(), 1);
    assert_eq!(lines(&of(1_000, 0), &of(1_000, 9)), [""; 0]);
    assert_eq!(
        lines(&of(1_000, 0), &of(1_000, 10)),
        ["nulls: column `city`: nulls 0.0% before, 1.0% now"]
    );
    assert_eq!(
        lines(&of(99, 0), &of(99, 99)),
        [""; 0],
        "too few rows to say"
    );
    let mut identifier = of(1_000, 900);
    identifier.profile.columns[0].forget_values();
    assert_eq!(
        lines(&of(1_000, 0), &identifier),
        [""; 0],
        "coverage says it"
    );
}

#[test]
fn different_values_are_flagged_unless_rows_explain_them() {
    let of = |rows, distinct| load(rows, vec![numbers("n", ("1", "9"), distinct)]);
    let flagged = |before: (u64, u64), now: (u64, u64)| {
        let found = drift(&of(before.0, before.1), &of(now.0, now.1));
        found.iter().any(|drift| drift.rule == DriftRule::Distinct)
    };
    assert!(!flagged((1_000, 5), (1_000, 9)));
    assert!(flagged((1_000, 5), (1_000, 10)));
    assert!(flagged((1_000, 3), (1_000, 1)));
    assert!(!flagged((1_000, 1), (1_000, 2)), "one more is not many");
    assert!(!flagged((1_000, 5), (100_000, 5)), "a category");
    assert!(!flagged((1_000, 1_000), (100_000, 100_000)), "a key");
    assert!(flagged((1_000, 1_000), (1_000, 500)), "a key that repeats");
    let mut estimated = of(1_000, 900);
    estimated.profile.columns[0].is_exact = false;
    assert_eq!(
        lines(&of(1_000, 9), &estimated),
        ["distinct: column `n`: distinct values 9 before, about 900 now"]
    );
}

#[test]
fn values_are_flagged_beyond_twice_the_old_width() {
    let of = |range| load(1_000, vec![numbers("n", range, 50)]);
    let before = of(("100", "200"));
    for range in [("100", "400"), ("-100", "200"), ("150", "160")] {
        assert_eq!(lines(&before, &of(range)), [""; 0], "{range:?}");
    }
    assert_eq!(
        lines(&before, &of(("100", "401"))),
        ["range: column `n`: value range 100 to 200 before, 100 to 401 now"]
    );
    assert_eq!(lines(&before, &of(("-101", "200"))).len(), 1);
    assert_eq!(lines(&of(("5", "5")), &of(("6", "6"))), [""; 0], "no width");
}

#[test]
fn dates_and_timestamps_may_go_on_for_a_month() {
    let of = |column_type, min: &str, max: &str| {
        let column = ColumnProfile {
            column_type,
            ..numbers("at", (min, max), 2)
        };
        load(1_000, vec![column])
    };
    let days = |min, max| of(ColumnType::Date, min, max);
    let before = days("2026-01-01", "2026-01-02");
    assert_eq!(lines(&before, &days("2026-02-01", "2026-02-04")), [""; 0]);
    assert_eq!(lines(&before, &days("2026-02-01", "2026-02-05")).len(), 1);
    assert_eq!(lines(&before, &days("1970-01-01", "2026-01-02")).len(), 1);
    let instants = |min, max| of(ColumnType::Timestamp, min, max);
    let before = instants("2026-01-01T00:00:00Z", "2026-01-02T00:00:00Z");
    let next = instants("2026-02-01T00:00:00Z", "2026-02-04T00:00:00Z");
    assert_eq!(lines(&before, &next), [""; 0]);
    let late = instants("2026-02-01T00:00:00Z", "2026-02-04T00:00:00.000001Z");
    assert_eq!(lines(&before, &late).len(), 1);
    let other = of(ColumnType::Text, "a", "b");
    assert_eq!(lines(&before, &other), [""; 0], "texts have no range");
}

#[test]
fn coverage_is_flagged_at_five_points() {
    let of = |usable| {
        let mut load = load(1_000, vec![]);
        load.counts.rows = 1_000;
        let counts = IdentifierCounts {
            usable,
            ..IdentifierCounts::default()
        };
        load.counts.identifiers.insert(name("phone"), counts);
        load
    };
    assert_eq!(lines(&of(1_000), &of(951)), [""; 0]);
    assert_eq!(
        lines(&of(1_000), &of(950)),
        ["coverage: identifier `phone`: coverage 100.0% before, 95.0% now"]
    );
    let mut without = of(0);
    without.counts.identifiers.clear();
    assert_eq!(lines(&of(100), &without).len(), 1, "the column is gone");
    without.counts.rows = 0;
    assert_eq!(lines(&of(100), &without), [""; 0], "nobody looked");
}

#[test]
fn shares_are_shown_as_neither_none_nor_all_unless_they_are() {
    let shown = |part, of| Share::new(part, of).to_string();
    assert_eq!(shown(0, 0), "0.0%");
    assert_eq!(shown(0, 9), "0.0%");
    assert_eq!(shown(9, 9), "100.0%");
    assert_eq!(shown(1, 1_000_000), "0.1%");
    assert_eq!(shown(999_999, 1_000_000), "99.9%");
    assert_eq!(shown(1, 8), "12.5%");
    assert_eq!(shown(12_350, 100_000), "12.4%");
    assert_eq!(shown(u64::MAX, u64::MAX), "100.0%");
}

/// A profile from a client is reduced before it enters the log.
#[test]
fn values_of_identifiers_and_what_is_too_much_are_not_admitted() {
    let table = TableSchema {
        columns: (0..300)
            .map(|number| Column::new(name(&format!("c{number}")), ColumnType::Int))
            .collect(),
        identifiers: vec![(name("phone"), name("mobile"))],
        patterns: vec![(name("c1"), "x".to_owned())],
        ..TableSchema::new(name("t"), TableKind::Events)
    };
    let told = |text: &str| ColumnProfile {
        min: Some("13800138000".to_owned()),
        max: Some("x".repeat(40)),
        top: (0..9).map(|rows| (rows.to_string(), rows)).collect(),
        distinct: 4,
        unlike: Some(3),
        ..column(text, ColumnType::Text)
    };
    let names = (0..300).map(|number| format!("c{number}"));
    let names = ["mobile", "unknown", "mobile"]
        .map(str::to_owned)
        .into_iter()
        .chain(names);
    let profile = FileProfile {
        rows: 5,
        columns: names.map(|name| told(&name)).collect(),
        ..FileProfile::default()
    };
    let kept = profile.admitted(&table);
    assert_eq!((kept.columns.len(), kept.columns_left_out), (256, 45));
    let mobile = ColumnProfile {
        is_identifier: true,
        distinct: 4,
        ..column("mobile", ColumnType::Text)
    };
    assert_eq!(kept.columns[0], mobile);
    let first = &kept.columns[1];
    assert_eq!(
        (first.name.as_str(), first.column_type),
        ("c0", ColumnType::Int)
    );
    assert_eq!(first.max, Some(format!("{}…", "x".repeat(31))));
    assert_eq!(first.top.len(), 3);
    assert_eq!((first.unlike, kept.columns[2].unlike), (None, Some(3)));
    assert!(codec::encode(&kept).len() < 64 * 1024);
}

#[test]
fn an_erasure_leaves_counts_and_the_ranges_of_dates_and_short_numbers() {
    let typed = |column_type, range| ColumnProfile {
        column_type,
        top: vec![("1".to_owned(), 2)],
        ..numbers("c", range, 7)
    };
    let columns = vec![
        typed(ColumnType::Text, ("1", "2")),
        typed(ColumnType::Int, ("1", "13800138000")),
        typed(ColumnType::Float, ("31.2304", "40")),
        typed(ColumnType::Float, ("-999999.5", "12.2500")),
        typed(ColumnType::Date, ("2026-01-01", "2026-01-02")),
    ];
    let mut profile = load(9, columns).profile;
    profile.clear_personal_values();
    let ranges = profile.columns.iter().map(|one| one.max.as_deref());
    let expected = [None, None, None, Some("12.2500"), Some("2026-01-02")];
    assert_eq!(Vec::from_iter(ranges), expected);
    for column in &profile.columns {
        assert_eq!((column.top.len(), column.distinct), (0, 7));
        assert_eq!(column.min.is_some(), column.max.is_some());
    }
}

#[test]
fn unknown_words_are_other_reasons() {
    for &reason in Reason::ALL {
        assert_eq!(Reason::named(reason.name()), reason);
    }
    assert_eq!(Reason::named("from the future"), Reason::Other);
    let bytes = codec::encode(&Reason::NoKey);
    assert_eq!(bytes, b"\x01\xa6no_key");
    let newer: Reason = codec::decode(b"\x01\xa3new", "reason").expect("readable");
    assert_eq!(newer, Reason::Other);
}
