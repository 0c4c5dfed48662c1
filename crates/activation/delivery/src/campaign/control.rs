//! Saving, starting, pausing, resuming and ending campaigns.

use std::time::Duration;

use tagma_core::{
    ErrorKind, Message,
    catalog::{Creator, Expected, RecordChange},
    message,
    time::MICROS_PER_SECOND,
};

use super::{
    CampaignEdit, CampaignInfo, CampaignSpec, CampaignState, Start,
    documents::{CampaignRecords, Document, Saver, document_key},
    events,
    journal::unchanged,
    state::{Run, run_key},
    version::Version,
    waves::{Waves, held_key},
};
use crate::{
    Action, DeliveryState, Engine, Error, Result,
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
        let saved = self.save_campaign_as(author, None, json, revision).await?;
        Ok(saved.0)
    }

    /// As [`Engine::save_campaign`], and records `creator` if the campaign is new. Also returns
    /// what the edit did.
    #[tagma_macros::boxed]
    pub async fn save_campaign_as(
        &self,
        author: &str,
        creator: Option<Creator>,
        json: &str,
        revision: u64,
    ) -> Result<(CampaignInfo, CampaignEdit)> {
        let spec = self.check_edit(author, json).await?;
        let (name, saver) = (&spec.name, self.saver(author, creator));
        let mut attempt = 0;
        loop {
            attempt += 1;
            let records = CampaignRecords::read(&*self.host, name);
            let (document, edit) = records.plan_save(spec.clone(), &saver)?;
            let mut changes = Vec::new();
            if let Some(document) = document {
                check_revision(&records, name, revision)?;
                changes = self.stage_adoption(&records, &document)?;
                changes.push(records.stage_put(&document));
            }
            if self.attempt_control(name, changes, attempt).await? {
                return Ok((self.campaign(name)?, edit));
            }
        }
    }

    /// Checks a document as [`Engine::save_campaign`] does, and returns what saving it would do.
    #[tagma_macros::boxed]
    pub async fn plan_campaign(&self, author: &str, json: &str) -> Result<CampaignEdit> {
        let spec = self.check_edit(author, json).await?;
        let records = CampaignRecords::read(&*self.host, &spec.name);
        Ok(records.plan_save(spec, &self.saver(author, None))?.1)
    }

    fn saver<'a>(&self, editor: &'a str, creator: Option<Creator>) -> Saver<'a> {
        Saver {
            origin: "console",
            creator,
            editor,
            level: self.host.feature_level(),
        }
    }

    /// An edit must be within the rights of both its editor and the user who runs the campaign.
    async fn check_edit(&self, editor: &str, json: &str) -> Result<CampaignSpec> {
        let spec = CampaignSpec::parse(json)?;
        self.check_campaign(editor, &spec).await?;
        if let Some((run, _)) = Run::read(&*self.host, &spec.name)?
            && !run.has_ended()
            && run.author != editor
            && spec.is_edit_of(&run.spec)
        {
            let checked = self.check_campaign(&run.author, &spec).await;
            checked.map_err(|error| beyond_author(&run.author, &error))?;
        }
        Ok(spec)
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
                    "the action must be start, pause, resume or end; or admit or discard; or \
                     approve or reject; or move",
                ));
            }
        };
        if action == Some(Action::Resume) {
            // No queued message may leave with a text that has been replaced.
            self.adopt_edit(name).await?;
        }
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

    /// Pauses a campaign because of a problem that a user must look into.
    pub async fn pause_campaign_for(&self, name: &str, problem: &Message) -> Result<()> {
        let problem = problem.to_stored(self.host.feature_level());
        for attempt in 1.. {
            let changes = self.stage_campaign_action(name, Action::Pause, &problem)?;
            if self.attempt_control(name, changes, attempt).await? {
                break;
            }
        }
        Ok(())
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

    async fn stage_start(&self, author: &str, name: &str) -> Result<Vec<RecordChange>> {
        let records = CampaignRecords::read(&*self.host, name);
        let stored = records.stored(name)?;
        match stored.state {
            CampaignState::Draft => {}
            CampaignState::Running => return Ok(Vec::new()),
            state => return Err(wrong_state(name, state, "started")),
        }
        self.check_campaign(author, &stored.spec).await?;
        self.check_later_sends("campaign", name)?;
        self.check_restore(None)?;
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
        changes.extend(self.stage_deliveries(&run, 0)?);
        Ok(changes)
    }

    async fn new_run(&self, author: &str, spec: CampaignSpec) -> Result<Run> {
        let position = match &spec.start {
            Start::Enters(segment) => Some(self.host.entered(author, segment, None).await?.1),
            _ => events::first_position(&*self.host, author, &spec).await?,
        };
        let (now, numbers) = (self.host.now(), Vec::from_iter(0..spec.steps.len()));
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
            too_old: None,
            versions: vec![Version::new(1, now, &spec, &numbers)?],
            successors: Default::default(),
            is_moving: false,
            unmovable: None,
            editor: String::new(),
            approvals: Default::default(),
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
                DeliveryState::Completed => action != Action::Close,
                other => other.is_active() && action != Action::Resume,
            };
            if applies {
                changes.extend(self.stage_control(&id, action)?);
            }
        }
        if state == CampaignState::Ended && !run.has_ended() {
            run.ended_at = self.max_ages().deliveries.map(|_| self.host.now());
        }
        let cause = tagma_core::Message::from_stored(&run.problem);
        if action == Action::Resume && cause.diagnostic.id == crate::delivery::FAILED_TAG {
            run.waves.accepted_start = run.next_start;
        }
        run.state = state;
        problem.clone_into(&mut run.problem);
        if state == CampaignState::Running {
            self.check_later_sends("campaign", name)?;
            self.check_restore(Some(run.started_at))?;
            run.cluster = self.host.cluster_id();
        } else if state == CampaignState::Ended {
            run.next_start = None;
            run.count_end();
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

fn check_revision(records: &CampaignRecords, name: &str, revision: u64) -> Result<()> {
    let current = records.document.as_ref().map(|record| record.revision.0);
    match revision {
        _ if revision == current.unwrap_or(0) => Ok(()),
        0 => Err(Error::conflict(message!(
            "name_in_use",
            "campaign `{name}` already exists: choose another name",
            name,
            kind = "campaign"
        ))),
        _ => Err(Error::conflict(message!(
            "changed_meanwhile",
            "campaign `{name}` has changed since it was read: read it again",
            name,
            kind = "campaign"
        ))),
    }
}

/// The error for an edit that the user who started the campaign could not run.
pub fn beyond_author(author: &str, error: &Error) -> Error {
    let message = message!(
        "edit_beyond_author",
        "the campaign runs with the rights of `{author}`, who started it, and they do not cover \
         this edit: {error}",
        author,
        error
    );
    Error::new(error.kind(), message)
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
