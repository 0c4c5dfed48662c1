//! Polls watched segments, with one polling task per segment that all its watchers share.
//!
//! This module limits the number of watchers, and ends a task when its last watcher leaves. The
//! caller supplies the function that evaluates the segment.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    future::Future,
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use tagma_core::{ErrorKind, OneId, access::Label, schema::Name};
use tokio::{
    sync::{
        OwnedSemaphorePermit, Semaphore,
        watch::{Receiver, Sender},
    },
    time::Instant,
};

use super::Moment;
use crate::{
    error::{Error, Result},
    service::Context,
};

/// The minimum time between two polls.
pub(super) const PACE: Duration = Duration::from_secs(1);

/// The time after which a segment is polled even without writes: members can depend on `now()`, and
/// a client cannot resume from a snapshot that is too old.
pub(super) const CLOCK_PACE: Duration = Duration::from_secs(60);

/// The maximum number of watchers. Each holds a connection, and may be sent all people.
const WATCHERS_MAX: usize = 1_000;

/// The maximum number of polled segments. Each poll costs as much as `tagma members`.
const SEGMENTS_MAX: usize = 100;

/// The members of a segment at one snapshot.
#[derive(Debug, Clone)]
pub(super) struct SegmentPoll {
    pub(super) moment: Moment,
    /// The members, in ascending order.
    pub(super) people: Arc<Vec<OneId>>,
}

/// A segment, with the clearance and row scope of its watchers. Only callers who see the same
/// people share polls.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct WatchedSegment {
    pub(super) name: Name,
    pub(super) label_limit: Label,
    pub(super) row_scope: Option<String>,
}

/// Broadcasts the latest poll of a segment to its watchers.
type LatestPoll = Sender<Option<Result<SegmentPoll>>>;

/// Counts one watcher against the limit, until it is dropped.
pub(super) struct WatchPermit {
    _permit: OwnedSemaphorePermit,
}

/// Segments that are watched on this node.
pub(crate) struct SegmentPolls {
    places: Arc<Semaphore>,
    segments: Mutex<BTreeMap<WatchedSegment, LatestPoll>>,
}

impl Default for SegmentPolls {
    fn default() -> Self {
        Self {
            places: Arc::new(Semaphore::new(WATCHERS_MAX)),
            segments: Mutex::default(),
        }
    }
}

impl SegmentPolls {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    /// Acquires a permit for one more watcher.
    ///
    /// # Errors
    /// Exhausted if this coordinator has too many watchers.
    pub(super) fn place(&self) -> Result<WatchPermit> {
        let permit = self.places.clone().try_acquire_owned();
        let permit = permit.map_err(|_| {
            let message = format!(
                "too many segment watches on this coordinator (limit {WATCHERS_MAX}): stop some, \
                 or use another coordinator"
            );
            Error::new(ErrorKind::Exhausted, message)
        })?;
        Ok(WatchPermit { _permit: permit })
    }

    /// Subscribes to the polls of a segment. The first watcher starts a task that calls `look`
    /// repeatedly, with the last snapshot and when it was polled, until it fails or no watcher is
    /// left.
    ///
    /// # Errors
    /// Exhausted if too many segments are watched.
    pub(super) fn join<F, R>(
        looks: &Arc<Self>,
        segment: WatchedSegment,
        look: F,
    ) -> Result<Receiver<Option<Result<SegmentPoll>>>>
    where
        F: Fn(Option<(Moment, Instant)>) -> R + Send + 'static,
        R: Future<Output = Result<SegmentPoll>> + Send + 'static,
    {
        let mut segments = looks.segments.lock();
        let count = segments.len();
        match segments.entry(segment) {
            Entry::Occupied(watched) => Ok(watched.get().subscribe()),
            Entry::Vacant(_) if count >= SEGMENTS_MAX => {
                let message = format!(
                    "too many watched segments on this coordinator (limit {SEGMENTS_MAX}): stop \
                     watching some, or use another coordinator"
                );
                Err(Error::new(ErrorKind::Exhausted, message))
            }
            Entry::Vacant(free) => {
                let told = LatestPoll::new(None);
                let receiver = told.subscribe();
                let segment = free.key().clone();
                free.insert(told.clone());
                tokio::spawn(looks.clone().keep_looking(segment, told, look));
                Ok(receiver)
            }
        }
    }

    async fn keep_looking<F, R>(self: Arc<Self>, segment: WatchedSegment, told: LatestPoll, look: F)
    where
        F: Fn(Option<(Moment, Instant)>) -> R,
        R: Future<Output = Result<SegmentPoll>>,
    {
        let mut last = None;
        loop {
            let looked = tokio::select! {
                () = told.closed() => None,
                looked = look(last) => Some(looked),
            };
            let has_failed = looked.as_ref().is_some_and(Result::is_err);
            if let Some(Ok(look)) = &looked {
                last = Some((look.moment, Instant::now()));
            }
            // `join` takes the same lock, so no watcher can subscribe to a task that is ending.
            let mut segments = self.segments.lock();
            if let Some(looked) = looked {
                told.send_replace(Some(looked));
            }
            if has_failed || told.receiver_count() == 0 {
                segments.remove(&segment);
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use tagma_core::{AsOf, LogIndex};

    use super::*;

    fn name(text: &str) -> WatchedSegment {
        WatchedSegment {
            name: Name::new(text).expect("a name"),
            label_limit: Label::HIGHEST,
            row_scope: None,
        }
    }

    /// Subscribes to a segment whose polls are counted; the third one fails.
    fn join(
        looks: &Arc<SegmentPolls>,
        segment: &str,
        count: &Arc<AtomicU64>,
    ) -> Result<Receiver<Option<Result<SegmentPoll>>>> {
        let count = count.clone();
        let look = move |_| {
            let number = count.fetch_add(1, Ordering::SeqCst) + 1;
            async move {
                tokio::task::yield_now().await;
                if number == 3 {
                    return Err(Error::new(ErrorKind::NotFound, "gone"));
                }
                Ok(SegmentPoll {
                    moment: Moment {
                        index: LogIndex(number),
                        as_of: AsOf(0),
                    },
                    people: Arc::default(),
                })
            }
        };
        SegmentPolls::join(looks, name(segment), look)
    }

    #[tokio::test]
    async fn all_who_watch_a_segment_share_its_looks() {
        let (looks, count) = (
            Arc::new(SegmentPolls::default()),
            Arc::new(AtomicU64::new(0)),
        );
        let mut first = join(&looks, "a", &count).expect("a place");
        let mut second = join(&looks, "a", &count).expect("a place");
        for receiver in [&mut first, &mut second] {
            let failed = |look: &Option<Result<SegmentPoll>>| matches!(look, Some(Err(_)));
            let told = receiver.wait_for(failed).await.expect("looks");
            drop(told);
        }
        assert_eq!(count.load(Ordering::SeqCst), 3, "not once for each");
        assert!(looks.segments.lock().is_empty(), "it failed");
        let again = join(&looks, "a", &count).expect("a place");
        drop(again);
        while !looks.segments.lock().is_empty() {
            tokio::task::yield_now().await;
        }
    }

    #[tokio::test]
    async fn no_more_may_watch_than_there_are_places() {
        let (looks, count) = (
            Arc::new(SegmentPolls::default()),
            Arc::new(AtomicU64::new(4)),
        );
        let mut places: Vec<WatchPermit> = Vec::new();
        places.extend((0..WATCHERS_MAX).map(|_| looks.place().expect("a place")));
        let refused = looks.place().map(drop).expect_err("refused");
        assert_eq!(refused.kind(), ErrorKind::Exhausted);
        places.pop();
        assert!(looks.place().is_ok());
        let watched = (0..SEGMENTS_MAX).map(|number| join(&looks, &format!("s{number}"), &count));
        let watched: Vec<_> = watched.collect::<Result<_>>().expect("places");
        let refused = join(&looks, "more", &count).map(drop);
        let refused = refused.expect_err("refused");
        assert_eq!(refused.kind(), ErrorKind::Exhausted);
        assert!(join(&looks, "s1", &count).is_ok());
        drop(watched);
    }
}
