//! Training on populations whose true probabilities are known.

use super::{TrainingData, train};
use crate::{
    Error,
    features::Sampling,
    model::Examples,
    test_data::{Random, assert_near, matrix},
};

fn data(seed: u64, people: usize, rate: &dyn Fn(&[f32]) -> f64) -> TrainingData {
    let mut random = Random::new(seed);
    TrainingData {
        training: vec![random.examples(people, rate), random.examples(people, rate)],
        validation: random.examples(people, rate),
        sampling: Sampling::ALL,
        is_negated: false,
    }
}

/// An interaction, which no additive model can fit, and a missing value that matters.
fn rate(row: &[f32]) -> f64 {
    match (row[0] < 3.0, row[1] < 3.0) {
        _ if row[1].is_nan() => 0.9,
        (true, true) | (false, false) => 0.1,
        _ => 0.6,
    }
}

const PEOPLE: [[f32; 3]; 4] = [
    [1.0, 1.0, 3.0],
    [5.0, 1.0, 3.0],
    [5.0, 5.0, 3.0],
    [5.0, f32::NAN, 3.0],
];

#[test]
fn probabilities_approach_the_true_ones_and_beat_the_baseline() {
    let trained = train(&data(5, 3_000, &rate)).unwrap();
    let (model, report) = (trained.model.unwrap(), trained.report);
    let found = model.probabilities(&matrix(&PEOPLE)).unwrap();
    for (found, row) in found.iter().zip(&PEOPLE) {
        assert_near(*found, rate(row), 0.07);
    }
    // The true probabilities have this AUC.
    assert_near(report.model.auc.value, 0.824, 0.02);
    assert!(report.baseline.auc.value < 0.6 && report.model.calibration_error() < 0.04);
    let terms = model.contributions(&PEOPLE[3]).unwrap();
    assert!(
        terms[1] > 2.0 && terms[2].abs() < terms[1] / 5.0,
        "{terms:?}"
    );
}

#[test]
fn the_report_shows_a_change_of_the_rate_and_the_model_follows_it() {
    let by_recency = |row: &[f32]| if row[0] < 4.0 { 0.2 } else { 0.8 };
    let mut data = data(6, 1_000, &by_recency);
    data.validation = Random::new(7).examples(2_000, &|row| by_recency(row) / 2.0);
    data.is_negated = true;
    let trained = train(&data).unwrap();
    assert_near(trained.report.model.calibration_error(), 0.25, 0.04);
    assert_near(trained.report.baseline.auc.value, 0.7, 0.04);
    let found = trained
        .model
        .unwrap()
        .probabilities(&matrix(&PEOPLE))
        .unwrap();
    assert_near(found[0], 0.1, 0.04);
    assert_near(found[1], 0.4, 0.06);
}

#[test]
fn sampling_does_not_bias_the_probability_of_a_rare_outcome() {
    let rare = |row: &[f32]| if row[0] < 2.0 { 0.05 } else { 0.005 };
    // The rates in a sample that has one negative example in 50.
    let mut data = data(8, 2_000, &|row| {
        rare(row) / (rare(row) + (1.0 - rare(row)) / 50.0)
    });
    data.sampling = Sampling::for_counts(1_000, 1_000_000);
    let trained = train(&data).unwrap();
    assert!(trained.report.model.calibration_error() < 0.003);
    let found = trained
        .model
        .unwrap()
        .probabilities(&matrix(&PEOPLE))
        .unwrap();
    assert_near(found[0], 0.05, 0.015);
    assert_near(found[1], 0.005, 0.0015);
}

#[test]
fn nothing_is_published_for_random_labels_or_a_pattern_that_has_ended() {
    for seed in 10..20 {
        assert_eq!(
            train(&data(seed, 400, &|_| 0.3)).unwrap().model,
            None,
            "seed {seed}"
        );
    }
    let mut ended = data(20, 600, &rate);
    ended.validation = Random::new(21).examples(600, &|_| 0.4);
    assert_eq!(train(&ended).unwrap().model, None);
}

#[test]
fn too_few_examples_are_an_error_with_their_numbers() {
    let labelled = |positive: usize| {
        let labels = (0..300).map(|person| person < positive).collect();
        Examples::new((0..300).collect(), matrix(&[[0.0; 3]; 300]), labels).unwrap()
    };
    let mut data = data(9, 0, &rate);
    (data.training, data.validation) = (vec![labelled(0), labelled(99)], labelled(251));
    assert_eq!(
        train(&data).unwrap_err().to_string(),
        "training needs at least 100 examples with the outcome and as many without it, but has 99 \
         and 501: change the horizon, or make more people eligible"
    );
    data.training[0] = labelled(1);
    let error = train(&data).unwrap_err();
    std::assert_matches!(error, Error::FewValidationExamples { negative: 49, .. });
    data.validation = labelled(250);
    assert_eq!(train(&data).unwrap().model, None);
}
