//! The report's numbers, and the coverage of its intervals.

use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::json;
use tagma_core::{OneId, segment::parse, time::MICROS_PER_DAY};
use tagma_delivery::GoalRow;

use super::fake_host::{App, person};
use crate::{SlotReport, report};

fn app(name: &str, holdout: u32) -> App {
    App::new(&json!({
        "slot": name, "offers": [{"name": "gift"}], "holdout": holdout,
        "goal": {"table": "orders", "value": "amount", "within": "2d"},
    }))
}

fn buy(app: &App, oneid: OneId, value: f64) {
    let mut world = app.host.0.lock();
    let time = world.now;
    world.orders.push(GoalRow {
        oneid,
        time,
        earliest: time,
        value,
        paid: value,
        net: value,
        is_refund: false,
    });
}

async fn report_of(app: &App) -> SlotReport {
    report(&*app.host, &app.slot.document, None).await.unwrap()
}

/// Shows the slot once to each of `people`, and returns whether each saw the offer.
async fn visit(app: &App, people: &[OneId]) -> Vec<bool> {
    let decided = Vec::from_iter(people.iter().map(|&one| app.decide(one)));
    let tokens = Vec::from_iter(decided.iter().map(|one| one.1.as_str()));
    for batch in tokens.chunks(1_000) {
        app.record("impression", batch).await.unwrap();
    }
    decided.iter().map(|one| one.0.shown().is_some()).collect()
}

#[tokio::test]
async fn only_orders_within_the_window_of_the_first_impression_count() {
    let app = app("home", 0);
    buy(&app, person(1), 1.0);
    visit(&app, &[1, 1, 2, 3].map(person)).await;
    let (_, token) = app.decide(person(2));
    app.record("click", &[&token]).await.unwrap();
    for (buyer, amount) in [(2, 10.0), (2, 20.0), (4, 40.0)] {
        buy(&app, person(buyer), amount);
    }
    app.host.0.lock().now += 3 * MICROS_PER_DAY;
    visit(&app, &[person(3)]).await;
    buy(&app, person(3), 80.0);
    let found = report_of(&app).await;
    for row in [&found.total, &found.offers[0]] {
        let counts = [row.reach, row.impressions, row.clicked, row.converted];
        assert_eq!((counts, row.revenue), ([3, 6, 1, 1], 30.0));
        assert_eq!(row.verdict, "no_holdout");
        parse(&row.reach_expr).unwrap();
    }
}

#[tokio::test]
async fn few_conversions_give_no_interval() {
    let app = app("home", 50);
    let people = Vec::from_iter((0..200).map(person));
    let saw = visit(&app, &people).await;
    let mut treated = people.iter().zip(saw).filter(|(_, saw)| *saw);
    for (buyers, verdict) in [(9, "too_little_data"), (30, "positive")] {
        for (&buyer, _) in treated.by_ref().take(buyers) {
            buy(&app, buyer, 50.0);
        }
        let total = report_of(&app).await.total;
        assert_eq!(total.verdict, verdict);
        assert_eq!(total.added_revenue.is_some(), verdict == "positive");
    }
}

#[tokio::test]
async fn people_whom_a_new_holdout_moves_are_not_compared() {
    let mut app = app("home", 20);
    let people = Vec::from_iter((0..600).map(person));
    let before = visit(&app, &people).await;
    app.slot.document.holdout = 50.0;
    let after = visit(&app, &people).await;
    let count = |saw: bool| {
        let both = before.iter().zip(&after);
        both.filter(|&pair| pair == (&saw, &saw)).count() as u64
    };
    let total = report_of(&app).await.total;
    assert_eq!(
        [total.compared, total.held_out],
        [count(true), count(false)]
    );
    assert!(total.reach > total.compared);
}

#[tokio::test]
async fn a_holdout_that_was_added_later_is_compared_only_since_then() {
    let mut app = app("home", 0);
    let people = Vec::from_iter((0..200).map(person));
    visit(&app, &people).await;
    app.slot.document.holdout = 50.0;
    let changed = app.host.0.lock().now + 1;
    visit(&app, &people).await;
    assert_eq!(report_of(&app).await.total.verdict, "holdout_changed");
    let since = report(&*app.host, &app.slot.document, Some(changed)).await;
    let total = since.unwrap().total;
    assert_eq!(total.compared + total.held_out, 200);
}

/// The offer raises the chance of an order by this much, whatever the number of impressions.
const EFFECT: f64 = 0.05;
const MEAN_AMOUNT: f64 = 100.0;

/// A third of 2,400 customers have two OneIDs that are merged later, and order three times as
/// often. Frequent visitors order more often too. Returns the number who saw the offer.
async fn simulate(app: &App, random: &mut StdRng) -> u64 {
    let mut visitors = Vec::new();
    let mut customers = Vec::new();
    for number in 0..2_400 {
        let has_alias = number % 3 == 0;
        let visits: usize = random.random_range(1..=3);
        let start = visitors.len();
        visitors.extend(vec![person(number); visits]);
        visitors.extend(has_alias.then(|| person(10_000 + number)));
        let rate = (if has_alias { 0.24 } else { 0.08 }) + 0.02 * visits as f64;
        customers.push((number, start..visitors.len(), rate));
    }
    let saw = visit(app, &visitors).await;
    let mut treated = 0;
    for (number, visits, rate) in customers {
        let is_treated = saw[visits].contains(&true);
        treated += u64::from(is_treated);
        if random.random_bool(rate + if is_treated { EFFECT } else { 0.0 }) {
            let amount = -MEAN_AMOUNT * (1.0 - random.random::<f64>()).ln();
            buy(app, person(number), amount);
        }
        let mut world = app.host.0.lock();
        world.merged.insert(person(10_000 + number), person(number));
    }
    treated
}

#[tokio::test]
async fn the_interval_covers_a_known_effect_in_100_campaigns() {
    let mut covered = [0; 2];
    for seed in 0..100 {
        let app = app(&format!("slot_{seed}"), 30);
        let treated = simulate(&app, &mut StdRng::seed_from_u64(seed)).await;
        let offer = report_of(&app).await.offers.remove(0);
        assert_eq!([offer.compared, offer.held_out], [treated, 2_400 - treated]);
        let rate = offer.added_conversion_rate.unwrap();
        covered[0] += u32::from((rate.low..=rate.high).contains(&EFFECT));
        let revenue = offer.added_revenue.unwrap();
        let truth = EFFECT * MEAN_AMOUNT * treated as f64;
        covered[1] += u32::from((revenue.low..=revenue.high).contains(&truth));
    }
    assert!(covered.iter().all(|&runs| runs >= 90), "{covered:?}");
}
