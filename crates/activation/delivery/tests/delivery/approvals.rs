//! What a send or a campaign waits for: its time, a confirmed size, and a second user's approval.

use std::time::Duration;

use serde_json::{Value as Json, json};
use tagma_core::ErrorKind;
use tagma_delivery::{
    Action, Approval, ApprovalCause, DeliveryPolicy, DeliveryState, Review,
    campaign::{CampaignSpec, CampaignState, approval_warning},
};
use tokio::time::sleep;

use crate::{
    campaigns::{DAY, SETTLE, cluster_of, document, info, recipients, send, start},
    host::{Cluster, Faults, oneid, until},
};

/// 22 hours after the test cluster's start.
const TOMORROW: &str = "2026-01-06 10:00";

async fn set_limit(cluster: &Cluster, approve_above: Option<u64>) {
    let policy = DeliveryPolicy {
        approve_above,
        ..DeliveryPolicy::default()
    };
    let engine = cluster.engine();
    engine.set_delivery_policy(policy, None).await.unwrap();
}

/// With 0 people, a rejection.
fn review(reviewer: &str, people: u64) -> Review {
    Review {
        reviewer: reviewer.to_owned(),
        approves: people > 0,
        people,
        ..Review::default()
    }
}

fn summary(approval: Option<Approval>) -> (&'static str, Option<ApprovalCause>, u64) {
    let approval = approval.expect("an approval");
    (approval.state(), approval.cause, approval.people)
}

fn sent(cluster: &Cluster) -> usize {
    cluster.service().received.len()
}

async fn review_send(cluster: &Cluster, id: &str, review: Review) -> Option<ErrorKind> {
    let result = cluster.engine().review_delivery(id, &review).await;
    sleep(SETTLE).await;
    result.err().map(|error| error.kind())
}

async fn review_campaign(cluster: &Cluster, mut review: Review) -> Option<ErrorKind> {
    if review.content_id.is_empty() {
        review.content_id = info(cluster).approval.unwrap().content_id;
    }
    let result = cluster.engine().review_campaign("c", &review).await;
    sleep(SETTLE).await;
    result.err().map(|error| error.kind())
}

async fn edit(cluster: &Cluster, editor: &str, keys: Json) {
    let (engine, json, revision) = (cluster.engine(), document(&keys), info(cluster).revision);
    engine.save_campaign(editor, &json, revision).await.unwrap();
    sleep(SETTLE).await;
}

#[tokio::test(start_paused = true)]
async fn a_send_freezes_its_audience_at_its_time() {
    let cluster = cluster_of(0, 3).await;
    let id = cluster.deliver(json!({"send_at": TOMORROW})).await;
    let spec = Cluster::spec(json!({"send_at": TOMORROW}));
    let plan = cluster.engine().plan_delivery("ann", &spec).await.unwrap();
    let time = cluster.view(&id).send_at.unwrap();
    assert!(plan.send_at == Some(time) && plan.ends_at >= Some(time));
    cluster.restart();
    cluster.skip(Duration::from_secs(22 * 3_600 - 30)).await;
    assert_eq!(cluster.view(&id).state, DeliveryState::Scheduled);
    cluster.people().add(3..5);
    cluster.people().delete(0);
    assert_eq!(cluster.finished(&id).await.audience, 4);
    assert!((time..time + 2_000_000).contains(&cluster.service().calls[0].0));

    cluster.skip(DAY).await;
    let error = cluster.engine().create_delivery("ann", spec, "").await;
    assert!(error.unwrap_err().to_string().contains("in the past"));
    let date = r#"{"channel": "main", "send_at": "2027-01-01"}"#;
    assert!(tagma_delivery::spec::DeliverySpec::from_json(date).is_err());
}

#[tokio::test(start_paused = true)]
async fn a_send_pauses_if_its_audience_outgrows_what_was_confirmed() {
    let cluster = cluster_of(0, 3).await;
    let (engine, spec) = (
        cluster.engine(),
        Cluster::spec(json!({"send_at": TOMORROW})),
    );
    let create = |limit| engine.create_confirmed_delivery("ann", spec.clone(), "", Some(limit));
    assert_eq!(create(2).await.unwrap_err().kind(), ErrorKind::Conflict);
    let id = create(3).await.unwrap().id;
    cluster.people().add(3..4);
    cluster.skip(DAY).await;
    let view = cluster.view(&id);
    assert_eq!((view.state, sent(&cluster)), (DeliveryState::Paused, 0));
    assert!(view.problem.contains("grown to 4"), "{}", view.problem);
    cluster.people().add(4..9);
    engine.control_delivery(&id, Action::Resume).await.unwrap();
    cluster.finished(&id).await;
    assert_eq!(sent(&cluster), 4);
}

#[tokio::test(start_paused = true)]
async fn a_large_send_needs_a_second_user_and_again_if_it_grows() {
    let cluster = cluster_of(0, 6).await;
    set_limit(&cluster, Some(5)).await;
    let id = cluster.deliver(json!({"send_at": TOMORROW})).await;
    let (size, growth) = (Some(ApprovalCause::Size), Some(ApprovalCause::Growth));
    assert_eq!(summary(cluster.view(&id).approval), ("pending", size, 6));
    for (review, error) in [
        (review("ann", 6), Some(ErrorKind::PermissionDenied)),
        (review("bo", 5), Some(ErrorKind::Conflict)),
        (review("bo", 7), None),
        (review("bo", 7), None),
        (review("bo", 0), Some(ErrorKind::Conflict)),
    ] {
        assert_eq!(review_send(&cluster, &id, review).await, error);
    }
    assert_eq!(cluster.view(&id).state, DeliveryState::Scheduled);
    cluster.people().add(6..8);
    cluster.skip(DAY).await;
    for action in [Action::Pause, Action::Resume, Action::RetryFailed] {
        let engine = cluster.engine();
        engine.control_delivery(&id, action).await.unwrap();
        sleep(SETTLE).await;
    }
    let view = cluster.view(&id);
    assert_eq!(view.state, DeliveryState::AwaitingApproval);
    assert_eq!(summary(view.approval), ("pending", growth, 8));
    assert_eq!(sent(&cluster), 0);
    // The audience is frozen, so the approval is for exactly these people.
    cluster.people().add(8..20);
    assert_eq!(review_send(&cluster, &id, review("bo", 8)).await, None);
    assert_eq!(recipients(&cluster, "Hi"), Vec::from_iter(0..8));

    let id = cluster.deliver(json!({})).await;
    assert_eq!(review_send(&cluster, &id, review("bo", 0)).await, None);
    let view = cluster.view(&id);
    assert_eq!(view.state, DeliveryState::Cancelled);
    assert_eq!((summary(view.approval).0, sent(&cluster)), ("rejected", 8));

    // A relaxed policy sends nothing by itself, but lets the author decide.
    let id = cluster.deliver(json!({})).await;
    set_limit(&cluster, None).await;
    sleep(SETTLE).await;
    assert_eq!(sent(&cluster), 8);
    assert_eq!(review_send(&cluster, &id, review("ann", 999)).await, None);
    assert_eq!(summary(cluster.view(&id).approval), ("approved", None, 20));
    assert_eq!(sent(&cluster), 28);
}

#[tokio::test(start_paused = true)]
async fn no_crash_lets_a_grown_send_or_a_large_campaign_pass() {
    for seed in 0..20 {
        let cluster = cluster_of(seed, 3).await;
        set_limit(&cluster, Some(5)).await;
        let id = cluster.deliver(json!({"send_at": TOMORROW})).await;
        start(&cluster, json!({"start": {"at": TOMORROW}})).await;
        assert!(cluster.view(&id).approval.is_none() && info(&cluster).approval.is_none());
        cluster.people().add(3..6);
        cluster.state().faults = Faults {
            crashes: 0.1,
            host_errors: 0.1,
            ..Faults::default()
        };
        cluster.skip(DAY).await;
        until(|| cluster.view(&id).audience == 6 && info(&cluster).approval.is_some()).await;
        sleep(SETTLE).await;
        assert_eq!(cluster.view(&id).state, DeliveryState::AwaitingApproval);
        assert_eq!((sent(&cluster), info(&cluster).entered), (0, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn a_scheduled_campaign_is_approved_ahead_and_a_smaller_audience_needs_no_approval() {
    let cluster = cluster_of(0, 6).await;
    set_limit(&cluster, Some(5)).await;
    let keys = |audience: &str| json!({"start": {"schedule": "0 10 * * *"}, "audience": audience});
    start(&cluster, keys("true")).await;
    let pending = ("pending", Some(ApprovalCause::Size), 6);
    assert_eq!(summary(info(&cluster).approval), pending);
    edit(&cluster, "ann", keys("false")).await;
    assert_eq!(info(&cluster).approval, None);
    edit(&cluster, "ann", keys("true")).await;
    assert_eq!(review_campaign(&cluster, review("bo", 0)).await, None);
    cluster.skip(DAY).await;
    assert!(info(&cluster).problem.contains("rejected") && sent(&cluster) == 0);
    assert_eq!(review_campaign(&cluster, review("bo", 6)).await, None);
    assert_eq!(recipients(&cluster, "a"), Vec::from_iter(0..6));
}

#[tokio::test(start_paused = true)]
async fn a_trigger_counts_its_entries_of_24_hours_and_loses_none_while_it_waits() {
    let cluster = cluster_of(0, 20).await;
    set_limit(&cluster, Some(5)).await;
    let steps = json!([send("a"), {"wait": "1h"}, send("b")]);
    start(&cluster, json!({"start": {"enters": "s"}, "steps": steps})).await;
    let enter = async |numbers: std::ops::Range<u32>| {
        for number in numbers {
            cluster.people().entered.push(oneid(number));
            sleep(Duration::from_secs(2)).await;
        }
    };
    enter(0..5).await;
    cluster.skip(DAY).await;
    enter(5..12).await;
    let pending = |cause, people| ("pending", Some(cause), people);
    let found = summary(info(&cluster).approval);
    assert_eq!(found, pending(ApprovalCause::Size, 6));
    cluster.restart();
    cluster.skip(Duration::from_secs(2 * 3_600)).await;
    assert_eq!(recipients(&cluster, "b"), Vec::from_iter(0..10));
    let denied = Some(ErrorKind::PermissionDenied);
    assert_eq!(review_campaign(&cluster, review("ann", 9)).await, denied);
    assert_eq!(review_campaign(&cluster, review("bo", 6)).await, None);
    let found = summary(info(&cluster).approval);
    assert_eq!(found, pending(ApprovalCause::Growth, 7));
    assert_eq!(review_campaign(&cluster, review("bo", 9)).await, None);
    assert_eq!(recipients(&cluster, "a"), Vec::from_iter(0..12));
    assert_eq!(info(&cluster).state, CampaignState::Running);
}

#[tokio::test(start_paused = true)]
async fn the_edit_of_a_large_campaign_takes_effect_only_as_it_was_approved() {
    let cluster = cluster_of(0, 6).await;
    let wait = json!({"wait": "1d"});
    let keys = |text: &str| json!({"steps": [wait, send(text), wait, send(text), wait]});
    start(&cluster, keys("a")).await;
    set_limit(&cluster, Some(5)).await;
    let mut titled = keys("a");
    titled["title"] = json!("Spring");
    edit(&cluster, "ann", titled).await;
    assert_eq!(info(&cluster).approval, None);

    let spec = CampaignSpec::parse(&document(&keys("b"))).unwrap();
    let warning = approval_warning(cluster.records().iter(), &spec);
    assert!(warning.unwrap().unwrap().contains("concerns 6 people"));
    edit(&cluster, "bo", keys("b")).await;
    let reviewed = info(&cluster).approval.unwrap();
    assert_eq!(reviewed.cause, Some(ApprovalCause::Edit));
    let denied = Some(ErrorKind::PermissionDenied);
    assert_eq!(review_campaign(&cluster, review("bo", 6)).await, denied);
    cluster.restart();
    cluster.skip(DAY).await;
    assert_eq!((recipients(&cluster, "a").len(), sent(&cluster)), (6, 6));

    edit(&cluster, "bo", keys("c")).await;
    let outdated = Review {
        content_id: reviewed.content_id,
        ..review("ann", 6)
    };
    let conflict = Some(ErrorKind::Conflict);
    assert_eq!(review_campaign(&cluster, outdated).await, conflict);
    assert_eq!(review_campaign(&cluster, review("ann", 6)).await, None);
    edit(&cluster, "bo", keys("d")).await;
    cluster.skip(DAY).await;
    assert_eq!((recipients(&cluster, "c").len(), sent(&cluster)), (6, 12));
    // Undoing the edit leaves nothing to approve.
    edit(&cluster, "bo", keys("c")).await;
    assert_eq!(summary(info(&cluster).approval), ("approved", None, 6));
}

#[tokio::test(start_paused = true)]
async fn an_approval_does_not_cover_a_redefined_segment() {
    let cluster = cluster_of(0, 6).await;
    let define = |text: &str| cluster.people().segments = [("s".into(), text.into())].into();
    define("first");
    set_limit(&cluster, Some(5)).await;
    let id = cluster.deliver(json!({"send_at": TOMORROW})).await;
    start(&cluster, json!({"start": {"at": TOMORROW}})).await;
    let approvals = || [cluster.view(&id).approval, info(&cluster).approval];
    let [of_send, of_campaign] = approvals().map(|approval| Review {
        content_id: approval.unwrap().content_id,
        ..review("bo", 9)
    });
    define("second");
    let conflict = Some(ErrorKind::Conflict);
    assert_eq!(review_send(&cluster, &id, of_send).await, conflict);
    assert_eq!(review_campaign(&cluster, of_campaign).await, conflict);
    let approve = async || {
        assert_eq!(review_send(&cluster, &id, review("bo", 9)).await, None);
        assert_eq!(review_campaign(&cluster, review("bo", 9)).await, None);
    };
    approve().await;
    assert_eq!(approvals().map(summary), [("approved", None, 9); 2]);

    define("third");
    cluster.restart();
    cluster.skip(DAY).await;
    let pending = ("pending", Some(ApprovalCause::Redefinition), 6);
    assert_eq!(approvals().map(summary), [pending; 2]);
    assert_eq!(sent(&cluster), 0);
    approve().await;
    assert_eq!(sent(&cluster), 12);
}

#[tokio::test(start_paused = true)]
async fn the_limit_applies_to_the_sum_of_an_authors_sends_in_a_day() {
    let cluster = cluster_of(0, 3).await;
    set_limit(&cluster, Some(5)).await;
    cluster.finished(&cluster.deliver(json!({})).await).await;
    let second = cluster.deliver(json!({"title": "second"})).await;
    sleep(SETTLE).await;
    let own = review_send(&cluster, &second, review("ann", 3)).await;
    assert_eq!(
        (own, sent(&cluster)),
        (Some(ErrorKind::PermissionDenied), 3)
    );
    cluster.skip(DAY).await;
    cluster
        .finished(&cluster.deliver(json!({"title": "third"})).await)
        .await;
    assert_eq!(sent(&cluster), 6);
}

#[tokio::test(start_paused = true)]
async fn an_approval_does_not_cover_a_changed_tag_or_channel() {
    for changes_channel in [false, true] {
        let cluster = cluster_of(0, 6).await;
        set_limit(&cluster, Some(5)).await;
        let id = cluster.deliver(json!({"send_at": TOMORROW})).await;
        assert_eq!(review_send(&cluster, &id, review("bo", 6)).await, None);
        if changes_channel {
            cluster
                .channel("main", json!({"require_opt_in": true}))
                .await;
        } else {
            cluster
                .people()
                .inputs
                .insert("tag tier".into(), "new".into());
        }
        cluster.skip(DAY).await;
        assert_eq!(
            summary(cluster.view(&id).approval),
            ("pending", Some(ApprovalCause::Redefinition), 6)
        );
    }
}
