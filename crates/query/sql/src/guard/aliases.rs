//! The table of other dialects' function names, and the SQL that each stands for.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use sqlparser::ast::Expr;
use sqlparser::dialect::GenericDialect;
use sqlparser::parser::Parser;

use crate::session::ALIASES;

#[derive(Debug)]
pub(super) enum Alias {
    /// Another name for a function, with any arguments.
    Name(&'static str),
    /// SQL in which the arguments replace these parameters.
    Template(Vec<&'static str>, Box<Expr>),
}

/// The aliases of each name, in lowercase.
pub(super) struct AliasTable(BTreeMap<String, Vec<Alias>>);

/// The aliases that every query can use.
pub(super) static TABLE: LazyLock<AliasTable> = LazyLock::new(|| AliasTable::new(ALIASES));

fn parse(head: &'static str, body: &'static str) -> (&'static str, Alias) {
    let Some((name, parameters)) = head.trim_end_matches(')').split_once('(') else {
        return (head, Alias::Name(body));
    };
    let parameters = parameters.split(", ").filter(|name| !name.is_empty());
    let parser = Parser::new(&GenericDialect {}).try_with_sql(body);
    let body = parser.and_then(|mut parser| parser.parse_expr());
    let body = body.expect("a test expands every alias");
    (name, Alias::Template(parameters.collect(), Box::new(body)))
}

impl AliasTable {
    pub(super) fn new(text: &'static str) -> Self {
        let mut table: BTreeMap<String, Vec<Alias>> = BTreeMap::new();
        let lines = text.lines().filter(|line| !line.starts_with('#'));
        for (head, body) in lines.filter_map(|line| line.split_once(" = ")) {
            let (name, alias) = parse(head, body);
            table.entry(name.to_lowercase()).or_default().push(alias);
        }
        Self(table)
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// What `name` stands for with `count` arguments.
    pub(super) fn find(&self, name: &str, count: usize) -> Option<&Alias> {
        self.0.get(name)?.iter().find(|alias| match alias {
            Alias::Name(_) => true,
            Alias::Template(parameters, _) => parameters.len() == count,
        })
    }

    /// The ways to call `name`, for an error; `None` if it is not an alias with parameters.
    pub(super) fn usage(&self, name: &str) -> Option<String> {
        let forms = self.0.get(name)?.iter().filter_map(|alias| match alias {
            Alias::Name(_) => None,
            Alias::Template(parameters, _) => Some(format!("{name}({})", parameters.join(", "))),
        });
        Some(forms.collect::<Vec<String>>().join(" or ")).filter(|usage| !usage.is_empty())
    }
}
