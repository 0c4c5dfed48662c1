//! Writes the SDK events of one table as one producer, without repeated messages.
//!
//! Opening the producer fences all earlier writes. If its sequence is then still the one that this
//! node last committed, the IDs in memory are complete. Otherwise they are read from the table.

use std::{collections::HashSet, sync::Arc};

use bytes::Bytes;
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, Producer},
    schema::{Name, TableSchema},
    time::{self, Zone},
};
use tagma_load::events::{EventRows, EventTable, EventWrite, Records, RejectedEvent};
use tagma_sql::to_ipc;

use super::{
    collector::Collected,
    position::{PRODUCER_PREFIX, Position},
    recent_ids::RecentIds,
    tables::SourceTable,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    sequencer::{DeadRow, RawWrite},
    service::{
        Context,
        catalog::definitions::CatalogService,
        delivery::record_rejected_refusals,
        ingest::loads::{IngestService, OpenedProducer},
    },
};

pub(super) struct Writer {
    table: SourceTable,
    session: Option<Session>,
}

struct Session {
    producer: OpenedProducer,
    /// The table's generation, which changes if the table is deleted and created again.
    generation: LogIndex,
    recent: RecentIds,
    /// The total number of values that did not fit their column.
    unparsed: u64,
    /// Whether the outcome of the last write is unknown.
    is_in_doubt: bool,
}

impl Writer {
    pub(super) fn new(name: Name, kind: EventTable) -> Self {
        Self {
            table: SourceTable::new(name, kind),
            session: None,
        }
    }

    /// Commits the new messages of several batches, and returns the outcome of each batch.
    pub(super) async fn write(
        &mut self,
        context: &Context,
        mut group: Vec<Records>,
    ) -> Result<Vec<Collected>> {
        context.room.check()?;
        let mut table = self.table.ensure(context).await?;
        let session = Session::resume(self.session.take(), context, &self.table.name).await?;
        let session = self.session.insert(session);
        let mut ids = HashSet::with_capacity(group.iter().map(Records::len).sum());
        let mut outcomes = Vec::new();
        for records in &mut group {
            let duplicates =
                records.retain_new(|id| !session.recent.contains(id) && ids.insert(id));
            if table.add_columns && !records.is_empty() {
                self.table.add_unionid(context, &mut table, records).await?;
                let columns = records.new_columns(&table);
                self.table.extend(context, &mut table, columns).await?;
            }
            if !table.widen.is_empty() {
                let scales = records.missing_scales(&table);
                self.table.widen(context, &mut table, scales).await?;
            }
            outcomes.push(Collected {
                accepted: records.len() as u64,
                duplicates: duplicates as u64,
                index: context.catalog().applied,
                ..Collected::default()
            });
        }
        if group.iter().all(Records::is_empty) {
            return Ok(outcomes);
        }
        let (group, received_us) = (Arc::new(group), session.recent.advance(now_micros()));
        let (mut built, mut rows_ipc) = build(context, &table, &group, received_us).await?;
        if !built.missing.is_empty() {
            let (before, missing) = (table.columns.len(), std::mem::take(&mut built.missing));
            self.table.extend(context, &mut table, missing).await?;
            if table.columns.len() > before {
                (built, rows_ipc) = build(context, &table, &group, received_us).await?;
            }
        }
        let unparsed = std::mem::take(&mut built.unparsed);
        let counted = unparsed.iter().sum();
        let index = session.commit(context, &table.name, rows_ipc, built.rejected, counted);
        let index = index.await?;
        session.recent.extend(ids);
        for (outcome, unparsed) in outcomes.iter_mut().zip(unparsed) {
            (outcome.index, outcome.unparsed) = (index, unparsed);
        }
        Ok(outcomes)
    }
}

/// The write for `group`, and its rows as an Arrow stream.
async fn build(
    context: &Context,
    table: &TableSchema,
    group: &Arc<Vec<Records>>,
    received_us: i64,
) -> Result<(EventWrite, Bytes)> {
    let (zone, table, group) = (zone_of(context, table)?, table.clone(), Arc::clone(group));
    let build = move || {
        let mut rows = EventRows::new(&table, zone, received_us);
        group.iter().for_each(|records| rows.append(records));
        let mut write = rows.finish();
        let rows_ipc = write.rows.take().as_ref().map(to_ipc).transpose();
        (write, rows_ipc)
    };
    let built = tokio::task::spawn_blocking(build).await;
    let (write, rows_ipc) = built.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    let rows_ipc = rows_ipc.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    Ok((write, rows_ipc.unwrap_or_default()))
}

impl Session {
    /// `last` if it is still valid, and otherwise a new session.
    async fn resume(last: Option<Self>, context: &Context, table: &Name) -> Result<Self> {
        let catalog = context.catalog();
        let generation = catalog.table_generation(table, catalog.applied);
        let last = match last.filter(|last| last.generation == generation) {
            Some(last) if !last.is_in_doubt && last.state(&catalog).is_some() => return Ok(last),
            other => other,
        };
        let ingest = IngestService::new(context.clone());
        let producer = ingest
            .open_producer(format!("{PRODUCER_PREFIX}{table}"))
            .await?;
        let position = Position::parse(&producer.position);
        let last = last.filter(|last| last.producer.last_sequence == producer.last_sequence);
        let recent = match last {
            Some(last) => last.recent,
            None => {
                let index = context.read_index().await?;
                let starts_us = position.map(|position| position.starts_us);
                Box::pin(RecentIds::recover(context, table, starts_us, index)).await?
            }
        };
        Ok(Self {
            producer,
            generation,
            recent,
            unparsed: position.map_or(0, |position| position.unparsed),
            is_in_doubt: false,
        })
    }

    /// The producer in the catalog; `None` if another leader has opened it since.
    fn state<'c>(&self, catalog: &'c Catalog) -> Option<&'c Producer> {
        let state = catalog.producers.get(&self.producer.producer);
        state.filter(|state| state.epoch == self.producer.epoch)
    }

    async fn commit(
        &mut self,
        context: &Context,
        table: &Name,
        rows_ipc: Bytes,
        rejected: Vec<RejectedEvent>,
        unparsed: u64,
    ) -> Result<LogIndex> {
        let position = Position {
            starts_us: self.recent.starts_us(),
            unparsed: self.unparsed + unparsed,
        };
        let written = self
            .state(&context.catalog())
            .map_or(0, |all| all.rows + all.rejected + all.suppressed);
        let rejected = (written + 1..)
            .zip(rejected)
            .map(|(source_row, event)| DeadRow {
                source_row,
                reason: event.reason.into(),
                original: event.original,
            });
        let rejected: Vec<DeadRow> = rejected.collect();
        let write = RawWrite {
            rows_ipc,
            first_row: written + 1 + rejected.len() as u64,
            rejected,
            position: Some(position.to_string()),
            ..RawWrite::new(
                self.producer.producer,
                self.producer.epoch,
                self.producer.last_sequence + 1,
                table.to_string(),
            )
        };
        let definitions = CatalogService::new(context.clone());
        definitions.classify_statuses(&write).await;
        self.is_in_doubt = true;
        let ingest = IngestService::new(context.clone());
        let recorded = ingest.write(write, record_rejected_refusals).await?;
        self.is_in_doubt = false;
        self.producer.last_sequence += 1;
        self.unparsed = position.unparsed;
        Ok(recorded.index)
    }
}

fn zone_of(context: &Context, table: &TableSchema) -> Result<Zone> {
    let cluster = context.cluster()?;
    let name = table.timezone.as_deref().unwrap_or(&cluster.zone);
    time::zone(name).map_err(|error| Error::wrap(error.kind(), &error))
}
