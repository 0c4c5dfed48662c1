//! Finds the rows that a child table with a computed key keeps from earlier exports.
//!
//! A corrected row has another `_row_key`, so it does not replace its earlier version, and a
//! removed row stays. Either way, the table then has more rows of that parent than the file has.

use std::collections::BTreeMap;

use arrow::{
    array::{AsArray, RecordBatch},
    datatypes::Int64Type,
};
use tagma_client::thousands;
use tagma_core::{
    schema::{Name, TableSchema},
    sql_text::string_literal,
};

use super::load_files::{Run, Scanned};
use crate::{
    query::{QueryOptions, query},
    read::computed_key::value_text,
    table::plan::FilePlan,
};

/// The maximum number of parents that are compared: those whose keys sort first as text.
const PARENTS_MAX: usize = 20_000;
const PARENTS_PER_QUERY: usize = 2_000;
const QUERY_TIME_MAX_MS: u64 = 10_000;

/// The number of rows of each parent in a load's files.
struct RowsByParent {
    /// The column with the parent's key.
    link: Name,
    counts: BTreeMap<String, u64>,
}

impl RowsByParent {
    fn new(link: &Name) -> Self {
        Self {
            link: link.clone(),
            counts: BTreeMap::new(),
        }
    }

    fn add(&mut self, rows: &RecordBatch) {
        let Some(column) = rows.column_by_name(self.link.as_str()) else {
            return;
        };
        for row in 0..rows.num_rows() {
            if let Some(parent) = value_text(column.as_ref(), row) {
                *self.counts.entry(parent).or_default() += 1;
            }
        }
        self.truncate();
    }

    /// Takes the counts of a `later` file for the parents that it has.
    fn update(&mut self, later: Self) {
        self.counts.extend(later.counts);
        self.truncate();
    }

    fn truncate(&mut self) {
        while self.counts.len() > PARENTS_MAX {
            self.counts.pop_last();
        }
    }

    /// The queries for the key of each parent and the number of its rows in `table`.
    fn queries(&self, table: &Name) -> Vec<String> {
        let link = &self.link;
        let parents = Vec::from_iter(self.counts.keys().map(|key| string_literal(key)));
        let queries = parents.chunks(PARENTS_PER_QUERY).map(|parents| {
            format!(
                "SELECT \"{link}\", count(*) FROM \"{table}\" \
                 WHERE CAST(\"{link}\" AS VARCHAR) IN ({}) GROUP BY \"{link}\"",
                parents.join(", ")
            )
        });
        queries.collect()
    }

    /// The number of rows that the files lack, by parent. `stored` is the result of the queries.
    fn surplus(&self, stored: &[RecordBatch]) -> Option<BTreeMap<String, u64>> {
        let mut surplus = BTreeMap::new();
        for batch in stored {
            let counts = batch.column(1).as_primitive_opt::<Int64Type>()?;
            for (row, count) in counts.values().iter().enumerate() {
                let parent = value_text(batch.column(0).as_ref(), row)?;
                let loaded = *self.counts.get(&parent)?;
                if count.unsigned_abs() > loaded {
                    surplus.insert(parent, count.unsigned_abs() - loaded);
                }
            }
        }
        Some(surplus)
    }

    fn warning(&self, table: &Name, stored: &[RecordBatch]) -> Option<String> {
        let surplus = self.surplus(stored)?;
        let (example, _) = surplus.first_key_value()?;
        Some(format!(
            "table `{table}` keeps earlier rows of the same parents that this load lacks ({} \
             found, for example where `{}` is `{example}`). Its rows have no key of their own, so \
             a corrected row counts twice, and a removed one still counts. To correct that, load \
             a complete export with --replace",
            thousands(surplus.values().sum::<u64>()),
            self.link
        ))
    }
}

impl Run<'_> {
    /// The warning after `planned` is loaded. `None` also if the rows cannot be compared.
    pub(super) async fn stale_children_warning(
        &self,
        planned: &[(&Scanned, FilePlan)],
        table: &TableSchema,
    ) -> Option<String> {
        let [link] = table.parent_key().filter(|_| table.has_computed_key())? else {
            return None;
        };
        let mut loaded = RowsByParent::new(link);
        for (file, plan) in planned {
            let reading = self.read_rows(file, plan, RowsByParent::new(link), RowsByParent::add);
            let (own, _) = reading.await.ok()?;
            loaded.update(own);
        }
        let mut stored = Vec::new();
        for sql in loaded.queries(&table.name) {
            let options = QueryOptions {
                time_max_ms: QUERY_TIME_MAX_MS,
                ..QueryOptions::default()
            };
            stored.extend(query(self.session.connection, sql, options).await.ok()?);
        }
        loaded.warning(&table.name, &stored)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, Int64Array};

    use super::*;

    fn name(text: &str) -> Name {
        Name::new(text).expect("a name")
    }

    fn numbers(values: &[i64]) -> ArrayRef {
        Arc::new(Int64Array::from(values.to_vec()))
    }

    /// A file with one line for each of `orders`.
    fn file(orders: &[i64]) -> RowsByParent {
        let rows = RecordBatch::try_from_iter([("order_id", numbers(orders))]);
        let mut file = RowsByParent::new(&name("order_id"));
        file.add(&rows.expect("a batch"));
        file
    }

    /// The warning if the table has these numbers of lines of the orders 7 and 8.
    fn warning(loaded: &RowsByParent, lines: [i64; 2]) -> Option<String> {
        let columns = [("order_id", numbers(&[7, 8])), ("lines", numbers(&lines))];
        let stored = RecordBatch::try_from_iter(columns).expect("a batch");
        loaded.warning(&name("lines"), &[stored])
    }

    #[test]
    fn the_earlier_version_of_a_corrected_line_is_reported() {
        let loaded = file(&[7, 8, 8]);
        assert_eq!(warning(&loaded, [1, 2]), None);
        let text = warning(&loaded, [1, 3]).expect("a warning");
        let expected = "(1 found, for example where `order_id` is `8`)";
        assert!(text.contains(expected), "{text}");
    }

    #[test]
    fn the_last_export_of_an_order_decides_its_lines() {
        let mut loaded = file(&[7, 8, 8]);
        loaded.update(file(&[7, 7]));
        assert_eq!(warning(&loaded, [2, 2]), None);
        loaded.update(file(&[8]));
        assert!(warning(&loaded, [2, 2]).is_some());
    }
}
