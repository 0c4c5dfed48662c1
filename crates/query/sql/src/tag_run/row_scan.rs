//! Streams rows for a tag that computes its values without SQL, such as a model.

use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::common::TableReference;
use datafusion::physical_plan::execute_stream;
use futures::StreamExt;
use futures::stream::BoxStream;
use tagma_core::OneId;

use super::error::Error;
use super::job::TagSpec;
use super::plan::{physical_in_order, unplanned};
use crate::guard::{Today, read_query_on};
use crate::planning::written_plan;
use crate::runtime::on_deep_stack;
use crate::session::{ShardAt, SqlRuntime, Stop, build_session};
use crate::tables::{ShardTable, TableAt};

/// The tables of a row scan, and which of their rows exist.
#[derive(Debug, Clone)]
pub struct ScannedTables {
    /// A table with a number is read as it was before that value of its rank column, which is in
    /// microseconds or in days.
    pub tables: Vec<(TableAt, Option<i64>)>,
    /// Whether to sort each person's rows by the second column, and not keep the stored order.
    pub sorts_by_time: bool,
    /// If set, the SQL selects only this person's rows.
    pub person: Option<OneId>,
}

/// The rows of `spec.sql`, which selects `oneid` and other columns from `scanned`. They are
/// ordered by person, and then by time. The tables of `shard` are not read. Stack as for
/// [`super::run_tag`].
///
/// # Errors
/// Those of [`super::run_tag`] about the SQL, also in the place of later rows.
#[tagma_macros::boxed]
pub async fn scan_rows(
    runtime: &SqlRuntime,
    spec: &TagSpec,
    shard: &ShardAt,
    scanned: ScannedTables,
    stop: &Stop,
) -> Result<BoxStream<'static, Result<RecordBatch, Error>>, Error> {
    let mut session = shard.session(spec.zone);
    session.tables.clear();
    let (runtime, own, stop) = (runtime.clone(), spec.clone(), stop.clone());
    let planning = on_deep_stack(async move {
        let today = Today::at(session.as_of, session.zone);
        let query = read_query_on(&own.sql, today).map_err(|source| Error::Refused {
            tag: own.name.clone(),
            source,
        })?;
        let opened = async {
            let context = build_session(&runtime, &session, &stop)?;
            for (at, before) in scanned.tables {
                let at = match scanned.person {
                    Some(person) if at.schema.kind.is_of_people() => at.of_person(person)?,
                    _ => at,
                };
                let name = TableReference::bare(at.schema.name.as_str());
                let provider = ShardTable::new(TableAt { before, ..at }, own.zone);
                context.register_table(name, Arc::new(provider))?;
            }
            let written = written_plan(&context, query).await?;
            let mut order = written.schema().columns();
            order.truncate(1 + usize::from(scanned.sorts_by_time));
            let (_, plan) = physical_in_order(&context, written, order, &stop).await?;
            execute_stream(plan, context.task_ctx())
        };
        opened.await.map_err(|error| unplanned(&own, &error))
    });
    let tag = spec.name.clone();
    let rows = planning.await;
    let rows = rows.map_err(|_| Error::Planner { tag: tag.clone() })??;
    let failed = move |source| Error::running(&tag, source);
    Ok(rows.map(move |batch| batch.map_err(&failed)).boxed())
}
