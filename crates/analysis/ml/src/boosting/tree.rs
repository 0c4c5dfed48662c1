//! Grows one symmetric tree, level by level.

use std::ops::Range;

use super::{
    examples::{BinOrder, BinnedExamples},
    objective::Derivatives,
};

/// The maximum depth of a tree. The cost of an explanation grows with 4 to this power.
pub const DEPTH_MAX: usize = 6;

/// A further split must multiply a tree's gain by more than this. One that separates no examples
/// changes it only by rounding, but would make the model read its feature.
const GAIN_FACTOR_MIN: f64 = 1.0 + 1e-9;

/// The hyperparameters of boosting.
#[derive(Debug, Clone, Copy)]
pub struct Settings {
    /// The number of splits in a tree, at most [`DEPTH_MAX`].
    pub depth: usize,
    /// The fraction of the Newton step that each tree takes.
    pub learning_rate: f64,
    /// The L2 penalty on the value of a leaf, more than 0.
    pub penalty: f64,
    /// The maximum number of trees.
    pub rounds_max: usize,
}

/// A tree whose splits are ranges of bins.
#[derive(Debug, Clone, PartialEq)]
pub struct BinnedTree {
    /// Bit `n` of an example's leaf number is set if it has a bin in `splits[n]`. There are fewer
    /// than [`Settings::depth`] if no split reduces the loss.
    pub splits: Vec<Range<usize>>,
    /// What each leaf adds to a score.
    pub values: Vec<f64>,
    /// The number of examples in each leaf.
    pub sizes: Vec<u32>,
}

/// The derivatives of one leaf's examples.
#[derive(Clone)]
struct Histogram {
    bins: Vec<Derivatives>,
    total: Derivatives,
}

/// The input of one round.
pub(super) struct TreeGrower<'a> {
    pub(super) examples: &'a BinnedExamples,
    pub(super) settings: &'a Settings,
    /// The examples that are fitted, in ascending order, with their derivatives.
    pub(super) fitted: &'a [(usize, Derivatives)],
}

impl Settings {
    fn step(&self, sum: Derivatives) -> f64 {
        self.learning_rate * sum.gradient / (sum.curvature + self.penalty)
    }

    fn gain(&self, sum: Derivatives) -> f64 {
        sum.gradient * self.step(sum)
    }
}

impl Histogram {
    /// The sums inside and outside the range. Their order of addition decides between equivalent
    /// splits, so changing it changes the weights of existing lookalikes.
    fn split(&self, range: &Range<usize>) -> [Derivatives; 2] {
        let mut inside = Derivatives::default();
        for bin in &self.bins[range.clone()] {
            inside.include(*bin);
        }
        [inside, self.total.without(inside)]
    }

    fn subtract(&mut self, part: &Self) {
        for (own, part) in self.bins.iter_mut().zip(&part.bins) {
            *own = own.without(*part);
        }
        self.total = self.total.without(part.total);
    }
}

impl TreeGrower<'_> {
    /// Returns the tree, and the leaf of every example, fitted or not.
    pub(super) fn grow(&self) -> (BinnedTree, Vec<u8>) {
        let depth = self.settings.depth.min(DEPTH_MAX);
        let mut leaves = vec![0_u8; self.examples.count()];
        let mut histograms = self.histograms(&leaves, 0..1);
        let (mut splits, mut totals) = (Vec::new(), vec![histograms[0].total]);
        for level in 0..depth {
            let Some(split) = self.best_split(&histograms) else {
                break;
            };
            let mut inside_count = 0;
            for example in self.examples.examples_of(&split).iter().flatten() {
                let leaf = &mut leaves[*example as usize];
                inside_count += usize::from(*leaf >> level == 0);
                *leaf |= 1 << level;
            }
            let sides = Vec::from_iter(histograms.iter().map(|one| one.split(&split)));
            totals = sides.iter().map(|[_, outside]| *outside).collect();
            totals.extend(sides.iter().map(|[inside, _]| *inside));
            splits.push(split);
            if level + 1 < depth {
                histograms = self.children(histograms, &leaves, 2 * inside_count < leaves.len());
            }
        }
        let mut sizes = vec![0; totals.len()];
        for leaf in &leaves {
            sizes[usize::from(*leaf)] += 1;
        }
        let values = totals.iter().map(|sum| self.settings.step(*sum)).collect();
        (
            BinnedTree {
                splits,
                values,
                sizes,
            },
            leaves,
        )
    }

    /// The histograms of the next level. Only the smaller side is read; the other is a difference.
    fn children(
        &self,
        mut parents: Vec<Histogram>,
        leaves: &[u8],
        is_inside_smaller: bool,
    ) -> Vec<Histogram> {
        let first = if is_inside_smaller { parents.len() } else { 0 };
        let smaller = self.histograms(leaves, first..first + parents.len());
        for (parent, part) in parents.iter_mut().zip(&smaller) {
            parent.subtract(part);
        }
        let (mut outside, inside) = if is_inside_smaller {
            (parents, smaller)
        } else {
            (smaller, parents)
        };
        outside.extend(inside);
        outside
    }

    fn histograms(&self, leaves: &[u8], wanted: Range<usize>) -> Vec<Histogram> {
        let empty = Histogram {
            bins: vec![Derivatives::default(); self.examples.bin_count()],
            total: Derivatives::default(),
        };
        let mut histograms = vec![empty; wanted.len()];
        for &(example, own) in self.fitted {
            let leaf = usize::from(leaves[example]);
            if !wanted.contains(&leaf) {
                continue;
            }
            let histogram = &mut histograms[leaf - wanted.start];
            histogram.total.include(own);
            let bins = &mut histogram.bins[..];
            for bin in self.examples.bins_of(example) {
                bins[*bin as usize].include(own);
            }
        }
        for histogram in &mut histograms {
            for (bin, feature) in self.examples.omitted_bins() {
                histogram.bins[bin] = histogram.split(feature)[1];
            }
        }
        histograms
    }

    /// The bins whose split reduces the loss most over all leaves. A missing value is outside every
    /// range, so trying both the lowest and the highest bins also finds its better side.
    fn best_split(&self, histograms: &[Histogram]) -> Option<Range<usize>> {
        let (mut best_gain, mut best) = (0.0, None);
        if histograms.len() > 1 {
            let gains = histograms.iter().map(|one| self.settings.gain(one.total));
            best_gain = gains.sum::<f64>() * GAIN_FACTOR_MIN;
        }
        let mut consider = |range: Range<usize>| {
            let mut gain = 0.0;
            for histogram in histograms {
                let [inside, outside] = histogram.split(&range);
                gain += self.settings.gain(inside) + self.settings.gain(outside);
            }
            if gain > best_gain {
                (best_gain, best) = (gain, Some(range));
            }
        };
        for (bins, order) in self.examples.features() {
            for bin in bins.clone() {
                if *order == BinOrder::Ordered {
                    consider(bin..bins.end);
                    consider(bins.start..bin + 1);
                } else {
                    consider(bin..bin + 1);
                }
            }
        }
        best
    }
}
