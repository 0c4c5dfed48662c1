//! The task that drives each running campaign, and the commit in which a campaign changes.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Arc, Weak},
    time::Duration,
};

use tagma_core::{
    ErrorKind, LogIndex, OneId, ToMessage,
    catalog::{Record, RecordChange},
    message,
};
use tokio::{
    sync::{Mutex, Notify, OwnedMutexGuard},
    task::{AbortHandle, JoinSet},
    time::{Instant, sleep, timeout},
};

use super::{
    CampaignState,
    advance::DateSweep,
    bulk::LoadEntries,
    entry_index::EntryIndex,
    events::{self, EventState},
    held_notice::HeldGauge,
    journal::{Journal, unchanged},
    pass_time::PassTime,
    roster::{MergedGroups, Roster},
    state::{Member, Phase, RUN_PREFIX, Run, run_key},
    tag_wait::TagWait,
    version::version_label,
};
use crate::{
    Action, Engine, Error, Outcome, OutcomeRow, Result,
    codec::{from_record, put_record},
    reason,
    storage::outbox::{self, RowGroup},
    task::Task,
};

/// The longest sleep, which bounds the effect of a clock change or of a commit that applies late.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// The sleep while a campaign follows a segment, whose reader waits for changes itself.
const FOLLOW_DELAY: Duration = Duration::from_millis(50);
/// The sleep while a campaign awaits the outcomes of messages.
const OUTCOME_DELAY: Duration = Duration::from_millis(250);
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The in-memory state that campaigns, tasks and reports keep in the engine.
#[derive(Debug, Default)]
pub(crate) struct Shared {
    /// Notified when a campaign may have been started or resumed.
    pub(super) changed: Notify,
    /// The tasks of each campaign, by record key. Held from staging a change to its commit.
    pub(crate) tasks: Mutex<HashMap<String, Journal<Task>>>,
    /// By the ID of the run.
    pub(super) entry_indexes: parking_lot::Mutex<HashMap<String, Weak<Mutex<EntryIndex>>>>,
    /// Held while a report is computed, which needs memory for each person.
    pub(crate) report: Mutex<()>,
    /// By name: held during a turn of the campaign, and while erased members are replaced.
    pub(super) turns: parking_lot::Mutex<HashMap<String, Arc<Mutex<()>>>>,
    /// By name: the campaign has judged the entries that were due at this time.
    pub(super) entries_read_at: parking_lot::Mutex<HashMap<String, Instant>>,
}

impl Shared {
    pub(super) async fn lock_turn(&self, name: &str) -> OwnedMutexGuard<()> {
        let turn = self.turns.lock().entry(name.into()).or_default().clone();
        turn.lock_owned().await
    }
}

/// Runs one task for each running campaign, until the future is dropped.
pub(crate) async fn run(engine: Arc<Engine>) {
    let mut tasks = JoinSet::new();
    let mut runners: HashMap<String, AbortHandle> = HashMap::new();
    let gauge = HeldGauge;
    loop {
        while tasks.try_join_next().is_some() {}
        runners.retain(|_, task| !task.is_finished());
        let mut held = 0;
        for (key, record) in engine.host.records(RUN_PREFIX) {
            let run = from_record::<Run>(&record);
            let wave = run.as_ref().ok().and_then(|run| run.waves.undecided());
            held += wave.map_or(0, |wave| wave.people);
            match run {
                Ok(run) if run.state == CampaignState::Running => {
                    runners
                        .entry(run.id.clone())
                        .or_insert_with(|| tasks.spawn(Runner::new(&engine, run, record).drive()));
                }
                Ok(run) if run.has_ended() && run.stores_properties() => {
                    let dropped = || tasks.spawn(drop_properties(engine.clone(), run.spec.name));
                    runners.entry(run.id).or_insert_with(dropped);
                }
                Ok(_) => {}
                Err(error) => tracing::error!(key, %error, "cannot run a campaign"),
            }
        }
        gauge.set(held);
        // A timeout is the usual result.
        let _ = timeout(POLL_INTERVAL, engine.campaigns.changed.notified()).await;
    }
}

/// [`run`] starts it again until it has succeeded.
async fn drop_properties(engine: Arc<Engine>, campaign: String) {
    if let Err(error) = engine.drop_properties(&campaign).await {
        tracing::warn!(campaign, %error, "cannot drop the events of an ended campaign; retrying");
    }
}

/// The columns in which the outcome rows of one commit differ, apart from the person.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Event {
    pub(super) name: &'static str,
    pub(super) reason: &'static str,
    /// From 0.
    pub(super) step: Option<usize>,
    pub(super) layer: String,
    /// The name of the edge that was taken, which replaces `reason`.
    pub(super) edge: String,
    /// The version of the entry, or 0.
    pub(super) version: u16,
}

impl Event {
    /// An event of an entry at its current step.
    pub(super) fn of(member: &Member, name: &'static str) -> Self {
        Self {
            name,
            step: Some(member.step()),
            layer: member.layer.to_string(),
            version: member.version,
            ..Self::default()
        }
    }
}

/// Everything that one commit changes, apart from the counters and times in [`Run`].
#[derive(Debug, Default)]
pub(super) struct Changes {
    /// When the changes happen.
    pub(super) time: i64,
    pub(super) members: Vec<(usize, Member)>,
    /// The members and the current OneIDs to append, by delivery.
    pub(super) messages: BTreeMap<String, Vec<(usize, OneId)>>,
    pub(super) tasks: Vec<Task>,
    /// Changes of other records.
    pub(super) records: Vec<RecordChange>,
    /// Whether the new members continue entries that have been counted.
    pub(super) continues_entries: bool,
    rows: BTreeMap<Event, Vec<OneId>>,
}

impl Changes {
    pub(super) fn at(time: i64) -> Self {
        Self {
            time,
            ..Self::default()
        }
    }

    pub(super) fn add_row(&mut self, oneid: OneId, event: Event) {
        self.rows.entry(event).or_default().push(oneid);
    }

    /// Adds a new member, with a row that gives the group.
    pub(super) fn enter(&mut self, index: usize, member: Member) {
        let name = if member.held_out {
            "held_out"
        } else {
            "entered"
        };
        let event = Event {
            step: None,
            ..Event::of(&member, name)
        };
        self.add_row(member.oneid, event);
        self.members.push((index, member));
    }

    /// Makes a member leave before the last step, with a row that gives the reason.
    pub(super) fn exit(&mut self, (index, member): (usize, Member), reason: &'static str) {
        let event = Event {
            reason,
            ..Event::of(&member, "exited")
        };
        self.add_row(member.oneid, event);
        let phase = if [reason::MERGED, reason::ROW_MOVED].contains(&reason) {
            Phase::Merged
        } else {
            Phase::Left
        };
        self.members.push((index, member.with_phase(phase)));
    }
}

/// Drives one campaign. `run`, `record` and `roster` only ever hold what has been committed.
pub(super) struct Runner {
    pub(super) engine: Arc<Engine>,
    pub(super) run: Run,
    pub(super) record: Record,
    pub(super) roster: Roster,
    pub(super) entry_index: Arc<Mutex<EntryIndex>>,
    /// A position after `run.position` up to which no one has entered the segment.
    pub(super) idle_position: Option<String>,
    pub(super) committed_at: Instant,
    pub(super) date_sweep: DateSweep,
    /// When the waits with `catch_up` are next checked.
    pub(super) catch_up_at: i64,
    pub(super) catch_up_time: PassTime<i64>,
    pub(super) events: EventState,
    pub(super) load_entries: LoadEntries,
    /// The members before this index count as usual traffic, because their rows were ordinary.
    pub(super) ordinary_members: usize,
    pub(super) audience_wait: TagWait,
    pub(super) steps_wait: TagWait,
    /// The revision of the document when it was last found to have no edit to adopt.
    pub(super) adopted: Option<LogIndex>,
    /// The content and the policy's limit for which the first audience needs no approval.
    pub(super) counted_audience: Option<(String, u64)>,
}

impl Runner {
    fn new(engine: &Arc<Engine>, run: Run, record: Record) -> Self {
        Self {
            engine: engine.clone(),
            entry_index: engine.entry_index(&run),
            run,
            record,
            roster: Roster::default(),
            idle_position: None,
            committed_at: Instant::now(),
            date_sweep: DateSweep::default(),
            catch_up_at: 0,
            catch_up_time: PassTime::default(),
            events: EventState::default(),
            load_entries: LoadEntries::default(),
            ordinary_members: 0,
            audience_wait: TagWait::default(),
            steps_wait: TagWait::default(),
            adopted: None,
            counted_audience: None,
        }
    }

    /// The current time, but not before the start: expressions select a campaign's rows by time.
    pub(super) fn now(&self) -> i64 {
        self.engine.host.now().max(self.run.started_at)
    }

    async fn drive(mut self) {
        let task = format!("campaign {}", self.run.spec.name);
        loop {
            let turn = match self.turn().await {
                Err(error) if error.is_permanent() => self.pause(error.to_message()).await,
                other => other,
            };
            let error = turn.as_ref().err();
            let failure = error.filter(|error| error.kind() != ErrorKind::Conflict);
            self.engine.note_step(&task, failure);
            match turn {
                Ok(Some(delay)) => sleep(delay).await,
                Ok(None) => break,
                Err(error) if error.kind() == ErrorKind::Conflict => sleep(FOLLOW_DELAY).await,
                Err(error) => {
                    let campaign = &self.run.spec.name;
                    tracing::warn!(campaign, %error, "cannot advance a campaign; retrying");
                    sleep(RETRY_DELAY).await;
                }
            }
        }
        // The campaign may have been resumed since the last turn.
        self.engine.campaigns.changed.notify_one();
    }

    /// Does what is due. Returns the time until the next turn, or `None` if the campaign stopped.
    async fn turn(&mut self) -> Result<Option<Duration>> {
        let _turn = self.engine.campaigns.lock_turn(&self.run.spec.name).await;
        if !self.reload().await? {
            return Ok(None);
        }
        if self.run.cluster != self.engine.host.cluster_id() {
            let problem = message!(
                "campaign_restored",
                "the cluster was restored from a backup, so steps taken since then would be \
                 repeated: resume the campaign to accept that, or end it"
            );
            return self.pause(problem).await;
        }
        if self.update_versions().await? {
            return Ok(Some(Duration::ZERO));
        }
        if self.run.is_moving {
            self.move_members().await?;
            return Ok(Some(Duration::ZERO));
        }
        self.end_covered_waits().await?;
        if self.run.entries_await_approval() {
            self.watch_events().await?;
            while self.advance().await? {}
            self.sweep_dates().await?;
            return Ok(Some(OUTCOME_DELAY));
        }
        self.check_first_audience().await?;
        self.enter().await?;
        self.watch_events().await?;
        while self.advance().await? {}

        if self.sweep_dates().await? {
            return Ok(Some(Duration::ZERO));
        } else if self.run.spec.event_start().is_some() {
            return Ok(Some(events::POLL_INTERVAL));
        } else if self.run.position.is_some() {
            return Ok(Some(FOLLOW_DELAY));
        } else if self.steps_wait.is_waiting() {
            return Ok(Some(OUTCOME_DELAY));
        }
        let next = self
            .roster
            .next_due()
            .into_iter()
            .chain(self.run.next_start)
            .min();
        let is_sending = self.roster.is_sending();
        match next {
            Some(time) => {
                let delay = Duration::from_micros((time - self.now()).max(0).cast_unsigned());
                Ok(Some(delay.min(if is_sending {
                    OUTCOME_DELAY
                } else if self.is_watching() {
                    events::POLL_INTERVAL
                } else {
                    POLL_INTERVAL
                })))
            }
            None if is_sending || self.has_pending_messages()? => Ok(Some(OUTCOME_DELAY)),
            None if self.run.waves.held.is_some() => Ok(Some(POLL_INTERVAL)),
            None => self.stop(Action::Close, "").await,
        }
    }

    fn has_pending_messages(&self) -> Result<bool> {
        for id in self.run.deliveries() {
            let delivery = self.engine.delivery(&id)?;
            let is_pending = delivery
                .outcomes
                .iter()
                .any(|count| count.outcome == Outcome::Pending);
            if is_pending && delivery.state.is_active() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reads what has been committed. Returns whether the campaign is still running.
    async fn reload(&mut self) -> Result<bool> {
        let host = &*self.engine.host;
        let Some(record) = host.record(&run_key(&self.run.spec.name)) else {
            return Ok(false);
        };
        if record.revision != self.record.revision {
            let run: Run = from_record(&record)?;
            if run.id != self.run.id {
                return Ok(false);
            } else if run.position != self.run.position {
                self.idle_position = None;
            }
            (self.run, self.record) = (run, record);
        }
        if self.run.state != CampaignState::Running {
            return Ok(false);
        }
        // The index gives up its clone meanwhile, so that the roster changes its chunks in place.
        // If a sender is using the index, a later turn shares the roster with it.
        let mut index = self.entry_index.try_lock().ok();
        if let Some(index) = &mut index {
            index.share(&Roster::default());
        }
        let loaded = self.roster.load(host, &self.record).await;
        if let Some(index) = &mut index {
            index.share(&self.roster);
        }
        loaded.map(|()| true)
    }

    async fn pause(&self, problem: tagma_core::Message) -> Result<Option<Duration>> {
        tracing::warn!(campaign = self.run.spec.name, %problem, "pausing a campaign");
        let problem = problem.to_stored(self.engine.host.feature_level());
        self.stop(Action::Pause, &problem).await
    }

    /// Pauses or closes the campaign, unless it has changed since it was read.
    async fn stop(&self, action: Action, problem: &str) -> Result<Option<Duration>> {
        let name = &self.run.spec.name;
        let revision = self
            .engine
            .host
            .record(&run_key(name))
            .map(|record| record.revision);
        if revision != Some(self.record.revision) {
            return Ok(Some(Duration::ZERO));
        }
        let changes = self.engine.stage_campaign_action(name, action, problem)?;
        self.engine.commit_control(name, changes).await?;
        Ok(None)
    }

    /// Makes all but one member of each group leave. Returns whether any did.
    pub(super) async fn remove_merged(&mut self, groups: &MergedGroups) -> Result<bool> {
        let redundant = |group: &Vec<usize>| self.roster.redundant(&self.run, group);
        let merged = BTreeSet::from_iter(groups.iter().flat_map(redundant));
        if merged.is_empty() {
            return Ok(false);
        }
        let mut changes = Changes::at(self.now());
        for index in merged {
            let member = (index, self.roster.members()[index].clone());
            changes.exit(member, reason::MERGED);
        }
        self.commit(self.run.clone(), changes).await?;
        Ok(true)
    }

    /// Commits `run` and `changes` atomically, if the campaign has not changed since it was read.
    pub(super) async fn commit(&mut self, mut run: Run, mut changes: Changes) -> Result<()> {
        self.check_entries(&changes).await?;
        self.record_messages(&mut changes).await?;
        let engine = self.engine.clone();
        for (index, member) in &changes.members {
            match self.roster.members().get(*index) {
                Some(old) if old.is_active() => run.count_exit(old),
                Some(_) => {}
                None if changes.continues_entries => {}
                None => run.count_entry(member),
            }
            if member.is_active() {
                run.count_arrival(member);
            }
        }
        let objects = self
            .roster
            .journal
            .stage(&*engine.host, &changes.members)
            .await?;
        // The roster is about to load its own copy, of possibly millions.
        drop(changes.members);
        let expected = unchanged(Some(&self.record));
        let mut records = vec![put_record(run_key(&run.spec.name), expected, &run, objects)];
        records.extend(changes.records);
        for (id, queued) in &changes.messages {
            let people = Vec::from_iter(queued.iter().map(|one| one.1));
            records.push(engine.stage_append(id, &people).await?);
        }
        let groups = changes.rows.into_iter().map(|(event, people)| {
            let row = OutcomeRow {
                reason: event.edge + event.reason,
                variant: version_label(event.version),
                step: event.step.map(|step| step as u32 + 1),
                layer: event.layer,
                ..run.row(people[0], changes.time, event.name)
            };
            RowGroup { row, people }
        });
        let groups: Vec<_> = groups.collect();
        records.extend(outbox::stage(&*engine.host, groups).await?);
        if changes.tasks.is_empty() {
            engine.host.commit(records).await?;
        } else {
            engine
                .commit_with_tasks(&run.id, changes.tasks, records)
                .await?;
        }
        changes.messages.keys().for_each(|id| engine.wake(id));
        engine.outbox_wake.notify_one();
        self.committed_at = Instant::now();
        if self.reload().await? {
            return Ok(());
        }
        Err(Error::conflict("the campaign has been stopped"))
    }
}
