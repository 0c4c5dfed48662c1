//! The count, sum, minimum and maximum of a tag's raw values.

use std::sync::Arc;

use super::key::Scratch;
use crate::{
    chunk::ChunkSet,
    section::{Error, TagSection},
};

/// A tag to summarize. Its values are always counted; a set tag supports nothing else.
#[derive(Debug, Clone)]
pub struct Measure {
    /// `None`: the tag has no published version.
    pub section: Option<Arc<TagSection>>,
    /// Whether [`Summary::sum`] is needed.
    pub needs_sum: bool,
    /// Whether [`Summary::min`] or [`Summary::max`] is needed.
    pub needs_extremes: bool,
}

/// The raw values of one tag in one group. Fields that the [`Measure`] does not need are undefined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Summary {
    /// Number of people with a value.
    pub count: u32,
    /// The sum, which cannot overflow: a shard has fewer than 2³² values of 64 bits.
    pub sum: i128,
    /// The minimum, if `count` is not 0.
    pub min: i64,
    /// The maximum, if `count` is not 0.
    pub max: i64,
}

impl Summary {
    pub(super) const EMPTY: Self = Self {
        count: 0,
        sum: 0,
        min: i64::MAX,
        max: i64::MIN,
    };

    #[inline]
    pub(super) fn add(&mut self, raw: i64) {
        self.count = self.count.wrapping_add(1);
        self.sum = self.sum.wrapping_add(i128::from(raw));
        self.widen(raw, raw);
    }

    pub(super) fn merge(&mut self, other: &Self) {
        self.count += other.count;
        self.sum = self.sum.wrapping_add(other.sum);
        self.widen(other.min, other.max);
    }

    #[inline]
    fn widen(&mut self, min: i64, max: i64) {
        self.min = self.min.min(min);
        self.max = self.max.max(max);
    }
}

impl Measure {
    /// Adds `people` to a single summary, for a grouping with one cell. Uses the sum and bounds in
    /// the chunk's directory entry instead of decoding where it can.
    pub(super) fn add_to_one(
        &self,
        chunk: u32,
        people: &ChunkSet,
        summary: &mut Summary,
        scratch: &mut Scratch,
    ) -> Result<(), Error> {
        let Some(section) = self.section.as_deref() else {
            return Ok(());
        };
        let (stored, patches) = (section.stored(chunk), section.patches(chunk));
        for (_, own) in patches.people().filter(|(at, _)| people.contains(*at)) {
            if let Some(raw) = own[0].raw() {
                summary.add(raw);
            }
        }
        let Some(bounds) = stored.bounds() else {
            return Ok(());
        };
        let people = patches.exclude(people, &mut scratch.unpatched);
        let presence = stored.presence()?;
        let (mask, decoded) = (&mut scratch.people, &mut scratch.decoded);
        mask.assign(people);
        mask.and_container(&presence);
        let count = mask.count();
        summary.count += count;
        if count == bounds.rows {
            summary.sum = summary.sum.wrapping_add(stored.sum());
            summary.widen(bounds.min, bounds.max);
            return Ok(());
        }
        let widens = self.needs_extremes && (bounds.min < summary.min || bounds.max > summary.max);
        if count == 0 || !(widens || self.needs_sum) {
            return Ok(());
        }
        if !widens && count > bounds.rows / 2 {
            mask.assign_container(&presence);
            mask.and_not(people);
            stored.decode_present(mask, decoded)?;
            let own = stored.sum().wrapping_sub(sum(&decoded.raws));
            summary.sum = summary.sum.wrapping_add(own);
            return Ok(());
        }
        stored.decode_present(mask, decoded)?;
        summary.sum = summary.sum.wrapping_add(sum(&decoded.raws));
        if widens {
            for raw in &decoded.raws {
                summary.widen(*raw, *raw);
            }
        }
        Ok(())
    }

    /// Adds each of `people` to the summary of their cell.
    pub(super) fn add_to_cells(
        &self,
        chunk: u32,
        people: &ChunkSet,
        cells: &[u32],
        summaries: &mut [Summary],
        scratch: &mut Scratch,
    ) -> Result<(), Error> {
        let Some(section) = &self.section else {
            return Ok(());
        };
        if self.needs_sum || self.needs_extremes {
            return scratch.for_each_value(section, chunk, people, |position, raw| {
                if let Some(summary) = summaries.get_mut(cells[position] as usize) {
                    summary.add(raw);
                }
            });
        }
        scratch.people.assign(people);
        section.keep_present(chunk, &mut scratch.people)?;
        scratch.people.for_each(|position| {
            if let Some(summary) = summaries.get_mut(cells[position] as usize) {
                summary.count = summary.count.wrapping_add(1);
            }
        });
        Ok(())
    }
}

fn sum(raws: &[i64]) -> i128 {
    let add = |sum: i128, raw: &i64| sum.wrapping_add(i128::from(*raw));
    raws.iter().fold(0, add)
}
