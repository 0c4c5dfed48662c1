//! Edits of a started campaign: new texts, new versions, and what cannot change.

use serde_json::{Value as Json, json};
use tagma_core::catalog::{MIN_SERVING_LEVEL, SAFE_DEFAULTS_LEVEL};
use tagma_delivery::{
    Result,
    campaign::{CampaignEdit, EditEffect, Saver, stage_document},
};
use tokio::time::sleep;

use super::graph::{counts, message, with};
use crate::{
    campaigns::{DAY, SETTLE, cluster_of, control, document, info, recipients, rows, send, start},
    host::{Cluster, oneid},
};

fn triggered(steps: &Json) -> Json {
    json!({"start": {"enters": "s"}, "steps": steps})
}

async fn save(cluster: &Cluster, overrides: &Json) -> Result<CampaignEdit> {
    let (engine, json) = (cluster.engine(), document(overrides));
    let planned = engine.plan_campaign("bob", &json).await;
    let saved = engine.save_campaign_as("bob", None, &json, info(cluster).revision);
    let edit = saved.await.map(|saved| saved.1);
    assert_eq!(planned, edit);
    edit
}

async fn enter(cluster: &Cluster, number: u32) {
    cluster.people().entered.push(oneid(number));
    sleep(SETTLE).await;
}

#[tokio::test(start_paused = true)]
async fn people_finish_their_version_with_the_newest_texts() {
    let (cluster, wait) = (cluster_of(0, 2).await, json!({"wait": "1d"}));
    let steps = json!([send("a"), wait, send("b"), {"wait": "1s"}, send("old")]);
    start(&cluster, triggered(&steps)).await;
    enter(&cluster, 0).await;
    let before = info(&cluster).steps;

    let steps = json!([{"wait": "2s"}, send("x"), send("a"), wait, send("b2")]);
    let expected = CampaignEdit {
        effect: EditEffect::NewVersion,
        version: 2,
        changed_steps: vec![],
        added_steps: vec!["1".into(), "2".into(), "5".into()],
        removed_steps: vec!["3".into(), "4".into(), "5".into()],
        people_in_earlier_versions: 1,
        movable_people: 1,
        withdrawn_steps: vec!["3".into(), "5".into()],
    };
    // Either of two messages could have become `b2`, so neither has.
    let json = document(&triggered(&steps));
    assert_eq!(
        cluster.engine().plan_campaign("bob", &json).await,
        Ok(expected)
    );
    let steps = json!([{"wait": "2s"}, send("x"), send("a"), wait, send("b")]);
    assert_eq!(save(&cluster, &triggered(&steps)).await.unwrap().version, 2);
    enter(&cluster, 1).await;

    let steps = json!([{"wait": "2s"}, send("x"), send("a"), wait, send("b2")]);
    let edit = save(&cluster, &triggered(&steps)).await.unwrap();
    assert_eq!((edit.effect, edit.version), (EditEffect::Content, 2));
    assert_eq!(edit.changed_steps, ["5"]);
    let now = info(&cluster);
    assert_eq!(now.author, "ann");
    assert_eq!(now.steps[4].deliveries, before[2].deliveries);
    assert_eq!(
        Vec::from_iter(now.steps.iter().map(|one| one.number)),
        [6, 7, 1, 2, 3]
    );
    assert_eq!(
        counts(&now.steps)[2..4],
        ["3 2/0/0 next=2", "4 2/2/0 next=0"]
    );
    assert_eq!(counts(&now.versions[0].steps)[1], "2 1/1/0 next=0");
    assert!(now.versions[0].json.contains("b2"));

    cluster.restart();
    cluster.skip(DAY).await;
    let received = ["x", "a", "b", "b2", "old"].map(|text| recipients(&cluster, text));
    assert_eq!(received, [vec![1], vec![0, 1], vec![], vec![0, 1], vec![]]);
    assert!(!cluster.view(&before[4].deliveries[0]).state.is_active());
    assert!(cluster.view(&before[2].deliveries[0]).state.is_active());
    assert!(!info(&cluster).versions[0].json.contains("old"));
    let state = cluster.state();
    let entries = state.rows.iter().filter(|row| row.event == "entered");
    assert_eq!(Vec::from_iter(entries.map(|row| &*row.variant)), ["", "v2"]);
}

#[tokio::test(start_paused = true)]
async fn names_and_order_are_no_structure_and_unused_versions_are_dropped() {
    let cluster = cluster_of(0, 1).await;
    let steps = json!([{"wait": "1d"}, send("a"), send("b")]);
    start(&cluster, triggered(&steps)).await;
    let steps = |wait: &str| {
        let first = json!({"id": "1", "title": "Rest", "wait": wait, "next": "a"});
        triggered(&json!([first, message("b", "end"), message("a", "b")]))
    };
    let edit = save(&cluster, &steps("1d")).await.unwrap();
    assert_eq!(
        (edit.effect, edit.changed_steps),
        (EditEffect::Content, vec![])
    );
    assert_eq!(
        save(&cluster, &steps("1d")).await.unwrap().effect,
        EditEffect::None
    );
    for days in 2..150 {
        let edit = save(&cluster, &steps(&format!("{days}d"))).await.unwrap();
        assert_eq!((edit.version, edit.added_steps), (days, vec![]));
    }
    enter(&cluster, 0).await;
    cluster.skip(149 * DAY).await;
    assert_eq!(
        [recipients(&cluster, "a"), recipients(&cluster, "b")],
        [[0], [0]]
    );
}

#[tokio::test(start_paused = true)]
async fn a_message_on_another_channel_is_another_step() {
    let cluster = cluster_of(0, 2).await;
    cluster.channel("other", json!({})).await;
    let steps = |channel: &str| {
        let send = json!({"channel": channel, "content": {"text": channel}});
        triggered(&json!([{"wait": "1d"}, {"id": "m", "send": send}]))
    };
    start(&cluster, steps("main")).await;
    enter(&cluster, 0).await;
    let edit = save(&cluster, &steps("other")).await.unwrap();
    assert_eq!([edit.added_steps, edit.removed_steps], [["m"], ["m"]]);
    assert_eq!(info(&cluster).live_spec.channels(), ["other", "main"]);
    enter(&cluster, 1).await;
    cluster.skip(DAY).await;
    assert_eq!(
        [recipients(&cluster, "main"), recipients(&cluster, "other")],
        [[0], [1]]
    );
    assert_eq!(info(&cluster).live_spec.channels(), ["other"]);
}

#[tokio::test(start_paused = true)]
async fn a_merged_person_does_not_repeat_a_step_of_another_version() {
    let cluster = cluster_of(0, 2).await;
    let task = json!({"id": "call", "task": {"assignee": "staff", "reason": "call"}});
    let wait = json!({"id": "rest", "wait": "1d"});
    start(&cluster, triggered(&json!([wait, task, send("a")]))).await;
    enter(&cluster, 0).await;
    let steps = triggered(&json!([task, wait, send("a")]));
    save(&cluster, &steps).await.unwrap();
    enter(&cluster, 1).await;
    cluster.people().merge(1, 0);
    cluster.skip(DAY).await;
    assert_eq!(rows(&cluster, "exited", "merged"), [1]);
    assert_eq!(rows(&cluster, "task_assigned", ""), [1]);
    assert_eq!(recipients(&cluster, "a"), [0]);
}

#[tokio::test(start_paused = true)]
async fn an_applied_text_reaches_a_message_that_is_queued_in_a_paused_campaign() {
    let cluster = cluster_of(0, 1).await;
    let quiet = json!({"quiet_hours": {"from": "11:00", "to": "12:30"}});
    cluster.channel("quiet", quiet).await;
    let steps = |text: &str| {
        let send = json!({"channel": "quiet", "content": {"text": text}});
        json!({"steps": [{"send": send}]})
    };
    start(&cluster, steps("typo")).await;
    control(&cluster, "pause").await;
    let saver = Saver {
        origin: "repository",
        creator: None,
        editor: "bob",
        level: MIN_SERVING_LEVEL,
    };
    let records = cluster.records();
    let (change, edit) = stage_document(&records, &document(&steps("fixed")), &saver).unwrap();
    assert!(edit.notes("c")[0].contains("the new texts of step 1 apply"));
    cluster.commit(&[change.unwrap()]);
    cluster.restart();
    cluster.skip(DAY + DAY / 24).await;
    control(&cluster, "resume").await;
    sleep(SETTLE).await;
    assert_eq!(
        [recipients(&cluster, "typo"), recipients(&cluster, "fixed")],
        [vec![], vec![0]]
    );
}

#[tokio::test(start_paused = true)]
async fn a_removed_message_is_not_sent_from_the_queue_or_after_a_wait() {
    let cluster = cluster_of(0, 2).await;
    let quiet = json!({"quiet_hours": {"from": "11:00", "to": "14:00"}});
    cluster.channel("quiet", quiet).await;
    let offer = |text: &str| {
        let send = json!({"channel": "quiet", "content": {"text": text}});
        json!({"id": "offer", "send": send})
    };
    let wait = json!({"id": "rest", "wait": "10m"});
    start(&cluster, triggered(&json!([wait, offer("a"), send("z")]))).await;
    enter(&cluster, 0).await;
    cluster.skip(DAY / 48).await;
    enter(&cluster, 1).await;
    // A step that replaces the offer is removed in turn.
    let replaced = json!([wait, {"id": "offer", "send": send("b")["send"]}, send("z")]);
    let edit = save(&cluster, &triggered(&replaced)).await.unwrap();
    assert!(edit.withdrawn_steps.is_empty());
    let edit = save(&cluster, &triggered(&json!([wait, send("z")]))).await;
    assert_eq!(edit.unwrap().withdrawn_steps, ["offer"]);
    cluster.restart();
    cluster.skip(DAY / 4).await;
    let received = ["a", "b", "z"].map(|text| recipients(&cluster, text));
    assert_eq!(received, [vec![], vec![], vec![0, 1]]);
    let state = cluster.state();
    let skipped = state.rows.iter().filter(|row| row.event == "skipped");
    let skipped = Vec::from_iter(skipped.map(|row| (row.oneid, &*row.reason)));
    assert_eq!(skipped, [(oneid(0), "step_removed")]);
}

#[tokio::test(start_paused = true)]
async fn moved_people_keep_their_step_and_their_waited_time_and_repeat_nothing() {
    let cluster = cluster_of(0, 2).await;
    let wait = |id: &str, time: &str| json!({"id": id, "wait": time});
    let steps = json!([
        wait("first", "1d"),
        send("a"),
        wait("rest", "5d"),
        send("b")
    ]);
    start(&cluster, triggered(&steps)).await;
    enter(&cluster, 0).await;
    cluster.skip(2 * DAY).await;
    enter(&cluster, 1).await;
    control(&cluster, "pause").await;
    let steps = json!([wait("rest", "2d"), send("b"), send("a"), send("c")]);
    let edit = save(&cluster, &triggered(&steps)).await.unwrap();
    // The new version lacks the step at which person 1 waits.
    assert_eq!(
        (edit.people_in_earlier_versions, edit.movable_people),
        (2, 1)
    );
    assert!(edit.notes("c")[1].contains("tagma campaign move c"));
    let moving = cluster.engine().move_to_current_version("c").await;
    assert!(moving.unwrap().is_moving);
    cluster.restart();
    control(&cluster, "resume").await;
    sleep(SETTLE).await;
    let now = info(&cluster);
    assert_eq!(
        (now.is_moving, now.movable_people, now.entered),
        (false, 0, 2)
    );
    assert_eq!(counts(&now.steps)[0], "rest 1/1/0 next=0");
    assert_eq!(counts(&now.versions[0].steps)[2], "rest 1/0/0 next=0");
    assert_eq!(counts(&now.versions[1].steps)[0], "rest 1/1/0 next=0");
    assert!(recipients(&cluster, "b").is_empty());

    cluster.skip(2 * DAY + DAY / 24).await;
    let received = ["a", "b", "c"].map(|text| recipients(&cluster, text));
    assert_eq!(received, [vec![0, 1], vec![0], vec![0]]);
    assert_eq!(cluster.view(&now.steps[2].deliveries[0]).audience, 2);
}

#[tokio::test(start_paused = true)]
async fn a_move_counts_only_the_entries_that_it_takes() {
    let cluster = cluster_of(0, 2).await;
    let on_order = |steps: Json| json!({"start": {"event": {"table": "orders"}}, "steps": steps});
    let order = async |number: u32| {
        cluster.add_event(number, "orders", json!({"store": "north"}));
        sleep(SETTLE).await;
    };
    let wait = json!({"id": "rest", "wait": "1d"});
    start(&cluster, on_order(json!([wait, send("a")]))).await;
    order(0).await;
    // Person 0 follows no row and has not stored the store, so only person 1 can move.
    let store = send("{{ event.store }}");
    let second = on_order(json!([wait, send("a"), store]));
    save(&cluster, &second).await.unwrap();
    order(1).await;
    control(&cluster, "pause").await;
    let third = on_order(json!([wait, send("a"), store, send("c")]));
    save(&cluster, &third).await.unwrap();
    let moving = cluster.engine().move_to_current_version("c").await.unwrap();
    assert_eq!((moving.is_moving, moving.movable_people), (true, 1));
    assert_eq!(info(&cluster).movable_people, 1);
    control(&cluster, "resume").await;
    sleep(SETTLE).await;
    assert_eq!(rows(&cluster, "moved_in", ""), [1]);
    let again = cluster.engine().move_to_current_version("c").await.unwrap();
    assert_eq!((again.is_moving, again.movable_people), (false, 0));
}

#[tokio::test(start_paused = true)]
async fn a_topic_is_saved_only_after_the_upgrade() {
    let message = json!({"channel": "main", "topic": "offers", "content": {"text": "a"}});
    let with_fallback = json!({"channel": "main", "content": {"text": "b"}, "fallback": message});
    for message in [message, with_fallback] {
        let cluster = cluster_of(0, 2).await;
        cluster.people().feature_level = Some(SAFE_DEFAULTS_LEVEL - 1);
        let json = crate::campaigns::document(&json!({"steps": [{"send": message}]}));
        let saved = cluster.engine().save_campaign("ann", &json, 0).await;
        let error = saved.map(drop).unwrap_err().to_string();
        assert!(error.contains("`topic` needs feature level"), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_campaign_from_before_the_upgrade_can_be_edited_after_it() {
    let cluster = cluster_of(0, 2).await;
    let wait = json!({"wait": "1d"});
    start(&cluster, triggered(&json!([send("a"), wait, send("b")]))).await;
    // Below feature level 6, a run was stored without versions.
    let key = "campaign-state/c".to_owned();
    let mut record = cluster.records()[&key].clone();
    let mut run: Json = serde_json::from_str(&record.body).unwrap();
    run.as_object_mut().unwrap().remove("versions").unwrap();
    record.body = run.to_string().into();
    cluster.state().node.catalog.records.insert(key, record);
    cluster.restart();
    enter(&cluster, 0).await;
    let steps = triggered(&json!([send("x"), send("a"), wait, send("b2")]));
    save(&cluster, &steps).await.unwrap();
    enter(&cluster, 1).await;
    let now = info(&cluster);
    assert_eq!((now.steps[2].waiting, now.steps[2].is_counted), (2, false));
    assert_eq!(counts(&now.versions[1].steps)[2], "3 1/1/0 next=0");
    cluster.skip(DAY).await;
    let received = ["x", "a", "b2"].map(|text| recipients(&cluster, text));
    assert_eq!(received, [vec![1], vec![0, 1], vec![0, 1]]);
    assert_eq!(rows(&cluster, "advanced", "next"), [1; 4]);
}

#[tokio::test(start_paused = true)]
async fn an_edit_cannot_change_the_experiment_or_exceed_the_authors_rights() {
    let cluster = cluster_of(0, 1).await;
    let steps = triggered(&json!([send("a")]));
    start(&cluster, steps.clone()).await;
    for (key, value) in [
        ("start", json!({"once": true})),
        ("holdout", json!(10)),
        ("goal", json!({"table": "orders"})),
        ("layer", json!("tier")),
        ("reentry", json!("1d")),
    ] {
        let changed = with(steps.clone(), &json!({key: value}));
        let error = save(&cluster, &changed).await.unwrap_err().to_string();
        assert!(
            error.contains(&format!("its `{key}` cannot change")),
            "{error}"
        );
    }
    let edited = with(steps.clone(), &json!({"exit": "true"}));
    cluster.people().disabled.insert("ann".to_owned());
    let error = save(&cluster, &edited).await.unwrap_err();
    assert!(error.to_string().contains("the rights of `ann`"), "{error}");
    cluster.people().disabled.clear();
    control(&cluster, "resume").await;
    assert_eq!(
        save(&cluster, &edited).await.unwrap().effect,
        EditEffect::Content
    );
    enter(&cluster, 0).await;
    assert_eq!(rows(&cluster, "exited", "exit"), [0]);
    control(&cluster, "end").await;
    let error = save(&cluster, &steps).await.unwrap_err();
    assert!(error.to_string().contains("has ended"), "{error}");
}
