//! Keeps the people whose value is in a set, using the value index, a scan of the codes, or
//! lookups.

use super::{
    Error,
    domain::ValueSet,
    interval::{IntervalSet, Ranges},
    narrow::{Narrower, keep_absent},
    scan::{is_within, scan},
};
use crate::{
    chunk::{ChunkSet, Container},
    kernel,
    section::{ChunkBounds, Column, ColumnData, Patch, StoredChunk, TagSection},
};

/// Up to this many people of a chunk, looking each up is faster than scanning the codes (measured:
/// a scan costs as much as 500 to 1,500 lookups, depending on the width).
const LOOKED_UP_MAX: u32 = 512;

/// Scanning a chunk's 16-bit codes for one range costs as much as reading this many people from the
/// value index.
const LISTED_PER_RANGE: u32 = 2_000;

/// Scanning for more ranges than this costs no more, as they are tested with one lookup table.
const RANGES_PAID_MAX: u32 = 20;

/// The value index is used only if the ranges cover at most this many values.
const LISTS_MAX: i64 = 256;

impl Narrower<'_> {
    /// Keeps the people whose value is in `values`. `rest` has the raw values that are not in it.
    pub(super) fn keep_values(
        &mut self,
        section: &TagSection,
        (values, rest): (&ValueSet, &IntervalSet),
        set: &mut ChunkSet,
    ) -> Result<(), Error> {
        let (stored, ranges) = (section.stored(self.chunk), values.raws.ranges());
        let holds = |own: &[Patch]| {
            let raw = own[0].raw();
            raw.map_or(values.null, |raw| is_within(raw, ranges))
        };
        section.patches(self.chunk).filter(set, holds, |set| {
            self.keep_stored_values(stored, (values, rest), set)
        })
    }

    fn keep_stored_values(
        &mut self,
        stored: StoredChunk<'_>,
        (values, rest): (&ValueSet, &IntervalSet),
        set: &mut ChunkSet,
    ) -> Result<(), Error> {
        let Some(bounds) = stored.bounds() else {
            keep_absent(values.null, set);
            return Ok(());
        };
        let ranges = values.raws.meeting(bounds.min, bounds.max);
        let all = matches!(ranges, [(low, high)] if *low <= bounds.min && *high >= bounds.max);
        match (all, ranges.is_empty(), values.null) {
            (true, _, true) => {}
            (true, _, false) => set.and_container(&stored.presence()?),
            (_, true, true) => set.and_not_container(&stored.presence()?),
            (_, true, false) => set.clear(),
            _ => {
                let mut hits = self.scratch.arena.lend();
                let others = rest.meeting(bounds.min, bounds.max);
                let found = self.find(stored, bounds, (ranges, others), set, &mut hits)?;
                self.keep_found(stored, (found, &hits), values.null, set)?;
                self.scratch.arena.give_back(hits);
            }
        }
        Ok(())
    }

    /// Narrows `set` by the result of [`Self::find`], keeping people without a value if `null`.
    fn keep_found(
        &mut self,
        stored: StoredChunk<'_>,
        (found, people): (Found, &ChunkSet),
        null: bool,
        set: &mut ChunkSet,
    ) -> Result<(), Error> {
        match (found, null) {
            (Found::Inside, false) => set.and(people),
            (Found::InsideOrAbsent, false) => {
                set.and(people);
                set.and_container(&stored.presence()?);
            }
            (Found::Outside, false) => {
                set.and_not(people);
                set.and_container(&stored.presence()?);
            }
            (Found::Outside, true) => set.and_not(people),
            (Found::Inside | Found::InsideOrAbsent, true) => {
                let mut outside = self.scratch.arena.lend();
                outside.assign_container(&stored.presence()?);
                outside.and_not(people);
                set.and_not(&outside);
                self.scratch.arena.give_back(outside);
            }
        }
        Ok(())
    }

    /// Tests the values of `set` against `ranges`. Fills `people`, and returns how to interpret it.
    fn find(
        &mut self,
        stored: StoredChunk<'_>,
        bounds: ChunkBounds,
        (ranges, others): (Ranges<'_>, Ranges<'_>),
        set: &ChunkSet,
        people: &mut ChunkSet,
    ) -> Result<Found, Error> {
        if Self::read_lists(stored, bounds, ranges, people)? {
            return Ok(Found::Inside);
        }
        if Self::read_lists(stored, bounds, others, people)? {
            return Ok(Found::Outside);
        }
        let column = stored.column()?;
        let bounds = (bounds.min, bounds.max);
        let arena = &mut self.scratch.arena;
        match &column.data {
            ColumnData::Dense(codes) if set.count() > LOOKED_UP_MAX => {
                scan(codes, ranges, bounds, people.words_mut(), arena);
                // People without a value have the code of the minimum.
                if is_within(bounds.0, ranges) {
                    return Ok(Found::InsideOrAbsent);
                }
            }
            ColumnData::Sparse(codes) if set.count() > LOOKED_UP_MAX.min(codes.count() / 64) => {
                let mut ranks = arena.lend();
                scan(codes, ranges, bounds, ranks.words_mut(), arena);
                if let Container::Array(positions) = column.presence {
                    // Bit planes are padded to whole words; drop the bits after the last code.
                    ranks.truncate(codes.count());
                    let position = |rank: usize| u16::from_le_bytes(positions[rank]);
                    ranks.for_each(|rank| people.insert(position(rank)));
                } else {
                    people.assign_container(&column.presence);
                    kernel::deposit(people.words_mut(), ranks.words_mut());
                }
                arena.give_back(ranks);
            }
            _ => look_up(&column, ranges, set, people),
        }
        Ok(Found::Inside)
    }

    /// Adds the people with values in `ranges` to `hits` from the value index. Returns `false` if
    /// there is no index, or if the ranges cover too many values or people.
    fn read_lists(
        stored: StoredChunk<'_>,
        bounds: ChunkBounds,
        ranges: Ranges<'_>,
        hits: &mut ChunkSet,
    ) -> Result<bool, Error> {
        let cut = |low: i64, high: i64| (low.max(bounds.min), high.min(bounds.max));
        let values: i64 =
            ranges
                .iter()
                .map(|range| cut(range.0, range.1))
                .fold(0, |sum, (low, high)| {
                    sum.saturating_add(high.saturating_sub(low))
                        .saturating_add(1)
                });
        if values > LISTS_MAX {
            return Ok(false);
        }
        let Some(index) = stored.value_index()? else {
            return Ok(false);
        };
        let lists = || {
            let codes = ranges.iter().map(|range| cut(range.0, range.1));
            codes.flat_map(|(low, high)| index.lists(low as u32, high as u32))
        };
        let people: u32 = lists().fold(0, |sum, (people, _)| sum.saturating_add(people));
        if people > LISTED_PER_RANGE * (ranges.len() as u32).min(RANGES_PAID_MAX) {
            return Ok(false);
        }
        // The lists are far apart, so their cache misses would otherwise come one after another.
        lists().for_each(|(_, list)| list.prefetch());
        lists().for_each(|(_, list)| hits.or_container(&list));
        Ok(true)
    }
}

/// The meaning of the set that `Narrower::find` produced, for the people who were tested.
#[derive(Debug, Clone, Copy)]
enum Found {
    /// It has exactly the people whose value matches.
    Inside,
    /// It has the people whose value matches, and may also have people without a value.
    InsideOrAbsent,
    /// It has exactly the people who have a value that does not match.
    Outside,
}

fn look_up(column: &Column<'_>, ranges: Ranges<'_>, set: &ChunkSet, people: &mut ChunkSet) {
    for position in set.iter() {
        if column
            .raw(position)
            .is_some_and(|raw| is_within(raw, ranges))
        {
            people.insert(position);
        }
    }
}
