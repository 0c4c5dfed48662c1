//! Lets sends, exports and clients wait until the tags that they read are refreshed.
//!
//! Only the leader refreshes, so only a wait on the leader brings a refresh forward.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use parking_lot::Mutex;
use tagma_core::{
    LogIndex,
    catalog::Catalog,
    schema::Name,
    segment::{Expr, parse},
    sql_text::PEOPLE,
    time::MICROS_PER_SECOND,
};
use tagma_tag_health::{Coverage, Freshness};
use tokio::{sync::Notify, time::timeout};

use super::freshness::{named_tags, tag_graph};
use crate::{clock::now_micros, service::Context};

/// A tag counts as awaited for this long after a check. Readers check at least every second.
const AWAITED_MICROS: i64 = 3 * MICROS_PER_SECOND;

/// The time limits of a wait: with [`Coverage::AllRows`], and with any other coverage.
const ALL_ROWS_WAIT_MICROS: i64 = 2 * 3_600 * MICROS_PER_SECOND;
const SHORT_WAIT_MICROS: i64 = 300 * MICROS_PER_SECOND;

/// The longest time between two checks of one reader.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The tags that readers of this coordinator are waiting for.
#[derive(Default)]
pub(in crate::service) struct AwaitedTags {
    /// Each awaited tag with the time of a reader's last check, in Unix microseconds.
    tags: Mutex<BTreeMap<Name, i64>>,
    /// The tags whose next refresh is delayed after an interruption.
    pub(in crate::service) paused: Mutex<BTreeSet<Name>>,
    /// Wakes the refresh scheduler when a tag becomes awaited.
    pub(in crate::service) added: Notify,
}

impl AwaitedTags {
    pub(in crate::service) fn current(&self) -> BTreeSet<Name> {
        let now = now_micros();
        let mut tags = self.tags.lock();
        tags.retain(|_, checked| (0..AWAITED_MICROS).contains(&(now - *checked)));
        tags.keys().cloned().collect()
    }

    /// Removes the tags of a run that is starting, so that the next change has its usual delay.
    pub(in crate::service) fn serve(&self, tags: &[Name]) {
        self.tags.lock().retain(|tag, _| !tags.contains(tag));
    }
}

/// What a read is about to use.
#[derive(Debug, Clone, Default)]
pub(crate) struct PlannedRead {
    pub(crate) exprs: Vec<Expr>,
    pub(crate) tags: Vec<Name>,
}

impl PlannedRead {
    /// Parses segment expressions. It ignores invalid ones, which the read itself reports.
    pub(crate) fn of_texts(exprs: &[String]) -> Self {
        Self {
            exprs: exprs.iter().filter_map(|text| parse(text).ok()).collect(),
            tags: Vec::new(),
        }
    }

    /// Adds the tags and segments that a query may read. Matching words is precise enough: a false
    /// match only brings that tag's refresh forward.
    pub(crate) fn add_sql(&mut self, catalog: &Catalog, sql: &str) {
        let sql = sql.to_lowercase();
        let words = sql.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let words = BTreeSet::from_iter(words);
        let has_star = sql.replace("(*)", "").contains('*');
        if words.contains(PEOPLE) {
            let tags = catalog.tags.keys();
            let tags = tags.filter(|tag| has_star || words.contains(tag.as_str()));
            self.tags.extend(tags.cloned());
        }
        if words.contains("segment") || words.contains("segments") {
            let segments = catalog.segments.keys();
            let segments = segments.filter(|segment| words.contains(segment.as_str()));
            self.exprs.extend(segments.cloned().map(Expr::Segment));
        }
    }
}

/// One reader's wait for the refresh of its tags.
pub(crate) struct RefreshWait {
    context: Context,
    tags: BTreeSet<Name>,
    /// When the reader began, in Unix microseconds.
    since: i64,
    coverage: Coverage,
}

impl RefreshWait {
    /// The wait for the tags of `read` that the caller may see, and for those of its row scope.
    #[tagma_macros::boxed]
    pub(crate) async fn new(
        context: &Context,
        read: &PlannedRead,
        since: i64,
        coverage: Coverage,
    ) -> Self {
        let view = context.view().await;
        let mut tags = BTreeSet::new();
        if !view.whole().tags.is_empty() {
            tags = named_tags(context, view.visible(), &read.exprs, &read.tags).await;
            let scope = context.caller.row_scope().and_then(|text| parse(text).ok());
            tags.extend(named_tags(context, view.whole(), scope.as_slice(), &[]).await);
        }
        Self {
            context: context.clone(),
            tags,
            since,
            coverage,
        }
    }

    /// Whether the reader must still wait. If so, its tags are refreshed without a delay.
    #[tagma_macros::boxed]
    pub(crate) async fn is_pending(&self) -> bool {
        let limit = match self.coverage {
            Coverage::AllRows => ALL_ROWS_WAIT_MICROS,
            // No tag run starts on a full disk, so do not wait for one: queries must still work.
            _ if self.context.room.check().is_err() => return false,
            Coverage::LoadedRows | Coverage::EndedChanges => SHORT_WAIT_MICROS,
        };
        if self.tags.is_empty() || now_micros().saturating_sub(self.since) > limit {
            return false;
        }
        let catalog = self.context.catalog();
        let graph = tag_graph(&self.context, &catalog).await;
        let now = now_micros();
        let freshness = Freshness::new(&graph, &catalog, now, &mut self.tags.iter());
        let mut tags = freshness.awaited(self.since, self.coverage);
        let awaited = self.context.state::<AwaitedTags>();
        // A query does not wait for a paused refresh, and returns old values with a warning. A send
        // must wait.
        let is_paused = |tag: &Name| awaited.paused.lock().contains(tag);
        if self.coverage == Coverage::EndedChanges && tags.iter().any(is_paused) {
            return false;
        }
        let is_pending = !tags.is_empty();
        let running = catalog.jobs.values().flat_map(|job| &job.tags);
        let running = BTreeSet::from_iter(running.map(|tag| &tag.name));
        tags.retain(|tag| !running.contains(tag));
        for tag in tags {
            if awaited.tags.lock().insert(tag, now).is_none() {
                awaited.added.notify_one();
            }
        }
        is_pending
    }

    /// The log index of the newest version among the reader's tags.
    pub(crate) fn newest_index(&self) -> Option<LogIndex> {
        let catalog = self.context.catalog();
        let tags = self.tags.iter();
        let versions = tags.filter_map(|tag| catalog.version_at(tag.as_str(), catalog.applied));
        versions.map(|version| version.index).max()
    }

    /// Returns when the reader need no longer wait.
    pub(crate) async fn finish(&self) {
        let mut applied = self.context.raft.applied();
        let ended = |catalog: &Catalog| catalog.ended_runs.back().map(|run| run.job);
        loop {
            let before = ended(&self.context.catalog());
            if !self.is_pending().await {
                return;
            }
            let changed = applied.wait_for(|_| ended(&self.context.catalog()) != before);
            let is_stopped = matches!(timeout(CHECK_INTERVAL, changed).await, Ok(Err(_)));
            if is_stopped {
                return;
            }
        }
    }
}
