//! The job of a sync: compute the difference when a run is due, apply it, and publish it.
//!
//! Members are committed as uncertain before the calls that change them. After a crash the next
//! run repeats their change, or reverses it if the audience has changed meanwhile.

use std::sync::Arc;

use async_trait::async_trait;
use tagma_channels::{ChannelError, SetChange, SetChanged, SyncSummary};
use tagma_core::{LogIndex, time::MICROS_PER_SECOND};

use super::{
    SetSlot,
    difference::{self, Change, Difference},
    members::{Members, Presence, StoredMember, Target},
};
use crate::{
    Consent, Engine, Result, SyncProgress,
    channel::OpenChannel,
    delivery::{Delivery, Progress, progress_key},
    job::{Job, Next, RATE_LIMITED, backoff, micros},
    storage::RecordWriter,
};

/// A run that takes longer than this compares the audience with the set again.
const DIFFERENCE_LIFETIME: i64 = 600 * MICROS_PER_SECOND;
const CALLS_PER_COMMIT: usize = 10;

#[derive(Default)]
pub(crate) struct Syncer {
    slot: Option<Arc<SetSlot>>,
    state: Option<State>,
}

struct State {
    progress: Progress,
    saved: Progress,
    writer: RecordWriter,
    run: Option<Run>,
    /// Additions and removals since the last run ended.
    changed: (u64, u64),

    failures: u32,
    /// When changes, and when publishing, may be tried again; and why not before.
    change_retry: (i64, String),
    publish_retry: (i64, String),
}

struct Run {
    difference: Difference,
    started_at: i64,
    /// The value of `Header::requests` that it carries out.
    requests: u32,
    channel_revision: LogIndex,
}

/// What one step works on.
struct Step<'a> {
    engine: &'a Engine,
    delivery: &'a Delivery,
    channel: &'a OpenChannel,
    members: &'a Members,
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
        let state = match &mut self.state {
            Some(state) => state,
            empty => empty.insert(State::load(engine, id)?),
        };
        members.save(&*engine.host).await?;
        state.save(engine, members).await?;
        let delivery = &engine.load_delivery(id)?;
        if !delivery.has_work() {
            return Ok(Next::Stop);
        } else if !delivery.header.is_running() {
            state.run = None;
            return Ok(Next::Idle);
        }
        let channel = &*engine.open_channel(&spec.channel)?;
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
    fn load(engine: &Engine, id: &str) -> Result<Self> {
        let progress = engine.load_delivery(id)?.progress;
        let record = engine.host.record(&progress_key(id));
        Ok(Self {
            saved: progress.clone(),
            progress,
            writer: RecordWriter::new(progress_key(id), record.as_ref()),
            run: None,
            changed: (0, 0),

            failures: 0,
            change_retry: (0, String::new()),
            publish_retry: (0, String::new()),
        })
    }

    /// Saves the members before the progress, so that a finished run has no unsaved members.
    async fn save(&mut self, engine: &Engine, members: &Members) -> Result<()> {
        members.log.save(&*engine.host).await?;
        self.writer.flush(&*engine.host).await?;
        if self.progress != self.saved {
            self.writer.prepare(&self.progress, Vec::new(), Vec::new());
            self.saved = self.progress.clone();
        }
        self.writer.flush(&*engine.host).await
    }

    async fn advance(&mut self, step: &Step<'_>) -> Result<Next> {
        let (header, now) = (&step.delivery.header, step.engine.host.now());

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
            return Ok(Next::Wait(until, RATE_LIMITED.to_owned()));
        }
        let is_current = |run: &Run| {
            now - run.started_at < DIFFERENCE_LIFETIME
                && (run.requests, run.channel_revision) == (header.requests, step.channel.revision)
        };
        let mut run = match self.run.take().filter(is_current) {
            Some(run) => run,
            None => {
                let Step {
                    engine,
                    delivery,
                    channel,
                    members,
                } = *step;

                Run {
                    difference: difference::compute(engine, delivery, channel, members).await?,
                    started_at: engine.host.now(),
                    requests: header.requests,
                    channel_revision: channel.revision,
                }
            }
        };
        if run.difference.changes.is_empty() {
            self.finish(step, &run);
            return self.publish(step).await;
        }
        let result = self.apply(step, &mut run.difference).await;
        self.run = Some(run);
        result.map(|()| Next::Continue)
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
        (self.progress.requests, self.progress.advanced_at) = (run.requests, now);
    }

    /// Makes the next few calls of a run.
    async fn apply(&mut self, step: &Step<'_>, difference: &mut Difference) -> Result<()> {
        let Step {
            engine,
            delivery,
            channel,
            members,
        } = *step;

        let per_call = channel.limits.people_per_call;
        let mut left = {
            let _reserving = channel.state.reserving.lock().await;
            let now = engine.host.now();
            // A failed call forfeits the budget of the calls after it, so reserve only one.
            let calls = if channel.windows.is_empty() {
                CALLS_PER_COMMIT
            } else {
                1
            };
            let (people, _) = channel.allowance(now, calls).unwrap_or((0, 0));
            let people = people.min(difference.changes.len());
            channel.spend(
                &mut self.progress.usage,
                now,
                people,
                people.div_ceil(per_call),
            );
            people
        };
        for change in difference.changes.iter().take(left) {
            let uncertain = StoredMember(Presence::Uncertain, members.seal(&change.member));
            members.log.update(change.key, |_| Some(uncertain));
        }
        self.progress.is_unpublished = true;
        self.save(engine, members).await?;
        let consent = engine.consent(channel.name()).await?;
        while left > 0 && engine.load_delivery(&delivery.id)?.header.is_running() {
            let size = left.min(per_call);
            let changes = difference.changes.range_mut(..size);
            // Whoever opted out since the comparison is removed instead of added.
            for change in changes.filter(|change| change.is_addition) {
                let address = channel.hash(&change.member.address);
                let has_opted_out = consent.get(address) == Some(Consent::OptedOut);
                (change.is_addition, change.may_be_absent) = (!has_opted_out, has_opted_out);
            }
            if let Err(error) = self.call(step, difference, size).await {
                self.change_retry = self.retry(engine, error)?;
                break;
            }
            left -= size;
        }
        Ok(())
    }

    /// Makes one call for the first `size` changes, and drops them if it succeeds.
    async fn call(
        &mut self,
        step: &Step<'_>,
        difference: &mut Difference,
        size: usize,
    ) -> Result<(), ChannelError> {
        let changes = difference.changes.range(..size);
        let (add, remove): (Vec<_>, Vec<_>) = changes.partition(|change| change.is_addition);
        let request = SetChange {
            key: hex::encode(rand::random::<[u8; 16]>()),
            time_us: step.engine.tick(),
            add: add.iter().map(|change| change.member.clone()).collect(),
            remove: remove.iter().map(|change| change.member.clone()).collect(),
        };
        let call = step
            .channel
            .client
            .change_set(&step.members.target.id, &request);
        let result = step.channel.measure(call).await?;
        difference.rejected += self.record(step, &add, &remove, &result);
        difference.changes.drain(..size);
        Ok(())
    }

    /// Records the result of a call. Returns the number of rejected changes.
    fn record(
        &mut self,
        step: &Step<'_>,
        add: &[&Change],
        remove: &[&Change],
        result: &SetChanged,
    ) -> u64 {
        let now = step.engine.host.now();
        let mut added = vec![Some(Presence::Present); add.len()];
        let mut removed = vec![None; remove.len()];
        for (index, _) in result
            .failed_adds
            .iter()
            .filter(|(index, _)| *index < add.len())
        {
            added[*index] = Some(Presence::AddRejected(now));
        }
        for (index, _) in &result.failed_removes {
            if remove
                .get(*index)
                .is_some_and(|change| !change.may_be_absent)
            {
                removed[*index] = Some(Presence::RemoveRejected(now));
            }
        }
        let additions = added
            .iter()
            .filter(|one| **one == Some(Presence::Present))
            .count() as u64;
        let removals = removed.iter().filter(|one| one.is_none()).count() as u64;
        for (change, presence) in add.iter().zip(added).chain(remove.iter().zip(removed)) {
            step.members
                .log
                .update(change.key, |old| Some(StoredMember(presence?, old?.1)));
        }
        for (change, count) in [("added", additions), ("removed", removals)] {
            let channel = step.channel.name().to_owned();
            metrics::counter!("tagma_sync_changes_total", "channel" => channel, "change" => change)
                .increment(count);
        }
        self.failures = 0;
        self.changed = (self.changed.0 + additions, self.changed.1 + removals);
        (add.len() + remove.len()) as u64 - additions - removals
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
                let (delivery, channel_revision) = (delivery.id.clone(), channel.revision);
                members
                    .retarget(
                        &*engine.host,
                        Target {
                            id,
                            delivery,
                            channel_revision,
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
    fn retry(&mut self, engine: &Engine, error: ChannelError) -> Result<(i64, String)> {
        self.failures += 1;
        let delay = match &error {
            ChannelError::Retry {
                after: Some(after), ..
            } => *after,
            ChannelError::Retry { .. } | ChannelError::Unknown(_) => backoff(self.failures),
            ChannelError::Fatal(_) | ChannelError::Invalid(_) => return Err(error.into()),
        };
        let reason = format!("waiting to call the service again: {error}");
        Ok((engine.host.now() + micros(delay), reason))
    }
}
