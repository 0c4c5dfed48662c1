//! Weights, AUC and boosting on examples that can be checked by hand.

use super::{FeatureCounts, FeatureGroups, Histogram, Model, Sample};
use crate::{
    insight::{GroupTally, Grouping, TagTally},
    value::Value,
};

fn counts(slot: usize) -> FeatureCounts {
    FeatureCounts {
        slot,
        groups: FeatureGroups::Ranges(vec![0]),
        people: vec![(1, 7), (7, 1)],
        present: (8, 8),
    }
}

#[test]
fn a_weight_is_the_scaled_logarithm_of_the_smoothed_ratio() {
    // 2^16 ln(0.8 / 0.2), and 2^16 ln(0.8 / (1 / 9)).
    assert_eq!(counts(0).naive_bayes().weights, [-90_852, 90_852]);
    let mut fewer = counts(0);
    assert_eq!(fewer.grouping(), Grouping::Cuts(vec![1]));
    fewer.remove_from_rest(&TagTally {
        present: vec![1],
        groups: GroupTally::Cuts(vec![vec![0, 1]]),
    });
    assert_eq!(fewer.naive_bayes().weights[1], 129_373);
}

#[test]
fn ties_count_half_in_the_auc_and_stay_together_in_the_curve() {
    let source = Histogram([(1, 1), (5, 3)].into());
    let rest = Histogram([(-2, 2), (1, 2), (9, 1)].into());
    assert_eq!(source.auc(&rest), Some(0.75));
    assert_eq!(source.auc(&Histogram::default()), None);
    let curve = rest.curve().into_iter().map(|one| (one.size, one.score));
    assert_eq!(Vec::from_iter(curve), [(1, 9), (3, 1), (5, -2)]);
    let selections = [1, 2, 6].map(|size| rest.selection(size));
    assert_eq!(selections, [(9, i64::MAX), (1, 9), (-2, -2)]);
}

#[test]
fn boosting_counts_the_evidence_of_duplicate_tags_once() {
    let features = (0..3).map(|slot| counts(slot).naive_bayes()).collect();
    let mut sample = Sample::new(Model { features });
    for person in 0..4_000 {
        let is_high = person < 2_000;
        let values = vec![Value::Int(is_high.into()); 3];
        sample.push(&values, is_high != (person % 5 == 0));
    }
    let features = sample.fit().features.into_iter();
    let gap: i32 = features.map(|one| one.weights[1] - one.weights[0]).sum();
    // The odds are 4 and 1/4.
    assert!((gap - 2 * 90_852).abs() < 2_000, "{gap}");
}
