//! What is asked of a database: a query, or the name of a table.

use sqlparser::{
    dialect::PostgreSqlDialect,
    keywords::Keyword,
    tokenizer::{Token, Tokenizer},
};

/// Characters of a query in the name of its load.
const SHOWN: usize = 60;

/// Hexadecimal digits that tell one query from another.
const DIGITS: usize = 8;

/// Rows of a database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Query {
    /// One `SELECT`, or what stands for one.
    pub(super) text: String,
    /// Whether it says in which order its rows come.
    pub(super) is_ordered: bool,
    /// What it is called beside its database.
    pub(crate) name: String,
}

impl Query {
    /// Reads `--query`: one word is a table.
    pub(crate) fn parse(written: &str) -> Self {
        let written = written.trim().trim_end_matches(';').trim_end();
        if !written.contains(char::is_whitespace) {
            return Self {
                text: format!("SELECT * FROM {written}"),
                is_ordered: false,
                name: written.to_owned(),
            };
        }
        let words: Vec<&str> = written.split_whitespace().collect();
        let start: String = words.join(" ").chars().take(SHOWN).collect();
        let digest = blake3::hash(written.as_bytes()).to_hex();
        Self {
            text: written.to_owned(),
            is_ordered: is_ordered(written),
            name: format!("{start} [{}]", &digest[..DIGITS]),
        }
    }
}

/// Whether `ORDER BY` stands outside of all brackets.
fn is_ordered(query: &str) -> bool {
    let Ok(tokens) = Tokenizer::new(&PostgreSqlDialect {}, query).tokenize() else {
        // The database will say what is wrong.
        return true;
    };
    let mut depth = 0_i32;
    let mut words = tokens.iter().filter_map(|token| match token {
        Token::LParen => {
            depth += 1;
            None
        }
        Token::RParen => {
            depth -= 1;
            None
        }
        Token::Word(word) if depth == 0 => Some(word.keyword),
        _ => None,
    });
    words.any(|keyword| keyword == Keyword::ORDER)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_is_a_table_and_an_order_is_seen() {
        let table = Query::parse(" public.orders; ");
        assert_eq!(table.text, "SELECT * FROM public.orders");
        assert_eq!(table.name, "public.orders");
        let within = "SELECT rank() OVER (ORDER BY a), 'order by' FROM t -- order by";
        assert!(!Query::parse(within).is_ordered);
        assert!(Query::parse("SELECT a FROM t\norder  by a").is_ordered);
        let one = Query::parse("SELECT a\n  FROM t");
        assert!(one.name.starts_with("SELECT a FROM t ["), "{}", one.name);
        assert_ne!(one.name, Query::parse("SELECT a FROM  t").name);
    }
}
