//! Determines the bins of numbers, dates and timestamps in as few rounds of counting as possible.

use std::collections::BTreeSet;

use super::{
    edges::{Bin, bins},
    error::{InsightError, QUANTILES_MAX},
    few_values::FewValues,
    group::{Group, GroupBy},
    inquiry::TagCounts,
    tally::{GroupTally, Grouping, TagTally},
};
use crate::{
    order_statistics::{Ranks, Span, cuts_through},
    schema::TagKind,
    segment::TagSlot,
    time::Zone,
    value::Value,
};

/// The default number of quantile bins.
const QUANTILES: u32 = 10;

/// A range up to this size is counted value by value, even if its deciles are known.
const ENUMERATED_MAX: usize = 1_024;

/// Parts into which the range between two known deciles is cut. Together they usually show that a
/// tag has too many values to list.
const PARTS_PER_DECILE: usize = 4;

/// A decile that has moved since publication is usually within this fraction of its range.
const DRIFT_DIVISOR: i128 = 64;

/// The state of the search for one tag's bins.
#[derive(Debug, Clone)]
pub(super) struct Numbers {
    kind: TagKind,
    stage: Stage,
    /// The range boundaries of the last request.
    cuts: Vec<i128>,
    /// The published deciles, until the first count has checked them.
    deciles: Vec<i64>,
}

#[derive(Debug, Clone)]
enum Stage {
    /// The bins are known.
    Given(Vec<Bin>),
    /// The range of the values is not known yet.
    Unseen { quantiles: u32, few: bool },
    /// The range is known, and the search narrows down the distinct values or the bin edges.
    Search {
        quantiles: u32,
        bounds: Span,
        few: Option<FewValues>,
        ranks: Option<Ranks>,
    },
}

impl Numbers {
    /// # Errors
    /// [`InsightError`] if the requested bins are invalid.
    pub(super) fn new(tag: &TagSlot, by: &GroupBy, zone: Zone) -> Result<Self, InsightError> {
        let stage = match by {
            GroupBy::Auto => Stage::Unseen {
                quantiles: QUANTILES,
                few: true,
            },
            GroupBy::Quantiles(quantiles) if (1..=QUANTILES_MAX).contains(quantiles) => {
                Stage::Unseen {
                    quantiles: *quantiles,
                    few: false,
                }
            }
            GroupBy::Quantiles(asked) => {
                return Err(InsightError::Bins {
                    tag: tag.name.clone(),
                    asked: *asked as usize,
                    limit: QUANTILES_MAX as usize,
                });
            }
            GroupBy::Edges(texts) => Stage::Given(bins(tag, texts, zone)?),
        };
        Ok(Self {
            kind: tag.kind,
            stage,
            cuts: Vec::new(),
            deciles: Vec::new(),
        })
    }

    /// What the shards count next. A search uses up to about `cuts_max` range boundaries.
    pub(super) fn ask(&mut self, cuts_max: usize) -> Grouping {
        let cuts = match &self.stage {
            Stage::Unseen { .. } => return Grouping::Bounds,
            Stage::Given(bins) => {
                let ends = bins.iter().filter_map(|(_, span)| *span);
                let ends = ends.flat_map(|span| [span.low, span.high + 1]);
                ends.collect::<BTreeSet<i128>>().into_iter().collect()
            }
            Stage::Search { bounds, .. } if !self.deciles.is_empty() => {
                cuts_at_deciles(*bounds, &std::mem::take(&mut self.deciles), cuts_max)
            }
            Stage::Search {
                bounds, few, ranks, ..
            } => {
                let few = few.iter().flat_map(|few| few.spans().to_vec());
                let ranks = ranks.iter().flat_map(Ranks::spans);
                let spans: BTreeSet<Span> = few.chain(ranks).collect();
                match spans.is_empty() {
                    true => cuts_through(&[*bounds], cuts_max),
                    false => cuts_through(&Vec::from_iter(spans), cuts_max),
                }
            }
        };
        // Drops boundaries above `i64::MAX`, which no value reaches.
        let narrow: Vec<i64> = cuts
            .iter()
            .map_while(|cut| i64::try_from(*cut).ok())
            .collect();
        self.cuts = cuts[..narrow.len()].to_vec();
        Grouping::Cuts(narrow)
    }

    /// Accepts one round's counts, and returns the groups once they are known. The first set
    /// contains all others. `deciles` are those of [`super::Tally::deciles`].
    pub(super) fn take(&mut self, tally: &TagTally, deciles: Vec<i64>) -> Option<TagCounts> {
        let bins = match (&mut self.stage, &tally.groups) {
            (Stage::Given(bins), GroupTally::Cuts(_)) => std::mem::take(bins),
            (Stage::Unseen { quantiles, few }, GroupTally::Bounds(bounds)) => {
                let Some((low, high)) = *bounds else {
                    return Some(TagCounts::of_nobody(tally.present.len()));
                };
                let bounds = Span {
                    low: low.into(),
                    high: high.into(),
                };
                if QUANTILES.is_multiple_of(*quantiles) {
                    self.deciles = deciles;
                }
                self.stage = Stage::Search {
                    quantiles: *quantiles,
                    bounds,
                    few: few.then(|| FewValues::within(bounds)),
                    ranks: None,
                };
                return None;
            }
            (Stage::Search { .. }, GroupTally::Cuts(counts)) => {
                let everybody = counts.first().map_or(&[][..], Vec::as_slice);
                let people = tally.present.first().copied().unwrap_or(0);
                if people == 0 {
                    return Some(TagCounts::of_nobody(tally.present.len()));
                }
                self.search(people, everybody)?
            }
            // A response of the wrong shape is treated as having no values.
            _ => return Some(TagCounts::of_nobody(tally.present.len())),
        };
        Some(self.counted(bins, tally))
    }

    /// Narrows the search with one round's counts, and returns the bins if it is finished.
    fn search(&mut self, people: u64, counts: &[u64]) -> Option<Vec<Bin>> {
        let Stage::Search {
            quantiles,
            bounds,
            few,
            ranks,
        } = &mut self.stage
        else {
            return None;
        };
        let ranks = ranks.get_or_insert_with(|| Ranks::new(ends(*quantiles, people), *bounds));
        ranks.narrow(&self.cuts, counts);
        *few = few.take().and_then(|few| few.narrow(&self.cuts, counts));
        match few {
            Some(few) => few.found().map(|values| one_by_one(self.kind, &values)),
            None => ranks.found().map(|ends| between(self.kind, &ends)),
        }
    }

    /// Sums the last round's counts by bin. That is exact, as every bin edge is one of the cuts.
    fn counted(&self, bins: Vec<Bin>, tally: &TagTally) -> TagCounts {
        let GroupTally::Cuts(counts) = &tally.groups else {
            return TagCounts::of_nobody(tally.present.len());
        };
        let people = |counts: &Vec<u64>, span: Option<Span>| {
            let groups = span.into_iter().flat_map(|span| span.groups(&self.cuts));
            groups.filter_map(|group| counts.get(group)).sum::<u64>()
        };
        let groups = bins.into_iter().map(|(group, span)| {
            let of_sets = counts.iter().map(|counts| people(counts, span));
            (group, of_sets.collect())
        });
        TagCounts {
            present: tally.present.clone(),
            groups: groups.collect(),
        }
    }
}

/// Range boundaries that confirm `deciles` in one round if they are still exact, and otherwise
/// narrow the search.
pub(super) fn cuts_at_deciles(bounds: Span, deciles: &[i64], cuts_max: usize) -> Vec<i128> {
    if bounds.high - bounds.low < cuts_max.min(ENUMERATED_MAX) as i128 {
        return cuts_through(&[bounds], cuts_max);
    }
    let deciles = deciles.iter().map(|decile| i128::from(*decile));
    let inner = deciles.filter(|decile| (bounds.low..bounds.high).contains(decile));
    let mut ends: Vec<i128> = inner.chain([bounds.low, bounds.high]).collect();
    ends.sort_unstable();
    let mut cuts: Vec<i128> = ends.iter().flat_map(|end| [*end, end + 1]).collect();
    for pair in ends.windows(2) {
        let (low, high) = (pair[0] + 1, pair[1] - 1);
        if low < high {
            let drift = (high - low) / DRIFT_DIVISOR;
            cuts.extend([low + drift, high - drift]);
            cuts.extend(cuts_through(&[Span { low, high }], PARTS_PER_DECILE));
        }
    }
    cuts.sort_unstable();
    cuts.dedup();
    cuts
}

/// The ranks of the edges of `bins` equal-sized bins among `people`: quantiles 0, 1/bins … 1.
/// `quantile(q)` is the smallest value that at least `max(1, ⌈q·people⌉)` people do not exceed.
fn ends(bins: u32, people: u64) -> impl Iterator<Item = u64> {
    (0..=bins).map(move |end| {
        let product = u128::from(end) * u128::from(people);
        // At most `people`.
        product.div_ceil(u128::from(bins.max(1))).max(1) as u64
    })
}

fn one_by_one(kind: TagKind, values: &[i128]) -> Vec<Bin> {
    let group = |raw: &i128| (Group::Value(value(kind, *raw)), Some(Span::of(*raw)));
    values.iter().map(group).collect()
}

/// Bins `[a, b)` between `ends`, the last one closed. A single end gives one single-value group.
fn between(kind: TagKind, ends: &[i128]) -> Vec<Bin> {
    let last = ends.len().saturating_sub(1);
    if last == 0 {
        return one_by_one(kind, ends);
    }
    let bin = |(index, pair): (usize, &[i128])| {
        let (low, high) = (pair[0], pair[1]);
        let closed = index + 1 == last;
        let group = Group::Bin {
            low: value(kind, low),
            high: value(kind, high),
            closed,
        };
        let high = if closed { high } else { high - 1 };
        (group, Some(Span { low, high }))
    };
    ends.windows(2).enumerate().map(bin).collect()
}

/// The raw integer of a value: its unscaled digits, days or microseconds. `None` for other types.
pub(crate) fn raw(value: &Value) -> Option<i128> {
    match value {
        Value::Int(number) => Some(*number),
        Value::Decimal { unscaled, .. } => Some(*unscaled),
        Value::Date(day) => Some(i128::from(*day)),
        Value::Timestamp(at) => Some(i128::from(*at)),
        _ => None,
    }
}

/// The value of a raw number.
pub(super) fn value(kind: TagKind, raw: i128) -> Value {
    match kind {
        TagKind::Decimal { scale, .. } => Value::Decimal {
            unscaled: raw,
            scale,
        },
        TagKind::Date => i32::try_from(raw).map_or(Value::Null, Value::Date),
        TagKind::Timestamp => i64::try_from(raw).map_or(Value::Null, Value::Timestamp),
        _ => Value::Int(raw),
    }
}
