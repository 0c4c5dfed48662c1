//! The harness can fail: known bugs that are put back one at a time are found, each by what it
//! breaks. `tagma_core::known_bug::CLUSTER_BUGS` says what they are.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use tagma_core::known_bug::CLUSTER_BUGS;
use tagma_tests::chaos::check::Violation;
use tagma_tests::chaos::{Fault, Goals, Mix, Plan, SHORT, Settings, run};
use tagma_tests::findings::{command, test_seed};
use tagma_tests::harness::{Network, Volume, has_crash_points};

use crate::alone::alone;

/// How long a cluster is waited for that a bug keeps from coming back.
const PATIENCE: Duration = Duration::from_secs(30);

/// A bug, what makes it bite, and what it breaks.
struct Known {
    bug: &'static str,
    mix: &'static Mix,
    /// Rows that are written at least.
    rows: u64,
    breaks: fn(&Violation) -> bool,
}

const KNOWN: [Known; 7] = [
    Known {
        bug: "bug.skips_fsync",
        mix: &[(Fault::PowerCut, 2)],
        rows: 20_000,
        // Where a half object is noticed, nothing is answered any more.
        breaks: |found| {
            let is_lost = matches!(found, Violation::Lost(..));
            is_lost || matches!(found, Violation::NotHealed(_) | Violation::Refused(_))
        },
    },
    Known {
        bug: "bug.acknowledges_before_commit",
        mix: &[(Fault::KillLeader, 4)],
        rows: 40_000,
        breaks: |found| {
            let is_lost = matches!(found, Violation::Lost(..));
            is_lost
                || matches!(
                    found,
                    Violation::Miscounted(..) | Violation::Contradicted(..)
                )
        },
    },
    Known {
        bug: "bug.claims_unflushed_rows",
        mix: &[(Fault::KillAll, 8)],
        rows: 40_000,
        breaks: |found| matches!(found, Violation::Lost(..) | Violation::NotHealed(_)),
    },
    Known {
        bug: "bug.keeps_flushed_rows",
        mix: &[],
        rows: 10_000,
        breaks: |found| matches!(found, Violation::Doubled(..)),
    },
    Known {
        bug: "bug.reads_without_quorum",
        // Without a fault it takes luck to meet a follower that lags behind an acknowledgement.
        mix: &[(Fault::CutOffLeader, 3), (Fault::CutOff, 3)],
        rows: 20_000,
        breaks: |found| matches!(found, Violation::Stale(_)),
    },
    Known {
        bug: "bug.reads_newest_versions",
        mix: &[],
        rows: 80_000,
        breaks: |found| matches!(found, Violation::Changed(..) | Violation::Miscounted(..)),
    },
    Known {
        bug: "bug.overwrites_lists",
        mix: &[],
        rows: 80_000,
        breaks: |found| matches!(found, Violation::NotLinearizable(..)),
    },
];

#[test]
fn every_known_bug_is_found() -> Result<()> {
    let _machine = alone();
    let covered = KNOWN.each_ref().map(|known| known.bug);
    assert_eq!(covered.as_slice(), CLUSTER_BUGS);
    for (has, needs) in [
        (has_crash_points()?, "the binary with feature failpoints"),
        (Network::is_possible(), Network::NEEDS),
        (Volume::new()?.is_some(), Volume::NEEDS),
    ] {
        if !has {
            println!("skipped: needs {needs}");
            return Ok(());
        }
    }
    let seed = test_seed();
    let command = command("chaos", "every_known_bug_is_found", seed);
    println!("repeat with: {command}");
    for known in &KNOWN {
        is_found(known, seed).with_context(|| format!("{}: {command}", known.bug))?;
    }
    Ok(())
}

/// What is found after power cuts of a cluster that skips every fsync.
pub(crate) fn lost_without_fsync(seed: u64) -> Result<String> {
    let [skips_fsync, ..] = &KNOWN;
    is_found(skips_fsync, seed)
}

#[allow(clippy::print_stdout, reason = "shown where the test fails")]
fn is_found(known: &Known, seed: u64) -> Result<String> {
    let settings = Settings {
        seed,
        plan: Plan {
            mix: known.mix,
            goals: Goals {
                rows: known.rows,
                ..Goals::default()
            },
            ..SHORT
        },
        patience: PATIENCE,
        bug: Some(known.bug),
    };
    let report = run(&settings)?;
    let found = report.violations.iter().find(|found| (known.breaks)(found));
    let seconds = report.figures.seconds;
    let Some(found) = found else {
        bail!("not found: {:?}", report.violations.first());
    };
    let found = found.to_string();
    println!("{}: found within {seconds} s: {found}", known.bug);
    Ok(found.lines().next().unwrap_or_default().to_owned())
}
