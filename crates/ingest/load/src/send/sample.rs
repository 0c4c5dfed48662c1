//! What the rows of the files say about a table's key.

use arrow::array::RecordBatch;
use tagma_client::{Failure, thousands};
use tagma_core::{
    catalog::SAFE_DEFAULTS_LEVEL,
    schema::{DELETED_COLUMN, KeyScope, Name, NextFile, TableKind, TableSchema},
    time::Zone,
};

use super::{
    load_files::{Run, Scanned},
    one_file::open_chunks,
    reused_keys::FileKeyUses,
};
use crate::{
    LoadError, LoadEvent, LoadMode, LoadOptions,
    read::{
        chunk::{Chunks, arrow_schema},
        scan::Scan,
    },
    table::{
        key_scope::{KeyOwners, SCOPE_ROWS_MAX, supports_level, supports_row_changes, unsupported},
        next_file::row_key_name,
        plan::{self, FilePlan},
        related,
        row_key::{KeyFinder, RepeatedKeys, has_shared_column, hash_rows},
        schema,
    },
};

/// A longer file is read several times to check a detected key, so that this takes 256 MiB at most.
const CHECKED_ROWS_PER_PASS: u64 = 32_000_000;

/// The valid rows of a file.
pub(super) struct Batches {
    chunks: Box<dyn Chunks>,
    plan: FilePlan,
}

impl Batches {
    pub(super) fn next(&mut self) -> Result<Option<RecordBatch>, LoadError> {
        let read = self.chunks.next()?;
        Ok(read.map(|read| read.sift(&arrow_schema(&self.plan)).good))
    }
}

impl Run<'_> {
    /// `None` for a file that does not fit the table, which is reported when it is loaded.
    pub(super) fn batches(&self, file: &Scanned, table: &TableSchema) -> Option<Batches> {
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
        let (scope, note) = self.key_owners(scanned, &table).await?.scope(&table);
        self.tell(LoadEvent::Note(&note));
        Ok(Some(scope))
    }

    async fn key_owners(
        &self,
        scanned: &[Scanned],
        table: &TableSchema,
    ) -> Result<KeyOwners, Failure> {
        let mut owners = KeyOwners::default();
        for (position, file) in scanned.iter().enumerate() {
            let left = SCOPE_ROWS_MAX.saturating_sub(owners.rows());
            let until = owners.rows() + left.div_ceil((scanned.len() - position) as u64);
            let Some(mut batches) = self.batches(file, table) else {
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
        Ok(owners)
    }

    /// The options of a new table, with the proposal for what they leave open. A child's have what
    /// its parent decides, and its own key, which is computed if none is given or detected.
    ///
    /// # Errors
    /// A parent that does not fit the options; those of inferring the table; a detected key that is
    /// not unique in one of the files.
    pub(super) async fn new_table_options(
        &mut self,
        scanned: &[Scanned],
        scans: &[Scan],
    ) -> Result<LoadOptions, Failure> {
        let connection = self.session.connection;
        let mut options = related::completed_options(connection, self.options).await?;
        self.propose_normalizations(scanned, scans, &mut options)
            .await?;
        self.propose_unique(scanned, scans, &mut options).await?;
        self.propose_key(scanned, scans, &mut options).await?;
        if options.parent.is_some() && options.key.is_empty() {
            options.key = self.child_key(scanned, &options, scans).await?;
            // A computed key depends on every value, so two versions of a row would both count.
            if options.key.is_empty() && options.version.is_none() {
                options.key.push(row_key_name());
                options.next_file.get_or_insert(NextFile::Changes);
                self.tell(LoadEvent::Note(
                    "no row ID or line number was detected, so the key is computed from each \
                     row's values, and every row is kept (--key)",
                ));
            }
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
        if key.is_empty() {
            return Ok(key);
        }
        let columns = Vec::from_iter(key.iter().map(Name::as_str)).join("` with `");
        for file in scanned {
            let repeated = self.repeated_keys(file, &table, &key).await?;
            if repeated > 0 {
                return Err(Failure::invalid(format!(
                    "`{}`: `{columns}` cannot be the key, because {} of its rows would replace an \
                     earlier one: name the columns that identify a row with --key",
                    file.scan.file.display(),
                    thousands(repeated)
                )));
            }
        }
        self.tell(LoadEvent::Note(&format!(
            "the key is `{columns}`, which is unique in each file: a later row replaces the row \
             with the same key (--key)"
        )));
        Ok(key)
    }

    /// Warns if a file repeats a key such as an order and a product. The text is that of the
    /// import's warning about a sample, so that equal counts are printed once.
    ///
    /// # Errors
    /// [`Failure::Interrupted`].
    pub(super) async fn check_repeated_keys(
        &mut self,
        file: &Scanned,
        table: &TableSchema,
    ) -> Result<(), Failure> {
        // Rows with versions are meant to be replaced.
        let can_hide_rows = table.has_table_keys()
            && table.version.is_none()
            && table.key.len() > 1
            && has_shared_column(&table.key);
        if !can_hide_rows || self.options.mode == LoadMode::Delete {
            return Ok(());
        }
        let repeats = self.repeated_keys(file, table, &table.key).await?;
        if repeats == 0 {
            return Ok(());
        }
        let key = Vec::from_iter(table.key.iter().map(Name::as_str)).join(", ");
        let path = &file.scan.file;
        let name = path.file_name().unwrap_or(path.as_os_str());
        self.done.repeated_rows += repeats;
        self.done.warnings.push(format!(
            "`{}` keeps one row for each key ({key}), and `{}` repeats a key in at least {repeats} \
             of its rows: if these are separate rows, extend the key with `tagma table convert`",
            table.name,
            name.to_string_lossy()
        ));
        Ok(())
    }

    /// The number of rows in the whole file that have the `key` of an earlier row.
    async fn repeated_keys(
        &self,
        file: &Scanned,
        table: &TableSchema,
        key: &[Name],
    ) -> Result<u64, Failure> {
        let parts = file.scan.rows.div_ceil(CHECKED_ROWS_PER_PASS);
        let mut count = 0;
        for part in 0..parts {
            let Some(mut batches) = self.batches(file, table) else {
                break;
            };
            let key = key.to_vec();
            let stop = self.session.stop.clone();
            let read = tokio::task::spawn_blocking(move || {
                let mut repeated = RepeatedKeys::new(part, parts);
                while !stop.is_cancelled()
                    && let Ok(Some(batch)) = batches.next()
                {
                    repeated.add(&key, &batch);
                }
                repeated.finish()
            });
            count += read.await.map_err(unreadable)?;
            if self.session.stop.is_cancelled() {
                let message = "interrupted before anything was sent".to_owned();
                return Err(Failure::Interrupted(message));
            }
        }
        Ok(count)
    }

    /// Makes a table of dated rows `keyed`, if its kind is left open and a key identifies the rows
    /// of all files. Without a time, nothing would show that a later file reuses the key.
    async fn propose_key(
        &mut self,
        scanned: &[Scanned],
        scans: &[Scan],
        options: &mut LoadOptions,
    ) -> Result<(), Failure> {
        let is_open = options.kind.is_none()
            && options.key.is_empty()
            && options.key_scope.is_none()
            && options.parent.is_none()
            && options.event.is_none()
            && scans.iter().all(|scan| {
                scan.headings()
                    .iter()
                    .all(|name| name.as_str() != DELETED_COLUMN)
            });
        if !is_open
            || options.time.is_none()
            || !options.finds_duplicates
            || !supports_level(self.session.connection, SAFE_DEFAULTS_LEVEL).await?
        {
            return Ok(());
        }
        let mut table = schema::infer(options, scans)?;
        let key = self.detect_key(scanned, &table).await?;
        // An order can have the same product twice.
        if key.is_empty() || has_shared_column(&key) {
            return Ok(());
        }
        let rows = scanned.iter().map(|file| file.scan.rows).sum();
        let mut uses = FileKeyUses::new(&key, table.time.as_ref(), rows);
        for file in scanned {
            let Ok(plan) = plan::plan(&file.scan, self.options, &table, Zone::UTC) else {
                continue;
            };
            let found;
            (uses, found) = self.key_use(file, &plan, uses).await?;
            if found.keyless > 0 || found.conflict().is_some() {
                return Ok(());
            }
        }
        drop(uses);
        table.key.clone_from(&key);
        if scanned.len() > 1
            && self.key_owners(scanned, &table).await?.scope(&table).0 == KeyScope::Person
        {
            return Ok(());
        }
        self.tell(LoadEvent::Note(&format!(
            "the key is `{}`: a row of a later file replaces the row with the same key (--kind)",
            Vec::from_iter(key.iter().map(Name::as_str)).join("` with `")
        )));
        options.kind = Some(TableKind::Keyed);
        options.key = key;
        options.key_scope = Some(KeyScope::Table);
        options.next_file = Some(NextFile::Changes);
        self.done.has_detected_key = true;
        Ok(())
    }

    /// The columns that identify the first rows of the longest file; empty if none are plausible.
    async fn detect_key(
        &self,
        scanned: &[Scanned],
        table: &TableSchema,
    ) -> Result<Vec<Name>, Failure> {
        let longest = scanned.iter().max_by_key(|file| file.scan.rows);
        let Some(mut batches) = longest.and_then(|file| self.batches(file, table)) else {
            return Ok(Vec::new());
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
        read.await.map_err(unreadable)
    }
}

pub(super) fn unreadable(error: tokio::task::JoinError) -> Failure {
    Failure::internal("cannot read the file", error)
}
