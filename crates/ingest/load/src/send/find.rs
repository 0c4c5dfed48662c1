//! From the arguments of a load to local files: objects are fetched, queries run, and workbooks
//! converted to text.

use std::{
    collections::BTreeSet,
    fs::File,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use tagma_client::Failure;

use super::load_files::Run;
use crate::{
    LoadEvent, LoadStep,
    read::{
        database::{Address, Query, as_database, fetch},
        sheet::write_sheet,
        source::{
            Expanded, FoundObjects, Source, as_bucket, expand, find_objects, reject_lake_files,
        },
    },
};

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

impl Run<'_> {
    /// Looks at all files; objects are fetched first.
    pub(super) async fn find(&mut self, arguments: &[PathBuf]) -> Result<Vec<Source>, Failure> {
        let mut all: Vec<Found<'_>> = Vec::new();
        for argument in arguments {
            let found = self.find_one(argument).await;
            // This stops the whole load: a shell expands `table/*` to the log and the data files.
            match &found {
                Ok(FoundFiles::Here(expanded)) => reject_lake_files(&expanded.files)?,
                Ok(FoundFiles::There(objects)) => {
                    self.unless_stopped(objects.reject_lake_objects()).await?;
                }
                Ok(FoundFiles::Rows(_)) | Err(_) => {}
            }
            all.push((argument, found));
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
                // An invalid URL may contain a password.
                Err(failure) if as_database(argument).is_some() => {
                    self.fail(Path::new("database URL"), failure)?;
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
                            Ok(source) => sources.extend(source),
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
                            Ok(source) => sources.extend(source),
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
    ) -> Result<Option<Source>, Failure> {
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
        let fetched = self.unless_stopped(asked).await;
        progress.done();
        Ok(Source::of_query(&name, &copy, fetched?.types)?)
    }

    /// Looks at the file `path`, whose bytes are in `content`. A workbook becomes text first.
    /// `None` for an empty part of a data set.
    pub(super) async fn open(
        &mut self,
        path: &Path,
        content: &Path,
    ) -> Result<Option<Source>, Failure> {
        let (format, limits) = (self.options.format, self.options.text.limits.clone());
        // The copy of an object has the time of its download.
        let exported_us = modified_us(content).filter(|_| as_bucket(path).is_none());
        let finished = |mut source: Source| {
            source.exported_us = exported_us;
            Some(source.limited(&limits))
        };
        if !Source::is_workbook(content, format) {
            return match Source::look_at_copy(path, content, format) {
                Err(error) if error.is_empty_part() => {
                    self.pass_over_empty(path, Duration::ZERO);
                    Ok(None)
                }
                source => Ok(finished(source?)),
            };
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
        Ok(finished(chosen.source(path, &copy)?))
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
            let files = if count == 1 { "file" } else { "files" };
            self.tell(LoadEvent::Note(&format!(
                "`{}`: skipped {count} {files} with an unknown extension",
                argument.display()
            )));
        }
    }
}

/// A file's modification time in UTC microseconds, unless it is the Unix epoch or in the future.
fn modified_us(file: &Path) -> Option<i64> {
    let modified = file.metadata().ok()?.modified().ok()?;
    let since_epoch = modified.duration_since(SystemTime::UNIX_EPOCH).ok()?;
    let micros = i64::try_from(since_epoch.as_micros()).ok()?;
    (micros > 0 && modified <= SystemTime::now()).then_some(micros)
}
