//! Loading and checking files whose names are not the paths of their bytes, such as uploads.

use std::path::PathBuf;

use tagma_client::Failure;
use tagma_core::schema::{Column, TableSchema};

use super::{
    load_files::{Run, Scanned},
    one_file::open_chunks,
};
use crate::{
    LoadEvent, LoadOptions, LoadOutcome, Session,
    read::{chunk::arrow_schema, scan::Scan, source::Source},
    table::{
        declare,
        plan::{self, FilePlan},
        row_key::ReplacedRows,
        schema,
        target::{self, Target},
        widen::missing_scales,
    },
    upload::{InvalidRows, StagedFile},
};

/// A local file that messages and load records call by another name than its path.
#[derive(Debug, Clone)]
pub struct NamedFile {
    /// The name, whose extension suggests the format.
    pub name: PathBuf,
    /// The path of its bytes.
    pub content: PathBuf,
}

/// As [`load_files`](crate::load_files), but stops at the first file that cannot be loaded.
///
/// # Errors
/// Likewise.
#[tagma_macros::boxed(?Send)]
pub async fn load_named(
    session: &Session<'_>,
    files: &[NamedFile],
    options: &LoadOptions,
    tell: &mut (dyn FnMut(LoadEvent<'_>) + Send),
) -> Result<LoadOutcome, Failure> {
    options.text.check()?;
    let mut run = Run::new(session, options, tell);
    run.is_one = true;
    let mut sources = Vec::new();
    for file in files {
        sources.extend(run.open(&file.name, &file.content).await?);
    }
    run.load_sources(sources).await
}

/// The digest by which a load of `file` would be known; `None` if it has no rows. Changes nothing.
///
/// # Errors
/// Whatever makes the file unreadable.
pub(crate) async fn content_digest(
    session: &Session<'_>,
    file: &NamedFile,
    options: &LoadOptions,
) -> Result<Option<String>, Failure> {
    let mut ignore = |_: LoadEvent<'_>| {};
    let mut run = Run::new(session, options, &mut ignore);
    run.is_one = true;
    let source = run.open(&file.name, &file.content).await?;
    let (mut scanned, _) = run.scan_for_table(Vec::from_iter(source)).await?;
    Ok(scanned.pop().map(|file| file.scan.content))
}

/// What would not be in a table after a file is loaded.
#[derive(Default)]
pub(crate) struct CheckedRows {
    pub(crate) invalid: InvalidRows,
    pub(crate) replaced: ReplacedRows,
}

/// Parses every row for its table. Changes nothing, and blocks its thread.
///
/// # Errors
/// Whatever would make that load fail before its first row.
pub(crate) async fn check_staged(
    session: &Session<'_>,
    file: &StagedFile,
    options: &LoadOptions,
) -> Result<CheckedRows, Failure> {
    options.text.check()?;
    let mut ignore = |_: LoadEvent<'_>| {};
    let mut run = Run::new(session, options, &mut ignore);
    run.is_one = true;
    let source = run.open(file.name(), file.content()).await?;
    let (files, known) = run.scan_for_table(Vec::from_iter(source)).await?;
    let mut checked = CheckedRows::default();
    let Some(scanned) = files.first() else {
        return Ok(checked);
    };
    let table = run.adapted_table(&files, known).await?;
    let zone = target::zone(session.connection, &table).await?;
    let plan = plan::plan(&scanned.scan, options, &table, zone)?;
    let mut chunks = open_chunks(&scanned.source, &scanned.scan, &plan)?;
    while let Some(read) = chunks.next()? {
        if session.stop.is_cancelled() {
            let message = "interrupted before anything was sent".to_owned();
            return Err(Failure::Interrupted(message));
        }
        checked.invalid.add(&read.rejected);
        if checked.replaced.wants_rows(&table) {
            let rows = read.sift(&arrow_schema(&plan)).good;
            checked.replaced.add(&table, &rows);
        }
    }
    Ok(checked)
}

impl Run<'_> {
    /// The table as a load of `files` would create, extend or widen it. Changes nothing.
    pub(super) async fn adapted_table(
        &mut self,
        files: &[Scanned],
        known: Option<Target>,
    ) -> Result<TableSchema, Failure> {
        let scans = Vec::from_iter(files.iter().map(|file| file.scan.clone()));
        let mut table = match known {
            Some(target) => target.table,
            None => {
                let completed = self.new_table_options(files, &scans).await?;
                let connection = self.session.connection;
                let draft = declare::draft(connection, &completed, &scans, completed.key_scope);
                draft.await?.table
            }
        };
        if table.add_columns {
            let added = schema::new_columns(self.options, &scans, &table)?;
            let names = added.iter().map(|added| added.name.clone());
            table.row_key_omits.extend(names);
            table.columns.extend(added.into_iter().map(|added| Column {
                name: added.name,
                column_type: added.column_type,
            }));
        }
        for (column, scale) in missing_scales(self.options, &Vec::from_iter(&scans), &table) {
            table.widen_to(&column, scale);
        }
        Ok(table)
    }
}

/// A source whose columns are mapped to its table.
pub(crate) struct PlannedSource {
    pub(crate) source: Source,
    pub(crate) scan: Scan,
    pub(crate) plan: FilePlan,
    pub(crate) table: TableSchema,
}

/// Does what a load does before it sends rows: scans the source, adds its new columns if the table
/// allows that, and maps it to the table.
///
/// # Errors
/// Whatever would make that load fail; a source without rows.
pub(crate) async fn plan_source(
    session: &Session<'_>,
    source: Source,
    options: &LoadOptions,
) -> Result<PlannedSource, Failure> {
    let mut ignore = |_: LoadEvent<'_>| {};
    let mut run = Run::new(session, options, &mut ignore);
    run.is_one = true;
    let (mut scanned, target) = run.scan_for_table(vec![source]).await?;
    let (Some(file), Some(mut target)) = (scanned.pop(), target) else {
        return Err(Failure::invalid("the source has no rows"));
    };
    target = run.adapt(std::slice::from_ref(&file), target).await?;
    let zone = target::zone(session.connection, &target.table).await?;
    let mut plan = plan::plan(&file.scan, options, &target.table, zone)?;
    plan.row_key_secret = target::row_key_secret(session.connection, &target.table).await?;
    Ok(PlannedSource {
        plan,
        source: file.source,
        scan: file.scan,
        table: target.table,
    })
}
