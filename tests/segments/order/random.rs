//! The engine's matcher against the oracle where ClickHouse has no opinion: rows of one instant,
//! gaps, exclusions, all modes together, every pattern.

use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_core::segment::SequencePattern;
use tagma_tests::oracle::order::{Event, funnel_level, has_sequence};

use super::{
    draw::{self, CONDITIONS, NAMED, narrowed},
    engine,
};
use crate::seeds::{Named, Run, command};

/// Histories that one question is asked about.
const HISTORIES: u64 = 20;

/// Histories within which a bug must show.
const SOON: u64 = 10_000;

#[test]
fn the_engine_finds_what_trying_everything_finds() {
    let run = Run::new(60_000);
    let test = "the_engine_finds_what_trying_everything_finds";
    let _named = Named::new(command(test, run.seed));
    each_pattern(run, |pattern, rows| {
        let found = engine::has_sequence(pattern, rows);
        let expected = has_sequence(pattern.items(), rows);
        assert_eq!(found, expected, "{pattern} in {rows:?}");
    });
    each_funnel(run);
}

/// The harness can fail: a bug that is put back on purpose is found.
#[test]
fn known_bug_a_time_without_its_end_is_found() {
    let run = Run::new(SOON);
    let test = "known_bug_a_time_without_its_end_is_found";
    let _named = Named::new(command(test, run.seed));
    let mut differences = 0;
    each_pattern(run, |pattern, rows| {
        let text = pattern.to_string().replace("<=", "<");
        let wrong = SequencePattern::parse(&text).expect("a pattern");
        let found = engine::has_sequence(&wrong, rows);
        differences += u64::from(found != has_sequence(pattern.items(), rows));
    });
    assert!(differences > 0, "the bug was not found");
}

fn each_pattern(run: Run, mut compare: impl FnMut(&SequencePattern, &[Event])) {
    let mut rng = StdRng::seed_from_u64(run.seed);
    for _ in 0..run.questions / HISTORIES {
        let pattern = draw::pattern(&mut rng);
        for _ in 0..HISTORIES {
            compare(&pattern, &narrowed(&draw::history(true, &mut rng), NAMED));
        }
    }
}

fn each_funnel(run: Run) {
    let mut rng = StdRng::seed_from_u64(run.seed);
    for _ in 0..run.questions / HISTORIES {
        let modes = draw::modes(&mut rng);
        let has_gap = rng.random_bool(0.4);
        let rule = draw::rule(&modes, has_gap, &mut rng);
        let steps = rng.random_range(1..=CONDITIONS);
        for _ in 0..HISTORIES {
            let rows = narrowed(&draw::history(true, &mut rng), steps);
            let found = engine::funnel_level(&rule, steps, &rows);
            assert_eq!(found, funnel_level(&rule, &rows), "{rule:?} of {rows:?}");
        }
    }
}
