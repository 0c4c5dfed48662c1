//! Holds a file whose rows would make figures wrong. The server decides that from a sample, before
//! any row of the file is sent.

use std::collections::BTreeSet;

use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind, Message, message,
    schema::{Name, TableKind, TableSchema},
};
use tagma_proto::pb::ingest::v1::{CheckRowsRequest, CheckRowsResponse, ListLoadsRequest};

use super::{
    load_files::{Run, Scanned},
    row_sample::{SpacedRows, StatusRows, without_deletions},
    sample::Batches,
    staged::PlannedSource,
};
use crate::{
    DuplicateRows, LoadMode, Session,
    read::{chunk::message_of, scan::Scan},
    table::{missing_columns::absent_columns, plan::FilePlan, row_key::KeyFinder},
};

/// The files of one command that are compared with an events table. Each waits for the one before.
const COMPARED_FILES_MAX: usize = 50;

/// The checks of the files of one command.
#[derive(Default)]
pub(super) struct RowChecks {
    /// What the server checks in the table.
    pub(super) wanted: CheckRowsResponse,
    /// The content digests of the files that the table has rows of. Loading such a file again only
    /// completes its load.
    known: BTreeSet<String>,
    /// The number of files that were checked.
    files: usize,
}

impl RowChecks {
    /// Whether the next file is compared with the stored rows, so that all files before it must be
    /// sent first.
    pub(super) fn finds_repeats(&self, table: &TableSchema) -> bool {
        self.wanted.enabled
            && table.kind == TableKind::Events
            && (self.wanted.has_rows || self.files > 0)
            && self.files < COMPARED_FILES_MAX
    }
}

/// What is reported about a file that is not held.
#[derive(Default)]
pub(super) struct RepeatReport {
    pub(super) duplicates: Option<DuplicateRows>,
    pub(super) unchecked: Option<String>,
}

/// The samples of one file.
struct FileSample {
    rows: Option<SpacedRows>,
    finder: Option<KeyFinder>,
    statuses: StatusRows,
}

impl FileSample {
    fn of_statuses(wanted: &CheckRowsResponse) -> Self {
        let statuses = wanted.status_columns.clone();
        Self {
            rows: None,
            finder: None,
            statuses: StatusRows::new(statuses, wanted.condition_columns.clone()),
        }
    }

    fn wants_rows(&self) -> bool {
        self.statuses.wants_rows() || self.rows.as_ref().is_some_and(SpacedRows::wants_rows)
    }

    /// Reads as much of a file as the samples need.
    async fn read(self, batches: Batches, table: &TableSchema) -> Result<Self, Failure> {
        let table = table.clone();
        let reading = batches.read(self, move |sample, batch| {
            let rows = without_deletions(batch.clone(), &table);
            if let Some(spaced) = &mut sample.rows {
                spaced.add(&rows);
            }
            if let Some(finder) = &mut sample.finder {
                finder.add(&rows);
            }
            if sample.statuses.wants_rows() {
                sample.statuses.add(&rows);
            }
            sample.wants_rows()
        });
        Ok(reading.await?.0)
    }
}

/// What the server checks in a table. An older server checks nothing.
pub(super) async fn wanted_checks(
    connection: &Connection,
    table: &Name,
) -> Result<CheckRowsResponse, Failure> {
    let request = CheckRowsRequest {
        table: table.to_string(),
        ..CheckRowsRequest::default()
    };
    match connection.check_rows(request).await {
        // A dry run has not created its table.
        Err(error) if matches!(error.kind, ErrorKind::Incompatible | ErrorKind::NotFound) => {
            Ok(CheckRowsResponse::default())
        }
        response => Ok(response?),
    }
}

/// Why statuses hold the rows, if they do.
fn unclassified(response: &CheckRowsResponse) -> Option<Message> {
    let text = &response.unclassified;
    (!text.is_empty()).then(|| message_of(text, response.unclassified_detail.as_ref()))
}

fn held(scan: &Scan, reason: Message) -> Failure {
    Failure::invalid(message!(
        "file_held",
        "`{file}` is held: {reason}",
        file = scan.file.display(),
        reason
    ))
}

/// Checks the statuses of a page of a database query.
///
/// # Errors
/// As for every call; Invalid if an event has no class for one of them.
pub(crate) async fn check_statuses(
    session: &Session<'_>,
    page: &PlannedSource,
) -> Result<(), Failure> {
    let wanted = wanted_checks(session.connection, &page.table.name).await?;
    let sample = FileSample::of_statuses(&wanted);
    if !sample.wants_rows() {
        return Ok(());
    }
    let batches = Batches::open(session, &page.source, &page.scan, &page.plan)?;
    let sample = sample.read(batches, &page.table).await?;
    let request = CheckRowsRequest {
        table: page.table.name.to_string(),
        status_rows_ipc: sample.statuses.finish().into(),
        ..CheckRowsRequest::default()
    };
    let response = session.connection.check_rows(request).await?;
    unclassified(&response).map_or(Ok(()), |reason| Err(held(&page.scan, reason)))
}

impl Run<'_> {
    /// # Errors
    /// As for every call.
    pub(super) async fn row_checks(
        &self,
        files: &[Scanned],
        table: &TableSchema,
    ) -> Result<RowChecks, Failure> {
        let connection = self.session.connection;
        let mut checks = RowChecks::default();
        if self.options.finds_duplicates && self.options.mode != LoadMode::Delete {
            checks.wanted = wanted_checks(connection, &table.name).await?;
        }
        if checks.wanted.has_rows && self.options.mode == LoadMode::Add {
            let scans = files.iter().map(|file| &file.scan);
            let request = ListLoadsRequest {
                contents: scans.flat_map(digests).cloned().collect(),
                ..ListLoadsRequest::default()
            };
            let mut loads = connection.list_loads(request).await?.loads;
            loads.retain(|load| {
                load.table == table.name.as_str() && load.undone_log_index == 0 && load.rows > 0
            });
            checks
                .known
                .extend(loads.into_iter().map(|load| load.content));
        }
        Ok(checks)
    }

    /// Checks the next file of the command.
    ///
    /// # Errors
    /// As for every call; Invalid if the file is held.
    pub(super) async fn inspect_rows(
        &self,
        checks: &mut RowChecks,
        file: &Scanned,
        plan: &FilePlan,
        table: &TableSchema,
    ) -> Result<RepeatReport, Failure> {
        let scan = &file.scan;
        if digests(scan).any(|digest| checks.known.contains(digest)) {
            return Ok(RepeatReport::default());
        }
        let finds_repeats = checks.finds_repeats(table);
        checks.files += 1;
        let mut omitted = Vec::new();
        let replaces_rows = matches!(table.kind, TableKind::Keyed | TableKind::Reference);
        if checks.wanted.has_rows && replaces_rows && !table.has_computed_key() {
            omitted = absent_columns(table, &scan.headings(), &self.options.exclude);
        }
        let mut sample = FileSample {
            rows: (finds_repeats || !omitted.is_empty()).then(|| SpacedRows::new(scan.rows)),
            finder: finds_repeats.then(|| KeyFinder::for_table(plan, table)),
            ..FileSample::of_statuses(&checks.wanted)
        };
        let mut report = RepeatReport::default();
        if sample.wants_rows() {
            let batches = Batches::open(self.session, &file.source, scan, plan)?;
            sample = sample.read(batches, table).await?;
            let key = sample.finder.map(|one| one.finish()).unwrap_or_default();
            let (rows_ipc, sampled) = sample.rows.map(|one| one.finish()).unwrap_or_default();
            let request = CheckRowsRequest {
                table: table.name.to_string(),
                rows_ipc: rows_ipc.into(),
                key: key.iter().map(Name::to_string).collect(),
                omitted_columns: omitted.iter().map(|one| one.name.to_string()).collect(),
                status_rows_ipc: sample.statuses.finish().into(),
            };
            let response = self.session.connection.check_rows(request).await?;
            if let Some(reason) = lost_values(&response, table).or(unclassified(&response)) {
                return Err(held(scan, reason));
            }
            let repeated = response.repeated_rows;
            if repeated > 0 {
                let found = DuplicateRows::new(table, scan, &key, repeated, sampled < scan.rows);
                if !self.options.appends {
                    return Err(held(scan, repeated_rows(&found, table)));
                }
                report.duplicates = Some(found);
            }
            report.unchecked =
                Some(response.uncompared).filter(|why| finds_repeats && !why.is_empty());
        }
        checks.known.insert(scan.content.clone());
        Ok(report)
    }
}

/// The digests by which this release and earlier ones know a file.
fn digests(scan: &Scan) -> impl Iterator<Item = &String> {
    [&scan.content].into_iter().chain(&scan.released)
}

fn lost_values(response: &CheckRowsResponse, table: &TableSchema) -> Option<Message> {
    let columns = &response.lost_columns;
    (!columns.is_empty()).then(|| {
        message!(
            "file_omits_values",
            "it lacks `{columns}`, and its rows would replace rows of table `{table}` that have \
             values there. Load complete rows, or accept null values with `tagma load --table \
             {table} --exclude {flags}`",
            columns = columns.join("`, `"),
            table = table.name,
            flags = columns.join(" --exclude ")
        )
    })
}

fn repeated_rows(found: &DuplicateRows, table: &TableSchema) -> Message {
    let convert = found.convert.clone();
    let by_any_key = || {
        format!(
            "tagma table convert {} --kind keyed --key COLUMN",
            table.name
        )
    };
    message!(
        "file_repeats_rows",
        "table `{table}` already has at least {rows} of its rows, which would count twice. If the \
         exports overlap, remove those rows from the file, or keep one row per key with \
         `{command}`. If they are separate events, use `tagma load --append`",
        table = table.name,
        rows = found.rows,
        command = convert.unwrap_or_else(by_any_key)
    )
}
