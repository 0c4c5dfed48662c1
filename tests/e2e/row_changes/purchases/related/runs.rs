//! The steps of each run, which both forms replay concurrently.

use std::thread;

use anyhow::{Result, ensure};
use rand::RngExt;
use tagma_tests::{
    findings::{Named, command, test_seed},
    harness::Peer,
};

use super::checks::replay;
use super::history::{History, Step};
use super::store::{Form, Setup};
use crate::row_changes::purchases::random::Check;

/// A total that cannot be NULL, and one that can according to its type.
const TOTALS: [&str; 2] = ["coalesce(total, 0)", "total"];

pub(super) const SETUPS: [Setup; 2] = [
    Setup {
        shards: 1,
        total: TOTALS[1],
    },
    Setup {
        shards: 8,
        total: TOTALS[0],
    },
];

/// Only the last step is followed by all queries.
const SHORT_RUN: [Step; 6] = [
    Step::Merge,
    Step::EditOrders,
    Step::DeleteOrders,
    Step::EditItems,
    Step::UndoOrders,
    Step::Unmerge,
];

/// A long run begins with these, and continues with steps drawn from them. Rows are flushed at
/// first, stay in memory after one kill, and are flushed after the next.
const LONG_RUN: [Step; 20] = [
    Step::Merge,
    Step::OrdersThenItems,
    Step::EditOrders,
    Step::Kill,
    Step::EditItems,
    Step::Merge,
    Step::DeleteOrders,
    Step::UndoOrders,
    Step::AddShards,
    Step::ItemsThenOrders,
    Step::Merge,
    Step::EditOrders,
    Step::Unmerge,
    Step::KillDuringUndo,
    Step::Kill,
    Step::DeleteItems,
    Step::UndoItems,
    Step::EditOrders,
    Step::UndoLatest,
    Step::Unmerge,
];

pub(super) const RANDOM_STEP_COUNT: usize = 16;

#[test]
fn flat_and_related_shops_agree() -> Result<()> {
    let setup = Setup {
        shards: 2,
        total: TOTALS[0],
    };
    run("runs::flat_and_related_shops_agree", setup, 0, [None, None])
}

/// Without random steps, it is the short run. `peers` has a DuckDB for each form, or none.
pub(super) fn run(
    test: &str,
    setup: Setup,
    random_steps: usize,
    peers: [Option<Peer>; 2],
) -> Result<()> {
    let seed = test_seed();
    let repeat = command("e2e", test, seed);
    let _named = Named::new(repeat.clone());
    let entries = &generate(seed, random_steps).entries;
    let [flat_peer, related_peer] = peers;
    let reports = thread::scope(|scope| {
        let flat = scope.spawn(move || replay(Form::Flat, setup, entries, flat_peer));
        let mut reports = replay(Form::Related, setup, entries, related_peer);
        let panicked = |_| vec!["the replay of the flat form panicked".to_owned()];
        reports.extend(flat.join().unwrap_or_else(panicked));
        reports
    });
    let steps = Vec::from_iter(entries.iter().map(|entry| entry.step).enumerate());
    ensure!(
        reports.is_empty(),
        "seed {seed}, {setup:?}; repeat with {repeat}\nchanges: {steps:?}\n\n{}",
        reports.join("\n\n")
    );
    Ok(())
}

fn generate(seed: u64, random_steps: usize) -> History {
    let mut history = History::new(seed);
    if random_steps == 0 {
        let [earlier @ .., last] = SHORT_RUN;
        for step in earlier {
            history.add(step, Check::Lines);
        }
        history.add(last, Check::Everything);
        return history;
    }
    for step in LONG_RUN {
        history.add(step, Check::Everything);
    }
    for _ in 0..random_steps {
        let step = LONG_RUN[history.random.random_range(0..LONG_RUN.len())];
        history.add(step, Check::Everything);
    }
    history
}
