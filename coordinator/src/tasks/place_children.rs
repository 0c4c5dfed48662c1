//! Moves child rows to their parents, after those have arrived, moved or been deleted (ADR 135).
//!
//! Owns when a parent table needs a round: one search for its misplaced child rows. The job stores
//! no progress: the first round of a term, and the one after a failure, examine all children.

mod copies;
mod guests;
mod round;

use std::{collections::BTreeMap, time::Duration};

use tagma_core::{
    LogIndex,
    catalog::{Catalog, RowCount},
    schema::Name,
};
use tokio::time::{Instant, timeout};

use self::round::Round;
use super::runner::{Job, until};
use crate::{
    error::Result,
    service::{
        CatalogService, ChildPlacement, Context, ParentVersion, PlacedChildren, RelatedTables,
        Reranking, WaitingRows, related_tables,
    },
};

/// Unless a request waits, the job rests this many times as long as its last pass took.
const REST_FACTOR: u32 = 3;
const REST_MIN: Duration = Duration::from_millis(100);
const REST_MAX: Duration = Duration::from_secs(30);

/// The numbers of rows without a parent in the child tables of one parent table.
struct WaitingCounts {
    /// The result of [`child_writes`] from before the rows were counted.
    writes: ChildWrites,
    waiting: Vec<WaitingRows>,
}

/// The row counts of a parent's child tables, and the last erasure. A change of either can change
/// the numbers of rows that wait for a parent.
#[derive(PartialEq, Eq)]
struct ChildWrites {
    rows: Vec<RowCount>,
    last_erasure: LogIndex,
}

/// The last placement round of a parent table, if it succeeded.
struct FinishedRound {
    /// The state of the parent table before the round.
    version: ParentVersion,
    /// The last changes that the round has covered among those, such as undos, that require all
    /// child rows to be examined.
    reranking: Reranking,
    counts: Option<WaitingCounts>,
}

type FinishedRounds = BTreeMap<Name, FinishedRound>;

#[tagma_macros::boxed]
pub(super) async fn run(job: &Job) {
    let context = &job.context;
    let placement = ChildPlacement::shared(context);
    let mut finished = FinishedRounds::new();
    let mut rest = Duration::ZERO;
    loop {
        let is_due = |catalog: &Catalog| has_changed(catalog, &finished) || guests::is_due(catalog);
        let changed = async {
            // Reads wait for regrouped guests, so those get no rest.
            let _ = timeout(rest, until(context, &guests::is_due)).await;
            until(context, &is_due).await;
        };
        tokio::select! {
            () = changed => {}
            () = placement.until_awaited() => {}
        }
        let work = async {
            let started = Instant::now();
            let outcome = pass(context, &placement, &mut finished).await;
            rest = (started.elapsed() * REST_FACTOR).clamp(REST_MIN, REST_MAX);
            outcome
        };
        job.pass(Duration::ZERO, Box::pin(work)).await;
    }
}

/// Regroups guests and places children. No step is skipped because an earlier one has failed.
async fn pass(
    context: &Context,
    placement: &ChildPlacement,
    finished: &mut FinishedRounds,
) -> Result<()> {
    context.leads().await;
    let defined = CatalogService::new(context.clone()).regroup_guests().await;
    let catalog = context.catalog();
    let regrouped = guests::move_rows(context, &catalog).await;
    // The lines of a regrouped order follow it before it is read.
    let placed = place_all(context, placement, finished).await;
    let mut regrouped = regrouped?;
    let parents = families(&catalog);
    regrouped.retain(|table| finished.contains_key(table) || !parents.contains_key(table));
    guests::finish(context, &catalog, &regrouped).await?;
    placed.and(defined)
}

/// The child tables that can need a round, by parent. An empty one needs it once rows' `_origin`
/// has been rewritten, because its first rows get their parents' locations from the key map.
fn families(catalog: &Catalog) -> BTreeMap<&Name, Vec<RelatedTables<'_>>> {
    let mut families: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for tables in related_tables(catalog) {
        let parent = tables.parent;
        let has_rows = catalog.rows_of(&tables.child.name).rows > 0;
        if has_rows || catalog.origins_changed > LogIndex::ZERO {
            families.entry(&parent.name).or_default().push(tables);
        }
    }
    families
}

fn child_writes(catalog: &Catalog, family: &[RelatedTables<'_>]) -> ChildWrites {
    let rows = family.iter().map(|one| catalog.rows_of(&one.child.name));
    ChildWrites {
        rows: rows.collect(),
        last_erasure: catalog.erasures.last,
    }
}

fn has_changed(catalog: &Catalog, finished: &FinishedRounds) -> bool {
    families(catalog).into_keys().any(|parent| {
        let last = finished.get(parent);
        last.is_none_or(|last| last.version != ParentVersion::of(catalog, parent))
    })
}

/// Runs a round for each parent table that needs one. Rows without a parent are counted only while
/// a request waits for the result.
async fn place_all(
    context: &Context,
    placement: &ChildPlacement,
    finished: &mut FinishedRounds,
) -> Result<()> {
    let term = context.raft.leadership().borrow().term;
    let counts_waiting = placement.is_awaited();
    let catalog = context.catalog();
    let families = families(&catalog);
    finished.retain(|parent, _| families.contains_key(parent));
    let mut outcome = Ok(());
    for (&parent, family) in &families {
        let version = ParentVersion::of(&catalog, parent);
        let writes = child_writes(&catalog, family);
        let last = finished.get(parent).filter(|last| last.version == version);
        let counts = last.and_then(|last| last.counts.as_ref());
        if counts.is_some_and(|counts| counts.writes == writes)
            || (last.is_some() && !counts_waiting)
        {
            continue;
        }
        let round = Round {
            context,
            parent,
            covered: finished.remove(parent).map(|last| last.reranking),
            counts_waiting,
        };
        match round.run().await {
            Ok((reranking, waiting)) => {
                let served = *context.served.watch().borrow();
                placement.record_round(parent, term, &version, served);
                let round = FinishedRound {
                    version,
                    reranking,
                    counts: counts_waiting.then_some(WaitingCounts { writes, waiting }),
                };
                finished.insert(parent.clone(), round);
            }
            // The children of the other parents still move.
            Err(error) => outcome = Err(error),
        }
    }
    if counts_waiting && outcome.is_ok() {
        let counts = finished.values().filter_map(|last| last.counts.as_ref());
        placement.publish(PlacedChildren {
            through: catalog.applied,
            waiting: counts.flat_map(|counts| counts.waiting.clone()).collect(),
        });
    }
    outcome
}
