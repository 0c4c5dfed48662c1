//! How long a result waits for the notices of its events, and how many searches for them continue
//! without a request.

use std::{sync::Arc, time::Duration};

use futures::future::BoxFuture;
use tagma_core::{
    ErrorKind,
    event_notice::{EventNotice, EventWarning},
    schema::Name,
    segment::Warning,
};
use tokio::{
    sync::Semaphore,
    time::{Instant, timeout_at},
};

use super::internal_sql::Row;
use crate::error::{Error, Result};

/// The maximum time that a result waits for all its warnings.
const WARNINGS_TIMEOUT: Duration = Duration::from_secs(5);

/// The maximum number of searches that can outlive their requests, whose permits are then released.
const BACKGROUND_SEARCHES_MAX: usize = 4;

/// The notices of an event that a result waits for.
pub(super) struct PendingNotices<'a> {
    pub(super) event: Name,
    pub(super) is_confirmed: bool,
    pub(super) search: BoxFuture<'a, Result<Vec<EventNotice>>>,
}

/// The warnings of each event. One whose search fails or is too slow is reported as unchecked.
pub(super) async fn warnings_within_timeout(events: Vec<PendingNotices<'_>>) -> Vec<Warning> {
    let deadline = Instant::now() + WARNINGS_TIMEOUT;
    let mut warnings = Vec::new();
    for pending in events {
        let event = pending.event;
        match timeout_at(deadline, pending.search).await {
            Ok(Ok(notices)) => {
                warnings.extend(notices.iter().flat_map(EventNotice::warnings));
                continue;
            }
            Ok(Err(error)) => {
                tracing::warn!(%event, %error, "cannot search for unclassified statuses");
            }
            Err(_) => tracing::info!(%event, "the search for unclassified statuses is slow"),
        }
        if !pending.is_confirmed {
            warnings.push(Warning::Event(EventWarning::Unconfirmed(event.clone())));
        }
        warnings.push(Warning::Event(EventWarning::Unchecked(event)));
    }
    warnings
}

/// The permits of searches that continue if their request stops waiting.
pub(super) struct BackgroundSearches(Arc<Semaphore>);

impl Default for BackgroundSearches {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(BACKGROUND_SEARCHES_MAX)))
    }
}

impl BackgroundSearches {
    /// Runs `search` in a task of its own. Without a free permit, it ends with the caller instead.
    pub(super) async fn run(
        &self,
        search: BoxFuture<'static, Result<Vec<Row>>>,
    ) -> Result<Vec<Row>> {
        let Ok(permit) = Arc::clone(&self.0).try_acquire_owned() else {
            return search.await;
        };
        let task = tokio::spawn(async move {
            let _permit = permit;
            search.await
        });
        task.await
            .map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
    }
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt, future};
    use tagma_core::LogIndex;
    use tokio::sync::oneshot;

    use super::*;

    fn name(text: &str) -> Name {
        Name::new(text).expect("a valid name")
    }

    #[tokio::test(start_paused = true)]
    async fn slow_searches_delay_a_result_by_five_seconds_in_all() {
        let slow = |event: &str, is_confirmed| PendingNotices {
            event: name(event),
            is_confirmed,
            search: future::pending().boxed(),
        };
        let notice = EventNotice {
            event: name("sale"),
            version: LogIndex::default(),
            confirmed: true,
            unclassified: Vec::new(),
            without_time: Vec::new(),
            order_problems: Vec::new(),
            has_unchecked_orders: true,
            table_problems: Vec::new(),
        };
        let cached = PendingNotices {
            event: name("sale"),
            is_confirmed: true,
            search: future::ready(Ok(vec![notice])).boxed(),
        };
        let start = Instant::now();
        let events = vec![slow("draft", false), slow("purchase", true), cached];
        let warnings = warnings_within_timeout(events).await;
        assert_eq!(start.elapsed().as_secs(), 5);
        let expected = [
            EventWarning::Unconfirmed(name("draft")),
            EventWarning::Unchecked(name("draft")),
            EventWarning::Unchecked(name("purchase")),
            EventWarning::OrdersUnchecked(name("sale")),
        ];
        assert_eq!(warnings, expected.map(Warning::Event));
    }

    /// Starts a search and stops waiting for it. The search ends at the sender's message.
    fn abandon_search(searches: &BackgroundSearches) -> oneshot::Sender<()> {
        let (finish, finished) = oneshot::channel();
        let search = finished.map(|_| Ok(Vec::new())).boxed();
        assert!(searches.run(search).now_or_never().is_none());
        finish
    }

    #[tokio::test]
    async fn only_a_few_searches_outlive_their_requests() {
        let searches = BackgroundSearches::default();
        let mut running = Vec::new();
        for _ in 0..BACKGROUND_SEARCHES_MAX {
            running.push(abandon_search(&searches));
        }
        assert!(abandon_search(&searches).is_closed());
        let awaited = future::ready(Ok(vec![Row::new()])).boxed();
        assert_eq!(searches.run(awaited).await.expect("runs").len(), 1);

        for finish in running {
            finish.send(()).expect("the search continues");
        }
        drop(searches.0.acquire().await.expect("never closed"));
        assert!(!abandon_search(&searches).is_closed());
    }
}
