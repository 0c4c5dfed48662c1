//! Checkers: pure functions that find violations in a run's history.
//!
//! They know nothing of processes, and share no code with Tagma.

mod answers;
mod counts;
mod once;
mod operations;
mod violation;
mod writers;

pub use answers::{changed, stale};
pub use counts::miscounted;
pub use once::{Found, not_once};
pub use operations::not_linearizable;
pub use violation::Violation;
pub use writers::two_writers;
