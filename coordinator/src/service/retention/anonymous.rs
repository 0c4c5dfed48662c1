//! Finds and erases the anonymous people for whom no row has arrived for the maximum age.

use std::sync::Arc;

use bytes::Bytes;
use tagma_cells::{columns::numbers, from_ipc};
use tagma_core::{
    ErrorKind, OneId, RowSeq,
    catalog::{AnonymousExpiry, Catalog},
    row_changes::{KeyScan, RowSet, RowSetBuilder, ScannedRows},
    schema::HIDDEN_COLUMNS,
};
use tagma_identity::IdentityMap;
use tagma_journal::{Erasure, ErasureTarget, KeyReader};

use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{Context, identity::erase::erase_behind},
};

/// The people in one entry. Writes pause while they are checked again.
const PEOPLE_PER_ENTRY: usize = 10_000;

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
        // A message that a person was sent is not an activity of theirs.
        let tables = tables.filter(|table| {
            table.kind.is_of_people()
                && !table.is_consent()
                && catalog.outcomes_table.as_ref() != Some(&table.name)
        });
        let scans = tables.map(|table| KeyScan {
            table: table.clone(),
            from: self.next_seq,
            rows: ScannedRows::People,
            places: false,
        });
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
        // The rows of a pending merge are still stored under its loser.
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

async fn find(context: &Context, expiry: &AnonymousExpiry) -> Result<(ExpiryCheck, Vec<OneId>)> {
    let catalog = context.catalog();
    let types = catalog.identifiers.values().filter_map(|one| {
        let mut names = expiry.identifier_types.iter();
        let is_anonymous = names.any(|name| one.name == *name || one.is_hash_of(name));
        is_anonymous.then_some(one.number)
    });
    let mut check = ExpiryCheck {
        types: types.collect(),
        active: RowSet::default(),
        next_seq: catalog.arrived_before(now_micros() - expiry.max_age.micros()),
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
    Ok(find(context, expiry).await?.1.len() as u64)
}

/// Whether rows may have moved to a split person, whom an earlier scan then took for inactive.
fn may_have_split(before: &Catalog, now: &Catalog) -> bool {
    let loads = now.producers.values().filter_map(|one| one.load.as_ref());
    let mut undos = loads.filter_map(|load| load.undone);
    now.rows_returned != before.rows_returned
        || now.reresolution != before.reresolution
        || now.table_deletions != before.table_deletions
        || !before.pending_undos.is_empty()
        || undos.any(|undo| undo.index > before.applied)
}

/// Erases the people who have expired, while `expiry` is in force. Returns their number.
///
/// # Errors
/// Unavailable if a shard cannot be read, or identities are being repaired.
#[tagma_macros::boxed]
pub(crate) async fn expire(context: &Context, expiry: &AnonymousExpiry) -> Result<u64> {
    let before = context.catalog();
    let (mut check, found) = find(context, expiry).await?;
    let mut erased = 0;
    for candidates in found.chunks(PEOPLE_PER_ENTRY) {
        // The first scan leaves few rows for the one during which writes wait.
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
