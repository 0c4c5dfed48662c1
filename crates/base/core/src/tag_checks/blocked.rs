//! Finds the tags that a failed input blocks, since values computed from it would be wrong too.

use std::collections::{BTreeMap, BTreeSet};

use crate::schema::Name;

/// Maps each tag that passed its own checks (`good`) but depends on a failed tag to the input that
/// blocks it. `reads` has each tag's inputs, and `is_failing` says whether a tag outside `good`
/// failed recently. A tag is never blocked by its own previous version.
pub fn held(
    good: &BTreeSet<Name>,
    reads: &BTreeMap<Name, BTreeSet<Name>>,
    is_failing: impl Fn(&Name) -> bool,
) -> BTreeMap<Name, Name> {
    let mut held: BTreeMap<Name, Name> = BTreeMap::new();
    loop {
        let waits = |tag: &&Name| !held.contains_key(*tag);
        let next = good.iter().filter(waits).find_map(|tag| {
            let mut inputs = reads.get(tag)?.iter().filter(|input| *input != tag);
            let failed = inputs.find(|input| match good.contains(*input) {
                true => held.contains_key(*input),
                false => is_failing(input),
            })?;
            Some((tag.clone(), failed.clone()))
        });
        match next {
            Some((tag, input)) => drop(held.insert(tag, input)),
            None => return held,
        }
    }
}
