//! The first pass over a file beside those over others.

use std::time::{Duration, Instant};

use tagma_client::{Failure, Progress};
use tagma_core::schema::TableSchema;

use super::{
    detect::scan_file,
    header::NameRules,
    partition::add_partition_columns,
    scan::{Scan, ScanRules},
    source::Source,
};
use crate::{LoadError, LoadOptions, Session};

/// Files that are read at the same time: nothing is sent yet, and each keeps one processor busy.
pub(crate) const READ_AT_ONCE: usize = 4;

/// What came of reading a file once.
pub(crate) struct FirstPassResult {
    pub(crate) source: Source,
    /// `None`: it has no rows, and that is no error.
    pub(crate) outcome: Result<Option<Scan>, Failure>,
    /// How long it took.
    pub(crate) reading: Duration,
}

/// Reads a file once, for an existing `table` or a new one.
pub(crate) async fn first_pass(
    session: &Session<'_>,
    options: &LoadOptions,
    source: Source,
    table: Option<&TableSchema>,
    progress: Progress,
) -> FirstPassResult {
    let begin = Instant::now();
    let outcome = read(session, options, &source, table, progress).await;
    FirstPassResult {
        source,
        outcome,
        reading: begin.elapsed(),
    }
}

async fn read(
    session: &Session<'_>,
    options: &LoadOptions,
    source: &Source,
    table: Option<&TableSchema>,
    progress: Progress,
) -> Result<Option<Scan>, Failure> {
    let rules = ScanRules {
        names: NameRules {
            exclude: options.exclude.clone(),
            rename: options.rename.clone(),
        },
        time: table.map_or(&options.time, |table| &table.time).clone(),
        infers: table.is_none_or(|table| table.add_columns),
        ..ScanRules::default()
    };
    let (source, text) = (source.clone(), options.text.clone());
    let scanned = tokio::task::spawn_blocking(move || -> Result<Option<Scan>, LoadError> {
        let scanned = scan_file(&source, &text, &rules, &progress);
        progress.done();
        let mut scan = match scanned {
            Err(error) if error.is_empty_part() => return Ok(None),
            scanned => scanned?,
        };
        if source.answer.is_none() {
            add_partition_columns(&mut scan)?;
        }
        Ok(Some(scan).filter(|scan| scan.rows > 0))
    });
    tokio::select! {
        scanned = scanned => {
            Ok(scanned.map_err(|error| Failure::internal("cannot read the file", error))??)
        }
        () = session.stop.cancelled() => {
            let message = "interrupted before anything was sent".to_owned();
            Err(Failure::Interrupted(message))
        }
    }
}
