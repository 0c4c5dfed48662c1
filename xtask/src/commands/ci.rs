//! `cargo xtask ci`: what continuous integration runs, in the order of what fails fastest.
//! Stops at the first stage that fails.

use std::time::Instant;

use anyhow::Result;

use crate::cargo::Workspace;
use crate::commands::{check, test, tidy};
use crate::stage::{Stage, timed};
use crate::testing::{self, Mode, Selection, Suite};

/// Runs every stage; the last line that it prints is `N passed, 0 failed`.
pub(crate) fn run() -> Result<()> {
    let started = Instant::now();
    let workspace = Workspace::locate()?;
    timed("tidy", "cargo xtask tidy", tidy::run)?;
    Stage::cargo(&workspace, "format", &["fmt", "--all", "--check"]).run()?;
    check::lint(&workspace, None)?;
    let default_tier = Selection {
        suites: Suite::DEFAULT,
        package: None,
        filters: &[],
    };
    let totals = testing::run(&workspace, &default_tier, Mode::Plain)?;
    test::refuse_gaps(&totals, true)?;
    println!(
        "ci: every stage passed in {:.0} s",
        started.elapsed().as_secs_f64()
    );
    println!("{totals}");
    Ok(())
}
