//! Trees on examples that can be checked by hand.

use super::{BinOrder, BinnedExamples, Objective, Settings, boost};
use crate::test_data::assert_near;

const ONE_TREE: Settings = Settings {
    depth: 1,
    learning_rate: 1.0,
    penalty: 1.0,
    rounds_max: 1,
};

/// One feature with four bins. The bin 4 means a missing value.
fn best_split(order: BinOrder, positive_bins: &[usize]) -> (usize, usize) {
    let mut examples = BinnedExamples::new([(4, order)]);
    let bins = Vec::from_iter((0..100).map(|example| example % 5));
    for bin in &bins {
        examples.push((*bin < 4).then_some((0, *bin)));
    }
    let labels = Vec::from_iter(bins.iter().map(|bin| positive_bins.contains(bin)));
    let model = boost(
        &examples,
        Objective::Logistic(&labels),
        &|_| false,
        &ONE_TREE,
    );
    let split = &model.trees[0].splits[0];
    (split.start, split.end)
}

#[test]
fn missing_values_join_the_side_that_they_resemble() {
    assert_eq!(best_split(BinOrder::Ordered, &[2, 3]), (2, 4));
    assert_eq!(best_split(BinOrder::Ordered, &[2, 3, 4]), (0, 2));
    assert_eq!(best_split(BinOrder::Ordered, &[4]), (0, 4));
    assert_eq!(best_split(BinOrder::Unordered, &[1]), (1, 2));
}

#[test]
fn omitting_frequent_bins_changes_no_tree() {
    // A bin of 4 or more is a missing value. The frequent one is the first, an inner one, or none.
    let row = |one: usize| {
        let frequent = |bin: usize, other: usize| if one % 7 < 4 { bin } else { other };
        [frequent(0, one % 5), frequent(2, one / 5 % 5), one / 3 % 9]
    };
    let is_positive = |[a, b, c]: [usize; 3]| (a == 0 && b != 3 && b != 4) || c == 3;
    let labels = Vec::from_iter((0..1_000).map(row).map(is_positive));
    let [plain, omitted] = [false, true].map(|omits| {
        let mut examples = BinnedExamples::new([(4, BinOrder::Ordered); 3]);
        for bins in (0..labels.len()).map(row) {
            examples.push(bins.into_iter().enumerate().filter(|(_, bin)| *bin < 4));
        }
        if omits {
            examples.omit_frequent_bins();
            assert!(examples.omitted_bins().map(|(bin, _)| bin).eq([0, 6]));
        }
        let settings = Settings {
            depth: 3,
            ..ONE_TREE
        };
        let objective = Objective::Logistic(&labels);
        boost(&examples, objective, &|_| false, &settings)
            .trees
            .remove(0)
    });
    assert_eq!(plain.splits.len(), 3);
    assert_eq!(plain.splits, omitted.splits);
    for (plain, omitted) in plain.values.iter().zip(omitted.values) {
        assert_near(*plain, omitted, 1e-9);
    }
}

#[test]
fn every_leaf_takes_the_newton_step_of_its_own_examples() {
    let mut examples = BinnedExamples::new([(3, BinOrder::Ordered); 3]);
    let rows = Vec::from_iter((0..270).map(|one| [one % 3, one / 3 % 3, one / 9 % 3]));
    for row in &rows {
        examples.push(row.iter().copied().enumerate());
    }
    let labels = Vec::from_iter(rows.iter().map(|[a, b, c]| *a > 0 && *b == 0 && *c < 2));
    let settings = Settings {
        depth: 3,
        ..ONE_TREE
    };
    let model = boost(
        &examples,
        Objective::Logistic(&labels),
        &|_| false,
        &settings,
    );
    let (tree, rate) = (&model.trees[0], 41.0 / 272.0);
    assert_near(model.base, libm::log(41.0 / 231.0), 1e-12);
    assert_eq!(
        (tree.splits.len(), tree.sizes.iter().sum::<u32>()),
        (3, 270)
    );
    let positive = tree.values.iter().filter(|value| **value > 0.0).count();
    assert_eq!(positive, 1);
    for (value, size) in tree.values.iter().zip(&tree.sizes) {
        let (size, label) = (f64::from(*size), f64::from(*value > 0.0));
        let step = size * (label - rate) / (size * rate * (1.0 - rate) + 1.0);
        assert_near(*value, step, 1e-9);
    }
}

#[test]
fn a_tree_ends_when_no_split_separates_its_examples() {
    let mut examples = BinnedExamples::new([(1, BinOrder::Ordered), (2, BinOrder::Ordered)]);
    (0..100).for_each(|example| examples.push([(1, example % 2)]));
    let labels = Vec::from_iter((0..100).map(|example| example % 2 == 0));
    let settings = Settings {
        depth: 3,
        ..ONE_TREE
    };
    let objective = Objective::Logistic(&labels);
    let model = boost(&examples, objective, &|_| false, &settings);
    assert_eq!(model.trees[0].sizes, [50, 50]);
}

#[test]
fn boosting_stops_when_the_held_out_examples_disagree() {
    let mut examples = BinnedExamples::new([(2, BinOrder::Unordered)]);
    (0..300).for_each(|example| examples.push([(0, example % 2)]));
    let settings = Settings {
        learning_rate: 0.1,
        rounds_max: 50,
        ..ONE_TREE
    };
    let is_validation = |example: usize| example >= 200;
    let trees = |labels: Vec<bool>| {
        let model = boost(
            &examples,
            Objective::Logistic(&labels),
            &is_validation,
            &settings,
        );
        model.trees.len()
    };
    assert_eq!(trees((0..300).map(|one| one % 2 == 0).collect()), 49);
    assert_eq!(
        trees(
            (0..300)
                .map(|one| (one % 2 == 0) != is_validation(one))
                .collect()
        ),
        1
    );
}
