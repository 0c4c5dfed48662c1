//! Hundreds of clusters, each from a seed of its own; `cargo xtask simulate` runs thousands.

use std::{
    any::Any,
    fs,
    num::NonZero,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread,
};

use super::{
    figures::Figures,
    furniture::Furniture,
    violation::{Bug, Violation},
    world::run,
};

/// The default number of runs; `TAGMA_SEEDS` overrides it.
const SEEDS: u64 = 200;

/// The environment variable with the path to which the statistics are written.
const FIGURES: &str = "TAGMA_SIMULATION_FIGURES";

/// The number of runs within which an injected bug must be found.
const SEEDS_FOR_A_BUG: u64 = 100;

#[test]
fn no_seed_breaks_a_promise() {
    let given = variable("TAGMA_SEED");
    let first = given.or(variable("TAGMA_RUN_SEED")).unwrap_or(1);
    let count = variable("TAGMA_SEEDS").unwrap_or(if given.is_some() { 1 } else { SEEDS });
    let next = AtomicU64::new(first);
    let threads = thread::available_parallelism().map_or(1, NonZero::get);
    let figures = thread::scope(|scope| {
        let work = || run_all(&next, first + count);
        let threads: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        let mut figures = Figures::default();
        for thread in threads {
            match thread.join().expect("panics are caught") {
                Ok(part) => figures.add(&part),
                Err(found) => panic!("{found}"),
            }
        }
        figures
    });
    let figures = serde_json::to_string_pretty(&figures).expect("figures are JSON");
    println!("{figures}");
    if let Some(file) = std::env::var_os(FIGURES) {
        fs::write(file, figures).expect("the figures are written");
    }
}

#[test]
fn a_seed_gives_the_same_run_again() {
    let furniture = Arc::new(Furniture::new());
    let traces = [1, 2, 3].map(|seed| {
        let [first, second] = [(); 2].map(|()| run(seed, None, &furniture));
        assert_eq!(first, second, "seed {seed}");
        first.trace
    });
    assert!(traces[0] != traces[1] && traces[1] != traces[2]);
}

#[test]
fn known_bugs_are_found() {
    let furniture = Arc::new(Furniture::new());
    let finds = |bug: Bug, breaks: fn(&Violation) -> bool| {
        let mut seeds = 1..=SEEDS_FOR_A_BUG;
        let found = seeds.find_map(|seed| run(seed, Some(bug), &furniture).violation);
        let found = found.unwrap_or_else(|| panic!("{bug:?} is not found"));
        assert!(breaks(&found), "{bug:?}: {found}");
    };
    finds(Bug::IgnoresEpochs, |found| {
        matches!(found, Violation::NotTheOwner { .. })
    });
    finds(Bug::ReadsWithoutQuorum, |found| {
        matches!(found, Violation::Stale { .. })
    });
    // Any violation counts: diverging entries, two leaders, or a stopped Raft node.
    finds(Bug::SkipsFsync, |_| true);
}

/// Runs the seeds that it takes from `next`, up to `end`.
///
/// # Errors
/// The violation, and the command that reproduces it.
fn run_all(next: &AtomicU64, end: u64) -> Result<Figures, String> {
    let furniture = Arc::new(Furniture::new());
    let mut figures = Figures::default();
    loop {
        let seed = next.fetch_add(1, Ordering::Relaxed);
        if seed >= end {
            return Ok(figures);
        }
        let report = catch_unwind(AssertUnwindSafe(|| run(seed, None, &furniture)));
        let found = match report {
            Ok(report) => {
                figures.add(&report.figures);
                report.violation.map(|violation| violation.to_string())
            }
            Err(panic) => Some(told(panic.as_ref())),
        };
        if let Some(found) = found {
            // Stop the other threads.
            next.store(end, Ordering::Relaxed);
            return Err(format!("{found}\nrepeat with: {}", command(seed)));
        }
    }
}

fn command(seed: u64) -> String {
    let test = "simulation::tests::no_seed_breaks_a_promise";
    format!("TAGMA_SEED={seed} cargo xtask test unit long-unit -- {test}")
}

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

/// The message of a panic.
fn told(panic: &(dyn Any + Send)) -> String {
    let words = panic.downcast_ref::<String>().cloned();
    let word = || panic.downcast_ref::<&str>().map(ToString::to_string);
    words
        .or_else(word)
        .unwrap_or_else(|| "it panicked".to_owned())
}
