//! Thread-local state through which a simulation replaces randomness, the clock and other threads.

use std::cell::Cell;

thread_local! {
    /// The next random seed; `None` if this thread runs no simulation.
    static SEED: Cell<Option<u64>> = const { Cell::new(None) };
    /// The wall clock of the host that is currently running, in UTC microseconds.
    static NOW_MICROS: Cell<i64> = const { Cell::new(0) };
}

/// A guard that marks this thread as running a simulation until it is dropped.
#[derive(Debug)]
pub(super) struct Here(());

impl Here {
    /// Starts a simulation whose random numbers derive from `seed`.
    pub(super) fn begin(seed: u64) -> Self {
        // Seeds count up from this value. Multiplying keeps runs with adjacent seeds from
        // overlapping.
        SEED.set(Some(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15)));
        Self(())
    }

    /// Sets the wall clock to that of the host that runs next.
    pub(super) fn set_now_micros(&self, now: i64) {
        NOW_MICROS.set(now);
    }
}

impl Drop for Here {
    fn drop(&mut self) {
        SEED.set(None);
    }
}

/// Whether this thread runs a simulation.
pub(crate) fn is_simulated() -> bool {
    SEED.get().is_some()
}

/// The next seed of a deterministic sequence; `None` outside a simulation.
pub(crate) fn next_seed() -> Option<u64> {
    let seed = SEED.get()?;
    SEED.set(Some(seed.wrapping_add(1)));
    Some(seed)
}

/// The simulated wall clock.
pub(crate) fn now_micros() -> Option<i64> {
    is_simulated().then(|| NOW_MICROS.get())
}
