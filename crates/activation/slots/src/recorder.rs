//! Turns impressions and clicks into outcome rows, once for each token.
//!
//! The rows themselves, in the table or queued for it, are the record of what has been counted. One
//! batch at a time reads them and queues the new ones; the requests that arrive meanwhile form the
//! next batch.

use std::{collections::BTreeSet, sync::Arc};

use futures::TryStreamExt;
use parking_lot::Mutex;
use tagma_core::{ErrorKind, OneId, message, time::MICROS_PER_DAY};
use tagma_delivery::{OutcomeRow, visibility::slot_source};
use tokio::sync::oneshot;

use crate::{
    Error, Host, Result, TokenKey,
    document::invalid,
    host::{CLICKED, DEFAULT_CLICKED, DEFAULT_SHOWN, SHOWN, WITHHELD},
    token::Claims,
};

const REQUEST_EVENTS_MAX: usize = 1_000;
/// A batch with this many events gets no further request.
const BATCH_EVENTS: usize = 4_000;
/// How much a token's time can be ahead of its rows', which another coordinator's clock sets.
const CLOCK_MARGIN_MICROS: i64 = MICROS_PER_DAY;

/// An impression or a click, as an app reports it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SlotEvent {
    /// The token of the decision.
    pub token: String,
    /// `impression` or `click`.
    pub kind: String,
}

/// An event whose token is valid, and names a person and an existing slot.
struct VerifiedEvent {
    person: OneId,
    claims: Claims,
    is_click: bool,
}

struct Request {
    events: Vec<VerifiedEvent>,
    results: oneshot::Sender<Result<Vec<&'static str>>>,
}

/// The only writer of slots' rows on the leader.
#[derive(Default)]
pub struct Recorder {
    waiting: Mutex<Vec<Request>>,
    writing: tokio::sync::Mutex<()>,
}

impl Recorder {
    /// Records events, and returns the result of each. The API documents the codes.
    ///
    /// # Errors
    /// Invalid for an unknown kind or too many events; those of the host, after which a retry is
    /// safe.
    pub async fn record(
        self: Arc<Self>,
        host: Arc<dyn Host>,
        key: &TokenKey,
        events: &[SlotEvent],
    ) -> Result<Vec<&'static str>> {
        let has_kind = |event: &SlotEvent| matches!(event.kind.as_str(), "impression" | "click");
        if !(1..=REQUEST_EVENTS_MAX).contains(&events.len()) || !events.iter().all(has_kind) {
            return Err(invalid(message!(
                "slot_events",
                "a request must have 1 to {limit} events, each of the kind `impression` or `click`",
                limit = REQUEST_EVENTS_MAX
            )));
        }
        let mut rejections = Vec::new();
        let mut verified = Vec::new();
        for event in events {
            let result = verify(&*host, key, event);
            rejections.push(result.as_ref().err().copied());
            verified.extend(result.ok());
        }
        let mut written = self.submit(host, verified).await?.into_iter();
        let results = rejections.into_iter();
        let results = results.filter_map(|rejection| rejection.or_else(|| written.next()));
        Ok(results.collect())
    }

    async fn submit(
        self: Arc<Self>,
        host: Arc<dyn Host>,
        events: Vec<VerifiedEvent>,
    ) -> Result<Vec<&'static str>> {
        if events.is_empty() {
            return Ok(Vec::new());
        }
        let (results, receiver) = oneshot::channel();
        self.waiting.lock().push(Request { events, results });
        // A task of its own, so that a client that disconnects cannot interrupt a batch.
        tokio::spawn(async move { self.write_next_batch(&*host).await });
        let results = receiver.await;
        results.map_err(|error| Error::wrap(ErrorKind::Unavailable, &error))?
    }

    async fn write_next_batch(&self, host: &dyn Host) {
        let _exclusive = self.writing.lock().await;
        let requests = self.next_batch();
        if requests.is_empty() {
            return;
        }
        let events = Vec::from_iter(requests.iter().flat_map(|request| &request.events));
        let mut written = write(host, &events).await;
        // An earlier batch, whose commit had timed out, was committed after this one read the rows.
        if matches!(&written, Err(error) if error.kind() == ErrorKind::Conflict) {
            written = write(host, &events).await;
        }
        let mut start = 0;
        for request in requests {
            let end = start + request.events.len();
            let results = written.as_ref().map(|all| all[start..end].to_vec());
            // The client may have disconnected.
            let _unread = request.results.send(results.map_err(Error::clone));
            start = end;
        }
    }

    fn next_batch(&self) -> Vec<Request> {
        let mut waiting = self.waiting.lock();
        let mut events = 0;
        let fitting = waiting.iter().take_while(|request| {
            let has_room = events < BATCH_EVENTS;
            events += request.events.len();
            has_room
        });
        let count = fitting.count();
        waiting.drain(..count).collect()
    }
}

fn verify(
    host: &dyn Host,
    key: &TokenKey,
    event: &SlotEvent,
) -> Result<VerifiedEvent, &'static str> {
    let claims = key.verify(&event.token, host.now())?;
    let person = claims.person.filter(|_| host.has_slot(&claims.slot));
    Ok(VerifiedEvent {
        person: person.ok_or("ignored")?,
        claims,
        is_click: event.kind == "click",
    })
}

async fn write(host: &dyn Host, events: &[&VerifiedEvent]) -> Result<Vec<&'static str>> {
    let named = Vec::from_iter(events.iter().map(|event| event.person));
    let current = host.recordable(&named).await?;
    // Until a merge is complete, rows can be under either OneID.
    let people = BTreeSet::from_iter(named.iter().chain(current.iter().flatten()).copied());
    let people = Vec::from_iter(people);
    let oldest = events.iter().map(|event| event.claims.issued_at).min();
    let since = oldest.unwrap_or(0) - CLOCK_MARGIN_MICROS;
    // In this order, because rows move from the queue to the table.
    let queued = host.queued().await?;
    let mut pages = host.rows_of_people(&people, since).await?;
    let mut counted = queued.keys;
    while let Some(page) = pages.try_next().await? {
        counted.extend(page.iter().map(|row| row_key(&row.decision, &row.event)));
    }
    let mut rows = Vec::new();
    let mut results = Vec::new();
    for (event, person) in events.iter().zip(current) {
        let Some(person) = person else {
            results.push("ignored");
            continue;
        };
        let before = rows.len();
        let own = event.rows(person, host.now()).into_iter();
        rows.extend(own.filter(|row| counted.insert(row_key(&row.layer, &row.event))));
        let is_new = rows.len() > before;
        results.push(if is_new { "recorded" } else { "repeated" });
    }
    if !rows.is_empty() {
        let keys = Vec::from_iter(rows.iter().map(|row| row_key(&row.layer, &row.event)));
        host.write(&rows, &keys, queued.revision).await?;
    }
    Ok(results)
}

/// Identifies an event of a decision. The hash is stored while the row is queued.
fn row_key(decision: &str, event: &str) -> u64 {
    let hash = blake3::hash(format!("{event} {decision}").as_bytes());
    let bytes = hash.as_bytes().first_chunk();
    u64::from_le_bytes(*bytes.expect("a hash has 32 bytes"))
}

impl VerifiedEvent {
    /// The impression, and the click if it is one.
    fn rows(&self, person: OneId, now: i64) -> Vec<OutcomeRow> {
        let claims = &self.claims;
        let names = if claims.is_withheld {
            [WITHHELD, DEFAULT_CLICKED]
        } else if claims.offer.is_empty() {
            [DEFAULT_SHOWN, DEFAULT_CLICKED]
        } else {
            [SHOWN, CLICKED]
        };
        let row = |event: &str| OutcomeRow {
            campaign: slot_source(&claims.slot),
            variant: claims.offer.clone(),
            layer: format!("{}-{}-{}", self.person, claims.issued_at, claims.slot),
            value: Some(claims.probability),
            ..OutcomeRow::new(person, now, event)
        };
        let names = names.into_iter().take(1 + usize::from(self.is_click));
        names.map(row).collect()
    }
}
