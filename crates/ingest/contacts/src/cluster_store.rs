//! [`ClusterStore`]: a connector's tables, through the cluster's API.

use std::{sync::Arc, time::Duration};

use arrow::{
    array::{AsArray, RecordBatch, StringArray},
    compute::cast,
    datatypes::{DataType, Int64Type},
    error::ArrowError,
};
use tagma_channels::contact_source::ContactRecord;
use tagma_client::{Connection, Failure, request_id};
use tagma_core::{
    LogIndex,
    schema::{ColumnType, DELETED_COLUMN, Name},
    sql_text::{quoted, string_literal},
    time::MICROS_PER_SECOND,
};
use tagma_load::connector::{ConnectorHost, ConnectorJob, IdentifierMatch};
use tagma_proto::pb::{
    catalog::v1::{ApplyRequest, DocumentEdit, SourceFile},
    ingest::v1::{OpenProducerRequest, Row, Value, WriteRequest, value::Kind},
    segment::v1::ReadAt,
    sql::v1::QueryRequest,
};
use tokio::sync::Mutex;

use crate::{
    Changes, Layout, Store, Visitor,
    layout::{TextColumn, events_table, is_optional},
};

/// The producer of one table.
struct Producer {
    name: String,
    table: String,
    /// The last write, without its rows. `None` if its outcome is unknown.
    last: Mutex<Option<WriteRequest>>,
}

impl Producer {
    fn new(name: String, table: String) -> Self {
        Self {
            name,
            table,
            last: Mutex::default(),
        }
    }

    /// Returns the position, which is the time of the producer's first write.
    async fn write(&self, store: &ClusterStore, rows: Vec<Row>) -> Result<i64, Failure> {
        let mut last = self.last.lock().await;
        let mut header = match last.take() {
            Some(header) => header,
            None => self.open(store).await?,
        };
        // The services report whole seconds.
        let now = store.now() / MICROS_PER_SECOND * MICROS_PER_SECOND;
        let since = header.position().parse().unwrap_or(now);
        header.position = Some(since.to_string());
        header.sequence += 1;
        let count = rows.len() as u64;
        store
            .connection
            .write(WriteRequest {
                rows,
                ..header.clone()
            })
            .await?;
        header.first_row += count;
        *last = Some(header);
        Ok(since)
    }

    /// Fences all earlier writes.
    async fn open(&self, store: &ClusterStore) -> Result<WriteRequest, Failure> {
        store.host.check_leadership()?;
        let name = self.name.clone();
        let request = OpenProducerRequest { name };
        let opened = store.connection.open_producer(request).await?;
        Ok(WriteRequest {
            producer: opened.producer,
            epoch: opened.epoch,
            sequence: opened.last_sequence,
            table: self.table.clone(),
            first_row: 1,
            position: Some(opened.position),
            ..WriteRequest::default()
        })
    }
}

/// The tables of one connector.
pub struct ClusterStore {
    connection: Arc<Connection>,
    host: Arc<dyn ConnectorHost>,
    layout: &'static Layout,
    table: Name,
    contacts: Producer,
    events: Producer,
    since: Mutex<Option<i64>>,
}

fn row(mut contact: ContactRecord, columns: &[TextColumn], mut cells: Vec<(&str, Kind)>) -> Row {
    for &([name, ..], field) in columns {
        let text = std::mem::take(field(&mut contact));
        cells.extend((!text.is_empty()).then_some((name, Kind::TextValue(text))));
    }
    let cells = cells.into_iter();
    let values = cells.map(|(name, kind)| (name.to_owned(), Value { kind: Some(kind) }));
    Row {
        values: values.collect(),
    }
}

impl ClusterStore {
    /// The store of a job's connector.
    pub fn new(job: ConnectorJob) -> Self {
        let name = job.document.position_name(job.generation);
        let table = job.document.table.clone();
        Self {
            layout: Layout::of(job.document.kind()),
            events: Producer::new(format!("{name}/events"), events_table(&table)),
            contacts: Producer::new(name, table.to_string()),
            connection: job.connection,
            host: job.host,
            table,
            since: Mutex::default(),
        }
    }

    fn has_table(&self, name: &str) -> bool {
        let catalog = self.host.catalog();
        catalog.table_at(name, catalog.applied).is_some()
    }

    async fn create_table(&self, document: &serde_json::Value) -> Result<(), Failure> {
        let file = SourceFile {
            name: self.table.to_string(),
            text: format!("{}---\n{document}", self.layout.identifiers()),
        };
        let applied = self.connection.apply(ApplyRequest {
            files: vec![file],
            keep_identifier_types: true,
            request_id: request_id(),
            ..ApplyRequest::default()
        });
        applied.await?;
        Ok(())
    }

    /// They are saved as edits, which `apply --prune` does not delete.
    async fn create_events(&self) -> Result<(), Failure> {
        let catalog = self.host.catalog();
        let mut request = ApplyRequest {
            request_id: request_id(),
            ..ApplyRequest::default()
        };
        for (name, document) in self.layout.business_events(&self.table) {
            if catalog.business_event_at(&name, catalog.applied).is_none() {
                request.edits.push(DocumentEdit {
                    json: document.to_string(),
                    revision: 0,
                });
            }
        }
        if !request.edits.is_empty() {
            self.connection.apply(request).await?;
        }
        Ok(())
    }

    /// The condition for one ID; `None` if no person has it. The OneID lets shards skip other rows.
    async fn condition(&self, id: &str, index: LogIndex) -> Result<Option<String>, Failure> {
        self.host.wait_for_identities(index).await?;
        let column = self.layout.columns[0].0[0];
        let condition = format!("{column} = {}", string_literal(id));
        let catalog = self.host.catalog();
        let table = catalog.table_at(self.table.as_str(), catalog.applied);
        let mut identifiers = table.into_iter().flat_map(|table| &table.identifiers);
        let Some((kind, _)) = identifiers.find(|(_, own)| own.as_str() == column) else {
            return Ok(Some(condition));
        };
        Ok(
            match self
                .host
                .look_up(kind, &StringArray::from(vec![id]), index)?
                .pop()
            {
                Some(IdentifierMatch::Person(oneid)) => {
                    Some(format!("oneid = {oneid} AND {condition}"))
                }
                Some(IdentifierMatch::Unknown) => None,
                _ => Some(condition),
            },
        )
    }

    fn records(
        batch: &RecordBatch,
        columns: &[TextColumn],
    ) -> Result<Vec<ContactRecord>, ArrowError> {
        let times = cast(batch.column(0), &DataType::Int64)?;
        let times = times.as_primitive::<Int64Type>().iter();
        let mut records = Vec::from_iter(times.map(|time| ContactRecord {
            added_at: time.unwrap_or_default(),
            ..ContactRecord::default()
        }));
        for ((_, field), column) in columns.iter().zip(&batch.columns()[1..]) {
            let texts = cast(column, &DataType::Utf8)?;
            for (record, text) in records.iter_mut().zip(texts.as_string::<i32>()) {
                field(record).push_str(text.unwrap_or_default());
            }
        }
        Ok(records)
    }
}

#[async_trait::async_trait]
impl Store for ClusterStore {
    fn now(&self) -> i64 {
        self.host.now()
    }

    async fn pause(&self, delay: Duration) {
        tokio::time::sleep(delay).await;
    }

    async fn prepare(&self) -> Result<i64, Failure> {
        let mut since = self.since.lock().await;
        if !self.has_table(&self.events.table) {
            self.create_table(&self.layout.tables(&self.table)[0])
                .await?;
            self.create_events().await?;
        }
        // This table comes last, so an interrupted call is completed by the next one.
        if !self.has_table(&self.contacts.table) {
            self.create_events().await?;
            self.create_table(&self.layout.tables(&self.table)[1])
                .await?;
        }
        if let Some(time) = *since {
            return Ok(time);
        }
        let time = self.contacts.write(self, Vec::new()).await?;
        Ok(*since.insert(time))
    }

    fn has_column(&self, name: &str) -> bool {
        let catalog = self.host.catalog();
        let table = catalog.table_at(self.table.as_str(), catalog.applied);
        let column = table.and_then(|table| table.column(name));
        column.is_some_and(|column| column.column_type == ColumnType::Text)
    }

    async fn read(&self, id: Option<&str>, visit: &mut Visitor<'_>) -> Result<(), Failure> {
        let index = self.host.catalog().applied;
        let mut columns = self.layout.columns.to_vec();
        columns.retain(|one| !is_optional(one.0[0]) || self.has_column(one.0[0]));
        let names = Vec::from_iter(columns.iter().map(|one| one.0[0])).join(", ");
        let mut sql = format!("SELECT added_at, {names} FROM {}", quoted(&self.table));
        if let Some(id) = id {
            let Some(condition) = self.condition(id, index).await? else {
                return Ok(());
            };
            sql += &format!(" WHERE {condition}");
        }
        self.connection.wait_served(index.0).await?;
        let at = Some(ReadAt {
            log_index: Some(index.0),
            ..ReadAt::default()
        });
        let request = QueryRequest {
            sql,
            at,
            ..QueryRequest::default()
        };
        let mut responses = self.connection.sql(request).await?;
        while let Some(response) = responses.next().await? {
            if !response.rows_ipc.is_empty() {
                let batch = tagma_cells::from_ipc(response.rows_ipc);
                let records = batch.and_then(|batch| Self::records(&batch, &columns));
                let records = records
                    .map_err(|error| Failure::internal("cannot read the contacts", error))?;
                records.into_iter().for_each(&mut *visit);
            }
        }
        Ok(())
    }

    async fn write(&self, changes: Changes) -> Result<(), Failure> {
        let short = &self.layout.columns[..self.layout.event_columns];
        let mut events = Vec::new();
        for event in changes.events {
            let cells = vec![
                ("event_id", Kind::TextValue(event.key)),
                ("action", Kind::TextValue(event.name.to_owned())),
                ("ts", Kind::TimestampUnixUs(event.time)),
            ];
            events.push(row(event.contact, short, cells));
        }
        let mut contacts = Vec::new();
        for contact in changes.written {
            let cells = vec![("added_at", Kind::TimestampUnixUs(contact.added_at))];
            contacts.push(row(contact, self.layout.columns, cells));
        }
        for contact in changes.deleted {
            contacts.push(row(
                contact,
                short,
                vec![(DELETED_COLUMN, Kind::BoolValue(true))],
            ));
        }
        for (producer, rows) in [(&self.events, events), (&self.contacts, contacts)] {
            if !rows.is_empty() {
                producer.write(self, rows).await?;
            }
        }
        Ok(())
    }
}
