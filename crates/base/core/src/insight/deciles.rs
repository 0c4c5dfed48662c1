//! Computes the exact deciles of many tags at once, over all shards.

use super::{
    inquiry::{CUTS_MAX, CUTS_PER_TAG_MAX},
    numbers::{raw, value},
    tally::{GroupTally, Grouping, Tally, TallySpec},
};
use crate::{
    job::TagStats,
    order_statistics::{Ranks, Span, cuts_through},
    schema::TagKind,
    value::Value,
};

const PARTS: u64 = 10;

/// A search for deciles. Alternate [`Self::ask`] and [`Self::take`] until `ask` returns `None`.
#[derive(Debug, Clone, Default)]
pub struct Tenths(Vec<OfTag>);

#[derive(Debug, Clone)]
struct OfTag {
    slot: usize,
    kind: TagKind,
    ranks: Ranks,
    /// The range boundaries of the last request for this tag.
    cuts: Vec<i128>,
    found: Option<Vec<i128>>,
}

/// The ranks of the nine deciles among `rows` values; the minimum has rank 1.
pub fn decile_ranks(rows: u64) -> impl Iterator<Item = u64> {
    (1..PARTS).map(move |part| (rows * part).div_ceil(PARTS).max(1))
}

/// The value of a decile from its raw form: units of the last digit, days or microseconds.
pub fn decile_value(kind: TagKind, raw: i64) -> Value {
    value(kind, raw.into())
}

impl Tenths {
    /// Adds the tag in a slot of the plan. `rows` people have a value, from `min` to `max`. Tags
    /// that are not numbers, dates or timestamps have no deciles, and are ignored.
    pub fn add(&mut self, (slot, kind): (usize, TagKind), (min, max): (&Value, &Value), rows: u64) {
        let (true, Some(low), Some(high)) = (kind.is_ordered(), raw(min), raw(max)) else {
            return;
        };
        let ranks = Ranks::new(decile_ranks(rows), Span { low, high });
        self.push(slot, kind, ranks);
    }

    /// As [`Self::add`], where `min` and `max` only bound the values. The result has the actual
    /// minimum before the deciles, and the maximum after them.
    pub fn add_with_extremes(
        &mut self,
        (slot, kind): (usize, TagKind),
        (min, max): (&Value, &Value),
        rows: u64,
    ) {
        if let (true, Some(low), Some(high)) = (kind.is_ordered(), raw(min), raw(max)) {
            let places = [1].into_iter().chain(decile_ranks(rows)).chain([rows]);
            self.push(slot, kind, Ranks::new(places, Span { low, high }));
        }
    }

    /// Adds a tag by the statistics of its shards. Each decile of all people is between the minimum
    /// and the maximum of that decile in the shards, so no query is needed if the shards agree.
    pub fn add_shards(&mut self, (slot, kind): (usize, TagKind), shards: &[TagStats]) {
        let shards = || shards.iter().filter(|shard| shard.rows > 0);
        let span = |decile: usize| {
            let mut spans = shards().map(|shard| {
                let own = shard.deciles.get(decile);
                let low = raw(own.or(shard.min.as_ref())?)?;
                let high = raw(own.or(shard.max.as_ref())?)?;
                Some(Span { low, high })
            });
            let first = spans.next()??;
            spans.try_fold(first, |all, span| {
                let span = span?;
                let (low, high) = (all.low.min(span.low), all.high.max(span.high));
                Some(Span { low, high })
            })
        };
        let ranks = decile_ranks(shards().map(|shard| shard.rows).sum()).enumerate();
        let wanted = ranks.map(|(decile, rank)| Some((rank, span(decile)?)));
        if let (true, Some(wanted)) = (kind.is_ordered(), wanted.collect::<Option<Vec<_>>>()) {
            self.push(slot, kind, Ranks::in_spans(wanted));
        }
    }

    fn push(&mut self, slot: usize, kind: TagKind, ranks: Ranks) {
        self.0.push(OfTag {
            slot,
            kind,
            ranks,
            cuts: Vec::new(),
            found: None,
        });
    }

    /// The next request to all shards, over all people; `None` once all deciles are known.
    pub fn ask(&mut self) -> Option<TallySpec> {
        for tag in &mut self.0 {
            tag.found = tag.ranks.each();
        }
        let open = self.0.iter_mut().filter(|tag| tag.found.is_none());
        let mut open: Vec<&mut OfTag> = open.collect();
        let cuts_max = CUTS_PER_TAG_MAX.min(CUTS_MAX / open.len().max(1));
        let tags = open.iter_mut().map(|tag| {
            let cuts = cuts_through(&tag.ranks.spans(), cuts_max);
            // Drops boundaries above `i64::MAX`, which no value reaches.
            let narrow = cuts.iter().map_while(|cut| i64::try_from(*cut).ok());
            let narrow: Vec<i64> = narrow.collect();
            tag.cuts = cuts[..narrow.len()].to_vec();
            (tag.slot, Grouping::Cuts(narrow))
        });
        let tags: Vec<_> = tags.collect();
        (!tags.is_empty()).then_some(TallySpec {
            tags,
            ..TallySpec::default()
        })
    }

    /// Accepts the shards' combined response to the last request. Its first set is all people.
    pub fn take(&mut self, tally: &Tally) {
        let open = self.0.iter_mut().filter(|tag| tag.found.is_none());
        for (tag, counts) in open.zip(&tally.tags) {
            match &counts.groups {
                GroupTally::Cuts(sets) if !sets.is_empty() => {
                    tag.ranks.narrow(&tag.cuts, &sets[0]);
                }
                // A response of the wrong shape ends the search without deciles.
                _ => tag.ranks = Ranks::default(),
            }
        }
    }

    /// Each tag's slot in the plan, with its deciles. Call it once [`Self::ask`] returns `None`.
    pub fn finish(self) -> Vec<(usize, Vec<Value>)> {
        let tags = self.0.into_iter().map(|tag| {
            let found = tag.found.unwrap_or_default();
            let values = found.into_iter().map(|raw| value(tag.kind, raw));
            (tag.slot, values.collect())
        });
        tags.collect()
    }
}
