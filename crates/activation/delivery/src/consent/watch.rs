//! Applies refusals and pauses to what has already left: synced sets, and tasks that await staff.

use tagma_core::time::MICROS_PER_SECOND;

use super::data_version;
use crate::{Engine, Result};

/// The refusals of this period share one search.
const BATCH_DELAY: i64 = 10 * MICROS_PER_SECOND;

/// The delay after an error that a user must fix. Services ban callers that repeat a wrong secret.
const PERMANENT_ERROR_DELAY: i64 = 600 * MICROS_PER_SECOND;

/// Which refusals this term has applied.
#[derive(Default)]
pub(crate) struct RefusalWatch {
    applied: Vec<u64>,
    due: Option<i64>,
    next_recall: i64,
}

fn delay_after(result: &Result<()>) -> i64 {
    match result {
        Err(error) if error.is_permanent() => PERMANENT_ERROR_DELAY,
        _ => BATCH_DELAY,
    }
}

impl RefusalWatch {
    pub(crate) async fn advance(&mut self, engine: &Engine) -> Result<()> {
        let host = &*engine.host;
        let mut recalled = Ok(());
        if host.now() >= self.next_recall {
            recalled = engine.recall_paused_tasks().await;
            self.next_recall = host.now() + delay_after(&recalled);
        }
        self.apply_refusals(engine).await.and(recalled)
    }

    async fn apply_refusals(&mut self, engine: &Engine) -> Result<()> {
        let host = &*engine.host;
        let mut version = data_version(host);
        version.push(engine.consent_record().await?.changes.lock().count);
        version.extend(host.unpurged_erasure().map(|index| index.0));
        if version != self.applied {
            self.due.get_or_insert(host.now() + BATCH_DELAY);
        }
        if self.due.is_none_or(|due| host.now() < due) {
            return Ok(());
        }
        // A failure in one place does not keep the others from being searched.
        let mut result = engine.reissue_refused_tasks().await;
        for set in engine.set_names() {
            result = result.and(engine.find_refusing_members(&set).await);
        }
        self.applied = version;
        self.due = result.is_err().then(|| host.now() + delay_after(&result));
        result
    }
}
