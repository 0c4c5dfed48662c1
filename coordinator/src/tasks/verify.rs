//! Slowly verifies all stored objects, and fails for as long as one is known to be corrupt or
//! missing.

use std::time::Duration;

use tagma_core::ErrorKind;
use tokio::time::Instant;

use super::runner::Job;
use crate::{
    error::{Error, Result},
    service::{
        Context,
        integrity::{self, Integrity},
    },
};

/// The pause between passes.
pub(super) const TICK: Duration = Duration::from_secs(5);

/// A pass reads for this long, and then rests [`REST_FACTOR`] times as long as it has read.
const READ_TIME: Duration = Duration::from_millis(250);
const REST_FACTOR: u32 = 19;

/// The longest delay before a new leader first scans the store.
const FIRST_DELAY: Duration = Duration::from_secs(3600);

/// How often objects that are known to be corrupt or missing are checked again. A repair clears
/// their report immediately.
const RECHECK_INTERVAL: Duration = Duration::from_secs(300);

struct Scan {
    interval: Duration,
    cursor: String,
    due: Instant,
    rechecked: Option<Instant>,
}

#[tagma_macros::boxed]
pub(super) async fn run(job: &Job, interval: Duration) {
    let mut scan = Scan {
        interval,
        cursor: String::new(),
        due: Instant::now() + interval.min(FIRST_DELAY),
        rechecked: None,
    };
    loop {
        job.pass(TICK, Box::pin(scan.step(&job.context))).await;
    }
}

impl Scan {
    async fn step(&mut self, context: &Context) -> Result<()> {
        let state = Integrity::shared(context);
        integrity::check_unopened(context).await?;
        if self
            .rechecked
            .is_none_or(|at| at.elapsed() >= RECHECK_INTERVAL)
        {
            let known = Vec::from_iter(state.damaged.lock().keys().cloned());
            for key in known {
                integrity::examine(context, &key).await?;
            }
            self.rechecked = Some(Instant::now());
        }
        let started = Instant::now();
        if started >= self.due {
            self.cursor = integrity::verify(context, &self.cursor, READ_TIME)
                .await?
                .next;
            let rest = if self.cursor.is_empty() {
                self.interval
            } else {
                started.elapsed() * REST_FACTOR
            };
            self.due = Instant::now() + rest;
        }
        let damaged = state.damaged.lock();
        let Some(first) = damaged.values().next() else {
            return Ok(());
        };
        let message = format!(
            "{} ({} damaged in all): run `tagma cluster repair`",
            first.problem,
            damaged.len()
        );
        Err(Error::new(ErrorKind::Corrupt, message))
    }
}
