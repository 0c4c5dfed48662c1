//! The hold-out group with shared addresses and merges.

use std::{collections::BTreeSet, time::Duration};

use rand::{RngExt, SeedableRng, rngs::StdRng, seq::SliceRandom};
use serde_json::{Value as Json, json};
use tagma_core::OneId;
use tagma_delivery::{Outcome, report::Report};
use tokio::time::sleep;

use crate::{
    campaigns::{DAY, SETTLE, cluster_of, info, recipients, rows, send, start},
    host::{Cluster, address, oneid},
};

fn contacted(cluster: &Cluster) -> BTreeSet<String> {
    let service = cluster.service();
    let addresses = service.received.iter().map(|(_, one)| one.address.clone());
    addresses.collect()
}

/// The current people behind the campaign's rows of an event.
fn people_with(cluster: &Cluster, event: &str) -> BTreeSet<OneId> {
    let numbers = rows(cluster, event, "").into_iter();
    let people = cluster.people();
    numbers.filter_map(|n| people.survivor(oneid(n))).collect()
}

fn is_reached(cluster: &Cluster, contacted: &BTreeSet<String>, person: OneId) -> bool {
    let rows = cluster.people().rows(person);
    rows.iter().any(|row| contacted.contains(&row.0))
}

fn convert(cluster: &Cluster, person: OneId) {
    let row = (person, cluster.now(), 1.0);
    cluster.people().goal_events.push(row);
}

fn two_variants(text: &str) -> Json {
    let mut step = send(text);
    step["send"]["variants"] = json!([{"name": "x"}, {"name": "y"}]);
    step
}

async fn report(cluster: &Cluster) -> Report {
    cluster.engine().campaign_report("ann", "c").await.unwrap()
}

const PEOPLE: u32 = 600;
const UPLIFT: f64 = 0.2;

/// People enter in three batches. A quarter share an address, and many are merged while they are
/// in the campaign. Returns the people who are a result of a merge.
async fn run_with_shared_addresses_and_merges(
    cluster: &Cluster,
    random: &mut StdRng,
) -> BTreeSet<OneId> {
    for number in 0..PEOPLE {
        let shares = random.random_bool(0.25);
        let owner = if shares {
            random.random_range(0..PEOPLE)
        } else {
            number
        };
        cluster.people().add_contact(number, &address(owner), "amy");
    }
    cluster.channel("other", json!({})).await;
    let second = json!({"send": {"channel": "other", "content": {"text": "b"}}});
    let steps = json!([two_variants("a"), {"wait": "3s"}, second]);
    let goal = json!({"table": "orders"});
    let keys = json!({"start": {"enters": "s"}, "holdout": 40, "goal": goal, "steps": steps});
    start(cluster, keys).await;
    let mut numbers = Vec::from_iter(0..PEOPLE);
    numbers.shuffle(random);
    let mut merged = Vec::new();
    for (batch, end) in numbers.chunks(200).zip([200, 400, 600]) {
        let batch = batch.iter().copied().map(oneid);
        cluster.people().entered.extend(batch);
        sleep(Duration::from_secs(2)).await;
        for _ in 0..40 {
            let [one, other] = [(); 2].map(|()| numbers[random.random_range(0..end)]);
            cluster.people().merge(one, other);
            merged.extend((one != other).then_some(oneid(one)));
        }
    }
    sleep(SETTLE).await;
    let people = cluster.people();
    merged
        .iter()
        .filter_map(|&one| people.survivor(one))
        .collect()
}

/// Runs seeded campaigns, and checks that the hold-out is not contacted and that everyone counts
/// once. Returns how many intervals cover the uplift, and the mean of the estimates.
async fn check_runs(runs: u32) -> (u32, f64) {
    let (mut covered, mut sum, mut unreached) = (0, 0.0, 0);
    for seed in 0..u64::from(runs) {
        let cluster = cluster_of(seed, 0).await;
        // The time of the start selects the hold-out group.
        sleep(Duration::from_secs(seed)).await;
        let mut random = StdRng::seed_from_u64(seed);
        let merged = run_with_shared_addresses_and_merges(&cluster, &mut random).await;

        let treated = people_with(&cluster, "entered");
        let drawn = people_with(&cluster, "held_out");
        let (held_out, contacted) = (&drawn - &treated, contacted(&cluster));
        for person in &treated | &held_out {
            let is_reached = is_reached(&cluster, &contacted, person);
            assert!(!(is_reached && held_out.contains(&person)), "seed {seed}");
            unreached += usize::from(!is_reached && treated.contains(&person));
            // Merged people buy far more, which biases a comparison that ignores the merges.
            let base = if merged.contains(&person) { 0.5 } else { 0.1 };
            if random.random_bool(base + f64::from(u8::from(is_reached)) * UPLIFT) {
                convert(&cluster, person);
            }
        }

        let report = report(&cluster).await;
        let everyone = cluster.people().members("", "true").len() as u64;
        let groups = [&report.total, report.holdout.as_ref().unwrap()].map(|row| row.people.count);
        assert_eq!(groups, [treated.len(), held_out.len()].map(|n| n as u64));
        assert_eq!(groups[0] + groups[1], everyone, "seed {seed}");
        let in_variants: u64 = report.variants.iter().map(|row| row.sent.count).sum();
        assert_eq!(in_variants, report.total.sent.count - only_second(&cluster));
        assert_eq!(report.merged_people, merged.len() as u64, "seed {seed}");
        let in_both = (&drawn & &treated).len() as u64;
        assert!(in_both > 0 && report.removed_from_holdout == in_both);

        let found = report.total.uplift.unwrap();
        covered += u32::from((found.low..=found.high).contains(&UPLIFT));
        sum += found.difference;
    }
    // A merge can give a treated person an address that must not be contacted, but rarely does.
    assert!(unreached < 5 + 2 * runs as usize, "{unreached} people");
    (covered, sum / f64::from(runs))
}

#[tokio::test(start_paused = true)]
async fn with_shared_addresses_and_merges_the_hold_out_is_not_contacted() {
    check_runs(4).await;
}

#[tokio::test(start_paused = true)]
async fn the_interval_covers_a_known_uplift_in_90_to_99_of_100_runs() {
    let (covered, mean) = check_runs(100).await;
    assert!((90..=99).contains(&covered), "covered in {covered} runs");
    // One estimate has a standard error of about 0.045, so their mean has 0.0045.
    assert!((mean - UPLIFT).abs() < 0.015, "the mean is {mean}");
}

/// The number of people who were sent the second message and not the first.
fn only_second(cluster: &Cluster) -> u64 {
    let [first, second] = ["a", "b"].map(|text| {
        let numbers = recipients(cluster, text).into_iter();
        let people = cluster.people();
        BTreeSet::from_iter(numbers.map(|number| people.survivor(oneid(number))))
    });
    second.difference(&first).count() as u64
}

#[tokio::test(start_paused = true)]
async fn people_who_share_an_address_on_any_channel_are_in_one_group() {
    let cluster = cluster_of(0, 200).await;
    // The second address of one person is the first of another, in capitals.
    for number in 0..100 {
        let other = address(number + 100).to_uppercase();
        cluster.people().set_text(number, "second", &other);
    }
    cluster.channel("other", json!({"address": "second"})).await;
    let later = json!({"send": {"channel": "other", "content": {"text": "b"}}});
    let steps = json!([send("a"), {"wait": "1d"}, later]);
    let keys = json!({"start": {"enters": "s"}, "holdout": 50, "steps": steps});
    start(&cluster, keys).await;
    for batch in [0..50, 100..200, 50..100] {
        cluster.people().entered.extend(batch.map(oneid));
        sleep(SETTLE).await;
        cluster.restart();
    }
    cluster.skip(DAY).await;
    let mut entered = rows(&cluster, "entered", "");
    assert_eq!(recipients(&cluster, "a"), entered);
    let partners = entered.split_off(entered.len() / 2);
    assert!((30..70).contains(&entered.len()));
    assert!(entered.iter().map(|number| number + 100).eq(partners));
    assert_eq!(recipients(&cluster, "b"), entered);
}

#[tokio::test(start_paused = true)]
async fn a_campaign_of_an_earlier_version_protects_its_hold_out_from_now_on() {
    // That version drew each person alone, as this one does while the addresses differ.
    let cluster = cluster_of(0, 20).await;
    let keys = json!({"start": {"schedule": "0 13 * * *"}, "reentry": "1d", "holdout": 50});
    start(&cluster, keys).await;
    cluster.skip(DAY).await;
    let (treated, held_out) = (
        rows(&cluster, "entered", ""),
        rows(&cluster, "held_out", ""),
    );
    let shared = address(treated[0]);
    cluster.people().add_contact(held_out[0], &shared, "amy");
    cluster.service().received.clear();
    cluster.restart();
    cluster.skip(DAY).await;
    // Everyone has entered again, in the same group.
    assert_eq!(info(&cluster).entered, 40);
    assert_eq!(rows(&cluster, "held_out", "").len(), 2 * held_out.len());
    assert_eq!(recipients(&cluster, "a"), treated[1..]);
}

#[tokio::test(start_paused = true)]
async fn an_address_that_becomes_shared_after_entry_is_not_contacted() {
    let cluster = cluster_of(0, 20).await;
    cluster.channel("other", json!({"address": null})).await;
    let mut step = send("a");
    step["send"]["fallback"] = json!({"channel": "other", "content": {"text": "b"}});
    let steps = json!([{"wait": "1d"}, step]);
    start(&cluster, json!({"holdout": 50, "steps": steps})).await;
    let (treated, held_out) = (
        rows(&cluster, "entered", ""),
        rows(&cluster, "held_out", ""),
    );
    for (mover, host) in [(treated[0], held_out[0]), (held_out[1], treated[1])] {
        cluster.people().add_contact(mover, &address(host), "amy");
    }
    cluster.skip(DAY).await;
    assert_eq!(recipients(&cluster, "a"), treated[2..]);
    assert_eq!(recipients(&cluster, "b"), treated[..2]);
    let view = cluster.view(&info(&cluster).steps[1].deliveries[0]);
    let skipped = view
        .outcomes
        .iter()
        .find(|one| one.outcome == Outcome::Skipped);
    assert_eq!(
        skipped.map(|one| (&*one.reason, one.people)),
        Some(("held_out_address", 2))
    );
}

#[tokio::test(start_paused = true)]
async fn a_send_whose_people_are_merged_in_pairs_reports_the_whole_uplift() {
    let cluster = cluster_of(0, 1_000).await;
    let variants = json!([{"name": "x"}, {"name": "y"}]);
    let keys = json!({"holdout": 30, "variants": variants, "goal": {"table": "orders"}});
    let id = cluster.deliver(keys).await;
    cluster.finished(&id).await;
    let reached = BTreeSet::from_iter(recipients(&cluster, "Hi"));
    let mut pairs = [0; 3];
    for number in 0..500 {
        let pair = [number, number + 500];
        cluster.people().merge(pair[1], pair[0]);
        let messages = pair.iter().filter(|one| reached.contains(one)).count();
        pairs[messages] += 1;
        if messages > 0 {
            convert(&cluster, oneid(number));
        }
    }
    let report = cluster.engine().delivery_report("ann", &id).await.unwrap();
    assert_eq!(report.total.uplift.unwrap().difference, 1.0);
    let treated = pairs[1] + pairs[2];
    assert_eq!(report.total.people.count, treated);
    assert_eq!(report.holdout.unwrap().people.count, pairs[0]);
    assert_eq!(
        (report.merged_people, report.removed_from_holdout),
        (500, pairs[1])
    );
    let held_out = report
        .outcomes
        .iter()
        .find(|one| one.outcome == Outcome::HeldOut);
    assert_eq!(held_out.unwrap().people, pairs[0]);
    // Those who had both variants are split between them.
    let [x, y] = [0, 1].map(|index| report.variants[index].people.count);
    assert!(x + y == treated && x.abs_diff(y) < 70, "{x} and {y}");
}

#[tokio::test(start_paused = true)]
async fn a_held_out_person_who_is_merged_with_a_duplicate_leaves_the_comparison() {
    let cluster = cluster_of(0, 40).await;
    (0..40).for_each(|n| cluster.people().add_contact(n + 40, &address(n), "amy"));
    let id = cluster.deliver(json!({"holdout": 50})).await;
    cluster.finished(&id).await;
    let reached = recipients(&cluster, "Hi");
    let held_out = (0..40).find(|number| !reached.contains(number)).unwrap();
    cluster.people().merge(reached[0] + 40, held_out);
    let report = cluster.engine().delivery_report("ann", &id).await.unwrap();
    let people = report.holdout.unwrap().people;
    assert_eq!(people.count, 39 - reached.len() as u64);
    assert!(people.expr.contains("duplicate_address"), "{}", people.expr);
    assert_eq!((report.merged_people, report.removed_from_holdout), (1, 1));
}
