//! The value of every kind of feature for a few people, computed by hand.

use serde_json::json;
use tagma_core::schema::RowSelection;
use tagma_predict::features::{
    ColumnRef, CommonValues, FeaturePlan, Measure, PERSON_KEYS_TABLE, PredictionSpec, Sampling,
};

use crate::{
    peer::Peer,
    pipeline::{matrix, name, rows_of},
};

const TABLES: &str = "
identifier: id
---
table: log
kind: events
time: at
event: action
identifiers: {id: id}
keep_ids: true
columns: {id: text, amount: float}
---
table: cards
kind: keyed
key: [card]
version: changed
identifiers: {id: id}
columns: {age: int, vip: bool, joined: date}
";

/// Local times. The cutoff is the start of 1 April, and the clocks changed on 29 March.
const LOG: &str = "id,at,action,amount
1,2026-01-01 12:00:00,pay,1
1,2026-03-01 23:59:59,pay,2
1,2026-03-02 00:00:00,pay,4
1,2026-03-31 08:00:00,pay,8
1,2026-03-31 23:59:59,it's,
1,2026-04-01 00:00:00,it's,16
1,2026-04-11 00:00:00,pay,32
2,2026-03-30 10:00:00,it's,
2,2026-04-10 23:59:59,pay,64
3,2026-04-01 00:00:00,pay,128
";

const CARDS: &str = "id,card,changed,age,vip,joined
1,a,2026-01-01 00:00:00,30,false,2026-01-01
1,b,2026-02-01 00:00:00,31,true,2026-03-22
2,c,2026-04-02 00:00:00,40,true,2026-04-02
";

/// Each card has one version, so a filter rewinds its table.
const REWOUND: &str = "SELECT * FROM cards WHERE changed < CAST(now() AS DATE)";

/// The source, the measure, and its values for the people 1 and 2.
type Expectation = (usize, Measure, [Option<f32>; 2]);

fn both(first: f32, second: f32) -> [Option<f32>; 2] {
    [Some(first), Some(second)]
}

fn first(value: f32) -> [Option<f32>; 2] {
    [Some(value), None]
}

fn expected_of_times() -> Vec<Expectation> {
    vec![
        (0, Measure::DaysSinceLast, first(1.0)),
        (1, Measure::DaysSinceLast, both(1.0, 2.0)),
        (1, Measure::DaysSinceFirst, both(90.0, 2.0)),
        (1, Measure::ActiveDays { days: None }, both(4.0, 1.0)),
        (1, Measure::ActiveDays { days: Some(30) }, both(2.0, 1.0)),
        (1, Measure::Rows { days: 30 }, both(3.0, 1.0)),
        (1, Measure::ActiveShare, both(4.0 / 90.0, 0.5)),
        (1, Measure::MeanGap, first(89.0 / 3.0)),
        (1, Measure::GapsSinceLast, first(3.0 / 89.0)),
        (1, Measure::ActivityTrend { days: 30 }, both(1.0, 1.0)),
    ]
}

fn expected_of_columns() -> Vec<Expectation> {
    let (amount, action, pay) = (|| name("amount"), || name("action"), || "pay".to_owned());
    let days = 30;
    let recent = Measure::Amount {
        column: amount(),
        days: Some(days),
    };
    let trend = Measure::AmountTrend {
        column: amount(),
        days,
    };
    let share = Measure::ValueShare {
        column: action(),
        value: "it's".to_owned(),
    };
    let payments = Measure::ValueRows {
        column: action(),
        value: pay(),
        days,
    };
    let last_payment = Measure::DaysSinceValue {
        column: action(),
        value: pay(),
    };
    let age = Measure::Attribute {
        column: name("age"),
    };
    let joined = Measure::DaysSinceAttribute {
        column: name("joined"),
    };
    let ordinary = Measure::AttributeIs {
        column: name("vip"),
        value: "false".to_owned(),
    };
    vec![
        (1, recent, both(12.0, 0.0)),
        (1, Measure::MeanAmount { column: amount() }, both(3.75, 0.0)),
        (1, Measure::LastAmount { column: amount() }, first(8.0)),
        (1, trend, both(10.0, 0.0)),
        (1, share, both(0.2, 1.0)),
        (1, payments, both(2.0, 0.0)),
        (1, last_payment, first(1.0)),
        (2, age, first(31.0)),
        (2, joined, first(10.0)),
        (2, ordinary, first(0.0)),
    ]
}

#[test]
fn features_and_labels_split_the_rows_at_local_midnight() {
    let Some(mut peer) = Peer::start() else {
        return;
    };
    let tables = peer.serve(3, "Europe/Berlin", TABLES);
    peer.call::<()>(json!(["load", "log", LOG]));
    peer.call::<()>(json!(["load", "cards", CARDS]));
    let mut query = |sql: &str| {
        let keys = "SELECT oneid, CAST(min(id) AS BIGINT) AS key FROM log GROUP BY oneid";
        let with =
            format!("WITH \"{PERSON_KEYS_TABLE}\" AS ({keys}), \"cards@cutoff\" AS ({REWOUND})");
        let mut rows = peer.sql(&format!("{with}\n{sql}"), "2026-03-31T22:30:00Z");
        rows.sort();
        rows
    };
    let spec = PredictionSpec {
        outcome: RowSelection {
            events: vec!["pay".to_owned()],
            ..rows_of("log")
        },
        horizon_days: 10,
        is_negated: false,
        eligible: None,
        included: Vec::new(),
    };
    assert_eq!(query(&spec.history_sql().unwrap()), [["90", "1"]]);
    let rare = spec
        .value_queries(&tables)
        .into_iter()
        .map(|one| query(&one.sql).len());
    assert_eq!(Vec::from_iter(rare), [0, 0]);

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
    let plan = FeaturePlan::derive(&spec, &tables, &values, 90).unwrap();
    assert_eq!(query(&plan.counts_sql().unwrap()), [["1", "1"]]);
    let rows = query(&plan.examples_sql(Sampling::ALL).unwrap());
    let labels = Vec::from_iter(rows.iter().map(|row| &row[..2]));
    assert_eq!(labels, [["1", "false"], ["2", "true"]]);
    let found = matrix(&rows, 2);
    for (source, measure, values) in [expected_of_times(), expected_of_columns()].concat() {
        let mut features = plan.features.iter();
        let number = features.position(|one| one.source == source && one.measure == measure);
        let column = found.columns()[number.unwrap()].iter();
        let column = column.map(|value| Some(*value).filter(|value| !value.is_nan()));
        assert_eq!(Vec::from_iter(column), values, "{measure:?}");
    }
}
