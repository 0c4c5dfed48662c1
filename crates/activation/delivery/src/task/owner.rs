//! Gives an open task to the current owner of its person.
//!
//! This is derived at each read, and stored only when the task is completed.

use std::collections::BTreeMap;

use tagma_core::ErrorKind::{Invalid, NotFound, PermissionDenied};

use super::{Task, TaskViewer, model::stored_assignee};
use crate::{Engine, Error, Field, READ_PEOPLE_MAX, Result, campaign::state::Run};

impl Engine {
    /// Sets the assignee of the open ones of `tasks` to the current value of their step's tag, or
    /// to none if that user is disabled, may not do tasks, or has a row scope without the person.
    pub(super) async fn reassign(&self, viewer: &TaskViewer, tasks: &mut [Task]) -> Result<()> {
        let step_of = |task: &Task| Some((task.campaign.clone(), task.step?));
        for ((campaign, step), mut tasks) in open_tasks_by(tasks, step_of) {
            for chunk in tasks.chunks_mut(READ_PEOPLE_MAX) {
                self.read_owners(&campaign, step, chunk).await?;
            }
        }
        // Only staff with a row scope take over: others would get the customers of every store.
        if !viewer.has_scope {
            return Ok(());
        }
        let other_user = |task: &Task| {
            let is_other = task.assignee != viewer.name && viewer.is_of_user(task);
            is_other.then(|| task.assignee.clone())
        };
        for (user, tasks) in open_tasks_by(tasks, other_user) {
            let people = Vec::from_iter(tasks.iter().map(|task| task.oneid));
            let visible = match self.visible_people(&user, &people).await {
                Err(error) if is_unreadable(&error) => vec![None; people.len()],
                visible => visible?,
            };
            for (task, person) in tasks.into_iter().zip(visible) {
                if person.is_none() {
                    task.assignee.clear();
                }
            }
        }
        Ok(())
    }

    /// Reads the assignees of the tasks of a step (from 1). If the step or its tag no longer
    /// exists, they keep the assignee that they were created with.
    async fn read_owners(&self, campaign: &str, step: u32, tasks: &mut [&mut Task]) -> Result<()> {
        let Some((run, _)) = Run::read(&*self.host, campaign)? else {
            return Ok(());
        };
        // Only the tags of live steps decide who may see the campaign.
        let step = run.step((step as usize).saturating_sub(1));
        let step = step.filter(|step| run.live_spec().steps.contains(step));
        let Some(spec) = step.and_then(|step| step.task.as_ref()) else {
            return Ok(());
        };
        let oneids = Vec::from_iter(tasks.iter().map(|task| task.oneid));
        let fields = [Field::Tag(spec.assignee.clone())];
        // No author, because tasks outlive the author's access. A viewer who may not see the tag
        // may not see the campaign either, and so sees only the tasks with their own name.
        let people = match self.host.read("", &oneids, &fields).await {
            Err(error) if is_unreadable(&error) => return Ok(()),
            people => people?,
        };
        for (task, person) in tasks.iter_mut().zip(people) {
            if let Some(person) = person {
                task.assignee = stored_assignee(spec, &person.values[0]);
            }
        }
        Ok(())
    }
}

/// Whether a read failed because of a definition or a grant, rather than a fault of the cluster.
fn is_unreadable(error: &Error) -> bool {
    matches!(error.kind(), Invalid | NotFound | PermissionDenied)
}

/// Groups the open tasks that have a key.
pub(super) fn open_tasks_by<K: Ord>(
    tasks: &mut [Task],
    key: impl Fn(&Task) -> Option<K>,
) -> BTreeMap<K, Vec<&mut Task>> {
    let mut groups: BTreeMap<K, Vec<&mut Task>> = BTreeMap::new();
    for task in tasks.iter_mut().filter(|task| task.completed.is_none()) {
        if let Some(key) = key(task) {
            groups.entry(key).or_default().push(task);
        }
    }
    groups
}
