//! Who people were before the undo of a load: their removed OneIDs, and their segments.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    ErrorKind, LogIndex, OneId, Value,
    catalog::{Catalog, Producer},
    time::MICROS_PER_DAY,
};
use tagma_delivery::{Field, FormerMember};
use tagma_identity::IdentityMap;

use super::{input_changes::RecentLoads, people::PeopleReader};
use crate::{
    error::{Error, Result},
    service::{Context, read::point::ReadRequest},
};

/// The maximum number of recent undos that are searched.
const UNDOS_MAX: usize = 16;

/// As [`tagma_delivery::Host::removed_oneids`].
pub(super) async fn removed_oneids(
    context: &Context,
    people: &[OneId],
    since: i64,
) -> Result<BTreeMap<OneId, Vec<OneId>>> {
    let catalog = context.catalog();
    let loads = catalog.producers.values();
    let undos = loads.filter_map(|one| one.load.as_ref()?.undone);
    let removals = undos.filter(|undo| undo.people.gone > 0 || undo.settled.is_none());
    let indexes = BTreeSet::from_iter(removals.map(|undo| undo.index));
    if indexes.is_empty() {
        return Ok(BTreeMap::new());
    }
    context.directory.reached_soon(catalog.applied).await?;
    let map = context.directory.snapshot();
    let is_recent = |index: &LogIndex| i64::from(map.day_at(*index)) >= since / MICROS_PER_DAY;
    let recent = indexes.into_iter().rev().take(UNDOS_MAX).filter(is_recent);
    let undos = Vec::from_iter(recent);
    let people = people.to_vec();
    let found = tokio::task::spawn_blocking(move || -> Result<_> {
        let mut found = BTreeMap::new();
        for &person in people.iter().filter(|_| !undos.is_empty()) {
            let former = former_oneids(&map, person, &undos)?;
            if !former.is_empty() {
                found.insert(person, former);
            }
        }
        Ok(found)
    });
    let found = found.await;
    found.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
}

/// The OneIDs of the removed people who had one of a person's identifiers before one of `undos`.
fn former_oneids(map: &IdentityMap, person: OneId, undos: &[LogIndex]) -> Result<Vec<OneId>> {
    let identifiers = |oneid| {
        let found = map.identifiers_of(oneid);
        found.map_err(|error| Error::wrap(error.kind(), &error))
    };
    let mut former = BTreeSet::new();
    for identifier in identifiers(person)? {
        let earlier = undos.iter().filter(|undo| Some(**undo) < identifier.index);
        for undo in earlier {
            let before = LogIndex(undo.0 - 1);
            let origin = map.lookup_at(identifier.hash, before);
            let Some(origin) = origin.map_err(|error| Error::wrap(error.kind(), &error))? else {
                continue;
            };
            for oneid in [origin.oneid, map.forest().root_at(origin.oneid, before)] {
                // A OneID that still has identifiers is another person, to whom the undone load had
                // wrongly given this identifier.
                if identifiers(map.forest().root(oneid))?.is_empty() {
                    former.extend(map.forest().subtree(oneid));
                }
            }
        }
    }
    Ok(Vec::from_iter(former))
}

/// As [`tagma_delivery::Host::former_members`].
pub(super) async fn former_members(
    context: Context,
    segment: &str,
    after: &str,
    people: &[OneId],
    since: i64,
) -> Result<Vec<FormerMember>> {
    let members = format!("segment('{segment}')");
    let catalog = context.catalog();
    if recent_undos(&catalog, catalog.producers.values(), since).is_empty() {
        return Ok(Vec::new());
    }
    let undone = RecentLoads::read(&context, &members, after).await?.undone();
    let undos = recent_undos(&catalog, undone.iter(), since);
    let mut others = removed_oneids(&context, people, since).await?;
    context.directory.reached_soon(catalog.applied).await?;
    let map = context.directory.snapshot();
    // Each OneID that a person has had, and that person.
    let mut owners = BTreeMap::new();
    for &person in people {
        let own = others.entry(person).or_default();
        own.extend(map.forest().subtree(person));
        owners.extend(own.iter().map(|&oneid| (oneid, person)));
        own.retain(|&oneid| oneid != person);
    }
    let mut is_from_load: BTreeMap<OneId, bool> = BTreeMap::new();
    for (&undo, &first_rows) in undos.iter().rev().take(UNDOS_MAX) {
        let mut before_load = None;
        if is_recent(&catalog, first_rows, since) {
            before_load = Some(members_before(&context, first_rows, &members, &owners).await?);
        }
        for person in members_before(&context, undo, &members, &owners).await? {
            let is_new = before_load
                .as_ref()
                .is_some_and(|old| !old.contains(&person));
            *is_from_load.entry(person).or_insert(true) &= is_new;
        }
    }
    let former = |(oneid, is_from_undone_load): (OneId, bool)| FormerMember {
        oneid,
        other_oneids: others.remove(&oneid).unwrap_or_default(),
        is_from_undone_load,
    };
    Ok(is_from_load.into_iter().map(former).collect())
}

/// By the index of each recent undo of one of `loads`: the index of the load's first rows.
fn recent_undos<'a>(
    catalog: &Catalog,
    loads: impl Iterator<Item = &'a Producer>,
    since: i64,
) -> BTreeMap<LogIndex, LogIndex> {
    let undos = loads.filter_map(|one| Some((one.load.as_ref()?.undone?.index, one.first_index)));
    let recent = undos.filter(|(undo, _)| is_recent(catalog, *undo, since));
    recent.collect()
}

/// Whether the log entry at `index` is from the time `since` or later, and the index before it is
/// still readable.
fn is_recent(catalog: &Catalog, index: LogIndex, since: i64) -> bool {
    index > catalog.floor && catalog.arrival_time(index).is_some_and(|at| at.0 >= since)
}

/// The people whose OneIDs matched `expr` just before `index`. `owners` maps each OneID to check to
/// its current person.
async fn members_before(
    context: &Context,
    index: LogIndex,
    expr: &str,
    owners: &BTreeMap<OneId, OneId>,
) -> Result<BTreeSet<OneId>> {
    let read = ReadRequest::at_index(LogIndex(index.0 - 1));
    let oneids = Vec::from_iter(owners.keys().copied());
    let fields = [Field::Condition(expr.to_owned())];
    let found = match PeopleReader::at(context.clone(), &read).await {
        Ok(reader) => reader.read(&oneids, &fields).await,
        Err(error) => Err(error),
    };
    // The index has just expired, or one of the segment's tags had no values yet.
    let unreadable = [ErrorKind::Expired, ErrorKind::NotFound, ErrorKind::Invalid];
    let found = match found {
        Err(error) if unreadable.contains(&error.kind()) => Vec::new(),
        other => other?,
    };
    let members = found.iter().zip(owners.values()).filter(|(person, _)| {
        let person = person.as_ref();
        person.is_some_and(|person| person.values == [Value::Bool(true)])
    });
    Ok(members.map(|(_, owner)| *owner).collect())
}
