//! Looks at watched segments: one at a time for each segment, however many watch it.
//!
//! Owns how many may watch, and when a segment is no longer looked at. Must not know how people
//! are found.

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

/// Least time between two looks.
pub(super) const PACE: Duration = Duration::from_secs(1);

/// Time after which a segment is looked at though nothing was written: `now()` moves people, too,
/// and a moment that is too old cannot be gone on from.
pub(super) const CLOCK_PACE: Duration = Duration::from_secs(60);

/// Those who may watch at the same time: each keeps a connection, and may be told of everybody.
const WATCHERS_MAX: usize = 1_000;

/// Segments that are looked at: each look costs what `tagma members` does.
const SEGMENTS_MAX: usize = 100;

/// Who is in a segment at a moment.
#[derive(Debug, Clone)]
pub(super) struct SegmentPoll {
    pub(super) moment: Moment,
    /// Ascending.
    pub(super) people: Arc<Vec<OneId>>,
}

/// A segment as some callers see it. Only callers who see the same people share polls.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct WatchedSegment {
    pub(super) name: Name,
    pub(super) label_limit: Label,
    pub(super) row_scope: Option<String>,
}

/// The last look at a segment, told to all who watch it.
type LatestPoll = Sender<Option<Result<SegmentPoll>>>;

/// A place among those who watch; it is free again once this is dropped.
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

    /// A place for one more who watches.
    ///
    /// # Errors
    /// Exhausted.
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

    /// The looks at a segment. Where nobody watches it yet, `look` is called again and again from
    /// here on, with the last moment and when it was looked at, until nobody does or it fails.
    ///
    /// # Errors
    /// Exhausted where too many segments are watched.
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
            // Whoever joins does so under the same lock: nobody is left without looks.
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

    /// Joins those who watch a segment; looks are counted, and the third one fails.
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
