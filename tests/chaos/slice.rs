//! The promises under every fault: acknowledged rows are there once, answers never change, counts
//! are exact, definitions are linearizable, and the cluster always comes back.
//!
//! `cargo xtask chaos` runs this test by the plan of the long run, each time from another seed.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tagma_tests::chaos::{Fault, Figures, Goals, LONG, Plan, SHORT, Settings, run};
use tagma_tests::findings::{command, test_seed};
use tagma_tests::harness::{Network, Volume, has_crash_points};

use crate::alone::alone;
use crate::bugs::lost_without_fsync;

/// Processes that are killed at least, and power cuts.
const KILLS: u64 = 60;
const POWER_CUTS: u64 = 20;

/// The cluster must come back within this time. This test has the machine to itself.
const HEALING_TIMEOUT: Duration = Duration::from_secs(90);

/// Names the file that the figures are written to.
const FIGURES: &str = "TAGMA_CHAOS_FIGURES";

/// Set for a slice of the long run.
const IS_LONG: &str = "TAGMA_CHAOS_LONG";

/// What a machine can do to a cluster.
#[derive(Clone, Copy)]
struct Means {
    cuts_power: bool,
    has_crash_points: bool,
}

#[test]
fn a_cluster_loses_nothing_whatever_dies() -> Result<()> {
    let _machine = alone();
    if !Network::is_possible() {
        println!("skipped: needs {}", Network::NEEDS);
        return Ok(());
    }
    let means = Means {
        cuts_power: Volume::new()?.is_some(),
        has_crash_points: has_crash_points()?,
    };
    if !means.cuts_power {
        println!("skipped: power cuts need {}", Volume::NEEDS);
    }
    if !means.has_crash_points {
        println!("skipped: code points need the binary with feature failpoints");
    }
    let (plan, variable) = match std::env::var_os(IS_LONG) {
        Some(_) => (LONG, format!("{IS_LONG}=1 ")),
        None => (SHORT, String::new()),
    };
    let faults = plan.mix.iter().copied();
    let faults = faults.filter(|(fault, _)| means.cuts_power || !fault.needs_volume());
    let mix: Vec<(Fault, usize)> = faults.collect();
    let seed = test_seed();
    let test = "a_cluster_loses_nothing_whatever_dies";
    let command = variable + &command("chaos", test, seed);
    println!("repeat with: {command}");
    let settings = Settings {
        seed,
        plan: Plan { mix: &mix, ..plan },
        patience: HEALING_TIMEOUT,
        bug: None,
    };
    let repeat = || format!("repeat with: {command}");
    let mut report = run(&settings).with_context(repeat)?;
    println!("{}", report.figures);
    report.judge().with_context(repeat)?;
    if means.cuts_power && means.has_crash_points {
        let lost = lost_without_fsync(seed).with_context(repeat)?;
        report.figures.without_fsync = Some(lost);
    }
    let figures = serde_json::to_string_pretty(&report.figures)?;
    println!("{figures}\n\n{}", report.figures);
    took_effect(&report.figures, &plan.goals, means).with_context(repeat)?;
    if let Some(file) = std::env::var_os(FIGURES) {
        fs::write(&file, figures).context("cannot write the figures")?;
    }
    Ok(())
}

/// A run in which a kind of fault did nothing has shown nothing.
fn took_effect(figures: &Figures, goals: &Goals, means: Means) -> Result<()> {
    let faults = &figures.faults;
    let power_cuts = if means.cuts_power { POWER_CUTS } else { 0 };
    let wake_ups = match means.has_crash_points {
        true => goals.wake_ups,
        false => 0,
    };
    for (times, least, what) in [
        (figures.rows, goals.rows, "acknowledged rows"),
        (faults.kills, KILLS, "kills"),
        (faults.power_cuts, power_cuts, "power cuts"),
        (faults.wake_ups, wake_ups, "wake-ups of old owners"),
        (figures.operations, goals.operations, "operations"),
        (figures.expressions, goals.expressions, "random expressions"),
        (faults.deposed_leaders, 1, "leaders that came back deposed"),
        (faults.deposed_owners, 1, "workers that came back deposed"),
        (faults.cuts, 1, "cuts of lines"),
        (figures.epochs, faults.wake_ups, "epochs with a writer"),
        (figures.versions, 1, "versions of tags"),
    ] {
        ensure!(times >= least, "only {times} {what}, not {least}");
    }
    let failed = figures.failover.failed_reads_held_twice;
    ensure!(
        failed == 0,
        "{failed} reads failed although a second worker held every shard"
    );
    Ok(())
}
