//! The loop that runs one send or sync: waiting, backing off, and pausing on a permanent error.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64},
    },
    time::Duration,
};

use async_trait::async_trait;
use parking_lot::Mutex;
use tagma_core::{Message, ToMessage, backoff::Backoff, message};
use tokio::sync::Notify;

use crate::{Engine, Result, ledger::LedgerSlot, link::ClickSlot};

/// How often an idle task reads its records again although nothing woke it.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) fn rate_limited() -> Message {
    message!("rate_limited", "waiting for the channel's rate limit")
}

/// The in-memory state of one delivery.
#[derive(Default)]
pub(crate) struct Handle {
    pub(crate) ledger: LedgerSlot,
    pub(crate) clicks: ClickSlot,
    pub(crate) wake: Notify,
    pub(crate) waiting_reason: Mutex<Message>,
    /// Of a sync: the index of the last erasure whose people are in none of its stored calls, and
    /// whether it still has to repeat a commit.
    pub(crate) saved_erasure: AtomicU64,
    pub(crate) has_unconfirmed_write: AtomicBool,
}

/// What a job does after a step.
pub(crate) enum Next {
    Continue,
    /// There is nothing to do until the records change.
    Idle,
    /// There is work, but not before this time, for this reason.
    Wait(i64, Message),
    /// Everything is done and saved.
    Stop,
}

/// The work of one delivery.
#[async_trait]
pub(crate) trait Job: Send {
    /// Does a bounded amount of work. It can be called again after any error.
    async fn step(&mut self, engine: &Engine, id: &str) -> Result<Next>;
}

/// The delay after `failures` consecutive failures.
pub(crate) fn backoff(failures: u32) -> Duration {
    Backoff::new(Duration::from_millis(200), Duration::from_secs(60)).delay(failures)
}

pub(crate) fn micros(duration: Duration) -> i64 {
    duration.as_micros().min(i64::MAX as u128 / 2) as i64
}

pub(crate) async fn run(engine: Arc<Engine>, id: String, mut job: impl Job) {
    let handle = engine.handle(&id);
    let mut failures = 0;
    loop {
        let result = job.step(&engine, &id).await;
        engine.note_step(&format!("delivery {id}"), result.as_ref().err());
        failures = if result.is_ok() { 0 } else { failures + 1 };
        let (delay, reason) = match result {
            Ok(Next::Stop) => {
                *handle.waiting_reason.lock() = Message::default();
                return;
            }
            Ok(Next::Continue) => (Duration::ZERO, Message::default()),
            Ok(Next::Idle) => (CHECK_INTERVAL, Message::default()),
            Ok(Next::Wait(until, reason)) => {
                let left = (until - engine.host.now()).max(1_000).unsigned_abs();
                (Duration::from_micros(left).min(CHECK_INTERVAL), reason)
            }
            Err(error) => {
                tracing::warn!(delivery = id, %error, "a step of a delivery failed");
                if error.is_permanent() {
                    // If this fails, the next step runs into the same problem and tries again.
                    let _ = engine.pause_for(&id, &error.to_message()).await;
                }
                (
                    backoff(failures),
                    message!("retrying", "retrying after an error: {error}", error),
                )
            }
        };
        *handle.waiting_reason.lock() = reason;
        if delay.is_zero() {
            tokio::task::yield_now().await;
        } else {
            let _ = tokio::time::timeout(delay, handle.wake.notified()).await;
        }
    }
}
