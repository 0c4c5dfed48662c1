//! Counting requests to shards and their responses, encoded with [`crate::catalog::codec`].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{
    event_tally::EventTally,
    lookalike::{ScoreSpec, Scores},
    numbers::raw,
};
use crate::{
    job::TagStats,
    segment::{KeyCuts, Ranking},
    value::Value,
};

/// Maximum number of a tag's distinct values that are counted individually, per shard and in total.
pub const VALUES_MAX: usize = 65_536;

/// How the values of a tag are counted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Grouping {
    /// Counts each value separately, for bool, category, set and text tags.
    Values,
    /// Returns the minimum and maximum over all people, which bound the cuts of later rounds.
    Bounds,
    /// Counts ordered values per range. The boundaries are ascending raw values (unscaled digits,
    /// days or microseconds). Group 0 is below the first, and group n starts at boundary n − 1.
    Cuts(Vec<i64>),
}

/// What to count for a plan's predicates, each of which is a separate set. The last is the
/// population, for which only the size is counted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TallySpec {
    /// Slots of the plan's tags, each with the groups of its values.
    pub tags: Vec<(usize, Grouping)>,
    /// Whether to count the overlaps of all sets but the first and last, by [`super::cells`].
    pub overlaps: bool,
    /// If set, also counts the people of the first set by key range.
    pub keys: Option<KeyCuts>,
    /// If set, scores the people of the sets instead of counting anything else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scores: Option<ScoreSpec>,
}

/// People counted over some shards. Shards are disjoint: tallies add up.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    /// The number of people in each set.
    pub sizes: Vec<u64>,
    /// The number of people in each overlap cell, if requested.
    pub overlaps: Vec<u64>,
    /// The number of people per key range, if requested. People without a key are not counted.
    pub keys: Vec<u64>,
    /// The counts of each requested tag.
    pub tags: Vec<TagTally>,
    /// The top people by sort key, if requested and if every worker returned them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ranking: Option<Ranking>,
    /// Per tag of the query whose bounds are requested, the deciles at its publication. They only
    /// suggest where to cut next, and may be missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deciles: Vec<Vec<i64>>,
    /// The scores, if requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scores: Option<Scores>,
    /// The result of [`KeyCuts::events`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub events: Option<EventTally>,
}

/// The deciles of a tag version as in [`Tally::deciles`].
pub fn raw_deciles(stats: &TagStats) -> Vec<i64> {
    let deciles = stats.deciles.iter();
    deciles
        .filter_map(|decile| raw(decile)?.try_into().ok())
        .collect()
}

/// People counted by the values of one tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagTally {
    /// Per set but the last: people who have a value.
    pub present: Vec<u64>,
    /// Per set but the last: people of each group.
    pub groups: GroupTally,
}

/// The numbers of people in the groups of a tag's values.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum GroupTally {
    /// For each value that occurs, one count per set.
    Values(BTreeMap<Value, Vec<u64>>),
    /// There are too many different values to count each of them.
    TooMany,
    /// The minimum and maximum raw value; `None` if no person has a value.
    Bounds(Option<(i64, i64)>),
    /// Per set: the number of people in each range of [`Grouping::Cuts`].
    Cuts(Vec<Vec<u64>>),
}

impl Tally {
    /// Adds other shards' counts for the same request.
    pub fn add(&mut self, mut other: Self) {
        if let Some(scores) = other.scores.take() {
            self.scores.get_or_insert_default().merge(scores);
        }
        if let Some(events) = other.events.take() {
            self.events.get_or_insert_default().add(events);
        }
        if self.sizes.is_empty() {
            (other.scores, other.events) = (self.scores.take(), self.events.take());
            *self = other;
            return;
        }
        if other.sizes.is_empty() {
            return;
        }
        let rankings = self.ranking.take().zip(other.ranking);
        self.ranking = rankings.map(|(own, other)| own.merged(other));
        add_up(&mut self.sizes, &other.sizes);
        add_up(&mut self.overlaps, &other.overlaps);
        add_up(&mut self.keys, &other.keys);
        for (tag, other) in self.tags.iter_mut().zip(other.tags) {
            add_up(&mut tag.present, &other.present);
            tag.groups.add(other.groups);
        }
    }
}

impl GroupTally {
    fn add(&mut self, other: Self) {
        match (&mut *self, other) {
            (Self::Values(all), Self::Values(others)) => {
                for (value, counts) in others {
                    match all.get_mut(&value) {
                        Some(sum) => add_up(sum, &counts),
                        None => drop(all.insert(value, counts)),
                    }
                }
            }
            (Self::Cuts(all), Self::Cuts(others)) => {
                for (sums, counts) in all.iter_mut().zip(others) {
                    add_up(sums, &counts);
                }
            }
            (Self::Bounds(all), Self::Bounds(others)) => {
                let both = all.zip(others);
                let joined = both.map(|(a, b)| (a.0.min(b.0), a.1.max(b.1)));
                *all = joined.or(*all).or(others);
            }
            (all, Self::TooMany) => *all = Self::TooMany,
            // Either there are already too many values, or the responses have different shapes,
            // which the caller detects.
            _ => {}
        }
        if matches!(self, Self::Values(all) if all.len() > VALUES_MAX) {
            *self = Self::TooMany;
        }
    }
}

fn add_up(sums: &mut [u64], counts: &[u64]) {
    for (sum, count) in sums.iter_mut().zip(counts) {
        *sum += count;
    }
}
