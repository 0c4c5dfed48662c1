//! The tables of a source database, as its own catalog describes them.
//!
//! Owns the SQL that lists tables, columns and keys, and the SQL for the first rows of a table.
//! None of it scans a table. In the results of both dialects, every value is text, and the schema
//! is empty for a table whose name needs none.

use std::{
    collections::{BTreeMap, HashSet},
    io::Seek as _,
};

use tagma_client::{Failure, Progress};
use tagma_core::schema::ColumnType;

use super::{Address, NULL, Query, address::Driver, fetch};

/// Types whose values are bytes.
const BINARY_TYPES: &str = "binary varbinary tinyblob blob mediumblob longblob bytea vector \
                            geometry geography point linestring polygon multipoint \
                            multilinestring multipolygon geometrycollection geomcollection";

const MYSQL_TABLES: &str = "SELECT '' AS s, CAST(table_name AS CHAR) AS t, \
    CAST(table_rows AS CHAR) AS n FROM information_schema.tables \
    WHERE table_schema = DATABASE() AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') \
    ORDER BY table_name";

const MYSQL_COLUMNS: &str = "SELECT '' AS s, CAST(table_name AS CHAR) AS t, \
    CAST(column_name AS CHAR) AS c, CAST(data_type AS CHAR) AS d, \
    CAST(column_comment AS CHAR) AS m FROM information_schema.columns \
    WHERE table_schema = DATABASE() ORDER BY ordinal_position";

const MYSQL_KEYS: &str = "SELECT '' AS s, CAST(table_name AS CHAR) AS t, \
    CAST(column_name AS CHAR) AS c, '' AS fs, CAST(referenced_table_name AS CHAR) AS ft, \
    CAST(referenced_column_name AS CHAR) AS fc FROM information_schema.key_column_usage \
    WHERE table_schema = DATABASE() \
    AND (constraint_name = 'PRIMARY' OR referenced_table_schema = DATABASE()) \
    ORDER BY ordinal_position";

/// The base tables, as `t`. `information_schema` would hide their keys from a read-only user.
const POSTGRES_WITH: &str = "WITH t AS (SELECT c.oid AS id, \
    CASE WHEN pg_catalog.pg_table_is_visible(c.oid) THEN '' ELSE n.nspname::text END AS nsp, \
    c.relname::text AS rel, c.reltuples::bigint::text AS estimate \
    FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
    WHERE c.relkind IN ('r', 'p') AND NOT c.relispartition AND n.nspname !~ '^pg_' \
    AND n.nspname <> 'information_schema' AND pg_catalog.has_schema_privilege(n.oid, 'USAGE'))";

const POSTGRES_TABLES: &str = "SELECT t.nsp, t.rel, t.estimate FROM t";

const POSTGRES_COLUMNS: &str = "SELECT t.nsp, t.rel, a.attname::text, \
    pg_catalog.format_type(a.atttypid, NULL), pg_catalog.col_description(t.id, a.attnum) \
    FROM t JOIN pg_catalog.pg_attribute a ON a.attrelid = t.id \
    WHERE a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum";

const POSTGRES_KEYS: &str = "SELECT t.nsp, t.rel, a.attname::text, \
    f.nsp AS fs, f.rel AS ft, fa.attname::text AS fc \
    FROM t JOIN pg_catalog.pg_constraint k ON k.conrelid = t.id \
    CROSS JOIN LATERAL unnest(k.conkey, k.confkey) WITH ORDINALITY AS u(own, target, place) \
    JOIN pg_catalog.pg_attribute a ON a.attrelid = t.id AND a.attnum = u.own \
    LEFT JOIN t AS f ON f.id = k.confrelid \
    LEFT JOIN pg_catalog.pg_attribute fa ON fa.attrelid = f.id AND fa.attnum = u.target \
    WHERE k.contype = 'p' OR (k.contype = 'f' AND f.id IS NOT NULL) ORDER BY u.place";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Dialect {
    MySql,
    Postgres,
}

impl Dialect {
    fn quoted(self, name: &str) -> String {
        match self {
            Self::MySql => format!("`{}`", name.replace('`', "``")),
            Self::Postgres => format!("\"{}\"", name.replace('"', "\"\"")),
        }
    }

    /// The queries for the fields of [`CatalogRows`], in their order.
    fn catalog_queries(self) -> [String; 3] {
        match self {
            Self::MySql => [MYSQL_TABLES, MYSQL_COLUMNS, MYSQL_KEYS].map(str::to_owned),
            Self::Postgres => [POSTGRES_TABLES, POSTGRES_COLUMNS, POSTGRES_KEYS]
                .map(|select| format!("{POSTGRES_WITH} {select}")),
        }
    }
}

/// A base table of a source database.
#[derive(Debug, Clone, Default)]
pub(crate) struct CatalogTable {
    /// Its name as the `query` of a connector.
    pub(crate) source: String,
    /// Its name without a schema or quotes.
    pub(crate) name: String,
    /// The estimated number of rows; 0 if there is no estimate.
    pub(crate) estimate: u64,
    pub(crate) columns: Vec<CatalogColumn>,
    /// The columns of its primary key.
    pub(crate) key: Vec<String>,
    /// Its name in SQL.
    pub(crate) relation: String,
}

/// A column of a [`CatalogTable`].
#[derive(Debug, Clone, Default)]
pub(crate) struct CatalogColumn {
    pub(crate) name: String,
    pub(crate) is_binary: bool,
    pub(crate) comment: String,
    /// The `source` of the table that its foreign key refers to. Empty: none.
    pub(crate) foreign_table: String,
    pub(crate) foreign_column: String,
}

/// The tables of a database.
#[derive(Debug)]
pub(crate) struct SourceCatalog {
    dialect: Dialect,
    pub(crate) tables: Vec<CatalogTable>,
}

/// The results of the catalog queries. Each row starts with a schema and a table.
struct CatalogRows {
    /// Then the estimated number of rows.
    tables: Vec<[String; 3]>,
    /// Then the column, its type and its comment.
    columns: Vec<[String; 5]>,
    /// Then the column, and the schema, table and column of a foreign key. These three are empty
    /// for a primary key.
    keys: Vec<[String; 6]>,
}

impl SourceCatalog {
    /// Reads the catalog.
    ///
    /// # Errors
    /// As [`fetch`].
    pub(crate) async fn read(address: &Address) -> Result<Self, Failure> {
        let dialect = match address.driver {
            Driver::MySql(_) => Dialect::MySql,
            Driver::Postgres(_) => Dialect::Postgres,
        };
        let [tables, columns, keys] = dialect.catalog_queries();
        let rows = CatalogRows {
            tables: catalog_rows(address, &tables).await?,
            columns: catalog_rows(address, &columns).await?,
            keys: catalog_rows(address, &keys).await?,
        };
        Ok(Self::new(dialect, rows))
    }

    fn new(dialect: Dialect, rows: CatalogRows) -> Self {
        let names: HashSet<String> = rows.tables.iter().map(|row| row[1].clone()).collect();
        let mut tables = BTreeMap::new();
        for [schema, name, estimate] in rows.tables {
            let parts = [schema.as_str(), name.as_str()].into_iter();
            let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
            let quoted: Vec<String> = parts.iter().map(|part| dialect.quoted(part)).collect();
            let relation = quoted.join(".");
            // Without quotes, PostgreSQL's `Member` means `member` if that table exists.
            let folded = name.to_ascii_lowercase();
            let is_shadowed =
                dialect == Dialect::Postgres && folded != name && names.contains(&folded);
            let source = if !is_shadowed && parts.iter().all(|part| is_plain(part)) {
                parts.join(".")
            } else {
                relation.clone()
            };
            let table = CatalogTable {
                source,
                name: name.clone(),
                estimate: estimate.parse().unwrap_or(0),
                relation,
                ..CatalogTable::default()
            };
            tables.insert((schema, name), table);
        }
        for [schema, table, name, data_type, comment] in rows.columns {
            if let Some(table) = tables.get_mut(&(schema, table)) {
                table.columns.push(CatalogColumn {
                    name,
                    is_binary: BINARY_TYPES.split(' ').any(|binary| binary == data_type),
                    comment,
                    ..CatalogColumn::default()
                });
            }
        }
        for [schema, table, name, target_schema, target, target_column] in rows.keys {
            let is_primary = target.is_empty();
            let target = tables.get(&(target_schema, target));
            let target = target.map(|target| target.source.clone());
            let Some(table) = tables.get_mut(&(schema, table)) else {
                continue;
            };
            if is_primary {
                table.key.push(name);
            } else if let Some(target) = target
                && let Some(column) = table.columns.iter_mut().find(|own| own.name == name)
            {
                column.foreign_table = target;
                column.foreign_column = target_column;
            }
        }
        let tables = tables.into_values().collect();
        Self { dialect, tables }
    }

    /// The query for the first `rows` rows of a table, without its binary columns. `None` if it has
    /// no other column.
    pub(crate) fn first_rows_query(&self, table: &CatalogTable, rows: usize) -> Option<String> {
        let columns = table.columns.iter().filter(|column| !column.is_binary);
        let columns = Vec::from_iter(columns.map(|column| self.dialect.quoted(&column.name)));
        if columns.is_empty() {
            return None;
        }
        let mut sql = format!("SELECT {} FROM {}", columns.join(", "), table.relation);
        if !table.key.is_empty() {
            let key = Vec::from_iter(table.key.iter().map(|name| self.dialect.quoted(name)));
            sql += &format!(" ORDER BY {}", key.join(", "));
        }
        Some(format!("{sql} LIMIT {rows}"))
    }
}

impl CatalogTable {
    /// Whether a connector accepts `source`, which it does not if the name contains a quote.
    pub(crate) fn has_usable_name(&self) -> bool {
        Query::parse(&self.source).table.is_some()
    }
}

fn is_plain(name: &str) -> bool {
    name.chars().all(|c| c.is_alphanumeric() || c == '_')
}

async fn catalog_rows<const N: usize>(
    address: &Address,
    sql: &str,
) -> Result<Vec<[String; N]>, Failure> {
    let mut rows = Vec::new();
    let add = |mut row: Vec<String>| {
        row.resize(N, String::new());
        rows.push(std::array::from_fn(|n| std::mem::take(&mut row[n])));
    };
    fetch_rows(address, sql, add).await?;
    Ok(rows)
}

/// Runs a query, and passes each row to `add`, with NULL as the empty string. Returns the types of
/// the columns, as in `Fetched`.
///
/// # Errors
/// As [`fetch`].
pub(crate) async fn fetch_rows(
    address: &Address,
    sql: &str,
    mut add: impl FnMut(Vec<String>),
) -> Result<Vec<Option<ColumnType>>, Failure> {
    let what = "cannot use a local copy of the rows";
    let mut file = tempfile::tempfile().map_err(|error| Failure::internal(what, error))?;
    let fetched = fetch(address, &Query::parse(sql), &mut file, &Progress::hidden()).await?;
    file.rewind()
        .map_err(|error| Failure::internal(what, error))?;
    let text = |field: &[u8]| {
        if field == NULL.as_bytes() {
            return String::new();
        }
        String::from_utf8_lossy(field).into_owned()
    };
    for record in csv::Reader::from_reader(file).into_byte_records() {
        let record = record.map_err(|error| Failure::internal(what, error))?;
        add(record.iter().map(text).collect());
    }
    Ok(fetched.types)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows<const N: usize>(rows: &[[&str; N]]) -> Vec<[String; N]> {
        rows.iter().map(|row| row.map(str::to_owned)).collect()
    }

    /// Its tables are `Order Details` and `order`, in this order.
    fn shop(dialect: Dialect) -> SourceCatalog {
        let rows = CatalogRows {
            tables: rows(&[["", "order", "50000000"], ["", "Order Details", "-1"]]),
            columns: rows(&[
                ["", "order", "id", "bigint", ""],
                ["", "order", "scan", "blob", ""],
                ["", "order", "a`b\"c", "text", "0->new"],
                ["", "Order Details", "order_id", "bigint", ""],
                ["", "a_view", "id", "bigint", ""],
            ]),
            keys: rows(&[
                ["", "order", "id", "", "", ""],
                ["", "Order Details", "order_id", "", "order", "id"],
            ]),
        };
        SourceCatalog::new(dialect, rows)
    }

    fn queries(dialect: Dialect) -> Vec<String> {
        let catalog = shop(dialect);
        let query = |table| catalog.first_rows_query(table, 1_001).unwrap();
        catalog.tables.iter().map(query).collect()
    }

    #[test]
    fn first_rows_are_limited_and_ordered_only_by_a_primary_key() {
        assert_eq!(
            queries(Dialect::MySql),
            [
                "SELECT `order_id` FROM `Order Details` LIMIT 1001",
                "SELECT `id`, `a``b\"c` FROM `order` ORDER BY `id` LIMIT 1001",
            ]
        );
        assert_eq!(
            queries(Dialect::Postgres),
            [
                r#"SELECT "order_id" FROM "Order Details" LIMIT 1001"#,
                r#"SELECT "id", "a`b""c" FROM "order" ORDER BY "id" LIMIT 1001"#,
            ]
        );
    }

    #[test]
    fn keys_comments_and_estimates_belong_to_their_tables() {
        let tables = shop(Dialect::MySql).tables;
        assert_eq!(tables.len(), 2);
        assert_eq!((tables[0].estimate, tables[1].estimate), (0, 50_000_000));
        assert!(tables[0].key.is_empty());
        assert_eq!(tables[0].columns[0].foreign_table, "order");
        assert_eq!(tables[0].columns[0].foreign_column, "id");
        assert_eq!(tables[1].key, ["id"]);
        assert_eq!(tables[1].columns[2].comment, "0->new");
    }

    #[test]
    fn a_source_is_quoted_only_where_a_connector_needs_it() {
        let rows = CatalogRows {
            tables: rows(&[
                ["", "Member", ""],
                ["", "Order Details", ""],
                ["", "Product", ""],
                ["", "a\"b", ""],
                ["", "member", ""],
                ["sales", "order", ""],
            ]),
            columns: Vec::new(),
            keys: Vec::new(),
        };
        let mut tables = SourceCatalog::new(Dialect::Postgres, rows).tables;
        tables.retain(CatalogTable::has_usable_name);
        assert_eq!(
            Vec::from_iter(tables.iter().map(|table| table.source.as_str())),
            [
                "\"Member\"",
                "\"Order Details\"",
                "Product",
                "member",
                "sales.order"
            ]
        );
    }
}
