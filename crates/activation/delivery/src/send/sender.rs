//! The job of a send: freeze the audience, and then work through it in rounds.
//!
//! A round passes people through the gate, commits the intent to send them up to one batch per
//! concurrent call, and makes the calls. Its results are committed with the next round's intent.

use std::{collections::VecDeque, sync::Arc};

use async_trait::async_trait;
use tagma_core::{
    OneId, Value, known_bug, message,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND},
};

use super::{Composer, PerMessage, call::Health, gate::Gate, withdraw::Withdrawal};
use crate::{
    Engine, Outcome, Person, READ_PEOPLE_MAX, Result,
    campaign::{StepEvents, StepRules},
    channel::OpenChannel,
    consent::data_version,
    coupon::Supply,
    delivery::{Delivery, Header},
    erasure::is_placeholder,
    inputs::DeliveryInputs,
    isolation::{Isolation, Remainder},
    job::{Job, Next, rate_limited},
    ledger::{Entry, Ledger},
    reason,
    spec::DeliverySpec,
};

/// How long addresses, tags and permissions are used before they are read again.
const READ_LIFETIME: i64 = 5 * MICROS_PER_SECOND;
const READ_PEOPLE_MIN: usize = 1_000;
/// How long the suspects of a campaign's step wait for another person, who tests the account.
const SUSPECT_WAIT: i64 = 3_600 * MICROS_PER_SECOND;
/// How long that wait is repeated, with a try in between, while people can enter the campaign.
const ENTRANT_WAIT: i64 = 7 * MICROS_PER_DAY;

/// A waiting entry, and its person's values.
pub(super) struct Candidate {
    pub(super) position: u32,
    pub(super) listed: OneId,
    pub(super) person: Option<Person>,
    /// The properties of the event that started the person's entry into the campaign.
    pub(super) event: Vec<(String, Value)>,
    /// The number of the person's other OneIDs before the read.
    pub(super) aliases: usize,
    /// The reason for which the delivery's campaign or a refusal forbids the message.
    pub(super) veto: Option<&'static str>,
}

#[derive(Default)]
pub(crate) struct Sender {
    has_recovered: bool,
    /// Held from the start of a round until its results are committed. See [`Engine::drain`].
    sending: Option<tokio::sync::OwnedRwLockReadGuard<()>>,
    /// Since when the audience, or the next round of a campaign's step, waits for its tags.
    freeze_due: Option<i64>,
    /// With the description that it was made from.
    composer: Option<(Arc<Composer>, DeliverySpec)>,
    pub(super) candidates: VecDeque<Candidate>,
    /// The candidates of the last read that are in the current round, or are suspects.
    pub(super) taken: Vec<Candidate>,
    read_at: i64,
    /// The state of the consent columns before the last read.
    consent_version: Vec<u64>,
    /// When the last read began.
    consent_read_at: i64,
    pub(super) read_people: usize,
    step_rules: StepRules,
    pub(super) step_events: StepEvents,
    pub(super) health: Health,
    pub(super) isolation: Isolation,
    pub(super) supply: Supply,
    /// The coupon pool that had no code for the next candidate.
    pub(super) empty_pool: Option<String>,
    withdrawal: Withdrawal,
}

#[async_trait]
impl Job for Sender {
    async fn step(&mut self, engine: &Engine, id: &str) -> Result<Next> {
        let result = self.advance(engine, id).await;
        let is_draining = engine.sending.try_read().is_err();
        if matches!(result, Ok(Next::Continue)) && !is_draining {
            return result;
        }
        // No round follows at once, so the last results need a commit of their own.
        engine.lock_ledger(id).await?.save(engine).await?;
        self.sending = None;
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
            if let Some(expires) = header.spec.expires {
                ledger.expire(expires, engine.tick());
            }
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
            if let Some(wait) = header.wait_for_time(engine.host.now()) {
                return Ok(wait);
            }
            let due = *self.freeze_due.get_or_insert(engine.host.now());
            return engine.freeze(id, &header, due).await;
        } else if header.start.awaits_approval() {
            return Ok(Next::Idle);
        } else if waiting == 0 {
            (self.isolation.suspected_since, self.empty_pool) = (None, None);
            return Ok(Next::Idle);
        } else if waiting <= self.isolation.suspects() {
            return self.resolve_suspects(engine, id, &header).await;
        }
        if self.sending.is_none() {
            let Ok(guard) = engine.sending.clone().try_read_owned() else {
                return Ok(Next::Wait(
                    engine.host.now() + MICROS_PER_SECOND,
                    Default::default(),
                ));
            };
            self.sending = Some(guard);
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
        if header.step.is_some() && self.awaits_content(engine, &header, now).await {
            return Ok(Next::Wait(now + MICROS_PER_SECOND / 2, Default::default()));
        }
        let composer = self.composer(engine, id, &header, channel).await?;
        self.send_round(engine, id, &header, &composer).await
    }

    /// Whether a tag in the message of a step may still lack the row that led to the step.
    async fn awaits_content(&mut self, engine: &Engine, header: &Header, now: i64) -> bool {
        let DeliveryInputs(tags) = DeliveryInputs::new(Vec::new(), &header.spec.tags(), None);
        let due = self.freeze_due.take().unwrap_or(now);
        let waits = !tags.is_empty() && engine.host.awaits_loaded_rows(&tags, due).await;
        self.freeze_due = waits.then_some(due);
        waits
    }

    async fn send_round(
        &mut self,
        engine: &Engine,
        id: &str,
        header: &Header,
        composer: &Composer,
    ) -> Result<Next> {
        let now = engine.host.now();
        let consent_version = data_version(&*engine.host);
        let age = now - self.read_at;
        // Grouping by content reads many people, so a busy table must not repeat it in each round.
        let is_outdated = consent_version != self.consent_version
            && (!composer.channel.limits.same_content || age > MICROS_PER_SECOND);
        let must_read = self.candidates.is_empty() || age > READ_LIFETIME || is_outdated;
        if must_read {
            // It can bind a column, so it precedes the rules.
            engine.check_contact(&composer.contact()).await?;
        }
        let mut consent = engine.address_gate(composer.contact()).await?;
        consent.since = self.consent_read_at;
        let reachability = &engine.reachability;
        reachability.load(&*engine.host, &composer.channel).await?;
        let mut gate = Gate {
            composer,
            consent: &consent,
            reachability,
            shared_caps: &engine.shared_caps,
            id,
            holdout: header.spec.holdout.unwrap_or(0.0),
            is_alert: header.is_alert() || composer.channel.kind.addresses_staff(),
            now,
        };
        if let Some(problem) = self.coupon_problem(engine, &gate).await? {
            return Ok(Next::Wait(now + MICROS_PER_SECOND, problem));
        }
        if must_read {
            self.read(engine, &header.author, &gate).await?;
            self.consent_version = consent_version;
            self.consent_read_at = now;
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
                        Entry::pending(oneid, attempt.wrapping_add(1).max(1)),
                        Some(now),
                    );
                }
            }
        }
    }

    async fn composer(
        &mut self,
        engine: &Engine,
        id: &str,
        header: &Header,
        channel: Arc<OpenChannel>,
    ) -> Result<Arc<Composer>> {
        if let Some((old, spec)) = &self.composer
            && Arc::ptr_eq(&old.channel, &channel)
            && *spec == header.spec
        {
            return Ok(old.clone());
        }
        // Their values are those of the old fields.
        self.candidates.clear();
        self.taken.clear();
        self.empty_pool = None;
        if header.is_alert() {
            channel.document.check_alerts()?;
        }
        let mut composer = Composer::new(&*engine.host, id, &header.spec, channel)?;
        composer.is_alert |= header.is_alert();
        composer.store_links(&*engine.host).await?;
        let composer = Arc::new(composer);
        self.composer = Some((composer.clone(), header.spec.clone()));
        Ok(composer)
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
        let (people, refusals) = gate.composer.read(engine, author, &listed).await?;
        let events = self.step_events.read(engine, gate.id, &positions, &aliases);
        let mut events = events.await?;
        let (rules, channel) = (&mut self.step_rules, &gate.composer.channel);
        let vetoes = rules.check(engine, gate.id, channel, &people, &events);
        let vetoes = vetoes.await?;
        let unmeasured = engine
            .measurement_vetoes(gate.id, gate.is_alert, &people)
            .await?;
        let candidates = people.into_iter().zip(aliases).enumerate();
        let mut candidates = Vec::from_iter(candidates.map(|(index, (person, aliases))| {
            Candidate {
                position: positions[index],
                listed: listed[index],
                veto: vetoes[index]
                    .or(unmeasured[index])
                    .or_else(|| refusals.get(&person.as_ref()?.oneid).copied()),
                person,
                event: std::mem::take(&mut events[index].properties),
                aliases: aliases.len(),
            }
        }));
        if limits.same_content {
            candidates.sort_by_cached_key(|one| {
                let message = PerMessage {
                    event: Some(&one.event),
                    ..PerMessage::default()
                };
                let decision = gate.decide(one.listed, one.person.as_ref(), &[], &(), &message);
                decision.verdict.ok().map(|admitted| admitted.group())
            });
        }
        (self.read_at, self.read_people) = (engine.host.now(), candidates.len());
        self.candidates = candidates.into();
        Ok(())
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
