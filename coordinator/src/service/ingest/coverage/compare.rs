//! Compares the files of one export with their table, before any of their rows is sent.

use std::sync::Arc;

use arrow::array::RecordBatch;
use bytes::Bytes;
use tagma_cells::RowLimit;
use tagma_core::{
    ErrorKind,
    catalog::{Catalog, SAFE_DEFAULTS_LEVEL},
    message,
    schema::{Name, NextFile, TableSchema},
};
use tagma_journal::{ComparedFiles, CoverRule, ExportFacts, FileComparison, Hold};
use tagma_load::COMPARED_ROWS_MAX;

use super::rule::{authorize_covering, cover_rule};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    keys::blocking,
    service::{Context, ingest::load_effect::latest_point},
};

/// A comparison that is receiving the rows of its files.
pub(crate) struct ExportComparison {
    context: Context,
    catalog: Arc<Catalog>,
    table: TableSchema,
    is_required: bool,
    /// `None` if the files only add rows, and nothing could hold them.
    files: Option<FileComparison>,
    rows: u64,
}

/// What loading the files of an export would do.
pub(crate) struct ComparedExport {
    /// The columns of the files that are compared. Empty: the files need no comparison.
    pub(crate) columns: Vec<Name>,
    /// The table that has the orders whose lines the files replace.
    pub(crate) orders: Option<Name>,
    pub(crate) files: ComparedFiles,
}

impl ExportComparison {
    /// Starts a comparison with everything that is committed, such as the previous export of the
    /// same command.
    ///
    /// # Errors
    /// NotFound; PermissionDenied if the table's files must replace rows, and the caller may not.
    pub(crate) async fn open(context: &Context, name: &Name, facts: ExportFacts) -> Result<Self> {
        latest_point(&context.acting_for(Arc::default())).await?;
        let catalog = context.catalog();
        let table = catalog.table_at(name.as_str(), catalog.applied);
        let table = table
            .ok_or_else(|| Error::unknown("table", name.as_str(), None))?
            .clone();
        let rule = cover_rule(&catalog, &table);
        let is_required = rule.as_ref().is_some_and(CoverRule::is_required);
        let may_be_older = table.next_file == Some(NextFile::Changes)
            && table.has_table_keys()
            && table.version.is_none()
            && !table.has_computed_key()
            && catalog.level >= SAFE_DEFAULTS_LEVEL
            && !facts.is_newer
            && (facts.is_older || (table.time.is_some() && table.parent.is_none()));
        let is_compared = if is_required {
            authorize_covering(context, name)?;
            true
        } else {
            (rule.is_some() || may_be_older)
                && catalog.rows_of(name).rows > 0
                && authorize_covering(context, name).is_ok()
        };
        let files =
            is_compared.then(|| FileComparison::new(&catalog, &table, rule, facts, now_micros()));
        Ok(Self {
            context: context.clone(),
            files: files.transpose()?,
            catalog,
            table,
            is_required,
            rows: 0,
        })
    }

    /// Adds an Arrow IPC stream with rows of the file with this number.
    ///
    /// # Errors
    /// Invalid for malformed rows, or for too many if the files must replace rows.
    pub(crate) async fn add(&mut self, file: u32, rows_ipc: Bytes) -> Result<()> {
        let Some(mut files) = self.files.take() else {
            return Ok(());
        };
        let rows = RowLimit::of_estimate(files.columns().len()).read(rows_ipc)?;
        self.rows += rows.num_rows() as u64;
        if self.rows <= COMPARED_ROWS_MAX {
            self.files = Some(blocking(move || files.add_file(file, &rows).map(|()| files)).await?);
        } else if self.is_required {
            let message = message!(
                "range_too_many_rows",
                "an export can replace rows of table `{table}` only if it has at most {limit} \
                 rows: load fewer files with one command",
                table = self.table.name,
                limit = COMPARED_ROWS_MAX
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        Ok(())
    }

    /// Compares the rows with the table. With `only_adds`, files that would delete rows are held.
    ///
    /// # Errors
    /// Those of the workers.
    pub(crate) async fn finish(self, only_adds: bool) -> Result<ComparedExport> {
        let mut compared = ComparedExport {
            columns: Vec::new(),
            orders: None,
            files: ComparedFiles::default(),
        };
        let Some(files) = self.files else {
            return Ok(compared);
        };
        compared.columns = files.columns();
        compared.files = compare(&self.context, &self.catalog, files).await?;
        if only_adds && compared.files.deleted > 0 {
            compared.files.hold = Some(Hold::DeletionsDenied);
        }
        if matches!(
            cover_rule(&self.catalog, &self.table),
            Some(CoverRule::Orders { .. })
        ) {
            let parent = self.table.parent.map(|parent| parent.table);
            compared.orders = Some(parent.unwrap_or(self.table.name));
        }
        Ok(compared)
    }
}

async fn compare(
    context: &Context,
    catalog: &Catalog,
    mut files: FileComparison,
) -> Result<ComparedFiles> {
    files.end_files()?;
    let shards = Vec::from_iter(catalog.shards.keys().copied());
    let files = context.router.read_keys(catalog, &shards, files).await?;
    blocking(move || Ok(files.finish())).await
}

/// The deletions that loading `rows` as one export would amount to.
///
/// # Errors
/// PermissionDenied; those of the workers.
pub(in super::super) async fn lacking_rows(
    context: &Context,
    table: &TableSchema,
    rows: &RecordBatch,
) -> Result<Vec<RecordBatch>> {
    authorize_covering(context, &table.name)?;
    let catalog = context.catalog();
    let rule = cover_rule(&catalog, table);
    let mut files =
        FileComparison::new(&catalog, table, rule, ExportFacts::default(), now_micros())?;
    files.add_file(0, rows)?;
    Ok(compare(context, &catalog, files).await?.deletions)
}
