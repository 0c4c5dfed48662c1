//! Loads the sources week by week. After each past week, it runs the tags and records the trends as
//! of the next morning, so every tag version and trend point comes from the rows known by then.

use std::{path::Path, time::Duration};

use tagma_client::{Connection, Failure};
use tagma_core::time::print_date;
use tagma_proto::pb::{
    insight::v1::{RecordTrendsRequest, TrendRequest},
    tag::v1::{ListRequest, Tag},
};

use super::documents::{LIVE_TAGS, OUTDATED_TAG, live_tag_files};
use crate::{
    Settings,
    calendar::{AHEAD_SECONDS, local_seconds},
    install::{apply, files_in, load, run_tags_as_of},
    source::Source,
    sources::Parts,
};

/// The local time of past runs: 09:00 in China is on the same date in UTC.
const RUN_SECOND: i64 = 9 * 3600;

/// The number of days that trends retain.
const TREND_DAYS: u32 = 400;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The neglected tags whose findings need an old version, and their input.
const FIRST_WEEK_TAGS: [&str; 3] = [OUTDATED_TAG, "trial_voucher", "first_touch_on"];

/// Loads the past weeks from the generated files below `root`, with a run of all tags and a point
/// of the trends for each. Repeating it continues after the last recorded week.
pub(crate) async fn replay(
    connection: &Connection,
    settings: Settings,
    root: &Path,
    report: &mut dyn FnMut(&str),
) -> Result<(), Failure> {
    let parts = Parts::new(settings);
    let weeks = parts.past_weeks();
    for week in recorded_weeks(connection).await?..weeks {
        let last_day = parts.last_day(week);
        report(&format!(
            "loading and computing the demo until {} (week {} of {weeks})",
            print_date(last_day),
            week + 1
        ));
        load_week(connection, parts, week, root).await?;
        let as_of_unix_us = Some(morning_us(last_day + 1));
        run_tags(connection, week == 0, as_of_unix_us).await?;
        let request = RecordTrendsRequest { as_of_unix_us };
        let log_index = connection.record_trends(request).await?.log_index;
        connection.wait_served(log_index).await?;
    }
    Ok(())
}

/// As [`replay`], but runs only the lifecycle and its inputs, and records no trends.
pub(crate) async fn replay_lifecycle(
    connection: &Connection,
    settings: Settings,
    root: &Path,
    report: &mut dyn FnMut(&str),
) -> Result<(), Failure> {
    let parts = Parts::new(settings);
    let weeks = parts.past_weeks();
    let newest = lifecycle(connection).await?.and_then(|tag| tag.newest);
    let computed_weeks = newest.map_or(0, |newest| newest.version as usize);
    for week in computed_weeks..weeks {
        let last_day = parts.last_day(week);
        report(&format!(
            "loading the demo until {} (part {} of {})",
            print_date(last_day),
            week + 1,
            weeks + 1
        ));
        load_week(connection, parts, week, root).await?;
        let mut names = Vec::from(LIVE_TAGS.map(str::to_owned));
        if week == 0 {
            names.extend(FIRST_WEEK_TAGS.map(str::to_owned));
        }
        run_tags_as_of(connection, names, Some(morning_us(last_day + 1))).await?;
    }
    Ok(())
}

/// Whether [`load_present`] has made the lifecycle live, which it does after the last load.
pub(crate) async fn is_lifecycle_live(connection: &Connection) -> Result<bool, Failure> {
    Ok(lifecycle(connection).await?.is_some_and(|tag| tag.live))
}

async fn lifecycle(connection: &Connection) -> Result<Option<Tag>, Failure> {
    let tags = connection.list_tags(ListRequest::default()).await?.tags;
    Ok(tags.into_iter().find(|tag| tag.name == "lifecycle"))
}

async fn load_week(
    connection: &Connection,
    parts: Parts,
    week: usize,
    root: &Path,
) -> Result<(), Failure> {
    for source in Source::ALL {
        let name = format!("{}/{}.csv", source.table(), parts.name(source, week));
        // A small demo can have a week without rows.
        if root.join(&name).exists() {
            load(connection, source.table(), root, vec![name.into()]).await?;
        }
    }
    Ok(())
}

/// Loads the files after the past weeks, and leaves the tags current.
pub(crate) async fn load_present(
    connection: &Connection,
    settings: Settings,
    root: &Path,
    report: &mut dyn FnMut(&str),
) -> Result<(), Failure> {
    let parts = Parts::new(settings);
    let weeks = parts.past_weeks();
    for source in Source::ALL {
        let table = source.table();
        report(&format!("loading the demo table {table}"));
        let names = files_in(root, table);
        let mut names = names.map_err(|error| Failure::file("cannot read", root, &error))?;
        let past = Vec::from_iter((0..weeks).map(|week| parts.name(source, week)));
        names.retain(|name| {
            !past
                .iter()
                .any(|stem| name.file_stem() == Some(stem.as_ref()))
        });
        if !names.is_empty() {
            load(connection, table, root, names).await?;
        }
    }
    report("computing the demo tags");
    start_live_tags(connection).await?;
    run_tags(connection, weeks == 0, None).await
}

/// The time of a past day's run.
pub(super) fn morning_us(day: i32) -> i64 {
    (local_seconds(day, RUN_SECOND) - AHEAD_SECONDS) * 1_000_000
}

/// Makes tags live, and waits for the run that the leader then starts. It is their only run of the
/// day, so `previous(lifecycle)` is the last week's.
async fn start_live_tags(connection: &Connection) -> Result<(), Failure> {
    apply(connection, live_tag_files()).await?;
    loop {
        let mut tags = connection.list_tags(ListRequest::default()).await?.tags;
        tags.retain(|tag| tag.live && tag.live_log_index.is_none());
        if tags.is_empty() {
            return Ok(());
        }
        if let Some(failure) = tags.iter().find_map(|tag| tag.failing.as_ref()) {
            let what = format!("cannot compute the tag `{}`", failure.tag);
            return Err(Failure::internal(&what, &failure.error));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn recorded_weeks(connection: &Connection) -> Result<usize, Failure> {
    let request = TrendRequest {
        days: TREND_DAYS,
        ..TrendRequest::default()
    };
    let points = connection.trend(request).await?.points;
    Ok(points.iter().filter(|point| point.backfilled).count())
}

async fn run_tags(
    connection: &Connection,
    is_first: bool,
    as_of_unix_us: Option<i64>,
) -> Result<(), Failure> {
    let tags = connection.list_tags(ListRequest::default()).await?.tags;
    let names = tags.into_iter().filter(|tag| !tag.live).map(|tag| tag.name);
    let names = names.filter(|name| is_first || name != OUTDATED_TAG);
    run_tags_as_of(connection, names.collect(), as_of_unix_us).await?;
    Ok(())
}
