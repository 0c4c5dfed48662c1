//! What does not speak of OneIDs is the same at any number of shards, to the last byte and in the
//! same order where one is asked for.

use super::cluster::{asked, chance, people, rows_sent, texts};
use crate::test_world::chain;

fn answer(sql: &str, shards: u16) -> Vec<Vec<String>> {
    let found = asked(&people(), shards, (sql, None));
    texts(&found.unwrap_or_else(|e| panic!("{sql} at {shards} shards: {}", chain(&e))))
}

fn same(queries: &[&str]) {
    for sql in queries {
        let one = answer(sql, 1);
        assert!(!one.is_empty(), "{sql} answers nothing");
        for shards in [3, 8] {
            same_at(shards, sql, &one);
        }
    }
}

/// Whether `sql` has the answer `one` at a number of shards.
fn same_at(shards: u16, sql: &str, one: &[Vec<String>]) {
    let (mut several, mut one) = (answer(sql, shards), one.to_vec());
    if !sql.contains("ORDER BY 1") {
        several.sort();
        one.sort();
    }
    assert_eq!(several, one, "{sql} at {shards} shards");
}

#[test]
fn aggregates_of_everybody() {
    same(&[
        "SELECT count(*) AS n FROM events",
        "SELECT count(*) AS n, count(qty), sum(qty), min(qty), max(ts), avg(qty), avg(amount), \
         avg(price), sum(price) FROM events",
        "SELECT count(*) FILTER (WHERE qty > 2) AS n, avg(qty) FILTER (WHERE qty > 99) AS none \
         FROM events",
        "SELECT event, date_trunc('month', ts) AS month, sum(amount) AS total, avg(amount) \
         FROM events GROUP BY 1, 2 HAVING count(*) > 1 ORDER BY 1, 2",
        "SELECT count(DISTINCT qty) AS different, sum(DISTINCT qty) FROM events",
        "SELECT count(*) AS n, count(DISTINCT oneid) AS people, avg(qty) FROM events",
        "SELECT event, count(*) AS n, count(DISTINCT oneid) FILTER (WHERE qty > 2) \
         FROM events GROUP BY event ORDER BY 1",
        "SELECT event, count(*) AS n, count(DISTINCT oneid), count(DISTINCT qty), \
         sum(DISTINCT qty), avg(DISTINCT amount), avg(amount) FROM events GROUP BY event",
        "SELECT count(*) AS n, count(DISTINCT qty), avg(qty) FROM events WHERE qty > 1000",
        "SELECT count(*) AS n, count(DISTINCT qty) FILTER (WHERE qty > 2) FROM events",
        "SELECT DISTINCT city FROM people ORDER BY 1",
        "SELECT city, quantile(spent, 0.5), quantile(spent, 0), quantile(spent, 1) \
         FROM people GROUP BY city ORDER BY 1",
        "SELECT quantile(amount, 0.25) AS a, quantile(ts, 0.9), quantile(price, 0.5) FROM events",
        "SELECT bool_or(qty > 4) AS any_is, bool_and(qty < 9) AS all_are FROM events",
        "SELECT count(*) AS n FROM (SELECT oneid FROM events GROUP BY oneid HAVING count(*) > 1) e",
        "SELECT event, first_value(qty ORDER BY day), last_value(amount ORDER BY qty) \
         FROM events GROUP BY event ORDER BY 1",
        "SELECT DISTINCT ON (event) event, qty, amount FROM events ORDER BY event, qty",
    ]);
}

#[test]
fn a_distinct_aggregate_is_the_same_beside_a_count_of_people() {
    for call in [
        "count(DISTINCT qty)",
        "avg(DISTINCT amount)",
        "array_agg(DISTINCT event)",
        "array_agg(DISTINCT nullif(event, 'pay')) IGNORE NULLS",
    ] {
        for rest in ["", "GROUP BY qty", "WHERE qty > 1000"] {
            let first_column = |others: &str| {
                let rows = answer(&format!("SELECT {call}, {others} FROM events {rest}"), 3);
                let mut values = Vec::from_iter(rows.into_iter().map(|mut row| row.remove(0)));
                values.sort();
                values
            };
            // A quantile needs all rows in one place.
            let expected = first_column("quantile(qty, 0.5)");
            for others in ["count(*)", "count(DISTINCT oneid), min(qty)"] {
                assert_eq!(first_column(others), expected, "{call}, {others} {rest}");
            }
        }
    }
}

#[test]
fn windows_over_everybody() {
    same(&[
        "SELECT spent, rank() OVER (ORDER BY spent) AS r, dense_rank() OVER (ORDER BY spent), \
         cume_dist() OVER (ORDER BY spent) FROM people",
        "SELECT spent, ntile(4) OVER (ORDER BY spent DESC) AS n, \
         rank() OVER (ORDER BY spent DESC) AS r FROM people",
        "SELECT amount, sum(amount) OVER (ORDER BY amount) AS run, \
         sum(amount) OVER (ORDER BY amount ROWS BETWEEN 2 PRECEDING AND CURRENT ROW) AS near \
         FROM events",
        "SELECT n, sum(n) OVER (PARTITION BY oneid, n) AS total \
         FROM (SELECT oneid, count(*) AS n FROM events GROUP BY oneid)",
        "SELECT n, rank() OVER (PARTITION BY id, n ORDER BY n) AS r \
         FROM (SELECT oneid AS id, count(*) AS n FROM events GROUP BY oneid)",
        "SELECT city, spent, avg(spent) OVER (PARTITION BY city) AS mean FROM people",
        "SELECT city, spent, lag(spent) OVER (PARTITION BY city ORDER BY spent) AS l, \
         first_value(spent) OVER (PARTITION BY city ORDER BY spent) AS f FROM people",
    ]);
}

#[test]
fn limits_joins_and_subqueries() {
    same(&[
        "SELECT amount, event, qty FROM events ORDER BY 1 DESC LIMIT 7",
        "SELECT qty, event FROM events ORDER BY 1 LIMIT 5 OFFSET 3",
        "SELECT event, qty, amount FROM events LIMIT 4",
        "SELECT a.city, count(*) AS pairs FROM people a JOIN people b ON a.city = b.city \
         AND a.spent < b.spent GROUP BY a.city ORDER BY 1",
        "SELECT count(*) AS n FROM people WHERE spent > (SELECT avg(spent) FROM people)",
        "SELECT spent FROM people WHERE spent >= (SELECT quantile(spent, 0.8) FROM people) \
         ORDER BY 1",
        "SELECT city, (SELECT max(spent) FROM people) - max(spent) AS behind \
         FROM people GROUP BY city ORDER BY 1",
        "SELECT count(*) AS n FROM people WHERE city IN \
         (SELECT city FROM people GROUP BY city ORDER BY count(*) DESC, city LIMIT 2)",
        "SELECT count(*) AS n FROM people p WHERE NOT EXISTS \
         (SELECT 1 FROM people q WHERE q.city = p.city AND q.spent > p.spent)",
        "SELECT n, count(*) AS people FROM (SELECT oneid, count(*) AS n FROM events \
         GROUP BY oneid) e GROUP BY n ORDER BY 1",
        "SELECT qty FROM events UNION ALL SELECT 77",
        "SELECT count(*) AS n FROM events UNION ALL SELECT count(*) FROM people",
        "SELECT count(c.qty) AS n FROM people p LEFT JOIN cities c ON c.kind = p.city",
        "SELECT count(*) AS n FROM cities",
        "SELECT e.event, count(*) AS n FROM people p JOIN events e ON e.oneid = p.oneid \
         WHERE p.spent > 20 GROUP BY 1 ORDER BY 1",
        "SELECT people.city, count(*) AS n FROM tagma.public.people JOIN public.events e \
         ON e.oneid = people.oneid GROUP BY people.city ORDER BY 1",
        "SELECT 1 + 1 AS two",
    ]);
}

/// Most shards have one person then, and some nobody.
#[test]
fn sixty_four_shards() {
    for sql in [
        "SELECT event, count(*) AS n, count(DISTINCT oneid), avg(amount) \
         FROM events GROUP BY event ORDER BY 1",
        "SELECT spent, ntile(4) OVER (ORDER BY spent DESC) AS n FROM people",
        "SELECT amount, event, qty FROM events ORDER BY 1 DESC LIMIT 7",
        "SELECT count(*) AS n FROM people WHERE spent > (SELECT avg(spent) FROM people)",
        "SELECT a.city, count(*) AS pairs FROM people a JOIN people b ON a.city = b.city \
         AND a.spent < b.spent GROUP BY a.city ORDER BY 1",
    ] {
        same_at(64, sql, &answer(sql, 1));
    }
}

/// A question about groups, drawn from the forms that one is made of.
pub(super) fn drawn(seed: u32) -> String {
    let draw = |part: u32, forms: &[&'static str]| {
        let number = chance(seed * 16 + part, forms.len() as u32);
        forms[number as usize]
    };
    let from = draw(
        0,
        &[
            "events e",
            "events e JOIN people p ON p.oneid = e.oneid",
            "people p JOIN events e ON e.event = p.city OR e.qty * 10 = p.spent",
            "(SELECT oneid, event, max(qty) AS qty, sum(amount) AS amount FROM events \
             GROUP BY oneid, event) e",
            "(SELECT * FROM events ORDER BY amount DESC LIMIT 50) e",
        ],
    );
    let filter = draw(
        1,
        &[
            "TRUE",
            "e.qty > 1",
            "e.amount < (SELECT avg(amount) FROM events)",
            "e.oneid IN (SELECT oneid FROM people WHERE spent > 20)",
        ],
    );
    let group = draw(2, &["1", "e.event", "e.qty", "e.qty % 2"]);
    let results = [
        "count(*)",
        "count(e.qty)",
        "count(DISTINCT e.oneid)",
        "count(DISTINCT e.qty)",
        "sum(e.amount)",
        "sum(DISTINCT e.qty)",
        "avg(e.amount)",
        "max(e.qty)",
        "quantile(e.amount, 0.5)",
    ];
    let results = [3, 4, 5].map(|part| draw(part, &results));
    let [a, b, c] = results;
    format!(
        "SELECT {group} AS g, {a} AS a, {b} AS b, {c} AS c FROM {from} WHERE {filter} GROUP BY 1"
    )
}

#[test]
fn drawn_questions() {
    for seed in 0..40 {
        let sql = drawn(seed);
        same_at(5, &sql, &answer(&sql, 1));
    }
}

#[test]
fn shards_send_groups_instead_of_rows() {
    let (people, shards) = (people(), 3);
    for (sql, most) in [
        // A row for each shard and event.
        (
            "SELECT event, count(*), count(DISTINCT oneid) FROM events GROUP BY event",
            6,
        ),
        // qty has seven values, null among them.
        (
            "SELECT count(*), count(DISTINCT qty), sum(amount) FROM events",
            21,
        ),
        ("SELECT amount FROM events ORDER BY amount LIMIT 2", 6),
    ] {
        let sent = rows_sent(&people, shards, sql);
        assert!((1..=most).contains(&sent), "{sql}: {sent} rows");
    }
}
