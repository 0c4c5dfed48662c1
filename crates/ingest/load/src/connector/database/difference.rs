//! Compares fetched rows with the table at one log index.
//!
//! Both sides are reduced to fingerprints and grouped on disk. The table does not store
//! identifiers, so the person of a source row is looked up in the identity map at the same index.
//! A child's rows are compared by their values alone, including those that wait for a parent.

use arrow::{
    array::{Array, ArrayRef, AsArray, RecordBatch},
    compute::cast,
    datatypes::{DataType, Int64Type, TimestampMicrosecondType},
    util::display::array_value_to_string,
};
use tagma_client::Failure;
use tagma_core::{
    LogIndex,
    id::Owners,
    schema::{Column, ColumnType, DELETED_COLUMN, Name, TableKind, TableSchema},
};
use tagma_proto::pb::{
    segment::v1::{CountRequest, ReadAt},
    sql::v1::QueryRequest,
};
use tokio::task::yield_now;

use super::{
    decide::Differences,
    deletions::StoredKeys,
    fingerprint::{ComparedColumns, EncodedColumn, GUEST, NO_OWNER, RowKind, arrow_failure, typed},
    partitions::{PARTITIONS, Partitions},
    row_set::RowSet,
    run::DatabaseRun,
};
use crate::{
    NoProgress,
    connector::{ConnectorJob, IdentifierMatch},
    merges_landed,
    read::chunk::{Read, arrow_schema},
    send::{one_file::open_chunks, staged::PlannedSource},
};

/// The size of the filter that drops rows of the table whose identity no source row has.
const FILTER_BITS: u128 = 1 << 25;

/// One comparison.
pub(super) struct RowComparer<'a> {
    job: &'a ConnectorJob,
    table: &'a TableSchema,
    null_clears: bool,
    /// `None`: the source has no rows.
    page: Option<&'a PlannedSource>,
    pub(super) columns: ComparedColumns,
    pub(super) index: LogIndex,
    partitions: Partitions,
    identities: RowSet,
    /// For an events table: the source's lowest cursor value, encoded and as an array.
    lowest: Option<(Vec<u8>, ArrayRef)>,
    found: Differences,
}

impl<'a> RowComparer<'a> {
    /// Chooses a log index that includes all earlier writes and the merges that they caused.
    pub(super) async fn open(
        run: &DatabaseRun<'a>,
        page: Option<&'a PlannedSource>,
    ) -> Result<Self, Failure> {
        let job = run.job;
        let table = run.table;
        let applied = job.host.catalog().applied.0;
        merges_landed(&job.connection, &NoProgress, table.name.as_str(), applied).await?;
        let request = CountRequest {
            expression: Some("TRUE".to_owned().into()),
            at: Some(ReadAt {
                linearizable: true,
                ..ReadAt::default()
            }),
            ..CountRequest::default()
        };
        let index = LogIndex(job.connection.count(request).await?.log_index);
        job.host.wait_for_identities(index).await?;
        let table = page.map_or(table, |page| &page.table);
        let planned = page.iter().flat_map(|page| &page.plan.columns);
        let names: Vec<&Name> = planned.map(|column| &column.name).collect();
        Ok(Self {
            job,
            table,
            null_clears: run.clears(page),
            page,
            columns: ComparedColumns::new(table, &names, &run.source.cursor),
            index,
            partitions: Partitions::new(),
            identities: RowSet::default(),
            lowest: None,
            found: Differences::default(),
        })
    }

    /// Reads both sides. With `keys`, the rows are the whole source, and `keys` receives what is
    /// needed to delete rows of the table. Without, the deletions of the result are meaningless.
    pub(super) async fn compare(
        &mut self,
        mut keys: Option<&mut StoredKeys>,
    ) -> Result<Differences, Failure> {
        if let Some(page) = self.page {
            let mut chunks = open_chunks(&page.source, &page.scan, &page.plan)?;
            while let Some(read) = chunks.next()? {
                self.add_source_rows(page, read)?;
                // Lets the job be stopped.
                yield_now().await;
            }
        }
        if keys.is_some() || !self.identities.is_empty() {
            let table = self.table;
            let waiting = (table.parent_key()).and_then(|_| table.unowned(Owners::Waiting));
            if let Some(waiting) = waiting {
                self.add_stored_rows(&waiting.name, keys.as_deref_mut())
                    .await?;
            }
            self.add_stored_rows(&table.name, keys).await?;
        }
        for partition in 0..PARTITIONS {
            let rows = self.partitions.take(partition)?;
            for group in rows.chunk_by(|one, other| one.identity == other.identity) {
                self.found.add(group, self.table.kind, self.null_clears);
            }
            if rows.len() > PARTITIONS {
                yield_now().await;
            }
        }
        Ok(std::mem::take(&mut self.found))
    }

    fn add_source_rows(&mut self, page: &PlannedSource, read: Read) -> Result<(), Failure> {
        let batch = RecordBatch::try_new(arrow_schema(&page.plan), read.columns);
        let batch = batch.map_err(arrow_failure)?;
        let (batch, is_suppressed) = self.job.host.without_suppressed(self.table, &batch)?;
        let is_expired = self.expired_rows(&batch)?;
        let mut is_rejected = vec![false; read.rows];
        for letter in &read.rejected {
            is_rejected[(letter.source_row - read.first_row) as usize] = true;
        }
        let people = self.people(&batch)?;
        let owner = |one: &Option<(i64, bool)>| one.map_or(NO_OWNER, |(owner, _)| owner);
        let owners: Vec<i64> = people.iter().map(owner).collect();
        let key = self.columns.key.iter().map(|column| typed(&batch, column));
        let key: Vec<ArrayRef> = key.collect::<Result<_, _>>()?;
        if let (TableKind::Events, Some(cursor)) = (self.table.kind, key.first()) {
            self.observe_cursor(cursor)?;
        }
        let deleted = batch.column_by_name(DELETED_COLUMN);
        let deleted = deleted.and_then(|column| column.as_boolean_opt());
        let rows = (self.columns).fingerprints(&batch, &owners, read.first_row - 1)?;
        for (place, mut row) in rows.into_iter().enumerate() {
            if is_suppressed[place] || (is_expired[place] && self.table.kind == TableKind::Events) {
                continue;
            }
            let is_deletion = deleted.is_some_and(|own| own.is_valid(place) && own.value(place));
            let lacks_person = self.columns.is_per_person && row.owner == NO_OWNER;
            let has_key = key.iter().all(|column| column.is_valid(place));
            row.kind = match people[place] {
                _ if is_rejected[place] || !has_key => RowKind::Invalid,
                // An expired row is needed only to replace an older version.
                _ if is_deletion || is_expired[place] => RowKind::Deletion,
                Some((_, true)) => RowKind::Linking,
                Some((_, false)) => RowKind::Source,
                // The row no longer belongs to the person who has it in the table.
                None => {
                    self.found.invalid += 1;
                    continue;
                }
            };
            self.found.invalid += u64::from(row.kind == RowKind::Invalid);
            if has_key && !lacks_person {
                self.identities.insert(filter_bit(row.identity));
                self.partitions.add(&row)?;
            } else if row.kind == RowKind::Linking {
                self.found.writes.insert(row.row);
            }
        }
        Ok(())
    }

    /// For each row, whether its time is beyond the table's maximum age.
    fn expired_rows(&self, batch: &RecordBatch) -> Result<Vec<bool>, Failure> {
        let catalog = self.job.host.catalog();
        let cutoff = catalog.row_cutoffs.get(&self.table.name);
        let time = self.table.time.as_ref();
        let times = time.and_then(|time| batch.column_by_name(time.as_str()));
        let Some((limit, times)) = cutoff.and_then(|cutoff| cutoff.time_limit()).zip(times) else {
            return Ok(vec![false; batch.num_rows()]);
        };
        let times = cast(times, &DataType::Int64).map_err(arrow_failure)?;
        let times = times.as_primitive::<Int64Type>().iter();
        let expired = times.map(|time| time.is_some_and(|time| time < limit));
        Ok(expired.collect())
    }

    /// For each row, the person of its strongest known identifier, and whether another identifier
    /// is new or belongs to another person. `None`: it has no usable identifier and is no guest's,
    /// or it names no parent.
    fn people(&self, batch: &RecordBatch) -> Result<Vec<Option<(i64, bool)>>, Failure> {
        if let Some(link) = self.table.parent_key() {
            let has_value = |row: usize, name: &Name| {
                let column = batch.column_by_name(name.as_str());
                column.is_some_and(|column| column.is_valid(row))
            };
            let has_parent = |row: usize| link.iter().all(|name| has_value(row, name));
            let rows = 0..batch.num_rows();
            return Ok(Vec::from_iter(
                rows.map(|row| has_parent(row).then_some((NO_OWNER, false))),
            ));
        }
        let mut is_guest = vec![self.table.guests.is_some(); batch.num_rows()];
        let unowned = (!self.table.kind.is_of_people()).then_some((NO_OWNER, false));
        let mut people = vec![unowned; batch.num_rows()];
        for (kind, column) in &self.table.identifiers {
            let values = batch.column_by_name(column.as_str());
            let Some(values) = values.and_then(|values| values.as_string_opt::<i32>()) else {
                continue;
            };
            let matches = self.job.host.look_up(kind, values, self.index)?;
            for ((person, is_guest), found) in people.iter_mut().zip(&mut is_guest).zip(matches) {
                *is_guest &= found == IdentifierMatch::Absent;
                *person = match (*person, found) {
                    (known, IdentifierMatch::Absent | IdentifierMatch::Unusable) => known,
                    (None, IdentifierMatch::Unknown) => Some((NO_OWNER, true)),
                    (None, IdentifierMatch::Person(own)) => Some((own, false)),
                    (Some((owner, _)), IdentifierMatch::Unknown) => Some((owner, true)),
                    (Some((NO_OWNER, _)), IdentifierMatch::Person(own)) => Some((own, true)),
                    (Some((owner, links)), IdentifierMatch::Person(own)) => {
                        Some((owner, links || own != owner))
                    }
                };
            }
        }
        for (person, _) in people.iter_mut().zip(is_guest).filter(|(_, guest)| *guest) {
            *person = Some((GUEST, false));
        }
        Ok(people)
    }

    fn observe_cursor(&mut self, cursor: &ArrayRef) -> Result<(), Failure> {
        let encoded = EncodedColumn::new(cursor.clone())?;
        let rows = (0..cursor.len()).filter(|row| cursor.is_valid(*row));
        if let Some(row) = rows.min_by_key(|row| encoded.bytes(*row))
            && (self.lowest.as_ref()).is_none_or(|(lowest, _)| encoded.bytes(row) < &lowest[..])
        {
            self.lowest = Some((encoded.bytes(row).to_vec(), cursor.slice(row, 1)));
        }
        Ok(())
    }

    async fn add_stored_rows(
        &mut self,
        from: &Name,
        mut keys: Option<&mut StoredKeys>,
    ) -> Result<(), Failure> {
        let request = QueryRequest {
            sql: self.query(from)?,
            at: Some(ReadAt {
                log_index: Some(self.index.0),
                ..ReadAt::default()
            }),
            ..QueryRequest::default()
        };
        let mut responses = self.job.connection.sql(request).await?;
        while let Some(response) = responses.next().await? {
            if response.rows_ipc.is_empty() {
                continue;
            }
            let batch = tagma_cells::from_ipc(response.rows_ipc).map_err(arrow_failure)?;
            let owners = match batch.column_by_name("oneid") {
                Some(oneids) => {
                    let oneids = cast(oneids, &DataType::Int64).map_err(arrow_failure)?;
                    let oneids = oneids.as_primitive::<Int64Type>().iter();
                    Vec::from_iter(oneids.map(|oneid| oneid.unwrap_or(GUEST)))
                }
                None => vec![NO_OWNER; batch.num_rows()],
            };
            for row in (self.columns).fingerprints(&batch, &owners, self.found.stored)? {
                if keys.is_some() || self.identities.contains(filter_bit(row.identity)) {
                    self.partitions.add(&row)?;
                }
            }
            self.found.stored += owners.len() as u64;
            if let Some(keys) = &mut keys {
                keys.add(&batch, &self.columns.key, owners)?;
            }
        }
        Ok(())
    }

    fn query(&self, from: &Name) -> Result<String, Failure> {
        let has_owner = self.table.kind.is_of_people() && self.table.parent.is_none();
        let oneid = has_owner.then(|| "oneid".to_owned());
        let names = self.columns.all().map(|own| format!("\"{}\"", own.name));
        let list = Vec::from_iter(oneid.into_iter().chain(names)).join(", ");
        let mut sql = format!("SELECT {list} FROM \"{from}\"");
        if let (Some((_, lowest)), Some(cursor)) = (&self.lowest, self.columns.key.first())
            && let Some(literal) = literal(cursor, lowest)?
        {
            sql += &format!(" WHERE \"{}\" >= {literal}", cursor.name);
        }
        Ok(sql)
    }
}

fn filter_bit(identity: u128) -> u64 {
    (identity % FILTER_BITS) as u64
}

/// The first value of a column in Tagma's SQL, if it can be written exactly.
fn literal(column: &Column, values: &ArrayRef) -> Result<Option<String>, Failure> {
    let text = || array_value_to_string(values, 0).map_err(arrow_failure);
    Ok(Some(match column.column_type {
        ColumnType::Int | ColumnType::Decimal { .. } => text()?,
        ColumnType::Text => format!("'{}'", text()?.replace('\'', "''")),
        ColumnType::Date => format!("DATE '{}'", text()?),
        ColumnType::Timestamp => {
            let micros = values.as_primitive::<TimestampMicrosecondType>().value(0);
            format!("to_timestamp_millis({})", micros.div_euclid(1_000))
        }
        ColumnType::Bool | ColumnType::Float => return Ok(None),
    }))
}
