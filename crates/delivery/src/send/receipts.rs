//! Receipts and opt-outs from services: by callback, and by polling.

use std::{collections::HashMap, sync::Arc, time::Duration};

use tagma_channels::{
    Batch, Callback, CallbackEvent, CallbackReply, Message, ReceiptTarget, Status,
};
use tagma_core::{
    ErrorKind,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND},
};

use super::{Composer, ids};
use crate::{
    Consent, Engine, Error, Outcome, Person, Result,
    delivery::Delivery,
    ledger::{Entry, Ledger},
    storage::AddressHash,
};

/// How long after a send its receipts are polled, or matched by the service's reference.
pub(super) const RECEIPT_PERIOD: i64 = 7 * MICROS_PER_DAY;
/// A batch is polled again after half of its age, within these bounds.
const POLL_INTERVAL_MIN: i64 = 30 * MICROS_PER_SECOND;
const POLL_INTERVAL_MAX: i64 = MICROS_PER_DAY / 4;
const POLLS_PER_PASS: usize = 100;
const PASS_INTERVAL: Duration = Duration::from_secs(5);
const REFERENCE_DELAY: Duration = Duration::from_millis(500);

type Receipt<'a> = (&'a ReceiptTarget, Option<AddressHash>, &'a Status);

impl Engine {
    /// Verifies a request from a channel's service, and stores its receipts and opt-outs.
    #[tagma_macros::boxed]
    pub async fn receive_callback(&self, name: &str, request: &Callback) -> Result<CallbackReply> {
        // The caller is anonymous, and the error can name a secret's source or an internal host.
        let channel = self.open_channel(name).map_err(|error| {
            if error.kind() == ErrorKind::NotFound {
                return error;
            }
            tracing::warn!(channel = name, %error, "cannot open a channel for a callback");
            Error::new(
                ErrorKind::Unavailable,
                "the channel cannot receive callbacks now",
            )
        })?;
        let reply = channel.client.callback(request)?;
        let consent = self.consent(channel.name()).await?;
        let hash = |address: &String| {
            channel.hash(
                channel
                    .client
                    .normalize(address)
                    .as_ref()
                    .unwrap_or(address),
            )
        };
        let mut receipts = Vec::new();
        for event in &reply.events {
            match event {
                CallbackEvent::OptOut { address } => {
                    consent.set(hash(address), Consent::OptedOut, None);
                }
                CallbackEvent::Receipt {
                    target,
                    address,
                    status,
                } => {
                    receipts.push((target, address.as_ref().map(hash), status));
                }
            }
        }
        consent.save(&*self.host).await?;
        if !receipts.is_empty() && !self.apply_receipts(channel.name(), &receipts).await? {
            // A receipt can overtake the response that carries its reference.
            tokio::time::sleep(REFERENCE_DELAY).await;
            self.apply_receipts(channel.name(), &receipts).await?;
        }
        Ok(reply)
    }

    /// Returns whether all references were known.
    async fn apply_receipts(&self, channel: &str, receipts: &[Receipt<'_>]) -> Result<bool> {
        let by_reference = |receipt: &Receipt| matches!(receipt.0, ReceiptTarget::Reference(_));
        let mut is_unmatched = Vec::from_iter(receipts.iter().map(by_reference));
        for delivery in self.deliveries_on(channel)? {
            let tag = ids::delivery_tag(&delivery.id);
            let is_recent = self.host.now() - delivery.progress.last_sent_at < RECEIPT_PERIOD;
            let concerns = |target: &ReceiptTarget| match target {
                ReceiptTarget::Message(id) | ReceiptTarget::Batch(id) => id.starts_with(&tag),
                ReceiptTarget::Reference(_) => is_recent,
            };
            if delivery.header.is_sync || !receipts.iter().any(|receipt| concerns(receipt.0)) {
                continue;
            }
            let mut ledger = self.lock_ledger(&delivery.id).await?;
            let now = self.tick();
            for (index, &(target, address, status)) in receipts.iter().enumerate() {
                let positions = concerns(target).then(|| positions_of(&ledger, target));
                let mut positions = positions.unwrap_or_default();
                is_unmatched[index] &= positions.is_empty();
                positions.retain(|&at| address.is_none_or(|own| ledger.entry(at).address == own));
                positions
                    .into_iter()
                    .for_each(|position| ledger.report(position, status, now));
            }
            ledger.save(self).await?;
        }
        Ok(!is_unmatched.contains(&true))
    }
}

fn positions_of(ledger: &Ledger, target: &ReceiptTarget) -> Vec<u32> {
    let time = match target {
        ReceiptTarget::Message(id) => {
            let position = ids::parse_message_id(id).and_then(|(_, position, attempt)| {
                (ledger.entries().get(position as usize)?.attempt == attempt).then_some(position)
            });
            return Vec::from_iter(position);
        }
        ReceiptTarget::Batch(key) => ids::parse_batch_key(key).map(|(_, time)| time),
        ReceiptTarget::Reference(reference) => ledger.batch_of_reference(reference),
    };
    time.map(|time| ledger.members(time)).unwrap_or_default()
}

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
                ledger.set_batch(time, None);
            }
            self.due
                .retain(|time, _| ledger.batches().contains_key(time));
            let due_at = |time: i64| *self.due.get(&time).unwrap_or(&(time + POLL_INTERVAL_MIN));
            Vec::from_iter(polled.into_iter().map(|time| (due_at(time), time)))
        };
        self.idle = (last_sent_at, due.iter().min().map_or(now, |first| first.0));
        due.retain(|&(due_at, time)| due_at <= now && now - time <= RECEIPT_PERIOD);
        due.sort_unstable();
        let mut result = Ok(());
        for (_, time) in due.into_iter().take(POLLS_PER_PASS) {
            let interval = ((now - time) / 2).clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX);
            self.due.insert(time, now + interval);
            result = poll(&engine, &delivery, time).await;
            if result.is_err() {
                break;
            }
        }
        let mut ledger = engine.lock_ledger(&self.id).await?;
        ledger.save(&engine).await?;
        result.map(|()| ledger.progress.is_polling)
    }
}

fn is_undecided(entry: &Entry) -> bool {
    entry.may_arrive() && entry.outcome != Outcome::Delivered
}

async fn poll(engine: &Engine, delivery: &Delivery, time: i64) -> Result<()> {
    let Delivery { id, header, .. } = delivery;
    let (reference, entries) = {
        let mut ledger = engine.lock_ledger(id).await?;
        let Some(reference) = ledger.batches().get(&time).map(|one| one.reference.clone()) else {
            return Ok(());
        };
        let entries = ledger
            .members(time)
            .into_iter()
            .map(|at| (at, ledger.entry(at)));
        let entries = Vec::from_iter(entries.filter(|(_, entry)| is_undecided(entry)));
        if entries.is_empty() {
            ledger.set_batch(time, None);
        }
        (reference, entries)
    };
    if entries.is_empty() || entries.iter().any(|(_, entry)| entry.in_flight) {
        return Ok(());
    }
    // The ledger has no addresses, so the messages are rebuilt from the people's current data.
    let channel = engine.open_channel(&header.spec.channel)?;
    let composer = Composer::new(&*engine.host, id, &header.spec, channel.clone())?;
    let oneids = Vec::from_iter(entries.iter().map(|(_, entry)| entry.oneid));
    let people = engine
        .host
        .read(&header.author, &oneids, &composer.fields)
        .await?;
    let tag = ids::delivery_tag(id);
    let rebuilt = entries
        .iter()
        .zip(&people)
        .filter_map(|((position, entry), person)| {
            let id = ids::message_id(&tag, *position, entry.attempt);
            Some((*position, rebuild(&composer, id, entry, person.as_ref()?)?))
        });
    let (positions, messages): (Vec<_>, Vec<_>) = rebuilt.unzip();
    if messages.is_empty() {
        return Ok(());
    }
    let batch = Batch {
        key: ids::batch_key(&tag, time),
        time_us: time,
        messages,
    };
    let statuses = channel
        .measure(channel.client.look_up(&batch, reference.as_deref()))
        .await?;
    let mut ledger = engine.lock_ledger(id).await?;
    let now = engine.tick();
    for (position, status) in positions.into_iter().zip(statuses) {
        if let Some(status) = status.filter(|_| ledger.entry(position).time == time) {
            ledger.report(position, &status, now);
        }
    }
    if !ledger
        .members(time)
        .into_iter()
        .any(|position| is_undecided(&ledger.entry(position)))
    {
        ledger.set_batch(time, None);
    }
    Ok(())
}

/// The message of an entry, unless the person's address has changed since.
fn rebuild(composer: &Composer, id: String, entry: &Entry, person: &Person) -> Option<Message> {
    let (identity, recipient) = composer.channel.identify(person, &[]);
    let recipient = recipient?;
    let link = composer.link(entry.address, Some(person.oneid));
    (identity.address == entry.address).then(|| Message {
        id,
        oneid: person.oneid,
        address: recipient.address,
        staff: recipient.staff,
        content: composer
            .render(entry.variant, person, link.as_deref())
            .unwrap_or_default(),
        unsubscribe_url: link,
    })
}
