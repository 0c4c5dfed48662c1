//! Compares unsent rows with the stored rows that they repeat or would replace.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use arrow::array::RecordBatch;
use tagma_core::{
    ErrorKind, Value,
    schema::{Name, TableKind, TableSchema},
    sql_text::{count_in, quoted},
};
use tagma_load::{RecordColumns, RecordDifference, Replacements, names_a_version};

use super::{estimate::estimate_people, row_check::latest_point, rows::RowLayout};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::{
            internal_sql::{Row, literal, select_with_guests},
            point::ReadPoint,
        },
    },
};

/// The maximum number of literals in one query, to stay within the SQL text limits.
const LITERALS_MAX: usize = 2_000;

/// The maximum number of stored rows that one query returns.
const STORED_MAX: usize = 50_000;

const MINUTE_US: i64 = 60_000_000;

/// Unsent rows, and how the stored rows that correspond to them are found.
struct RowLookup<'a> {
    table: &'a TableSchema,
    /// The columns that are compared, after the OneID.
    columns: Vec<Name>,
    /// The number of leading `columns` by which stored rows are selected.
    selecting: usize,
    /// Whether corresponding rows belong to one person. Otherwise every OneID is NULL.
    is_per_person: bool,
}

impl RowLookup<'_> {
    /// Each unsent row as its OneID followed by `columns`. The OneID is negative for a new person,
    /// and NULL for a guest.
    async fn planned(
        &self,
        context: &Context,
        point: &ReadPoint,
        rows: &RecordBatch,
    ) -> Result<Vec<Row>> {
        let people = estimate_people(context, point, self.table, rows).await?;
        let layout = RowLayout {
            table: self.table,
            columns: self.columns.clone(),
        };
        let mut planned = Vec::new();
        for row in layout.planned_rows(rows, &people)? {
            let owner = row.owner.filter(|_| self.is_per_person);
            let mut values = row.values;
            values.insert(0, owner.map_or(Value::Null, |id| Value::Int(id.into())));
            planned.push(values);
        }
        Ok(planned)
    }

    /// Reads stored rows in the layout of `planned`: a superset of those that correspond to it.
    async fn stored(
        &self,
        context: &Context,
        point: &ReadPoint,
        planned: &[Row],
    ) -> Result<Vec<Row>> {
        let mut known = Vec::from_iter(planned);
        known.retain(|row| !matches!(row[0], Value::Int(..0)));
        // Sorting keeps a person's rows in one query, so that few stored rows are returned twice.
        known.sort();
        let mut stored = Vec::new();
        for chunk in known.chunks(LITERALS_MAX.div_ceil(self.selecting + 1)) {
            stored.extend(select_with_guests(context, point, &self.sql(chunk)).await?);
        }
        Ok(stored)
    }

    fn sql(&self, planned: &[&Row]) -> String {
        let one_of = |position: usize, column: &str| {
            let values = BTreeSet::from_iter(planned.iter().map(|row| &row[position]));
            let listed = values.iter().filter(|value| !value.is_null());
            let listed = Vec::from_iter(listed.map(|value| literal(value))).join(",");
            let mut options = Vec::new();
            options.extend((!listed.is_empty()).then(|| format!("{column} IN ({listed})")));
            options.extend(
                values
                    .contains(&Value::Null)
                    .then(|| format!("{column} IS NULL")),
            );
            format!("({})", options.join(" OR "))
        };
        let columns = Vec::from_iter(self.columns.iter().map(quoted));
        let mut conditions = Vec::new();
        let mut selected = vec!["CAST(NULL AS BIGINT) AS no_person".to_owned()];
        if self.is_per_person {
            selected = vec!["oneid".to_owned()];
            conditions.push(one_of(0, "oneid"));
        }
        for (position, column) in columns.iter().take(self.selecting).enumerate() {
            conditions.push(one_of(position + 1, column));
        }
        selected.extend(columns);
        format!(
            "SELECT {} FROM {} WHERE {} LIMIT {STORED_MAX}",
            selected.join(", "),
            quoted(&self.table.name),
            conditions.join(" AND ")
        )
    }

    /// Whether the caller may read all that is compared. A result could otherwise confirm a guess
    /// of a hidden value.
    fn is_readable(&self, context: &Context, point: &ReadPoint) -> bool {
        let visible = point
            .catalog
            .table_at(self.table.name.as_str(), point.index);
        let has_columns = |table: &TableSchema| {
            let mut columns = self.columns.iter();
            columns.all(|name| table.column(name.as_str()).is_some())
        };
        context.caller.sees_statistics() && visible.is_some_and(has_columns)
    }
}

/// The `omitted` columns in which `rows` would replace a stored value with null. If the caller may
/// not read those columns, it returns the ones that have a value anywhere in the table, unless all
/// keys of `rows` are known to be new.
#[tagma_macros::boxed]
pub(super) async fn lost_columns(
    context: &Context,
    table: &TableSchema,
    rows: &RecordBatch,
    mut omitted: Vec<Name>,
) -> Result<Vec<Name>> {
    omitted.retain(|name| table.column(name.as_str()).is_some() && !table.key.contains(name));
    if omitted.is_empty() || table.key.is_empty() {
        return Ok(Vec::new());
    }
    let point = latest_point(context).await?;
    let mut lookup = RowLookup {
        table,
        columns: [table.key.as_slice(), omitted.as_slice()].concat(),
        selecting: table.key.len(),
        is_per_person: table.kind == TableKind::Keyed
            && !table.has_table_keys()
            && table.parent.is_none(),
    };
    let reads_values = lookup.is_readable(context, &point);
    if !reads_values {
        lookup.columns.clone_from(&table.key);
    }
    let width = table.key.len() + 1;
    let mut replaced = Vec::new();
    if lookup.is_readable(context, &point) {
        let planned = lookup.planned(context, &point, rows).await?;
        let keys = BTreeSet::from_iter(planned.iter().map(|row| &row[..width]));
        replaced = lookup.stored(context, &point, &planned).await?;
        replaced.retain(|row| keys.contains(&row[..width]));
        if replaced.is_empty() {
            return Ok(Vec::new());
        }
    }
    let is_lost = if reads_values {
        let has_value =
            |position: usize| replaced.iter().any(|row| !row[width + position].is_null());
        Vec::from_iter((0..omitted.len()).map(has_value))
    } else {
        has_values(context, &table.name, &omitted).await?
    };
    let lost = omitted.into_iter().zip(is_lost);
    Ok(lost
        .filter_map(|(name, is_lost)| is_lost.then_some(name))
        .collect())
}

/// Whether each of `columns` has a value in any row, whoever the caller is.
async fn has_values(context: &Context, table: &Name, columns: &[Name]) -> Result<Vec<bool>> {
    let system = &context.acting_for(Arc::default());
    let counts = Vec::from_iter(
        columns
            .iter()
            .map(|name| format!("count({})", quoted(name))),
    );
    let sql = format!("SELECT {} FROM {}", counts.join(", "), quoted(table));
    let point = latest_point(system).await?;
    let row = select_with_guests(system, &point, &sql).await?.pop();
    let row = row.unwrap_or_default();
    Ok(Vec::from_iter(
        (0..columns.len()).map(|column| count_in(&row, column) > 0),
    ))
}

/// How `rows` differ from the stored rows with their keys, also outside the caller's row scope.
/// Only visible columns are compared, and the rows' people only if the caller may see statistics.
/// Any other caller learns only whether the file is held back, since counts would confirm guessed
/// values.
#[tagma_macros::boxed]
pub(super) async fn replaced_rows(
    context: &Context,
    table: &TableSchema,
    rows: &RecordBatch,
) -> Result<Replacements> {
    let own = latest_point(context).await?;
    let compared = RecordColumns::of(&own.named_table(table.name.as_str())?);
    let layout = RowLayout::new(table, compared.all().cloned().collect());
    let system = &context.acting_for(Arc::default());
    let point = latest_point(system).await?;
    let people = estimate_people(system, &point, table, rows).await?;
    let planned = layout.planned_rows(rows, &people)?;
    let stored = layout.stored_rows(system, &point, &planned, &people);
    let stored = stored.await?;
    let width = table.key.len();
    let by_key = BTreeMap::from_iter(stored.iter().map(|row| (&row.values[..width], row)));
    let mut found = Replacements::default();
    for new in &planned {
        let Some(old) = by_key.get(&new.values[..width]) else {
            continue;
        };
        let differs = |columns: &[Name]| {
            let positions = columns.iter().filter_map(|name| layout.position(name));
            let mut pairs = positions.map(|at| (&old.values[at], &new.values[at]));
            pairs.any(|(before, after)| before != after && !before.is_null() && !after.is_null())
        };
        let owners = old.owner.zip(new.owner);
        let owners = owners.filter(|_| context.caller.sees_statistics());
        found.add(RecordDifference {
            customer: owners.map(|(before, after)| before != after),
            time: differs(&compared.time),
            store: differs(&compared.stores),
            amount: differs(&compared.amounts),
        });
    }
    if !context.caller.sees_statistics() {
        found = found.without_counts(rows.num_rows() as u64);
    }
    Ok(found)
}

/// Counts the `rows` that an events table already has; 0 if the matches may be coincidence. Rows
/// match if they have the same person, time, event name and retail store, and the same `key` or,
/// without a key, the same other values.
#[tagma_macros::boxed]
pub(super) async fn repeated_rows(
    context: &Context,
    table: &TableSchema,
    rows: &RecordBatch,
    key: &[Name],
) -> Result<u64> {
    let stores = RecordColumns::of(table).stores;
    let is_compared = |name: &&Name| {
        let is_identifier = table.identifiers.iter().any(|(_, column)| column == *name);
        let identifies =
            key.is_empty() || key.contains(name) || table.event.as_ref() == Some(*name);
        (identifies || stores.contains(name))
            && !is_identifier
            && table.time.as_ref() != Some(*name)
            && rows.column_by_name(name.as_str()).is_some()
    };
    // With a key, ignore a time column such as `updated_at`, which changes with the row.
    let time = table.time.as_ref();
    let time = time.filter(|name| key.is_empty() || !names_a_version(name));
    let others = table.columns.iter().map(|column| &column.name);
    let lookup = RowLookup {
        table,
        columns: time
            .into_iter()
            .chain(others.filter(is_compared))
            .cloned()
            .collect(),
        selecting: usize::from(time.is_some()),
        is_per_person: true,
    };
    let point = latest_point(context).await?;
    if !lookup.is_readable(context, &point) {
        let message = "the check needs the `count` permission, the clearance for the table's \
                       columns, and no row scope";
        return Err(Error::new(ErrorKind::PermissionDenied, message));
    }
    let planned = lookup.planned(context, &point, rows).await?;
    let stored = lookup.stored(context, &point, &planned).await?;
    Ok(overlap(&planned, &stored, time.is_some(), !key.is_empty()))
}

/// The number of `planned` rows that are among the `stored` ones, or 0 if that can be chance. With
/// `has_time`, the second value of a row is its time.
///
/// Two overlapping exports share most rows of some period. Rows that are equal by chance, such as
/// two visits on one day, are a small part of their period.
fn overlap(planned: &[Row], stored: &[Row], has_time: bool, has_key: bool) -> u64 {
    let mut copies: BTreeMap<&Row, u64> = BTreeMap::new();
    for row in stored {
        *copies.entry(row).or_default() += 1;
    }
    let mut repeated = Vec::new();
    for row in planned {
        if let Some(count) = copies.get_mut(row).filter(|count| **count > 0) {
            *count -= 1;
            repeated.push(row);
        }
    }
    let is_overlap = if has_key {
        true
    } else if has_time {
        let first = repeated.iter().map(|row| &row[1]).min();
        let last = repeated.iter().map(|row| &row[1]).max();
        let in_period = planned
            .iter()
            .filter(|row| (first..=last).contains(&Some(&row[1])));
        let has_seconds = matches!(first, Some(Value::Timestamp(time)) if time % MINUTE_US != 0);
        (repeated.len() > 1 || has_seconds) && 4 * repeated.len() >= in_period.count()
    } else {
        repeated.len() > 1 && 10 * repeated.len() >= 9 * planned.len()
    };
    if is_overlap { repeated.len() as u64 } else { 0 }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    fn visits(people: Range<i128>, day: i32) -> Vec<Row> {
        Vec::from_iter(people.map(|person| vec![Value::Int(person), Value::Date(day)]))
    }

    #[test]
    fn a_shared_day_is_an_overlap_and_a_few_equal_visits_are_not() {
        let stored = visits(0..20, 1);
        let export = [visits(0..20, 1), visits(0..500, 2)].concat();
        assert_eq!(overlap(&export, &stored, true, false), 20);
        assert_eq!(overlap(&export, &stored, false, false), 0);
        let other_store = visits(18..60, 1);
        assert_eq!(overlap(&other_store, &stored, true, false), 0);
        assert_eq!(overlap(&other_store, &stored, true, true), 2);
    }

    #[test]
    fn one_row_is_an_overlap_only_if_its_time_has_seconds() {
        let row = |time| vec![vec![Value::Int(1), Value::Timestamp(time)]];
        assert_eq!(overlap(&row(MINUTE_US), &row(MINUTE_US), true, false), 0);
        assert_eq!(overlap(&row(7_000_000), &row(7_000_000), true, false), 1);
    }

    #[test]
    fn a_stored_row_is_repeated_only_once() {
        let twice = [visits(0..2, 1), visits(0..2, 1)].concat();
        assert_eq!(overlap(&twice, &visits(0..2, 1), true, false), 2);
    }
}
