//! Loading files, in order.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    path::{Path, PathBuf},
    time::Duration,
};

use futures::{StreamExt, stream::FuturesOrdered};
use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tokio_util::sync::CancellationToken;

use super::{
    chunks::RejectedRow,
    file_order::{FILES_AT_ONCE, FileOrder},
    merges::merges_landed,
    one_file::OneFile,
};
use crate::{
    FailedFile, Format, LoadEvent, LoadOptions, LoadOutcome, LoadProgress, LoadReport, LoadStep,
    read::{
        database::{Address, Query, as_database, fetch},
        first_pass::{FirstPassResult, READ_AT_ONCE, first_pass},
        scan::Scan,
        sheet::write_sheet,
        source::{Copies, Expanded, FoundObjects, Source, as_bucket, expand, find_objects},
    },
    table::{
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
    let known = declare::find(session.connection, options).await?;
    let scanned = run.scan(sources, known.is_none()).await?;
    if scanned.is_empty() {
        return Ok(run.done);
    }
    let target = match known {
        Some(target) => target,
        None => run.make(&scanned).await?,
    };
    run.load(&scanned, &target).await?;
    Ok(run.done)
}

/// The documents of the table that loading `files` would make. Nothing is made, nothing is loaded.
///
/// # Errors
/// As [`load_files`]; no file that can be loaded.
pub async fn draft_table(
    session: &Session<'_>,
    files: &[PathBuf],
    options: &LoadOptions,
    tell: &mut (dyn FnMut(LoadEvent<'_>) + Send),
) -> Result<String, Failure> {
    options.text.check()?;
    let mut run = Run::new(session, options, tell);
    let sources = run.find(files).await?;
    let scanned = run.scan(sources, true).await?;
    if scanned.is_empty() {
        let message = "cannot infer a table: none of the files can be loaded";
        return Err(Failure::local(ErrorKind::Invalid, message.to_owned()));
    }
    Ok(run.draft(&scanned).await?.text)
}

/// A file and what the first pass found.
struct Scanned {
    source: Source,
    scan: Scan,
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

struct Run<'a> {
    session: &'a Session<'a>,
    options: &'a LoadOptions,
    tell: &'a mut (dyn FnMut(LoadEvent<'_>) + Send),
    is_one: bool,
    done: LoadOutcome,
    copies: Copies,
}

/// The files of one argument, or why there are none.
type Found<'a> = (&'a PathBuf, Result<FoundFiles, Failure>);

/// What an argument stands for.
enum FoundFiles {
    /// Files of this machine.
    Here(Expanded),
    /// Objects of a bucket.
    There(FoundObjects),
    /// What a database answers.
    Rows(Box<Address>),
}

impl FoundFiles {
    fn count(&self) -> usize {
        match self {
            Self::Here(expanded) => expanded.files.len(),
            Self::There(found) => found.objects.len(),
            Self::Rows(_) => 1,
        }
    }

    fn passed_over(&self) -> usize {
        match self {
            Self::Here(expanded) => expanded.passed_over,
            Self::There(found) => found.passed_over,
            Self::Rows(_) => 0,
        }
    }
}

impl<'a> Run<'a> {
    fn new(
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
        }
    }

    /// Looks at all files; objects are fetched first.
    async fn find(&mut self, arguments: &[PathBuf]) -> Result<Vec<Source>, Failure> {
        let mut all: Vec<Found<'_>> = Vec::new();
        for argument in arguments {
            all.push((argument, self.find_one(argument).await));
        }
        let count = |(_, found): &Found<'_>| found.as_ref().map_or(1, FoundFiles::count);
        self.is_one = all.iter().map(count).sum::<usize>() == 1;
        let (mut known, mut sources) = (BTreeSet::new(), Vec::new());
        for (argument, found) in all {
            match found {
                Ok(found) => {
                    self.note_passed_over(argument, found.passed_over());
                    self.look_at(found, &mut known, &mut sources).await?;
                }
                Err(failure) => self.fail(argument, failure)?,
            }
        }
        Ok(sources)
    }

    async fn find_one(&self, argument: &Path) -> Result<FoundFiles, Failure> {
        let is_given = self.options.format.is_some();
        if let Some(url) = as_database(argument) {
            return Ok(FoundFiles::Rows(Box::new(Address::parse(url)?)));
        }
        let Some(url) = as_bucket(argument) else {
            return Ok(FoundFiles::Here(expand(argument, is_given)?));
        };
        let found = find_objects(url, &self.options.bucket, is_given);
        Ok(FoundFiles::There(self.unless_stopped(found).await?))
    }

    /// Looks at files that are not `known` yet.
    async fn look_at(
        &mut self,
        found: FoundFiles,
        known: &mut BTreeSet<PathBuf>,
        sources: &mut Vec<Source>,
    ) -> Result<(), Failure> {
        match found {
            FoundFiles::Here(expanded) => {
                for path in expanded.files {
                    if known.insert(path.clone()) {
                        match self.open(&path, &path).await {
                            Ok(source) => sources.push(source),
                            Err(failure) => self.fail(&path, failure)?,
                        }
                    }
                }
            }
            FoundFiles::Rows(address) => match self.ask(&address).await {
                Ok(source) => sources.push(source),
                Err(failure) => self.fail(Path::new(&address.shown), failure)?,
            },
            FoundFiles::There(found) => {
                for (key, bytes) in &found.objects {
                    let path = PathBuf::from(format!("{}/{key}", found.root));
                    if known.insert(path.clone()) {
                        match self.fetch(&found, key, *bytes, &path).await {
                            Ok(source) => sources.push(source),
                            Err(failure) => self.fail(&path, failure)?,
                        }
                    }
                }
            }
        }
        Ok(())
    }

    async fn fetch(
        &mut self,
        found: &FoundObjects,
        key: &str,
        bytes: u64,
        path: &Path,
    ) -> Result<Source, Failure> {
        let shown = path.to_string_lossy();
        let progress = self
            .session
            .progress
            .start(LoadStep::Bytes(bytes), format!("fetching {shown}"));
        let mut copies = std::mem::take(&mut self.copies);
        let fetching = async {
            let fetched = copies.fetch(&found.store, key, bytes, &progress).await;
            fetched.map_err(|error| error.into_failure(&shown))
        };
        let fetched = self.unless_stopped(fetching).await;
        self.copies = copies;
        progress.done();
        self.open(path, &fetched?).await
    }

    /// Copies what a database answers.
    async fn ask(&mut self, address: &Address) -> Result<Source, Failure> {
        let Some(query) = self.options.query.as_deref().map(Query::parse) else {
            let message = "loading from a database requires --query 'SELECT …' or --query TABLE";
            return Err(Failure::Usage(message.to_owned()));
        };
        let name = PathBuf::from(format!("{}#{}", address.shown, query.name));
        let unwritable = |error| Failure::file("cannot write a local copy of", &name, &error);
        let (copy, mut output) = self.copies.create().map_err(unwritable)?;
        let progress = self
            .session
            .progress
            .start(LoadStep::Download, format!("querying {}", address.shown));
        let asked = fetch(address, &query, &mut output, &progress);
        let types = self.unless_stopped(asked).await;
        progress.done();
        Ok(Source::of_query(&name, &copy, types?)?)
    }

    /// Looks at the file `path`, whose bytes are in `content`. A workbook becomes text first.
    async fn open(&mut self, path: &Path, content: &Path) -> Result<Source, Failure> {
        let format = self.options.format;
        if !Source::is_workbook(content, format) {
            return Ok(Source::look_at_copy(path, content, format)?);
        }
        let unreadable = |error| Failure::file("cannot read", path, &error);
        let book = File::open(content).map_err(unreadable)?;
        let unwritable = |error| Failure::file("cannot write a local copy of", path, &error);
        let (copy, output) = self.copies.create().map_err(unwritable)?;
        let (name, options) = (path.to_owned(), self.options.clone());
        let written = tokio::task::spawn_blocking(move || {
            let sheet = options.sheet.as_deref();
            write_sheet(&name, book, sheet, &options.text, output)
        });
        let written = self.unless_stopped(async {
            let written = written.await;
            let written =
                written.map_err(|error| Failure::internal("cannot read the file", error))?;
            Ok(written?)
        });
        let chosen = written.await?;
        if let Some(note) = chosen.note(path) {
            self.tell(LoadEvent::Note(&note));
        }
        Ok(Source::look_at_copy(path, &copy, Some(Format::Workbook))?)
    }

    async fn unless_stopped<T>(
        &self,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        tokio::select! {
            done = work => done,
            () = self.session.stop.cancelled() => {
                let message = "interrupted before anything was sent".to_owned();
                Err(Failure::Interrupted(message))
            }
        }
    }

    fn note_passed_over(&mut self, argument: &Path, count: usize) {
        if count > 0 {
            self.tell(LoadEvent::Note(&format!(
                "`{}`: skipped {count} files with an unknown extension",
                argument.display()
            )));
        }
    }

    /// Reads every file once, several at a time; what is said of them comes in their order.
    async fn scan(&mut self, sources: Vec<Source>, infers: bool) -> Result<Vec<Scanned>, Failure> {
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
                let pass = first_pass(self.session, self.options, source, infers, progress);
                passes.push_back(pass);
            }
            let Some(passed) = passes.next().await else {
                return Ok(scanned);
            };
            let FirstPassResult {
                source,
                outcome,
                reading,
            } = passed;
            match outcome {
                Ok(scan) if scan.rows == 0 => self.pass_over_empty(&scan, reading),
                Ok(scan) => {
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

    /// Counts an answer without rows. It is no load: else whoever gets nothing again would be told
    /// that it is loaded already.
    fn pass_over_empty(&mut self, scan: &Scan, reading: Duration) {
        let report = LoadReport {
            file: scan.file.display().to_string(),
            table: self.options.table.to_string(),
            rows: 0,
            rejected: 0,
            created: 0,
            index: 0,
            already_loaded: false,
            seconds: reading.as_secs_f64(),
            drift: None,
        };
        self.tell(LoadEvent::Loaded(&report));
        self.done.loads.push(report);
    }

    async fn make(&mut self, scanned: &[Scanned]) -> Result<Target, Failure> {
        let draft = self.draft(scanned).await?;
        declare::make(self.session.connection, draft).await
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

    /// Sends every file; all are planned before the first is sent.
    async fn load(&mut self, scanned: &[Scanned], target: &Target) -> Result<(), Failure> {
        let table = &target.table;
        let zone = target::zone(self.session.connection, table).await?;
        let mut planned: Vec<(&Scanned, FilePlan)> = Vec::new();
        for file in scanned {
            match plan::plan(&file.scan, self.options, table, zone) {
                Ok(plan) => planned.push((file, plan)),
                Err(error) => self.fail(&file.source.path, error.into())?,
            }
        }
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
        self.settle().await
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

    fn tell(&mut self, told: LoadEvent<'_>) {
        let tell = &mut self.tell;
        self.session.progress.suspended(&mut || tell(told));
    }

    /// Counts a file as not loaded.
    ///
    /// # Errors
    /// Where that ends everything.
    fn fail(&mut self, file: &Path, failure: Failure) -> Result<(), Failure> {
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
