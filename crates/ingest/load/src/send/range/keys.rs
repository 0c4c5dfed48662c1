//! The keys and times of a file's rows, and those that its table has for the same dates or parents.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    sync::Arc,
};

use arrow::{
    array::{Array, ArrayRef, AsArray, BooleanArray, RecordBatch},
    compute::filter_record_batch,
    datatypes::{Date32Type, TimestampMicrosecondType},
    error::ArrowError,
};
use tagma_client::{Connection, Failure};
use tagma_core::{
    schema::{ColumnType, DELETED_COLUMN, Name, TableSchema},
    time::{Zone, local_date, print_date},
};
use tagma_proto::pb::ingest::v1::{DateRange, ListRangeKeysRequest, ParentValues};

use super::hold::DatedKey;
use crate::read::computed_key::{RowDigest, digest, value_text};

/// The maximum of `ListRangeKeys`.
const PARENTS_PER_REQUEST: usize = 2_000;

/// A child's rows have no dates. Those of parents with stored rows are compared as one day, and the
/// others as the next, so that new parents do not make up for a loss.
const REPEATED_PARENT_DAY: i32 = 0;
const NEW_PARENT_DAY: i32 = 1;

/// The valid rows of a file.
pub(super) struct FileKeys {
    table: TableSchema,
    zone: Zone,
    /// The keys of all rows.
    pub(super) all: HashSet<RowDigest>,
    /// The rows that have a time and are no deletions, by their values in the table's scope. For a
    /// child table, the rows that are no deletions, by their parent's key.
    pub(super) by_scope: BTreeMap<Vec<String>, Vec<DatedKey>>,
    has_deletions: bool,
}

impl FileKeys {
    pub(super) fn new(table: TableSchema, zone: Zone) -> Self {
        Self {
            table,
            zone,
            all: HashSet::new(),
            by_scope: BTreeMap::new(),
            has_deletions: false,
        }
    }

    pub(super) fn add(&mut self, rows: &RecordBatch) {
        let column = |name: &Name| rows.column_by_name(name.as_str()).cloned();
        let key_columns = Vec::from_iter(self.table.key.iter().filter_map(column));
        let link = self.table.parent_key();
        let scope = link.unwrap_or(self.table.range_scope());
        let scope = Vec::from_iter(scope.iter().filter_map(column));
        let times = self.table.time.as_ref().and_then(column);
        let flags = rows.column_by_name(DELETED_COLUMN);
        let flags = flags.and_then(|flags| flags.as_boolean_opt());
        for row in 0..rows.num_rows() {
            let key = digest(&texts(&key_columns, row));
            self.all.insert(key);
            let is_deletion = flags.is_some_and(|flags| flags.is_valid(row) && flags.value(row));
            self.has_deletions |= is_deletion;
            let found = if link.is_some() {
                let has_parent = scope.iter().all(|column| column.is_valid(row));
                has_parent.then(|| undated(key, NEW_PARENT_DAY))
            } else {
                let times = times.as_ref();
                times.and_then(|times| dated(key, times, row, self.zone))
            };
            if let Some(dated) = found.filter(|_| !is_deletion) {
                let own = self.by_scope.entry(texts(&scope, row)).or_default();
                own.push(dated);
            }
        }
    }

    /// Lists the table's rows in one of the file's ranges.
    ///
    /// # Errors
    /// As for every call.
    pub(super) async fn stored(
        &self,
        connection: &Connection,
        range: &DateRange,
    ) -> Result<StoredKeys, Failure> {
        let request = ListRangeKeysRequest {
            range: Some(range.clone()),
            ..ListRangeKeysRequest::default()
        };
        let mut stored = StoredKeys::default();
        self.list(connection, request, &[], &mut stored).await?;
        Ok(stored)
    }

    /// Lists the rows that a child table has for the file's parents.
    ///
    /// # Errors
    /// As for every call.
    pub(super) async fn stored_children(
        &self,
        connection: &Connection,
    ) -> Result<StoredKeys, Failure> {
        let columns = self.table.parent_key().unwrap_or_default().len();
        let all = Vec::from_iter(self.by_scope.keys());
        let mut stored = StoredKeys::default();
        for parents in all.chunks(PARENTS_PER_REQUEST) {
            let mut request = ListRangeKeysRequest::default();
            for position in 0..columns {
                let values = parents.iter().filter_map(|parent| parent.get(position));
                let values = values.cloned().collect();
                request.parents.push(ParentValues { values });
            }
            self.list(connection, request, parents, &mut stored).await?;
        }
        Ok(stored)
    }

    /// The file's rows of a child table, for a comparison with the `stored` ones.
    pub(super) fn children(&self, stored: &StoredKeys) -> Vec<DatedKey> {
        let mut children = Vec::new();
        for (parent, rows) in &self.by_scope {
            if stored.parents.contains(parent) {
                children.extend(rows.iter().map(|row| undated(row.key, REPEATED_PARENT_DAY)));
            } else {
                children.extend_from_slice(rows);
            }
        }
        children
    }

    /// Whether the `stored` rows that the file lacks may still be valid.
    ///
    /// Rows with dates of their own, such as payments, can be exported by those dates. A file
    /// with deletions lists only changes. One that repeats none of a parent's rows may continue an
    /// earlier file.
    pub(super) fn may_continue_parents(&self, stored: &StoredKeys) -> bool {
        let mut types = self.table.columns.iter().map(|column| column.column_type);
        let has_dates = types.any(|one| matches!(one, ColumnType::Date | ColumnType::Timestamp));
        let empties_a_parent = stored.repeated_parents != stored.parents;
        !stored.markers.is_empty() && (has_dates || self.has_deletions || empties_a_parent)
    }

    /// Adds all pages of `request` to `stored`. `parents` are its parents, in order.
    async fn list(
        &self,
        connection: &Connection,
        mut request: ListRangeKeysRequest,
        parents: &[&Vec<String>],
        stored: &mut StoredKeys,
    ) -> Result<(), Failure> {
        let unreadable = |error: ArrowError| Failure::internal("ListRangeKeys", error);
        request.table = self.table.name.to_string();
        loop {
            let page = connection.list_range_keys(request.clone()).await?;
            stored.has_later_days |= page.has_later_rows;
            if !page.rows_ipc.is_empty() {
                let rows = tagma_cells::from_ipc(page.rows_ipc).map_err(unreadable)?;
                self.add_page(stored, &rows, parents).map_err(unreadable)?;
            }
            if page.next_page_token.is_empty() {
                return Ok(());
            }
            request.page_token = page.next_page_token;
        }
    }

    /// `rows` has the key columns, and then the time or the parent's key.
    fn add_page(
        &self,
        stored: &mut StoredKeys,
        rows: &RecordBatch,
        parents: &[&Vec<String>],
    ) -> Result<(), ArrowError> {
        let split = rows.columns().split_at_checked(self.table.key.len());
        let Some((key_columns, others @ [times, ..])) = split else {
            return Ok(());
        };
        let mut is_lacking = Vec::with_capacity(rows.num_rows());
        for row in 0..rows.num_rows() {
            let key = digest(&texts(key_columns, row));
            if parents.is_empty() {
                stored.rows.extend(dated(key, times, row, self.zone));
            } else {
                let parent = texts(others, row);
                // The server also lists other combinations of the values of several columns.
                if parents.binary_search(&&parent).is_err() {
                    is_lacking.push(false);
                    continue;
                }
                stored.rows.push(undated(key, REPEATED_PARENT_DAY));
                if self.all.contains(&key) {
                    stored.repeated_parents.insert(parent.clone());
                } else {
                    stored.partial_parents.insert(parent.clone());
                }
                stored.parents.insert(parent);
            }
            is_lacking.push(!self.all.contains(&key));
        }
        let flags: ArrayRef = Arc::new(BooleanArray::from(vec![true; rows.num_rows()]));
        let names = self.table.key.iter().map(Name::as_str);
        let columns = names.zip(key_columns.iter().cloned());
        let all = RecordBatch::try_from_iter(columns.chain([(DELETED_COLUMN, flags)]))?;
        let markers = filter_record_batch(&all, &BooleanArray::from(is_lacking))?;
        if markers.num_rows() > 0 {
            stored.markers.push(markers);
        }
        Ok(())
    }
}

/// The rows that a table has in one range, or for some parents.
#[derive(Default)]
pub(super) struct StoredKeys {
    pub(super) rows: Vec<DatedKey>,
    /// The keys of the parents that have such rows.
    parents: HashSet<Vec<String>>,
    /// Those of them with a row that the file repeats.
    repeated_parents: HashSet<Vec<String>>,
    /// Those of them with a row that the file lacks.
    partial_parents: BTreeSet<Vec<String>>,
    /// Whether the scope has rows after the range.
    pub(super) has_later_days: bool,
    /// The rows that delete those that the file lacks.
    pub(super) markers: Vec<RecordBatch>,
}

impl StoredKeys {
    /// The key of a parent that would lose rows, preferably all of them. Empty: there is none.
    pub(super) fn example_parent(&self) -> String {
        let partial = self.partial_parents.iter();
        let example = partial.min_by_key(|parent| self.repeated_parents.contains(*parent));
        example.map(|key| key.join(", ")).unwrap_or_default()
    }
}

/// The days from the first to the last of the `rows` of a scope.
pub(super) fn date_range(scope: &[String], rows: &[DatedKey]) -> DateRange {
    let days = || rows.iter().map(|row| row.day);
    DateRange {
        first_day: days().min().map(print_date).unwrap_or_default(),
        last_day: days().max().map(print_date).unwrap_or_default(),
        scope: scope.to_vec(),
    }
}

/// Null is the empty string.
fn texts(columns: &[ArrayRef], row: usize) -> Vec<String> {
    let text = |column: &ArrayRef| value_text(column.as_ref(), row).unwrap_or_default();
    columns.iter().map(text).collect()
}

fn undated(key: RowDigest, day: i32) -> DatedKey {
    DatedKey { key, day, time: 0 }
}

/// `None` if the row has no time.
fn dated(key: RowDigest, times: &ArrayRef, row: usize, zone: Zone) -> Option<DatedKey> {
    if times.is_null(row) {
        return None;
    }
    if let Some(days) = times.as_primitive_opt::<Date32Type>() {
        let day = days.value(row);
        let time = i64::from(day);
        return Some(DatedKey { key, day, time });
    }
    let time = times.as_primitive_opt::<TimestampMicrosecondType>()?;
    let time = time.value(row);
    let day = local_date(time, zone).ok()?;
    Some(DatedKey { key, day, time })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_example_is_a_parent_that_loses_all_rows_if_there_is_one() {
        let key = |order: &str| vec!["north".to_owned(), order.to_owned()];
        let mut stored = StoredKeys::default();
        stored.partial_parents.insert(key("A1"));
        stored.repeated_parents.insert(key("A1"));
        assert_eq!(stored.example_parent(), "north, A1");
        stored.partial_parents.insert(key("A2"));
        assert_eq!(stored.example_parent(), "north, A2");
    }
}
