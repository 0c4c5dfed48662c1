//! From prepared writes to one journal object: people resolved, rows addressed to shards.
//!
//! Owns the order: resolve first, then address every row to whom it belongs at the end of the
//! batch, since a later record of the batch may merge people.

use std::{collections::BTreeMap, sync::Arc};

use arrow::error::ArrowError;
use tagma_core::{
    ErrorKind, OneId, ShardId, Term,
    catalog::{
        BatchRequest, CreatedPeople, LetterReplay, PeopleList, ProducerId, RequestGuests,
        RowCopies, RuleCounts, TableRows,
    },
    known_bug,
    quality::LoadCounts,
    schema::Name,
};
use tagma_identity::{
    IdentityMap, Layer, Merge, Placement, Records, Resolved, Resolver, Rules, utc_day,
};
use tagma_store::Nonce;

use super::{
    batch_rows::BatchRows,
    built_in_rows::MergeRow,
    child_rows, deletions, guest_rows,
    request::PreparedWrite,
    section_draft::SectionDrafts,
    suppression::{ARRIVED_EARLY, SuppressionFilter},
    tally,
};
use crate::{
    Error, Result,
    keys::key_maps::{BatchChanges, CommittedBatches, KeyMaps},
    object::JournalObject,
};

/// The object of a batch before it is encoded, which may need the indexes of earlier batches.
#[derive(Debug)]
pub struct ObjectDraft {
    place: (Term, u64),
    nonce: Nonce,
    shard_count: u16,
    sections: SectionDrafts,
    layer: Option<Arc<Layer>>,
    changes: BatchChanges,
}

impl ObjectDraft {
    /// The chain number of the last batch that must be committed before it can be encoded.
    pub fn waits_for(&self) -> Option<u64> {
        self.changes.waits_for()
    }

    /// The nonce that its object will have.
    pub fn nonce(&self) -> Nonce {
        self.nonce
    }

    /// Copies its rows and encodes it. `committed` has the batches that were committed since it was
    /// built.
    ///
    /// # Errors
    /// Internal if one up to [`ObjectDraft::waits_for`] is missing.
    pub fn encode(self, committed: &CommittedBatches) -> Result<JournalObject> {
        let changes = self.changes.finish(committed)?;
        let mut shards = self.sections.encode().map_err(internal)?;
        if !changes.is_empty() {
            for shard in ShardId::all(self.shard_count) {
                shards.entry(shard).or_default().row_changes = changes.clone();
            }
        }
        let identity = self.layer.map(|layer| layer.encode()).unwrap_or_default();
        let object = JournalObject::with_nonce(self.place, self.nonce, &shards, &identity);
        Ok(object)
    }
}

/// What the entry of a batch says.
#[derive(Debug)]
pub struct BuiltBatch {
    /// Whether it deletes or outranks rows.
    pub changes_rows: bool,
    /// What it adds to the identity map; `None`: nothing.
    pub layer: Option<Arc<Layer>>,
    /// People created, ascending by shard.
    pub created: Vec<CreatedPeople>,
    /// People merged away whose rows have still to move.
    pub decided: PeopleList,
    /// How often each rule fired.
    pub rules: RuleCounts,
    /// One per write, in order.
    pub requests: Vec<BatchRequest>,
    /// What comes to each table.
    pub tables: Vec<TableRows>,
    /// Where producers stand in their sources after it, ascending by producer.
    pub positions: Vec<(ProducerId, String)>,
    /// What was found in rows of loads, ascending by load.
    pub counts: Vec<(ProducerId, LoadCounts)>,
    /// Those of the writes whose rows were dead letters, ascending.
    pub replays: Vec<LetterReplay>,
    /// The position of each write with dropped rows of erased people, and their number.
    pub suppressed: Vec<(u32, u64)>,
    /// Those of the writes whose rows are copies of children, ascending.
    pub copies: Vec<RowCopies>,
    /// Those of the writes that store guests' rows, ascending.
    pub guests: Vec<RequestGuests>,
}

/// What a batch is built upon.
pub struct BatchContext {
    /// Identity with all staged layers.
    pub map: IdentityMap,
    /// Where the next person goes.
    pub placement: Placement,
    /// What keeps people apart.
    pub rules: Rules,
    /// The time of the batch, UTC microseconds.
    pub now_us: i64,
    /// Names of identifier types by number.
    pub type_names: BTreeMap<u16, Name>,
    /// Part of the object's key.
    pub term: Term,
    /// Part of the object's key.
    pub chain: u64,
}

/// Resolves `writes` in order, adds their table-wide keys to `keys`, and lays out their object.
///
/// # Errors
/// Exhausted where a shard is full, Corrupt where the identity map is damaged.
pub fn build_batch(
    writes: &mut [PreparedWrite],
    ground: &mut BatchContext,
    keys: &mut KeyMaps,
) -> Result<(BuiltBatch, ObjectDraft)> {
    guest_rows::drop_outdated_copies(writes, keys)?;
    let suppressed = SuppressionFilter::new(&ground.map, ground.now_us).apply(writes)?;
    deletions::skip_unknown_people(writes, &ground.map)?;
    let mut changes = BatchChanges::new(ground.chain);
    let mut resolved = resolve(writes, ground)?;
    resolved.layer.suppress(&suppressed, ARRIVED_EARLY);
    let mut batch = BatchRows::new(
        ground.placement.shard_count,
        ground.chain,
        &resolved,
        &ground.type_names,
    );
    let mut requests = Vec::with_capacity(writes.len());
    let mut counts = BTreeMap::new();
    let mut rest = resolved.resolutions.as_slice();
    let merges = BatchMerges::of(&resolved);
    let survivor = |person: OneId| merges.survivor(ground.map.forest().root(person));
    let mut guests = Vec::new();
    for (request, write) in (0..).zip(writes.iter_mut()) {
        if let Some(people) = write.people() {
            batch.add_addressed(write, people, survivor);
        }
        let (own, later) = rest.split_at(write.ends.len());
        rest = later;
        if write.table.parent_key().is_some() {
            let places = child_rows::place(write, keys, &ground.map, &suppressed)?;
            requests.push(batch.add_children(write, &places, survivor));
        } else {
            requests.push(batch.add(write, own).map_err(internal)?);
        }
        changes.add(keys, write, &batch.stored)?;
        tally::add(&mut counts, write, own);
        if write.relations.has_children && write.suppressed > 0 {
            // The children that wait for a dropped parent must be erased.
            keys.recount_waiting(&write.table.name);
        }
        let rows = batch.guests;
        guests.extend((rows > 0).then_some(RequestGuests { request, rows }));
    }
    let writes = &*writes;
    for merge in merge_rows(writes, &resolved, &merges) {
        batch.merged(&merge);
    }
    let created = created_people(resolved.layer.people());
    let at_once = known_bug("bug.buries_before_rows_move");
    let absorbed = resolved.merges.iter();
    let absorbed = absorbed.filter(|merge| merge.landed || at_once);
    let absorbed: Vec<OneId> = absorbed.map(|merge| merge.loser).collect();
    let sections = batch.finish(&created, &absorbed).map_err(internal)?;
    let decided = resolved.merges.iter().filter(|merge| !merge.landed);
    let decided = PeopleList::new(decided.map(|merge| merge.loser));
    let rules = resolved.counts;
    let layer = (!resolved.layer.is_empty()).then(|| Arc::new(resolved.layer));
    let built = BuiltBatch {
        changes_rows: !changes.is_empty(),
        layer: layer.clone(),
        created,
        decided,
        rules,
        tables: table_rows(writes, &requests),
        requests,
        positions: positions(writes),
        counts: counts.into_iter().collect(),
        replays: replays(writes),
        suppressed: dropped_rows(writes),
        copies: copies(writes),
        guests,
    };
    let draft = ObjectDraft {
        place: (ground.term, ground.chain),
        nonce: Nonce::random(),
        shard_count: ground.placement.shard_count,
        sections,
        layer,
        changes,
    };
    Ok((built, draft))
}

/// Whose letters were read again.
fn replays(writes: &[PreparedWrite]) -> Vec<LetterReplay> {
    let writes = (0..).zip(writes);
    let replays = writes.filter_map(|(request, write)| {
        Some(LetterReplay {
            request,
            of: write.letters()?.of,
            bytes: write.bytes as u64,
        })
    });
    replays.collect()
}

fn dropped_rows(writes: &[PreparedWrite]) -> Vec<(u32, u64)> {
    let counts = (0..).zip(writes.iter().map(|write| write.suppressed));
    counts.filter(|(_, rows)| *rows > 0).collect()
}

fn copies(writes: &[PreparedWrite]) -> Vec<RowCopies> {
    let copies = (0..).zip(writes).filter_map(|(request, write)| {
        let of = write.copied()?.of;
        Some(RowCopies { request, of })
    });
    copies.collect()
}

/// The last position that each producer told.
fn positions(writes: &[PreparedWrite]) -> Vec<(ProducerId, String)> {
    let told = writes
        .iter()
        .filter_map(|write| Some((write.producer, write.position()?)));
    let last: BTreeMap<ProducerId, &str> = told.collect();
    let last = last.into_iter();
    last.map(|(producer, position)| (producer, position.to_owned()))
        .collect()
}

fn resolve(writes: &[PreparedWrite], ground: &mut BatchContext) -> Result<Resolved> {
    let rows = writes.iter().map(|write| write.ends.len()).sum();
    let identifiers = writes.iter().map(|write| write.identifiers.len()).sum();
    let mut records = Records::with_capacity(rows, identifiers);
    for write in writes {
        records.set_producer(write.producer.0);
        for row in 0..write.ends.len() {
            let known = write.identifiers_of(row).iter();
            records.push(known.map(|known| known.identifier));
        }
    }
    let (map, placement) = (&ground.map, &mut ground.placement);
    let day = utc_day(ground.now_us);
    Resolver::new()
        .resolve(map, placement, &ground.rules, day, &records)
        .map_err(|error| Error::wrap(error.kind(), &error))
}

/// What the table of merges learns: every merge with the row that led to it, on the side of whom
/// the two are at the end of the batch.
fn merge_rows<'w>(
    writes: &'w [PreparedWrite],
    resolved: &Resolved,
    merges: &BatchMerges,
) -> Vec<MergeRow<'w>> {
    let records = Ends::of(writes.iter().map(|write| write.ends.len()));
    let identifiers = Ends::of(writes.iter().map(|write| write.identifiers.len()));
    let row = |merge: &Merge| {
        let (write, row) = records.place(merge.record as usize);
        let (_, position) = identifiers.place(merge.identifier as usize);
        let write = writes.get(write)?;
        let known = write.identifiers.get(position)?;
        Some(MergeRow {
            write,
            row,
            known,
            loser: merge.loser,
            survivor: merge.survivor,
            root: merges.survivor(merge.survivor),
        })
    };
    resolved.merges.iter().filter_map(row).collect()
}

/// The survivor of each merge that a batch decides.
struct BatchMerges(BTreeMap<OneId, OneId>);

impl BatchMerges {
    fn of(resolved: &Resolved) -> Self {
        let merges = resolved.merges.iter();
        Self(merges.map(|merge| (merge.loser, merge.survivor)).collect())
    }

    /// Who a person is at the end of the batch.
    fn survivor(&self, mut person: OneId) -> OneId {
        while let Some(survivor) = self.0.get(&person) {
            person = *survivor;
        }
        person
    }
}

/// Where each write's part of a numbering over the whole batch ends.
struct Ends(Vec<usize>);

impl Ends {
    fn of(lengths: impl Iterator<Item = usize>) -> Self {
        let ends = lengths.scan(0, |end, length| {
            *end += length;
            Some(*end)
        });
        Self(ends.collect())
    }

    /// The write that a number is of, and the number within the write.
    fn place(&self, number: usize) -> (usize, usize) {
        let write = self.0.partition_point(|end| *end <= number);
        let start = write.checked_sub(1).map_or(0, |before| self.0[before]);
        (write, number - start)
    }
}

/// What the writes bring to each table, copies not counted.
fn table_rows(writes: &[PreparedWrite], requests: &[BatchRequest]) -> Vec<TableRows> {
    let mut tables: BTreeMap<&Name, (u64, u64, bool)> = BTreeMap::new();
    for (write, request) in writes.iter().zip(requests) {
        let (rows, bytes, has_deletions) = tables.entry(&write.table.name).or_default();
        if write.copied().is_none() {
            *rows += request.rows;
            *bytes += write.bytes as u64;
        }
        *has_deletions |= write.deleted.contains(&true);
    }
    let tables = tables.into_iter();
    tables
        .map(|(table, (rows, bytes, has_deletions))| TableRows {
            table: table.clone(),
            rows,
            bytes,
            has_deletions,
        })
        .collect()
}

/// New people as ranges, ascending by shard.
pub(crate) fn created_people(people: &[OneId]) -> Vec<CreatedPeople> {
    let mut ranges: BTreeMap<ShardId, CreatedPeople> = BTreeMap::new();
    for person in people {
        let shard = person.shard();
        let fresh = CreatedPeople {
            shard,
            first: person.ordinal(),
            count: 0,
        };
        let range = ranges.entry(shard).or_insert(fresh);
        range.count += 1;
    }
    ranges.into_values().collect()
}

fn internal(error: ArrowError) -> Error {
    Error::wrap(ErrorKind::Internal, &error)
}
