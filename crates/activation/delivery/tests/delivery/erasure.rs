//! Erased people: what stops at once, and what a purge leaves of them.

use std::{collections::BTreeSet, time::Duration};

use serde_json::json;
use tagma_core::{ErrorKind, LogIndex, Value, catalog::PurgeProgress};
use tagma_delivery::{
    Action, DeliveryState, Result,
    channel::UnsubscribeScope,
    task::{Task, TaskQuery, TaskViewer},
};
use tokio::time::sleep;

use crate::{
    campaigns::{self, DAY, SETTLE, cluster_of, info, recipients, send, start},
    checks::summary,
    host::{Cluster, Faults, address, oneid, until},
    sends::{control, slow_cluster},
    syncs::{outside, run, spec, sync_cluster},
};

/// Calls the purge until it is done, and returns the bytes that it rewrote.
pub(crate) async fn purge(cluster: &Cluster, through: LogIndex, is_overdue: bool) -> u64 {
    let mut bytes = 0;
    for _ in 0..2_000 {
        let step = cluster.retry(async |engine| engine.purge(through, is_overdue).await);
        let progress = step.await;
        bytes += progress.bytes_rewritten;
        if progress.done {
            return bytes;
        }
        sleep(Duration::from_millis(200)).await;
    }
    panic!("the purge never ends");
}

/// Whether any object or record contains `needle`.
fn is_stored(cluster: &Cluster, needle: &[u8]) -> bool {
    let records = cluster.records();
    let state = cluster.state();
    let bodies = records.values().map(|record| record.body.as_bytes());
    let mut all = bodies.chain(state.node.objects.values().map(|bytes| &bytes[..]));
    all.any(|bytes| bytes.windows(needle.len()).any(|part| part == needle))
}

fn has_oneid(cluster: &Cluster, number: u32) -> bool {
    is_stored(cluster, &rmp_serde::to_vec(&oneid(number)).unwrap())
}

/// The number of entries, also replaced and removed ones, in the objects of the set `vip`.
fn stored_members(cluster: &Cluster) -> usize {
    let state = cluster.state();
    let objects = state.node.catalog.records["set/main/vip"].objects.iter();
    let entries = objects.map(|object| {
        rmp_serde::from_slice::<Vec<serde::de::IgnoredAny>>(&state.node.objects[&object.key])
            .unwrap()
    });
    entries.map(|entries| entries.len()).sum()
}

pub(crate) fn admin() -> TaskViewer {
    TaskViewer {
        sees_all: true,
        ..TaskViewer::default()
    }
}

pub(crate) async fn tasks(cluster: &Cluster, completed: bool) -> Vec<Task> {
    let query = TaskQuery {
        completed,
        ..TaskQuery::default()
    };
    let list = cluster.retry(async |engine| engine.list_tasks(&admin(), &query).await);
    list.await.tasks
}

pub(crate) async fn complete(cluster: &Cluster, number: u32, note: &str) {
    let open = tasks(cluster, false).await;
    let task = open.iter().find(|one| one.oneid == oneid(number)).unwrap();
    let engine = cluster.engine();
    let viewer = admin();
    let completed = engine.complete_task(&viewer, &task.id, "reached", note);
    completed.await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_person_who_was_already_read_gets_no_message() {
    let cluster = slow_cluster(40).await;
    let id = cluster.deliver(json!({})).await;
    until(|| !cluster.service().received.is_empty()).await;
    cluster.people().erase(30);
    let view = cluster.finished(&id).await;
    assert_eq!(summary(&view), "accepted 39, skipped/gone 1");
    assert!(!cluster.service().addresses().contains(&address(30)));
}

#[tokio::test(start_paused = true)]
async fn a_purged_send_still_recognizes_merged_people() {
    let cluster = slow_cluster(40).await;
    let id = cluster.deliver(json!({})).await;
    until(|| cluster.service().received.len() >= 4).await;
    control(&cluster, &id, Action::Pause).await;
    sleep(SETTLE).await;
    let through = (15..25).map(|number| cluster.people().erase(number)).max();
    sleep(SETTLE).await;
    assert!(summary(&cluster.view(&id)).ends_with("skipped/gone 10"));
    purge(&cluster, through.unwrap(), false).await;
    cluster.restart();
    cluster.people().merge(1, 39);
    control(&cluster, &id, Action::Resume).await;
    assert_eq!(
        summary(&cluster.finished(&id).await),
        "accepted 29, skipped/gone 10, skipped/merged 1"
    );
}

/// Person 7 has a layer, a name and a note of their own, has converted and has opted out. Person 8
/// shares their address, and so their draw.
async fn cluster_with_traces(seed: u64) -> (Cluster, String) {
    let cluster = cluster_of(seed, 20).await;
    cluster.people().add_contact(8, &address(7), "amy");
    for number in 0..20 {
        let text = if number == 7 { "MARKER" } else { "usual" };
        cluster.people().set_text(number, "name", text);
    }
    let goal = json!({"table": "orders"});
    let id = cluster
        .deliver(json!({"layer": "name", "goal": goal}))
        .await;
    cluster.finished(&id).await;
    let task = json!({"task": {"assignee": "name", "reason": "Call {{ name }}"}});
    let steps = json!([send("a"), task, {"wait": "1d"}, send("b")]);
    start(
        &cluster,
        json!({"layer": "name", "holdout": 0.0001, "steps": steps}),
    )
    .await;
    complete(&cluster, 7, "MARKER in a note").await;
    complete(&cluster, 9, "another note").await;
    let now = cluster.now();
    cluster.people().goal_events = vec![(oneid(7), now, 1.0), (oneid(9), now, 2.0)];
    let engine = cluster.engine();
    engine.delivery_report("", &id).await.unwrap();
    cluster.opt_out_people("main", &[oneid(7)]).await;
    sleep(SETTLE).await;
    (cluster, id)
}

#[tokio::test(start_paused = true)]
async fn a_purge_leaves_no_trace_and_keeps_everyone_else_despite_faults() {
    for seed in 0..12 {
        println!("seed {seed}");
        let (cluster, id) = cluster_with_traces(seed).await;
        assert!(is_stored(&cluster, b"MARKER") && has_oneid(&cluster, 7));
        let through = cluster.people().erase(7);
        cluster.state().faults = Faults {
            crashes: if seed % 2 == 0 { 0.0 } else { 0.01 },
            host_errors: if seed == 0 { 0.0 } else { 0.05 },
            ..Faults::default()
        };
        let bytes = purge(&cluster, through, false).await;
        cluster.state().faults = Faults::default();
        assert!(bytes > 0 || seed > 0);
        assert!(!is_stored(&cluster, b"MARKER") && !has_oneid(&cluster, 7));

        cluster.restart();
        assert_eq!(purge(&cluster, through, false).await, 0);
        let totals = "accepted 19, skipped/duplicate_address 1";
        assert_eq!(summary(&cluster.view(&id)), totals);
        let report = cluster.engine().delivery_report("", &id).await.unwrap();
        let total = &report.total;
        assert_eq!((total.people.count, total.converted.count), (18, 1));
        assert_eq!((info(&cluster).entered, info(&cluster).active), (20, 19));
        assert_eq!(tasks(&cluster, false).await.len(), 18);
        let notes = tasks(&cluster, true).await.into_iter().map(|one| one.note);
        assert_eq!(Vec::from_iter(notes), ["another note"]);
        cluster.skip(DAY).await;
        // The opt-out of the address still protects person 8.
        let others = (0..20).filter(|number| ![7, 8].contains(number));
        assert_eq!(recipients(&cluster, "b"), Vec::from_iter(others));
    }
}

#[tokio::test(start_paused = true)]
async fn an_export_has_the_consent_messages_tasks_and_channels_of_one_person() {
    let (cluster, id) = cluster_with_traces(0).await;
    cluster
        .state()
        .rows
        .iter_mut()
        .for_each(|row| row.simulated = false);
    let data = cluster.engine().person_data(oneid(7)).await.unwrap();
    let column = |list: &str, key: &str| {
        let items = data[list].as_array().unwrap().iter();
        Vec::from_iter(items.map(|item| item[key].as_str().unwrap()))
    };
    assert_eq!(column("consent", "status"), ["opted_out"]);
    assert_eq!(column("messages", "outcome"), ["accepted", "accepted"]);
    assert_eq!(column("messages", "delivery")[0], id);
    assert_eq!(column("tasks", "note"), ["MARKER in a note"]);
    assert_eq!(column("channels", "channel"), ["main"]);
    // Person 8 was skipped as a duplicate, so the channel has nothing of theirs.
    let people = [7, 8, 9].map(oneid);
    let channels = cluster.engine().recipients(&people).await.unwrap();
    assert_eq!(channels, [("main".to_owned(), 2)]);
}

#[tokio::test(start_paused = true)]
async fn waiting_members_and_held_entries_leave_without_a_purge() {
    let cluster = cluster_of(0, 10).await;
    let steps = json!([{"wait": "1d"}, send("a")]);
    let keys = json!({"start": {"enters": "s"}, "confirm_above": 4, "steps": steps});
    start(&cluster, keys).await;
    for numbers in [0..3, 3..10] {
        for number in numbers {
            let mut people = cluster.people();
            people.set(number, "segment('s')", Value::Bool(true));
            people.entered.push(oneid(number));
        }
        sleep(SETTLE).await;
    }
    campaigns::control(&cluster, "pause").await;
    cluster.people().erase(1);
    cluster.people().erase(5);
    sleep(SETTLE).await;
    let held = info(&cluster).held_entries.unwrap().people;
    assert_eq!((info(&cluster).active, held), (2, 6));
    assert!(!has_oneid(&cluster, 1) && !has_oneid(&cluster, 5));
    campaigns::control(&cluster, "resume").await;
    let engine = cluster.engine();
    engine.decide_held_entries("c", true, None).await.unwrap();
    sleep(SETTLE).await;
    cluster.skip(DAY).await;
    assert_eq!(recipients(&cluster, "a"), [0, 2, 3, 4, 6, 7, 8, 9]);
}

#[tokio::test(start_paused = true)]
async fn an_old_link_opts_out_the_address_without_its_oneid() {
    let cluster = slow_cluster(1).await;
    let content = json!({"content": {"text": "{{ unsubscribe_url }}"}});
    cluster.finished(&cluster.deliver(content).await).await;
    let message = cluster.service().received[0].1.clone();
    let through = cluster.people().erase(0);
    purge(&cluster, through, false).await;
    let token = message.content.text("text").rsplit('/').next().unwrap();
    cluster
        .engine()
        .unsubscribe(token, UnsubscribeScope::Topic)
        .await
        .unwrap();
    assert!(!has_oneid(&cluster, 0));
    cluster.people().add_contact(1, &address(0), "amy");
    let id = cluster.deliver(json!({})).await;
    assert_eq!(summary(&cluster.finished(&id).await), "skipped/opted_out 1");
}

fn addresses(numbers: impl IntoIterator<Item = u32>) -> BTreeSet<String> {
    numbers.into_iter().map(address).collect()
}

#[tokio::test(start_paused = true)]
async fn erased_people_leave_the_sets_of_completed_and_running_syncs_despite_faults() {
    for seed in 0..16 {
        println!("seed {seed}");
        let cluster = sync_cluster(seed, 60).await;
        let id = cluster.deliver(spec((seed % 2 == 0).then_some("1s"))).await;
        // In half of the runs, the erasure overtakes the first additions.
        let before = if seed % 4 < 2 { 60 } else { 7 };
        until(|| outside(&cluster).len() >= before).await;
        cluster.state().faults = Faults {
            crashes: 0.01,
            host_errors: 0.02,
            service_errors: 0.1,
            crash_at: None,
        };
        // This is more than a run would remove without a confirmation.
        let through = (30..60).map(|number| cluster.people().erase(number)).max();
        sleep(Duration::from_secs(120)).await;
        cluster.state().faults = Faults::default();
        sleep(Duration::from_secs(120)).await;
        assert_eq!(outside(&cluster), addresses(0..30));
        assert!(cluster.service().is_published);
        purge(&cluster, through.unwrap(), false).await;
        let view = cluster.view(&id);
        assert_ne!(view.state, DeliveryState::Held);
        assert_eq!(view.sync.unwrap().members, 30);
        assert_eq!(stored_members(&cluster), 30);
    }
}

#[tokio::test(start_paused = true)]
async fn sets_are_searched_as_they_were_before_the_erased_members_left() {
    let cluster = sync_cluster(0, 10).await;
    let id = cluster.deliver(spec(None)).await;
    cluster.finished(&id).await;
    let (engine, before) = (cluster.engine(), cluster.engine().stored_sets());
    assert_eq!(before.channels(), ["main"]);
    cluster.people().erase(3);
    cluster.people().erase(4);
    until(|| outside(&cluster).len() == 8).await;
    sleep(SETTLE).await;
    // 4 is an alias of 3, and 77 was in no set.
    let people = [(3, 3), (4, 3), (77, 77)].map(|(alias, person)| (oneid(alias), oneid(person)));
    let people = people.into();
    let found = engine.set_recipients(&before, &people).await.unwrap();
    assert_eq!(found, [("main".to_owned(), 1)]);
    let now = engine.stored_sets();
    assert_eq!(engine.set_recipients(&now, &people).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn a_set_that_cannot_be_changed_is_reported_and_listed_after_the_deadline() {
    let cluster = sync_cluster(0, 10).await;
    let id = cluster.deliver(spec(Some("1h"))).await;
    sleep(SETTLE).await;
    run(&cluster, &id, Action::Pause).await;
    let problem = |result: Result<PurgeProgress>| {
        let error = result.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Unavailable);
        error.to_string()
    };
    let (engine, first) = (cluster.engine(), cluster.people().erase(0));
    let paused = problem(engine.purge(first, false).await);
    assert!(paused.contains("set `vip`") && paused.contains("is paused"));
    assert_eq!(outside(&cluster), addresses(0..10));
    control(&cluster, &id, Action::Cancel).await;
    purge(&cluster, first, false).await;
    assert_eq!(outside(&cluster), addresses(1..10));
    assert_eq!(engine.unreachable_sets(first).unwrap(), []);

    cluster.service().poisonous.insert(address(2));
    let second = (1..5).map(|number| cluster.people().erase(number)).max();
    let second = second.unwrap();
    let rejected = problem(engine.purge(second, false).await);
    assert!(rejected.contains("rejected a removal"), "{rejected}");
    purge(&cluster, second, true).await;
    assert_eq!(outside(&cluster), addresses([2, 5, 6, 7, 8, 9]));
    assert_eq!(stored_members(&cluster), 5);
    cluster.restart();
    let listed = cluster.engine().unreachable_sets(second).unwrap();
    let names = listed.iter().map(|one| (&*one.channel, &*one.set));
    assert_eq!(Vec::from_iter(names), [("main", "vip")]);
    assert_eq!(engine.unreachable_sets(second.next()).unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn what_was_stored_during_an_undone_merge_is_purged_too() {
    let cluster = sync_cluster(0, 3).await;
    cluster.people().merge(1, 0);
    let id = cluster.deliver(spec(None)).await;
    cluster.finished(&id).await;
    assert_eq!(outside(&cluster), addresses([1, 2]));
    cluster.people().set_text(0, "name", "MARKER");
    let task = json!({"task": {"assignee": "owner", "reason": "Call {{ name }}"}});
    start(&cluster, json!({"steps": [task]})).await;
    cluster.people().unmerge(1);
    let now = cluster.now();
    cluster.people().add_former_holder(0, now);
    let through = cluster.people().erase(1);
    purge(&cluster, through, false).await;
    assert_eq!(outside(&cluster), addresses([2]));
    assert!(!is_stored(&cluster, b"MARKER"));
    assert_eq!(tasks(&cluster, false).await.len(), 2);
}
