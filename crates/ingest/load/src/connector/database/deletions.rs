//! Turns rows of the table into rows with `_deleted`.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray, BooleanArray, Int64Array, RecordBatch, StringArray, UInt32Array},
    compute::{filter_record_batch, take_record_batch},
    datatypes::Int64Type,
};
use tagma_client::Failure;
use tagma_core::{
    LogIndex,
    schema::{Column, DELETED_COLUMN, TableKind, TableSchema},
};
use tagma_proto::pb::identity::v1::ResolveRequest;

use super::{
    fingerprint::{arrow_failure, typed},
    partitions::{Extent, SpillFile},
    row_set::RowSet,
    writer::RowWriter,
};
use crate::{
    connector::{ConnectorJob, IdentifierMatch},
    read::chunk::Read,
};

/// The OneID and the key of each row of the table, in a temporary file.
#[derive(Default)]
pub(super) struct StoredKeys {
    file: SpillFile,
    /// Each batch, with its number of rows.
    batches: Vec<(Extent, usize)>,
}

impl StoredKeys {
    pub(super) fn add(
        &mut self,
        batch: &RecordBatch,
        key: &[Column],
        owners: Vec<i64>,
    ) -> Result<(), Failure> {
        let mut columns = vec![("oneid", Arc::new(Int64Array::from(owners)) as ArrayRef)];
        for column in key {
            columns.push((column.name.as_str(), typed(batch, column)?));
        }
        let keys = RecordBatch::try_from_iter(columns).map_err(arrow_failure)?;
        let bytes = tagma_cells::to_ipc(&keys).map_err(arrow_failure)?;
        (self.batches).push((self.file.append(&bytes)?, keys.num_rows()));
        Ok(())
    }
}

/// Deletes rows that the table had at `index`.
pub(super) struct RowDeleter<'a> {
    pub(super) job: &'a ConnectorJob,
    pub(super) table: &'a TableSchema,
    pub(super) is_per_person: bool,
    pub(super) index: LogIndex,
}

impl RowDeleter<'_> {
    /// Returns the number of rows that cannot be deleted, because no identifier finds their person.
    pub(super) async fn delete(
        &self,
        mut keys: StoredKeys,
        rows: &RowSet,
        writer: &mut RowWriter<'_>,
    ) -> Result<u64, Failure> {
        let mut first = 0;
        let mut deleted = 0;
        let mut undeletable = 0;
        for (extent, count) in keys.batches {
            let flags = BooleanArray::from(rows.flags(first, count));
            first += count as u64;
            if flags.true_count() == 0 {
                continue;
            }
            let batch = tagma_cells::from_ipc(bytes::Bytes::from(keys.file.read(extent)?));
            let batch = batch.and_then(|batch| filter_record_batch(&batch, &flags));
            let (batch, skipped) = self.deletions(&batch.map_err(arrow_failure)?).await?;
            undeletable += skipped;
            let read = Read {
                first_row: deleted + 1,
                rows: batch.num_rows(),
                columns: batch.columns().to_vec(),
                rejected: Vec::new(),
                refusals: Default::default(),
            };
            deleted += batch.num_rows() as u64;
            let name = self.table.name.as_str().as_ref();
            for chunk in read.sift(batch.schema_ref()).encode(name)? {
                writer.write(Some(chunk)).await?;
            }
        }
        Ok(undeletable)
    }

    /// The deletions, and the number of keys that get none. They have no version, so each removes
    /// exactly what arrived before it.
    async fn deletions(&self, keys: &RecordBatch) -> Result<(RecordBatch, u64), Failure> {
        let identifiers = &self.table.identifiers;
        let key_has_person = identifiers
            .iter()
            .any(|(_, own)| self.table.key.contains(own));
        let needs_person = self.is_per_person && !key_has_person;
        let mut keys = keys.clone();
        let mut people: Vec<(usize, String)> = Vec::new();
        let mut skipped = 0;
        if needs_person {
            let oneids = keys.column(0).as_primitive::<Int64Type>().values();
            let mut found = HashMap::new();
            let mut rows = Vec::new();
            for (row, oneid) in (0_u32..).zip(oneids.iter()) {
                if !found.contains_key(oneid) {
                    found.insert(*oneid, self.identifiers(*oneid).await?);
                }
                skipped += u64::from(found[oneid].is_empty());
                people.extend_from_slice(&found[oneid]);
                rows.resize(people.len(), row);
            }
            keys = take_record_batch(&keys, &UInt32Array::from(rows)).map_err(arrow_failure)?;
        }
        let fields = keys.schema_ref().fields().iter();
        let names = fields.map(|own| own.name().as_str());
        let mut columns = Vec::from_iter(names.zip(keys.columns().iter().cloned()).skip(1));
        let flags = BooleanArray::from(vec![true; keys.num_rows()]);
        columns.push((DELETED_COLUMN, Arc::new(flags)));
        for (_, name) in identifiers {
            let values = people
                .iter()
                .map(|(number, value)| (identifiers[*number].1 == *name).then_some(value.as_str()));
            if needs_person && columns.iter().all(|(own, _)| *own != name.as_str()) {
                columns.push((name.as_str(), Arc::new(StringArray::from_iter(values))));
            }
        }
        let batch = RecordBatch::try_from_iter(columns).map_err(arrow_failure)?;
        Ok((batch, skipped))
    }

    /// The identifiers by which to delete a person's row, each with its number in the table. One
    /// is enough for a key, but a deletion of attributes may remove only the account that it names.
    async fn identifiers(&self, oneid: i64) -> Result<Vec<(usize, String)>, Failure> {
        let request = ResolveRequest {
            person: format!("oneid:{oneid}"),
            log_index: Some(self.index.0),
        };
        let known = self.job.connection.resolve(request).await?.identifiers;
        let mut found = Vec::new();
        for (number, (kind, _)) in self.table.identifiers.iter().enumerate() {
            let values = known.iter().filter(|own| own.r#type == kind.as_str());
            let values = StringArray::from_iter(values.map(|own| Some(own.value.as_str())));
            let matches = self.job.host.look_up(kind, &values, self.index)?;
            for (place, own) in matches.iter().enumerate() {
                if *own == IdentifierMatch::Person(oneid) {
                    found.push((number, values.value(place).to_owned()));
                }
            }
        }
        if self.table.kind != TableKind::Attributes {
            found.truncate(1);
        }
        Ok(found)
    }
}
