//! The subqueries of a plan for a few people, whose rows are already in memory.

use datafusion::execution::memory_pool::MemoryConsumer;
use tagma_core::segment::RowPlan;
use tagma_core::segment::scalar::EvalError;
use tagma_core::{Ordinal, Value};

use super::error::Error;
use super::evaluate::ShardRows;
use super::reader::{Range, Reader, read_all};
use super::results::ChunkAnswers;
use crate::session::{SqlRuntime, scan_context};

/// For each of `people`, who ascend, the result of each subquery.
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
    let context = scan_context(runtime);
    let memory = MemoryConsumer::new("subqueries").register(context.memory_pool());
    let mut readers = Vec::with_capacity(plan.sources.len());
    for number in 0..plan.sources.len() {
        let mut reader = Reader::open(&context, plan, number, &rows.tables, None, None).await?;
        reader.separate_batches().await?;
        readers.push(reader);
    }
    let mut results = Vec::with_capacity(people.len());
    for person in people {
        let range = Range::new(rows.shard, *person, 1);
        let mut answers = ChunkAnswers::new(plan, range.people, &memory)?;
        read_all(&mut readers, range, &mut answers, &memory).await?;
        let queries = plan.queries.iter().zip(&answers.answers);
        results.push(queries.map(|(query, answer)| answer.of(query, 0)).collect());
    }
    Ok(results)
}
