//! Recognizes the rows of erased people that were dated in the future, such as appointments.
//!
//! Once its date has passed, such a row looks like a new visit. So the identity map suppresses a
//! keyed hash of its identifier, table, event and date (ADR 101).

use std::collections::BTreeSet;

use arrow::{
    array::{Array, AsArray, RecordBatch},
    datatypes::{DataType, Date32Type, TimestampMicrosecondType},
};
use bytes::Bytes;
use tagma_cells::{columns::numbers, from_ipc};
use tagma_core::{
    ErrorKind, OneId,
    catalog::Catalog,
    row_changes::{KeyScan, RowSet, ScannedRows},
    schema::{ColumnType, HIDDEN_COLUMNS, TableSchema},
    time::{self, Zone},
};
use tagma_identity::{HashKey, IdentifierHash, IdentityMap};

use super::prepare::table_zone;
use crate::{Error, KeyReader, Result};

/// Takes the place of an identifier type's number in a hash. No type has it.
const TYPE_NUMBER: u16 = u16::MAX;

/// What distinguishes a row from the other rows with its identifiers, whatever else changes in it.
#[derive(Clone, Copy)]
pub(super) struct DatedRow<'r> {
    table: &'r str,
    event: &'r str,
    /// UTC microseconds.
    pub(super) time_us: i64,
}

impl<'r> DatedRow<'r> {
    /// `None` if the row has no date.
    pub(super) fn of(
        table: &'r TableSchema,
        zone: Zone,
        rows: &'r RecordBatch,
        row: usize,
    ) -> Option<Self> {
        let columns = table.time.iter().chain(&table.version);
        let mut columns = columns.filter_map(|name| rows.column_by_name(name.as_str()));
        let events = table.event.as_ref();
        let events = events.and_then(|name| rows.column_by_name(name.as_str()));
        let events = events.and_then(|events| events.as_string_opt::<i32>());
        let events = events.filter(|events| events.is_valid(row));
        Some(Self {
            table: table.name.as_str(),
            event: events.map_or("", |events| events.value(row)),
            time_us: columns.find_map(|column| instant(column, row, zone))?,
        })
    }

    /// The hash under which the row is remembered for one of its identifiers.
    pub(super) fn hash(&self, key: &HashKey, identifier: IdentifierHash) -> IdentifierHash {
        let (time, table, event) = (self.time_us.to_le_bytes(), self.table, self.event);
        let parts: [&[u8]; 5] = [
            &identifier.0,
            &time,
            table.as_bytes(),
            b"/",
            event.as_bytes(),
        ];
        key.hash(TYPE_NUMBER, &parts.concat())
    }
}

/// A timestamp, or the start of a date. `None` for a null and for other types.
pub(super) fn instant(column: &dyn Array, row: usize, zone: Zone) -> Option<i64> {
    match column.data_type() {
        _ if column.is_null(row) => None,
        DataType::Date32 => {
            time::local_midnight(column.as_primitive::<Date32Type>().value(row), zone).ok()
        }
        _ => Some(
            column
                .as_primitive_opt::<TimestampMicrosecondType>()?
                .value(row),
        ),
    }
}

/// Collects the hashes of the rows that some people have in one table from a cutoff on.
pub struct PlannedRows {
    scan: Option<KeyScan>,
    table: TableSchema,
    zone: Zone,
    /// The numbers of the table's identifier types.
    types: Vec<u16>,
    map: IdentityMap,
    key: HashKey,
    hashes: BTreeSet<IdentifierHash>,
}

/// Which rows a [`PlannedRows`] reads.
pub struct PlannedSearch {
    /// The people and their aliases.
    pub people: RowSet,
    /// An identity map in which they are not erased.
    pub map: IdentityMap,
    /// The cluster's key.
    pub key: HashKey,
    /// Rows that are dated earlier are omitted. UTC microseconds.
    pub cutoff_us: i64,
    /// So are rows with a lower `_seq`.
    pub from: i64,
}

impl PlannedSearch {
    /// One reader for each table of `catalog` with dated rows that name identifiers.
    ///
    /// # Errors
    /// Invalid for an unknown time zone.
    pub fn readers(&self, catalog: &Catalog) -> Result<Vec<PlannedRows>> {
        let mut readers = Vec::new();
        for table in catalog.tables_with_trash() {
            let types = table.identifiers.iter();
            let types = types.filter_map(|(kind, _)| Some(catalog.identifiers.get(kind)?.number));
            let types = Vec::from_iter(types);
            let Some(column) = table.dating_column().filter(|_| !types.is_empty()) else {
                continue;
            };
            let zone = table_zone(catalog, table)?;
            let earliest = match column.column_type {
                ColumnType::Date => {
                    let before = time::local_date(self.cutoff_us - 1, zone);
                    before.map_or(i64::from(i32::MIN), |day| i64::from(day) + 1)
                }
                _ => self.cutoff_us,
            };
            let people = self.people.clone();
            readers.push(PlannedRows {
                scan: Some(KeyScan::new(
                    table.clone(),
                    self.from,
                    ScannedRows::Planned { people, earliest },
                )),
                table: table.clone(),
                zone,
                types,
                map: self.map.clone(),
                key: self.key.clone(),
                hashes: BTreeSet::new(),
            });
        }
        Ok(readers)
    }
}

impl PlannedRows {
    /// One hash for each row and each identifier by which the table can name its person.
    pub fn finish(self) -> BTreeSet<IdentifierHash> {
        self.hashes
    }
}

impl KeyReader for PlannedRows {
    fn next_scan(&mut self) -> Option<KeyScan> {
        self.scan.take()
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        let corrupt = |error| Error::wrap(ErrorKind::Corrupt, &error);
        let rows = from_ipc(rows).map_err(corrupt)?;
        let oneids = numbers(&rows, HIDDEN_COLUMNS[0]).map_err(corrupt)?;
        for (row, oneid) in oneids.values().iter().enumerate() {
            let dated = DatedRow::of(&self.table, self.zone, &rows, row);
            let Some((dated, oneid)) = dated.zip(OneId::from_i64(*oneid)) else {
                continue;
            };
            let identifiers = self.map.identifiers_of(self.map.forest().root(oneid));
            for one in identifiers.map_err(|error| Error::wrap(error.kind(), &error))? {
                if self.types.contains(&one.type_number) {
                    self.hashes.insert(dated.hash(&self.key, one.hash));
                }
            }
        }
        Ok(())
    }
}
