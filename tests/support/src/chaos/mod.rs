//! Chaos tests: clients use a cluster while faults are injected, and their responses are checked.
//!
//! `clients` and `nemesis` (the fault injector) produce a `history`, and `check` verifies it with
//! pure functions. `verdict` repeats queries and runs the checks, and `run` ties it all together.
//! `docs/internals/reliability.md` describes what this proves.

mod cast;
pub mod check;
mod clients;
mod figures;
pub mod history;
mod nemesis;
mod plan;
mod run;
mod verdict;
mod visits;

pub use figures::{Broken, Failover, Faults, Figures, Outages};
pub use plan::{Fault, Goals, LONG, Mix, Plan, SHORT, Work};
pub use run::{Report, Settings, run};
