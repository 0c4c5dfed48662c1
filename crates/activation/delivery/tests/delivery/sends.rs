//! The gate, content, and the actions on a send.

use std::time::Duration;

use serde_json::json;
use tagma_channels::ChannelError;
use tagma_core::{ErrorKind, Value};
use tagma_delivery::{Action, DeliveryState, Outcome, TestSend, spec::ChannelDocument};
use tokio::time::sleep;

use crate::{
    checks::{check_send, summary},
    host::{Cluster, Reply, address, oneid, until},
};

/// People `0..count` on a channel that makes one call of two people at a time.
pub(crate) async fn slow_cluster(count: u32) -> Cluster {
    let cluster = Cluster::start(0);
    cluster.people().add(0..count);
    cluster.service().limits.concurrent_calls = 1;
    cluster.channel("main", json!({"batch_size": 2})).await;
    cluster
}

pub(crate) async fn control(cluster: &Cluster, id: &str, action: Action) {
    cluster
        .retry(async |engine| engine.control_delivery(id, action).await)
        .await;
}

#[tokio::test(start_paused = true)]
async fn the_dry_run_predicts_each_rule_of_the_send() {
    let cluster = Cluster::start(0);
    cluster.people().add(0..7);
    cluster
        .people()
        .add_contact(1, &address(0).to_uppercase(), "amy");
    cluster.people().add_contact(2, "not an address", "amy");
    (0..8)
        .filter(|&n| n != 5)
        .for_each(|n| cluster.people().set_text(n, "name", "Li"));
    cluster.people().set(6, "earlier", Value::Bool(true));
    let caps = json!([{"messages": 1, "per": "1d"}]);
    cluster
        .channel("main", json!({"require_opt_in": true, "caps": caps}))
        .await;
    let engine = cluster.engine();
    let opted_in = [0, 5, 6].map(address);
    cluster.opt_in("main", &opted_in).await;
    cluster.opt_out_people("main", &[oneid(3)]).await;
    cluster
        .finished(&cluster.deliver(json!({"audience": "earlier"})).await)
        .await;

    let spec = json!({"content": {"text": "Hi {{ name }}"}});
    let plan = engine
        .plan_delivery("ann", &Cluster::spec(spec.clone()))
        .await
        .unwrap();
    let removed = plan
        .removed
        .iter()
        .map(|count| format!("{} {}", count.reason, count.people));
    assert_eq!(
        Vec::from_iter(removed).join(", "),
        "opted_out 1, no_address 2, no_opt_in 1, duplicate_address 1, missing_value 1, \
         frequency_cap 1"
    );
    assert_eq!(
        (plan.audience, plan.recipients, cluster.state().rows.len()),
        (8, 1, 1)
    );
    let view = cluster.finished(&cluster.deliver(spec).await).await;
    for planned in &plan.removed {
        let found = view
            .outcomes
            .iter()
            .find(|count| count.reason == planned.reason);
        assert_eq!(found.unwrap().people, planned.people);
    }
    assert_eq!(cluster.service().addresses(), [address(0), address(6)]);
}

#[tokio::test(start_paused = true)]
async fn variants_follow_layers_and_weights_and_share_calls_by_content() {
    let cluster = Cluster::start(0);
    cluster.people().add(0..3_000);
    (0..3_000).for_each(|n| cluster.people().set(n, "tier", Value::Int((n % 3).into())));
    cluster.service().limits.same_content = true;
    cluster.channel("main", json!({})).await;
    let variants = json!([
        {"name": "a", "layer": 0, "weight": 3, "content": {"text": "A"}},
        {"name": "b", "layer": 0, "weight": 1, "content": {"text": "B"}},
        {"name": "c", "layer": "1", "content": {"text": "C"}},
    ]);
    let id = cluster
        .deliver(json!({"layer": "tier", "variants": variants, "content": null}))
        .await;
    let ledger = check_send(&cluster, &id).await;
    let count = |layer, name| {
        ledger
            .iter()
            .filter(|e| e.layer == layer && e.variant == name)
            .count()
    };
    assert!((680..820).contains(&count("0", "a")));
    assert_eq!(
        (count("0", "a") + count("0", "b"), count("1", "c")),
        (1_000, 1_000)
    );
    assert_eq!(
        summary(&cluster.view(&id)),
        "accepted 2000, skipped/no_variant 1000"
    );
    let service = cluster.service();
    assert_eq!(service.calls.len(), 3);
    for (_, batch) in &service.calls {
        assert!(
            batch
                .messages
                .iter()
                .all(|one| one.content == batch.messages[0].content)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn people_who_merge_or_leave_during_a_send_get_at_most_one_message() {
    let cluster = slow_cluster(40).await;
    let id = cluster.deliver(json!({})).await;
    until(|| cluster.service().received.len() >= 4).await;
    // Without a new read of the people: 38 would go to its own address.
    cluster.people().merge(38, 1);
    cluster.people().merge(0, 39);
    until(|| cluster.service().received.len() >= 10).await;
    control(&cluster, &id, Action::Pause).await;
    sleep(Duration::from_secs(2)).await;
    cluster.people().delete(37);
    cluster.people().merge(35, 36);
    cluster.restart();
    control(&cluster, &id, Action::Resume).await;
    check_send(&cluster, &id).await;
    assert_eq!(
        summary(&cluster.view(&id)),
        "accepted 36, skipped/gone 1, skipped/merged 3"
    );
}

#[tokio::test(start_paused = true)]
async fn pause_stops_calls_and_cancel_skips_the_rest() {
    let cluster = slow_cluster(100).await;
    let id = cluster.deliver(json!({})).await;
    until(|| cluster.service().received.len() >= 10).await;
    control(&cluster, &id, Action::Pause).await;
    let calls = cluster.service().calls.len();
    sleep(Duration::from_secs(5)).await;
    cluster.restart();
    sleep(Duration::from_secs(5)).await;
    assert_eq!(cluster.view(&id).state, DeliveryState::Paused);
    let in_use = cluster.delete_channel("main").await.unwrap_err();
    assert_eq!(in_use.kind(), ErrorKind::Conflict);
    control(&cluster, &id, Action::Cancel).await;
    check_send(&cluster, &id).await;
    let expected = format!(
        "accepted {}, skipped/cancelled {}",
        2 * calls,
        100 - 2 * calls
    );
    assert_eq!(summary(&cluster.view(&id)), expected);
    assert!(
        cluster
            .engine()
            .control_delivery(&id, Action::RetryFailed)
            .await
            .is_err()
    );
    cluster.delete_channel("main").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_retry_sends_only_to_the_failed() {
    let cluster = slow_cluster(6).await;
    cluster.service().rejected.insert(address(4));
    cluster.service().script.push_back(Reply::TimeoutAfter);
    let id = cluster.deliver(json!({})).await;
    let view = cluster.finished(&id).await;
    assert_eq!(
        summary(&view),
        "accepted 3, failed/bad_address 1, unknown/no_response 2"
    );
    cluster.service().rejected.clear();
    // After a restore, the failed may already have been retried.
    cluster.state().cluster_id = 2;
    control(&cluster, &id, Action::RetryFailed).await;
    assert_eq!(cluster.view(&id).state, DeliveryState::Paused);
    control(&cluster, &id, Action::Resume).await;
    check_send(&cluster, &id).await;
    assert_eq!(
        summary(&cluster.view(&id)),
        "accepted 4, unknown/no_response 2"
    );
}

#[tokio::test(start_paused = true)]
async fn problems_that_a_user_must_fix_pause_the_send() {
    let cluster = slow_cluster(100).await;
    let id = cluster.deliver(json!({})).await;
    let paused_for = async |text: &str| {
        until(|| cluster.view(&id).state == DeliveryState::Paused).await;
        sleep(Duration::from_secs(2)).await;
        let problem = cluster.view(&id).problem;
        assert!(problem.contains(text), "{problem}");
    };
    let fatal = ChannelError::Fatal("the account has no balance: top it up".into());
    cluster.service().script.push_back(Reply::Fail(fatal));
    paused_for("top it up").await;
    assert_eq!(summary(&cluster.view(&id)), "pending 100");

    cluster
        .service()
        .script
        .extend(vec![Reply::TimeoutAfter; 8]);
    control(&cluster, &id, Action::Resume).await;
    paused_for("unknown outcome").await;

    cluster.people().disabled.insert("ann".to_owned());
    control(&cluster, &id, Action::Resume).await;
    paused_for("`ann` is disabled").await;

    cluster.people().disabled.clear();
    control(&cluster, &id, Action::Resume).await;
    cluster.state().cluster_id = 2;
    cluster.restart();
    paused_for("restored from a backup").await;
    assert_eq!(
        summary(&cluster.view(&id)),
        "pending 84, unknown/no_response 16"
    );

    control(&cluster, &id, Action::Resume).await;
    check_send(&cluster, &id).await;
    assert_eq!(cluster.service().received.len(), 100);
}

#[tokio::test(start_paused = true)]
async fn an_idempotent_service_gets_the_same_batch_again() {
    let cluster = Cluster::start(0);
    cluster.people().add(0..2);
    cluster.service().limits.repeat_window = Some(Duration::from_secs(60));
    cluster.channel("main", json!({})).await;
    let busy = Reply::Fail(ChannelError::retry_after(Duration::from_secs(20), "busy"));
    cluster.service().script.extend([Reply::TimeoutAfter, busy]);
    let id = cluster.deliver(json!({})).await;
    check_send(&cluster, &id).await;
    assert_eq!(summary(&cluster.view(&id)), "accepted 2");
    let calls = cluster.service().calls.clone();
    assert!(calls.len() == 3 && calls.iter().all(|call| call.1 == calls[0].1));
    assert!(calls[2].0 - calls[1].0 >= 20_000_000);
}

#[tokio::test(start_paused = true)]
async fn a_request_id_creates_one_delivery_which_starts_at_once() {
    let cluster = slow_cluster(2).await;
    let (engine, spec, start) = (cluster.engine(), Cluster::spec(json!({})), cluster.now());
    let first = engine
        .create_delivery("ann", spec.clone(), "r")
        .await
        .unwrap();
    assert_eq!(
        engine.create_delivery("ann", spec, "r").await.unwrap().id,
        first.id
    );
    let other = engine
        .create_delivery("ann", Cluster::spec(json!({"title": "x"})), "r")
        .await;
    assert_eq!(other.unwrap_err().kind(), ErrorKind::AlreadyExists);
    check_send(&cluster, &first.id).await;
    assert!(cluster.service().calls[0].0 - start < 100_000);
    assert_eq!(engine.list_deliveries("", 0).unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn previews_test_sends_and_the_inbox_render_a_persons_tags() {
    let cluster = slow_cluster(3).await;
    cluster.people().set_text(0, "name", "Li");
    cluster.people().set_text(2, "name", "Wu");
    let content = json!({"content": {"text": "Hi {{ name }}"}});
    let (engine, spec) = (cluster.engine(), Cluster::spec(content.clone()));
    assert_eq!(spec.tags(), ["name"]);
    assert_eq!(
        engine
            .preview("ann", &spec, None, None)
            .await
            .unwrap()
            .content["text"],
        "Hi Li"
    );
    let nick = Cluster::spec(json!({"content": {"text": "{{ nick }}"}}));
    cluster.people().set_text(2, "nick", "W");
    assert_eq!(
        engine
            .preview("ann", &nick, None, None)
            .await
            .unwrap()
            .oneid,
        oneid(2)
    );
    let preview = engine
        .preview("ann", &spec, Some(oneid(1)), None)
        .await
        .unwrap();
    assert_eq!(preview.skip_reason, "missing_value");

    let test = TestSend {
        address: address(9),
        ..TestSend::default()
    };
    assert_eq!(
        engine.send_test("ann", &spec, &test).await.unwrap().0,
        Outcome::Accepted
    );
    cluster.opt_out("main", &[address(9)]).await;
    assert_eq!(
        engine.send_test("ann", &spec, &test).await.unwrap().1,
        "opted_out"
    );
    assert_eq!(cluster.service().addresses(), [address(9)]);

    cluster.finished(&cluster.deliver(content).await).await;
    cluster
        .people()
        .scopes
        .insert("bob".to_owned(), "name = 'Li'".to_owned());
    for (viewer, expected) in [("ann", "Hi Wu;Hi Li"), ("bob", "Hi Li")] {
        let inbox = engine.inbox(viewer, "main", 0).await.unwrap();
        let texts = Vec::from_iter(inbox.iter().map(|message| message.content["text"].as_str()));
        assert_eq!(texts.join(";"), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn invalid_documents_say_what_is_wrong() {
    for (key, value, problem) in [
        ("kind", json!("fax"), "unknown channel kind"),
        ("adress", json!("x"), "unknown field `adress`"),
        ("address", json!("a.b.c"), "table.column"),
        ("staff", json!("a.b"), "only channels to WeCom"),
        (
            "quiet_hours",
            json!({"from": "25:00", "to": "08:00"}),
            "two different times",
        ),
        (
            "caps",
            json!([{"messages": 1, "per": "1y"}]),
            "not a duration",
        ),
        ("rate", json!([{"people": 0, "per": "1m"}]), "at least 1"),
        ("batch_size", json!("many"), "`batch_size`: invalid type"),
    ] {
        let mut document = json!({"channel": "main", "kind": "sandbox"});
        document[key] = value;
        let error = ChannelDocument::from_json(&document.to_string()).unwrap_err();
        assert!(error.to_string().contains(problem), "{error}");
    }
    let cluster = slow_cluster(1).await;
    for (spec, problem) in [
        (json!({"channel": "other"}), "does not exist"),
        (json!({"audience": null}), "needs an `audience`"),
        (json!({"set": "vip"}), "cannot have `set`"),
        (json!({"content": null}), "text"),
    ] {
        let error = cluster
            .engine()
            .create_delivery("ann", Cluster::spec(spec), "")
            .await;
        assert!(
            error.unwrap_err().to_string().contains(problem),
            "{problem}"
        );
    }
}
