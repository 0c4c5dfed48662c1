//! A write request: as the client sent it, and prepared for the sequencer.

use std::sync::Arc;

use arrow::{
    array::{Array, BooleanArray, RecordBatch},
    compute::filter_record_batch,
};
use imbl::OrdMap;
use tagma_core::{
    ErrorKind, OneId,
    catalog::{Catalog, ProducerId},
    quality::LoadCounts,
    schema::{IdentifierType, Name, TableSchema},
    time::Zone,
};
use tagma_identity::{HashKey, RecordIdentifier};

use super::{dead_letter_rows::ReplayedLetters, dead_row::DeadRow, single_rows::SingleRow};
use crate::{Covers, Error, Result};

/// A client's request as it came.
#[derive(Debug)]
pub struct RawWrite {
    /// Who sends.
    pub producer: ProducerId,
    /// Under which epoch.
    pub epoch: u64,
    /// The producer's next sequence.
    pub sequence: u64,
    /// The table's name.
    pub table: String,
    /// Arrow IPC stream.
    pub rows_ipc: bytes::Bytes,
    /// Number of the first row in the source.
    pub first_row: u64,
    /// Row numbers where they are not consecutive.
    pub source_rows: Vec<u64>,
    /// Rows that the client could not read.
    pub rejected: Vec<DeadRow>,
    /// Rows one by one, instead of the stream.
    pub rows: Vec<SingleRow>,
    /// Where the sender stands in its source once the rows are taken.
    pub position: Option<String>,
    /// Dead letters, which are read again instead of rows.
    pub letters: Option<ReplayedLetters>,
    /// The OneID of each row of the outcomes table; `None` for rows that name identifiers.
    pub people: Option<Vec<OneId>>,
    /// Set if the rows are copies of stored rows, which move to their parent or their order.
    pub copies: Option<CopiedRows>,
    /// Keeps its memory reserved while it is queued, even after the client has given up.
    pub reservation: Option<Arc<dyn std::fmt::Debug + Send + Sync>>,
}

/// The originals of a request's rows. The rows have all their columns, `_arrival` too.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopiedRows {
    /// The load that they came with, if it is known.
    pub of: Option<ProducerId>,
    /// The `_seq` of each row's original.
    pub seqs: Vec<i64>,
}

/// What the definitions of other tables mean for the rows of a table.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Relations {
    /// Whether the table has a stored child.
    pub(crate) has_children: bool,
    /// The number of shards that store its guests, or its parent's; 0 without guests.
    pub(crate) guest_shards: u16,
}

impl Relations {
    pub(crate) fn of(catalog: &Catalog, table: &TableSchema) -> Self {
        let guests = catalog.guests_of(&table.name, catalog.applied);
        Self {
            has_children: table.has_table_keys()
                && !catalog.children_of(&table.name, catalog.applied).is_empty(),
            guest_shards: guests.map_or(0, |guests| guests.shards),
        }
    }
}

impl RawWrite {
    /// A request without rows.
    pub fn new(producer: ProducerId, epoch: u64, sequence: u64, table: String) -> Self {
        Self {
            producer,
            epoch,
            sequence,
            table,
            rows_ipc: bytes::Bytes::new(),
            first_row: 0,
            source_rows: Vec::new(),
            rejected: Vec::new(),
            rows: Vec::new(),
            position: None,
            letters: None,
            people: None,
            copies: None,
            reservation: None,
        }
    }

    /// Bytes of its rows.
    pub(crate) fn bytes(&self) -> usize {
        let single = self.rows.iter().map(SingleRow::bytes).sum::<usize>();
        self.rows_ipc.len() + single + self.letters.as_ref().map_or(0, ReplayedLetters::bytes)
    }
}

/// A write that is ready to be resolved.
#[derive(Debug)]
pub struct PreparedWrite {
    /// Who sends.
    pub producer: ProducerId,
    /// Under which epoch.
    pub epoch: u64,
    /// The producer's next sequence.
    pub sequence: u64,
    /// Where the rows come from, for dead letters.
    pub(crate) source: String,
    /// The cluster's feature level, which selects the stored form of the reasons in `dead`.
    pub(crate) level: u32,
    /// The table.
    pub(crate) table: Arc<TableSchema>,
    pub(crate) relations: Relations,
    /// Stored columns of the rows that count, in the schema's order.
    pub columns: RecordBatch,
    /// Source row numbers of the same rows. Rows of one message share a number.
    pub source_rows: Vec<u64>,
    /// The position of each of the same rows in the request.
    pub(crate) request_rows: Vec<u32>,
    /// Identifiers of the same rows, one row after the other.
    pub(crate) identifiers: Vec<RowIdentifier>,
    /// Their normalised values; rows that name the same mostly share one.
    pub(crate) values: String,
    /// Where each row's identifiers end; empty where rows are of nobody: they are not resolved.
    pub(crate) ends: Vec<usize>,
    /// Whether each row is a deletion; empty if none is.
    pub(crate) deleted: Vec<bool>,
    /// The identifier type by which a deletion of attributes names an account.
    pub(crate) account_type: Option<u16>,
    /// Rows that go to no table.
    pub dead: Vec<DeadRow>,
    /// The number of rows, rejected ones included, that were dropped because of an erasure.
    pub(crate) suppressed: u64,
    /// The `_seq` of each of these that is a replayed dead letter.
    pub(crate) suppressed_letters: Vec<u64>,
    /// What was found in the rows, where they are those of a file.
    pub counts: Option<LoadCounts>,
    /// Bytes of the request.
    pub bytes: usize,
    /// How often its rows lie in the batch: once for each shard, where they are of nobody.
    pub copies: usize,
    /// The request, to be prepared again where definitions have changed since.
    pub(crate) raw: Arc<RawWrite>,
    /// The identifier types that it was prepared by.
    pub(crate) types: OrdMap<Name, IdentifierType>,
    /// The key that its identifiers were hashed with.
    pub(crate) key: HashKey,
    /// The time zone of the table's dates.
    pub(crate) zone: Zone,
    /// For replayed dead letters, the coverages of the table, which may hide some of them.
    pub covers: Option<Arc<Covers>>,
}

impl PreparedWrite {
    /// Whether one of its rows is a deletion.
    pub fn has_deletions(&self) -> bool {
        self.deleted.contains(&true)
    }

    /// The definition of the table that it was prepared by.
    pub fn table(&self) -> &TableSchema {
        &self.table
    }

    /// The number of rows, other than deletions, with a null in the table's version column.
    pub(super) fn unversioned_rows(&self) -> u64 {
        let version = self.table.version.as_ref();
        let versions = version.and_then(|name| self.columns.column_by_name(name.as_str()));
        let Some(versions) = versions.filter(|column| column.null_count() > 0) else {
            return 0;
        };
        let is_unversioned = |row: &usize| versions.is_null(*row) && !self.is_deletion(*row);
        (0..versions.len()).filter(is_unversioned).count() as u64
    }

    /// Whether a row is a deletion.
    pub(crate) fn is_deletion(&self, row: usize) -> bool {
        self.deleted.get(row) == Some(&true)
    }

    /// Whether `catalog` has the very definitions that this was prepared by.
    pub fn is_current(&self, catalog: &Catalog) -> bool {
        let table = catalog.table_at(self.table.name.as_str(), catalog.applied);
        table == Some(self.table.as_ref())
            && self.relations == Relations::of(catalog, &self.table)
            && (self.types.ptr_eq(&catalog.identifiers) || self.types == catalog.identifiers)
    }

    /// Whether its rows are copies of events whose load has been undone since they were read. In
    /// other tables, the key map drops such copies.
    pub fn copies_undone_events(&self, catalog: &Catalog) -> bool {
        let load = self
            .copied()
            .and_then(|copies| catalog.producers.get(&copies.of?));
        let load = load.and_then(|producer| producer.load.as_ref());
        !self.table.has_table_keys() && load.is_some_and(|load| load.undone.is_some())
    }

    /// Where the sender stands in its source once the rows are taken, if it tells.
    pub fn position(&self) -> Option<&str> {
        self.raw.position.as_deref()
    }

    /// Dead letters that were read again: then rows have the letters' numbers instead of those in
    /// their source.
    pub(crate) fn letters(&self) -> Option<&ReplayedLetters> {
        self.raw.letters.as_ref()
    }

    /// Whether a later load covers each row; empty unless the rows are replayed dead letters.
    pub(crate) fn covered_letters(&self) -> Result<Vec<bool>> {
        let Some(covers) = self.covers.as_ref().filter(|_| self.letters().is_some()) else {
            return Ok(Vec::new());
        };
        let seqs = Vec::from_iter(self.source_rows.iter().map(|seq| seq.cast_signed()));
        covers.hides(&self.columns, &seqs)
    }

    /// The OneID of each row, if the rows are addressed by OneID and not resolved.
    pub(crate) fn people(&self) -> Option<&[OneId]> {
        self.raw.people.as_deref()
    }

    /// The originals, if its rows are copies.
    pub(crate) fn copied(&self) -> Option<&CopiedRows> {
        self.raw.copies.as_ref()
    }

    /// The `_seq` of each row's original; nothing unless the rows are copies.
    pub(crate) fn copied_seqs(&self) -> impl Iterator<Item = i64> {
        let seqs = self.copied().map(|copies| copies.seqs.as_slice());
        let positions = self.request_rows.iter();
        positions.map_while(move |position| Some(seqs?[*position as usize]))
    }

    /// Counts a row or a dead letter that is dropped because of an erasure.
    pub(super) fn count_dropped(&mut self, source_row: u64) {
        self.suppressed += 1;
        if self.letters().is_some() {
            self.suppressed_letters.push(source_row);
        }
    }

    /// Removes the rows that are not `kept`. The caller removes their identifiers.
    ///
    /// # Errors
    /// Internal for those of Arrow.
    pub(super) fn retain_rows(&mut self, kept: Vec<bool>) -> Result<()> {
        retain(&mut self.source_rows, &kept);
        retain(&mut self.request_rows, &kept);
        retain(&mut self.deleted, &kept);
        let columns = filter_record_batch(&self.columns, &BooleanArray::from(kept));
        self.columns = columns.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        Ok(())
    }

    /// Whether writing it would change anything.
    pub fn changes_something(&self) -> bool {
        let is_news = |dead: &DeadRow| {
            let known = self
                .letters()
                .and_then(|letters| letters.get(dead.source_row));
            known.is_none_or(|letter| letter.reason != dead.reason.text)
        };
        !self.source_rows.is_empty() || self.dead.iter().any(is_news)
    }

    /// The normalised value of one of its identifiers.
    pub(super) fn value_of(&self, known: &RowIdentifier) -> &str {
        &self.values[known.value.0 as usize..known.value.1 as usize]
    }

    /// Identifiers of a row.
    pub(crate) fn identifiers_of(&self, row: usize) -> &[RowIdentifier] {
        let start = if row == 0 { 0 } else { self.ends[row - 1] };
        &self.identifiers[start..self.ends[row]]
    }
}

fn retain<T>(values: &mut Vec<T>, kept: &[bool]) {
    let mut kept = kept.iter();
    values.retain(|_| kept.next() == Some(&true));
}

/// An identifier of a row: the hash that counts, and the value for the `identities` table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RowIdentifier {
    /// Type, priority, hash.
    pub(crate) identifier: RecordIdentifier,
    /// Where the value begins and ends: [`PreparedWrite::value_of`].
    pub(crate) value: (u32, u32),
}
