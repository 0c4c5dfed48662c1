//! A Kafka topic as a connector's source. It shares its offsets with `tagma stream kafka`.

use std::{collections::BTreeMap, pin::pin, sync::Arc, time::Duration};

use serde::Deserialize;
use tagma_client::Failure;
use tagma_core::{
    ErrorKind, Message,
    catalog::Catalog,
    schema::{Name, TableKind, TableSchema},
};

use super::{
    ConnectorDocument, ConnectorEnvironment, ConnectorJob, ConnectorState, ConnectorStatus,
    ResetRequest, RunRequest, Totals,
    environment::{invalid_setting, rejected_setting, secret},
    kind::{
        ConnectorKind, SettingInfo,
        SettingType::{Choice, Flag, List, Secret, Text},
        Trigger, deserialize,
    },
    monitor::now,
    source::{Deletions, RunMemory, Source, SourceFuture},
};
use crate::{
    stream::{
        ChangeOptions, HostCheck, KafkaConfig, KafkaLog, KafkaSasl, KafkaTls, SaslMechanism,
        StartFrom, StreamOptions, StreamProgress, StreamReport, Streaming, listed_position,
        stream_with_progress, tombstone_obstacle,
    },
    table_zone,
};

const REPORT_INTERVAL: Duration = Duration::from_millis(500);

pub(super) static KIND: ConnectorKind = ConnectorKind {
    name: "kafka",
    trigger: Trigger::Stream,
    created_table: None,
    settings: &[
        SettingInfo::new("brokers", List)
            .required()
            .example("HOST:9092"),
        SettingInfo::new("topic", Text).required(),
        SettingInfo::new("envelope", Choice(&["debezium", "canal"])),
        SettingInfo::new("tls", Flag),
        SettingInfo::new(
            "sasl_mechanism",
            Choice(&["plain", "scram-sha-256", "scram-sha-512"]),
        ),
        SettingInfo::new("username", Text),
        SettingInfo::new("password", Secret),
        SettingInfo::new("from", Choice(&["earliest", "latest"]))
            .advanced()
            .example("earliest"),
        SettingInfo::new("cluster", Text).advanced().example("main"),
        SettingInfo::new("tls_ca", Secret).advanced(),
        SettingInfo::new("tls_certificate", Secret).advanced(),
        SettingInfo::new("tls_key", Secret).advanced(),
        SettingInfo::new("ignore_unknown", Flag).advanced(),
        SettingInfo::new("source_table", Text)
            .advanced()
            .example("shop.orders, orders_*"),
        SettingInfo::new("skip_deleted", Flag).advanced(),
        SettingInfo::new("skip_truncates", Flag).advanced(),
        SettingInfo::new("allow_rewind", Flag).advanced(),
        SettingInfo::new("tombstones_delete", Flag).advanced(),
    ],
    parse: deserialize::<KafkaSource>,
};

/// The settings under `kafka`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct KafkaSource {
    brokers: Vec<String>,
    pub(super) topic: String,
    cluster: Option<String>,
    from: Option<String>,
    ignore_unknown: bool,
    skip_deleted: bool,
    allow_rewind: bool,
    tombstones_delete: Option<bool>,
    pub(super) envelope: Option<String>,
    source_table: Option<String>,
    skip_truncates: bool,
    tls: bool,
    tls_ca: Option<String>,
    tls_certificate: Option<String>,
    tls_key: Option<String>,
    sasl_mechanism: Option<String>,
    username: Option<String>,
    password: Option<String>,
}

impl Source for KafkaSource {
    fn check(&self, _table: &Name, environment: &dyn ConnectorEnvironment) -> Result<(), Failure> {
        self.config(environment).map(drop)
    }

    fn deletions(&self, table: &TableSchema, _request: &RunRequest) -> Result<Deletions, Failure> {
        if let Some(rule) =
            tombstone_obstacle(table).filter(|_| self.tombstones_delete == Some(true))
        {
            return Err(invalid_setting("tombstones_delete", rule));
        }
        Ok(match (&self.envelope, table.kind) {
            (None, _) => Deletions::None,
            (Some(_), TableKind::Events) => Deletions::Rows,
            (Some(_), _) => Deletions::Values,
        })
    }

    fn location(&self) -> &str {
        &self.topic
    }

    fn position_name(&self, _document: &ConnectorDocument) -> String {
        self.log_name()
    }

    fn committed(&self, document: &ConnectorDocument, catalog: &Catalog, name: &str) -> Totals {
        Self::totals(catalog, name, &document.table)
    }

    fn read<'a>(
        &'a self,
        job: &'a ConnectorJob,
        _memory: &'a mut RunMemory,
        request: &'a RunRequest,
    ) -> SourceFuture<'a, Vec<Message>> {
        Box::pin(async move {
            self.run(job, job.destination()?, request).await?;
            Ok(Vec::new())
        })
    }

    fn reposition<'a>(
        &'a self,
        job: &'a ConnectorJob,
        table: &'a TableSchema,
        request: &'a ResetRequest,
    ) -> SourceFuture<'a, RunRequest> {
        Box::pin(async move {
            job.reset_topic(self, table, request).await?;
            Ok(RunRequest::default())
        })
    }
}

impl KafkaSource {
    fn cluster(&self) -> &str {
        self.cluster.as_deref().unwrap_or("main")
    }

    pub(super) fn log_name(&self) -> String {
        format!("kafka/{}/{}", self.cluster(), self.topic)
    }

    fn start(&self) -> Result<StartFrom, Failure> {
        match self.from.as_deref() {
            None | Some("earliest") => Ok(StartFrom::Earliest),
            Some("latest") => Ok(StartFrom::Latest),
            Some(_) => Err(invalid_setting("from", "expected earliest or latest")),
        }
    }

    fn changes(&self, request: &RunRequest) -> Result<Option<ChangeOptions>, Failure> {
        let Some(envelope) = &self.envelope else {
            if self.source_table.is_some() || self.skip_truncates {
                let rule = "`source_table` and `skip_truncates` require it";
                return Err(invalid_setting("envelope", rule));
            }
            return Ok(None);
        };
        if self.tombstones_delete == Some(true) {
            let rule = "it is for plain rows: with `envelope`, the changes delete rows";
            return Err(invalid_setting("tombstones_delete", rule));
        }
        let tables = self.source_table.as_deref().map(str::parse).transpose();
        Ok(Some(ChangeOptions {
            envelope: envelope
                .parse()
                .map_err(|rule| invalid_setting("envelope", rule))?,
            topic: self.topic.clone(),
            source_tables: tables.map_err(|rule| invalid_setting("source_table", rule))?,
            skips_truncates: self.skip_truncates,
            allows_missing_columns: request.allows_deletions,
        }))
    }

    pub(super) fn config(
        &self,
        environment: &dyn ConnectorEnvironment,
    ) -> Result<KafkaConfig, Failure> {
        self.start()?;
        self.changes(&RunRequest::default())?;
        for (key, name) in [("topic", self.topic.as_str()), ("cluster", self.cluster())] {
            if name.is_empty() || name.contains('/') {
                return Err(invalid_setting(key, "a name without `/` is required"));
            }
        }
        let malformed = || invalid_setting("brokers", "expected a list of HOST:PORT");
        if self.brokers.is_empty() {
            return Err(malformed());
        }
        for broker in &self.brokers {
            let (host, port) = broker.rsplit_once(':').ok_or_else(malformed)?;
            let allowed = environment.check_host(host, port.parse().map_err(|_| malformed())?);
            allowed.map_err(|problem| rejected_setting("brokers", problem))?;
        }
        let tls = KafkaTls {
            ca: secret(environment, "tls_ca", self.tls_ca.as_ref())?,
            certificate: secret(
                environment,
                "tls_certificate",
                self.tls_certificate.as_ref(),
            )?,
            key: secret(environment, "tls_key", self.tls_key.as_ref())?,
        };
        if !self.tls && (tls.ca.is_some() || tls.certificate.is_some() || tls.key.is_some()) {
            return Err(invalid_setting("tls", "certificates require `tls: true`"));
        }
        let password = secret(environment, "password", self.password.as_ref())?;
        let sasl = match (&self.sasl_mechanism, self.username.clone(), password) {
            (None, None, None) => None,
            (Some(mechanism), Some(username), Some(password)) => Some(KafkaSasl {
                mechanism: mechanism
                    .parse::<SaslMechanism>()
                    .map_err(|problem| invalid_setting("sasl_mechanism", problem))?,
                username,
                password,
            }),
            _ => {
                let rule = "set all of `sasl_mechanism`, `username` and `password`, or none";
                return Err(Failure::invalid(rule));
            }
        };
        Ok(KafkaConfig {
            brokers: self.brokers.clone(),
            tls: self.tls.then_some(tls),
            sasl,
            host_check: None,
        })
    }

    /// Streams until an error ends it.
    pub(super) async fn run(
        &self,
        job: &ConnectorJob,
        table: &TableSchema,
        request: &RunRequest,
    ) -> Result<(), Failure> {
        let environment = Arc::clone(&job.environment);
        let mut config = self.config(environment.as_ref())?;
        let check =
            move |host: &str, port: u16| environment.check_host(host, port).map_err(|e| e.text);
        config.host_check = Some(HostCheck::new(check));
        let log = KafkaLog::new(config, &self.topic);
        let streaming = Streaming {
            source: Arc::new(log.map_err(|error| invalid_setting("kafka", error))?),
            connection: Arc::clone(&job.connection),
            options: Arc::new(StreamOptions {
                log_name: job.document.position_name(job.generation),
                table: table.clone(),
                zone: table_zone(&job.connection, table).await?,
                ignores_unknown: self.ignore_unknown,
                from: self.start()?,
                skips_deleted: self.skip_deleted,
                allows_rewind: self.allow_rewind,
                tombstones_delete: self.tombstones_delete,
                changes: self.changes(request)?,
                until_end: false,
                linger: Duration::from_millis(100),
                discover_every: Duration::from_secs(30),
            }),
            stop: job.stop.clone(),
        };
        let progress = Arc::new(StreamProgress::default());
        let mut stream = pin!(stream_with_progress(streaming, Arc::clone(&progress)));
        let mut tracker = StreamTracker::default();
        loop {
            match tokio::time::timeout(REPORT_INTERVAL, &mut stream).await {
                Ok(ended) => return ended.map_err(|failure| reworded(&failure)),
                Err(_) => job
                    .monitor
                    .update(|status| tracker.observe(progress.report(), status)),
            }
        }
    }

    pub(super) fn totals(catalog: &Catalog, log_name: &str, table: &Name) -> Totals {
        let (prefix, suffix) = (format!("{log_name}/"), format!("/{table}"));
        let partition = |name: &str| -> Option<u32> {
            name.strip_prefix(&prefix)?
                .strip_suffix(&suffix)?
                .parse()
                .ok()
        };
        let (mut totals, mut offsets) = (Totals::default(), BTreeMap::new());
        for producer in catalog.producers.values() {
            if let Some(name) = producer.stream_name()
                && let Some(number) = partition(name)
                && !producer.position.is_empty()
            {
                totals.add(producer);
                let offset = listed_position(name, &producer.position);
                offsets.insert(number, format!("{number}:{offset}"));
            }
        }
        totals.position = Vec::from_iter(offsets.into_values()).join(" ");
        totals
    }
}

/// Names settings instead of the flags of `tagma stream kafka`.
fn reworded(failure: &Failure) -> Failure {
    let mut message = failure.to_string();
    for (flag, setting) in [
        (
            "use a different --cluster name",
            "run `tagma connector reset`",
        ),
        (
            "--allow-missing-columns",
            "`tagma connector run NAME --allow-deletions`",
        ),
        ("--skip-deleted", "`skip_deleted: true`"),
        ("--allow-rewind", "`allow_rewind: true`"),
        ("--skip-truncates", "`skip_truncates: true`"),
        ("--source-table", "`source_table`"),
    ] {
        message = message.replace(flag, setting);
    }
    match failure.kind() {
        // A former leader may have fenced this stream.
        ErrorKind::Conflict => Failure::local(ErrorKind::Unavailable, message),
        kind => Failure::local(kind, message),
    }
}

/// Turns a stream's reports into a status.
#[derive(Default)]
struct StreamTracker {
    errors: u64,
    /// A time and each partition's end offset then. A busy topic never has a backlog of 0.
    target: Option<(i64, BTreeMap<i32, i64>)>,
}

impl StreamTracker {
    fn observe(&mut self, report: StreamReport, status: &mut ConnectorStatus) {
        status.start();
        status.errors += report.errors.saturating_sub(self.errors);
        self.errors = report.errors;
        status.warnings = report.warnings.iter().map(Into::into).collect();
        if let Some(error) = report.error {
            status.state = ConnectorState::Retrying;
            status.last_error = Some((now(), error.into()));
            status.backlog = None;
            return;
        }
        if report.partitions.is_empty() {
            return;
        }
        status.state = ConnectorState::Running;
        status.backlog = Some(report.lag());
        let mut partitions = report.partitions.iter();
        let (time, ends) = self.target.get_or_insert_with(|| {
            // The end offsets come from responses of the last interval.
            let known_at = now() - REPORT_INTERVAL.as_micros() as i64;
            let ends = partitions.clone().map(|one| (one.partition, one.end));
            (known_at, ends.collect())
        });
        if partitions.all(|one| one.position >= *ends.get(&one.partition).unwrap_or(&one.end)) {
            status.synced = Some(*time);
            self.target = None;
        }
    }
}
