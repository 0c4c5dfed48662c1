//! The order in which due tag runs start.

use std::collections::{BTreeMap, BTreeSet};

use super::DueRun;
use crate::schema::Name;

/// The position of the first run whose inputs are ready: none of its tags reads a tag that is
/// `running`, or that another due run of the same or an earlier instant computes. If all runs wait
/// for each other and nothing is running, returns the first.
pub fn first_free(
    due: &[DueRun],
    running: &BTreeSet<Name>,
    reads: &BTreeMap<Name, BTreeSet<Name>>,
) -> Option<usize> {
    let is_free = |(place, run): &(usize, &DueRun)| {
        let others = due.iter().enumerate().filter(|(other, _)| other != place);
        let earlier = others.filter(|(_, other)| other.as_of <= run.as_of);
        let earlier: BTreeSet<&Name> = earlier
            .flat_map(|(_, other)| other.tags.iter().map(|tag| &tag.name))
            .collect();
        let inputs = run.tags.iter().filter_map(|tag| reads.get(&tag.name));
        let mut inputs = inputs.flatten();
        !inputs.any(|input| running.contains(input) || earlier.contains(input))
    };
    let free = due.iter().enumerate().find(is_free).map(|(place, _)| place);
    free.or_else(|| (running.is_empty() && !due.is_empty()).then_some(0))
}
