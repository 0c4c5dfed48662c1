//! A server, and the calls that these tests make to it.

use anyhow::{Context, Result};
use serde_json::Value as Json;
use tagma_proto::channel::connect;
use tagma_proto::pb::ingest::v1::{
    CloseLoadRequest, Load, OpenLoadRequest, ReplaceTableRequest, ReplaceTableResponse, Row, Value,
    WriteRequest, ingest_service_client::IngestServiceClient, value::Kind,
};
use tagma_proto::pb::profile::v1::{
    PersonEventSummary, SummarizePersonRequest, TimelineEntry, TimelineRequest,
    profile_service_client::ProfileServiceClient,
};
use tagma_proto::pb::segment::v1::ReadAt;
use tagma_tests::harness::Server;
use tokio::runtime::Runtime;

/// Every entry is flushed and compacted, and table-wide keys are mostly in files.
const FLAGS: [&str; 10] = [
    "--checkpoint-keys=4",
    "--checkpoint-interval=50ms",
    "--shards",
    "3",
    "--flush-rows",
    "1",
    "--flush-interval",
    "50ms",
    "--compact-runs",
    "1",
];

pub(super) struct Api {
    pub(super) server: Server,
    /// The number of rows in one write request.
    pub(super) request_rows: usize,
    runtime: Runtime,
    loads: u64,
}

/// A row from text such as `who=a k=1 _deleted=true`. Values are integers, `true` or text.
fn row(text: &str) -> Row {
    let value = |(name, text): (&str, &str)| {
        let kind = match text.parse() {
            Ok(number) => Kind::IntValue(number),
            Err(_) if text == "true" => Kind::BoolValue(true),
            Err(_) => Kind::TextValue(text.to_owned()),
        };
        (name.to_owned(), Value { kind: Some(kind) })
    };
    let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
    Row {
        values: pairs.map(value).collect(),
    }
}

impl Api {
    pub(super) fn start() -> Result<Self> {
        Self::start_with(&FLAGS)
    }

    pub(super) fn start_with(flags: &[&str]) -> Result<Self> {
        Ok(Self {
            server: Server::start_with(flags)?,
            request_rows: 3,
            runtime: Runtime::new()?,
            loads: 0,
        })
    }

    pub(super) fn ask(&self, arguments: &[&str]) -> Result<Json> {
        self.server.client().until_done(arguments)
    }

    pub(super) fn apply(&self, documents: &str) -> Result<()> {
        let file = self.server.file("definitions.yaml", documents)?;
        self.ask(&["apply", "-f", &file])?;
        Ok(())
    }

    /// Loads rows in concurrent requests, so that several batches can be in flight.
    pub(super) fn load<S: AsRef<str>>(&mut self, table: &str, rows: &[S]) -> Result<Load> {
        self.loads += 1;
        let open = OpenLoadRequest {
            table: table.to_owned(),
            mapping: "00".to_owned(),
            content: format!("{:08x}", self.loads),
            file: format!("{}.csv", self.loads),
            file_bytes: 1,
            ..OpenLoadRequest::default()
        };
        self.runtime.block_on(async {
            let mut ingest = IngestServiceClient::new(connect(self.server.client().endpoint())?);
            let load = ingest.open_load(open).await?.into_inner().load;
            let Load {
                producer, epoch, ..
            } = load.context("a load")?;
            let mut writes = Vec::new();
            for (sequence, part) in (1..).zip(rows.chunks(self.request_rows)) {
                let request = WriteRequest {
                    producer,
                    epoch,
                    sequence,
                    table: table.to_owned(),
                    first_row: self.request_rows as u64 * (sequence - 1) + 1,
                    rows: part.iter().map(|text| row(text.as_ref())).collect(),
                    ..WriteRequest::default()
                };
                let mut ingest = ingest.clone();
                writes.push(tokio::spawn(async move { ingest.write(request).await }));
            }
            let close = CloseLoadRequest {
                producer,
                epoch,
                sequences: writes.len() as u64,
                ..CloseLoadRequest::default()
            };
            for write in writes {
                write.await??;
            }
            let closed = ingest.close_load(close).await?.into_inner();
            closed.load.context("a load")
        })
    }

    pub(super) fn replace(
        &self,
        table: &str,
        loads: &[u64],
        allow_deletions: bool,
    ) -> Result<ReplaceTableResponse> {
        let request = ReplaceTableRequest {
            keep_newer: false,
            table: table.to_owned(),
            loads: loads.to_vec(),
            allow_deletions,
        };
        self.runtime.block_on(async {
            let mut ingest = IngestServiceClient::new(connect(self.server.client().endpoint())?);
            Ok(ingest.replace_table(request).await?.into_inner())
        })
    }

    pub(super) fn undo(&self, load: u64) -> Result<()> {
        self.ask(&["load", "undo", &load.to_string()]).map(drop)
    }

    /// Continues on a new server that is restored from a backup of this one.
    pub(super) fn restore_from_backup(&mut self) -> Result<()> {
        let (backups, key) = (self.server.folder().join("backups"), self.server.data());
        let (backups, key) = (backups.to_string_lossy(), key.join("identity.key"));
        self.ask(&["backup", "create", &backups])?;
        self.server = Server::start_on(|data| {
            let (data, key) = (data.to_string_lossy(), key.to_string_lossy());
            let restore = [
                "backup", "restore", &backups, "--data", &data, "--key", &key,
            ];
            self.ask(&restore).map(drop)
        })?;
        Ok(())
    }

    /// A person's totals for the only business event.
    pub(super) fn summary(&self, oneid: i64, index: u64) -> Result<PersonEventSummary> {
        let request = SummarizePersonRequest {
            person: format!("oneid:{oneid}"),
            at: Some(ReadAt {
                log_index: Some(index),
                ..ReadAt::default()
            }),
        };
        self.runtime.block_on(async {
            let mut profiles = ProfileServiceClient::new(connect(self.server.client().endpoint())?);
            let mut response = profiles.summarize_person(request).await?.into_inner();
            response.events.pop().context("an event")
        })
    }

    /// A person's occurrences of business events, newest first.
    pub(super) fn occurrences(&self, oneid: i64, index: u64) -> Result<Vec<TimelineEntry>> {
        let request = TimelineRequest {
            person: format!("oneid:{oneid}"),
            at: Some(ReadAt {
                log_index: Some(index),
                ..ReadAt::default()
            }),
            page_size: 1_000,
            occurrences: true,
            occurrences_only: true,
            ..TimelineRequest::default()
        };
        self.runtime.block_on(async {
            let mut profiles = ProfileServiceClient::new(connect(self.server.client().endpoint())?);
            Ok(profiles.timeline(request).await?.into_inner().entries)
        })
    }

    /// The index of the last entry.
    pub(super) fn index(&self) -> Result<u64> {
        let status = self.server.client().status()?;
        status["applied_index"].as_u64().context("an index")
    }

    /// The sorted values of the integer columns `a` and `b` of a query.
    pub(super) fn pairs(&self, sql: &str, index: u64) -> Result<Vec<(i64, i64)>> {
        let found = self.ask(&["sql", sql, "--at", &index.to_string()])?;
        let number = |value: &Json| value.as_i64().or_else(|| value.as_str()?.parse().ok());
        let rows = found["rows"].as_array().context("rows")?.iter();
        let pairs = rows.map(|row| number(&row["a"]).zip(number(&row["b"])));
        let pairs: Option<Vec<_>> = pairs.collect();
        let mut pairs = pairs.with_context(|| found.to_string())?;
        pairs.sort_unstable();
        Ok(pairs)
    }
}
