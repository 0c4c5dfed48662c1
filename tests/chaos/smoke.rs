//! About a minute of faults, for the default test tier: the checkers of the full run, and one of
//! each of the faults that lose data most easily.

use anyhow::{Context, Result, ensure};
use tagma_tests::chaos::{Fault, Goals, Mix, Plan, SHORT, Settings, run};
use tagma_tests::findings::{command, test_seed};
use tagma_tests::harness::{Network, PATIENCE, Volume};

use crate::alone::alone;

const MIX: &Mix = &[
    (Fault::Kill, 2),
    (Fault::KillLeader, 2),
    (Fault::KillHolder, 1),
    (Fault::KillAll, 1),
    (Fault::CutOffLeader, 1),
    (Fault::PowerCut, 2),
];

/// Rows that are acknowledged at least.
const ROWS: u64 = 20_000;

#[test]
fn a_cluster_loses_nothing_in_a_minute_of_faults() -> Result<()> {
    let _machine = alone();
    for (has, needs) in [
        (Network::is_possible(), Network::NEEDS),
        (Volume::new()?.is_some(), Volume::NEEDS),
    ] {
        if !has {
            println!("skipped: needs {needs}");
            return Ok(());
        }
    }
    let seed = test_seed();
    let repeat = || {
        format!(
            "repeat with: {}",
            command("chaos", "in_a_minute_of_faults", seed)
        )
    };
    let settings = Settings {
        seed,
        plan: Plan {
            mix: MIX,
            goals: Goals {
                rows: ROWS,
                ..Goals::default()
            },
            ..SHORT
        },
        patience: PATIENCE,
        bug: None,
    };
    let report = run(&settings).with_context(repeat)?;
    let figures = &report.figures;
    println!("{figures}");
    report.judge().with_context(repeat)?;
    let faults = &figures.faults;
    ensure!(
        figures.rows >= ROWS && faults.kills >= 6 && faults.power_cuts >= 2 && faults.cuts >= 1,
        "some faults had no effect; {}",
        repeat()
    );
    Ok(())
}
