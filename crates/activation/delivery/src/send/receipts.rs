//! Polls services for the receipts of a send.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

use tagma_channels::{Batch, Message};
use tagma_core::time::{MICROS_PER_DAY, MICROS_PER_SECOND};

use super::{Composer, PerMessage, ids};
use crate::{
    Engine, Outcome, Person, Result,
    delivery::Delivery,
    ledger::{Entry, Ledger, SentBatch},
};

/// How long after a send a task that awaits staff can be cancelled.
pub(super) const TASK_PERIOD: i64 = 30 * MICROS_PER_DAY;
/// How long after a send its receipts are polled, or matched by the service's reference.
pub(super) const RECEIPT_PERIOD: i64 = 7 * MICROS_PER_DAY;
/// A batch is polled again after half of its age, within these bounds.
const POLL_INTERVAL_MIN: i64 = 30 * MICROS_PER_SECOND;
const POLL_INTERVAL_MAX: i64 = MICROS_PER_DAY / 4;
const POLLS_PER_PASS: usize = 100;
/// For a service with one person per call: the people whose results share a commit, and the
/// batches whose people are read together. A batch of version 0.2.0 has up to 100 people.
const SINGLE_PEOPLE_PER_PASS: usize = 5_000;
const SINGLE_POLLS_PER_READ: usize = 250;
const PASS_INTERVAL: Duration = Duration::from_secs(5);

/// Polls the receipts of one delivery, which also resolves unknown outcomes.
pub(crate) struct ReceiptPoller {
    engine: Arc<Engine>,
    id: String,
    /// When each batch is due next. After a restart, all are due.
    due: HashMap<i64, i64>,
    /// The delivery's last send at the last pass, and when that pass found the next batch due.
    /// Until either changes, the ledger need not be in memory.
    idle: (i64, i64),
}

impl ReceiptPoller {
    /// Returns when no batch remains to be polled.
    pub(crate) async fn run(engine: Arc<Engine>, id: String) {
        let mut poller = Self {
            engine,
            id,
            due: HashMap::new(),
            idle: (0, 0),
        };
        loop {
            tokio::time::sleep(PASS_INTERVAL).await;
            match poller.pass().await {
                Ok(true) => {}
                Ok(false) => return,
                Err(error) => tracing::warn!(delivery = poller.id, %error, "cannot poll receipts"),
            }
        }
    }

    /// Polls the batches that are due. Returns whether any remain.
    async fn pass(&mut self) -> Result<bool> {
        let engine = self.engine.clone();
        let delivery = engine.load_delivery(&self.id)?;
        let now = engine.host.now();
        let last_sent_at = delivery.progress.last_sent_at;
        if self.idle.0 == last_sent_at && now < self.idle.1 {
            return Ok(delivery.progress.is_polling);
        }
        let mut due = {
            let mut ledger = engine.lock_ledger(&self.id).await?;
            let polled = ledger.batches().iter().filter(|(_, batch)| batch.is_polled);
            let polled = Vec::from_iter(polled.map(|(time, _)| *time));
            for &time in polled.iter().filter(|&&time| now - time > RECEIPT_PERIOD) {
                stop_polling(&mut ledger, time);
            }
            self.due
                .retain(|time, _| ledger.batches().contains_key(time));
            let due_at = |time: i64| *self.due.get(&time).unwrap_or(&(time + POLL_INTERVAL_MIN));
            Vec::from_iter(polled.into_iter().map(|time| (due_at(time), time)))
        };
        self.idle = (last_sent_at, due.iter().min().map_or(now, |first| first.0));
        due.retain(|&(due_at, time)| due_at <= now && now - time <= RECEIPT_PERIOD);
        due.sort_unstable();
        let due = Vec::from_iter(due.into_iter().map(|(_, time)| time));
        let result = self.poll_due(&delivery, &due).await;
        let mut ledger = engine.lock_ledger(&self.id).await?;
        ledger.save(&engine).await?;
        result.map(|()| ledger.progress.is_polling)
    }

    /// Polls the first of the batches at `times`, until a call fails.
    async fn poll_due(&mut self, delivery: &Delivery, times: &[i64]) -> Result<()> {
        let engine = self.engine.clone();
        let channel = engine.open_channel(&delivery.header.spec.channel);
        let is_single = channel.is_ok_and(|one| one.client.limits().people_per_call == 1);
        let (mut left, per_read) = if is_single {
            (SINGLE_PEOPLE_PER_PASS, SINGLE_POLLS_PER_READ)
        } else {
            (POLLS_PER_PASS, 1)
        };
        for times in times.chunks(per_read) {
            let now = engine.host.now();
            for &time in times {
                let interval = ((now - time) / 2).clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX);
                self.due.insert(time, now + interval);
            }
            let look_ups = prepare_look_ups(&engine, delivery, times).await?;
            for (index, one) in look_ups.iter().enumerate() {
                if let Err(error) = one.run(&engine, delivery).await {
                    let rest = look_ups[index + 1..].iter();
                    self.due.extend(rest.map(|one| (one.batch.time_us, now)));
                    return Err(error);
                }
            }
            let people = look_ups.iter().map(|one| one.positions.len()).sum();
            left = left.saturating_sub(times.len().max(if is_single { people } else { 0 }));
            if left == 0 {
                break;
            }
        }
        Ok(())
    }
}

/// A batch that awaits staff is kept, so that a cancellation still finds its reference.
fn stop_polling(ledger: &mut Ledger, time: i64) {
    let mut members = ledger.members(time).into_iter();
    let awaits_staff = members.any(|at| ledger.entry(at).outcome == Outcome::AwaitingStaff);
    let kept = ledger.batches().get(&time).filter(|_| awaits_staff);
    let kept = kept.map(|batch| SentBatch {
        is_polled: false,
        ..batch.clone()
    });
    ledger.set_batch(time, kept);
}

fn is_undecided(entry: &Entry) -> bool {
    entry.may_arrive() && entry.outcome != Outcome::Delivered
}

/// The undecided messages of one batch, and their positions.
struct LookUp {
    batch: Batch,
    positions: Vec<u32>,
    reference: Option<String>,
}

/// The look-ups of the batches at `times`, with one read of their people. Drops decided batches.
async fn prepare_look_ups(
    engine: &Engine,
    delivery: &Delivery,
    times: &[i64],
) -> Result<Vec<LookUp>> {
    let (mut entries, mut look_ups) = (Vec::new(), BTreeMap::new());
    {
        let mut ledger = engine.lock_ledger(&delivery.id).await?;
        for &time in times {
            let Some(reference) = ledger.batches().get(&time).map(|one| one.reference.clone())
            else {
                continue;
            };
            let members = ledger.members(time).into_iter();
            let members = members.map(|at| (at, ledger.entry(at)));
            let members = Vec::from_iter(members.filter(|(_, entry)| is_undecided(entry)));
            if members.is_empty() {
                ledger.set_batch(time, None);
            } else if !members.iter().any(|(_, entry)| entry.in_flight) {
                entries.extend(members);
                let look_up = LookUp {
                    batch: empty_batch(&delivery.id, time),
                    positions: Vec::new(),
                    reference,
                };
                look_ups.insert(time, look_up);
            }
        }
    }
    let messages = rebuild_messages(engine, delivery, &entries).await?;
    for ((position, entry), message) in entries.into_iter().zip(messages) {
        if let (Some(look_up), Some(message)) = (look_ups.get_mut(&entry.time), message) {
            look_up.positions.push(position);
            look_up.batch.messages.push(message);
        }
    }
    look_ups.retain(|_, one| !one.positions.is_empty());
    Ok(look_ups.into_values().collect())
}

impl LookUp {
    async fn run(&self, engine: &Engine, delivery: &Delivery) -> Result<()> {
        let channel = engine.open_channel(&delivery.header.spec.channel)?;
        let (time, reference) = (self.batch.time_us, self.reference.as_deref());
        let statuses = channel.measure(channel.client.look_up(&self.batch, reference));
        let statuses = statuses.await?;
        let mut ledger = engine.lock_ledger(&delivery.id).await?;
        let now = engine.tick();
        for (&position, status) in self.positions.iter().zip(statuses) {
            if let Some(status) = status.filter(|_| ledger.entry(position).time == time) {
                ledger.report(position, &status, now);
            }
        }
        let mut members = ledger.members(time).into_iter();
        if !members.any(|position| is_undecided(&ledger.entry(position))) {
            ledger.set_batch(time, None);
        }
        Ok(())
    }
}

fn empty_batch(id: &str, time: i64) -> Batch {
    Batch {
        key: ids::batch_key(&ids::delivery_tag(id), time),
        time_us: time,
        messages: Vec::new(),
    }
}

/// The batch of `time` with the messages of `entries`, and their positions.
pub(super) async fn rebuild_batch(
    engine: &Engine,
    delivery: &Delivery,
    time: i64,
    entries: &[(u32, Entry)],
) -> Result<(Vec<u32>, Batch)> {
    let (mut positions, mut batch) = (Vec::new(), empty_batch(&delivery.id, time));
    let messages = rebuild_messages(engine, delivery, entries).await?;
    for ((position, _), message) in entries.iter().zip(messages) {
        if let Some(message) = message {
            positions.push(*position);
            batch.messages.push(message);
        }
    }
    Ok((positions, batch))
}

/// The message of each of `entries`. The ledger has no addresses, so the messages are rebuilt from
/// the people's current data.
async fn rebuild_messages(
    engine: &Engine,
    delivery: &Delivery,
    entries: &[(u32, Entry)],
) -> Result<Vec<Option<Message>>> {
    if entries.is_empty() {
        return Ok(Vec::new());
    }
    let Delivery { id, header, .. } = delivery;
    let channel = engine.open_channel(&header.spec.channel)?;
    let mut composer = Composer::new(&*engine.host, id, &header.spec, channel)?;
    composer.is_alert |= header.is_alert();
    let oneids = Vec::from_iter(entries.iter().map(|(_, entry)| entry.oneid));
    let people = composer.read(engine, &header.author, &oneids);
    let (tag, mut messages) = (ids::delivery_tag(id), Vec::new());
    let positions = Vec::from_iter(entries.iter().map(|(position, _)| *position));
    let codes = engine.sent_codes(id, &positions).await?;
    for (((position, entry), person), codes) in entries.iter().zip(people.await?.0).zip(&codes) {
        let id = ids::message_id(&tag, *position, entry.attempt);
        let values = PerMessage {
            position: Some(*position),
            event: None,
            codes,
            links: None,
        };
        messages.push(person.and_then(|person| rebuild(&composer, id, entry, &person, &values)));
    }
    Ok(messages)
}

/// The message of an entry, unless the person's address has changed since.
fn rebuild(
    composer: &Composer,
    id: String,
    entry: &Entry,
    person: &Person,
    values: &PerMessage<'_>,
) -> Option<Message> {
    let (identity, recipient) = composer.channel.identify(person, &[]);
    let recipient = recipient?;
    let link = composer.link(entry.address, Some(person.oneid));
    (identity.address == entry.address).then(|| Message {
        id,
        oneid: person.oneid,
        address: recipient.address,
        staff: recipient.staff,
        content: composer
            .render(entry.variant, person, link.as_deref(), values)
            .map(|rendered| rendered.content)
            .unwrap_or_default(),
        unsubscribe_url: link,
    })
}
