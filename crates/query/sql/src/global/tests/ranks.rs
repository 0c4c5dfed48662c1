//! Tags that rank everybody, against the same in plain Rust: equal keys go by OneID.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use arrow::array::AsArray;
use arrow::datatypes::Int64Type;
use tagma_core::OneId;
use tagma_core::schema::TagKind;

use super::cluster::{Person, asked, oneid, people, texts};
use crate::test_world::chain;

/// (person, value) in the order of the answer.
fn tag(sql: &str, shards: u16) -> Vec<(OneId, i64)> {
    let found = asked(&people(), shards, (sql, Some(TagKind::Int)));
    let found = found.unwrap_or_else(|e| panic!("{sql} at {shards} shards: {}", chain(&e)));
    let mut values = Vec::new();
    for batch in &found {
        let oneids = batch["oneid"].as_primitive::<Int64Type>();
        let cast = arrow::compute::cast(&batch["value"], &arrow::datatypes::DataType::Int64);
        let cast = cast.expect("whole numbers");
        for (oneid, value) in oneids.iter().zip(cast.as_primitive::<Int64Type>()) {
            let person = OneId::from_i64(oneid.expect("a person")).expect("a person");
            values.extend(value.map(|value| (person, value)));
        }
    }
    assert!(values.is_sorted_by(|a, b| a.0 < b.0), "{sql}: not by OneID");
    values
}

fn check(sql: &str, expected: impl Fn(&BTreeMap<OneId, Person>) -> Vec<(OneId, i64)>) {
    for shards in [1, 3, 8] {
        let all = (0..).zip(people());
        let all = all.map(|(number, person)| (oneid(number, shards), person));
        let mut expected = expected(&all.collect());
        expected.sort();
        assert_eq!(tag(sql, shards), expected, "{sql} at {shards} shards");
    }
}

fn spenders(all: &BTreeMap<OneId, Person>) -> Vec<(i64, OneId)> {
    let spent = all.iter().filter_map(|(id, p)| Some((p.spent?, *id)));
    spent.collect()
}

#[test]
fn tiles_and_numbers_of_equal_keys_go_by_oneid() {
    check(
        "SELECT oneid, ntile(7) OVER (ORDER BY spent DESC) AS value FROM people \
         WHERE spent IS NOT NULL",
        |all| {
            let mut order = spenders(all);
            order.sort_by_key(|(spent, id)| (Reverse(*spent), *id));
            let (size, larger) = (order.len() / 7, order.len() % 7);
            let tiles = (0..7).flat_map(|tile| vec![tile + 1; size + usize::from(tile < larger)]);
            let tiles = order.iter().zip(tiles);
            tiles.map(|((_, id), tile)| (*id, tile as i64)).collect()
        },
    );
    check(
        "SELECT oneid, row_number() OVER (ORDER BY spent) AS value FROM people \
         WHERE spent IS NOT NULL",
        |all| {
            let mut order = spenders(all);
            order.sort();
            (1..)
                .zip(order)
                .map(|(number, (_, id))| (id, number))
                .collect()
        },
    );
}

#[test]
fn the_first_of_everybody() {
    check(
        "SELECT oneid, spent AS value FROM people WHERE spent IS NOT NULL \
         ORDER BY spent DESC LIMIT 13",
        |all| {
            let mut order = spenders(all);
            order.sort_by_key(|(spent, id)| (Reverse(*spent), *id));
            order
                .iter()
                .take(13)
                .map(|(spent, id)| (*id, *spent))
                .collect()
        },
    );
    check("SELECT oneid, 1 AS value FROM people LIMIT 5", |all| {
        all.keys().take(5).map(|id| (*id, 1)).collect()
    });
}

#[test]
fn thresholds_by_everybody() {
    check(
        "SELECT oneid, spent AS value FROM people \
         WHERE spent > (SELECT avg(spent) FROM people)",
        |all| {
            let order = spenders(all);
            let total: i64 = order.iter().map(|(spent, _)| spent).sum();
            let above = |spent: &i64| spent * order.len() as i64 > total;
            let above = order.iter().filter(|(spent, _)| above(spent));
            above.map(|(spent, id)| (*id, *spent)).collect()
        },
    );
    check(
        "SELECT oneid, spent AS value FROM people \
         WHERE spent >= (SELECT quantile(spent, 0.9) FROM people)",
        |all| {
            let mut order = spenders(all);
            order.sort();
            let (cut, _) = order[(order.len() * 9).div_ceil(10) - 1];
            let above = order.iter().filter(|(spent, _)| *spent >= cut);
            above.map(|(spent, id)| (*id, *spent)).collect()
        },
    );
    check(
        "SELECT p.oneid, count(*) AS value FROM people p JOIN people q \
         ON q.city = p.city AND q.spent > p.spent GROUP BY p.oneid",
        |all| {
            let richer = |p: &Person| {
                let there = all
                    .values()
                    .filter(|q| q.city.is_some() && q.city == p.city);
                there
                    .filter(|q| p.spent.is_some() && q.spent > p.spent)
                    .count()
            };
            let counts = all.iter().map(|(id, p)| (*id, richer(p) as i64));
            counts.filter(|(_, count)| *count > 0).collect()
        },
    );
}

#[test]
fn a_full_join_has_the_people_of_both_sides() {
    for (person, on) in [
        ("oneid", "USING (oneid)"),
        ("if(a.oneid > 0, a.oneid, b.oneid)", "ON a.oneid = b.oneid"),
    ] {
        let sql = format!(
            "SELECT {person} AS oneid, nvl(a.spent, b.spent) AS value FROM (SELECT * FROM people \
             WHERE spent < 40) a FULL JOIN (SELECT * FROM people WHERE spent > 10) b {on}"
        );
        let of_person = |(spent, id)| (id, spent);
        check(&sql, |all| {
            spenders(all).into_iter().map(of_person).collect()
        });
    }
}

#[test]
fn a_value_has_to_be_somebodys() {
    let kind = Some(TagKind::Int);
    for sql in [
        "SELECT max(oneid) AS oneid, 1 AS value FROM people",
        "SELECT spent AS oneid, ntile(2) OVER (ORDER BY spent) AS value FROM people",
    ] {
        let error = asked(&people(), 3, (sql, kind)).expect_err(sql);
        assert!(
            chain(&error).contains("must be the unchanged `oneid` column of a table"),
            "{}",
            chain(&error)
        );
    }
    let sql = "SELECT oneid, (SELECT spent FROM people) AS value FROM people";
    let error = asked(&people(), 3, (sql, kind)).expect_err(sql);
    assert!(
        chain(&error).contains("returned more than one row"),
        "{}",
        chain(&error)
    );
}

#[test]
fn without_an_order_rows_come_in_that_of_their_window() {
    let sql = "SELECT rank() OVER (ORDER BY spent DESC) FROM people";
    let rows = texts(&asked(&people(), 3, (sql, None)).expect(sql));
    let ranks = Vec::from_iter(
        rows.iter()
            .map(|row| row[0].parse::<u32>().expect("a rank")),
    );
    assert!(ranks.len() > 10 && ranks.is_sorted(), "{ranks:?}");
}
