//! Sends under faults: nobody gets a message twice, and outcomes add up.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use serde_json::json;
use tagma_delivery::{Action, Consent, DeliveryState, Engine, LedgerEntry, Outcome};

use crate::{
    checks::check_send,
    host::{Cluster, Faults, address, oneid, set_consent, until},
};

/// People `0..count`. Every 11th has opted out, 1 and 2 share an address, and 3 is rejected.
async fn populate(seed: u64, count: u32, batch_size: usize) -> Cluster {
    let cluster = Cluster::start(seed);
    cluster.people().add(0..count);
    cluster.people().add_contact(2, &address(1), "amy");
    cluster.service().rejected.insert(address(3));
    cluster
        .channel("main", json!({"batch_size": batch_size}))
        .await;
    let opted_out = Vec::from_iter((0..count).step_by(11).map(address));
    cluster.opt_out("main", &opted_out).await;
    cluster
}

/// Only the rules remove people, and only calls in flight at a kill are interrupted.
fn check_outcomes(cluster: &Cluster, ledger: &[LedgerEntry], count: u32) {
    assert_eq!(ledger.len(), count as usize);
    let mut interrupted_batches = BTreeSet::new();
    for (number, entry) in ledger.iter().enumerate() {
        assert_eq!(entry.reason == "opted_out", number % 11 == 0, "{entry:?}");
        match (entry.outcome, entry.reason.as_str()) {
            (Outcome::Unknown, "interrupted") => drop(interrupted_batches.insert(entry.time)),
            (Outcome::Skipped, "duplicate_address") => assert!(number == 1 || number == 2),
            (Outcome::Failed, _) => assert_eq!(number, 3),
            (Outcome::Skipped, reason) => assert_eq!(reason, "opted_out"),
            _ => {}
        }
    }
    let state = cluster.state();
    let kills = state.node.term as usize - 1;
    assert!(interrupted_batches.len() <= kills * state.service.limits.concurrent_calls);
}

#[tokio::test(start_paused = true)]
async fn a_hundred_thousand_people_get_one_message_through_twenty_kills() {
    let cluster = populate(1, 100_000, 250).await;
    cluster.state().faults.service_errors = 0.05;
    let id = cluster.deliver(json!({"holdout": 10})).await;
    for kill in 1..=20 {
        until(|| cluster.service().received.len() >= kill * 3_000).await;
        tokio::time::sleep(Duration::from_millis(kill as u64)).await;
        cluster.restart();
    }
    assert_eq!(cluster.view(&id).state, DeliveryState::Running);
    let ledger = check_send(&cluster, &id).await;
    check_outcomes(&cluster, &ledger, 100_000);
    let count = |reason| ledger.iter().filter(|entry| entry.reason == reason).count();
    assert!(count("interrupted") > 0 && count("no_response") > 0);
    let held_out = ledger
        .iter()
        .filter(|entry| entry.outcome == Outcome::HeldOut)
        .count();
    assert!((8_500..9_700).contains(&held_out), "{held_out}");
    assert!(cluster.records()[&format!("ledger/{id}")].objects.len() <= 66);
}

#[tokio::test(start_paused = true)]
async fn a_planned_change_of_leader_leaves_no_outcome_unknown() {
    let cluster = populate(1, 5_000, 25).await;
    let id = cluster.deliver(json!({})).await;
    for change in 1..=10 {
        until(|| cluster.service().received.len() >= change * 300).await;
        let _drained = cluster.engine().drain().await;
        let sent = cluster.service().received.len();
        tokio::time::sleep(Duration::from_millis(change as u64)).await;
        assert_eq!(cluster.service().received.len(), sent);
        cluster.restart();
    }
    assert_eq!(cluster.view(&id).state, DeliveryState::Running);
    let ledger = check_send(&cluster, &id).await;
    assert!(ledger.iter().all(|entry| entry.outcome != Outcome::Unknown));
}

#[tokio::test(start_paused = true)]
async fn a_kill_at_any_single_point_is_survived() {
    for point in 1.. {
        let cluster = populate(1, 40, 4).await;
        let first_point = cluster.state().crash_points;
        cluster.state().faults.crash_at = Some(first_point + point);
        let id = cluster.deliver(json!({"holdout": 10})).await;
        let ledger = check_send(&cluster, &id).await;
        check_outcomes(&cluster, &ledger, 40);
        if cluster.state().node.term == 1 {
            assert!(point > 50, "{point}");
            break;
        }
    }
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bugs_that_repeat_a_message_are_found() {
    for bug in ["bug.resends_messages_in_flight", "bug.sends_before_commit"] {
        tagma_core::known_bug::is_found(bug, a_kill_at_any_single_point_is_survived);
    }
}

#[tokio::test(start_paused = true)]
async fn random_kills_errors_and_late_commits_are_survived() {
    for seed in 0..100 {
        println!("seed {seed}");
        // The larger audiences need enough commits for the ledger to be compacted.
        let count = if seed % 10 == 0 { 1_000 } else { 120 };
        let cluster = populate(seed, count, 3).await;
        if seed % 3 == 0 {
            cluster.service().limits.repeat_window = Some(Duration::from_secs(60));
        }
        let crashes = if count > 120 { 0.002 } else { 0.01 };
        let host_errors = if count > 120 { 0.003 } else { 0.02 };
        cluster.state().faults = Faults {
            crashes,
            host_errors,
            service_errors: 0.1,
            crash_at: None,
        };
        let id = cluster.deliver(json!({"holdout": 10})).await;
        cluster.finished(&id).await;
        let retry =
            async |engine: Arc<Engine>| engine.control_delivery(&id, Action::RetryFailed).await;
        cluster.retry(retry).await;
        cluster.finished(&id).await;
        // Commits that timed out may still be applied.
        cluster.state().faults = Faults::default();
        tokio::time::sleep(Duration::from_secs(70)).await;
        cluster.restart();
        let ledger = check_send(&cluster, &id).await;
        check_outcomes(&cluster, &ledger, count);
    }
}

#[tokio::test(start_paused = true)]
async fn caps_hold_for_concurrent_deliveries_under_faults() {
    for seed in 0..40 {
        println!("seed {seed}");
        let cluster = Cluster::start(seed);
        cluster.people().add(0..60);
        let caps = json!([{"messages": 2, "per": "7d"}]);
        cluster
            .channel("main", json!({"batch_size": 4, "caps": caps}))
            .await;
        cluster.state().faults = Faults {
            crashes: 0.005,
            host_errors: 0.01,
            ..Faults::default()
        };
        let mut ids = Vec::new();
        for _ in 0..4 {
            ids.push(cluster.deliver(json!({})).await);
        }
        let mut possible = [0; 60];
        for id in &ids {
            cluster.finished(id).await;
            let ledger = cluster
                .retry(async |engine| engine.ledger(id, 0, 60).await)
                .await;
            for (count, entry) in possible.iter_mut().zip(ledger) {
                *count += u32::from(entry.outcome.may_arrive());
            }
        }
        let service = cluster.service();
        for (number, possible) in (0..).zip(possible) {
            let own = service
                .received
                .iter()
                .filter(|(_, one)| one.oneid == oneid(number));
            assert!(
                own.count() as u32 <= possible && (1..=2).contains(&possible),
                "{number}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn acknowledged_consent_survives_kills_and_compaction() {
    let cluster = Cluster::start(7);
    cluster.channel("main", json!({})).await;
    let many = Vec::from_iter((100..100_100).map(address));
    cluster.opt_in("main", &many).await;
    cluster.state().faults = Faults {
        crashes: 0.001,
        host_errors: 0.01,
        ..Faults::default()
    };
    let choice = |step: u32| {
        if step.is_multiple_of(3) {
            Consent::OptedIn
        } else {
            Consent::OptedOut
        }
    };
    for step in 0..150 {
        let addresses = [address(step % 50)];
        let set = async |engine: Arc<Engine>| {
            set_consent(&engine, "main", choice(step), &addresses, &[]).await
        };
        cluster.retry(set).await;
    }
    cluster.state().faults = Faults::default();
    cluster.restart();
    let engine = cluster.engine();
    let expected = (100..150).map(|step| (step % 50, choice(step)));
    for (number, consent) in expected.chain([(100, Consent::OptedIn), (100_099, Consent::OptedIn)])
    {
        assert_eq!(
            engine
                .address_consent("main", &address(number))
                .await
                .map(|one| one.status),
            Ok(Some(consent))
        );
    }
    assert!(cluster.records()["consent-statements/all"].objects.len() <= 34);
}
