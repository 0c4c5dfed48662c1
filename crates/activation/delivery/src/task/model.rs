//! A task, and who may see it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tagma_core::{OneId, Value, outbound::DeliveryPurpose};

use crate::{
    Author,
    campaign::{TaskSpec, journal::JournalItem},
};

/// The outcomes with which a task can be completed.
pub const TASK_OUTCOMES: [&str; 5] = ["reached", "booked", "no_answer", "declined", "dismissed"];

/// Marks a stored assignee as a store. No user name can begin with it.
const STORE_PREFIX: &str = "store:";

/// [`Task::assignee`] for a value of a step's assignee tag.
pub(super) fn stored_assignee(spec: &TaskSpec, value: &Value) -> String {
    let name = Some(value).filter(|value| !value.is_null());
    let mut assignee = name.map(Value::to_text).unwrap_or_default();
    if spec.for_store && !assignee.is_empty() {
        assignee.insert_str(0, STORE_PREFIX);
    }
    assignee
}

/// A follow-up with one person. Stored without field names: only add fields at the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Task {
    /// ID of the task.
    pub id: String,
    /// Name of the campaign that assigned it.
    pub campaign: String,
    /// The campaign's step, from 1.
    pub step: Option<u32>,
    /// Whether the campaign uses a channel that sends nothing to real people.
    pub simulated: bool,
    /// The person to contact.
    pub oneid: OneId,
    /// A user name or a store, as stored: see [`Self::assignee_name`]. Empty if the person has no
    /// value for the assignee tag. While the task is open, reads replace it with the current one.
    pub assignee: String,
    /// Why the person should be contacted.
    pub reason: String,
    /// The suggested text, or empty.
    pub text: String,
    /// When it was assigned.
    pub created: i64,
    /// When it is due.
    pub due: Option<i64>,
    /// One of [`TASK_OUTCOMES`], `goal` if the person has reached the goal, or empty
    /// while the task is open.
    pub outcome: String,
    /// The note recorded with the outcome, or empty.
    pub note: String,
    /// The user who completed it, or empty.
    pub completed_by: String,
    /// When it was completed.
    pub completed: Option<i64>,
    /// The purpose that its step stated. Omitted without one, because older versions lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purpose: Option<DeliveryPurpose>,
}

impl JournalItem for Task {}

impl Task {
    /// The value of the assignee tag.
    pub fn assignee_name(&self) -> &str {
        let store = self.assignee.strip_prefix(STORE_PREFIX);
        store.unwrap_or(&self.assignee)
    }
}

/// The caller who lists or completes tasks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TaskViewer {
    /// The identity whose row scope applies.
    pub author: Author,
    /// The caller's user name.
    pub name: String,
    /// Whether the caller sees the tasks of every assignee.
    pub sees_all: bool,
    /// Whether the caller has a row scope, which stands for their store.
    pub has_scope: bool,
    /// The names of all users. Any other assignee is a store.
    pub users: BTreeSet<String>,
    /// Campaigns above the caller's clearance, of which the caller sees only their own tasks.
    pub hidden_campaigns: BTreeSet<String>,
    /// Campaigns that the caller started.
    pub own_campaigns: BTreeSet<String>,
    /// Whether the caller may see raw identifiers.
    pub may_reveal: bool,
}

impl TaskViewer {
    /// Whether the caller may see a task, provided that its person is in their row scope. Neither a
    /// missing permission nor a row scope may ever make this true.
    pub(super) fn is_assigned(&self, task: &Task) -> bool {
        self.is_own(task)
            || (self.sees_all || !self.is_of_user(task))
                && !self.hidden_campaigns.contains(&task.campaign)
    }

    /// Whether the caller may see the phone number for a task that they may see. The author of a
    /// campaign may not, because they could assign all people to themselves.
    pub(super) fn may_call(&self, task: &Task) -> bool {
        let is_assignee = self.is_own(task) || self.has_scope && !self.is_of_user(task);
        self.may_reveal || is_assignee && !self.own_campaigns.contains(&task.campaign)
    }

    /// Whether a query may list a task. Staff of no store list a store's tasks by its name.
    pub(super) fn lists(&self, task: &Task, query: &TaskQuery) -> bool {
        let is_wanted = match query.assignee.as_str() {
            "" => self.sees_all || self.has_scope || self.is_own(task) || task.assignee.is_empty(),
            assignee => task.assignee_name() == assignee,
        };
        is_wanted && self.is_assigned(task)
    }

    pub(super) fn is_of_user(&self, task: &Task) -> bool {
        self.users.contains(&task.assignee) || task.assignee.starts_with("oidc:")
    }

    fn is_own(&self, task: &Task) -> bool {
        !self.name.is_empty() && task.assignee == self.name
    }
}

/// Which tasks to list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TaskQuery {
    /// Only the tasks of this user name or store. Empty: those that concern the caller.
    pub assignee: String,
    /// Completed tasks instead of open ones.
    pub completed: bool,
    /// Maximum number of tasks, up to 1,000. 0: 100.
    pub limit: u32,
    /// Only the tasks about the person with this current OneID.
    pub oneid: Option<OneId>,
}

/// The first tasks that match a query.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TaskList {
    /// Open tasks by due time, or completed ones with the newest first.
    pub tasks: Vec<Task>,
    /// Number of matching tasks, including those beyond the limit.
    pub total: u64,
}
