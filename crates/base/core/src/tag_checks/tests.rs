//! Tag checks: what each test requires, when it fails, and which tags it blocks.

use std::collections::{BTreeMap, BTreeSet};

use super::*;
use crate::{
    insight::GroupTally,
    job::TagStats,
    schema::{Millionths, Name, TagKind, TagTest},
    segment::Predicate,
    value::Value,
};

fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

fn cuts(people: &[u64]) -> GroupTally {
    GroupTally::Cuts(vec![people.to_vec()])
}

fn values(people: &[(&str, u64)]) -> GroupTally {
    let values = people
        .iter()
        .map(|(value, people)| (Value::Text((*value).to_owned()), vec![*people]));
    GroupTally::Values(values.collect())
}

#[test]
fn the_index_is_that_of_the_textbook() {
    let index = |before: &[u64], after: &[u64]| stability(&cuts(before), &cuts(after));
    assert_eq!(index(&[50, 50], &[5, 5]), Some(0.0));
    let moved = index(&[50, 50], &[75, 25]).expect("an index");
    assert!((moved - 0.274_653_072).abs() < 1e-9, "{moved}");
    assert!(index(&[100, 0], &[0, 100]) > Some(10.0));
    assert_eq!(index(&[0, 0], &[0, 1]), None);
    assert_eq!(index(&[], &[]), None);
    assert_eq!(stability(&GroupTally::TooMany, &cuts(&[1])), None);
}

#[test]
fn values_that_come_and_go_are_groups_and_rare_ones_are_one() {
    let before = values(&[("a", 60), ("b", 40)]);
    let same = stability(&before, &values(&[("a", 6), ("b", 4)]));
    assert_eq!(same, Some(0.0));
    assert!(stability(&before, &values(&[("a", 60), ("c", 40)])) > Some(1.0));
    let rare = |from: u64| -> Vec<(String, u64)> {
        let rare = (from..from + 100).map(|number| (format!("r{number}"), 1));
        rare.chain([("all".to_owned(), 1_000_000)]).collect()
    };
    let tally = |people: Vec<(String, u64)>| {
        let people: Vec<(&str, u64)> = people.iter().map(|(v, n)| (v.as_str(), *n)).collect();
        values(&people)
    };
    let other = stability(&tally(rare(0)), &tally(rare(1_000)));
    assert_eq!(other, Some(0.0), "the same number of rare values");
}

#[test]
fn each_test_says_what_it_found_instead() {
    let text = |text: &str| Value::Text(text.to_owned());
    let stats = TagStats {
        rows: 30,
        min: Some(Value::Int(-5)),
        max: Some(Value::Int(99)),
        top: vec![(text("a"), 20), (text("x"), 7), (text("y"), 3)],
        ..TagStats::default()
    };
    let evidence = Evidence {
        stats: &stats,
        population: 100,
        offenders: 3,
        psi: Some(0.25),
    };
    let range = TagTest::Range {
        min: Some(Value::Int(0)),
        max: None,
    };
    let coverage = |min, max| TagTest::Coverage {
        min: Millionths(min),
        max: Millionths(max),
    };
    let rows = |min, max| TagTest::Rows { min, max };
    let drift = |psi_max| TagTest::Drift {
        psi_max: Millionths(psi_max),
    };
    let accepted = TagTest::Accepted(vec![text("a")]);
    for (test, found) in [
        (
            &range,
            Some("3 of 30 values are out of range: the minimum is -5 and the maximum is 99"),
        ),
        (
            &accepted,
            Some("3 of 30 people have a value that is not accepted, such as x, y"),
        ),
        (&coverage(300_000, 300_000), None),
        (
            &coverage(300_001, 1_000_000),
            Some("30 of 100 people have a value: 30.0%"),
        ),
        (
            &coverage(0, 299_999),
            Some("30 of 100 people have a value: 30.0%"),
        ),
        (&rows(30, Some(30)), None),
        (&rows(31, None), Some("30 people have a value")),
        (&rows(0, Some(29)), Some("30 people have a value")),
        (&drift(250_000), None),
        (
            &drift(249_999),
            Some("the population stability index (PSI) is 0.250"),
        ),
    ] {
        let text = judge(test, &evidence).map(|message| message.text);
        assert_eq!(text.as_deref(), found, "{test}");
    }
    let fine = Evidence {
        offenders: 0,
        psi: None,
        ..evidence
    };
    for test in [&range, &accepted, &drift(1)] {
        assert_eq!(judge(test, &fine), None, "{test}");
    }
}

#[test]
fn people_break_a_test_by_their_value() {
    let accepted = TagTest::Accepted(vec![Value::Text("a".into())]);
    assert_eq!(offenders(&accepted, TagKind::Set, &[]), None);
    let others = ["b".to_owned()];
    assert!(offenders(&accepted, TagKind::Set, &others).is_some());
    assert!(offenders(&accepted, TagKind::Category, &[]).is_some());
    let both = TagTest::Range {
        min: Some(Value::Int(0)),
        max: Some(Value::Int(9)),
    };
    let set = offenders(&both, TagKind::Int, &[]);
    std::assert_matches!(set, Some(Predicate::Or(ends)) if ends.len() == 2);
    let rows = TagTest::Rows { min: 1, max: None };
    assert_eq!(offenders(&rows, TagKind::Int, &[]), None);
}

#[test]
fn what_stands_on_a_failed_tag_waits_for_it() {
    let good: BTreeSet<Name> = ["b", "c", "d", "e", "own"].map(name).into();
    let reads = [
        ("b", vec!["a"]),
        ("c", vec!["b", "d"]),
        ("d", vec![]),
        ("e", vec!["fine"]),
        ("own", vec!["own"]),
    ];
    let reads: BTreeMap<Name, BTreeSet<Name>> = reads
        .into_iter()
        .map(|(tag, inputs)| (name(tag), inputs.into_iter().map(name).collect()))
        .collect();
    let waiting = held(&good, &reads, |tag| tag.as_str() == "a");
    let expected = BTreeMap::from([(name("b"), name("a")), (name("c"), name("b"))]);
    assert_eq!(waiting, expected);
}
