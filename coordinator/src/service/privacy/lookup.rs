//! Finds what an erasure covers: people, their identifiers, dead letters and definitions.

use std::collections::{BTreeSet, HashMap, HashSet, hash_map::Entry};

use futures::future::try_join_all;
use tagma_core::{
    ErrorKind, LogIndex, OneId, ToMessage,
    catalog::{Catalog, Command},
    message,
    row_changes::{RelatedRows, RowSet},
};
use tagma_identity::{IdentifierHash, IdentityMap, Normalized, TypeRule};
use tagma_journal::IdentifierScanner;
use tagma_privacy::{Lookup, Person, quoted_literals, redacted_definitions};

use super::hide::parent_keys;
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    service::{
        Context,
        identity::lookup::{IdentityService, PersonName, type_rule},
        ingest::{dead_letters::DeadLetter, erasure::find_dead_letters},
        read::{
            child_placement::related_tables,
            point::{ReadPoint, ReadRequest},
        },
    },
};

/// The maximum number of recent undos that are searched for the former owner of an identifier that
/// no person has now.
const UNDOS_MAX: usize = 64;

/// The identity map with everything that was acknowledged before the call.
pub(super) async fn current_map(context: &Context) -> Result<IdentityMap> {
    context.in_touch()?;
    let index = context.read_index().await?;
    context.directory.reached_soon(index).await?;
    Ok(context.directory.snapshot())
}

/// What each of `names` refers to now, with one result for an identifier and for each digest of it.
pub(super) async fn look_up(context: &Context, names: Vec<String>) -> Result<Vec<Vec<Lookup>>> {
    let (map, context) = (current_map(context).await?, context.clone());
    let lookups = tokio::task::spawn_blocking(move || {
        let (catalog, mut rules) = (context.catalog(), HashMap::new());
        let before_undos = before_undos(&catalog, map.index());
        let lookups = names.iter().map(|name| match PersonName::parse(name) {
            Ok(PersonName::OneId(oneid)) => Ok(vec![by_oneid(&map, &catalog, oneid)?]),
            Ok(PersonName::Identifier(kind, raw)) => {
                let rule = match rules.entry(kind.clone()) {
                    Entry::Occupied(known) => known.into_mut(),
                    Entry::Vacant(new) => new.insert(type_rule(&catalog, &kind)?),
                };
                // The slower call has the message for an unusable value.
                let identity = || IdentityService::new(context.clone());
                let checked = || identity().identifier(&kind, &raw).map(|one| vec![one.hash]);
                match hashes_of(&context, rule, &raw).map_or_else(checked, Ok) {
                    Ok(forms) => by_forms(&map, &forms, &before_undos),
                    Err(error) => Ok(vec![Lookup::Invalid(error.to_message())]),
                }
            }
            Err(error) => Ok(vec![Lookup::Invalid(error.to_message())]),
        });
        lookups.collect()
    });
    let lookups = lookups.await;
    lookups.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
}

/// The hashes of a usable value and of its digests.
fn hashes_of(context: &Context, rule: &TypeRule, raw: &str) -> Option<Vec<IdentifierHash>> {
    let Normalized::Value(value) = rule.normalize(raw) else {
        return None;
    };
    let forms = rule.identifiers(context.directory.key(), &value);
    Some(forms.map(|form| form.hash).collect())
}

fn by_oneid(map: &IdentityMap, catalog: &Catalog, oneid: OneId) -> Result<Lookup> {
    let shard = usize::from(oneid.shard().get()) - 1;
    let next = catalog.people.next_ordinal.get(shard);
    if next.is_none_or(|next| oneid.ordinal() >= *next) {
        return Ok(Lookup::UnknownOneId);
    }
    if map.is_erased(oneid) {
        return Ok(Lookup::ErasedOneId);
    }
    person(map, oneid).map(Lookup::Person)
}

/// The indexes just before the newest undos up to `through`, newest first.
fn before_undos(catalog: &Catalog, through: LogIndex) -> Vec<LogIndex> {
    let undos = catalog.producers.values();
    let undos = undos.filter_map(|producer| Some(producer.load.as_ref()?.undone?.index));
    let undos = BTreeSet::from_iter(undos.filter(|index| *index <= through));
    let newest = undos.into_iter().rev().take(UNDOS_MAX);
    newest.map(|index| LogIndex(index.0 - 1)).collect()
}

fn by_forms(
    map: &IdentityMap,
    forms: &[IdentifierHash],
    before_undos: &[LogIndex],
) -> Result<Vec<Lookup>> {
    if forms.iter().any(|hash| is_shared(map, *hash)) {
        return Ok(vec![Lookup::Invalid(message!(
            "erasure_identifier_shared",
            "several people share this identifier: name the person by another one, or by OneID"
        ))]);
    }
    let lookup = |hash: &IdentifierHash| by_identifier(map, *hash, before_undos);
    forms.iter().map(lookup).collect()
}

fn by_identifier(
    map: &IdentityMap,
    hash: IdentifierHash,
    before_undos: &[LogIndex],
) -> Result<Lookup> {
    let origin = map.lookup(hash);
    if let Some(origin) = origin.map_err(|error| Error::wrap(error.kind(), &error))? {
        return person(map, origin.oneid).map(Lookup::Person);
    }
    let unbound = map.unbound_as_said(hash);
    let unbound = unbound.map_err(|error| Error::wrap(error.kind(), &error))?;
    // An identifier that has since been unbound no longer refers to the person who had it.
    for index in before_undos.iter().filter(|index| unbound <= Some(**index)) {
        let origin = map.lookup_at(hash, *index);
        if let Some(origin) = origin.map_err(|error| Error::wrap(error.kind(), &error))? {
            // A person who still has identifiers is another person, to whom the undone load had
            // wrongly given this identifier.
            let former = person(map, origin.oneid)?;
            if former.identifiers.is_empty() {
                return Ok(Lookup::Undone(former, hash));
            }
        }
    }
    Ok(Lookup::Unowned(hash, map.suppression(hash)))
}

fn is_shared(map: &IdentityMap, hash: IdentifierHash) -> bool {
    map.forest().is_quarantined(hash) || map.forest().sharing().is_shared(hash)
}

/// The person of whom `member` is a part.
pub(super) fn person(map: &IdentityMap, member: OneId) -> Result<Person> {
    let oneid = map.forest().root(member);
    let mut merged = map.forest().subtree(oneid);
    merged.retain(|other| *other != oneid);
    merged.sort_unstable();
    let identifiers = map.identifiers_of(oneid);
    let identifiers = identifiers.map_err(|error| Error::wrap(error.kind(), &error))?;
    Ok(Person {
        oneid,
        merged,
        identifiers: identifiers.iter().map(|known| known.hash).collect(),
    })
}

/// Each person's identifiers as `type:value`, including those that a pending merge will move.
pub(super) async fn identifier_values(
    context: &Context,
    people: &[&Person],
) -> Result<Vec<Vec<String>>> {
    if people.is_empty() {
        return Ok(Vec::new());
    }
    let oneids: Vec<OneId> = people.iter().map(|person| person.oneid).collect();
    context.spend_people(&oneids).await?;
    let read = ReadRequest::linearizable();
    let point = ReadPoint::resolve(context, &read).await?;
    let (map, masker) = (context.directory.snapshot(), context.masker());
    let mut all = Vec::with_capacity(people.len());
    for person in people {
        let tree = [&person.oneid].into_iter().chain(&person.merged);
        let holders = tree.map(|member| map.forest().alias_at(*member, point.index));
        let holders = BTreeSet::from_iter(holders).into_iter();
        let read = |holder| (context.router).identifiers(&point.catalog, point.index, holder);
        let found = try_join_all(Vec::from_iter(holders.map(read))).await?;
        let mut values = Vec::new();
        for (kind, mut value) in found.into_iter().flatten().flatten() {
            masker.mask(&kind, &mut value);
            values.push(format!("{kind}:{value}"));
        }
        all.push(values);
    }
    Ok(all)
}

/// The dead letters that contain one of the identifiers, or are children of a row that one of their
/// owners has. Shared identifiers are ignored, because they may be another person's.
pub(super) async fn dead_letters(
    context: &Context,
    identifiers: &[IdentifierHash],
) -> Result<Vec<DeadLetter>> {
    let map = context.directory.snapshot();
    let mut own = identifiers.to_vec();
    own.retain(|hash| !is_shared(&map, *hash));
    if own.is_empty() {
        return Ok(Vec::new());
    }
    let keys = own_parent_keys(context, &map, &own).await?;
    own.extend(keys);
    find_dead_letters(context, &own).await
}

/// The hashes of the parent keys that the owners of `identifiers` have now.
#[tagma_macros::boxed]
async fn own_parent_keys(
    context: &Context,
    map: &IdentityMap,
    identifiers: &[IdentifierHash],
) -> Result<BTreeSet<IdentifierHash>> {
    let catalog = context.catalog();
    if related_tables(&catalog).is_empty() {
        return Ok(BTreeSet::new());
    }
    let mut roots = BTreeSet::new();
    for hash in identifiers {
        let origin = map.lookup(*hash);
        let origin = origin.map_err(|error| Error::wrap(error.kind(), &error))?;
        roots.extend(origin.map(|origin| map.forest().root(origin.oneid)));
    }
    let mut oneids = Vec::new();
    for root in roots {
        oneids.extend(map.forest().subtree(root).into_iter().map(OneId::get));
    }
    if oneids.is_empty() {
        return Ok(BTreeSet::new());
    }
    oneids.sort_unstable();
    let people = RowSet::of(&oneids);
    let wanted = RelatedRows::OwnParents { people };
    parent_keys(context, &catalog, &wanted).await
}

/// The definitions with a literal that is one of the identifiers, such as `segment vip`.
pub(super) async fn definitions_quoting(
    context: &Context,
    identifiers: &[IdentifierHash],
) -> Result<BTreeSet<String>> {
    let erased: HashSet<IdentifierHash> = identifiers.iter().copied().collect();
    let context = context.clone();
    let definitions = tokio::task::spawn_blocking(move || {
        let catalog = context.catalog();
        let types = catalog.identifiers.values();
        let rules = types.filter_map(|one| TypeRule::among(one, &catalog.identifiers).ok());
        let rules: Vec<TypeRule> = rules.collect();
        let mut literals = quoted_literals(&catalog);
        literals.retain(|literal, _| {
            let hashes = rules.iter();
            let hashes = hashes.filter_map(|one| hashes_of(&context, one, literal));
            hashes.flatten().any(|hash| erased.contains(&hash))
        });
        literals.into_values().flatten().collect()
    });
    let definitions = definitions.await;
    definitions.map_err(|error| Error::wrap(ErrorKind::Internal, &error))
}

/// Removes erased identifiers from the versions of segments and templates that no index reads.
pub(super) async fn redact_earlier_definitions(context: &Context) -> Result<()> {
    let (map, blocking) = (current_map(context).await?, context.clone());
    let replacement = tokio::task::spawn_blocking(move || {
        let catalog = blocking.catalog();
        let scanner = IdentifierScanner::new(&catalog.identifiers, blocking.directory.key());
        // An error is ignored here: an unreadable identity map fails the later steps of the purge.
        let is_erased = |hash| map.is_erased_identifier(hash).unwrap_or(false);
        redacted_definitions(&catalog, &|literal| {
            scanner.in_value(literal).into_iter().any(is_erased)
        })
    });
    let replacement = replacement.await;
    let replacement = replacement.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    if let Some(replacement) = replacement {
        let command = Command::ReplaceObjects(Box::new(replacement));
        propose_accepted(&context.raft, command, None).await?;
    }
    Ok(())
}
