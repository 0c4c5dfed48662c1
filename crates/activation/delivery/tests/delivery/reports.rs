//! Reports: conversions within each person's window, groups, and the interval of the uplift.

use std::time::Duration;

use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::json;
use tagma_delivery::{
    Outcome,
    report::{Report, ReportRow, Uplift},
};
use tokio::time::sleep;

use crate::{
    campaigns::{DAY, cluster_of, rows, send, start},
    host::{Cluster, address, oneid},
};

/// People, sent, converted and revenue.
fn numbers(row: &ReportRow) -> (u64, u64, u64, f64) {
    (
        row.people.count,
        row.sent.count,
        row.converted.count,
        row.revenue,
    )
}

fn respond(cluster: &Cluster, number: u32, value: f64) {
    let event = (oneid(number), cluster.now(), value);
    cluster.people().goal_events.push(event);
}

async fn campaign_report(cluster: &Cluster, viewer: &str) -> Report {
    let report = cluster
        .engine()
        .campaign_report(viewer, "c")
        .await
        .expect("a report");
    sleep(Duration::from_secs(5)).await;
    report
}

#[test]
fn the_interval_is_newcombes() {
    // Wilson intervals of 56/70 and 48/80, combined; and of two groups without conversions.
    for (treated, held_out, low, high) in [
        ((56, 70), (48, 80), 0.0524, 0.3339),
        ((0, 10), (0, 20), -0.1611, 0.2775),
    ] {
        let uplift = Uplift::between(treated, held_out).unwrap();
        assert!(
            (uplift.low - low).abs() < 1e-4 && (uplift.high - high).abs() < 1e-4,
            "{uplift:?}"
        );
    }
    assert_eq!(Uplift::between((1, 2), (0, 0)), None);
}

#[tokio::test(start_paused = true)]
async fn the_interval_covers_a_known_uplift_in_90_to_99_of_100_runs() {
    let (base, uplift, mut covered) = (0.10, 0.05, 0);
    for seed in 0..100 {
        let cluster = cluster_of(seed, 1_000).await;
        let spec = Cluster::spec(json!({"holdout": 20, "goal": {"table": "orders"}}));
        let engine = cluster.engine();
        let id = engine
            .create_delivery("ann", spec, &seed.to_string())
            .await
            .unwrap()
            .id;
        cluster.finished(&id).await;
        let mut rates = [base; 1_000];
        for (_, message) in &cluster.service().received {
            rates[message.oneid.ordinal() as usize] += uplift;
        }
        let mut random = StdRng::seed_from_u64(seed);
        for (number, _) in (0..)
            .zip(rates)
            .filter(|&(_, rate)| random.random_bool(rate))
        {
            respond(&cluster, number, 1.0);
        }
        let found = engine
            .delivery_report("ann", &id)
            .await
            .unwrap()
            .total
            .uplift
            .unwrap();
        covered += u32::from((found.low..=found.high).contains(&uplift));
    }
    assert!(
        (90..=99).contains(&covered),
        "covered in {covered} of 100 runs"
    );
}

#[tokio::test(start_paused = true)]
async fn a_delivery_is_reported_by_variant_and_layer() {
    let cluster = cluster_of(0, 6).await;
    for number in 0..6 {
        cluster
            .people()
            .set_text(number, "stage", if number < 4 { "it's new" } else { "old" });
    }
    cluster.people().add_contact(3, "not an address", "amy");
    cluster.service().rejected.insert(address(2));
    respond(&cluster, 1, 1_000.0);
    sleep(Duration::from_secs(1)).await;
    let variants = json!([{"name": "a", "layer": "it's new"}, {"name": "b"}]);
    let goal = json!({"table": "orders", "value": "amount", "within": "2d"});
    let id = cluster
        .deliver(json!({"layer": "stage", "variants": variants, "goal": goal}))
        .await;
    cluster.finished(&id).await;
    for (number, value) in [(0, 10.0), (0, 5.0), (3, 1_000.0), (4, 7.0)] {
        respond(&cluster, number, value);
    }
    let engine = cluster.engine();
    assert!(!engine.delivery_report("ann", &id).await.unwrap().is_final);
    cluster.skip(2 * DAY).await;
    respond(&cluster, 5, 1_000.0);

    let report = engine.delivery_report("ann", &id).await.unwrap();
    assert!(report.is_final && report.simulated && report.holdout.is_none());
    assert_eq!(
        (numbers(&report.total), report.total.conversion_rate),
        ((5, 4, 2, 22.0), 0.4)
    );
    for rows in [&report.layers, &report.variants] {
        assert_eq!(
            Vec::from_iter(rows.iter().map(numbers)),
            [(3, 2, 1, 15.0), (2, 2, 1, 7.0)]
        );
    }
    let outcomes = Vec::from_iter(report.outcomes.iter().map(|one| (one.outcome, one.people)));
    assert_eq!(
        outcomes,
        [
            (Outcome::Accepted, 4),
            (Outcome::Failed, 1),
            (Outcome::Skipped, 1)
        ]
    );
    assert!(report.layers[0].people.expr.contains("layer = 'it''s new'"));

    cluster
        .people()
        .scopes
        .insert("bo".to_owned(), "stage = 'old'".to_owned());
    assert_eq!(
        numbers(&engine.delivery_report("bo", &id).await.unwrap().total),
        (2, 2, 1, 7.0)
    );
    cluster.people().merge(4, 0);
    assert_eq!(
        numbers(&engine.delivery_report("ann", &id).await.unwrap().total),
        (4, 3, 1, 22.0)
    );
}

#[tokio::test(start_paused = true)]
async fn a_campaign_has_a_bounded_number_of_layers() {
    let cluster = cluster_of(0, 1_010).await;
    (0..1_010).for_each(|number| cluster.people().set_text(number, "id", &number.to_string()));
    start(&cluster, json!({"layer": "id", "steps": [{"wait": "1d"}]})).await;
    let layers = campaign_report(&cluster, "ann").await.layers;
    assert_eq!(layers.len(), 1_001);
    assert_eq!(
        (&*layers[1_000].name, layers[1_000].people.count),
        ("other", 10)
    );
}

#[tokio::test(start_paused = true)]
async fn a_campaign_is_measured_from_entry_and_its_conversions_become_rows() {
    let cluster = cluster_of(0, 100).await;
    (0..100).for_each(|number| cluster.people().set_text(number, "stage", "dormant"));
    let mut step = send("a");
    step["send"]["variants"] = json!([{"name": "x"}, {"name": "y"}]);
    let goal = json!({"table": "orders", "value": "amount"});
    start(
        &cluster,
        json!({"holdout": 30, "layer": "stage", "goal": goal, "steps": [step]}),
    )
    .await;
    let (entered, held_out) = (
        rows(&cluster, "entered", ""),
        rows(&cluster, "held_out", ""),
    );
    let mut converted = vec![entered[0], entered[1], held_out[0]];
    converted
        .iter()
        .for_each(|&number| respond(&cluster, number, 2.0));
    converted.sort();

    let report = campaign_report(&cluster, "ann").await;
    let (treated, control) = (entered.len() as u64, held_out.len() as u64);
    assert_eq!(numbers(&report.total), (treated, treated, 2, 4.0));
    assert_eq!(
        numbers(report.holdout.as_ref().unwrap()),
        (control, 0, 1, 2.0)
    );
    assert_eq!(
        report.layers[0].uplift,
        Uplift::between((2, treated), (1, control))
    );
    assert_eq!(
        Vec::from_iter(report.variants.iter().map(|row| &*row.name)),
        ["1/x", "1/y"]
    );
    assert_eq!(
        report
            .variants
            .iter()
            .map(|row| row.sent.count)
            .sum::<u64>(),
        treated
    );

    // Neither a repeat nor a reader who sees no one changes the rows.
    cluster.restart();
    cluster
        .people()
        .scopes
        .insert("bo".to_owned(), "false".to_owned());
    assert_eq!(campaign_report(&cluster, "bo").await.total.people.count, 0);
    assert_eq!(campaign_report(&cluster, "ann").await, report);
    assert_eq!(rows(&cluster, "converted", ""), converted);
    cluster.people().goal_events.remove(0);
    assert_eq!(
        campaign_report(&cluster, "ann").await.total.converted.count,
        1
    );
    assert_eq!(rows(&cluster, "conversion_revoked", ""), [entered[0]]);
}
