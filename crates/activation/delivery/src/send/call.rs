//! The batches of one round, their calls to the service, and what each result means.
//!
//! A message goes back to waiting only if it certainly was not sent. Otherwise its batch is
//! repeated only within the service's idempotency window, with the same key and content. The
//! people of a rejected batch go back to waiting, and [`Isolation`] limits their next batches.

use std::{collections::HashSet, time::Duration};

use futures::future::join_all;
use tagma_channels::{Batch, ChannelError, Limits, SendOptions, Sent, Status};
use tagma_core::{Message, ToMessage, message};
use tokio_util::sync::CancellationToken;

use super::{
    gate::{Admitted, Gate},
    ids,
    receipts::{RECEIPT_PERIOD, TASK_PERIOD},
    sender::quiet_wait,
};
use crate::{
    Engine, ErasedPeople, Error, Outcome, Result,
    channel::{Identity, Notice, NoticeSubject, OpenChannel, Usage},
    isolation::Isolation,
    job::{Next, backoff, micros},
    ledger::{Ledger, SentBatch, outcome_of},
    reason,
    storage::AddressHash,
};

/// How long a result waits for slower calls before it is committed on its own.
const SAVE_DELAY: Duration = Duration::from_millis(100);
const REPEATS_MAX: u32 = 3;
const REPEAT_DELAY_MAX: Duration = Duration::from_secs(90);
/// Rounds without any response after which a delivery is paused, instead of making the rest of
/// its audience unknown.
const SILENT_ROUNDS_MAX: u32 = 8;

/// A batch, with the ledger position and identity of each message.
struct Outgoing {
    batch: Batch,
    people: Vec<(u32, Identity)>,
    span: Option<SentBatch>,
    /// The [`Isolation::batch_limit`] of all its people.
    limit: usize,
}

/// The ledger positions in a call, and whether the service accepted any of them.
struct CallResult {
    positions: Vec<u64>,
    accepted: Result<bool, ChannelError>,
}

/// The batches that share one commit.
pub(super) struct Round {
    tag: String,
    batches: Vec<Outgoing>,
    /// The addresses in the last batch.
    addresses: HashSet<AddressHash>,
    people_left: usize,
    calls_max: usize,
}

/// What recent calls say about the service.
#[derive(Default)]
pub(super) struct Health {
    /// Consecutive rounds in which no call succeeded, and those of them with an unknown outcome.
    failed_rounds: u32,
    silent_rounds: u32,
    not_before: i64,
    problem: Message,
    has_results: bool,
}

impl Health {
    pub(super) fn wait(&self, now: i64) -> Option<Next> {
        let reason = || {
            message!(
                "waiting_for_service",
                "waiting to call the service again: {error}",
                error = self.problem
            )
        };
        (now < self.not_before).then(|| Next::Wait(self.not_before, reason()))
    }

    /// A failing service is probed with one call at a time.
    pub(super) fn concurrency(&self, limit: usize) -> usize {
        if self.failed_rounds > 0 { 1 } else { limit }
    }

    /// Whether calls were made since this was last called.
    pub(super) fn take_has_results(&mut self) -> bool {
        std::mem::take(&mut self.has_results)
    }

    fn observe(&mut self, results: Vec<Result<bool, ChannelError>>, now: i64) -> Result<()> {
        let is_unknown = |result: &Result<_, _>| matches!(result, Err(ChannelError::Unknown(_)));
        let is_verdict = |one: &Result<_, _>| matches!(one, Ok(_) | Err(ChannelError::Rejected(_)));
        if results.iter().any(is_verdict) {
            (self.failed_rounds, self.silent_rounds) = (0, 0);
        } else if !results.is_empty() {
            self.failed_rounds += 1;
            self.silent_rounds += u32::from(results.iter().any(is_unknown));
        }
        for error in results.into_iter().filter_map(Result::err) {
            let delay = match &error {
                ChannelError::Retry { after, .. } => after.unwrap_or(backoff(self.failed_rounds)),
                ChannelError::Unknown(_) if self.silent_rounds >= SILENT_ROUNDS_MAX => {
                    return Err(Error::invalid(message!(
                        "service_silent",
                        "the last {calls} calls had an unknown outcome ({error}): check the \
                         service, then resume",
                        calls = SILENT_ROUNDS_MAX,
                        error
                    )));
                }
                ChannelError::Unknown(_) if self.failed_rounds == 0 => continue,
                ChannelError::Unknown(_) => backoff(self.failed_rounds),
                ChannelError::Rejected(_) => continue,
                ChannelError::Fatal(_) | ChannelError::Invalid(_) | ChannelError::NotAllowed(_) => {
                    return Err(error.into());
                }
            };
            self.not_before = self.not_before.max(now + micros(delay));
            self.problem = error.to_message();
        }
        Ok(())
    }
}

impl Round {
    pub(super) fn new(id: &str, people: usize, calls: usize) -> Self {
        Self {
            tag: ids::delivery_tag(id),
            batches: Vec::new(),
            addresses: HashSet::new(),
            people_left: people,
            calls_max: calls,
        }
    }

    /// Adds a message, and returns the time of its batch. `None`: the round is full.
    pub(super) fn add(
        &mut self,
        engine: &Engine,
        limits: &Limits,
        isolation: &Isolation,
        position: u32,
        attempt: u8,
        admitted: Admitted,
    ) -> Option<i64> {
        let Admitted {
            mut message,
            identity,
            ..
        } = admitted;
        self.people_left = self.people_left.checked_sub(1)?;
        let limit = isolation.batch_limit(position.into());
        let fits = self.batches.last().is_some_and(|last| {
            let first = &last.batch.messages[0];
            let is_same = || first.content == message.content && first.staff == message.staff;
            last.people.len() < limits.people_per_call.min(limit)
                && last.limit == limit
                && (!limits.same_content || is_same())
                && !self.addresses.contains(&identity.address)
        });
        if !fits {
            if self.batches.len() >= self.calls_max {
                return None;
            }
            let time_us = engine.tick();
            let key = ids::batch_key(&self.tag, time_us);
            let batch = Batch {
                key,
                time_us,
                messages: Vec::new(),
            };
            self.batches.push(Outgoing {
                batch,
                people: Vec::new(),
                span: None,
                limit,
            });
            self.addresses.clear();
        }
        let last = self.batches.last_mut()?;
        message.id = ids::message_id(&self.tag, position, attempt);
        self.addresses.insert(identity.address);
        last.batch.messages.push(message);
        last.people.push((position, identity));
        let (first, is_polled) = (position, limits.can_look_up);
        let span = SentBatch {
            first,
            last: position,
            reference: None,
            is_polled,
        };
        let span = last.span.get_or_insert(span);
        (span.first, span.last) = (span.first.min(position), span.last.max(position));
        Some(last.batch.time_us)
    }

    /// Spends the rate budget, and lists the batches that can be looked up after a crash.
    pub(super) fn record(&self, ledger: &mut Ledger, channel: &OpenChannel, now: i64) {
        let people = self.batches.iter().map(|one| one.people.len()).sum();
        channel.spend(&mut ledger.progress.usage, now, people, self.batches.len());
        let period = if channel.kind.uses_staff() {
            TASK_PERIOD
        } else {
            RECEIPT_PERIOD
        };
        let expired = ledger.batches().range(..now - period);
        let expired = expired.map(|(time, _)| *time);
        for time in Vec::from_iter(expired) {
            ledger.set_batch(time, None);
        }
        for one in self.batches.iter().filter(|_| channel.limits.can_look_up) {
            ledger.set_batch(one.batch.time_us, one.span.clone());
        }
    }

    /// Gives up the whole round before any call.
    pub(super) fn release(&self, ledger: &mut Ledger) {
        self.batches.iter().for_each(|one| one.release(ledger));
    }

    /// Makes the calls, and puts their results in the ledger. The intent must be committed.
    pub(super) async fn send(
        self,
        engine: &Engine,
        gate: &Gate<'_>,
        health: &mut Health,
        isolation: &mut Isolation,
    ) -> Result<()> {
        health.has_results = true;
        let done = CancellationToken::new();
        let calls = async {
            let batches = self.batches.into_iter();
            let results = join_all(batches.map(|one| one.send(engine, gate, isolation))).await;
            done.cancel();
            results
        };
        let saves = async {
            while tokio::time::timeout(SAVE_DELAY, done.cancelled())
                .await
                .is_err()
            {
                if let Ok(mut ledger) = engine.lock_ledger(gate.id).await {
                    // After an error the results stay in memory, and the next save reports it.
                    let _ = ledger.save(engine).await;
                }
            }
        };
        let (results, ()) = tokio::join!(calls, saves);
        let results: Result<Vec<_>> = results.into_iter().collect();
        let (results, now) = (
            Vec::from_iter(results?.into_iter().flatten()),
            engine.host.now(),
        );
        let isolated = isolate(isolation, &results, now);
        health.observe(results.into_iter().map(|one| one.accepted).collect(), now)?;
        isolated
    }
}

fn isolate(isolation: &mut Isolation, results: &[CallResult], now: i64) -> Result<()> {
    let mut rejected = Vec::new();
    for one in results {
        match &one.accepted {
            Ok(_) | Err(ChannelError::Unknown(_)) => {
                one.positions.iter().for_each(|key| isolation.remove(*key));
            }
            Err(ChannelError::Rejected(reason)) => rejected.push((&one.positions[..], &reason[..])),
            Err(_) => {}
        }
    }
    let has_accepted = results.iter().any(|one| one.accepted == Ok(true));
    isolation.observe(has_accepted, &rejected, now)
}

/// Whether the delivery is still running, outside quiet hours.
fn may_call(engine: &Engine, gate: &Gate<'_>) -> bool {
    let is_running = engine
        .load_delivery(gate.id)
        .is_ok_and(|one| one.header.is_running());
    is_running && quiet_wait(engine, &gate.composer.channel).is_none()
}

/// A message that still waits at the service when quiet hours begin must not be sent.
fn send_options(engine: &Engine, channel: &OpenChannel) -> SendOptions {
    let now = engine.host.now();
    let zone = engine.host.zone();
    let hours = channel.document.quiet_hours.as_ref();
    let start = hours.and_then(|hours| hours.next_start(now, zone));
    let base = engine.host.public_url();
    let path = format!("/callbacks/{}", channel.name());
    SendOptions {
        valid_for: start.map(|start| Duration::from_micros(start.abs_diff(now))),
        callback_url: base.map(|base| format!("{}{path}", base.trim_end_matches('/'))),
    }
}

impl Outgoing {
    fn release(&self, ledger: &mut Ledger) {
        self.people
            .iter()
            .for_each(|(position, _)| ledger.release(*position));
        ledger.set_batch(self.batch.time_us, None);
    }

    /// Returns the result of the call, or `None` if no call was made.
    async fn send(
        mut self,
        engine: &Engine,
        gate: &Gate<'_>,
        isolation: &Isolation,
    ) -> Result<Option<CallResult>> {
        let channel = &gate.composer.channel;
        let erased = engine.host.erased().await.ok();
        let forbidden = self.remove_forbidden(gate, erased.as_deref());
        let positions = Vec::from_iter(self.people.iter().map(|one| u64::from(one.0)));
        let mut result = if !self.people.is_empty() && erased.is_some() && may_call(engine, gate) {
            Some(self.call(engine, gate).await)
        } else {
            None
        };
        let is_rejected = matches!(result, Some(Err(ChannelError::Rejected(_))));
        if let (Some(Err(ChannelError::Rejected(reason))), [key]) = (&result, &positions[..])
            && isolation.is_last_try(*key)
        {
            let failed = Status::Failed(ChannelError::rejection_code(reason).to_owned());
            result = Some(Ok(Sent::all(&self.batch, failed, None)));
        }
        if let Some(Ok(sent)) = &result {
            self.suppress_bounces(engine, channel, sent).await;
        }
        let mut ledger = engine.lock_ledger(gate.id).await?;
        for (position, reason) in forbidden {
            ledger.finish(position, Outcome::Skipped, reason, self.batch.time_us);
        }
        if is_rejected {
            channel.refund(&mut ledger.progress.usage, gate.now, positions.len());
        }
        match &result {
            Some(Ok(sent)) => self.report(&mut ledger, Some(sent)),
            Some(Err(ChannelError::Unknown(_))) => self.report(&mut ledger, None),
            _ => self.release(&mut ledger),
        }
        let is_accepted =
            |status: &Status| *status != Status::Unknown && outcome_of(status).0.may_arrive();
        Ok(result.map(|result| CallResult {
            positions,
            accepted: result.map(|sent| sent.statuses.iter().any(is_accepted)),
        }))
    }

    /// Records the result of the call. `None`: its outcome is unknown.
    fn report(self, ledger: &mut Ledger, sent: Option<&Sent>) {
        let time = self.batch.time_us;
        for (index, (position, _)) in self.people.iter().enumerate() {
            let status = sent.and_then(|sent| sent.statuses.get(index));
            // A receipt that overtook the response is the newer information.
            if ledger.entry(*position).in_flight {
                ledger.report(*position, status.unwrap_or(&Status::Unknown), time);
            }
        }
        if let Some(reference) = sent.and_then(|sent| sent.reference.clone()) {
            let reference = Some(reference);
            ledger.set_batch(time, self.span.map(|span| SentBatch { reference, ..span }));
        }
    }

    async fn suppress_bounces(&self, engine: &Engine, channel: &OpenChannel, sent: &Sent) {
        let results = self.batch.messages.iter().zip(&sent.statuses);
        let notices = results.filter_map(|(message, status)| {
            let notice = Notice::of_status(status, channel)?;
            let address = NoticeSubject::Address(message.address.clone());
            Some((notice, address))
        });
        let notices = Vec::from_iter(notices);
        // The result of the call must not be lost. The next save of suppressions includes these.
        if let Err(error) = engine.record_notices(channel, &notices).await {
            tracing::warn!(channel = channel.name(), %error, "cannot store a suppression");
        }
    }

    /// Removes the people who have opted out or been erased since they were read.
    fn remove_forbidden(
        &mut self,
        gate: &Gate<'_>,
        erased: Option<&dyn ErasedPeople>,
    ) -> Vec<(u32, &'static str)> {
        let mut forbidden = Vec::new();
        for index in (0..self.people.len()).rev() {
            let person = &self.people[index].1;
            let is_erased = erased.is_some_and(|erased| erased.contains(person.oneid));
            if let Some(reason) = is_erased.then_some(reason::GONE).or(gate.forbids(person)) {
                self.batch.messages.remove(index);
                forbidden.push((self.people.remove(index).0, reason));
            }
        }
        forbidden
    }

    async fn call(&self, engine: &Engine, gate: &Gate<'_>) -> Result<Sent, ChannelError> {
        let channel = &gate.composer.channel;
        let options = send_options(engine, channel);
        let sending = channel.client.send_with(&self.batch, &options);
        let first = channel.measure(sending).await;
        let (Err(ChannelError::Unknown(_)), Some(window)) = (&first, channel.limits.repeat_window)
        else {
            return first;
        };
        let mut requested = None;
        for repeat in 1..=REPEATS_MAX {
            tokio::time::sleep(requested.take().unwrap_or(backoff(repeat))).await;
            let Ok(erased) = engine.host.erased().await else {
                break;
            };
            let now = engine.host.now();
            // Half of the window leaves time for the call itself, and for differences of clocks.
            let is_safe = now - self.batch.time_us < micros(window) / 2
                && self.people.iter().all(|(_, person)| {
                    gate.forbids(person).is_none() && !erased.contains(person.oneid)
                });
            if !is_safe || !may_call(engine, gate) || channel.allowance(now, 1).is_err() {
                break;
            }
            channel.spend(&mut Usage::default(), now, 0, 1);
            let options = send_options(engine, channel);
            let sending = channel.client.send_with(&self.batch, &options);
            match channel.measure(sending).await {
                Ok(sent) => return Ok(without_failures(sent)),
                Err(ChannelError::Unknown(_)) => {}
                Err(ChannelError::Retry { after, .. }) if after <= Some(REPEAT_DELAY_MAX) => {
                    requested = after;
                }
                Err(_) => break,
            }
        }
        first
    }
}

/// That a repeated message failed says nothing about its first attempt.
fn without_failures(mut sent: Sent) -> Sent {
    for status in &mut sent.statuses {
        if matches!(status, Status::Failed(_) | Status::HardBounce) {
            *status = Status::Unknown;
        }
    }
    sent
}
