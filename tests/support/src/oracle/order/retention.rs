//! Retention: how many of those who were there at first were there again later.

use std::collections::BTreeSet;

/// `|D₀ ∩ Dₖ|` for k from 0 on: `first` are the people D₀, `again` those Dₖ of its period and of
/// each one after it.
pub fn retained<P: Ord + Clone>(first: &BTreeSet<P>, again: &[BTreeSet<P>]) -> Vec<usize> {
    let returned = again.iter().map(|people| first & people);
    returned.map(|people| people.len()).collect()
}
