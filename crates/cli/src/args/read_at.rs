//! At which state of the world a question is answered.

use tagma_client::{Connection, Failure};
use tagma_core::{ErrorKind, time};
use tagma_proto::pb::{
    cluster::v1::StatusRequest, segment::v1::ReadAt, tag::v1::AwaitRefreshRequest,
};

use super::InstantArg;
use crate::console::Console;

/// Index, instant and zone of a read.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(next_help_heading = "Log index and time")]
pub(crate) struct ReadAtArgs {
    /// Read at this log index, as returned by an earlier command, instead of the latest one
    #[arg(long, value_name = "INDEX")]
    at: Option<u64>,
    /// Value of now(): 2026-01-31, 2026-01-31 08:00 or 2026-01-31T00:00:00Z
    ///
    /// A time without a UTC offset is interpreted in --timezone, or else in the cluster's time
    /// zone. The default is the time of the request, or the commit time of --at. For a past day,
    /// tags have their values of that day.
    #[arg(long, value_name = "T")]
    as_of: Option<InstantArg>,
    /// Wait until this log index is readable
    #[arg(long, value_name = "INDEX")]
    at_least: Option<u64>,
    /// Time zone for dates in the expression, e.g. Asia/Shanghai [default: the cluster's]
    #[arg(long, value_name = "ZONE", value_parser = parse_zone)]
    timezone: Option<String>,
    /// Include every write that was committed before this request
    #[arg(long)]
    linearizable: bool,
    /// Use the current values of tags that are being refreshed, instead of waiting for the new ones
    #[arg(long)]
    no_wait: bool,
}

impl ReadAtArgs {
    /// The wire's form; asks the cluster for its zone where that is needed.
    ///
    /// # Errors
    /// As for every call; an instant outside years 1 to 9999.
    pub(crate) async fn resolve(&self, connection: &Connection) -> Result<ReadAt, Failure> {
        let as_of_unix_us = match self.as_of {
            None => None,
            Some(instant) => Some(micros(instant, self.timezone.as_deref(), connection).await?),
        };
        Ok(ReadAt {
            log_index: self.at,
            as_of_unix_us,
            at_least: self.at_least,
            timezone: self.timezone.clone().unwrap_or_default(),
            linearizable: self.linearizable,
        })
    }

    /// As [`Self::resolve`], once the tags that `read` names are refreshed.
    ///
    /// # Errors
    /// As [`Self::resolve`].
    pub(crate) async fn after_refresh(
        &self,
        read: AwaitRefreshRequest,
        connection: &Connection,
        console: &mut Console,
    ) -> Result<ReadAt, Failure> {
        let mut at = self.resolve(connection).await?;
        if self.at.is_none() && !self.no_wait {
            let refreshed = await_refresh(read, connection, console).await?;
            at.at_least = at.at_least.max(refreshed);
        }
        Ok(at)
    }
}

/// A read of these expressions and tags.
pub(crate) fn read_of<'a>(
    expressions: impl IntoIterator<Item = &'a String>,
    tags: &[String],
) -> AwaitRefreshRequest {
    AwaitRefreshRequest {
        expressions: expressions.into_iter().cloned().collect(),
        tags: tags.to_vec(),
        ..AwaitRefreshRequest::default()
    }
}

/// A read that may use any tag.
pub(crate) fn read_of_all() -> AwaitRefreshRequest {
    AwaitRefreshRequest {
        all_tags: true,
        ..AwaitRefreshRequest::default()
    }
}

/// Waits for the due refreshes of the tags that `read` names. Returns the index that has them.
///
/// # Errors
/// As for every call.
pub(crate) async fn await_refresh(
    mut read: AwaitRefreshRequest,
    connection: &Connection,
    console: &mut Console,
) -> Result<Option<u64>, Failure> {
    loop {
        let state = match connection.await_refresh(read.clone()).await {
            // An older server does not have the call.
            Err(error) if error.kind == ErrorKind::Incompatible => return Ok(None),
            state => state?,
        };
        if !state.waiting {
            return Ok((state.log_index > 0).then_some(state.log_index));
        }
        if read.since_unix_us.replace(state.since_unix_us).is_none() {
            console.note("waiting for tags to be refreshed: see `tagma tag runs`");
        }
    }
}

/// UTC microseconds of `instant`, local to `timezone` or else to the cluster's zone.
///
/// # Errors
/// As for every call; an instant outside years 1 to 9999.
pub(crate) async fn micros(
    instant: InstantArg,
    timezone: Option<&str>,
    connection: &Connection,
) -> Result<i64, Failure> {
    let name = match timezone {
        Some(name) => name.to_owned(),
        None if instant.is_local() => connection.status(StatusRequest {}).await?.timezone,
        None => "UTC".to_owned(),
    };
    let zone = time::zone(&name).map_err(|error| Failure::invalid(error.to_string()))?;
    instant
        .micros(zone)
        .map_err(|error| Failure::Usage(format!("--as-of: {error}")))
}

/// Reads the IANA name of a zone.
///
/// # Errors
/// A sentence that names the nearest zone.
pub(crate) fn parse_zone(text: &str) -> Result<String, String> {
    let known = time::zone(text).map_err(|error| error.to_string())?;
    Ok(known.name().to_owned())
}
