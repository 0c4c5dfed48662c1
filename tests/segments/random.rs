//! Thousands of random expressions: no difference, everything exercised.

use tagma_tests::generate::WorldShape;

use crate::{
    check::Survey,
    seeds::{Run, command},
};

const QUESTIONS: u64 = 1_020;

/// Each `part` asks about other worlds, also with the same seed.
fn survey(test: &str, part: u64) {
    let mut run = Run::new(QUESTIONS);
    let command = command(test, run.seed);
    run.seed = run.seed.wrapping_add(part << 32);
    // 100 of 3,000.
    let each = QUESTIONS / 30;
    let survey = Survey {
        each,
        ..Survey::SMALL
    };
    let asked = survey.ask(run);
    let coverage = asked.unwrap_or_else(|difference| panic!("{difference}\n  {command}"));
    assert!(coverage.asked >= run.questions, "{command}");
    let most = coverage.asked / 10;
    assert!(
        coverage.degenerate <= most,
        "{} degenerate\n  {command}",
        coverage.degenerate
    );
    assert_eq!(coverage.below(each), [], "{command}");
}

#[test]
fn random_expressions_first_thousand() {
    survey("random_expressions_first_thousand", 0);
}

#[test]
fn random_expressions_second_thousand() {
    survey("random_expressions_second_thousand", 1);
}

#[test]
fn random_expressions_third_thousand() {
    survey("random_expressions_third_thousand", 2);
}

#[test]
fn random_expressions_over_two_chunks() {
    let survey = Survey {
        shape: WorldShape::TWO_CHUNKS,
        shards: &[1, 3],
        ..Survey::SMALL
    };
    let run = Run::new(40);
    let command = command("random_expressions_over_two_chunks", run.seed);
    if let Err(difference) = survey.ask(run) {
        panic!("{difference}\n  {command}");
    }
}
