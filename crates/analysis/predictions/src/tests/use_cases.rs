//! Training, inherited sensitivity, explanations and reviews.

use std::collections::BTreeMap;

use tagma_core::{
    ErrorKind, TagVersion, Value,
    catalog::{DataObject, Lineage, codec},
    schema::{Name, Sensitivity},
    time::print_date,
};
use tagma_ml::scan::Scorer;

use super::cluster::{Cluster, PEOPLE, START, TAG, now};
use crate::{explain, report, review};

const WILL_BUY: &str = "predict: {table: orders, horizon: 14}";

/// A table of people with these further keys.
fn table(name: &str, keys: &str) -> String {
    format!("{{table: {name}, identifiers: {{id: id}}, {keys}}}")
}

const EVENTS: &str = "kind: events, time: at, columns: {at: date}";

/// A number below 100 that looks random.
fn draw(person: u32, day: i32) -> u32 {
    let mut bits = (u64::from(person) << 32) | u64::from(day.cast_unsigned());
    for _ in 0..3 {
        bits = (bits ^ (bits >> 29)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    }
    (bits >> 32) as u32 % 100
}

/// The last digit of a person's number is their daily chance of an order, in percent.
fn shop(shards: u16) -> Cluster {
    let mut cluster = Cluster::new(shards);
    cluster.declare(&table("orders", EVENTS));
    for person in 0..PEOPLE {
        for day in (START - 70..START + 40).filter(|day| draw(person, *day) < person % 10) {
            cluster.add("orders", person, &[("at", day)]);
        }
    }
    cluster
}

fn sensitivity(cluster: &Cluster) -> Sensitivity {
    let tag = DataObject::Tag(Name::new(TAG).unwrap());
    let lineage = Lineage::of(&cluster.node.catalog, &BTreeMap::new());
    lineage.label(&tag).sensitivity
}

fn has_features_of(cluster: &Cluster, table: &str) -> bool {
    let features = now(report(cluster, TAG, None)).unwrap().features;
    features
        .iter()
        .any(|one| one.0.rows.table.as_str() == table)
}

#[test]
fn a_model_is_equal_on_any_shards_and_explains_its_scores() {
    let (mut one, mut three) = (shop(1), shop(3));
    (one.refusing, three.refusing) = (vec![19], vec![19]);
    let scores = three.run(WILL_BUY).unwrap();
    assert_eq!(one.run(WILL_BUY).unwrap(), scores);
    assert_eq!(one.models, three.models);
    assert!(!scores.contains_key(&19) && !scores.contains_key(&10));
    let mean = |digit: u32| {
        let own = scores.iter().filter(|one| one.0 % 10 == digit);
        own.clone().map(|one| one.1).sum::<i64>() / own.count() as i64
    };
    assert!(mean(9) > mean(1) + 1_000, "{}, {}", mean(9), mean(1));

    three.pass_days(5);
    assert_ne!(three.run(WILL_BUY).unwrap(), scores);
    for (person, score) in scores.iter().step_by(100) {
        let name = person.to_string();
        let found = now(explain(&three, TAG, Some(TagVersion(1)), &name)).unwrap();
        let (unscaled, scale) = (i128::from(*score), 4);
        assert_eq!(found.score, Some(Value::Decimal { unscaled, scale }));
    }
    assert_eq!(now(explain(&three, TAG, None, "10")).unwrap().score, None);
}

#[test]
fn data_without_a_model_keeps_the_previous_version() {
    let mut cluster = shop(2);
    cluster.run(WILL_BUY).unwrap();
    cluster.pass_days(100);
    let error = cluster.run(WILL_BUY).unwrap_err();
    assert_eq!(error.diagnostic().unwrap().id, "model_not_published");
    let found = now(report(&cluster, TAG, None)).unwrap();
    assert_eq!((found.version, found.model.cutoff), (TagVersion(1), START));

    let missing = now(report(&cluster, TAG, Some(TagVersion(2))));
    assert_eq!(missing.unwrap_err().kind(), ErrorKind::NotFound);
    cluster.node.row_scope = Some("true");
    let hidden = now(report(&cluster, TAG, None));
    assert_eq!(hidden.unwrap_err().kind(), ErrorKind::PermissionDenied);
}

#[test]
fn a_prediction_inherits_from_activity_that_only_makes_people_eligible() {
    let mut cluster = shop(2);
    cluster.declare(&table("visits", EVENTS));
    cluster.add("visits", PEOPLE, &[("at", START - 1)]);
    assert!(cluster.run(WILL_BUY).unwrap().contains_key(&PEOPLE));
    assert!(!has_features_of(&cluster, "visits"));
    assert_eq!(sensitivity(&cluster), Sensitivity::Internal);

    let raised = format!("{EVENTS}, sensitivity: {{at: restricted}}");
    cluster.declare(&table("visits", &raised));
    assert_eq!(sensitivity(&cluster), Sensitivity::Restricted);
    // The next model does not read the table, but the first one is still retained.
    assert!(!cluster.run(WILL_BUY).unwrap().contains_key(&PEOPLE));
    assert_eq!(sensitivity(&cluster), Sensitivity::Restricted);
}

#[test]
fn a_prediction_inherits_from_the_condition_of_eligible() {
    let mut cluster = shop(1);
    let keys = "kind: events, time: at, columns: {at: date, ward: int}";
    cluster.declare(&table("stays", keys));
    for person in 0..PEOPLE {
        cluster.add("stays", person, &[("at", START - 80)]);
    }
    let form = "predict: {table: orders, horizon: 14, exclude: [stays], \
                eligible: {table: stays, where: ward > 0}}";
    cluster.run(form).unwrap();
    assert_eq!(sensitivity(&cluster), Sensitivity::Internal);
    let raised = format!("{keys}, sensitivity: {{ward: sensitive}}");
    cluster.declare(&table("stays", &raised));
    assert_eq!(sensitivity(&cluster), Sensitivity::Sensitive);
}

#[test]
fn an_uplift_inherits_from_attributes_that_only_make_people_eligible() {
    let mut cluster = Cluster::new(2);
    let cards = "kind: attributes, time: changed, columns: {changed: date, points: int}";
    cluster.declare(&table("cards", cards));
    cluster.declare(&table("profile", "kind: attributes, columns: {app: int}"));
    cluster.declare(&table("replies", EVENTS));
    for person in 0..PEOPLE {
        cluster.add("profile", person, &[("app", i32::from(person % 4 < 2))]);
        if draw(person, 0) < if person.is_multiple_of(4) { 90 } else { 20 } {
            cluster.add("replies", person, &[("at", START - 9)]);
        }
    }
    cluster.add("cards", PEOPLE, &[("changed", START - 1), ("points", 5)]);
    let form = format!(
        "uplift: {{table: replies, horizon: 7, treated: arm = 1, control: arm = 0, start: {}, \
         include: [profile.app]}}",
        print_date(START - 10)
    );
    let effects = cluster.run(&form).unwrap();
    assert!(effects[&1] > effects[&3] + 2_000, "{}", effects[&1]);
    assert!(effects.contains_key(&PEOPLE) && !has_features_of(&cluster, "cards"));
    assert_eq!(sensitivity(&cluster), Sensitivity::Internal);
    let raised = format!("{cards}, sensitivity: {{changed: sensitive}}");
    cluster.declare(&table("cards", &raised));
    assert_eq!(sensitivity(&cluster), Sensitivity::Sensitive);
}

#[test]
fn an_experiment_whose_conversions_have_started_to_expire_gives_no_model() {
    let mut cluster = Cluster::new(1);
    cluster.declare(&table("replies", &format!("{EVENTS}, max_age: 30d")));
    cluster.move_cutoffs();
    let mut reason = |age: i32| {
        let form = format!(
            "uplift: {{table: replies, horizon: 7, treated: arm = 1, control: arm = 0, start: {}}}",
            print_date(START - age)
        );
        cluster.run(&form).unwrap_err().to_string()
    };
    assert!(reason(29).contains("too small"));
    assert!(reason(32).contains("maximum age of table `replies`"));
}

/// Rewinding such a table would hide the people whose rows have changed since a cutoff.
#[test]
fn a_table_of_eligible_people_without_history_is_read_as_it_is() {
    let mut cluster = shop(2);
    let keys = "kind: keyed, key: [card], time: at, version: changed, \
                columns: {card: text, at: date, changed: date}";
    cluster.declare(&table("cards", keys));
    for person in (0..PEOPLE).step_by(2) {
        let cells = [("at", START - 60), ("changed", START - 1)];
        cluster.add("cards", person, &cells);
    }
    let form = "predict: {table: orders, horizon: 14, eligible: {table: cards}, exclude: [cards]}";
    let scored = cluster.run(form).unwrap().into_keys();
    assert!(scored.eq((0..PEOPLE).step_by(2)));
}

#[test]
fn a_review_waits_for_the_horizon_of_what_the_tag_predicts_now() {
    let mut cluster = shop(1);
    // The score, the people who have it, and those of them with an order.
    cluster.selected = vec![[9_000, 10, 8], [1_000, 10, 2]];
    let reviewed = |cluster: &Cluster, version: Option<u64>| {
        let found = now(review(cluster, TAG, version.map(TagVersion))).unwrap();
        let auc = found.observed.map(|one| (one.auc.value * 100.0).round());
        (found.version.0, auc)
    };
    cluster.run(WILL_BUY).unwrap();
    cluster.pass_days(13);
    assert_eq!(reviewed(&cluster, None), (1, None));
    cluster.pass_days(1);
    cluster.run(WILL_BUY).unwrap();
    assert_eq!(reviewed(&cluster, None), (1, Some(80.0)));

    let lapse = "predict: {table: orders, horizon: 14, negate: true}";
    cluster.run(lapse).unwrap();
    assert_eq!(reviewed(&cluster, None), (3, None));
    assert_eq!(reviewed(&cluster, Some(1)), (1, Some(80.0)));
    cluster.pass_days(14);
    assert_eq!(reviewed(&cluster, None), (3, Some(20.0)));
}

/// Everyone buys at the same rate. A person's next order changes the `points` of the one before.
fn shop_with_points(keys: &str) -> Cluster {
    let mut cluster = Cluster::new(2);
    let columns = "time: at, columns: {order_no: int, at: date, changed: date, points: int}";
    cluster.declare(&table("orders", &format!("{keys}, {columns}")));
    for person in 0..PEOPLE {
        let days = Vec::from_iter((START - 50..START).filter(|day| draw(person, *day) < 3));
        for (number, day) in days.iter().enumerate() {
            let next = days.get(number + 1);
            let cells = [
                ("at", *day),
                ("changed", *next.unwrap_or(day)),
                ("points", i32::from(next.is_some())),
            ];
            cluster.add("orders", person, &cells);
        }
    }
    cluster
}

#[test]
fn a_number_that_changed_after_the_cutoff_gives_no_model() {
    for (keys, reason) in [
        (
            "kind: keyed, key: [order_no], version: changed",
            "of chance",
        ),
        ("kind: keyed, key: [order_no]", "of chance"),
        ("kind: events", "mainly `orders.points`"),
    ] {
        let error = shop_with_points(keys).run(WILL_BUY).unwrap_err();
        assert_eq!(error.diagnostic().unwrap().id, "model_not_published");
        assert!(error.to_string().contains(reason), "{keys}: {error}");
    }
    let vouched = "predict: {table: orders, horizon: 14, include: [orders.points]}";
    assert!(shop_with_points("kind: events").run(vouched).is_ok());
}

#[test]
fn a_report_warns_of_what_training_cannot_rule_out() {
    let warnings = |cluster: &mut Cluster, form: &str| {
        cluster.run(form).unwrap();
        let found = now(report(&*cluster, TAG, None)).unwrap().warnings;
        Vec::from_iter(found.iter().map(|one| one.diagnostic.id.clone()))
    };
    let mut cluster = shop(1);
    assert_eq!(warnings(&mut cluster, WILL_BUY), [""; 0]);
    let churn = "predict: {table: orders, horizon: 14, negate: true}";
    assert_eq!(warnings(&mut cluster, churn), [""; 0]);
    cluster.declare(&table("visits", EVENTS));
    assert_eq!(warnings(&mut cluster, churn), ["model_churn_of_visitors"]);
    let active = "lifetime_value: {table: orders, value: active}";
    assert_eq!(warnings(&mut cluster, active), ["model_counts_all_rows"]);
    cluster.declare(
        "{table: orders, identifiers: {id: id, device: device}, kind: keyed, key: [order_no], \
         time: at, columns: {order_no: int, at: date, state: int}}",
    );
    assert_eq!(
        warnings(
            &mut cluster,
            "predict: {table: orders, where: state = 2, horizon: 14}"
        ),
        ["model_reads_current_rows", "model_reads_current_people"]
    );
}

#[test]
fn expected_spend_follows_the_first_purchase_and_the_refunds() {
    let mut cluster = Cluster::new(2);
    let keys = "kind: events, time: at, columns: {at: date, amount: int}";
    cluster.declare(&table("orders", keys));
    let mut add = |person: u32, age: i32, amount: i32| {
        cluster.add("orders", person, &[("at", START - age), ("amount", amount)]);
    };
    for person in 0..400 {
        let level = 1 + person % 7;
        for age in (1..90).rev().filter(|age| draw(person, *age) < person % 10) {
            add(
                person,
                age,
                (level * (20 + draw(person, -age))).cast_signed(),
            );
        }
    }
    // The amount that is refunded of each purchase, and after how many days.
    for (person, refund, delay) in [(400, 0, 0), (401, 30, 3), (402, 60, 3), (403, 60, 0)] {
        for age in [50, 30, 10] {
            add(person, age, 60);
            add(person, age - delay, -refund);
        }
    }
    add(404, 10, 5);
    add(405, 10, 5_000);
    add(406, 10, -60);
    let spend = cluster
        .run("lifetime_value: {table: orders, amount: amount}")
        .unwrap();
    assert!(spend[&400] > 0 && spend[&400].abs_diff(2 * spend[&401]) <= 1);
    assert_eq!([spend[&402], spend[&403]], [0, 0]);
    assert!(spend[&405] > 10 * spend[&404] && !spend.contains_key(&406));

    // A model of release 0.3 is explained as it was scored, without the first amount.
    let mut model = now(report(&cluster, TAG, None)).unwrap().model;
    let Scorer::Lifetime(scorer) = &mut model.scorer else {
        panic!("not a lifetime model");
    };
    scorer.purchases.separates_amounts = false;
    cluster.models[0] = codec::encode(&model);
    let score = |person: &str| now(explain(&cluster, TAG, None, person)).unwrap().score;
    assert_eq!(score("404").unwrap(), score("405").unwrap());
}
