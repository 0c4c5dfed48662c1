//! Tracks unreachable coordinators, so that an outage is logged once and not for every call.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// How long calls must fail before a warning is logged. Single heartbeats are late on any machine.
const NOTICED_AFTER: Duration = Duration::from_secs(1);

/// The nodes whose last call failed, by node ID.
#[derive(Debug, Default)]
pub(crate) struct UnreachablePeers {
    nodes: Mutex<BTreeMap<u64, Silence>>,
}

#[derive(Debug)]
struct Silence {
    since: Instant,
    is_reported: bool,
}

impl UnreachablePeers {
    /// Records a failed call. Returns `true` once per outage, when it should be logged.
    pub(super) fn is_news(&self, node: u64, now: Instant) -> bool {
        let mut nodes = self.nodes.lock();
        let silence = nodes.entry(node).or_insert(Silence {
            since: now,
            is_reported: false,
        });
        let is_news = !silence.is_reported && now >= silence.since + NOTICED_AFTER;
        silence.is_reported |= is_news;
        is_news
    }

    /// Records a successful call. Returns whether it ends an outage that was logged.
    pub(super) fn end(&self, node: u64) -> bool {
        let ended = self.nodes.lock().remove(&node);
        ended.is_some_and(|silence| silence.is_reported)
    }

    /// For how long every call to a node has failed; `None`: the last one succeeded, or none has
    /// been made.
    pub(crate) fn duration(&self, node: u64, now: Instant) -> Option<Duration> {
        let since = self.nodes.lock().get(&node)?.since;
        Some(now.saturating_duration_since(since))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_silence_is_told_once_and_a_short_one_never() {
        let (silences, start) = (UnreachablePeers::default(), Instant::now());
        let fails = |after: u32| silences.is_news(2, start + after * NOTICED_AFTER);
        assert!(!fails(0) && !silences.end(2));
        assert_eq!([5, 5, 6, 7].map(fails), [false, false, true, false]);
        let failing = |node| silences.duration(node, start + 7 * NOTICED_AFTER);
        assert_eq!((failing(2), failing(3)), (Some(2 * NOTICED_AFTER), None));
        assert!(!silences.end(3));
        assert!(silences.end(2) && !silences.end(2));
    }
}
