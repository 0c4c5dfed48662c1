//! Writes the events of one table as one producer, without repeated messages.
//!
//! Opening the producer fences all earlier writes. If its sequence is then still the one that this
//! node last committed, the IDs in memory are complete. Otherwise they are read from the table.

use std::collections::HashSet;

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, Producer},
    schema::{Name, TableSchema},
    time::{self, Zone},
};
use tagma_load::events::{EventRows, EventTable, Records};
use tagma_sql::to_ipc;

use super::{collector::Collected, recent_ids::RecentIds, tables::SourceTable};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    sequencer::{DeadRow, RawWrite},
    service::{
        Context,
        ingest::loads::{IngestService, OpenedProducer},
    },
};

pub(super) struct Writer {
    table: SourceTable,
    session: Option<Session>,
}

struct Session {
    producer: OpenedProducer,
    /// Changes if the table is deleted and created again.
    generation: LogIndex,
    recent: RecentIds,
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
            self.table.extend(context, &mut table, records).await?;
            outcomes.push(Collected {
                accepted: records.len() as u64,
                duplicates: duplicates as u64,
                index: context.catalog().applied,
            });
        }
        if !group.iter().all(Records::is_empty) {
            let index = session.commit(context, table, group).await?;
            session.recent.extend(ids);
            outcomes
                .iter_mut()
                .for_each(|outcome| outcome.index = index);
        }
        Ok(outcomes)
    }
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
        let producer = ingest.open_producer(format!("events/{table}")).await?;
        let last = last.filter(|last| last.producer.last_sequence == producer.last_sequence);
        let recent = match last {
            Some(last) => last.recent,
            None => {
                let index = context.read_index().await?;
                Box::pin(RecentIds::recover(
                    context,
                    table,
                    &producer.position,
                    index,
                ))
                .await?
            }
        };
        Ok(Self {
            producer,
            generation,
            recent,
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
        table: TableSchema,
        group: Vec<Records>,
    ) -> Result<LogIndex> {
        let zone = zone_of(context, &table)?;
        let received_us = self.recent.advance(now_micros());
        let name = table.name.to_string();
        let build = move || {
            let mut rows = EventRows::new(&table, zone, received_us);
            group.iter().for_each(|records| rows.append(records));
            let (batch, rejected) = rows.finish();
            (batch.as_ref().map(to_ipc).transpose(), rejected)
        };
        let built = tokio::task::spawn_blocking(build).await;
        let (rows_ipc, rejected) =
            built.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        let rows_ipc = rows_ipc.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        let written = self
            .state(&context.catalog())
            .map_or(0, |all| all.rows + all.rejected);
        let rejected = (written + 1..)
            .zip(rejected)
            .map(|(source_row, event)| DeadRow {
                source_row,
                reason: event.reason,
                original: event.original,
            });
        let rejected: Vec<DeadRow> = rejected.collect();
        let write = RawWrite {
            producer: self.producer.producer,
            epoch: self.producer.epoch,
            sequence: self.producer.last_sequence + 1,
            table: name,
            rows_ipc: rows_ipc.unwrap_or_default(),
            first_row: written + 1 + rejected.len() as u64,
            source_rows: Vec::new(),
            rejected,
            rows: Vec::new(),
            position: Some(self.recent.position()),
            letters: None,
            people: None,
        };
        self.is_in_doubt = true;
        let recorded = IngestService::new(context.clone()).write(write).await?;
        self.is_in_doubt = false;
        self.producer.last_sequence += 1;
        Ok(recorded.index)
    }
}

fn zone_of(context: &Context, table: &TableSchema) -> Result<Zone> {
    let cluster = context.cluster()?;
    let name = table.timezone.as_deref().unwrap_or(&cluster.zone);
    time::zone(name).map_err(|error| Error::wrap(error.kind(), &error))
}
