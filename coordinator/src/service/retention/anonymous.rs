//! Finds and erases the anonymous people for whom no row has arrived for the maximum age.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tagma_cells::{columns::numbers, from_ipc};
use tagma_core::{
    ErrorKind, LogIndex, OneId, RowSeq,
    catalog::{AnonymousExpiry, Catalog, Command, Expected, RecordChange},
    row_changes::{KeyScan, RowSet, RowSetBuilder, ScannedRows},
    schema::HIDDEN_COLUMNS,
};
use tagma_identity::IdentityMap;
use tagma_journal::{Erasure, ErasureTarget, KeyReader};

use super::settings::revision;
use crate::{
    clock::now_micros,
    error::{Error, Result},
    proposal::propose_accepted,
    service::{Context, identity::erase::erase_behind},
};

/// The maximum number of people erased by one entry. Writes pause while they are checked again.
const PEOPLE_PER_ENTRY: usize = 10_000;

/// The key of the record with the [`PendingExpiry`].
const PENDING_KEY: &str = "retention/anonymous-expiry";

/// Identifies the people who were inactive at the start of a grace period. An erasure is final, so
/// only those who are still inactive at its end are erased.
#[derive(Serialize, Deserialize)]
struct PendingExpiry {
    /// The revision of the retention settings. Any change of them starts a new grace period.
    revision: LogIndex,
    /// Rows from this `_seq` on counted as recent at the start of the grace period.
    recent_seq: i64,
    /// The cluster's running time, in microseconds, at the start of the grace period.
    since_us: i64,
}

impl PendingExpiry {
    fn of(catalog: &Catalog) -> Option<Self> {
        let pending: Self = serde_json::from_str(&catalog.records.get(PENDING_KEY)?.body).ok()?;
        (pending.revision == revision(catalog)).then_some(pending)
    }
}

/// The `_seq` from which rows have arrived within the maximum age of `expiry`.
fn recent_seq(catalog: &Catalog, expiry: &AnonymousExpiry) -> i64 {
    catalog.arrived_before(now_micros() - expiry.max_age.micros())
}

/// Collects the people who have rows in some tables.
struct PeopleReader {
    scans: Vec<KeyScan>,
    people: RowSetBuilder,
}

impl KeyReader for PeopleReader {
    fn next_scan(&mut self) -> Option<KeyScan> {
        self.scans.pop()
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        let corrupt = |error| Error::wrap(ErrorKind::Corrupt, &error);
        let rows = from_ipc(rows).map_err(corrupt)?;
        for oneid in numbers(&rows, HIDDEN_COLUMNS[0]).map_err(corrupt)?.values() {
            self.people.insert(*oneid);
        }
        Ok(())
    }
}

/// Which people are inactive and anonymous, as of the last [`ExpiryCheck::catch_up`].
#[derive(Clone)]
struct ExpiryCheck {
    /// The numbers of the anonymous identifier types.
    types: Vec<u16>,
    /// The OneIDs with recent rows.
    active: RowSet,
    /// The first `_seq` that has not been scanned.
    next_seq: i64,
    map: IdentityMap,
}

impl ExpiryCheck {
    /// Adds the rows and identities of all entries so far. Returns the catalog of the last one.
    async fn catch_up(&mut self, context: &Context) -> Result<Arc<Catalog>> {
        let catalog = context.catalog();
        let tables = catalog.tables_with_trash();
        // Delivery outcomes and consent rows do not count as a person's activity.
        let tables = tables.filter(|table| {
            table.kind.is_of_people()
                && !table.is_consent()
                && catalog.outcomes_table.as_ref() != Some(&table.name)
        });
        let scans =
            tables.map(|table| KeyScan::new(table.clone(), self.next_seq, ScannedRows::People));
        let reader = PeopleReader {
            scans: scans.collect(),
            people: RowSetBuilder::default(),
        };
        let shards = Vec::from_iter(catalog.shards.keys().copied());
        let reader = context.router.read_keys(&catalog, &shards, reader).await?;
        self.active.add(&reader.people.finish());
        self.next_seq = RowSeq::end_of(catalog.applied).0;
        context.directory.reached_soon(catalog.applied).await?;
        self.map = context.directory.snapshot();
        Ok(catalog)
    }

    fn has_expired(&self, person: OneId) -> Result<bool> {
        let (forest, is_active) = (self.map.forest(), |id: &OneId| {
            self.active.contains(id.get())
        });
        // Until a merge is applied, rows are still stored under the merged-away OneID, so check
        // those too.
        if is_active(&person)
            || self.map.is_erased(person)
            || forest.root(person) != person
            || forest.subtree(person).iter().any(is_active)
        {
            return Ok(false);
        }
        let identifiers = self.map.identifiers_of(person);
        let identifiers = identifiers.map_err(|error| Error::wrap(error.kind(), &error))?;
        let mut types = identifiers.iter().map(|one| one.type_number);
        Ok(!identifiers.is_empty() && types.all(|number| self.types.contains(&number)))
    }

    /// Those of `people` who have expired, computed off the async threads.
    async fn select(&self, people: Box<dyn Iterator<Item = OneId> + Send>) -> Result<Vec<OneId>> {
        let check = self.clone();
        let selected = tokio::task::spawn_blocking(move || {
            let mut expired = Vec::new();
            for person in people {
                if check.has_expired(person)? {
                    expired.push(person);
                }
            }
            Ok(expired)
        });
        let selected = selected.await;
        selected.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
    }
}

async fn find(
    context: &Context,
    expiry: &AnonymousExpiry,
    recent_seq: i64,
) -> Result<(ExpiryCheck, Vec<OneId>)> {
    let catalog = context.catalog();
    let types = catalog.identifiers.values().filter_map(|one| {
        let mut names = expiry.identifier_types.iter();
        let is_anonymous = names.any(|name| one.name == *name || one.is_hash_of(name));
        is_anonymous.then_some(one.number)
    });
    let mut check = ExpiryCheck {
        types: types.collect(),
        active: RowSet::default(),
        next_seq: recent_seq,
        map: context.directory.snapshot(),
    };
    if check.next_seq == 0 {
        return Ok((check, Vec::new()));
    }
    let catalog = check.catch_up(context).await?;
    let ends = catalog.people.next_ordinal.iter().copied();
    let shards = Vec::from_iter(catalog.shards.keys().copied().zip(ends)).into_iter();
    let all = shards.flat_map(|(shard, end)| (0..end).map(move |at| OneId::new(shard, at)));
    let expired = check.select(Box::new(all)).await?;
    Ok((check, expired))
}

/// The number of people that `expiry` would erase now.
///
/// # Errors
/// Unavailable if a shard cannot be read.
pub(crate) async fn count(context: &Context, expiry: &AnonymousExpiry) -> Result<u64> {
    let _permit = context.gates.insights.enter().await?;
    let recent = recent_seq(&context.catalog(), expiry);
    Ok(find(context, expiry, recent).await?.1.len() as u64)
}

/// Whether a split may have moved rows to a person whom an earlier scan found inactive.
fn may_have_split(before: &Catalog, now: &Catalog) -> bool {
    let loads = now.producers.values().filter_map(|one| one.load.as_ref());
    let mut undos = loads.filter_map(|load| load.undone);
    now.rows_returned != before.rows_returned
        || now.reresolution != before.reresolution
        || now.table_deletions != before.table_deletions
        || now.trash != before.trash
        || !before.pending_undos.is_empty()
        || undos.any(|undo| undo.index > before.applied)
}

/// Erases the people who have been expired for the grace period. Returns their number, or `None`
/// if no grace period has ended.
///
/// # Errors
/// Unavailable if a shard cannot be read, or identities are being repaired.
pub(crate) async fn expire(context: &Context, expiry: &AnonymousExpiry) -> Result<Option<u64>> {
    let catalog = context.catalog();
    let grace = catalog.grace_period();
    if catalog.retention().anonymous.as_ref() != Some(expiry) {
        return Ok(None);
    }
    let pending = PendingExpiry::of(&catalog);
    if pending
        .as_ref()
        .is_some_and(|one| grace.left_us(one.since_us) > 0)
    {
        return Ok(None);
    }
    let recent = recent_seq(&catalog, expiry);
    if grace.length_us == 0 {
        return erase_inactive(context, expiry, recent).await.map(Some);
    }
    let mut erased = None;
    if let Some(pending) = pending {
        erased = Some(erase_inactive(context, expiry, recent.min(pending.recent_seq)).await?);
    }
    let next = PendingExpiry {
        revision: revision(&catalog),
        recent_seq: recent,
        since_us: grace.running_us,
    };
    let body = serde_json::to_string(&next).unwrap_or_default();
    let change = RecordChange::put(PENDING_KEY, Expected::Any, body);
    propose_accepted(&context.raft, Command::ChangeRecords(vec![change]), None).await?;
    Ok(erased)
}

/// Erases the anonymous people without a row from a `_seq` on, while `expiry` is in force.
#[tagma_macros::boxed]
async fn erase_inactive(
    context: &Context,
    expiry: &AnonymousExpiry,
    recent_seq: i64,
) -> Result<u64> {
    let before = context.catalog();
    let (mut check, found) = find(context, expiry, recent_seq).await?;
    let mut erased = 0;
    for candidates in found.chunks(PEOPLE_PER_ENTRY) {
        // Catch up before the write barrier too, so that the scan that blocks writes is short.
        check.catch_up(context).await?;
        let barrier = context.sequencer.still().await?;
        let catalog = check.catch_up(context).await?;
        if catalog.retention().anonymous.as_ref() != Some(expiry) {
            break;
        }
        if may_have_split(&before, &catalog) {
            let message = "people were split during the search for anonymous people";
            return Err(Error::new(ErrorKind::Unavailable, message));
        }
        let candidates = Vec::from(candidates);
        let people = check.select(Box::new(candidates.into_iter())).await?;
        if people.is_empty() {
            continue;
        }
        erased += people.len() as u64;
        let targets = people.into_iter().map(|person| ErasureTarget {
            person,
            previewed: None,
        });
        let erasure = Erasure {
            people: targets.collect(),
            is_expiry: true,
            ..Erasure::default()
        };
        erase_behind(context, barrier, erasure).await?;
    }
    Ok(erased)
}
