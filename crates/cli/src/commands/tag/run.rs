//! `tagma tag run`.

use serde::Serialize;
use tagma_client::{Connection, Failure, request_id};
use tagma_core::{ErrorKind, time::parse_date};
use tagma_proto::{
    RemoteError,
    pb::tag::v1::{self as tag, RunRequest, RunResponse},
};

use super::{
    backfill::backfill,
    progress::{with_bar, with_lines},
    versions,
};
use crate::{
    args::{InstantArg, micros},
    console::Console,
    output::{FailureAnswer, VersionAnswer, json_output, quantity},
};

/// Compute tags now and publish them atomically
///
/// Most tags refresh by themselves, and need no run. This returns when the new versions are
/// readable, and the tags that read them are refreshed. A tag whose new values fail its tests keeps
/// its previous version, as do the tags that depend on it, and the exit code is 1.
///
/// Without names, a tag whose definition and inputs are unchanged is skipped: its new version
/// shares the stored values of the previous one. Named tags are always computed. A predicted tag
/// whose data gives no model is reported, and fails the command only if it is named.
///
/// A run for a past day reads only the rows up to its time, and the other tags as of that day. It
/// replaces that day's values, and never those of a later day.
///
///     tagma tag run                        # all tags
///     tagma tag run --force                # all tags, including unchanged ones
///     tagma tag run recency frequency      # these two, published together
///     tagma tag run recency --as-of 1998-07-01T00:00:00Z
///     tagma tag run --from 2026-01-01      # each day until yesterday, with its trends
///     tagma tag run --watch                # report progress even without a terminal
///     tagma tag run --no-wait              # then `tagma tag runs` or `tagma tag cancel RUN`
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct RunArgs {
    /// Tags to run; all tags if omitted
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// Value of now() and @as_of [default: the time of the request]
    #[arg(long, value_name = "T")]
    as_of: Option<InstantArg>,
    /// First day of a backfill, which runs each day as of its start and records its trends
    #[arg(long, value_name = "DATE", value_parser = parse_date)]
    #[arg(conflicts_with_all = ["as_of", "no_wait", "watch"])]
    from: Option<i32>,
    /// Last day of the backfill [default: yesterday]
    #[arg(long, value_name = "DATE", value_parser = parse_date, requires = "from")]
    to: Option<i32>,
    /// Compute every tag, even if its definition and inputs are unchanged
    #[arg(long)]
    force: bool,
    /// Return as soon as the run has started; `tagma tag runs` shows its progress
    #[arg(long)]
    no_wait: bool,
    /// Print a line whenever the number of finished shards changes; a terminal always shows a
    /// progress bar instead
    #[arg(long, conflicts_with = "no_wait")]
    watch: bool,
}

#[derive(Debug, Serialize)]
struct Begun {
    run: u64,
}

json_output! {
    struct Answer from run: RunResponse {
        run: u64,
        index from log_index: u64,
        versions: Vec<VersionAnswer>,
        failures: Vec<FailureAnswer>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        warnings: Vec<String>,
    }
}

pub(crate) async fn run(
    args: &RunArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let as_of_unix_us = match args.as_of {
        None => None,
        Some(instant) => Some(micros(instant, None, connection).await?),
    };
    let request = RunRequest {
        names: args.names.clone(),
        as_of_unix_us,
        no_wait: args.no_wait,
        request_id: request_id(),
        force: args.force,
    };
    if let Some(first) = args.from {
        return backfill(request, first, args.to, connection, console).await;
    }
    let request_id = request.request_id.clone();
    let run = connection.run_tags(request);
    let run = match console.shows_progress() && !args.no_wait {
        true => with_bar(run, connection, &request_id).await,
        false if args.watch => with_lines(run, connection, &request_id, console).await,
        false => run.await,
    };
    let run = run.map_err(may_go_on)?;
    if args.no_wait {
        if !console.json(&Begun { run: run.run })? {
            console.note(&format!("run {} started: see `tagma tag runs`", run.run));
        }
        return Ok(());
    }
    if run.log_index > 0 {
        connection.wait_served(run.log_index).await?;
    }
    let answer = Answer::from(&run);
    if !console.json(&answer)? {
        tell(&run, console)?;
    }
    check_published(&run, &args.names)
}

/// Fails if a tag of the run was not published. One without a model counts only if it is named.
pub(super) fn check_published(run: &RunResponse, names: &[String]) -> Result<(), Failure> {
    let mut failed = Vec::from_iter(&run.failures);
    failed.retain(|failure| !names.is_empty() || !lacks_model(failure, &run.failures));
    match failed.as_slice() {
        [] => Ok(()),
        failed => Err(not_taken(failed)),
    }
}

/// Whether the tag's data gives no model yet, or the tag is blocked by such a tag.
fn lacks_model(failure: &tag::Failure, all: &[tag::Failure]) -> bool {
    let blocker = |one: &&tag::Failure| all.iter().find(|other| other.tag == one.held_by);
    let causes = std::iter::successors(Some(failure), blocker).take(all.len());
    let mut details = causes.filter_map(|one| one.error_detail.as_ref());
    details.any(|detail| detail.id == "model_not_published")
}

fn tell(run: &RunResponse, console: &mut Console) -> Result<(), Failure> {
    if !run.versions.is_empty() {
        console.grid(&versions::grid(&run.versions))?;
        versions::note_unassigned(console, &run.versions);
        let skipped = run.versions.iter().filter(|one| one.reused_from > 0);
        let skipped = skipped.count();
        let all = quantity(run.versions.len() as u64, "tag", "tags");
        if skipped > 0 {
            console.note(&format!(
                "skipped {skipped} of {all}, whose definitions and inputs are unchanged: \
                 --force computes them"
            ));
        }
        console.note(&format!("published at index {}", run.log_index));
    }
    console.note_warnings(&run.warnings);
    versions::tell_failures(console, &run.failures);
    Ok(())
}

/// Scripts have to notice that not every tag has its new values.
fn not_taken(failed: &[&tag::Failure]) -> Failure {
    let names: Vec<&str> = failed.iter().map(|failure| failure.tag.as_str()).collect();
    Failure::invalid(format!(
        "the new values of {} were not published; the previous version stays in effect",
        names.join(", ")
    ))
}

/// A run is not repeated by itself, so that the user has to know what to look at.
fn may_go_on(error: RemoteError) -> Failure {
    if !matches!(error.kind, ErrorKind::Timeout | ErrorKind::Unavailable) {
        return error.into();
    }
    let message = format!(
        "{}; the run may still be in progress: check `tagma tag runs` before retrying",
        error.message
    );
    RemoteError { message, ..error }.into()
}
