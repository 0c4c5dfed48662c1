//! What is asked of a database: a query, or the name of a table.

use std::time::Duration;

use sqlparser::{
    dialect::Dialect,
    keywords::Keyword,
    tokenizer::{Token, Tokenizer},
};
use tagma_client::Failure;

use super::table_name::TableName;

/// Characters of a query in the name of its load.
const SHOWN: usize = 60;

/// Hexadecimal digits that tell one query from another.
const DIGITS: usize = 8;

/// Rows of a database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Query {
    /// One `SELECT`, or what stands for one.
    pub(super) text: String,
    /// What `text` selects everything from; `None` for a statement.
    from: Option<String>,
    /// The table that `from` names, which each driver quotes in its own way.
    pub(super) table: Option<TableName>,
    pub(super) cursor: Option<Cursor>,
    /// What it is called beside its database.
    pub(crate) name: String,
}

/// Selects rows of a query by one column, in the order of that column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Cursor {
    pub(crate) column: String,
    /// Where the previous page ended; `None` before the first page.
    pub(crate) after: Option<String>,
    pub(crate) selection: Selection,
}

/// The rows that a [`Cursor`] selects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Selection {
    /// The next page. It has no row whose cursor is NULL.
    Page {
        /// A page is longer if it would otherwise end between equal values.
        rows: u64,
        /// For dates and timestamps: newer rows are left for later, because others may yet commit.
        delay: Duration,
    },
    /// Rows that no later page will have.
    Reread(Reread),
    /// Every row.
    All,
}

/// The last rows up to the position, and optionally those without a cursor value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reread {
    pub(crate) overlap: Overlap,
    /// Only greater values are in the overlap.
    pub(crate) floor: Option<String>,
    pub(crate) includes_nulls: bool,
}

/// How far a re-read goes back. It has either all rows of a cursor value, or none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Overlap {
    Default,
    Time(Duration),
    Rows(u64),
}

impl Overlap {
    /// The limits in seconds and in rows, for a cursor that is or is not a date or timestamp.
    pub(super) fn limits(self, is_time: bool) -> Result<(Option<u64>, Option<u64>), Failure> {
        Ok(match self {
            // The limit in rows keeps a bulk update from being read again in every run.
            Self::Default if is_time => (Some(3_600), Some(100_000)),
            Self::Default => (None, Some(10_000)),
            Self::Rows(rows) => (None, Some(rows)),
            Self::Time(time) if is_time => (Some(time.as_secs()), None),
            Self::Time(_) => {
                return Err(Failure::invalid(
                    "`overlap`: the cursor is not a date or timestamp, so give a number of rows",
                ));
            }
        })
    }
}

impl Cursor {
    /// The position of the column in a result.
    pub(crate) fn position(&self, names: &[String]) -> Result<usize, Failure> {
        let column = &self.column;
        let found = names.iter().position(|n| n.eq_ignore_ascii_case(column));
        found.ok_or_else(|| {
            Failure::invalid(format!(
                "the cursor column `{column}` is not in the query's result, which has {}",
                names.join(", ")
            ))
        })
    }
}

/// The error for a statement that has parameters or no result.
pub(super) fn not_a_select() -> Failure {
    let message = "the query must be a single SELECT without parameters, or a table name";
    Failure::Usage(message.to_owned())
}

impl Query {
    /// Reads `--query`: a name or a single word is a table.
    pub(crate) fn parse(written: &str) -> Self {
        let written = written.trim().trim_end_matches(';').trim_end();
        let table = TableName::parse(written);
        if table.is_some() || !written.contains(char::is_whitespace) {
            return Self {
                text: format!("SELECT * FROM {written}"),
                from: Some(written.to_owned()),
                table,
                cursor: None,
                name: written.to_owned(),
            };
        }
        let words: Vec<&str> = written.split_whitespace().collect();
        let start: String = words.join(" ").chars().take(SHOWN).collect();
        let digest = blake3::hash(written.as_bytes()).to_hex();
        Self {
            text: written.to_owned(),
            from: None,
            table: None,
            cursor: None,
            name: format!("{start} [{}]", &digest[..DIGITS]),
        }
    }

    pub(crate) fn with_cursor(self, cursor: Cursor) -> Self {
        Self {
            cursor: Some(cursor),
            ..self
        }
    }

    /// The same query, with its table written as `quoted`.
    pub(super) fn with_quoted_table(&self, quoted: String) -> Self {
        Self {
            text: format!("SELECT * FROM {quoted}"),
            from: Some(quoted),
            ..self.clone()
        }
    }

    /// The query in a `FROM` clause.
    pub(super) fn relation(&self) -> String {
        match &self.from {
            Some(from) => from.clone(),
            None => format!("(\n{}\n)", self.text),
        }
    }

    /// Whether the query has the keyword `clause` outside all parentheses.
    pub(super) fn has_clause(&self, clause: Keyword, dialect: &dyn Dialect) -> bool {
        let Ok(tokens) = Tokenizer::new(dialect, &self.text).tokenize() else {
            // The database will say what is wrong.
            return true;
        };
        let mut depth = 0_i32;
        let previous = [&Token::EOF].into_iter().chain(&tokens);
        let mut words = tokens
            .iter()
            .zip(previous)
            .filter_map(|(token, previous)| match token {
                Token::LParen => {
                    depth += 1;
                    None
                }
                Token::RParen => {
                    depth -= 1;
                    None
                }
                Token::Word(word) if depth == 0 && *previous != Token::Period => Some(word.keyword),
                _ => None,
            });
        words.any(|keyword| keyword == clause)
    }
}

#[cfg(test)]
mod tests {
    use sqlparser::dialect::{MySqlDialect, PostgreSqlDialect};

    use super::*;

    #[test]
    fn a_quoted_table_keeps_the_name_of_its_load_and_has_no_clause() {
        let query = Query::parse("order").with_quoted_table("`order`".to_owned());
        assert_eq!(query.text, "SELECT * FROM `order`");
        assert_eq!(query.relation(), "`order`");
        assert_eq!(query.name, "order");
        assert!(!query.has_clause(Keyword::ORDER, &MySqlDialect {}));
        assert!(Query::parse("`Order Details`").table.is_some());
        assert_eq!(Query::parse("recent(7)").text, "SELECT * FROM recent(7)");
    }

    #[test]
    fn a_word_is_a_table_and_an_order_is_seen() {
        let table = Query::parse(" public.orders; ");
        assert_eq!(table.text, "SELECT * FROM public.orders");
        assert_eq!(table.name, "public.orders");
        let within = "SELECT rank() OVER (ORDER BY a), 'order by' FROM t -- order by";
        assert!(!Query::parse(within).has_clause(Keyword::ORDER, &PostgreSqlDialect {}));
        assert!(
            Query::parse("SELECT a FROM t\norder  by a")
                .has_clause(Keyword::ORDER, &PostgreSqlDialect {})
        );
        let names = Query::parse("SELECT `order` FROM shop.order # order by");
        assert!(!names.has_clause(Keyword::ORDER, &MySqlDialect {}));
        let one = Query::parse("SELECT a\n  FROM t");
        assert!(one.name.starts_with("SELECT a FROM t ["), "{}", one.name);
        assert_ne!(one.name, Query::parse("SELECT a FROM  t").name);
    }
}
