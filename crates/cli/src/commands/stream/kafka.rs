//! `tagma stream kafka`.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use clap::ValueEnum;
use serde::Serialize;
use tagma_client::{Connection, Failure, thousands};
use tagma_core::{
    ErrorKind,
    schema::{Name, TableSchema},
};
use tagma_load::{
    IdColumn, LoadOptions, NoProgress, WaitingChildren, declared_table, merges_landed,
    stream::{
        ChangeOptions, Envelope, KafkaLog, SourceTables, StartFrom, StreamOptions, StreamReport,
        Streaming, stream,
    },
    table_zone,
};
use tagma_proto::pb::catalog::v1::{ListTablesRequest, Table};
use tokio_util::sync::CancellationToken;

use super::kafka_security::KafkaSecurityArgs;
use crate::{
    args::parse_duration,
    commands::serve::metrics,
    console::Console,
    output::{Grid, quantity},
};

/// Stream the messages of a Kafka topic into a table
///
///     tagma stream kafka --brokers kafka-1:9092,kafka-2:9092 --topic clicks --table clicks
///     tagma stream kafka --brokers localhost:9092 --topic orders --table orders --until-end
///     tagma stream kafka --brokers localhost:9092 --topic shop --table orders --envelope canal
///
/// Runs until stopped. On SIGTERM or Ctrl-C, it first commits the messages that it has read. Each
/// message is ingested exactly once: offsets are committed with the rows in Tagma's own log, so the
/// process can be killed at any time and restarted on any machine. Only one process at a time
/// streams a topic into a table; a second one takes over from the first. Messages that are not
/// valid rows become dead letters, with their offsets. The table must already exist.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct KafkaArgs {
    /// Bootstrap brokers, comma-separated
    #[arg(
        long,
        value_name = "HOST:PORT,…",
        value_delimiter = ',',
        required = true
    )]
    brokers: Vec<String>,
    /// Kafka topic
    #[arg(long)]
    topic: String,
    /// Destination table
    #[arg(long, value_parser = Name::new)]
    table: Name,
    /// Name that distinguishes this Kafka cluster from others; offsets are stored under it, so it
    /// must not change
    #[arg(long, value_name = "NAME", default_value = "main", value_parser = parse_cluster)]
    cluster: String,
    /// Check that the table has this identifier type and column
    #[arg(long = "id", value_name = "TYPE[=COLUMN]")]
    ids: Vec<IdColumn>,
    /// Check that this is the table's time column (`ts`)
    #[arg(long, value_name = "COLUMN", value_parser = Name::new)]
    time: Option<Name>,
    /// Check that this is the table's event name column (`event`)
    #[arg(long, value_name = "COLUMN", value_parser = Name::new)]
    event: Option<Name>,
    /// Message format
    #[arg(long, value_enum, default_value_t)]
    format: MessageFormat,
    /// Read row changes in this envelope, instead of plain rows
    #[arg(long, value_enum)]
    envelope: Option<EnvelopeFlag>,
    /// Source tables whose changes are read, comma-separated; `*` matches any characters. Default:
    /// the topic must have only one, named like the table or the topic
    #[arg(long, value_name = "[DATABASE.]TABLE,…", requires = "envelope")]
    source_table: Option<SourceTables>,
    /// Continue if a source table was truncated or dropped, and keep its rows
    #[arg(long, requires = "envelope")]
    skip_truncates: bool,
    /// Continue past the first change that has lost a column of its source table
    #[arg(long, requires = "envelope")]
    allow_missing_columns: bool,
    /// Delete the row that the key of a tombstone (a message without a value) names, also in a
    /// stream that was started without this default
    #[arg(long, conflicts_with = "envelope")]
    tombstones_delete: bool,
    /// Keep the rows that the keys of tombstones name
    #[arg(long, conflicts_with_all = ["envelope", "tombstones_delete"])]
    skip_tombstones: bool,
    /// Position to start from if no offset is stored yet
    #[arg(long, value_enum, default_value_t)]
    from: StartFlag,
    /// Ignore keys that are not columns of the table, instead of rejecting their rows or adding
    /// columns
    #[arg(long)]
    ignore_unknown: bool,
    /// Continue if messages were deleted before they were read
    #[arg(long)]
    skip_deleted: bool,
    /// Continue at the first new message if the topic was recreated or its log was truncated
    #[arg(long)]
    allow_rewind: bool,
    /// Stop at the end offsets that the partitions had at startup
    #[arg(long)]
    until_end: bool,
    /// Time to wait for more messages before sending a batch
    #[arg(long, value_name = "TIME", default_value = "100ms", value_parser = parse_duration)]
    linger: Duration,
    /// Interval between checks for new partitions and for changes to the table
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    discover_interval: Duration,
    /// Listen address for metrics over HTTP
    #[arg(long, value_name = "HOST:PORT")]
    metrics: Option<SocketAddr>,
    #[command(flatten)]
    security: KafkaSecurityArgs,
}

/// Where a partition without a stored offset starts.
#[derive(Debug, Clone, Copy, Default, clap::ValueEnum)]
enum StartFlag {
    /// At the oldest message that the broker retains
    #[default]
    Earliest,
    /// At the next message that is produced
    Latest,
}

impl From<StartFlag> for StartFrom {
    fn from(flag: StartFlag) -> Self {
        match flag {
            StartFlag::Earliest => Self::Earliest,
            StartFlag::Latest => Self::Latest,
        }
    }
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum EnvelopeFlag {
    /// Debezium's JSON, with or without schemas
    Debezium,
    /// Canal's flat messages, or TiCDC's Canal-JSON
    Canal,
}

#[derive(Debug, Clone, Copy, Default, ValueEnum)]
enum MessageFormat {
    /// One JSON object per message; nested objects are flattened: `a.b` becomes column `a_b`
    #[default]
    Json,
}

/// The JSON output.
#[derive(Debug, Serialize)]
struct StreamSummary<'a> {
    #[serde(flatten)]
    report: &'a StreamReport,
    /// Counted only with `--until-end`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    waiting: Vec<WaitingChildren>,
}

pub(crate) async fn run(
    args: &KafkaArgs,
    connection: Connection,
    console: &mut Console,
    stop: &CancellationToken,
) -> Result<(), Failure> {
    // The one format there is.
    let MessageFormat::Json = args.format;
    let log = KafkaLog::new(args.security.config(args.brokers.clone())?, &args.topic);
    let log = log.map_err(|error| Failure::invalid(error.to_string()))?;
    // Fails only if the process already has a log.
    let _started = tracing_subscriber::fmt()
        .with_writer(std::io::stderr)
        .with_ansi(false)
        .with_target(false)
        .try_init();
    metrics::start(args.metrics).await?;
    let table = args.declared(&connection).await?;
    let options = StreamOptions {
        log_name: args.log_name(&connection).await?,
        zone: table_zone(&connection, &table).await?,
        table,
        ignores_unknown: args.ignore_unknown,
        from: args.from.into(),
        skips_deleted: args.skip_deleted,
        allows_rewind: args.allow_rewind,
        tombstones_delete: (args.tombstones_delete || args.skip_tombstones)
            .then_some(args.tombstones_delete),
        changes: args.changes(),
        until_end: args.until_end,
        linger: args.linger,
        discover_every: args.discover_interval,
    };
    let connection = Arc::new(connection);
    let streaming = Streaming {
        source: Arc::new(log),
        connection: connection.clone(),
        options: Arc::new(options),
        stop: stop.clone(),
    };
    let shows_progress = console.shows_progress();
    let mut tell = |report: &StreamReport| {
        if shows_progress {
            console.note(&line(report));
        }
    };
    let (report, outcome) = stream(streaming, &mut tell).await;
    console.note(&line(&report));
    let mut waiting = Vec::new();
    if outcome.is_ok() && args.until_end && report.index > 0 && !stop.is_cancelled() {
        connection.wait_served(report.index).await?;
        let placed = await_children(&connection, &args.table, report.index);
        let placed = stop.run_until_cancelled(placed).await;
        waiting = placed.transpose()?.unwrap_or_default();
    }
    for note in waiting.iter().flat_map(WaitingChildren::lines) {
        console.note(&note);
    }
    let summary = StreamSummary {
        report: &report,
        waiting,
    };
    if !console.json(&summary)? {
        console.grid(&grid(&report))?;
    }
    outcome
}

impl KafkaArgs {
    fn changes(&self) -> Option<ChangeOptions> {
        Some(ChangeOptions {
            envelope: match self.envelope? {
                EnvelopeFlag::Debezium => Envelope::Debezium,
                EnvelopeFlag::Canal => Envelope::Canal,
            },
            topic: self.topic.clone(),
            source_tables: self.source_table.clone(),
            skips_truncates: self.skip_truncates,
            allows_missing_columns: self.allow_missing_columns,
        })
    }

    /// The name under which offsets are stored. A table that was deleted and created again has no
    /// rows, so it must not resume at the offsets of the deleted one.
    async fn log_name(&self, connection: &Connection) -> Result<String, Failure> {
        let request = ListTablesRequest { for_writing: true };
        let mut tables = connection.list_tables(request).await?.tables.into_iter();
        let table = tables.find(|table| table.name == self.table.as_str());
        let name = format!("kafka/{}/{}", self.cluster, self.topic);
        Ok(match table.map_or(0, |table| table.generation) {
            0 => name,
            generation => format!("{name}@{generation}"),
        })
    }

    async fn declared(&self, connection: &Connection) -> Result<TableSchema, Failure> {
        let options = LoadOptions {
            ids: self.ids.clone(),
            time: self.time.clone(),
            event: self.event.clone(),
            ..LoadOptions::new(self.table.clone())
        };
        match declared_table(connection, &options).await? {
            Some(table) => Ok(table),
            None => {
                let message = format!(
                    "table `{}` does not exist: define it in YAML and create it with `tagma apply`",
                    self.table
                );
                Err(Failure::local(ErrorKind::NotFound, message))
            }
        }
    }
}

/// If `table` is a parent or a child, waits until child rows have followed the writes up to
/// `index`, and counts those that have no parent.
async fn await_children(
    connection: &Connection,
    table: &Name,
    index: u64,
) -> Result<Vec<WaitingChildren>, Failure> {
    let request = ListTablesRequest { for_writing: true };
    let tables = connection.list_tables(request).await?.tables;
    if !is_related(&tables, table.as_str()) {
        return Ok(Vec::new());
    }
    let waiting = merges_landed(connection, &NoProgress, table.as_str(), index).await?;
    Ok(WaitingChildren::of(table, waiting))
}

/// Whether `name` is a stored child table or the parent of one.
fn is_related(tables: &[Table], name: &str) -> bool {
    tables.iter().any(|table| {
        table.parent.as_ref().is_some_and(|parent| {
            parent.array.is_empty() && (table.name == name || parent.table == name)
        })
    })
}

fn parse_cluster(text: &str) -> Result<String, String> {
    if text.is_empty() || text.contains('/') {
        return Err("the name must not be empty or contain `/`".to_owned());
    }
    Ok(text.to_owned())
}

fn line(report: &StreamReport) -> String {
    format!(
        "{}, {} rejected, {} skipped; {} behind",
        quantity(report.rows, "row", "rows"),
        thousands(report.rejected),
        thousands(report.skipped),
        quantity(report.lag(), "message", "messages")
    )
}

fn grid(report: &StreamReport) -> Grid {
    let mut grid = Grid::new(&[
        "partition",
        "position",
        "end",
        "rows",
        "rejected",
        "skipped",
    ]);
    for standing in &report.partitions {
        grid.row([
            standing.partition.to_string(),
            standing.position.to_string(),
            standing.end.to_string(),
            standing.rows.to_string(),
            standing.rejected.to_string(),
            standing.skipped.to_string(),
        ]);
    }
    grid
}

#[cfg(test)]
mod tests {
    use tagma_proto::pb::catalog::v1::TableParent;

    use super::*;

    fn child(name: &str, parent: &str, array: &str) -> Table {
        Table {
            name: name.to_owned(),
            parent: Some(TableParent {
                table: parent.to_owned(),
                array: array.to_owned(),
                ..TableParent::default()
            }),
            ..Table::default()
        }
    }

    #[test]
    fn only_streams_of_stored_children_and_their_parents_wait_for_child_rows() {
        let tables = [
            child("items", "orders", ""),
            child("cart_products", "carts", "products"),
        ];
        assert!(is_related(&tables, "items"));
        assert!(is_related(&tables, "orders"));
        assert!(!is_related(&tables, "carts"));
        assert!(!is_related(&tables, "visits"));
    }
}
