//! Counts the source audience and the rest by tag value, and derives naive Bayes weights.

use std::collections::BTreeMap;

use super::model::{Feature, FeatureGroups, weight};
use crate::{
    insight::{
        GroupTally, Grouping, TagTally, Tally, TallySpec, decile_ranks,
        inquiry::{CUTS_MAX, CUTS_PER_TAG_MAX},
        numbers::cuts_at_deciles,
    },
    order_statistics::{Ranks, Span, cuts_through},
    schema::TagKind,
    value::Value,
};

/// A tag with more distinct values than this mostly identifies people instead of describing them.
const DISTINCT_MAX: usize = 4_096;

/// Why a tag is not in a model.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Omission {
    /// The source audience reads it, directly or indirectly.
    DefinesSource,
    /// It is computed from a tag that defines the source audience.
    DerivedFromSource,
    /// It has too many distinct values.
    TooManyValues,
    /// The source audience or the rest has no value for it.
    NoValues,
}

impl Omission {
    /// The stable name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The numbers of people in each group of one tag's values: in the training part of the source
/// audience, and in the rest of the population.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FeatureCounts {
    /// The tag's position among the plan's tags.
    pub slot: usize,
    /// How its values are grouped.
    pub groups: FeatureGroups,
    /// Per group: people of the source and of the rest.
    pub people: Vec<(u64, u64)>,
    /// People of the source and of the rest who have any value.
    pub present: (u64, u64),
}

impl FeatureCounts {
    /// The grouping that counts other people by the same groups.
    pub fn grouping(&self) -> Grouping {
        match &self.groups {
            FeatureGroups::Values(_) => Grouping::Values,
            FeatureGroups::Ranges(ends) => {
                Grouping::Cuts(ends.iter().filter_map(|end| end.checked_add(1)).collect())
            }
        }
    }

    /// Removes the first set of `tally`, which was counted by [`Self::grouping`], from the rest.
    pub fn remove_from_rest(&mut self, tally: &TagTally) {
        let first = |sets: &Vec<u64>| sets.first().copied().unwrap_or(0);
        let removed: Vec<u64> = match (&self.groups, &tally.groups) {
            (FeatureGroups::Values(values), GroupTally::Values(counts)) => values
                .iter()
                .map(|value| counts.get(value).map_or(0, first))
                .collect(),
            (_, GroupTally::Cuts(sets)) => sets.first().cloned().unwrap_or_default(),
            _ => return,
        };
        self.present.1 = self.present.1.saturating_sub(first(&tally.present));
        for ((_, rest), removed) in self.people.iter_mut().zip(removed) {
            *rest = rest.saturating_sub(removed);
        }
    }

    /// Naive Bayes weights with add-one smoothing.
    pub fn naive_bayes(&self) -> Feature {
        let groups = self.people.len() as u64;
        let share = |people: u64, present: u64| (people + 1) as f64 / (present + groups) as f64;
        let weights = self.people.iter().map(|(source, rest)| {
            let ratio = share(*source, self.present.0) / share(*rest, self.present.1);
            weight(libm::log(ratio))
        });
        Feature {
            slot: self.slot,
            groups: self.groups.clone(),
            weights: weights.collect(),
        }
    }
}

/// Drives the rounds of counting. The plan's sets are all people, the training part of the source,
/// its held-out part, and all people again.
///
/// The rest is found by subtraction, because workers cache their counts of all people.
#[derive(Debug)]
pub struct Trainer {
    open: Vec<OpenTag>,
    done: BTreeMap<usize, Result<FeatureCounts, Omission>>,
}

#[derive(Debug)]
struct OpenTag {
    slot: usize,
    is_ordered: bool,
    bounds: Option<Span>,
    /// The published deciles, which suggest where to cut first.
    hints: Vec<i64>,
    deciles: Option<Ranks>,
    /// The range boundaries of the last round.
    cuts: Vec<i128>,
}

impl Trainer {
    /// A trainer for the tags in these slots.
    pub fn new(tags: &[(usize, TagKind)]) -> Self {
        let open = tags.iter().map(|(slot, kind)| OpenTag {
            slot: *slot,
            is_ordered: kind.is_ordered(),
            bounds: None,
            hints: Vec::new(),
            deciles: None,
            cuts: Vec::new(),
        });
        Self {
            open: open.collect(),
            done: BTreeMap::new(),
        }
    }

    /// What the shards count next; `None` when every tag is finished.
    pub fn request(&mut self) -> Option<TallySpec> {
        let cuts_max = CUTS_PER_TAG_MAX.min(CUTS_MAX.checked_div(self.open.len())?);
        let tags = self.open.iter_mut();
        Some(TallySpec {
            tags: tags.map(|tag| (tag.slot, tag.grouping(cuts_max))).collect(),
            ..TallySpec::default()
        })
    }

    /// Accepts the response of all shards to the last request.
    pub fn accept(&mut self, tally: Tally) {
        let (mut counts, mut hints) = (tally.tags.into_iter(), tally.deciles.into_iter());
        for mut tag in std::mem::take(&mut self.open) {
            tag.hints = hints.next().unwrap_or_default();
            let counts = counts.next().ok_or(Omission::NoValues);
            match counts.and_then(|counts| tag.accept(counts)).transpose() {
                Some(result) => drop(self.done.insert(tag.slot, result)),
                None => self.open.push(tag),
            }
        }
    }

    /// The counts of each tag, or why it is omitted, by its slot in the plan.
    pub fn finish(self) -> BTreeMap<usize, Result<FeatureCounts, Omission>> {
        self.done
    }
}

impl OpenTag {
    fn grouping(&mut self, cuts_max: usize) -> Grouping {
        // A narrow range is counted value by value: that needs no further round, and the range
        // boundaries are the same for any source audience.
        let is_narrow = |span: Span| span.high - span.low < cuts_max.min(DISTINCT_MAX) as i128;
        self.cuts = match (self.bounds, &self.deciles) {
            _ if !self.is_ordered => return Grouping::Values,
            (None, _) => return Grouping::Bounds,
            (_, Some(deciles)) => cuts_through(&deciles.spans(), cuts_max),
            (Some(bounds), None) if self.hints.is_empty() || is_narrow(bounds) => {
                cuts_through(&[bounds], cuts_max)
            }
            (Some(bounds), None) => cuts_at_deciles(bounds, &self.hints, cuts_max),
        };
        self.cuts.retain(|cut| i64::try_from(*cut).is_ok());
        Grouping::Cuts(self.cuts.iter().map(|cut| *cut as i64).collect())
    }

    /// Accepts one round's counts for the tag. `Ok(None)`: another round is needed.
    fn accept(&mut self, tally: TagTally) -> Result<Option<FeatureCounts>, Omission> {
        let present = sides(&tally.present);
        let (groups, people) = match tally.groups {
            GroupTally::Bounds(bounds) => {
                let (low, high) = bounds.ok_or(Omission::NoValues)?;
                let (low, high) = (low.into(), high.into());
                self.bounds = Some(Span { low, high });
                return Ok(None);
            }
            GroupTally::TooMany => return Err(Omission::TooManyValues),
            _ if present.0 == 0 || present.1 == 0 => return Err(Omission::NoValues),
            GroupTally::Values(all) if all.len() > DISTINCT_MAX => {
                return Err(Omission::TooManyValues);
            }
            GroupTally::Values(all) => {
                let people: Vec<(u64, u64)> = all.values().map(|sets| sides(sets)).collect();
                let values: Vec<Value> = all.into_keys().collect();
                (FeatureGroups::Values(values), people)
            }
            GroupTally::Cuts(sets) => {
                let ([all, trained, held], Some(bounds)) = (&sets[..], self.bounds) else {
                    return Err(Omission::NoValues);
                };
                let fine = all.iter().zip(trained).zip(held);
                let fine = fine.map(|((all, trained), held)| sides(&[*all, *trained, *held]));
                let (source, rest): (Vec<u64>, Vec<u64>) = fine.unzip();
                let start = || Ranks::new(decile_ranks(present.1), bounds);
                let deciles = self.deciles.get_or_insert_with(start);
                deciles.narrow(&self.cuts, &rest);
                let Some(ends) = deciles.found() else {
                    return Ok(None);
                };
                let people = self.sums(&ends, &source).into_iter();
                let people = people.zip(self.sums(&ends, &rest)).collect();
                let ends = ends.iter().map(|end| *end as i64).collect();
                (FeatureGroups::Ranges(ends), people)
            }
        };
        Ok(Some(FeatureCounts {
            slot: self.slot,
            groups,
            people,
            present,
        }))
    }

    /// Sums `counts`, which are per range of the last round, into ranges with the inclusive upper
    /// bounds `ends`. That round has a boundary right after each of `ends`.
    fn sums(&self, ends: &[i128], counts: &[u64]) -> Vec<u64> {
        let mut sums = vec![0; ends.len() + 1];
        let starts = [i128::MIN].into_iter().chain(self.cuts.iter().copied());
        for (start, count) in starts.zip(counts) {
            sums[ends.partition_point(|end| *end < start)] += count;
        }
        sums
    }
}

/// The training part of the source, and the rest, from a count per set.
fn sides(sets: &[u64]) -> (u64, u64) {
    match sets {
        [all, trained, held] => (*trained, all.saturating_sub(trained + held)),
        _ => (0, 0),
    }
}
