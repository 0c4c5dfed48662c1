//! `tagma stream kafka`.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use clap::ValueEnum;
use tagma_client::{Connection, Failure, thousands};
use tagma_core::{
    ErrorKind,
    schema::{Name, TableSchema},
};
use tagma_load::{
    IdColumn, LoadOptions, declared_table,
    stream::{KafkaLog, StartFrom, StreamOptions, StreamReport, Streaming, stream},
    table_zone,
};
use tokio_util::sync::CancellationToken;

use crate::{args::parse_duration, commands::serve::metrics, console::Console, output::Grid};

/// Stream the messages of a Kafka topic into a table
///
///     tagma stream kafka --brokers kafka-1:9092,kafka-2:9092 --topic clicks --table clicks
///     tagma stream kafka --brokers localhost:9092 --topic orders --table orders --until-end
///
/// Runs until it is stopped; SIGTERM and Ctrl-C let what was read be taken first. Each message is
/// taken exactly once: the offset is committed with the rows, in Tagma's own log, so that this
/// process may be killed at any time and started again anywhere. One process at a time streams a
/// topic into a table; a second one takes over. Messages that are no rows of the table go to the
/// dead letters with their offsets. The table must be declared.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct KafkaArgs {
    /// Brokers to begin with, comma-separated
    #[arg(
        long,
        value_name = "HOST:PORT,…",
        value_delimiter = ',',
        required = true
    )]
    brokers: Vec<String>,
    /// The topic
    #[arg(long)]
    topic: String,
    /// The table
    #[arg(long, value_parser = Name::new)]
    table: Name,
    /// Which Kafka cluster this is, where there are several: part of what the offsets are kept
    /// under, so it must stay the same
    #[arg(long, value_name = "NAME", default_value = "main", value_parser = parse_cluster)]
    cluster: String,
    /// Check: the table's identifier type, and its column
    #[arg(long = "id", value_name = "TYPE[=COLUMN]")]
    ids: Vec<IdColumn>,
    /// Check: the table's column that is also `ts`
    #[arg(long, value_name = "COLUMN", value_parser = Name::new)]
    time: Option<Name>,
    /// Check: the table's column that is also `event`
    #[arg(long, value_name = "COLUMN", value_parser = Name::new)]
    event: Option<Name>,
    /// What messages are
    #[arg(long, value_enum, default_value_t)]
    format: MessageFormat,
    /// Where to begin on the very first start
    #[arg(long, value_enum, default_value_t)]
    from: StartFrom,
    /// Leave out keys that are no columns, instead of setting their rows aside
    #[arg(long)]
    ignore_unknown: bool,
    /// Go on where messages were deleted before they were read
    #[arg(long)]
    skip_deleted: bool,
    /// Stop at the end that each partition has at the start
    #[arg(long)]
    until_end: bool,
    /// How long to collect messages for one request
    #[arg(long, value_name = "TIME", default_value = "100ms", value_parser = parse_duration)]
    linger: Duration,
    /// How often to look for partitions that were added
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    discover_interval: Duration,
    /// Serve metrics here
    #[arg(long, value_name = "HOST:PORT")]
    metrics: Option<SocketAddr>,
}

#[derive(Debug, Clone, Copy, Default, ValueEnum)]
enum MessageFormat {
    /// A JSON object each; nested ones are flattened: `a.b` is column `a_b`
    #[default]
    Json,
}

pub(crate) async fn run(
    args: &KafkaArgs,
    connection: Connection,
    console: &mut Console,
    stop: &CancellationToken,
) -> Result<(), Failure> {
    // The one format there is.
    let MessageFormat::Json = args.format;
    metrics::start(args.metrics).await?;
    let table = args.declared(&connection).await?;
    let options = StreamOptions {
        log_name: format!("kafka/{}/{}", args.cluster, args.topic),
        zone: table_zone(&connection, &table).await?,
        table,
        ignores_unknown: args.ignore_unknown,
        from: args.from,
        skips_deleted: args.skip_deleted,
        until_end: args.until_end,
        linger: args.linger,
        discover_every: args.discover_interval,
    };
    let log = KafkaLog::connect(args.brokers.clone(), &args.topic).await;
    let log = log.map_err(|error| {
        let message = format!("no broker of {} answers: {error}", args.brokers.join(","));
        Failure::local(ErrorKind::Unavailable, message)
    })?;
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
    if outcome.is_ok() && args.until_end && report.index > 0 && !stop.is_cancelled() {
        connection.wait_served(report.index).await?;
    }
    if !console.json(&report)? {
        console.grid(&grid(&report))?;
    }
    outcome
}

impl KafkaArgs {
    async fn declared(&self, connection: &Connection) -> Result<TableSchema, Failure> {
        let options = LoadOptions {
            ids: self.ids.clone(),
            time: self.time.clone(),
            event: self.event.clone(),
            ..LoadOptions::new(self.table.clone())
        };
        match declared_table(connection, &options).await? {
            Some(declared) => Ok(declared.table),
            None => {
                let message = format!(
                    "there is no table `{}`: declare it in YAML and `tagma apply` it",
                    self.table
                );
                Err(Failure::local(ErrorKind::NotFound, message))
            }
        }
    }
}

fn parse_cluster(text: &str) -> Result<String, String> {
    if text.is_empty() || text.contains('/') {
        return Err("a name without `/` is needed".to_owned());
    }
    Ok(text.to_owned())
}

fn line(report: &StreamReport) -> String {
    let lag: u64 = report
        .partitions
        .iter()
        .map(|standing| standing.lag())
        .sum();
    format!(
        "{} rows, {} rejected, {} skipped; {} messages behind",
        thousands(report.rows),
        thousands(report.rejected),
        thousands(report.skipped),
        thousands(lag)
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
