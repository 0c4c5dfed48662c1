//! Random event analyses compared with DuckDB, which derives the calendar and the groups itself.

use std::{collections::BTreeMap, fmt::Write};

use anyhow::{Context, Result};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use serde_json::Value;
use tagma_core::time::{MICROS_PER_DAY, print_date, print_timestamp};
use tagma_tests::{
    findings::{Named, command, test_seed},
    harness::{Client, Peer, Server},
};

use super::{list, load, series};

const QUERIES: usize = 300;
const PEOPLE: u32 = 400;

/// The rows are from 1 December 2023 on, which includes a leap day and two turns of the year.
const FIRST_DAY: i32 = 19_692;
const DAYS: i32 = 460;

/// With offsets of 30 and 45 minutes, both sides of the date line, a shift of half an hour, and
/// shifts that skip or repeat midnight.
const ZONES: [&str; 13] = [
    "UTC",
    "Asia/Shanghai",
    "Asia/Kolkata",
    "Asia/Kathmandu",
    "Australia/Lord_Howe",
    "America/St_Johns",
    "America/New_York",
    "Europe/Berlin",
    "America/Santiago",
    "America/Havana",
    "Africa/Cairo",
    "Pacific/Kiritimati",
    "Pacific/Pago_Pago",
];

const DEFINITIONS: &str = "
{identifier: id, normalize: trim}
---
table: events
kind: events
time: happened
event: action
identifiers: {id: id}
columns: COLUMNS
---
table: orders
kind: keyed
key: [number]
key_scope: table
time: happened
identifiers: {id: id}
columns: COLUMNS
---
{table: stores, kind: reference, key: [store], columns: {store: text, region: text}}
---
table: members
kind: attributes
identifiers: {id: id}
columns: {city: text, vip: bool, visits: int}
---
{tag: city, kind: category, source: members.city}
---
{tag: vip, source: members.vip}
---
{tag: visits, source: members.visits}
";

const COLUMNS: &str = "{number: int, happened: timestamp, due: date, action: text, store: text, \
                       sku: text, qty: int, amount: 'decimal(14,2)'}";

/// These are valid in both languages.
const CONDITIONS: [&str; 7] = [
    "TRUE",
    "TRUE",
    "action = 'pay'",
    "action <> 'view' AND amount > 100.5",
    "qty IS NULL OR sku LIKE 'k1%'",
    "amount * qty < 5000",
    "action = 'none'",
];

/// In the segment language, and in SQL.
const AUDIENCES: [(&str, &str); 5] = [
    ("TRUE", "TRUE"),
    ("TRUE", "TRUE"),
    ("vip OR visits > 7", "vip OR visits > 7"),
    ("NOT city = 'c1'", "city IS DISTINCT FROM 'c1'"),
    (
        "(SELECT count(*) FROM orders) >= 20",
        "id IN (SELECT id FROM orders GROUP BY id HAVING count(*) >= 20)",
    ),
];

/// The flag, and the column or tag.
const SPLITS: [(&str, &str); 11] = [
    ("", "NULL"),
    ("", "NULL"),
    ("--split", "action"),
    ("--split", "store"),
    ("--split", "sku"),
    ("--split", "qty"),
    ("--split", "due"),
    ("--split", "region"),
    ("--split-tag", "city"),
    ("--split-tag", "vip"),
    ("--split-tag", "visits"),
];

/// The flag, the digits of the result, and what ranks the groups.
const MEASURES: [(&str, &str, &str); 6] = [
    ("", "count(*)", "count(*)"),
    ("--people", "count(DISTINCT id)", "count(DISTINCT id)"),
    (
        "--sum=amount",
        "coalesce(sum(amount) * 100, 0)::HUGEINT",
        "coalesce(sum(amount), 0)",
    ),
    (
        "--sum=qty",
        "coalesce(sum(qty), 0)",
        "coalesce(sum(qty), 0)",
    ),
    (
        "--average=amount",
        "(sum(amount) * 1000000)::HUGEINT // nullif(count(amount), 0)",
        "count(*)",
    ),
    (
        "--average=qty",
        "sum(qty) * 1000000 // nullif(count(qty), 0)",
        "count(*)",
    ),
];

#[derive(Debug)]
struct Query {
    table: &'static str,
    condition: &'static str,
    audience: (&'static str, &'static str),
    measure: (&'static str, &'static str, &'static str),
    split: (&'static str, &'static str),
    groups: u32,
    by_date: bool,
    zone: &'static str,
    unit: &'static str,
    /// `periods`, `days` or `from`, with its value.
    start: (&'static str, String),
    to: Option<String>,
    as_of: String,
    compare: bool,
}

fn one_of<T: Copy>(random: &mut StdRng, items: &[T]) -> T {
    *items.choose(random).expect("the list has items")
}

/// Half of all times are on a quarter of an hour, or a microsecond before it: midnight somewhere.
fn random_time(random: &mut StdRng) -> String {
    let start = i64::from(FIRST_DAY) * MICROS_PER_DAY;
    let time = start + random.random_range(0..i64::from(DAYS) * MICROS_PER_DAY);
    let quarter = time - time % 900_000_000;
    print_timestamp(one_of(random, &[time, time, quarter, quarter - 1]))
}

fn random_rows(random: &mut StdRng, numbers: std::ops::Range<u32>) -> Result<String> {
    let mut text = "id,number,happened,due,action,store,sku,qty,amount\n".to_owned();
    for number in numbers {
        let cents = random.random_range(0..100);
        let largest = one_of(random, &[1_000_i64, 1_000, 1_000, 999_999_999_999]);
        let cells = [
            random_time(random),
            print_date(FIRST_DAY + random.random_range(0..DAYS)),
            one_of(random, &["view", "view", "view", "pay", "refund"]).to_owned(),
            format!("店'{}", random.random_range(0..12)),
            format!("k{}", random.random_range(0..3_000)),
            random.random_range(-2..9).to_string(),
            format!("{}.{cents:02}", random.random_range(-largest / 4..largest)),
        ];
        // The time and the event are required.
        let cells = cells.into_iter().enumerate().map(|(at, cell)| {
            let is_null = at != 0 && at != 2 && random.random_bool(0.05);
            if is_null { String::new() } else { cell }
        });
        let cells = cells.collect::<Vec<_>>().join(",");
        writeln!(text, "p{},{number},{cells}", random.random_range(0..PEOPLE))?;
    }
    Ok(text)
}

/// Loads the same files into both systems. A later file of orders corrects a third of them.
fn fill(server: &Server, peer: &mut Peer, random: &mut StdRng) -> Result<()> {
    server.apply(&DEFINITIONS.replace("COLUMNS", COLUMNS))?;
    let (mut members, mut stores) = (
        "id,city,vip,visits\n".to_owned(),
        "store,region\n".to_owned(),
    );
    for n in (0..PEOPLE).filter(|n| n % 11 != 0) {
        let city = ["c1", "c1", "c2", "c3", "c4", ""][random.random_range(0..6)];
        writeln!(members, "p{n},{city},{},{}", n % 3 == 0, n % 13)?;
    }
    for n in 0..10 {
        writeln!(stores, "店'{n},{}", ["east", "west", "north", ""][n % 4])?;
    }
    let columns = "(id TEXT, number BIGINT, happened TIMESTAMPTZ, due DATE, action TEXT, \
                   store TEXT, sku TEXT, qty BIGINT, amount DECIMAL(24, 2))";
    peer.ask(&format!(
        "CREATE TABLE events {columns}; CREATE TABLE orders {columns}; \
         CREATE TABLE members (id TEXT, city TEXT, vip BOOLEAN, visits BIGINT); \
         CREATE TABLE stores (store TEXT, region TEXT)"
    ))?;
    let files = [
        ("members", members),
        ("stores", stores),
        ("events", random_rows(random, 0..30_000)?),
        ("orders", random_rows(random, 0..6_000)?),
        ("orders", random_rows(random, 4_000..8_000)?),
        ("events", random_rows(random, 30_000..30_900)?),
    ];
    for (table, text) in files {
        load(server, table, &text)?;
        let file = server.file("peer.csv", &text)?;
        let rows = format!("read_csv('{file}', header = true, all_varchar = true, quote = '\"')");
        if table == "orders" {
            peer.ask(&format!(
                "DELETE FROM orders WHERE number IN (SELECT number::BIGINT FROM {rows})"
            ))?;
        }
        peer.ask(&format!("INSERT INTO {table} SELECT * FROM {rows}"))?;
    }
    server.client().ask(&["tag", "run"])?;
    Ok(())
}

impl Query {
    fn random(random: &mut StdRng) -> Self {
        let unit = one_of(random, &["day", "week", "month"]);
        // A third of the ranges end on one of the last days of a month, or on the first.
        let day = FIRST_DAY + random.random_range(30..DAYS);
        let month_start = day + 1 - print_date(day)[8..].parse::<i32>().expect("a day");
        let near_start = month_start - random.random_range(0..4);
        let to = one_of(random, &[day, day, near_start]);
        let from = to - random.random_range(0..300);
        let from = print_date(from);
        let periods = if unit == "day" { 200 } else { 9 };
        let start = match random.random_range(0..4) {
            0 => ("periods", random.random_range(1..periods).to_string()),
            1 => ("days", random.random_range(1..200).to_string()),
            2 => ("from", from),
            _ => ("from", format!("{}01", &from[..8])),
        };
        let has_end = start.0 == "from" || random.random_bool(0.5);
        Self {
            table: one_of(random, &["events", "events", "orders"]),
            condition: one_of(random, &CONDITIONS),
            audience: one_of(random, &AUDIENCES),
            measure: one_of(random, &MEASURES),
            split: one_of(random, &SPLITS),
            groups: one_of(random, &[1, 2, 5, 50]),
            by_date: random.random_bool(0.15),
            zone: one_of(random, &ZONES),
            unit,
            start,
            to: has_end.then(|| print_date(to)),
            as_of: random_time(random),
            compare: random.random_bool(0.6),
        }
    }

    fn ask(&self, client: &Client) -> Result<Value> {
        let mut flags = vec![
            "events".to_owned(),
            format!("--table={}", self.table),
            format!("--where={}", self.condition),
            format!("--in={}", self.audience.0),
            format!("--groups={}", self.groups),
            format!("--timezone={}", self.zone),
            format!("--by={}", self.unit),
            format!("--{}={}", self.start.0, self.start.1),
            format!("--as-of={}", self.as_of),
        ];
        flags.extend(self.to.iter().map(|to| format!("--to={to}")));
        let mut flags = Vec::from_iter(flags.iter().map(String::as_str));
        for (is_set, more) in [
            (!self.measure.0.is_empty(), &[self.measure.0][..]),
            (!self.split.0.is_empty(), &[self.split.0, self.split.1]),
            (self.split.1 == "region", &["--join=stores", "--on=store"]),
            (self.by_date, &["--time=due"]),
            (self.compare, &["--compare"]),
        ] {
            flags.extend(more.iter().filter(|_| is_set));
        }
        client.ask(&flags)
    }

    /// SQL for the tables `days`, which has the period of each day of both ranges, and `selected`.
    fn tables(&self) -> String {
        let (unit, zone, as_of) = (self.unit, self.zone, &self.as_of);
        let today = format!("timezone('{zone}', TIMESTAMPTZ '{as_of}')::DATE");
        let last = self
            .to
            .as_ref()
            .map_or(today.clone(), |to| format!("DATE '{to}'"));
        let first = match &self.start {
            ("periods", n) => format!("date_trunc('{unit}', z) - INTERVAL ({n} - 1) {unit}"),
            ("days", n) => format!("z - {n} + 1"),
            (_, from) => format!("DATE '{from}'"),
        };
        let by_days = self.start.0 == "days";
        let time = if self.by_date {
            "due::TIMESTAMP".to_owned()
        } else {
            format!("timezone('{zone}', happened)")
        };
        let (join, unmatched) = if self.split.1 == "region" {
            ("LEFT JOIN stores USING (store)", "stores.store IS NULL")
        } else {
            ("", "false")
        };
        format!(
            "CREATE OR REPLACE TABLE days AS \
             WITH ends AS (SELECT ({first})::DATE AS a, z FROM (SELECT {last} AS z)), \
             sized AS (SELECT *, {by_days} OR a <> date_trunc('{unit}', a) AS by_days, \
               (z - a + 1)::INT AS length, z + 1 = date_trunc('{unit}', z + 1) AS is_whole, \
               date_diff('{unit}', date_trunc('{unit}', a), date_trunc('{unit}', z)) + 1 AS n \
               FROM ends), \
             ranges AS (SELECT 'current' AS which, a, z, 0 AS shift FROM sized \
               UNION ALL SELECT 'previous', a - length, z - length, length FROM sized \
               WHERE {compare} AND by_days \
               UNION ALL SELECT 'previous', (a - INTERVAL (n) {unit})::DATE, \
                 if(is_whole, a - 1, (z - INTERVAL (n) {unit})::DATE), 0 FROM sized \
               WHERE {compare} AND NOT by_days), \
             each AS (SELECT *, unnest(generate_series(a, z, INTERVAL 1 DAY))::DATE AS d \
               FROM ranges) \
             SELECT which, d, min(d) OVER w AS first_day, max(d) OVER w AS last_day, \
               max(d) OVER w >= {today} OR count(*) OVER w < date_diff('day', \
                 date_trunc('{unit}', d + shift), date_trunc('{unit}', d + shift) \
                 + INTERVAL 1 {unit}) AS is_partial \
             FROM each WINDOW w AS (PARTITION BY which, date_trunc('{unit}', d + shift)); \
             CREATE OR REPLACE TABLE cuts AS \
             WITH latest AS (SELECT max({time}) AS t FROM {table} \
               WHERE {time}::DATE <= greatest({today}, {last})), \
             numbered AS (SELECT *, dense_rank() OVER (PARTITION BY which ORDER BY first_day) AS n \
               FROM days), \
             paired AS (SELECT DISTINCT t, p.last_day AS z, \
               c.d = c.last_day AND NOT c.is_partial AS is_complete, \
               p.first_day + (c.d - c.first_day)::INT AS same_day \
               FROM latest, numbered c, numbered p \
               WHERE c.which = 'current' AND c.d = t::DATE AND p.which = 'previous' AND p.n = c.n) \
             SELECT coalesce(min(if(same_day > z OR (is_complete AND same_day < z), \
               z + INTERVAL 1 DAY, same_day + to_hours(if(t = t::DATE, 24, hour(t) + 1)))), \
               TIMESTAMP '9999-01-01') AS cut FROM paired; \
             UPDATE days SET is_partial = true, \
               last_day = if(first_day < cut, (cut - INTERVAL 1 SECOND)::DATE, last_day) \
             FROM cuts WHERE which = 'previous' AND last_day + 1 > cut; \
             CREATE OR REPLACE TABLE selected AS \
             SELECT which, first_day, id, amount, qty, {split} AS v, {unmatched} AS is_unmatched \
             FROM {table} {join} LEFT JOIN members USING (id) JOIN days ON d = {time}::DATE, cuts \
             WHERE ({condition}) AND ({audience}) AND (which = 'current' OR {time} < cut)",
            compare = self.compare,
            split = self.split.1,
            table = self.table,
            condition = self.condition,
            audience = self.audience.1,
        )
    }

    /// SQL for the named values with their positions.
    fn named(&self) -> String {
        format!(
            "SELECT v, row_number() OVER (ORDER BY size DESC NULLS LAST, v) AS position \
             FROM (SELECT DISTINCT v FROM selected WHERE v IS NOT NULL) LEFT JOIN \
             (SELECT v, {} AS size FROM selected WHERE which = 'current' GROUP BY v) USING (v) \
             QUALIFY position <= {}",
            self.measure.2, self.groups
        )
    }

    /// SQL for each cell with rows: its key, its digits, its rows and its people.
    fn cells(&self) -> String {
        format!(
            "SELECT concat_ws(' ', which, coalesce(name, 'all'), \
               coalesce(first_day::TEXT, 'total')), {digits}, count(*), count(DISTINCT id) \
             FROM (SELECT *, CASE WHEN is_unmatched THEN 'no_match' \
               WHEN v IS NULL THEN 'no_value' WHEN position IS NULL \
               THEN 'other' ELSE v::TEXT END AS name FROM selected LEFT JOIN ({named}) USING (v)) \
             GROUP BY which, CUBE (name, first_day) HAVING {is_split} OR name IS NULL",
            digits = self.measure.1,
            named = self.named(),
            is_split = !self.split.0.is_empty(),
        )
    }
}

fn text(value: &Value) -> String {
    value.as_str().map_or(value.to_string(), str::to_owned)
}

fn check_calendar(query: &Query, result: &Value, peer: &mut Peer) -> Result<()> {
    let mut found = String::new();
    for which in ["current", "previous"] {
        let points = result["all"][which]["points"].as_array();
        for point in points.into_iter().flatten() {
            let [from, to, partial] = ["from", "to", "partial"].map(|key| text(&point[key]));
            writeln!(found, "{which}\t{from}\t{to}\t{partial}")?;
        }
    }
    let periods = "SELECT DISTINCT which, first_day, last_day, is_partial::TEXT FROM days";
    let expected = peer.ask(&format!("{periods} ORDER BY ALL"))?;
    assert_eq!(found, expected, "{query:?}");

    let values = list(&result["groups"])?.iter();
    let values = values.filter(|group| group["kind"] == "value");
    let values = String::from_iter(values.map(|group| text(&group["value"]) + "\n"));
    let named = query.named();
    let expected = peer.ask(&format!("SELECT v::TEXT FROM ({named}) ORDER BY position"))?;
    assert_eq!(values, expected, "{query:?}");
    Ok(())
}

/// Compares all cells, and counts the people of two of them. Returns the number of cells.
fn check(query: &Query, client: &Client, peer: &mut Peer, random: &mut StdRng) -> Result<usize> {
    let result = query.ask(client).with_context(|| format!("{query:?}"))?;
    peer.ask(&query.tables())?;
    check_calendar(query, &result, peer)?;
    let expected = peer.ask(&query.cells())?;
    let expected = expected.lines().filter_map(|line| line.split_once('\t'));
    let mut expected = BTreeMap::from_iter(expected);
    let omitted = peer.ask("SELECT DISTINCT first_day FROM days, cuts WHERE first_day >= cut")?;
    let mut segments = Vec::new();
    for (name, one) in series(&result)? {
        for which in ["current", "previous"]
            .into_iter()
            .filter(|own| !one[own].is_null())
        {
            let points = list(&one[which]["points"])?.iter();
            let points = points.map(|point| (text(&point["from"]), point));
            for (period, point) in points.chain([("total".to_owned(), &one[which]["total"])]) {
                let key = format!("{which} {name} {period}");
                let is_average = query.measure.0.starts_with("--average");
                let is_omitted = which == "previous" && omitted.contains(&period);
                let empty = if is_average || is_omitted {
                    "\t0\t0"
                } else {
                    "0\t0\t0"
                };
                let cell = expected.remove(key.as_str()).unwrap_or(empty);
                let (figures, people) = cell.rsplit_once('\t').context("three figures")?;
                let digits = match point["value"].as_str() {
                    Some(value) => value.replace('.', "").parse::<i128>()?.to_string(),
                    None => String::new(),
                };
                let found = format!("{digits}\t{}", point["rows"]);
                assert_eq!(found, figures, "{key} of {query:?}");
                if cell != empty && name != "no_match" {
                    segments.push((text(&point["segment"]), people.parse::<u64>()?));
                }
            }
        }
    }
    assert_eq!(expected, BTreeMap::new(), "missing in {query:?}");
    for (segment, people) in segments.sample(random, 2) {
        assert_eq!(client.count(segment)?, *people, "{segment}");
    }
    Ok(segments.len())
}

#[test]
fn random_analyses_equal_those_of_duckdb() -> Result<()> {
    let mut peer = or_skip!(Peer::duckdb()?, Peer::NEEDS);
    let seed = test_seed();
    let test = "random_analyses_equal_those_of_duckdb";
    let _named = Named::new(command("e2e", test, seed));
    let random = &mut StdRng::seed_from_u64(seed);
    // The large files are flushed to indexed runs, and the last one stays in memory.
    let flags = ["--shards=3", "--flush-rows=1000", "--flush-interval=1h"];
    let server = Server::start_with(&flags)?;
    fill(&server, &mut peer, random)?;
    let mut cells = 0;
    for _ in 0..QUERIES {
        cells += check(&Query::random(random), server.client(), &mut peer, random)?;
    }
    assert!(cells > 20 * QUERIES, "only {cells} cells had rows");
    Ok(())
}
