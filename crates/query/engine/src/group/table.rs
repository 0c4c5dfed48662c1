//! The layout of a grouping's cells (one per combination of key values), and the table that
//! accumulates counts and summaries in them.

use std::{ops::Range, sync::Arc};

use super::{
    key::{Key, Scratch, locate},
    summary::{Measure, Summary},
};
use crate::{
    chunk::{CHUNK_ORDINALS, ChunkSet},
    eval::{Error, Evaluator, ShardView},
    section::{self, TagSection},
};

/// Bytes of the buffers for one chunk: a cell and a raw value per position.
const SCRATCH_BYTES: usize = CHUNK_ORDINALS as usize * 12;

/// What to group by and what to summarize in one shard. Immutable; share it between threads.
#[derive(Debug)]
pub struct Grouping {
    keys: Vec<Key>,
    measures: Vec<Measure>,
    cells: u32,
}

impl Grouping {
    /// Groups by `keys`, none of which is a set tag. A key without a section is always NULL.
    /// Returns `None` if the keys have 2³² or more combinations, or if a measure needs the minimum
    /// or maximum of a text tag to which updates have added strings, whose codes are unordered.
    pub fn new(keys: Vec<Option<Arc<TagSection>>>, measures: Vec<Measure>) -> Option<Self> {
        let compared = measures.iter().filter(|measure| measure.needs_extremes);
        let mut compared = compared.filter_map(|measure| measure.section.as_deref());
        if compared.any(TagSection::has_added_texts) {
            return None;
        }
        let mut keys: Vec<Key> = keys.into_iter().map(Key::new).collect::<Option<_>>()?;
        let mut cells = 1_u32;
        for key in &mut keys {
            key.stride = cells;
            cells = cells.checked_mul(key.digits)?;
        }
        Some(Self {
            keys,
            measures,
            cells,
        })
    }

    /// Bytes that one [`GroupTable`] uses.
    pub fn table_bytes(&self) -> usize {
        let cell_bytes = 2 * size_of::<u32>() + self.measures.len() * size_of::<Summary>();
        let cells = cell_bytes.saturating_mul(self.cells as usize);
        cells.saturating_add(SCRATCH_BYTES)
    }
}

/// The counts and summaries of each group, for some chunks of one shard. Each thread has its own.
pub struct GroupTable {
    grouping: Arc<Grouping>,
    /// The cells that have people, in order of first appearance.
    occupied: Vec<u32>,
    /// Number of people, by cell.
    people: Vec<u32>,
    /// The summaries, indexed by measure and then by cell.
    summaries: Vec<Vec<Summary>>,
    /// The cell of each position of the current chunk.
    located: Vec<u32>,
    scratch: Scratch,
}

impl GroupTable {
    /// An empty table. Check [`Grouping::table_bytes`] first.
    pub fn new(grouping: Arc<Grouping>) -> Self {
        let cells = grouping.cells as usize;
        Self {
            occupied: Vec::new(),
            people: vec![0; cells],
            summaries: vec![vec![Summary::EMPTY; cells]; grouping.measures.len()],
            located: Vec::new(),
            scratch: Scratch::default(),
            grouping,
        }
    }

    /// Adds the people of `chunks` who are in the segment of `view`. Add chunks in ascending order.
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`].
    pub fn add(&mut self, view: &ShardView, chunks: Range<u32>) -> Result<(), Error> {
        let mut added = Ok(());
        Evaluator::new(view).each_member_set(chunks, |chunk, people| {
            if added.is_ok() {
                added = self.add_chunk(chunk, people);
            }
        })?;
        Ok(added?)
    }

    fn add_chunk(&mut self, chunk: u32, people: &ChunkSet) -> Result<(), section::Error> {
        let count = people.count();
        if count == 0 {
            return Ok(());
        }
        let grouping: &Grouping = &self.grouping;
        let measures = grouping.measures.iter().zip(&mut self.summaries);
        let (counts, occupied) = (self.people.as_mut_slice(), &mut self.occupied);
        if let [total] = counts {
            occupied.resize(1, 0);
            *total += count;
            for (measure, summaries) in measures {
                measure.add_to_one(chunk, people, &mut summaries[0], &mut self.scratch)?;
            }
            return Ok(());
        }
        self.located.resize(CHUNK_ORDINALS as usize, 0);
        let cells = self.located.as_mut_slice();
        locate(&grouping.keys, chunk, people, cells, &mut self.scratch)?;
        count_cells(people, cells, counts, occupied);
        for (measure, summaries) in measures {
            measure.add_to_cells(chunk, people, cells, summaries, &mut self.scratch)?;
        }
        Ok(())
    }

    /// Adds a table of the same grouping over later chunks.
    pub fn merge(&mut self, later: &Self) {
        for cell in &later.occupied {
            let index = *cell as usize;
            if self.people[index] == 0 {
                self.occupied.push(*cell);
            }
            self.people[index] += later.people[index];
            for (own, other) in self.summaries.iter_mut().zip(&later.summaries) {
                own[index].merge(&other[index]);
            }
        }
    }

    /// The cells that have people, ordered by their first ordinal. Without keys, the only cell
    /// is 0.
    pub fn occupied(&self) -> &[u32] {
        &self.occupied
    }

    /// The raw value of key number `key` in a cell; `None` for NULL.
    pub fn key(&self, key: usize, cell: u32) -> Option<i64> {
        self.grouping.keys[key].raw(cell)
    }

    /// Number of people in a cell.
    pub fn people(&self, cell: u32) -> u32 {
        self.people[cell as usize]
    }

    /// The summary of measure number `measure` in a cell.
    pub fn summary(&self, measure: usize, cell: u32) -> &Summary {
        &self.summaries[measure][cell as usize]
    }
}

/// Counts `people` by cell, and appends to `occupied` the cells that were empty.
///
/// Not inlined, so that the slices stay in registers.
#[inline(never)]
fn count_cells(people: &ChunkSet, cells: &[u32], counts: &mut [u32], occupied: &mut Vec<u32>) {
    for (block, mut word) in cells.as_chunks::<64>().0.iter().zip(people.word_values()) {
        if word == u64::MAX {
            for [a, b, c, d] in block.as_chunks::<4>().0 {
                count_cell(*a, counts, occupied);
                count_cell(*b, counts, occupied);
                count_cell(*c, counts, occupied);
                count_cell(*d, counts, occupied);
            }
            continue;
        }
        while word != 0 {
            count_cell(block[word.trailing_zeros() as usize % 64], counts, occupied);
            word &= word - 1;
        }
    }
}

#[inline(always)]
fn count_cell(cell: u32, counts: &mut [u32], occupied: &mut Vec<u32>) {
    // Corruption that no checksum has detected must not cause a panic.
    if let Some(count) = counts.get_mut(cell as usize) {
        let before = *count;
        *count = before.wrapping_add(1);
        if before == 0 {
            occupy(cell, occupied);
        }
    }
}

#[cold]
fn occupy(cell: u32, occupied: &mut Vec<u32>) {
    occupied.push(cell);
}
