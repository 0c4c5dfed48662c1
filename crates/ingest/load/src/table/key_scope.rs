//! Chooses the `key_scope` of a new `keyed` table from its first rows.

use std::{collections::HashMap, time::Duration};

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use tagma_client::{Connection, Failure, thousands};
use tagma_core::schema::{KeyScope, TableSchema};
use tagma_proto::pb::cluster::v1::StatusRequest;
use xxhash_rust::xxh3::xxh3_64;

use super::row_key::{hash_rows, names_a_record};

/// Rows whose keys are compared, over all files.
pub(crate) const SCOPE_ROWS_MAX: u64 = 1_000_000;
/// Identifier columns that are compared, highest priority first.
const IDENTIFIERS_MAX: usize = 4;
/// How often, and at which interval, the level of a cluster that has just started is read.
const LEVEL_POLLS: usize = 30;
const LEVEL_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Whether the cluster has this feature level, or reaches it within a moment.
pub(crate) async fn supports_level(connection: &Connection, level: u32) -> Result<bool, Failure> {
    for _ in 0..LEVEL_POLLS {
        let status = connection.status(StatusRequest {}).await?;
        let levels = status.nodes.iter().filter_map(|node| node.feature_level);
        let is_rising = levels.min().is_some_and(|min| min >= level);
        if status.feature_level >= level || !is_rising {
            return Ok(status.feature_level >= level);
        }
        tokio::time::sleep(LEVEL_POLL_INTERVAL).await;
    }
    Ok(false)
}

/// A hash of each identifier of a row; 0: it has none in that column.
type Owner = [u32; IDENTIFIERS_MAX];

/// The customer of each key, as far as the identifiers in the files show.
#[derive(Default)]
pub(crate) struct KeyOwners {
    /// By the hash of a key: its first owner, and whether it has had another.
    owners: HashMap<u64, (Owner, bool)>,
    rows: u64,
}

impl KeyOwners {
    pub(crate) fn rows(&self) -> u64 {
        self.rows
    }

    /// Adds rows that have the key columns of `table`.
    pub(crate) fn add(&mut self, table: &TableSchema, batch: &RecordBatch) {
        let key = table.key.iter().map(|name| name.as_str());
        let key = key.filter_map(|name| batch.column_by_name(name).cloned());
        let key: Vec<ArrayRef> = key.collect();
        let ids = table.identifiers.iter().take(IDENTIFIERS_MAX);
        let ids = ids.map(|(_, name)| batch.column_by_name(name.as_str())?.as_string_opt::<i32>());
        let ids: Vec<_> = ids.collect();
        self.rows += batch.num_rows() as u64;
        for (row, hash) in hash_rows(&key).into_iter().enumerate() {
            if key.iter().any(|column| column.is_null(row)) {
                continue;
            }
            let mut owner = Owner::default();
            for (slot, values) in owner.iter_mut().zip(&ids) {
                let values = values.filter(|values| values.is_valid(row));
                *slot = values.map_or(0, |values| identifier_hash(values.value(row)));
            }
            let (first, is_shared) = self.owners.entry(hash).or_insert((owner, false));
            *is_shared |= differ(first, &owner);
        }
    }

    /// The scope that fits, and a sentence that says why.
    pub(crate) fn scope(&self, table: &TableSchema) -> (KeyScope, String) {
        let shared = self.owners.values().filter(|(_, shared)| *shared).count();
        let reason = if shared == 1 {
            "1 key appears under several customers".to_owned()
        } else if shared > 0 {
            format!(
                "{} keys appear under several customers",
                thousands(shared as u64)
            )
        } else if !names_a_record(table, &table.key) {
            "the key looks like a product, a period or a customer".to_owned()
        } else {
            let rows = thousands(self.rows);
            let note = format!(
                "key_scope is `table`: a key identifies one row of the whole table, because none \
                 in the first {rows} rows has two customers (--key-scope)"
            );
            return (KeyScope::Table, note);
        };
        let note = format!(
            "key_scope is `person`, because {reason}: each person has their own row for a key. If \
             a key identifies one row that can move to another customer, run `tagma table convert \
             {} --key-scope table`",
            table.name
        );
        (KeyScope::Person, note)
    }
}

/// Ignores case and punctuation, as most normalizations do.
fn identifier_hash(value: &str) -> u32 {
    let kept = value.chars().filter(|c| c.is_alphanumeric());
    let folded: String = kept.flat_map(char::to_lowercase).collect();
    if folded.is_empty() {
        return 0;
    }
    (xxh3_64(folded.as_bytes()) as u32).max(1)
}

/// Whether two rows have different identifiers of some type, and the same of none.
fn differ(first: &Owner, second: &Owner) -> bool {
    let both = || first.iter().zip(second).filter(|(a, b)| **a > 0 && **b > 0);
    both().next().is_some() && both().all(|(a, b)| a != b)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::StringArray;
    use tagma_core::document::declared_tables;

    use super::*;

    /// The scope for rows of a key, a member number and a phone number.
    fn scope(key: &str, rows: &[[&str; 3]]) -> KeyScope {
        let text = format!(
            "table: t\nkind: keyed\nkey: [{key}]\nidentifiers: {{member: m, phone: p}}\n\
             columns: {{{key}: text}}"
        );
        let table = declared_tables(&text).remove(0);
        let columns = [key, "m", "p"].into_iter().enumerate().map(|(at, name)| {
            let values = rows
                .iter()
                .map(|row| Some(row[at]).filter(|v| !v.is_empty()));
            (name, Arc::new(values.collect::<StringArray>()) as ArrayRef)
        });
        let mut owners = KeyOwners::default();
        owners.add(&table, &RecordBatch::try_from_iter(columns).expect("fits"));
        owners.scope(&table).0
    }

    #[test]
    fn a_key_belongs_to_the_table_unless_customers_share_it() {
        let one_customer = [
            ["1", "a", "138 0000"],
            ["1", "A", "139-0000"],
            ["2", "b", ""],
            ["2", "", "137"],
            ["", "c", ""],
            ["", "d", ""],
        ];
        assert_eq!(scope("order_id", &one_customer), KeyScope::Table);
        let two_customers = [["1", "a", ""], ["1", "b", "137"]];
        assert_eq!(scope("order_id", &two_customers), KeyScope::Person);
        for key in ["month", "product_id", "sku"] {
            assert_eq!(scope(key, &one_customer), KeyScope::Person, "{key}");
        }
    }
}
