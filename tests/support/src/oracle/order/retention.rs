//! Retention: how many people of an initial cohort returned in each period.

use std::collections::BTreeSet;

/// `|D₀ ∩ Dₖ|` for each k from 0. `first` is the cohort D₀, and `again` has the people Dₖ who were
/// active in the cohort's own period and in each later one.
pub fn retained<P: Ord + Clone>(first: &BTreeSet<P>, again: &[BTreeSet<P>]) -> Vec<usize> {
    let returned = again.iter().map(|people| first & people);
    returned.map(|people| people.len()).collect()
}
