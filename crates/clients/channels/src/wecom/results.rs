//! The results of a group message, and the search for one whose ID was lost.

use std::collections::{BTreeSet, HashMap, HashSet};

use serde_json::{Value, json};

use super::app::list_all;
use crate::{
    Batch, ChannelError, Content, Status,
    settings::scalar,
    wechat::api::{Api, items},
};

/// How far WeCom's clock may be behind.
const CLOCK_SKEW_SECONDS: i64 = 60;
/// How long after the first attempt a task may have been created. A rate limit blocks for an hour.
const SEARCH_SECONDS: i64 = 2 * 3_600;
/// How many tasks with the same content are examined, nearest in time first.
const MAX_CANDIDATES: usize = 200;

/// Statuses by `external_userid`.
pub(super) type Results = HashMap<String, Status>;

/// The results of the task `id`.
pub(super) async fn of_task(api: &Api, id: &str) -> Result<Results, ChannelError> {
    of_senders(api, id, &senders(api, id).await?).await
}

/// The results of the task `id`, without the waiting customers of staff who have confirmed it.
///
/// Results take a call for each sender, so the confirmations are read after them, in one call.
pub(super) async fn before_cancelling(api: &Api, id: &str) -> Result<Results, ChannelError> {
    let mut by_sender = Vec::new();
    for sender in senders(api, id).await? {
        let own = of_senders(api, id, std::slice::from_ref(&sender)).await?;
        by_sender.push((sender, own));
    }
    let mut unconfirmed = sender_tasks(api, id).await?;
    unconfirmed.retain(|task| scalar(&task["status"]).as_deref() == Some("0"));
    let mut results = Results::new();
    let mut sending = HashSet::new();
    for (sender, own) in by_sender {
        if !unconfirmed
            .iter()
            .any(|task| text(&task["userid"]) == sender)
        {
            let waiting = own.iter().filter(|one| *one.1 == Status::AwaitingStaff);
            sending.extend(waiting.map(|one| one.0.clone()));
        }
        for (customer, status) in own {
            merge(&mut results, customer, status);
        }
    }
    results.retain(|customer, status| *status == Status::Delivered || !sending.contains(customer));
    Ok(results)
}

/// The results of the customers who are in exactly one task with the content and sender of `batch`.
///
/// The batches of a delivery share their content but no recipient. `batch` may lack messages whose
/// outcome is already final. That a customer is in no task does not prove that none exists.
pub(super) async fn of_lost_task(api: &Api, batch: &Batch) -> Result<Results, ChannelError> {
    let found = search(api, batch).await?.into_iter();
    Ok(found
        .map(|(customer, (_, status))| (customer, status))
        .collect())
}

/// The IDs of the tasks from which [`of_lost_task`] has its results.
pub(super) async fn lost_task_ids(
    api: &Api,
    batch: &Batch,
) -> Result<BTreeSet<String>, ChannelError> {
    let found = search(api, batch).await?.into_values();
    Ok(found.map(|(id, _)| id).collect())
}

/// The task's ID and the status, by `external_userid`.
async fn search(
    api: &Api,
    batch: &Batch,
) -> Result<HashMap<String, (String, Status)>, ChannelError> {
    let (mut found, mut ambiguous) = (HashMap::new(), HashSet::new());
    let Some(first) = batch.messages.first() else {
        return Ok(found);
    };
    for id in candidates(api, batch.time_us / 1_000_000, &first.content).await? {
        let senders = senders(api, &id).await?;
        if let Some(staff) = &first.staff
            && !senders
                .iter()
                .all(|sender| sender.eq_ignore_ascii_case(staff))
        {
            continue;
        }
        let mut results = of_senders(api, &id, &senders).await?;
        for message in &batch.messages {
            if let Some((customer, status)) = results.remove_entry(&message.address)
                && found.insert(customer, (id.clone(), status)).is_some()
            {
                ambiguous.insert(message.address.as_str());
            }
        }
    }
    found.retain(|customer, _| !ambiguous.contains(customer.as_str()));
    Ok(found)
}

/// The IDs of tasks that were created through the API around `time` with `content`.
async fn candidates(api: &Api, time: i64, content: &Content) -> Result<Vec<String>, ChannelError> {
    let body = json!({
        "chat_type": "single",
        "start_time": time - CLOCK_SKEW_SECONDS,
        "end_time": time + SEARCH_SECONDS,
        "filter_type": 0,
        "limit": 100,
    });
    let path = "externalcontact/get_groupmsg_list_v2";
    let mut tasks = list_all(api, path, body, "group_msg_list").await?;
    tasks.retain(|task| has_content(task, content) && text(&task["creator"]).is_empty());
    tasks.sort_by_key(|task| {
        let created = scalar(&task["create_time"]).and_then(|time| time.parse::<i64>().ok());
        created.map_or(u64::MAX, |created| created.abs_diff(time))
    });
    Ok(tasks
        .iter()
        .filter_map(|task| scalar(&task["msgid"]))
        .take(MAX_CANDIDATES)
        .collect())
}

fn has_content(task: &Value, content: &Content) -> bool {
    let url = items(&task["attachments"])
        .first()
        .map_or("", |card| text(&card["link"]["url"]));
    text(&task["text"]["content"]).trim() == content.text("text").trim()
        && url == content.text("url")
}

async fn sender_tasks(api: &Api, id: &str) -> Result<Vec<Value>, ChannelError> {
    let body = json!({"msgid": id, "limit": 1_000});
    list_all(api, "externalcontact/get_groupmsg_task", body, "task_list").await
}

async fn senders(api: &Api, id: &str) -> Result<Vec<String>, ChannelError> {
    let tasks = sender_tasks(api, id).await?;
    Ok(tasks
        .iter()
        .filter_map(|task| scalar(&task["userid"]))
        .collect())
}

async fn of_senders(api: &Api, id: &str, senders: &[String]) -> Result<Results, ChannelError> {
    let mut results = Results::new();
    for sender in senders {
        let body = json!({"msgid": id, "userid": sender, "limit": 1_000});
        let path = "externalcontact/get_groupmsg_send_result";
        for entry in list_all(api, path, body, "send_list").await? {
            let status = match entry["status"].as_i64() {
                Some(1) => Status::Delivered,
                Some(2) => Status::Failed("not_a_contact".to_owned()),
                Some(3) => Status::Failed("service_cap".to_owned()),
                _ => Status::AwaitingStaff,
            };
            merge(
                &mut results,
                text(&entry["external_userid"]).to_owned(),
                status,
            );
        }
    }
    Ok(results)
}

/// A customer can be listed for several staff members, of whom one sends the message.
pub(super) fn merge(results: &mut Results, customer: String, status: Status) {
    if results
        .get(&customer)
        .is_none_or(|known| progress(known) < progress(&status))
    {
        results.insert(customer, status);
    }
}

fn progress(status: &Status) -> u8 {
    match status {
        Status::Delivered => 2,
        Status::AwaitingStaff => 1,
        _ => 0,
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
