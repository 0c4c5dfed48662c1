//! Campaigns that start on events, and waits for rows and clicks.

use std::time::Duration;

use serde_json::{Value as Json, json};
use tagma_core::{catalog::Purpose, time::MICROS_PER_SECOND};
use tokio::time::sleep;

use crate::{
    campaigns::{DAY, SETTLE, cluster_of, control, document, info, recipients, rows, send, start},
    host::{Cluster, Faults, oneid, until},
};

const HOUR: i64 = 3_600 * MICROS_PER_SECOND;
/// Longer than the time between two reviews.
const REVIEW: Duration = Duration::from_secs(130);

fn keyed() -> Json {
    json!({"event": {"table": "bookings", "where": "status = 'booked'", "key": "id"}})
}

fn book(cluster: &Cluster, number: u32, id: u32) {
    let row = json!({"status": "booked", "id": id, "store": format!("store {id}")});
    cluster.add_event(number, "bookings", row);
}

/// Sends "came" after a visit with the entry's key, and otherwise "missed" after a day.
fn no_show() -> Json {
    let wait = json!({"table": "visits", "key": "id", "timeout": "1d", "then": "came"});
    let (mut missed, mut came) = (send("missed {{ event.store }}"), send("came"));
    (missed["next"], came["id"]) = (json!("end"), json!("came"));
    json!({"start": keyed(), "steps": [{"wait_for": wait}, missed, came]})
}

/// Each received message as `PERSON: TEXT`, sorted.
fn texts(cluster: &Cluster) -> Vec<String> {
    let service = cluster.service();
    let messages = service.received.iter().map(|(_, message)| message);
    let texts =
        messages.map(|one| format!("{}: {}", one.oneid.ordinal(), one.content.text("text")));
    let mut texts = Vec::from_iter(texts);
    texts.sort();
    texts
}

async fn stored_properties(cluster: &Cluster, number: u32) -> Vec<Json> {
    let data = cluster.engine().event_data(oneid(number)).await.unwrap();
    data.iter().map(|one| one["value"].clone()).collect()
}

#[tokio::test(start_paused = true)]
async fn each_key_starts_one_entry_and_old_rows_start_none() {
    let cluster = cluster_of(0, 6).await;
    let before = cluster.now();
    book(&cluster, 0, 1);
    let steps = json!([send("{{ event.store }}")]);
    start(&cluster, json!({"start": keyed(), "steps": steps})).await;
    for (number, id) in [(1, 2), (1, 3), (1, 3), (2, 2)] {
        book(&cluster, number, id);
    }
    let booked = |id: Json| json!({"status": "booked", "id": id});
    let yesterday = cluster.now() - 25 * HOUR;
    // A dump repeats a row, a backfill brings an old one, and two rows do not qualify.
    (cluster.people()).add_event(0, "bookings", before, booked(json!(1)));
    (cluster.people()).add_event(3, "bookings", yesterday, booked(json!(4)));
    cluster.add_event(4, "bookings", booked(Json::Null));
    cluster.add_event(5, "bookings", json!({"status": "cancelled", "id": 5}));
    sleep(SETTLE).await;
    cluster.restart();
    book(&cluster, 1, 2);
    book(&cluster, 1, 6);
    sleep(SETTLE).await;
    let expected = ["1: store 2", "1: store 3", "1: store 6", "2: store 2"];
    assert_eq!(texts(&cluster), expected);
    assert_eq!(rows(&cluster, "entered", ""), [1, 1, 1, 2]);
}

#[tokio::test(start_paused = true)]
async fn without_a_key_a_person_enters_again_only_on_a_later_event() {
    let cluster = cluster_of(0, 2).await;
    let start_on = json!({"event": {"table": "orders", "max_age": "30d"}});
    let big = json!({"name": "big", "event": "amount > 100", "then": "2"});
    let steps = json!([{"branch": [big], "next": "end"}, send("{{ event.amount }}")]);
    let keys = json!({"start": start_on, "reentry": "1h", "steps": steps});
    start(&cluster, keys).await;
    let first = cluster.now();
    for (number, amount) in [(0, 101), (0, 102), (1, 100)] {
        cluster.add_event(number, "orders", json!({"amount": amount}));
    }
    sleep(SETTLE).await;
    cluster.add_event(0, "orders", json!({"amount": 103}));
    sleep(SETTLE).await;
    cluster.skip(DAY).await;
    (cluster.people()).add_event(0, "orders", first - 1, json!({"amount": 104}));
    cluster.add_event(0, "orders", json!({"amount": 105}));
    sleep(SETTLE).await;
    assert_eq!(texts(&cluster), ["0: 101", "0: 105"]);
}

#[tokio::test(start_paused = true)]
async fn a_wait_is_decided_by_the_stored_rows_of_the_person_and_key() {
    let cluster = cluster_of(0, 10).await;
    start(&cluster, no_show()).await;
    let (now, visit) = (cluster.now(), |id: u32| json!({"id": id}));
    // One load has both the booking and the visit. A visit before the booking does not count.
    for (number, time) in [(0, now - HOUR), (1, now - 3 * HOUR)] {
        let booking = json!({"status": "booked", "id": number, "store": "old"});
        (cluster.people()).add_event(number, "visits", time, visit(number));
        (cluster.people()).add_event(number, "bookings", now - 2 * HOUR, booking);
    }
    for (number, id) in [(2, 2), (2, 20), (3, 3), (4, 4), (5, 5)] {
        book(&cluster, number, id);
    }
    sleep(SETTLE).await;
    assert_eq!(recipients(&cluster, "came"), [0]);
    cluster.add_event(2, "visits", visit(2));
    cluster.add_event(9, "visits", visit(3));
    sleep(Duration::from_secs(1)).await;
    assert_eq!(recipients(&cluster, "came"), [0, 2]);
    cluster.people().merge(9, 3);
    sleep(REVIEW).await;
    assert_eq!(recipients(&cluster, "came"), [0, 2, 3]);
    control(&cluster, "pause").await;
    cluster.skip(2 * DAY).await;
    cluster.add_event(4, "visits", visit(4));
    control(&cluster, "resume").await;
    sleep(SETTLE).await;
    assert_eq!(recipients(&cluster, "came"), [0, 2, 3, 4]);
    let mut missed = texts(&cluster);
    missed.retain(|text| text.contains("missed"));
    let expected = ["1: missed old", "2: missed store 20", "5: missed store 5"];
    assert_eq!(missed, expected);
}

#[tokio::test(start_paused = true)]
async fn the_row_that_started_an_entry_does_not_end_its_wait() {
    let cluster = cluster_of(0, 3).await;
    let wait = json!({"table": "orders", "where": "paid", "timeout": "1d", "then": "2"});
    let steps = json!([{"wait_for": wait, "next": "end"}, send("paid")]);
    let keys = json!({"start": {"event": {"table": "orders"}}, "steps": steps});
    start(&cluster, keys).await;
    let time = cluster.now();
    for (number, is_paid) in [(0, true), (1, true), (2, false)] {
        cluster.add_event(number, "orders", json!({"paid": is_paid}));
    }
    sleep(SETTLE).await;
    assert_eq!(texts(&cluster), [""; 0]);
    // A second order, and an update of the first that keeps its time.
    cluster.add_event(1, "orders", json!({"paid": true}));
    (cluster.people()).add_event(2, "orders", time, json!({"paid": true}));
    sleep(SETTLE).await;
    assert_eq!(recipients(&cluster, "paid"), [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn a_goal_that_is_loaded_with_the_event_stops_the_message() {
    let cluster = cluster_of(0, 2).await;
    let keys = json!({"start": keyed(), "goal": {"table": "orders"}});
    start(&cluster, keys).await;
    let now = cluster.now();
    for (number, ordered) in [(0, now - HOUR), (1, now - 3 * HOUR)] {
        let (mut people, row) = (cluster.people(), json!({"status": "booked", "id": 1}));
        people.add_event(number, "bookings", now - 2 * HOUR, row);
        people.goal_events.push((oneid(number), ordered, 1.0));
    }
    sleep(SETTLE).await;
    assert_eq!(texts(&cluster), ["1: a"]);
}

#[tokio::test(start_paused = true)]
async fn a_click_ends_the_wait_of_its_own_entry() {
    let cluster = cluster_of(0, 2).await;
    let wait = json!({"click": "1", "timeout": "1d", "then": "end"});
    let offer = send("{{ link('https://shop.example.com/') }}");
    let steps = json!([offer, {"wait_for": wait}, send("no click on {{ event.id }}")]);
    start(&cluster, json!({"start": keyed(), "steps": steps})).await;
    for (number, id) in [(0, 1), (0, 2), (1, 3)] {
        book(&cluster, number, id);
        sleep(SETTLE).await;
    }
    let (engine, id) = (cluster.engine(), &info(&cluster).steps[0].deliveries[0]);
    assert!(engine.simulate_click(id, 1).await.unwrap());
    sleep(Duration::from_secs(1)).await;
    assert_eq!(info(&cluster).active, 2);
    cluster.restart();
    cluster.skip(DAY).await;
    let mut reminders = texts(&cluster);
    reminders.retain(|text| text.contains("no click"));
    assert_eq!(reminders, ["0: no click on 1", "1: no click on 3"]);
}

#[tokio::test(start_paused = true)]
async fn a_merge_keeps_one_entry_and_one_queued_message_for_each_key() {
    let cluster = cluster_of(0, 2).await;
    let quiet = json!({"quiet_hours": {"from": "11:00", "to": "13:00"}});
    cluster.channel("main", quiet).await;
    let steps = json!([send("a {{ event.id }}"), {"wait": "1d"}, send("b {{ event.id }}")]);
    start(&cluster, json!({"start": keyed(), "steps": steps})).await;
    for (number, id) in [(0, 1), (1, 1), (1, 2)] {
        book(&cluster, number, id);
    }
    sleep(SETTLE).await;
    cluster.people().merge(1, 0);
    cluster.skip(DAY / 12).await;
    cluster.skip(DAY).await;
    assert_eq!(texts(&cluster), ["0: a 1", "0: a 2", "0: b 1", "0: b 2"]);
}

#[tokio::test(start_paused = true)]
async fn all_entries_of_a_person_share_one_draw() {
    let cluster = cluster_of(0, 40).await;
    start(&cluster, json!({"start": keyed(), "holdout": 50})).await;
    for ids in [1..3, 3..4] {
        for (number, id) in ids.flat_map(|id| (0..40).map(move |number| (number, id))) {
            book(&cluster, number, id);
        }
        sleep(SETTLE).await;
    }
    let treated = recipients(&cluster, "a");
    assert!((30..90).contains(&treated.len()), "{treated:?}");
    assert!(treated.chunk_by(u32::eq).all(|own| own.len() == 3));
    assert_eq!(rows(&cluster, "held_out", "").len(), 120 - treated.len());
}

#[tokio::test(start_paused = true)]
async fn a_held_wave_is_admitted_with_its_events() {
    let cluster = cluster_of(0, 4).await;
    let steps = json!([send("{{ event.store }}")]);
    let keys = json!({"start": keyed(), "confirm_above": 3, "steps": steps});
    start(&cluster, keys).await;
    for _ in 0..2 {
        for (number, id) in [(0, 1), (0, 2), (1, 3), (2, 4)] {
            book(&cluster, number, id);
        }
        sleep(SETTLE).await;
    }
    assert_eq!(info(&cluster).held_entries.map(|held| held.people), Some(4));
    assert_eq!(texts(&cluster), [""; 0]);
    cluster.people().merge(1, 3);
    cluster.people().delete(2);
    cluster.skip(2 * DAY).await;
    let engine = cluster.engine();
    engine.decide_held_entries("c", true, None).await.unwrap();
    sleep(SETTLE).await;
    assert_eq!(texts(&cluster), ["0: store 1", "0: store 2", "3: store 3"]);
}

#[tokio::test(start_paused = true)]
async fn a_refusal_of_personalization_hides_the_event_except_from_staff() {
    let cluster = cluster_of(0, 2).await;
    let text = "{{ event.store | default('us') }}";
    let task = json!({"assignee": "staff", "reason": "{{ event.store }}", "text": text});
    let steps = json!([send(text), {"task": task}]);
    start(&cluster, json!({"start": keyed(), "steps": steps})).await;
    let refusal = (Purpose::Personalization, oneid(1));
    cluster.people().refusals.insert(refusal);
    (0..2).for_each(|number| book(&cluster, number, number));
    sleep(SETTLE).await;
    assert_eq!(texts(&cluster), ["0: store 0", "1: us"]);
    let tasks = crate::erasure::tasks(&cluster, false).await;
    let shown = Vec::from_iter(tasks.iter().map(|task| (&*task.reason, &*task.text)));
    assert_eq!(shown, [("store 0", "store 0"), ("store 1", "us")]);
}

#[tokio::test(start_paused = true)]
async fn properties_are_kept_until_no_message_needs_them() {
    let cluster = cluster_of(0, 3).await;
    start(&cluster, no_show()).await;
    (0..3).for_each(|number| book(&cluster, number, number));
    sleep(SETTLE).await;
    assert_eq!(stored_properties(&cluster, 0).await, ["store 0"]);
    let rejected = crate::host::address(1);
    cluster.service().rejected.insert(rejected);
    let erasure = cluster.people().erase(2);
    let engine = cluster.engine();
    while !engine.purge(erasure, false).await.unwrap().done {
        sleep(Duration::from_millis(200)).await;
    }
    let holds = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains("store 2");
    let objects = cluster.state().node.objects.clone();
    assert!(!objects.values().any(|bytes| holds(bytes)));
    cluster.skip(DAY).await;
    sleep(REVIEW).await;
    assert_eq!(stored_properties(&cluster, 0).await, [""; 0]);
    // The failed message of a step cannot be retried.
    assert_eq!(stored_properties(&cluster, 1).await, [""; 0]);
    assert_eq!((info(&cluster).entered, info(&cluster).active), (3, 0));
}

#[tokio::test(start_paused = true)]
async fn an_ended_campaign_keeps_no_properties() {
    let cluster = cluster_of(0, 2).await;
    let quiet = json!({"quiet_hours": {"from": "11:00", "to": "13:00"}});
    cluster.channel("main", quiet).await;
    start(&cluster, no_show()).await;
    (0..2).for_each(|number| book(&cluster, number, number));
    // One person waits for a visit, and the other's message for the end of the quiet hours.
    cluster.add_event(1, "visits", json!({"id": 1}));
    sleep(SETTLE).await;
    assert_eq!(stored_properties(&cluster, 1).await, ["store 1"]);
    control(&cluster, "end").await;
    cluster.restart();
    sleep(REVIEW).await;
    let holds = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains("store ");
    let objects = cluster.state().node.objects.clone();
    assert!(!objects.values().any(|bytes| holds(bytes)));
    assert_eq!((info(&cluster).entered, texts(&cluster).len()), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn a_row_that_ends_an_entry_starts_the_next() {
    let cluster = cluster_of(0, 1).await;
    cluster.people().manual_tags.insert("back".to_owned());
    let wait = json!({"table": "orders", "timeout": "30d", "then": "2"});
    let tag = json!({"set_tag": {"tag": "back", "value": true}});
    let steps = json!([{"wait_for": wait, "next": "end"}, tag, send("after {{ event.id }}")]);
    let start_on = json!({"event": {"table": "orders"}});
    let keys = json!({"start": start_on, "reentry": "1s", "steps": steps});
    start(&cluster, keys).await;
    for id in 1..=4 {
        cluster.add_event(0, "orders", json!({"id": id}));
        sleep(SETTLE + Duration::from_millis(70)).await;
    }
    assert_eq!(texts(&cluster), ["0: after 1", "0: after 2", "0: after 3"]);
    assert_eq!((info(&cluster).entered, info(&cluster).active), (4, 1));
}

#[tokio::test(start_paused = true)]
async fn a_click_from_before_a_merge_ends_the_wait() {
    let cluster = cluster_of(0, 2).await;
    let wait = json!({"click": "1", "timeout": "9d", "then": "4"});
    let offer = send("{{ link('https://shop.example.com/') }}");
    let steps = json!([offer, {"wait": "1d"}, {"wait_for": wait, "next": "end"}, send("clicked")]);
    start(&cluster, json!({"start": keyed(), "steps": steps})).await;
    book(&cluster, 0, 1);
    sleep(SETTLE).await;
    cluster.skip(2 * DAY).await;
    book(&cluster, 1, 1);
    sleep(SETTLE).await;
    let (engine, id) = (cluster.engine(), &info(&cluster).steps[0].deliveries[0]);
    assert!(engine.simulate_click(id, 1).await.unwrap());
    sleep(REVIEW).await;
    assert_eq!(recipients(&cluster, "clicked"), [0; 0]);
    cluster.people().merge(1, 0);
    sleep(REVIEW).await;
    assert_eq!(recipients(&cluster, "clicked"), [0]);
}

#[tokio::test(start_paused = true)]
async fn an_unknown_table_is_rejected_with_its_step() {
    let cluster = cluster_of(0, 1).await;
    let wait = json!({"table": "missing", "timeout": "1d", "then": "end"});
    let json = document(&json!({"steps": [{"id": "came", "wait_for": wait}]}));
    let error = cluster.engine().save_campaign("ann", &json, 0).await;
    let error = error.unwrap_err().to_string();
    assert!(
        error.contains("came") && error.contains("`missing`"),
        "{error}"
    );
}

#[tokio::test(start_paused = true)]
async fn crashes_neither_lose_nor_repeat_an_event() {
    for seed in 0..6 {
        let cluster = cluster_of(seed, 10).await;
        start(&cluster, no_show()).await;
        cluster.state().faults = Faults {
            crashes: 0.02,
            host_errors: 0.02,
            ..Faults::default()
        };
        for id in 0..40 {
            book(&cluster, id % 10, id);
            sleep(Duration::from_millis(300)).await;
            if id % 4 == 0 {
                cluster.add_event(id % 10, "visits", json!({"id": id}));
            }
        }
        until(|| (info(&cluster).entered, info(&cluster).active) == (40, 30)).await;
        cluster.state().faults = Faults::default();
        // A crash can separate an entry from its first step, at which the day begins.
        sleep(SETTLE).await;
        cluster.skip(DAY).await;
        let missed = (0..40).filter(|id| id % 4 != 0);
        let mut expected =
            Vec::from_iter(missed.map(|id| format!("{}: missed store {id}", id % 10)));
        expected.sort();
        let mut found = texts(&cluster);
        found.retain(|text| text.contains("missed"));
        assert_eq!(found, expected, "seed {seed}");
        assert_eq!(rows(&cluster, "entered", "").len(), 40, "seed {seed}");
    }
}
