//! Puts the clinic example into a cluster: definitions, rows, history, models and campaigns.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use tagma_client::{Connection, Failure, Progress, request_id, thousands};
use tagma_core::{
    ErrorKind,
    schema::Name,
    time::{local_date, zone},
};
use tagma_load::{LoadEvent, LoadOptions, NamedFile, NoProgress, Session, load_named};
use tagma_proto::pb::{
    catalog::v1::{ApplyRequest, ListIdentifierTypesRequest, ListTablesRequest, SourceFile},
    tag::v1::RunRequest,
};
use tempfile::TempDir;

use crate::{
    FileFormat, Settings, campaigns, generate,
    served::{documents, history, partner, predictions},
    source::Source,
};

/// The time zone of the clinics.
pub const ZONE: &str = "Asia/Shanghai";

pub(crate) const REFERENCE_TABLES: [&str; 2] = ["stores", "projects"];

macro_rules! example_files {
    ($($name:literal),+ $(,)?) => {
        &[$(($name, include_str!(concat!("../../../../docs/examples/clinic/", $name)))),+]
    };
}

/// The example's definitions, by file name.
pub(crate) const DEFINITIONS: &[(&str, &str)] = example_files![
    "events.yaml",
    "identifiers.yaml",
    "segments.yaml",
    "tables.yaml",
    "tags/base.yaml",
    "tags/business.yaml",
    "tags/online.yaml",
    "tags/service.yaml",
    "tags/visits.yaml",
    "templates.yaml",
];

/// A file of the example's tags, with this value of `refresh` in each.
pub(crate) fn with_refresh(tags: &str, refresh: &str) -> String {
    tags.replace("\nkind: ", &format!("\nrefresh: {refresh}\nkind: "))
}

/// Checks that the demo would not be mixed with other data.
///
/// # Errors
/// `Conflict` if the cluster has a table or an identifier type, which all data needs.
#[tagma_macros::boxed]
pub async fn require_empty(connection: &Connection) -> Result<(), Failure> {
    let tables = connection.list_tables(ListTablesRequest { for_writing: true });
    let types = connection.list_identifier_types(ListIdentifierTypesRequest {});
    if tables.await?.tables.is_empty() && types.await?.types.is_empty() {
        return Ok(());
    }
    let message = "the demo needs an empty cluster, and this one has tables or identifier types: \
                   run `tagma up --demo` with a new --data directory";
    Err(Failure::local(ErrorKind::Conflict, message))
}

/// Installs the whole example, with the tag versions of every week. `report` gets a line for each
/// step. Repeating it with the same settings completes an interrupted installation.
///
/// # Errors
/// Those of the cluster, and of the temporary directory for the generated files.
#[tagma_macros::boxed(?Send)]
pub async fn install(
    connection: &Connection,
    settings: Settings,
    report: &mut dyn FnMut(&str),
) -> Result<(), Failure> {
    let directory = generate_files(settings, report).await?;
    let root = directory.path();
    Box::pin(define(connection, settings.today, root)).await?;
    Box::pin(history::replay(connection, settings, root, report)).await?;
    Box::pin(history::load_present(connection, settings, root, report)).await?;
    apply(connection, predictions::files(settings.today).into()).await?;
    Box::pin(predictions::train(connection, settings.today, root, report)).await?;
    let has_campaigns = Box::pin(campaigns::run(connection, settings.seed, root, report)).await?;
    Box::pin(save_examples(connection, has_campaigns, report)).await?;
    documents::start_refreshing(connection).await
}

/// A directory for files to load, which is removed when it is dropped.
pub(crate) fn temporary_directory() -> Result<TempDir, Failure> {
    tempfile::tempdir().map_err(|error| Failure::file("cannot use", &std::env::temp_dir(), &error))
}

/// Writes the files of all sources.
pub(crate) async fn generate_files(
    settings: Settings,
    report: &mut dyn FnMut(&str),
) -> Result<TempDir, Failure> {
    let directory = temporary_directory()?;
    let people = thousands(settings.people.into());
    report(&format!("generating demo data for {people} people"));
    let progress = Progress::hidden();
    generate(
        settings,
        FileFormat::Csv,
        directory.path(),
        false,
        &progress,
    )
    .await?;
    Ok(directory)
}

/// Applies the definitions, and loads the reference tables from `root`.
pub(crate) async fn define(
    connection: &Connection,
    today: i32,
    root: &Path,
) -> Result<(), Failure> {
    documents::define(connection, today).await?;
    for table in REFERENCE_TABLES {
        let name = PathBuf::from(format!("reference/{table}.csv"));
        load(connection, table, root, vec![name]).await?;
    }
    Ok(())
}

/// Saves the partner audience, the slot, the analyses and the dashboards.
pub(crate) async fn save_examples(
    connection: &Connection,
    has_campaigns: bool,
    report: &mut dyn FnMut(&str),
) -> Result<(), Failure> {
    report("saving the demo's partner audience, analyses and dashboards");
    match partner::import(connection).await {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            report(&format!("skipping the demo's partner audience: {error}"));
        }
        imported => imported?,
    }
    // A slot needs the same permission as the campaigns.
    if has_campaigns {
        documents::save_slots(connection).await?;
    }
    documents::save_views(connection, has_campaigns).await
}

/// Whether the cluster has a table. A step that is repeated does not apply the file that defines
/// the table again, because a user may have changed the file's other documents.
pub(crate) async fn has_table(connection: &Connection, name: &str) -> Result<bool, Failure> {
    let tables = connection.list_tables(ListTablesRequest { for_writing: true });
    Ok(tables.await?.tables.iter().any(|table| table.name == name))
}

/// Whether the cluster has the source tables of the clinic example.
///
/// # Errors
/// Those of the cluster.
#[tagma_macros::boxed]
pub async fn has_clinic(connection: &Connection) -> Result<bool, Failure> {
    let tables = connection.list_tables(ListTablesRequest { for_writing: true });
    let tables = tables.await?.tables;
    let exists = |source: &Source| tables.iter().any(|table| table.name == source.table());
    Ok(Source::ALL.iter().all(exists))
}

/// The date of an instant in [`ZONE`], in days since 1970.
///
/// # Errors
/// An instant outside the calendar.
pub fn today_at(unix_us: i64) -> Result<i32, Failure> {
    let today = zone(ZONE).and_then(|zone| local_date(unix_us, zone));
    today.map_err(|error| Failure::internal("cannot determine the date", error))
}

/// Applies documents, and waits until queries see them.
pub(crate) async fn apply(connection: &Connection, files: Vec<SourceFile>) -> Result<(), Failure> {
    let request = ApplyRequest {
        files,
        request_id: request_id(),
        ..ApplyRequest::default()
    };
    let log_index = connection.apply(request).await?.log_index;
    connection.wait_served(log_index).await?;
    Ok(())
}

/// Computes the named tags, or all, and waits until queries see them. Returns a note for each
/// predicted tag whose data allows no model, which is not an error.
pub(crate) async fn run_tags(
    connection: &Connection,
    names: Vec<String>,
) -> Result<Vec<String>, Failure> {
    run_tags_as_of(connection, names, None).await
}

/// As [`run_tags`], with a value for `now()`.
pub(crate) async fn run_tags_as_of(
    connection: &Connection,
    names: Vec<String>,
    as_of_unix_us: Option<i64>,
) -> Result<Vec<String>, Failure> {
    let request = RunRequest {
        names,
        as_of_unix_us,
        ..RunRequest::default()
    };
    let run = connection.run_tags(request).await?;
    let mut notes = Vec::new();
    for failure in run.failures {
        let (tag, error) = (failure.tag, failure.error);
        if failure.error_detail.unwrap_or_default().id != "model_not_published" {
            let what = format!("cannot compute the tag `{tag}`");
            return Err(Failure::internal(&what, error));
        }
        notes.push(format!("tag {tag}: {error}"));
    }
    connection.wait_served(run.log_index).await?;
    Ok(notes)
}

/// The files of a source, relative to `root`, in the order in which to load them.
pub(crate) fn files_in(root: &Path, source: &str) -> io::Result<Vec<PathBuf>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(root.join(source))? {
        names.push(Path::new(source).join(entry?.file_name()));
    }
    names.sort();
    Ok(names)
}

pub(crate) async fn load(
    connection: &Connection,
    table: &str,
    root: &Path,
    names: Vec<PathBuf>,
) -> Result<(), Failure> {
    let session = Session {
        connection,
        progress: &NoProgress,
        stop: Default::default(),
    };
    let file = |name: PathBuf| NamedFile {
        content: root.join(&name),
        name,
    };
    let files: Vec<NamedFile> = names.into_iter().map(file).collect();
    let options = LoadOptions::new(Name::new(table).expect("the demo's tables have valid names"));
    let loaded = load_named(&session, &files, &options, &mut |_: LoadEvent<'_>| {}).await;
    loaded.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_definition_file_of_the_example_is_embedded() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/examples/clinic");
        let mut found = files_in(&root, "").expect("listed");
        found.extend(files_in(&root, "tags").expect("listed"));
        found.retain(|name| name.extension().is_some_and(|ending| ending == "yaml"));
        found.sort();
        let embedded = DEFINITIONS.iter().map(|(name, _)| PathBuf::from(name));
        assert_eq!(embedded.collect::<Vec<_>>(), found);
    }
}
