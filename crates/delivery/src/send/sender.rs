//! The job of a send: freeze the audience, and then work through it in rounds.
//!
//! A round passes people through the gate, commits the intent to send them up to one batch per
//! concurrent call, and makes the calls. Its results are committed with the next round's intent.

use std::{collections::VecDeque, sync::Arc};

use async_trait::async_trait;
use futures::TryStreamExt;
use tagma_core::{
    OneId, known_bug, message,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND},
};

use super::{
    Composer,
    call::{Health, Round},
    gate::{Earlier, Gate, sharing_veto},
    withdraw::Withdrawal,
};
use crate::{
    Engine, Outcome, Person, READ_PEOPLE_MAX, Result,
    campaign::StepRules,
    channel::OpenChannel,
    delivery::{Delivery, Header},
    erasure::is_placeholder,
    isolation::{Isolation, Remainder},
    job::{Job, Next, rate_limited},
    ledger::{Entry, Ledger},
    reason,
    storage::AddressHash,
};

/// How long addresses, tags and permissions are used before they are read again.
const READ_LIFETIME: i64 = 5 * MICROS_PER_SECOND;
const READ_PEOPLE_MIN: usize = 1_000;
/// How long the suspects of a campaign's step wait for another person, who tests the account.
const SUSPECT_WAIT: i64 = 3_600 * MICROS_PER_SECOND;
/// How long that wait is repeated, with a try in between, while people can enter the campaign.
const ENTRANT_WAIT: i64 = 7 * MICROS_PER_DAY;

/// A waiting entry, and its person's values.
struct Candidate {
    position: u32,
    listed: OneId,
    person: Option<Person>,
    /// The number of the person's other OneIDs before the read.
    aliases: usize,
    /// The reason for which the delivery's campaign or a refusal forbids the message.
    veto: Option<&'static str>,
}

#[derive(Default)]
pub(crate) struct Sender {
    has_recovered: bool,
    /// When the audience was first due to be frozen.
    freeze_due: Option<i64>,
    composer: Option<Arc<Composer>>,
    candidates: VecDeque<Candidate>,
    /// The candidates of the last read that are in the current round, or are suspects.
    taken: Vec<Candidate>,
    read_at: i64,
    read_people: usize,
    step_rules: StepRules,
    health: Health,
    isolation: Isolation,
    withdrawal: Withdrawal,
}

#[async_trait]
impl Job for Sender {
    async fn step(&mut self, engine: &Engine, id: &str) -> Result<Next> {
        let result = self.advance(engine, id).await;
        if matches!(result, Ok(Next::Continue)) {
            return result;
        }
        // No round follows at once, so the last results need a commit of their own.
        engine.lock_ledger(id).await?.save(engine).await?;
        match result {
            Ok(Next::Idle) if !engine.load_delivery(id)?.has_work() => Ok(Next::Stop),
            other => other,
        }
    }
}

impl Sender {
    async fn advance(&mut self, engine: &Engine, id: &str) -> Result<Next> {
        let Delivery { header, .. } = engine.load_delivery(id)?;
        let (is_frozen, waiting) = {
            let mut ledger = engine.lock_current_ledger(id).await?;
            self.apply_requests(&mut ledger, &header, engine.tick());
            let is_waiting = |position: u64| ledger.entry(position as u32).is_waiting();
            self.isolation.retain_suspects(is_waiting);
            (
                ledger.progress.is_frozen || header.step.is_some(),
                ledger.waiting(self.isolation.suspects() + 1).len(),
            )
        };
        if header.cancelled_at.is_some() {
            return self.withdrawal.advance(engine, id).await;
        } else if !header.is_running() {
            self.candidates.clear();
            (self.health, self.freeze_due) = (Health::default(), None);
            return Ok(Next::Idle);
        } else if !is_frozen {
            let due = *self.freeze_due.get_or_insert(engine.host.now());
            return freeze(engine, id, &header, due).await;
        } else if waiting == 0 {
            self.isolation.suspected_since = None;
            return Ok(Next::Idle);
        } else if waiting <= self.isolation.suspects() {
            return self.resolve_suspects(engine, id, &header).await;
        }
        let channel = engine.open_channel(&header.spec.channel)?;
        let now = engine.host.now();
        if let Some(wait) = self
            .health
            .wait(now)
            .or_else(|| quiet_wait(engine, &channel))
        {
            return Ok(wait);
        }
        if let Err(until) = channel.allowance(now, 1) {
            return Ok(Next::Wait(until, rate_limited()));
        }
        let composer = self.composer(engine, id, &header, channel)?;
        let consent = engine.consent(composer.channel.name()).await?;
        let mut gate = Gate {
            composer: &composer,
            consent: &consent,
            id,
            holdout: header.spec.holdout.unwrap_or(0.0),
            is_alert: header.is_alert() || composer.channel.kind.addresses_staff(),
            now,
        };
        if self.candidates.is_empty() || now - self.read_at > READ_LIFETIME {
            self.read(engine, &header.author, &gate).await?;
        }
        let round = self.reserve(engine, &mut gate).await?;
        let was_probing = self.isolation.is_probing();
        let sent = round.send(engine, &gate, &mut self.health, &mut self.isolation);
        sent.await?;
        if self.isolation.is_probing() == was_probing {
            self.requeue(&*engine.lock_ledger(id).await?);
        } else {
            self.candidates.clear();
        }
        Ok(Next::Continue)
    }

    /// Puts the people who are waiting again in front of the other candidates.
    fn requeue(&mut self, ledger: &Ledger) {
        for one in std::mem::take(&mut self.taken).into_iter().rev() {
            if self.isolation.is_suspect(one.position.into()) {
                self.taken.push(one);
            } else if ledger.entry(one.position).is_waiting() {
                self.candidates.push_front(one);
            }
        }
    }

    /// Only suspects are waiting: pauses, waits for more people, or tries them again.
    async fn resolve_suspects(
        &mut self,
        engine: &Engine,
        id: &str,
        header: &Header,
    ) -> Result<Next> {
        self.candidates.clear();
        let ledger = engine.lock_ledger(id).await?;
        let remainder = if ledger.entries().iter().any(Entry::may_arrive) {
            Remainder::Messages
        } else {
            Remainder::Unproven
        };
        self.isolation.check_remainder(remainder)?;
        let until = self.isolation.rejected_at + SUSPECT_WAIT;
        if header.is_open && engine.host.now() < until {
            let reason = &self.isolation.reason;
            let reason = message!(
                "waiting_after_rejections",
                "waiting to try the rejected people again: {reason}",
                reason
            );
            return Ok(Next::Wait(until, reason));
        }
        if let Some(step) = header.step.as_ref().filter(|_| header.is_open)
            && StepRules::expects_entries(&*engine.host, step)?
        {
            let since = self.isolation.suspected_since;
            if since.is_some_and(|since| engine.host.now() - since < ENTRANT_WAIT) {
                self.isolation.retry_suspects();
                return Ok(Next::Continue);
            }
            self.isolation.check_remainder(Remainder::Overdue)?;
        }
        self.isolation.release_suspects();
        Ok(Next::Continue)
    }

    /// The positions to read next, without suspects.
    fn next_positions(&self, ledger: &mut Ledger, wanted: usize) -> Vec<u32> {
        let isolation = &self.isolation;
        let limit = if isolation.is_probing() {
            usize::MAX
        } else {
            wanted + isolation.suspects()
        };
        let mut positions = ledger.waiting(limit);
        positions.retain(|&position| !isolation.is_suspect(position.into()));
        if isolation.is_probing() {
            let probes = isolation.probes(positions.len()).into_iter();
            return probes.map(|index| positions[index]).collect();
        }
        positions.truncate(wanted);
        positions
    }

    /// Carries out recovery, a retry and a cancellation. No call is in flight.
    fn apply_requests(&mut self, ledger: &mut Ledger, header: &Header, now: i64) {
        let positions = 0..ledger.entries().len() as u32;
        if !std::mem::replace(&mut self.has_recovered, true) {
            for position in positions.clone() {
                let Entry {
                    in_flight, time, ..
                } = ledger.entry(position);
                if known_bug("bug.resends_messages_in_flight") {
                    ledger.release(position);
                } else if in_flight {
                    ledger.finish(position, Outcome::Unknown, reason::INTERRUPTED, time);
                }
            }
        }
        if header.cancelled_at.is_some() {
            for position in ledger.waiting(usize::MAX) {
                ledger.finish(position, Outcome::Skipped, reason::CANCELLED, now);
            }
        } else if header.requests > ledger.progress.requests {
            ledger.progress.requests = header.requests;
            for position in positions {
                let Entry {
                    oneid,
                    outcome,
                    attempt,
                    ..
                } = ledger.entry(position);
                if outcome == Outcome::Failed && !is_placeholder(oneid) {
                    self.isolation.allow_last_try(position.into());
                    ledger.set(
                        position,
                        Entry::pending(oneid, attempt.wrapping_add(1)),
                        Some(now),
                    );
                }
            }
        }
    }

    fn composer(
        &mut self,
        engine: &Engine,
        id: &str,
        header: &Header,
        channel: Arc<OpenChannel>,
    ) -> Result<Arc<Composer>> {
        if let Some(old) = self
            .composer
            .as_ref()
            .filter(|old| Arc::ptr_eq(&old.channel, &channel))
        {
            return Ok(old.clone());
        }
        self.candidates.clear();
        if header.is_alert() {
            channel.document.check_alerts()?;
        }
        let mut composer = Composer::new(&*engine.host, id, &header.spec, channel)?;
        composer.is_alert |= header.is_alert();
        Ok(self.composer.insert(Arc::new(composer)).clone())
    }

    /// Reads the next waiting people: twice as many as were used since the last read.
    async fn read(&mut self, engine: &Engine, author: &str, gate: &Gate<'_>) -> Result<()> {
        let limits = &gate.composer.channel.limits;
        let used = self.read_people.saturating_sub(self.candidates.len());
        let round = limits
            .people_per_call
            .saturating_mul(limits.concurrent_calls);
        let wanted = if limits.same_content {
            READ_PEOPLE_MAX
        } else {
            round.max(2 * used)
        };
        let wanted = wanted.clamp(READ_PEOPLE_MIN, READ_PEOPLE_MAX);
        self.candidates.clear();
        self.taken.clear();
        let (positions, listed) = {
            let mut ledger = engine.lock_ledger(gate.id).await?;
            if self.health.take_has_results() {
                ledger.save(engine).await?;
            }
            let positions = self.next_positions(&mut ledger, wanted);
            let listed = Vec::from_iter(positions.iter().map(|&at| ledger.entry(at).oneid));
            (positions, listed)
        };
        let aliases = engine.host.aliases(&listed).await?;
        let (people, unshared) = gate.composer.read(&*engine.host, author, &listed).await?;
        let (rules, channel) = (&mut self.step_rules, &gate.composer.channel);
        let vetoes = rules.check(engine, gate.id, channel, &people).await?;
        let candidates = people.into_iter().zip(aliases).enumerate();
        let mut candidates =
            Vec::from_iter(candidates.map(|(index, (person, aliases))| Candidate {
                position: positions[index],
                listed: listed[index],
                veto: vetoes[index].or_else(|| sharing_veto(&unshared, person.as_ref()?)),
                person,
                aliases: aliases.len(),
            }));
        if limits.same_content {
            candidates.sort_by_cached_key(|one| {
                let decision = gate.decide(one.listed, one.person.as_ref(), &[], &());
                decision.verdict.ok().map(|admitted| admitted.group())
            });
        }
        (self.read_at, self.read_people) = (engine.host.now(), candidates.len());
        self.candidates = candidates.into();
        Ok(())
    }

    /// The other OneIDs of the next candidates. If one was merged or split since the read, its
    /// addresses are outdated, and all candidates are dropped.
    async fn current_aliases(&mut self, engine: &Engine, count: usize) -> Result<Vec<Vec<OneId>>> {
        let current = |one: &Candidate| one.person.as_ref().map_or(one.listed, |it| it.oneid);
        let oneids = Vec::from_iter(self.candidates.iter().take(count).map(current));
        let aliases = engine.host.aliases(&oneids).await?;
        if self
            .candidates
            .iter()
            .zip(&aliases)
            .any(|(one, now)| one.aliases != now.len())
        {
            self.read_people = self.read_people.saturating_sub(self.candidates.len());
            self.candidates.clear();
            self.taken.clear();
        }
        Ok(aliases)
    }

    /// Passes candidates through the gate, and commits the intent to send to those who pass.
    async fn reserve(&mut self, engine: &Engine, gate: &mut Gate<'_>) -> Result<Round> {
        let channel = &gate.composer.channel;
        let calls = self.health.concurrency(channel.limits.concurrent_calls);
        // Twice the round's size, so that skipped people rarely leave a batch short.
        let examined = channel
            .limits
            .people_per_call
            .saturating_mul(2 * calls)
            .max(100);
        let aliases = self.current_aliases(engine, examined).await?;
        let reserving = channel.state.reserving.lock().await;
        engine.load_caps(channel).await?;
        let mut ledger = engine.lock_ledger(gate.id).await?;
        gate.now = engine.tick();
        let (people, calls) = channel.allowance(gate.now, calls).unwrap_or((0, 0));
        let mut round = Round::new(gate.id, people, calls);
        for aliases in &aliases {
            let Some(candidate) = self.candidates.front() else {
                break;
            };
            let (position, now) = (candidate.position, gate.now);
            if !ledger.entry(position).is_waiting() {
                // The person has been erased since the read.
                self.candidates.pop_front();
                continue;
            }
            let earlier = InLedger(&ledger, position, now);
            let decision = gate.decide(
                candidate.listed,
                candidate.person.as_ref(),
                aliases,
                &earlier,
            );
            let decision = decision.unless(candidate.veto);
            let mut entry = Entry {
                address: decision.address,
                layer: ledger.intern_layer(&decision.layer),
                variant: decision.variant,
                ..ledger.entry(position)
            };
            match decision.verdict {
                Ok(admitted) => {
                    let (limits, attempt) = (&channel.limits, entry.attempt);
                    let added =
                        round.add(engine, limits, &self.isolation, position, attempt, admitted);
                    let Some(time) = added else { break };
                    (entry.time, entry.in_flight) = (time, true);
                }
                Err((outcome, reason)) => {
                    (entry.time, entry.outcome) = (now, outcome);
                    entry.reason = ledger.intern(reason);
                }
            }
            ledger.set(position, entry, (!entry.in_flight).then_some(now));
            self.taken.extend(self.candidates.pop_front());
        }
        round.record(&mut ledger, channel, gate.now);
        drop(reserving);
        if known_bug("bug.sends_before_commit") {
            return Ok(round);
        }
        if let Err(error) = ledger.save(engine).await {
            round.release(&mut ledger);
            return Err(error);
        }
        Ok(round)
    }
}

pub(super) fn quiet_wait(engine: &Engine, channel: &OpenChannel) -> Option<Next> {
    let hours = channel.document.quiet_hours.as_ref()?;
    let end = hours.end(engine.host.now(), engine.host.zone())?;
    Some(Next::Wait(
        end,
        message!(
            "quiet_hours",
            "waiting for the quiet hours to end at {until}",
            until = hours.to
        ),
    ))
}

/// Fixes the audience, once the tags that were being refreshed at `due` are current.
async fn freeze(engine: &Engine, id: &str, header: &Header, due: i64) -> Result<Next> {
    let (host, audience) = (&engine.host, &header.spec.audience);
    if host.awaits_refresh(audience, due).await? {
        let reason = message!(
            "waiting_for_tags",
            "waiting for the tags of the audience to be refreshed"
        );
        return Ok(Next::Wait(host.now() + MICROS_PER_SECOND, reason));
    }
    let mut pages = host.scan(&header.author, audience, &[]).await?;
    let mut people = Vec::new();
    while let Some(page) = pages.try_next().await? {
        people.extend(page.iter().map(|person| person.oneid));
    }
    people.sort_unstable();
    people.dedup();
    let mut ledger = engine.lock_ledger(id).await?;
    // A purge that has passed this ledger must not miss the people of an earlier scan.
    let erased = host.erased().await?;
    people.retain(|oneid| !erased.contains(*oneid));
    ledger.append(&people);
    ledger.progress.is_frozen = true;
    ledger.progress.advanced_at = engine.host.now();
    ledger.save(engine).await?;
    Ok(Next::Continue)
}

/// The other entries of a ledger, from the view of the entry at a position, at a time.
struct InLedger<'a>(&'a Ledger, u32, i64);

impl Earlier for InLedger<'_> {
    fn has_person(&self, oneid: OneId, aliases: &[OneId]) -> bool {
        let oneids = aliases.iter().copied().chain([oneid]);
        self.0.has_person(self.1, oneids, self.2)
    }

    fn has_address(&self, address: AddressHash) -> bool {
        self.0.has_address(self.1, address, self.2)
    }
}
