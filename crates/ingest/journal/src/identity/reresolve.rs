//! From what the rules of now make of people to the entry that makes them so.
//!
//! Owns which rows are written anew. Who is who is decided by [`tagma_identity::reresolve`]. Rows
//! of people who are as before stay where they lie.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use arrow::{
    array::{Array, ArrayRef, BinaryArray, Int64Array, RecordBatch},
    error::ArrowError,
};
use tagma_cells::columns::{Ids, numbers, texts};
use tagma_core::{
    ErrorKind, OneId, ShardId, Term,
    catalog::PeopleOperation,
    groups::DeletedAccount,
    id::RowSeq,
    journal::{Departure, IDENTITIES, LEFT_OUT, MERGES, SectionParts},
    schema::HIDDEN_COLUMNS,
};
use tagma_identity::{
    IdentifierHash, IdentityMap,
    reresolve::{Outcome, RowAfter},
    resolve::RecordIdentifier,
};

use super::{
    entry::BuiltPeople,
    erase::check_not_erased,
    history::{PeopleHistory, ReresolveContext, decide},
    moved_rows::{Address, MovedRows, unreadable},
    operations::table,
    people_rows::{About, ArrowResult, Batch, PeopleContext, Rows, read_all},
};
use crate::{
    Error, Result,
    write::{
        build::created_people,
        built_in_rows::{IdentifierEvidence, Identities, Merges},
    },
};

/// Lays out the entry that makes people what the rules say, upon `map`, staged layers included;
/// `None` where they are so.
///
/// # Errors
/// Unavailable where somebody has changed whose rows are not there: look again. Corrupt where rows
/// are not as workers send them; those of the identity map.
pub fn build_reresolution(
    remembered: &PeopleHistory,
    ground: &ReresolveContext,
    map: &IdentityMap,
    place: (Term, u64),
) -> Result<Option<BuiltPeople>> {
    check_not_erased(map, remembered.people.iter().copied())?;
    let hidden = read_all(&remembered.hidden, &ground.ground)?;
    let (outcome, layer) = decide(remembered, &hidden, ground, map)?;
    if outcome.changed.is_empty() {
        return Ok(None);
    }
    if !outcome.rewritten.is_subset(&remembered.written) {
        let message = "people have changed since their rows were read: they will be read again";
        return Err(Error::new(ErrorKind::Unavailable, message));
    }
    let whole = read_all(&remembered.whole, &ground.ground)?;
    let internal = |error: ArrowError| Error::wrap(ErrorKind::Internal, &error);
    let mut writing = Writing {
        told: told(&hidden, &ground.ground).map_err(internal)?,
        ground,
        outcome,
        keeps_marks: remembered.separated,
        lost: BTreeSet::new(),
        sections: BTreeMap::new(),
    };
    writing.leave(&whole, RowSeq::end_of(remembered.read_at));
    for rows in &whole {
        let taken = writing.take(rows);
        taken.map_err(|error| unreadable(rows.table, &error))?;
    }
    writing.lose().map_err(internal)?;
    writing.tell().map_err(internal)?;
    let layer = layer.finish();
    let layer = layer.map_err(|error| Error::wrap(error.kind(), &error))?;
    let created = created_people(layer.people());
    for people in &created {
        writing.section(people.shard).created = Some(*people);
    }
    let mut built = BuiltPeople::new(place, layer, &writing.sections);
    built.entry.created = created;
    built.entry.read_at = remembered.read_at;
    built.entry.operation = remembered.begun.map(|begun| PeopleOperation::Reresolve {
        begun,
        people: writing.outcome.counts(),
    });
    Ok(Some(built))
}

/// What is told of identifiers by the first rows that named them. A digest without such a row has
/// the source of its plain value.
pub(super) fn told(
    tables: &[Rows<'_>],
    ground: &PeopleContext,
) -> ArrowResult<BTreeMap<IdentifierHash, IdentifierEvidence>> {
    let mut first: BTreeMap<IdentifierHash, (i64, IdentifierEvidence)> = BTreeMap::new();
    let tells = |rows: &&Rows<'_>| {
        rows.about == Some(About::Identifiers) || rows.table.as_str() == LEFT_OUT
    };
    for batch in tables.iter().filter(tells).flat_map(|rows| &rows.batches) {
        let [_, seq, ..] = HIDDEN_COLUMNS;
        let seqs = numbers(&batch.rows, seq)?;
        let (kinds, values) = (texts(&batch.rows, "type")?, texts(&batch.rows, "value")?);
        let (sources, rows) = (
            texts(&batch.rows, "source")?,
            numbers(&batch.rows, "source_row")?,
        );
        for (row, hash) in batch.identifiers.iter().enumerate() {
            // A row without a number says that the identifier is nobody's.
            let Some(hash) = hash.filter(|_| rows.is_valid(row)) else {
                continue;
            };
            let is_first = first
                .get(&hash)
                .is_none_or(|(seq, _)| seqs.value(row) < *seq);
            if is_first {
                let told = IdentifierEvidence {
                    kind: kinds.value(row).to_owned(),
                    value: values.value(row).to_owned(),
                    source: sources.value(row).to_owned(),
                    source_row: rows.value(row).cast_unsigned(),
                };
                first.insert(hash, (seqs.value(row), told));
            }
        }
    }
    let mut all = BTreeMap::new();
    for (hash, (_, told)) in first {
        for digest in ground.digests(&told.kind, &told.value) {
            let evidence = all.entry(digest.identifier.hash);
            evidence.or_insert_with(|| digest.evidence(&told));
        }
        all.insert(hash, told);
    }
    Ok(all)
}

/// The entry in the making.
struct Writing<'a> {
    told: BTreeMap<IdentifierHash, IdentifierEvidence>,
    ground: &'a ReresolveContext,
    outcome: Outcome,
    /// Whether rows only move, and name the same identifiers as before.
    keeps_marks: bool,
    /// What rules have left out of rows, as far as it is written.
    lost: BTreeSet<(RowSeq, IdentifierHash)>,
    sections: BTreeMap<ShardId, SectionParts>,
}

impl Writing<'_> {
    fn section(&mut self, shard: ShardId) -> &mut SectionParts {
        self.sections.entry(shard).or_default()
    }

    /// Who lives from now on. Of people whose rows are written anew all of them leave: they have
    /// been read, and come back with what they are known by now.
    fn leave(&mut self, whole: &[Rows<'_>], below: RowSeq) {
        let mut origins: BTreeMap<OneId, BTreeSet<OneId>> = BTreeMap::new();
        let places = whole.iter().flat_map(|rows| &rows.batches);
        for (person, origin) in places.flat_map(|batch| &batch.places) {
            if self.outcome.rewritten.contains(person) {
                origins.entry(*person).or_default().insert(*origin);
            }
        }
        for person in self.outcome.rewritten.clone() {
            let whole = Departure::of_all(person.ordinal());
            let left = match self.outcome.gone.contains(&person) {
                true => whole,
                false => Departure {
                    origins: Some(Vec::from_iter(origins.remove(&person).unwrap_or_default())),
                    below: Some(below.0),
                    ..whole
                },
            };
            self.section(person.shard()).people.left.push(left);
        }
        for person in self.outcome.revived.clone() {
            let section = self.section(person.shard());
            section.people.revived.push(person.ordinal());
        }
    }

    /// Takes the rows that leave along to whom they go.
    fn take(&mut self, rows: &Rows<'_>) -> ArrowResult<()> {
        let mut moved = MovedRows::default();
        for batch in &rows.batches {
            let after = self.rows_after(rows, batch)?;
            let addresses: Vec<Option<Address>> = (0..batch.places.len())
                .map(|row| self.address(rows, batch, (row, after[row])))
                .collect();
            if self.keeps_marks {
                moved.add(&batch.rows, &addresses)?;
            } else {
                moved.add(&known_by(batch, &after)?, &addresses)?;
            }
            let lost = addresses.iter().zip(&batch.identifiers).zip(&after);
            let lost = lost.filter(|((address, _), _)| address.is_some());
            let lost: Vec<(RowSeq, IdentifierHash)> = lost
                .filter_map(|((_, hash), (seq, _))| Some((*seq, (*hash)?)))
                .collect();
            if rows.table.as_str() == LEFT_OUT {
                self.lost.extend(lost);
            }
        }
        for (shard, stream) in moved.finish()? {
            let stream = (rows.table.clone(), stream);
            self.section(shard).moved.push(stream);
        }
        Ok(())
    }

    /// What has become of the row that each one is, or tells of.
    fn rows_after(&self, rows: &Rows<'_>, batch: &Batch) -> ArrowResult<Vec<After<'_>>> {
        let [_, seq, ..] = HIDDEN_COLUMNS;
        let seqs = numbers(&batch.rows, seq)?.values().iter();
        let after = seqs.map(|seq| {
            let seq = RowSeq(*seq);
            let is_row = rows.about.is_none();
            (seq, is_row.then(|| self.outcome.row(seq)).flatten())
        });
        Ok(after.collect())
    }

    /// Whose a row is from now on; `None` where its person's rows stay, or it tells nothing any
    /// more.
    fn address(
        &self,
        rows: &Rows<'_>,
        batch: &Batch,
        (row, (_, after)): (usize, After<'_>),
    ) -> Option<Address> {
        let (person, origin) = batch.places[row];
        if !self.outcome.rewritten.contains(&person) {
            return None;
        }
        let meant = || Some((self.outcome.meaning(origin), origin));
        match rows.about {
            Some(About::Merges) => meant(),
            Some(About::Identifiers) => match batch.identifiers[row] {
                Some(hash) => self.outcome.identifier(hash),
                None => meant(),
            },
            None if rows.is_child => meant(),
            None => {
                let after = after?;
                let is_lost = |hash| after.left_out.iter().any(|one| one.hash == hash);
                let stays =
                    rows.table.as_str() != LEFT_OUT || batch.identifiers[row].is_some_and(is_lost);
                stays.then_some((after.person, after.origin))
            }
        }
    }

    /// What rules leave out now and did not before: told beside the rows, under their arrival.
    fn lose(&mut self) -> ArrowResult<()> {
        let mut shards: BTreeMap<ShardId, Lost> = BTreeMap::new();
        for (seq, after) in self.outcome.rewritten_rows() {
            for one in &after.left_out {
                if !self.lost.contains(&(seq, one.hash)) {
                    let told = self.tell_of(one.hash, one.type_number);
                    let lost = shards.entry(after.person.shard()).or_default();
                    lost.push(seq, after, told);
                }
            }
        }
        for (shard, lost) in shards {
            let stream = table(LEFT_OUT, &lost.into_batch()?)?;
            self.section(shard).moved.push(stream);
        }
        Ok(())
    }

    /// What the tables about people learn: identifiers that are somebody's, and who is one now.
    fn tell(&mut self) -> ArrowResult<()> {
        let mut identities: BTreeMap<ShardId, Identities> = BTreeMap::new();
        let mut merges: BTreeMap<ShardId, Merges> = BTreeMap::new();
        let mut number = 0;
        for one in &self.outcome.attached {
            let rows = identities.entry(one.origin.shard()).or_default();
            let told = self.tell_of(one.hash, one.type_number);
            rows.push_told(told, one.hash, (one.origin, one.origin), number);
            number += 1;
        }
        for joined in &self.outcome.joined {
            let told = joined.by.map(|hash| self.tell_of(hash, 0));
            let rows = merges.entry(joined.survivor.shard()).or_default();
            rows.push_told(
                told.unwrap_or_default(),
                (joined.loser, joined.survivor),
                number,
            );
            number += 1;
        }
        for (shard, rows) in identities {
            let rows = table(IDENTITIES, &rows.into_batch()?)?;
            self.section(shard).tables.push(rows);
        }
        for (shard, rows) in merges {
            let rows = table(MERGES, &rows.into_batch()?)?;
            self.section(shard).tables.push(rows);
        }
        Ok(())
    }

    fn tell_of(&self, hash: IdentifierHash, type_number: u16) -> IdentifierEvidence {
        let told = self.told.get(&hash).cloned();
        told.unwrap_or_else(|| IdentifierEvidence {
            kind: self.ground.name(type_number),
            ..IdentifierEvidence::default()
        })
    }
}

/// A row's arrival, and what has become of it where it is of the people.
type After<'a> = (RowSeq, Option<&'a RowAfter>);

/// The rows of a batch with what each is known by now.
fn known_by(batch: &Batch, after: &[After<'_>]) -> ArrowResult<RecordBatch> {
    if batch.is_addressed_by_oneid() || after.iter().all(|(_, after)| after.is_none()) {
        return Ok(batch.rows.clone());
    }
    let [.., ids] = HIDDEN_COLUMNS;
    let before = Ids::of(&batch.rows);
    let marks = after.iter().enumerate().map(|(row, (_, after))| {
        let mut marks = marks(&(*after)?.kept);
        // If rows no longer name the account, its deletion must apply to the person to hide them.
        let account = before.row(row).and_then(DeletedAccount::of);
        if let Some(account) = account.filter(|account| account.covers(&marks)) {
            marks.extend(account.0);
        }
        Some(marks)
    });
    let marks: BinaryArray = marks.collect();
    let schema = batch.rows.schema();
    let mut columns: Vec<ArrayRef> = batch.rows.columns().to_vec();
    columns[schema.index_of(ids)?] = Arc::new(marks);
    RecordBatch::try_new(schema, columns)
}

/// The column `_ids` of a row.
fn marks(kept: &[RecordIdentifier]) -> Vec<u8> {
    let marks: BTreeSet<_> = kept.iter().map(|one| one.hash.start()).collect();
    marks.into_iter().flatten().collect()
}

/// What rules have left out of rows, as rows that move: they have the arrival of theirs.
#[derive(Default)]
struct Lost {
    people: Vec<i64>,
    seqs: Vec<i64>,
    origins: Vec<i64>,
    ids: Vec<Vec<u8>>,
    told: Vec<IdentifierEvidence>,
}

impl Lost {
    fn push(&mut self, seq: RowSeq, after: &RowAfter, told: IdentifierEvidence) {
        self.people.push(after.person.get());
        self.seqs.push(seq.0);
        self.origins.push(after.origin.get());
        self.ids.push(marks(&after.kept));
        self.told.push(told);
    }

    fn into_batch(self) -> ArrowResult<RecordBatch> {
        let [oneid, seq, _, origin, ids] = HIDDEN_COLUMNS;
        let marks: BinaryArray = self.ids.into_iter().map(Some).collect();
        let hidden: [(&str, ArrayRef); 4] = [
            (oneid, Arc::new(Int64Array::from(self.people))),
            (seq, Arc::new(Int64Array::from(self.seqs))),
            (origin, Arc::new(Int64Array::from(self.origins))),
            (ids, Arc::new(marks)),
        ];
        let columns = hidden
            .into_iter()
            .chain(IdentifierEvidence::columns(self.told));
        RecordBatch::try_from_iter_with_nullable(columns.map(|(name, column)| (name, column, true)))
    }
}
