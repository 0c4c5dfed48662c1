//! What the rows of the files say about a table's key.

use arrow::array::RecordBatch;
use tagma_client::{Failure, thousands};
use tagma_core::{
    catalog::SAFE_DEFAULTS_LEVEL,
    schema::{DELETED_COLUMN, KeyScope, Name, NextFile, TableKind, TableSchema},
    time::Zone,
};
use tokio_util::sync::CancellationToken;

use super::{
    load_files::{Run, Scanned},
    one_file::open_chunks,
    reused_keys::KeyUse,
};
use crate::{
    LoadEvent, LoadOptions, Session,
    read::{
        chunk::{Chunks, arrow_schema},
        scan::Scan,
        source::Source,
    },
    table::{
        key_scope::{KeyOwners, SCOPE_ROWS_MAX, supports_level},
        next_file::row_key_name,
        plan::{self, FilePlan},
        related,
        row_key::{KeyFinder, has_shared_column, hash_rows},
        schema,
    },
};

/// The valid rows of a file.
pub(super) struct Batches {
    chunks: Box<dyn Chunks>,
    plan: FilePlan,
    stop: CancellationToken,
}

impl Batches {
    pub(super) fn open(
        session: &Session<'_>,
        source: &Source,
        scan: &Scan,
        plan: &FilePlan,
    ) -> Result<Self, Failure> {
        Ok(Self {
            chunks: open_chunks(source, scan, plan)?,
            plan: plan.clone(),
            stop: session.stop.clone(),
        })
    }

    /// Passes the rows to `add` while it returns true. Returns `state` with the number of invalid
    /// rows so far.
    ///
    /// # Errors
    /// An unreadable file; [`Failure::Interrupted`].
    pub(super) async fn read<T: Send + 'static>(
        mut self,
        mut state: T,
        add: impl Fn(&mut T, &RecordBatch) -> bool + Send + 'static,
    ) -> Result<(T, u64), Failure> {
        let reading = tokio::task::spawn_blocking(move || -> Result<(T, u64), Failure> {
            let schema = arrow_schema(&self.plan);
            let mut rejected = 0;
            while let Some(read) = self.chunks.next()? {
                if self.stop.is_cancelled() {
                    let message = "interrupted before the file was sent".to_owned();
                    return Err(Failure::Interrupted(message));
                }
                rejected += read.rejected.len() as u64;
                if !add(&mut state, &read.sift(&schema).good) {
                    break;
                }
            }
            Ok((state, rejected))
        });
        let read = reading.await;
        read.map_err(|error| Failure::internal("cannot read the file", error))?
    }
}

impl Run<'_> {
    /// `None` for a file that does not fit the table, which is reported when it is loaded.
    pub(super) fn batches(&self, file: &Scanned, table: &TableSchema) -> Option<Batches> {
        // The time zone does not change which values are equal.
        let plan = plan::plan(&file.scan, self.options, table, Zone::UTC).ok()?;
        Batches::open(self.session, &file.source, &file.scan, &plan).ok()
    }

    /// The key scope of a new table: as the options say, or else as its rows allow.
    ///
    /// # Errors
    /// As for every call; a scope that the table cannot have.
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
            let Some(batches) = self.batches(file, table).filter(|_| left > 0) else {
                continue;
            };
            let table = table.clone();
            let read = batches.read(owners, move |owners, batch| {
                owners.add(&table, batch);
                owners.rows() < until
            });
            owners = read.await?.0;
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
        let mut table = schema::infer(&by_link, scans)?;
        let longest = scanned.iter().max_by_key(|file| file.scan.rows);
        let Some(batches) = longest.and_then(|file| self.batches(file, &table)) else {
            return Ok(Vec::new());
        };
        let state = (KeyFinder::for_table(&batches.plan, &table), Vec::new());
        let names = link.clone();
        let read = batches.read(state, move |(finder, parents), batch| {
            let column = |name: &Name| batch.column_by_name(name.as_str()).cloned();
            parents.extend(hash_rows(&Vec::from_iter(names.iter().filter_map(column))));
            finder.add(batch);
            finder.wants_rows()
        });
        let (finder, parents) = read.await?.0;
        let key = finder.finish_child(&link, parents);
        if key.is_empty() {
            return Ok(key);
        }
        let columns = Vec::from_iter(key.iter().map(Name::as_str)).join("` with `");
        for (file, KeyUse { repeated, .. }) in self.try_key(scanned, &mut table, &key).await? {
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

    /// Gives a new table a detected `key`, and returns how each file that fits the table uses it.
    async fn try_key<'s>(
        &self,
        scanned: &'s [Scanned],
        table: &mut TableSchema,
        key: &[Name],
    ) -> Result<Vec<(&'s Scanned, KeyUse)>, Failure> {
        let mut files = Vec::new();
        for file in scanned {
            let plan = plan::plan(&file.scan, self.options, table, Zone::UTC);
            files.extend(plan.ok().map(|plan| (file, plan)));
        }
        table.key = key.to_vec();
        let uses = self.key_uses(&files, table).await?;
        Ok(files.into_iter().map(|(file, _)| file).zip(uses).collect())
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
        for (_, found) in self.try_key(scanned, &mut table, &key).await? {
            if found.keyless > 0 || found.conflict().is_some() {
                return Ok(());
            }
        }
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
        let Some(batches) = longest.and_then(|file| self.batches(file, table)) else {
            return Ok(Vec::new());
        };
        let finder = KeyFinder::for_table(&batches.plan, table);
        let read = batches.read(finder, |finder, batch| {
            finder.add(batch);
            finder.wants_rows()
        });
        Ok(read.await?.0.finish())
    }
}
