//! TaskService.

use tagma_delivery::task::{PhoneState, Task, TaskQuery};
use tagma_proto::pb::delivery::v1 as pb;

use super::leader::person;
use crate::{
    error::Result,
    service::{
        Context,
        delivery::{self, LeaderEngine},
    },
};

pub(super) async fn list_tasks(
    context: &Context,
    request: pb::ListTasksRequest,
) -> Result<pb::ListTasksResponse> {
    let engine = LeaderEngine::get(context).await?;
    let viewer = context.delivery_access().await.task_viewer(&engine)?;
    let query = TaskQuery {
        assignee: request.assignee,
        completed: request.completed,
        limit: request.limit,
        oneid: request.oneid.map(person).transpose()?,
    };
    let list = engine.list_tasks(&viewer, &query).await?;
    let people = Vec::from_iter(list.tasks.iter().map(|task| task.oneid));
    context.spend_people(&people).await?;
    let contacts = delivery::task_contacts(context, &engine, &viewer, &list.tasks).await?;
    let tasks = list.tasks.into_iter().zip(contacts);
    let tasks = tasks.map(|(listed, contact)| pb::Task {
        phone: contact.masked_phone().unwrap_or_default(),
        name: contact.name.unwrap_or_default(),
        ..task(listed, contact.state)
    });
    Ok(pb::ListTasksResponse {
        tasks: tasks.collect(),
        total: list.total,
    })
}

pub(super) async fn complete_task(
    context: &Context,
    request: pb::CompleteTaskRequest,
) -> Result<pb::CompleteTaskResponse> {
    let engine = LeaderEngine::get(context).await?;
    let viewer = context.delivery_access().await.task_viewer(&engine)?;
    let pb::CompleteTaskRequest { id, outcome, note } = request;
    let completed = engine.complete_task(&viewer, &id, &outcome, &note).await?;
    // The outcome is already recorded, so an exhausted disclosure budget only hides the person.
    let is_shown = context.spend_people(&[completed.oneid]).await.is_ok();
    let mut task = task(completed, PhoneState::Completed);
    if !is_shown {
        (task.oneid, task.reason, task.text, task.note) = Default::default();
    }
    Ok(pb::CompleteTaskResponse { task: Some(task) })
}

pub(super) async fn reveal_task_phone(
    context: &Context,
    request: pb::RevealTaskPhoneRequest,
) -> Result<pb::RevealTaskPhoneResponse> {
    let engine = LeaderEngine::get(context).await?;
    let viewer = context.delivery_access().await.task_viewer(&engine)?;
    let revealed = delivery::reveal_task_phone(context, &engine, &viewer, &request.id).await;
    revealed.map(|(oneid, phone)| pb::RevealTaskPhoneResponse {
        oneid: oneid.get(),
        phone,
    })
}

fn task(task: Task, state: PhoneState) -> pb::Task {
    let assignee = task.assignee_name().to_owned();
    pb::Task {
        id: task.id,
        campaign: task.campaign,
        oneid: task.oneid.get(),
        assignee,
        reason: task.reason,
        text: task.text,
        created_unix_us: task.created,
        due_unix_us: task.due,
        outcome: task.outcome,
        note: task.note,
        completed_by: task.completed_by,
        completed_unix_us: task.completed,
        name: String::new(),
        phone: String::new(),
        purpose: task.purpose.map_or("", |one| one.name()).to_owned(),
        phone_state: state.name().to_owned(),
    }
}
