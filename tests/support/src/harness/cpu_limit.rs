//! A limit on the CPU time that a server spends on a request. Unlike a timeout, it is not affected
//! by other load on the machine.

use std::fs;
use std::pin::pin;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tokio::time::timeout;

use super::process::Process;
use super::wait::PATIENCE;

const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The length of a clock tick, the unit of the CPU times in `/proc`.
const TICK_MS: u64 = 10;

/// The CPU time that all threads of one process may use together for one request.
#[derive(Debug, Clone, Copy)]
pub struct CpuLimit {
    process: u32,
    limit: Duration,
}

impl CpuLimit {
    /// A limit for `process`. On other systems than Linux, it limits the elapsed time.
    pub fn new(process: &Process, limit: Duration) -> Self {
        Self {
            process: process.id(),
            limit,
        }
    }

    /// Awaits `request` while enforcing the limit, and returns its result.
    ///
    /// # Errors
    /// The process exceeds the limit meanwhile, or there is no result within [`PATIENCE`].
    pub async fn run<T>(self, request: impl Future<Output = T>) -> Result<T> {
        let started = Instant::now();
        let before = self.used(started)?;
        let mut request = pin!(request);
        loop {
            let result = timeout(CHECK_INTERVAL, &mut request).await;
            let used = self.used(started)?.saturating_sub(before);
            ensure!(used <= self.limit, "the server used {used:?} of CPU time");
            if let Ok(result) = result {
                return Ok(result);
            }
            ensure!(started.elapsed() < PATIENCE, "no response in {PATIENCE:?}");
        }
    }

    fn used(self, started: Instant) -> Result<Duration> {
        if cfg!(target_os = "linux") {
            let stat = fs::read_to_string(format!("/proc/{}/stat", self.process))?;
            cpu_time(&stat).with_context(|| format!("no CPU time in {stat}"))
        } else {
            Ok(started.elapsed())
        }
    }
}

/// The sum of `utime` and `stime`, the 12th and 13th fields after the program's name.
fn cpu_time(stat: &str) -> Option<Duration> {
    let (_, fields) = stat.rsplit_once(") ")?;
    let ticks = |field: usize| fields.split(' ').nth(field)?.parse::<u64>().ok();
    Some(Duration::from_millis((ticks(11)? + ticks(12)?) * TICK_MS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_and_system_time_are_added_without_those_of_children() {
        let stat = "7 (a) b) S 1 7 7 0 -1 4194560 900 0 3 0 120 35 1000 2000 20 0 9 0 500";
        assert_eq!(cpu_time(stat), Some(Duration::from_millis(1_550)));
    }
}
