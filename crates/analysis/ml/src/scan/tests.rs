//! The value of every measure for a few people, worked out from their rows, in any batch size.

use std::num::NonZeroU64;

use tagma_core::{
    OneId, ShardId,
    document::declared_tables,
    id::PeopleList,
    schema::{Name, RowSelection},
    time::{local_to_utc, parse_date, zone},
};

use super::{calendar::Calendar, features::FeatureReader, input::Inputs, *};
use crate::features::{
    ColumnRef, CommonValues, FeaturePlan, Measure, PredictionSpec, Purchases, Sampling,
    VisitorWindow, all_rows,
};

const TABLES: &str = "
table: log
kind: events
time: at
event: action
identifiers: {id: id}
columns: {amount: 'decimal(9,2)'}
---
table: cards
kind: keyed
key: [card]
version: changed
identifiers: {id: id}
columns: {age: int, vip: bool, joined: date}
";

const ZONE: &str = "Europe/Berlin";

/// The clocks changed on 29 March.
const CUTOFF: &str = "2026-04-01";

/// The person, the local day and second, the action, and the amount in hundredths.
const LOG: [(u32, &str, i64, &str, f64); 10] = [
    (1, "2026-01-01", 43_200, "pay", 100.0),
    (1, "2026-03-01", 86_399, "pay", 200.0),
    (1, "2026-03-02", 0, "pay", 400.0),
    (1, "2026-03-31", 28_800, "pay", 800.0),
    (1, "2026-03-31", 86_399, "it's", f64::NAN),
    (1, "2026-04-01", 0, "it's", 1_600.0),
    (1, "2026-04-11", 0, "pay", 3_200.0),
    (2, "2026-03-30", 36_000, "it's", f64::NAN),
    (2, "2026-04-10", 86_399, "pay", 6_400.0),
    (3, "2026-04-01", 0, "pay", 12_800.0),
];

/// The person, the day of the change, and `age`, `vip` and `joined`.
const CARDS: [(u32, &str, f64, &str, &str); 3] = [
    (1, "2026-02-01", 31.0, "true", "2026-03-22"),
    (1, "2026-01-01", 30.0, "false", "2026-01-01"),
    (2, "2026-04-02", 40.0, "true", "2026-04-02"),
];

#[derive(Clone, Copy)]
enum Cell {
    Number(f64),
    Text(&'static str),
}

/// The person, the time, and the cells by the names of their columns.
type Row = (i64, i64, Vec<(&'static str, Cell)>);

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

fn day(text: &str) -> i32 {
    parse_date(text).unwrap()
}

fn oneid(person: u32) -> OneId {
    OneId::new(ShardId::new(1).unwrap(), person)
}

fn instant(date: &str, second: i64) -> i64 {
    let local = (i64::from(day(date)) * 86_400 + second) * 1_000_000;
    local_to_utc(local, zone(ZONE).unwrap()).unwrap()
}

/// What the query of an input would return.
fn rows(query: &InputQuery) -> Vec<Row> {
    let mut rows = Vec::new();
    if query.table.name.as_str() == "log" {
        let is_wanted = |action: &str| action == "pay" || !query.sql.contains("IN ('pay')");
        for (person, date, second, action, amount) in LOG.into_iter().filter(|row| is_wanted(row.3))
        {
            let cells = vec![
                ("action", Cell::Text(action)),
                ("amount", Cell::Number(amount)),
            ];
            rows.push((oneid(person).get(), instant(date, second), cells));
        }
    } else if query.table.name.as_str() == "cards" {
        for (person, date, age, vip, joined) in CARDS {
            let cells = vec![
                ("age", Cell::Number(age)),
                ("vip", Cell::Text(vip)),
                ("joined", Cell::Number(day(joined).into())),
            ];
            rows.push((oneid(person).get(), instant(date, 0), cells));
        }
        rows.retain(|row| Some(row.1) < query.before);
    }
    rows
}

fn columns(query: &InputQuery, rows: &[Row]) -> Vec<Cells<'static>> {
    let selected = query.sql.split(" FROM ").next().unwrap().split('"');
    let columns = selected.skip(3).step_by(2).map(|column| {
        let (mut numbers, mut texts) = (Vec::new(), Vec::new());
        for cell in rows
            .iter()
            .flat_map(|row| &row.2)
            .filter(|one| one.0 == column)
        {
            match cell.1 {
                Cell::Number(number) => numbers.push(number),
                Cell::Text(text) => texts.push(Some(text)),
            }
        }
        if texts.is_empty() {
            Cells::Numbers(numbers)
        } else {
            Cells::Texts(texts)
        }
    });
    columns.collect()
}

fn run(task: Task, without: &[u32], batch_rows: usize) -> ScanResult {
    let scan = Scan {
        events: Vec::new(),
        tag: name("score"),
        zone: ZONE.to_owned(),
        tables: declared_tables(TABLES),
        without: PeopleList::new(without.iter().copied().map(oneid)),
        person: None,
        groups: Vec::new(),
        task,
    };
    let mut scanner = Scanner::new(scan).unwrap();
    let queries = scanner.queries();
    let all = Vec::from_iter(queries.iter().map(rows));
    let mut batches = Vec::from_iter(all.iter().map(|rows| rows.chunks(batch_rows)));
    while let Some(input) = scanner.wanted() {
        let rows = batches[input].next();
        let oneids = Vec::from_iter(rows.into_iter().flatten().map(|row| row.0));
        let batch = rows.map(|rows| RowBatch {
            oneids: &oneids,
            times: rows.iter().map(|row| Some(row.1)).collect(),
            columns: columns(&queries[input], rows),
        });
        scanner.push(batch, &|_| Membership::Other).unwrap();
    }
    scanner.finish().unwrap()
}

fn payments() -> RowSelection {
    RowSelection {
        events: vec!["pay".to_owned()],
        ..all_rows(&declared_tables(TABLES)[0])
    }
}

fn plan() -> FeaturePlan {
    let spec = PredictionSpec {
        outcome: payments(),
        horizon_days: 10,
        is_negated: false,
        eligible: None,
        needs_no_activity: false,
        included: Vec::new(),
        excluded: Vec::new(),
        without_history: Vec::new(),
        lag_days: 0,
        visitors: VisitorWindow::default(),
    };
    let values = [
        ("log", "action", ["pay", "it's"]),
        ("cards", "vip", ["true", "false"]),
    ];
    let values = CommonValues::from(values.map(|(table, column, values)| {
        let (table, column) = (name(table), name(column));
        (
            ColumnRef { table, column },
            values.map(str::to_owned).to_vec(),
        )
    }));
    FeaturePlan::derive(&spec, &declared_tables(TABLES), &values, 90).unwrap()
}

/// The source, the measure, and its values for the people 1 and 2.
type Expectation = (usize, Measure, [f32; 2]);

const NONE: f32 = f32::NAN;

fn expected_of_times() -> Vec<Expectation> {
    vec![
        (0, Measure::DaysSinceLast, [1.0, NONE]),
        (1, Measure::DaysSinceLast, [1.0, 2.0]),
        (1, Measure::DaysSinceFirst, [90.0, 2.0]),
        (1, Measure::ActiveDays { days: None }, [4.0, 1.0]),
        (1, Measure::ActiveDays { days: Some(30) }, [2.0, 1.0]),
        (1, Measure::Rows { days: 30 }, [3.0, 1.0]),
        (1, Measure::ActiveShare, [4.0 / 90.0, 0.5]),
        (1, Measure::MeanGap, [89.0 / 3.0, NONE]),
        (1, Measure::GapsSinceLast, [3.0 / 89.0, NONE]),
        (1, Measure::ActivityTrend { days: 30 }, [1.0, 1.0]),
    ]
}

#[rustfmt::skip]
fn expected_of_columns() -> Vec<Expectation> {
    let (amount, action, days) = (|| name("amount"), || name("action"), 30);
    vec![
        (1, Measure::Amount { column: amount(), days: Some(days) }, [12.0, 0.0]),
        (1, Measure::MeanAmount { column: amount() }, [3.75, 0.0]),
        (1, Measure::LastAmount { column: amount() }, [8.0, NONE]),
        (1, Measure::AmountTrend { column: amount(), days }, [10.0, 0.0]),
        (1, Measure::ValueShare { column: action(), value: "it's".into() }, [0.2, 1.0]),
        (1, Measure::ValueRows { column: action(), value: "pay".into(), days }, [2.0, 0.0]),
        (1, Measure::DaysSinceValue { column: action(), value: "pay".into() }, [1.0, NONE]),
        (2, Measure::Attribute { column: name("age") }, [31.0, NONE]),
        (2, Measure::DaysSinceAttribute { column: name("joined") }, [10.0, NONE]),
        (2, Measure::AttributeIs { column: name("vip"), value: "false".into() }, [0.0, NONE]),
    ]
}

#[test]
fn features_and_labels_split_the_rows_at_local_midnight() {
    let plan = plan();
    for batch_rows in [1, 2, 3, 100] {
        let task = Task::Examples {
            plan: plan.clone(),
            labels: Labels::Periods(vec![day(CUTOFF)]),
            sampling: Sampling::ALL,
        };
        let examples = run(task, &[], batch_rows).examples;
        let labels = Vec::from_iter(examples.iter().map(|one| one.label));
        assert_eq!(labels, [false, true]);
        for (source, measure, values) in [expected_of_times(), expected_of_columns()].concat() {
            let mut features = plan.features.iter();
            let number = features.position(|one| one.source == source && one.measure == measure);
            let found = [0, 1].map(|person| examples[person].values[number.unwrap()]);
            assert_eq!(format!("{found:?}"), format!("{values:?}"), "{measure:?}");
        }
    }
}

#[test]
fn tied_rows_give_the_same_category_in_training_and_in_scoring() {
    let (plan, cutoff) = (plan(), day(CUTOFF));
    let (column, value) = (name("vip"), "true".to_owned());
    let measure = Measure::AttributeIs { column, value };
    let position = plan.features.iter().position(|one| one.measure == measure);
    let (position, count) = (position.unwrap(), plan.features.len());
    let cards: [Row; 2] = ["true", "false"].map(|vip| {
        let cells = vec![
            ("age", Cell::Number(30.0)),
            ("vip", Cell::Text(vip)),
            ("joined", Cell::Number(0.0)),
        ];
        (1, 0, cells)
    });
    for used in [0..count, position..position + 1] {
        let calendar = Calendar::new(zone(ZONE).unwrap());
        let mut inputs = Inputs::new(declared_tables(TABLES), Vec::new(), calendar);
        let reader = FeatureReader::new(&plan, &used.collect(), cutoff, &mut inputs).unwrap();
        let input = inputs.all.last_mut().unwrap();
        let batch = RowBatch {
            oneids: &[1, 1],
            times: vec![Some(0); 2],
            columns: columns(&input.query(None), &cards),
        };
        input.push(Some(batch), &mut inputs.calendar).unwrap();
        input.advance(1);
        let mut values = vec![NONE; count];
        reader.read(&inputs.all, cutoff, |at, value| values[at] = value);
        assert_eq!(values[position], 1.0);
    }
}

#[test]
fn a_survey_counts_classes_and_finds_tables_without_history() {
    let survey = |without: &[u32]| {
        let task = Task::Survey {
            plan: plan(),
            labels: Labels::Periods(vec![day(CUTOFF)]),
            columns: plan().spec.category_columns(&declared_tables(TABLES)),
            values_before: day(CUTOFF),
            today: day("2026-05-01"),
        };
        let mut all = ScanResult::default();
        all.add_shard(&run(task, without, 2).encode()).unwrap();
        all
    };
    let (all, first) = (survey(&[]), survey(&[2]));
    assert_eq!((all.classes, first.classes), ([1, 1], [1, 0]));
    assert!(all.lacks_history(&name("cards")) && !first.lacks_history(&name("cards")));
    let actions = all.values[0].1.clone().unwrap();
    assert_eq!((actions["pay"], actions["it's"]), (1, 2));
    assert!(all.common_values().values().all(Vec::is_empty));
}

#[test]
fn an_entry_before_the_start_of_an_experiment_is_no_example() {
    let examples = |start: &str| {
        let task = Task::Examples {
            plan: plan(),
            labels: Labels::Campaign {
                entries: payments(),
                start: day(start),
                today: day("2026-05-01"),
            },
            sampling: Sampling::ALL,
        };
        run(task, &[], 3).examples.len()
    };
    // Only the second person has a row before their first payment.
    assert_eq!((examples("2026-04-10"), examples("2026-04-11")), (1, 0));
}

#[test]
fn a_customer_has_one_purchase_per_day() {
    let task = Task::Customers {
        purchases: Purchases {
            rows: payments(),
            amount: Some(name("amount")),
            separates_amounts: true,
        },
        today: day(CUTOFF),
        earlier: Some(day("2026-03-02")),
        step: NonZeroU64::MIN,
    };
    let [(now, Some(then))] = run(task, &[], 3).customers[..] else {
        panic!("only the first person has paid");
    };
    let numbers = [now, then].map(|one| {
        let history = one.history;
        (
            history.repeats,
            history.last_day,
            history.age_days,
            one.repeat_spend,
        )
    });
    assert_eq!(numbers, [(3, 89, 89, 14.0), (1, 59, 59, 2.0)]);
    assert_eq!(now.first_spend, Some(1.0));
}

fn examples_at(plan: &FeaturePlan, cutoff: &str) -> Vec<Example> {
    let task = Task::Examples {
        plan: plan.clone(),
        labels: Labels::Periods(vec![day(cutoff)]),
        sampling: Sampling::ALL,
    };
    run(task, &[], 3).examples
}

#[test]
fn only_the_features_of_the_event_ignore_the_days_of_its_lag() {
    let mut plan = plan();
    plan.spec.lag_days = 1;
    let since = |value: &str| Measure::DaysSinceValue {
        column: name("action"),
        value: value.to_owned(),
    };
    let values = examples_at(&plan, CUTOFF).remove(0).values;
    for (source, measure, days) in [
        (0, Measure::DaysSinceLast, 30.0),
        (1, since("pay"), 30.0),
        (1, Measure::DaysSinceLast, 1.0),
        (1, since("it's"), 1.0),
    ] {
        let mut features = plan.features.iter();
        let number = features.position(|one| one.source == source && one.measure == measure);
        assert_eq!(values[number.unwrap()], days, "{measure:?}");
    }
}

#[test]
fn a_visitor_is_an_example_within_the_window_and_a_buyer_always() {
    let eligible = |days| {
        let mut plan = plan();
        plan.spec.visitors = VisitorWindow {
            tables: vec![name("log")],
            days,
        };
        examples_at(&plan, CUTOFF).len()
    };
    // The first person has paid, and the second one visited two days ago.
    assert_eq!([0, 1, 2].map(eligible), [1, 1, 2]);
}

#[test]
fn a_result_tells_a_coordinator_of_the_last_release_that_its_shard_is_not_old() {
    // In MessagePack, 0xc2 is `false`.
    let field = b"has_old_shard\xc2";
    let bytes = ScanResult::default().encode();
    assert!(bytes.windows(field.len()).any(|part| part == field));
}
