//! Samples of the tables of a database, read under the same limits as a connector's queries.

use std::{path::Path, time::Duration};

use futures::{StreamExt as _, stream};
use tagma_client::Failure;
use tagma_core::{ErrorKind, schema::ColumnType};
use tagma_proto::pb::ingest::v1::{ColumnSample, TableSample};
use tokio::{
    runtime::Handle,
    time::{Instant, timeout_at},
};
use xxhash_rust::xxh3::xxh3_64;

use super::DatabaseSource;
use crate::{
    connector::{ConnectorEnvironment, environment::invalid_setting},
    read::{
        database::{
            Address,
            catalog::{CatalogTable, SourceCatalog, fetch_rows},
        },
        header::{ColumnNames, NameRules},
    },
    sample::{ValueCounts, shortened, trim_samples},
};

/// Rows in a sample. One more is requested, to find out whether the sample is complete.
const ROWS_MAX: usize = 1_000;
const CONCURRENT_TABLES_MAX: usize = 4;
const TABLE_TIMEOUT: Duration = Duration::from_secs(10);
const TOTAL_TIMEOUT: Duration = Duration::from_secs(50);

/// Samples the base tables of a database, or only `tables` if it is not empty, sorted by name.
/// `settings_json` has the `database` settings of a connector, without `query` and `cursor`. A
/// table that is missing, denied or slow gets a sample with a `problem`.
///
/// # Errors
/// Invalid settings, a host or a secret that `environment` rejects, a database that cannot be
/// reached, or one without tables.
pub async fn sample_database(
    settings_json: &str,
    tables: &[String],
    environment: &dyn ConnectorEnvironment,
) -> Result<Vec<TableSample>, Failure> {
    let address = address(settings_json, environment)?;
    let wanted = tables.to_vec();
    let runtime = Handle::current();
    // Results pass through local files, so this needs a thread of its own.
    let reading = tokio::task::spawn_blocking(move || {
        runtime.block_on(Box::pin(sample_tables(&address, &wanted)))
    });
    let joined = reading.await;
    let mut samples = joined.map_err(|error| Failure::internal("cannot read samples", error))??;
    for sample in samples.iter_mut().filter(|own| !own.problem.is_empty()) {
        sample.problem = environment.redact(std::mem::take(&mut sample.problem));
    }
    Ok(samples)
}

fn address(
    settings_json: &str,
    environment: &dyn ConnectorEnvironment,
) -> Result<Address, Failure> {
    // The parser's error could quote a password.
    let source: DatabaseSource = serde_json::from_str(settings_json).map_err(|_| {
        let rule = "expected a JSON object with the strings `url` and, optionally, `password`, \
                    `tls_ca`, `tls_certificate` and `tls_key`";
        invalid_setting("database", rule)
    })?;
    Address::isolated(&source.url, &source.connection_secrets(environment)?)
}

async fn sample_tables(address: &Address, wanted: &[String]) -> Result<Vec<TableSample>, Failure> {
    let deadline = Instant::now() + TOTAL_TIMEOUT;
    let Ok(catalog) = timeout_at(deadline, SourceCatalog::read(address)).await else {
        let message = format!(
            "{}: the tables were not listed within {} s: try again",
            address.shown,
            TOTAL_TIMEOUT.as_secs()
        );
        return Err(Failure::local(ErrorKind::Timeout, message));
    };
    let catalog = catalog?;
    if catalog.tables.is_empty() {
        return Err(Failure::invalid(format!(
            "{} has no tables: check the name of the database and the user's privileges",
            address.shown
        )));
    }
    let is_selected = |table: &&CatalogTable| {
        wanted.is_empty() || wanted.iter().any(|name| is_named(table, name))
    };
    let selected = catalog.tables.iter().filter(is_selected);
    let readings = selected.map(|table| sample_table(address, &catalog, table, deadline));
    let readings = stream::iter(readings).buffer_unordered(CONCURRENT_TABLES_MAX);
    let mut samples: Vec<TableSample> = readings.collect().await;
    for name in wanted {
        if !catalog.tables.iter().any(|table| is_named(table, name)) {
            let problem = "the table does not exist, or the user has no privilege on it";
            samples.push(unread(name, problem));
        }
    }
    samples.sort_by(|a, b| a.source.cmp(&b.source));
    trim_samples(&mut samples);
    Ok(samples)
}

fn is_named(table: &CatalogTable, name: &str) -> bool {
    table.source == name || table.name == name
}

fn unread(source: &str, problem: &str) -> TableSample {
    TableSample {
        source: source.to_owned(),
        problem: problem.to_owned(),
        ..TableSample::default()
    }
}

async fn sample_table(
    address: &Address,
    catalog: &SourceCatalog,
    table: &CatalogTable,
    deadline: Instant,
) -> TableSample {
    if !table.has_usable_name() {
        let problem = "a connector cannot read a table whose name contains a quote: skip it";
        return unread(&table.source, problem);
    }
    let mut rows = FirstRows::new(table);
    let Some(sql) = catalog.first_rows_query(table, ROWS_MAX + 1) else {
        return rows.into_sample(table, &[]);
    };
    let limit = deadline.min(Instant::now() + TABLE_TIMEOUT);
    let fetched = timeout_at(limit, fetch_rows(address, &sql, |row| rows.add(&row))).await;
    let problem = match fetched {
        Ok(Ok(types)) => return rows.into_sample(table, &types),
        Ok(Err(failure)) => failure.to_string(),
        Err(_) if limit == deadline => format!(
            "the tables were not all read within {} s: select fewer tables",
            TOTAL_TIMEOUT.as_secs()
        ),
        Err(_) => format!(
            "its first rows were not returned within {} s: check for locks, or skip the table",
            TABLE_TIMEOUT.as_secs()
        ),
    };
    unread(&table.source, &problem)
}

/// The result of the query for the first rows of a table.
struct FirstRows {
    rows: usize,
    /// One per column that is not binary.
    columns: Vec<ColumnValues>,
}

#[derive(Clone, Default)]
struct ColumnValues {
    values: Vec<String>,
    counts: ValueCounts,
}

impl FirstRows {
    fn new(table: &CatalogTable) -> Self {
        let selected = table.columns.iter().filter(|column| !column.is_binary);
        Self {
            rows: 0,
            columns: vec![ColumnValues::default(); selected.count()],
        }
    }

    fn add(&mut self, row: &[String]) {
        self.rows += 1;
        if self.rows > ROWS_MAX {
            return;
        }
        for (column, value) in self.columns.iter_mut().zip(row) {
            column.values.push(shortened(value));
            if !value.is_empty() {
                column.counts.add(xxh3_64(value.as_bytes()));
            }
        }
    }

    /// `types` has the type of each column of the result.
    fn into_sample(self, table: &CatalogTable, types: &[Option<ColumnType>]) -> TableSample {
        let complete = self.rows <= ROWS_MAX && !self.columns.is_empty();
        let rows = self.rows as u64;
        let mut results = self.columns.into_iter().zip(types);
        let mut names = ColumnNames::new(Path::new(&table.source), &NameRules::default());
        let mut columns = Vec::new();
        for (position, column) in table.columns.iter().enumerate() {
            let mut sample = ColumnSample {
                name: format!("column_{}", position + 1),
                header: column.name.clone(),
                values: vec![String::new(); self.rows.min(ROWS_MAX)],
                comment: column.comment.clone(),
                foreign_table: column.foreign_table.clone(),
                foreign_column: column.foreign_column.clone(),
                ..ColumnSample::default()
            };
            let result = if column.is_binary {
                None
            } else {
                results.next()
            };
            // A column with a reserved name cannot be loaded, so it gets no type.
            if let Ok(Some(header)) = names.add_numbered(&column.name) {
                sample.name = header.name.to_string();
                if let Some((result, declared)) = result {
                    // Only a number that exceeds every decimal has no declared type.
                    sample.r#type = declared.unwrap_or(ColumnType::Float).to_string();
                    sample.values = result.values;
                    sample.value_count = result.counts.values;
                    sample.distinct_count = result.counts.distinct();
                }
            }
            columns.push(sample);
        }
        TableSample {
            source: table.source.clone(),
            row_count: if complete {
                rows
            } else {
                table.estimate.max(rows)
            },
            complete,
            key: loadable_key(&table.key, &columns).unwrap_or_default(),
            columns,
            ..TableSample::default()
        }
    }
}

/// The names of the columns of `key`; `None` if one of them cannot be loaded.
fn loadable_key(key: &[String], columns: &[ColumnSample]) -> Option<Vec<String>> {
    let name = |header: &String| {
        let column = columns.iter().find(|column| column.header == *header)?;
        (!column.r#type.is_empty()).then(|| column.name.clone())
    };
    key.iter().map(name).collect()
}

#[cfg(test)]
mod tests {
    use tagma_core::Message;

    use super::*;
    use crate::read::database::catalog::CatalogColumn;

    struct NoHosts;

    impl ConnectorEnvironment for NoHosts {
        fn secret(&self, _setting: &str, _reference: &str) -> Result<String, Message> {
            Err("no secret is allowed".into())
        }

        fn check_host(&self, _host: &str, _port: u16) -> Result<(), Message> {
            Err("no host is allowed".into())
        }

        fn check_endpoint(&self, _url: &str, _subdomain: Option<&str>) -> Result<String, Message> {
            Err("no endpoint is allowed".into())
        }
    }

    #[tokio::test]
    async fn a_rejected_host_gets_no_connection_and_errors_show_no_password() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let host = listener.local_addr().unwrap();
        for (settings, expected) in [
            (
                format!(r#"{{"url": "mysql://u@{host}/shop"}}"#),
                "no host is allowed",
            ),
            (
                format!(r#"{{"url": "mysql://u:p864209@{host}/shop"}}"#),
                "contain a password",
            ),
            (
                r#"{"password": 864209}"#.to_owned(),
                "expected a JSON object",
            ),
        ] {
            let failure = sample_database(&settings, &[], &NoHosts).await.unwrap_err();
            let message = failure.to_string();
            assert!(message.contains(expected), "{message}");
            assert!(!message.contains("864209"), "{message}");
        }
        assert!(listener.accept().is_err());
    }

    /// The sample of a table of `rows` rows, whose second column is binary.
    fn sample(rows: usize, key: &str) -> TableSample {
        let column = |name: &str| CatalogColumn {
            name: name.to_owned(),
            is_binary: name == "picture",
            ..CatalogColumn::default()
        };
        let table = CatalogTable {
            estimate: 50_000,
            columns: ["Member ID", "picture", "city"].map(column).into(),
            key: vec![key.to_owned()],
            ..CatalogTable::default()
        };
        let mut first = FirstRows::new(&table);
        for row in 0..rows {
            first.add(&[row.to_string(), ["Oslo", ""][row % 2].to_owned()]);
        }
        first.into_sample(&table, &[Some(ColumnType::Int), Some(ColumnType::Text)])
    }

    #[test]
    fn a_binary_column_has_no_type_and_is_no_key() {
        let members = sample(3, "Member ID");
        assert_eq!(members.key, ["member_id"]);
        let types = Vec::from_iter(members.columns.iter().map(|own| own.r#type.as_str()));
        assert_eq!(types, ["int", "", "text"]);
        assert_eq!(members.columns[1].values, ["", "", ""]);
        let city = &members.columns[2];
        assert_eq!(city.values, ["Oslo", "", "Oslo"]);
        assert_eq!((city.value_count, city.distinct_count), (2, 1));
        assert!(sample(3, "picture").key.is_empty());
    }

    #[test]
    fn only_an_incomplete_sample_has_an_estimated_row_count() {
        let whole = sample(1_000, "Member ID");
        assert_eq!((whole.row_count, whole.complete), (1_000, true));
        let start = sample(1_001, "Member ID");
        assert_eq!((start.row_count, start.complete), (50_000, false));
        assert!(start.columns.iter().all(|own| own.values.len() == 1_000));
    }
}
