//! The definitions of the catalog's tables, from `pg_catalog.txt`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use sqlparser::ast::{Ident, ObjectNamePart, Query, TableAlias, TableFactor};

use crate::guard::syntax::normalized;
use crate::session::CATALOG;

/// A table of the catalog.
#[derive(Debug, Clone, Default)]
pub(super) struct View {
    /// The name of its rows; `None` if it has none.
    pub(super) source: Option<&'static str>,
    /// The name and the SQL of each column.
    pub(super) columns: Vec<(&'static str, &'static str)>,
}

static VIEWS: LazyLock<BTreeMap<&'static str, View>> = LazyLock::new(|| {
    let mut views = BTreeMap::new();
    for section in include_str!("pg_catalog.txt").split("\n[").skip(1) {
        let (names, rest) = section.split_once(']').unwrap_or_default();
        let mut lines = rest.lines();
        let source = lines.next().and_then(|line| line.strip_prefix(" from "));
        let mut columns = Vec::new();
        for (names, sql) in lines.filter_map(|line| line.split_once(" = ")) {
            columns.extend(names.split(' ').map(|name| (name, sql)));
        }
        let view = View { source, columns };
        views.extend(names.split(' ').map(|name| (name, view.clone())));
    }
    views
});

pub(super) fn is_view(name: &str) -> bool {
    VIEWS.contains_key(name)
}

/// The catalog table that `table` names, and the alias under which the query reads it.
pub(super) fn view_of(table: &TableFactor) -> Option<(&'static View, TableAlias)> {
    let TableFactor::Table { name, alias, .. } = table else {
        return None;
    };
    let parts = name.0.iter().filter_map(ObjectNamePart::as_ident);
    let mut parts: Vec<String> = parts.map(normalized).collect();
    if parts.len() > 1 && parts[0] == CATALOG {
        parts.remove(0);
    }
    let view = VIEWS.get(parts.join(".").as_str())?;
    let alias = alias.clone().unwrap_or_else(|| TableAlias {
        explicit: true,
        name: Ident::new(parts.pop().unwrap_or_default()),
        columns: Vec::new(),
        at: None,
    });
    Some((view, alias))
}

impl View {
    /// The SELECT list with the columns among `words`, or with all columns. A query is planned and
    /// sorted by fewer columns that way.
    pub(super) fn select_list(&self, words: Option<&BTreeSet<String>>) -> String {
        let mut items = Vec::new();
        for (name, sql) in &self.columns {
            if items.is_empty() || words.is_none_or(|words| words.contains(*name)) {
                items.push(format!("{sql} AS \"{name}\""));
            }
        }
        items.join(", ")
    }
}

pub(super) fn derived(subquery: Box<Query>, alias: Option<TableAlias>) -> TableFactor {
    TableFactor::Derived {
        lateral: false,
        subquery,
        alias,
        sample: None,
    }
}
