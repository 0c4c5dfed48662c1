//! The clicked messages of one delivery, as positions in its ledger.
//!
//! Each object of the record is a sorted list of positions, and less than half as long as the one
//! before it. A commit thus rewrites few positions on average, and the record has few objects.

use std::{collections::BTreeMap, sync::Arc};

use tokio::sync::{Mutex, OwnedMutexGuard};

use super::visits::Visits;
use crate::{Engine, Host, OutcomeRow, Result, codec, delivery::header_key, storage::RecordWriter};

pub(crate) fn key(delivery: &str) -> String {
    format!("clicks/{delivery}")
}

/// The place of one delivery's clicks. There is at most one copy of them in a term.
#[derive(Default)]
pub(crate) struct ClickSlot {
    log: Arc<Mutex<Option<ClickLog>>>,
    /// The rows of clicks that wait for the lock, by position. They share the next commit.
    pub(super) queue: parking_lot::Mutex<BTreeMap<u32, OutcomeRow>>,
    pub(super) visits: Visits,
}

/// The positions, as they are once the prepared write is confirmed.
pub(crate) struct ClickLog {
    writer: RecordWriter,
    lists: Vec<Vec<u32>>,
}

/// A loaded and locked log, all of whose positions are durable.
pub(crate) struct ClickGuard(OwnedMutexGuard<Option<ClickLog>>);

impl ClickSlot {
    pub(super) async fn lock(&self, host: &dyn Host, delivery: &str) -> Result<ClickGuard> {
        let mut slot = self.log.clone().lock_owned().await;
        if let Some(log) = &mut *slot {
            log.writer.flush(host).await?;
        } else {
            let record = host.record(&key(delivery));
            let writer = RecordWriter::new(key(delivery), record.as_ref());
            let mut lists = Vec::new();
            for object in writer.objects() {
                lists.push(codec::load(host, object).await?);
            }
            *slot = Some(ClickLog { writer, lists });
        }
        Ok(ClickGuard(slot))
    }

    /// Makes the queued clicks durable, in one commit with their outcome rows.
    pub(super) async fn save(&self, engine: &Engine, delivery: &str) -> Result<()> {
        let is_idle = self.queue.lock().is_empty();
        if is_idle && self.log.lock().await.is_none() {
            return Ok(());
        }
        let host = &*engine.host;
        let mut guard = self.lock(host, delivery).await?;
        let erased = host.erased().await?;
        let has_expired = host.record(&header_key(delivery)).is_none();
        // The queue keeps its rows until they are in the log, because a call can be cancelled.
        let queued = {
            let mut queue = self.queue.lock();
            queue.retain(|&position, row| {
                !has_expired && !guard.contains(position) && !erased.contains(row.oneid)
            });
            queue.clone()
        };
        let Some(log) = guard.0.as_mut().filter(|_| !queued.is_empty()) else {
            return Ok(());
        };
        let (mut list, rows): (Vec<u32>, Vec<OutcomeRow>) = queued.into_iter().unzip();
        let positions = list.clone();
        let mut kept = log.lists.len();
        while kept > 0 && log.lists[kept - 1].len() <= 2 * list.len() {
            kept -= 1;
            list.extend(&log.lists[kept]);
        }
        list.sort_unstable();
        let mut objects = log.writer.objects()[..kept].to_vec();
        let (object, changes) =
            futures::try_join!(host.put(codec::encode(&list)), engine.stage_outcomes(&rows))?;
        objects.push(object);
        log.lists.truncate(kept);
        log.lists.push(list);
        let clicks: usize = log.lists.iter().map(Vec::len).sum();
        log.writer.prepare(&clicks, objects, changes);
        let is_left = |position: &u32| positions.binary_search(position).is_err();
        self.queue.lock().retain(|position, _| is_left(position));
        metrics::counter!("tagma_delivery_clicks_total", "channel" => rows[0].channel.clone())
            .increment(rows.len() as u64);
        log.writer.flush(host).await?;
        engine.outbox_wake.notify_one();
        Ok(())
    }
}

impl ClickGuard {
    fn lists(&self) -> impl Iterator<Item = &Vec<u32>> {
        self.0.iter().flat_map(|log| &log.lists)
    }

    pub(super) fn contains(&self, position: u32) -> bool {
        self.lists()
            .any(|list| list.binary_search(&position).is_ok())
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = u32> {
        self.lists().flatten().copied()
    }
}
