//! The clock of `fastrace`, on the standard library's clocks. Only `fastrace` uses it.
//!
//! It replaces the registry's `fastant`, which spins for at least 20 ms before `main` to calibrate
//! the CPU's time stamp counter. Every `tagma` command would pay that, even without tracing.

mod instant;

pub use self::instant::{Anchor, Instant};
