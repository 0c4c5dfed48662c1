//! Counts the people of one chunk by one tag: per value, or per bin of values.

use super::{
    cut_table::{CutTable, WideGroup},
    histogram,
};
use crate::{
    chunk::{Arena, ChunkSet, Container},
    kernel,
    section::{self, Codes, ColumnData, Patch, StoredChunk, TagSection, ValueIndex},
};

/// How a tag's raw (stored Int64) values map to the groups by which people are counted.
#[derive(Debug, Clone, Copy)]
pub(super) enum Groups<'a> {
    /// The raw value is the group number: a bool's 0 or 1, or a string's dictionary code.
    Raw,
    /// The group is the bin between two cuts (bin boundaries).
    Cuts(&'a CutTable),
}

impl Groups<'_> {
    #[inline]
    fn of(self, raw: i64) -> usize {
        match self {
            Self::Raw => raw.cast_unsigned() as usize,
            Self::Cuts(table) => table.group(raw),
        }
    }
}

/// Counts people by the values of one tag in one chunk.
pub(super) struct ColumnCounter<'a> {
    pub(super) section: &'a TagSection,
    pub(super) chunk: u32,
    pub(super) groups: Groups<'a>,
}

impl ColumnCounter<'_> {
    /// Adds the people of `set` to the counts of their groups, and returns how many have a value.
    /// For a set tag, a person counts once for each of their strings. `raws` is a scratch buffer.
    ///
    /// # Errors
    /// [`section::Error::Corrupt`].
    pub(super) fn count(
        &self,
        set: &ChunkSet,
        counts: &mut [u32],
        arena: &mut Arena,
        raws: &mut Vec<i64>,
    ) -> Result<u32, section::Error> {
        let (patches, mut buffer) = (self.section.patches(self.chunk), arena.lend());
        let unpatched = patches.exclude(set, &mut buffer);
        let mut present = self.count_stored(unpatched, counts, arena, raws)?;
        arena.give_back(buffer);
        for (_, own) in patches.people().filter(|(at, _)| set.contains(*at)) {
            present += u32::from(own[0].raw().is_some());
            for raw in own.iter().filter_map(Patch::raw) {
                self.add(counts, raw, 1);
            }
        }
        Ok(present)
    }

    fn stored(&self) -> StoredChunk<'_> {
        self.section.stored(self.chunk)
    }

    fn count_stored(
        &self,
        set: &ChunkSet,
        counts: &mut [u32],
        arena: &mut Arena,
        raws: &mut Vec<i64>,
    ) -> Result<u32, section::Error> {
        let Some(bounds) = self.stored().bounds() else {
            return Ok(0);
        };
        let presence = self.stored().presence()?;
        let one_group = self.groups.of(bounds.min) == self.groups.of(bounds.max);
        // The few people who have a rare tag are looked up in the set, so that their positions need
        // not be expanded to a bitmap.
        if let (Container::Array(positions), false) = (presence, one_group)
            && let ColumnData::Sparse(codes) = self.stored().column()?.data
        {
            let mut indexes = arena.lend();
            indexes.assign_ranks(positions, set);
            let present = indexes.count();
            self.count_codes(&codes, &indexes, present, counts, arena, raws);
            arena.give_back(indexes);
            return Ok(present);
        }
        let mut people = arena.lend_copy(set);
        people.and_container(&presence);
        let present = people.count();
        let others = bounds.rows.saturating_sub(present);
        if present == 0 {
            // No person in the set has a value.
        } else if one_group {
            self.add(counts, bounds.min, present);
        } else if let Some(index) = self.stored().value_index()?.filter(|_| others < present) {
            self.count_all_but(&index, &people, counts, arena)?;
        } else {
            self.count_values(&people, present, counts, arena, raws)?;
        }
        arena.give_back(people);
        Ok(present)
    }

    fn add(&self, counts: &mut [u32], raw: i64, people: u32) {
        // Corrupt data that passed its checksum must not cause a panic.
        if let Some(count) = counts.get_mut(self.groups.of(raw)) {
            *count = count.wrapping_add(people);
        }
    }

    /// Counts by complement, for when `people` are most of those who have a value: adds each
    /// value's count from the value index, then subtracts the people who are not in `people`.
    fn count_all_but(
        &self,
        index: &ValueIndex<'_>,
        people: &ChunkSet,
        counts: &mut [u32],
        arena: &mut Arena,
    ) -> Result<(), section::Error> {
        for (code, all) in index.people() {
            self.add(counts, code.into(), all);
        }
        let mut others = arena.lend();
        others.assign_container(&self.stored().presence()?);
        others.and_not(people);
        let column = self.stored().column()?;
        let mut take = |raw| self.add(counts, raw, 1_u32.wrapping_neg());
        others.for_each(|position| match &column.data {
            ColumnData::Lists(lists) => lists.raws(position as u16).for_each(&mut take),
            _ => column.raw(position as u16).into_iter().for_each(&mut take),
        });
        arena.give_back(others);
        Ok(())
    }

    /// Counts by reading the column. All of `people` have a value, and `present` is their number.
    fn count_values(
        &self,
        people: &ChunkSet,
        present: u32,
        counts: &mut [u32],
        arena: &mut Arena,
        raws: &mut Vec<i64>,
    ) -> Result<(), section::Error> {
        let column = self.stored().column()?;
        match &column.data {
            ColumnData::Empty => {}
            ColumnData::Bool(truth) => {
                let mut yes = arena.lend_copy(people);
                yes.and_container(truth);
                let trues = yes.count();
                self.add(counts, 1, trues);
                self.add(counts, 0, present - trues);
                arena.give_back(yes);
            }
            ColumnData::Dense(codes) => {
                self.count_codes(codes, people, present, counts, arena, raws)
            }
            ColumnData::Lists(lists) => {
                let own = lists
                    .all()
                    .filter(|(position, _)| people.contains(*position));
                own.for_each(|(_, raw)| self.add(counts, raw, 1));
            }
            ColumnData::Sparse(codes) => {
                let mut indexes = arena.lend();
                column.code_indexes(people, &mut indexes);
                self.count_codes(codes, &indexes, present, counts, arena, raws);
                arena.give_back(indexes);
            }
        }
        Ok(())
    }

    fn count_codes(
        &self,
        codes: &Codes<'_>,
        indexes: &ChunkSet,
        present: u32,
        counts: &mut [u32],
        arena: &mut Arena,
        raws: &mut Vec<i64>,
    ) {
        if histogram::suits(codes, present) {
            let add = |raw, found| self.add(counts, raw, found);
            return histogram::count_codes(codes, indexes, arena, add);
        }
        raws.clear();
        match self.groups {
            // A range scan reads every code, so it pays off only if most of them are counted.
            Groups::Cuts(table)
                if !table.wide.is_empty() && codes.width() >= 8 && present > codes.count() / 2 =>
            {
                let mut others = arena.lend_copy(indexes);
                count_wide_groups(&table.wide, codes, &mut others, counts, arena);
                codes.gather(&others, raws);
                arena.give_back(others);
            }
            _ => codes.gather(indexes, raws),
        }
        match self.groups {
            Groups::Cuts(table) => table.count(raws, counts),
            Groups::Raw => {
                for raw in raws.iter() {
                    if let Some(count) = counts.get_mut(raw.cast_unsigned() as usize) {
                        *count = count.wrapping_add(1);
                    }
                }
            }
        }
    }
}

/// Counts those of `indexes` whose code is in one of `groups`, and removes them from `indexes`.
fn count_wide_groups(
    groups: &[WideGroup],
    codes: &Codes<'_>,
    indexes: &mut ChunkSet,
    counts: &mut [u32],
    arena: &mut Arena,
) {
    let largest = u64::MAX >> (64 - codes.width());
    for group in groups.iter().filter(|group| group.high >= codes.base()) {
        let range = codes.code_range(group.low.max(codes.base()), group.high);
        let range = range.filter(|(low, _)| *low <= largest);
        let (Some((low, high)), Some(count)) = (range, counts.get_mut(group.number)) else {
            continue;
        };
        let (mut found, high) = (arena.lend(), high.min(largest));
        kernel::range(codes.bytes(), codes.width(), low, high, found.words_mut());
        found.and(indexes);
        *count = count.wrapping_add(found.count());
        indexes.and_not(&found);
        arena.give_back(found);
    }
}
