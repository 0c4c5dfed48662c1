//! Adding, listing and completing tasks. The ID `RUN-N` is item N of the record `tasks/RUN`.

use std::{cmp::Reverse, slice::from_mut};

use tagma_core::{Message, OneId, catalog::RecordChange, message};

use super::{TASK_OUTCOMES, Task, TaskList, TaskQuery, TaskViewer};
use crate::{
    Engine, Error, OutcomeRow, READ_PEOPLE_MAX, Result, campaign::state::TASKS_PREFIX,
    erasure::is_placeholder,
};

const LIMIT_DEFAULT: u32 = 100;
const LIMIT_MAX: u32 = 1_000;
const NOTE_CHARS_MAX: usize = 2_000;

impl Engine {
    /// Commits `changes` together with new tasks of a campaign.
    pub(crate) async fn commit_with_tasks(
        &self,
        run: &str,
        tasks: Vec<Task>,
        mut changes: Vec<RecordChange>,
    ) -> Result<()> {
        let key = format!("{TASKS_PREFIX}{run}");
        let mut journals = self.campaigns.tasks.lock().await;
        let (journal, record) = (
            journals.entry(key.clone()).or_default(),
            self.host.record(&key),
        );
        journal.load(&*self.host, record.as_ref()).await?;
        let tasks: Vec<_> = (journal.items().len()..)
            .zip(tasks)
            .map(|(index, task)| {
                (
                    index,
                    Task {
                        id: format!("{run}-{index}"),
                        ..task
                    },
                )
            })
            .collect();
        changes.push(
            journal
                .stage_record(&*self.host, key, record.as_ref(), &tasks)
                .await?,
        );
        self.host.commit(changes).await.map(drop)
    }

    /// The tasks that `viewer` may see, with the current OneIDs of their people.
    #[tagma_macros::boxed]
    pub async fn list_tasks(&self, viewer: &TaskViewer, query: &TaskQuery) -> Result<TaskList> {
        // A task that is stored as open may have another assignee now, or have reached the goal.
        let matches = |task: &&Task| {
            !is_placeholder(task.oneid)
                && (task.completed.is_none() || query.completed && viewer.lists(task, query))
        };
        let mut journals = self.campaigns.tasks.lock().await;
        let records = self.host.records(TASKS_PREFIX);
        journals.retain(|key, _| records.iter().any(|record| record.0 == *key));
        for (key, record) in &records {
            journals
                .entry(key.clone())
                .or_default()
                .load(&*self.host, Some(record))
                .await?;
        }
        let mut tasks: Vec<Task> = Vec::new();
        for (key, _) in &records {
            tasks.extend(journals[key].items().iter().filter(matches).cloned());
        }
        drop(journals);
        let oneids = Vec::from_iter(tasks.iter().map(|task| task.oneid));
        let people = self.task_people(viewer, &oneids).await?;
        let limit = if query.limit == 0 {
            LIMIT_DEFAULT
        } else {
            query.limit.min(LIMIT_MAX)
        };
        let visible = tasks
            .into_iter()
            .zip(&people)
            .filter_map(|(task, oneid)| oneid.map(|oneid| Task { oneid, ..task }));
        let mut tasks = Vec::from_iter(visible);
        tasks.retain(|task| query.oneid.is_none_or(|oneid| oneid == task.oneid));
        self.reassign(viewer, &mut tasks).await?;
        tasks.retain(|task| viewer.lists(task, query));
        self.close_converted(&mut tasks).await;
        tasks.retain(|task| task.completed.is_some() == query.completed);
        tasks.sort_by_key(|task| {
            (
                Reverse(task.completed),
                task.due.unwrap_or(i64::MAX),
                task.created,
            )
        });
        let total = tasks.len() as u64;
        tasks.truncate(limit as usize);
        Ok(TaskList { tasks, total })
    }

    /// One task, with the current OneID of its person.
    ///
    /// # Errors
    /// `NotFound` unless `viewer` may see the task.
    #[tagma_macros::boxed]
    pub async fn task(&self, viewer: &TaskViewer, id: &str) -> Result<Task> {
        let mut task = self.current_task(viewer, id).await?;
        self.close_converted(from_mut(&mut task)).await;
        Ok(task)
    }

    /// Records the outcome of a task, and its row. Repeating the call changes nothing.
    ///
    /// # Errors
    /// `NotFound` unless `viewer` may see the task; `Conflict` if it has another outcome.
    #[tagma_macros::boxed]
    pub async fn complete_task(
        &self,
        viewer: &TaskViewer,
        id: &str,
        outcome: &str,
        note: &str,
    ) -> Result<Task> {
        if !TASK_OUTCOMES.contains(&outcome) {
            let allowed = TASK_OUTCOMES.join(", ");
            return Err(Error::invalid(message!(
                "invalid_task_outcome",
                "the outcome must be one of: {allowed}",
                allowed
            )));
        }
        if note.chars().count() > NOTE_CHARS_MAX {
            return Err(Error::invalid(message!(
                "note_too_long",
                "a note can have at most 2,000 characters",
                limit = NOTE_CHARS_MAX
            )));
        }
        let current = self.current_task(viewer, id).await?;
        let oneid = current.oneid;
        let (key, index) = locate(id)?;
        let mut journals = self.campaigns.tasks.lock().await;
        let record = self.host.record(&key).ok_or_else(|| missing(id))?;
        let journal = journals.entry(key.clone()).or_default();
        journal.load(&*self.host, Some(&record)).await?;
        let task = journal.items().get(index);
        let task = task.filter(|task| !is_placeholder(task.oneid));
        let mut task = task.ok_or_else(|| missing(id))?.clone();
        if task.completed.is_none() {
            task.assignee = current.assignee;
            if task.assignee.is_empty() {
                task.assignee.clone_from(&viewer.name);
            }
            let now = self.host.now();
            task.completed = Some(now);
            (task.outcome, task.note) = (outcome.to_owned(), note.to_owned());
            task.completed_by.clone_from(&viewer.name);
            let mut changes = self.stage_outcomes(&[completion_row(&task, now)]).await?;
            let completed = [(index, task.clone())];
            changes.push(
                journal
                    .stage_record(&*self.host, key, Some(&record), &completed)
                    .await?,
            );
            self.host.commit(changes).await?;
            self.outbox_wake.notify_one();
        } else if task.outcome != outcome {
            let recorded = &task.outcome;
            return Err(Error::conflict(message!(
                "task_completed",
                "task `{id}` is already completed as {recorded}",
                id,
                recorded
            )));
        }
        Ok(Task { oneid, ..task })
    }

    /// The task with its current OneID and assignee. A task that `viewer` may not see is not found.
    async fn current_task(&self, viewer: &TaskViewer, id: &str) -> Result<Task> {
        let (key, index) = locate(id)?;
        let mut journals = self.campaigns.tasks.lock().await;
        let record = self.host.record(&key).ok_or_else(|| missing(id))?;
        let journal = journals.entry(key).or_default();
        journal.load(&*self.host, Some(&record)).await?;
        let task = journal.items().get(index).cloned();
        drop(journals);
        let mut task = task.ok_or_else(|| missing(id))?;
        let oneid = self.task_people(viewer, &[task.oneid]).await?.pop();
        task.oneid = oneid.flatten().ok_or_else(|| missing(id))?;
        self.reassign(viewer, from_mut(&mut task)).await?;
        if !viewer.is_assigned(&task) {
            return Err(missing(id));
        }
        Ok(task)
    }

    /// The current OneIDs of `people`. `None`: deleted, or outside the viewer's row scope.
    async fn task_people(
        &self,
        viewer: &TaskViewer,
        people: &[OneId],
    ) -> Result<Vec<Option<OneId>>> {
        if viewer.has_scope {
            return self.visible_people(&viewer.author, people).await;
        }
        let mut current = Vec::with_capacity(people.len());
        for chunk in people.chunks(READ_PEOPLE_MAX) {
            current.extend(self.host.survivors(chunk).await?);
        }
        Ok(current)
    }
}

/// The key of a task's record, and its position there.
fn locate(id: &str) -> Result<(String, usize)> {
    let (run, index) = id.rsplit_once('-').ok_or_else(|| missing(id))?;
    let index = index.parse().map_err(|_| missing(id))?;
    Ok((format!("{TASKS_PREFIX}{run}"), index))
}

fn missing(id: &str) -> Error {
    Error::not_found(Message::unknown("task", &id))
}

fn completion_row(task: &Task, now: i64) -> OutcomeRow {
    OutcomeRow {
        reason: task.outcome.clone(),
        campaign: task.campaign.clone(),
        step: task.step,
        simulated: task.simulated,
        ..OutcomeRow::new(task.oneid, now, "task_completed")
    }
}
