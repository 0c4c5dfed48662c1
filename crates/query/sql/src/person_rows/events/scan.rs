//! Reads the rows of an event analysis: through the timeline index where possible, else as blocks.

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use tagma_blocks::{Expr, Frame};
use tagma_core::OneId;
use tagma_core::id::{GUEST_SLOTS, Owners};
use tagma_core::insight::{EventSpec, EventSplit, EventTally, SeriesKind};
use tagma_engine::alive::AliveView;
use tagma_engine::chunk::{CHUNK_ORDINALS, ChunkSet, chunk_len};
use tagma_engine::eval::Sections;

use super::aggregator::Aggregator;
use super::branch::{Branch, BranchCodes, Purpose, parts_of};
use super::indexed_rows::{SectionFrames, StoredColumn, indexed_source};
use crate::blocks::{FRAME_ROWS, Frames, table_blocks};
use crate::person_rows::evaluate::ShardRows;
use crate::person_rows::index_plan::IndexPlan;
use crate::person_rows::indexed::SourceIndex;
use crate::person_rows::reader::{has_split_people, table};
use crate::person_rows::references::References;
use crate::person_rows::row_exprs::RowExprs;
use crate::runtime::SqlRuntime;
use crate::tables::{Error, TableAt, scan_context};

/// After this time, other tasks get a turn and the query can be cancelled.
const YIELD_INTERVAL: Duration = Duration::from_millis(1);

/// Some of the rows of a branch.
struct Reader<'p> {
    branch: Arc<Branch<'p>>,
    codes: BranchCodes,
    time: Expr,
    rows: Rows,
}

enum Rows {
    Indexed(Box<SectionFrames>),
    Blocks(Frames),
}

/// One pass over the rows of some people, or over those of guests.
struct Pass<'p> {
    runtime: &'p SqlRuntime,
    context: Arc<TaskContext>,
    tables: &'p [TableAt],
    oneids: Range<i64>,
    /// `None` for guests.
    audience: Option<&'p AliveView>,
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
    chunks: Range<u32>,
) -> Result<EventTally, Error> {
    let first = OneId::new(rows.shard, 0).get();
    let oneid = |chunk: u32| first + i64::from(chunk) * i64::from(CHUNK_ORDINALS);
    let oneids = oneid(chunks.start)..oneid(chunks.end);
    let aggregator = Aggregator::new(spec, Some(sections))?;
    let mut pass = Pass::new(runtime, rows, oneids, Some(audience), aggregator);
    let mut readers = Vec::new();
    // Each chunk's first occurrences must be known before its rows are added.
    for own in spec.first_branches() {
        readers.extend(pass.open(own, Purpose::FirstOccurrences).await?);
    }
    let firsts = readers.len();
    for own in spec.branches() {
        readers.extend(pass.open(own, pass.aggregator.purpose_of(own)).await?);
    }
    let counted = readers[firsts..]
        .iter()
        .filter(|own| !own.branch.spec.is_refund);
    let parts = counted.map(|own| 1 + usize::from(matches!(own.rows, Rows::Indexed(_))));
    pass.aggregator.totals.visits.is_deferred = parts.sum::<usize>() > 1;
    // Otherwise sections are read in turn, so that the buffers of one stay in the CPU's cache.
    let together = if pass.aggregator.needs_whole_chunks() {
        readers.len()
    } else {
        1
    };
    while !readers.is_empty() {
        let mut group = Vec::from_iter(readers.drain(..together));
        for chunk in chunks.clone() {
            let people = chunk_len(rows.ordinals, chunk);
            let members = members_of(audience, chunk, people);
            // An index must also pass the chunks that have no members.
            let people = if members.is_empty() { 0 } else { people };
            pass.aggregator.start(chunk, people, members)?;
            for reader in &mut group {
                pass.read(reader, oneid(chunk)..oneid(chunk) + i64::from(people))
                    .await?;
            }
            if pass.aggregator.has_too_many() {
                return Ok(pass.aggregator.finish());
            }
            pass.aggregator.end();
        }
    }
    let members = chunks.map(|chunk| members_of(audience, chunk, chunk_len(rows.ordinals, chunk)));
    Ok(EventTally {
        people: members.map(|own| u64::from(own.count())).sum(),
        ..pass.aggregator.finish()
    })
}

/// Those of the first `people` people of a chunk who are in `audience`.
fn members_of(audience: &AliveView, chunk: u32, people: u32) -> ChunkSet {
    let mut members = ChunkSet::default();
    audience.chunk(chunk, &mut members);
    members.truncate(people);
    members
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
    let mut pass = Pass::new(
        runtime,
        rows,
        GUEST_SLOTS,
        None,
        Aggregator::new(spec, None)?,
    );
    for own in spec.branches().filter(|own| own.counts_guests) {
        for mut reader in pass.open(own, pass.aggregator.purpose_of(own)).await? {
            pass.read(&mut reader, GUEST_SLOTS).await?;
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

impl<'p> Pass<'p> {
    fn new(
        runtime: &'p SqlRuntime,
        rows: &'p ShardRows,
        oneids: Range<i64>,
        audience: Option<&'p AliveView>,
        aggregator: Aggregator<'p>,
    ) -> Self {
        let context = Arc::new(scan_context(runtime));
        Self {
            memory: MemoryConsumer::new("event analysis").register(context.memory_pool()),
            tables: &rows.tables,
            turn: Instant::now(),
            runtime,
            context,
            oneids,
            audience,
            aggregator,
        }
    }

    /// The readers of all rows of a branch.
    async fn open(
        &mut self,
        spec: &'p EventSpec,
        purpose: Purpose,
    ) -> Result<Vec<Reader<'p>>, Error> {
        let (source, query) = parts_of(spec)?;
        let references = References::load(&self.context, source, self.tables).await?;
        let mut exprs = RowExprs::new(source, &references);
        let branch = Branch::new(spec, purpose, &query.tests, &mut exprs)?;
        let time = exprs.column(spec.time)?;
        let mut at = table(self.tables, &source.table)?;
        let mut readers = Vec::new();
        match self.audience {
            None => at = at.with_owners(Owners::Guests),
            Some(audience) => {
                let is_split = has_split_people(&at, self.oneids.clone(), audience);
                // The lines of an occurrence can be in several sections.
                if !is_split && branch.key.is_empty() {
                    readers = self.open_index(&branch, &references, &mut at).await?;
                }
            }
        }
        if at.may_have_rows() {
            let read = exprs.read(at, self.oneids.clone(), &[query], false);
            let blocks = table_blocks(read, &self.context)?;
            readers.push(Reader {
                codes: branch.codes(),
                branch: Arc::new(branch),
                time,
                rows: Rows::Blocks(Frames::new(vec![blocks], FRAME_ROWS)),
            });
        }
        Ok(readers)
    }

    /// A reader for each section whose index can be used. Their runs are removed from `at`.
    async fn open_index(
        &mut self,
        scanned: &Branch<'p>,
        references: &References,
        at: &mut TableAt,
    ) -> Result<Vec<Reader<'p>>, Error> {
        let (source, query) = parts_of(scanned.spec)?;
        let plain = indexed_source(source, scanned.spec.time);
        let Some(mut plan) = plain.as_ref().and_then(|own| IndexPlan::of(own, &[query])) else {
            return Ok(Vec::new());
        };
        let mut exprs = RowExprs::new(source, references);
        let tests = &plan.queries[0].tests.rest;
        let branch = Arc::new(Branch::new(
            scanned.spec,
            scanned.purpose,
            tests,
            &mut exprs,
        )?);
        let mut columns = Vec::new();
        plan.columns.clear();
        for name in exprs.names() {
            let mut all = plan.source.columns.iter().enumerate();
            let found = all.find(|(_, own)| !own.joined && own.name.as_str() == name);
            let (place, column) = found.ok_or(Error::Shape("a column was not read"))?;
            plan.columns.insert(place);
            columns.push(StoredColumn::new(column));
        }
        let memory = self.memory.new_empty();
        let opening =
            SourceIndex::open(plan, self.runtime.reader(), at, self.oneids.clone(), memory);
        let readers = opening.await?.sections.into_iter().map(|section| {
            let frames = SectionFrames::new(section, columns.clone());
            Reader {
                branch: Arc::clone(&branch),
                codes: branch.codes(),
                time: frames.time(),
                rows: Rows::Indexed(Box::new(frames)),
            }
        });
        Ok(readers.collect())
    }

    /// Adds the rows of `oneids`, which are one chunk or all guests.
    async fn read(&mut self, reader: &mut Reader<'_>, oneids: Range<i64>) -> Result<(), Error> {
        let reads_people = self.aggregator.reads_people();
        while let Some(frame) = reader.rows.next(&oneids, reads_people).await? {
            let aggregator = &mut self.aggregator;
            aggregator.add(&reader.branch, &mut reader.codes, &reader.time, &frame)?;
            self.memory.try_resize(aggregator.bytes())?;
            if aggregator.has_too_many() {
                break;
            }
            if self.turn.elapsed() >= YIELD_INTERVAL {
                tokio::task::yield_now().await;
                self.turn = Instant::now();
            }
        }
        Ok(())
    }
}

impl Rows {
    /// More rows of `oneids`. Those of earlier people are skipped.
    async fn next(
        &mut self,
        oneids: &Range<i64>,
        reads_people: bool,
    ) -> Result<Option<Frame>, Error> {
        match self {
            Self::Indexed(section) => section.next(oneids, reads_people).await,
            Self::Blocks(frames) => {
                while frames.next(oneids.start).await?.is_some() {}
                let next = frames.next(oneids.end).await?;
                Ok(next.and_then(|(mut frames, _)| frames.pop()))
            }
        }
    }
}
