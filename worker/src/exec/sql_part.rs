//! Executes one part of a global SQL query on one shard.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch, new_null_array};
use bytes::Bytes;
use futures::stream::{BoxStream, StreamExt};
use tagma_core::job::SqlQuestion;
use tagma_core::{OneId, ShardId, time};
use tagma_engine::OrdinalSet;
use tagma_sql::global::{PartRef, Question, answer_part};
use tagma_sql::tables::{EnginePeople, EngineTag};
use tagma_sql::{ShardAt, SqlThreads, Stop, TableAt, stored_schema, to_ipc};

use super::error::Result;
use super::snapshot::Snapshot;
use crate::tags::Tags;

/// A global query, and the part of it to execute.
#[derive(Debug, Clone)]
pub struct PartOf {
    /// The query.
    pub question: SqlQuestion,
    /// The manifest key of each published tag in the query; empty if the tag is not read.
    pub manifests: Vec<String>,
    /// The part.
    pub part: PartRef,
}

/// Arrow IPC streams of some rows each.
pub type PartStream = BoxStream<'static, Result<Bytes>>;

/// Streams the rows of a part, computing ahead of the consumer. Dropping the stream ends the work.
/// `segments` are the members of the query's segments.
///
/// # Errors
/// See [`super::Error`]. Planning errors are returned before the stream starts.
pub async fn sql_part(
    threads: &SqlThreads,
    tags: &Tags,
    snapshot: &Snapshot,
    of: PartOf,
    row_scope: Option<OrdinalSet>,
    segments: Vec<OrdinalSet>,
) -> Result<PartStream> {
    let asked = of.question;
    let cluster_zone = time::zone(&asked.cluster_zone)?;
    let mut columns = Vec::with_capacity(asked.published.len());
    let sections = snapshot
        .sections(tags, &asked.published, &of.manifests)
        .await?;
    for (slot, section) in asked.published.iter().zip(sections) {
        columns.push(EngineTag {
            name: slot.name.clone(),
            kind: slot.kind,
            section,
        });
    }
    let tables = asked.tables.iter();
    let tables = tables.map(|schema| snapshot.kept_table(schema.clone(), cluster_zone));
    let mut tables: Vec<TableAt> = tables.collect::<Result<_, _>>()?;
    for ((name, _), members) in asked.segments.iter().zip(&segments) {
        if let Some(table) = tables.iter_mut().find(|table| table.schema.name == *name) {
            set_members(table, snapshot.shard, members)?;
        }
    }
    let people = EnginePeople::new(snapshot.state.people.at(snapshot.index)?, columns);
    let shard = ShardAt {
        shard: snapshot.shard,
        as_of: asked.as_of,
        tables,
        people: Arc::new(people.within(row_scope)),
    };
    let published = asked.published.into_iter();
    let question = Question {
        sql: asked.sql,
        zone: time::zone(&asked.zone)?,
        as_of: asked.as_of,
        tables: asked.tables,
        tags: published.map(|slot| (slot.name, slot.kind)).collect(),
        tag: asked.tag,
        comments: asked.comments,
    };
    let limit = threads.sql().time_limit();
    let stop = Stop::after(limit);
    let (sql, stopped, part) = (threads.sql().clone(), stop.clone(), of.part);
    let rows = threads
        .run(async move { answer_part(&sql, &question, part, &shard, stopped).await })
        .await??;
    let rows = rows.map(|batch| -> Result<Bytes> { Ok(to_ipc(&batch?)?) });
    Ok(threads.ahead(rows.boxed(), stop))
}

/// Makes `members` the only rows of a segment's table. No merge or undo applies to them.
fn set_members(table: &mut TableAt, shard: ShardId, members: &OrdinalSet) -> Result<()> {
    let oneids = members
        .iter_from(0)
        .map(|ordinal| OneId::new(shard, ordinal).get());
    let oneids = Int64Array::from(oneids.collect::<Vec<i64>>());
    let schema = stored_schema(&table.schema);
    let columns = schema.fields().iter().map(|field| -> ArrayRef {
        match field.name().as_str() {
            "oneid" => Arc::new(oneids.clone()),
            "_seq" => Arc::new(Int64Array::from_value(1, oneids.len())),
            _ => new_null_array(field.data_type(), oneids.len()),
        }
    });
    let rows = RecordBatch::try_new(Arc::clone(&schema), columns.collect())?;
    table.hot = vec![rows];
    table.history = None;
    table.runs.clear();
    table.departed = Arc::default();
    table.retracted = Arc::default();
    table.hidden = Default::default();
    Ok(())
}
