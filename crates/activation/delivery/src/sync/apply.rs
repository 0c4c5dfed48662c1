//! Applies the changes of a run: plans calls, makes them, and records their results.

use tagma_channels::{ChannelError, SetChanged};
use tagma_core::{catalog::Purpose, time::MICROS_PER_SECOND};

use super::{
    calls::Call,
    difference::{Change, Difference},
    members::{Presence, StoredMember},
    rules::SyncRules,
    syncer::{State, Step},
    tag_values::has_values,
};
use crate::{
    Result,
    isolation::Remainder,
    job::{Next, rate_limited},
};

const CALLS_PER_COMMIT: usize = 10;

/// Whether a change adds a member who has opted out since the comparison.
fn is_forbidden(step: &Step<'_>, consent: &SyncRules, change: &Change) -> bool {
    let since = consent.0.as_ref().map_or(0, |gate| gate.since);
    let member = &change.member;
    change.is_addition && consent.is_out(step.channel, &member.address, member.oneid, &[], since)
}

impl State {
    async fn consent(&self, step: &Step<'_>) -> Result<SyncRules> {
        let spec = &step.delivery.header.spec;
        let mut rules = SyncRules::of(step.engine, step.channel, spec).await?;
        if let Some(gate) = &mut rules.0 {
            gate.since = self
                .run
                .as_ref()
                .map_or(0, |run| run.difference.compared_at);
        }
        Ok(rules)
    }

    /// Makes the next few calls of the run.
    pub(super) async fn apply(&mut self, step: &Step<'_>) -> Result<()> {
        let consent = self.consent(step).await?;
        self.order_changes(step)?;
        {
            let _reserving = step.channel.state.reserving.lock().await;
            self.plan_calls(step, &consent);
        }
        let result = self.make_calls(step, &consent).await;
        while let Some(call) = self.calls.pop_back() {
            if call.is_attempted {
                self.calls.push_back(call);
                break;
            }
            self.give_back(step, call);
        }
        result
    }

    /// Repeats the first call that has no result.
    pub(super) async fn repeat_call(&mut self, step: &Step<'_>) -> Result<Next> {
        let Step {
            engine, channel, ..
        } = *step;
        let consent = self.consent(step).await?;
        let size = self.calls.front().map_or(0, |call| call.changes.len());
        let mut limits = channel.windows.iter().filter(|one| !one.counts_calls);
        if size > channel.limits.people_per_call || limits.any(|one| size as u64 > one.limit) {
            // The channel's limits were lowered.
            self.give_back_first(step);
            return Ok(Next::Continue);
        }
        {
            let _reserving = channel.state.reserving.lock().await;
            let now = engine.host.now();
            let until = match channel.allowance(now, 1) {
                Ok((people, _)) => (people < size).then_some(now + MICROS_PER_SECOND),
                Err(until) => Some(until),
            };
            if let Some(until) = until {
                return Ok(Next::Wait(until, rate_limited()));
            }
            channel.spend(&mut self.progress.usage, now, size, 1);
            self.spent_at = now;
        }
        self.save(engine, step.members).await?;
        engine.host.archive().await?;
        self.call(step, &consent).await.map(|_| Next::Continue)
    }

    /// Moves the suspects of an earlier comparison out of the changes of a new one.
    pub(super) fn set_suspects_aside(&mut self, difference: &mut Difference) {
        for change in std::mem::take(&mut difference.changes) {
            if change.was_rejected {
                self.isolation.allow_last_try(change.key.into());
            }
            if self.isolation.is_suspect(change.key.into()) {
                difference.suspects.push(change);
            } else {
                difference.changes.push_back(change);
            }
        }
    }

    /// Puts the suspects whose last try is due, or the next probe, at the front of the changes.
    fn order_changes(&mut self, step: &Step<'_>) -> Result<()> {
        let Some(run) = &mut self.run else {
            return Ok(());
        };
        let (difference, isolation) = (&mut run.difference, &mut self.isolation);
        let is_suspect = |one: &Change| isolation.is_suspect(one.key.into());
        if difference.changes.is_empty() && difference.suspects.iter().any(is_suspect) {
            isolation.check_remainder(match step.members.count() {
                0 => Remainder::Unproven,
                _ => Remainder::Changes,
            })?;
            isolation.release_suspects();
        }
        for change in std::mem::take(&mut difference.suspects) {
            if isolation.is_suspect(change.key.into()) {
                difference.suspects.push(change);
            } else {
                difference.changes.push_front(change);
            }
        }
        if isolation.is_probing() {
            let probe = isolation.next_probe(difference.changes.len());
            if let Some(change) = difference.changes.remove(probe) {
                difference.changes.push_front(change);
            }
        }
        Ok(())
    }

    /// Moves the next changes into calls, and spends their budget.
    fn plan_calls(&mut self, step: &Step<'_>, consent: &SyncRules) {
        let Some(run) = &mut self.run else { return };
        let (channel, now) = (step.channel, step.engine.host.now());
        let (changes, isolation) = (&mut run.difference.changes, &self.isolation);
        let limit_of = |change: &Change| isolation.batch_limit(change.key.into());
        // A failed call forfeits the budget of the calls after it, so reserve only one.
        let is_splitting = changes
            .front()
            .is_some_and(|one| limit_of(one) < usize::MAX);
        let calls = if channel.windows.is_empty() && !is_splitting {
            CALLS_PER_COMMIT
        } else {
            1
        };
        let (allowed, calls) = channel.allowance(now, calls).unwrap_or((0, 0));
        let mut people = 0;
        while people < allowed && self.calls.len() < calls && !changes.is_empty() {
            let limit = limit_of(&changes[0]);
            let size = limit.min(channel.limits.people_per_call);
            let next = changes.iter().take(size.min(allowed - people));
            let size = next.take_while(|one| limit_of(one) == limit).count();
            let mut planned = Vec::from_iter(changes.drain(..size));
            for change in &mut planned {
                // The member may be in the set from an earlier call, so it is removed instead.
                if is_forbidden(step, consent, change) {
                    (change.is_addition, change.may_be_absent) = (false, true);
                    change.member.tags = None;
                }
            }
            self.calls.push_back(Call::new(step.engine, planned));
            people += size;
        }
        channel.spend(&mut self.progress.usage, now, people, self.calls.len());
        self.spent_at = now;
        (self.progress.is_unpublished, self.has_unsaved_calls) = (true, true);
    }

    /// Stores the planned calls, then their members as uncertain, and makes the calls until one
    /// does not succeed. A crash between the two commits leaves the members as they were.
    async fn make_calls(&mut self, step: &Step<'_>, consent: &SyncRules) -> Result<()> {
        self.save(step.engine, step.members).await?;
        self.calls
            .iter_mut()
            .for_each(|call| call.mark_uncertain(step.members));
        self.save(step.engine, step.members).await?;
        step.engine.host.archive().await?;
        let id = &step.delivery.id;
        while step.engine.load_delivery(id)?.header.is_running() {
            if !self.call(step, consent).await? {
                break;
            }
        }
        Ok(())
    }

    /// Whether the first call adds a person who has been erased, or has refused a purpose, since
    /// the comparison.
    async fn adds_excluded(&self, step: &Step<'_>) -> Result<bool> {
        let changes = self
            .calls
            .front()
            .into_iter()
            .flat_map(|call| &call.changes);
        let added = changes.filter(|change| change.is_addition);
        let described = Vec::from_iter(
            added
                .clone()
                .filter(|one| has_values(&one.member))
                .map(|one| one.member.oneid),
        );
        let added = Vec::from_iter(added.map(|change| change.member.oneid));
        let host = &*step.engine.host;
        if !described.is_empty()
            && !host
                .refusing(Purpose::Personalization, &described)
                .await?
                .is_empty()
        {
            return Ok(true);
        }
        let unshared = step.channel.document.unshared(host, &added).await?;
        let erased = host.erased().await?;
        Ok(!unshared.is_empty() || added.into_iter().any(|oneid| erased.contains(oneid)))
    }

    /// Makes the first call. Returns whether it has a result. Otherwise it stays first, to be
    /// repeated, unless its changes need other calls.
    async fn call(&mut self, step: &Step<'_>, consent: &SyncRules) -> Result<bool> {
        if self.adds_excluded(step).await? {
            self.give_back_first(step);
            self.run = None;
            return Ok(false);
        }
        let Some(call) = self.calls.front_mut() else {
            return Ok(false);
        };
        if call
            .changes
            .iter()
            .any(|one| is_forbidden(step, consent, one))
        {
            self.give_back_first(step);
            return Ok(false);
        }
        call.is_attempted = true;
        let keys = Vec::from_iter(call.changes.iter().map(|one| u64::from(one.key)));
        let (channel, request) = (step.channel, call.request());
        let sending = channel.client.change_set(&step.members.target.id, &request);
        let result = channel.measure(sending).await;
        let now = step.engine.host.now();
        if matches!(result, Err(ChannelError::Rejected(_))) {
            channel.refund(&mut self.progress.usage, self.spent_at, keys.len());
        }
        let result = match (result, &keys[..]) {
            (Ok(result), _) => result,
            (Err(ChannelError::Rejected(reason)), [key]) if self.isolation.is_last_try(*key) => {
                let code = ChannelError::rejection_code(&reason);
                let failed = |count| vec![(0, code.to_owned()); count];
                SetChanged {
                    failed_adds: failed(request.add.len()),
                    failed_removes: failed(request.remove.len()),
                }
            }
            (Err(ChannelError::Rejected(reason)), _) => {
                let checked = self.isolation.observe(false, &[(&keys, &reason)], now);
                self.give_back_first(step);
                return checked.map(|()| false);
            }
            (Err(error), _) => {
                self.change_retry = self.retry(step.engine, error)?;
                return Ok(false);
            }
        };
        let has_accepted = result.failed_adds.len() + result.failed_removes.len() < keys.len();
        self.isolation.observe(has_accepted, &[], now)?;
        keys.iter().for_each(|key| self.isolation.remove(*key));
        if let Some(call) = self.calls.pop_front() {
            self.record(step, &call, &result);
        }
        Ok(true)
    }

    /// Gives up the first call, and the later ones that were never made, keeping their order.
    fn give_back_first(&mut self, step: &Step<'_>) {
        let unattempted = self
            .calls
            .iter()
            .skip(1)
            .take_while(|one| !one.is_attempted);
        let count = self.calls.len().min(1 + unattempted.count());
        for call in Vec::from_iter(self.calls.drain(..count).rev()) {
            self.give_back(step, call);
        }
    }

    /// Returns the changes of a call to the run. Without a run, the next comparison finds them.
    fn give_back(&mut self, step: &Step<'_>, mut call: Call) {
        if !call.is_attempted {
            call.restore_members(step.members);
        }
        self.has_unsaved_calls = true;
        let Some(run) = &mut self.run else { return };
        for change in call.changes.into_iter().rev() {
            if self.isolation.is_suspect(change.key.into()) {
                run.difference.suspects.push(change);
            } else {
                run.difference.changes.push_front(change);
            }
        }
    }

    /// Records the result of a call.
    fn record(&mut self, step: &Step<'_>, call: &Call, result: &SetChanged) {
        let (now, (add, remove)) = (step.engine.host.now(), call.partition());
        let mut added = vec![Some(Presence::Present); add.len()];
        let mut removed = vec![None; remove.len()];
        for (index, _) in &result.failed_adds {
            if let Some(presence) = added.get_mut(*index) {
                let is_update = add[*index].member.tags.is_some() && !add[*index].may_be_absent;
                *presence = Some(if is_update {
                    Presence::UpdateRejected(now)
                } else {
                    Presence::AddRejected(now)
                });
            }
        }
        for (index, _) in &result.failed_removes {
            if remove.get(*index).is_some_and(|one| !one.may_be_absent) {
                removed[*index] = Some(Presence::RemoveRejected(now));
            }
        }
        let is_present = |one: &&Option<Presence>| **one == Some(Presence::Present);
        let additions = added.iter().filter(is_present).count() as u64;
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
        (self.failures, self.has_unsaved_calls) = (0, true);
        self.changed = (self.changed.0 + additions, self.changed.1 + removals);
        if let Some(run) = &mut self.run {
            run.difference.rejected += call.changes.len() as u64 - additions - removals;
        }
    }
}
