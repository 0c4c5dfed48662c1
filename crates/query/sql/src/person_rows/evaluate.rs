//! The questions of a plan over one shard: about everybody, or about one person.

use std::collections::BTreeMap;
use std::ops;
use std::panic::resume_unwind;
use std::time::Instant;

use datafusion::common::DataFusionError;
use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::logical_expr::Expr;
use tagma_core::insight::{GroupTally, VALUES_MAX};
use tagma_core::segment::RowPlan;
use tagma_core::segment::scalar::EvalError;
use tagma_core::{ErrorKind, OneId, Ordinal, ShardId, Value};
use tagma_engine::alive::AliveView;
use tagma_engine::chunk::{CHUNK_ORDINALS, ChunkSet, chunk_count, chunk_len, join};
use tagma_engine::eval::{RowLeaves, Sections};
use tokio_util::task::AbortOnDropHandle;

use super::error::Error;
use super::pruning::{of_people, of_person};
use super::reader::{ChunkPass, Range, Reader, YIELD_INTERVAL, read_all};
use super::results::ChunkAnswers;
use crate::session::{SqlRuntime, scan_context};
use crate::tables::TableAt;

/// Each part of a query loads its reference tables, so a query with more rows there is not divided.
const PART_REFERENCE_ROWS_MAX: u64 = 16_384;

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
    let context = scan_context(runtime);
    let first = OneId::new(rows.shard, 0).get();
    let oneid = |chunk: u32| first + i64::from(chunk) * i64::from(CHUNK_ORDINALS);
    let pass = ChunkPass {
        reader: runtime.reader(),
        oneids: oneid(chunks.start)..oneid(chunks.end),
        alive,
        leaves: &leaves,
    };
    let is_part = chunks != (0..chunk_count(rows.ordinals));
    let own = is_part.then(|| of_people(&pass.oneids));
    let mut readers = open(&context, rows, plan, own, Some(&pass)).await?;
    let (memory, found) = (reserve(&context), reserve(&context));
    let (mut living, mut turn) = (ChunkSet::default(), Instant::now());
    let mut reused: Option<ChunkAnswers<'_>> = None;
    for chunk in chunks {
        let range = Range::new(rows.shard, join(chunk, 0), chunk_len(rows.ordinals, chunk));
        let mut answers = match reused.take() {
            Some(mut answers) => {
                answers.reset(range.people, &memory)?;
                answers
            }
            None => ChunkAnswers::new(plan, range.people, &memory)?,
        };
        read_all(&mut readers, range, &mut answers, &memory).await?;
        answers.finish();
        alive.chunk(chunk, &mut living);
        living.truncate(range.people);
        leaves.add_chunk(&living, sections, &answers)?;
        found.try_resize(leaves.bytes())?;
        reused = Some(answers);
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
    let context = scan_context(runtime);
    let mut readers = open(&context, rows, plan, None, None).await?;
    let (memory, counted) = (reserve(&context), reserve(&context));
    let mut paths: BTreeMap<Value, Vec<u64>> = BTreeMap::new();
    let mut members = ChunkSet::default();
    for chunk in 0..chunk_count(rows.ordinals) {
        let range = Range::new(rows.shard, join(chunk, 0), chunk_len(rows.ordinals, chunk));
        people.chunk(chunk, &mut members);
        members.truncate(range.people);
        if members.is_empty() {
            continue;
        }
        let mut answers = ChunkAnswers::new(plan, range.people, &memory)?;
        read_all(&mut readers, range, &mut answers, &memory).await?;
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
    let own = |table: &TableAt| match table.schema.kind.is_of_people() {
        true => table.of_person(oneid),
        false => Ok(table.clone()),
    };
    let rows = ShardRows {
        shard: rows.shard,
        ordinals: rows.ordinals,
        tables: rows.tables.iter().map(own).collect::<Result<_, _>>()?,
    };
    let context = scan_context(runtime);
    let range = Range::new(rows.shard, person, 1);
    let memory = reserve(&context);
    let mut answers = ChunkAnswers::new(plan, range.people, &memory)?;
    let mut readers = open(&context, &rows, plan, Some(of_person(oneid)), None).await?;
    read_all(&mut readers, range, &mut answers, &memory).await?;
    let asked = plan.queries.iter().zip(&answers.answers);
    Ok(asked.map(|(query, answer)| answer.of(query, 0)).collect())
}

async fn open<'p>(
    context: &TaskContext,
    rows: &ShardRows,
    plan: &'p RowPlan,
    own: Option<Expr>,
    pass: Option<&ChunkPass<'_>>,
) -> Result<Vec<Reader<'p>>, Error> {
    let mut readers = Vec::with_capacity(plan.sources.len());
    for number in 0..plan.sources.len() {
        let reader = Reader::open(context, plan, number, &rows.tables, own.clone(), pass);
        readers.push(reader.await?);
    }
    Ok(readers)
}

fn reserve(context: &TaskContext) -> MemoryReservation {
    MemoryConsumer::new("subqueries").register(context.memory_pool())
}
