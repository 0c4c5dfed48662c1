//! The counts of one shard, indexed by its own value codes until [`Counts::named`] decodes them.

use std::{collections::BTreeMap, sync::Arc};

use tagma_core::{
    Value,
    insight::{GroupTally, Grouping, TagTally, Tally, TallySpec},
    schema::TagKind,
    segment::Ranking,
};

use super::ranking::Candidates;
use crate::section::{Error, TagSection};

/// The counts that one [`super::Tallier`] produced for some chunks of one shard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Counts {
    /// The number of people in each set.
    pub(super) sizes: Vec<u64>,
    pub(super) overlaps: Vec<u64>,
    /// The number of people in each bin of the query's numeric key; empty without one.
    pub(super) keys: Vec<u32>,
    /// The counts of each tag of the query; `None` for a tag with too many values.
    pub(super) tags: Vec<Option<TagCounts>>,
    /// The people who may be at the top of the ranking, if one was requested.
    pub(super) candidates: Option<Candidates>,
}

/// The counts of all stored values of one section under one grouping, including those of people who
/// are not alive. It is therefore valid at every log index.
#[derive(Debug, PartialEq, Eq)]
pub struct Baseline(SetCounts);

impl Baseline {
    /// Its size in memory.
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(self.0.groups.as_slice())
    }
}

/// The counts of one tag's values or bins, for each set of people.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TagCounts {
    pub(super) sets: Vec<SetCounts>,
    /// The counts for people who are not alive, which correct a [`Baseline`]. Empty without
    /// baselines.
    pub(super) removed: SetCounts,
}

/// The counts of one tag for one set. `u32` suffices, as a shard has fewer than 2³² people.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct SetCounts {
    /// The number of people who have a value.
    pub(super) present: u64,
    /// The number of people with each value, or in each bin.
    pub(super) groups: Vec<u32>,
}

impl TagCounts {
    pub(super) fn new(sets: usize, groups: usize) -> Self {
        let set = SetCounts {
            present: 0,
            groups: vec![0; groups],
        };
        Self {
            sets: vec![set; sets],
            removed: SetCounts::default(),
        }
    }
}

impl SetCounts {
    fn add(&mut self, other: &Self) {
        self.present += other.present;
        let groups = self.groups.len().max(other.groups.len());
        self.groups.resize(groups, 0);
        let groups = self.groups.iter_mut().zip(&other.groups);
        groups.for_each(|(sum, count)| *sum += count);
    }

    fn subtract(&mut self, other: &Self) {
        self.present = self.present.saturating_sub(other.present);
        let groups = self.groups.iter_mut().zip(&other.groups);
        groups.for_each(|(sum, count)| *sum = sum.saturating_sub(*count));
    }
}

impl Counts {
    /// Adds the counts of other chunks of the same shard.
    pub fn add(&mut self, other: &Self) {
        let add = |sums: &mut [u64], counts: &[u64]| {
            sums.iter_mut()
                .zip(counts)
                .for_each(|(sum, count)| *sum += count);
        };
        add(&mut self.sizes, &other.sizes);
        add(&mut self.overlaps, &other.overlaps);
        let keys = self.keys.iter_mut().zip(&other.keys);
        keys.for_each(|(sum, count)| *sum += count);
        let tags = self.tags.iter_mut().zip(&other.tags);
        let tags = tags.filter_map(|(tag, other)| Some((tag.as_mut()?, other.as_ref()?)));
        for (tag, other) in tags {
            let sets = tag.sets.iter_mut().zip(&other.sets);
            sets.for_each(|(set, other)| set.add(other));
            tag.removed.add(&other.removed);
        }
        if let (Some(own), Some(other)) = (&mut self.candidates, &other.candidates) {
            own.add(other);
        }
    }

    /// Completes the counts of a whole shard that were made with `baselines`, and fills in the
    /// baselines that were missing. A tag with too many values gets none.
    pub fn apply_baselines(&mut self, baselines: &mut [Option<Arc<Baseline>>]) {
        for (tag, baseline) in self.tags.iter_mut().zip(baselines) {
            let Some(TagCounts { sets, removed }) = tag else {
                continue;
            };
            match (sets.first_mut(), baseline) {
                (None, _) => {}
                (Some(alive), Some(baseline)) => {
                    alive.clone_from(&baseline.0);
                    alive.subtract(removed);
                }
                (Some(alive), missing) => {
                    let mut stored = alive.clone();
                    stored.add(removed);
                    *missing = Some(Arc::new(Baseline(stored)));
                }
            }
        }
    }

    /// Replaces value codes with values, so that the counts of different shards can be added.
    /// `sections` and `spec` must be those that were counted.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn named(
        self,
        spec: &TallySpec,
        sections: &[Option<Arc<TagSection>>],
    ) -> Result<Tally, Error> {
        let sets = self.sizes.len().saturating_sub(1);
        let mut tags = Vec::with_capacity(self.tags.len());
        for ((slot, grouping), counts) in spec.tags.iter().zip(self.tags) {
            let section = sections.get(*slot).and_then(Option::as_deref);
            let Some(counts) = counts else {
                tags.push(TagTally {
                    present: vec![0; sets],
                    groups: GroupTally::TooMany,
                });
                continue;
            };
            let present = counts.sets.iter().map(|set| set.present).collect();
            let groups = match grouping {
                Grouping::Bounds => {
                    let bounds = section.map(TagSection::exact_bounds).transpose()?;
                    GroupTally::Bounds(bounds.flatten())
                }
                Grouping::Cuts(_) => {
                    let wide = |set: SetCounts| set.groups.into_iter().map(u64::from).collect();
                    GroupTally::Cuts(counts.sets.into_iter().map(wide).collect())
                }
                Grouping::Values => match section {
                    Some(section) => GroupTally::Values(by_value(section, &counts)?),
                    None => GroupTally::Values(BTreeMap::new()),
                },
            };
            tags.push(TagTally { present, groups });
        }
        Ok(Tally {
            sizes: self.sizes,
            overlaps: self.overlaps,
            keys: self.keys.into_iter().map(u64::from).collect(),
            tags,
            ranking: self
                .candidates
                .map(|found| Ranking::new(found.limit, found.people)),
            deciles: Vec::new(),
            scores: None,
            events: None,
        })
    }
}

/// The count of each value in each set, omitting values that occur in no set.
fn by_value(section: &TagSection, counts: &TagCounts) -> Result<BTreeMap<Value, Vec<u64>>, Error> {
    let people = |group: usize| -> Option<Vec<u64>> {
        let of_set = |set: &SetCounts| set.groups.get(group).copied().map_or(0, u64::from);
        let people: Vec<u64> = counts.sets.iter().map(of_set).collect();
        people.iter().any(|count| *count > 0).then_some(people)
    };
    if section.kind() == TagKind::Bool {
        let values = [false, true].into_iter().enumerate();
        let held = values.filter_map(|(group, value)| Some((Value::Bool(value), people(group)?)));
        return Ok(held.collect());
    }
    if section.kind() == TagKind::Text {
        let mut held = BTreeMap::new();
        section.texts()?.each(&mut |text, code| {
            if let Some(people) = people(code as usize) {
                held.insert(Value::Text(text.to_owned()), people);
            }
        });
        return Ok(held);
    }
    let texts = section.dictionary()?.iter();
    let held = texts
        .filter_map(|(text, code)| Some((Value::Text(text.to_owned()), people(code as usize)?)));
    Ok(held.collect())
}
