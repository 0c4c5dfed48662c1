//! Requests that need a scan of a table's keys first (ADR 78).
//!
//! The first write to a table with table-wide keys needs its key map. An undo, a replacement and a
//! change of the key or its scope need its outranked rows computed again. During the scan, all
//! requests for that table are parked, so its result is still valid at the end. Other tables are
//! unaffected.
//!
//! A write to a child table also needs its parent's key map, which must then record where each
//! parent row is stored: its origin OneID and its time (ADR 135).

use std::{
    collections::{BTreeSet, VecDeque},
    sync::Arc,
};

use futures::{FutureExt, future::select_all};
use tagma_core::{
    ErrorKind, LogIndex, RowSeq,
    catalog::{ApplyDocuments, Catalog, Coverage, ProducerId, RequestId, SAFE_DEFAULTS_LEVEL},
    row_changes::RowChange,
    schema::{Name, TableSchema},
};
use tagma_journal::{
    CommittedBatches, CoveredRows, KeyMap, KeyMaps, KeyRebuild, PeopleChange, PreparedWrite,
};
use tagma_store::Store;
use tokio::sync::oneshot;
use tokio_util::task::AbortOnDropHandle;
use tracing::info;

use super::{TermLoop, not_committed};
use crate::{
    error::{Error, Result},
    keys::{KeyFiles, empty_key_map},
    query::Router,
    sequencer::{
        handle::{Defined, QUEUE_REQUESTS, full},
        parent_maps::ParentRequest,
        pending::Reply,
        waiting::{ChangeReply, answer},
    },
};

/// A request that may have to wait for a scan of a table's keys.
pub(super) enum TableRequest {
    Write(Box<PreparedWrite>, Vec<Reply>),
    Define(
        Box<ApplyDocuments>,
        RequestId,
        oneshot::Sender<Result<Defined>>,
    ),
    Change(Box<PeopleChange>, RequestId, ChangeReply),
    Parent(ParentRequest),
}

/// The key maps of one run of the loop, and the scans that are running.
#[derive(Default)]
pub(super) struct TableKeys {
    pub(super) maps: KeyMaps,
    /// The log indexes of recently committed batches, which `maps` has not been given yet.
    pub(super) committed: CommittedBatches,
    pub(super) scans: Vec<Scan>,
    /// Requests whose scan has ended, in order. They are served before the request queue.
    pub(super) resumed: VecDeque<TableRequest>,
    /// The parent tables whose key map has not been replaced since its placement hints were
    /// collected.
    pub(super) hinted: BTreeSet<Name>,
}

/// A running scan of the keys of one or more tables.
pub(super) struct Scan {
    tables: Vec<Name>,
    task: AbortOnDropHandle<Result<Rebuilt>>,
    /// The request that started the scan and needs its result.
    request: TableRequest,
    parked: Vec<TableRequest>,
}

/// The result of a scan of keys.
#[derive(Default)]
pub(super) struct Rebuilt {
    maps: Vec<KeyMap>,
    /// The complete set of outranked rows of each table.
    changes: Vec<RowChange>,
}

/// What a scan computes for one table.
struct RebuildPlan {
    table: TableSchema,
    /// Rows with a lower `_seq` are ignored, because a replacing load has superseded them.
    from: i64,
    /// The ranges of `_seq` that are being undone; `None` if only the map is needed.
    undone: Option<Vec<(i64, i64)>>,
    /// The load that is being undone.
    undone_load: Option<ProducerId>,
    /// The table's current map, if the undo only updates it.
    map: Option<KeyMap>,
}

impl RebuildPlan {
    /// Whether it is an undo that hides no row in effect besides its own, in a table whose key map
    /// has every winner. A map lacks those that have expired.
    fn can_update(&self, catalog: &Catalog) -> bool {
        let name = &self.table.name;
        let Some(load) = self.undone_load else {
            return false;
        };
        // A coverage can also protect rows from earlier ones.
        let protects_rows = |one: &Coverage| {
            one.loads.contains(&load) && (!one.kept.is_empty() || self.table.version.is_some())
        };
        catalog.level >= SAFE_DEFAULTS_LEVEL
            && !catalog.row_cutoffs.contains_key(name)
            && !catalog.coverages_of(name, None).iter().any(protects_rows)
    }
}

impl TableRequest {
    pub(super) fn fail(self, error: &Error) {
        match self {
            Self::Write(_, replies) => answer(replies, &Err(error.clone())),
            Self::Define(_, _, reply) => drop(reply.send(Err(error.clone()))),
            Self::Change(_, _, reply) => drop(reply.send(Err(error.clone()))),
            Self::Parent(request) => (request.work)(Err(error.clone())),
        }
    }

    fn touches(&self, table: &Name, catalog: &Catalog) -> bool {
        let needs = |one: &TableSchema| one.name == *table || keyed_parent(one) == Some(table);
        match self {
            Self::Write(write, _) => needs(write.table()),
            Self::Define(documents, ..) => documents.tables.iter().any(needs),
            Self::Parent(request) => request.parent == *table,
            Self::Change(change, ..) => change.table(catalog) == Some(table),
        }
    }

    /// Plans a scan of each table whose outranked rows this request changes. `catalog` must include
    /// every earlier entry.
    fn rebuilds(&self, catalog: &Catalog) -> Vec<RebuildPlan> {
        let current = |table: &Name| catalog.table_at(table.as_str(), catalog.applied);
        let plan = |table: &TableSchema, from, undone| RebuildPlan {
            table: table.clone(),
            from,
            undone: Some(undone),
            undone_load: None,
            map: None,
        };
        match self {
            Self::Write(..) | Self::Parent(_) => Vec::new(),
            Self::Define(documents, ..) => {
                let switched = documents.tables.iter().filter_map(|new| {
                    let old = current(&new.name)?;
                    // The catalog also keeps columns that were added after the validation.
                    let mut new = new.clone();
                    new.keep_columns_of(old);
                    let is_reranked = old.ranking_rule() != new.ranking_rule();
                    let is_switched = (old.has_table_keys() != new.has_table_keys()
                        || (new.has_table_keys() && is_reranked))
                        && old.check_successor(&new).is_ok()
                        && catalog.rows_of(&new.name).rows > 0;
                    let from = catalog.replaced_before(&new.name, None);
                    is_switched.then(|| plan(&new, from, Vec::new()))
                });
                Vec::from_iter(switched)
            }
            Self::Change(change, ..) => {
                let table = change.table(catalog);
                let table = table.filter(|table| catalog.table_keys_end(table).is_some());
                let planned = table.and_then(current).and_then(|table| match &**change {
                    PeopleChange::Retract(load) => {
                        let rows = catalog.undoable(*load).ok()?.rows_at.iter().flatten();
                        let from = catalog.replaced_before(&table.name, Some(*load));
                        Some(RebuildPlan {
                            undone_load: Some(*load),
                            ..plan(table, from, rows.copied().collect())
                        })
                    }
                    PeopleChange::Replace(planned) => {
                        catalog.check_replacement(planned).ok()?;
                        Some(plan(table, planned.before, Vec::new()))
                    }
                    _ => None,
                });
                Vec::from_iter(planned)
            }
        }
    }
}

/// The name of a stored child table's parent.
fn keyed_parent(table: &TableSchema) -> Option<&Name> {
    let parent = table.parent_key().and(table.parent.as_ref());
    parent.map(|parent| &parent.table)
}

impl TableKeys {
    /// Fails every request that waits for a scan or is about to be resumed.
    pub(super) fn fail_all(&mut self, error: &Error) {
        let scans = self.scans.drain(..);
        let waiting = scans.flat_map(|scan| [scan.request].into_iter().chain(scan.parked));
        for request in waiting.chain(self.resumed.drain(..)) {
            request.fail(error);
        }
    }

    /// Parks a request if one of its tables is being scanned, and otherwise returns it. Rejects it
    /// if too many are parked.
    pub(super) fn park(
        &mut self,
        request: TableRequest,
        catalog: &Catalog,
    ) -> Option<TableRequest> {
        let is_touched = |table: &Name| request.touches(table, catalog);
        let mut scans = self.scans.iter_mut();
        let Some(scan) = scans.find(|scan| scan.tables.iter().any(is_touched)) else {
            return Some(request);
        };
        if scan.parked.len() < QUEUE_REQUESTS {
            scan.parked.push(request);
        } else {
            request.fail(&full());
        }
        None
    }
}

/// Waits for one of the scans to finish. Cancel-safe.
pub(super) async fn next_scanned(scans: &mut [Scan]) -> (usize, Result<Rebuilt>) {
    if scans.is_empty() {
        return std::future::pending().await;
    }
    let tasks: Vec<_> = scans.iter_mut().map(|scan| &mut scan.task).collect();
    let (joined, position, _) = select_all(tasks).await;
    let joined = joined.map_err(|error| Error::wrap(ErrorKind::Internal, &error));
    (position, joined.and_then(|rebuilt| rebuilt))
}

impl TermLoop<'_> {
    /// Carries out a request, or starts the scan that it needs.
    ///
    /// # Errors
    /// Any error ends the loop.
    pub(super) async fn dispatch(&mut self, request: TableRequest) -> Result<()> {
        match request {
            TableRequest::Write(write, replies) => {
                self.take(*write, replies).await;
                Ok(())
            }
            TableRequest::Parent(request) => self.serve_parent(request).await,
            request => self.scan_or_carry_out(request, Rebuilt::default()).await,
        }
    }

    /// Returns a write if it can be staged now. Otherwise it has been parked or rejected.
    pub(super) fn with_keys(
        &mut self,
        write: PreparedWrite,
        replies: Vec<Reply>,
        catalog: &Arc<Catalog>,
    ) -> Option<(PreparedWrite, Vec<Reply>)> {
        let request = TableRequest::Write(Box::new(write), replies);
        let TableRequest::Write(write, replies) = self.keys.park(request, catalog)? else {
            return None;
        };
        if write.copies_undone_events(catalog) {
            let message = "the load of the copied rows was undone";
            answer(replies, &Err(Error::new(ErrorKind::Conflict, message)));
            return None;
        }
        let table = write.table();
        let producer = catalog.producers.get(&write.producer);
        let last = producer.map(|producer| self.sequences.last(write.producer, producer));
        if !table.has_table_keys() || last.is_none_or(|last| write.sequence <= last) {
            return Some((*write, replies));
        }
        // The write was prepared under the definitions that are in `catalog`.
        let names = keyed_parent(table).into_iter().chain([&table.name]);
        let tables = names.filter_map(|name| catalog.table_at(name.as_str(), catalog.applied));
        let tables = Vec::from_iter(tables);
        let request = self.with_maps(TableRequest::Write(write, replies), &tables, catalog)?;
        let TableRequest::Write(write, replies) = request else {
            return None;
        };
        if self.keys.maps.bytes() >= self.sequencer.keys.space.memory_bytes {
            answer(replies, &Err(self.checkpoints.rejection()));
            return None;
        }
        Some((*write, replies))
    }

    /// Returns the request if all `tables` have key maps, and otherwise starts the scan that it
    /// needs. No scan of these tables may be running.
    pub(super) fn with_maps(
        &mut self,
        request: TableRequest,
        tables: &[&TableSchema],
        catalog: &Arc<Catalog>,
    ) -> Option<TableRequest> {
        let mut plans = Vec::new();
        for &table in tables {
            if self.keys.maps.has(&table.name) {
                continue;
            }
            // No batch of this table is in flight: it would have needed the map.
            let from = catalog.replaced_before(&table.name, None);
            if catalog.rows_of(&table.name).rows == 0 {
                self.keys.hinted.remove(&table.name);
                self.keys.maps.insert(empty_key_map(catalog, table, from));
            } else {
                plans.push(RebuildPlan {
                    table: table.clone(),
                    from,
                    undone: None,
                    undone_load: None,
                    map: None,
                });
            }
        }
        if plans.is_empty() {
            return Some(request);
        }
        self.start_scan(request, plans, catalog.clone());
        None
    }

    fn start_scan(&mut self, request: TableRequest, mut plans: Vec<RebuildPlan>, at: Arc<Catalog>) {
        let Some(router) = self.sequencer.router.clone() else {
            let message = "the sequencer cannot read from shards";
            return request.fail(&Error::new(ErrorKind::Internal, message));
        };
        let tables = Vec::from_iter(plans.iter().map(|plan| plan.table.name.clone()));
        for plan in &mut plans {
            let table = &plan.table.name;
            if plan.can_update(&at) {
                self.keys.maps.commit(&self.keys.committed);
                let rows = at.rows_of(table).rows;
                plan.map = self.keys.maps.take_for_undo(&plan.table, plan.from, rows);
            }
            self.keys.maps.remove(table);
            self.keys.hinted.remove(table);
        }
        let files = self.sequencer.keys.clone();
        let store = self.sequencer.store.clone();
        let task = tokio::spawn(rebuild(router, at, plans, files, store).boxed());
        self.keys.scans.push(Scan {
            tables,
            task: AbortOnDropHandle::new(task),
            request,
            parked: Vec::new(),
        });
    }

    /// Continues with the requests that waited for a scan.
    ///
    /// # Errors
    /// Any error ends the loop.
    pub(super) async fn finish_scan(
        &mut self,
        position: usize,
        rebuilt: Result<Rebuilt>,
    ) -> Result<()> {
        let scan = self.keys.scans.remove(position);
        let rebuilt = match rebuilt {
            Ok(rebuilt) => rebuilt,
            Err(error) => {
                let error = match error.kind() {
                    ErrorKind::Exhausted if error.reason().is_none() => error,
                    ErrorKind::Corrupt | ErrorKind::Internal => error,
                    _ => not_committed(&error),
                };
                for request in [scan.request].into_iter().chain(scan.parked) {
                    request.fail(&error);
                }
                return Ok(());
            }
        };
        if let TableRequest::Write(..) | TableRequest::Parent(_) = scan.request {
            self.install(rebuilt.maps);
            self.keys.resumed.push_back(scan.request);
            self.keys.resumed.extend(scan.parked);
            return Ok(());
        }
        self.keys.resumed.extend(scan.parked);
        self.scan_or_carry_out(scan.request, rebuilt).await
    }

    /// Carries out definitions or a change if `rebuilt` has the tables that they need, or else
    /// starts a scan. During a scan, definitions can come to need one of another table too.
    async fn scan_or_carry_out(&mut self, request: TableRequest, rebuilt: Rebuilt) -> Result<()> {
        let Some(request) = self.keys.park(request, &self.sequencer.raft.catalog()) else {
            return Ok(());
        };
        if let Err(error) = self.drain().await {
            request.fail(&not_committed(&error));
            return Err(error);
        }
        let catalog = self.sequencer.raft.catalog();
        let plans = request.rebuilds(&catalog);
        let needed = plans.iter().map(|plan| &plan.table.name);
        if needed.eq(rebuilt.changes.iter().map(|change| &change.table)) {
            return self.carry_out(request, rebuilt).await;
        }
        self.start_scan(request, plans, catalog);
        Ok(())
    }

    /// Carries out definitions or a change. No entry is in flight.
    async fn carry_out(&mut self, request: TableRequest, rebuilt: Rebuilt) -> Result<()> {
        let (chain, Rebuilt { maps, changes }) = (self.chain, rebuilt);
        match request {
            TableRequest::Write(..) | TableRequest::Parent(_) => {
                self.keys.resumed.push_front(request)
            }
            TableRequest::Define(documents, id, reply) => {
                self.define_and_reply(*documents, changes, id, reply)
                    .await?;
            }
            TableRequest::Change(change, id, reply) => {
                let covered = match &*change {
                    PeopleChange::Cover(covered) => Some(Arc::clone(covered)),
                    _ => None,
                };
                self.change(*change, changes, id, reply).await?;
                if let Some(covered) = covered.filter(|_| self.chain > chain) {
                    self.cover_keys(covered).await?;
                }
            }
        }
        // Keep the new maps only if the entry was accepted, in which case it used a chain number.
        self.install(if self.chain > chain { maps } else { Vec::new() });
        Ok(())
    }

    /// Updates the key map after a coverage is committed, which is cheaper than rebuilding it.
    async fn cover_keys(&mut self, covered: Arc<CoveredRows>) -> Result<()> {
        let mut maps = std::mem::take(&mut self.keys.maps);
        let committed = std::mem::take(&mut self.keys.committed);
        let run = move || {
            maps.commit(&committed);
            maps.cover(&covered).map(|()| maps)
        };
        self.keys.maps = self.beside(run).await??;
        Ok(())
    }

    fn install(&mut self, maps: Vec<KeyMap>) {
        for map in maps {
            self.keys.maps.insert(map);
            self.checkpoints.check_new_maps();
        }
        let catalog = self.sequencer.raft.catalog();
        self.keys.maps.retain_valid(&catalog);
        // Drop a parent's key map if it does not record where its rows are stored. That happens
        // only when the table has just got its first child, so no write is in flight.
        let tables = catalog.tables.values().filter_map(|table| table.current());
        for parent in tables.filter_map(keyed_parent) {
            if self.keys.maps.places_through(parent).is_none() {
                self.keys.maps.remove(parent);
            }
        }
    }
}

async fn rebuild(
    router: Router,
    catalog: Arc<Catalog>,
    plans: Vec<RebuildPlan>,
    files: Arc<KeyFiles>,
    store: Store,
) -> Result<Rebuilt> {
    let shards = Vec::from_iter(catalog.shards.keys().copied());
    let mut rebuilt = Rebuilt::default();
    for plan in plans {
        let name = plan.table.name.clone();
        let checkpoint = match plan.undone {
            None => files.checkpoint(&store, &catalog, &name).await?,
            Some(_) => None,
        };
        let after_index = checkpoint.as_ref().map_or(0, |one| one.header.index.0);
        let map = match checkpoint {
            Some(checkpoint) => KeyMap::open(&plan.table, plan.from, checkpoint),
            None => empty_key_map(&catalog, &plan.table, plan.from),
        };
        let mut reader = KeyRebuild::of_map(map, &files.space);
        let is_update = plan.map.is_some();
        if let Some(map) = plan.map {
            reader = KeyRebuild::of_undo(map, plan.undone.unwrap_or_default(), &files.space);
        } else if let Some(undone) = plan.undone {
            let end = catalog.table_keys_end(&name).unwrap_or(LogIndex::ZERO);
            reader = reader.with_outranked(undone, RowSeq::end_of(end).0);
            let current = catalog.table_at(name.as_str(), catalog.applied);
            let keeps_ranking = current.is_some_and(|old| {
                old.has_table_keys() && old.ranking_rule() == plan.table.ranking_rule()
            });
            let has_expired = catalog.row_cutoffs.contains_key(&name);
            if has_expired && keeps_ranking && plan.table.has_table_keys() {
                let coverages = catalog.coverages_of(&name, None);
                let covers = router
                    .read_covers(&catalog, &plan.table, coverages, &files.space)
                    .await?;
                reader = reader.after_expiry(catalog.replaced_before(&name, None), covers);
            }
        }
        let reader = router
            .with_covers(
                &catalog,
                &plan.table,
                plan.undone_load,
                reader,
                &files.space,
            )
            .await?;
        let reader = router.read_keys(&catalog, &shards, reader).await?;
        let (map, outranked) = reader.finish();
        let keys = map.key_count();
        info!(table = %name, keys, after_index, is_update, "read the keys of a table");
        rebuilt.maps.push(map);
        rebuilt.changes.push(RowChange {
            outranked,
            is_complete: true,
            ..RowChange::new(name)
        });
    }
    Ok(rebuilt)
}
