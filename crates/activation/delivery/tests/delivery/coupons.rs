//! Coupon pools: who gets a code, what happens without one, and who can be looked up.

use std::time::Duration;

use serde_json::{Value as Json, json};
use tagma_channels::ChannelError;
use tagma_core::{ErrorKind, Value};
use tagma_delivery::{Action, DeliveryState, coupon::HolderQuery};
use tokio::time::sleep;

use crate::{
    campaigns::{self, DAY},
    checks::summary,
    expiry::retain,
    host::{Cluster, Reply, address, oneid},
    sends::{control, slow_cluster},
};

const SETTLE: Duration = Duration::from_secs(5);

/// The codes `CODE000`, `CODE001` and so on.
pub(crate) fn codes(numbers: impl IntoIterator<Item = u32>) -> Vec<String> {
    Vec::from_iter(numbers.into_iter().map(|number| format!("CODE{number:03}")))
}

/// A message that is only a code of the pool `gifts`.
pub(crate) fn gift() -> Json {
    json!({"content": {"text": "{{ coupon('Gifts') }}"}})
}

pub(crate) async fn create(cluster: &Cluster, pool: &str, codes: &[String]) {
    let engine = cluster.engine();
    engine.create_coupon_pool("ann", pool, "").await.unwrap();
    engine.add_coupons(pool, codes, None).await.unwrap();
}

/// Returns the numbers of new codes and of duplicates.
async fn add(cluster: &Cluster, pool: &str, codes: &[String], expires: Option<&str>) -> (u64, u64) {
    let engine = cluster.engine();
    let result = engine.add_coupons(pool, codes, expires).await.unwrap();
    (result.added, result.duplicates)
}

/// The available, issued, expired and withheld codes of a pool.
pub(crate) fn counts(cluster: &Cluster, pool: &str) -> [u64; 4] {
    let counts = cluster.engine().coupon_pool(pool).unwrap().counts;
    let parts = [
        counts.available,
        counts.issued,
        counts.expired,
        counts.withheld,
    ];
    assert_eq!(parts.iter().sum::<u64>(), counts.total);
    parts
}

/// The texts of all received messages, in order.
pub(crate) fn received(cluster: &Cluster) -> Vec<String> {
    let service = cluster.service();
    Vec::from_iter(
        service
            .received
            .iter()
            .map(|one| one.1.content.text("text").to_owned()),
    )
}

/// The ID of the problem for which a running delivery waits.
async fn problem(cluster: &Cluster, id: &str) -> String {
    sleep(SETTLE).await;
    let view = cluster.view(id);
    assert_eq!(view.state, DeliveryState::Running);
    view.problem.diagnostic.id.to_string()
}

/// The code and the person's number for each result, read in pages of two.
async fn holders(cluster: &Cluster, mut query: HolderQuery) -> Vec<(String, u32)> {
    let (engine, mut found) = (cluster.engine(), Vec::new());
    let deliveries = engine.coupon_deliveries("gifts").unwrap();
    (query.pool, query.limit) = ("gifts".to_owned(), 2);
    loop {
        let page = engine
            .coupon_holders("", &query, &deliveries)
            .await
            .unwrap();
        found.extend(
            page.holders
                .into_iter()
                .map(|one| (one.code, one.oneid.ordinal())),
        );
        if page.next.is_empty() {
            found.sort();
            return found;
        }
        query.cursor = page.next;
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_message_that_shows_a_code_uses_one() {
    let cluster = slow_cluster(40).await;
    create(&cluster, "gifts", &codes(0..50)).await;
    create(&cluster, "vip", &codes(100..105)).await;
    cluster.people().set(3, "gold", Value::Bool(true));
    let engine = cluster.engine();
    cluster.opt_out("main", &[address(1)]).await;
    let text = "{{ coupon('vip') if gold else coupon('gifts') }}";
    let keys = json!({"content": {"text": text}});
    let spec = Cluster::spec(keys.clone());
    let plan = engine.plan_delivery("", &spec).await.unwrap();
    let needs = plan
        .coupons
        .iter()
        .map(|one| (one.pool.as_str(), one.needed, one.available));
    assert_eq!(Vec::from_iter(needs), [("gifts", 38, 50), ("vip", 1, 5)]);
    let preview = engine.preview("", &spec, Some(oneid(0)), None).await;
    assert_eq!(preview.unwrap().content["text"], "SAMPLE0");
    assert_eq!(counts(&cluster, "gifts"), [50, 0, 0, 0]);

    cluster.finished(&cluster.deliver(keys).await).await;
    assert_eq!(
        received(&cluster),
        codes([0, 1, 100].into_iter().chain(2..38))
    );
    assert_eq!(counts(&cluster, "gifts"), [12, 38, 0, 0]);
    assert_eq!(counts(&cluster, "vip"), [4, 1, 0, 0]);
    let inbox = engine.inbox("", "main", 1).await.unwrap();
    assert_eq!(inbox[0].content["text"], "CODE037");

    add(&cluster, "gifts", &codes(200..240), None).await;
    let twice = "{{ coupon('gifts') }} {{ coupon('gifts') }}";
    let keys = json!({"content": {"text": twice}, "holdout": 50});
    let view = cluster.finished(&cluster.deliver(keys).await).await;
    let sent = received(&cluster).len() as u64 - 39;
    assert!(summary(&view).contains(&format!("held_out {}", 39 - sent)));
    assert_eq!(received(&cluster)[39], "CODE038 CODE038");
    assert_eq!(counts(&cluster, "gifts"), [52 - sent, 38 + sent, 0, 0]);
    let records = cluster.records();
    let state = cluster.state();
    let bodies = records.values().map(|record| record.body.as_bytes());
    let mut stored = bodies.chain(state.node.objects.values().map(|bytes| &bytes[..]));
    assert!(stored.all(|bytes| bytes.windows(4).all(|part| part != b"CODE")));
}

#[tokio::test(start_paused = true)]
async fn a_step_waits_while_its_pool_is_empty_or_expired() {
    let cluster = slow_cluster(7).await;
    let engine = cluster.engine();
    engine.create_coupon_pool("ann", "gifts", "").await.unwrap();
    let steps = [campaigns::send("{{ coupon('gifts') }}")];
    campaigns::start(&cluster, json!({"steps": steps})).await;
    let id = engine.list_deliveries("c", 0).unwrap().remove(0).id;
    assert_eq!(problem(&cluster, &id).await, "coupons_empty");
    assert!(cluster.service().calls.is_empty());
    let reads = cluster.state().reads;
    sleep(20 * SETTLE).await;
    assert_eq!(
        cluster.state().reads,
        reads,
        "a waiting step reads no people"
    );
    let error = engine.delete_coupon_pool("gifts").await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Conflict);

    add(&cluster, "gifts", &codes(0..3), None).await;
    assert_eq!(problem(&cluster, &id).await, "coupons_empty");
    assert_eq!(summary(&cluster.view(&id)), "accepted 3, pending 4");

    // Today is 5 January, 12:00.
    campaigns::control(&cluster, "pause").await;
    add(&cluster, "gifts", &codes(10..20), Some("2026-01-05")).await;
    cluster.skip(Duration::from_secs(11 * 3_600)).await;
    assert_eq!(counts(&cluster, "gifts"), [10, 3, 0, 0]);
    cluster.skip(Duration::from_secs(3_600)).await;
    campaigns::control(&cluster, "resume").await;
    cluster.restart();
    assert_eq!(problem(&cluster, &id).await, "coupons_expired");
    assert_eq!(counts(&cluster, "gifts"), [0, 3, 10, 0]);

    campaigns::control(&cluster, "pause").await;
    add(&cluster, "gifts", &codes(20..30), None).await;
    add(&cluster, "gifts", &codes(30..32), Some("2026-03-01")).await;
    let engine = cluster.engine();
    let extended = engine.set_coupon_expiry("gifts", Some(2), Some("2026-04-01"));
    extended.await.unwrap();
    campaigns::control(&cluster, "resume").await;
    cluster.finished(&id).await;
    assert_eq!(received(&cluster), codes([0, 1, 2, 30, 31, 10, 11]));
}

#[tokio::test(start_paused = true)]
async fn a_repeat_has_the_same_code_and_only_an_unsent_one_returns() {
    let cluster = slow_cluster(6).await;
    create(&cluster, "gifts", &codes(0..12)).await;
    cluster.service().rejected.insert(address(4));
    let busy = Reply::Fail(ChannelError::retry("busy"));
    let lost = Reply::Fail(ChannelError::Unknown("timeout".into()));
    cluster.service().script.extend([busy, Reply::Accept, lost]);
    let id = cluster.deliver(gift()).await;
    let view = cluster.finished(&id).await;
    assert_eq!(
        summary(&view),
        "accepted 3, failed/bad_address 1, unknown/no_response 2"
    );
    cluster.service().rejected.clear();
    cluster.restart();
    control(&cluster, &id, Action::RetryFailed).await;
    cluster.finished(&id).await;
    assert_eq!(received(&cluster), codes([0, 1, 5, 4]));

    let fatal = Reply::Fail(ChannelError::Fatal("wrong password".into()));
    cluster.service().script.push_back(fatal);
    let id = cluster.deliver(gift()).await;
    sleep(SETTLE).await;
    assert_eq!(counts(&cluster, "gifts"), [4, 8, 0, 0]);
    control(&cluster, &id, Action::Cancel).await;
    cluster.finished(&id).await;
    assert_eq!(counts(&cluster, "gifts"), [6, 6, 0, 0]);
    cluster.finished(&cluster.deliver(gift()).await).await;
    assert_eq!(received(&cluster)[4..], codes(6..12));
}

#[tokio::test(start_paused = true)]
async fn a_retry_sends_neither_an_expired_code_nor_a_second_one() {
    let cluster = slow_cluster(1).await;
    create(&cluster, "gifts", &codes(1..2)).await;
    add(&cluster, "gifts", &codes(0..1), Some("2026-01-05")).await;
    cluster.service().rejected.insert(address(0));
    let id = cluster.deliver(gift()).await;
    cluster.finished(&id).await;
    cluster.service().rejected.clear();
    cluster.skip(DAY).await;
    control(&cluster, &id, Action::RetryFailed).await;
    assert_eq!(
        summary(&cluster.finished(&id).await),
        "skipped/coupon_expired 1"
    );
    assert_eq!(counts(&cluster, "gifts"), [1, 1, 0, 0]);
}

#[tokio::test(start_paused = true)]
async fn a_restored_pool_sends_only_new_or_released_codes() {
    let cluster = slow_cluster(3).await;
    create(&cluster, "gifts", &codes(0..10)).await;
    cluster.finished(&cluster.deliver(gift()).await).await;
    cluster.state().cluster_id += 1;
    cluster.restart();
    assert_eq!(counts(&cluster, "gifts"), [0, 3, 0, 7]);
    let id = cluster.deliver(gift()).await;
    assert_eq!(problem(&cluster, &id).await, "coupons_withheld");
    assert_eq!(add(&cluster, "gifts", &codes(0..12), None).await, (2, 10));
    assert_eq!(problem(&cluster, &id).await, "coupons_withheld");
    cluster.engine().release_coupons("gifts").await.unwrap();
    cluster.finished(&id).await;
    assert_eq!(received(&cluster), codes([0, 1, 2, 10, 11, 3]));

    cluster.state().cluster_id += 1;
    cluster.restart();
    cluster.engine().delete_coupon_pool("gifts").await.unwrap();
    create(&cluster, "gifts", &codes(0..13)).await;
    assert_eq!(counts(&cluster, "gifts"), [1, 0, 0, 0]);
}

#[tokio::test(start_paused = true)]
async fn an_issued_code_outlives_its_delivery_and_its_pool() {
    let cluster = slow_cluster(3).await;
    create(&cluster, "gifts", &codes([0, 1, 1, 2, 3, 4, 5, 6, 7])).await;
    create(&cluster, "other", &codes(7..9)).await;
    assert_eq!(counts(&cluster, "other"), [1, 0, 0, 0]);
    let id = cluster.deliver(gift()).await;
    cluster.finished(&id).await;
    retain(&cluster, "1d", None);
    cluster.skip(2 * DAY).await;
    assert!(cluster.engine().delivery(&id).is_err());
    cluster.restart();
    assert_eq!(holders(&cluster, HolderQuery::default()).await, []);
    cluster.finished(&cluster.deliver(gift()).await).await;
    assert_eq!(received(&cluster), codes(0..6));
    assert_eq!(counts(&cluster, "gifts"), [2, 6, 0, 0]);

    cluster.restart();
    cluster.engine().delete_coupon_pool("gifts").await.unwrap();
    assert_eq!(add(&cluster, "other", &codes(0..9), None).await, (2, 7));
    create(&cluster, "gifts", &codes(20..23)).await;
    assert_eq!(counts(&cluster, "gifts"), [3, 0, 0, 0]);
}

#[tokio::test(start_paused = true)]
async fn holders_follow_merges_and_erasures() {
    let cluster = slow_cluster(4).await;
    create(&cluster, "gifts", &codes(0..9)).await;
    for _ in 0..2 {
        cluster.finished(&cluster.deliver(gift()).await).await;
    }
    cluster.people().merge(1, 0);
    let through = cluster.people().erase(3);
    let expected = Vec::from_iter(
        codes([0, 1, 2, 4, 5, 6])
            .into_iter()
            .zip([0, 0, 2, 0, 0, 2]),
    );
    assert_eq!(holders(&cluster, HolderQuery::default()).await, expected);
    while !cluster.engine().purge(through, false).await.unwrap().done {
        sleep(SETTLE).await;
    }
    cluster.restart();
    assert_eq!(holders(&cluster, HolderQuery::default()).await, expected);
    assert_eq!(counts(&cluster, "gifts"), [1, 8, 0, 0]);
    for (code, people) in [
        ("CODE005", vec![0]),
        ("CODE003", vec![]),
        ("CODE008", vec![]),
    ] {
        let query = HolderQuery {
            code: Some(code.to_owned()),
            ..HolderQuery::default()
        };
        let found = holders(&cluster, query).await;
        assert_eq!(
            Vec::from_iter(found.iter().map(|one| one.1)),
            people,
            "{code}"
        );
    }
    let data = cluster.engine().person_data(oneid(0)).await.unwrap();
    let exported = data["coupons"].as_array().unwrap().iter();
    let mut exported = Vec::from_iter(exported.map(|one| one["code"].as_str().unwrap()));
    exported.sort_unstable();
    assert_eq!(exported, codes([0, 1, 4, 5]));
}

#[tokio::test(start_paused = true)]
async fn bad_input_adds_and_sends_nothing() {
    let cluster = slow_cluster(1).await;
    create(&cluster, "gifts", &codes(0..1)).await;
    let engine = cluster.engine();
    for (lines, expires, expected) in [
        (&["Code", "A1"][..], None, "is a column name"),
        (&["A1", "", "A2,10"], None, "line 3 is not one code"),
        (&["A1", "1.23457E+11"], None, "line 2 is a number"),
        (&[" "], None, "1 to 100000 codes"),
        (&["A1"], Some("2026-01-04"), "has passed"),
        (&["A1"], Some("soon"), "is not a date"),
    ] {
        let lines = Vec::from_iter(lines.iter().map(ToString::to_string));
        let error = engine
            .add_coupons("gifts", &lines, expires)
            .await
            .unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
    assert_eq!(counts(&cluster, "gifts"), [1, 0, 0, 0]);
    let error = engine
        .create_coupon_pool("", "GIFTS", "")
        .await
        .unwrap_err();
    assert_eq!(error.kind(), ErrorKind::AlreadyExists);
    let create = async |text: &str| {
        let spec = Cluster::spec(json!({"content": {"text": text}}));
        engine
            .create_delivery("", spec, "")
            .await
            .unwrap_err()
            .to_string()
    };
    assert_eq!(
        create("{{ coupon('nope') }}").await,
        "coupon pool `nope` does not exist"
    );
    assert!(
        create("{{ event.store }}")
            .await
            .contains("starts on an event")
    );
}

#[tokio::test(start_paused = true)]
async fn a_rehearsal_on_a_sandbox_uses_up_no_code() {
    let cluster = campaigns::cluster_of(0, 3).await;
    cluster.channel("main", json!({"settings": {}})).await;
    create(&cluster, "gifts", &codes(0..2)).await;
    let (engine, spec) = (cluster.engine(), Cluster::spec(gift()));
    let plan = engine.plan_delivery("ann", &spec).await.unwrap();
    assert_eq!((plan.recipients, plan.coupons), (3, Vec::new()));
    cluster.finished(&cluster.deliver(gift()).await).await;
    assert_eq!(received(&cluster), ["SAMPLE0"; 3]);
    assert_eq!(counts(&cluster, "gifts"), [2, 0, 0, 0]);
    let inbox = engine.inbox("ann", "main", 0).await.unwrap();
    let texts = Vec::from_iter(inbox.iter().map(|one| &one.content["text"]));
    assert_eq!(texts, ["SAMPLE0"; 3]);
}
