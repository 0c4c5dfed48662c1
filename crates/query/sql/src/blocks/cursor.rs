//! `BlockCursor`: reads stored rows in the order of their people, and makes blocks of them.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::SchemaRef;
use datafusion::common::{DataFusionError, Result, internal_datafusion_err};
use datafusion::execution::TaskContext;
use datafusion::logical_expr::Expr;
use tagma_blocks::{Block, Column, Numbers, person_order};
use tagma_core::schema::{TableKind, TableSchema};

use crate::arrow_types::{ONEID, SEQ, stored_schema};
use crate::run::{Bounds, Keys, sort_columns};
use crate::tables::orders::{WindowRead, WindowScan};
use crate::tables::{TableAt, sort_order};

/// Windows with few rows are joined until a block has as many as so many batches.
const BLOCK_BATCHES_MIN: usize = 4;

/// Which rows and columns a cursor returns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CursorRead {
    /// Stored columns.
    pub(super) names: Vec<String>,
    /// Rows for which one of these is not true may be skipped.
    pub(super) filters: Vec<Expr>,
    /// If set, only the rows of these ascending people.
    pub(super) among: Option<Arc<[i64]>>,
    /// Whether each person's rows are in the table's order.
    pub(super) is_ordered: bool,
}

pub(super) struct BlockCursor {
    pub(super) read: CursorRead,
    table: Arc<TableSchema>,
    stored: SchemaRef,
    scan: WindowScan,
    rows_min: usize,
    /// The rows that have been read, and not returned.
    rest: Block,
    /// All rows below this `oneid` have been read.
    frontier: i64,
    /// The people whose rows are still to be returned.
    pub(super) oneids: Range<i64>,
}

impl BlockCursor {
    pub(super) async fn open(
        context: &TaskContext,
        at: &TableAt,
        read: CursorRead,
        oneids: Range<i64>,
    ) -> Result<Self> {
        let table = Arc::clone(&at.schema);
        let mut names = read.names.clone();
        if needs_sort(&table, &read) {
            names.extend(sort_columns(&table).into_iter().map(|(name, _)| name));
        }
        let windows = WindowRead {
            names,
            filters: read.filters.clone(),
            oneids: Bounds {
                min: oneids.start,
                max: oneids.end - 1,
            },
            among: read.among.clone(),
        };
        Ok(Self {
            scan: WindowScan::open(context, at, windows).await?,
            rows_min: BLOCK_BATCHES_MIN * context.session_config().batch_size(),
            rest: empty_block(&table, &read.names)?,
            stored: stored_schema(&table),
            frontier: oneids.start,
            oneids,
            table,
            read,
        })
    }

    /// The rows of the next people below `limit`, who end at the new start of [`Self::oneids`].
    pub(super) async fn next(&mut self, limit: i64) -> Result<Block> {
        if self.frontier <= self.oneids.start {
            self.fill(limit).await?;
        }
        self.oneids.start = self.frontier.min(limit);
        Ok(self.rest.take_below(self.oneids.start))
    }

    /// The rows of all of `oneids`, which must not precede [`Self::oneids`].
    pub(super) async fn read(&mut self, oneids: &Range<i64>) -> Result<Block> {
        let mut parts = vec![self.next(oneids.end).await?.within(oneids)];
        while self.oneids.start < oneids.end {
            parts.push(self.next(oneids.end).await?.within(oneids));
        }
        Ok(Block::concat(&parts)?)
    }

    async fn fill(&mut self, limit: i64) -> Result<()> {
        let mut batches = Vec::new();
        let mut rows = 0;
        while rows < self.rows_min && self.frontier < limit {
            let window = self.scan.next().await?;
            let (end, own) = window.unwrap_or((i64::MAX, Vec::new()));
            self.frontier = end;
            rows += own.iter().map(RecordBatch::num_rows).sum::<usize>();
            batches.extend(own);
        }
        if rows > 0 {
            self.rest = self.block_of(&batches)?;
        }
        Ok(())
    }

    fn block_of(&self, batches: &[RecordBatch]) -> Result<Block> {
        let column = |name: &str| -> Result<Column> {
            let data_type = self.stored.field_with_name(name)?.data_type();
            let parts = batches.iter();
            let parts = parts.map(|batch| WindowScan::column(batch, name, data_type));
            Ok(Column::from_parts(&parts.collect::<Result<Vec<_>>>()?)?)
        };
        let people = column(ONEID)?.numbers().cloned();
        let columns = self.read.names.iter().map(|name| column(name));
        let block = Block {
            people: people.ok_or_else(|| internal_datafusion_err!("a OneID is not a number"))?,
            columns: columns.collect::<Result<_>>()?,
        };
        let mut order = None;
        if needs_sort(&self.table, &self.read) {
            let time = self.table.time.as_ref().map(|time| time.as_str());
            let mut keys: Vec<(&str, ArrayRef)> = Vec::new();
            for name in [ONEID, SEQ].into_iter().chain(time) {
                keys.push((name, column(name)?.to_arrow()?));
            }
            let keys = Keys::new(&self.table, &RecordBatch::try_from_iter(keys)?);
            let keys = keys.map_err(|error| DataFusionError::External(Box::new(error)))?;
            order = Some(sort_order(&keys));
        }
        match order.or_else(|| person_order(&block.people)) {
            Some(order) => Ok(block.take(&order)?),
            None => Ok(block),
        }
    }
}

/// An attribute table has one row for each person.
fn needs_sort(table: &TableSchema, read: &CursorRead) -> bool {
    read.is_ordered && table.kind != TableKind::Attributes
}

/// A block without rows, with the stored columns `names` of `table`.
pub(super) fn empty_block(table: &TableSchema, names: &[String]) -> Result<Block> {
    let stored = stored_schema(table);
    let mut columns = Vec::with_capacity(names.len());
    for name in names {
        columns.push(Column::of_nulls(
            stored.field_with_name(name)?.data_type(),
            0,
        )?);
    }
    let people = Numbers::constant(0, 0);
    Ok(Block { people, columns })
}
