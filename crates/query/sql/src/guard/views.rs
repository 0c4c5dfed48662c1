//! Substitutes the views that a query's text declares: see [`tagma_core::sql_views`].

use std::collections::BTreeMap;

use sqlparser::ast::{Expr, Ident, ObjectName, ObjectNamePart, Query, TableAlias, TableFactor};
use tagma_core::sql_views::METRIC_PREFIX;

use super::error::{Error, place_of};
use super::queries::check_table;
use super::read::rewritten;
use super::syntax::normalized;
use super::tables::TABLES_MAX;
use super::variables::Today;
use super::walk::{Node, Step, walk_query};
use crate::session::{CATALOG, SCHEMA};

/// The names that `WITH` defines at the current place of a traversal.
#[derive(Default)]
pub(crate) struct WithScopes(Vec<WithScope>);

struct WithScope {
    names: Vec<String>,
    /// The subqueries that have been visited. Those of `WITH` come first, and each of their names
    /// hides a table only after its own definition.
    visited: usize,
}

impl WithScopes {
    /// Call it with every step of the traversal.
    pub(crate) fn follow(&mut self, step: &Step<'_>) {
        match step {
            Step::Enter(Node::Query(query)) => {
                let with = query.with.iter().flat_map(|with| &with.cte_tables);
                let names = with.map(|cte| normalized(&cte.alias.name)).collect();
                self.0.push(WithScope { names, visited: 0 });
            }
            Step::Leave(Node::Query(_)) => {
                self.0.pop();
                if let Some(outer) = self.0.last_mut() {
                    outer.visited += 1;
                }
            }
            _ => {}
        }
    }

    /// Whether `name` refers to a `WITH` query.
    pub(crate) fn defines(&self, name: &ObjectName) -> bool {
        let [ObjectNamePart::Identifier(bare)] = name.0.as_slice() else {
            return false;
        };
        let bare = normalized(bare);
        let scopes = self.0.iter();
        let mut defined = scopes.flat_map(|scope| scope.names.iter().take(scope.visited));
        defined.any(|own| *own == bare)
    }
}

/// The SQL of each view, by name.
type Views<'a> = BTreeMap<&'a str, String>;

/// Replaces each reference to one of `views` with its query. That query is not searched for views,
/// so a view can read the table whose name it has.
pub(super) fn inline(query: &mut Query, views: &Views<'_>, today: Today) -> Result<(), Error> {
    if views.is_empty() {
        return Ok(());
    }
    let mut inliner = Inliner {
        views,
        today,
        scopes: WithScopes::default(),
        references: 0,
    };
    walk_query(query, &mut |step| {
        inliner.scopes.follow(&step);
        match step {
            Step::Leave(Node::Table(table)) => inliner.replace(table)?,
            Step::Leave(Node::Expr(Expr::CompoundIdentifier(parts))) => {
                if let column @ [view, _] = without_schema(parts)
                    && views.contains_key(normalized(view).as_str())
                {
                    *parts = column.to_vec();
                }
            }
            _ => {}
        }
        Ok(())
    })
}

struct Inliner<'a> {
    views: &'a Views<'a>,
    today: Today,
    scopes: WithScopes,
    references: usize,
}

impl Inliner<'_> {
    fn replace(&mut self, table: &mut TableFactor) -> Result<(), Error> {
        let TableFactor::Table { name, alias, .. } = &*table else {
            return Ok(());
        };
        let parts = name.0.iter().filter_map(ObjectNamePart::as_ident);
        let parts: Vec<Ident> = parts.cloned().collect();
        let [view] = without_schema(&parts) else {
            return Ok(());
        };
        let key = normalized(view);
        let is_view = !key.starts_with(METRIC_PREFIX) && !self.scopes.defines(name);
        let Some(sql) = self.views.get(key.as_str()).filter(|_| is_view) else {
            return Ok(());
        };
        // A clause such as TABLESAMPLE would otherwise be dropped.
        check_table(table)?;
        self.references += 1;
        if self.references > TABLES_MAX {
            return Err(Error::TooManyTables {
                max: TABLES_MAX,
                place: place_of(name),
            });
        }
        let alias = alias.clone().unwrap_or_else(|| table_alias(view.clone()));
        *table = TableFactor::Derived {
            lateral: false,
            subquery: self.view_query(sql)?,
            alias: Some(alias),
            sample: None,
        };
        Ok(())
    }

    /// A view reads its own tables, even where a `WITH` query has the name of one.
    fn view_query(&self, sql: &str) -> Result<Box<Query>, Error> {
        let mut query = rewritten(sql, self.today)?;
        walk_query(&mut query, &mut |step| {
            if let Step::Enter(Node::Table(TableFactor::Table { name, .. })) = step
                && self.scopes.defines(name)
            {
                name.0
                    .insert(0, ObjectNamePart::Identifier(Ident::new(SCHEMA)));
            }
            Ok(())
        })?;
        Ok(query)
    }
}

pub(super) fn table_alias(name: Ident) -> TableAlias {
    TableAlias {
        explicit: true,
        name,
        columns: Vec::new(),
        at: None,
    }
}

/// A name without a leading `[tagma.]public`.
fn without_schema(parts: &[Ident]) -> &[Ident] {
    let is = |part: &Ident, name: &str| normalized(part) == name;
    match parts {
        [catalog, schema, _, ..] if is(catalog, CATALOG) && is(schema, SCHEMA) => &parts[2..],
        [schema, _, ..] if is(schema, SCHEMA) => &parts[1..],
        _ => parts,
    }
}
