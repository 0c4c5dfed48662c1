//! Helpers for the SQL that Tagma writes itself, and the declaration of a dialect. A caller's text
//! must never enter Tagma's own SQL unquoted.

use crate::{
    Value,
    schema::{Name, TableSchema},
    sql_views::split_views,
};

/// The built-in table that has a row for each person and a column for each tag.
pub const PEOPLE: &str = "people";

/// Another system's SQL, whose meaning a query can request.
///
/// The dialect is part of the query's text, which starts with `SET dialect = spark;`. Everything
/// that stores, compares or forwards SQL therefore keeps it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SqlDialect {
    /// Spark SQL, for queries from Spark and Hive.
    Spark,
    /// MySQL and MariaDB.
    MySql,
}

impl SqlDialect {
    /// All dialects.
    pub const ALL: [Self; 2] = [Self::Spark, Self::MySql];

    /// The dialect's name, as it is written in a document.
    pub fn name(self) -> &'static str {
        match self {
            Self::Spark => "spark",
            Self::MySql => "mysql",
        }
    }

    /// The dialect with this name, in any case.
    ///
    /// # Errors
    /// A message that lists the names.
    pub fn from_name(name: &str) -> Result<Self, String> {
        let mut all = Self::ALL.into_iter();
        all.find(|dialect| dialect.name().eq_ignore_ascii_case(name))
            .ok_or_else(|| format!("unknown dialect `{name}`: use spark (also for Hive) or mysql"))
    }

    /// `sql` with a declaration of this dialect.
    pub fn declare(self, sql: &str) -> String {
        match Self::split(sql) {
            (Some(declared), _) if declared == self => sql.to_owned(),
            _ => format!("SET dialect = {};\n{sql}", self.name()),
        }
    }

    /// The dialect that `sql` declares, and the text after the declaration.
    pub fn split(sql: &str) -> (Option<Self>, &str) {
        let declared = Self::declaration(sql);
        match declared.map(|(name, query)| (Self::from_name(name), query)) {
            Some((Ok(dialect), query)) => (Some(dialect), query),
            _ => (None, sql),
        }
    }

    /// The name in a leading `SET dialect = name;`, and the text after it.
    pub fn declaration(sql: &str) -> Option<(&str, &str)> {
        let (statement, query) = sql.split_once(';')?;
        let (target, name) = statement.split_once('=')?;
        let words = target.split_whitespace().map(str::to_ascii_lowercase);
        let query = query.strip_prefix('\n').unwrap_or(query);
        words
            .eq(["set", "dialect"])
            .then(|| (name.trim().trim_matches('\''), query))
    }
}

/// Precedes a user's query that names no dialect, so that the SQL guard translates it like the
/// other dialects. Tagma's own SQL has no declaration.
pub const DEFAULT_DIALECT: &str = "SET dialect = default;\n";

/// A user's query with [`DEFAULT_DIALECT`], unless it starts with a declaration.
pub fn declare_default_dialect(sql: &str) -> String {
    if SqlDialect::declaration(sql).is_some() || !split_views(sql).0.is_empty() {
        return sql.to_owned();
    }
    format!("{DEFAULT_DIALECT}{sql}")
}

/// A name as a quoted SQL identifier. Names contain no quotes.
pub fn quoted(name: &Name) -> String {
    format!("\"{name}\"")
}

/// A string as an SQL literal.
pub fn string_literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// The aggregate that counts the people who have rows in a table.
pub fn people_count(table: &TableSchema) -> &'static str {
    if table.kind.is_of_people() {
        "count(DISTINCT oneid)"
    } else {
        "0"
    }
}

/// The result of a `count()` in this column of a row; 0 if it is not a count.
pub fn count_in(row: &[Value], column: usize) -> u64 {
    match row.get(column) {
        Some(Value::Int(count)) => u64::try_from(*count).unwrap_or(0),
        _ => 0,
    }
}
