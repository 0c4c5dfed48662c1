//! Qini curves by hand, and experiments whose true effects are known.

use super::{Experiment, Qini, qini::TestPerson, train};
use crate::{
    Error,
    test_data::{Random, assert_near, matrix},
};

/// The third feature raises conversion in both groups, and so must not count as an effect.
fn experiment(seed: u64, sizes: [usize; 2], effect: &dyn Fn(&[f32]) -> f64) -> Experiment {
    let (mut random, base) = (Random::new(seed), |row: &[f32]| {
        0.15 + 0.05 * f64::from(row[2])
    });
    Experiment {
        treated: random.examples(sizes[0], &|row| base(row) + effect(row)),
        control: random.examples(sizes[1], &base),
    }
}

/// The message converts all people of the first half, and no others.
fn halves(scores: [f32; 2]) -> Qini {
    let person = |number: usize| TestPerson {
        score: scores[number / 200],
        is_treated: !number.is_multiple_of(4),
        has_converted: number < 200 && !number.is_multiple_of(4),
    };
    Qini::of(vec![(0..400).map(person).collect()])
}

#[test]
fn the_coefficient_is_the_area_between_the_curve_and_the_diagonal() {
    let perfect = halves([1.0, 0.0]);
    for point in &perfect.curve {
        assert_near(point.gain, point.share.min(0.5), 1e-12);
    }
    assert_near(perfect.coefficient.value, 0.125, 1e-12);
    assert_near(halves([0.0, 1.0]).coefficient.value, -0.125, 1e-12);
    let tied = halves([0.0, 0.0]);
    assert_eq!((tied.coefficient.value, tied.coefficient.low), (0.0, 0.0));
    assert_near(tied.curve[4].gain, 0.125, 1e-12);
}

#[test]
fn the_best_share_ends_where_a_message_stops_paying() {
    let qini = halves([1.0, 0.0]);
    let best = qini.best_share(2.0, 10.0).unwrap();
    assert_eq!(
        (best.share, best.profit, best.profit_of_all),
        (0.5, 4.0, 3.0)
    );
    assert_eq!(qini.best_share(11.0, 10.0).unwrap().share, 0.0);
    for (cost, margin) in [
        (-1.0, 1.0),
        (1.0, 0.0),
        (f64::NAN, 1.0),
        (0.0, f64::INFINITY),
    ] {
        assert_eq!(qini.best_share(cost, margin), Err(Error::CostOrMargin));
    }
}

#[test]
fn a_model_finds_whom_a_message_moves_and_whom_it_deters() {
    let effect = |row: &[f32]| if row[0] < 4.0 { 0.3 } else { -0.1 };
    let trained = train(&experiment(1, [8_000, 2_000], &effect)).unwrap();
    assert_near(trained.average_effect.value, 0.1, 0.03);
    assert_near(trained.qini.coefficient.value, 0.05, 0.015);
    assert_near(trained.qini.best_share(1.0, 10.0).unwrap().share, 0.5, 0.11);
    let people = [
        [1.0, 3.0, 1.0],
        [1.0, 3.0, 6.0],
        [6.0, 3.0, 1.0],
        [6.0, 3.0, 6.0],
    ];
    let found = trained.model.unwrap().effects(&matrix(&people)).unwrap();
    for (found, row) in found.iter().zip(&people) {
        assert_near(*found, effect(row), 0.08);
    }
}

#[test]
fn an_equal_effect_or_a_small_experiment_ranks_nobody() {
    for seed in 2..8 {
        let trained = train(&experiment(seed, [1_000, 500], &|_| 0.2)).unwrap();
        assert!(
            trained.model.is_none() && trained.average_effect.low > 0.0,
            "seed {seed}"
        );
    }
    let weak = |row: &[f32]| if row[0] < 4.0 { 0.03 } else { 0.0 };
    assert_eq!(
        train(&experiment(8, [600, 300], &weak)).unwrap().model,
        None
    );
    let error = train(&experiment(9, [2_000, 80], &weak)).unwrap_err();
    std::assert_matches!(
        error,
        Error::SmallExperiment {
            minimum: 50,
            found: 15..40
        }
    );
}
