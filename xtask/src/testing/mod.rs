//! The test runner behind `cargo xtask test`: suites, test programs, and their output.

mod output;
mod programs;
mod runner;
mod suites;

pub(crate) use self::output::Totals;
pub(crate) use self::runner::{run, run_package};
pub(crate) use self::suites::Suite;
