//! Withdraws messages that still await staff, such as WeCom tasks: those of a cancelled or
//! paused send, and those that share a task with a person who has refused or been erased.
//!
//! WeCom reports no results of a cancelled task, so a task is looked up first. If the result of the
//! cancellation is lost, the repeated look-up finds nothing, and its people become unknown.

use std::{collections::BTreeSet, time::Duration};

use tagma_channels::Status;
use tagma_core::{ErrorKind, Message, message};

use super::receipts::{TASK_PERIOD, rebuild_batch};
use crate::{
    Engine, Error, Outcome, READ_PEOPLE_MAX, Result,
    consent::Contact,
    delivery::{Delivery, Header},
    erasure::is_placeholder,
    job::{Next, backoff, micros},
    ledger::{Entry, Ledger},
    reason,
};

/// The delay after an error that a user must fix. WeCom bans callers that repeat a wrong secret.
const PERMANENT_ERROR_DELAY: Duration = Duration::from_secs(600);

/// Failures after which a task is cancelled although its results cannot be looked up.
const LOOK_UP_FAILURES_MAX: u32 = 3;

/// The retries of one delivery's withdrawal.
#[derive(Default)]
pub(super) struct Withdrawal {
    failures: u32,
    not_before: i64,
    problem: Message,
}

impl Withdrawal {
    /// Withdraws every batch that awaits staff. The caller saves the ledger.
    pub(super) async fn advance(&mut self, engine: &Engine, id: &str) -> Result<Next> {
        if engine.host.now() < self.not_before {
            return Ok(Next::Wait(self.not_before, self.problem.clone()));
        }
        let delivery = engine.load_delivery(id)?;
        let mut failure = None;
        for time in cancellable_batches(engine, id).await? {
            let is_overdue = self.failures >= LOOK_UP_FAILURES_MAX;
            match withdraw(engine, &delivery, time, is_overdue).await {
                Ok(()) => self.failures = 0,
                // The cause may be this one task, so the others are still tried.
                Err(error) if error.is_permanent() => failure = Some(error),
                Err(error) => return Ok(self.retry(engine, &error)),
            }
        }
        Ok(failure.map_or(Next::Idle, |error| self.retry(engine, &error)))
    }

    fn retry(&mut self, engine: &Engine, error: &Error) -> Next {
        self.failures += 1;
        let delay = if error.is_permanent() {
            PERMANENT_ERROR_DELAY
        } else {
            backoff(self.failures)
        };
        self.not_before = engine.host.now() + micros(delay);
        self.problem = message!(
            "withdrawal_pending",
            "cannot cancel the staff's tasks yet, and will retry: {error}",
            error
        );
        Next::Wait(self.not_before, self.problem.clone())
    }
}

impl Engine {
    /// Cancels each task with a person who must no longer get it. Its unsent people pass the gate
    /// again, which gives the others a new task.
    pub(crate) async fn reissue_refused_tasks(&self) -> Result<()> {
        self.reissue_tasks(|_| true).await
    }

    /// Cancels the tasks of sends that a user has paused. Resuming creates new ones.
    pub(crate) async fn recall_paused_tasks(&self) -> Result<()> {
        self.reissue_tasks(is_paused_by_user).await
    }

    async fn reissue_tasks(&self, keep: fn(&Header) -> bool) -> Result<()> {
        let mut result = Ok(());
        let deliveries = self.deliveries(|header| header.cancelled_at.is_none() && keep(header))?;
        for delivery in deliveries {
            let is_recent = self.host.now() - delivery.progress.last_sent_at <= TASK_PERIOD;
            if is_recent && delivery.count(Outcome::AwaitingStaff) > 0 {
                result = result.and(reissue(self, &delivery).await);
            }
        }
        result
    }
}

fn is_paused_by_user(header: &Header) -> bool {
    header.paused.as_deref() == Some("")
}

async fn reissue(engine: &Engine, delivery: &Delivery) -> Result<()> {
    let host = &*engine.host;
    let channel = match engine.open_channel(&delivery.header.spec.channel) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        other => other?,
    };
    let waiting = {
        let ledger = engine.lock_ledger(&delivery.id).await?;
        let entries = ledger.entries().iter().copied().filter(awaits_staff);
        Vec::from_iter(entries.filter(|one| ledger.batches().contains_key(&one.time)))
    };
    let erased = host.erased().await?;
    let mut times = BTreeSet::new();
    for chunk in waiting.chunks(READ_PEOPLE_MAX) {
        if is_paused_by_user(&delivery.header) {
            times.extend(chunk.iter().map(|one| one.time));
            continue;
        }
        let mut oneids = Vec::from_iter(chunk.iter().map(|one| one.oneid));
        oneids.retain(|oneid| !is_placeholder(*oneid) && !erased.contains(*oneid));
        let spec = &delivery.header.spec;
        let topic = spec.topic.as_deref().unwrap_or_default();
        let contact = Contact::on(&channel, spec.purpose().is_marketing(), topic);
        let rules = engine.consent_rules(contact).await?;
        let refused = engine.refusing_oneids(&channel, &rules, &oneids).await?;
        let allowed = &BTreeSet::from_iter(oneids) - &refused;
        times.extend(
            chunk
                .iter()
                .filter(|one| !allowed.contains(&one.oneid))
                .map(|one| one.time),
        );
    }
    for time in times {
        withdraw(engine, delivery, time, false).await?;
        engine.lock_ledger(&delivery.id).await?.save(engine).await?;
    }
    Ok(())
}

fn awaits_staff(entry: &Entry) -> bool {
    entry.outcome == Outcome::AwaitingStaff
}

/// The times of the batches to withdraw. People in a task that is too old, or whose channel was
/// deleted, become unknown.
async fn cancellable_batches(engine: &Engine, id: &str) -> Result<BTreeSet<i64>> {
    let channel = engine.channel_view(&engine.load_delivery(id)?.header.spec.channel);
    let is_deleted = channel.is_err_and(|error| error.kind() == ErrorKind::NotFound);
    let mut ledger = engine.lock_ledger(id).await?;
    let (mut times, now) = (BTreeSet::new(), engine.tick());
    for position in 0..ledger.entries().len() as u32 {
        let entry = ledger.entry(position);
        if !awaits_staff(&entry) {
            continue;
        }
        let is_known = ledger.batches().contains_key(&entry.time);
        if is_known && !is_deleted && now - entry.time <= TASK_PERIOD {
            times.insert(entry.time);
        } else {
            conclude(&mut ledger, position, Outcome::Unknown, now);
        }
    }
    Ok(times)
}

async fn withdraw(engine: &Engine, delivery: &Delivery, time: i64, is_overdue: bool) -> Result<()> {
    let channel = engine.open_channel(&delivery.header.spec.channel)?;
    let (reference, entries) = {
        let ledger = engine.lock_ledger(&delivery.id).await?;
        let batch = ledger.batches().get(&time);
        let members = ledger.members(time).into_iter();
        let entries = members.map(|position| (position, ledger.entry(position)));
        (
            batch.and_then(|batch| batch.reference.clone()),
            Vec::from_iter(entries.filter(|(_, entry)| awaits_staff(entry))),
        )
    };
    let reference = reference.as_deref();
    let is_final = |error: &Error| is_overdue || error.is_permanent();
    let (positions, batch) = match rebuild_batch(engine, delivery, time, &entries).await {
        // A task is cancelled by its reference even if its author may no longer read its people.
        Err(error) if is_final(&error) && reference.is_some() => {
            rebuild_batch(engine, delivery, time, &[]).await?
        }
        other => other?,
    };
    let mut unsent = positions.clone();
    // Staff who are sending now would overtake the results, so they are read until they are stable.
    loop {
        let statuses = channel.measure(channel.client.look_up_unsent(&batch, reference));
        let statuses = match statuses.await.map_err(Error::from) {
            Err(error) if is_final(&error) => Vec::new(),
            other => other?,
        };
        let before = std::mem::take(&mut unsent).len();
        let mut ledger = engine.lock_ledger(&delivery.id).await?;
        let now = engine.tick();
        for (&position, status) in positions.iter().zip(statuses) {
            match status.filter(|_| awaits_staff(&ledger.entry(position))) {
                Some(Status::AwaitingStaff) => unsent.push(position),
                Some(status) => ledger.report(position, &status, now),
                None => {}
            }
        }
        if unsent.len() >= before {
            break;
        }
        ledger.save(engine).await?;
        if unsent.is_empty() || delivery.header.cancelled_at.is_some() {
            break;
        }
    }
    let cancel = channel.client.cancel(&batch, reference);
    channel.measure(cancel).await?;
    let mut ledger = engine.lock_ledger(&delivery.id).await?;
    let now = engine.tick();
    for position in unsent {
        let old = ledger.entry(position);
        if delivery.header.cancelled_at.is_none() && awaits_staff(&old) {
            let again = Entry {
                reason: ledger.intern(reason::RECALLED),
                ..Entry::pending(old.oneid, old.attempt.wrapping_add(1).max(1))
            };
            ledger.set(position, again, Some(now));
        } else {
            conclude(&mut ledger, position, Outcome::Skipped, now);
        }
    }
    for (position, _) in entries {
        conclude(&mut ledger, position, Outcome::Unknown, now);
    }
    ledger.set_batch(time, None);
    Ok(())
}

/// Ends an entry that still awaits staff. It keeps the time of its batch.
fn conclude(ledger: &mut Ledger, position: u32, outcome: Outcome, now: i64) {
    let old = ledger.entry(position);
    if awaits_staff(&old) {
        let reason = ledger.intern(reason::CANCELLED);
        let entry = Entry {
            outcome,
            reason,
            ..old
        };
        ledger.set(position, entry, Some(now));
    }
}
