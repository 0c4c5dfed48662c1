//! Whether child rows are stored with their parents, and waiting until they are (ADR 135).
//!
//! `tasks::place_children` does the work, whether or not a request waits for it.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tagma_core::{
    ErrorKind, LogIndex, Term,
    catalog::{Catalog, RowCount},
    message,
    schema::{MaxAge, Name, TableSchema},
};
pub(crate) use tagma_journal::COPY_PRODUCER;
use tokio::sync::watch;

use crate::{
    error::{Error, Result},
    service::Context,
};

/// The longest wait of [`children_placed`].
const TIMEOUT: Duration = Duration::from_secs(60);

/// The numbers of a child table's rows that belong to no person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WaitingRows {
    pub(crate) table: Name,
    pub(crate) parent: Name,
    /// The number of rows whose parent row has not arrived.
    pub(crate) waiting: u64,
    /// The number of rows whose parent row is deleted.
    pub(crate) detached: u64,
}

/// The result of the placement job's last pass that a request waited for. It remains valid after a
/// leader change.
#[derive(Debug, Clone, Default)]
pub(crate) struct PlacedChildren {
    /// Child rows have followed every change up to this index, and their copies are served.
    pub(crate) through: LogIndex,
    /// The counts of rows without a parent, for each child table that has any.
    pub(crate) waiting: Vec<WaitingRows>,
}

/// The last entries that may have changed any row of a parent table or its children. Unlike
/// ordinary writes, they leave no hints about which keys changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reranking {
    origins_changed: LogIndex,
    /// The last undo, replacement or replay of dead letters in one of the tables.
    reranked: Option<LogIndex>,
    /// The maximum age of the parent table. Raising it restores rows, which no round has examined
    /// while they were expired.
    max_age: Option<MaxAge>,
}

impl Reranking {
    pub(crate) fn of(catalog: &Catalog, parent: &Name) -> Self {
        let children = catalog.children_of(parent, catalog.applied);
        let tables = children.iter().map(|child| &child.name).chain([parent]);
        let reranked = tables.filter_map(|table| catalog.reranked.get(table).copied());
        Self {
            origins_changed: catalog.origins_changed,
            reranked: reranked.max(),
            max_age: catalog
                .row_cutoffs
                .get(parent)
                .and_then(|cutoff| cutoff.max_age),
        }
    }
}

/// What the catalog shows of the changes that can move the children of one parent. A write to a
/// child is not among them, because the sequencer places its rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ParentVersion {
    rows: RowCount,
    last_write_us: Option<i64>,
    reranking: Reranking,
}

impl ParentVersion {
    pub(crate) fn of(catalog: &Catalog, parent: &Name) -> Self {
        Self {
            rows: catalog.rows_of(parent),
            last_write_us: catalog.last_writes.get(parent).copied(),
            reranking: Reranking::of(catalog, parent),
        }
    }
}

/// Records the first round of the placement job, in one Raft term, after which all children had
/// followed one version of their parent table.
#[derive(Debug)]
struct PlacedVersion {
    term: Term,
    version: ParentVersion,
    /// The served index at the end of that round.
    since: LogIndex,
}

/// Lets requests wake the job that places child rows, and wait for its results.
#[derive(Debug, Default)]
pub(crate) struct ChildPlacement {
    /// The highest index that a request has waited for.
    requested: watch::Sender<LogIndex>,
    placed: watch::Sender<PlacedChildren>,
    /// The last version that the children have followed, by parent table.
    versions: Mutex<BTreeMap<Name, PlacedVersion>>,
}

impl ChildPlacement {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    /// Whether a request waits for the next [`ChildPlacement::publish`].
    pub(crate) fn is_awaited(&self) -> bool {
        let placed = self.placed.borrow().through;
        *self.requested.borrow() > placed
    }

    /// Returns once a request is waiting for the job.
    pub(crate) async fn until_awaited(&self) {
        let placed = self.placed.borrow().through;
        let mut requested = self.requested.subscribe();
        // The wait cannot fail, because `self` holds the sender.
        let _ = requested.wait_for(|index| *index > placed).await;
    }

    pub(crate) fn publish(&self, placed: PlacedChildren) {
        self.placed.send_replace(placed);
    }

    /// Records that the children of `parent` have followed its `version` by the index `since`.
    pub(crate) fn record_round(
        &self,
        parent: &Name,
        term: Term,
        version: &ParentVersion,
        since: LogIndex,
    ) {
        let mut versions = self.versions.lock();
        let known = versions.get(parent);
        if known.is_none_or(|known| known.term != term || known.version != *version) {
            let placed = PlacedVersion {
                term,
                version: version.clone(),
                since,
            };
            versions.insert(parent.clone(), placed);
        }
    }

    /// Whether all children of `parent` are known to be with it at `index`. `catalog` and `term`
    /// are the current ones.
    fn is_placed(&self, catalog: &Catalog, term: Term, parent: &Name, index: LogIndex) -> bool {
        // Until a merge or an unmerge is applied, a new child row may be stored with the person to
        // whom its parent has yet to move.
        let has_settled_people = catalog.pending_merges.is_empty()
            && catalog.pending_unmerges.is_empty()
            && catalog.rows_moved.max(catalog.erasures.last) <= index;
        let version = ParentVersion::of(catalog, parent);
        let versions = self.versions.lock();
        has_settled_people
            && versions.get(parent).is_some_and(|known| {
                known.term == term && known.version == version && known.since <= index
            })
    }

    async fn until_placed(&self, through: LogIndex) -> Vec<WaitingRows> {
        let mut placed = self.placed.subscribe();
        self.requested.send_modify(|at| *at = through.max(*at));
        let reached = placed.wait_for(|placed| placed.through >= through).await;
        reached.map_or_else(|_| Vec::new(), |placed| placed.waiting.clone())
    }
}

/// A stored child table and its parent.
pub(crate) struct RelatedTables<'a> {
    pub(crate) parent: &'a TableSchema,
    pub(crate) child: &'a TableSchema,
}

/// The stored child tables of `catalog`, by name.
pub(crate) fn related_tables(catalog: &Catalog) -> Vec<RelatedTables<'_>> {
    let tables = catalog.tables.values().filter_map(|table| table.current());
    let children = tables.filter(|table| table.parent_key().is_some());
    let related = children.filter_map(|child| {
        let parent = &child.parent.as_ref()?.table;
        let parent = catalog.table_at(parent.as_str(), catalog.applied)?;
        Some(RelatedTables { parent, child })
    });
    related.collect()
}

/// Whether `table` is a stored child table or the parent of one. Only the loads of such tables wait
/// for the job that places child rows.
pub(in crate::service) fn is_related(context: &Context, table: &str) -> bool {
    let catalog = context.catalog();
    let related = related_tables(&catalog);
    let mut tables = related.iter().flat_map(|one| [one.parent, one.child]);
    tables.any(|one| one.name.as_str() == table)
}

/// Whether each row of `table` is known to be stored with its parent at `index`, if it has one.
/// Only the leader can know it.
pub(in crate::service) fn is_with_parent(
    context: &Context,
    table: &TableSchema,
    index: LogIndex,
) -> bool {
    let Some(parent) = table.parent_key().and(table.parent.as_ref()) else {
        return true;
    };
    let catalog = context.catalog();
    let term = context.raft.leadership().borrow().term;
    ChildPlacement::shared(context).is_placed(&catalog, term, &parent.table, index)
}

/// Waits until child rows have followed the changes up to `through`, and returns the counts of rows
/// without a parent; `None` after `timeout`, or at shutdown. Needs the leader, unless there is no
/// child table.
///
/// # Errors
/// NotLeader.
#[tagma_macros::boxed]
pub(in crate::service) async fn children_placed_within(
    context: &Context,
    through: LogIndex,
    timeout: Duration,
) -> Result<Option<Vec<WaitingRows>>> {
    let catalog = context.catalog();
    if related_tables(&catalog).is_empty() {
        return Ok(Some(Vec::new()));
    }
    let placement = ChildPlacement::shared(context);
    let mut leadership = context.raft.leadership();
    let deposed = async {
        let _ = leadership.wait_for(|now| !now.is_leader).await;
    };
    tokio::select! {
        biased;
        waiting = placement.until_placed(through.min(catalog.applied)) => Ok(Some(waiting)),
        () = deposed => Err(Error::not_leader(None)),
        () = context.leaving.cancelled() => Ok(None),
        () = tokio::time::sleep(timeout) => Ok(None),
    }
}

/// [`children_placed_within`], for a request that cannot report progress.
///
/// # Errors
/// NotLeader; Unavailable after a minute.
pub(in crate::service) async fn children_placed(
    context: &Context,
    through: LogIndex,
) -> Result<Vec<WaitingRows>> {
    let placed = children_placed_within(context, through, TIMEOUT).await?;
    placed.ok_or_else(|| {
        let message = message!(
            "children_pending",
            "rows of child tables are still being moved to their parents: see `tagma cluster \
             status`, and repeat this request to wait for them"
        );
        Error::new(ErrorKind::Unavailable, message)
    })
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_request_waits_until_its_index_is_placed() {
        let placement = ChildPlacement::default();
        let placed = |through| PlacedChildren {
            through: LogIndex(through),
            waiting: Vec::new(),
        };
        assert!(!placement.is_awaited());
        let mut request = std::pin::pin!(placement.until_placed(LogIndex(7)));
        assert!(request.as_mut().now_or_never().is_none());
        placement.publish(placed(6));
        assert!(request.as_mut().now_or_never().is_none());
        assert!(placement.until_awaited().now_or_never().is_some());
        placement.publish(placed(7));
        assert_eq!(request.now_or_never(), Some(Vec::new()));
        assert!(!placement.is_awaited());
        assert!(placement.until_awaited().now_or_never().is_none());
    }

    #[test]
    fn children_are_placed_from_a_round_until_their_parent_or_its_owner_changes() {
        let placement = ChildPlacement::default();
        let orders = Name::new("orders").expect("a name");
        let mut catalog = Catalog::default();
        let is_placed = |catalog: &Catalog, term, index| {
            placement.is_placed(catalog, Term(term), &orders, LogIndex(index))
        };
        assert!(!is_placed(&catalog, 1, 7));
        let version = ParentVersion::of(&catalog, &orders);
        placement.record_round(&orders, Term(1), &version, LogIndex(7));
        placement.record_round(&orders, Term(1), &version, LogIndex(9));
        assert!(is_placed(&catalog, 1, 7));
        assert!(!is_placed(&catalog, 1, 6));
        assert!(!is_placed(&catalog, 2, 7));
        catalog.rows_moved = LogIndex(8);
        assert!(!is_placed(&catalog, 1, 7));
        assert!(is_placed(&catalog, 1, 8));
        catalog.last_writes.insert(orders.clone(), 1);
        assert!(!is_placed(&catalog, 1, 8));
    }
}
