//! Fills in the large values that PostgreSQL omits from an update that has not changed them.
//!
//! The value is in an earlier row of the same fetch, or else in the table. All changes of a key are
//! in one partition, so the table is current once that partition's writes are committed.

use std::{
    cmp::Ordering,
    collections::{BTreeMap, BTreeSet},
};

use arrow::{
    array::{AsArray, RecordBatch},
    compute::cast,
    datatypes::{DataType, Int64Type},
    error::ArrowError,
};
use tagma_cells::key_column;
use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind,
    id::Owners,
    schema::{DELETED_COLUMN, Name, TableSchema},
    sql_text::{self, string_literal},
};
use tagma_proto::pb::{segment::v1::ReadAt, sql::v1::QueryRequest};

use super::{
    super::entry::Entry,
    event::{Object, quoted, text},
    letter::stored_parts,
    options::takes_source_versions,
};

/// Stands for such a value in a decoded row.
pub(super) const UNCHANGED: &str = r#"{"$unchanged":true}"#;

/// Keys in one query.
const KEYS_MAX: usize = 200;

/// The values of a row's key columns, as text.
type Key = Vec<String>;

/// What a partition remembers from one fetch to the next.
#[derive(Default)]
pub(crate) struct UnchangedState {
    /// The columns whose values updates have omitted, and the version that orders those values.
    columns: BTreeSet<Name>,
    /// The last change and the values of its row, if it is a delete: its insert may still follow.
    deleted: Option<(Entry, BTreeMap<Name, String>)>,
}

/// The values that the rows of one fetch lack.
pub(crate) struct UnchangedValues<'a> {
    table: &'a TableSchema,
    columns: BTreeSet<Name>,
    /// The key whose values a row keeps, by the offset of its message.
    origins: BTreeMap<i64, Key>,
    /// The current values of those keys, as JSON.
    values: BTreeMap<Key, BTreeMap<Name, String>>,
    /// Whether a value has to move to a new key.
    has_key_change: bool,
    /// The last change, if it is a delete, and its key.
    deleted: Option<(Entry, Key)>,
}

impl<'a> UnchangedValues<'a> {
    /// `None` if no value is needed.
    pub(crate) fn find(
        table: &'a TableSchema,
        entries: &[Entry],
        state: &UnchangedState,
    ) -> Option<Self> {
        let mut found = Self {
            table,
            columns: state.columns.clone(),
            has_key_change: false,
            deleted: None,
            origins: BTreeMap::new(),
            values: BTreeMap::new(),
        };
        let mut previous: Option<(&Entry, &Vec<u8>)> = None;
        if let Some((entry, values)) = &state.deleted
            && entries.iter().any(|next| is_same_change(entry, next))
            && let Some(row) = entry.rows.last()
        {
            previous = Some((entry, row));
            found.values.insert(found.key(&parsed(row)), values.clone());
        }
        for entry in entries {
            for bytes in &entry.rows {
                let before = previous.replace((entry, bytes));
                if !std::str::from_utf8(bytes).is_ok_and(|row| row.contains(UNCHANGED)) {
                    continue;
                }
                let row = parsed(bytes);
                let lacking = row.0.iter().filter(|(_, json)| *json == UNCHANGED);
                found
                    .columns
                    .extend(lacking.filter_map(|(key, _)| key_column(key)));
                found.columns.extend(version_column(table).cloned());
                let before = before.filter(|(other, _)| is_same_change(other, entry));
                let deleted = before
                    .map(|one| parsed(one.1))
                    .filter(|one| one.has(DELETED_COLUMN));
                let own_key = found.key(&row);
                let key = found.key(&deleted.unwrap_or(row));
                found.has_key_change |= key != own_key;
                found.values.entry(own_key).or_default();
                found.values.entry(key.clone()).or_default();
                found.origins.insert(entry.offset, key);
            }
        }
        let last = entries
            .iter()
            .rev()
            .find_map(|entry| Some((entry, parsed(entry.rows.last()?))));
        if let Some((entry, row)) = last
            && row.has(DELETED_COLUMN)
            && !found.columns.is_empty()
        {
            let key = found.key(&row);
            found.values.entry(key.clone()).or_default();
            found.deleted = Some((entry.clone(), key));
        }
        (found.deleted.is_some() || !found.origins.is_empty()).then_some(found)
    }

    fn key(&self, row: &Object<'_>) -> Key {
        let values = self.table.key.iter().filter_map(|column| {
            let (_, json) = row
                .0
                .iter()
                .find(|one| key_column(&one.0).as_ref() == Some(column))?;
            Some(text(json).as_deref().unwrap_or(json).to_owned())
        });
        values.collect()
    }

    /// Reads the stored values. `zone` is that of a key's times.
    ///
    /// # Errors
    /// Those of an SQL query.
    pub(crate) async fn read(
        &mut self,
        connection: &Connection,
        zone: &str,
    ) -> Result<(), Failure> {
        let table = self.table;
        // First, because a row that stops waiting meanwhile is then found in the table itself.
        if let Some(waiting) = (table.parent_key()).and_then(|_| table.unowned(Owners::Waiting))
            && let Err(failure) = self.read_table(connection, zone, &waiting.name).await
            // Only a connector can read waiting rows.
            && !matches!(failure.kind(), ErrorKind::Invalid | ErrorKind::NotFound)
        {
            return Err(failure);
        }
        self.read_table(connection, zone, &table.name).await
    }

    async fn read_table(
        &mut self,
        connection: &Connection,
        zone: &str,
        from: &Name,
    ) -> Result<(), Failure> {
        let mut columns = Vec::from_iter(self.columns.iter().cloned());
        columns.retain(|name| self.table.column(name.as_str()).is_some());
        let mut keys = Vec::from_iter(self.values.keys().cloned());
        keys.retain(|key| key.len() == self.table.key.len() && !columns.is_empty());
        for keys in keys.chunks(KEYS_MAX) {
            let request = QueryRequest {
                sql: self.query(from, keys, &columns),
                at: Some(ReadAt {
                    linearizable: true,
                    timezone: zone.to_owned(),
                    ..ReadAt::default()
                }),
                ..QueryRequest::default()
            };
            let mut responses = connection.sql(request).await?;
            while let Some(response) = responses.next().await? {
                if !response.rows_ipc.is_empty() {
                    tagma_cells::from_ipc(response.rows_ipc)
                        .and_then(|batch| self.add_stored(keys, &columns, &batch))
                        .map_err(|error| Failure::internal("cannot read stored values", error))?;
                }
            }
        }
        Ok(())
    }

    /// Selects the position of a row's key among `keys`, and `columns`.
    fn query(&self, from: &Name, keys: &[Key], columns: &[Name]) -> String {
        let table = self.table;
        let key_columns = Vec::from_iter(
            table
                .key
                .iter()
                .filter_map(|one| table.column(one.as_str())),
        );
        let mut cases = String::new();
        let mut first_values = Vec::new();
        for (position, key) in keys.iter().enumerate() {
            let mut tests = Vec::new();
            for (column, value) in key_columns.iter().zip(key) {
                let sql_type = column.column_type.to_string().replace("int", "bigint");
                let value = format!("TRY_CAST({} AS {sql_type})", string_literal(value));
                if tests.is_empty() {
                    first_values.push(value.clone());
                }
                tests.push(format!("{} = {value}", sql_text::quoted(&column.name)));
            }
            cases += &format!(" WHEN {} THEN {position}", tests.join(" AND "));
        }
        format!(
            "SELECT * FROM (SELECT CASE{cases} END AS _key_position, {} FROM {} WHERE {} IN ({})) \
             found WHERE _key_position IS NOT NULL",
            Vec::from_iter(columns.iter().map(sql_text::quoted)).join(", "),
            sql_text::quoted(from),
            sql_text::quoted(&table.key[0]),
            first_values.join(", ")
        )
    }

    fn add_stored(
        &mut self,
        keys: &[Key],
        columns: &[Name],
        batch: &RecordBatch,
    ) -> Result<(), ArrowError> {
        let positions = cast(batch.column(0), &DataType::Int64)?;
        let positions = positions.as_primitive::<Int64Type>().values();
        for (name, values) in columns.iter().zip(&batch.columns()[1..]) {
            let values = cast(values, &DataType::Utf8)?;
            for (position, value) in positions.iter().zip(values.as_string::<i32>()) {
                let known = self
                    .values
                    .entry(keys[*position as usize].clone())
                    .or_default();
                known.extend(value.map(|value| (name.clone(), quoted(value))));
            }
        }
        Ok(())
    }

    /// Completes the rows, and returns warnings. A value that is unknown becomes NULL, unless
    /// reading has failed: its change is then a dead letter, so that the stored value stays.
    pub(crate) fn fill(
        mut self,
        entries: &mut [Entry],
        failure: Option<&Failure>,
        state: &mut UnchangedState,
    ) -> BTreeSet<String> {
        let mut warnings = BTreeSet::new();
        if self.has_key_change && version_column(self.table).is_none() {
            let warning = "a change of a primary key omits an unchanged large value; if the \
                           source repeats it and reuses keys, the row can get another row's \
                           value: give the table `version: _version`, or set REPLICA IDENTITY FULL";
            warnings.insert(warning.to_owned());
        }
        for entry in entries {
            let Some(row) = entry.rows.last_mut() else {
                continue;
            };
            let Some(column) = self.complete(entry.offset, row) else {
                continue;
            };
            let problem = format!("an update omits the unchanged large value of column `{column}`");
            let Some(failure) = failure else {
                warnings.insert(format!(
                    "{problem}, and the table does not have it, so it is NULL unless a later \
                     change has replaced the row: set REPLICA IDENTITY FULL"
                ));
                continue;
            };
            let reason = format!(
                "{problem}, and the stored one cannot be read ({failure}): let the stream's user \
                 query it with SQL, or set REPLICA IDENTITY FULL"
            );
            warnings.insert(format!("changes became dead letters: {reason}"));
            entry.undecodable = Some((reason, stored_parts(self.table, row).into_bytes()));
            entry.rows.clear();
        }
        state.deleted = self
            .deleted
            .and_then(|(entry, key)| Some((entry, self.values.remove(&key)?)));
        state.columns = self.columns;
        warnings
    }

    /// Completes one row, and remembers its values. Returns a column whose value is unknown.
    fn complete(&mut self, offset: i64, bytes: &mut Vec<u8>) -> Option<Name> {
        let row = parsed(bytes);
        let origin = self
            .origins
            .get(&offset)
            .and_then(|key| self.values.get(key));
        let key = self.key(&row);
        let current = self.values.get(&key);
        let order = version_column(self.table)
            .and_then(|name| Some(row.get(name.as_str())?.cmp(current?.get(name)?.as_str())));
        let is_outdated = order.is_some_and(Ordering::is_lt);
        // If a change of the key is repeated, the value has already moved, and the old key may
        // belong to another row.
        let sources = [
            origin.filter(|_| order.is_none_or(Ordering::is_gt)),
            current,
        ];
        let mut unknown = None;
        let mut own = BTreeMap::new();
        let mut members = Vec::new();
        for (key, json) in &row.0 {
            let mut value = Some(*json);
            if let Some(column) = key_column(key).filter(|name| self.columns.contains(name)) {
                if *json == UNCHANGED {
                    value = sources
                        .iter()
                        .flatten()
                        .find_map(|known| known.get(&column))
                        .map(String::as_str);
                }
                if let Some(value) = value {
                    own.insert(column, value.to_owned());
                } else {
                    unknown = Some(column);
                }
            }
            members.push(format!("{}:{}", quoted(key), value.unwrap_or("null")));
        }
        if let Some(known) = self
            .values
            .get_mut(&key)
            .filter(|_| !is_outdated && !row.has(DELETED_COLUMN))
        {
            *known = own;
        }
        *bytes = format!("{{{}}}", members.join(",")).into_bytes();
        unknown.filter(|_| !is_outdated)
    }
}

/// A change of the key is a delete and an insert at one position of the source's log.
fn is_same_change(one: &Entry, other: &Entry) -> bool {
    one.source_position == other.source_position
}

/// The column whose values follow the order of the source's log.
fn version_column(table: &TableSchema) -> Option<&Name> {
    table
        .version
        .as_ref()
        .filter(|_| takes_source_versions(table))
}

/// A row that the decoder has written.
fn parsed(row: &[u8]) -> Object<'_> {
    std::str::from_utf8(row)
        .ok()
        .and_then(Object::parse)
        .unwrap_or_default()
}
