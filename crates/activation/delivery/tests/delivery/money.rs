//! Reports in money: cost, clicks, the interval of incremental revenue, and winners.

use std::{collections::BTreeMap, time::Duration};

use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::{Value as Json, json};
use tagma_core::OneId;
use tagma_delivery::report::{Estimate, Metric, ProgramReport, Report, ReportOptions, Verdict};
use tokio::time::sleep;

use crate::{
    campaigns::{DAY, SETTLE, cluster_of, document, info, recipients, rows, send, start},
    host::{Cluster, address, oneid},
};

fn goal() -> Json {
    json!({"table": "orders", "value": "amount", "within": "1d"})
}

fn variants() -> Json {
    json!([{"name": "b", "content": {"text": "b"}}, {"name": "a", "content": {"text": "a"}}])
}

/// A split whose arms `b` and `a` send their names.
fn split() -> Vec<Json> {
    let arm = |name: &str| json!({"name": name, "weight": 50, "then": name});
    let message = |name: &str| json!({"id": name, "send": send(name)["send"], "next": "end"});
    let split = json!({"id": "test", "split": [arm("b"), arm("a")]});
    vec![split, message("b"), message("a")]
}

fn buy(cluster: &Cluster, person: OneId, amount: f64) {
    let row = (person, cluster.now(), amount);
    cluster.people().goal_events.push(row);
}

async fn send_report(cluster: &Cluster, id: &str) -> Report {
    cluster.engine().delivery_report("ann", id).await.unwrap()
}

async fn campaign_report(cluster: &Cluster) -> Report {
    cluster.engine().campaign_report("ann", "c").await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_message_costs_its_parts_at_the_price_when_it_was_sent() {
    let cluster = cluster_of(0, 7).await;
    let channel = |cost: Json| {
        let rate = json!([{"people": 3, "per": "1h"}]);
        json!({"settings": {"sms": "mainland"}, "rate": rate, "cost": cost})
    };
    cluster.channel("main", channel(json!(0.045))).await;
    // Person 1 gets two parts, and the message to person 2 fails.
    cluster.people().set_text(1, "name", &"长".repeat(80));
    cluster.service().rejected.insert(address(2));
    let text = "{{ name | default('') }} {{ link('https://shop.example.com/') }}";
    let keys = json!({"content": {"text": text}});
    let spec = Cluster::spec(keys.clone());
    let plan = cluster.engine().plan_delivery("ann", &spec).await.unwrap();
    assert_eq!(plan.cost, Some(0.36));

    let id = cluster.deliver(keys).await;
    sleep(SETTLE).await;
    for cost in [json!(1), Json::Null] {
        cluster.channel("main", channel(cost)).await;
        cluster.restart();
        cluster.skip(Duration::from_secs(2 * 3_600)).await;
    }
    cluster.finished(&id).await;
    for position in [0, 4] {
        let engine = cluster.engine();
        assert!(engine.simulate_click(&id, position).await.unwrap());
    }
    cluster.restart();
    let report = send_report(&cluster, &id).await;
    let own = &report.channels[0];
    assert_eq!((own.messages, own.unpriced_messages), (6, 1));
    assert_eq!((own.cost, report.total.cost), (3.135, 3.135));
    assert_eq!((own.clicked.count, report.total.clicked.count), (2, 2));
    assert!(report.has_links && report.total.return_on_cost.is_none());

    cluster.people().merge(4, 0);
    let total = send_report(&cluster, &id).await.total;
    assert_eq!((total.cost, total.clicked.count), (3.135, 1));
    let scope = "NOT name = ''".to_owned();
    cluster.people().scopes.insert("bo".to_owned(), scope);
    (2..7).for_each(|number| cluster.people().set_text(number, "name", ""));
    cluster.people().set_text(0, "name", "");
    let scoped = cluster.engine().delivery_report("bo", &id).await.unwrap();
    assert_eq!(scoped.total.cost, 0.09);
}

#[tokio::test(start_paused = true)]
async fn variants_are_compared_with_the_whole_hold_out_and_win_only_after_their_window() {
    let cluster = cluster_of(0, 300).await;
    cluster.channel("main", json!({"cost": 0.5})).await;
    let keys = json!({"holdout": 30, "variants": variants(), "goal": goal()});
    let id = cluster.deliver(keys).await;
    cluster.finished(&id).await;
    let [a, b] = ["a", "b"].map(|text| recipients(&cluster, text));
    let held_out = (0..300).filter(|one| !a.contains(one) && !b.contains(one));
    let held_out = Vec::from_iter(held_out);
    for &number in a.iter().take(60).chain(&b[..10]).chain(&held_out[..5]) {
        buy(&cluster, oneid(number), 10.0);
    }
    let report = send_report(&cluster, &id).await;
    let base = 5.0 / held_out.len() as f64;
    let treated = (a.len() + b.len()) as f64;
    let expected = 700.0 - 10.0 * base * treated;
    let total = &report.total;
    assert!((total.incremental_revenue.unwrap().value - expected).abs() < 1e-6);
    assert!((total.return_on_cost.unwrap().value - expected / (0.5 * treated)).abs() < 1e-6);
    for row in &report.variants {
        assert_eq!(row.uplift.unwrap().holdout_rate, base);
    }
    let test = &report.comparisons[0];
    let difference = 60.0 / a.len() as f64 - 10.0 / b.len() as f64;
    assert_eq!(test.arms[0].row.name, "b");
    assert_eq!(
        test.arms[1].conversion_difference.unwrap().value,
        difference
    );
    assert_eq!(test.verdict, Verdict::Undecided);

    cluster.skip(DAY).await;
    let (arm, metric) = (1, Metric::Revenue);
    let verdict = send_report(&cluster, &id).await.comparisons[0].verdict;
    assert_eq!(verdict, Verdict::Winner { arm, metric });
    cluster.people().goal_events.drain(..50);
    let verdict = send_report(&cluster, &id).await.comparisons[0].verdict;
    assert_eq!(verdict, Verdict::NoDifference);
}

#[tokio::test(start_paused = true)]
async fn a_journey_credits_what_a_send_does_and_compares_everyone_who_entered() {
    let cluster = cluster_of(0, 200).await;
    (0..100).for_each(|number| cluster.people().set_text(number, "name", "Li"));
    let steps = json!([{"wait": "1h"}, send("{{ name }}")]);
    let keys = json!({"holdout": 30, "goal": goal(), "steps": steps});
    start(&cluster, keys).await;
    // These buy before their message, and the people without a name get none.
    (0..20).for_each(|number| buy(&cluster, oneid(number), 10.0));
    cluster.skip(DAY / 12).await;
    let reached = recipients(&cluster, "Li");
    let audience = "name = 'Li'";
    let id = cluster.deliver(json!({"audience": audience, "goal": goal()}));
    let id = id.await;
    cluster.finished(&id).await;
    (20..200).for_each(|number| buy(&cluster, oneid(number), 10.0));

    assert_eq!(send_report(&cluster, &id).await.total.revenue, 800.0);
    let Report {
        total,
        holdout,
        days,
        ..
    } = campaign_report(&cluster).await;
    assert!((40..80).contains(&reached.len()));
    assert_eq!(total.credited_people, reached.len() as u64);
    assert_eq!(total.revenue, 10.0 * reached.len() as f64);
    assert_eq!(
        days.iter().map(|day| day.revenue).sum::<f64>(),
        total.revenue
    );
    // Everyone has spent the same, so the messages have had no effect.
    for row in [&total, &holdout.unwrap()] {
        assert_eq!(row.compared_revenue, 10.0 * row.people.count as f64);
    }
    assert!(total.incremental_revenue.unwrap().value.abs() < 1e-6);
}

#[tokio::test(start_paused = true)]
async fn a_send_that_must_wait_gets_suggestions() {
    let cluster = cluster_of(0, 5).await;
    let settings = json!({"expires": "1h"});
    for (channel, keys, expected) in [
        (
            json!({"quiet_hours": {"from": "21:00", "to": "08:00"}}),
            json!({}),
            0,
        ),
        (
            json!({"quiet_hours": {"from": "11:00", "to": "15:00"}}),
            json!({}),
            1,
        ),
        (json!({"rate": [{"people": 2, "per": "1h"}]}), json!({}), 1),
        (json!({"rate": [{"people": 2, "per": "1h"}]}), settings, 0),
    ] {
        cluster.channel("main", channel).await;
        let engine = cluster.engine();
        let spec = Cluster::spec(keys);
        let found = engine.delay_suggestions("ann", &spec).await.unwrap();
        assert_eq!(found.len(), expected, "{found:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_variant_that_skips_people_is_comparable_only_in_a_campaign() {
    let cluster = cluster_of(0, 300).await;
    (0..150).for_each(|number| cluster.people().set_text(number, "name", "Li"));
    let variants = json!([{"name": "a"}, {"name": "b", "content": {"text": "{{ name }}"}}]);
    let keys = json!({"holdout": 30, "variants": variants, "goal": goal()});
    let id = cluster.deliver(keys).await;
    cluster.finished(&id).await;
    let mut step = send("a");
    step["send"]["variants"] = variants;
    let keys = json!({"holdout": 30, "goal": goal(), "steps": [step]});
    start(&cluster, keys).await;
    // Everyone with a name buys, whatever they are sent.
    (0..150).for_each(|number| buy(&cluster, oneid(number), 10.0));
    cluster.skip(DAY).await;

    let report = send_report(&cluster, &id).await;
    assert_eq!(report.comparisons[0].verdict, Verdict::UnequalSkips);
    assert_eq!(report.comparisons[0].arms[1].revenue_difference, None);
    assert_eq!(report.variants[1].uplift.unwrap().difference, 0.0);

    let report = campaign_report(&cluster).await;
    let test = &report.comparisons[0];
    assert_eq!(test.verdict, Verdict::NoDifference);
    let people = test.arms.iter().map(|arm| arm.row.people.count);
    assert_eq!(people.sum::<u64>(), report.total.people.count);
    assert!(test.arms[1].row.sent.count < test.arms[1].row.people.count);
    let whole = report.holdout.unwrap().conversion_rate;
    assert_eq!(test.arms[1].row.uplift.unwrap().holdout_rate, whole);
}

#[tokio::test(start_paused = true)]
async fn a_split_is_compared_with_the_hold_out_that_reaches_it_unless_a_message_precedes_it() {
    for (first, is_fair) in [(json!({"condition": "vip"}), true), (send("hi"), false)] {
        let cluster = cluster_of(0, 200).await;
        let vip = || tagma_core::Value::Bool(true);
        (0..100).for_each(|number| cluster.people().set(number, "vip", vip()));
        let steps = [vec![first], split()].concat();
        let keys = json!({"holdout": 30, "goal": goal(), "steps": steps});
        start(&cluster, keys).await;
        (0..100).for_each(|number| buy(&cluster, oneid(number), 10.0));
        let test = &campaign_report(&cluster).await.comparisons[0];
        assert_eq!(test.step.as_ref().unwrap().id, "test");
        assert_eq!(test.holdout_not_comparable, !is_fair);
        for arm in &test.arms {
            let reached = recipients(&cluster, &arm.row.name).len() as u64;
            assert_eq!(arm.row.people.count, reached);
            let uplift = arm.row.uplift.map(|uplift| uplift.difference);
            assert_eq!(uplift, is_fair.then_some(0.0));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn changed_weights_begin_a_new_test() {
    let cluster = cluster_of(0, 200).await;
    let keys = |steps: &[Json]| json!({"start": {"enters": "s"}, "steps": steps});
    let mut steps = split();
    start(&cluster, keys(&steps)).await;
    cluster.people().entered.extend((0..120).map(oneid));
    sleep(SETTLE).await;
    steps[0]["split"][0]["weight"] = json!(100);
    let (json, revision) = (document(&keys(&steps)), info(&cluster).revision);
    let engine = cluster.engine();
    engine.save_campaign("ann", &json, revision).await.unwrap();
    cluster.people().entered.extend((120..200).map(oneid));
    sleep(SETTLE).await;
    let tests = campaign_report(&cluster).await.comparisons;
    let found = tests.iter().map(|test| {
        let people: u64 = test.arms.iter().map(|arm| arm.row.people.count).sum();
        (test.step.as_ref().unwrap().generation, people, test.verdict)
    });
    let expected = [(1, 120, Verdict::NoMetric), (2, 80, Verdict::NoMetric)];
    assert_eq!(Vec::from_iter(found), expected);
}

const PEOPLE: u32 = 800;
const MEAN_AMOUNT: f64 = 100.0;
/// How much each text adds to the rate at which people buy.
const EFFECTS: [(&str, f64); 2] = [("b", 0.05), ("a", 0.15)];

/// Merges many people, and lets everyone buy at random, for log-normal amounts. Returns the
/// expected incremental revenue.
fn merge_and_buy(cluster: &Cluster, random: &mut StdRng) -> f64 {
    for _ in 0..PEOPLE / 10 {
        let [one, other] = [(); 2].map(|()| random.random_range(0..PEOPLE));
        cluster.people().merge(one, other);
    }
    // By person: the number of their OneIDs, and the effect of each message.
    let mut people: BTreeMap<OneId, (u32, Vec<f64>)> = BTreeMap::new();
    let survivor = |number: u32| cluster.people().survivor(oneid(number)).unwrap();
    (0..PEOPLE).for_each(|number| people.entry(survivor(number)).or_default().0 += 1);
    for (text, effect) in EFFECTS {
        for number in recipients(cluster, text) {
            people.entry(survivor(number)).or_default().1.push(effect);
        }
    }
    let mut expected = 0.0;
    for (person, (oneids, effects)) in people {
        let effect = effects.iter().sum::<f64>() / effects.len().max(1) as f64;
        expected += effect * MEAN_AMOUNT;
        // Merged people buy far more, which biases a comparison that ignores the merges.
        if random.random_bool(effect + if oneids > 1 { 0.4 } else { 0.1 }) {
            let radius = (-2.0 * (1.0 - random.random::<f64>()).ln()).sqrt();
            let normal = radius * (std::f64::consts::TAU * random.random::<f64>()).cos();
            buy(cluster, person, MEAN_AMOUNT * (normal - 0.5).exp());
        }
    }
    expected
}

/// Checks the intervals of the revenue, and of both differences between the arms.
async fn check_coverage(is_campaign: bool) {
    let (mut covered, mut bias) = ([0; 3], 0.0);
    for seed in 0..100 {
        let cluster = cluster_of(seed, PEOPLE).await;
        // The time of the start selects the groups.
        cluster.skip(Duration::from_secs(seed)).await;
        let mut keys = json!({"holdout": 30, "goal": goal()});
        let mut id = None;
        if is_campaign {
            keys["steps"] = split().into();
            start(&cluster, keys).await;
            assert!(!rows(&cluster, "held_out", "").is_empty());
        } else {
            keys["variants"] = variants();
            cluster
                .finished(id.insert(cluster.deliver(keys).await))
                .await;
        }
        let revenue = merge_and_buy(&cluster, &mut StdRng::seed_from_u64(seed));
        let report = match id {
            Some(id) => send_report(&cluster, &id).await,
            None => campaign_report(&cluster).await,
        };
        assert!(report.merged_people > 50);
        let (arm, effect) = (&report.comparisons[0].arms[1], EFFECTS[1].1 - EFFECTS[0].1);
        let checks = [
            (report.total.incremental_revenue, revenue),
            (arm.conversion_difference, effect),
            (arm.revenue_difference, effect * MEAN_AMOUNT),
        ];
        for (count, (found, known)) in covered.iter_mut().zip(checks) {
            let Estimate { low, high, .. } = found.unwrap();
            *count += u32::from((low..=high).contains(&known));
        }
        bias += (checks[0].0.unwrap().value / revenue - 1.0) / 100.0;
    }
    assert!(covered.iter().all(|n| (90..=99).contains(n)), "{covered:?}");
    // One estimate has a relative standard error of about 0.7, so their mean has 0.07.
    assert!(bias.abs() < 0.2, "the revenue is off by {bias}");
}

#[tokio::test(start_paused = true)]
async fn the_intervals_of_a_send_cover_known_effects_in_90_to_99_of_100_runs() {
    check_coverage(false).await;
}

#[tokio::test(start_paused = true)]
async fn the_intervals_of_a_split_cover_known_effects_in_90_to_99_of_100_runs() {
    check_coverage(true).await;
}

async fn program_report(cluster: &Cluster, by_own_goals: bool) -> ProgramReport {
    let engine = cluster.engine();
    let all = engine.marketing_deliveries(0).unwrap();
    let goal = serde_json::from_value(goal()).unwrap();
    engine
        .program_report("ann", &all, &goal, 0, by_own_goals)
        .await
        .unwrap()
}

#[tokio::test(start_paused = true)]
async fn totals_credit_an_order_once_to_the_last_message_before_it() {
    let cluster = cluster_of(0, 4).await;
    let mut ids = Vec::new();
    for (person, amount) in [(0, 10.0), (1, 200.0)] {
        let id = cluster.deliver(json!({"goal": goal()})).await;
        cluster.finished(&id).await;
        sleep(SETTLE).await;
        buy(&cluster, oneid(person), amount);
        sleep(SETTLE).await;
        ids.push(id);
    }
    let first = send_report(&cluster, &ids[0]).await;
    assert_eq!((first.days[0].converted, first.days[0].revenue), (2, 210.0));
    let ProgramReport { sources, total, .. } = program_report(&cluster, false).await;
    assert_eq!(program_report(&cluster, true).await.sources, sources);
    assert_eq!(
        (total.reached, total.converted, total.revenue),
        (4, 2, 210.0)
    );
    let credited = Vec::from_iter(sources.iter().map(|one| (&one.delivery, one.revenue)));
    assert_eq!(credited, [(&ids[1], 200.0), (&ids[0], 10.0)]);

    cluster.skip(2 * DAY).await;
    buy(&cluster, oneid(2), 5.0);
    let options = ReportOptions {
        goal: serde_json::from_value(json!({"table": "orders", "within": "7d"})).unwrap(),
        with_branches: false,
    };
    let longer = cluster
        .engine()
        .delivery_report_with("ann", &ids[0], &options)
        .await
        .unwrap();
    assert_eq!(longer.total.converted.count, 3);
    assert_eq!(longer.total.converted.expr, "");
    assert_eq!(send_report(&cluster, &ids[0]).await.total, first.total);
}

#[tokio::test(start_paused = true)]
async fn the_control_group_gets_no_marketing_and_shows_its_effect() {
    let cluster = cluster_of(0, 400).await;
    for number in 0..400 {
        let days = if number < 200 { 10 } else { 200 };
        let time = cluster.now() - days * tagma_core::time::MICROS_PER_DAY;
        cluster
            .people()
            .goal_events
            .push((oneid(number), time, 1.0));
    }
    assert!(cluster.engine().set_control_group(51.0).await.is_err());
    for (text, service) in [("a", false), ("b", false), ("c", true)] {
        cluster.engine().set_control_group(25.0).await.unwrap();
        let id = cluster
            .deliver(json!({"content": {"text": text}, "service": service}))
            .await;
        cluster.finished(&id).await;
        cluster.restart();
    }
    let [a, b, c] = ["a", "b", "c"].map(|text| recipients(&cluster, text));
    assert!(a == b && (250..350).contains(&a.len()) && c.len() == 400);
    // Active customers buy anyway, and dormant ones only after a message.
    for number in (0..400).filter(|number| *number < 200 || a.contains(number)) {
        buy(&cluster, oneid(number), 10.0);
    }
    let (_, measures) = program_report(&cluster, false).await.control.unwrap();
    assert_eq!(
        [measures[0].values, measures[1].values],
        [[1.0, 1.0], [1.0, 0.0]]
    );
    assert_eq!(measures[2].people, [a.len() as u64, 400 - a.len() as u64]);
    let is_clear = Vec::from_iter(measures.iter().map(|one| one.difference.unwrap().low > 0.0));
    assert_eq!(is_clear, [false, true, true]);
}

#[tokio::test(start_paused = true)]
async fn a_waiting_marketing_send_skips_those_who_have_bought() {
    for (mut keys, expected) in [
        (json!({}), &[0, 1, 2][..]),
        (json!({"skip_converted": false}), &[0, 1, 2, 3]),
        (json!({"service": true}), &[0, 1, 2, 3]),
        (json!({"service": true, "skip_converted": true}), &[0, 1, 2]),
    ] {
        let cluster = cluster_of(0, 4).await;
        cluster
            .channel("main", json!({"rate": [{"people": 2, "per": "1h"}]}))
            .await;
        keys["content"] = json!({"text": "a"});
        keys["goal"] = goal();
        let id = cluster.deliver(keys).await;
        sleep(SETTLE).await;
        buy(&cluster, oneid(3), 10.0);
        cluster.skip(DAY).await;
        cluster.finished(&id).await;
        assert_eq!(recipients(&cluster, "a"), expected);
    }
}
