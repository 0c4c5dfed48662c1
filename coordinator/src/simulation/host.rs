//! A simulated machine. It has its own runtime, whose clock advances in steps and at a slightly
//! different rate than those of other hosts.

use std::{future::Future, time::Duration};

use rand::{RngExt, rngs::StdRng};
use tokio::runtime::{Builder, Runtime};

use super::here::Here;

/// The length of one simulation step.
pub(super) const STEP_MS: u64 = 10;

/// UTC microseconds when a simulation begins.
const BEGINNING: i64 = 1_700_000_000_000_000;

/// A machine with one process.
pub(super) struct Host {
    /// `None` while the process is down.
    runtime: Option<Runtime>,
    /// The clock rate: microseconds on this host per simulated millisecond.
    speed: u64,
    /// Wall clock, UTC microseconds.
    wall: i64,
    /// Microseconds that have elapsed but that the runtime's clock has not advanced by yet.
    owed: u64,
    still_until: u64,
}

impl Host {
    /// Creates a host with a clock offset of up to two seconds and a drift of up to 5%.
    pub(super) fn new(dice: &mut StdRng) -> Self {
        Self {
            runtime: None,
            speed: dice.random_range(950..=1_050),
            wall: BEGINNING + dice.random_range(-2_000_000..=2_000_000),
            owed: 0,
            still_until: 0,
        }
    }

    /// Starts the process.
    pub(super) fn start(&mut self, process: impl Future<Output = ()> + Send + 'static) {
        let runtime = Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build();
        let runtime = runtime.expect("a runtime without threads");
        runtime.spawn(process);
        self.runtime = Some(runtime);
        self.owed = 0;
    }

    /// Kills the process immediately.
    pub(super) fn crash(&mut self) {
        self.runtime = None;
    }

    /// Whether the process is running.
    pub(super) fn is_up(&self) -> bool {
        self.runtime.is_some()
    }

    /// Pauses the process until the simulated time `until`, without notifying it.
    pub(super) fn stand_still(&mut self, until: u64) {
        self.still_until = until;
    }

    /// Runs the process for one step. `now` is the step's end, in milliseconds since the start.
    pub(super) fn live(&mut self, now: u64, here: &Here) {
        let passed = STEP_MS * self.speed;
        self.wall += i64::try_from(passed).expect("a step is short");
        self.owed += passed;
        let Some(runtime) = self.runtime.as_ref().filter(|_| now >= self.still_until) else {
            return;
        };
        here.set_now_micros(self.wall);
        let owed = Duration::from_millis(self.owed / 1_000);
        self.owed %= 1_000;
        let step = Duration::from_millis(STEP_MS);
        runtime.block_on(async move {
            // After a pause, the clock jumps forward.
            if owed > 2 * step {
                tokio::time::advance(owed - step).await;
                tokio::time::sleep(step).await;
            } else {
                tokio::time::sleep(owed).await;
            }
        });
    }
}
