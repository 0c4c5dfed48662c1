//! `tagma tag run --from`: runs tags for each day of a period, and records its trends.

use std::time::Duration;

use serde_json::json;
use tagma_client::{Connection, Failure, request_id};
use tagma_core::{
    ErrorKind,
    time::{self, Zone, local_date, local_midnight, print_date},
};
use tagma_proto::{
    RemoteError,
    pb::{
        cluster::v1::StatusRequest,
        insight::v1::RecordTrendsRequest,
        segment::v1::CountRequest,
        tag::v1::{AwaitRefreshRequest, RunRequest},
    },
};

use super::{run::check_published, versions::tell_failures};
use crate::{args::await_refresh, console::Console};

/// How often a step is tried while the cluster is unavailable, and the pause in between.
const ATTEMPTS: u32 = 10;
const RETRY_PAUSE: Duration = Duration::from_secs(3);

/// Runs `request` for each day from `first` to `last`, or else to yesterday.
pub(super) async fn backfill(
    request: RunRequest,
    first: i32,
    last: Option<i32>,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let invalid = |error: time::TimeError| Failure::invalid(error.to_string());
    let zone_name = connection.status(StatusRequest {}).await?.timezone;
    let zone = time::zone(&zone_name).map_err(invalid)?;
    let today = local_date(cluster_time(connection).await?, zone).map_err(invalid)?;
    let last = last.unwrap_or(today - 1);
    if first > last || last >= today {
        return Err(Failure::Usage(format!(
            "--from must not be after --to, and both must be before today, {}",
            print_date(today)
        )));
    }
    // Without today's version, a new tag would show each day of the backfill in turn.
    let refreshed = AwaitRefreshRequest {
        tags: request.names.clone(),
        all_tags: request.names.is_empty(),
        ..AwaitRefreshRequest::default()
    };
    await_refresh(refreshed, connection, console).await?;
    let mut days = Vec::new();
    for date in first..=last {
        let day = print_date(date);
        let ran = run_day(&request, date, zone, connection, console).await;
        let run = ran.inspect_err(|_| console.note(&format!("continue with --from {day}")))?;
        let done = date - first + 1;
        let total = last - first + 1;
        console.note(&format!("computed {day} ({done} of {total})"));
        days.push(json!({"day": day, "run": run}));
    }
    console.json(&json!({"days": days}))?;
    Ok(())
}

/// The cluster's clock, which decides which days have ended.
async fn cluster_time(connection: &Connection) -> Result<i64, Failure> {
    let request = CountRequest {
        expression: Some("FALSE".to_owned().into()),
        ..CountRequest::default()
    };
    Ok(connection.count(request).await?.as_of_unix_us)
}

/// Runs and records one day. Returns the number of its run.
async fn run_day(
    request: &RunRequest,
    date: i32,
    zone: Zone,
    connection: &Connection,
    console: &mut Console,
) -> Result<u64, Failure> {
    let midnight = local_midnight(date, zone);
    let as_of_unix_us = Some(midnight.map_err(|error| Failure::invalid(error.to_string()))?);
    let run = retried(|| {
        connection.run_tags(RunRequest {
            as_of_unix_us,
            request_id: request_id(),
            ..request.clone()
        })
    });
    let run = run.await?;
    tell_failures(console, &run.failures);
    check_published(&run, &request.names)?;
    match retried(|| connection.record_trends(RecordTrendsRequest { as_of_unix_us })).await {
        // The day is older than trends are kept.
        Err(error) if error.kind == ErrorKind::Invalid => console.note(&error.message),
        Err(error) => return Err(error.into()),
        Ok(_) => {}
    }
    Ok(run.run)
}

/// Repeats `call` after an outage. That is safe, because a day that runs again replaces itself.
async fn retried<T, F>(call: impl Fn() -> F) -> Result<T, RemoteError>
where
    F: Future<Output = Result<T, RemoteError>>,
{
    let is_outage = |kind| {
        use ErrorKind::{NotLeader, Timeout, Unavailable};
        matches!(kind, NotLeader | Timeout | Unavailable)
    };
    for _ in 1..ATTEMPTS {
        match call().await {
            Err(error) if is_outage(error.kind) => tokio::time::sleep(RETRY_PAUSE).await,
            outcome => return outcome,
        }
    }
    call().await
}
