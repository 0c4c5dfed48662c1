//! The test runner behind `cargo xtask test`.
//!
//! `runner` turns the chosen `suites` into tasks: each Rust test of the `programs`, and the
//! `scripts` of the other suites. The `queue` runs each `task` in a process of its own, longest
//! first by the recorded `times`, and fewer at a time under the `load` of other programs. For
//! `--all`, `passes` remembers what need not run again.

mod load;
mod output;
mod passes;
mod programs;
mod queue;
mod runner;
mod scripts;
mod suites;
mod task;
mod times;

pub(crate) use self::output::Totals;
pub(crate) use self::runner::{Mode, Selection, run};
pub(crate) use self::suites::Suite;
