//! What applies to which purpose: refusals of contact, personalization and sharing.

use serde_json::json;
use tagma_channels::{Callback, CallbackEvent};
use tagma_core::{catalog::Purpose, outbound::Medium, schema::Name};
use tagma_delivery::{
    Action, Consent,
    campaign::{CampaignSpec, TrialInput},
    consent::{ConsentChange, ConsentColumn, Source},
    spec::ChannelDocument,
    task::PhoneState,
};
use tokio::time::sleep;

use crate::{
    campaigns::{SETTLE, cluster_of, document, recipients, rows, start},
    checks::summary,
    erasure::{admin, tasks},
    host::{Cluster, address, oneid},
    syncs::{outside, run, spec, sync_cluster},
};

fn refuse(cluster: &Cluster, purpose: Purpose, numbers: impl IntoIterator<Item = u32>) {
    let refusals = numbers.into_iter().map(|number| (purpose, oneid(number)));
    cluster.people().refusals.extend(refusals);
}

/// Two people named Li, of whom person 1 refuses personalization.
async fn two_people() -> Cluster {
    let cluster = cluster_of(0, 2).await;
    (0..2).for_each(|number| cluster.people().set_text(number, "name", "Li"));
    refuse(&cluster, Purpose::Personalization, [1]);
    cluster
}

#[tokio::test(start_paused = true)]
async fn a_refusal_of_personalization_gives_the_default_variant_without_tags() {
    let cluster = two_people().await;
    let variants = json!([
        {"name": "own", "layer": "Li", "content": {"text": "For {{ name }}"}},
        {"name": "rest", "content": {"text": "Hi {{ name | default('there') }}"}},
    ]);
    let keys = json!({"layer": "name", "variants": variants});
    let (engine, spec) = (cluster.engine(), Cluster::spec(keys.clone()));
    let preview = engine.preview("", &spec, Some(oneid(1)), None).await;
    assert_eq!(preview.unwrap().content["text"], "Hi there");
    cluster.finished(&cluster.deliver(keys).await).await;
    assert_eq!(recipients(&cluster, "For Li"), [0]);
    assert_eq!(recipients(&cluster, "Hi there"), [1]);

    let keys = json!({"content": {"text": "Dear {{ name }}"}});
    let spec = Cluster::spec(keys.clone());
    let plan = engine.plan_delivery("", &spec).await.unwrap();
    assert_eq!(plan.removed[0].reason, "personalization_refused");
    let view = cluster.finished(&cluster.deliver(keys).await).await;
    let expected = "accepted 1, skipped/personalization_refused 1";
    assert_eq!((summary(&view).as_str(), plan.recipients), (expected, 1));
}

#[tokio::test(start_paused = true)]
async fn staff_get_alerts_and_reasons_but_no_personalized_text() {
    let cluster = two_people().await;
    cluster.channel("staff", json!({"address": null})).await;
    let (reason, text) = ("Call {{ name }}", "Hi {{ name | default('there') }}");
    let steps = json!([
        {"alert": {"channel": "staff", "content": {"text": "About {{ name }}"}}},
        {"task": {"assignee": "owner", "reason": reason, "text": text}},
    ]);
    start(&cluster, json!({"steps": steps})).await;
    assert_eq!(recipients(&cluster, "About Li"), [0, 1]);
    let tasks = tasks(&cluster, false).await;
    let texts = Vec::from_iter(tasks.iter().map(|one| (&*one.reason, &*one.text)));
    assert_eq!(texts, [("Call Li", "Hi Li"), ("Call Li", "Hi there")]);
}

#[tokio::test(start_paused = true)]
async fn only_a_third_party_omits_people_who_refuse_sharing() {
    let cluster = cluster_of(0, 3).await;
    refuse(&cluster, Purpose::Sharing, [2]);
    let own = cluster.finished(&cluster.deliver(json!({})).await).await;
    assert_eq!(summary(&own), "accepted 3");
    cluster.channel("main", json!({"third_party": true})).await;
    let (engine, spec) = (cluster.engine(), Cluster::spec(json!({})));
    assert_eq!(engine.plan_delivery("", &spec).await.unwrap().recipients, 2);
    let shared = cluster.finished(&cluster.deliver(json!({})).await).await;
    assert_eq!(summary(&shared), "accepted 2, skipped/sharing_refused 1");

    let is_third_party = |kind: &str| {
        let document = json!({"channel": "c", "kind": kind});
        let document: ChannelDocument = serde_json::from_value(document).unwrap();
        document.is_third_party()
    };
    let kinds = tagma_channels::kinds().iter().map(|kind| kind.name);
    let found = Vec::from_iter(kinds.filter(|kind| is_third_party(kind)));
    assert_eq!(found, ["tencent_ads", "ocean_engine", "meta_ads"]);
}

#[tokio::test(start_paused = true)]
async fn people_who_refuse_sharing_leave_a_partners_set_without_a_run() {
    let cluster = sync_cluster(0, 40).await;
    let settings = json!({"url": "http://127.0.0.1/", "secret": "env:TAGMA_SECRET_HOOK"});
    let keys = json!({"kind": "webhook_sync", "settings": settings, "third_party": true});
    cluster.channel("main", keys).await;
    refuse(&cluster, Purpose::Sharing, [0]);
    let id = cluster.deliver(spec(None)).await;
    cluster.finished(&id).await;
    assert_eq!(outside(&cluster), (1..40).map(address).collect());
    refuse(&cluster, Purpose::Sharing, 1..20);
    sleep(SETTLE).await;
    assert_eq!(outside(&cluster), (20..40).map(address).collect());
    assert_eq!(cluster.view(&id).sync.unwrap().members, 20);
    cluster.people().refusals.clear();
    run(&cluster, &id, Action::RunSync).await;
    assert_eq!(outside(&cluster), (0..40).map(address).collect());
}

/// Person 0 says no to `medium` in a column, 1 opts out through the API, and 2 replies STOP.
async fn refuse_contact(cluster: &Cluster, medium: Medium) {
    let column = ConsentColumn {
        table: Name::new("members").unwrap(),
        column: Name::new("marketing").unwrap(),
        is_ignored: false,
        medium,
        topic: String::new(),
        agrees: ["yes".to_owned()].into(),
        blank_agrees: true,
        latest_row: false,
    };
    let engine = cluster.engine();
    engine.set_consent_column(&column, true).await.unwrap();
    let now = cluster.now();
    cluster.people().consent.load(now, &[(0, 10, "no", 1)]);
    let addresses = [address(1)];
    let by_staff = ConsentChange {
        consent: Consent::OptedOut,
        source: Source::Staff,
        topic: "",
        overrides: None,
    };
    let opt_out = engine.change_consent("", "main", by_staff, &addresses, &[]);
    opt_out.await.unwrap();
    let stop = CallbackEvent::OptOut {
        address: address(2),
    };
    cluster.service().events.push(stop);
    let request = Callback::default();
    engine.receive_callback("main", &request).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn only_a_stop_blocks_a_service_message_and_a_refusal_covers_only_its_medium() {
    let cluster = cluster_of(0, 4).await;
    refuse_contact(&cluster, Medium::Email).await;
    for (purpose, medium, expected) in [
        ("marketing", "email", &[3][..]),
        ("marketing", "sms", &[0, 3]),
        ("service", "email", &[0, 1, 3]),
        ("operations", "email", &[0, 1, 3]),
    ] {
        cluster.channel("main", json!({"medium": medium})).await;
        let text = format!("{purpose} by {medium}");
        let keys = json!({"purpose": purpose, "content": {"text": text}});
        cluster.finished(&cluster.deliver(keys).await).await;
        assert_eq!(recipients(&cluster, &text), expected, "{text}");
    }
    // A program that names no source may be forwarding a STOP reply.
    cluster.opt_out("main", &[address(3)]).await;
    let keys = json!({"purpose": "service", "content": {"text": "notice"}});
    cluster.finished(&cluster.deliver(keys).await).await;
    assert_eq!(recipients(&cluster, "notice"), [0, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_set_keeps_those_whom_its_purpose_allows_also_after_the_sync() {
    for (purpose, first) in [(None, 3), (Some("marketing"), 3), (Some("operations"), 0)] {
        let cluster = sync_cluster(0, 5).await;
        let mut keys = spec(None);
        keys["purpose"] = json!(purpose);
        let id = cluster.deliver(keys).await;
        cluster.finished(&id).await;
        cluster.restart();
        refuse_contact(&cluster, Medium::All).await;
        sleep(10 * SETTLE).await;
        assert_eq!(outside(&cluster), (first..5).map(address).collect());
        run(&cluster, &id, Action::RunSync).await;
        assert_eq!(outside(&cluster), (first..5).map(address).collect());
        let omitted = cluster.view(&id).omitted;
        let people: u64 = omitted.iter().map(|one| one.1).sum();
        assert_eq!(people, u64::from(first), "{omitted:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_control_group_and_a_refusal_of_calls_drop_only_marketing_tasks() {
    for purpose in ["marketing", "service"] {
        let cluster = cluster_of(0, 40).await;
        refuse_contact(&cluster, Medium::Call).await;
        let engine = cluster.engine();
        engine.set_control_group(50.0).await.unwrap();
        let task = json!({"assignee": "owner", "reason": "Call", "purpose": purpose});
        start(&cluster, json!({"steps": [{"task": task}]})).await;
        let tasks = tasks(&cluster, false).await;
        let control = rows(&cluster, "task_skipped", "control_group");
        if purpose == "marketing" {
            assert_eq!(rows(&cluster, "task_skipped", "no_consent"), [0]);
            assert!(!control.is_empty() && tasks.len() + control.len() == 39);
            continue;
        }
        assert_eq!((tasks.len(), control.len()), (40, 0));
        let viewer = admin();
        let phones = vec![vec!["13800138000".to_owned()]; 40];
        let states = engine.phone_states(&viewer, &tasks, &phones).await;
        assert!(!states.unwrap().contains(&PhoneState::OptedOut));
    }
}

#[tokio::test(start_paused = true)]
async fn a_task_without_a_purpose_obeys_refusals_of_calls() {
    let task = json!({"task": {"assignee": "owner", "reason": "Call"}});
    let message = json!({"channel": "main", "content": {"text": "Hi"}});
    let alert = json!({"alert": {"channel": "staff", "content": {"text": "Risk"}}});
    let care = json!({"task": {"assignee": "owner", "reason": "Call", "purpose": "service"}});
    for (steps, expected) in [
        (json!([task]), 2),
        (json!([alert, task]), 2),
        (json!([alert, care]), 3),
        (json!([alert, {"send": message}, task]), 2),
    ] {
        let cluster = cluster_of(0, 3).await;
        cluster.channel("staff", json!({"address": null})).await;
        refuse_contact(&cluster, Medium::Call).await;
        start(&cluster, json!({"steps": steps})).await;
        assert_eq!(tasks(&cluster, false).await.len(), expected, "{steps}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_task_after_a_mere_alert_includes_the_control_group() {
    let task = json!({"task": {"assignee": "owner", "reason": "Call"}});
    let alert = json!({"alert": {"channel": "staff", "content": {"text": "Risk"}}});
    for (steps, omits) in [(json!([task]), true), (json!([alert, task]), false)] {
        let cluster = cluster_of(0, 40).await;
        cluster.channel("staff", json!({"address": null})).await;
        cluster.engine().set_control_group(50.0).await.unwrap();
        start(&cluster, json!({"steps": steps})).await;
        let control = rows(&cluster, "task_skipped", "control_group");
        assert_eq!(!control.is_empty(), omits, "{steps}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_trial_skips_the_same_tasks_as_the_run() {
    for purpose in ["marketing", "service"] {
        let cluster = cluster_of(0, 40).await;
        refuse_contact(&cluster, Medium::Call).await;
        let engine = cluster.engine();
        engine.set_control_group(50.0).await.unwrap();
        let task = json!({"assignee": "owner", "reason": "Call", "purpose": purpose});
        let journey = json!({"steps": [{"task": task}]});
        let campaign = CampaignSpec::parse(&document(&journey)).unwrap();
        start(&cluster, journey).await;
        let refusing = rows(&cluster, "task_skipped", "no_consent");
        let control = rows(&cluster, "task_skipped", "control_group");
        assert_eq!(refusing.is_empty(), purpose == "service");
        for number in 0..40 {
            let input = TrialInput {
                oneid: Some(oneid(number)),
                ..TrialInput::default()
            };
            let trial = engine.test_campaign("ann", &campaign, &input).await;
            let step = trial.unwrap().steps.remove(0);
            let cause = if refusing.contains(&number) {
                "no_consent"
            } else if control.contains(&number) {
                "control_group"
            } else {
                "done"
            };
            assert_eq!((step.cause, step.edge.as_str()), (cause, "next"));
            assert_eq!(step.task.is_some(), cause == "done");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_stop_by_sms_drops_a_service_task_but_not_one_for_operations() {
    for (purpose, expected) in [("service", &[1, 2][..]), ("operations", &[])] {
        let cluster = cluster_of(0, 4).await;
        cluster.channel("main", json!({"medium": "sms"})).await;
        refuse_contact(&cluster, Medium::Call).await;
        cluster.opt_out_people("main", &[oneid(1)]).await;
        sleep(SETTLE).await;
        let task = json!({"assignee": "owner", "reason": "Call", "purpose": purpose});
        start(&cluster, json!({"steps": [{"task": task}]})).await;
        assert_eq!(rows(&cluster, "task_skipped", "opted_out"), expected);
    }
}
