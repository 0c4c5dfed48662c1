//! A database query as a connector's source, read in pages in the order of a cursor column.
//!
//! A page has all rows of its last cursor value, and usually fits into one write, which commits
//! that value. Each earlier write of a larger page commits a digest of the page so far. After an
//! interruption the page is fetched again, and the writes that match the digest are skipped.

use std::{path::Path, time::Duration};

use serde::{Deserialize, Serialize};
use tagma_client::{Failure, Progress};
use tagma_core::{
    catalog::Catalog,
    schema::{CLEAR_COLUMN, TableKind, TableSchema},
};
use tagma_proto::pb::ingest::v1::{OpenProducerRequest, WriteRequest};

use super::{
    ConnectorEnvironment, ConnectorJob, ConnectorState, Totals,
    environment::{invalid_setting, secret},
    page::PageReader,
};
use crate::{
    LoadOptions,
    read::{
        database::{Address, Cursor, Query, Secrets, fetch},
        source::{Copies, Source},
    },
    send::staged::{PlannedSource, plan_source},
};

/// A stored position counts the writes of a page, so this must not decrease.
const PAGE_ROWS: u64 = 10_000;

/// The settings under `database`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct DatabaseSource {
    pub(super) url: String,
    query: String,
    pub(super) cursor: String,
    delay: Option<String>,
    timeout: Option<String>,
    null_clears: bool,
    resend_changed: bool,
    password: Option<String>,
    tls_ca: Option<String>,
    tls_certificate: Option<String>,
    tls_key: Option<String>,
}

/// The position of the producer, as JSON.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Position {
    /// The last cursor value of the last complete page.
    after: Option<String>,
    /// The number and digest of the next page's committed writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    partial: Option<(u64, String)>,
}

impl DatabaseSource {
    /// Checks the settings, and reads their secrets.
    pub(super) fn secrets(
        &self,
        environment: &dyn ConnectorEnvironment,
    ) -> Result<Secrets, Failure> {
        for (key, value) in [
            ("url", &self.url),
            ("query", &self.query),
            ("cursor", &self.cursor),
        ] {
            if value.trim().is_empty() {
                return Err(invalid_setting(key, "a value is required"));
            }
        }
        self.delay()?;
        self.timeout()?;
        let address = Address::isolated(&self.url, &Secrets::default());
        let address = address.map_err(|error| invalid_setting("url", error))?;
        if address.has_url_password() {
            let rule = "it must not contain a password: set `password` to a secret's reference";
            return Err(invalid_setting("url", rule));
        }
        for (host, port) in address.hosts() {
            let allowed = environment.check_host(host, *port);
            allowed.map_err(|problem| invalid_setting("url", problem))?;
        }
        Ok(Secrets {
            password: secret(environment, "password", self.password.as_ref())?,
            ca: secret(environment, "tls_ca", self.tls_ca.as_ref())?,
            certificate: secret(
                environment,
                "tls_certificate",
                self.tls_certificate.as_ref(),
            )?,
            key: secret(environment, "tls_key", self.tls_key.as_ref())?,
        })
    }

    fn delay(&self) -> Result<Duration, Failure> {
        duration("delay", self.delay.as_deref().unwrap_or("10s"))
    }

    fn timeout(&self) -> Result<Duration, Failure> {
        duration("timeout", self.timeout.as_deref().unwrap_or("30m"))
    }

    /// Loads the rows after the stored position.
    pub(super) async fn run(&self, job: &ConnectorJob, table: &TableSchema) -> Result<(), Failure> {
        if self.null_clears && table.column(CLEAR_COLUMN).is_none() {
            let rule = "it requires a table of kind attributes with a text column `_clear`";
            return Err(invalid_setting("null_clears", rule));
        }
        let address = Address::isolated(&self.url, &self.secrets(job.environment.as_ref())?)?;
        let (name, options) = (
            Path::new(&address.shown),
            LoadOptions::new(table.name.clone()),
        );
        let mut writer = PageWriter::open(job).await?;
        loop {
            let query = Query::parse(&self.query).with_cursor(Cursor {
                column: self.cursor.clone(),
                after: writer.position.after.clone(),
                page_rows: PAGE_ROWS,
                delay: self.delay()?,
            });
            let (mut copies, progress) = (Copies::default(), Progress::hidden());
            let unwritable = |error| Failure::file("cannot write a local copy of", name, &error);
            let (path, mut file) = copies.create().map_err(unwritable)?;
            let fetching = fetch(&address, &query, &mut file, &progress);
            let Ok(fetched) = tokio::time::timeout(self.timeout()?, fetching).await else {
                let problem = "the query took longer than this: index the cursor column";
                return Err(invalid_setting("timeout", problem));
            };
            let fetched = fetched?;
            let Some(last) = fetched.last else {
                return Ok(());
            };
            let source = Source::of_query(name, &path, fetched.types)?;
            let page = plan_source(&job.session(), source, &options).await?;
            let reader = self.resume(&page, &writer.position)?;
            writer.write_page(reader, last).await?;
            job.monitor
                .update(|status| status.state = ConnectorState::Running);
            if page.scan.rows < PAGE_ROWS {
                return Ok(());
            }
        }
    }

    /// A reader of the page's writes that are not committed yet.
    fn resume(&self, page: &PlannedSource, position: &Position) -> Result<PageReader, Failure> {
        let mut reader = PageReader::open(page, self.null_clears)?;
        let Some(committed) = &position.partial else {
            return Ok(reader);
        };
        for _ in 0..committed.0 {
            reader.read()?;
        }
        if reader.progress() == *committed {
            return Ok(reader);
        }
        // In a table of any other kind, a row replaces its earlier copy.
        if page.table.kind != TableKind::Events || self.resend_changed {
            return PageReader::open(page, self.null_clears);
        }
        Err(Failure::invalid(
            "a page of rows was partly loaded, and the query now returns different rows for it: \
             set `resend_changed: true` to load the whole page, which duplicates the loaded part",
        ))
    }

    pub(super) fn totals(catalog: &Catalog, producer: &str) -> Totals {
        let mut totals = Totals::default();
        let id = catalog.stream(producer);
        if let Some(producer) = id.and_then(|id| catalog.producers.get(&id)) {
            totals.add(producer);
            let position: Position = serde_json::from_str(&producer.position).unwrap_or_default();
            totals.position = position.after.unwrap_or_default();
        }
        totals
    }
}

/// The connector's producer.
struct PageWriter<'a> {
    job: &'a ConnectorJob,
    /// The last write, without its rows.
    header: WriteRequest,
    position: Position,
}

impl<'a> PageWriter<'a> {
    /// Fences all earlier writes, so the position is final.
    async fn open(job: &'a ConnectorJob) -> Result<Self, Failure> {
        let name = job.document.position_name(job.generation);
        let opened = job
            .connection
            .open_producer(OpenProducerRequest { name })
            .await?;
        let position = match opened.position.as_str() {
            "" => Position::default(),
            stored => serde_json::from_str(stored)
                .map_err(|error| Failure::internal("the stored position is invalid", error))?,
        };
        let header = WriteRequest {
            producer: opened.producer,
            epoch: opened.epoch,
            sequence: opened.last_sequence,
            table: job.document.table.to_string(),
            ..WriteRequest::default()
        };
        Ok(Self {
            job,
            header,
            position,
        })
    }

    async fn write_page(&mut self, mut reader: PageReader, last: String) -> Result<(), Failure> {
        loop {
            self.header.sequence += 1;
            let mut request = self.header.clone();
            if let Some(chunk) = reader.read()? {
                request.rows_ipc = chunk.rows_ipc.into();
                request.first_row = chunk.first_row;
                request.source_rows = chunk.source_rows;
                request.rejected = chunk.rejected;
            }
            let is_last = reader.is_finished()?;
            self.position.partial = (!is_last).then(|| reader.progress());
            if is_last {
                self.position.after = Some(last.clone());
            }
            let position = serde_json::to_string(&self.position);
            request.position = Some(position.expect("strings and numbers are always JSON"));
            let written = self.job.connection.write(request).await?;
            if is_last {
                return Ok(self.job.connection.wait_served(written.log_index).await?);
            }
        }
    }
}

fn duration(key: &str, text: &str) -> Result<Duration, Failure> {
    let units = [('s', 1), ('m', 60), ('h', 3_600), ('d', 86_400)];
    let seconds = units.into_iter().find_map(|(unit, seconds)| {
        let count: u16 = text.strip_suffix(unit)?.parse().ok()?;
        Some(Duration::from_secs(u64::from(count) * seconds))
    });
    seconds.ok_or_else(|| invalid_setting(key, "expected a duration such as 30s, 5m, 2h or 1d"))
}
