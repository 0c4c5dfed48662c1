//! From a client's rows to a write that the sequencer can resolve: types checked, identifiers
//! normalised and hashed, rows that cannot count set aside.

use std::sync::Arc;

use arrow::{
    array::{AsArray, BooleanArray, RecordBatch},
    compute::filter_record_batch,
    datatypes::Schema,
};
use tagma_cells::RowLimit;
use tagma_core::{
    ErrorKind, ErrorReason, Message,
    catalog::{Catalog, Producer, ProducerId, SAFE_DEFAULTS_LEVEL},
    limits::{POSITION_BYTES_MAX, REFERENCE_BYTES_MAX, REFERENCE_COPIES_BYTES_MAX},
    message,
    quality::{LoadCounts, Reason},
    schema::TableSchema,
    time::{self, Zone},
};
use tagma_identity::{HashKey, TypeRule};

use super::{
    checks::Checks,
    child_rows,
    dead_row::DeadRow,
    deletions, guest_rows,
    identifier_column::{IdentifierCell, IdentifierColumn},
    request::{PreparedWrite, RawWrite, Relations, RowIdentifier},
    single_rows::{self, SingleRows},
    stored_columns,
    tally::Tally,
};
use crate::{Error, Result};

/// Prepares writes by the definitions of one catalog.
pub struct Preparer<'a> {
    catalog: &'a Catalog,
    key: &'a HashKey,
}

impl<'a> Preparer<'a> {
    /// Prepares by `catalog`, hashing with `key`.
    pub fn new(catalog: &'a Catalog, key: &'a HashKey) -> Self {
        Self { catalog, key }
    }

    /// Checks types, normalises, hashes.
    ///
    /// # Errors
    /// NotFound for an unknown table or producer, Invalid for rows of other columns or types.
    pub fn prepare(&self, raw: RawWrite) -> Result<PreparedWrite> {
        self.prepare_shared(Arc::new(raw))
    }

    /// Prepares the request of a write that was prepared by other definitions.
    ///
    /// # Errors
    /// As [`Preparer::prepare`].
    pub fn prepare_again(&self, write: PreparedWrite) -> Result<PreparedWrite> {
        Ok(PreparedWrite {
            covers: write.covers,
            ..self.prepare_shared(write.raw)?
        })
    }

    fn prepare_shared(&self, raw: Arc<RawWrite>) -> Result<PreparedWrite> {
        let table = self.writable_table(&raw)?;
        let bytes = raw.bytes();
        refuse_long_position(&raw)?;
        let mut read = self.read(&raw, &table)?;
        if table.has_arrivals() {
            read.rows = child_rows::checked_rows(&table, &read.rows, raw.copies.as_ref())?;
        }
        let (rows, dead) = (&read.rows, std::mem::take(&mut read.dead));
        RowLimit::of_write(table.columns.len()).check(rows.num_rows() + dead.len())?;
        let columns = stored_columns::stored_columns(&table, rows)?;
        let copies = self.copies(&raw, &table, bytes as u64)?;
        let mut write = PreparedWrite {
            producer: raw.producer,
            epoch: raw.epoch,
            sequence: raw.sequence,
            source: self.source(&raw)?,
            level: self.catalog.level,
            key: self.key.clone(),
            zone: table_zone(self.catalog, &table)?,
            relations: Relations::of(self.catalog, &table),
            table,
            columns: columns.slice(0, 0),
            source_rows: Vec::with_capacity(rows.num_rows()),
            request_rows: Vec::with_capacity(rows.num_rows()),
            identifiers: Vec::new(),
            values: String::new(),
            ends: Vec::with_capacity(rows.num_rows()),
            deleted: Vec::new(),
            dead,
            suppressed: 0,
            suppressed_letters: Vec::new(),
            account_type: None,
            counts: None,
            covers: None,
            bytes,
            copies,
            raw,
            types: self.catalog.identifiers.clone(),
        };
        self.add_rows(&mut write, read, &columns)?;
        let unversioned = write.unversioned_rows();
        if let Some(counts) = &mut write.counts {
            counts.unversioned = unversioned;
        }
        Ok(write)
    }

    /// Adds each row to `write` or to its dead letters. `columns` are the rows' stored columns.
    fn add_rows(
        &self,
        write: &mut PreparedWrite,
        read: SingleRows,
        columns: &RecordBatch,
    ) -> Result<()> {
        let (rows, numbers, places) = (read.rows, read.numbers, read.places);
        let table = Arc::clone(&write.table);
        let deleted = deletions::flags(&table, &rows)?;
        write.account_type = deletions::account_type(&table, self.catalog);
        let is_child = table.parent_key().is_some();
        let is_resolved = table.kind.is_of_people() && write.raw.people.is_none() && !is_child;
        let mut identifier_columns = self.identifier_columns(write, &rows, is_resolved)?;
        let is_copy = write.copied().is_some();
        // A copy stays a guest's row, even if an identifier that it kept is no longer blocked.
        identifier_columns.retain(|_| !is_copy);
        let capacity = rows.num_rows() * identifier_columns.len();
        write.identifiers.reserve(capacity);
        let checks = Checks::of(&table, columns);
        let checks_required = self.catalog.level >= SAFE_DEFAULTS_LEVEL && !is_copy;
        let mut counts = Vec::with_capacity(rows.num_rows());
        let mut tally = Tally::new(identifier_columns.len());
        for (row, number) in numbers.into_iter().enumerate() {
            let verdict = match checks.unfit(row) {
                Some(unfit) => Err(unfit),
                None if let Some(reason) = checks.incomplete(row)
                    && checks_required
                    && deleted.get(row) != Some(&true) =>
                {
                    Err(reason)
                }
                None if !is_resolved && !is_child => Ok(()),
                // It deletes the key whoever has it, so its identifiers are ignored.
                None if deleted.get(row) == Some(&true) && table.has_table_keys() => {
                    deletions::check_table_wide(write, columns, row)
                }
                None if is_child => child_rows::check_parent_key(&table, columns, row),
                None if identify(row, &identifier_columns, &mut write.identifiers, &mut tally) => {
                    Ok(())
                }
                None if table.guests.is_some()
                    && guest_rows::is_guest(row, &identifier_columns) =>
                {
                    Ok(())
                }
                None => Err(unidentified(row, &identifier_columns)),
            };
            counts.push(verdict.is_ok());
            match verdict {
                Ok(()) => {
                    write.source_rows.push(number);
                    write.deleted.extend(deleted.get(row));
                    let position = places.get(row).unwrap_or(&row);
                    write.request_rows.push(*position as u32);
                    if is_resolved {
                        write.ends.push(write.identifiers.len());
                    }
                }
                Err((why, reason)) => {
                    tally.refuse(why);
                    let given = places.get(row).and_then(|place| write.raw.rows.get(*place));
                    let original = match given {
                        Some(given) => single_rows::original(&table, given),
                        None => tagma_cells::original_of_row(&rows, row),
                    };
                    write.dead.push(DeadRow {
                        source_row: number,
                        reason,
                        original,
                    });
                }
            }
        }
        write.dead.sort_by_key(|dead| dead.source_row);
        write.counts = self.counts(write.producer, tally, &identifier_columns);
        write.columns = filter_record_batch(columns, &BooleanArray::from(counts))
            .map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        deletions::clear_marker_values(write)
    }

    /// The rows of a request, in whichever of the two forms they came; with those that could not
    /// be read.
    fn read(&self, raw: &RawWrite, table: &TableSchema) -> Result<SingleRows> {
        if let Some(letters) = &raw.letters {
            return letters.read(table, table_zone(self.catalog, table)?);
        }
        let limit = RowLimit::of_write(table.columns.len());
        limit.check(raw.rows.len())?;
        let mut read = match (raw.rows.is_empty(), raw.rows_ipc.is_empty()) {
            (true, _) => {
                let rows = read_rows(&raw.rows_ipc, limit)?;
                SingleRows {
                    numbers: source_rows(raw, rows.num_rows())?,
                    rows,
                    places: Vec::new(),
                    dead: Vec::new(),
                }
            }
            (false, true) => {
                let numbers = source_rows(raw, raw.rows.len())?;
                let zone = table_zone(self.catalog, table)?;
                single_rows::columns(table, zone, &raw.rows, &numbers)?
            }
            (false, false) => {
                let message = "send either individual rows or an Arrow stream, not both";
                return Err(Error::new(ErrorKind::Invalid, message));
            }
        };
        read.dead.extend(raw.rejected.iter().cloned());
        Ok(read)
    }

    fn table(&self, name: &str) -> Result<Arc<TableSchema>> {
        let folded = name.to_lowercase();
        let found = self.catalog.table_at(&folded, self.catalog.applied);
        found.cloned().map(Arc::new).ok_or_else(|| {
            let message = message!(
                "unknown_name",
                "table `{name}` does not exist: declare it, or load with --create",
                name,
                kind = "table"
            );
            Error::new(ErrorKind::NotFound, message)
        })
    }

    /// The request's table. A client may use neither the outcomes table nor its producer.
    fn writable_table(&self, raw: &RawWrite) -> Result<Arc<TableSchema>> {
        let table = self.table(&raw.table)?;
        if raw.people.is_some() {
            return Ok(table);
        }
        self.catalog.check_user_table(&table.name)?;
        if let Some((parent, array)) = table.parent.as_ref().zip(table.parent_array()) {
            let message = format!(
                "table `{}` shows the elements of column `{array}`, and stores no rows: load them \
                 into table `{}`",
                table.name, parent.table
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        if self.catalog.outcomes_writer() == Some(raw.producer) {
            let message = format!("producer {} is internal: open your own", raw.producer.0);
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        self.check_generation(raw, &table)?;
        Ok(table)
    }

    /// Rejects a Kafka stream that started before its table was deleted and created again. Its
    /// offsets belong to the deleted table, so it would send these rows again after a restart.
    fn check_generation(&self, raw: &RawWrite, table: &TableSchema) -> Result<()> {
        let catalog = &self.catalog;
        let generation = catalog.table_generation(&table.name, catalog.applied).0;
        let producer = catalog.producers.get(&raw.producer);
        let stream = producer.and_then(|producer| producer.stream_name());
        // The name is `kafka/CLUSTER/TOPIC[@GENERATION]/PARTITION/TABLE`.
        let is_stale =
            |name: &str| name.starts_with("kafka/") && !name.contains(&format!("@{generation}/"));
        if generation == 0 || !stream.is_some_and(is_stale) {
            return Ok(());
        }
        let message = format!(
            "table `{}` was deleted and created again after this stream started: restart it",
            table.name
        );
        Err(Error::new(ErrorKind::Invalid, message))
    }

    /// How often the rows of a request of so many `bytes` are stored.
    ///
    /// # Errors
    /// Exhausted where a reference table would become too large to be copied to every shard.
    fn copies(&self, raw: &RawWrite, table: &TableSchema, bytes: u64) -> Result<usize> {
        if table.kind.is_of_people() {
            return Ok(1);
        }
        let cluster = self.catalog.cluster.as_ref();
        let shards = cluster.map_or(1, |cluster| cluster.shard_count.max(1));
        let producer = self.catalog.producers.get(&raw.producer);
        let is_taken = producer.is_some_and(|producer| raw.sequence <= producer.last_sequence);
        let exhausted = |message| Err(Error::new(ErrorKind::Exhausted, message));
        if bytes > REFERENCE_COPIES_BYTES_MAX / u64::from(shards) {
            return exhausted(message!(
                "reference_rows_too_large",
                "a request of {bytes} bytes is too large for reference table `{table}`: it is \
                 copied to each of {shards} shards, and the limit for all copies together is \
                 {limit} bytes; send smaller requests, or make it a keyed table",
                bytes,
                table = table.name,
                shards,
                limit = REFERENCE_COPIES_BYTES_MAX
            ));
        }
        let stored = reference_bytes(self.catalog, table, producer);
        // A repeated request gets its first answer.
        if !is_taken && stored + bytes > REFERENCE_BYTES_MAX {
            return exhausted(message!(
                "reference_table_full",
                "reference table `{table}` would have {bytes} bytes including all row versions, \
                 but the limit is {limit} because every shard stores a copy: load a smaller dump \
                 with --replace, or make it a keyed table, whose rows belong to people",
                table = table.name,
                bytes = stored + bytes,
                limit = REFERENCE_BYTES_MAX
            ));
        }
        Ok(usize::from(shards))
    }

    fn source(&self, raw: &RawWrite) -> Result<String> {
        if let Some(letters) = &raw.letters {
            return Ok(letters.source.clone());
        }
        let known = self.catalog.producers.get(&raw.producer).ok_or_else(|| {
            Error::new(
                ErrorKind::NotFound,
                format!("producer {} does not exist", raw.producer.0),
            )
        })?;
        Ok(known.load.as_ref().map_or_else(
            || known.stream_name().unwrap_or(&known.name).to_owned(),
            |load| load.file.clone(),
        ))
    }

    /// What was found in the rows of a load; `None` where the producer is none.
    fn counts(
        &self,
        producer: ProducerId,
        tally: Tally,
        columns: &[IdentifierColumn],
    ) -> Option<LoadCounts> {
        self.catalog.producers.get(&producer)?.load.as_ref()?;
        Some(tally.of(columns.iter().map(|column| &column.kind)))
    }

    /// The identifier columns that `rows` have. Their cells are read only if `is_resolved`.
    fn identifier_columns(
        &self,
        write: &mut PreparedWrite,
        rows: &RecordBatch,
        is_resolved: bool,
    ) -> Result<Vec<IdentifierColumn>> {
        let mut columns = Vec::new();
        for (type_name, name) in &write.table.identifiers {
            let declared = self.catalog.identifiers.get(type_name).ok_or_else(|| {
                let message = format!("identifier type `{type_name}` is not declared");
                Error::new(ErrorKind::NotFound, message)
            })?;
            let Some(texts) = rows.column_by_name(name.as_str()) else {
                continue;
            };
            let Some(texts) = texts.as_string_opt::<i32>() else {
                let message = format!("identifier column `{name}` must be sent as text");
                return Err(Error::new(ErrorKind::Invalid, message));
            };
            let rule = TypeRule::among(declared, &self.catalog.identifiers);
            let rule = rule.map_err(|e| Error::wrap(e.kind(), &e))?;
            let mut column = IdentifierColumn::new(rule, type_name.clone(), name.clone());
            if is_resolved {
                column.read(texts, self.key, &mut write.values);
            }
            columns.push(column);
        }
        // The resolver takes a digest that follows a plain value for that value's digest.
        columns.sort_by_key(|column| !column.rule.has_digests());
        Ok(columns)
    }
}

/// Adds the row's usable identifiers, and returns whether it has any.
#[inline]
fn identify(
    row: usize,
    columns: &[IdentifierColumn],
    identifiers: &mut Vec<RowIdentifier>,
    tally: &mut Tally,
) -> bool {
    let start = identifiers.len();
    tally.look();
    for (number, column) in columns.iter().enumerate() {
        let cell = column.cell(row);
        tally.count(number, cell);
        if let IdentifierCell::Usable(identifier) = cell {
            identifiers.push(*identifier);
            column.add_digests(row, identifiers);
        }
    }
    identifiers.len() > start
}

/// The zone of the table's timestamps without offset: its own, else the cluster's.
pub(crate) fn table_zone(catalog: &Catalog, table: &TableSchema) -> Result<Zone> {
    let cluster = catalog.cluster.as_ref();
    let cluster = cluster.map(|cluster| cluster.zone.as_str());
    let name = table.timezone.as_deref().or(cluster).unwrap_or("UTC");
    time::zone(name).map_err(|error| Error::wrap(error.kind(), &error))
}

/// Why a row without a usable identifier is rejected.
fn unidentified(row: usize, columns: &[IdentifierColumn]) -> (Reason, Message) {
    let problems = Vec::from_iter(columns.iter().filter_map(|column| {
        let problem = match column.cell(row) {
            IdentifierCell::Blocked(reason) => column.rule.explain(true, reason),
            IdentifierCell::Invalid(reason) => column.rule.explain(false, reason),
            IdentifierCell::Usable(_) | IdentifierCell::Empty => return None,
        };
        Some(message!(
            "bad_value",
            "`{value}` is {problem}",
            value = column.name,
            problem
        ))
    }));
    if problems.is_empty() {
        let message = message!(
            "row_no_identifier",
            "no identifier: every identifier column is empty"
        );
        return (Reason::NoIdentifier, message);
    }
    let problems = Message::join(&problems, "; ");
    let message = message!(
        "row_unusable_identifier",
        "no usable identifier: {problems}",
        problems
    );
    (Reason::UnusableIdentifier, message)
}

/// Nothing at all is no rows.
fn read_rows(stream: &bytes::Bytes, limit: RowLimit) -> Result<RecordBatch> {
    if stream.is_empty() {
        return Ok(RecordBatch::new_empty(Arc::new(Schema::empty())));
    }
    limit.read(stream.clone())
}

/// The bytes of a reference table that count against its limit when `writer` adds rows. Replaced
/// loads never count. A dump can be stored beside a full table, which it is about to replace.
fn reference_bytes(catalog: &Catalog, table: &TableSchema, writer: Option<&Producer>) -> u64 {
    let before = catalog.replaced_before(&table.name, None);
    let attempt = writer.and_then(dump_attempt);
    let mut streamed = catalog.rows_of(&table.name);
    let mut current: u64 = 0;
    let mut of_dump = 0;
    for (id, load) in catalog.loads_of(&table.name) {
        let producer = &catalog.producers[&id];
        streamed.rows = streamed.rows.saturating_sub(producer.rows);
        streamed.bytes = streamed.bytes.saturating_sub(load.stored_bytes);
        let last = load.rows_at.as_ref().and_then(|rows| rows.back());
        if last.is_none_or(|(_, end)| *end > before) {
            current += load.stored_bytes;
            if dump_attempt(producer) == attempt {
                of_dump += load.stored_bytes;
            }
        }
    }
    // The table's total also includes the sizes of the files that were open before its first rows.
    if streamed.rows > 0 {
        current += streamed.bytes;
    }
    match attempt {
        Some(_) => current.saturating_sub(REFERENCE_BYTES_MAX).max(of_dump),
        None => current,
    }
}

/// What the files of one replacing dump have in common. A load is named
/// `load:TABLE:MAPPING:CONTENT`, and the loader appends `e` and this to the mapping's 64 digits.
fn dump_attempt(producer: &Producer) -> Option<&str> {
    let mapping = producer.name.strip_prefix("load:")?.split(':').nth(1)?;
    mapping.get(64..)?.strip_prefix('e')
}

fn refuse_long_position(raw: &RawWrite) -> Result<()> {
    let length = raw.position.as_ref().map_or(0, String::len);
    if length <= POSITION_BYTES_MAX {
        return Ok(());
    }
    let message = format!("the position has {length} bytes, the limit is {POSITION_BYTES_MAX}");
    Err(Error::new(ErrorKind::Invalid, message).because(ErrorReason::TooLarge))
}

fn source_rows(raw: &RawWrite, rows: usize) -> Result<Vec<u64>> {
    if raw.source_rows.is_empty() {
        return Ok((0..rows as u64)
            .map(|row| raw.first_row.saturating_add(row))
            .collect());
    }
    if raw.source_rows.len() != rows {
        let message = format!(
            "the request has {} row numbers for {rows} rows: the counts must match",
            raw.source_rows.len()
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    Ok(raw.source_rows.clone())
}
