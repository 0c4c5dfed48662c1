//! Tails the journal: one task per open shard applies the entries after its applied index.
//!
//! Chooses the coordinator to read from, and handles entries that cannot be applied. Must not skip
//! one: a corrupt entry is requested from every other coordinator, and if all fail, the shard
//! stalls at the index before it. If the next entry was truncated from the journal, the shard is
//! closed, to be reopened from a newer manifest.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use tagma_core::backoff::Backoff;
use tagma_core::{ErrorKind, LogIndex};

use super::error::Error;
use super::handle::Shard;
use super::section::{self, Section};
use crate::agent::{CoordinatorClient, CoordinatorError, TailEntry, TailFrom, TailMessage};

const BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), Duration::from_secs(2));

/// Interval between checks of whether a flush has freed memory.
const FLUSH_POLL: Duration = Duration::from_millis(20);

/// Why a tail from one coordinator ended.
enum Ended {
    /// The stream ended or failed.
    Line(Option<CoordinatorError>),
    /// An entry cannot be applied.
    Entry(LogIndex, Error),
}

/// Applies the journal until the shard is closed or stalls.
pub async fn follow(shard: Arc<Shard>, home: Arc<dyn CoordinatorClient>, cluster_id: String) {
    let known = home.coordinators();
    // Spread the shards over the coordinators.
    let mut known = known.iter().cycle().skip(shard.id().get().into());
    let mut coordinator = known.next().copied().unwrap_or_default();
    let mut failures = 1;
    // The entry that cannot be applied, and the coordinators that were already tried for it.
    let mut damaged: Option<(LogIndex, BTreeSet<usize>)> = None;
    loop {
        let before = shard.state().applied;
        let ended = tokio::select! {
            () = shard.closed().cancelled() => return,
            ended = follow_one(&shard, &home, coordinator, &cluster_id) => ended,
        };
        match ended {
            Ended::Line(Some(error)) if error.kind == ErrorKind::Expired => {
                tracing::info!(shard = %shard.id(), %error, "reopening shard");
                return shard.closed().cancel();
            }
            Ended::Line(error) => {
                let reason = error.map_or_else(|| "the stream ended".to_owned(), |e| e.to_string());
                tracing::debug!(
                    shard = %shard.id(),
                    coordinator,
                    reason,
                    "journal stream disconnected"
                );
            }
            Ended::Entry(index, error) => {
                let known = damaged.take().filter(|(at, _)| *at == index);
                let mut asked = known.map_or_else(BTreeSet::new, |(_, asked)| asked);
                asked.insert(coordinator);
                let coordinators = home.coordinators();
                if coordinators.iter().all(|number| asked.contains(number)) {
                    report(&error);
                    return shard.stop(error);
                }
                damaged = Some((index, asked));
            }
        }
        coordinator = next(&home.coordinators(), coordinator);
        if shard.state().applied > before {
            failures = 0;
        }
        failures += 1;
        tokio::select! {
            () = shard.closed().cancelled() => return,
            () = tokio::time::sleep(BACKOFF.delay(failures)) => {}
        }
    }
}

/// The coordinator after `last`, in round-robin order.
fn next(coordinators: &[usize], last: usize) -> usize {
    let later = coordinators.iter().find(|number| **number > last);
    later.or(coordinators.first()).copied().unwrap_or(last)
}

fn report(error: &Error) {
    let cause = std::error::Error::source(error).map(ToString::to_string);
    tracing::error!(%error, cause, "shard is stalled");
}

async fn follow_one(
    shard: &Arc<Shard>,
    home: &Arc<dyn CoordinatorClient>,
    coordinator: usize,
    cluster_id: &str,
) -> Ended {
    let from = TailFrom {
        cluster_id: cluster_id.to_owned(),
        shard: shard.id(),
        epoch: shard.epoch(),
        after: shard.state().applied,
    };
    let mut stream = match home.tail(coordinator, from).await {
        Ok(stream) => stream,
        Err(error) => return ended(shard, error),
    };
    while let Some(message) = stream.next().await {
        match message {
            Ok(message) => {
                if let Err((index, error)) = take(shard, message).await {
                    return Ended::Entry(index, *error);
                }
            }
            Err(error) => return ended(shard, error),
        }
    }
    Ended::Line(None)
}

/// Classifies a stream error: `Corrupt` is a problem with the next entry, not with the connection.
fn ended(shard: &Shard, source: CoordinatorError) -> Ended {
    if source.kind != ErrorKind::Corrupt {
        return Ended::Line(Some(source));
    }
    let (shard, index) = (shard.id(), shard.state().applied.next());
    let error = Error::Journal {
        shard,
        index,
        source,
    };
    Ended::Entry(index, error)
}

async fn take(shard: &Arc<Shard>, message: TailMessage) -> Result<(), (LogIndex, Box<Error>)> {
    for entry in message.entries {
        let index = entry.index;
        if index <= shard.state().applied {
            continue;
        }
        wait_for_memory(shard).await;
        let section = decode(shard, entry)
            .await
            .map_err(|error| (index, Box::new(error)))?;
        shard.apply(index, section).map_err(|source| {
            let shard = shard.id();
            let error = Error::Step {
                shard,
                index,
                source,
            };
            (index, Box::new(error))
        })?;
    }
    shard.advance(message.through);
    Ok(())
}

/// Waits while the shard's unflushed rows are at their memory limit.
async fn wait_for_memory(shard: &Shard) {
    let is_full = || {
        let state = shard.state();
        let limit = shard.unflushed_limit();
        limit.pauses_journal(state.hot_bytes(), state.applied)
    };
    while is_full() {
        tokio::time::sleep(FLUSH_POLL).await;
    }
}

/// Decodes on the blocking pool, which also contains any panic that corrupt bytes cause.
async fn decode(shard: &Arc<Shard>, entry: TailEntry) -> Result<Section, Error> {
    let (id, index) = (shard.id(), entry.index);
    let work = move || section::decode(id, index, &entry.section, entry.crc32c);
    match tokio::task::spawn_blocking(work).await {
        Ok(decoded) => decoded.map_err(|source| Error::Entry {
            shard: id,
            index,
            source,
        }),
        Err(source) => Err(Error::Panicked { shard: id, source }),
    }
}
