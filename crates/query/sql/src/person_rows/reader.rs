//! Reads all sources of a plan together, the same people of each at a time.

use std::collections::BTreeMap;
use std::ops;
use std::sync::Arc;
use std::time::Duration;

use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::{StreamExt, TryStreamExt, future};
use tagma_blocks::{Block, Frame, Numbers};
use tagma_core::OneId;
use tagma_core::schema::TableSchema;
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{Node, RowFigure, RowPlan, RowQuery};
use tagma_engine::alive::AliveView;
use tagma_engine::chunk::ChunkSet;
use tagma_engine::eval::RowLeaves;
use tagma_engine::timeline::Workspace;

use super::aggregation::Aggregation;
use super::formula::Condition;
use super::in_order::{InOrder, SearchMemory};
use super::index_plan::IndexPlan;
use super::indexed::{IndexedQuery, SourceIndex};
use super::paths::Path;
use super::pruning::of_person;
use super::references::References;
use super::results::ChunkAnswers;
use super::row_exprs::{RowExprs, rows_among};
use super::timeline_part::{TimelinePart, is_read_in_order};
use crate::blocks::{BlockSource, FRAME_ROWS, Frames, table_blocks};
use crate::run::BlockReader;
use crate::tables::{Error, TableAt};

/// After this time, other tasks get a turn and the query can be cancelled.
pub(super) const YIELD_INTERVAL: Duration = Duration::from_millis(1);

/// With so many queries a frame has half the rows, because no other task runs during one.
const QUERIES_PER_FRAME: usize = 64;

/// Consecutive people.
#[derive(Debug, Clone, Copy)]
pub(super) struct Range {
    /// The first one's number in a frame.
    pub(super) start: i64,
    /// How many, at least one; up to a chunk.
    pub(super) people: u32,
}

/// Whose rows are read.
pub(super) enum People<'a> {
    /// Those of whole chunks, by their OneIDs. With a pass, the timeline index is used.
    Chunks(ops::Range<i64>, Option<ChunkPass<'a>>),
    /// These ascending OneIDs, at least one. In a frame, a person's number is their position here.
    Listed(Arc<[i64]>),
}

/// What the use of the timeline index needs.
pub(super) struct ChunkPass<'a> {
    pub(super) reader: &'a BlockReader,
    /// The answers about other people are not used.
    pub(super) alive: &'a AliveView,
    /// The only users of the answers.
    pub(super) leaves: &'a RowLeaves,
}

/// The queries of a plan, with the rows of their sources.
pub(super) struct Reader<'p> {
    /// By source.
    frames: Frames,
    sources: Vec<Source<'p>>,
    timelines: Timelines<'p>,
    /// The rows that `timelines` hold.
    memory: MemoryReservation,
    search_memory: SearchMemory,
}

/// The results that depend on the order of rows.
#[derive(Default)]
struct Timelines<'p> {
    searches: Vec<InOrder>,
    paths: Vec<Path<'p>>,
}

struct Source<'p> {
    exprs: RowExprs,
    selections: Vec<Selection>,
    /// With the aggregates, which are its first queries. Its rows are in no frame of the scan.
    index: Option<(SourceIndex<'p>, Vec<IndexedQuery>)>,
}

/// The queries that have the same conditions.
struct Selection {
    condition: Condition,
    aggregations: Vec<Aggregation>,
    /// Each with the position of its search or path.
    searches: Vec<(usize, TimelinePart)>,
    paths: Vec<(usize, TimelinePart)>,
}

impl<'p> Reader<'p> {
    pub(super) async fn open(
        context: &Arc<TaskContext>,
        plan: &'p RowPlan,
        tables: &[TableAt],
        people: &People<'_>,
    ) -> Result<Self, Error> {
        let memory = MemoryConsumer::new("sequence and funnel rows");
        let mut reader = Self {
            frames: Frames::new(Vec::new(), 0),
            sources: Vec::new(),
            timelines: Timelines::default(),
            search_memory: SearchMemory {
                space: Workspace::default(),
                reserved: memory.clone_with_new_id().register(context.memory_pool()),
            },
            memory: memory.register(context.memory_pool()),
        };
        let mut scans = Vec::new();
        for source in 0..plan.sources.len() {
            let mut numbers = Vec::from_iter(0..plan.queries.len());
            numbers.retain(|own| plan.queries[*own].source == source);
            numbers.sort_by_key(|own| !is_aggregate(&plan.queries[*own]));
            // A source has no queries if conditions exclude its branch of a business event.
            if !numbers.is_empty() {
                scans.push(
                    reader
                        .add_source(context, plan, &numbers, tables, people)
                        .await?,
                );
            }
        }
        let rows = FRAME_ROWS / (1 + plan.queries.len() / QUERIES_PER_FRAME);
        reader.frames = Frames::new(scans, rows);
        Ok(reader)
    }

    /// Adds the source of the queries with these `numbers`, and returns its scan.
    async fn add_source(
        &mut self,
        context: &Arc<TaskContext>,
        plan: &'p RowPlan,
        numbers: &[usize],
        tables: &[TableAt],
        people: &People<'_>,
    ) -> Result<BlockSource, Error> {
        let queries = Vec::from_iter(numbers.iter().map(|own| &plan.queries[*own]));
        let source = &plan.sources[queries[0].source];
        let (oneids, pass) = match people {
            People::Chunks(oneids, pass) => (oneids.clone(), pass.as_ref()),
            People::Listed(all) => (all[0]..all[all.len() - 1] + 1, None),
        };
        let mut exprs = RowExprs::new(source, &References::load(context, source, tables).await?);
        let leaves = pass.map(|pass| pass.leaves);
        let selections = self
            .timelines
            .selections(plan, numbers, &mut exprs, leaves)?;
        let mut searches = selections.iter().flat_map(|own| &own.searches);
        let needs_frames = searches.any(|(own, _)| self.timelines.searches[*own].is_merged())
            || selections.iter().any(|own| !own.paths.is_empty());
        let mut at = table(tables, &source.table)?;
        let mut index = None;
        if let Some(pass) = pass
            && !needs_frames
            && source.table.derivation.is_none()
            && let Some(split) = IndexPlan::of(source, &queries)
            && !has_split_people(&at, oneids.clone(), pass.alive)
        {
            let mut aggregates = Vec::new();
            for (own, tests) in numbers.iter().zip(&split.queries) {
                if is_aggregate(&plan.queries[*own]) {
                    aggregates.push(IndexedQuery::new(
                        plan,
                        *own,
                        &tests.tests.rest,
                        &mut exprs,
                    )?);
                }
            }
            let memory = self.memory.new_empty();
            let opened = SourceIndex::open(split, pass.reader, &mut at, oneids.clone(), memory);
            let opened = opened.await?;
            for search in &mut self.timelines.searches {
                if let Some(slot) = numbers.iter().position(|own| *own == search.number) {
                    search.use_index(&opened, self.sources.len(), slot);
                }
            }
            index = Some((opened, aggregates));
        }
        let needs_order = needs_frames && is_read_in_order(source);
        let mut read = exprs.read(at, oneids, &queries, needs_order);
        self.sources.push(Source {
            exprs,
            selections,
            index,
        });
        let People::Listed(listed) = people else {
            return Ok(table_blocks(read, context)?);
        };
        if let [only] = listed[..] {
            read.filters.extend(OneId::from_i64(only).map(of_person));
        }
        let listed = Arc::clone(listed);
        let BlockSource { empty, blocks } = table_blocks(read, context)?;
        let blocks = blocks.map(move |block| Ok(renumbered(&block?, &listed)?));
        let blocks = blocks.try_filter(|block| future::ready(block.rows() > 0));
        let blocks = blocks.boxed();
        Ok(BlockSource { empty, blocks })
    }

    /// Adds the rows of the people in `range` to their answers. Ranges ascend. If `among` is set,
    /// the answers about the others are arbitrary.
    pub(super) async fn read(
        &mut self,
        range: Range,
        among: Option<&ChunkSet>,
        answers: &mut ChunkAnswers<'_>,
    ) -> Result<(), Error> {
        let mut has_whole_people = true;
        for source in &mut self.sources {
            if let Some((index, queries)) = &mut source.index {
                index.read(range, &source.exprs, queries, answers).await?;
                has_whole_people &= index.sections.is_empty();
            }
        }
        while self.frames.next(range.start).await?.is_some() {}
        let end = range.start + i64::from(range.people);
        while let Some((frames, _)) = self.frames.next(end).await? {
            for (source, mut frame) in self.sources.iter().zip(frames) {
                if let Some(among) = among {
                    frame = rows_among(&frame, range.start, among)?;
                }
                for selection in &source.selections {
                    selection.add(&frame, range.start, &mut self.timelines, answers)?;
                }
            }
            self.memory.try_resize(self.timelines.bytes())?;
            answers.count_keys(has_whole_people)?;
            self.timelines.answer_merged(answers)?;
        }
        answers.count_keys(true)?;
        for search in &mut self.timelines.searches {
            let index = search
                .source
                .and_then(|own| self.sources[own].index.as_ref());
            let index = index.map(|(index, _)| index);
            search
                .finish(index, &mut self.search_memory, answers)
                .await?;
        }
        answers.finish();
        Ok(())
    }
}

impl<'p> Timelines<'p> {
    /// The queries with these `numbers`, which have one source. Adds their searches and paths.
    fn selections(
        &mut self,
        plan: &'p RowPlan,
        numbers: &[usize],
        exprs: &mut RowExprs,
        leaves: Option<&RowLeaves>,
    ) -> Result<Vec<Selection>, Error> {
        let mut alike: BTreeMap<(&[Node], &[Node]), Vec<usize>> = BTreeMap::new();
        for own in numbers {
            let RowQuery { tests, checks, .. } = &plan.queries[*own];
            alike.entry((tests, checks)).or_default().push(*own);
        }
        let mut selections = Vec::with_capacity(alike.len());
        for ((tests, checks), numbers) in alike {
            let mut selection = Selection {
                condition: exprs.selection(tests, checks)?,
                aggregations: Vec::new(),
                searches: Vec::new(),
                paths: Vec::new(),
            };
            for own in numbers {
                self.add_query(plan, own, exprs, leaves, &mut selection)?;
            }
            selections.push(selection);
        }
        Ok(selections)
    }

    fn add_query(
        &mut self,
        plan: &'p RowPlan,
        own: usize,
        exprs: &mut RowExprs,
        leaves: Option<&RowLeaves>,
        selection: &mut Selection,
    ) -> Result<(), Error> {
        let query = &plan.queries[own];
        let number = plan.target(own);
        if is_aggregate(query) {
            selection
                .aggregations
                .push(Aggregation::new(plan, own, exprs)?);
        } else if matches!(query.figure, RowFigure::PathStep(..)) {
            let path = Path::position(&mut self.paths, plan, number)?;
            // The steps of a path share the rows of its first one.
            if self.paths[path].steps[0].0 == number {
                selection
                    .paths
                    .push((path, TimelinePart::new(plan, own, exprs)?));
            }
        } else {
            let known = self.searches.iter().position(|own| own.number == number);
            let search = known.unwrap_or(self.searches.len());
            if known.is_none() {
                self.searches.push(InOrder::new(plan, number, leaves)?);
            }
            selection
                .searches
                .push((search, TimelinePart::new(plan, own, exprs)?));
        }
        Ok(())
    }

    /// Answers for the people whose rows have been merged, and drops those.
    fn answer_merged(&mut self, answers: &mut ChunkAnswers<'_>) -> Result<(), Error> {
        for search in &mut self.searches {
            search.search_merged(answers)?;
        }
        for path in &mut self.paths {
            path.follow(answers);
        }
        answers.reserve()
    }

    fn bytes(&self) -> usize {
        let paths = self.paths.iter().map(|path| path.rows.bytes());
        self.searches.iter().map(InOrder::bytes).chain(paths).sum()
    }
}

impl Selection {
    /// Adds the rows of a frame, in which the range's first person has the number `start`.
    fn add(
        &self,
        frame: &Frame,
        start: i64,
        timelines: &mut Timelines<'_>,
        answers: &mut ChunkAnswers<'_>,
    ) -> Result<(), Error> {
        let mut failed: BTreeMap<u32, EvalError> = BTreeMap::new();
        let rows = self.condition.filter(frame, &mut |person, error| {
            failed.entry((person - start) as u32).or_insert(error);
        })?;
        if rows.rows() == 0 && failed.is_empty() {
            return Ok(());
        }
        let places = rows.people()?.distances(start);
        for aggregation in &self.aggregations {
            answers.fail(aggregation.number, &failed);
        }
        answers.aggregate(&self.aggregations, &rows, &places)?;
        for (search, part) in &self.searches {
            let search = &mut timelines.searches[*search];
            let mut failed = failed.clone();
            search.add(&part.occurrences(&rows, &places, search.required, &mut failed)?);
            answers.fail(search.number, &failed);
        }
        for (path, part) in &self.paths {
            let path = &mut timelines.paths[*path];
            let mut failed = failed.clone();
            path.rows
                .add(&part.occurrences(&rows, &places, 0, &mut failed)?);
            for (number, _) in &path.steps {
                answers.fail(*number, &failed);
            }
        }
        Ok(())
    }
}

fn is_aggregate(query: &RowQuery) -> bool {
    matches!(query.figure, RowFigure::Exists | RowFigure::Aggregate(..))
}

/// The rows of the `listed` people, with their positions as their numbers.
fn renumbered(block: &Block, listed: &[i64]) -> tagma_blocks::Result<Block> {
    let mut rows = Vec::new();
    let mut positions = Vec::new();
    for (person, row) in block.people.values().iter().zip(0..) {
        if let Ok(position) = listed.binary_search(person) {
            rows.push(row);
            positions.push(position as u32);
        }
    }
    let people = Numbers::of_codes(positions, listed.len());
    Ok(Block {
        people,
        ..block.take(&rows)?
    })
}

/// Whether one of `people` has lost rows to another, as in an unmerge. Only a scan can tell which.
/// The rows of a person who was merged away do no harm.
pub(super) fn has_split_people(at: &TableAt, oneids: ops::Range<i64>, people: &AliveView) -> bool {
    let mut departed = at.departed.people_in(oneids);
    departed.any(|person| people.contains(person.ordinal()))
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
