//! Exclusive access to ledgers, which are loaded on demand and dropped from memory when idle.

use std::{
    ops::{Deref, DerefMut},
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering::Relaxed},
    },
};

use tagma_core::time::MICROS_PER_SECOND;
use tokio::sync::{Mutex, OwnedMutexGuard};

use super::Ledger;
use crate::{Engine, LedgerEntry, Result};

const IDLE_TIME: i64 = 60 * MICROS_PER_SECOND;

/// The place of one delivery's ledger. There is at most one copy of it in a term.
#[derive(Default)]
pub(crate) struct LedgerSlot {
    ledger: Arc<Mutex<Option<Ledger>>>,
    used_at: AtomicI64,
}

/// A loaded and locked ledger.
pub(crate) struct LedgerGuard {
    ledger: OwnedMutexGuard<Option<Ledger>>,
    was_loaded: bool,
}

impl LedgerSlot {
    /// Frees the ledger's memory if it is saved and has not been used for a while.
    pub(crate) fn evict_if_idle(&self, now: i64) {
        if now - self.used_at.load(Relaxed) > IDLE_TIME
            && let Ok(mut ledger) = self.ledger.try_lock()
        {
            ledger.take_if(|ledger| ledger.is_saved());
        }
    }
}

impl LedgerGuard {
    /// Unlocks the ledger, and frees its memory if it was loaded only for this use.
    pub(crate) fn release_if_idle(mut self) {
        let was_loaded = self.was_loaded;
        self.ledger
            .take_if(|ledger| !was_loaded && ledger.is_saved());
    }
}

impl Deref for LedgerGuard {
    type Target = Ledger;

    fn deref(&self) -> &Ledger {
        self.ledger
            .as_ref()
            .expect("a guard is created only for a loaded ledger")
    }
}

impl DerefMut for LedgerGuard {
    fn deref_mut(&mut self) -> &mut Ledger {
        self.ledger
            .as_mut()
            .expect("a guard is created only for a loaded ledger")
    }
}

impl Engine {
    pub(crate) async fn lock_ledger(&self, id: &str) -> Result<LedgerGuard> {
        let handle = self.handle(id);
        handle.ledger.used_at.store(self.host.now(), Relaxed);
        let mut ledger = handle.ledger.ledger.clone().lock_owned().await;
        let was_loaded = ledger.is_some();
        if !was_loaded {
            *ledger = Some(Ledger::load(self, id).await?);
        }
        Ok(LedgerGuard { ledger, was_loaded })
    }

    /// Saves a ledger and frees its memory. It cannot be loaded until the result is dropped.
    pub(crate) async fn unload_ledger(&self, id: &str) -> Result<OwnedMutexGuard<Option<Ledger>>> {
        let slot = self.handle(id).ledger.ledger.clone();
        let mut slot = slot.lock_owned().await;
        if let Some(ledger) = &mut *slot {
            ledger.save(self).await?;
        }
        *slot = None;
        Ok(slot)
    }

    pub(crate) async fn save_loaded_ledgers(&self) -> Result<()> {
        let handles = Vec::from_iter(self.handles.lock().values().cloned());
        for handle in handles {
            if let Some(ledger) = &mut *handle.ledger.ledger.lock().await {
                ledger.save(self).await?;
            }
        }
        Ok(())
    }

    /// Locks a ledger, which then includes everyone whom a campaign has appended.
    pub(crate) async fn lock_current_ledger(&self, id: &str) -> Result<LedgerGuard> {
        let mut ledger = self.lock_ledger(id).await?;
        // An edit of the campaign can have changed it since the ledger was loaded.
        let expires = self.load_delivery(id)?.header.spec.expires;
        ledger.dequeue(&*self.host, expires).await?;
        Ok(ledger)
    }

    /// Up to `limit` entries of a send, from position `from`, in the order of freezing or
    /// appending. They are durable.
    #[tagma_macros::boxed]
    pub async fn ledger(&self, id: &str, from: usize, limit: usize) -> Result<Vec<LedgerEntry>> {
        self.load_delivery(id)?;
        let mut ledger = self.lock_current_ledger(id).await?;
        ledger.save(self).await?;
        let entries = ledger
            .entries()
            .get(from..)
            .unwrap_or_default()
            .iter()
            .take(limit);
        let entries = entries.map(|entry| LedgerEntry {
            oneid: entry.oneid,
            outcome: entry.outcome,
            reason: ledger.text(entry.reason).to_owned(),
            variant: ledger.variant_name(entry.variant).to_owned(),
            layer: ledger.text(entry.layer).to_owned(),
            time: entry.time,
            cost: entry.cost,
        });
        Ok(entries.collect())
    }
}
