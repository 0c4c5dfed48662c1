//! What a load changes: the dry run, the confirmation on a terminal, and the figures afterwards.

use std::path::PathBuf;

use serde::Serialize;
use tagma_client::{Connection, Failure, thousands};
use tagma_core::ErrorKind;
use tagma_load::{
    LoadOptions, PlannedRows, Session, declared_table, estimate_effect, holds_replacement,
    plan_files,
};
use tagma_proto::pb::ingest::v1::{LoadFigure, RangeChange};
use tokio_util::sync::CancellationToken;

use crate::{
    confirmation,
    console::Console,
    output::{Bars, Grid},
};

/// A figure in JSON. Field names are a promise to scripts.
#[derive(Debug, Serialize)]
pub(super) struct FigureJson {
    name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    event: String,
    before: Option<String>,
    after: Option<String>,
    estimated: bool,
}

impl From<LoadFigure> for FigureJson {
    fn from(figure: LoadFigure) -> Self {
        Self {
            name: figure.name,
            event: figure.event,
            before: figure.before,
            after: figure.after,
            estimated: figure.estimated,
        }
    }
}

/// What a range of dates replaces, in JSON. Field names are a promise to scripts.
#[derive(Debug, Serialize)]
pub(super) struct RangeJson {
    ranges: Vec<DaysJson>,
    total: u64,
    deleted: u64,
    added: u64,
    held: Option<String>,
    message: String,
}

#[derive(Debug, Serialize)]
struct DaysJson {
    first_day: String,
    last_day: String,
    scope: Vec<String>,
}

impl From<RangeChange> for RangeJson {
    fn from(change: RangeChange) -> Self {
        let ranges = change.ranges.into_iter().map(|range| DaysJson {
            first_day: range.first_day,
            last_day: range.last_day,
            scope: range.scope,
        });
        Self {
            ranges: ranges.collect(),
            total: change.total,
            deleted: change.deleted,
            added: change.added,
            held: Some(change.held).filter(|reason| !reason.is_empty()),
            message: change.message,
        }
    }
}

/// The result of `--dry-run`.
#[derive(Debug, Serialize)]
struct DryRunJson {
    dry_run: bool,
    table: String,
    replaces: bool,
    effect: Vec<FigureJson>,
    #[serde(skip_serializing_if = "Option::is_none")]
    range: Option<RangeJson>,
}

/// A load that has not started.
pub(crate) struct PendingLoad<'a> {
    pub(crate) connection: &'a Connection,
    pub(crate) files: &'a [PathBuf],
    pub(crate) options: &'a LoadOptions,
    pub(crate) stop: &'a CancellationToken,
}

pub(crate) struct Estimate {
    pub(crate) figures: Vec<LoadFigure>,
    replaces: bool,
    pub(crate) range: Option<RangeChange>,
    /// Why the replacement is expected to be held.
    pub(crate) held: Option<String>,
}

impl PendingLoad<'_> {
    /// Prints the estimate.
    ///
    /// # Errors
    /// Those that the load would have before its first row, including a held range; Conflict if
    /// a replacement is expected to be held.
    pub(super) async fn dry_run(&self, console: &mut Console) -> Result<(), Failure> {
        let estimate = self.estimate(console).await?;
        let outcome = match estimate.held {
            Some(message) => Err(Failure::local(ErrorKind::Conflict, message)),
            None => check_range(estimate.range.as_ref()),
        };
        let grid = grid(&estimate.figures);
        let result = DryRunJson {
            dry_run: true,
            table: self.options.table.to_string(),
            replaces: estimate.replaces,
            effect: estimate.figures.into_iter().map(FigureJson::from).collect(),
            range: estimate.range.map(RangeJson::from),
        };
        if !console.json(&result)? {
            console.grid(&grid)?;
            console.note("dry run: nothing was loaded");
        }
        outcome
    }

    /// On a terminal, shows the estimate for a table that declares its next file, and asks.
    ///
    /// # Errors
    /// As [`Self::dry_run`]; the user declines.
    pub(super) async fn confirm(&self, console: &mut Console) -> Result<(), Failure> {
        if !confirmation::is_interactive(console) {
            return Ok(());
        }
        let table = declared_table(self.connection, self.options).await?;
        if table.is_none_or(|table| table.next_file.is_none()) {
            return Ok(());
        }
        let estimate = self.estimate(console).await?;
        console.summary(&grid(&estimate.figures));
        check_range(estimate.range.as_ref())?;
        if let Some(message) = &estimate.held {
            console.note(&format!("warning: {message}"));
        }
        let reply = self
            .stop
            .run_until_cancelled(confirmation::ask(console))
            .await;
        reply.unwrap_or_else(|| Err(Failure::Interrupted("nothing was done".to_owned())))
    }

    /// Also prints which rows the load would replace.
    pub(crate) async fn estimate(&self, console: &mut Console) -> Result<Estimate, Failure> {
        let bars = Bars::new(console.shows_progress());
        let session = Session {
            connection: self.connection,
            progress: &bars,
            stop: self.stop.clone(),
        };
        let planned = plan_files(&session, self.files, self.options).await?;
        drop(bars);
        let table = &self.options.table;
        let figures = estimate_effect(self.connection, table, &planned).await?;
        if planned.replaces {
            console.note(&format!("the files replace all rows of table `{table}`"));
        }
        if let Some(range) = planned.range.as_ref().filter(|range| range.held.is_empty()) {
            console.note(&range.message);
        }
        if let Some(reason) = why_sales_are_unknown(&planned, &figures) {
            console.note(&format!("sales are known only after the load: {reason}"));
        }
        let is_confirmed = self.options.allow_deletions;
        Ok(Estimate {
            held: expected_hold(&planned, &figures).filter(|_| !is_confirmed),
            figures,
            replaces: planned.replaces,
            range: planned.range,
        })
    }
}

fn why_sales_are_unknown(planned: &PlannedRows, figures: &[LoadFigure]) -> Option<&'static str> {
    let is_unknown = |name: &str| {
        let mut all = figures.iter();
        all.any(|figure| figure.name == name && figure.after.is_none())
    };
    if !is_unknown("sales") {
        None
    } else if planned.rows_ipc.is_none() {
        Some("the files are too large for an estimate")
    } else if is_unknown("rows") {
        Some("the stored rows could not be read in time")
    } else {
        Some("an estimate cannot join rows, and the event joins these to their orders or lookups")
    }
}

/// Judges a replacement by its net loss of rows, which is a lower bound of its deletions.
fn expected_hold(planned: &PlannedRows, figures: &[LoadFigure]) -> Option<String> {
    let number = |value: &Option<String>| value.as_deref()?.parse::<u64>().ok();
    let rows = figures.iter().find(|figure| figure.name == "rows")?;
    let total = number(&rows.before)?;
    let lost = total.saturating_sub(number(&rows.after).unwrap_or(planned.rows));
    (planned.replaces && holds_replacement(lost, total, planned.rejected)).then(|| {
        format!(
            "the files lack at least {} of the table's {} rows, so the replacement would be held. \
             To confirm the deletions, add --allow-deletions",
            thousands(lost),
            thousands(total)
        )
    })
}

/// # Errors
/// Conflict if the range is held, as for a held replacement.
pub(super) fn check_range(range: Option<&RangeChange>) -> Result<(), Failure> {
    let Some(held) = range.filter(|range| !range.held.is_empty()) else {
        return Ok(());
    };
    let message = format!(
        "{}. To load the file anyway, run the same command with --allow-deletions; to only add its \
         rows, with --append",
        held.message
    );
    Err(Failure::local(ErrorKind::Conflict, message))
}

fn grid(figures: &[LoadFigure]) -> Grid {
    let mut grid = Grid::new(&["figure", "before", "after"]);
    for figure in figures {
        let before = figure.before.clone().unwrap_or_else(|| "-".to_owned());
        grid.row([label(figure), before, after(figure)]);
    }
    grid
}

/// A line about the figures that a finished load has changed; `None` if there are none.
pub(crate) fn effect_line(figures: &[LoadFigure]) -> Option<String> {
    let mut changes = Vec::new();
    for figure in figures {
        match &figure.before {
            Some(before) if figure.before != figure.after => {
                changes.push(format!("{} {before} -> {}", label(figure), after(figure)));
            }
            None if figure.name == "merges" && figure.after.as_deref() != Some("0") => {
                changes.push(format!("merges {}", after(figure)));
            }
            _ => {}
        }
    }
    (!changes.is_empty()).then(|| format!("effect: {}", changes.join(", ")))
}

fn label(figure: &LoadFigure) -> String {
    if figure.name == "refusals" {
        // It counts the table's values. A recorded refusal can outlast a later yes.
        "people whose latest value refuses marketing".to_owned()
    } else if figure.event.is_empty() {
        figure.name.clone()
    } else {
        format!("{}.{}", figure.event, figure.name)
    }
}

fn after(figure: &LoadFigure) -> String {
    match &figure.after {
        Some(value) if figure.estimated => format!("about {value}"),
        Some(value) => value.clone(),
        None => "unknown".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_complete_list_that_lacks_many_rows_is_expected_to_be_held() {
        let is_held = |rows: u64, rejected: u64, replaces: bool| {
            let planned = PlannedRows {
                rows,
                rejected,
                replaces,
                ..PlannedRows::default()
            };
            let figure = LoadFigure {
                name: "rows".to_owned(),
                before: Some("100".to_owned()),
                ..LoadFigure::default()
            };
            expected_hold(&planned, &[figure]).is_some()
        };
        assert!(is_held(89, 0, true));
        assert!(!is_held(90, 0, true));
        assert!(is_held(99, 1, true));
        assert!(!is_held(100, 1, true));
        assert!(!is_held(10, 0, false));
    }

    #[test]
    fn unknown_sales_have_a_reason() {
        let reason = |rows_ipc: Option<Vec<u8>>, after: Option<&str>| {
            let planned = PlannedRows {
                rows_ipc,
                ..PlannedRows::default()
            };
            let sales = LoadFigure {
                name: "sales".to_owned(),
                after: after.map(str::to_owned),
                ..LoadFigure::default()
            };
            why_sales_are_unknown(&planned, &[sales]).unwrap_or_default()
        };
        assert_eq!(reason(Some(vec![1]), Some("5")), "");
        assert!(reason(Some(vec![1]), None).contains("cannot join"));
        assert!(reason(None, None).contains("too large"));
    }

    #[test]
    fn the_line_after_a_load_names_only_what_changed() {
        let figure = |name: &str, before: Option<&str>, after: &str| LoadFigure {
            name: name.to_owned(),
            event: if name == "sales" { "purchase" } else { "" }.to_owned(),
            before: before.map(str::to_owned),
            after: Some(after.to_owned()),
            estimated: false,
        };
        let mut figures = vec![
            figure("people", Some("4"), "4"),
            figure("merges", None, "0"),
        ];
        assert_eq!(effect_line(&figures), None);
        figures.push(figure("sales", Some("10.50"), "8.00"));
        figures[1] = figure("merges", None, "2");
        let expected = "effect: merges 2, purchase.sales 10.50 -> 8.00";
        assert_eq!(effect_line(&figures).as_deref(), Some(expected));

        let figures = [figure("refusals", Some("2"), "1")];
        let expected = "effect: people whose latest value refuses marketing 2 -> 1";
        assert_eq!(effect_line(&figures).as_deref(), Some(expected));
    }
}
