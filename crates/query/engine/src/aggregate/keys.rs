//! Counts people in the bins of a numeric key: a tag or computed value, their sampling hash (`lot`)
//! or their OneID.

use tagma_core::{
    OneId,
    segment::{Key, KeyCuts, Node, NodeKind, lot},
};

use super::{
    column::{ColumnCounter, Groups},
    cut_table::{CutTable, SLOTS_MAX},
};
use crate::{
    chunk::{Arena, ChunkSet, join},
    eval::{Error, ShardView},
};

/// The key to count people by, and the lookup table of its cuts (bin boundaries).
#[derive(Debug, Clone)]
pub(super) struct KeyCounter {
    keys: KeyCuts,
    /// The number of cuts below `i64::MIN`, and the table of the cuts that fit in an `i64`.
    stored: (usize, CutTable),
}

/// Subtracted from a `u64` sampling hash to map it to `i64` in the same order.
const LOTS_START: i128 = 1 << 63;

impl KeyCounter {
    pub(super) fn new(spec: &KeyCuts) -> Self {
        let start = match spec.key {
            Key::Lot(_) => LOTS_START,
            Key::Value(_) | Key::OneId => 0,
        };
        let cuts = || spec.cuts.iter().map(|cut| cut.saturating_sub(start));
        let below = cuts().filter(|cut| *cut < i128::from(i64::MIN)).count();
        let among = cuts().filter_map(|cut| i64::try_from(cut).ok());
        Self {
            keys: spec.clone(),
            stored: (below, CutTable::new(among.collect(), SLOTS_MAX)),
        }
    }

    pub(super) fn groups(&self) -> usize {
        self.keys.cuts.len() + 1
    }

    /// Adds the people of one chunk to the counts of their key's bins.
    pub(super) fn add(
        &self,
        (view, chunk): (&ShardView, u32),
        people: &ChunkSet,
        counts: &mut [u32],
        arena: &mut Arena,
        raws: &mut Vec<i64>,
    ) -> Result<(), Error> {
        if let Key::Value(value) = &self.keys.key
            && !matches!(value.kind, NodeKind::Tag(_))
        {
            return self.add_computed((view, chunk), value, people, counts);
        }
        let (below, table) = &self.stored;
        let Some(counts) = counts.get_mut(*below..) else {
            return Ok(());
        };
        let person = |position: usize| OneId::new(view.shard, join(chunk, position as u16));
        match &self.keys.key {
            Key::Lot(seed) => people.for_each(|position| {
                let lot = i128::from(lot(*seed, person(position))) - LOTS_START;
                add(counts, table.group(lot as i64));
            }),
            Key::OneId => people.for_each(|position| {
                add(counts, table.group(person(position).get()));
            }),
            Key::Value(value) => {
                if let Some(section) = tag_of(value, view) {
                    let groups = Groups::Cuts(table);
                    let column = ColumnCounter {
                        section,
                        chunk,
                        groups,
                    };
                    column.count(people, counts, arena, raws)?;
                }
            }
        }
        Ok(())
    }

    /// Counts by a computed key. It may not fit in an `i64`, so the cut table is not used.
    fn add_computed(
        &self,
        (view, chunk): (&ShardView, u32),
        value: &Node,
        people: &ChunkSet,
        counts: &mut [u32],
    ) -> Result<(), Error> {
        if !value.row_queries().is_empty() {
            let group_of = view.program.row_groups(chunk)?;
            let groups = people.iter().filter_map(group_of);
            groups.for_each(|group| add(counts, group));
            return Ok(());
        }
        let columns = view.program.columns(value, chunk)?;
        for position in people.iter() {
            if let Some(group) = self.keys.group(&columns.eval(value, position)?) {
                add(counts, group);
            }
        }
        Ok(())
    }
}

/// The tag's section, if `value` is a plain reference to a tag.
fn tag_of<'a>(value: &Node, view: &'a ShardView) -> Option<&'a crate::section::TagSection> {
    match value.kind {
        NodeKind::Tag(slot) => view.program.section(slot),
        _ => None,
    }
}

fn add(counts: &mut [u32], group: usize) {
    // Cuts come from a request, so invalid ones must not cause a panic.
    if let Some(count) = counts.get_mut(group) {
        *count += 1;
    }
}
