//! Rows of a batch, addressed to people and laid out as a section per shard.
//!
//! Owns the numbering of rows in the entry (`_row`), and what the built-in tables learn: each new
//! identifier, each one that rules of types have left out, each merge, each dead letter, with the
//! row that it came with. The rows of a request, letters included, have consecutive numbers,
//! request by request from 0: the catalog relies on it (`NextRows`). Rows that were dead letters
//! have such numbers for what they tell of people; they themselves keep the `_seq` that they have,
//! and move.

#[path = "related_rows.rs"]
mod related_rows;

use std::collections::BTreeMap;

use arrow::error::ArrowError;
use tagma_core::{
    OneId, ShardId, ToMessage,
    catalog::{BatchRequest, CreatedPeople},
    journal::{DEAD_LETTERS, IDENTITIES, LEFT_OUT, MERGES},
    schema::Name,
};
use tagma_identity::{Dropped, IdentifierHash, Rejection, Resolution, Resolved};

use super::{
    built_in_rows::{DeadLetters, Identities, MergeRow, Merges},
    dead_row::DeadRow,
    hidden_columns::HiddenColumns,
    original::Originals,
    replayed_ranges::ReplayedRanges,
    request::{PreparedWrite, RowIdentifier},
    section_draft::{Addressed, Arrival, SectionDrafts},
};
use crate::keys::key_maps::StoredRow;

/// Rows of a batch by shard and table.
pub(super) struct BatchRows<'a> {
    /// The identifiers that later records attach.
    attached: &'a [(u32, IdentifierHash)],
    other_origins: &'a BTreeMap<IdentifierHash, OneId>,
    type_names: &'a BTreeMap<u16, Name>,
    shard_count: u16,
    dead_shard: ShardId,
    left_out: LeftOut<'a>,
    next_row: i64,
    sections: SectionDrafts,
    identities: BTreeMap<ShardId, Identities>,
    /// What rules of types have left out of rows: it comes as its row does.
    lost: BTreeMap<(ShardId, Arrival), Identities>,
    merges: BTreeMap<ShardId, Merges>,
    dead: DeadLetters,
    reread: BTreeMap<ShardId, ReplayedRanges>,
    /// The stored rows of the last write that can change other rows.
    pub(super) stored: Vec<StoredRow>,
    /// The number of rows of the last write that are stored as guests' rows.
    pub(super) guests: u64,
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

    /// If the row is a deletion that names an account, records that in its hidden columns.
    fn limit_deletion(self, write: &PreparedWrite, row: usize, hidden: &mut HiddenColumns) {
        let mut kept = self.kept().map(|known| known.identifier);
        if write.is_deletion(row)
            && let Some(account) = kept.find(|one| Some(one.type_number) == write.account_type)
        {
            hidden.limit_deletion(account.hash);
        }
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
            attached: &resolved.attached,
            other_origins: &resolved.other_origins,
            type_names,
            shard_count,
            dead_shard: ShardId::new(spread).expect("at most the shard count"),
            left_out: LeftOut {
                rest: &resolved.dropped,
                record: 0,
                first: 0,
            },
            next_row: 0,
            sections: SectionDrafts::default(),
            identities: BTreeMap::new(),
            lost: BTreeMap::new(),
            merges: BTreeMap::new(),
            dead: DeadLetters::default(),
            reread: BTreeMap::new(),
            stored: Vec::new(),
            guests: 0,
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
        self.guests = 0;
        if self.is_plain(write, resolutions) {
            return Ok(self.add_plain(write, resolutions));
        }
        self.add_row_by_row(write, resolutions)
    }

    /// Whether a write is large, and all its rows are new rows of people that lose no identifier
    /// and replace no other person's row. Nearly all writes of a load are.
    fn is_plain(&self, write: &PreparedWrite, resolutions: &[Resolution]) -> bool {
        let end = self.left_out.record as usize + resolutions.len();
        let next_dropped = self.left_out.rest.first();
        resolutions.len() >= usize::from(self.shard_count)
            && write.dead.is_empty()
            && write.letters().is_none()
            && write.deleted.is_empty()
            && !write.table.has_table_keys()
            && next_dropped.is_none_or(|dropped| dropped.record as usize >= end)
            && resolutions.iter().all(|one| one.oneid().is_some())
    }

    /// [`BatchRows::add_row_by_row`] for a plain write, without its checks of each row.
    fn add_plain(&mut self, write: &PreparedWrite, resolutions: &[Resolution]) -> BatchRequest {
        let slot = |oneid: OneId| usize::from(oneid.shard().get()) - 1;
        let mut counts = vec![0; usize::from(self.shard_count)];
        for oneid in resolutions.iter().filter_map(Resolution::oneid) {
            counts[slot(oneid)] += 1;
        }
        let mut shards = Vec::from_iter(counts.into_iter().map(|count| {
            let mut rows = Addressed::of(write);
            rows.take.reserve(count);
            rows.hidden.reserve(count);
            rows
        }));
        let mut created = 0;
        for (row, resolution) in resolutions.iter().enumerate() {
            let (Resolution::Created { oneid, origin } | Resolution::Existing { oneid, origin }) =
                *resolution
            else {
                continue;
            };
            created += u64::from(matches!(resolution, Resolution::Created { .. }));
            let (number, named) = (self.number(), write.identifiers_of(row).iter());
            let rows = &mut shards[slot(oneid)];
            rows.take.push(row as u32);
            rows.hidden.push(oneid, number, origin);
            rows.hidden.name(named.map(|known| known.identifier.hash));
            let record = self.left_out.record + row as u32;
            if self.attached.first().is_some_and(|(by, _)| *by == record) {
                self.tell((write, row), record, (oneid, origin), number);
            }
        }
        for (shard, rows) in ShardId::all(self.shard_count).zip(shards) {
            if !rows.take.is_empty() {
                self.sections.select(shard, write, rows);
            }
        }
        self.stored.clear();
        self.left_out.record += resolutions.len() as u32;
        self.left_out.first += write.identifiers.len() as u32;
        BatchRequest {
            producer: write.producer,
            epoch: write.epoch,
            sequence: write.sequence,
            rows: resolutions.len() as u64,
            rejected: 0,
            created,
        }
    }

    fn add_row_by_row(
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
            let record = self.left_out.record;
            let named = self.left_out.next(write.identifiers_of(row));
            match *resolution {
                Resolution::Rejected(Rejection::NoIdentifier) if write.is_deletion(row) => {
                    self.add_without_person(write, row, &mut shards);
                }
                Resolution::Rejected(Rejection::NoIdentifier) if write.table.guests.is_some() => {
                    self.add_guest(write, row, &mut shards)?;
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
                    let own = self.store(write, row, number, origin.get());
                    rows.hidden.push(oneid, own, origin);
                    rows.hidden
                        .name(named.kept().map(|known| known.identifier.hash));
                    named.limit_deletion(write, row, &mut rows.hidden);
                    self.tell((write, row), record, (oneid, origin), number);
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
            self.sections.select(shard, write, rows);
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
        rows.hidden.push_nobody(self.store(write, row, number, 0));
        rows.hidden.name([]);
    }

    /// Records that a row is stored. Returns `number`, or its `_seq` if it was a dead letter.
    fn store(&mut self, write: &PreparedWrite, row: usize, number: i64, origin: i64) -> i64 {
        let number = self.leave_letters(write, row).unwrap_or(number);
        if write.is_deletion(row) || write.table.has_table_keys() || write.copied().is_some() {
            self.stored.push(StoredRow {
                row,
                number,
                origin,
            });
        }
        number
    }

    /// Adds the rows of a write that are addressed by OneID, before [`BatchRows::add`] counts them.
    /// `survivor` returns the person whom a OneID means at the end of the batch.
    pub(super) fn add_addressed(
        &mut self,
        write: &PreparedWrite,
        people: &[OneId],
        survivor: impl Fn(OneId) -> OneId,
    ) {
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
            self.sections.select(shard, write, rows);
        }
    }

    /// Rows of nobody: every shard has them, with the same numbers.
    fn copy_to_all(
        &mut self,
        write: &PreparedWrite,
        dead: &mut &[DeadRow],
    ) -> Result<(), ArrowError> {
        let mut hidden = Arrival::of(write).hidden_columns();
        for row in 0..write.source_rows.len() {
            self.dead_rows_before(write, row, dead);
            let number = self.number();
            hidden.push_nobody(self.store(write, row, number, 0));
        }
        let rows = hidden.before(&write.columns)?;
        if rows.num_rows() == 0 {
            return Ok(());
        }
        for shard in (1..=self.shard_count).filter_map(ShardId::new) {
            let place = (shard, Arrival::of(write));
            self.sections.add(place, &write.table.name, rows.clone());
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

    /// Adds the identifiers that a row attaches to `identities`, in the order of their columns.
    /// `record` is the row's number among the batch's records.
    #[inline]
    fn tell(
        &mut self,
        (write, row): (&PreparedWrite, usize),
        record: u32,
        (oneid, origin): (OneId, OneId),
        number: i64,
    ) {
        let own = self.attached.iter().take_while(|(by, _)| *by == record);
        let (own, rest) = self.attached.split_at(own.count());
        if own.is_empty() {
            return;
        }
        let named = write.identifiers_of(row);
        for (position, known) in named.iter().enumerate() {
            let hash = known.identifier.hash;
            // The same identifier may be in two columns.
            let mut earlier = named[..position].iter();
            if !own.contains(&(record, hash)) || earlier.any(|one| one.identifier.hash == hash) {
                continue;
            }
            let kind = self.type_name(known);
            let share = self.attached.len() / usize::from(self.shard_count) + 1;
            let told = self.identities.entry(oneid.shard());
            let told = told.or_insert_with(|| Identities::with_capacity(share, &write.source));
            let origin = self.other_origins.get(&hash).copied().unwrap_or(origin);
            told.hidden.push(oneid, number, origin);
            told.hidden.name([hash]);
            told.push(kind, known, write, row);
        }
        self.attached = rest;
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
            let told = told.or_insert_with(|| Identities::of(Arrival::of(write).hidden_columns()));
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

    /// The sections of the batch. `absorbed` are the people created who are merged away in the
    /// same batch.
    ///
    /// # Errors
    /// Those of Arrow.
    pub(super) fn finish(
        self,
        created: &[CreatedPeople],
        absorbed: &[OneId],
    ) -> Result<SectionDrafts, ArrowError> {
        debug_assert!(self.attached.is_empty(), "only stored rows attach");
        let mut sections = self.sections;
        let name = |text| Name::new(text).expect("a name");
        for (shard, told) in self.identities {
            sections.add((shard, Arrival::New), &name(IDENTITIES), told.into_batch()?);
        }
        for (place, told) in self.lost {
            sections.add(place, &name(LEFT_OUT), told.into_batch()?);
        }
        for (shard, told) in self.merges {
            sections.add((shard, Arrival::New), &name(MERGES), told.into_batch()?);
        }
        if !self.dead.is_empty() {
            let place = (self.dead_shard, Arrival::New);
            sections.add(place, &name(DEAD_LETTERS), self.dead.into_batch()?);
        }
        for (shard, reread) in self.reread {
            let (numbers, staying) = reread.finish()?;
            if let Some(staying) = staying {
                sections.add((shard, Arrival::Moved), &name(DEAD_LETTERS), staying);
            }
            sections.parts.entry(shard).or_default().reread = numbers;
        }
        for people in created {
            sections.parts.entry(people.shard).or_default().created = Some(*people);
        }
        for person in absorbed {
            let section = sections.parts.entry(person.shard()).or_default();
            section.people.absorbed.push(person.ordinal());
        }
        Ok(sections)
    }
}

#[cfg(test)]
#[path = "batch_rows_tests.rs"]
mod tests;
