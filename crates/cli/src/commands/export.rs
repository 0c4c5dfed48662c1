//! `tagma export`.

use std::time::Duration;

use clap::Subcommand;
use serde_json::{Value as Json, json};
use tagma_client::{Connection, Failure, thousands};
use tagma_core::{
    ErrorKind,
    schema::Name,
    time::{MICROS_PER_SECOND, print_timestamp},
};
use tagma_proto::pb::catalog::v1::DeleteDocumentRequest;
use tagma_proto::pb::export::v1::{
    ControlScheduledExportRequest, ExportError, ExportSnapshot, ListScheduledExportsRequest,
    ScheduledExport,
};

use crate::{
    console::Console,
    output::{Grid, Instant, quantity, text},
};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Manage the scheduled Parquet exports that `apply` defines; `members` writes an audience once
#[derive(Debug, Subcommand)]
pub(crate) enum ExportVerb {
    /// List the exports with their state, newest snapshot and errors
    List,
    /// Show an export's state, errors and snapshots
    Show(NameArgs),
    /// Write a snapshot now, wait for it, and print its location
    Run(NameArgs),
    /// Stop writing snapshots; the existing ones still expire
    Pause(NameArgs),
    /// Continue a paused export
    Resume(NameArgs),
    /// Become the export's author, with whose grant it reads; also continues it after a restore
    TakeOver(NameArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct NameArgs {
    /// Export name
    #[arg(value_parser = Name::new)]
    name: Name,
}

pub(crate) async fn run(
    verb: &ExportVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let (name, action) = match verb {
        ExportVerb::List => return print(&all(connection).await?, console),
        ExportVerb::Show(args) => return show(args, connection, console).await,
        ExportVerb::Run(args) => return write(&args.name, connection, console).await,
        ExportVerb::Pause(args) => (&args.name, "pause"),
        ExportVerb::Resume(args) => (&args.name, "resume"),
        ExportVerb::TakeOver(args) => (&args.name, "take_over"),
    };
    control(name, action, connection).await?;
    let export = named(name, connection).await?;
    if console.json(&answer(&export))? {
        return Ok(());
    }
    print(&[export], console)
}

async fn all(connection: &Connection) -> Result<Vec<ScheduledExport>, Failure> {
    let listed = connection.list_scheduled_exports(ListScheduledExportsRequest {});
    Ok(listed.await?.exports)
}

async fn find(name: &Name, connection: &Connection) -> Result<Option<ScheduledExport>, Failure> {
    let mut exports = all(connection).await?.into_iter();
    Ok(exports.find(|one| one.name == name.as_str()))
}

async fn named(name: &Name, connection: &Connection) -> Result<ScheduledExport, Failure> {
    let message = format!("export `{name}` does not exist");
    let found = find(name, connection).await?;
    found.ok_or_else(|| Failure::local(ErrorKind::NotFound, message))
}

async fn control(name: &Name, action: &str, connection: &Connection) -> Result<u64, Failure> {
    let request = ControlScheduledExportRequest {
        name: name.to_string(),
        action: action.to_owned(),
    };
    Ok(connection.control_scheduled_export(request).await?.request)
}

async fn write(name: &Name, connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let failed =
        |problem: &str| Failure::local(ErrorKind::Conflict, format!("export `{name}`: {problem}"));
    let request = control(name, "run", connection).await?;
    let mut export = named(name, connection).await?;
    while export.finished_request < request {
        if export.state != "running" {
            return Err(failed(&format!("it is {} now", export.state)));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        export = named(name, connection).await?;
    }
    if let Some(error) = &export.last_error {
        return Err(failed(&error.message));
    }
    let Some(newest) = export.snapshots.first() else {
        return Err(failed("the snapshot has already expired: raise `max_age`"));
    };
    warn_of_stale_tags(&export, console);
    warn(&export, console);
    if console.json(&snapshot_answer(newest))? {
        return Ok(());
    }
    let people = quantity(newest.people, "person", "people");
    let index = newest.log_index;
    console.note(&format!("exported {people} at index {index}"));
    if newest.omitted_people > 0 {
        let people = quantity(newest.omitted_people, "person", "people");
        console.note(&format!(
            "omitted {people} for a refusal or the control group"
        ));
    }
    console.line(&newest.location)
}

/// Deletes an export, and waits until its snapshots are deleted.
pub(super) async fn delete(
    request: DeleteDocumentRequest,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let name = &Name::new(&request.name).map_err(|error| Failure::Usage(error.to_string()))?;
    let before = named(name, connection).await?;
    let keeps_files = request.keep_files || before.state == "restored";
    connection.delete_document(request).await?;
    while let Some(export) = find(name, connection)
        .await?
        .filter(|one| one.state == "deleting")
    {
        if let Some(error) = export.expiry_error {
            let message = format!(
                "export `{name}` is deleted, but its snapshots are not: {}; Tagma keeps trying, \
                 unless you repeat the command with --keep-files",
                error.message
            );
            return Err(Failure::local(ErrorKind::Conflict, message));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let files = if keeps_files {
        "; its files stay, and no erasure will reach them"
    } else {
        " and its snapshots"
    };
    console.note(&format!("deleted export {name}{files}"));
    let answer = json!({"export": name, "kept_files": keeps_files});
    console.json(&answer).map(drop)
}

async fn show(
    args: &NameArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let export = named(&args.name, connection).await?;
    warn_of_stale_tags(&export, console);
    if console.json(&answer(&export))? {
        return Ok(());
    }
    for (key, value) in [
        ("export", export.name.clone()),
        ("state", export.state.clone()),
        ("author", text(&export.author).unwrap_or("-".to_owned())),
        ("next run", time(export.next_run_unix_us)),
    ] {
        console.line(&format!("{key:10}{value}"))?;
    }
    console.line("")?;
    let mut grid = Grid::new(&["index", "as of", "expires", "people", "bytes", "location"]);
    for one in &export.snapshots {
        grid.row([
            one.log_index.to_string(),
            time(Some(one.as_of_unix_us)),
            time(Some(one.expires_unix_us)),
            thousands(one.people),
            thousands(one.size_bytes),
            one.location.clone(),
        ]);
    }
    console.grid(&grid)?;
    warn(&export, console);
    Ok(())
}

fn print(exports: &[ScheduledExport], console: &mut Console) -> Result<(), Failure> {
    for export in exports {
        warn_of_stale_tags(export, console);
    }
    let answers = Vec::from_iter(exports.iter().map(answer));
    if console.json(&json!({ "exports": answers }))? {
        return Ok(());
    }
    let mut grid = Grid::new(&["export", "state", "snapshots", "newest", "next run"]);
    for one in exports {
        grid.row([
            one.name.clone(),
            one.state.clone(),
            one.snapshots.len().to_string(),
            time(one.snapshots.first().map(|newest| newest.as_of_unix_us)),
            time(one.next_run_unix_us),
        ]);
    }
    console.grid(&grid)?;
    exports.iter().for_each(|export| warn(export, console));
    Ok(())
}

fn warn_of_stale_tags(export: &ScheduledExport, console: &mut Console) {
    let named = |warning: &String| format!("export `{}`: {warning}", export.name);
    console.warn(export.warnings.iter().map(named).collect());
}

fn warn(export: &ScheduledExport, console: &mut Console) {
    let name = &export.name;
    for (what, error) in [
        ("failed", &export.last_error),
        ("could not delete snapshots", &export.expiry_error),
    ] {
        if let Some(error) = error {
            let (at, message) = (time(Some(error.time_unix_us)), &error.message);
            console.note(&format!("export `{name}` {what} at {at}: {message}"));
        }
    }
    let newest = export.snapshots.first();
    if let Some(newest) = newest.filter(|newest| !newest.skipped_segments.is_empty()) {
        console.note(&format!(
            "warning: export `{name}` omits segments that cannot be evaluated: {}",
            newest.skipped_segments.join(", ")
        ));
    }
}

fn time(unix_us: Option<i64>) -> String {
    let whole_seconds = unix_us.map(|time| time - time.rem_euclid(MICROS_PER_SECOND));
    whole_seconds.map_or("-".to_owned(), print_timestamp)
}

fn answer(export: &ScheduledExport) -> Json {
    let error = |error: &ExportError| {
        let at = Instant::new(error.time_unix_us);
        json!({"message": error.message, "at": at})
    };
    let document: Json = serde_json::from_str(&export.json).unwrap_or_default();
    json!({
        "export": export.name,
        "state": export.state,
        "author": text(&export.author),
        "next_run": export.next_run_unix_us.map(Instant::new),
        "last_error": export.last_error.as_ref().map(error),
        "expiry_error": export.expiry_error.as_ref().map(error),
        "snapshots": Vec::from_iter(export.snapshots.iter().map(snapshot_answer)),
        "document": document,
    })
}

fn snapshot_answer(snapshot: &ExportSnapshot) -> Json {
    json!({
        "location": snapshot.location,
        "index": snapshot.log_index,
        "as_of": Instant::new(snapshot.as_of_unix_us),
        "expires": Instant::new(snapshot.expires_unix_us),
        "people": snapshot.people,
        "omitted_people": snapshot.omitted_people,
        "bytes": snapshot.size_bytes,
        "skipped_segments": snapshot.skipped_segments,
    })
}
