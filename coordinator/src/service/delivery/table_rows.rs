//! Reads columns of the rows of many people through SQL.
//!
//! The query selects a few ranges of OneIDs, by which shards skip most of a table. Rows of other
//! people in those ranges are dropped here, as they stream in.

use std::{cmp::Reverse, sync::Arc, time::Duration};

use arrow::array::RecordBatch;
use futures::{StreamExt, TryStreamExt, stream::BoxStream};
use tagma_core::{
    ErrorKind, OneId, Value, message,
    schema::{Name, TableKind, TableSchema},
    segment::nearest,
    sql_text::quoted,
};
use tagma_delivery::Person;

use super::{
    addresses::AddressSource,
    people::{PeopleReader, parsed},
    values::{cell, oneids},
};
use crate::{
    error::{Error, Result},
    service::read::{
        global_sql::{SqlSnapshot, failed},
        selections::sql_row_scope,
    },
};

/// Maximum ranges of OneIDs in one query.
const RANGES_MAX: usize = 24;

/// A gap between OneIDs below this size is read, because skipping it saves nothing.
const GAP_MIN: i64 = 1_024;

/// A column of [`PeopleReader::rows`].
enum RowColumn {
    /// The next column of the query.
    Stored,
    /// An identifier column that the table does not store: the person's current identifier.
    Identifier(Box<AddressSource>),
}

impl PeopleReader {
    /// Streams the result of a query over one table, within the caller's row scope.
    pub(super) async fn select(
        &self,
        table: &TableSchema,
        sql: &str,
    ) -> Result<BoxStream<'static, Result<RecordBatch>>> {
        self.select_from(vec![table.clone()], sql).await
    }

    /// As [`Self::select`], over several tables.
    pub(super) async fn select_from(
        &self,
        tables: Vec<TableSchema>,
        sql: &str,
    ) -> Result<BoxStream<'static, Result<RecordBatch>>> {
        let point = &self.point;
        let at = (point.index, point.as_of);
        let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
        snapshot.within = sql_row_scope(&self.context, point).await?;
        snapshot.tables = tables;
        for table in &mut snapshot.tables {
            point.reset_unranked_scope(table);
        }
        snapshot.published.clear();
        snapshot.manifests.clear();
        let query = (sql, point.zone.as_str(), None);
        let answer = snapshot.ask(&self.context, query, Duration::MAX).await?;
        Ok(answer.rows.map_err(failed).boxed())
    }

    /// Calls `visit` for each row of the ascending `people`, with the person's position and the
    /// values of `columns`. A person's rows come in the order of their time and arrival.
    pub(super) async fn visit_rows(
        &self,
        table: &TableSchema,
        columns: &[Name],
        people: &[OneId],
        mut visit: impl FnMut(usize, &mut [Value]) + Send,
    ) -> Result<()> {
        if people.is_empty() {
            return Ok(());
        }
        let mut sql = "SELECT oneid".to_owned();
        for (number, column) in columns.iter().enumerate() {
            sql += &format!(", {} AS c{number}", quoted(column));
        }
        sql += &format!(" FROM {} WHERE {}", quoted(&table.name), ranges(people));
        let mut batches = self.select(table, &sql).await?;
        let mut values = vec![Value::Null; columns.len()];
        while let Some(batch) = batches.try_next().await? {
            for (row, oneid) in oneids(&batch)?.iter().enumerate() {
                let Ok(position) = people.binary_search(oneid) else {
                    continue;
                };
                for (value, column) in values.iter_mut().zip(&batch.columns()[1..]) {
                    *value = cell(column, row)?;
                }
                visit(position, &mut values);
            }
        }
        Ok(())
    }

    /// The schema of a table whose rows belong to people. A reference table is an error.
    pub(super) fn people_table(&self, name: &str) -> Result<TableSchema> {
        let table = self.point.named_table(name)?;
        if table.kind == TableKind::Reference {
            let message = message!(
                "reference_table",
                "`{name}` is a reference table: use a table of people's rows",
                name
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        Ok(table)
    }

    /// One item per row of the members of `expr`, with the unmasked values of `columns`.
    pub(super) async fn rows(
        self,
        expr: &str,
        table: &str,
        columns: &[String],
    ) -> Result<BoxStream<'static, Result<Vec<Person>>>> {
        let windows = self.windows(&parsed(expr)?).await?;
        let reader = self.unrestricted().await?;
        let table = reader.people_table(table)?;
        let (mut stored, mut sources) = (Vec::new(), Vec::new());
        for column in columns {
            sources.push(match stored_column(&table, column) {
                Ok(name) => {
                    stored.push(name);
                    RowColumn::Stored
                }
                Err(_) => {
                    let name = format!("{}.{column}", table.name);
                    RowColumn::Identifier(Box::new(AddressSource::newest(&reader, &name)?))
                }
            });
        }
        let rows = Arc::new(RowReader {
            reader,
            table,
            stored,
            sources,
        });
        let pages = windows.and_then(move |people| {
            let rows = Arc::clone(&rows);
            async move { rows.read(&people).await }
        });
        Ok(pages.boxed())
    }
}

struct RowReader {
    reader: PeopleReader,
    table: TableSchema,
    stored: Vec<Name>,
    sources: Vec<RowColumn>,
}

impl RowReader {
    async fn read(&self, people: &[OneId]) -> Result<Vec<Person>> {
        let mut identifiers = Vec::new();
        for source in &self.sources {
            identifiers.push(match source {
                RowColumn::Stored => None,
                RowColumn::Identifier(source) => Some(source.read(&self.reader, people).await?),
            });
        }
        let mut rows = Vec::new();
        let visit = |position: usize, stored: &mut [Value]| {
            let mut stored = stored.iter();
            let values = identifiers.iter().filter_map(|column| match column {
                None => stored.next(),
                Some(values) => values.get(position),
            });
            rows.push(Person {
                oneid: people[position],
                values: values.cloned().collect(),
            });
        };
        let reader = &self.reader;
        reader
            .visit_rows(&self.table, &self.stored, people, visit)
            .await?;
        // Stable, so that a person's rows stay in their order.
        rows.sort_by_key(|row| row.oneid);
        Ok(rows)
    }
}

/// The name of a column that queries can read.
///
/// # Errors
/// NotFound, with the nearest name.
pub(super) fn stored_column(table: &TableSchema, column: &str) -> Result<Name> {
    let name = Name::new(column).ok();
    let name = name.filter(|name| table.queried_type(name).is_some());
    name.ok_or_else(|| {
        let known = table.columns.iter().map(|known| known.name.as_str());
        let qualified = format!("{}.{column}", table.name);
        Error::unknown("column", &qualified, nearest(column, known))
    })
}

/// A condition that is true for the ascending `people`, and for few others.
pub(super) fn ranges(people: &[OneId]) -> String {
    let gap = |start: &usize| people[*start].get() - people[*start - 1].get();
    let starts = (1..people.len()).filter(|start| gap(start) >= GAP_MIN);
    let mut starts: Vec<usize> = starts.collect();
    starts.sort_unstable_by_key(|start| Reverse(gap(start)));
    starts.truncate(RANGES_MAX - 1);
    starts.extend([0, people.len()]);
    starts.sort_unstable();
    let ranges = starts.windows(2).map(|range| {
        let (first, last) = (people[range[0]].get(), people[range[1] - 1].get());
        format!("oneid BETWEEN {first} AND {last}")
    });
    ranges.collect::<Vec<_>>().join(" OR ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_skip_the_widest_gaps() {
        let person = |ordinal: i64| OneId::from_i64((1 << 32) + ordinal).expect("a OneID");
        assert_eq!(
            ranges(&[1, 9, 5_000].map(person)),
            "oneid BETWEEN 4294967297 AND 4294967305 OR oneid BETWEEN 4294972296 AND 4294972296"
        );
        let spread: Vec<OneId> = (0..100).map(|n| person(n * n * 2_000)).collect();
        let condition = ranges(&spread);
        assert_eq!(condition.matches("BETWEEN").count(), RANGES_MAX);
        let last = spread[99].get();
        assert!(condition.ends_with(&format!("{last} AND {last}")));
    }
}
