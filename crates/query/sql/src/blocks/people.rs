//! The table `people` as blocks: a row for each living person, with the values of some tags.

use std::sync::Arc;

use arrow::datatypes::{DataType, SchemaRef};
use datafusion::common::Result;
use futures::{StreamExt, stream};
use tagma_blocks::{Block, Column, Numbers};
use tagma_core::{OneId, Ordinal};

use super::frames::{BlockSource, FRAME_ROWS};
use crate::tables::{PeopleTable, TagReader};

/// The values of a block, at most.
const VALUES_MAX: usize = 1 << 20;

/// A tag's type, and its values if a version is published.
type TagColumn = (DataType, Option<Arc<dyn TagReader>>);

/// The blocks of `table`, with the columns of `tags`.
pub(crate) fn people_blocks(table: &PeopleTable, tags: &SchemaRef) -> Result<BlockSource> {
    let mut columns: Vec<TagColumn> = Vec::with_capacity(tags.fields().len());
    for field in tags.fields() {
        columns.push((field.data_type().clone(), table.source.tag(field.name())?));
    }
    let empty = block_of(table, &columns, &[])?;
    let rows = FRAME_ROWS.min(VALUES_MAX.div_ceil(columns.len().max(1)));
    let table = table.clone();
    let mut next = Some(0);
    let mut read = move || -> Result<Option<Block>> {
        let mut ordinals = Vec::with_capacity(rows);
        if let Some(from) = next {
            table.source.alive(from, rows, &mut ordinals)?;
        }
        next = ordinals
            .last()
            .and_then(|last: &Ordinal| last.checked_add(1));
        let block = block_of(&table, &columns, &ordinals)?;
        Ok(Some(block).filter(|block| block.rows() > 0))
    };
    let blocks = stream::iter(std::iter::from_fn(move || read().transpose())).boxed();
    Ok(BlockSource { empty, blocks })
}

fn block_of(table: &PeopleTable, tags: &[TagColumn], ordinals: &[Ordinal]) -> Result<Block> {
    let mut columns = Vec::with_capacity(tags.len());
    for (data_type, reader) in tags {
        let mut column = match reader.as_ref().filter(|_| !ordinals.is_empty()) {
            Some(reader) => Column::from_arrow(&reader.read_compact(ordinals)?)?,
            None => Column::of_nulls(data_type, ordinals.len())?,
        };
        // It has the session's time zone.
        column.data_type = data_type.clone();
        columns.push(column);
    }
    let first = OneId::new(table.shard, 0).get();
    let oneid = |ordinal: &Ordinal| first + i64::from(*ordinal);
    let [min, max] = [ordinals.first(), ordinals.last()].map(|own| own.map_or(first, oneid));
    let people = Numbers::bounded(Vec::from_iter(ordinals.iter().map(oneid)), min, max);
    Ok(Block { people, columns })
}
