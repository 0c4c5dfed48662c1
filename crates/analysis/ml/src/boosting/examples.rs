//! Training examples as sets of bins. The bins of all features are numbered consecutively.

use std::ops::Range;

/// Which splits a feature's bins allow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BinOrder {
    /// Ascending ranges of a number. A split selects the lowest or the highest bins.
    Ordered,
    /// Categories, or the elements of a set. A split selects one bin.
    Unordered,
}

/// Examples with no bin of a feature for a missing value, and several for a set.
#[derive(Debug, Default)]
pub struct BinnedExamples {
    features: Vec<(Range<usize>, BinOrder)>,
    /// The bins of all examples, each example's in ascending order. See also `omitted`.
    bins: Vec<u32>,
    /// Each example's part of `bins`.
    examples: Vec<Range<usize>>,
    /// The examples that have each bin.
    by_bin: Vec<Vec<u32>>,
    /// By feature, a frequent bin. `bins` has it for a missing value, and not for its own examples.
    omitted: Vec<Option<u32>>,
}

impl BinnedExamples {
    /// No examples yet, of features with these numbers of bins.
    pub fn new(features: impl IntoIterator<Item = (usize, BinOrder)>) -> Self {
        let mut empty = Self::default();
        for (count, order) in features {
            let start = empty.bin_count();
            empty.features.push((start..start + count, order));
        }
        empty.by_bin = vec![Vec::new(); empty.bin_count()];
        empty
    }

    /// Adds an example from pairs of a feature and a bin, which counts from 0 in each feature.
    ///
    /// # Panics
    /// If there is no such feature or bin.
    pub fn push(&mut self, bins: impl IntoIterator<Item = (usize, usize)>) {
        let start = self.bins.len();
        for (feature, bin) in bins {
            let range = &self.features[feature].0;
            assert!(bin < range.len(), "feature {feature} has no bin {bin}");
            self.bins.push((range.start + bin) as u32);
            self.by_bin[range.start + bin].push(self.examples.len() as u32);
        }
        self.bins[start..].sort_unstable();
        self.examples.push(start..self.bins.len());
    }

    /// Speeds up training: the sums of a feature's most frequent bin are derived from the others.
    /// Call it once, after the last example. No example may have two bins of one feature.
    pub(crate) fn omit_frequent_bins(&mut self) {
        let size = |bin: usize| self.by_bin[bin].len();
        let frequent = |(bins, _): &(Range<usize>, BinOrder)| {
            let missing = self.count() - bins.clone().map(size).sum::<usize>();
            let bin = bins.clone().max_by_key(|bin| size(*bin))?;
            (size(bin) > missing).then_some(bin as u32)
        };
        self.omitted = self.features.iter().map(frequent).collect();
        let mut listed = Vec::new();
        for example in &mut self.examples {
            let mut own = self.bins[example.clone()].iter().copied().peekable();
            let start = listed.len();
            for ((bins, _), omitted) in self.features.iter().zip(&self.omitted) {
                let bin = own.next_if(|bin| (*bin as usize) < bins.end);
                listed.extend(bin.or(*omitted).filter(|_| bin != *omitted));
            }
            *example = start..listed.len();
        }
        self.bins = listed;
    }

    /// Each omitted bin, with all bins of its feature.
    pub(super) fn omitted_bins(&self) -> impl Iterator<Item = (usize, &Range<usize>)> {
        let features = self.omitted.iter().zip(&self.features);
        features.filter_map(|(bin, (bins, _))| Some(((*bin)? as usize, bins)))
    }

    /// The number of bins of all features.
    pub fn bin_count(&self) -> usize {
        self.features.last().map_or(0, |(bins, _)| bins.end)
    }

    /// The feature that has all of these bins, and their numbers within it.
    pub(crate) fn locate(&self, bins: &Range<usize>) -> (usize, Range<usize>) {
        let feature = self.features.partition_point(|one| one.0.end <= bins.start);
        let first = self.features[feature].0.start;
        (feature, bins.start - first..bins.end - first)
    }

    pub(super) fn count(&self) -> usize {
        self.examples.len()
    }

    pub(super) fn features(&self) -> &[(Range<usize>, BinOrder)] {
        &self.features
    }

    #[inline]
    pub(super) fn bins_of(&self, example: usize) -> &[u32] {
        &self.bins[self.examples[example].clone()]
    }

    /// The examples that have each of these bins, in ascending order.
    pub(super) fn examples_of(&self, bins: &Range<usize>) -> &[Vec<u32>] {
        &self.by_bin[bins.clone()]
    }
}
