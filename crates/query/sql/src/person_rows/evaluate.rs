//! The questions of a plan over one shard: about everybody, or about a few people.

use std::collections::BTreeMap;
use std::ops;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::time::Instant;

use datafusion::common::DataFusionError;
use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use tagma_core::insight::{GroupTally, VALUES_MAX};
use tagma_core::segment::RowPlan;
use tagma_core::segment::scalar::EvalError;
use tagma_core::{ErrorKind, OneId, Ordinal, ShardId, Value};
use tagma_engine::alive::AliveView;
use tagma_engine::chunk::{CHUNK_ORDINALS, ChunkSet, chunk_count, chunk_len};
use tagma_engine::eval::{RowLeaves, Sections};
use tokio_util::task::AbortOnDropHandle;

use super::reader::{ChunkPass, People, Range, Reader, YIELD_INTERVAL};
use super::results::ChunkAnswers;
use crate::runtime::SqlRuntime;
use crate::tables::{Error, TableAt, scan_context};

/// Each part of a query loads its reference tables, so a query with more rows there is not divided.
const PART_REFERENCE_ROWS_MAX: u64 = 16_384;

/// Where fewer than one in so many people are asked about, their rows are selected first.
const FEW_PEOPLE_RATIO: u32 = 4;

/// So many listed people are answered together.
const LISTED_PEOPLE: usize = 1_024;

/// A shard at an index, with the tables that a plan asks about.
#[derive(Debug, Clone)]
pub struct ShardRows {
    /// The shard.
    pub shard: ShardId,
    /// Ordinals given out so far.
    pub ordinals: u32,
    /// At least those that the plan names, all at the same index.
    pub tables: Vec<TableAt>,
}

impl ShardRows {
    /// The first OneID of `chunk`.
    fn first_oneid(&self, chunk: u32) -> i64 {
        OneId::new(self.shard, 0).get() + i64::from(chunk) * i64::from(CHUNK_ORDINALS)
    }

    /// The people of `chunk`, and those of them who are in `people`.
    fn chunk(&self, chunk: u32, people: &AliveView) -> (Range, ChunkSet) {
        let range = Range {
            start: self.first_oneid(chunk),
            people: chunk_len(self.ordinals, chunk),
        };
        let mut members = ChunkSet::default();
        people.chunk(chunk, &mut members);
        members.truncate(range.people);
        (range, members)
    }
}

/// Finds who of the living is in each of `leaves`, those of the segment that `plan` belongs to;
/// `sections` are those of its tags. Dropping the future ends the work.
///
/// # Errors
/// See [`Error`]; also where a leaf has no value for somebody alive.
#[tagma_macros::boxed]
pub async fn find_people(
    runtime: &SqlRuntime,
    rows: &ShardRows,
    plan: &RowPlan,
    people: (&AliveView, &Sections),
    leaves: RowLeaves,
) -> Result<RowLeaves, Error> {
    let chunks = 0..chunk_count(rows.ordinals);
    find_in_chunks(runtime, rows, plan, people, leaves, chunks).await
}

/// [`find_people`], with the chunks divided among up to `parts` tasks of the current runtime. Each
/// part needs memory of its own, so the query is repeated in one part if that runs out.
///
/// # Errors
/// That of the first part with one.
#[tagma_macros::boxed]
pub async fn find_people_in_parts(
    runtime: &SqlRuntime,
    rows: &ShardRows,
    plan: &RowPlan,
    people: (&AliveView, &Sections),
    leaves: RowLeaves,
    parts: u32,
) -> Result<RowLeaves, Error> {
    let parts = parts.min(chunk_count(rows.ordinals));
    if parts > 1 && reference_rows(rows, plan) <= PART_REFERENCE_ROWS_MAX {
        match find_in_tasks(runtime, rows, plan, people, leaves.clone(), parts).await {
            Err(error) if error.kind() == ErrorKind::Exhausted => {}
            found => return found,
        }
    }
    find_people(runtime, rows, plan, people, leaves).await
}

/// The stored rows that the JOINs and lookups of `plan` read.
fn reference_rows(rows: &ShardRows, plan: &RowPlan) -> u64 {
    let mut total = 0;
    for join in plan.sources.iter().flat_map(|source| source.references()) {
        let mut tables = rows.tables.iter();
        if let Some(at) = tables.find(|at| at.schema.name == join.table.name) {
            let hot: usize = at.hot.iter().map(|batch| batch.num_rows()).sum();
            total += hot as u64 + at.runs_to_read().map(|run| run.rows).sum::<u64>();
        }
    }
    total
}

/// After an error, it returns only when the other tasks have released their memory.
async fn find_in_tasks(
    runtime: &SqlRuntime,
    rows: &ShardRows,
    plan: &RowPlan,
    people: (&AliveView, &Sections),
    mut leaves: RowLeaves,
    parts: u32,
) -> Result<RowLeaves, Error> {
    let (chunks, found) = (chunk_count(rows.ordinals), reserve(&scan_context(runtime)));
    let bound = |part: u32| (u64::from(chunks) * u64::from(part) / u64::from(parts)) as u32;
    let mut tasks = Vec::new();
    for part in 0..parts {
        let chunks = bound(part)..bound(part + 1);
        let (runtime, rows, plan) = (runtime.clone(), rows.clone(), plan.clone());
        let (alive, sections) = (people.0.clone(), people.1.clone());
        let leaves = leaves.starting_at(chunks.start);
        tasks.push(AbortOnDropHandle::new(tokio::spawn(async move {
            let people = (&alive, &sections);
            find_in_chunks(&runtime, &rows, &plan, people, leaves, chunks).await
        })));
    }
    let mut outcome: Result<(), Error> = Ok(());
    for task in tasks {
        if outcome.is_err() {
            task.abort();
        }
        let part = match task.await {
            Ok(part) => part,
            Err(error) if error.is_panic() => resume_unwind(error.into_panic()),
            Err(error) => Err(DataFusionError::ExecutionJoin(Box::new(error)).into()),
        };
        outcome = outcome.and(part).and_then(|part| {
            leaves.append(part);
            found.try_resize(leaves.bytes()).map_err(Error::from)
        });
    }
    outcome.map(|()| leaves)
}

async fn find_in_chunks(
    runtime: &SqlRuntime,
    rows: &ShardRows,
    plan: &RowPlan,
    (alive, sections): (&AliveView, &Sections),
    mut leaves: RowLeaves,
    chunks: ops::Range<u32>,
) -> Result<RowLeaves, Error> {
    if chunks.is_empty() {
        return Ok(leaves);
    }
    let context = Arc::new(scan_context(runtime));
    let pass = ChunkPass {
        reader: runtime.reader(),
        alive,
        leaves: &leaves,
    };
    let oneids = rows.first_oneid(chunks.start)..rows.first_oneid(chunks.end);
    let people = People::Chunks(oneids, Some(pass));
    let mut reader = Reader::open(&context, plan, &rows.tables, &people).await?;
    let found = reserve(&context);
    let mut turn = Instant::now();
    let mut answers = ChunkAnswers::new(plan, chunk_len(rows.ordinals, chunks.start), &context)?;
    for chunk in chunks {
        let (range, living) = rows.chunk(chunk, alive);
        answers.reset(range.people)?;
        let among = (living.count() < range.people / FEW_PEOPLE_RATIO).then_some(&living);
        reader.read(range, among, &mut answers).await?;
        leaves.add_chunk(&living, sections, &answers)?;
        found.try_resize(leaves.bytes())?;
        if turn.elapsed() >= YIELD_INTERVAL {
            tokio::task::yield_now().await;
            turn = Instant::now();
        }
    }
    Ok(leaves)
}

/// Counts `people` by their paths. The queries of `plan` are the steps of one path, from its start
/// on. Each counted value lists the labels after the start; people without a start are not counted.
///
/// # Errors
/// See [`Error`]; also if a step cannot be evaluated for one of the people.
#[tagma_macros::boxed]
pub async fn count_paths(
    runtime: &SqlRuntime,
    rows: &ShardRows,
    plan: &RowPlan,
    people: &AliveView,
) -> Result<GroupTally, Error> {
    let context = Arc::new(scan_context(runtime));
    let chunks = chunk_count(rows.ordinals);
    let all = People::Chunks(rows.first_oneid(0)..rows.first_oneid(chunks), None);
    let mut reader = Reader::open(&context, plan, &rows.tables, &all).await?;
    let counted = reserve(&context);
    let mut paths: BTreeMap<Value, Vec<u64>> = BTreeMap::new();
    for chunk in 0..chunks {
        let (range, members) = rows.chunk(chunk, people);
        if members.is_empty() {
            continue;
        }
        let mut answers = ChunkAnswers::new(plan, range.people, &context)?;
        reader.read(range, Some(&members), &mut answers).await?;
        for place in members.iter() {
            let Some(labels) = answers.path(place.into()).map_err(Error::Path)? else {
                continue;
            };
            let bytes = size_of_val(&*labels) + labels.iter().map(String::len).sum::<usize>();
            let count = paths.entry(Value::Set(labels)).or_insert_with(|| vec![0]);
            if count[0] == 0 {
                counted.try_grow(bytes)?;
            }
            count[0] += 1;
        }
        if paths.len() > VALUES_MAX {
            return Ok(GroupTally::TooMany);
        }
        tokio::task::yield_now().await;
    }
    Ok(GroupTally::Values(paths))
}

/// The answers about one person, by number of the question. Only that person's rows are read.
///
/// # Errors
/// See [`Error`]; where the person's rows have no answer, that is the answer.
#[tagma_macros::boxed]
pub async fn ask_person(
    runtime: &SqlRuntime,
    rows: &ShardRows,
    plan: &RowPlan,
    person: Ordinal,
) -> Result<Vec<Result<Value, EvalError>>, Error> {
    let oneid = OneId::new(rows.shard, person);
    let own = |table: &TableAt| {
        if table.schema.kind.is_of_people() {
            return table.of_person(oneid);
        }
        Ok(table.clone())
    };
    let tables = rows.tables.iter().map(own).collect::<Result<_, _>>()?;
    let mut results = ask_listed(runtime, tables, plan, [oneid.get()].into()).await?;
    Ok(results.swap_remove(0))
}

/// For each of `people`, who ascend and whose rows are in memory, the result of each subquery.
///
/// # Errors
/// See [`Error`]. A subquery that fails for a person has that error as its result.
#[tagma_macros::boxed]
pub async fn subqueries_of_people(
    runtime: &SqlRuntime,
    rows: &ShardRows,
    plan: &RowPlan,
    people: &[Ordinal],
) -> Result<Vec<Vec<Result<Value, EvalError>>>, Error> {
    let oneids = people.iter().map(|own| OneId::new(rows.shard, *own).get());
    ask_listed(runtime, rows.tables.clone(), plan, oneids.collect()).await
}

async fn ask_listed(
    runtime: &SqlRuntime,
    mut tables: Vec<TableAt>,
    plan: &RowPlan,
    oneids: Arc<[i64]>,
) -> Result<Vec<Vec<Result<Value, EvalError>>>, Error> {
    let count = oneids.len();
    let mut results = Vec::with_capacity(count);
    if count == 0 {
        return Ok(results);
    }
    tables.iter_mut().for_each(without_blocks);
    let context = Arc::new(scan_context(runtime));
    let mut reader = Reader::open(&context, plan, &tables, &People::Listed(oneids)).await?;
    for start in (0..count).step_by(LISTED_PEOPLE) {
        let people = LISTED_PEOPLE.min(count - start);
        let range = Range {
            start: start as i64,
            people: people as u32,
        };
        let mut answers = ChunkAnswers::new(plan, range.people, &context)?;
        reader.read(range, None, &mut answers).await?;
        for place in 0..people {
            let asked = plan.queries.iter().zip(&answers.answers);
            results.push(asked.map(|(query, own)| own.of(query, place)).collect());
        }
    }
    Ok(results)
}

/// Makes the scans of people's rows in `at` neither use nor build kept blocks, since most of those
/// rows are missing. Reference tables are whole.
fn without_blocks(at: &mut TableAt) {
    if at.schema.kind.is_of_people() {
        at.history = None;
    }
    at.inputs.iter_mut().for_each(without_blocks);
}

fn reserve(context: &TaskContext) -> MemoryReservation {
    MemoryConsumer::new("subqueries").register(context.memory_pool())
}
