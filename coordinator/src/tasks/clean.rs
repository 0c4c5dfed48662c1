//! Garbage collection: deletes the objects that are unreferenced and cannot be referenced again.
//!
//! An object is deleted only after it has been unreferenced for a whole window, so that reads that
//! use an older catalog can finish. A new leader restarts the window. Nothing is deleted during a
//! backup, which reads the objects that were referenced when it began. This job also closes
//! abandoned backups. Queries never read the journal or the checkpoints of identities and keys,
//! which get a shorter window.

use std::{collections::BTreeMap, time::Duration};

use tagma_core::{
    ErrorKind, LogIndex, Term,
    catalog::{Catalog, Command, Needed},
};
use tagma_store::{Store, crash_point};
use tokio::time::Instant;
use tracing::{info, warn};

use super::runner::{Job, LeaderJob};
use crate::{
    clock::now_micros, error::Result, proposal::propose_accepted, raft::RaftNode, service::archive,
    settings::CleanLimits,
};

/// Prefixes of the objects that only a node that catches up reads. If one is gone, the node
/// continues from the newer manifest or checkpoint.
const RECOVERY_PREFIXES: &[&str] = &["journal", "identity", "keys"];

/// The longest interval and window of garbage collection under [`RECOVERY_PREFIXES`].
const RECOVERY_LIMITS: CleanLimits = CleanLimits {
    interval: Duration::from_secs(60),
    window: Duration::from_secs(5 * 60),
};

/// The other prefixes that are cleaned here; shards clean up their own.
const OTHER_PREFIXES: &[&str] = &["tag", "list", "delivery", "backup"];

/// The garbage collection job for the journal, and the checkpoints of identities and keys.
pub(super) fn journal_job(limits: CleanLimits) -> LeaderJob {
    let limits = CleanLimits {
        interval: limits.interval.min(RECOVERY_LIMITS.interval),
        window: limits.window.min(RECOVERY_LIMITS.window),
    };
    job("journal_cleanup", RECOVERY_PREFIXES, limits)
}

/// The garbage collection job for the objects under [`OTHER_PREFIXES`].
pub(super) fn objects_job(limits: CleanLimits) -> LeaderJob {
    job("object_cleanup", OTHER_PREFIXES, limits)
}

fn job(name: &'static str, prefixes: &'static [&'static str], limits: CleanLimits) -> LeaderJob {
    LeaderJob::new(name, move |job| run(job, prefixes, limits))
        .with_backoff(Duration::from_secs(30), limits.interval)
}

#[tagma_macros::boxed]
async fn run(job: &Job, prefixes: &'static [&'static str], limits: CleanLimits) {
    let store = &job.context.store;
    let mut dead = Dead::default();
    loop {
        let work = async {
            if prefixes.contains(&"backup") {
                end_expired(&job.context.raft).await?;
            }
            let catalog = job.context.catalog();
            if !catalog.backups.is_empty() {
                return Ok(());
            }
            let window = limits.window;
            let due = find_due(&catalog, job.term, store, prefixes, &mut dead, window).await?;
            match delete(store, &archive::deletable(&job.context, due).await?).await? {
                0 => {}
                objects => info!(objects, "deleted unreferenced objects"),
            }
            Ok(())
        };
        job.pass(limits.interval, Box::pin(work)).await;
    }
}

/// Closes the backups whose lease has expired.
async fn end_expired(raft: &RaftNode) -> Result<()> {
    let catalog = raft.catalog();
    let now = catalog.expiry_time(now_micros());
    let expired = catalog.backups.iter().filter(|(_, at)| **at < now);
    let expired: Vec<LogIndex> = expired.map(|(backup, _)| *backup).collect();
    for backup in expired {
        propose_accepted(raft, Command::CloseBackup { backup }, None).await?;
        warn!(backup = backup.0, "closed an abandoned backup");
    }
    Ok(())
}

/// Unreferenced objects, and when each was first seen unreferenced.
#[derive(Debug, Default)]
struct Dead {
    since: BTreeMap<String, Instant>,
}

impl Dead {
    /// Records the currently unreferenced objects, and returns those that have been so for
    /// `window`.
    fn due(&mut self, dead: Vec<String>, now: Instant, window: Duration) -> Vec<String> {
        let before = std::mem::take(&mut self.since);
        for key in dead {
            let since = before.get(&key).copied().unwrap_or(now);
            self.since.insert(key, since);
        }
        let due = self.since.iter();
        let due = due.filter(|(_, since)| now.saturating_duration_since(**since) >= window);
        due.map(|(key, _)| key.clone()).collect()
    }
}

/// The objects under `prefixes` that have been unreferenced for `window`.
async fn find_due(
    catalog: &Catalog,
    term: Term,
    store: &Store,
    prefixes: &[&str],
    dead: &mut Dead,
    window: Duration,
) -> Result<Vec<String>> {
    let needed = Needed::new(catalog, term);
    let mut found = Vec::new();
    for prefix in prefixes {
        let listed = store.list(prefix).await?.into_iter().map(|(key, _)| key);
        found.extend(listed.filter(|key| !needed.is_needed(key)));
    }
    Ok(dead.due(found, Instant::now(), window))
}

/// Deletes the objects, and returns their number.
async fn delete(store: &Store, due: &[String]) -> Result<usize> {
    for key in due {
        crash_point("clean.before_delete");
        match store.delete(key).await {
            Ok(()) => {}
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(error.into()),
        }
        crash_point("clean.after_delete");
    }
    Ok(due.len())
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        ShardId,
        catalog::{FEATURE_LEVEL, JobEnd, JobId},
    };
    use tagma_store::{Nonce, ObjectKind, encode_single};
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::{simulation::Furniture, testing::Alone};

    #[test]
    fn an_object_is_due_a_window_after_it_was_first_seen_dead() {
        let (mut dead, start) = (Dead::default(), Instant::now());
        let second = Duration::from_secs(1);
        let seen = |keys: &[&str]| keys.iter().map(|key| (*key).to_owned()).collect();
        let mut due = |keys: &[&str], at| dead.due(seen(keys), start + second * at, second * 10);
        assert!(due(&["a"], 0).is_empty());
        assert!(due(&["a", "b"], 9).is_empty());
        assert_eq!(due(&["a", "b"], 10), ["a"]);
        assert_eq!(due(&["b"], 19), ["b"]);
        // The window restarts for an object that was missing from a listing in between.
        assert!(due(&["a"], 20).is_empty());
    }

    async fn put(store: &Store, key: &str) {
        let nonce = Nonce::random();
        let object = encode_single(ObjectKind::Pack, nonce, b"values");
        store.create(key, object, nonce).await.expect("stored");
    }

    async fn keys(store: &Store) -> Vec<String> {
        let listed = store.list("").await.expect("listed");
        listed.into_iter().map(|(key, _)| key).collect()
    }

    #[tokio::test]
    async fn only_what_an_earlier_term_left_behind_goes() {
        let mut node = Alone::start().await;
        node.propose(Command::RaiseLevel {
            level: FEATURE_LEVEL,
        })
        .await;
        let store = Store::open_local(&node.folder.path().join("objects")).expect("a store");
        let shard = ShardId::new(1).expect("a shard");
        let sections = [(shard, b"rows".to_vec())];
        let (_, named) = node.commit_batch(&store, &sections, &[]).await;
        let term = node.raft.leadership().borrow().term.0;
        let lost = format!("journal/{term:016}/{:020}-lost", 9);
        let JobId(failed) = node.open_job("vip").await;
        let JobId(open) = node.open_job("vip").await;
        node.propose(Command::FailJob {
            job: JobId(failed),
            reason: String::new(),
            end: JobEnd::Lost,
        })
        .await;
        let (dead, live) = (format!("tag/{failed:020}/x"), format!("tag/{open:020}/x"));
        for key in [&lost, &dead, &live] {
            put(&store, key).await;
        }
        let run = "shard/00001/1/run-x".to_owned();
        put(&store, &run).await;

        let window = Duration::ZERO;
        let now = Term(term);
        let catalog = node.raft.catalog();
        let all = [RECOVERY_PREFIXES, OTHER_PREFIXES].concat();
        let due = find_due(&catalog, now, &store, &all, &mut Dead::default(), window).await;
        let cleaned = delete(&store, &due.expect("listed")).await;
        assert_eq!(cleaned, Ok(1), "its term goes on");
        assert_eq!(
            keys(&store).await,
            [named.clone(), lost, run.clone(), live.clone()]
        );

        node.restart().await;
        let stop = CancellationToken::new();
        let limits = CleanLimits {
            interval: Duration::from_millis(1),
            window,
        };
        let furniture = Furniture::new();
        let mut context = furniture.context(node.raft.clone());
        context.components_mut().store = store.clone();
        let task = tokio::spawn(journal_job(limits).run(context, stop.clone()));
        while keys(&store).await.len() > 3 {
            tokio::task::yield_now().await;
        }
        stop.cancel();
        task.await.expect("ends");
        assert_eq!(keys(&store).await, [named, run, live]);
    }

    #[tokio::test]
    async fn nothing_goes_while_a_backup_is_made_and_one_without_a_maker_ends() {
        let node = Alone::start().await;
        node.propose(Command::RaiseLevel {
            level: FEATURE_LEVEL,
        })
        .await;
        let store = Store::open_local(&node.folder.path().join("objects")).expect("a store");
        let later = now_micros() + 3_600_000_000;
        let open = |expires_at| Command::OpenBackup { expires_at };
        let made = node.propose(open(later)).await;
        let left = node.propose(open(0)).await;
        let dead = format!("backup/{:020}/x", left.0);
        put(&store, &dead).await;

        let stop = CancellationToken::new();
        let limits = CleanLimits {
            interval: Duration::from_millis(1),
            window: Duration::ZERO,
        };
        let furniture = Furniture::new();
        let mut context = furniture.context(node.raft.clone());
        context.components_mut().store = store.clone();
        let task = tokio::spawn(objects_job(limits).run(context, stop.clone()));
        node.until(|catalog| !catalog.backups.contains_key(&left))
            .await;
        assert!(node.raft.catalog().backups.contains_key(&made));
        assert_eq!(keys(&store).await, [dead]);
        node.propose(Command::CloseBackup { backup: made }).await;
        while !keys(&store).await.is_empty() {
            tokio::task::yield_now().await;
        }
        stop.cancel();
        task.await.expect("ends");
    }
}
