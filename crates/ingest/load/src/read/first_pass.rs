//! The first pass over a file beside those over others.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use tagma_client::{Failure, Progress};
use tagma_core::schema::TableSchema;
use tagma_proto::pb::ingest::v1::{ListLoadsRequest, Load};

use super::{
    detect::scan_file,
    header::NameRules,
    partition::add_partition_columns,
    scan::{Scan, ScanRules, ScannedColumn},
    source::Source,
    table_facts::TableFacts,
};
use crate::{LoadError, LoadMode, LoadOptions, Session};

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
        table: Arc::new(TableFacts::new(options, table)),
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
    let mut scanned = tokio::select! {
        scanned = scanned => {
            scanned.map_err(|error| Failure::internal("cannot read the file", error))??
        }
        () = session.stop.cancelled() => {
            let message = "interrupted before anything was sent".to_owned();
            return Err(Failure::Interrupted(message));
        }
    };
    if let (Some(scan), Some(table)) = (&mut scanned, table)
        && scan.rules.text.detects
        && options.mode == LoadMode::Add
        && scan.columns.iter().any(ScannedColumn::is_undecided)
    {
        scan.is_known = is_known(session, scan, table).await?;
    }
    Ok(scanned)
}

/// Whether `table` has rows of a load with the same content.
async fn is_known(
    session: &Session<'_>,
    scan: &Scan,
    table: &TableSchema,
) -> Result<bool, Failure> {
    let contents = [&scan.content].into_iter().chain(&scan.released);
    let contents: Vec<String> = contents.cloned().collect();
    let request = ListLoadsRequest {
        contents: contents.clone(),
        ..ListLoadsRequest::default()
    };
    let is_match = |load: &Load| {
        let has_rows = load.finished && load.undone_log_index == 0 && load.rows > 0;
        has_rows && load.table == table.name.as_str() && contents.contains(&load.content)
    };
    let listed = session.connection.list_loads(request).await?;
    Ok(listed.loads.iter().any(is_match))
}
