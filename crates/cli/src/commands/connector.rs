//! `tagma connector`.

use std::time::Duration;

use clap::Subcommand;
use serde_json::{Value as Json, json};
use tagma_client::{Connection, Failure, thousands};
use tagma_core::{ErrorKind, schema::Name};
use tagma_proto::pb::ingest::v1::{
    Connector, ControlConnectorRequest, ListConnectorsRequest, TestConnectorRequest,
};

use super::stored_secret;
use crate::{
    console::Console,
    output::{Grid, Instant, text},
};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Manage the sources that the cluster reads by itself; define them with `tagma apply`
#[derive(Debug, Subcommand)]
pub(crate) enum ConnectorVerb {
    /// List the connectors with their state, lag, current error and warnings
    List,
    /// Show a connector's state, position, last error, warnings and document
    Show(NameArgs),
    /// Read a connector's source now, and wait until it has caught up or has an error
    Run(RunArgs),
    /// Make a connector read its source again, from the start or from a position
    ///
    /// A bucket connector loads only those objects again whose loads were undone.
    Reset(ResetArgs),
    /// Check that a WeCom or Official Account connector can read its source
    Test(NameArgs),
    /// Stop a connector until it is resumed
    Pause(NameArgs),
    /// Continue a paused connector from its position
    Resume(NameArgs),
    SetSecret(stored_secret::SetSecretArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct NameArgs {
    /// Connector name
    #[arg(value_parser = Name::new)]
    name: Name,
}

#[derive(Debug, clap::Args)]
pub(crate) struct RunArgs {
    /// Connector name
    #[arg(value_parser = Name::new)]
    name: Name,
    /// Also compare all rows of the database with the table, and write the differences
    #[arg(long)]
    compare: bool,
    /// Delete the rows that the source lacks, even if they are an unusual share of the table; for
    /// a stream of changes, accept that a column has disappeared
    #[arg(long)]
    allow_deletions: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ResetArgs {
    /// Connector name
    #[arg(value_parser = Name::new)]
    name: Name,
    /// Position to continue from: a cursor value, an object's URL, or for Kafka `latest` or
    /// PARTITION:OFFSET pairs. Default: the start
    #[arg(long, allow_hyphen_values = true)]
    position: Option<String>,
    /// Reset even if an events table gets rows twice
    #[arg(long)]
    allow_duplicates: bool,
}

pub(crate) async fn run(
    verb: &ConnectorVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let connector = match verb {
        ConnectorVerb::List => return list(connection, console).await,
        ConnectorVerb::Show(args) => find(args.name.as_str(), connection).await?,
        ConnectorVerb::Run(args) => catch_up(args, connection).await?,
        ConnectorVerb::Test(args) => {
            let request = TestConnectorRequest {
                json: find(args.name.as_str(), connection).await?.json,
                ..TestConnectorRequest::default()
            };
            connection.test_connector(request).await?;
            console.note(&format!("connector {} can read its source", args.name));
            return console.json(&json!({"connector": args.name})).map(drop);
        }
        ConnectorVerb::Reset(args) => {
            let request = ControlConnectorRequest {
                position: args.position.clone().unwrap_or_default(),
                allow_duplicates: args.allow_duplicates,
                ..action(&args.name, "reset")
            };
            control(request, connection).await?
        }
        ConnectorVerb::Pause(args) => control(action(&args.name, "pause"), connection).await?,
        ConnectorVerb::Resume(args) => control(action(&args.name, "resume"), connection).await?,
        ConnectorVerb::SetSecret(args) => {
            let connector = find(args.name.as_str(), connection).await?;
            return stored_secret::set_for_connector(args, connector, connection, console).await;
        }
    };
    warn(&connector, console);
    if console.json(&answer(&connector))? {
        return Ok(());
    }
    if !matches!(verb, ConnectorVerb::Show(_)) {
        return console.grid(&grid(&[connector]));
    }
    for (key, value) in fields(&connector) {
        match value {
            // The array has the warnings, which are printed already.
            Json::Null | Json::Array(_) => {}
            Json::String(value) => console.line(&format!("{key:16}{value}"))?,
            value => console.line(&format!("{key:16}{value}"))?,
        }
    }
    Ok(())
}

async fn list(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let all = connection
        .list_connectors(ListConnectorsRequest {})
        .await?
        .connectors;
    let answers: Vec<Json> = all.iter().map(answer).collect();
    if console.json(&json!({ "connectors": answers }))? {
        return Ok(());
    }
    console.grid(&grid(&all))?;
    for error in all.iter().filter_map(current_error) {
        console.note(&error.to_string());
    }
    for connector in &all {
        warn(connector, console);
    }
    Ok(())
}

fn warn(connector: &Connector, console: &mut Console) {
    for warning in &connector.warnings {
        console.note(&format!(
            "warning: connector `{}`: {warning}",
            connector.name
        ));
    }
}

async fn find(name: &str, connection: &Connection) -> Result<Connector, Failure> {
    let all = connection
        .list_connectors(ListConnectorsRequest {})
        .await?
        .connectors;
    let found = all.into_iter().find(|one| one.name == name);
    let message = format!("connector `{name}` does not exist");
    found.ok_or_else(|| Failure::local(ErrorKind::NotFound, message))
}

fn action(name: &Name, action: &str) -> ControlConnectorRequest {
    ControlConnectorRequest {
        name: name.to_string(),
        action: action.to_owned(),
        ..ControlConnectorRequest::default()
    }
}

async fn control(
    request: ControlConnectorRequest,
    connection: &Connection,
) -> Result<Connector, Failure> {
    let name = request.name.clone();
    connection.control_connector(request).await?;
    find(&name, connection).await
}

/// Makes a connector read its source now, and waits until it has caught up.
pub(super) async fn run_once(
    name: &str,
    allow_deletions: bool,
    connection: &Connection,
) -> Result<Connector, Failure> {
    let args = RunArgs {
        name: Name::new(name).map_err(|error| Failure::internal("invalid connector", error))?,
        compare: false,
        allow_deletions,
    };
    catch_up(&args, connection).await
}

async fn catch_up(args: &RunArgs, connection: &Connection) -> Result<Connector, Failure> {
    let request = ControlConnectorRequest {
        allow_deletions: args.allow_deletions,
        ..action(&args.name, if args.compare { "compare" } else { "run" })
    };
    let before = find(&request.name, connection).await?;
    if args.allow_deletions && !args.compare && before.kind == "database" {
        let rule = "for a database connector, --allow-deletions requires --compare";
        return Err(Failure::Usage(rule.to_owned()));
    }
    let started = std::time::Instant::now();
    let mut connector = control(request.clone(), connection).await?;
    loop {
        if let Some(error) = current_error(&connector) {
            return Err(error);
        }
        let lag = connector.lag_ms.map(Duration::from_millis);
        let is_recent = lag.is_some_and(|lag| lag <= started.elapsed())
            && (!args.compare || connector.compared_unix_us != before.compared_unix_us);
        if is_recent && (connector.state == "waiting" || connector.kind == "kafka") {
            break;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        connector = match connector.state.as_str() {
            "running" => find(&request.name, connection).await?,
            // A new leader does not know of the request.
            _ => control(request.clone(), connection).await?,
        };
    }
    if args.compare && connector.held_deletions > 0 {
        let message = format!(
            "connector `{}`: {}",
            args.name,
            connector.warnings.join("; ")
        );
        return Err(Failure::local(ErrorKind::Conflict, message));
    }
    Ok(connector)
}

fn current_error(connector: &Connector) -> Option<Failure> {
    let kind = match connector.state.as_str() {
        "retrying" => ErrorKind::Unavailable,
        "failed" => ErrorKind::Invalid,
        _ => return None,
    };
    let message = format!("connector `{}`: {}", connector.name, connector.last_error);
    Some(Failure::local(kind, message))
}

fn fields(one: &Connector) -> [(&'static str, Json); 19] {
    let time = |at: Option<i64>| json!(at.map(Instant::new));
    [
        ("connector", json!(one.name)),
        ("kind", json!(one.kind)),
        ("source", json!(one.source)),
        ("table", json!(one.table)),
        ("state", json!(one.state)),
        ("rows", json!(one.rows)),
        ("rejected", json!(one.rejected)),
        ("suppressed", json!(one.suppressed)),
        ("refused", json!(one.refused_requests)),
        ("position", json!(text(&one.position))),
        ("backlog", json!(one.backlog)),
        ("lag_seconds", json!(one.lag_ms.map(|ms| ms as f64 / 1e3))),
        ("next_run", time(one.next_run_unix_us)),
        ("last_error", json!(text(&one.last_error))),
        ("last_error_at", time(one.last_error_unix_us)),
        ("compared_at", time(one.compared_unix_us)),
        ("held_deletions", json!(one.held_deletions)),
        ("warnings", json!(one.warnings)),
        (
            "document",
            serde_json::from_str(&one.json).unwrap_or_default(),
        ),
    ]
}

fn answer(connector: &Connector) -> Json {
    Json::from_iter(fields(connector))
}

fn grid(connectors: &[Connector]) -> Grid {
    let mut grid = Grid::new(&[
        "connector",
        "kind",
        "table",
        "state",
        "rows",
        "rejected",
        "backlog",
        "lag",
    ]);
    let lag = |ms: u64| match ms / 1_000 {
        seconds @ ..120 => format!("{seconds}s"),
        seconds @ 120..7_200 => format!("{}m", seconds / 60),
        seconds => format!("{}h", seconds / 3_600),
    };
    for one in connectors {
        grid.row([
            one.name.clone(),
            one.kind.clone(),
            one.table.clone(),
            one.state.clone(),
            thousands(one.rows),
            thousands(one.rejected),
            one.backlog.map_or("-".to_owned(), thousands),
            one.lag_ms.map_or("-".to_owned(), lag),
        ]);
    }
    grid
}
