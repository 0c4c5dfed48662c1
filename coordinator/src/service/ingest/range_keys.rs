//! Lists, in pages, the keys of the rows in a date range of a `next_file: range` table, or of a
//! child table's rows for given parents.

use std::{collections::BTreeSet, sync::Arc};

use arrow::{
    array::RecordBatch,
    compute::{cast, concat_batches},
    datatypes::{Field, Schema},
    error::ArrowError,
};
use tagma_core::{
    AsOf, ErrorKind, LogIndex, message,
    schema::{Column, ColumnType, Name, NextFile, ROW_KEY_COLUMN, TableSchema},
    sql_text::string_literal,
    time::{TimeError, Zone, local_date, local_midnight, print_date, print_timestamp, zone},
};

use super::quality::QualityService;
use crate::{
    error::{Error, Result},
    service::read::{
        internal_sql::batches_with_guests,
        point::{ReadPoint, ReadRequest},
    },
};

const PAGE_ROWS: usize = 50_000;
const PARENTS_MAX: usize = 2_000;

/// The rows whose keys are listed.
pub(crate) enum KeySelection {
    Dates(DateRange),
    /// For each `on` column of a child table, the values that it may have.
    Parents(Vec<Vec<String>>),
}

/// The dates and the `range_scope` values of the rows that a file replaces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DateRange {
    /// The first date, in days since 1970-01-01 in the table's time zone.
    pub(crate) first_day: i32,
    /// The last date, inclusive.
    pub(crate) last_day: i32,
    /// One value per column of the table's `range_scope`. An empty string means null.
    pub(crate) scope: Vec<String>,
}

/// Where a page begins, in the order of the keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RangePosition {
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
    /// The number of rows on the earlier pages.
    pub(crate) offset: usize,
}

/// A page of the rows in a [`KeySelection`].
pub(crate) struct RangeKeys {
    /// The key columns, and the time as `_time` or the `on` columns.
    pub(crate) rows: RecordBatch,
    /// The position of the next page; `None` on the last page.
    pub(crate) next: Option<RangePosition>,
    /// Whether rows with these `range_scope` values exist after the range, up to today. Only the
    /// first page sets it.
    pub(crate) has_later_rows: bool,
}

impl QualityService {
    /// The page at `position`, or else the first page, whose snapshot includes all committed
    /// writes.
    ///
    /// # Errors
    /// PermissionDenied for a caller who may not delete or cannot see all rows; NotFound; Invalid
    /// for another kind of table, or a range that does not fit it; those of the workers.
    pub(crate) async fn range_keys(
        &self,
        table: &Name,
        selection: &KeySelection,
        position: Option<RangePosition>,
    ) -> Result<RangeKeys> {
        let context = &self.context;
        context.authorize_row_removal(table)?;
        if context.caller.row_scope().is_some() {
            let message = message!(
                "range_with_row_scope",
                "a caller with a row scope cannot replace rows of table `{table}`: ask an admin, \
                 or only add the rows",
                table
            );
            return Err(Error::new(ErrorKind::PermissionDenied, message));
        }
        let read = ReadRequest {
            index: position.map(|at| at.index),
            as_of: position.map(|at| at.as_of),
            linearizable: position.is_none(),
            ..ReadRequest::default()
        };
        let point = ReadPoint::resolve(context, &read).await?;
        let table = point.named_table(table.as_str())?;
        let own_zone = table.timezone.as_deref().unwrap_or(&point.cluster_zone);
        let own_zone = zone(own_zone).map_err(invalid_time)?;
        let today = local_date(point.as_of.0, own_zone).map_err(invalid_time)?;
        let query = match selection {
            KeySelection::Dates(range) => RangeQuery::new(&table, range, own_zone, today)?,
            KeySelection::Parents(values) => RangeQuery::of_parents(&table, values)?,
        };
        let offset = position.map_or(0, |at| at.offset);
        let batches = batches_with_guests(context, &point, &query.page(offset)).await?;
        let rows = query.stored_types(&batches);
        let rows = rows.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        let mut has_later_rows = false;
        if let Some(sql) = query.later.as_ref().filter(|_| position.is_none()) {
            let later = batches_with_guests(context, &point, sql).await?;
            has_later_rows = later.iter().any(|batch| batch.num_rows() > 0);
        }
        let next = (rows.num_rows() == PAGE_ROWS).then_some(RangePosition {
            index: point.index,
            as_of: point.as_of,
            offset: offset.saturating_add(PAGE_ROWS),
        });
        Ok(RangeKeys {
            rows,
            next,
            has_later_rows,
        })
    }
}

/// The SQL for one [`KeySelection`].
struct RangeQuery {
    /// Selects the rows in the order of their keys.
    ordered: String,
    /// For a date range, selects one row with the same `range_scope` values after the range, up to
    /// today. A date in the future may be mistyped, and is no sign of a newer export.
    later: Option<String>,
    /// The columns of `ordered`, with their stored types.
    fields: Vec<Field>,
}

impl RangeQuery {
    fn new(table: &TableSchema, range: &DateRange, zone: Zone, today: i32) -> Result<Self> {
        let name = &table.name;
        let column = |name: &Name| table.column(name.as_str());
        let is_range = matches!(table.next_file, Some(NextFile::Range { .. }));
        let Some(time) = table.time.as_ref().and_then(column).filter(|_| is_range) else {
            let message = format!("table `{name}` does not have `next_file: range`");
            return Err(Error::new(ErrorKind::Invalid, message));
        };
        let scope = Vec::from_iter(table.range_scope().iter().filter_map(column));
        if scope.len() != range.scope.len() {
            let message = format!(
                "`range.scope` must have one value per column of the `range_scope` of `{name}`"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let from_day = |day: i32| -> Result<String> {
            Ok(match time.column_type {
                ColumnType::Date => format!("DATE '{}'", print_date(day)),
                _ => {
                    let micros = local_midnight(day, zone).map_err(invalid_time)?;
                    format!("CAST('{}' AS TIMESTAMP)", print_timestamp(micros))
                }
            })
        };
        let start = from_day(range.first_day)?;
        let end = from_day(range.last_day + 1)?;
        let tomorrow = from_day(today + 1)?;
        let mut rows = format!("FROM \"{name}\" WHERE ");
        for (column, value) in scope.into_iter().zip(&range.scope) {
            rows += &format!("{} AND ", has_value(column, value));
        }
        let key = Vec::from_iter(table.key.iter().map(|name| format!("\"{name}\"")));
        let key = key.join(", ");
        let key_columns = table.key.iter().filter_map(column);
        let mut fields = Vec::from_iter(key_columns.map(|one| field(one.name.as_str(), one)));
        fields.push(field("_time", time));
        let time = format!("\"{}\"", time.name);
        Ok(Self {
            ordered: format!(
                "SELECT {key}, {time} AS \"_time\" {rows}{time} >= {start} AND {time} < {end} \
                 ORDER BY {key}"
            ),
            later: Some(format!(
                "SELECT {time} {rows}{time} >= {end} AND {time} < {tomorrow} LIMIT 1"
            )),
            fields,
        })
    }

    fn of_parents(table: &TableSchema, parents: &[Vec<String>]) -> Result<Self> {
        let name = &table.name;
        let link = table.parent_key().unwrap_or_default();
        let fits = |values: &Vec<String>| (1..=PARENTS_MAX).contains(&values.len());
        if !table.has_computed_key() || link.len() != parents.len() || !parents.iter().all(fits) {
            let message = format!(
                "`parents` requires a child table with the key `{ROW_KEY_COLUMN}`, and 1 to \
                 {PARENTS_MAX} values for each of its `on` columns"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let column = |name: &Name| table.column(name.as_str());
        let selected = Vec::from_iter(table.key.iter().chain(link).filter_map(column));
        let names = Vec::from_iter(selected.iter().map(|one| format!("\"{}\"", one.name)));
        let fields = selected.iter().map(|one| field(one.name.as_str(), one));
        Ok(Self {
            ordered: format!(
                "SELECT {} FROM \"{name}\" WHERE {} ORDER BY \"{ROW_KEY_COLUMN}\"",
                names.join(", "),
                has_values(table, link, parents)
            ),
            later: None,
            fields: fields.collect(),
        })
    }

    fn page(&self, offset: usize) -> String {
        format!("{} LIMIT {PAGE_ROWS} OFFSET {offset}", self.ordered)
    }

    /// The result of [`Self::page`] as one batch, with the types in which rows are written.
    fn stored_types(
        &self,
        batches: &[RecordBatch],
    ) -> std::result::Result<RecordBatch, ArrowError> {
        let schema = Arc::new(Schema::new(self.fields.clone()));
        let mut converted = Vec::new();
        for batch in batches {
            let mut columns = Vec::new();
            for (column, field) in batch.columns().iter().zip(&self.fields) {
                columns.push(cast(column, field.data_type())?);
            }
            converted.push(RecordBatch::try_new(schema.clone(), columns)?);
        }
        concat_batches(&schema, &converted)
    }
}

fn field(name: &str, column: &Column) -> Field {
    let data_type = tagma_cells::column_data_type(column.column_type);
    Field::new(name, data_type, true)
}

/// The condition that each of the columns `names` has a value of its list.
fn has_values(table: &TableSchema, names: &[Name], lists: &[Vec<String>]) -> String {
    let columns = names.iter().filter_map(|name| table.column(name.as_str()));
    let conditions = columns.zip(lists).map(|(column, values)| {
        let distinct = BTreeSet::from_iter(values).into_iter();
        let values = Vec::from_iter(distinct.map(|value| literal(column, value)));
        format!("\"{}\" IN ({})", column.name, values.join(", "))
    });
    Vec::from_iter(conditions).join(" AND ")
}

/// The SQL condition that a column has the value with this text. An empty text matches null.
fn has_value(column: &Column, value: &str) -> String {
    let name = &column.name;
    match column.column_type {
        ColumnType::Text => format!("coalesce(\"{name}\", '') = {}", literal(column, value)),
        _ if value.is_empty() => format!("\"{name}\" IS NULL"),
        _ => format!("\"{name}\" = {}", literal(column, value)),
    }
}

/// The SQL literal for a value of `column` that is given as text.
fn literal(column: &Column, value: &str) -> String {
    let text = string_literal(value);
    let sql_type = match column.column_type {
        ColumnType::Text => return text,
        // Integers are not cast: a long list of casts would exceed a query's limit of tokens.
        ColumnType::Int if value.parse::<i64>().is_ok() => return value.to_owned(),
        ColumnType::Bool => "BOOLEAN".to_owned(),
        ColumnType::Int => "BIGINT".to_owned(),
        ColumnType::Float => "DOUBLE".to_owned(),
        ColumnType::Decimal { precision, scale } => format!("DECIMAL({precision}, {scale})"),
        ColumnType::Date => "DATE".to_owned(),
        ColumnType::Timestamp => "TIMESTAMP".to_owned(),
    };
    format!("CAST({text} AS {sql_type})")
}

fn invalid_time(error: TimeError) -> Error {
    Error::wrap(ErrorKind::Invalid, &error)
}

#[cfg(test)]
mod tests {
    use tagma_core::document::{Document, parse_documents};

    use super::*;

    #[test]
    fn lists_of_keys_take_few_tokens() {
        let text = "table: till\nkind: keyed\nkey: [day, receipt]\nidentifiers: {id: id}\n\
                    columns: {day: date, receipt: int}\n";
        let documents = parse_documents(text, "a.yaml").expect("valid");
        let [Document::Table(table)] = documents.as_slice() else {
            panic!("{documents:?}");
        };
        let lists = [["2026-01-05", "2026-01-05"], ["7", "8"]];
        let lists = lists.map(|values| values.map(str::to_owned).to_vec());
        let expected = "\"day\" IN (CAST('2026-01-05' AS DATE)) AND \"receipt\" IN (7, 8)";
        assert_eq!(has_values(table, &table.key, &lists), expected);
    }

    #[test]
    fn a_range_covers_whole_local_days_of_its_scope() {
        let text = "table: till\nkind: keyed\nkey: [_row_key]\nkey_scope: table\ntime: at\n\
                    identifiers: {id: id}\ncolumns: {store: text}\nnext_file: range\n\
                    range_scope: [store]\n";
        let documents = parse_documents(text, "a.yaml").expect("valid");
        let [Document::Table(table)] = documents.as_slice() else {
            panic!("{documents:?}");
        };
        let mut range = DateRange {
            first_day: 1,
            last_day: 2,
            scope: vec!["Ann's".to_owned()],
        };
        let zone = zone("Asia/Shanghai").expect("a zone");
        let query = RangeQuery::new(table, &range, zone, 9).expect("a range table");
        let expected = "WHERE coalesce(\"store\", '') = 'Ann''s' \
                        AND \"at\" >= CAST('1970-01-01T16:00:00Z' AS TIMESTAMP) \
                        AND \"at\" < CAST('1970-01-03T16:00:00Z' AS TIMESTAMP) \
                        ORDER BY \"_row_key\"";
        assert!(query.ordered.ends_with(expected), "{}", query.ordered);
        let until_today = "\"at\" >= CAST('1970-01-03T16:00:00Z' AS TIMESTAMP) \
                           AND \"at\" < CAST('1970-01-10T16:00:00Z' AS TIMESTAMP) LIMIT 1";
        let later = query.later.expect("a range has later rows");
        assert!(later.ends_with(until_today), "{later}");
        range.scope.clear();
        assert!(RangeQuery::new(table, &range, zone, 9).is_err());
    }
}
