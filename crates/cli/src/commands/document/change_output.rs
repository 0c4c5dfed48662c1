//! Change requests as `tagma change` prints them.

use serde_json::{Value, json};
use tagma_client::Failure;
use tagma_proto::pb::catalog::v1::ChangeRequest;

use super::plan;
use crate::{
    console::Console,
    output::{Grid, Instant},
};

fn to_json(change: &ChangeRequest) -> Value {
    let events = change.events.iter().map(|one| {
        let at = Instant::new(one.at_unix_us);
        json!({"action": one.action, "actor": one.actor, "at": at, "comment": one.comment})
    });
    let changes = change
        .changes
        .iter()
        .map(|one| json!({"document": one.document, "name": one.name, "change": one.change}));
    json!({
        "id": change.id,
        "title": change.title,
        "state": change.state,
        "author": change.author,
        "revision": change.revision,
        "stale": change.stale,
        "approval_rules": change.approval_rules,
        "actions": change.actions,
        "changes": Value::from_iter(changes),
        "events": Value::from_iter(events),
        "plan": change.plan.clone().map(plan::answer),
    })
}

pub(super) fn print_list(
    mut changes: Vec<ChangeRequest>,
    all: bool,
    console: &mut Console,
) -> Result<(), Failure> {
    changes.retain(|one| all || ["draft", "in_review"].contains(&one.state.as_str()));
    if console.json(&json!({"changes": Value::from_iter(changes.iter().map(to_json))}))? {
        return Ok(());
    }
    let mut grid = Grid::new(&["id", "state", "author", "definitions", "title"]);
    for one in changes {
        let count = one.changes.len().to_string();
        grid.row([one.id.to_string(), one.state, one.author, count, one.title]);
    }
    console.grid(&grid)
}

pub(super) fn print_change(change: ChangeRequest, console: &mut Console) -> Result<(), Failure> {
    if console.json(&to_json(&change))? {
        return Ok(());
    }
    let (id, revision, state) = (change.id, change.revision, &change.state);
    console.line(&format!(
        "change request {id} ({state}, revision {revision}): {}",
        change.title
    ))?;
    if !change.approval_rules.is_empty() {
        console.line(&format!(
            "approval rules: {}",
            change.approval_rules.join(", ")
        ))?;
    }
    let mut grid = Grid::new(&["time", "action", "by", "comment"]);
    for event in change.events {
        let time = Instant::new(event.at_unix_us).0;
        grid.row([time, event.action, event.actor, event.comment]);
    }
    console.grid(&grid)?;
    plan::show(&plan::answer(change.plan.unwrap_or_default()), console)?;
    if change.stale {
        console.note(&format!("this plan is stale: tagma change replan {id}"));
    } else if change.actions.iter().any(|action| action == "approve") {
        console.note(&format!(
            "to approve this plan: tagma change approve {id} --revision {revision}"
        ));
    }
    Ok(())
}
