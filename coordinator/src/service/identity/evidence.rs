//! Explains a person: their identifiers and merges, each with the source row that caused it.
//!
//! Owns how the built-in tables of the person's shard are read as evidence.

use std::io::Cursor;

use arrow::{
    array::{Array, Int64Array, RecordBatch, StringArray},
    error::ArrowError,
    ipc::reader::StreamReader,
};
use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId,
    catalog::Catalog,
    id::RowSeq,
    journal::{IDENTITIES, MERGES},
};
use tagma_identity::Forest;
use tagma_sql::columns::{numbers, texts};

use super::lookup::{IdentityService, PersonName};
use crate::{
    error::{Error, Result},
    query::Leavers,
};

/// The source of an identifier or a merge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Evidence {
    /// The name of the file or producer that the row came from.
    pub(crate) source: String,
    /// The row number in the source; 0 for an operator's change.
    pub(crate) source_row: u64,
    /// The log entry that committed the row.
    pub(crate) index: LogIndex,
    /// The commit time of that entry, if it is still known.
    pub(crate) at: Option<AsOf>,
    /// The index at which the row's load was undone, if it was. Other rows then support the fact.
    pub(crate) undone: Option<LogIndex>,
}

/// An identifier with the row that first named it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KnownIdentifier {
    pub(crate) kind: String,
    pub(crate) value: String,
    /// The OneID to which it was attached.
    pub(crate) origin: i64,
    pub(crate) evidence: Evidence,
}

/// A merge with the row that caused it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KnownMerge {
    pub(crate) loser: i64,
    pub(crate) survivor: i64,
    /// The type of the identifier that matched the loser; `value` is its value.
    pub(crate) kind: String,
    pub(crate) value: String,
    pub(crate) evidence: Evidence,
    /// The index at which the loser's rows moved to the survivor, if they have.
    pub(crate) landed: Option<LogIndex>,
    /// The index at which the merge was undone, if it was.
    pub(crate) undone: Option<LogIndex>,
}

/// A person's identifiers and merges, with their evidence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Explained {
    pub(crate) oneid: OneId,
    /// The identifiers, in the order in which they arrived.
    pub(crate) identifiers: Vec<KnownIdentifier>,
    /// The merges, in the order in which they were decided.
    pub(crate) merges: Vec<KnownMerge>,
    pub(crate) index: LogIndex,
}

impl IdentityService {
    /// The identifiers and merges of the person that `name` refers to, with evidence, at `index`.
    ///
    /// # Errors
    /// As [`IdentityService::resolve`].
    pub(crate) async fn explain(&self, name: &PersonName, index: LogIndex) -> Result<Explained> {
        let oneid = self.resolve(name, index).await?.oneid;
        self.evidence(oneid, index).await
    }

    /// As [`Self::explain`], without checking that the person exists and is in the caller's row
    /// scope.
    pub(in crate::service) async fn evidence(
        &self,
        oneid: OneId,
        index: LogIndex,
    ) -> Result<Explained> {
        let context = self.context();
        let leavers = Leavers {
            tables: vec![IDENTITIES.to_owned(), MERGES.to_owned()],
            ..Leavers::new(oneid.shard(), vec![oneid])
        };
        let catalog = context.catalog();
        let rows = context
            .router
            .collect_rows(&catalog, index, &leavers)
            .await?;
        self.map_reached(index).await?;
        let map = context.directory.snapshot();
        let mut told: Vec<IdentifierRow> = Vec::new();
        let mut merges: Vec<KnownMerge> = Vec::new();
        for (table, stream) in &rows.tables {
            let batches = StreamReader::try_new(Cursor::new(stream), None).map_err(unreadable)?;
            for batch in batches {
                let batch = batch.map_err(unreadable)?;
                let rows = Rows::of(&batch, &catalog, index).map_err(unreadable)?;
                match table.as_str() {
                    IDENTITIES => told.extend(rows.identifiers()),
                    _ => merges.extend(rows.merges(map.forest()).map_err(unreadable)?),
                }
            }
        }
        let is_erased = |raw: i64| OneId::from_i64(raw).is_some_and(|one| map.is_erased(one));
        merges.retain(|merge| !is_erased(merge.loser) && !is_erased(merge.survivor));
        merges.sort_by_key(|merge| merge.evidence.index);
        let (masker, mut identifiers) = (context.masker(), still_known(told));
        for known in &mut identifiers {
            masker.mask(&known.kind, &mut known.value);
        }
        for merge in &mut merges {
            masker.mask(&merge.kind, &mut merge.value);
        }
        Ok(Explained {
            oneid,
            identifiers,
            merges,
            index,
        })
    }
}

/// A row of the built-in table of identifiers.
struct IdentifierRow {
    arrival: i64,
    known: KnownIdentifier,
    /// Whether the row unbinds the identifier from the person.
    is_unbound: bool,
}

/// Identifiers that were not unbound after the row that first named them.
fn still_known(mut told: Vec<IdentifierRow>) -> Vec<KnownIdentifier> {
    told.sort_by_key(|told| told.arrival);
    let mut identifiers: Vec<KnownIdentifier> = Vec::new();
    for IdentifierRow {
        known, is_unbound, ..
    } in told
    {
        let is_same =
            |other: &KnownIdentifier| (&other.kind, &other.value) == (&known.kind, &known.value);
        if is_unbound {
            identifiers.retain(|other| !is_same(other));
        } else if !identifiers.iter().any(is_same) {
            identifiers.push(known);
        }
    }
    identifiers
}

/// The columns of a batch that the built-in tables of identifiers and of merges both have.
struct Rows<'a> {
    batch: &'a RecordBatch,
    catalog: &'a Catalog,
    /// The index at which the rows are read.
    index: LogIndex,
    seqs: &'a Int64Array,
    origins: &'a Int64Array,
    kinds: &'a StringArray,
    values: &'a StringArray,
    sources: &'a StringArray,
    source_rows: &'a Int64Array,
}

impl<'a> Rows<'a> {
    fn of(
        batch: &'a RecordBatch,
        catalog: &'a Catalog,
        index: LogIndex,
    ) -> Result<Self, ArrowError> {
        Ok(Self {
            batch,
            catalog,
            index,
            seqs: numbers(batch, "_seq")?,
            origins: numbers(batch, "_origin")?,
            kinds: texts(batch, "type")?,
            values: texts(batch, "value")?,
            sources: texts(batch, "source")?,
            source_rows: numbers(batch, "source_row")?,
        })
    }

    fn identifiers(&self) -> impl Iterator<Item = IdentifierRow> + '_ {
        (0..self.batch.num_rows()).map(|row| IdentifierRow {
            arrival: self.seqs.value(row),
            known: KnownIdentifier {
                kind: self.kinds.value(row).to_owned(),
                value: self.values.value(row).to_owned(),
                origin: self.origins.value(row),
                evidence: self.evidence(row),
            },
            is_unbound: self.source_rows.is_null(row),
        })
    }

    fn merges(&self, forest: &Forest) -> Result<Vec<KnownMerge>, ArrowError> {
        let index = self.index;
        let losers = numbers(self.batch, "loser")?;
        let survivors = numbers(self.batch, "survivor")?;
        let merge = |row| {
            let evidence = self.evidence(row);
            let loser = OneId::from_i64(losers.value(row));
            let edges = loser.into_iter().flat_map(|loser| forest.edges_of(loser));
            let mut edges = edges.filter(|edge| edge.decided == evidence.index);
            let edge = edges.next();
            let (landed, undone) = edge.map_or((None, None), |edge| (edge.landed, edge.cut));
            KnownMerge {
                loser: losers.value(row),
                survivor: survivors.value(row),
                kind: self.kinds.value(row).to_owned(),
                value: self.values.value(row).to_owned(),
                landed: landed.filter(|landed| *landed <= index),
                undone: undone.filter(|undone| *undone <= index),
                evidence,
            }
        };
        Ok((0..self.batch.num_rows()).map(merge).collect())
    }

    fn evidence(&self, row: usize) -> Evidence {
        let seq = RowSeq(self.seqs.value(row));
        let (index, undone) = (seq.index(), self.catalog.undone_with(seq));
        // An operator's change can be within a load's range of `_seq`, but is not part of the load.
        let undone = undone.filter(|_| self.source_rows.is_valid(row));
        let undone = undone.map(|undone| undone.index);
        Evidence {
            source: self.sources.value(row).to_owned(),
            source_row: match self.source_rows.is_valid(row) {
                true => self.source_rows.value(row).cast_unsigned(),
                false => 0,
            },
            index,
            at: self.catalog.arrival_time(index),
            undone: undone.filter(|undone| *undone <= self.index),
        }
    }
}

fn unreadable(error: ArrowError) -> Error {
    Error::new(
        ErrorKind::Corrupt,
        format!("the identity evidence cannot be read: {error}"),
    )
}
