//! The task that carries out erasures, refusals of sharing and expiry without a request.

use std::{sync::Arc, time::Duration};

use tagma_core::{LogIndex, time::MICROS_PER_SECOND};
use tokio::time::sleep;

use crate::{Engine, Outcome, Result, consent::RefusalWatch, job::CHECK_INTERVAL};

const HOUR: i64 = 3_600 * MICROS_PER_SECOND;
const RETRY_DELAY: Duration = Duration::from_secs(5);
/// The pause after a search is this many times as long as the search, so that frequent erasures
/// share one.
const PAUSE_FACTOR: i64 = 5;

/// What has been carried out in this term.
#[derive(Default)]
struct Watch {
    erasure: LogIndex,
    refusals: Option<LogIndex>,
    /// A segment can add refusals without a new revision, so they are also searched hourly.
    refusals_searched_at: i64,
    next_search: i64,
    expired_at: i64,
    replies_expired_at: i64,
    consent: RefusalWatch,
}

/// Runs until it is aborted.
pub(crate) async fn watch(engine: Arc<Engine>) {
    let mut watch = Watch::default();
    loop {
        sleep(CHECK_INTERVAL).await;
        let searched = watch.search(&engine).await;
        engine.advance_withdrawals().await;
        let result = searched.and(watch.expire(&engine).await);
        engine.note_step("erasures and expiry", result.as_ref().err());
        if let Err(error) = result {
            tracing::warn!(%error, "cannot apply an erasure, a refusal or an expiry; retrying");
            sleep(RETRY_DELAY).await;
        }
    }
}

impl Watch {
    async fn search(&mut self, engine: &Engine) -> Result<()> {
        let (host, started) = (&*engine.host, engine.host.now());
        if started < self.next_search {
            return Ok(());
        }
        let (erasure, refusals) = (host.unpurged_erasure(), host.sharing_revision());
        let mut result = Ok(());
        if let Some(erasure) = erasure.filter(|erasure| *erasure > self.erasure) {
            result = engine.cancel_erased().await;
            self.erasure = result.as_ref().map_or(self.erasure, |()| erasure);
        }
        let is_due = refusals != self.refusals || started - self.refusals_searched_at >= HOUR;
        if refusals.is_some() && is_due {
            let found = engine.find_unshared_members().await;
            if found.is_ok() {
                (self.refusals, self.refusals_searched_at) = (refusals, started);
            }
            result = result.and(found);
        }
        result = result.and(self.consent.advance(engine).await);
        let now = host.now();
        self.next_search = now + (PAUSE_FACTOR * (now - started)).min(HOUR);
        result
    }

    async fn expire(&mut self, engine: &Engine) -> Result<()> {
        let (ages, now) = (engine.max_ages(), engine.host.now());
        let shortest = ages.deliveries.into_iter().chain(ages.tasks).min();
        if shortest.is_some_and(|age| now - self.expired_at >= (age / 10).min(HOUR)) {
            engine.expire(ages).await?;
            self.expired_at = now;
        }
        if now - self.replies_expired_at >= HOUR {
            engine.expire_replies().await?;
            self.replies_expired_at = now;
        }
        Ok(())
    }
}

impl Engine {
    /// Ends the steps and pending messages of erased people, and finds them in outside sets. A
    /// failure in one place does not keep the others from being searched.
    async fn cancel_erased(&self) -> Result<()> {
        let erased = &*self.host.erased().await?;
        let mut result = Ok(());
        for set in self.set_names() {
            result = result.and(self.find_erased_members(&set, erased, false).await);
        }
        for name in self.started_campaigns(|run| !run.has_ended()) {
            result = result.and(self.erase_members(&name, erased).await.map(drop));
        }
        for delivery in self.deliveries(|header| !header.is_sync)? {
            if delivery.queued + delivery.count(Outcome::Pending) > 0 {
                let cancelled = async {
                    let mut ledger = self.lock_current_ledger(&delivery.id).await?;
                    ledger.cancel_erased(erased, self.tick());
                    ledger.save(self).await
                };
                result = result.and(cancelled.await);
            }
        }
        result
    }
}
