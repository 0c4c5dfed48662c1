//! The goal that users have chosen for a report, in place of that of its send or campaign.

use tagma_core::catalog::Expected;

use crate::{Engine, Result, campaign::state::REPORT_GOAL_PREFIX, codec, spec::Goal};

impl Engine {
    /// The ID of a campaign's run, under which its report's goal is stored.
    pub fn report_id(&self, campaign: &str) -> Result<String> {
        Ok(self.reported_run(campaign)?.0.id)
    }

    /// The chosen goal of the send or run `id`, unless `viewer` cannot read its rows.
    #[tagma_macros::boxed]
    pub async fn report_goal(&self, viewer: &str, id: &str) -> Result<Option<Goal>> {
        let Some(record) = self.host.record(&format!("{REPORT_GOAL_PREFIX}{id}")) else {
            return Ok(None);
        };
        let goal: Goal = codec::from_record(&record)?;
        match self.check_report_goal(viewer, &goal).await {
            Err(error) if error.is_permanent() => Ok(None),
            checked => checked.map(|()| Some(goal)),
        }
    }

    /// Stores the choice, or removes it.
    #[tagma_macros::boxed]
    pub async fn set_report_goal(&self, author: &str, id: &str, goal: Option<Goal>) -> Result<()> {
        let key = format!("{REPORT_GOAL_PREFIX}{id}");
        let change = if let Some(goal) = &goal {
            self.check_report_goal(author, goal).await?;
            codec::put_record(key, Expected::Any, goal, Vec::new())
        } else {
            codec::delete_record(key, Expected::Any)
        };
        self.host.commit(vec![change]).await.map(drop)
    }

    async fn check_report_goal(&self, user: &str, goal: &Goal) -> Result<()> {
        let now = self.host.now();
        self.host.goal_events(user, goal, now, now).await.map(drop)
    }
}
