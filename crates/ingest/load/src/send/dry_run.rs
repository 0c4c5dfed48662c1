//! The rows that a load would send. Nothing is written.

use std::{path::PathBuf, sync::Arc};

use arrow::{
    array::{RecordBatch, new_null_array},
    compute::concat_batches,
    datatypes::{Field, Schema},
};
use tagma_client::Failure;
use tagma_proto::pb::ingest::v1::RangeChange;

use super::{
    load_files::{Run, Scanned},
    next_file::{TableHistory, is_compared, is_complete_list},
    range::combined,
    sample::Batches,
};
use crate::{
    LoadEvent, LoadMode, LoadOptions, NamedFile, Session,
    read::{chunk::stream, clears::Clears, source::Source},
    table::{
        plan::{self, FilePlan},
        target,
    },
};

/// The maximum size of [`PlannedRows::rows_ipc`].
const IPC_BYTES_MAX: usize = 3 * 1024 * 1024;

/// What a load would send. Files that are already loaded contribute nothing.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PlannedRows {
    /// The valid rows, as an Arrow IPC stream. Empty: there are none.
    /// `None`: they exceed 3 MiB.
    pub rows_ipc: Option<Vec<u8>>,
    /// The number of valid rows in the files.
    pub rows: u64,
    /// The number of rows that cannot be parsed.
    pub rejected: u64,
    /// Whether the rows would become the table's whole contents.
    pub replaces: bool,
    /// Whether they would replace the dates or the orders that they have.
    pub covers: bool,
    /// What the files would replace. Each export is compared with the table as it is now.
    /// Also the hold of an older complete list.
    pub range: Option<RangeChange>,
    /// Whether the load would create the table.
    pub is_new_table: bool,
}

/// Reads `files` as [`load_files`](crate::load_files) would, and changes nothing.
///
/// # Errors
/// Whatever would make the load of one of the files fail before its first row.
#[tagma_macros::boxed(?Send)]
pub async fn plan_files(
    session: &Session<'_>,
    files: &[PathBuf],
    options: &LoadOptions,
) -> Result<PlannedRows, Failure> {
    options.text.check()?;
    let mut ignore = |_: LoadEvent<'_>| {};
    let mut run = Run::new(session, options, &mut ignore);
    let sources = run.find(files).await?;
    run.plan_rows(sources).await
}

/// As [`plan_files`], for the files of [`load_named`](crate::load_named).
///
/// # Errors
/// Likewise.
#[tagma_macros::boxed(?Send)]
pub(crate) async fn plan_named(
    session: &Session<'_>,
    files: &[NamedFile],
    options: &LoadOptions,
) -> Result<PlannedRows, Failure> {
    options.text.check()?;
    let mut ignore = |_: LoadEvent<'_>| {};
    let mut run = Run::new(session, options, &mut ignore);
    run.is_one = true;
    let mut sources = Vec::new();
    for file in files {
        sources.extend(run.open(&file.name, &file.content).await?);
    }
    run.plan_rows(sources).await
}

impl Run<'_> {
    async fn plan_rows(&mut self, sources: Vec<Source>) -> Result<PlannedRows, Failure> {
        let connection = self.session.connection;
        let options = self.options;
        let (mut files, known) = self.scan_for_table(sources).await?;
        if let Some(failed) = self.done.failed.first() {
            return Err(failed.failure.clone());
        }
        let mut planned = PlannedRows {
            rows_ipc: Some(Vec::new()),
            is_new_table: known.is_none(),
            ..PlannedRows::default()
        };
        let compares = known
            .as_ref()
            .is_some_and(|target| is_compared(options, &target.table));
        if let Some(target) = known.as_ref().filter(|_| options.mode == LoadMode::Add) {
            let read = TableHistory::read(connection, &options.table).await?;
            let is_new = |file: &Scanned| read.completed(&file.scan).is_none();
            planned.replaces = is_complete_list(options, &target.table) && files.iter().any(is_new);
            if planned.replaces {
                planned.range = self.hold_older_list(&target.table, &read, &files).await;
            } else {
                files.retain(is_new);
            }
            self.check_missing(&files, &target.table).await?;
        }
        if files.is_empty() {
            return Ok(planned);
        }
        planned.replaces |= matches!(options.mode, LoadMode::Replace { .. });
        let table = self.adapted_table(&files, known).await?;
        let zone = target::zone(connection, &table).await?;
        let secret = target::row_key_secret(connection, &table).await?;
        let mut collected = CollectedRows::default();
        let mut checks = self.row_checks(&files, &table).await?;
        let mut plans = Vec::new();
        for file in &files {
            let mut plan = plan::plan(&file.scan, options, &table, zone)?;
            plan.row_key_secret.clone_from(&secret);
            self.inspect_rows(&mut checks, file, &plan, &table).await?;
            collected.clears = options.null_clears.then(|| Clears::of(&plan, &table));
            let reading = self.read_rows(file, &plan, collected, CollectedRows::add);
            let (read, rejected) = reading.await?;
            collected = read;
            planned.rejected += rejected;
            plans.push((file, plan));
        }
        if compares && let Some(mut exports) = self.exports(&plans, &table).await? {
            while let Some(export) = self.plan_export(&mut exports).await? {
                planned.covers |= export.covers;
                let Some(change) = export.change else {
                    continue;
                };
                if !change.held.is_empty() {
                    planned.range = Some(change);
                    break;
                }
                planned.range = Some(combined(planned.range.take(), change));
            }
        }
        if let Some(failed) = self.done.failed.first() {
            return Err(failed.failure.clone());
        }
        planned.rows = collected.rows;
        planned.rows_ipc = collected.encode();
        Ok(planned)
    }

    /// Adds the valid rows of a file to `state`, and returns it with the number of other rows.
    ///
    /// # Errors
    /// An unreadable file; [`Failure::Interrupted`].
    pub(super) async fn read_rows<T: Send + 'static>(
        &self,
        file: &Scanned,
        plan: &FilePlan,
        state: T,
        add: fn(&mut T, &RecordBatch),
    ) -> Result<(T, u64), Failure> {
        let batches = Batches::open(self.session, &file.source, &file.scan, plan)?;
        let reading = batches.read(state, move |state, batch| {
            add(state, batch);
            true
        });
        reading.await
    }
}

/// The rows of all files, as long as they fit [`IPC_BYTES_MAX`].
#[derive(Default)]
struct CollectedRows {
    /// For the file that is being read.
    clears: Option<Clears>,
    batches: Vec<RecordBatch>,
    bytes: usize,
    rows: u64,
}

impl CollectedRows {
    fn add(&mut self, rows: &RecordBatch) {
        self.rows += rows.num_rows() as u64;
        let cleared = self.clears.as_ref().map(|clears| clears.add_to(rows));
        self.keep(cleared.unwrap_or_else(|| rows.clone()));
    }

    fn keep(&mut self, rows: RecordBatch) {
        if self.bytes <= IPC_BYTES_MAX && rows.num_rows() > 0 {
            self.bytes += stream(&rows).len();
            self.batches.push(rows);
        }
    }

    /// One batch with the columns of all. A column that a batch lacks is null in its rows.
    fn encode(&self) -> Option<Vec<u8>> {
        if self.batches.is_empty() {
            return Some(Vec::new());
        }
        if self.bytes > IPC_BYTES_MAX {
            return None;
        }
        let mut fields: Vec<Field> = Vec::new();
        for field in self
            .batches
            .iter()
            .flat_map(|rows| rows.schema_ref().fields().iter())
        {
            if fields.iter().all(|known| known.name() != field.name()) {
                fields.push(Field::new(field.name(), field.data_type().clone(), true));
            }
        }
        let schema = Arc::new(Schema::new(fields));
        let mut aligned = Vec::new();
        for rows in &self.batches {
            let columns = schema.fields().iter().map(|field| {
                let own = rows.column_by_name(field.name()).cloned();
                own.unwrap_or_else(|| new_null_array(field.data_type(), rows.num_rows()))
            });
            aligned.push(RecordBatch::try_new(schema.clone(), columns.collect()).ok()?);
        }
        let encoded = stream(&concat_batches(&schema, &aligned).ok()?);
        (encoded.len() <= IPC_BYTES_MAX).then_some(encoded)
    }
}
