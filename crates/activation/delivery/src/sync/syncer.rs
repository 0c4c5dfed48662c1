//! The job of a sync: compute the difference when a run is due, apply it, and publish it.
//!
//! Calls are stored, and their members committed as uncertain, before the calls are made. After a
//! crash these calls are repeated, and the run then compares the audience with the set again.

use std::{
    collections::VecDeque,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use async_trait::async_trait;
use tagma_channels::{ChannelError, SyncSummary};
use tagma_core::{ErrorKind, LogIndex, Message, message, time::MICROS_PER_SECOND};

use super::{
    SetSlot,
    calls::{self, Call},
    difference::{self, Change, Difference},
    members::{Members, Target},
};
use crate::{
    Engine, Result, SyncProgress,
    channel::OpenChannel,
    delivery::{Delivery, Progress, progress_key},
    isolation::Isolation,
    job::{Job, Next, backoff, micros, rate_limited},
    storage::RecordWriter,
};

/// A run that takes longer than this compares the audience with the set again.
const DIFFERENCE_LIFETIME: i64 = 600 * MICROS_PER_SECOND;

#[derive(Default)]
pub(crate) struct Syncer {
    slot: Option<Arc<SetSlot>>,
    state: Option<State>,
}

pub(super) struct State {
    pub(super) progress: Progress,
    saved: Progress,
    writer: RecordWriter,
    pub(super) run: Option<Run>,
    /// The value of `Header::requests` for which the next run waits for its tags, and since when.
    due: Option<(u32, i64)>,
    /// The calls without a result, in order, and whether they differ from the stored ones.
    pub(super) calls: VecDeque<Call>,
    pub(super) has_unsaved_calls: bool,
    /// When the budget of the first call was spent.
    pub(super) spent_at: i64,
    pub(super) isolation: Isolation,
    /// Additions and removals since the last run ended.
    pub(super) changed: (u64, u64),
    pub(super) failures: u32,
    /// When changes, and when publishing, may be tried again; and why not before.
    pub(super) change_retry: (i64, Message),
    publish_retry: (i64, Message),
    /// The last erasure, and the value of `Members::withdrawals`, that the above reflects.
    erasure: LogIndex,
    withdrawals: u64,
}

pub(super) struct Run {
    pub(super) difference: Difference,
    started_at: i64,
    /// The value of `Header::requests` that it carries out.
    requests: u32,
    channel_revision: LogIndex,
}

/// What one step works on.
pub(super) struct Step<'a> {
    pub(super) engine: &'a Engine,
    pub(super) delivery: &'a Delivery,
    pub(super) channel: &'a OpenChannel,
    pub(super) members: &'a Members,
}

#[async_trait]
impl Job for Syncer {
    async fn step(&mut self, engine: &Engine, id: &str) -> Result<Next> {
        let spec = engine.load_delivery(id)?.header.spec;
        let key = format!("{}/{}", spec.channel, spec.set.unwrap_or_default());
        let slot = self
            .slot
            .get_or_insert_with(|| engine.set_slot(&key))
            .clone();
        let mut slot = slot.lock().await;
        let members = match &mut *slot {
            Some(members) => members,
            empty => empty.insert(Members::load(&*engine.host, &key).await?),
        };
        let result = self.step_with(engine, id, members).await;
        if result
            .as_ref()
            .is_err_and(|e| e.kind() == ErrorKind::Conflict)
        {
            // A withdrawal changed the progress while the sync was finished.
            self.state = None;
        }
        let is_confirmed = self
            .state
            .as_ref()
            .is_none_or(|it| it.writer.is_confirmed());
        let handle = engine.handle(id);
        handle.has_unconfirmed_write.store(!is_confirmed, Relaxed);
        result
    }
}

impl Syncer {
    async fn step_with(
        &mut self,
        engine: &Engine,
        id: &str,
        members: &mut Members,
    ) -> Result<Next> {
        let state = match &mut self.state {
            Some(state) => state,
            empty => empty.insert(State::load(engine, id, members).await?),
        };
        members.save(&*engine.host).await?;
        state.follow_withdrawals(engine, members).await?;
        state.save(engine, members).await?;
        let saved_erasure = state.erasure.0;
        engine
            .handle(id)
            .saved_erasure
            .store(saved_erasure, Relaxed);
        let delivery = &engine.load_delivery(id)?;
        if !delivery.has_work() {
            return Ok(Next::Stop);
        } else if !delivery.header.is_running() {
            state.run = None;
            state.due = None;
            return Ok(Next::Idle);
        }
        let channel = &*engine.open_channel(&delivery.header.spec.channel)?;
        if engine.host.now() < state.change_retry.0 {
            return Ok(Next::Wait(
                state.change_retry.0,
                state.change_retry.1.clone(),
            ));
        }
        if members.target.delivery != id || members.target.channel_revision != channel.revision {
            return state.prepare_set(engine, delivery, channel, members).await;
        }
        let result = state
            .advance(&Step {
                engine,
                delivery,
                channel,
                members,
            })
            .await;
        state.save(engine, members).await?;
        result
    }
}

impl State {
    async fn load(engine: &Engine, id: &str, members: &Members) -> Result<Self> {
        let saved = engine.load_delivery(id)?.progress;
        let mut progress = saved.clone();
        if members.target.delivery == id {
            // A withdrawal may be saved in the members, but not yet counted in the progress.
            progress.sync.members = progress.sync.members.min(members.count());
        }
        let record = engine.host.record(&progress_key(id));
        let writer = RecordWriter::new(progress_key(id), record.as_ref());
        let calls = match writer.objects().first() {
            Some(object) => calls::load(&*engine.host, object, members).await?,
            None => Vec::new(),
        };
        Ok(Self {
            saved,
            progress,
            run: None,
            due: None,
            calls: calls.into(),
            has_unsaved_calls: !writer.objects().is_empty(),
            writer,
            spent_at: 0,
            isolation: Isolation::default(),
            changed: (0, 0),
            failures: 0,
            change_retry: Default::default(),
            publish_retry: Default::default(),
            erasure: LogIndex::ZERO,
            withdrawals: members.withdrawals,
        })
    }

    /// Drops the calls and the run if they have erased people, and counts withdrawn members. The
    /// other members of a dropped call are uncertain, so the next comparison finds them.
    async fn follow_withdrawals(&mut self, engine: &Engine, members: &Members) -> Result<()> {
        if std::mem::replace(&mut self.withdrawals, members.withdrawals) != members.withdrawals {
            self.progress.sync.members = members.count();
        }
        let erasure = engine.host.unpurged_erasure();
        let Some(erasure) = erasure.filter(|erasure| *erasure > self.erasure) else {
            return Ok(());
        };
        let erased = engine.host.erased().await?;
        let holders = erased.former_holders();
        let is_erased = |change: &Change| {
            erased.contains(change.member.oneid) || holders.contains_key(&change.member.oneid)
        };
        let calls = self.calls.len();
        self.calls
            .retain(|call| !call.changes.iter().any(is_erased));
        let has_dropped = self.calls.len() < calls;
        self.has_unsaved_calls |= has_dropped;
        self.run.take_if(|Run { difference, .. }| {
            let mut changes = difference.changes.iter().chain(&difference.suspects);
            has_dropped || changes.any(is_erased)
        });
        self.erasure = erasure;
        Ok(())
    }

    /// Saves the members before the progress and the calls, so that a finished run or call has no
    /// unsaved members.
    pub(super) async fn save(&mut self, engine: &Engine, members: &Members) -> Result<()> {
        let host = &*engine.host;
        members.log.save(host).await?;
        self.writer.flush(host).await?;
        if self.progress != self.saved || self.has_unsaved_calls {
            let objects = match (self.has_unsaved_calls, self.calls.is_empty()) {
                (false, _) => self.writer.objects().to_vec(),
                (true, true) => Vec::new(),
                (true, false) => vec![host.put(calls::encode(members, self.calls.iter())).await?],
            };
            self.writer.prepare(&self.progress, objects, Vec::new());
            (self.saved, self.has_unsaved_calls) = (self.progress.clone(), false);
        }
        self.writer.flush(host).await
    }

    async fn advance(&mut self, step: &Step<'_>) -> Result<Next> {
        let (header, now) = (&step.delivery.header, step.engine.host.now());
        if !self.calls.is_empty() {
            return self.repeat_call(step).await;
        }
        let is_due = self.run.is_some()
            || step.delivery.is_requested()
            || header
                .spec
                .every
                .is_some_and(|gap| now >= self.progress.advanced_at + gap.micros());
        if !is_due {
            return self.publish(step).await;
        }
        if let Err(until) = step.channel.allowance(now, 1) {
            return Ok(Next::Wait(until, rate_limited()));
        }
        let is_current = |run: &Run| {
            now - run.started_at < DIFFERENCE_LIFETIME
                && (run.requests, run.channel_revision) == (header.requests, step.channel.revision)
        };
        let run = match self.run.take().filter(is_current) {
            Some(run) => run,
            None => {
                let Step {
                    engine,
                    delivery,
                    channel,
                    members,
                } = *step;
                self.due.take_if(|(served, _)| *served != header.requests);
                let (_, due) = *self.due.get_or_insert((header.requests, now));
                if let Some(wait) = engine.wait_for_tags(header, due).await? {
                    return Ok(wait);
                }
                self.due = None;
                let mut difference =
                    difference::compute(engine, delivery, channel, members).await?;
                self.set_suspects_aside(&mut difference);
                Run {
                    difference,
                    started_at: engine.host.now(),
                    requests: header.requests,
                    channel_revision: channel.revision,
                }
            }
        };
        if run.difference.changes.is_empty() && run.difference.suspects.is_empty() {
            self.finish(step, &run);
            return self.publish(step).await;
        }
        self.run = Some(run);
        self.apply(step).await.map(|()| Next::Continue)
    }

    fn finish(&mut self, step: &Step<'_>, run: &Run) {
        let now = step.engine.host.now();
        let Difference {
            held_removals,
            rejected,
            ..
        } = run.difference;
        let (added, removed) = std::mem::take(&mut self.changed);
        let synced_at = if held_removals == 0 {
            Some(now)
        } else {
            self.progress.sync.synced_at
        };
        let members = step.members.count();
        self.progress.sync = SyncProgress {
            members,
            added,
            removed,
            held_removals,
            synced_at,
        };
        self.progress.rejected = rejected;
        let omitted = run.difference.omitted.iter();
        self.progress.omitted = omitted
            .map(|(why, people)| ((*why).to_owned(), *people))
            .collect();
        (self.progress.requests, self.progress.advanced_at) = (run.requests, now);
    }

    /// Finds or creates the outside set.
    async fn prepare_set(
        &mut self,
        engine: &Engine,
        delivery: &Delivery,
        channel: &OpenChannel,
        members: &mut Members,
    ) -> Result<Next> {
        let name = delivery.header.spec.set.as_deref().unwrap_or_default();
        match channel.measure(channel.client.prepare_set(name)).await {
            Ok(id) => {
                if id != members.target.id {
                    self.calls.clear();
                    (self.run, self.has_unsaved_calls) = (None, true);
                }
                let purpose = delivery.header.spec.purpose;
                let topic = delivery.header.spec.topic.clone();
                let (delivery, channel_revision) = (delivery.id.clone(), channel.revision);
                members
                    .retarget(
                        &*engine.host,
                        Target {
                            id,
                            delivery,
                            channel_revision,
                            purpose,
                            topic,
                        },
                    )
                    .await?;
            }
            Err(error) => self.change_retry = self.retry(engine, error)?,
        }
        Ok(Next::Continue)
    }

    async fn publish(&mut self, step: &Step<'_>) -> Result<Next> {
        let time_us = step.engine.host.now();
        if !self.progress.is_unpublished {
            return Ok(Next::Idle);
        } else if time_us < self.publish_retry.0 {
            return Ok(Next::Wait(
                self.publish_retry.0,
                self.publish_retry.1.clone(),
            ));
        }
        let summary = SyncSummary {
            time_us,
            members: self.progress.sync.members,
        };
        let call = step
            .channel
            .client
            .finish_sync(&step.members.target.id, &summary);
        match step.channel.measure(call).await {
            Ok(()) => (self.progress.is_unpublished, self.failures) = (false, 0),
            Err(error) => self.publish_retry = self.retry(step.engine, error)?,
        }
        Ok(Next::Continue)
    }

    /// When to repeat a failed call, and why it waits. A fatal error is returned instead.
    pub(super) fn retry(&mut self, engine: &Engine, error: ChannelError) -> Result<(i64, Message)> {
        self.failures += 1;
        let delay = match &error {
            ChannelError::Retry {
                after: Some(after), ..
            } => *after,
            ChannelError::Retry { .. } | ChannelError::Unknown(_) => backoff(self.failures),
            ChannelError::Rejected(_)
            | ChannelError::Fatal(_)
            | ChannelError::Invalid(_)
            | ChannelError::NotAllowed(_) => {
                return Err(error.into());
            }
        };
        let reason = message!(
            "waiting_for_service",
            "waiting to call the service again: {error}",
            error
        );
        Ok((engine.host.now() + micros(delay), reason))
    }
}
