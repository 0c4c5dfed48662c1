//! Divides the values of each feature into bins of about equal size.

use super::matrix::FeatureMatrix;
use crate::boosting::{BinOrder, BinnedExamples};

const BINS_MAX: usize = 32;

/// The people of a matrix as bins.
pub(super) struct Binning {
    /// Per feature, the inclusive upper boundary of each bin. The last one is `f32::MAX`.
    pub(super) boundaries: Vec<Vec<f32>>,
    pub(super) examples: BinnedExamples,
}

impl Binning {
    pub(super) fn of(matrix: &FeatureMatrix) -> Self {
        let columns = matrix.columns();
        let boundaries = Vec::from_iter(columns.iter().map(|column| boundaries(column)));
        let features = boundaries
            .iter()
            .map(|ends| (ends.len(), BinOrder::Ordered));
        let mut examples = BinnedExamples::new(features);
        for person in 0..matrix.people() {
            let values = columns.iter().map(|column| column[person]).enumerate();
            let present = values.filter(|(_, value)| !value.is_nan());
            examples.push(present.map(|(feature, value)| {
                (
                    feature,
                    boundaries[feature].partition_point(|end| *end < value),
                )
            }));
        }
        examples.omit_frequent_bins();
        Self {
            boundaries,
            examples,
        }
    }
}

/// A frequent value gets a bin of its own, and the other values share the remaining bins.
pub(super) fn boundaries(column: &[f32]) -> Vec<f32> {
    let mut values = Vec::from_iter(column.iter().copied().filter(|value| !value.is_nan()));
    values.sort_unstable_by(f32::total_cmp);
    let runs = Vec::from_iter(values.chunk_by(|a, b| a == b));
    let (mut ends, mut remaining, mut in_bin) = (Vec::new(), values.len(), 0);
    for (number, pair) in runs.windows(2).enumerate() {
        let bins_left = BINS_MAX - ends.len();
        in_bin += pair[0].len();
        let is_full = in_bin.max(pair[1].len()) * bins_left >= remaining;
        if bins_left > 1 && (is_full || runs.len() - number <= bins_left) {
            ends.push(pair[0][0]);
            remaining -= in_bin;
            in_bin = 0;
        }
    }
    ends.push(f32::MAX);
    ends
}
