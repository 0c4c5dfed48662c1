//! Bins, scores, explanations and the stored form of an ensemble.

use tagma_core::catalog::codec;

use super::{
    Ensemble, Examples, FeatureMatrix,
    binning::boundaries,
    ensemble::{Split, Tree},
};
use crate::{
    Error,
    boosting::{Objective, Settings},
    test_data::{Random, assert_near, matrix},
};

fn fit(examples: &Examples) -> Ensemble {
    let settings = Settings {
        depth: 3,
        learning_rate: 0.3,
        penalty: 5.0,
        rounds_max: 20,
    };
    Ensemble::fit(examples, Objective::Logistic(examples.labels()), &settings)
}

fn examples() -> Examples {
    Random::new(1).examples(1_500, &|row| if row[0] > row[1] { 0.8 } else { 0.2 })
}

/// 4 if the first feature is above 0 and the second one at most 0, and otherwise 0.
fn conjunction() -> Ensemble {
    let tree = Tree {
        splits: vec![Split::Above(0, 0.0), Split::AtMost(1, 0.0)],
        values: vec![0.0, 0.0, 0.0, 4.0],
        sizes: vec![10; 4],
    };
    Ensemble {
        feature_count: 3,
        base: 0.5,
        trees: vec![tree],
    }
}

#[test]
fn rare_values_keep_their_bins_beside_a_frequent_one() {
    assert_eq!(boundaries(&[f32::NAN]), [f32::MAX]);
    assert_eq!(
        boundaries(&[3.0, 1.0, f32::NAN, 1.0, 2.0]),
        [1.0, 2.0, f32::MAX]
    );
    let mut column = vec![0.0; 100_000];
    column.extend((1..=310).map(|value| value as f32));
    let mut expected = Vec::from_iter((0..31).map(|bin| 10.0 * bin as f32));
    expected.push(f32::MAX);
    assert_eq!(boundaries(&column), expected);
}

#[test]
fn no_split_holds_for_a_missing_value() {
    let rows = [
        [1.0, 0.0, 0.0],
        [0.0, 0.0, 0.0],
        [f32::NAN, 0.0, 0.0],
        [1.0, f32::NAN, 0.0],
    ];
    assert_eq!(
        conjunction().scores(&matrix(&rows)).unwrap(),
        [4.5, 0.5, 0.5, 0.5]
    );
}

#[test]
fn scores_have_the_same_bits_in_any_batches_and_after_storage() {
    let (examples, people) = (examples(), Vec::from_iter(0..1_500));
    let model = fit(&examples);
    let stored: Ensemble = codec::decode(&codec::encode(&model), "model").unwrap();
    let all = model.scores(examples.features()).unwrap();
    for shards in [1, 3, 8, 1_500] {
        for shard in 0..shards {
            let own = Vec::from_iter(people[shard..].iter().copied().step_by(shards));
            let scores = stored.scores(&examples.features().select(&own)).unwrap();
            let expected = own.iter().map(|person| all[*person].to_bits());
            assert!(scores.iter().map(|score| score.to_bits()).eq(expected));
        }
    }
}

#[test]
fn the_order_of_examples_does_not_change_a_model() {
    let examples = examples();
    let model = |order: Vec<usize>| {
        // Some people share a key.
        let keys = order
            .iter()
            .map(|one| examples.keys()[*one] % 500)
            .collect();
        let labels = order.iter().map(|one| examples.labels()[*one]).collect();
        fit(&Examples::new(keys, examples.features().select(&order), labels).unwrap())
    };
    assert_eq!(
        model((0..1_500).collect()),
        model((0..1_500).rev().collect())
    );
}

#[test]
fn contributions_are_shapley_values_and_sum_to_the_score() {
    let both = conjunction().contributions(&[1.0, 0.0, 9.0]).unwrap();
    let first = conjunction().contributions(&[1.0, 1.0, 9.0]).unwrap();
    for (found, expected) in both
        .iter()
        .chain(&first)
        .zip([1.5, 1.5, 0.0, 0.5, -1.5, 0.0])
    {
        assert_near(*found, expected, 1e-9);
    }
    let examples = examples();
    let model = fit(&examples);
    let scores = model.scores(examples.features()).unwrap();
    let mean = scores.iter().map(|score| f64::from(*score)).sum::<f64>() / 1_500.0;
    assert_near(model.mean_score().unwrap(), mean, 1e-5);
    for (person, score) in scores.iter().enumerate().take(50) {
        let terms = model
            .contributions(&examples.features().row(person))
            .unwrap();
        assert_near(mean + terms.iter().sum::<f64>(), f64::from(*score), 1e-5);
    }
}

#[test]
fn inconsistent_input_and_models_are_rejected() {
    assert!(FeatureMatrix::new(vec![vec![1.0], vec![]]).is_err());
    let narrow = FeatureMatrix::new(vec![vec![f32::INFINITY]]).unwrap();
    assert_eq!(narrow.row(0), [f32::MAX]);
    std::assert_matches!(conjunction().scores(&narrow), Err(Error::Input(_)));
    assert!(Examples::new(vec![1, 2], narrow, vec![true]).is_err());
    let mut corrupt = conjunction();
    corrupt.trees[0].splits[1] = Split::Above(3, 0.0);
    assert_eq!(corrupt.scores(&matrix(&[])), Err(Error::CorruptModel));
    assert_eq!(corrupt.contributions(&[0.0; 3]), Err(Error::CorruptModel));
}
