//! Sends messages at a fixed rate while something is measured.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};

use super::api::Api;
use super::shop::Shop;
use crate::bench::wait::pause_until;

pub(super) const EVENTS_PER_SECOND: u64 = 1_000;
const BATCH_EVENTS: u64 = 25;

/// Enough that a slow commit does not delay the next batches.
const SENDERS: usize = 16;

/// What was sent: the first `events` messages of the shop.
pub(super) struct Sent {
    pub(super) events: u64,
    pub(super) seconds: f64,
}

/// Runs `measure` during the stream.
pub(super) fn during<T>(
    address: SocketAddr,
    shop: Shop,
    measure: impl FnOnce() -> Result<T>,
) -> Result<(T, Sent)> {
    let (next, is_over, started) = (AtomicU64::new(0), AtomicBool::new(false), Instant::now());
    let send = || -> Result<()> {
        let mut api = Api::connect(address)?;
        while !is_over.load(Relaxed) {
            let first = next.fetch_add(BATCH_EVENTS, Relaxed);
            let batch = Vec::from_iter((first..first + BATCH_EVENTS).map(|n| shop.message(n)));
            pause_until(started + Duration::from_millis(first * 1_000 / EVENTS_PER_SECOND));
            api.send(&batch)?;
        }
        Ok(())
    };
    let measured = thread::scope(|scope| {
        let senders = [(); SENDERS].map(|()| scope.spawn(send));
        let measured = measure();
        is_over.store(true, Relaxed);
        for sender in senders {
            sender.join().map_err(|_| anyhow!("a sender panicked"))??;
        }
        measured
    })?;
    let (events, seconds) = (next.into_inner(), started.elapsed().as_secs_f64());
    Ok((measured, Sent { events, seconds }))
}
