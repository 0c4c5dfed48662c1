//! Counts the people of several sets by tag value, in rounds of requests to the shards.

use super::{
    error::InsightError,
    group::{Group, GroupBy},
    numbers::Numbers,
    tally::{GroupTally, Grouping, TagTally, Tally, TallySpec},
};
use crate::{schema::TagKind, segment::TagSlot, time::Zone};

/// Maximum range boundaries in one request, over all its tags. Every worker receives them, and
/// returns a count for each.
pub(super) const CUTS_MAX: usize = 262_144;

/// Maximum range boundaries for one tag: more would slow counting without saving a round.
pub(super) const CUTS_PER_TAG_MAX: usize = 16_384;

/// A tag whose values are counted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TagAsked {
    /// Its position among the plan's tags.
    pub slot: usize,
    /// The tag.
    pub tag: TagSlot,
    /// How its values are grouped.
    pub by: GroupBy,
}

/// The numbers of people in several sets, by the values of one tag.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TagCounts {
    /// Per set: people who have a value.
    pub present: Vec<u64>,
    /// The groups in ascending order, each with one count per set. With explicit edges, values
    /// outside all bins are omitted.
    pub groups: Vec<(Group, Vec<u64>)>,
}

/// The result of an [`Inquiry`], over all shards.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Counted {
    /// The number of all people.
    pub population: u64,
    /// The number of people in each set.
    pub sizes: Vec<u64>,
    /// The number of people in each of [`super::cells`], if requested.
    pub overlaps: Vec<u64>,
    /// The counts of each tag; `None` if it has too many distinct values to count individually.
    pub tags: Vec<Option<TagCounts>>,
}

/// A count in progress. Its sets are a plan's predicates: first a superset of the sets being
/// compared, whose values determine the bins, then those sets, and last the population.
#[derive(Debug, Clone)]
pub struct Inquiry {
    tags: Vec<TagProgress>,
    wants_overlaps: bool,
    totals: Option<Tally>,
}

#[derive(Debug, Clone)]
struct TagProgress {
    slot: usize,
    state: State,
}

#[derive(Debug, Clone)]
enum State {
    /// Each value is counted.
    Values,
    /// The bins of an ordered tag are still being determined.
    Numbers(Numbers),
    /// Done; see [`Counted::tags`].
    Known(Option<TagCounts>),
}

impl TagCounts {
    /// The counts of a tag for which no person has a value.
    pub(super) fn of_nobody(sets: usize) -> Self {
        Self {
            present: vec![0; sets],
            groups: Vec::new(),
        }
    }
}

impl Inquiry {
    /// Starts counting by the values of `tags`. Edges without an offset are local to `zone`.
    ///
    /// # Errors
    /// [`InsightError`] if a grouping is invalid for its tag.
    pub fn new(tags: &[TagAsked], overlaps: bool, zone: Zone) -> Result<Self, InsightError> {
        let progress = |asked: &TagAsked| {
            let state = match (asked.tag.kind, &asked.by) {
                (
                    TagKind::Bool | TagKind::Category | TagKind::Set | TagKind::Text,
                    GroupBy::Auto,
                ) => State::Values,
                (TagKind::Bool | TagKind::Category | TagKind::Set | TagKind::Text, _) => {
                    return Err(InsightError::NoBins {
                        tag: asked.tag.name.clone(),
                        kind: asked.tag.kind,
                    });
                }
                (_, by) => State::Numbers(Numbers::new(&asked.tag, by, zone)?),
            };
            let slot = asked.slot;
            Ok(TagProgress { slot, state })
        };
        Ok(Self {
            tags: tags.iter().map(progress).collect::<Result<_, _>>()?,
            wants_overlaps: overlaps,
            totals: None,
        })
    }

    /// The next request to all shards; `None` once all counts are known.
    pub fn ask(&mut self) -> Option<TallySpec> {
        let is_first = self.totals.is_none();
        let open = self.tags.iter_mut().filter(|tag| tag.is_open());
        let open: Vec<&mut TagProgress> = open.collect();
        if !is_first && open.is_empty() {
            return None;
        }
        let cuts_max = CUTS_PER_TAG_MAX.min(CUTS_MAX / open.len().max(1));
        let tags = open.into_iter().filter_map(|tag| {
            let grouping = match &mut tag.state {
                State::Values => Grouping::Values,
                State::Numbers(numbers) => numbers.ask(cuts_max),
                State::Known(_) => return None,
            };
            Some((tag.slot, grouping))
        });
        Some(TallySpec {
            tags: tags.collect(),
            overlaps: is_first && self.wants_overlaps,
            ..TallySpec::default()
        })
    }

    /// Accepts the shards' combined response to the last request.
    pub fn take(&mut self, mut tally: Tally) {
        let mut counts = std::mem::take(&mut tally.tags).into_iter();
        let mut deciles = std::mem::take(&mut tally.deciles).into_iter();
        for tag in self.tags.iter_mut().filter(|tag| tag.is_open()) {
            match counts.next() {
                Some(counts) => tag.take(counts, deciles.next().unwrap_or_default()),
                // No shard has any people.
                None => tag.state = State::Known(Some(TagCounts::of_nobody(0))),
            }
        }
        self.totals.get_or_insert(tally);
    }

    /// The result. Call it once [`Self::ask`] returns `None`.
    pub fn finish(self) -> Counted {
        let mut totals = self.totals.unwrap_or_default();
        let tags = self.tags.into_iter().map(|tag| match tag.state {
            State::Known(counts) => counts,
            State::Values | State::Numbers(_) => None,
        });
        Counted {
            population: totals.sizes.pop().unwrap_or(0),
            sizes: totals.sizes,
            overlaps: totals.overlaps,
            tags: tags.collect(),
        }
    }
}

impl TagProgress {
    fn is_open(&self) -> bool {
        !matches!(self.state, State::Known(_))
    }

    fn take(&mut self, tally: TagTally, deciles: Vec<i64>) {
        let known = match &mut self.state {
            State::Numbers(numbers) => match numbers.take(&tally, deciles) {
                Some(counts) => Some(counts),
                None => return,
            },
            _ => each_value(tally),
        };
        self.state = State::Known(known);
    }
}

/// The counts of single values; `None`: there are too many.
fn each_value(tally: TagTally) -> Option<TagCounts> {
    let GroupTally::Values(values) = tally.groups else {
        return None;
    };
    let groups = values
        .into_iter()
        .map(|(value, counts)| (Group::Value(value), counts));
    Some(TagCounts {
        present: tally.present,
        groups: groups.collect(),
    })
}
