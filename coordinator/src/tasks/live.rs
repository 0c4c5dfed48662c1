//! Chooses the live tags of the next run. These are due: new and redefined ones, those whose value
//! of `now()` must advance, and those whose inputs have newer versions or whose last run is too
//! old.
//!
//! Due tags and the live tags that read them share one run, so that they share scans and change
//! together.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use tagma_core::{
    LogIndex,
    backoff::Backoff,
    catalog::Catalog,
    schema::{Name, TagDefinition},
};
use tokio::time::Instant;

pub(super) const PAUSE_FIRST: Duration = Duration::from_secs(10);
const BACKOFF: Backoff = Backoff::new(PAUSE_FIRST, Duration::from_secs(10 * 60));

/// The failed run of one tag.
#[derive(Debug)]
struct Failed {
    /// The last change of definitions before the run. Any later one may have corrected the fault.
    defined: LogIndex,
    again: Instant,
    failures: u32,
}

/// Chooses the tags of live runs, and keeps a broken tag from delaying the others: the tags of a
/// failed run are halved until the tag is alone, and it is retried with a growing pause.
#[derive(Debug, Default)]
pub(super) struct LivePlanner {
    /// The halves of a failed run's tags that are still to be tried.
    halves: Vec<BTreeSet<Name>>,
    failed: BTreeMap<Name, Failed>,
}

impl LivePlanner {
    /// The tags of the next run.
    pub(super) fn next(
        &mut self,
        catalog: &Catalog,
        now_micros: i64,
        now: Instant,
    ) -> BTreeSet<Name> {
        let mut due = catalog.due_live_tags(now_micros);
        self.failed
            .retain(|name, failed| failed.defined == catalog.defined && due.contains(name));
        while let Some(mut half) = self.halves.pop() {
            half.retain(|name| due.contains(name));
            if !half.is_empty() {
                return half;
            }
        }
        due.retain(|name| !self.failed.contains_key(name));
        if due.is_empty() {
            let mut failed = self.failed.iter();
            let retried = failed.find(|(_, failed)| failed.again <= now);
            return retried.map(|(name, _)| name.clone()).into_iter().collect();
        }
        let has_failed = |tag: &TagDefinition| self.failed.contains_key(&tag.name);
        catalog.with_live_readers(due, now_micros, &has_failed)
    }

    /// Records the end of a run that started under `catalog`. `rejected` has the tags that it did
    /// not publish; `None`: the whole run failed.
    pub(super) fn ended(
        &mut self,
        catalog: &Catalog,
        tags: &BTreeSet<Name>,
        rejected: Option<&BTreeSet<Name>>,
        now: Instant,
    ) {
        if rejected.is_none() && tags.len() > 1 {
            let (names, middle) = (tags.iter().cloned(), tags.len() / 2);
            self.halves.push(names.clone().skip(middle).collect());
            self.halves.push(names.take(middle).collect());
            return;
        }
        for name in tags {
            let before = self.failed.remove(name);
            if rejected.is_none_or(|rejected| rejected.contains(name)) {
                let failures = before.map_or(1, |one| one.failures + 1);
                let failed = Failed {
                    defined: catalog.defined,
                    again: now + BACKOFF.delay(failures),
                    failures,
                };
                self.failed.insert(name.clone(), failed);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Alone;

    fn names(text: &str) -> BTreeSet<Name> {
        text.split_whitespace().map(Alone::name).collect()
    }

    #[tokio::test]
    async fn a_broken_tag_is_isolated_and_retried_later() {
        let node = Alone::start().await;
        let live = |name| format!("tag: {name}\nkind: int\nlive: true\nsql: SELECT 1\n");
        node.define(&["a", "b", "c"].map(live).join("---\n")).await;
        let (mut catalog, start) = ((*node.raft.catalog()).clone(), Instant::now());
        let mut retries = LivePlanner::default();
        let mut runs = Vec::new();
        loop {
            let tags = retries.next(&catalog, 0, start);
            if tags.is_empty() {
                break;
            }
            let is_good = !tags.contains("b");
            retries.ended(&catalog, &tags, is_good.then(BTreeSet::new).as_ref(), start);
            for name in tags.iter().filter(|_| is_good) {
                catalog.tags.remove(name);
            }
            runs.push(tags);
        }
        assert_eq!(runs, ["a b c", "a", "b c", "b", "c"].map(names));
        let later = start + PAUSE_FIRST;
        assert_eq!(retries.next(&catalog, 0, later), names("b"));
        retries.ended(&catalog, &names("b"), Some(&names("b")), later);
        assert_eq!(retries.next(&catalog, 0, later + PAUSE_FIRST), names(""));
        catalog.defined = LogIndex(catalog.defined.0 + 1);
        assert_eq!(
            retries.next(&catalog, 0, later),
            names("b"),
            "after an edit"
        );
    }
}
