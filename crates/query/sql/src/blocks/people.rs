//! The table `people` as blocks: a row for each living person, with the values of some tags.

use std::sync::{Arc, Mutex, PoisonError};

use arrow::array::BooleanBufferBuilder;
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::Result;
use futures::{StreamExt, stream};
use tagma_blocks::{Block, Column, Numbers, People, mask_where};
use tagma_core::{OneId, Ordinal};
use tagma_engine::chunk::{CHUNK_ORDINALS, ChunkSet, join, split};

use super::frames::{BlockSource, FRAME_ROWS};
use crate::tables::{PeopleTable, TagReader};

/// The values of a block, at most.
const VALUES_MAX: usize = 1 << 20;

/// Some tags of the table `people`.
#[derive(Debug, Clone)]
pub(crate) struct PeopleColumns {
    table: PeopleTable,
    /// The type of each, and its values if a version is published.
    tags: Vec<(DataType, Option<Arc<dyn TagReader>>)>,
    /// The last chunk of which people were looked up, and who of it is in the table.
    chunk: Arc<Mutex<(Option<u32>, ChunkSet)>>,
}

impl PeopleColumns {
    pub(crate) fn new(table: &PeopleTable, fields: &[FieldRef]) -> Result<Self> {
        let mut tags = Vec::with_capacity(fields.len());
        for field in fields {
            tags.push((field.data_type().clone(), table.source.tag(field.name())?));
        }
        let table = table.clone();
        let chunk = Arc::default();
        Ok(Self { table, tags, chunk })
    }

    /// The blocks of all living people.
    pub(crate) fn blocks(self) -> Result<BlockSource> {
        let empty = self.block(&[])?;
        let rows = FRAME_ROWS.min(VALUES_MAX.div_ceil(self.tags.len().max(1)));
        let mut next = Some(0);
        let mut read = move || -> Result<Option<Block>> {
            let mut ordinals = Vec::with_capacity(rows);
            if let Some(from) = next {
                self.table.source.alive(from, rows, &mut ordinals)?;
            }
            next = ordinals
                .last()
                .and_then(|last: &Ordinal| last.checked_add(1));
            Ok(Some(self.block(&ordinals)?).filter(|block| block.rows() > 0))
        };
        let blocks = stream::iter(std::iter::from_fn(move || read().transpose())).boxed();
        Ok(BlockSource { empty, blocks })
    }

    fn first_oneid(&self) -> i64 {
        OneId::new(self.table.shard, 0).get()
    }

    fn tag(&self, position: usize, ordinals: &[Ordinal]) -> Result<Column> {
        let (data_type, reader) = &self.tags[position];
        let mut column = match reader.as_ref().filter(|_| !ordinals.is_empty()) {
            Some(reader) => Column::from_arrow(&reader.read_compact(ordinals)?)?,
            None => Column::of_nulls(data_type, ordinals.len())?,
        };
        // It has the session's time zone.
        column.data_type = data_type.clone();
        Ok(column)
    }

    /// Whether each of `positions` in `chunk` is a person of the table.
    fn living(&self, chunk: u32, positions: &[u16]) -> Result<BooleanBuffer> {
        let mut known = self.chunk.lock().unwrap_or_else(PoisonError::into_inner);
        let (number, people) = &mut *known;
        if *number != Some(chunk) {
            *number = None;
            self.table.alive_in(chunk, people)?;
            *number = Some(chunk);
        }
        Ok(mask_where(positions, |position| people.contains(position)))
    }

    fn block(&self, ordinals: &[Ordinal]) -> Result<Block> {
        let columns = (0..self.tags.len()).map(|position| self.tag(position, ordinals));
        let columns = columns.collect::<Result<_>>()?;
        let first = self.first_oneid();
        let oneid = |ordinal: &Ordinal| first + i64::from(*ordinal);
        let [min, max] = [ordinals.first(), ordinals.last()].map(|own| own.map_or(first, oneid));
        let people = Numbers::bounded(Vec::from_iter(ordinals.iter().map(oneid)), min, max);
        Ok(Block { people, columns })
    }
}

impl People for PeopleColumns {
    fn width(&self) -> usize {
        self.tags.len()
    }

    fn contains(&self, oneids: &Numbers) -> tagma_blocks::Result<BooleanBuffer> {
        let first = self.first_oneid();
        // The slots of guests are outside the shard's range.
        let mut row = oneids.rows_below(first);
        let end = oneids.rows_below(first + i64::from(Ordinal::MAX) + 1);
        let mut found = BooleanBufferBuilder::new(oneids.rows());
        found.append_n(row, false);
        while row < end {
            let (chunk, _) = split((oneids.value(row) - first) as Ordinal);
            let start = first + i64::from(join(chunk, 0));
            let next = oneids.rows_below(start + i64::from(CHUNK_ORDINALS));
            let own = oneids.slice(row, next - row);
            found.append_buffer(&self.living(chunk, &own.map(|oneid| (oneid - start) as u16))?);
            row = next;
        }
        found.append_n(oneids.rows() - end, false);
        Ok(found.finish())
    }

    fn column(&self, position: usize, oneids: &Numbers) -> tagma_blocks::Result<Column> {
        Ok(self.tag(position, &oneids.distances(self.first_oneid()))?)
    }
}
