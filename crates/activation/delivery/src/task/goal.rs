//! Shows a task as completed once its person has reached the campaign's goal.
//!
//! This is derived at each read and not stored, so the task opens again if the order is cancelled.

use std::collections::HashMap;

use futures::TryStreamExt;
use tagma_core::OneId;

use super::{Task, owner::open_tasks_by};
use crate::{Engine, Result, campaign::state::Run, reason};

impl Engine {
    /// Completes the open tasks whose person has a row of the goal since the assignment. `tasks`
    /// have current OneIDs. If a goal cannot be read, its tasks stay open.
    pub(super) async fn close_converted(&self, tasks: &mut [Task]) {
        let campaigns = open_tasks_by(tasks, |task| Some(task.campaign.clone()));
        for (campaign, tasks) in campaigns {
            if let Err(error) = self.close_in_campaign(&campaign, tasks).await {
                tracing::warn!(campaign, %error, "cannot check the goal for open tasks");
            }
        }
    }

    async fn close_in_campaign(&self, campaign: &str, tasks: Vec<&mut Task>) -> Result<()> {
        let Some((run, _)) = Run::read(&*self.host, campaign)? else {
            return Ok(());
        };
        let Some(goal) = &run.spec.goal else {
            return Ok(());
        };
        let now = self.host.now();
        let from = tasks.iter().map(|task| task.created).fold(now, i64::min);
        let mut by_person: HashMap<OneId, Vec<&mut Task>> = HashMap::new();
        for task in tasks {
            by_person.entry(task.oneid).or_default().push(task);
        }
        let mut pages = self
            .host
            .goal_events(&run.author, goal, from, now + 1)
            .await?;
        while let Some(rows) = pages.try_next().await? {
            for row in rows.iter().filter(|row| !row.is_refund) {
                let own = by_person.get_mut(&row.oneid).into_iter().flatten();
                for task in own.filter(|task| task.created <= row.time) {
                    task.completed = Some(row.time.min(task.completed.unwrap_or(now)));
                    reason::GOAL.clone_into(&mut task.outcome);
                }
            }
        }
        Ok(())
    }
}
