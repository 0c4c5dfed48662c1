//! Event analysis: its calendar, its passes over the shards, its expressions and its errors.

use tagma_core::{
    ErrorKind, Value,
    insight::{EventCell, EventMeasure, EventQuery, EventTally, Tally},
    schema::{Name, WrittenExpr},
    segment::{ColumnRef, DateUnit, Warning, parse},
    time::{MICROS_PER_DAY, WeekStart, parse_date, print_date},
};
use tagma_insight::events::{EventAnalysis, Range, Series, SeriesKind, analyze};

use crate::{cluster::text, host::FakeHost};

const DEFINITIONS: &str = "
table: orders
kind: keyed
key: [number]
identifiers: {member: member}
keep_ids: true
time: at
columns:
  {member: text, number: text, at: timestamp, due: date, store: text, buyer: text,
   amount: 'decimal(12,2)'}
---
table: members
kind: attributes
identifiers: {member: member}
columns: {joined: date}
---
{tag: buyer, kind: category, source: orders.buyer, text: name}
---
{tag: note, kind: text, source: orders.store}
---
{tag: bought, kind: set, sql: 'SELECT oneid, store AS value FROM orders'}
";

/// Today is Monday, 30 March 2026.
fn host() -> FakeHost {
    let host = FakeHost::new();
    host.node().define(DEFINITIONS);
    host.node().now = i64::from(day("2026-03-30")) * MICROS_PER_DAY + 1;
    host
}

fn day(text: &str) -> i32 {
    parse_date(text).unwrap()
}

fn column(text: &str) -> Option<ColumnRef> {
    EventQuery::parse_column(text).ok()
}

fn of(rows: &str) -> EventQuery {
    let text = format!("EXISTS (SELECT 1 FROM {rows})");
    let expr = parse(&text).unwrap();
    EventQuery::new(WrittenExpr { text, expr })
}

fn script(host: &FakeHost, events: EventTally) {
    let tally = Tally {
        sizes: vec![events.people],
        events: Some(events),
        ..Tally::default()
    };
    let calls = host.cluster.lock().calls.clone();
    calls.lock().tallies.push_back(Ok((tally, Vec::new())));
}

/// Scripts the times of the first and the last row.
fn script_coverage(host: &FakeHost, times: [Value; 2]) {
    let calls = host.cluster.lock().calls.clone();
    calls.lock().rows.push_back(vec![times.into()]);
}

/// The cells of one period and its total: rows, rows without a number, people, sum.
fn cells(cell: (u64, u64, u64, i128)) -> Vec<EventCell> {
    vec![cell.into(); 2]
}

fn stores() -> EventTally {
    let groups = [
        (Value::Null, (1, 1, 1, 0)),
        (Value::Text("a".into()), (4, 0, 1, 100)),
        (Value::Text("b'".into()), (2, 0, 2, 901)),
        (Value::Text("c".into()), (3, 1, 3, -2)),
    ];
    EventTally {
        all: cells((10, 2, 4, 999)),
        groups: groups.map(|(value, cell)| (value, cells(cell))).into(),
        ..EventTally::default()
    }
}

fn by_store(measure: EventMeasure) -> EventQuery {
    let has_column = matches!(measure, EventMeasure::Sum | EventMeasure::Average);
    EventQuery {
        measure,
        column: column("amount").filter(|_| has_column),
        periods: Some(1),
        split_column: column("store"),
        groups: Some(1),
        ..of("orders WHERE amount > 0 OR due IS NULL")
    }
}

fn totals(found: &EventAnalysis) -> String {
    let total = |series: &Series| {
        let name = match &series.kind {
            SeriesKind::Value(value) => value.to_text(),
            kind => format!("{kind:?}"),
        };
        assert_eq!(
            series.current.points,
            std::slice::from_ref(&series.current.total)
        );
        let value = series.current.total.value.as_deref();
        format!("{name}={}", value.unwrap_or("-"))
    };
    let series = [&found.all].into_iter().chain(&found.groups);
    series.map(total).collect::<Vec<_>>().join(" ")
}

fn passes(host: &FakeHost) -> usize {
    let log = host.node().take_log();
    log.iter().filter(|call| *call == "tally").count()
}

/// Each period as `MM-DD..MM-DD`, with `*` if it is partial.
fn days(range: &Range) -> String {
    let periods = range.periods.iter().map(|period| {
        let (from, to) = (print_date(period.from), print_date(period.to));
        let mark = if period.is_partial { "*" } else { "" };
        format!("{}..{}{mark}", &from[5..], &to[5..])
    });
    periods.collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn the_previous_range_compares_like_with_like() {
    use DateUnit::{Day, Month, Week};
    let cases = [
        (Month, "1", "", "03-01..03-30*", "02-01..02-28"),
        (Month, "1", "2026-03-15", "03-01..03-15*", "02-01..02-15*"),
        (Month, "1", "2026-02-28", "02-01..02-28", "01-01..01-31"),
        (Month, "1", "2024-03-29", "03-01..03-29*", "02-01..02-29"),
        (
            Week,
            "2",
            "",
            "03-23..03-29 03-30..03-30*",
            "03-09..03-15 03-16..03-16*",
        ),
        (
            Week,
            "8 days",
            "",
            "03-23..03-29 03-30..03-30*",
            "03-15..03-21 03-22..03-22*",
        ),
        (
            Month,
            "2026-01-30",
            "2026-02-28",
            "01-30..01-31* 02-01..02-28",
            "12-31..01-01* 01-02..01-29",
        ),
        (
            Day,
            "2",
            "",
            "03-29..03-29 03-30..03-30*",
            "03-27..03-27 03-28..03-28",
        ),
    ];
    let host = host();
    for (period, start, to, current, previous) in cases {
        let query = EventQuery {
            period,
            periods: start.parse().ok(),
            days: start.strip_suffix(" days").map(|n| n.parse().unwrap()),
            from: parse_date(start).ok(),
            to: parse_date(to).ok(),
            compare: true,
            ..of("orders")
        };
        script(&host, EventTally::default());
        script_coverage(&host, [Value::Null, Value::Null]);
        let found = analyze(&host, &query, None).await.unwrap();
        let ranges = (days(&found.range), days(&found.previous.unwrap()));
        assert_eq!((&*ranges.0, &*ranges.1), (current, previous), "{query:?}");
        let points = found.all.previous.unwrap().points;
        assert_eq!(points.len(), found.range.periods.len());
        assert_eq!((points[0].value.as_deref(), points[0].rows), (Some("0"), 0));
    }
}

#[tokio::test]
async fn weeks_can_start_on_sunday() {
    let host = host();
    let query = EventQuery {
        period: DateUnit::Week,
        week_start: WeekStart::Sunday,
        periods: Some(2),
        compare: true,
        ..of("orders")
    };
    script(&host, EventTally::default());
    script_coverage(&host, [Value::Null, Value::Null]);
    let found = analyze(&host, &query, None).await.unwrap();
    assert_eq!(days(&found.range), "03-22..03-28 03-29..03-30*");
    assert_eq!(days(&found.previous.unwrap()), "03-08..03-14 03-15..03-16*");
}

#[tokio::test]
async fn an_audience_omits_guests_with_a_warning() {
    let host = host();
    host.node().define(
        "{table: sales, kind: events, time: at, identifiers: {member: member}, \
         guests: {by: number}, columns: {number: text, at: timestamp}}",
    );
    let audience = "EXISTS (SELECT 1 FROM orders)";
    for (table, audience, warns) in [
        ("sales", Some(audience), true),
        ("sales", None, false),
        ("orders", Some(audience), false),
    ] {
        script(&host, EventTally::default());
        let found = analyze(&host, &of(table), audience.map(text)).await;
        let omitted = Warning::GuestsOmitted {
            table: Name::new(table).unwrap(),
        };
        let warnings = found.unwrap().warnings;
        assert_eq!(warnings.contains(&omitted), warns, "{table} {audience:?}");
    }
}

#[tokio::test]
async fn a_table_has_no_new_buyers() {
    let query = EventQuery {
        split_buyers: true,
        ..of("orders")
    };
    let error = analyze(&host(), &query, None).await.unwrap_err();
    assert!(
        error.to_string().contains("only a business event"),
        "{error}"
    );
}

#[tokio::test]
async fn the_previous_range_ends_where_the_data_does() {
    let at = |date: &str, minutes: i64| {
        Value::Timestamp(
            i64::from(day(&format!("2026-{date}"))) * MICROS_PER_DAY + minutes * 60_000_000,
        )
    };
    // The first row's day, the last row, the end of the previous range, and its days with a value.
    let cases = [
        ("01-01", at("03-30", 678), "03-23T12", 7, true),
        ("01-01", at("03-25", 678), "03-18T12", 2, true),
        ("01-01", at("03-25", 0), "03-19T00", 2, true),
        ("01-01", at("03-30", 1_439), "03-24T00", 7, true),
        ("01-01", at("03-20", 678), "03-24T00", 7, false),
        ("03-18", at("03-30", 678), "03-23T12", 7, false),
    ];
    let host = host();
    let query = EventQuery {
        days: Some(7),
        compare: true,
        ..of("orders")
    };
    for (first, last, end, days, is_comparable) in cases {
        script(&host, EventTally::default());
        script_coverage(&host, [at(first, 0), last]);
        let found = analyze(&host, &query, None).await.unwrap();
        let span = found.previous.unwrap().whole.segment_end;
        assert!(span.ends_with(&format!("'2026-{end}:00:00Z')")), "{span}");
        let points = found.all.previous.unwrap().points;
        let values = points.iter().filter(|point| point.value.is_some()).count();
        assert_eq!((points.len(), values), (7, days), "{span}");
        assert_eq!(found.coverage.unwrap().is_comparable, is_comparable);
    }
}

#[tokio::test]
async fn measures_that_add_up_need_one_pass() {
    let host = host();
    for (measure, expected) in [
        (EventMeasure::Count, "All=10 a=4 Other=5 NoValue=1"),
        (
            EventMeasure::Sum,
            "All=9.99 b'=9.01 Other=0.98 NoValue=0.00",
        ),
        (
            EventMeasure::Average,
            "All=1.248750 a=0.250000 Other=2.247500 NoValue=-",
        ),
    ] {
        script(&host, stores());
        let found = analyze(&host, &by_store(measure), None).await.unwrap();
        assert_eq!((&*totals(&found), passes(&host)), (expected, 1));
    }
}

#[tokio::test]
async fn the_people_of_other_values_are_counted_again_and_not_added() {
    let host = host();
    let mut named = stores();
    named.other = cells((6, 0, 2, 0));
    let too_many = EventTally {
        has_too_many: true,
        ..EventTally::default()
    };
    for first in [None, Some(too_many.clone())] {
        let expected = 2 + usize::from(first.is_some());
        for tally in first.into_iter().chain([stores(), named.clone()]) {
            script(&host, tally);
        }
        let found = analyze(&host, &by_store(EventMeasure::People), None).await;
        assert_eq!(totals(&found.unwrap()), "All=4 c=3 Other=2 NoValue=1");
        assert_eq!(passes(&host), expected);
    }
    script(&host, too_many.clone());
    script(&host, too_many);
    let found = analyze(&host, &by_store(EventMeasure::Count), None).await;
    assert!(found.unwrap_err().to_string().contains("65536 distinct"));
}

#[tokio::test]
async fn each_point_has_the_expression_of_its_people() {
    let host = host();
    let segments = |found: EventAnalysis| {
        let end = &found.range.periods[0].segment_end;
        let series = found.groups.iter();
        Vec::from_iter(series.map(|series| format!("{}{end}", series.segment_start)))
    };
    script(&host, stores());
    let audience = Some(text("city = 'a' OR tier = 'g'"));
    let found = analyze(&host, &by_store(EventMeasure::Sum), audience).await;
    let expected = ["= 'b'''", "NOT IN ('b''')", "IS NULL"].map(|test| {
        format!(
            "(city = 'a' OR tier = 'g') AND EXISTS (SELECT 1 FROM orders WHERE (amount > 0 OR due \
             IS NULL) AND store {test} AND at >= TIMESTAMP '2026-03-30T00:00:00Z' AND at < \
             TIMESTAMP '2026-03-31T00:00:00Z')"
        )
    });
    assert_eq!(segments(found.unwrap()), expected);

    script(&host, stores());
    let query = EventQuery {
        time: column("joined"),
        periods: Some(1),
        split_tag: Name::new("city").ok(),
        ..of("members")
    };
    assert_eq!(
        segments(analyze(&host, &query, None).await.unwrap())[0],
        "city = 'a' AND EXISTS (SELECT 1 FROM members WHERE joined >= DATE '2026-03-30' AND \
         joined < DATE '2026-03-31')"
    );
}

#[tokio::test]
async fn invalid_queries_never_reach_the_shards() {
    type Change = fn(&mut EventQuery);
    let cases: [(&str, Change); 16] = [
        ("split_unique", |q| q.split_column = column("member")),
        ("split_unique", |q| q.split_column = column("number")),
        ("split_unique", |q| q.split_column = column("buyer")),
        ("split_unique", |q| q.split_tag = Name::new("buyer").ok()),
        ("split_unique", |q| q.split_tag = Name::new("note").ok()),
        ("split_type", |q| q.split_tag = Name::new("bought").ok()),
        ("split_type", |q| q.split_column = column("ts")),
        ("time_type", |q| q.time = column("store")),
        ("no_time", |q| *q = of("members")),
        ("measure_column", |q| q.measure = EventMeasure::Sum),
        ("number_type", |q| {
            (q.measure, q.column) = (EventMeasure::Sum, column("due"));
        }),
        ("too_many_periods", |q| q.periods = Some(u32::MAX)),
        ("years", |q| q.days = Some(u32::MAX)),
        ("range_order", |q| q.from = Some(day("2026-03-31"))),
        ("range_start", |q| (q.days, q.periods) = (Some(1), Some(1))),
        ("groups", |q| q.groups = Some(101)),
    ];
    let host = host();
    for (id, change) in cases {
        let mut query = of("orders");
        change(&mut query);
        let error = analyze(&host, &query, None).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
        assert_eq!(error.diagnostic().unwrap().id, format!("events_{id}"));
    }
    assert_eq!(passes(&host), 0);
    assert_eq!(column("amount) FROM orders --"), None);
}

#[tokio::test]
async fn an_overflow_is_an_error_and_not_a_wrong_number() {
    let host = host();
    let mut overflowed = stores();
    overflowed.all = cells((2, 0, 0, EventCell::OVERFLOW));
    script(&host, overflowed);
    let found = analyze(&host, &by_store(EventMeasure::Sum), None).await;
    assert!(found.unwrap_err().to_string().contains("38 digits"));
}
