//! What a proposal reads from the cluster, and the SQL that reads it.

use async_trait::async_trait;
use tagma_core::{
    Value,
    error::ServiceResult as Result,
    schema::Name,
    sql_text::{count_in, quoted, string_literal},
};

/// A column with more distinct values holds neither statuses nor event names.
pub const VALUES_MAX: usize = 200;

/// The number of rows that a sample aims for.
const SAMPLE_ROWS: u64 = 10_000;

/// Values as text with their numbers of rows, the most frequent first. `None` is NULL.
pub type ValueCounts = Vec<(Option<String>, u64)>;

/// The rows that the caller may see, at one log index.
#[async_trait]
pub trait Host: Send + Sync {
    /// The rows of some people. Each has the OneID, followed by `columns`.
    async fn sample(&self, table: &Name, columns: &[&Name]) -> Result<Vec<Vec<Value>>>;

    /// The values of a column in all rows; at most one more than [`VALUES_MAX`].
    async fn values(&self, table: &Name, column: &Name) -> Result<ValueCounts>;

    /// How many of `values`, which are distinct and at least one, a column contains.
    async fn count_contained(&self, table: &Name, column: &Name, values: &[&str]) -> Result<usize>;

    /// Whether a numeric column is negative in any row.
    async fn has_negative(&self, table: &Name, column: &Name) -> Result<bool>;
}

/// Runs SQL with the caller's restrictions, at one log index.
#[async_trait]
pub trait Select: Send + Sync {
    /// The rows of a small result.
    async fn select(&self, sql: &str) -> Result<Vec<Vec<Value>>>;
}

/// The [`Host`] of a cluster.
pub struct SqlHost<'a>(pub &'a dyn Select);

/// Runs a query whose result is one count.
pub(super) async fn count(engine: &dyn Select, sql: &str) -> Result<u64> {
    let rows = engine.select(sql).await?;
    Ok(rows.first().map_or(0, |row| count_in(row, 0)))
}

/// A value of a result row as text; `None` for NULL.
pub(super) fn text_in(row: &[Value], column: usize) -> Option<String> {
    let value = row.get(column).filter(|value| !value.is_null());
    value.map(Value::to_text)
}

#[async_trait]
impl Host for SqlHost<'_> {
    async fn sample(&self, table: &Name, columns: &[&Name]) -> Result<Vec<Vec<Value>>> {
        let table = quoted(table);
        let total = count(self.0, &format!("SELECT count(*) FROM {table}")).await?;
        let columns = Vec::from_iter(columns.iter().copied().map(quoted)).join(", ");
        let all = format!("SELECT oneid, {columns} FROM {table}");
        let limit = 2 * SAMPLE_ROWS;
        if total > limit {
            // The people of a larger table's sample are then among those of a smaller one's.
            let one_in = total.div_ceil(SAMPLE_ROWS).next_power_of_two();
            let sql = format!("{all} WHERE oneid % {one_in} = 0 LIMIT {limit}");
            let rows = self.0.select(&sql).await?;
            if !rows.is_empty() {
                return Ok(rows);
            }
        }
        self.0.select(&format!("{all} LIMIT {limit}")).await
    }

    async fn values(&self, table: &Name, column: &Name) -> Result<ValueCounts> {
        let sql = format!(
            "SELECT {column} AS \"#value\", count(*) AS \"#rows\" FROM {table} GROUP BY {column} \
             ORDER BY \"#rows\" DESC, \"#value\" LIMIT {limit}",
            column = quoted(column),
            table = quoted(table),
            limit = VALUES_MAX + 1
        );
        let rows = self.0.select(&sql).await?;
        let counts = rows.iter().map(|row| (text_in(row, 0), count_in(row, 1)));
        Ok(counts.collect())
    }

    async fn count_contained(&self, table: &Name, column: &Name, values: &[&str]) -> Result<usize> {
        let sql = format!(
            "SELECT count(DISTINCT {column}) FROM {table} \
             WHERE CAST({column} AS VARCHAR) IN ({list})",
            column = quoted(column),
            table = quoted(table),
            list = Vec::from_iter(values.iter().copied().map(string_literal)).join(", ")
        );
        Ok(count(self.0, &sql).await? as usize)
    }

    async fn has_negative(&self, table: &Name, column: &Name) -> Result<bool> {
        let table = quoted(table);
        let sql = format!("SELECT count(*) FROM {table} WHERE {} < 0", quoted(column));
        Ok(count(self.0, &sql).await? > 0)
    }
}
