//! Reads a source once for all questions about it, people by people.

use std::ops;
use std::sync::Arc;
use std::time::{Duration, Instant};

use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::logical_expr::Expr;
use tagma_core::id::GUEST_SLOTS;
use tagma_core::schema::TableSchema;
use tagma_core::segment::{RowFigure, RowPlan, RowQuery, RowSource};
use tagma_core::time::{Zone, zone as zone_named};
use tagma_core::{OneId, Ordinal, ShardId};
use tagma_engine::alive::AliveView;
use tagma_engine::chunk::CHUNK_ORDINALS;
use tagma_engine::eval::RowLeaves;
use tagma_engine::timeline::Workspace;

use super::batch::RowBatch;
use super::dictionary_cache::CodeResults;
use super::error::Error;
use super::feed::Feed;
use super::filter::BatchFilter;
use super::in_order::{InOrder, SearchMemory, instants, join_parts};
use super::index_plan::IndexPlan;
use super::indexed::SourceIndex;
use super::lookup::Lookups;
use super::paths::{PathRows, join_paths};
use super::results::ChunkAnswers;
use crate::run::BlockReader;
use crate::tables::TableAt;

/// After this time, other tasks get a turn and the query can be cancelled.
pub(super) const YIELD_INTERVAL: Duration = Duration::from_millis(1);

/// Consecutive people of a shard, or consecutive guest slots.
#[derive(Debug, Clone, Copy)]
pub(super) struct Range {
    /// The first stored `oneid`.
    pub(super) start: i64,
    /// The first ordinal, or the position among the guest slots.
    pub(super) first: Ordinal,
    /// How many, at least one; up to a chunk.
    pub(super) people: u32,
}

impl Range {
    pub(super) fn new(shard: ShardId, first: Ordinal, people: u32) -> Self {
        Self {
            start: OneId::new(shard, first).get(),
            first,
            people,
        }
    }

    /// All guest slots, in ascending chunks.
    pub(super) fn guest_chunks() -> impl Iterator<Item = Self> {
        let starts = GUEST_SLOTS.step_by(CHUNK_ORDINALS as usize);
        starts.map(|start| Self {
            start,
            first: (start - GUEST_SLOTS.start) as Ordinal,
            people: CHUNK_ORDINALS,
        })
    }

    /// OneIDs from the first person's to behind the last one's.
    pub(super) fn oneids(self) -> ops::Range<i64> {
        self.start..self.start + i64::from(self.people)
    }
}

/// A pass over whole chunks of people, for which the timeline index can be used.
pub(super) struct ChunkPass<'a> {
    pub(super) reader: &'a BlockReader,
    /// Those of the chunks.
    pub(super) oneids: ops::Range<i64>,
    /// The answers about other people are not used.
    pub(super) alive: &'a AliveView,
    /// The only users of the answers.
    pub(super) leaves: &'a RowLeaves,
}

/// A source with the questions about it.
pub(super) struct Reader<'p> {
    source: &'p RowSource,
    /// With the numbers of their results; those about the order of rows apart.
    queries: Vec<(usize, &'p RowQuery)>,
    in_order: Vec<InOrder<'p>>,
    paths: Vec<PathRows<'p>>,
    /// The rows that `in_order` and `paths` hold.
    memory: MemoryReservation,
    search_memory: SearchMemory,
    /// Of the table's dates.
    zone: Zone,
    index: Option<SourceIndex<'p>>,
    /// The rows that are not read through the index.
    feeds: Vec<Feed>,
    lookups: Lookups,
    codes: CodeResults<'p>,
    /// From when on it lets other tasks run after a batch.
    turn_end: Instant,
}

impl<'p> Reader<'p> {
    /// Opens source number `number` of the plan; `own` bounds the rows that will be asked for.
    pub(super) async fn open(
        context: &TaskContext,
        plan: &'p RowPlan,
        number: usize,
        tables: &[TableAt],
        own: Option<Expr>,
        pass: Option<&ChunkPass<'_>>,
    ) -> Result<Self, Error> {
        let source = &plan.sources[number];
        let zone = source.table.timezone.as_deref().unwrap_or("UTC");
        let zone =
            zone_named(zone).map_err(|_| Error::Shape("a table has an unknown time zone"))?;
        let (mut queries, mut in_order) = (Vec::new(), Vec::new());
        let numbered = plan.queries.iter().enumerate();
        for (number, query) in numbered.filter(|(_, query)| query.source == number) {
            match InOrder::of(plan, number, zone, pass.map(|pass| pass.leaves)) {
                Some(ordered) => in_order.push(ordered),
                None => queries.push((number, query)),
            }
        }
        let paths = PathRows::take_from(plan, &mut queries);
        for (number, _) in &mut queries {
            *number = plan.target(*number);
        }
        let mut asked: Vec<&RowQuery> = queries.iter().map(|(_, query)| *query).collect();
        asked.extend(in_order.iter().map(|ordered| ordered.query));
        asked.extend(paths.iter().map(|path| path.query));
        let lookups = if asked.is_empty() {
            Lookups::default()
        } else {
            Lookups::load(context, source, tables).await?
        };
        let memory = MemoryConsumer::new("sequence and funnel rows");
        let memory = memory.register(context.memory_pool());
        let (mut at, mut index) = (table(tables, &source.table)?, None);
        if let Some(pass) = pass
            && paths.is_empty()
            && source.table.derivation.is_none()
            && !in_order.iter().any(InOrder::is_part)
            && let Some(plan) = IndexPlan::of(source, &asked)
            && !pass.has_split_people(&at)
        {
            let (oneids, memory) = (pass.oneids.clone(), memory.new_empty());
            let opened = SourceIndex::open(plan, pass.reader, &mut at, oneids, memory).await?;
            for (slot, ordered) in in_order.iter_mut().enumerate() {
                ordered.use_index(&opened, queries.len() + slot);
            }
            index = Some(opened);
        }
        let feeds = Feed::scan(context, source, &asked, at, own)?;
        Ok(Self {
            source,
            queries,
            in_order,
            paths,
            search_memory: SearchMemory {
                space: Workspace::default(),
                reserved: memory.new_empty(),
            },
            memory,
            zone,
            index,
            feeds,
            lookups,
            codes: CodeResults::default(),
            turn_end: Instant::now(),
        })
    }

    /// Prepares for ranges that are smaller than a chunk, over rows that are in memory. The batches
    /// of a derived table ascend only by chunk, so each becomes a feed of its own.
    pub(super) async fn separate_batches(&mut self) -> Result<(), Error> {
        if self.source.table.derivation.is_some() {
            for feed in std::mem::take(&mut self.feeds) {
                self.feeds.extend(feed.into_batches().await?);
            }
        }
        Ok(())
    }

    /// Adds the rows of people to their answers, whose bytes `memory` holds. Ranges ascend.
    pub(super) async fn read(
        &mut self,
        range: Range,
        answers: &mut ChunkAnswers<'_>,
        memory: &MemoryReservation,
    ) -> Result<(), Error> {
        if let Some(index) = &mut self.index {
            index.read(range, &self.queries, answers, memory).await?;
        }
        let ops::Range { start, end } = range.oneids();
        let mut places = Places {
            start,
            ..Places::default()
        };
        for feed in &mut self.feeds {
            while let Some(stored) = feed.next(start, end).await? {
                let batch = self.lookups.batch(self.source, &stored, &mut self.codes)?;
                let mut filter = feed.filter(&batch, &mut self.codes);
                places.is_complete = false;
                aggregate(
                    self.source,
                    &self.queries,
                    self.zone,
                    &mut filter,
                    &mut places,
                    answers,
                    memory,
                )?;
                for in_order in &mut self.in_order {
                    let places = places.of_all(&batch);
                    in_order.note(&mut filter, places, self.zone, answers)?;
                }
                for path in &mut self.paths {
                    let places = places.of_all(&batch);
                    path.collect(&mut filter, places, self.zone, answers)?;
                }
                let collected: usize = self.paths.iter().map(PathRows::bytes).sum();
                let noted = self.in_order.iter().map(InOrder::bytes);
                self.memory.try_resize(noted.sum::<usize>() + collected)?;
                memory.try_resize(answers.bytes())?;
                if Instant::now() >= self.turn_end {
                    tokio::task::yield_now().await;
                    self.turn_end = Instant::now() + YIELD_INTERVAL;
                }
            }
        }
        for in_order in self.in_order.iter_mut().filter(|own| !own.is_part()) {
            let (index, memory) = (self.index.as_ref(), &mut self.search_memory);
            in_order.finish(index, memory, answers).await?;
        }
        Ok(())
    }
}

/// Adds the rows of a batch to the results of `queries`, which do not depend on the order of rows.
fn aggregate<'p>(
    source: &RowSource,
    queries: &[(usize, &'p RowQuery)],
    zone: Zone,
    filter: &mut BatchFilter<'_, 'p>,
    places: &mut Places,
    answers: &mut ChunkAnswers<'_>,
    memory: &MemoryReservation,
) -> Result<(), Error> {
    let batch = filter.batch;
    // A selection of rows whose people have all been met.
    let mut met_selection = None;
    for &(number, query) in queries {
        let mut rows = filter.rows(&query.tests)?;
        if rows.is_empty() {
            continue;
        }
        let selection = Some(filter.selection(&rows));
        let places = places.of(batch, &rows);
        let timed = needs_instants(answers.plan, number, source)
            .then(|| with_instants(batch, zone, &mut rows))
            .transpose()?;
        let batch = timed.as_ref().unwrap_or(batch);
        answers.answers[number].add(query, batch, &mut rows, places, memory)?;
        if selection != met_selection {
            answers.add_met(number, &rows, places);
            let keeps_people = query.checks.is_empty() && timed.is_none();
            met_selection = selection.filter(|_| keeps_people);
        }
    }
    Ok(())
}

/// The place in a range of each row's person. It is computed only for rows that are selected.
#[derive(Default)]
struct Places {
    /// The first OneID of the range, which is at most a chunk.
    start: i64,
    by_row: Vec<u32>,
    is_complete: bool,
}

impl Places {
    /// Sets at least those of `rows`.
    fn of(&mut self, batch: &RowBatch, rows: &[u32]) -> &[u32] {
        if self.is_complete || rows.len() * 4 > batch.rows() {
            return self.of_all(batch);
        }
        let oneids: &[i64] = batch.oneids.values();
        self.by_row.resize(oneids.len(), 0);
        for row in rows.iter().map(|row| *row as usize) {
            self.by_row[row] = (oneids[row] - self.start) as u32;
        }
        &self.by_row
    }

    fn of_all(&mut self, batch: &RowBatch) -> &[u32] {
        if !self.is_complete {
            let start = self.start;
            let oneids = batch.oneids.values().iter();
            self.by_row.clear();
            self.by_row
                .extend(oneids.map(|oneid| (oneid - start) as u32));
            self.is_complete = true;
        }
        &self.by_row
    }
}

/// Whether result `number` compares the dates of `source` with the times of other sources.
fn needs_instants(plan: &RowPlan, number: usize, source: &RowSource) -> bool {
    let figure = &plan.queries[number].figure;
    matches!(figure, RowFigure::Aggregate(aggregate, _) if aggregate.needs_time())
        && source.has_only_dates()
        && plan.parts(number).len() > 1
}

/// The batch with the midnights of `rows` as its times.
fn with_instants(batch: &RowBatch, zone: Zone, rows: &mut Vec<u32>) -> Result<RowBatch, Error> {
    let mut failed = None;
    let times = instants(batch, zone, rows, &mut |_, error| failed = Some(error))?;
    if let Some(error) = failed {
        return Err(Error::Row(error));
    }
    Ok(RowBatch {
        time: Some(Arc::new(times)),
        ..batch.clone()
    })
}

/// Adds the rows of all sources to the answers of the people in `range`.
pub(super) async fn read_all(
    readers: &mut [Reader<'_>],
    range: Range,
    answers: &mut ChunkAnswers<'_>,
    memory: &MemoryReservation,
) -> Result<(), Error> {
    for reader in readers.iter_mut() {
        reader.read(range, answers, memory).await?;
    }
    let ordered = readers.iter_mut().flat_map(|reader| &mut reader.in_order);
    join_parts(ordered.filter(|own| own.is_part()).collect());
    join_paths(
        readers
            .iter_mut()
            .flat_map(|reader| &mut reader.paths)
            .collect(),
    );
    for reader in readers {
        if reader.in_order.iter().any(InOrder::is_part) || !reader.paths.is_empty() {
            let noted = reader.in_order.iter().map(InOrder::bytes);
            let collected = reader.paths.iter().map(PathRows::bytes);
            reader.memory.try_resize(noted.chain(collected).sum())?;
        }
        for path in &mut reader.paths {
            path.finish(answers);
            memory.try_resize(answers.bytes())?;
        }
        for part in reader.in_order.iter_mut().filter(|own| own.is_part()) {
            part.finish(None, &mut reader.search_memory, answers)
                .await?;
        }
    }
    Ok(())
}

impl ChunkPass<'_> {
    /// Whether a living person has lost rows to another, as in an unmerge. Only a scan can tell
    /// which. The rows of a person who was merged away do no harm.
    fn has_split_people(&self, at: &TableAt) -> bool {
        let mut people = at.departed.people_in(self.oneids.clone());
        people.any(|person| self.alive.contains(person.ordinal()))
    }
}

/// A table as the plan has it: one plan may know it by the declarations of two moments.
pub(super) fn table(tables: &[TableAt], schema: &TableSchema) -> Result<TableAt, Error> {
    let found = tables.iter().find(|table| table.schema.name == schema.name);
    let found = found.ok_or_else(|| Error::NoTable(schema.name.clone()))?;
    Ok(TableAt {
        schema: Arc::new(schema.clone()),
        ..found.clone()
    })
}
