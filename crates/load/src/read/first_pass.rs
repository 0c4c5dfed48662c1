//! The first pass over a file beside those over others.

use std::time::{Duration, Instant};

use tagma_client::{Failure, Progress};

use super::{
    scan::{Scan, ScanRules, scan},
    source::Source,
};
use crate::{LoadOptions, Session, table::schema};

/// Files that are read at the same time: nothing is sent yet, and each keeps one processor busy.
pub(crate) const READ_AT_ONCE: usize = 4;

/// What came of reading a file once.
pub(crate) struct FirstPassResult {
    pub(crate) source: Source,
    pub(crate) outcome: Result<Scan, Failure>,
    /// How long it took.
    pub(crate) reading: Duration,
}

/// Reads a file once; `infers`: for a table that is to be made.
pub(crate) async fn first_pass(
    session: &Session<'_>,
    options: &LoadOptions,
    source: Source,
    infers: bool,
    progress: Progress,
) -> FirstPassResult {
    let begin = Instant::now();
    let outcome = match read(session, options, &source, infers, progress).await {
        Ok(scan) if infers && scan.rows > 0 => schema::check(options, &scan)
            .map(|()| scan)
            .map_err(Failure::from),
        outcome => outcome,
    };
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
    infers: bool,
    progress: Progress,
) -> Result<Scan, Failure> {
    let rules = ScanRules {
        text: options.text.rules(source),
        time: options.time.clone(),
        infers,
    };
    let source = source.clone();
    let scanned = tokio::task::spawn_blocking(move || {
        let scanned = scan(&source, &rules, &progress);
        progress.done();
        scanned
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
