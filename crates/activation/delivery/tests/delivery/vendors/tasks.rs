//! Cancelling a send or ending a campaign cancels its WeCom tasks.

use std::time::Duration;

use serde_json::json;
use tagma_delivery::{Action, DeliveryState};
use tagma_fake_channels::{
    Fault, Server,
    wecom::{CORP_ID, Wecom},
};

use super::doubles::{call_back, document, real_cluster, sealed};
use crate::{
    campaigns,
    checks::summary,
    host::{Cluster, oneid, until},
    sends::control,
};

/// Amy and Bob have two customers each, and so get one task each.
async fn corporation() -> (Cluster, Server<Wecom>) {
    let (cluster, server) = (real_cluster(), Server::start(Wecom::default()));
    for (number, staff) in (0..).zip(["amy", "amy", "bob", "bob"]) {
        let customer = format!("wm{number}");
        cluster.people().add_contact(number, &customer, staff);
        server.state().add_contacts(staff, &[&customer]);
    }
    cluster
        .channel("main", document("wecom_message", &server))
        .await;
    (cluster, server)
}

/// Waits until nobody awaits staff. Returns the outcomes, and how many messages staff can send.
async fn withdrawn(cluster: &Cluster, server: &Server<Wecom>, id: &str) -> (String, usize) {
    until(|| !summary(&cluster.view(id)).contains("awaiting_staff")).await;
    assert_eq!(cluster.view(id).state, DeliveryState::Cancelled);
    let mut state = server.state();
    state.confirm_tasks();
    let results = state.tasks.iter().flat_map(|task| task.results.values());
    let sent = results.filter(|status| **status == 1).count();
    (summary(&cluster.view(id)), sent)
}

#[tokio::test(start_paused = true)]
async fn a_completed_send_is_withdrawn_after_weeks_and_despite_throttling() {
    let (cluster, server) = corporation().await;
    let id = cluster.deliver(json!({})).await;
    assert_eq!(summary(&cluster.finished(&id).await), "awaiting_staff 4");
    cluster.skip(Duration::from_secs(14 * 86_400)).await;
    let sent_by_staff = |status: &mut u8| *status = 1;
    server.state().tasks[0]
        .results
        .values_mut()
        .for_each(sent_by_staff);
    server.inject("cancel_groupmsg_send", Fault::RateLimit);
    control(&cluster, &id, Action::Cancel).await;
    let expected = ("delivered 2, skipped/cancelled 2".to_owned(), 2);
    assert_eq!(withdrawn(&cluster, &server, &id).await, expected);
}

#[tokio::test(start_paused = true)]
async fn tasks_are_cancelled_through_a_kill_at_any_point() {
    for point in 1.. {
        let (cluster, server) = corporation().await;
        let id = cluster.deliver(json!({})).await;
        cluster.finished(&id).await;
        let first_point = cluster.state().crash_points;
        cluster.state().faults.crash_at = Some(first_point + point);
        control(&cluster, &id, Action::Cancel).await;
        let (outcomes, sent) = withdrawn(&cluster, &server, &id).await;
        assert_eq!(sent, 0, "{outcomes}");
        if cluster.state().node.term == 1 {
            assert_eq!(outcomes, "skipped/cancelled 4");
            assert!(point > 10, "{point}");
            break;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn ending_a_campaign_cancels_its_tasks_although_its_author_is_disabled() {
    let (cluster, server) = corporation().await;
    campaigns::start(&cluster, json!({})).await;
    let id = cluster
        .engine()
        .list_deliveries("c", 0)
        .unwrap()
        .remove(0)
        .id;
    assert_eq!(summary(&cluster.finished(&id).await), "awaiting_staff 4");
    cluster.people().disabled.insert("ann".to_owned());
    cluster
        .engine()
        .control_campaign("", "c", "end")
        .await
        .unwrap();
    let expected = ("unknown/cancelled 4".to_owned(), 0);
    assert_eq!(withdrawn(&cluster, &server, &id).await, expected);
}

#[tokio::test(start_paused = true)]
async fn an_opt_out_replaces_a_waiting_task_by_one_for_its_other_customers() {
    let (cluster, server) = corporation().await;
    let id = cluster.deliver(json!({})).await;
    assert_eq!(summary(&cluster.finished(&id).await), "awaiting_staff 4");
    cluster.opt_out("main", &["wm0".to_owned()]).await;
    until(|| server.state().tasks.len() == 3).await;
    let outcomes = summary(&cluster.finished(&id).await);
    assert!(outcomes.contains("skipped/opted_out 1"), "{outcomes}");
    let mut state = server.state();
    state.confirm_tasks();
    let results = state.tasks.iter().flat_map(|task| &task.results);
    let sent = results.filter(|(_, status)| **status == 1);
    let mut customers = Vec::from_iter(sent.map(|((_, customer), _)| customer.as_str()));
    customers.sort_unstable();
    assert_eq!(customers, ["wm1", "wm2", "wm3"]);
}

#[tokio::test(start_paused = true)]
async fn a_pause_takes_tasks_back_until_the_send_is_resumed() {
    let (cluster, server) = corporation().await;
    let confirm = || {
        let mut state = server.state();
        state.confirm_tasks();
        let results = state.tasks.iter().flat_map(|task| task.results.values());
        results.filter(|status| **status == 1).count()
    };
    let id = cluster.deliver(json!({})).await;
    cluster.finished(&id).await;
    control(&cluster, &id, Action::Pause).await;
    until(|| !summary(&cluster.view(&id)).contains("awaiting_staff")).await;
    assert_eq!(cluster.view(&id).state, DeliveryState::Paused);
    assert_eq!(confirm(), 0);
    let entries = cluster.engine().ledger(&id, 0, 4).await.unwrap();
    assert_eq!(
        Vec::from_iter(entries.into_iter().map(|one| one.reason)),
        ["recalled"; 4]
    );
    control(&cluster, &id, Action::Resume).await;
    assert_eq!(summary(&cluster.finished(&id).await), "awaiting_staff 4");
    assert_eq!(confirm(), 4);
}

#[tokio::test(start_paused = true)]
async fn a_task_that_staff_confirm_during_its_recall_is_not_issued_again() {
    let (cluster, server) = corporation().await;
    let id = cluster.deliver(json!({})).await;
    cluster.finished(&id).await;
    server.state().sending_staff.insert("amy".to_owned());
    control(&cluster, &id, Action::Pause).await;
    until(|| !summary(&cluster.view(&id)).contains("awaiting_staff")).await;
    control(&cluster, &id, Action::Resume).await;
    let outcomes = summary(&cluster.finished(&id).await);
    assert!(outcomes.contains("unknown/cancelled 2"), "{outcomes}");
    let state = server.state();
    let senders = state.tasks[2..]
        .iter()
        .map(|task| task.request["sender"].clone());
    assert_eq!(Vec::from_iter(senders), ["bob"]);
}

#[tokio::test(start_paused = true)]
async fn a_removed_staff_member_gets_no_task_until_the_customer_returns() {
    let (cluster, _server) = corporation().await;
    let absent = "awaiting_staff 3, skipped/unreachable 1";
    for (change, staff, time, expected) in [
        ("del_follow_user", "bob", "10", "awaiting_staff 4"),
        ("del_follow_user", "Amy", "20", absent),
        ("add_external_contact", "bob", "30", absent),
        ("add_external_contact", "amy", "40", "awaiting_staff 4"),
        // WeCom repeats an earlier callback.
        ("del_follow_user", "amy", "20", "awaiting_staff 4"),
    ] {
        let event = [
            ("ChangeType", change),
            ("UserID", staff),
            ("CreateTime", time),
            ("ExternalUserID", "wm0"),
        ];
        call_back(&cluster, "main", &sealed(CORP_ID, &event)).await;
        cluster.restart();
        let view = cluster.finished(&cluster.deliver(json!({})).await).await;
        assert_eq!(summary(&view), expected, "{change} of {staff} at {time}");
        let data = cluster.engine().person_data(oneid(0)).await.unwrap();
        assert_eq!(
            data["consent"][0]["status"] == "unreachable",
            expected == absent
        );
    }
    let consent = cluster
        .engine()
        .address_consent("main", "wm0")
        .await
        .map(|one| one.status);
    assert_eq!(consent, Ok(None));
}
