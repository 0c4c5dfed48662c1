//! Decodes the values of many people of one chunk into a reusable buffer.

use tagma_core::schema::TagKind;

use super::{Column, ColumnData, Error, Patches, StoredChunk, TagSection};
use crate::chunk::ChunkSet;

/// The raw values of some people of one chunk. Reuse it to avoid allocations.
#[derive(Debug, Default)]
pub struct DecodedChunk {
    /// Raw values in the order of positions: 0 and 1 for a bool, dictionary codes for strings.
    pub raws: Vec<i64>,
    /// Bit `i % 64` of word `i / 64` is set if `raws[i]` is not NULL.
    pub validity: Vec<u64>,
    /// Number of NULLs in `raws`.
    pub nulls: usize,
    indexes: ChunkSet,
    scratch: ChunkSet,
    /// Scratch set of the requested people who have a value. It is allocated only when
    /// [`TagSection::decode_present`] reads a chunk that has in-memory updates.
    present: Option<ChunkSet>,
}

impl TagSection {
    /// Fills `out` with one slot per position of `mask`. A NULL slot holds 0 or the chunk's
    /// minimum. Positions beyond the section are NULL, and so are all those of a set tag.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn decode(&self, chunk: u32, mask: &ChunkSet, out: &mut DecodedChunk) -> Result<(), Error> {
        self.stored(chunk).decode(mask, out)?;
        if self.kind() != TagKind::Set {
            out.apply(self.patches(chunk), mask);
        }
        Ok(())
    }

    /// Fills only `out.raws`, with the values of those of `mask` who have one. A set tag has none.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn decode_present(
        &self,
        chunk: u32,
        mask: &ChunkSet,
        out: &mut DecodedChunk,
    ) -> Result<(), Error> {
        if self.kind() == TagKind::Set || self.patches(chunk).is_empty() {
            return self.stored(chunk).decode_present(mask, out);
        }
        let mut present = out.present.take().unwrap_or_default();
        present.assign(mask);
        self.keep_present(chunk, &mut present)?;
        self.decode(chunk, &present, out)?;
        out.present = Some(present);
        Ok(())
    }
}

impl<'a> StoredChunk<'a> {
    fn decode(self, mask: &ChunkSet, out: &mut DecodedChunk) -> Result<(), Error> {
        let column = self.scalar_column()?;
        let slots = mask.count() as usize;
        out.scratch.assign_container(&column.presence);
        out.indexes.assign(mask);
        out.indexes.rank_common(&out.scratch);
        out.nulls = slots - out.indexes.count() as usize;
        out.validity.clear();
        let words = out.indexes.word_values().take(slots.div_ceil(64));
        out.validity.extend(words);
        if let ColumnData::Dense(codes) = column.data {
            out.raws.clear();
            codes.gather(mask, &mut out.raws);
            out.raws.resize(slots, 0);
            return Ok(());
        }
        out.gather(&column, mask);
        if out.nulls > 0 {
            insert_nulls(&mut out.raws, &out.validity, slots);
        }
        Ok(())
    }

    /// As [`TagSection::decode_present`], for the stored values.
    pub(crate) fn decode_present(
        self,
        mask: &ChunkSet,
        out: &mut DecodedChunk,
    ) -> Result<(), Error> {
        out.gather(&self.scalar_column()?, mask);
        Ok(())
    }

    fn scalar_column(self) -> Result<Column<'a>, Error> {
        let column = self.column()?;
        Ok(match column.data {
            ColumnData::Lists(_) => Column::EMPTY,
            _ => column,
        })
    }
}

impl DecodedChunk {
    /// Overwrites the slots of the people of `mask` whose value an update has changed.
    fn apply(&mut self, patches: Patches<'_>, mask: &ChunkSet) {
        // `before` people of the mask are in the words below `word`.
        let (mut word, mut before) = (0, 0);
        for patch in patches.0.iter().filter(|own| mask.contains(own.position)) {
            let at = usize::from(patch.position);
            let skipped = (word..at / 64).map(|index| mask.word(index).count_ones());
            (word, before) = (at / 64, before + skipped.sum::<u32>());
            let earlier = mask.word(word) & !(u64::MAX << (at % 64));
            let slot = (before + earlier.count_ones()) as usize;
            let (validity, bit) = (&mut self.validity[slot / 64], slot % 64);
            let is_valid = patch.raw().is_some();
            self.nulls += (*validity >> bit & 1) as usize;
            self.nulls -= usize::from(is_valid);
            *validity = *validity & !(1 << bit) | u64::from(is_valid) << bit;
            self.raws[slot] = patch.raw().unwrap_or(0);
        }
    }

    /// Sets `raws` to the values of those of `mask` who have one.
    fn gather(&mut self, column: &Column<'_>, mask: &ChunkSet) {
        self.raws.clear();
        column.code_indexes(mask, &mut self.indexes);
        match &column.data {
            ColumnData::Empty | ColumnData::Lists(_) => {}
            ColumnData::Dense(codes) | ColumnData::Sparse(codes) => {
                codes.gather(&self.indexes, &mut self.raws);
            }
            ColumnData::Bool(truth) => {
                let count = self.indexes.count() as usize;
                self.scratch.assign_container(truth);
                self.indexes.rank_common(&self.scratch);
                for word in self.indexes.word_values().take(count.div_ceil(64)) {
                    let bits = (0..64_u32).map(|bit| (word >> bit & 1).cast_signed());
                    self.raws.extend(bits);
                }
                self.raws.truncate(count);
            }
        }
    }
}

/// Moves the values, one per set bit of `validity`, to the slots of those bits.
fn insert_nulls(raws: &mut Vec<i64>, validity: &[u64], slots: usize) {
    let mut from = raws.len();
    raws.resize(slots, 0);
    for (index, mut word) in validity.iter().copied().enumerate().rev() {
        while word != 0 {
            let bit = word.ilog2();
            word ^= 1 << bit;
            from -= 1;
            raws[index * 64 + bit as usize] = std::mem::take(&mut raws[from]);
        }
    }
}
