//! Reads the rows of an event analysis: through the timeline index where possible, else by a scan.

use std::ops;
use std::time::{Duration, Instant};

use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::logical_expr::Expr;
use tagma_core::OneId;
use tagma_core::id::{GUEST_SLOTS, Owners};
use tagma_core::insight::{EventSpec, EventSplit, EventTally, SeriesKind};
use tagma_engine::alive::AliveView;
use tagma_engine::chunk::{CHUNK_ORDINALS, chunk_count, chunk_len, join};
use tagma_engine::eval::Sections;

use super::aggregator::{Aggregator, Branch};
use super::groups::CodeCache;
use super::slices::{IndexedSource, SectionCodes, SliceDecoder};
use crate::person_rows::batch::RowBatch;
use crate::person_rows::cells::Cells;
use crate::person_rows::dictionary_cache::CodeResults;
use crate::person_rows::error::Error;
use crate::person_rows::evaluate::ShardRows;
use crate::person_rows::feed::Feed;
use crate::person_rows::index_plan::IndexPlan;
use crate::person_rows::indexed::{IndexedSection, SourceIndex};
use crate::person_rows::lookup::Lookups;
use crate::person_rows::pruning::of_people;
use crate::person_rows::reader::{Range, table};
use crate::run::{BlockReader, CURSOR_BATCH_ROWS, StoredBlock};
use crate::session::{SqlRuntime, scan_context};
use crate::tables::TableAt;

/// After this time, other tasks get a turn and the query can be cancelled.
const YIELD_INTERVAL: Duration = Duration::from_millis(1);

/// The runs that are read through their timeline index.
struct Indexed<'p> {
    index: SourceIndex<'p>,
    /// By section.
    codes: Vec<SectionCodes<'p>>,
    slices: SliceReader<'p>,
}

/// Reads the Parquet columns for the selected rows of index blocks.
struct SliceReader<'p> {
    branch: &'p Branch<'p>,
    decoder: SliceDecoder<'p>,
    /// The rows of the current block that the index selects.
    selected: Vec<u32>,
}

/// The rows that are scanned.
struct Scanned<'p> {
    input: &'p BranchInput<'p>,
    feeds: Vec<Feed>,
    /// For all feeds, because most sections share their dictionaries.
    codes: CodeResults<'p>,
    series: CodeCache,
}

/// What the readers of one branch share.
struct BranchInput<'p> {
    branch: Branch<'p>,
    lookups: Lookups,
    indexed: Option<IndexedSource>,
}

/// The readers of one branch.
struct BranchReaders<'p> {
    indexed: Option<Indexed<'p>>,
    scanned: Scanned<'p>,
}

/// The state that all readers of one pass share.
struct Pass<'p> {
    aggregator: Aggregator<'p>,
    memory: MemoryReservation,
    turn: Instant,
}

/// Aggregates the rows of the people in `chunks` who are in `audience`. `sections` are the tags of
/// the audience's plan. Dropping the future ends the work.
///
/// # Errors
/// See [`Error`]; also if a condition or a number cannot be evaluated for one of the rows.
#[tagma_macros::boxed]
pub async fn tally_events(
    runtime: &SqlRuntime,
    rows: &ShardRows,
    spec: &EventSpec,
    audience: &AliveView,
    sections: &Sections,
    chunks: ops::Range<u32>,
) -> Result<EventTally, Error> {
    let context = scan_context(runtime);
    let mut pass = Pass::new(&context, Aggregator::new(spec, sections)?);
    let first = OneId::new(rows.shard, 0).get();
    let oneid = |chunk: u32| first + i64::from(chunk) * i64::from(CHUNK_ORDINALS);
    let oneids = oneid(chunks.start)..oneid(chunks.end);
    let is_part = chunks != (0..chunk_count(rows.ordinals));
    let mut inputs = Vec::new();
    // Each chunk's first occurrences must be known before its rows are added.
    for first in spec.first_branches() {
        let branch = Branch::of_first_occurrences(first)?;
        inputs.push(BranchInput::load(&context, branch, rows).await?);
    }
    for own in spec.branches() {
        inputs.push(BranchInput::load(&context, Branch::new(own)?, rows).await?);
    }
    let mut readers = Vec::new();
    for input in &inputs {
        let mut at = table(&rows.tables, &input.branch.source.table)?;
        // Only a scan can tell which rows a person has lost to another, as in an unmerge.
        let has_split_people = at
            .departed
            .people_in(oneids.clone())
            .any(|person| audience.contains(person.ordinal()));
        let mut indexed = None;
        if !has_split_people {
            let opened = Indexed::open(runtime.reader(), input, &pass, &mut at, oneids.clone());
            indexed = opened.await?;
        }
        let own = is_part.then(|| of_people(&oneids));
        let scanned = Scanned::open(&context, input, at, own)?;
        readers.push(BranchReaders { indexed, scanned });
    }
    let range_of = |chunk| Range::new(rows.shard, join(chunk, 0), chunk_len(rows.ordinals, chunk));
    let ranges = Vec::from_iter(chunks.map(range_of));
    if !pass.aggregator.needs_whole_chunks() {
        for reader in &mut readers {
            if let Some(runs) = reader.indexed.take() {
                runs.read_all(&ranges, audience, &mut pass).await?;
            }
        }
    }
    for range in ranges {
        let has_people = pass.aggregator.start(range, audience)?;
        for reader in &mut readers {
            if let Some(runs) = &mut reader.indexed {
                runs.read(range, has_people, &mut pass).await?;
            }
            if has_people {
                reader.scanned.read(range, &mut pass).await?;
            }
        }
        pass.aggregator.end();
        if pass.aggregator.has_too_many() {
            break;
        }
    }
    Ok(pass.aggregator.finish())
}

/// Aggregates the guests' rows of the branches that count them. The result is to be added to that
/// of [`tally_events`].
///
/// # Errors
/// As [`tally_events`].
#[tagma_macros::boxed]
pub async fn tally_guests(
    runtime: &SqlRuntime,
    rows: &ShardRows,
    spec: &EventSpec,
) -> Result<EventTally, Error> {
    let context = scan_context(runtime);
    let mut pass = Pass::new(&context, Aggregator::of_guests(spec)?);
    let mut inputs = Vec::new();
    for own in spec.branches() {
        if own.counts_guests {
            inputs.push(BranchInput::load(&context, Branch::new(own)?, rows).await?);
        }
    }
    let mut readers = Vec::new();
    for input in &inputs {
        let at = table(&rows.tables, &input.branch.source.table)?.with_owners(Owners::Guests);
        readers.push(Scanned::open(
            &context,
            input,
            at,
            Some(of_people(&GUEST_SLOTS)),
        )?);
    }
    for range in Vec::from_iter(Range::guest_chunks()) {
        for reader in &mut readers {
            reader.read(range, &mut pass).await?;
        }
        pass.aggregator.end();
        if pass.aggregator.has_too_many() {
            break;
        }
    }
    Ok(as_guests(pass.aggregator.finish(), spec))
}

/// Copies all rows to the guests' series. Under a split by a tag, they are in no other.
fn as_guests(mut tally: EventTally, spec: &EventSpec) -> EventTally {
    if matches!(spec.split, Some(EventSplit::Tag(_))) {
        tally.groups.clear();
        tally
            .distinct
            .retain(|(kind, _), _| *kind == SeriesKind::All);
    }
    tally.guests.clone_from(&tally.all);
    let mut copies = Vec::new();
    for ((kind, value), cells) in &tally.distinct {
        if *kind == SeriesKind::All {
            copies.push(((SeriesKind::Guests, value.clone()), cells.clone()));
        }
    }
    tally.distinct.extend(copies);
    tally
}

impl<'p> BranchInput<'p> {
    async fn load(
        context: &TaskContext,
        branch: Branch<'p>,
        rows: &ShardRows,
    ) -> Result<Self, Error> {
        let lookups = Lookups::load(context, branch.source, &rows.tables).await?;
        Ok(Self {
            indexed: IndexedSource::of(&branch),
            branch,
            lookups,
        })
    }
}

impl<'p> Pass<'p> {
    fn new(context: &TaskContext, aggregator: Aggregator<'p>) -> Self {
        Self {
            aggregator,
            memory: MemoryConsumer::new("event analysis").register(context.memory_pool()),
            turn: Instant::now(),
        }
    }

    /// Accounts for memory, and lets other tasks run when it is their turn.
    async fn pause(&mut self) -> Result<(), Error> {
        self.memory.try_resize(self.aggregator.bytes())?;
        if self.turn.elapsed() >= YIELD_INTERVAL {
            tokio::task::yield_now().await;
            self.turn = Instant::now();
        }
        Ok(())
    }
}

impl<'p> Indexed<'p> {
    /// Removes the runs from `at` whose index can be used; `None` if the table has no index of the
    /// requested time.
    async fn open(
        reader: &BlockReader,
        input: &'p BranchInput<'p>,
        pass: &Pass<'_>,
        at: &mut TableAt,
        oneids: ops::Range<i64>,
    ) -> Result<Option<Self>, Error> {
        let branch = &input.branch;
        let Some(source) = &input.indexed else {
            return Ok(None);
        };
        let Some(mut plan) = IndexPlan::of(&source.source, &[branch.query]) else {
            return Ok(None);
        };
        let tests = &plan.queries[0].tests.rest;
        let key = pass.aggregator.key(branch);
        let decoder = SliceDecoder::new(source, &input.lookups, branch, tests, key);
        plan.columns = decoder.stored().collect();
        let memory = pass.memory.new_empty();
        let mut index = SourceIndex::open(plan, reader, at, oneids, memory).await?;
        let mut codes = Vec::new();
        for section in &mut index.sections {
            section.columns.read_compactly(decoder.compact());
            codes.push(SectionCodes::default());
        }
        Ok(Some(Self {
            index,
            codes,
            slices: SliceReader {
                branch,
                decoder,
                selected: Vec::new(),
            },
        }))
    }

    /// Reads one section after the other, so that only one has buffers and they stay in the CPU's
    /// cache.
    async fn read_all(
        mut self,
        ranges: &[Range],
        audience: &AliveView,
        pass: &mut Pass<'_>,
    ) -> Result<(), Error> {
        for mut section in std::mem::take(&mut self.index.sections) {
            let section = &mut section;
            let codes = &mut SectionCodes::default();
            for range in ranges {
                if pass.aggregator.has_too_many() {
                    return Ok(());
                }
                let chunk = (*range, pass.aggregator.select(*range, audience) > 0);
                self.slices.read_chunk(section, codes, chunk, pass).await?;
            }
        }
        Ok(())
    }

    /// Reads a chunk of every section.
    async fn read(
        &mut self,
        range: Range,
        has_people: bool,
        pass: &mut Pass<'_>,
    ) -> Result<(), Error> {
        let chunk = (range, has_people);
        for (section, codes) in self.index.sections.iter_mut().zip(&mut self.codes) {
            self.slices.read_chunk(section, codes, chunk, pass).await?;
        }
        Ok(())
    }
}

impl<'p> SliceReader<'p> {
    /// Reads the blocks of a chunk. They must be passed even if the chunk has no wanted people.
    async fn read_chunk(
        &mut self,
        section: &mut IndexedSection,
        codes: &mut SectionCodes<'p>,
        (range, has_people): (Range, bool),
        pass: &mut Pass<'_>,
    ) -> Result<(), Error> {
        let start = range.oneids().start;
        while let Some(stored) = section.timeline.next_block(start).await? {
            if has_people && let Some(filter) = &section.filters[0] {
                let block = stored.block();
                let rows = block.rows_of(0..range.people);
                filter.select(&block, rows, &mut self.selected);
                self.read(section, codes, &stored, pass).await?;
            }
            pass.pause().await?;
        }
        Ok(())
    }

    /// Adds the selected rows of a block, in slices that end with a decoded batch of its columns.
    async fn read(
        &self,
        section: &mut IndexedSection,
        codes: &mut SectionCodes<'p>,
        stored: &StoredBlock,
        pass: &mut Pass<'_>,
    ) -> Result<(), Error> {
        let (block, mut remaining) = (stored.block(), self.selected.as_slice());
        let has_columns = self.decoder.stored().next().is_some();
        while let (Some(&first), Some(&last)) = (remaining.first(), remaining.last()) {
            let offset = first as usize;
            let mut length = CURSOR_BATCH_ROWS.min(last as usize + 1 - offset);
            let mut columns = None;
            if has_columns {
                let start = stored.rows.start + offset;
                let read = section.columns.read_some(start..start + length).await?;
                length = read.num_rows();
                columns = Some(read);
            }
            let aggregator = &mut pass.aggregator;
            let batch = self.decoder.batch(columns.as_ref(), length, codes)?;
            let count = remaining.partition_point(|row| (*row as usize) < offset + length);
            let (rows, later) = remaining.split_at(count);
            remaining = later;
            aggregator.rows.clear();
            aggregator.rows.extend(rows.iter().map(|row| row - first));
            self.decoder.filter(&batch, codes, &mut aggregator.rows)?;
            let position = move |row| block.position(offset + row);
            let time = move |row| block.time(offset + row);
            aggregator.add(self.branch, &batch, &mut codes.series, position, time)?;
        }
        Ok(())
    }
}

impl<'p> Scanned<'p> {
    /// `own` bounds the people whose rows will be requested.
    fn open(
        context: &TaskContext,
        input: &'p BranchInput<'p>,
        at: TableAt,
        own: Option<Expr>,
    ) -> Result<Self, Error> {
        let branch = &input.branch;
        Ok(Self {
            input,
            feeds: Feed::scan(context, branch.source, &[branch.query], at, own)?,
            codes: CodeResults::default(),
            series: CodeCache::default(),
        })
    }

    async fn read(&mut self, range: Range, pass: &mut Pass<'_>) -> Result<(), Error> {
        let ops::Range { start, end } = range.oneids();
        let branch = &self.input.branch;
        for feed in &mut self.feeds {
            while let Some(stored) = feed.next(start, end).await? {
                let codes = &mut self.codes;
                let batch = self.input.lookups.batch(branch.source, &stored, codes)?;
                let aggregator = &mut pass.aggregator;
                // The tests compare the time with the range, so they leave no row without one.
                aggregator.rows = feed.filter(&batch, codes).rows(&branch.query.tests)?;
                add_scanned(branch, &batch, start, &mut self.series, aggregator)?;
                pass.pause().await?;
            }
        }
        Ok(())
    }
}

/// Adds the selected rows of a scanned batch of the chunk that starts at the OneID `start`.
fn add_scanned(
    branch: &Branch<'_>,
    batch: &RowBatch,
    start: i64,
    codes: &mut CodeCache,
    aggregator: &mut Aggregator<'_>,
) -> Result<(), Error> {
    let oneids: &[i64] = batch.oneids.values();
    let position = |row: usize| (oneids[row] - start) as u16;
    match Cells::of(&batch.columns[branch.spec.time])? {
        Cells::Timestamp(times) => {
            aggregator.add(branch, batch, codes, position, |row| times.value(row))
        }
        Cells::Date(days) => {
            aggregator.add(branch, batch, codes, position, |row| days.value(row).into())
        }
        _ => Err(Error::Shape("the time is neither a date nor a timestamp")),
    }
}
