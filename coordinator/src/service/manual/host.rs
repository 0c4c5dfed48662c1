//! Implements the host of manual tags: reads people and rows, and writes changes as Arrow batches.

use std::{sync::Arc, time::Duration};

use arrow::{
    array::{RecordBatch, UInt32Array},
    compute::take,
    error::ArrowError,
};
use futures::{StreamExt, TryFutureExt};
use tagma_cells::{CellRules, ColumnBuilder};
use tagma_core::{
    ErrorKind, LogIndex, OneId, catalog::DataObject, schema::Name, segment::ExpressionInput,
    time::Zone,
};
use tagma_manual_tags::{
    Audience, ChangeBatch, ChangeClock, Freshness, Result, Row, Snapshot, WritePosition,
};
use tagma_sql::to_ipc;
use tokio::sync::watch;

use crate::{
    backlog::until_stored,
    error::Error,
    query::people_of,
    sequencer::RawWrite,
    service::{
        Context,
        host::{NodeHost, NodeSnapshot},
        identity::lookup::{IdentityService, PersonName},
        ingest::loads::IngestService,
        read::{internal_sql::select, point::ReadRequest, selections},
    },
};

const BACKPRESSURE_TIMEOUT: Duration = Duration::from_secs(5);

#[tagma_macros::async_impl]
impl tagma_manual_tags::Host for NodeHost {
    fn served(&self) -> watch::Receiver<LogIndex> {
        self.context.served.watch()
    }

    fn change_clock(&self) -> Arc<ChangeClock> {
        self.context.state()
    }

    async fn authorize_write(&self, table: &Name) -> Result<()> {
        let rows = DataObject::Rows(table.clone());
        self.context.authorize_change(rows).await?;
        Ok(())
    }

    async fn snapshot(&self, freshness: Freshness) -> Result<Box<dyn Snapshot>> {
        let mut read = ReadRequest::default();
        match freshness {
            Freshness::AtLeast(index) => read.at_least = Some(index),
            Freshness::Linearizable => read.linearizable = true,
        }
        Ok(NodeSnapshot::open(&self.context, &read).await?)
    }

    async fn wait_for_capacity(&self) -> Result<()> {
        until_stored(&self.context.served, BACKPRESSURE_TIMEOUT).await
    }

    async fn open_producer(&self, name: &str) -> Result<WritePosition> {
        Ok(open_own_producer(&self.context, name).await?.0)
    }

    async fn write(&self, at: WritePosition, batch: ChangeBatch) -> Result<LogIndex> {
        let rows = record_batch(&batch).map_err(internal)?;
        let table = batch.table.name.to_string();
        let people = batch.people.repeat(batch.rows.len());
        write_own_rows(&self.context, at, table, &rows, people, None).await
    }
}

fn internal(error: ArrowError) -> Error {
    Error::wrap(ErrorKind::Internal, &error)
}

/// Opens a producer of Tagma's own rows. Returns its next write, and the position of its last one.
pub(in crate::service) async fn open_own_producer(
    context: &Context,
    name: &str,
) -> Result<(WritePosition, String)> {
    let ingest = IngestService::new(context.clone());
    let opened = ingest.open_producer(name.to_owned()).await?;
    let next = WritePosition {
        producer: opened.producer,
        epoch: opened.epoch,
        sequence: opened.last_sequence + 1,
    };
    Ok((next, opened.position))
}

/// Commits rows of a table that Tagma writes itself, one for each of `people`.
pub(in crate::service) async fn write_own_rows(
    context: &Context,
    at: WritePosition,
    table: String,
    rows: &RecordBatch,
    people: Vec<OneId>,
    position: Option<&str>,
) -> Result<LogIndex> {
    let write = RawWrite {
        rows_ipc: to_ipc(rows).map_err(internal)?,
        position: position.map(str::to_owned),
        people: Some(people),
        ..RawWrite::new(at.producer, at.epoch, at.sequence, table)
    };
    let prepared = IngestService::new(context.clone()).prepare(write).await?;
    Ok(context.sequencer.write(prepared).await?.index)
}

fn record_batch(batch: &ChangeBatch) -> Result<RecordBatch, ArrowError> {
    let rows = 0..batch.rows.len() as u32;
    let rows = rows.flat_map(|row| std::iter::repeat_n(row, batch.people.len()));
    let rows = UInt32Array::from(rows.collect::<Vec<u32>>());
    let mut columns = Vec::new();
    for (position, column) in batch.table.columns.iter().enumerate() {
        let mut builder = ColumnBuilder::new(CellRules::new(column.column_type, Zone::UTC));
        for row in &batch.rows {
            match &row[position] {
                Some(text) => builder
                    .append(text)
                    .map_err(|problem| ArrowError::ParseError(problem.text))?,
                None => builder.append_null(),
            }
        }
        columns.push((column.name.as_str(), take(&builder.finish(), &rows, None)?));
    }
    RecordBatch::try_from_iter(columns)
}

#[tagma_macros::async_impl]
impl tagma_manual_tags::Snapshot for NodeSnapshot {
    async fn person(&self, name: &str) -> Result<OneId> {
        let name = PersonName::parse(name)?;
        let identity = IdentityService::new(self.context.clone());
        identity.existing_person(&name, self.point.index).await
    }

    async fn audience(&self, expr: &str) -> Result<Audience> {
        let (context, point) = (self.context.clone(), self.point.clone());
        let expr = ExpressionInput::Text(expr.to_owned()).read()?;
        let bound = point.bind_saved(&[&expr])?;
        let label = context.result_label(&expr).await;
        let parts = async move {
            let question = selections::question(&context, &point, &bound).await?;
            let router = &context.router;
            Ok::<_, Error>(router.members(question, Vec::new(), Vec::new(), None))
        };
        let parts = parts.try_flatten_stream();
        Ok(Audience {
            label,
            members: parts.map(|part| people_of(&part?)).boxed(),
        })
    }

    async fn select(&self, sql: &str) -> Result<Vec<Row>> {
        select(&self.context, &self.point, sql).await
    }
}
