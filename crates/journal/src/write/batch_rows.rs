//! Rows of a batch, addressed to people and laid out as a section per shard.
//!
//! Owns the numbering of rows in the entry (`_row`), and what the built-in tables learn: each new
//! identifier, each one that rules of types have left out, each merge, each dead letter, with the
//! row that it came with. The rows of a request, letters included, have consecutive numbers,
//! request by request from 0: the catalog relies on it (`NextRows`). Rows that were dead letters
//! have such numbers for what they tell of people; they themselves keep the `_seq` that they have,
//! and move.

use std::collections::{BTreeMap, HashSet, btree_map::Entry};

use arrow::{
    array::{RecordBatch, RecordBatchOptions, UInt32Array},
    compute::take_arrays,
    error::ArrowError,
    ipc::writer::StreamWriter,
};
use tagma_core::{
    OneId, ShardId, ToMessage,
    catalog::{BatchRequest, CreatedPeople},
    journal::{DEAD_LETTERS, IDENTITIES, LEFT_OUT, MERGES, SectionParts},
    schema::Name,
};
use tagma_identity::{Dropped, Layer, Rejection, Resolution, Resolved};

use super::{
    built_in_rows::{DeadLetters, Identities, MergeRow, Merges},
    dead_row::DeadRow,
    hidden_columns::HiddenColumns,
    original::Originals,
    replayed_ranges::ReplayedRanges,
    request::{PreparedWrite, RowIdentifier},
};

/// Rows of a batch by shard and table.
pub(super) struct BatchRows<'a> {
    layer: &'a Layer,
    type_names: &'a BTreeMap<u16, Name>,
    shard_count: u16,
    dead_shard: ShardId,
    left_out: LeftOut<'a>,
    next_row: i64,
    streams: BTreeMap<(ShardId, Arrival, Name), StreamWriter<Vec<u8>>>,
    told: HashSet<[u8; 16]>,
    identities: BTreeMap<ShardId, Identities>,
    /// What rules of types have left out of rows: it comes as its row does.
    lost: BTreeMap<(ShardId, Arrival), Identities>,
    merges: BTreeMap<ShardId, Merges>,
    dead: DeadLetters,
    reread: BTreeMap<ShardId, ReplayedRanges>,
    /// The position and number of each stored row of the last write, if it can change other rows.
    pub(super) stored: Vec<(usize, i64)>,
}

/// How rows come to their tables.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Arrival {
    New,
    /// They were dead letters.
    Moved,
}

impl Arrival {
    fn of(write: &PreparedWrite) -> Self {
        match write.letters() {
            None => Self::New,
            Some(_) => Self::Moved,
        }
    }
}

/// Rows of one write that go to one shard.
struct Addressed {
    take: Vec<u32>,
    hidden: HiddenColumns,
}

/// Identifiers that rules have left out, given out record by record.
struct LeftOut<'a> {
    rest: &'a [Dropped],
    /// Number of the next record within the batch.
    record: u32,
    /// Position of its first identifier.
    first: u32,
}

/// What a record has named, and what rules have left out of it.
#[derive(Clone, Copy)]
struct Named<'a, 'w> {
    all: &'w [RowIdentifier],
    left_out: &'a [Dropped],
    /// Position of its first identifier within the batch.
    first: u32,
}

impl<'a> LeftOut<'a> {
    /// The next record, which has named these.
    fn next<'w>(&mut self, all: &'w [RowIdentifier]) -> Named<'a, 'w> {
        let (record, first) = (self.record, self.first);
        let own = self.rest.iter().take_while(|one| one.record == record);
        let (left_out, rest) = self.rest.split_at(own.count());
        self.rest = rest;
        self.record += 1;
        self.first += all.len() as u32;
        Named {
            all,
            left_out,
            first,
        }
    }
}

impl<'a, 'w> Named<'a, 'w> {
    /// What no rule has left out.
    fn kept(self) -> impl Iterator<Item = &'w RowIdentifier> + Clone + use<'a, 'w> {
        self.all.iter().filter(move |known| {
            // The same identifier may stand in two columns.
            let mut left_out = self.left_out.iter().map(|one| self.known(one));
            !left_out.any(|lost| lost.identifier.hash == known.identifier.hash)
        })
    }

    /// What rules of types have left out: other rules may let it count again.
    fn lost_to_types(self) -> impl Iterator<Item = &'w RowIdentifier> + use<'a, 'w> {
        let lost = self.left_out.iter().filter(|one| one.why.is_of_type());
        lost.map(move |one| self.known(one))
    }

    fn known(self, one: &Dropped) -> &'w RowIdentifier {
        &self.all[(one.identifier - self.first) as usize]
    }
}

impl<'a> BatchRows<'a> {
    /// No rows yet; `resolved` is what the batch came to.
    pub(crate) fn new(
        shard_count: u16,
        chain: u64,
        resolved: &'a Resolved,
        type_names: &'a BTreeMap<u16, Name>,
    ) -> Self {
        let spread = (chain % u64::from(shard_count)) as u16 + 1;
        Self {
            layer: &resolved.layer,
            type_names,
            shard_count,
            dead_shard: ShardId::new(spread).expect("at most the shard count"),
            left_out: LeftOut {
                rest: &resolved.dropped,
                record: 0,
                first: 0,
            },
            next_row: 0,
            streams: BTreeMap::new(),
            told: HashSet::new(),
            identities: BTreeMap::new(),
            lost: BTreeMap::new(),
            merges: BTreeMap::new(),
            dead: DeadLetters::default(),
            reread: BTreeMap::new(),
            stored: Vec::new(),
        }
    }

    /// Adds a write whose records were resolved.
    ///
    /// # Errors
    /// Those of Arrow: rows that are no rows.
    pub(crate) fn add(
        &mut self,
        write: &PreparedWrite,
        resolutions: &[Resolution],
    ) -> Result<BatchRequest, ArrowError> {
        let mut shards: BTreeMap<ShardId, Addressed> = BTreeMap::new();
        let (mut created, mut rejected) = (0, write.dead.len() as u64);
        let is_rejected = |one: &Resolution| *one == Resolution::Rejected(Rejection::Quarantined);
        self.stored.clear();
        let is_new = write.letters().is_none();
        let originals = match is_new && resolutions.iter().any(is_rejected) {
            true => Some(Originals::of(write)?),
            false => None,
        };
        for number in &write.suppressed_letters {
            self.remove_letter(write, *number);
        }
        let mut dead = write.dead.as_slice();
        for (row, resolution) in resolutions.iter().enumerate() {
            self.dead_rows_before(write, row, &mut dead);
            created += u64::from(matches!(resolution, Resolution::Created { .. }));
            let named = self.left_out.next(write.identifiers_of(row));
            match *resolution {
                Resolution::Rejected(Rejection::NoIdentifier) if write.is_deletion(row) => {
                    self.add_without_person(write, row, &mut shards);
                }
                Resolution::Rejected(rejection) => {
                    rejected += 1;
                    let source_row = write.source_rows[row];
                    let original = originals.as_ref().map(|all| all.of_row(row));
                    let dead = DeadRow {
                        source_row,
                        reason: rejection.to_message(),
                        original: original.unwrap_or_default(),
                    };
                    self.dead_row(write, dead);
                }
                Resolution::Created { oneid, origin } | Resolution::Existing { oneid, origin } => {
                    let number = self.number();
                    let rows = shards.entry(oneid.shard());
                    let rows = rows.or_insert_with(|| Addressed::of(write));
                    rows.take.push(row as u32);
                    let own = self.store(write, row, number);
                    rows.hidden.push(oneid, own, origin);
                    rows.hidden
                        .name(named.kept().map(|known| known.identifier.hash));
                    self.tell((write, row), named.kept(), (oneid, origin), number);
                    self.tell_lost((write, row), named, (oneid, origin), own);
                }
            }
        }
        if !write.table.kind.is_of_people() {
            self.copy_to_all(write, &mut dead)?;
        }
        for dead in dead {
            self.dead_row(write, dead.clone());
        }
        for (shard, rows) in shards {
            self.write_rows(shard, write, rows)?;
        }
        Ok(BatchRequest {
            producer: write.producer,
            epoch: write.epoch,
            sequence: write.sequence,
            rows: write.source_rows.len() as u64 + write.dead.len() as u64 - rejected,
            rejected,
            created,
        })
    }

    /// Adds a deletion without identifiers. That of a table-wide key is stored as a row of no
    /// person. Any other is for an unknown person, and is only numbered.
    fn add_without_person(
        &mut self,
        write: &PreparedWrite,
        row: usize,
        shards: &mut BTreeMap<ShardId, Addressed>,
    ) {
        let number = self.number();
        if !write.table.has_table_keys() {
            self.leave_letters(write, row);
            return;
        }
        let rows = shards.entry(self.dead_shard);
        let rows = rows.or_insert_with(|| Addressed::of(write));
        rows.take.push(row as u32);
        rows.hidden.push_nobody(self.store(write, row, number));
        rows.hidden.name([]);
    }

    /// Records that a row is stored. Returns `number`, or its `_seq` if it was a dead letter.
    fn store(&mut self, write: &PreparedWrite, row: usize, number: i64) -> i64 {
        let own = self.leave_letters(write, row).unwrap_or(number);
        if write.is_deletion(row) || write.table.has_table_keys() {
            self.stored.push((row, own));
        }
        own
    }

    /// Adds the rows of a write that are addressed by OneID, before [`BatchRows::add`] counts them.
    /// `survivor` returns the person whom a OneID means at the end of the batch.
    ///
    /// # Errors
    /// Those of Arrow.
    pub(super) fn add_addressed(
        &mut self,
        write: &PreparedWrite,
        people: &[OneId],
        survivor: impl Fn(OneId) -> OneId,
    ) -> Result<(), ArrowError> {
        let mut shards: BTreeMap<ShardId, Addressed> = BTreeMap::new();
        for (row, source_row) in (0..).zip(&write.source_rows) {
            let origin = people[*source_row as usize];
            let oneid = survivor(origin);
            let rows = shards.entry(oneid.shard());
            let rows = rows.or_insert_with(|| Addressed::of(write));
            rows.take.push(row);
            rows.hidden.push(oneid, self.number(), origin);
            rows.hidden.mark_addressed();
        }
        for (shard, rows) in shards {
            self.write_rows(shard, write, rows)?;
        }
        Ok(())
    }

    /// Rows of nobody: every shard has them, with the same numbers.
    fn copy_to_all(
        &mut self,
        write: &PreparedWrite,
        dead: &mut &[DeadRow],
    ) -> Result<(), ArrowError> {
        let mut hidden = hidden_columns(write);
        for row in 0..write.source_rows.len() {
            self.dead_rows_before(write, row, dead);
            let number = self.number();
            hidden.push_nobody(self.store(write, row, number));
        }
        let rows = hidden.before(&write.columns)?;
        if rows.num_rows() == 0 {
            return Ok(());
        }
        for shard in (1..=self.shard_count).filter_map(ShardId::new) {
            self.stream((shard, Arrival::of(write)), &write.table.name, &rows)?;
        }
        Ok(())
    }

    /// Adds a merge, on the survivor's side.
    pub(crate) fn merged(&mut self, merge: &MergeRow<'_>) {
        let number = self.number();
        let kind = self.type_name(merge.known);
        let told = self.merges.entry(merge.root.shard()).or_default();
        told.push(merge, kind, number);
    }

    /// The identifiers among those of the row that the batch attaches with it.
    fn tell<'w>(
        &mut self,
        (write, row): (&PreparedWrite, usize),
        kept: impl Iterator<Item = &'w RowIdentifier>,
        (oneid, origin): (OneId, OneId),
        number: i64,
    ) {
        for known in kept {
            let hash = known.identifier.hash;
            if self.layer.lookup(hash).is_some() && self.told.insert(hash.0) {
                let kind = self.type_name(known);
                let told = self.identities.entry(oneid.shard()).or_default();
                told.hidden.push(oneid, number, origin);
                told.hidden.name([hash]);
                told.push(kind, known, write, row);
            }
        }
    }

    /// What rules of types have left out of the row: it goes where the row goes, and is known by
    /// the same, its number among it.
    fn tell_lost(
        &mut self,
        (write, row): (&PreparedWrite, usize),
        named: Named<'_, '_>,
        (oneid, origin): (OneId, OneId),
        number: i64,
    ) {
        for lost in named.lost_to_types() {
            let kind = self.type_name(lost);
            let told = self.lost.entry((oneid.shard(), Arrival::of(write)));
            let told = told.or_insert_with(|| Identities::of(hidden_columns(write)));
            told.hidden.push(oneid, number, origin);
            told.hidden
                .name(named.kept().map(|known| known.identifier.hash));
            told.push(kind, lost, write, row);
        }
    }

    fn type_name(&self, known: &RowIdentifier) -> &'a str {
        let name = self.type_names.get(&known.identifier.type_number);
        name.map_or("", Name::as_str)
    }

    fn number(&mut self) -> i64 {
        self.next_row += 1;
        self.next_row - 1
    }

    /// Numbers the dead letters that precede `row` in the source, so that a replayed one does not
    /// replace a later row of its own request.
    fn dead_rows_before(&mut self, write: &PreparedWrite, row: usize, dead: &mut &[DeadRow]) {
        while let [first, rest @ ..] = *dead
            && first.source_row < write.source_rows[row]
        {
            self.dead_row(write, first.clone());
            *dead = rest;
        }
    }

    /// A row goes to no table. A letter that is read again stays one, told of anew where the reason
    /// is another.
    fn dead_row(&mut self, write: &PreparedWrite, dead: DeadRow) {
        let number = self.number();
        let Some(letters) = write.letters() else {
            return self.dead.push(write, dead, number);
        };
        let known = letters.get(dead.source_row);
        if let Some(letter) = known.filter(|letter| letter.reason != dead.reason.text) {
            let reread = self.reread.entry(letter.shard).or_default();
            reread.stays(write, letter, dead);
        }
    }

    /// Where a row of a write was a dead letter, it is one no longer: its number.
    fn leave_letters(&mut self, write: &PreparedWrite, row: usize) -> Option<i64> {
        self.remove_letter(write, write.source_rows[row])
    }

    /// Removes the replayed dead letter with this number, and returns its `_seq`.
    fn remove_letter(&mut self, write: &PreparedWrite, number: u64) -> Option<i64> {
        let letter = write.letters()?.get(number)?;
        let number = number.cast_signed();
        self.reread.entry(letter.shard).or_default().leaves(number);
        Some(number)
    }

    fn write_rows(
        &mut self,
        shard: ShardId,
        write: &PreparedWrite,
        rows: Addressed,
    ) -> Result<(), ArrowError> {
        // A table of identifiers alone has no columns, so the row count must be given.
        let options = RecordBatchOptions::new().with_row_count(Some(rows.take.len()));
        let taken = take_arrays(write.columns.columns(), &UInt32Array::from(rows.take), None)?;
        let taken = RecordBatch::try_new_with_options(write.columns.schema(), taken, &options)?;
        let place = (shard, Arrival::of(write));
        self.stream(place, &write.table.name, &rows.hidden.before(&taken)?)
    }

    fn stream(
        &mut self,
        (shard, arrival): (ShardId, Arrival),
        table: &Name,
        b: &RecordBatch,
    ) -> Result<(), ArrowError> {
        let writer = match self.streams.entry((shard, arrival, table.clone())) {
            Entry::Occupied(writer) => writer.into_mut(),
            Entry::Vacant(none) => none.insert(StreamWriter::try_new(Vec::new(), b.schema_ref())?),
        };
        // Else what is there is copied again and again while the columns are written.
        writer.get_mut().reserve(bytes_of(b)?);
        writer.write(b)
    }

    fn stream_built_in(&mut self) -> Result<(), ArrowError> {
        let name = |text| Name::new(text).expect("a name");
        for (shard, told) in std::mem::take(&mut self.identities) {
            self.stream(
                (shard, Arrival::New),
                &name(IDENTITIES),
                &told.into_batch()?,
            )?;
        }
        for (place, told) in std::mem::take(&mut self.lost) {
            self.stream(place, &name(LEFT_OUT), &told.into_batch()?)?;
        }
        for (shard, told) in std::mem::take(&mut self.merges) {
            self.stream((shard, Arrival::New), &name(MERGES), &told.into_batch()?)?;
        }
        let dead = std::mem::take(&mut self.dead);
        if !dead.is_empty() {
            let place = (self.dead_shard, Arrival::New);
            self.stream(place, &name(DEAD_LETTERS), &dead.into_batch()?)?;
        }
        Ok(())
    }

    /// Every shard's section; shards without rows and people are absent. `absorbed`
    /// are the people created who are merged away in the same batch.
    ///
    /// # Errors
    /// Those of Arrow.
    pub(crate) fn finish(
        mut self,
        created: &[CreatedPeople],
        absorbed: &[OneId],
    ) -> Result<BTreeMap<ShardId, SectionParts>, ArrowError> {
        self.stream_built_in()?;
        let mut shards: BTreeMap<ShardId, SectionParts> = BTreeMap::new();
        for (shard, reread) in std::mem::take(&mut self.reread) {
            let (numbers, staying) = reread.finish()?;
            if let Some(staying) = staying {
                let name = Name::new(DEAD_LETTERS).expect("a name");
                self.stream((shard, Arrival::Moved), &name, &staying)?;
            }
            shards.entry(shard).or_default().reread = numbers;
        }
        for people in created {
            shards.entry(people.shard).or_default().created = Some(*people);
        }
        for person in absorbed {
            let section = shards.entry(person.shard()).or_default();
            section.people.absorbed.push(person.ordinal());
        }
        for ((shard, arrival, table), writer) in self.streams {
            let section = shards.entry(shard).or_default();
            let tables = match arrival {
                Arrival::New => &mut section.tables,
                Arrival::Moved => &mut section.moved,
            };
            tables.push((table, writer.into_inner()?));
        }
        Ok(shards)
    }
}

/// About the bytes of rows in a stream, whatever else lies in the memory that they share.
fn bytes_of(rows: &RecordBatch) -> Result<usize, ArrowError> {
    let columns = rows.columns().iter();
    let bytes = columns.map(|column| column.to_data().get_slice_memory_size());
    // A stream has a bit for each value, null or not, and pads each buffer.
    let beside = rows.num_columns() * (rows.num_rows() / 8 + 256);
    Ok(bytes.sum::<Result<usize, _>>()? + beside)
}

/// Empty hidden columns for the rows of `write`.
fn hidden_columns(write: &PreparedWrite) -> HiddenColumns {
    match Arrival::of(write) {
        Arrival::New => HiddenColumns::default(),
        Arrival::Moved => HiddenColumns::of_moved(),
    }
}

impl Addressed {
    fn of(write: &PreparedWrite) -> Self {
        Self {
            take: Vec::new(),
            hidden: hidden_columns(write),
        }
    }
}
