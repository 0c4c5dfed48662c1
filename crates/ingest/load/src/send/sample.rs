//! What the first rows of the files say about the key of a table that does not exist yet.

use arrow::array::RecordBatch;
use tagma_client::{Failure, thousands};
use tagma_core::{
    schema::{KeyScope, Name, TableKind, TableSchema},
    time::Zone,
};

use super::{
    load_files::{Run, Scanned},
    one_file::open_chunks,
};
use crate::{
    LoadError, LoadEvent, LoadOptions, ProposedKey,
    read::{
        chunk::{Chunks, arrow_schema},
        scan::Scan,
    },
    table::{
        key_scope::{KeyOwners, SCOPE_ROWS_MAX, supports_row_changes, unsupported},
        plan::{self, FilePlan},
        related,
        row_key::{KEY_ROWS_MAX, KeyFinder, hash_rows},
        schema,
    },
};

/// The valid rows of a file.
struct Batches {
    chunks: Box<dyn Chunks>,
    plan: FilePlan,
}

impl Batches {
    fn next(&mut self) -> Result<Option<RecordBatch>, LoadError> {
        let read = self.chunks.next()?;
        Ok(read.map(|read| read.sift(&arrow_schema(&self.plan)).good))
    }
}

impl Run<'_> {
    /// `None` for a file that does not fit the table, which is reported when it is loaded.
    fn batches(&self, file: &Scanned, table: &TableSchema) -> Option<Batches> {
        // The time zone does not change which values are equal.
        let plan = plan::plan(&file.scan, self.options, table, Zone::UTC).ok()?;
        let chunks = open_chunks(&file.source, &file.scan, &plan).ok()?;
        Some(Batches { chunks, plan })
    }

    /// The key scope of a new table: as the options say, or else as its rows allow.
    ///
    /// # Errors
    /// As for every call; a scope that the table or the cluster cannot have.
    pub(super) async fn key_scope(
        &mut self,
        scanned: &[Scanned],
        table: TableSchema,
    ) -> Result<Option<KeyScope>, Failure> {
        let given = self.options.key_scope;
        if table.kind != TableKind::Keyed {
            let unfit = |_| Err(Failure::invalid("--key-scope requires --kind keyed"));
            return given.map_or(Ok(None), unfit);
        }
        if !supports_row_changes(self.session.connection).await? {
            if given == Some(KeyScope::Table) {
                return Err(unsupported("--key-scope table"));
            }
            self.tell(LoadEvent::Note(
                "keys are unique per person: the cluster is too old for `key_scope: table`",
            ));
            return Ok(None);
        }
        if given.is_some() {
            return Ok(given);
        }
        let mut owners = KeyOwners::default();
        for (position, file) in scanned.iter().enumerate() {
            let left = SCOPE_ROWS_MAX.saturating_sub(owners.rows());
            let until = owners.rows() + left.div_ceil((scanned.len() - position) as u64);
            let Some(mut batches) = self.batches(file, &table) else {
                continue;
            };
            let table = table.clone();
            let read = tokio::task::spawn_blocking(move || {
                while owners.rows() < until
                    && let Ok(Some(batch)) = batches.next()
                {
                    owners.add(&table, &batch);
                }
                owners
            });
            owners = read.await.map_err(unreadable)?;
        }
        let (scope, note) = owners.scope(&table);
        self.tell(LoadEvent::Note(&note));
        Ok(Some(scope))
    }

    /// The options of a new table. A child's have what its parent decides, and its own key.
    ///
    /// # Errors
    /// A parent that does not fit the options; those of inferring the table.
    pub(super) async fn new_table_options(
        &mut self,
        scanned: &[Scanned],
        scans: &[Scan],
    ) -> Result<LoadOptions, Failure> {
        let connection = self.session.connection;
        let mut options = related::completed_options(connection, self.options).await?;
        if options.parent.is_some() && options.key.is_empty() {
            options.key = self.child_key(scanned, &options, scans).await?;
        }
        Ok(options)
    }

    /// The key of a new child table, from the longest file; empty if none is plausible. `options`
    /// are completed from the parent.
    async fn child_key(
        &mut self,
        scanned: &[Scanned],
        options: &LoadOptions,
        scans: &[Scan],
    ) -> Result<Vec<Name>, Failure> {
        let link = Vec::from_iter(options.on.iter().map(|one| one.column.clone()));
        for scan in scans {
            schema::check(options, scan)?;
        }
        let mut by_link = options.clone();
        by_link.key.clone_from(&link);
        let table = schema::infer(&by_link, scans)?;
        let longest = scanned.iter().max_by_key(|file| file.scan.rows);
        let Some(mut batches) = longest.and_then(|file| self.batches(file, &table)) else {
            return Ok(Vec::new());
        };
        let mut finder = KeyFinder::for_table(&batches.plan, &table);
        let read = tokio::task::spawn_blocking(move || {
            let mut parents = Vec::new();
            while finder.wants_rows()
                && let Ok(Some(batch)) = batches.next()
            {
                let column = |name: &Name| batch.column_by_name(name.as_str()).cloned();
                parents.extend(hash_rows(&Vec::from_iter(link.iter().filter_map(column))));
                finder.add(&batch);
            }
            finder.finish_child(&link, parents)
        });
        let key = read.await.map_err(unreadable)?;
        if let Some(file) = longest.filter(|_| !key.is_empty()) {
            self.tell(LoadEvent::Note(&format!(
                "the key is `{}`, which is unique in the first {} rows: a row replaces the row \
                 with the same key (--key)",
                Vec::from_iter(key.iter().map(Name::as_str)).join("` with `"),
                thousands(file.scan.rows.min(KEY_ROWS_MAX as u64))
            )));
        }
        Ok(key)
    }

    /// The columns that identify the rows of the longest file, if `table` is of kind `events`.
    ///
    /// # Errors
    /// Only a bug.
    pub(super) async fn propose_key(
        &mut self,
        scanned: &[Scanned],
        table: &TableSchema,
    ) -> Result<Option<ProposedKey>, Failure> {
        let longest = scanned.iter().max_by_key(|file| file.scan.rows);
        let longest = longest.filter(|_| table.kind == TableKind::Events);
        let Some((file, mut batches)) = longest.and_then(|f| Some((f, self.batches(f, table)?)))
        else {
            return Ok(None);
        };
        let mut finder = KeyFinder::for_table(&batches.plan, table);
        let read = tokio::task::spawn_blocking(move || {
            while finder.wants_rows()
                && let Ok(Some(batch)) = batches.next()
            {
                finder.add(&batch);
            }
            finder.finish()
        });
        let key = read.await.map_err(unreadable)?;
        Ok(ProposedKey::new(table, &key, file.scan.rows))
    }
}

fn unreadable(error: tokio::task::JoinError) -> Failure {
    Failure::internal("cannot read the file", error)
}
