//! What an operator changes about people, as an entry of the chain.
//!
//! Owns how a person is named at that place in the log, and what the built-in tables learn. Decides
//! nothing itself: [`tagma_identity::operate`] says what can be.

use std::{collections::BTreeMap, sync::Arc};

use arrow::{array::RecordBatch, error::ArrowError, ipc::writer::StreamWriter};
use tagma_core::{
    Diagnostic, ErrorKind, LogIndex, OneId, ShardId, Term, ToMessage,
    catalog::{
        Catalog, CreatedPeople, DeleteTable, DropTable, PeopleList, PeopleOperation, ProducerId,
        Replacement, TableDeletion, TrashedTable,
    },
    journal::{DeletionStep, IDENTITIES, MERGES, Retraction, SectionParts},
    limits::ORIGINS_PER_UNMERGE,
    message,
    row_changes::RowChange,
    schema::Name,
};
use tagma_identity::{IdentifierHash, IdentityMap, Layer, LayerBuilder, operate};

use super::{entry::BuiltPeople, erase::erase};
use crate::{
    COPY_PRODUCER, CoveredRows, Erasure, Error, Result,
    write::built_in_rows::{Identities, Merges},
};

/// What an operator asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PeopleChange {
    /// Two people become one.
    Merge(NamedPerson, NamedPerson),
    /// The merge of a person is undone: of the OneID, or of the one that an identifier came to
    /// first.
    Unmerge(NamedPerson),
    /// Two people may be joined again.
    Lift(NamedPerson, NamedPerson),
    /// An identifier becomes nobody's, in all of these forms. The first is the one that was named.
    Unbind(Vec<NamedIdentifier>),
    /// An identifier leaves quarantine, in all of these forms.
    Release(Vec<NamedIdentifier>),
    /// A load is undone: its rows are nobody's.
    Retract(ProducerId),
    /// A table is deleted: its rows no longer count.
    DeleteTable(DeleteTable),
    /// The rows of a deleted table are removed.
    DropTable(DropTable),
    /// A table moves to the trash.
    TrashTable(DeleteTable),
    /// The table with this stored name leaves the trash.
    RestoreTable(Name),
    /// The contents of a table are replaced.
    Replace(Replacement),
    /// Some loads replace a part of a table.
    Cover(Arc<CoveredRows>),
    /// People are erased.
    Erase {
        /// The request.
        erasure: Box<Erasure>,
        /// The people of shared values that were quarantined up to this index have been split.
        split_through: LogIndex,
    },
    /// The suppression of identifiers ends.
    LiftSuppression(Vec<IdentifierHash>),
    /// OneIDs are used up without becoming people, until so many have been created in total.
    SkipOneIds(u64),
}

impl PeopleChange {
    /// The table whose rows it removes or restores.
    pub fn table<'a>(&'a self, catalog: &'a Catalog) -> Option<&'a Name> {
        match self {
            Self::Retract(load) => Some(&catalog.producers.get(load)?.load.as_ref()?.table),
            Self::DeleteTable(delete) | Self::TrashTable(delete) => Some(&delete.table),
            Self::RestoreTable(stored) => Some(&catalog.trash.get(stored)?.name),
            Self::Replace(planned) => Some(&planned.table),
            Self::Cover(covered) => Some(&covered.table),
            _ => None,
        }
    }
}

/// A person, by whatever name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NamedPerson {
    /// By number.
    OneId(OneId),
    /// By an identifier.
    Identifier(NamedIdentifier),
}

/// An identifier that somebody wrote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedIdentifier {
    /// Its type.
    pub kind: String,
    /// Its normalised value.
    pub value: String,
    /// What the map knows it by.
    pub hash: IdentifierHash,
}

/// What a change is made of before it is laid out.
pub(super) type Parts = (Layer, PeopleOperation, BTreeMap<ShardId, SectionParts>);

/// Lays out a change upon `map`; everything of the chain is applied in `catalog`. `outranked`
/// has the outranked rows after an undo or a replacement, if the table has had table-wide keys.
///
/// # Errors
/// Those of [`operate`], NotFound for a name that nobody has, those of [`Catalog::undoable`].
pub fn build_change(
    change: &PeopleChange,
    outranked: Option<RowChange>,
    catalog: &Catalog,
    map: &IdentityMap,
    place: (Term, u64),
) -> Result<BuiltPeople> {
    let (layer, operation, sections) = match change {
        PeopleChange::Merge(a, b) => merge(map, a, b)?,
        PeopleChange::Unmerge(_) if !catalog.pending_undos.is_empty() => {
            return Err(unsettled(
                "cannot unmerge while identities are being repaired after an undone load",
            ));
        }
        PeopleChange::Unmerge(_) if catalog.running_reresolution().is_some() => {
            return Err(unsettled("cannot unmerge while a re-resolution is running"));
        }
        PeopleChange::Unmerge(person) => unmerge(map, person)?,
        PeopleChange::Lift(a, b) => lift(map, a, b)?,
        PeopleChange::Unbind(forms) => unbind(map, forms)?,
        PeopleChange::Release(forms) => {
            let layer = operate::release(map, &hashes(forms));
            let layer = layer.map_err(|error| refused(&error, forms.first()))?;
            (layer, PeopleOperation::Release, BTreeMap::new())
        }
        PeopleChange::SkipOneIds(total) => skip_oneids(map, catalog, *total)?,
        PeopleChange::Retract(load) => retract(catalog, *load, outranked)?,
        PeopleChange::Replace(planned) => replace(catalog, planned, outranked)?,
        PeopleChange::Cover(covered) => cover(catalog, covered)?,
        PeopleChange::DeleteTable(delete) => delete_table(catalog, delete, place.1)?,
        PeopleChange::DropTable(step) => drop_table(catalog, step)?,
        PeopleChange::TrashTable(delete) => trash_table(catalog, delete, place.1)?,
        PeopleChange::RestoreTable(stored) => restore_table(catalog, stored)?,
        PeopleChange::Erase {
            erasure,
            split_through,
        } => erase(map, catalog, erasure, *split_through)?,
        PeopleChange::LiftSuppression(identifiers) => {
            let layer = operate::lift_suppression(identifiers);
            let layer = layer.map_err(|error| refused(&error, None))?;
            (layer, PeopleOperation::LiftSuppression, BTreeMap::new())
        }
    };
    let layer = match undone_loads(change, catalog).as_slice() {
        [] => layer,
        loads => operate::release_shared(map, loads).map_err(|error| refused(&error, None))?,
    };
    let mut built = BuiltPeople::new(place, layer, &sections);
    if let PeopleOperation::Merge { loser, .. } = operation {
        built.entry.decided = PeopleList::new([loser]);
    }
    built.entry.created = sections.values().filter_map(|one| one.created).collect();
    built.entry.operation = Some(operation);
    Ok(built)
}

/// The loads whose rows a change retracts. The values that they quarantined are released, which is
/// all that such a change does to the identity map.
fn undone_loads(change: &PeopleChange, catalog: &Catalog) -> Vec<u64> {
    match change {
        PeopleChange::Retract(load) => vec![load.0],
        PeopleChange::DeleteTable(delete) => {
            Vec::from_iter(catalog.load_ids(&delete.table).iter().map(|id| id.0))
        }
        _ => Vec::new(),
    }
}

fn skip_oneids(map: &IdentityMap, catalog: &Catalog, total: u64) -> Result<Parts> {
    let shards = catalog.shards.len() as u16;
    let mut placement = map
        .placement(shards)
        .map_err(|error| Error::wrap(error.kind(), &error))?;
    let mut layer = LayerBuilder::new(shards, placement.creation_count);
    let mut sections: BTreeMap<ShardId, SectionParts> = BTreeMap::new();
    while placement.creation_count < total {
        let oneid = placement
            .create()
            .map_err(|error| Error::wrap(error.kind(), &error))?;
        layer.create(oneid);
        let section = sections.entry(oneid.shard()).or_default();
        let created = section.created.get_or_insert(CreatedPeople {
            shard: oneid.shard(),
            first: oneid.ordinal(),
            count: 0,
        });
        created.count += 1;
        section.people.absorbed.push(oneid.ordinal());
    }
    let layer = layer
        .finish()
        .map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    // This operation has no effect of its own, and a backup of any feature level knows it.
    Ok((layer, PeopleOperation::Release, sections))
}

fn merge(map: &IdentityMap, a: &NamedPerson, b: &NamedPerson) -> Result<Parts> {
    let (a, b) = (origin(map, a)?, origin(map, b)?);
    let joined = operate::merge(map, a, b).map_err(|error| refused(&error, None))?;
    let mut rows = Merges::default();
    rows.push_said(joined.loser, joined.survivor, 0);
    let rows = rows.into_batch().and_then(|rows| table(MERGES, &rows));
    let mut section = SectionParts {
        tables: vec![rows.map_err(internal)?],
        ..SectionParts::default()
    };
    // Who gets rows lives, even where a load was undone that had made the person.
    section.people.revived.push(joined.survivor.ordinal());
    let operation = PeopleOperation::Merge {
        loser: joined.loser,
        survivor: joined.survivor,
    };
    let sections = BTreeMap::from([(joined.survivor.shard(), section)]);
    Ok((joined.layer, operation, sections))
}

fn unmerge(map: &IdentityMap, person: &NamedPerson) -> Result<Parts> {
    let loser = origin(map, person)?;
    let parted = operate::unmerge(map, loser).map_err(|error| refused(&error, None))?;
    if parted.origins.len() > ORIGINS_PER_UNMERGE {
        let message = message!(
            "unmerge_too_large",
            "{loser} consists of {count} people, but one unmerge can restore at most {limit}: \
             first unmerge the people who were merged into it",
            loser,
            count = parted.origins.len(),
            limit = ORIGINS_PER_UNMERGE
        );
        return Err(Error::new(ErrorKind::Exhausted, message));
    }
    let mut section = SectionParts::default();
    section.people.revived.push(loser.ordinal());
    let operation = PeopleOperation::Unmerge {
        loser,
        holder: parted.person,
        origins: PeopleList::new(parted.origins),
    };
    let sections = BTreeMap::from([(loser.shard(), section)]);
    Ok((parted.layer, operation, sections))
}

fn lift(map: &IdentityMap, a: &NamedPerson, b: &NamedPerson) -> Result<Parts> {
    let (a, b) = (origin(map, a)?, origin(map, b)?);
    let layer = operate::lift(map, a, b).map_err(|error| refused(&error, None))?;
    let operation = PeopleOperation::Lift {
        first: map.forest().root(a),
        second: map.forest().root(b),
    };
    Ok((layer, operation, BTreeMap::new()))
}

fn hashes(forms: &[NamedIdentifier]) -> Vec<IdentifierHash> {
    forms.iter().map(|form| form.hash).collect()
}

fn unbind(map: &IdentityMap, forms: &[NamedIdentifier]) -> Result<Parts> {
    let unbound = operate::unbind(map, &hashes(forms));
    let unbound = unbound.map_err(|error| refused(&error, forms.first()))?;
    let mut identities: BTreeMap<ShardId, Identities> = BTreeMap::new();
    for (number, form) in (0..).zip(forms) {
        if let Some(one) = unbound.identifiers.iter().find(|one| one.hash == form.hash) {
            let (known, person) = (
                (form.kind.clone(), form.value.clone()),
                map.forest().root(one.origin),
            );
            let rows = identities.entry(person.shard()).or_default();
            rows.push_unbound(known, form.hash, (person, one.origin), number);
        }
    }
    let mut sections: BTreeMap<ShardId, SectionParts> = BTreeMap::new();
    for (shard, rows) in identities {
        let rows = rows.into_batch().and_then(|rows| table(IDENTITIES, &rows));
        let section = sections.entry(shard).or_default();
        section.tables.push(rows.map_err(internal)?);
    }
    let operation = PeopleOperation::Unbind {
        person: unbound.person,
    };
    Ok((unbound.layer, operation, sections))
}

fn replace(catalog: &Catalog, planned: &Replacement, rows: Option<RowChange>) -> Result<Parts> {
    catalog.check_replacement(planned)?;
    let mut rows = rows.unwrap_or_else(|| RowChange::new(planned.table.clone()));
    rows.replaced_before = Some(planned.before);
    let section = SectionParts {
        row_changes: vec![rows],
        ..SectionParts::default()
    };
    let sections = catalog.shards.keys().map(|shard| (*shard, section.clone()));
    let operation = PeopleOperation::Replace(Box::new(planned.clone()));
    Ok((Layer::default(), operation, sections.collect()))
}

/// Every shard hides the covered rows, unless others may have taken their place since they were
/// read: an undo or a replay brings back old rows, and a row gets a new `_seq` when it moves.
fn cover(catalog: &Catalog, covered: &CoveredRows) -> Result<Parts> {
    let table = &covered.table;
    catalog.check_coverage(table, &covered.coverage)?;
    let schema = catalog.table_at(table.as_str(), catalog.applied);
    let can_have_copies = schema.is_some_and(|schema| schema.has_arrivals());
    let copier = catalog
        .stream(COPY_PRODUCER)
        .and_then(|id| catalog.producers.get(&id));
    let has_copies = can_have_copies && copier.is_some_and(|one| one.last_index > covered.read_at);
    if has_copies || !catalog.keys_continue_from(table, covered.read_at) {
        let message = format!("the rows of table `{table}` keep changing: try again");
        return Err(Error::new(ErrorKind::Unavailable, message));
    }
    let rows = RowChange {
        outranked: covered.hidden.clone(),
        ..RowChange::new(table.clone())
    };
    let section = SectionParts {
        row_changes: Vec::from_iter((!rows.outranked.is_empty()).then_some(rows)),
        ..SectionParts::default()
    };
    let sections = catalog.shards.keys().map(|shard| (*shard, section.clone()));
    let operation = PeopleOperation::Cover {
        table: table.clone(),
        coverage: Box::new(covered.coverage.clone()),
    };
    Ok((Layer::default(), operation, sections.collect()))
}

/// Every shard learns where the load's rows are stored, and which rows are hidden without them.
fn retract(catalog: &Catalog, load: ProducerId, mut change: Option<RowChange>) -> Result<Parts> {
    let info = catalog.undoable(load)?;
    let before = catalog.replaced_before(&info.table, Some(load));
    if before != catalog.replaced_before(&info.table, None) {
        let change = change.get_or_insert_with(|| RowChange::new(info.table.clone()));
        change.replaced_before = Some(before);
    }
    let rows = info.rows_at.iter().flatten();
    let retraction = Retraction {
        load,
        rows: rows.copied().collect(),
    };
    let section = SectionParts {
        retracted: Some(retraction),
        row_changes: Vec::from_iter(change),
        ..SectionParts::default()
    };
    let sections = catalog.shards.keys().map(|shard| (*shard, section.clone()));
    let operation = PeopleOperation::Retract { load };
    Ok((Layer::default(), operation, sections.collect()))
}

/// Every shard hides the table. The rows of its loads are retracted too, which covers what they
/// added to built-in tables.
fn delete_table(catalog: &Catalog, delete: &DeleteTable, chain: u64) -> Result<Parts> {
    catalog.check_deletable(delete)?;
    let rows = catalog.loaded_rows(&delete.table);
    let load = TableDeletion::id(chain);
    let section = SectionParts {
        retracted: Some(Retraction { load, rows }),
        deletion: Some(DeletionStep::Hide(delete.table.clone())),
        ..SectionParts::default()
    };
    let sections = catalog.shards.keys().map(|shard| (*shard, section.clone()));
    let operation = PeopleOperation::DeleteTable(Box::new(delete.clone()));
    Ok((Layer::default(), operation, sections.collect()))
}

fn drop_table(catalog: &Catalog, step: &DropTable) -> Result<Parts> {
    let deletion = catalog.table_deletions.get(&step.deletion);
    let Some(deletion) = deletion.filter(|deletion| deletion.undone.settled.is_none()) else {
        let message = "the deletion of the table has already finished";
        return Err(Error::new(ErrorKind::Conflict, message));
    };
    let operation = PeopleOperation::DropTable(step.clone());
    let step = DeletionStep::Drop(deletion.schema.name.clone());
    Ok(on_every_shard(catalog, operation, step))
}

fn trash_table(catalog: &Catalog, delete: &DeleteTable, chain: u64) -> Result<Parts> {
    catalog.check_trashable(delete)?;
    let step = DeletionStep::Move {
        from: delete.table.clone(),
        to: TrashedTable::stored_name(chain),
        generation: LogIndex::ZERO,
    };
    let operation = PeopleOperation::TrashTable(Box::new(delete.clone()));
    Ok(on_every_shard(catalog, operation, step))
}

fn restore_table(catalog: &Catalog, stored: &Name) -> Result<Parts> {
    let table = catalog.check_restorable(stored)?;
    let step = DeletionStep::Move {
        from: stored.clone(),
        to: table.name.clone(),
        generation: table.generation,
    };
    let operation = PeopleOperation::RestoreTable(stored.clone());
    Ok(on_every_shard(catalog, operation, step))
}

fn on_every_shard(catalog: &Catalog, operation: PeopleOperation, step: DeletionStep) -> Parts {
    let section = SectionParts {
        deletion: Some(step),
        ..SectionParts::default()
    };
    let sections = catalog.shards.keys().map(|shard| (*shard, section.clone()));
    (Layer::default(), operation, sections.collect())
}

/// While people are settled or resolved anew, nobody is given back: rows would have to go two ways
/// at once.
fn unsettled(why: &str) -> Error {
    Error::new(ErrorKind::Unavailable, format!("{why}: try again shortly"))
        .with_diagnostic(Diagnostic::new("identities_busy"))
}

/// The OneID that a name came to first.
fn origin(map: &IdentityMap, name: &NamedPerson) -> Result<OneId> {
    match name {
        NamedPerson::OneId(oneid) => Ok(*oneid),
        NamedPerson::Identifier(identifier) => {
            let known = map.lookup(identifier.hash);
            let known = known.map_err(|error| Error::wrap(error.kind(), &error))?;
            known
                .map(|known| known.oneid)
                .ok_or_else(|| unknown(identifier))
        }
    }
}

fn unknown(identifier: &NamedIdentifier) -> Error {
    let message = format!(
        "no person has the identifier {}:{}",
        identifier.kind, identifier.value
    );
    Error::new(ErrorKind::NotFound, message).with_diagnostic(Diagnostic::new("unknown_person"))
}

fn refused(error: &operate::Error, identifier: Option<&NamedIdentifier>) -> Error {
    match (error, identifier) {
        (operate::Error::UnknownIdentifier, Some(identifier)) => unknown(identifier),
        (operate::Error::NotQuarantined(_), Some(identifier)) => {
            let NamedIdentifier { kind, value, .. } = identifier;
            let message = message!(
                "not_quarantined",
                "{kind}:{value} is not in quarantine",
                kind,
                value
            );
            Error::new(error.kind(), message)
        }
        _ => Error::new(error.kind(), error.to_message()),
    }
}

/// A built-in table with its stream.
///
/// # Errors
/// Those of Arrow.
pub(crate) fn table(
    name: &str,
    rows: &RecordBatch,
) -> std::result::Result<(Name, Vec<u8>), ArrowError> {
    let mut writer = StreamWriter::try_new(Vec::new(), rows.schema_ref())?;
    writer.write(rows)?;
    let name = Name::new(name).expect("a name");
    Ok((name, writer.into_inner()?))
}

fn internal(error: ArrowError) -> Error {
    Error::wrap(ErrorKind::Internal, &error)
}
