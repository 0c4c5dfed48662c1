//! One round of placing the child rows of a parent table: which rows to examine, and which of them
//! must move.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures::TryStreamExt;
use tagma_core::{
    LogIndex, OneId,
    catalog::Catalog,
    id::{DETACHED, WAITING},
    row_changes::{RelatedRows, RelatedScan, RowSet, RowSetBuilder},
    schema::{Name, TableSchema},
};
use tagma_identity::IdentityMap;
use tagma_journal::PlacementHints;
use tagma_store::crash_point;

use super::copies::copy_rows;
use crate::{
    error::Result,
    keys::blocking,
    sequencer::{ParentMaps, RoundStep},
    service::{Context, Reranking, WaitingRows, erase_children},
};

/// How long a round waits for the shards to apply an entry.
const SERVED_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) struct Round<'a> {
    pub(super) context: &'a Context,
    pub(super) parent: &'a Name,
    /// The last changes that the previous round has covered among those, such as undos, that
    /// require all child rows to be examined; `None` if there was no round, or it failed.
    pub(super) covered: Option<Reranking>,
    /// Whether to examine all rows that wait for a parent, so that their counts are complete.
    pub(super) counts_waiting: bool,
}

/// The changes of a parent's keys since the previous round, up to the index of `catalog`.
struct KeyChanges {
    catalog: Arc<Catalog>,
    hints: PlacementHints,
    places_through: LogIndex,
}

impl Round<'_> {
    /// Runs the round. Returns the value of `covered` for the next round, and the counts of the
    /// examined rows that have no parent.
    #[tagma_macros::boxed]
    pub(super) async fn run(&self) -> Result<(Reranking, Vec<WaitingRows>)> {
        let mut changes = self.take_changes().await?;
        crash_point("children.after_hints");
        let is_outdated = changes.catalog.origins_changed > changes.places_through;
        if is_outdated {
            self.refresh_places(&changes).await?;
            crash_point("children.after_refresh");
            // Children that were written before the refresh may have outdated parent locations.
            changes = self.take_changes().await?;
        }
        let catalog = changes.catalog;
        let reranking = Reranking::of(&catalog, self.parent);
        let owners = if is_outdated || self.covered.as_ref() != Some(&reranking) {
            None
        } else {
            self.owners(&catalog, changes.hints).await?
        };
        let mut waiting = Vec::new();
        if owners.as_ref().is_none_or(|owners| !owners.is_empty()) {
            let mut children = catalog.children_of(self.parent, catalog.applied);
            children.retain(|child| catalog.rows_of(&child.name).rows > 0);
            for child in children {
                waiting.extend(self.place(&catalog, child, owners.clone()).await?);
            }
        }
        Ok((reranking, waiting))
    }

    async fn take_changes(&self) -> Result<KeyChanges> {
        let parent = self.parent.clone();
        let take = move |keys: ParentMaps<'_>| {
            Ok(KeyChanges {
                hints: keys.maps.take_hints(&parent),
                places_through: keys.maps.places_through(&parent).unwrap_or(LogIndex::ZERO),
                catalog: keys.catalog,
            })
        };
        let sequencer = &self.context.sequencer;
        let changes = sequencer
            .with_parent_map(self.parent, RoundStep::First, take)
            .await?;
        self.context
            .served_at(changes.catalog.applied, SERVED_TIMEOUT)
            .await?;
        Ok(changes)
    }

    fn scan(
        &self,
        catalog: &Catalog,
        child: Option<&TableSchema>,
        rows: RelatedRows,
    ) -> RelatedScan {
        let parent = catalog.table_at(self.parent.as_str(), catalog.applied);
        RelatedScan {
            parent: parent.expect("the sequencer has found the parent").clone(),
            child: child.cloned(),
            rows,
        }
    }

    /// Updates the parent's key map with each `_origin` that an identity repair or a re-resolution
    /// has rewritten.
    async fn refresh_places(&self, changes: &KeyChanges) -> Result<()> {
        let sequencer = &self.context.sequencer;
        let after = changes.places_through;
        let scan = self.scan(&changes.catalog, None, RelatedRows::MovedParents { after });
        let mut moved = self
            .context
            .router
            .scan_related(&changes.catalog, &scan)
            .await?;
        while let Some(rows) = moved.try_next().await? {
            let parent = self.parent.clone();
            let refresh = move |keys: ParentMaps<'_>| keys.maps.refresh_places(&parent, rows);
            sequencer
                .with_parent_map(self.parent, RoundStep::Later, refresh)
                .await?;
        }
        let parent = self.parent.clone();
        let through = changes.catalog.applied;
        let finish = move |keys: ParentMaps<'_>| {
            keys.maps.finish_refresh(&parent, through);
            Ok(())
        };
        sequencer
            .with_parent_map(self.parent, RoundStep::Later, finish)
            .await
    }

    /// The `oneid` values under which the child rows that may have to move are stored; `None`: all
    /// child rows must be examined.
    async fn owners(
        &self,
        catalog: &Arc<Catalog>,
        mut hints: PlacementHints,
    ) -> Result<Option<RowSet>> {
        hints.has_new_keys |= self.counts_waiting;
        hints.has_revived_keys |= self.counts_waiting;
        self.context.directory.reached_soon(catalog.applied).await?;
        let map = self.context.directory.snapshot();
        let catalog = Arc::clone(catalog);
        blocking(move || Ok(hinted_owners(hints, &catalog, &map))).await
    }

    /// Moves the rows of `child` that are stored under `owners` (`None`: under any person) and are
    /// not with their parent. Returns the counts of rows without a parent, if there are any.
    async fn place(
        &self,
        catalog: &Catalog,
        child: &TableSchema,
        owners: Option<RowSet>,
    ) -> Result<Option<WaitingRows>> {
        let context = self.context;
        let scan = self.scan(catalog, Some(child), RelatedRows::Strays { owners });
        let mut strays = context.router.scan_related(catalog, &scan).await?;
        let mut due = RowSetBuilder::default();
        let mut has_suppressed = false;
        let mut counts = WaitingRows {
            table: child.name.clone(),
            parent: self.parent.clone(),
            waiting: 0,
            detached: 0,
        };
        while let Some(rows) = strays.try_next().await? {
            let child = child.clone();
            let directory = Arc::clone(&context.directory);
            let select = move |keys: ParentMaps<'_>| {
                keys.maps
                    .due_children(&child, rows, &directory.snapshot(), directory.key())
            };
            let found = context
                .sequencer
                .with_parent_map(self.parent, RoundStep::Later, select);
            let found = found.await?;
            for seq in found.rows {
                due.insert(seq);
            }
            counts.waiting += found.waiting;
            counts.detached += found.detached;
            has_suppressed |= found.has_suppressed;
        }
        let due = due.finish();
        let mut written = LogIndex::ZERO;
        if !due.is_empty() {
            crash_point("children.after_scan");
            written = copy_rows(context, &scan.parent, child, &due).await?;
        }
        if has_suppressed {
            written = written.max(erase_children(context, &child.name).await?);
        }
        context.served_at(written, SERVED_TIMEOUT).await?;
        Ok((counts.waiting + counts.detached > 0).then_some(counts))
    }
}

/// The `oneid`s under which the children that `hints` concern can be stored at the index of
/// `catalog`; `None` if they are unknown. `map` may be newer than that index.
fn hinted_owners(hints: PlacementHints, catalog: &Catalog, map: &IdentityMap) -> Option<RowSet> {
    if hints.is_overflowed {
        return None;
    }
    let mut unvisited = Vec::from_iter(hints.old_origins);
    if !unvisited.is_empty() {
        let unmerges = catalog.pending_unmerges.values();
        unvisited.extend(unmerges.map(|unmerge| unmerge.holder.get()));
    }
    unvisited.extend(hints.has_new_keys.then_some(WAITING));
    unvisited.extend(hints.has_revived_keys.then_some(DETACHED));
    let mut owners = BTreeSet::new();
    while let Some(owner) = unvisited.pop() {
        let is_new = owners.insert(owner);
        let Some(person) = OneId::from_i64(owner).filter(|_| is_new) else {
            continue;
        };
        // An erasure removes the person's merges from the identity map, so the survivors are
        // unknown.
        if map.is_erased(person) {
            return None;
        }
        // A merge that has since been undone may still have been in effect at the index.
        let merges = map.forest().edges_of(person);
        unvisited.extend(merges.map(|merge| merge.survivor.get()));
    }
    Some(RowSet::of(&Vec::from_iter(owners)))
}
