//! Periods, the choice of columns, and reasons.

use std::collections::BTreeSet;

use tagma_core::{
    catalog::codec,
    document::{Document, parse_documents},
    schema::{Name, RowSelection, Sensitivity, TableSchema},
};

use super::*;
use crate::Error;

const TABLES: &str = "
table: orders
kind: keyed
key: [order_no]
time: paid_at
identifiers: {member: member}
columns: {order_no: text, store_id: int, items: int, amount: 'decimal(9,2)', status: text}
---
table: visits
kind: events
time: at
event: action
identifiers: {member: member}
columns: {page: text, diagnosis: text}
sensitivity: {diagnosis: sensitive}
---
table: levels
kind: attributes
time: changed_at
identifiers: {member: member}
columns: {level: text, points: int, joined: date}
---
table: profile
kind: attributes
identifiers: {member: member}
columns: {age: int, income: int}
";

fn tables() -> Vec<TableSchema> {
    let documents = parse_documents(TABLES, "tables.yaml").unwrap().into_iter();
    let tables = documents.filter_map(|document| match document {
        Document::Table(table) => Some(table),
        _ => None,
    });
    tables.collect()
}

fn column(text: &str) -> ColumnRef {
    let (table, column) = text.split_once('.').unwrap();
    let [table, column] = [table, column].map(|name| Name::new(name).unwrap());
    ColumnRef { table, column }
}

fn spec(table: &str) -> PredictionSpec {
    let outcome = RowSelection::all_of(Name::new(table).unwrap());
    PredictionSpec {
        outcome,
        horizon_days: 30,
        is_negated: false,
        eligible: None,
        needs_no_activity: false,
        included: vec![column("profile.age")],
        excluded: Vec::new(),
        without_history: Vec::new(),
        lag_days: 0,
        visitors: VisitorWindow::default(),
    }
}

fn plan() -> FeaturePlan {
    let (spec, tables) = (spec("orders"), tables());
    let columns = spec.category_columns(&tables).into_iter();
    let values = columns.map(|column| (column, vec!["it's".to_owned()]));
    FeaturePlan::derive(&spec, &tables, &values.collect(), 100).unwrap()
}

#[test]
fn all_training_labels_are_known_at_the_validation_cutoff() {
    let expected = Periods {
        training: vec![62, 92, 122],
        validation: 32,
        history_days: 108,
    };
    assert_eq!(Periods::choose(Some((170, 3)), 30), Ok(expected));
    for horizon in [1, 7, 14, 45, 365] {
        let periods = Periods::choose(Some((3_000, 1)), horizon).unwrap();
        assert_eq!(
            (periods.validation, periods.training[0]),
            (horizon, 2 * horizon)
        );
        assert_eq!(periods.training.len(), 6);
    }
}

#[test]
fn short_and_outdated_histories_are_errors() {
    assert_eq!(Periods::choose(Some((90, 1)), 30).unwrap().training, [60]);
    assert_eq!(
        Periods::choose(Some((89, 1)), 30).unwrap_err().to_string(),
        "a horizon of 30 days needs 90 days of history, but the event has only 89: shorten the \
         horizon or load older rows"
    );
    std::assert_matches!(
        Periods::choose(None, 1),
        Err(Error::ShortHistory { found: 0, .. })
    );
    assert_eq!(
        Periods::choose(Some((400, 32)), 30),
        Err(Error::StaleHistory { days: 32 })
    );
    assert_eq!(
        Periods::choose(None, 366),
        Err(Error::Horizon { maximum: 365 })
    );
}

#[test]
fn only_dated_columns_that_are_not_sensitive_are_used_by_default() {
    let plan = plan();
    let used = [
        "visits.action",
        "visits.page",
        "levels.level",
        "levels.points",
        "levels.joined",
        "profile.age",
    ];
    assert_eq!(plan.columns(), BTreeSet::from(used.map(column)));
    let omitted = [
        (column("orders.amount"), Omission::Undated),
        (column("orders.status"), Omission::Undated),
        (column("orders.items"), Omission::Undated),
        (column("visits.diagnosis"), Omission::Sensitive),
        (column("profile.income"), Omission::Undated),
    ];
    assert_eq!(plan.omitted, omitted);
    let recency = &plan.features[RECENCY_FEATURE];
    assert_eq!(recency.measure, Measure::DaysSinceLast);
    assert_eq!(plan.sources[recency.source].rows, plan.spec.outcome);
    let has = |days| {
        plan.features
            .iter()
            .any(|one| one.measure == Measure::ActiveDays { days })
    };
    assert!(has(Some(90)) && !has(Some(180)));
    assert_eq!(
        codec::decode::<FeaturePlan>(&codec::encode(&plan), "plan").unwrap(),
        plan
    );
}

#[test]
fn a_table_without_history_contributes_only_its_times() {
    let mut spec = spec("orders");
    spec.outcome.filter = Some("status = 'completed'".to_owned());
    spec.without_history.push(spec.outcome.table.clone());
    let plan = FeaturePlan::derive(&spec, &tables(), &CommonValues::new(), 100).unwrap();
    assert!(
        plan.sources
            .iter()
            .all(|source| source.rows.filter.is_none())
    );
    assert!(
        plan.columns()
            .iter()
            .all(|one| one.table != spec.outcome.table)
    );
    assert_eq!(
        plan.omitted[0],
        (column("orders.amount"), Omission::NoHistory)
    );
}

#[test]
fn excluded_and_sensitive_tables_have_no_features() {
    let (mut spec, mut tables) = (spec("orders"), tables());
    let ColumnRef { table, column } = column("levels.points");
    spec.excluded = vec![(spec.outcome.table.clone(), None), (table, Some(column))];
    let event = tables[1].event.clone().unwrap();
    tables[1].sensitivity.push((event, Sensitivity::Restricted));
    let plan = FeaturePlan::derive(&spec, &tables, &CommonValues::new(), 100).unwrap();
    let read = plan.sources.iter().map(|source| source.rows.table.as_str());
    assert_eq!(Vec::from_iter(read), ["orders", "levels", "profile"]);
    let columns = plan.columns().into_iter();
    let columns = columns.map(|one| one.column.to_string());
    assert_eq!(Vec::from_iter(columns), ["joined", "age"]);
}

#[test]
fn an_invalid_question_names_its_problem() {
    let problem = |table: &str, change: &dyn Fn(&mut PredictionSpec)| {
        let mut spec = spec(table);
        change(&mut spec);
        spec.check(&tables()).unwrap_err()
    };
    std::assert_matches!(problem("sales", &|_| ()), Error::UnknownTable { .. });
    std::assert_matches!(problem("levels", &|_| ()), Error::UndatedTable { .. });
    let event = problem("orders", &|spec| spec.outcome.events.push("pay".to_owned()));
    std::assert_matches!(event, Error::NoEventColumn { .. });
    let date = problem("orders", &|spec| spec.included.push(column("visits.at")));
    std::assert_matches!(date, Error::UnusableColumn { .. });
    let unknown = problem("orders", &|spec| spec.included.push(column("profile.sex")));
    assert_eq!(unknown.to_string(), "table `profile` has no column `sex`");
}

#[test]
fn an_event_and_its_table_make_one_reason() {
    let text = "{business_event: paid, sources: [{table: orders, amount: items}]}";
    let mut documents = parse_documents(&format!("{TABLES}---\n{text}"), "all.yaml").unwrap();
    let Some(Document::BusinessEvent(event)) = documents.pop() else {
        panic!("not an event");
    };
    let mut plan = plan();
    plan.sources[0].rows.table = event.name.clone();
    plan.sources[1].rows.table = event.sources[0].table.clone();
    plan.features.clear();
    for (source, amount) in ["amount", "items"].into_iter().enumerate() {
        let column = Name::new(amount).unwrap();
        let measures = [Measure::DaysSinceLast, Measure::MeanAmount { column }];
        plan.features
            .extend(measures.map(|measure| super::plan::Feature { source, measure }));
    }
    let reasons = plan
        .reasons(&[1.0; 4], &[4.0, 1.0, 3.0, 2.0], &[*event])
        .unwrap();
    assert_eq!(
        Vec::from_iter(reasons.iter().map(|one| one.contribution)),
        [7.0, 3.0]
    );
}

#[test]
fn related_features_make_one_reason() {
    let plan = plan();
    let position = |measure: Measure| plan.features.iter().position(|one| one.measure == measure);
    let (mut values, mut terms) = (
        vec![f32::NAN; plan.features.len()],
        vec![0.0; plan.features.len()],
    );
    assert_eq!(plan.reasons(&values, &terms, &[]), Ok(Vec::new()));
    let parts = [
        (Measure::ActiveDays { days: Some(7) }, 0.25),
        (Measure::ActiveDays { days: Some(30) }, 0.5),
        (Measure::DaysSinceLast, -0.625),
        (Measure::DaysSinceFirst, 0.125),
        (Measure::ActivityTrend { days: 30 }, 0.062_5),
    ];
    let numbers = parts.map(|(measure, term)| {
        let number = position(measure).unwrap();
        terms[number] = term;
        number
    });
    values[numbers[1]] = 4.0;
    // Without any rows, each of the four topics would say that the person has never bought.
    let absent = plan.reasons(&vec![f32::NAN; values.len()], &terms, &[]);
    assert_eq!(
        Vec::from_iter(absent.unwrap().iter().map(|one| one.contribution)),
        [0.312_5]
    );
    values[numbers[2]] = 2.0;
    values[numbers[3]] = 9.0;
    let reasons = plan.reasons(&values, &terms, &[]).unwrap().into_iter();
    let expected = [
        (numbers[1], Some(4.0), 0.75),
        (0, Some(2.0), -0.625),
        (numbers[3], Some(9.0), 0.125),
    ];
    assert_eq!(
        Vec::from_iter(reasons.map(|one| (one.feature, one.value, one.contribution))),
        expected
    );
}

#[test]
fn an_event_and_its_value_in_the_event_column_make_one_reason() {
    let mut plan = plan();
    plan.sources[0].rows.events = vec!["paid".to_owned()];
    let since = |value: &str| Measure::DaysSinceValue {
        column: Name::new("status").unwrap(),
        value: value.to_owned(),
    };
    let measures = [Measure::DaysSinceLast, since("paid"), since("open")];
    plan.features = Vec::from(measures.map(|measure| super::plan::Feature { source: 0, measure }));
    let reasons = plan.reasons(&[1.0; 3], &[4.0, 2.0, 1.0], &[]).unwrap();
    assert_eq!(
        Vec::from_iter(reasons.iter().map(|one| one.contribution)),
        [6.0, 1.0]
    );
}

#[test]
fn a_property_that_copies_a_sensitive_column_is_no_feature() {
    let text = "{business_event: visit, sources: [{table: visits, properties: {why: diagnosis, \
                page: page}}]}";
    let Some(Document::BusinessEvent(event)) = parse_documents(text, "event.yaml").unwrap().pop()
    else {
        panic!("no event");
    };
    let view = crate::scan::event_table(&event, &tables()).unwrap();
    let used = spec("visit").category_columns(&[view]);
    assert_eq!(used, ["visit.source", "visit.page"].map(column));
}
