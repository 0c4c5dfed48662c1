//! What `tagma load` prints about its files, and its exit status.

use tagma_client::{Failure, thousands};
use tagma_core::ErrorKind;
use tagma_load::{LoadDrift, LoadMode, LoadOutcome, LoadReport};

use super::effect::check_range;
use crate::{
    console::Console,
    output::{Grid, quantity},
};

/// A table of all files, where there are several.
pub(super) fn summarise(done: &LoadOutcome, console: &mut Console) {
    if done.loads.len() + done.failed.len() < 2 {
        return;
    }
    let mut grid = Grid::new(&["file", "state", "rows", "rejected", "people", "index"]);
    for load in &done.loads {
        let state = match load.already_loaded {
            true => "already loaded",
            false if load.index == 0 => "no rows",
            false => "loaded",
        };
        let figures = [load.rows, load.rejected, load.created, load.index];
        let [rows, rejected, people, index] = if load.folded {
            figures.map(|_| "-".to_owned())
        } else {
            figures.map(|figure| figure.to_string())
        };
        let file = load.file.clone();
        grid.row([file, state.to_owned(), rows, rejected, people, index]);
    }
    for failed in &done.failed {
        let none = || "-".to_owned();
        let state = "not loaded".to_owned();
        grid.row([failed.file.clone(), state, none(), none(), none(), none()]);
    }
    console.summary(&grid);
}

/// What is known once all files are loaded.
pub(crate) fn closing_lines(done: &LoadOutcome) -> Vec<String> {
    let found = done.loads.iter().flat_map(|load| &load.duplicates);
    let mut lines: Vec<String> = found.map(|d| format!("warning: {}", d.message)).collect();
    let loads = done.loads.iter();
    let mut unchecked = loads.filter_map(|l| Some((&l.file, l.duplicates_unchecked.as_ref()?)));
    if let Some((file, reason)) = unchecked.next() {
        let others = match unchecked.count() {
            0 => String::new(),
            count => format!(" and {}", quantity(count as u64, "more file", "more files")),
        };
        lines.push(format!(
            "`{file}`{others}: not checked for rows that the table already has: {reason}"
        ));
    }
    lines.extend(done.waiting.iter().flat_map(|waiting| waiting.lines()));
    let joined = done.joined.iter();
    lines.extend(joined.map(|joined| format!("warning: {}", joined.message)));
    lines.extend(done.warnings.iter().map(|text| format!("warning: {text}")));
    let replaced = done.replacement.iter().filter(|r| r.held.is_none());
    lines.extend(replaced.map(|replacement| replacement.summary()));
    let ranges = done.range.iter().filter(|range| range.held.is_empty());
    lines.extend(ranges.map(|range| range.message.clone()));
    lines
}

pub(crate) fn outcome(done: &LoadOutcome) -> Result<(), Failure> {
    check_range(done.range.as_ref())?;
    if let Some(held) = done.replacement.as_ref().filter(|r| r.held.is_some()) {
        let undo = held
            .loads
            .iter()
            .map(|id| format!("`tagma load undo {id}`"));
        let message = format!(
            "{}. The new rows are loaded, and nothing is deleted. To complete the replacement, run \
             the same command with --allow-deletions; to remove the new rows, run {}",
            held.summary(),
            undo.collect::<Vec<_>>().join(", ")
        );
        return Err(Failure::local(ErrorKind::Conflict, message));
    }
    let Some(first) = done.failed.first() else {
        let is_rejected = |load: &&LoadReport| load.rows == 0 && load.rejected > 0;
        return done.loads.iter().find(is_rejected).map_or(Ok(()), |load| {
            Err(Failure::invalid(format!(
                "`{}`: every row was rejected: see `tagma dead-letter list --table {}`",
                load.file, load.table
            )))
        });
    };
    let (failed, all) = (done.failed.len(), done.failed.len() + done.loads.len());
    let message = format!(
        "{failed} of {all} files were not loaded; first error: {}",
        first.message
    );
    Err(Failure::local(first.failure.kind(), message))
}

pub(crate) fn loaded_line(report: &LoadReport, mode: LoadMode) -> String {
    let rows = if mode == LoadMode::Delete {
        quantity(report.rows, "deletion", "deletions")
    } else {
        quantity(report.rows, "row", "rows")
    };
    let suppressed = match report.suppressed {
        0 => String::new(),
        rows => format!(", {} dropped (erased people)", thousands(rows)),
    };
    let guests = match report.guests {
        0 => String::new(),
        rows => format!(" ({} of guests)", thousands(rows)),
    };
    let counts = format!(
        "{rows}{guests}, {} rejected{suppressed}, {} created",
        thousands(report.rejected),
        quantity(report.created, "person", "people"),
    );
    let (file, index) = (&report.file, report.index);
    if index == 0 {
        return format!("{file}: 0 rows: nothing to load");
    }
    if report.folded {
        return format!("{file}: already loaded: nothing changed");
    }
    if report.already_loaded {
        return format!("{file}: already loaded at index {index}: nothing changed ({counts})");
    }
    let rate = (report.rows + report.rejected) as f64 / report.seconds.max(1e-3);
    format!(
        "{file}: {counts}, index {index}, {:.1} s ({} rows/s)",
        report.seconds,
        thousands(rate as u64)
    )
}

/// What follows the line of a loaded file.
pub(crate) fn detail_lines(report: &LoadReport) -> impl Iterator<Item = String> {
    let markers = report.null_markers.iter().map(|(column, count)| {
        let count = quantity(
            *count,
            "missing or error value, such as N/A, is",
            "missing or error values, such as N/A, are",
        );
        format!("  column `{column}`: {count} null")
    });
    let advice = report.advice.iter().map(|advice| format!("  {advice}"));
    let drift = report.drift.iter().flat_map(drift_lines);
    markers.chain(advice).chain(drift)
}

/// Flagged differences that are shown after a load; `tagma table show` has all.
const FLAGGED_SHOWN_MAX: usize = 5;

fn drift_lines(drift: &LoadDrift) -> Vec<String> {
    let LoadDrift {
        since,
        file,
        flagged,
    } = drift;
    let mut lines = vec![format!("  differs from load {since} ({file}):")];
    let shown = flagged.iter().take(FLAGGED_SHOWN_MAX);
    lines.extend(shown.map(|flagged| format!("    {}", flagged.message)));
    let more = flagged.len().saturating_sub(FLAGGED_SHOWN_MAX);
    if more > 0 {
        lines.push(format!("    and {more} more: see `tagma table show`"));
    }
    lines
}
