//! Finds a tag's distinct values if there are few, using only counts per value range.

use crate::order_statistics::Span;

/// Up to this many distinct values are shown individually instead of in bins.
const FEW: usize = 32;

/// The ranges that contain a tag's values. Each range contains at least one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FewValues(Vec<Span>);

impl FewValues {
    pub(super) fn within(bounds: Span) -> Self {
        Self(vec![bounds])
    }

    pub(super) fn spans(&self) -> &[Span] {
        &self.0
    }

    /// Narrows the ranges with the counts between `cuts`, which subdivide [`Self::spans`]. `None`
    /// if there are more than [`FEW`] values.
    pub(super) fn narrow(self, cuts: &[i128], counts: &[u64]) -> Option<Self> {
        let mut left = Vec::new();
        for span in self.0 {
            let held = |group: &usize| counts.get(*group).is_some_and(|people| *people > 0);
            let held = span.groups(cuts).filter(held);
            left.extend(
                held.filter_map(|group| span.within(cuts, group))
                    .take(FEW + 1),
            );
            if left.len() > FEW {
                return None;
            }
        }
        Some(Self(left))
    }

    /// The values, ascending; `None` until every range is narrowed to one value.
    pub(super) fn found(&self) -> Option<Vec<i128>> {
        self.0.iter().map(|span| span.value()).collect()
    }
}
