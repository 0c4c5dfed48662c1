//! Saving, starting, pausing, resuming, ending and deleting campaigns.

use std::time::Duration;

use tagma_core::{
    ErrorKind,
    catalog::{Creator, Expected, RecordChange},
    message,
    time::MICROS_PER_SECOND,
};

use super::{
    CampaignInfo, CampaignSpec, CampaignState, Start,
    documents::{CampaignRecords, Document, document_key},
    journal::unchanged,
    spec::in_step,
    state::{Run, run_key},
    waves::{Waves, held_key},
};
use crate::{
    Action, CampaignStep, DeliveryState, Engine, Error, Field, Result,
    codec::{delete_record, from_record, put_record},
};

/// How often a change is attempted while it conflicts with the campaign's own progress.
const ATTEMPTS_MAX: u32 = 50;
const ATTEMPT_DELAY: Duration = Duration::from_millis(30);

impl Engine {
    /// Creates a draft if `revision` is 0, and otherwise changes that revision of the document.
    #[tagma_macros::boxed]
    pub async fn save_campaign(
        &self,
        author: &str,
        json: &str,
        revision: u64,
    ) -> Result<CampaignInfo> {
        self.save_campaign_as(author, None, json, revision).await
    }

    /// As [`Engine::save_campaign`], and records `creator` if the campaign is new.
    #[tagma_macros::boxed]
    pub async fn save_campaign_as(
        &self,
        author: &str,
        creator: Option<Creator>,
        json: &str,
        revision: u64,
    ) -> Result<CampaignInfo> {
        let spec = CampaignSpec::parse(json)?;
        let name = spec.name.clone();
        self.check_campaign(author, &spec).await?;
        let records = CampaignRecords::read(&*self.host, &name);
        let current = records
            .document
            .as_ref()
            .map_or(0, |record| record.revision.0);
        if let Some(change) = records.stage_save(spec, "console", creator)? {
            if current != revision {
                return Err(Error::conflict(match revision {
                    0 => message!(
                        "name_in_use",
                        "campaign `{name}` already exists: choose another name",
                        name,
                        kind = "campaign"
                    ),
                    _ => message!(
                        "changed_meanwhile",
                        "campaign `{name}` has changed since it was read: read it again",
                        name,
                        kind = "campaign"
                    ),
                }));
            }
            self.host.commit(vec![change]).await?;
        }
        self.campaign(&name)
    }

    /// Deletes a draft or an ended campaign, with its tasks.
    #[tagma_macros::boxed]
    pub async fn delete_campaign(&self, name: &str) -> Result<()> {
        let changes = CampaignRecords::read(&*self.host, name).stage_delete(name)?;
        self.host.commit(changes).await.map(drop)
    }

    /// Performs `start`, `pause`, `resume` or `end`. Repeating an action changes nothing.
    #[tagma_macros::boxed]
    pub async fn control_campaign(
        &self,
        author: &str,
        name: &str,
        action: &str,
    ) -> Result<CampaignInfo> {
        let action = match action {
            "start" => None,
            "pause" => Some(Action::Pause),
            "resume" => Some(Action::Resume),
            "end" => Some(Action::Cancel),
            _ => {
                return Err(Error::invalid(
                    "the action must be start, pause, resume or end; or admit or discard",
                ));
            }
        };
        for attempt in 1.. {
            let changes = match action {
                None => self.stage_start(author, name).await?,
                Some(action) => self.stage_campaign_action(name, action, "")?,
            };
            if self.attempt_control(name, changes, attempt).await? {
                break;
            }
        }
        self.campaign(name)
    }

    /// Commits a user's change. Returns false if it conflicted and should be staged again.
    pub(super) async fn attempt_control(
        &self,
        name: &str,
        changes: Vec<RecordChange>,
        attempt: u32,
    ) -> Result<bool> {
        match self.commit_control(name, changes).await {
            Err(error) if error.kind() == ErrorKind::Conflict && attempt < ATTEMPTS_MAX => {
                tokio::time::sleep(ATTEMPT_DELAY).await;
                Ok(false)
            }
            other => other.map(|()| true),
        }
    }

    /// Commits a change of state, and notifies the tasks that act on it.
    pub(super) async fn commit_control(
        &self,
        name: &str,
        changes: Vec<RecordChange>,
    ) -> Result<()> {
        if !changes.is_empty() {
            self.host.commit(changes).await?;
        }
        self.campaigns.changed.notify_one();
        if let Some((run, _)) = Run::read(&*self.host, name)? {
            run.deliveries().iter().for_each(|id| self.wake(id));
        }
        Ok(())
    }

    /// Checks that the channels, expressions, tags and goal are usable by `author`.
    async fn check_campaign(&self, author: &str, spec: &CampaignSpec) -> Result<()> {
        for (index, step) in spec.steps.iter().enumerate() {
            let deliveries: Vec<_> = step
                .messages()
                .map(|message| spec.delivery(message))
                .collect();
            for delivery in deliveries {
                let checked = self.check_step(author, &delivery).await;
                checked.map_err(|error| in_step(index, &error))?;
            }
        }
        let mut fields = Vec::from_iter(spec.tags().into_iter().map(Field::Tag));
        fields.extend(
            spec.expressions()
                .into_iter()
                .map(|expr| Field::Condition(expr.to_owned())),
        );
        let audience = spec.audience.as_deref().unwrap_or("FALSE");
        drop(self.host.scan(author, audience, &fields).await?);
        if let Some(goal) = &spec.goal {
            let now = self.host.now();
            drop(self.host.goal_events(author, goal, now, now).await?);
        }
        Ok(())
    }

    async fn stage_start(&self, author: &str, name: &str) -> Result<Vec<RecordChange>> {
        let records = CampaignRecords::read(&*self.host, name);
        let stored = records.stored(name)?;
        match stored.state {
            CampaignState::Draft => {}
            CampaignState::Running => return Ok(Vec::new()),
            state => return Err(wrong_state(name, state, "started")),
        }
        self.check_campaign(author, &stored.spec).await?;
        let run = self.new_run(author, stored.spec).await?;
        let mut changes = vec![put_record(
            run_key(name),
            Expected::Absent,
            &run,
            Vec::new(),
        )];
        // Writing the document again makes a concurrent edit or deletion conflict.
        if let Some(record) = &records.document {
            let document: Document = from_record(record)?;
            let expected = unchanged(Some(record));
            changes.push(put_record(
                document_key(name),
                expected,
                &document,
                Vec::new(),
            ));
        }
        for (index, step) in run.spec.steps.iter().enumerate() {
            for (message, id) in step.messages().zip(run.step_deliveries(index)) {
                let step = CampaignStep {
                    campaign: name.to_owned(),
                    step: index as u32 + 1,
                    is_alert: step.alert.is_some(),
                    repeat_after: run.spec.reentry_span(),
                };
                changes.push(self.stage_open(&id, author, run.spec.delivery(message), step)?);
            }
        }
        Ok(changes)
    }

    async fn new_run(&self, author: &str, spec: CampaignSpec) -> Result<Run> {
        let position = match &spec.start {
            Start::Enters(segment) => Some(self.host.entered(author, segment, None).await?.1),
            _ => None,
        };
        let now = self.host.now();
        Ok(Run {
            id: format!("{}_{}", spec.name, now / MICROS_PER_SECOND),
            state: CampaignState::Running,
            problem: String::new(),
            author: author.to_owned(),
            cluster: self.host.cluster_id(),
            simulated: self.any_channel_is_simulated(&spec.channels()),
            started_at: now,
            next_start: spec.start.first_time(now, self.host.zone())?,
            position,
            entered: 0,
            waiting: vec![0; spec.steps.len()],
            appended: vec![0; spec.steps.len()],
            waves: Waves::default(),
            ended_at: None,
            is_expired: false,
            spec,
        })
    }

    /// The changes that pause, resume, cancel or close a campaign together with its deliveries.
    pub(super) fn stage_campaign_action(
        &self,
        name: &str,
        action: Action,
        problem: &str,
    ) -> Result<Vec<RecordChange>> {
        let (state, verb) = match action {
            Action::Pause => (CampaignState::Paused, "paused"),
            Action::Resume => (CampaignState::Running, "resumed"),
            _ => (CampaignState::Ended, "ended"),
        };
        let Some((mut run, record)) = Run::read(&*self.host, name)? else {
            return Err(wrong_state(name, self.campaign(name)?.state, verb));
        };
        if run.state == CampaignState::Ended && state != CampaignState::Ended {
            return Err(wrong_state(name, run.state, verb));
        }
        let mut changes = Vec::new();
        for id in run.deliveries() {
            let applies = match self.delivery(&id)?.state {
                DeliveryState::Paused => action != Action::Pause,
                // Its tasks can still await staff.
                DeliveryState::Completed => action == Action::Cancel,
                other => other.is_active() && action != Action::Resume,
            };
            if applies {
                changes.extend(self.stage_control(&id, action)?);
            }
        }
        if state == CampaignState::Ended && !run.has_ended() {
            run.ended_at = self.max_ages().deliveries.map(|_| self.host.now());
        }
        run.state = state;
        problem.clone_into(&mut run.problem);
        if state == CampaignState::Running {
            run.cluster = self.host.cluster_id();
        } else if state == CampaignState::Ended {
            run.next_start = None;
            run.waiting.fill(0);
            if run.waves.held.take().is_some() {
                changes.push(delete_record(held_key(&run), Expected::Any));
            }
        }
        let objects = record.objects.iter().cloned().collect();
        changes.push(put_record(
            run_key(name),
            unchanged(Some(&record)),
            &run,
            objects,
        ));
        Ok(changes)
    }
}

fn wrong_state(name: &str, state: CampaignState, verb: &str) -> Error {
    let state = match state {
        CampaignState::Draft => "a draft",
        other => other.name(),
    };
    Error::conflict(message!(
        "campaign_state",
        "campaign `{name}` is {state}, so it cannot be {verb}",
        name,
        state,
        verb
    ))
}
