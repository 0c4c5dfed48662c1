//! From the rows that are left of people to the entry that settles them: who they are without a
//! load that was undone.
//!
//! Owns which rows go where. Who is who is decided by [`tagma_identity::operate::regroup`]. Rows
//! that keep their person and what they came in under stay where they lie. A child row whose
//! origin means no person any more waits for a parent, because it may belong to another load.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use tagma_cells::columns::Ids;
use tagma_core::{
    ErrorKind, LogIndex, OneId, ShardId, Term,
    catalog::{PeopleOperation, ProducerId, SettledPeople},
    id::RowSeq,
    journal::{BUILT_IN, Departure, IDENTITIES, MERGES, SectionParts},
    schema::Name,
};
use tagma_identity::{
    IdentityMap, LayerBuilder, Placement,
    operate::{self, Regrouped, RowsLeft},
};

use super::{
    entry::BuiltPeople,
    erase::check_not_erased,
    moved_rows::{Address, MovedRows, unreadable},
    operations::table,
    people_rows::{About, ArrowResult, Batch, PeopleContext, Rows, known, read_all},
};
use crate::{
    Error, Result,
    write::{
        build::created_people,
        built_in_rows::{Identities, Merges},
    },
};

/// People of one shard who may not be the same without an undone load.
#[derive(Debug, Clone)]
pub struct AffectedPeople {
    /// The load.
    pub load: ProducerId,
    /// Living people into or out of whom no merge is pending, ascending.
    pub people: Vec<OneId>,
    /// Index at which they were looked at.
    pub read_at: LogIndex,
    /// All their rows, (table, Arrow IPC stream): `oneid`, `_seq`, `_origin`, `_ids`, the columns.
    /// Rows of other people are ignored.
    pub tables: Vec<(Name, Bytes)>,
    /// Whether rows of declared tables have only those four columns, and so cannot be moved.
    pub hidden_only: bool,
}

/// Lays out the entry that settles people upon `map`, staged layers included; `None` where nothing
/// has to change. With [`AffectedPeople::hidden_only`], people whose rows must move are skipped and
/// returned beside the entry, ascending.
///
/// # Errors
/// Corrupt where the rows are not as workers send them; those of the identity map.
pub fn build_settling(
    touched: &AffectedPeople,
    ground: &PeopleContext,
    map: &IdentityMap,
    place: (Term, u64),
) -> Result<(Option<BuiltPeople>, Vec<OneId>)> {
    check_not_erased(map, touched.people.iter().copied())?;
    let mut tables = read_all(&touched.tables, ground)?;
    let placement = map.placement(ground.shard_count);
    let mut placement = placement.map_err(|error| Error::wrap(error.kind(), &error))?;
    let mut layer = LayerBuilder::new(ground.shard_count, map.creation_count());
    let mut left = rows_left(touched, &tables, ground)?;
    let mut deferred = BTreeSet::new();
    if touched.hidden_only {
        deferred = with_loose_children(&tables);
        deferred.retain(|person| left.remove(person).is_some());
    }
    let (people, mut skipped) = regroup(touched, left, map, (&mut placement, &mut layer))?;
    skipped.extend(deferred);
    skipped.sort_unstable();
    if people.is_empty() {
        return Ok((None, skipped));
    }
    if touched.hidden_only {
        // Of the other rows, only those addressed by OneID are affected: they may be dropped.
        let is_declared = |rows: &&mut Rows<'_>| !BUILT_IN.contains(&rows.table.as_str());
        for rows in tables.iter_mut().filter(is_declared) {
            rows.batches.retain(Batch::is_addressed_by_oneid);
        }
    }
    let mut settling = RepairEntry::of(people, &tables);
    settling.leave(touched.read_at);
    for rows in &tables {
        settling
            .take(rows)
            .map_err(|e| unreadable(rows.table, &e))?;
    }
    let told = settling.tell(&tables);
    told.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    let layer = layer.finish();
    let layer = layer.map_err(|error| Error::wrap(error.kind(), &error))?;
    let created = created_people(layer.people());
    for people in &created {
        let section = settling.sections.entry(people.shard).or_default();
        section.created = Some(*people);
    }
    let mut built = BuiltPeople::new(place, layer, &settling.sections);
    built.entry.created = created;
    built.entry.read_at = touched.read_at;
    built.entry.operation = Some(PeopleOperation::Settle {
        load: touched.load,
        people: settling.counts(),
    });
    Ok((Some(built), skipped))
}

/// What the remaining rows of each person name.
fn rows_left(
    touched: &AffectedPeople,
    tables: &[Rows<'_>],
    ground: &PeopleContext,
) -> Result<BTreeMap<OneId, RowsLeft>> {
    let none = touched.people.iter().map(|one| (*one, RowsLeft::default()));
    let mut left: BTreeMap<OneId, RowsLeft> = none.collect();
    for rows in tables.iter().filter(|rows| rows.about.is_none()) {
        // Rows that were addressed by OneID neither keep a person alive nor link identifiers.
        for batch in rows.batches.iter().filter(|b| !b.is_addressed_by_oneid()) {
            let ids = Ids::of(&batch.rows);
            for (row, (person, origin)) in batch.places.iter().enumerate() {
                if let Some(left) = left.get_mut(person) {
                    left.add(*origin, ids.row(row));
                }
            }
        }
    }
    let plain = ground.plain_identifiers(tables);
    for plain in plain.map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))? {
        if let Some(left) = left.get_mut(&plain.person) {
            for digest in &plain.digests {
                left.add_digest(plain.hash, digest.hash);
            }
        }
    }
    Ok(left)
}

/// The people who have a child row under an origin that no evidence has. Only such a child can lose
/// its person in a repair that moves no other row.
fn with_loose_children(tables: &[Rows<'_>]) -> BTreeSet<OneId> {
    let children = tables.iter().filter(|rows| rows.is_child);
    let batches = children.flat_map(|rows| &rows.batches);
    let mut loose = BTreeSet::from_iter(batches.flat_map(|batch| &batch.places));
    if loose.is_empty() {
        return BTreeSet::new();
    }
    let declared = tables.iter().filter(|rows| rows.about.is_none());
    let batches = declared.flat_map(|rows| &rows.batches);
    let evidence = batches.filter(|batch| !batch.is_addressed_by_oneid());
    for place in evidence.flat_map(|batch| &batch.places) {
        loose.remove(place);
    }
    loose.into_iter().map(|(person, _)| *person).collect()
}

/// Who people are by the rows that are left, without those who are as before; and who is skipped.
fn regroup(
    touched: &AffectedPeople,
    left: BTreeMap<OneId, RowsLeft>,
    map: &IdentityMap,
    (placement, layer): (&mut Placement, &mut LayerBuilder),
) -> Result<(BTreeMap<OneId, Regrouped>, Vec<OneId>)> {
    let (mut changed, mut skipped) = (BTreeMap::new(), Vec::new());
    for (person, left) in left {
        let output = (&mut *placement, &mut *layer);
        let regrouped = if touched.hidden_only {
            operate::regroup_in_place(map, person, left, output)
        } else {
            operate::regroup(map, person, left, output).map(Some)
        };
        match regrouped.map_err(|error| Error::wrap(error.kind(), &error))? {
            None => skipped.push(person),
            Some(regrouped) if regrouped.is_as_before() => {}
            Some(regrouped) => drop(changed.insert(person, regrouped)),
        }
    }
    Ok((changed, skipped))
}

/// The entry in the making.
struct RepairEntry {
    people: BTreeMap<OneId, Regrouped>,
    /// Of people who stay: rows that came in under these leave, to come back under another origin
    /// or to go to somebody else.
    moving: BTreeMap<OneId, BTreeSet<OneId>>,
    sections: BTreeMap<ShardId, SectionParts>,
}

impl RepairEntry {
    fn of(people: BTreeMap<OneId, Regrouped>, tables: &[Rows<'_>]) -> Self {
        let mut settling = Self {
            people,
            moving: BTreeMap::new(),
            sections: BTreeMap::new(),
        };
        let batches = tables
            .iter()
            .flat_map(|rows| rows.batches.iter().map(|batch| (rows.about, batch)));
        for (about, batch) in batches {
            let follows_oneid = batch.is_addressed_by_oneid();
            for (row, place) in batch.places.iter().enumerate() {
                let address = settling.address(about, batch, row);
                // A row that follows a OneID leaves with it: it is dropped, or a child waits.
                let is_dropped = follows_oneid && settling.people.contains_key(&place.0);
                if address.map_or(is_dropped, |address| address != *place) {
                    let origins = settling.moving.entry(place.0).or_default();
                    origins.insert(place.1);
                }
            }
        }
        settling
    }

    /// Whose a row is from now on; `None` where its person is as before, or it is nobody's.
    fn address(&self, about: Option<About>, batch: &Batch, row: usize) -> Option<Address> {
        let (person, origin) = batch.places[row];
        let person = self.people.get(&person)?;
        match about {
            None if batch.is_addressed_by_oneid() => Some((person.meaning(origin)?, origin)),
            None => person.row(origin, Ids::of(&batch.rows).row(row)),
            Some(About::Identifiers) => person.marked(origin, batch.identifiers[row]?.mark()),
            Some(About::Merges) => Some((person.meaning(origin)?, origin)),
        }
    }

    /// Whether rows of a person that came in under an origin leave it.
    fn leaves(&self, (person, origin): Address) -> bool {
        let is_gone = |regrouped: &Regrouped| regrouped.is_gone();
        let moving = self.moving.get(&person);
        self.people.get(&person).is_some_and(is_gone)
            || moving.is_some_and(|origins| origins.contains(&origin))
    }

    /// Who lives from now on, and which rows leave whom.
    fn leave(&mut self, read_at: LogIndex) {
        for (person, regrouped) in &self.people {
            let whole = Departure::of_all(person.ordinal());
            let some = self.moving.get(person).map(|origins| Departure {
                origins: Some(origins.iter().copied().collect()),
                below: Some(RowSeq::end_of(read_at).0),
                ..whole.clone()
            });
            let left = if regrouped.is_gone() {
                Some(whole)
            } else {
                some
            };
            if let Some(left) = left {
                let section = self.sections.entry(person.shard()).or_default();
                section.people.left.push(left);
            }
            for revived in &regrouped.revived {
                let section = self.sections.entry(revived.shard()).or_default();
                section.people.revived.push(revived.ordinal());
            }
        }
    }

    /// Takes the rows that leave along to whom they go.
    fn take(&mut self, rows: &Rows<'_>) -> ArrowResult<()> {
        let mut moved = MovedRows::default();
        for batch in &rows.batches {
            let addresses = batch.places.iter().enumerate().map(|(row, place)| {
                let leaves = self.leaves(*place);
                leaves
                    .then(|| self.address(rows.about, batch, row))
                    .flatten()
            });
            let addresses: Vec<Option<Address>> = addresses.collect();
            moved.add(&batch.rows, &addresses)?;
            if rows.is_child {
                let waiting = batch.places.iter().zip(&addresses).map(|(place, address)| {
                    (address.is_none() && self.leaves(*place)).then(|| place.0.shard())
                });
                moved.add_waiting(&batch.rows, &Vec::from_iter(waiting))?;
            }
        }
        for (shard, stream) in moved.finish()? {
            let section = self.sections.entry(shard).or_default();
            section.moved.push((rows.table.clone(), stream));
        }
        Ok(())
    }

    /// What the tables about people learn: of identifiers that are nobody's while the rows that
    /// told of them stay, and of people who are one by other rows than before.
    fn tell(&mut self, tables: &[Rows<'_>]) -> ArrowResult<()> {
        let mut identities: BTreeMap<ShardId, Identities> = BTreeMap::new();
        let mut merges: BTreeMap<ShardId, Merges> = BTreeMap::new();
        let mut number = 0;
        let mut next = || {
            number += 1;
            number - 1
        };
        let mut wanted = Vec::new();
        for (person, regrouped) in &self.people {
            wanted.extend(regrouped.unbound.iter().map(|one| (*person, one.hash)));
        }
        wanted.sort_unstable();
        let known = known(tables, &wanted)?;
        for (person, regrouped) in &self.people {
            for unbound in &regrouped.unbound {
                let place = wanted.binary_search(&(*person, unbound.hash));
                let told = place.ok().and_then(|place| known[place]);
                let told = told.filter(|(_, origin)| !self.leaves((*person, *origin)));
                if let Some(((kind, value), origin)) = told {
                    let name = (kind.to_owned(), value.to_owned());
                    let rows = identities.entry(person.shard()).or_default();
                    rows.push_unbound(name, unbound.hash, (*person, origin), next());
                }
            }
            for (loser, survivor) in &regrouped.joined {
                let rows = merges.entry(survivor.shard()).or_default();
                rows.push_said(*loser, *survivor, next());
            }
        }
        for (shard, rows) in identities {
            let section = self.sections.entry(shard).or_default();
            section.tables.push(table(IDENTITIES, &rows.into_batch()?)?);
        }
        for (shard, rows) in merges {
            let section = self.sections.entry(shard).or_default();
            section.tables.push(table(MERGES, &rows.into_batch()?)?);
        }
        Ok(())
    }

    fn counts(&self) -> SettledPeople {
        let mut counts = SettledPeople::default();
        for regrouped in self.people.values() {
            counts.add(&regrouped.counts());
        }
        counts
    }
}

#[cfg(test)]
#[path = "undo_repair_tests.rs"]
mod tests;
