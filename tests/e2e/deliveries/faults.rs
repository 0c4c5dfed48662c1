//! The suite `delivery-faults`: sends and syncs while leaders are killed and calls time out.
//!
//! The double's own record is the oracle. `TAGMA_SEED` repeats the random choices of a run.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::time::Duration;

use anyhow::{Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::Value;
use tagma_fake_channels::FaultRates;
use tagma_tests::findings::test_seed;
use tagma_tests::harness::{Cluster, wait_until, wait_within};

use super::shop::{Shop, TIERS, items, people, phone, text};

const PEOPLE: usize = 100_000;
const KILLS: u64 = 20;
const BATCH: u64 = 100;
const CONCURRENCY: u64 = 4;

/// Makes a share of the double's calls time out, half of them after taking effect.
fn inject_timeouts(shop: &Shop, seed: u64, share: f64) -> StdRng {
    let rates = FaultRates {
        timeout_before: share / 2.0,
        timeout_after: share / 2.0,
        ..FaultRates::default()
    };
    shop.hook.inject_randomly(seed, rates);
    StdRng::seed_from_u64(!seed)
}

fn kill_leader(cluster: &mut Cluster, shop: &Shop) -> Result<()> {
    let leader = wait_until("a leader is elected", || {
        let status = shop.run("cluster status", &[])?;
        Ok(status["leader"]
            .as_u64()
            .filter(|id| *id > 0)
            .ok_or(status.to_string()))
    })?;
    cluster.kill_coordinator(leader)?;
    cluster.restart_coordinator(leader)
}

#[test]
fn nobody_gets_a_message_twice_while_leaders_die() -> Result<()> {
    let seed = test_seed();
    println!("TAGMA_SEED={seed}");
    let (mut cluster, shop) = Shop::on_cluster(PEOPLE)?;
    let outcome = send_through_kills(&mut cluster, &shop, seed);
    println!("{}", outcome.map_err(|error| cluster.failure(&error))?);
    Ok(())
}

fn send_through_kills(cluster: &mut Cluster, shop: &Shop, seed: u64) -> Result<String> {
    let keys = format!("  timeout_ms: 3000\n  concurrency: {CONCURRENCY}\nbatch_size: {BATCH}");
    shop.channel("hook", "webhook", &keys)?;
    let opted_out: Vec<String> = (0..PEOPLE).step_by(20).map(phone).collect();
    let file = shop.file("stop.csv", &format!("mobile\n{}", opted_out.join("\n")))?;
    shop.run("consent load hook opted_out --column mobile", &[&file])?;
    let mut random = inject_timeouts(shop, seed, 0.03);
    shop.hook.set_delay(Duration::from_millis(200));
    let deliver = "deliver TRUE --channel hook --content text=Hi --holdout 10 --request-id one";
    let started = shop.run(deliver, &[])?;
    let id = text(&started["id"])?;
    for _ in 0..KILLS {
        // More than can be in flight, so that each kill hits a leader that is sending.
        let sent = shop.hook.state().message_count;
        shop.wait_for_messages(sent + random.random_range(500..2_000))?;
        kill_leader(cluster, shop)?;
    }
    shop.hook.set_delay(Duration::ZERO);
    let done = wait_within(Duration::from_secs(600), "the send ends", || {
        let shown = shop.run("delivery show", &[id])?;
        ensure!(shown["state"] != "paused", "{shown}");
        let state = shown["counts"].to_string();
        Ok((shown["state"] == "completed")
            .then_some(shown)
            .ok_or(state))
    })?;
    check_outcomes(shop, &done, &opted_out)
}

/// Compares the outcomes with the double's record, and returns a summary.
fn check_outcomes(shop: &Shop, done: &Value, opted_out: &[String]) -> Result<String> {
    let outcomes = &done["outcomes"];
    let with = |name: &str| {
        let mut phones = BTreeSet::new();
        for count in items(outcomes) {
            if count["outcome"] == name || count["reason"] == name {
                phones.extend(shop.open(count)?);
            }
        }
        anyhow::Ok(phones)
    };
    let messages = shop.take_addresses();
    let received: BTreeSet<String> = messages.iter().cloned().collect();
    assert_eq!(received.len(), messages.len(), "a person got two messages");
    let (accepted, unknown) = (with("accepted")?, with("unknown")?);
    let (held_out, skipped) = (with("held_out")?, with("skipped")?);
    let groups = [&accepted, &unknown, &held_out, &skipped];
    let everyone: BTreeSet<&String> = groups.into_iter().flatten().collect();
    let sum: usize = groups.iter().map(|group| group.len()).sum();
    assert_eq!((everyone.len(), sum), (PEOPLE, PEOPLE), "{done}");
    assert!(skipped.iter().eq(opted_out), "{done}");
    assert!((9_000..10_000).contains(&held_out.len()), "{done}");
    assert!(received.is_disjoint(&skipped) && received.is_disjoint(&held_out));
    assert!(accepted.is_subset(&received), "an accepted message is lost");

    let calls = shop.hook.calls();
    let timeouts = calls.iter().filter(|call| call.fault.is_some()).count() as u64;
    let lost = std::mem::take(&mut shop.hook.state().lost);
    assert!(lost.iter().all(|one| unknown.contains(&one.address)));
    let (timed_out, interrupted) = (
        people(outcomes, "no_response"),
        people(outcomes, "interrupted"),
    );
    assert_eq!(timed_out + interrupted, unknown.len() as u64, "{done}");
    assert!((1..=timeouts * BATCH).contains(&timed_out), "{done}");
    assert!(
        (1..=KILLS * CONCURRENCY * BATCH).contains(&interrupted),
        "{done}"
    );
    let counts = &done["counts"];
    Ok(format!(
        "{counts}; unknown: {timed_out} by {timeouts} timeouts, {interrupted} by {KILLS} kills"
    ))
}

#[test]
fn a_synced_set_equals_its_segment_after_changes_merges_and_kills() -> Result<()> {
    let seed = test_seed();
    println!("TAGMA_SEED={seed}");
    let (mut cluster, shop) = Shop::on_cluster(5_000)?;
    let outcome = sync_through_kills(&mut cluster, &shop, seed);
    outcome.map_err(|error| cluster.failure(&error))
}

fn sync_through_kills(cluster: &mut Cluster, shop: &Shop, seed: u64) -> Result<()> {
    shop.channel("sets", "webhook_sync", "  timeout_ms: 2000\nbatch_size: 20")?;
    let gold = "tier = 'gold'";
    let deliver = "deliver --wait --request-id one --channel sets --set vip --every 1s --tags n";
    let sync = shop.run(deliver, &[gold])?;
    let mut random = inject_timeouts(shop, seed, 0.05);
    shop.hook.set_delay(Duration::from_millis(200));
    for round in 0..10 {
        let mut rows = "member_no,phone,tier,n\n".to_owned();
        for change in 0..300 {
            // Few customers change, so that one round often reverts what the last left half done.
            let n = random.random_range(0..600);
            let number = random
                .random_bool(0.1)
                .then(|| phone(10_000 + round * 300 + change));
            let tier = TIERS[random.random_range(0..2)];
            writeln!(
                rows,
                "M{n},{},{tier},{}",
                number.unwrap_or_default(),
                random.random_range(0..3)
            )?;
        }
        shop.load("customers", &rows)?;
        for merge in 0..3 {
            let pair = [random.random_range(0..600), 1_000 + round * 3 + merge];
            let [a, b] = pair.map(|n| format!("member_no:M{n}"));
            shop.run("identity merge", &[&a, &b])?;
        }
        shop.run("tag run", &[])?;
        let changes = shop.hook.state().set_changes;
        wait_until("the sync is under way", || {
            let is_changing = shop.hook.state().set_changes > changes;
            Ok(is_changing.then_some(()).ok_or("no call".to_owned()))
        })?;
        kill_leader(cluster, shop)?;
    }
    shop.hook.inject_randomly(0, FaultRates::default());
    let id = text(&sync["id"])?;
    // The first of these runs may have begun before the last change.
    shop.run("delivery sync --wait", &[id])?;
    shop.run("delivery sync --wait", &[id])?;
    let (expected, calls) = (shop.phones(gold)?, shop.hook.calls().len());
    let set = shop.hook.state().sets["vip"].clone();
    let wrong: Vec<&String> = set.symmetric_difference(&expected).collect();
    assert!(
        wrong.is_empty(),
        "in only the set or the segment: {wrong:?}"
    );
    let out = shop.file("values.csv", "")?;
    shop.run(
        "members --overwrite --with mobile --with n --out",
        &[&out, gold],
    )?;
    let exported = std::fs::read_to_string(out)?;
    let rows = exported
        .lines()
        .skip(1)
        .filter_map(|row| row.split_once(','));
    let own = BTreeSet::from_iter(rows.map(|(_, values)| values.to_owned()));
    let tags = shop.hook.state().tags.clone().into_iter();
    let received = BTreeSet::from_iter(tags.map(|(phone, tags)| format!("{phone},{}", tags["n"])));
    let wrong = Vec::from_iter(own.symmetric_difference(&received));
    assert!(wrong.is_empty(), "different values: {wrong:?}");
    shop.run("delivery sync --wait", &[id])?;
    assert_eq!(shop.hook.calls().len(), calls, "calls without a change");
    Ok(())
}
