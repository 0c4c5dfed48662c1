//! Syncs: the outside set equals the audience, and only differences are written.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::{Value as Json, json};
use tagma_channels::ChannelError;
use tagma_core::{ErrorKind, Value};
use tagma_delivery::{Action, DeliveryState};
use tokio::time::sleep;

use crate::{
    host::{Cluster, Faults, Reply, address, until},
    sends::control,
};

/// People `0..count`, all with the tag `vip`.
pub(crate) async fn sync_cluster(seed: u64, count: u32) -> Cluster {
    let cluster = Cluster::start(seed);
    cluster.people().add(0..count);
    set_vip(&cluster, 0..count, true);
    cluster.service().limits.people_per_call = 7;
    let settings = json!({"url": "http://127.0.0.1/", "secret": "env:TAGMA_SECRET_HOOK"});
    cluster
        .channel(
            "main",
            json!({"kind": "webhook_sync", "settings": settings}),
        )
        .await;
    cluster
}

pub(crate) fn set_vip(cluster: &Cluster, people: impl IntoIterator<Item = u32>, is_vip: bool) {
    people
        .into_iter()
        .for_each(|number| cluster.people().set(number, "vip", Value::Bool(is_vip)));
}

pub(crate) fn spec(every: Option<&str>) -> Json {
    json!({"audience": "vip", "set": "vip", "content": null, "every": every})
}

pub(crate) fn outside(cluster: &Cluster) -> BTreeSet<String> {
    let set = cluster
        .service()
        .sets
        .get("vip")
        .cloned()
        .unwrap_or_default();
    set.into_iter().map(|(address, _)| address).collect()
}

pub(crate) async fn run(cluster: &Cluster, id: &str, action: Action) {
    control(cluster, id, action).await;
    until(|| cluster.view(id).state != DeliveryState::Running).await;
}

#[tokio::test(start_paused = true)]
async fn the_set_equals_the_audience_after_random_changes_merges_and_kills() {
    for seed in 0..25 {
        println!("seed {seed}");
        let (cluster, mut random) = (sync_cluster(seed, 80).await, StdRng::seed_from_u64(seed));
        let faults = Faults {
            crashes: 0.01,
            host_errors: 0.02,
            service_errors: 0.1,
            crash_at: None,
        };
        cluster.state().faults = faults;
        let id = cluster.deliver(spec(Some("1s"))).await;
        for step in 0..200 {
            let (one, other) = (random.random_range(0..80), random.random_range(0..80));
            match random.random_range(0..20) {
                0 => cluster.people().merge(one, other),
                1 => cluster.people().unmerge(one),
                2 | 3 => cluster
                    .people()
                    .add_contact(one, &address(100 + step % 30), "amy"),
                _ => set_vip(&cluster, [one], random.random_bool(0.7)),
            }
            sleep(Duration::from_millis(random.random_range(0..600))).await;
        }
        cluster.state().faults = Faults::default();
        sleep(Duration::from_secs(70)).await;
        if cluster.view(&id).state == DeliveryState::Held {
            control(&cluster, &id, Action::ConfirmRemovals).await;
            sleep(Duration::from_secs(5)).await;
        }
        let members = cluster.people().members("ann", "vip");
        let newest = |oneid| cluster.people().rows(oneid).pop().unwrap().0;
        let expected = BTreeSet::from_iter(members.into_iter().map(newest));
        assert_eq!(outside(&cluster), expected);
        assert_eq!(
            cluster.view(&id).sync.unwrap().members,
            expected.len() as u64
        );
        assert!(cluster.service().is_published);

        let calls = cluster.service().set_calls;
        cluster.restart();
        sleep(Duration::from_secs(5)).await;
        assert!(cluster.now() - cluster.view(&id).sync.unwrap().synced_at.unwrap() < 3_000_000);
        assert_eq!(
            cluster.service().set_calls,
            calls,
            "a run without a change made a call"
        );
        assert!(cluster.records()["set/main/vip"].objects.len() <= 33);
    }
}

#[tokio::test(start_paused = true)]
async fn an_unusual_share_of_removals_is_held_but_opt_outs_are_not() {
    let cluster = sync_cluster(0, 100).await;
    let id = cluster.deliver(spec(None)).await;
    assert_eq!(cluster.finished(&id).await.sync.unwrap().added, 100);
    set_vip(&cluster, 0..60, false);
    cluster.opt_out("main", &[address(99)]).await;
    let plan = cluster
        .engine()
        .plan_delivery("", &Cluster::spec(spec(None)))
        .await
        .unwrap();
    assert_eq!((plan.audience, plan.recipients), (40, 39));
    run(&cluster, &id, Action::RunSync).await;
    let view = cluster.view(&id);
    assert_eq!(
        (view.state, view.sync.unwrap().held_removals),
        (DeliveryState::Held, 60)
    );
    assert_eq!(outside(&cluster), (0..99).map(address).collect());

    // A confirmation does not cover a larger removal.
    set_vip(&cluster, 60..90, false);
    run(&cluster, &id, Action::ConfirmRemovals).await;
    assert_eq!(cluster.view(&id).sync.unwrap().held_removals, 90);
    cluster.restart();
    run(&cluster, &id, Action::ConfirmRemovals).await;
    assert_eq!(cluster.view(&id).state, DeliveryState::Completed);
    assert_eq!(outside(&cluster), (90..99).map(address).collect());
}

#[tokio::test(start_paused = true)]
async fn one_sync_owns_a_set_and_its_successor_continues() {
    let cluster = sync_cluster(0, 5).await;
    cluster.service().rejected.insert(address(4));
    let fatal = ChannelError::Fatal("the token has expired: replace it".into());
    cluster.service().script.push_back(Reply::Fail(fatal));
    let id = cluster.deliver(spec(Some("10s"))).await;
    until(|| cluster.view(&id).state == DeliveryState::Paused).await;
    control(&cluster, &id, Action::Resume).await;
    until(|| cluster.service().is_published).await;
    let calls = cluster.service().set_calls;
    sleep(Duration::from_secs(60)).await;
    assert_eq!(cluster.service().set_calls, calls);
    assert!(cluster.view(&id).problem.contains("rejected 1 of"));

    let second = cluster
        .engine()
        .create_delivery("ann", Cluster::spec(spec(None)), "")
        .await;
    assert_eq!(second.unwrap_err().kind(), ErrorKind::Conflict);
    control(&cluster, &id, Action::Cancel).await;
    set_vip(&cluster, [0], false);
    cluster.service().rejected.clear();
    let progress = cluster
        .finished(&cluster.deliver(spec(None)).await)
        .await
        .sync
        .unwrap();
    assert_eq!(
        (progress.added, progress.removed, progress.members),
        (1, 1, 4)
    );
    assert_eq!(outside(&cluster), (1..5).map(address).collect());

    cluster.service().set_id = Some("recreated".to_owned());
    cluster.finished(&cluster.deliver(spec(None)).await).await;
    assert_eq!(cluster.service().sets["recreated"].len(), 4);
}

#[tokio::test(start_paused = true)]
async fn wecom_tags_are_synced_per_pair_within_the_rate_limit() {
    let cluster = sync_cluster(0, 3).await;
    cluster.people().add_contact(0, &address(0), "bob");
    cluster.people().add_contact(2, &address(7), "bob");
    let settings = json!({"corp_id": "corp", "secret": "env:TAGMA_SECRET_WECOM"});
    let rate = json!([{"people": 2, "per": "1m"}]);
    let document = json!({
        "kind": "wecom_tags", "settings": settings, "staff": "contacts.staff", "rate": rate,
    });
    cluster.channel("wecom", document).await;
    cluster.opt_out("wecom", &[address(2)]).await;
    let (mut spec, start) = (spec(None), cluster.now());
    spec["channel"] = json!("wecom");
    let id = cluster.deliver(spec).await;
    until(|| cluster.view(&id).problem.contains("rate limit")).await;
    cluster.restart();
    cluster.finished(&id).await;
    assert!(cluster.now() - start > 60_000_000);
    let pairs = [(0, "amy"), (0, "bob"), (1, "amy")];
    let pairs = pairs.map(|(number, staff)| (address(number), Some(staff.to_owned())));
    assert_eq!(cluster.service().sets["vip"], pairs.into());
}

/// Repeats are equal, and no change of a member reaches the service under two keys.
fn check_keys(cluster: &Cluster) {
    let (mut calls, mut is_member) = (BTreeMap::new(), BTreeMap::new());
    for change in &cluster.service().changes {
        if let Some(first) = calls.insert(change.key.clone(), change.clone()) {
            assert_eq!(first, *change);
            continue;
        }
        for (members, enters) in [(&change.add, true), (&change.remove, false)] {
            for member in members {
                let was_member = is_member.insert(member.address.clone(), enters);
                assert_ne!(was_member.unwrap_or(false), enters, "{member:?}");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_keeps_its_key_through_timeouts_and_kills() {
    let mut repeats = 0;
    for seed in 0..8 {
        println!("seed {seed}");
        let (cluster, mut random) = (sync_cluster(seed, 100).await, StdRng::seed_from_u64(seed));
        cluster.state().faults = Faults {
            crashes: 0.02,
            host_errors: 0.02,
            service_errors: 0.3,
            crash_at: None,
        };
        let id = cluster.deliver(spec(Some("1s"))).await;
        // The audience also changes between a call and its repeat.
        for _ in 0..60 {
            set_vip(&cluster, [random.random_range(0..9)], random.random());
            sleep(Duration::from_millis(random.random_range(0..400))).await;
        }
        let changed_at = cluster.now();
        set_vip(&cluster, 0..9, true);
        until(|| cluster.view(&id).sync.unwrap().synced_at > Some(changed_at + 90_000_000)).await;
        assert_eq!(outside(&cluster), (0..100).map(address).collect());
        check_keys(&cluster);
        let changes = &cluster.service().changes;
        repeats += changes.len() - BTreeSet::from_iter(changes.iter().map(|one| &one.key)).len();
    }
    assert!(repeats > 40, "{repeats}");
}

#[tokio::test(start_paused = true)]
async fn an_addition_is_not_repeated_after_an_opt_out() {
    let cluster = sync_cluster(0, 3).await;
    let busy = ChannelError::retry_after(Duration::from_secs(30), "busy");
    cluster.service().script.push_back(Reply::Fail(busy));
    let id = cluster.deliver(spec(None)).await;
    until(|| cluster.view(&id).problem.contains("busy")).await;
    cluster.opt_out("main", &[address(1)]).await;
    cluster.restart();
    cluster.finished(&id).await;
    let added = Vec::from_iter(
        cluster
            .service()
            .changes
            .iter()
            .flat_map(|one| one.add.clone()),
    );
    let added = Vec::from_iter(added.into_iter().map(|member| member.address));
    assert_eq!(added, [0, 2].map(address));
}

#[tokio::test(start_paused = true)]
async fn a_set_that_was_synced_once_loses_a_member_who_opts_out() {
    let cluster = sync_cluster(0, 3).await;
    cluster.finished(&cluster.deliver(spec(None)).await).await;
    set_vip(&cluster, [1], false);
    cluster.opt_out("main", &[address(0)]).await;
    until(|| outside(&cluster).len() < 3).await;
    assert_eq!(outside(&cluster), BTreeSet::from([address(1), address(2)]));
}
