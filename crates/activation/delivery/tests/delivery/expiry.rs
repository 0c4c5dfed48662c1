//! Expiry of finished deliveries and campaigns, and of tasks.

use serde_json::json;
use tagma_core::{
    ErrorKind,
    catalog::{Expected, RETENTION_KEY, RecordChange, RetentionSettings},
};
use tagma_delivery::campaign::CampaignState;

use crate::{
    campaigns::{DAY, cluster_of, control, info, recipients, send, start},
    checks::summary,
    erasure::{complete, tasks},
    host::{Cluster, oneid},
    syncs::{outside, set_vip, spec, sync_cluster},
};

pub(crate) fn retain(cluster: &Cluster, deliveries: &str, tasks: Option<&str>) {
    let settings = RetentionSettings {
        deliveries: Some(deliveries.parse().unwrap()),
        tasks: tasks.map(|age| age.parse().unwrap()),
        ..RetentionSettings::default()
    };
    let change = RecordChange::put(RETENTION_KEY, Expected::Any, settings.to_body());
    cluster.commit(&[change]);
}

/// The kinds of the records, without those of documents and settings.
fn kinds(cluster: &Cluster) -> Vec<String> {
    let records = cluster.records();
    let kinds = records.keys().filter_map(|key| key.split('/').next());
    let kinds = kinds.filter(|kind| !["campaign", "channel", "privacy"].contains(kind));
    kinds.map(str::to_owned).collect()
}

#[tokio::test(start_paused = true)]
async fn a_send_expires_only_once_it_is_set_to_and_no_cap_counts_it() {
    let cluster = cluster_of(0, 3).await;
    let id = cluster.deliver(json!({})).await;
    cluster.finished(&id).await;
    cluster.skip(3 * DAY).await;
    assert_eq!(kinds(&cluster), ["delivery", "ledger"]);
    let caps = json!({"caps": [{"messages": 1, "per": "7d"}]});
    cluster.channel("main", caps).await;
    retain(&cluster, "1d", None);
    cluster.skip(DAY).await;
    cluster.restart();
    let second = cluster.finished(&cluster.deliver(json!({})).await).await;
    assert_eq!(summary(&second), "skipped/frequency_cap 3");
    cluster.skip(4 * DAY).await;
    let error = cluster.engine().delivery(&id).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::NotFound);
    assert_eq!(cluster.view(&second.id), second);
    cluster.skip(4 * DAY).await;
    assert_eq!(kinds(&cluster), [""; 0]);
    assert!(cluster.state().node.objects.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_campaign_keeps_its_members_until_long_after_its_end() {
    let cluster = cluster_of(0, 2).await;
    retain(&cluster, "2d", Some("3d"));
    let task = json!({"task": {"assignee": "owner", "reason": "Call"}});
    let schedule = json!({"schedule": "0 9 * * *"});
    start(
        &cluster,
        json!({"start": schedule, "steps": [send("a"), task]}),
    )
    .await;
    cluster.skip(DAY).await;
    complete(&cluster, 0, "a note").await;
    cluster.skip(2 * DAY).await;
    assert_eq!(tasks(&cluster, true).await.len(), 1);
    cluster.skip(5 * DAY).await;
    assert_eq!(recipients(&cluster, "a"), [0, 1], "no one enters again");
    assert_eq!(tasks(&cluster, true).await, []);
    assert_eq!(tasks(&cluster, false).await[0].oneid, oneid(1));

    control(&cluster, "end").await;
    cluster.skip(DAY).await;
    let engine = cluster.engine();
    let report = engine.campaign_report("", "c").await.unwrap();
    assert_eq!(report.total.sent.count, 2);
    cluster.skip(2 * DAY).await;
    assert_eq!(kinds(&cluster), ["campaign-state"]);
    assert!(cluster.state().node.objects.is_empty());
    let info = info(&cluster);
    assert_eq!((info.state, info.entered), (CampaignState::Ended, 2));
    let error = engine.campaign_report("", "c").await.unwrap_err();
    assert!(error.to_string().contains("no report any more"));
    assert!(engine.control_campaign("ann", "c", "start").await.is_err());
    cluster.delete_campaign("c").unwrap();
    assert_eq!(kinds(&cluster), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn the_members_of_an_expired_sync_can_still_be_removed() {
    let cluster = sync_cluster(0, 4).await;
    retain(&cluster, "1d", None);
    cluster.finished(&cluster.deliver(spec(None)).await).await;
    cluster.skip(2 * DAY).await;
    assert_eq!(kinds(&cluster), ["set-id", "set"]);
    cluster.people().erase(0);
    cluster.skip(DAY).await;
    assert_eq!(outside(&cluster).len(), 3);
    set_vip(&cluster, [1], false);
    cluster.finished(&cluster.deliver(spec(None)).await).await;
    assert_eq!(outside(&cluster).len(), 2);
}
