//! Scheduled tag runs: which instants are due, and in which order their runs start.
//!
//! A due run is a log entry keyed by tag and instant, so it starts only once. This module must not
//! read a clock: the leader supplies the time, and `apply` only compares.

mod agenda;
mod cron;
mod order;

pub use self::agenda::{DueRun, agenda, awaited, next_due};
pub use self::cron::Schedule;
pub use self::order::first_free;

#[cfg(test)]
mod tests;
