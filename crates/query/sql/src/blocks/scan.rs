//! The blocks of a table at the index of a query: from the cache, from storage, or from both.
//!
//! | A range of people | What the scan does |
//! | --- | --- |
//! | Has no block | Reads all its rows and keeps them, or reads those that the filters leave |
//! | Lacks a column | Reads that column. The order of rows is total, so it fits the others |
//! | Has changed people | Replaces their rows, from the earliest changed time on |

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use datafusion::common::{Result, internal_datafusion_err};
use datafusion::execution::TaskContext;
use datafusion::logical_expr::Expr;
use futures::{FutureExt, StreamExt, TryStreamExt, stream};
use tagma_blocks::{Block, Column, Groups, mask_where, set_rows};
use tagma_core::schema::TableKind;
use tagma_core::{LogIndex, OneId};
use tagma_engine::OrdinalSet;

use super::cache::{BlockCache, CacheEntry, TableKey};
use super::changes::{change_time, changed_people};
use super::cursor::{BlockCursor, CursorRead, empty_block};
use super::frames::BlockSource;
use super::kept_table::{Found, KeptBlock};
use crate::arrow_types::ONEID;
use crate::run::Bounds;
use crate::runtime::SqlRuntime;
use crate::tables::orders::time_filter;
use crate::tables::{ChangedPeople, TableAt};

/// Every person and guest.
pub(crate) const ALL_ONEIDS: Range<i64> = 0..i64::MAX;

/// An event table is kept once several scans have read one part in so many of its rows. Most are
/// large, and are read in small parts or once a night.
const STREAMED_EVENT_PARTS: u64 = 8;

/// The same for another table, unless one scan reads all of it. Its rows cost more to stream,
/// because their versions are merged.
const STREAMED_PARTS: u64 = 64;

/// A block has about this many rows, and this many bytes for each value.
const BLOCK_ROWS: u64 = 1 << 18;
const VALUE_BYTES: u64 = 4;

/// While changes arrive more often, a kept block stays as it is, and each scan replaces the rows of
/// the changed people. That ends when it has one such person for so many rows.
const QUIET_INTERVAL: Duration = Duration::from_secs(2);
const ROWS_PER_REPLACED_PERSON: usize = 256;

/// What a scan returns.
#[derive(Debug, Clone)]
pub(crate) struct BlockRead {
    /// See [`TableAt::resolved`].
    pub(crate) at: TableAt,
    /// Stored columns, each once.
    pub(crate) names: Vec<String>,
    /// Rows for which one of these is not true may be skipped.
    pub(crate) filters: Vec<Expr>,
    pub(crate) oneids: Range<i64>,
    /// The only people whose rows are returned; `None`: all.
    pub(crate) row_scope: Option<Arc<OrdinalSet>>,
    /// Whether each person's rows must be in the table's order.
    pub(crate) needs_order: bool,
}

struct BlockScan {
    context: Arc<TaskContext>,
    /// Its `oneids` are those that have not been returned.
    read: BlockRead,
    entry: Option<CacheEntry>,
    /// Whether what is missing is added to the entry.
    is_keeping: bool,
    /// The table's stored rows, if it has an entry.
    stored_rows: u64,
    /// For whole ranges, and for changed people.
    cursors: [Option<BlockCursor>; 2],
    /// The position of the time among the columns, and the first that passes the filters.
    first_time: Option<(usize, i64)>,
    /// The people who have changed since an index.
    changed: Option<(LogIndex, Arc<[i64]>)>,
}

/// The blocks of `read`. Nothing is read before the stream is polled.
pub(crate) fn table_blocks(read: BlockRead, context: &Arc<TaskContext>) -> Result<BlockSource> {
    let empty = empty_block(&read.at.schema, &read.names)?;
    if !read.at.may_have_rows() {
        let blocks = stream::empty().boxed();
        return Ok(BlockSource { empty, blocks });
    }
    let opening = BlockScan::open(Arc::clone(context), read).boxed();
    let blocks = stream::once(opening).map_ok(|scan| stream::try_unfold(scan, BlockScan::next));
    let blocks = blocks.try_flatten().boxed();
    Ok(BlockSource { empty, blocks })
}

impl BlockRead {
    /// The stored column `name` in its frames, which is added to those that it reads.
    pub(crate) fn column(&mut self, name: &str) -> tagma_blocks::Expr {
        if name == ONEID {
            return tagma_blocks::Expr::PERSON;
        }
        let known = self.names.iter().position(|own| own == name);
        tagma_blocks::Expr::input(known.unwrap_or_else(|| {
            self.names.push(name.to_owned());
            self.names.len() - 1
        }))
    }

    /// Its columns, and the time by which kept blocks are repaired.
    fn kept_names(&self) -> Vec<String> {
        let mut names = self.names.clone();
        let time = change_time(&self.at.schema).map(ToString::to_string);
        names.extend(time.filter(|time| !self.names.contains(time)));
        names
    }
}

impl BlockScan {
    async fn open(context: Arc<TaskContext>, read: BlockRead) -> Result<Self> {
        let at = &read.at;
        let runtime = context.session_config().get_extension::<SqlRuntime>();
        // A table that shows `_seq` would be kept as a second copy, and its new rows are few.
        let key = TableKey::of(at).filter(|_| !at.skips_earlier_arrivals(&read.filters));
        let known = runtime.as_ref().zip(key);
        let entry = known.and_then(|(own, key)| {
            own.extension::<BlockCache>()
                .open(key, at.index, &read.kept_names())
        });
        let mut is_keeping = false;
        let stored_rows = entry.as_ref().map_or(0, |_| at.row_count());
        if let Some((entry, runtime)) = entry.as_ref().zip(runtime) {
            if let Some((newest, is_empty)) = entry.with(|table| (table.newest, table.is_empty()))
                && newest < at.index
            {
                let mut people = None;
                if !is_empty {
                    people = changed_people(&runtime, at, newest).boxed().await?;
                }
                entry.with(|table| table.record(newest..at.index, people));
            }
            is_keeping = is_worth_keeping(entry, &read, stored_rows);
        }
        let time = at.schema.time.as_ref();
        let time = time.and_then(|time| read.names.iter().position(|own| own == time.as_str()));
        let times = entry.as_ref().and_then(|_| at.times_passing(&read.filters));
        Ok(Self {
            first_time: time.zip(times.map(|times| times.min)),
            context,
            read,
            entry,
            is_keeping,
            stored_rows,
            cursors: [None, None],
            changed: None,
        })
    }

    async fn next(mut self) -> Result<Option<(Block, Self)>> {
        while !self.read.oneids.is_empty() {
            let wanted = self.read.oneids.clone();
            let index = self.read.at.index;
            let entry = self.entry.as_ref();
            let find = |entry: &CacheEntry| {
                entry.with(|table| table.covers(index).then(|| table.find(wanted.start, index)))
            };
            let (block, end) = match entry.and_then(find).flatten() {
                Some(Found::Block(kept, changed)) => self.completed(kept, changed).await?,
                Some(Found::Gap(end)) if self.has_room(self.read.names.len()) => {
                    self.built(end.min(wanted.end)).await?
                }
                Some(Found::Gap(end)) => self.streamed(end.min(wanted.end)).await?,
                None => self.streamed(wanted.end).await?,
            };
            self.read.oneids.start = end;
            let block = self.in_scope(block.within(&wanted))?;
            if block.rows() > 0 {
                return Ok(Some((block, self)));
            }
            tokio::task::consume_budget().await;
        }
        Ok(None)
    }

    /// Whether another block with so many columns is kept. After a refusal, none is.
    fn has_room(&mut self, columns: usize) -> bool {
        let rows = BLOCK_ROWS.min(self.stored_rows);
        let bytes = (rows * VALUE_BYTES) as usize * (columns + 1);
        let entry = self.entry.as_ref().filter(|_| self.is_keeping);
        self.is_keeping = entry.is_some_and(|entry| entry.admits(bytes));
        self.is_keeping
    }

    /// The next rows below `limit` that may pass the filters, and where their people end.
    async fn streamed(&mut self, limit: i64) -> Result<(Block, i64)> {
        let read = CursorRead {
            names: self.read.names.clone(),
            filters: self.read.filters.clone(),
            among: None,
            is_ordered: self.read.needs_order,
        };
        let cursor = self.cursor(read, self.read.oneids.start..limit).await?;
        Ok((cursor.next(limit).await?, cursor.oneids.start))
    }

    /// All rows of the next people below `limit`, which are kept, and where those end.
    async fn built(&mut self, limit: i64) -> Result<(Block, i64)> {
        let start = self.read.oneids.start;
        let names = self.read.kept_names();
        let cursor = self.cursor(whole(&names, None), start..limit).await?;
        let block = cursor.next(limit).await?.packed()?;
        let end = cursor.oneids.start;
        self.kept(KeptBlock {
            oneids: start..end,
            index: self.read.at.index,
            people: block.people,
            columns: Arc::new(names.into_iter().zip(block.columns).collect()),
            newest: Arc::default(),
        })
    }

    /// The rows of `kept` at the query's index, at which those of `changed` differ.
    async fn completed(
        &mut self,
        mut kept: KeptBlock,
        changed: ChangedPeople,
    ) -> Result<(Block, i64)> {
        let index = self.read.at.index;
        let is_current = changed.oneids.is_empty();
        let end = kept.oneids.end;
        let block = kept.block(&self.read.names);
        if is_current && let Some(block) = block {
            return Ok((self.narrowed(&kept, block)?, end));
        }
        let names = self.read.names.clone();
        if let Some(block) = block
            && (kept.index > index || !self.should_rewrite(&kept, &changed.oneids))
        {
            let block = self.narrowed(&kept, block)?;
            return Ok((self.replaced(&kept, block, &names, &changed).await?, end));
        }
        let mut missing = names;
        missing.retain(|name| !kept.columns.contains_key(name));
        let is_newer = kept.index > index && !is_current;
        if is_newer || !(missing.is_empty() || self.has_room(missing.len())) {
            return self.streamed(end.min(self.read.oneids.end)).await;
        }
        if !is_current {
            let names = Vec::from_iter(kept.columns.keys().cloned());
            let all = Block {
                people: kept.people.clone(),
                columns: kept.columns.values().cloned().collect(),
            };
            let block = self
                .replaced(&kept, all, &names, &changed)
                .await?
                .repacked()?;
            kept.index = index;
            kept.people = block.people;
            kept.columns = Arc::new(names.into_iter().zip(block.columns).collect());
        }
        if !missing.is_empty() {
            let cursor = self.cursor(whole(&missing, None), kept.oneids.clone());
            let block = cursor.await?.read(&kept.oneids).await?.packed()?;
            if block.people.values() != kept.people.values() {
                tracing::error!(table = %self.read.at.schema.name, "a kept block is outdated");
                return self.rebuilt(kept.oneids).await;
            }
            Arc::make_mut(&mut kept.columns).extend(missing.into_iter().zip(block.columns));
        }
        self.kept(kept)
    }

    /// Drops all blocks of the table, and reads on from storage.
    async fn rebuilt(&mut self, oneids: Range<i64>) -> Result<(Block, i64)> {
        if let Some(entry) = self.entry.take() {
            entry.with(|table| table.clear());
        }
        self.streamed(oneids.end.min(self.read.oneids.end)).await
    }

    fn should_rewrite(&self, kept: &KeptBlock, changed: &[i64]) -> bool {
        let entry = self.entry.as_ref();
        let last = entry.and_then(|entry| entry.with(|table| table.last_change()));
        changed.len() * ROWS_PER_REPLACED_PERSON > kept.people.rows()
            || last
                .flatten()
                .is_none_or(|at| at.elapsed() > QUIET_INTERVAL)
    }

    /// At least those rows of `block`, which is of `kept`, whose times may pass the filters.
    fn narrowed(&mut self, kept: &KeptBlock, block: Block) -> Result<Block> {
        let Some(first) = self.first_time else {
            return Ok(block);
        };
        let may_grow = self.has_room(self.read.names.len());
        let mut newest = kept.newest();
        let before = newest.bytes();
        let block = newest.since(&block, &self.read.names, first, may_grow)?;
        let has_grown = newest.bytes() != before;
        drop(newest);
        if let Some(entry) = self.entry.as_ref().filter(|_| has_grown) {
            entry.with(|table| table.count_bytes());
        }
        Ok(block)
    }

    /// `block`, the columns `names` of `kept`, with the current rows of the `changed` people.
    async fn replaced(
        &mut self,
        kept: &KeptBlock,
        block: Block,
        names: &[String],
        changed: &ChangedPeople,
    ) -> Result<Block> {
        let people = changed.oneids.as_slice();
        let is_known = |(since, all): &(LogIndex, Arc<[i64]>)| {
            *since == kept.index && people.iter().all(|own| all.binary_search(own).is_ok())
        };
        let among = match self.changed.take().filter(is_known) {
            Some((_, all)) => all,
            None => {
                let index = self.read.at.index;
                let later = kept.oneids.end..i64::MAX;
                let entry = self.entry.as_ref();
                let later =
                    entry.and_then(|own| own.with(|t| t.changed(kept.index, index, &later)));
                [people, &later.unwrap_or_default().oneids].concat().into()
            }
        };
        self.changed = Some((kept.index, Arc::clone(&among)));
        let mut read = whole(names, Some(among));
        let table = Arc::clone(&self.read.at.schema);
        let time = change_time(&table).filter(|_| changed.first_time > i64::MIN);
        let times = time.and_then(
            |time| match names.iter().position(|own| own == time.as_str()) {
                Some(position) => block.columns.get(position),
                None => kept.columns.get(time.as_str()),
            },
        );
        // Rows without a time come last, and so would be out of order.
        let times = times.filter(|own| own.nulls.is_none());
        let Some((time, times)) = time.zip(times.and_then(Column::numbers)) else {
            let cursor = self.cursor(read, kept.oneids.clone());
            let fresh = cursor.await?.read(&kept.oneids).await?;
            return Ok(block.replaced(people, |_| true, fresh)?);
        };
        let period = Bounds {
            min: changed.first_time,
            max: i64::MAX,
        };
        read.names.push(time.to_string());
        read.filters.push(time_filter(&table, time, period));
        let cursor = self.cursor(read, kept.oneids.clone());
        let mut fresh = cursor.await?.read(&kept.oneids).await?;
        // The filter only skips sections.
        if let Some(own) = fresh.columns.pop()
            && let Some(numbers) = own.numbers()
        {
            let is_late = &numbers.within(period.min, period.max) & &own.valid_rows();
            fresh = fresh.take(&set_rows(&is_late))?;
        }
        Ok(block.replaced(people, |row| times.value(row) >= period.min, fresh)?)
    }

    /// Keeps `block`, unless new people have made it too large, and returns the query's columns.
    fn kept(&mut self, mut block: KeptBlock) -> Result<(Block, i64)> {
        let people = &block.people;
        let is_too_large = people.rows() as u64 > 4 * BLOCK_ROWS
            && people.rows_below(people.value(people.rows() - 1)) as u64 > 4 * BLOCK_ROWS;
        if let Some(entry) = &self.entry {
            entry.with(|table| {
                if is_too_large {
                    table.remove(&block.oneids);
                } else {
                    table.insert(&mut block);
                }
            });
        }
        let rows = block.block(&self.read.names);
        let rows = rows.ok_or_else(|| internal_datafusion_err!("a column is not kept"))?;
        Ok((rows, block.oneids.end))
    }

    /// A cursor that is at the start of `oneids`, or before it if it reads changed people.
    async fn cursor(&mut self, read: CursorRead, oneids: Range<i64>) -> Result<&mut BlockCursor> {
        let skips = read.among.is_some();
        let slot = &mut self.cursors[usize::from(skips)];
        let open = slot.take().filter(|cursor| {
            let start = cursor.oneids.start;
            let is_there = start == oneids.start || (skips && start < oneids.start);
            is_there && oneids.end <= cursor.oneids.end && cursor.read == read
        });
        if let Some(cursor) = open {
            return Ok(slot.insert(cursor));
        }
        let oneids = oneids.start..oneids.end.max(self.read.oneids.end);
        let opening = BlockCursor::open(&self.context, &self.read.at, read, oneids);
        Ok(slot.insert(opening.boxed().await?))
    }

    fn in_scope(&self, block: Block) -> Result<Block> {
        let Some(scope) = &self.read.row_scope else {
            return Ok(block);
        };
        let groups = Groups::by_person(&block.people);
        let is_visible = block.people.take(&groups.firsts).map(|oneid| {
            OneId::from_i64(oneid).is_some_and(|person| scope.contains(person.ordinal()))
        });
        let visible = mask_where(&groups.of_row, |group| is_visible[group as usize]);
        Ok(block.take(&set_rows(&visible))?)
    }
}

/// All rows of people, in the order that the cache needs.
fn whole(names: &[String], among: Option<Arc<[i64]>>) -> CursorRead {
    CursorRead {
        names: names.to_vec(),
        filters: Vec::new(),
        among,
        is_ordered: true,
    }
}

fn is_worth_keeping(entry: &CacheEntry, read: &BlockRead, stored_rows: u64) -> bool {
    let at = &read.at;
    let mut tables = at.stored_tables().iter();
    let has_events = tables.any(|table| table.schema.kind == TableKind::Events);
    let parts = if has_events {
        STREAMED_EVENT_PARTS
    } else {
        STREAMED_PARTS
    };
    let needed = stored_rows / parts;
    let before = entry.add_streamed(0);
    if before > needed {
        return true;
    }
    let rows = at.rows_passing(&read.filters);
    entry.add_streamed(rows);
    let reads_all = || read.filters.is_empty() || rows >= at.rows_passing(&[]);
    (before > 0 && before + rows >= needed) || (!has_events && reads_all())
}
