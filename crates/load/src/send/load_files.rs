//! Loading files, in order.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    time::Duration,
};

use futures::{StreamExt, stream::FuturesOrdered};
use tagma_client::{Connection, Failure};
use tagma_core::{ErrorKind, schema::TableSchema};
use tokio_util::sync::CancellationToken;

use super::{
    chunks::RejectedRow,
    earlier::EarlierLoads,
    file_order::{FILES_AT_ONCE, FileOrder},
    merges::merges_landed,
    one_file::OneFile,
};
use crate::{
    FailedFile, LoadEvent, LoadOptions, LoadOutcome, LoadProgress, LoadReport, LoadStep,
    read::{
        database::as_database,
        detect::detect_conventions,
        first_pass::{FirstPassResult, READ_AT_ONCE, first_pass},
        json::keep_maps_whole,
        scan::Scan,
        source::{Copies, Source},
    },
    table::{
        add_columns::add_columns,
        declare::{self, Draft},
        plan::{self, FilePlan},
        schema,
        target::{self, Target},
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
    let scanned = run.check(scanned, None)?;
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
    reading: Duration,
}

/// For each file, how many have to be done with before its load is opened.
///
/// The same content may be the same load: opened again while it is sent, it would be taken from
/// whoever sends it. And the answer of a query is refused beside a load of it that is not complete.
fn opened_after(planned: &[(&Scanned, FilePlan)]) -> Vec<usize> {
    let mut through = BTreeMap::new();
    let files = planned.iter().enumerate();
    let after = files.map(|(position, (file, _))| {
        let twin = through.insert(&file.scan.content, position + 1);
        match file.source.answer {
            Some(_) => position,
            None => twin.unwrap_or(0),
        }
    });
    after.collect()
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
    let named = ids.chain(typed).chain(&options.key);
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
    done: LoadOutcome,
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
        let scanned = self.scan(sources, table).await?;
        Ok((self.check(scanned, table)?, known))
    }

    /// Loads the files, after creating or extending the table if necessary.
    pub(super) async fn load_sources(
        mut self,
        sources: Vec<Source>,
    ) -> Result<LoadOutcome, Failure> {
        let (scanned, known) = self.scan_for_table(sources).await?;
        if scanned.is_empty() {
            return Ok(self.done);
        }
        let target = match known {
            Some(target) if target.table.add_columns => self.extend(&scanned, target).await?,
            Some(target) => target,
            None => self.make(&scanned).await?,
        };
        self.load(&scanned, &target).await?;
        Ok(self.done)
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
    fn check(
        &mut self,
        scanned: Vec<Scanned>,
        table: Option<&TableSchema>,
    ) -> Result<Vec<Scanned>, Failure> {
        let scans: Vec<&Scan> = scanned.iter().map(|file| &file.scan).collect();
        schema::require_matched(self.options, &scans)?;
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
            match checked {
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
        declare::make(self.session.connection, draft).await
    }

    /// Adds the columns that the table does not have yet.
    pub(super) async fn extend(
        &mut self,
        scanned: &[Scanned],
        target: Target,
    ) -> Result<Target, Failure> {
        let scans: Vec<Scan> = scanned.iter().map(|scanned| scanned.scan.clone()).collect();
        let new = schema::new_columns(self.options, &scans, &target.table)?;
        if new.is_empty() {
            return Ok(target);
        }
        let name = &target.table.name;
        let extended = add_columns(self.session.connection, name, &new).await?;
        let added = new
            .iter()
            .map(|c| format!("`{}` ({})", c.name, c.column_type));
        let added = added.collect::<Vec<_>>().join(", ");
        self.tell(LoadEvent::Note(&format!(
            "added to table `{name}`: {added}"
        )));
        Ok(extended)
    }

    fn note_decisions(&mut self, scan: &Scan, table: &TableSchema) {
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
        for scan in &scans {
            for doubt in schema::doubts(self.options, scan) {
                self.tell(LoadEvent::Note(&doubt));
            }
        }
        let draft = declare::draft(self.session.connection, self.options, &scans).await?;
        for note in &draft.notes {
            self.tell(LoadEvent::Note(note));
        }
        Ok(draft)
    }

    /// Maps the columns of each file to the table.
    async fn plan<'s>(
        &mut self,
        scanned: &'s [Scanned],
        table: &TableSchema,
    ) -> Result<Vec<(&'s Scanned, FilePlan)>, Failure> {
        let zone = target::zone(self.session.connection, table).await?;
        let mut planned = Vec::new();
        for file in scanned {
            match plan::plan(&file.scan, self.options, table, zone) {
                Ok(plan) => {
                    self.note_decisions(&file.scan, table);
                    for hint in plan::hints(&file.scan, &plan) {
                        self.tell(LoadEvent::Note(&hint));
                    }
                    planned.push((file, plan));
                }
                Err(error) => self.fail(&file.source.path, error.into())?,
            }
        }
        Ok(planned)
    }

    /// Sends every file; all are planned before the first is sent.
    async fn load(&mut self, scanned: &[Scanned], target: &Target) -> Result<(), Failure> {
        let planned = self.plan(scanned, &target.table).await?;
        let scans: Vec<&Scan> = planned.iter().map(|(file, _)| &file.scan).collect();
        let earlier = EarlierLoads::of(self.session.connection, &target.table.name, &scans).await?;
        self.session.progress.expect(
            planned.iter().map(|(file, _)| file.source.bytes).sum(),
            planned.len(),
        );
        let turns = FileOrder::new(!self.options.stops_on_error);
        let mut waiting = planned.iter().zip(opened_after(&planned)).enumerate();
        let mut loads = FuturesOrdered::new();
        for (file, _) in &planned {
            while loads.len() < FILES_AT_ONCE
                && let Some((position, ((next, plan), opens_after))) = waiting.next()
            {
                let one = OneFile {
                    session: self.session,
                    options: self.options,
                    target,
                    scan: &next.scan,
                    earlier: &earlier,
                    reading: next.reading,
                    turn: turns.of(position, opens_after),
                };
                let what = format!("loading {}", next.source.short_name());
                let (rows, bytes) = (next.scan.rows, next.source.bytes);
                let progress = self
                    .session
                    .progress
                    .start(LoadStep::Rows { rows, bytes }, what);
                loads.push_back(one.load(&next.source, plan, progress));
            }
            let Some(outcome) = loads.next().await else {
                break;
            };
            match outcome {
                Ok((report, wrong)) => {
                    self.tell(LoadEvent::Loaded(&report));
                    self.note_wrong(&wrong);
                    self.done.loads.push(report);
                }
                Err(failure) => self.fail(&file.source.path, failure)?,
            }
            turns.told();
        }
        self.settle().await?;
        let quarantined = crate::Quarantined::by(self.session.connection, &self.done.loads);
        self.done.quarantined = quarantined.await?;
        Ok(())
    }

    /// Waits until the merges that all files decided have landed, and everything is served.
    async fn settle(&self) -> Result<(), Failure> {
        let indexes = self.done.loads.iter().map(|load| load.index);
        let Some(through) = indexes.filter(|index| *index > 0).max() else {
            return Ok(());
        };
        let connection = self.session.connection;
        tokio::select! {
            done = merges_landed(connection, self.session.progress, through) => done,
            () = self.session.stop.cancelled() => {
                let message = "interrupted: all rows are loaded, and merging of people continues \
                               in the background; run the same command again to wait for it";
                Err(Failure::Interrupted(message.to_owned()))
            }
        }
    }

    fn note_wrong(&mut self, wrong: &[RejectedRow]) {
        for RejectedRow { row, reason } in wrong {
            self.tell(LoadEvent::Note(&format!("  row {row}: {reason}")));
        }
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
        if is_everybodys || self.is_one || self.options.stops_on_error {
            return Err(failure);
        }
        let failed = FailedFile::new(file.display().to_string(), failure);
        self.tell(LoadEvent::Failed(&failed));
        self.done.failed.push(failed);
        Ok(())
    }
}
