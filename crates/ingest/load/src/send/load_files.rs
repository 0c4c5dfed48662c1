//! Loading files, in order.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    time::Duration,
};

use futures::{StreamExt, stream::FuturesOrdered};
use tagma_client::{Connection, Failure};
use tagma_core::{ErrorKind, schema::TableSchema};
use tagma_proto::pb::ingest::v1::ListQualityRequest;
use tokio_util::sync::CancellationToken;

use super::{
    merges::merges_landed,
    modes,
    next_file::{TableHistory, deletions_denied, is_complete_list},
    older_list::{follows_added_files, is_named_newer, shrink_warning},
    waiting::WaitingChildren,
};
use crate::{
    FailedFile, LoadEvent, LoadMode, LoadOptions, LoadOutcome, LoadProgress, LoadReport, LoadStep,
    Replacement,
    read::{
        database::as_database,
        detect::detect_conventions,
        first_pass::{FirstPassResult, READ_AT_ONCE, first_pass},
        header::excludes,
        json::keep_maps_whole,
        scan::Scan,
        source::{Copies, Source},
    },
    table::{
        add_columns::add_columns,
        declare::{self, Draft},
        plan, related, schema,
        target::Target,
        widen::{fixed_column_warnings, missing_scales, record_nested_types, widen_column},
    },
};

/// What loading works with.
pub struct Session<'a> {
    /// The cluster.
    pub connection: &'a Connection,
    /// Receives the progress.
    pub progress: &'a dyn LoadProgress,
    /// Once it is cancelled no further rows are sent: those on their way are waited for.
    pub stop: CancellationToken,
}

/// Loads `files`, which may be directories, patterns and URLs of objects, in order, each file as
/// one load.
///
/// All files are read before anything is sent. One that cannot be loaded does not keep the others
/// from it, unless the options say so. A load that broke goes on where it stopped when it is
/// started again; one that is complete changes nothing.
///
/// # Errors
/// As for every call; what concerns all files, such as a column that is an int in one and a text in
/// another; the first file that cannot be loaded, where it is the only one or stops all others;
/// [`Failure::Interrupted`].
#[tagma_macros::boxed(?Send)]
pub async fn load_files(
    session: &Session<'_>,
    files: &[PathBuf],
    options: &LoadOptions,
    tell: &mut (dyn FnMut(LoadEvent<'_>) + Send),
) -> Result<LoadOutcome, Failure> {
    options.text.check()?;
    if options.query.is_some() && files.iter().all(|file| as_database(file).is_none()) {
        let message = "--query requires a database URL such as postgres://USER@HOST/DATABASE";
        return Err(Failure::Usage(message.to_owned()));
    }
    let mut run = Run::new(session, options, tell);
    let sources = run.find(files).await?;
    run.load_sources(sources).await
}

/// The documents of the table that loading `files` would make. Nothing is made, nothing is loaded.
///
/// # Errors
/// As [`load_files`]; no file that can be loaded.
#[tagma_macros::boxed(?Send)]
pub async fn draft_table(
    session: &Session<'_>,
    files: &[PathBuf],
    options: &LoadOptions,
    tell: &mut (dyn FnMut(LoadEvent<'_>) + Send),
) -> Result<String, Failure> {
    options.text.check()?;
    let mut run = Run::new(session, options, tell);
    let sources = run.find(files).await?;
    let scanned = run.scan(sources, None).await?;
    run.propose_parent(&scanned).await?;
    let scanned = run.check(scanned, None).await?;
    if scanned.is_empty() {
        let message = "cannot infer a table: none of the files can be loaded";
        return Err(Failure::local(ErrorKind::Invalid, message.to_owned()));
    }
    let draft = run.draft(&scanned).await?;
    for file in &scanned {
        run.note_decisions(&file.scan, &draft.table);
    }
    Ok(draft.text)
}

/// A file and what the first pass found.
pub(super) struct Scanned {
    pub(super) source: Source,
    pub(super) scan: Scan,
    pub(super) reading: Duration,
}

/// A table that adds columns adds one only once it has a value, which gives its type.
fn exclude_empty_columns(
    scans: Vec<&mut Scan>,
    options: &LoadOptions,
    table: Option<&TableSchema>,
) {
    if !table.map_or(options.add_columns, |table| table.add_columns) {
        return;
    }
    let types = table.map(plan::column_types).unwrap_or_default();
    let ids = options.ids.iter().map(|id| &id.column);
    let typed = options.types.iter().map(|typed| &typed.column);
    let roles = [&options.time, &options.event, &options.version];
    let links = options.on.iter().map(|link| &link.column);
    let named = ids.chain(typed).chain(&options.key);
    let named = named.chain(links).chain(&options.guests_by);
    let named: BTreeSet<_> = named.chain(roles.into_iter().flatten()).collect();
    for scan in scans {
        scan.exclude_empty(|name| types.contains_key(name) || named.contains(name));
    }
}

/// The state of one command.
pub(super) struct Run<'a> {
    pub(super) session: &'a Session<'a>,
    pub(super) options: &'a LoadOptions,
    tell: &'a mut (dyn FnMut(LoadEvent<'_>) + Send),
    /// Whether there is just one file, whose error is then the command's.
    pub(super) is_one: bool,
    /// False while files are only examined.
    pub(super) writes: bool,
    pub(super) done: LoadOutcome,
    pub(super) copies: Copies,
    /// Decisions that were printed. Each is printed once, however many files it applies to.
    noted: BTreeSet<String>,
}

impl<'a> Run<'a> {
    pub(super) fn new(
        session: &'a Session<'a>,
        options: &'a LoadOptions,
        tell: &'a mut (dyn FnMut(LoadEvent<'_>) + Send),
    ) -> Self {
        Self {
            session,
            options,
            tell,
            is_one: false,
            writes: false,
            done: LoadOutcome::default(),
            copies: Copies::default(),
            noted: BTreeSet::new(),
        }
    }

    /// Reads every file once for the table, which is also returned if it exists.
    pub(super) async fn scan_for_table(
        &mut self,
        sources: Vec<Source>,
    ) -> Result<(Vec<Scanned>, Option<Target>), Failure> {
        let known = declare::find(self.session.connection, self.options).await?;
        let table = known.as_ref().map(|known| &known.table);
        modes::check(self.options, table)?;
        let scanned = self.scan(sources, table).await?;
        if table.is_none() {
            self.propose_parent(&scanned).await?;
        }
        Ok((self.check(scanned, table).await?, known))
    }

    async fn propose_parent(&self, scanned: &[Scanned]) -> Result<(), Failure> {
        let scans = Vec::from_iter(scanned.iter().map(|file| &file.scan));
        related::propose_parent(self.session.connection, self.options, scans).await
    }

    /// Loads the files, after creating or extending the table if necessary.
    pub(super) async fn load_sources(
        mut self,
        sources: Vec<Source>,
    ) -> Result<LoadOutcome, Failure> {
        self.writes = true;
        let (scanned, known) = self.scan_for_table(sources).await?;
        let table = known.as_ref().map(|known| &known.table);
        let Some(table) = table.filter(|table| is_complete_list(self.options, table)) else {
            return self.load_scanned(scanned, known, false).await;
        };
        // Without one of its files, a complete list would delete that file's rows.
        if let Some(failed) = self.done.failed.first() {
            return Err(failed.failure.clone());
        }
        if self.options.rejects_deletions {
            return Err(deletions_denied(&self.options.table));
        }
        let history = TableHistory::read(self.session.connection, &self.options.table).await?;
        if self.skip_loaded(&history, &scanned) {
            self.tell(LoadEvent::Note(
                "to make these files the table's contents again, run `tagma load` with --replace",
            ));
            return Ok(self.done);
        }
        let held = self.hold_older_list(table, &history, &scanned).await;
        if held.is_some() {
            self.done.range = held;
            return Ok(self.done);
        }
        let allow_deletions = self.options.allow_deletions;
        let may_be_older = !allow_deletions && !is_named_newer(&history, &scanned);
        let rows: u64 = scanned.iter().map(|file| file.scan.rows).sum();
        let options = LoadOptions {
            mode: LoadMode::Replace { allow_deletions },
            ..self.options.clone()
        };
        let mut replacing = Run::new(self.session, &options, &mut *self.tell);
        replacing.writes = true;
        replacing.done = self.done;
        let is_newest = follows_added_files(&history, &scanned);
        let mut done = replacing.load_scanned(scanned, known, is_newest).await?;
        let replacement = done.replacement.as_ref().filter(|_| may_be_older);
        let warning = replacement.and_then(|one| shrink_warning(one, rows));
        done.warnings.extend(warning);
        Ok(done)
    }

    /// `is_newest`: the files are known to be newer than those that changed the table.
    async fn load_scanned(
        mut self,
        scanned: Vec<Scanned>,
        known: Option<Target>,
        is_newest: bool,
    ) -> Result<LoadOutcome, Failure> {
        let may_have_warnings = known
            .as_ref()
            .is_some_and(|known| known.table.version.is_some());
        if !scanned.is_empty() {
            let target = match known {
                Some(target) if self.options.mode == LoadMode::Delete => target,
                Some(target) => {
                    self.check_missing(&scanned, &target.table).await?;
                    self.adapt(&scanned, target).await?
                }
                None => self.make(&scanned).await?,
            };
            self.load(&scanned, &target).await?;
        }
        let replaced = modes::replace(self.session.connection, self.options, &self.done.loads);
        self.done.replacement = replaced.await?;
        if is_newest && let Some(replacement) = &mut self.done.replacement {
            replacement.last_change_unix_us = None;
        }
        self.recount_waiting().await;
        if may_have_warnings && self.options.finds_duplicates {
            self.add_warnings().await;
        }
        let warning = self
            .done
            .replacement
            .as_ref()
            .and_then(Replacement::warning);
        self.done.warnings.extend(warning.map(|one| one.text));
        Ok(self.done)
    }

    /// A replacement deletes parents and children. The load is complete, with or without the count.
    async fn recount_waiting(&mut self) {
        let index = self.done.replacement.as_ref().map(|one| one.index);
        let Some(index) = index.filter(|index| *index > 0) else {
            return;
        };
        let session = self.session;
        let table = self.options.table.as_str();
        let placed = merges_landed(session.connection, session.progress, table, index);
        let waiting = session.stop.run_until_cancelled(placed).await;
        let waiting = waiting.and_then(Result::ok).unwrap_or_default();
        self.done.waiting = WaitingChildren::of(&self.options.table, waiting);
    }

    /// The load is complete, with or without them.
    async fn add_warnings(&mut self) {
        let table = self.options.table.to_string();
        let listing = self
            .session
            .connection
            .list_quality(ListQualityRequest { table });
        if let Some(Ok(listed)) = self.session.stop.run_until_cancelled(listing).await {
            self.done.warnings.extend(listed.warnings);
        }
    }

    /// Reads every file once, several at a time; what is said of them comes in their order.
    async fn scan(
        &mut self,
        sources: Vec<Source>,
        table: Option<&TableSchema>,
    ) -> Result<Vec<Scanned>, Failure> {
        let mut scanned = Vec::new();
        let mut waiting = sources.into_iter();
        let mut passes = FuturesOrdered::new();
        loop {
            while passes.len() < READ_AT_ONCE
                && let Some(source) = waiting.next()
            {
                let what = format!("reading {}", source.short_name());
                let progress = self
                    .session
                    .progress
                    .start(LoadStep::Bytes(source.bytes), what);
                let pass = first_pass(self.session, self.options, source, table, progress);
                passes.push_back(pass);
            }
            let Some(passed) = passes.next().await else {
                let scans = scanned.iter_mut().map(|file: &mut Scanned| &mut file.scan);
                let mut scans: Vec<&mut Scan> = scans.collect();
                keep_maps_whole(&mut scans, &self.options.types, table);
                detect_conventions(&mut scans);
                exclude_empty_columns(scans, self.options, table);
                return Ok(scanned);
            };
            let FirstPassResult {
                source,
                outcome,
                reading,
            } = passed;
            match outcome {
                Ok(None) => self.pass_over_empty(&source.path, reading),
                Ok(Some(scan)) => {
                    for note in &scan.notes {
                        self.tell(LoadEvent::Note(note));
                    }
                    scanned.push(Scanned {
                        source,
                        scan,
                        reading,
                    });
                }
                Err(failure) => self.fail(&source.path, failure)?,
            }
        }
    }

    /// Checks the flags against the files, and each file's columns before they change any table.
    async fn check(
        &mut self,
        scanned: Vec<Scanned>,
        table: Option<&TableSchema>,
    ) -> Result<Vec<Scanned>, Failure> {
        let scans: Vec<&Scan> = scanned.iter().map(|file| &file.scan).collect();
        // Excluding a stored column accepts that the files lack it.
        let mut flags = self.options.clone();
        for column in table.iter().flat_map(|table| &table.columns) {
            let name = column.name.as_str();
            flags.exclude.retain(|rule| !excludes(rule, name));
        }
        schema::require_matched(&flags, &scans)?;
        let mut fit = Vec::new();
        for file in scanned {
            let scan = &file.scan;
            let checked = match table {
                None => schema::check(self.options, scan),
                Some(table) if table.add_columns => {
                    plan::require_needed(&scan.file, &scan.headings(), self.options, table)
                }
                Some(_) => Ok(()),
            };
            if let Some(table) = table.filter(|_| checked.is_err()) {
                self.record_refusals(&file, table).await?;
            }
            let checked = checked.and_then(|()| scan.require_unambiguous());
            match checked.and_then(|()| plan::check_deletions(self.options, scan, table)) {
                Ok(()) => fit.push(file),
                Err(error) => self.fail(&file.source.path, error.into())?,
            }
        }
        Ok(fit)
    }

    /// Counts a source without rows. It is no load: otherwise the next empty source would be
    /// reported as already loaded.
    pub(super) fn pass_over_empty(&mut self, file: &Path, reading: Duration) {
        let report = LoadReport {
            file: file.display().to_string(),
            table: self.options.table.to_string(),
            seconds: reading.as_secs_f64(),
            ..LoadReport::default()
        };
        self.tell(LoadEvent::Loaded(&report));
        self.done.loads.push(report);
    }

    async fn make(&mut self, scanned: &[Scanned]) -> Result<Target, Failure> {
        let draft = self.draft(scanned).await?;
        let target = declare::make(self.session.connection, self.options, draft).await?;
        let scans = Vec::from_iter(scanned.iter().map(|file| &file.scan));
        let untyped = record_nested_types(self.session.connection, &scans, &target.table);
        self.done.warnings.extend(untyped.await?);
        Ok(target)
    }

    /// Adds and widens columns, as far as the table allows that.
    pub(super) async fn adapt(
        &mut self,
        scanned: &[Scanned],
        mut target: Target,
    ) -> Result<Target, Failure> {
        if target.table.add_columns {
            target = self.extend(scanned, target).await?;
        }
        let scans = Vec::from_iter(scanned.iter().map(|file| &file.scan));
        let fixed = fixed_column_warnings(self.options, &scans, &target.table);
        self.done.warnings.extend(fixed);
        let untyped = record_nested_types(self.session.connection, &scans, &target.table);
        self.done.warnings.extend(untyped.await?);
        for (column, scale) in missing_scales(self.options, &scans, &target.table) {
            match widen_column(self.session.connection, &mut target, &column, scale).await {
                Ok(warnings) => {
                    let note = format!("widened column `{column}` to {scale} decimal places");
                    self.tell(LoadEvent::Note(&note));
                    self.done.warnings.extend(warnings);
                }
                Err(failure)
                    if matches!(
                        failure.kind(),
                        ErrorKind::Invalid | ErrorKind::PermissionDenied
                    ) =>
                {
                    self.done.warnings.push(format!(
                        "rows with more decimal places in `{column}` are dead letters: {failure}"
                    ))
                }
                Err(failure) => return Err(failure),
            }
        }
        Ok(target)
    }

    /// Adds the columns that the table does not have yet.
    async fn extend(&mut self, scanned: &[Scanned], target: Target) -> Result<Target, Failure> {
        let scans: Vec<Scan> = scanned.iter().map(|scanned| scanned.scan.clone()).collect();
        let new = schema::new_columns(self.options, &scans, &target.table)?;
        if new.is_empty() {
            return Ok(target);
        }
        let name = &target.table.name;
        let extended = add_columns(self.session.connection, name, &new).await?;
        let added = new
            .iter()
            .map(|c| match extended.table.declared_sensitivity(&c.name) {
                Some(level) => format!("`{}` ({}, {})", c.name, c.column_type, level.name()),
                None => format!("`{}` ({})", c.name, c.column_type),
            });
        let added = added.collect::<Vec<_>>().join(", ");
        self.tell(LoadEvent::Note(&format!(
            "added to table `{name}`: {added}"
        )));
        Ok(extended)
    }

    pub(super) fn note_decisions(&mut self, scan: &Scan, table: &TableSchema) {
        for decision in plan::decisions(scan, table) {
            let note = format!("`{}`: {decision}", scan.file.display());
            if self.noted.insert(decision) {
                self.tell(LoadEvent::Note(&note));
            }
        }
    }

    /// The table that holds all rows; what is doubtful about it is told.
    async fn draft(&mut self, scanned: &[Scanned]) -> Result<Draft, Failure> {
        let scans: Vec<Scan> = scanned.iter().map(|scanned| scanned.scan.clone()).collect();
        let connection = self.session.connection;
        let options = self.new_table_options(scanned, &scans).await?;
        for scan in &scans {
            for doubt in schema::doubts(&options, scan) {
                self.tell(LoadEvent::Note(&doubt));
            }
        }
        let inferred = schema::infer(&options, &scans)?;
        let key_scope = if options.parent.is_some() || self.done.has_detected_key {
            options.key_scope
        } else if inferred.key_scope.is_some() {
            inferred.key_scope
        } else {
            self.key_scope(scanned, inferred).await?
        };
        self.done.key_scope = key_scope;
        let draft = declare::draft(connection, &options, &scans, key_scope).await?;
        for note in &draft.notes {
            self.tell(LoadEvent::Note(note));
        }
        Ok(draft)
    }

    pub(super) fn tell(&mut self, told: LoadEvent<'_>) {
        let tell = &mut self.tell;
        self.session.progress.suspended(&mut || tell(told));
    }

    /// Counts a file as not loaded.
    ///
    /// # Errors
    /// Where that ends everything.
    pub(super) fn fail(&mut self, file: &Path, failure: Failure) -> Result<(), Failure> {
        let is_everybodys = match &failure {
            Failure::Interrupted(_) | Failure::OutputClosed => true,
            Failure::Remote(error) => matches!(
                error.kind,
                ErrorKind::Unavailable
                    | ErrorKind::Timeout
                    | ErrorKind::NotLeader
                    | ErrorKind::Exhausted
                    | ErrorKind::Incompatible
            ),
            Failure::Usage(_) | Failure::Local { .. } => false,
        };
        // Without one of its files, a dump would delete that file's rows.
        let is_dump = matches!(self.options.mode, LoadMode::Replace { .. });
        if is_everybodys || is_dump || self.is_one || self.options.stops_on_error {
            return Err(failure);
        }
        let failed = FailedFile::new(file.display().to_string(), failure);
        self.tell(LoadEvent::Failed(&failed));
        self.done.failed.push(failed);
        Ok(())
    }
}
