//! The rows that a load would put into effect, and the stored rows that they would displace.

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::{AsArray, RecordBatch};
use tagma_core::{
    Value,
    schema::{DELETED_COLUMN, Name, TableKind, TableSchema},
    sql_text::quoted,
};

use super::people::PeopleEstimate;
use crate::{
    error::Result,
    service::{
        Context,
        read::{
            internal_sql::{literal, select_with_guests, value},
            point::ReadPoint,
        },
    },
};

/// The maximum number and size of the literals in one query, to stay within the SQL text limits.
const LITERALS_MAX: usize = 2_000;
const LITERAL_BYTES_MAX: usize = 128 * 1024;

/// The keys of at least this many rows are first searched among the stored rows of their period.
const PERIOD_SEARCH_ROWS_MIN: usize = 500;

/// That search reads at most so many stored rows for each of them.
const PERIOD_ROWS_PER_ROW: usize = 3;

/// A row that would be loaded, or a stored row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct EffectRow {
    /// The row's person: a OneID, negative for a new person, or `None` for no person.
    pub(super) owner: Option<i64>,
    /// The row's values, one per column of its [`RowLayout`].
    pub(super) values: Vec<Value>,
    is_deletion: bool,
}

/// The difference between the rows in effect before and after a load.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct RowChange {
    pub(super) added: Vec<EffectRow>,
    pub(super) removed: Vec<EffectRow>,
}

/// The columns of a table that an estimate reads.
pub(super) struct RowLayout<'t> {
    pub(super) table: &'t TableSchema,
    /// The names of those columns, with the table's key columns first.
    pub(super) columns: Vec<Name>,
}

impl<'t> RowLayout<'t> {
    pub(super) fn new(table: &'t TableSchema, mut needed: BTreeSet<Name>) -> Self {
        needed.extend(table.version.clone());
        needed.retain(|name| !table.key.contains(name));
        let columns = table.key.iter().cloned().chain(needed).collect();
        Self { table, columns }
    }

    pub(super) fn position(&self, column: &Name) -> Option<usize> {
        self.columns.iter().position(|name| name == column)
    }

    /// The rows of `batch` that would not be rejected.
    ///
    /// # Errors
    /// Internal for a value that cannot be printed.
    pub(super) fn planned_rows(
        &self,
        batch: &RecordBatch,
        people: &PeopleEstimate,
    ) -> Result<Vec<EffectRow>> {
        let names = self.columns.iter();
        let arrays = Vec::from_iter(names.map(|name| batch.column_by_name(name.as_str())));
        let mut rows = Vec::new();
        for (row, is_deletion) in deletion_flags(self.table, batch).into_iter().enumerate() {
            if people.rejected.contains(&row) {
                continue;
            }
            let cells = arrays.iter().map(|array| match array {
                Some(array) => value(array.as_ref(), row),
                None => Ok(Value::Null),
            });
            rows.push(EffectRow {
                owner: people.owners[row],
                values: cells.collect::<Result<_>>()?,
                is_deletion,
            });
        }
        Ok(rows)
    }

    /// The stored rows that may have the key of one of the `new` rows.
    ///
    /// # Errors
    /// Those of the workers.
    #[tagma_macros::boxed]
    pub(super) async fn stored_rows(
        &self,
        context: &Context,
        point: &ReadPoint,
        new: &[EffectRow],
        people: &PeopleEstimate,
    ) -> Result<Vec<EffectRow>> {
        let mut rows = Vec::new();
        let mut missing = Vec::from_iter(new);
        // A search by key reads the whole table, but a repeated row usually has its earlier time.
        if let Some(sql) = self.period_query(new) {
            let width = self.table.key.len();
            let wanted = BTreeSet::from_iter(new.iter().map(|row| &row.values[..width]));
            rows = read_rows(context, point, &sql, people).await?;
            rows.retain(|row| wanted.contains(&row.values[..width]));
            let found = BTreeSet::from_iter(rows.iter().map(|row| &row.values[..width]));
            missing.retain(|row| !found.contains(&row.values[..width]));
            // The search by key compares only the first key column, and would repeat these rows.
            let searched = BTreeSet::from_iter(missing.iter().map(|row| &row.values[0]));
            rows.retain(|row| !searched.contains(&row.values[0]));
        }
        for sql in self.key_queries(&missing, people) {
            rows.extend(read_rows(context, point, &sql, people).await?);
        }
        Ok(rows)
    }

    /// The query for some stored rows from the first to the last time of the `new` rows. `None`
    /// unless a key has only one row.
    fn period_query(&self, new: &[EffectRow]) -> Option<String> {
        if new.len() < PERIOD_SEARCH_ROWS_MIN || !self.table.has_table_keys() {
            return None;
        }
        let time = self.table.time.as_ref()?;
        let position = self.position(time)?;
        let times = new.iter().map(|row| &row.values[position]);
        let times = times.filter(|time| !time.is_null());
        Some(format!(
            "SELECT {columns} FROM {table} WHERE {time} >= {first} AND {time} <= {last} \
             LIMIT {limit}",
            columns = self.select_list(),
            table = quoted(&self.table.name),
            time = quoted(time),
            first = literal(times.clone().min()?),
            last = literal(times.max()?),
            limit = PERIOD_ROWS_PER_ROW * new.len()
        ))
    }

    fn key_queries(&self, new: &[&EffectRow], people: &PeopleEstimate) -> Vec<String> {
        let table = self.table;
        if table.kind == TableKind::Events {
            return Vec::new();
        }
        let mut wanted = BTreeSet::new();
        let column = if let Some(first) = table.key.first() {
            wanted.extend(new.iter().map(|row| literal(&row.values[0])));
            quoted(first)
        } else {
            wanted.extend(people.survivors.keys().map(i64::to_string));
            "oneid".to_owned()
        };
        // The rows are distinct anyway. Grouped by person, they come from the blocks in memory.
        let name = quoted(&table.name);
        let select = format!("SELECT DISTINCT {} FROM {name}", self.select_list());
        let lists = literal_lists(wanted).into_iter();
        Vec::from_iter(lists.map(|list| format!("{select} WHERE {column} IN ({list})")))
    }

    /// The OneID, and then its columns.
    fn select_list(&self) -> String {
        let oneid = if self.table.kind.is_of_people() {
            "oneid"
        } else {
            "CAST(NULL AS BIGINT) AS no_person"
        };
        let columns = self
            .columns
            .iter()
            .map(|name| format!(", {}", quoted(name)));
        format!("{oneid}{}", String::from_iter(columns))
    }

    /// The rows that would be added and removed if the `new` rows were written, in order, over the
    /// `stored` ones. The table's key and version decide which row wins.
    pub(super) fn net_change(&self, new: Vec<EffectRow>, stored: Vec<EffectRow>) -> RowChange {
        let mut change = RowChange::default();
        if self.table.kind == TableKind::Events {
            change.added = new;
            return change;
        }
        let mut winners: BTreeMap<(Option<i64>, Vec<Value>), EffectRow> = BTreeMap::new();
        for row in new {
            let key = self.key(&row);
            if winners
                .get(&key)
                .is_none_or(|known| !self.is_older(&row, known))
            {
                winners.insert(key, row);
            }
        }
        for old in &stored {
            let key = self.key(old);
            if winners.get(&key).is_some_and(|row| self.is_older(row, old)) {
                winners.remove(&key);
            }
        }
        change.removed = stored;
        change
            .removed
            .retain(|old| winners.contains_key(&self.key(old)));
        change.added = winners
            .into_values()
            .filter(|row| !row.is_deletion)
            .collect();
        change
    }

    fn key(&self, row: &EffectRow) -> (Option<i64>, Vec<Value>) {
        let is_per_person = !self.table.has_table_keys() && self.table.parent.is_none();
        let owner = row.owner.filter(|_| is_per_person);
        (owner, row.values[..self.table.key.len()].to_vec())
    }

    /// Whether `row` has a lower version than `other`. A deletion without a version is never older.
    fn is_older(&self, row: &EffectRow, other: &EffectRow) -> bool {
        let version = self.table.version.as_ref();
        version
            .and_then(|name| self.position(name))
            .is_some_and(|position| {
                let own = &row.values[position];
                *own < other.values[position] && !(row.is_deletion && own.is_null())
            })
    }
}

/// Runs a query that selects a [`RowLayout::select_list`].
async fn read_rows(
    context: &Context,
    point: &ReadPoint,
    sql: &str,
    people: &PeopleEstimate,
) -> Result<Vec<EffectRow>> {
    let mut rows = Vec::new();
    for mut values in select_with_guests(context, point, sql).await? {
        let oneid = match values.remove(0) {
            Value::Int(oneid) => i64::try_from(oneid).ok(),
            _ => None,
        };
        rows.push(EffectRow {
            owner: oneid.map(|own| people.survivors.get(&own).copied().unwrap_or(own)),
            values,
            is_deletion: false,
        });
    }
    Ok(rows)
}

/// Whether each row of `batch` is a deletion.
pub(super) fn deletion_flags(table: &TableSchema, batch: &RecordBatch) -> Vec<bool> {
    let column = batch.column_by_name(DELETED_COLUMN);
    let column = column.filter(|_| table.accepts_deletions());
    match column.and_then(|column| column.as_boolean_opt()) {
        Some(flags) => flags.iter().map(|flag| flag == Some(true)).collect(),
        None => vec![false; batch.num_rows()],
    }
}

/// Joins `items` with commas into lists that each fit one query. An item is never split.
pub(super) fn literal_lists(items: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut lists: Vec<String> = Vec::new();
    let mut literals = 0;
    for item in items {
        let own = item.matches(',').count() + 1;
        literals += own;
        match lists.last_mut() {
            Some(list)
                if literals <= LITERALS_MAX && list.len() + item.len() < LITERAL_BYTES_MAX =>
            {
                list.push(',');
                list.push_str(&item);
            }
            _ => {
                lists.push(item);
                literals = own;
            }
        }
    }
    lists
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::documents;

    fn row(id: i128, version: Option<i128>, is_deletion: bool) -> EffectRow {
        EffectRow {
            owner: None,
            values: vec![Value::Int(id), version.map_or(Value::Null, Value::Int)],
            is_deletion,
        }
    }

    #[test]
    fn only_the_newest_version_of_a_key_changes_the_table() {
        let documents = documents(
            "{table: stores, kind: reference, key: [id], version: edit, \
             columns: {id: int, edit: int}}",
        );
        let layout = RowLayout::new(&documents.tables[0], BTreeSet::new());
        let stored = Vec::from_iter((1..=4).map(|id| row(id, Some(5), false)));
        let new = vec![
            row(1, Some(7), false),
            row(1, Some(6), false),
            row(2, Some(4), false),
            row(3, None, true),
            row(9, Some(1), false),
        ];
        let expected = RowChange {
            added: vec![row(1, Some(7), false), row(9, Some(1), false)],
            removed: vec![row(1, Some(5), false), row(3, Some(5), false)],
        };
        assert_eq!(layout.net_change(new, stored), expected);
    }

    #[test]
    fn a_row_that_is_older_than_any_stored_one_changes_nothing() {
        let documents = documents(
            "{table: stores, kind: reference, key: [id], version: edit, \
             columns: {id: int, edit: int}}",
        );
        let layout = RowLayout::new(&documents.tables[0], BTreeSet::new());
        for versions in [[3, 7], [7, 3]] {
            let stored = versions.map(|version| row(1, Some(version), false));
            let change = layout.net_change(vec![row(1, Some(5), false)], stored.into());
            assert_eq!(change, RowChange::default());
        }
    }

    #[test]
    fn lists_of_literals_stay_within_the_limit_and_lose_nothing() {
        let lists = literal_lists(vec!["(1,2)".to_owned(); LITERALS_MAX + 1]);
        let sizes = Vec::from_iter(lists.iter().map(|list| list.matches('(').count()));
        assert_eq!(sizes, [LITERALS_MAX / 2, LITERALS_MAX / 2, 1]);
    }
}
