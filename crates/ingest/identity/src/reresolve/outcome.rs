//! `Outcome`: the result of re-resolving some people, by row and by person.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use tagma_core::catalog::ReresolvedPeople;
use tagma_core::id::RowSeq;
use tagma_core::{LogIndex, OneId};

use super::owners::{Found, Owners};
use super::resolved::Resolved;
use super::{Error, Joined, Past, PastRow};
use crate::forest::{Forest, ForestChange};
use crate::key::IdentifierHash;
use crate::layer::{LayerBuilder, NewIdentifier};
use crate::map::{Attached, IdentityMap};
use crate::resolve::{Placement, RecordIdentifier, Rules};

/// The result of a re-resolution. The layer that was built with it applies the change.
#[derive(Debug, Default)]
pub struct Outcome {
    /// The existing people whose rows or identifiers change.
    pub changed: BTreeSet<OneId>,
    /// The people whose rows change or who are merged away, so that their rows must be rewritten.
    pub rewritten: BTreeSet<OneId>,
    /// The people who no longer exist, because they are merged away.
    pub gone: BTreeSet<OneId>,
    /// People who were merged away and are alive again.
    pub revived: Vec<OneId>,
    /// Newly created people.
    pub created: Vec<OneId>,
    /// The new merges.
    pub joined: Vec<Joined>,
    /// For each person who is split, the people who now have their rows and identifiers.
    pub split: BTreeMap<OneId, BTreeSet<OneId>>,
    /// Identifiers that were unattached and are now attached.
    pub attached: Vec<NewIdentifier>,
    /// Identifiers that are now unbound.
    pub unbound: Vec<NewIdentifier>,
    /// For each row, its previous person and its new state.
    pub(super) rows: BTreeMap<RowSeq, (OneId, RowAfter)>,
    /// The new person and origin of each identifier.
    pub(super) identifiers: BTreeMap<IdentifierHash, (OneId, OneId)>,
    /// The forest after the change.
    pub(super) forest: Forest,
}

/// A row's person and identifiers after a re-resolution.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowAfter {
    /// The person who has the row afterwards.
    pub person: OneId,
    /// Its new origin.
    pub origin: OneId,
    /// The identifiers that resolution uses.
    pub kept: Vec<RecordIdentifier>,
    /// The identifiers that the rules of their types dropped.
    pub left_out: Vec<RecordIdentifier>,
}

impl Outcome {
    /// The new state of a row.
    pub fn row(&self, seq: RowSeq) -> Option<&RowAfter> {
        self.rows.get(&seq).map(|(_, row)| row)
    }

    /// The rows of the people in `rewritten`, in order of arrival.
    pub fn rewritten_rows(&self) -> impl Iterator<Item = (RowSeq, &RowAfter)> {
        let rows = self.rows.iter();
        let rows = rows.filter(|(_, (person, _))| self.rewritten.contains(person));
        rows.map(|(seq, (_, row))| (*seq, row))
    }

    /// The new person and origin of an identifier; `None` if it is unattached.
    pub fn identifier(&self, hash: IdentifierHash) -> Option<(OneId, OneId)> {
        self.identifiers.get(&hash).copied()
    }

    /// The person to whom a OneID resolves after the change.
    pub fn meaning(&self, origin: OneId) -> OneId {
        self.forest.root(origin)
    }

    /// The counts for the re-resolution's report.
    pub fn counts(&self) -> ReresolvedPeople {
        ReresolvedPeople {
            merged: self.gone.len() as u64,
            split: self.split.len() as u64,
            created: (self.created.len() + self.revived.len()) as u64,
            changed: self.changed.len() as u64,
            kept: 0,
        }
    }
}

/// Re-resolves the people in `past` as if `rules` had applied from the start. Adds the identity
/// changes to `layer`, and advances `placement` for each new person.
///
/// No merge into or out of the people may be pending.
///
/// # Errors
/// If the map cannot be read; Exhausted if a shard is full.
pub fn reresolve(
    map: &IdentityMap,
    rules: &Rules,
    past: &Past,
    (placement, layer): (&mut Placement, &mut LayerBuilder),
) -> Result<Outcome, Error> {
    let mut identifiers = Vec::new();
    for person in &past.people {
        identifiers.extend(map.identifiers_of(*person)?);
    }
    identifiers.sort_unstable_by_key(|one| (one.index.is_none(), one.index, one.hash));
    let mut past = Cow::Borrowed(past);
    if !past.digests.is_empty() {
        past.to_mut().add_digests(map)?;
    }
    let resolved = resolve_without_shared(map, rules, &mut past, &identifiers, layer)?;
    let past = past.as_ref();
    let mut found = Found {
        map,
        past,
        identifiers: &identifiers,
        resolved,
    };
    let owners = found.owners((placement, &mut *layer))?;
    let mut after = After {
        map,
        past,
        resolved: found.resolved,
        outcome: Outcome::default(),
        owners,
    };
    after.rows();
    after.identifiers(&identifiers, layer);
    Ok(after.finish())
}

/// Replays the rows as if every identifier that exceeds its sharing limit had always been blocked,
/// so that it does not link even its first values. Adds these identifiers to `past.blocked`, and
/// their quarantine and all changed link counts to `layer`.
fn resolve_without_shared(
    map: &IdentityMap,
    rules: &Rules,
    past: &mut Cow<'_, Past>,
    identifiers: &[Attached],
    layer: &mut LayerBuilder,
) -> Result<Resolved, Error> {
    let sharing = map.forest().sharing();
    let attached = identifiers.iter().map(|one| one.hash);
    let mut shared: Vec<_> = attached.filter(|hash| sharing.is_shared(*hash)).collect();
    let resolved = loop {
        if !shared.is_empty() {
            past.to_mut().blocked.extend(shared.drain(..));
        }
        if !past.digests.is_empty() {
            let blocked = past.with_forms(&past.blocked);
            past.to_mut().blocked = blocked;
        }
        let resolved = Resolved::of(map, rules, past)?;
        for (_, value) in resolved.sharing.shared_after(LogIndex::ZERO) {
            shared.push(value.identifier);
            if !map.forest().is_quarantined(value.identifier) {
                layer.change(ForestChange::Shared(value));
            }
        }
        if shared.is_empty() {
            break resolved;
        }
    };
    for (identifier, stronger_type, count) in resolved.sharing.all_links() {
        if sharing.links(identifier, stronger_type) != count {
            layer.change(ForestChange::Linked {
                identifier,
                stronger_type,
                count,
            });
        }
    }
    Ok(resolved)
}

/// Builds an [`Outcome`].
struct After<'a> {
    map: &'a IdentityMap,
    past: &'a Past,
    resolved: Resolved,
    owners: Owners,
    outcome: Outcome,
}

impl After<'_> {
    /// The new person and origin of a row or identifier that the replay has put in `group`. One
    /// without a group goes to the person to whom its origin resolves.
    fn place(&self, group: Option<usize>, origin: OneId) -> (OneId, OneId) {
        let meant = self.owners.forest.root(origin);
        let owner = group.and_then(|group| self.owners.of(self.resolved.person(group)));
        match owner {
            Some(owner) if owner != meant => (owner, owner),
            _ => (meant, origin),
        }
    }

    fn rows(&mut self) {
        for (number, row) in self.past.rows.iter().enumerate() {
            let (person, origin) = self.place(self.resolved.rows[number], row.origin);
            let kept = std::mem::take(&mut self.resolved.kept[number]);
            let after = RowAfter {
                person,
                origin,
                left_out: left_out(row, &kept, &self.resolved.left_out[number], self.past),
                kept,
            };
            if !is_same(row, &after) {
                self.outcome.rewritten.insert(row.person);
            }
            self.note(row.person, person);
            self.outcome.rows.insert(row.seq, (row.person, after));
        }
    }

    /// Records that a row or identifier of `person` now belongs to `owner`.
    fn note(&mut self, person: OneId, owner: OneId) {
        let parts = self.outcome.split.entry(person).or_default();
        parts.insert(owner);
        if person != owner {
            self.outcome.changed.extend([person, owner]);
            self.outcome.rewritten.insert(person);
        }
    }

    /// Gives each identifier to the person whom the replay assigns it to. Unbinds those that rows
    /// name but the rules no longer keep.
    fn identifiers(&mut self, known: &[Attached], layer: &mut LayerBuilder) {
        let named = self.past.rows.iter().flat_map(PastRow::named);
        let named: BTreeMap<IdentifierHash, u16> =
            named.map(|one| (one.hash, one.type_number)).collect();
        let mut fresh = self.resolved.identifiers.clone();
        for known in known {
            let identifier = NewIdentifier {
                hash: known.hash,
                type_number: known.type_number,
                origin: known.origin,
            };
            let person = self.map.forest().root(known.origin);
            let group = fresh.remove(&known.hash);
            if group.is_none() && named.contains_key(&known.hash) {
                layer.unbind(identifier);
                self.outcome.unbound.push(identifier);
                self.outcome.changed.insert(person);
                self.outcome.rewritten.insert(person);
                continue;
            }
            let (owner, origin) = self.place(group, known.origin);
            if origin != known.origin {
                layer.attach(NewIdentifier {
                    origin,
                    ..identifier
                });
            }
            self.note(person, owner);
            self.outcome.identifiers.insert(known.hash, (owner, origin));
        }
        for (hash, group) in fresh {
            let owner = self.owners.of(self.resolved.person(group));
            let (Some(owner), Some(type_number)) = (owner, named.get(&hash)) else {
                continue;
            };
            let identifier = NewIdentifier {
                hash,
                type_number: *type_number,
                origin: owner,
            };
            layer.attach(identifier);
            self.outcome.attached.push(identifier);
            self.outcome.changed.insert(owner);
            self.outcome.identifiers.insert(hash, (owner, owner));
        }
    }

    fn finish(mut self) -> Outcome {
        let people = &self.past.people;
        let forest = &self.owners.forest;
        let is_gone = |person: &&OneId| forest.root(**person) != **person;
        let outcome = &mut self.outcome;
        outcome.gone = people.iter().filter(is_gone).copied().collect();
        outcome.changed.retain(|person| people.contains(person));
        outcome.split.retain(|_, parts| parts.len() > 1);
        // The rows of unchanged people need no rewrite: they already record all that matters.
        let (changed, gone) = (&outcome.changed, &outcome.gone);
        outcome.rewritten.retain(|person| changed.contains(person));
        outcome.rewritten.extend(gone);
        outcome.created = self.owners.created;
        outcome.revived = self.owners.revived;
        outcome.joined = self.owners.joined;
        outcome.forest = self.owners.forest;
        self.outcome
    }
}

/// The row's identifiers that the rules of their types have dropped, now or earlier. As in a load,
/// those dropped for a merge's size, a separation or an ordinary quarantine are not recorded.
fn left_out(
    row: &PastRow,
    kept: &[RecordIdentifier],
    now: &[RecordIdentifier],
    past: &Past,
) -> Vec<RecordIdentifier> {
    let has = |list: &[RecordIdentifier], one: &RecordIdentifier| {
        list.iter().any(|other| other.hash == one.hash)
    };
    let stays = |one: &&RecordIdentifier| {
        let is_lost = has(now, one) || has(&row.left_out, one) || past.blocked.contains(&one.hash);
        is_lost && !has(kept, one)
    };
    row.named().filter(stays).copied().collect()
}

fn is_same(row: &PastRow, after: &RowAfter) -> bool {
    let hashes = |list: &[RecordIdentifier]| -> BTreeSet<IdentifierHash> {
        list.iter().map(|one| one.hash).collect()
    };
    (row.person, row.origin) == (after.person, after.origin)
        && hashes(&row.kept) == hashes(&after.kept)
        && hashes(&row.left_out) == hashes(&after.left_out)
}
