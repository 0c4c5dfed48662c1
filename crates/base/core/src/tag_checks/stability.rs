//! The population stability index (PSI): how much the distribution of a tag's values changed.
//!
//! People without a value are in no group. The `coverage` test checks their share.

use std::collections::BTreeSet;

use crate::{
    insight::{GroupTally, Grouping, raw},
    job::TagStats,
    schema::TagKind,
    value::Value,
};

/// The share that is assumed for an empty group, so that the logarithm is defined.
const EMPTY_SHARE: f64 = 0.000_1;

/// Values below this share, both before and after, are pooled into one group. Separately, their
/// noise would add up.
const RARE: f64 = 0.001;

/// The groups in which a new version is compared with the last one: bins between the last one's
/// deciles for ordered kinds, and single values otherwise.
pub fn groups(kind: TagKind, last: &TagStats) -> Grouping {
    if !kind.is_ordered() {
        return Grouping::Values;
    }
    let cuts = last.deciles.iter().filter_map(raw);
    let mut cuts: Vec<i64> = cuts.filter_map(|cut| i64::try_from(cut).ok()).collect();
    cuts.dedup();
    Grouping::Cuts(cuts)
}

/// The sum over groups of `(a − b) · ln(a / b)`, where a and b are the group's shares of people
/// after and before. `None` if one side has no people, or too many distinct values.
///
/// By convention, above 0.25 is a significant shift, and below 0.1 is no change.
pub fn stability(before: &GroupTally, after: &GroupTally) -> Option<f64> {
    let groups = match (before, after) {
        (GroupTally::Values(before), GroupTally::Values(after)) => {
            let values: BTreeSet<&Value> = before.keys().chain(after.keys()).collect();
            let people = |counts: Option<&Vec<u64>>| -> u64 {
                let everybody = counts.and_then(|counts| counts.first());
                everybody.copied().unwrap_or(0)
            };
            let groups = values
                .into_iter()
                .map(|value| (people(before.get(value)), people(after.get(value))));
            groups.collect()
        }
        (GroupTally::Cuts(before), GroupTally::Cuts(after)) => {
            let (before, after) = (before.first()?, after.first()?);
            before.iter().copied().zip(after.iter().copied()).collect()
        }
        _ => return None,
    };
    index(groups)
}

fn index(groups: Vec<(u64, u64)>) -> Option<f64> {
    let all = groups
        .iter()
        .fold((0, 0), |all, group| (all.0 + group.0, all.1 + group.1));
    if all.0 == 0 || all.1 == 0 {
        return None;
    }
    let parts = |group: (u64, u64)| (group.0 as f64 / all.0 as f64, group.1 as f64 / all.1 as f64);
    let is_rare = |group: &(u64, u64)| {
        let (before, after) = parts(*group);
        before < RARE && after < RARE
    };
    let (rare, own): (Vec<_>, Vec<_>) = groups.into_iter().partition(is_rare);
    let rare = rare
        .into_iter()
        .fold((0, 0), |sum, group| (sum.0 + group.0, sum.1 + group.1));
    let counted = own
        .into_iter()
        .chain([rare])
        .filter(|group| *group != (0, 0));
    let terms = counted.map(|group| {
        let (before, after) = parts(group);
        let (before, after) = (before.max(EMPTY_SHARE), after.max(EMPTY_SHARE));
        (after - before) * libm::log(after / before)
    });
    Some(terms.sum())
}
