//! The passes over a query in the dialect `postgres`.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use sqlparser::ast::{
    DataType, Expr, Ident, LimitClause, ObjectName, Query, Select, SelectItem, SetExpr, Statement,
    TableAlias, TableFactor,
};
use sqlparser::tokenizer::Token;

use super::empty::simplify;
use super::expressions::{enter, marked, type_literal};
use super::lexer::postgres_tokens;
use super::names::{item_name, name_columns, resolve_sort_keys};
use super::references;
use super::rows::{Relation, relations, source_sql};
use super::session::Settings;
use super::types::{CHAR_OID, OID_OID, type_oid};
use super::views::{derived, view_of};
use crate::guard::dialect::parse_postgres;
use crate::guard::error::{self, Error};
use crate::guard::grouping::check_distinct_keys;
use crate::guard::metadata::TableList;
use crate::guard::rewrite::{Rewriter, limit_depth};
use crate::guard::syntax::{
    argument, call, column_of, number, own_query, plain_name, positional, take,
};
use crate::guard::tables;
use crate::guard::walk::{Node, Step, walk_query};
use crate::session::postgres::UNION_ALIAS;

/// Columns of the catalog that drivers decode by a type that Arrow does not have.
const COLUMN_TYPES: [(u32, &str); 2] = [
    (
        OID_OID,
        "oid attrelid atttypid relnamespace typarray typbasetype typelem typnamespace typrelid",
    ),
    (CHAR_OID, "relkind typcategory typdelim typtype"),
];

/// Translates one query.
pub(in crate::guard) struct Translator<'a> {
    visible: &'a TableList<'a>,
    tables: OnceCell<Vec<Relation>>,
    pub(super) settings: Settings,
    /// Fills templates, and limits the copies that they make.
    pub(super) rewriter: Rewriter,
    /// Whether the query names a type that is a string in Arrow, but not text.
    pub(super) has_subtypes: bool,
    /// The words of the query in lowercase; `None` if it selects `*` from the catalog.
    words: Option<BTreeSet<String>>,
}

/// Parses `sql`, which follows the declaration of the dialect.
pub(in crate::guard) fn parse<'a>(
    sql: &str,
    visible: &'a TableList<'a>,
) -> Result<(Vec<Statement>, Translator<'a>), Error> {
    let tokens = postgres_tokens(sql)?;
    let words = tokens.iter().filter_map(|token| match &token.token {
        Token::Word(word) => Some(word.value.to_lowercase()),
        _ => None,
    });
    let translator = Translator {
        visible,
        tables: OnceCell::new(),
        settings: Settings::of(sql),
        rewriter: Rewriter::default(),
        has_subtypes: words
            .clone()
            .any(|word| ["json", "jsonb", "uuid"].contains(&&*word)),
        words: Some(words.collect()),
    };
    Ok((parse_postgres(tokens).map_err(error::syntax)?, translator))
}

impl Translator<'_> {
    /// Rewrites `query` so that it has the same meaning in Tagma. Returns the result columns that
    /// have a type that Arrow lacks, with its OID.
    pub(in crate::guard) fn translate(
        &mut self,
        query: &mut Query,
    ) -> Result<Vec<(String, u32)>, Error> {
        limit_depth(query)?;
        tables::check(query)?;
        let mut reads_catalog = false;
        walk_query(query, &mut |step| {
            match step {
                Step::Enter(Node::Query(query)) => fetch_as_limit(query),
                Step::Leave(Node::Query(query)) => resolve_sort_keys(query)?,
                Step::Enter(Node::Select(select)) => {
                    check_distinct_keys(select)?;
                    name_columns(select);
                    self.words.take_if(|_| selects_all_of_catalog(select));
                }
                Step::Enter(Node::Table(table)) => reads_catalog |= is_of_catalog(table),
                _ => {}
            }
            Ok(())
        })?;
        let items = query
            .body
            .as_select()
            .into_iter()
            .flat_map(|own| &own.projection);
        let mut types = Vec::from_iter(items.filter_map(string_type));
        if reads_catalog {
            references::adapt(query)?;
            simplify(query)?;
            let items = query.body.as_select().into_iter();
            types.extend(items.flat_map(|own| &own.projection).filter_map(item_type));
        }
        walk_query(query, &mut |step| match step {
            Step::Enter(Node::Expr(expr)) => {
                enter(expr);
                Ok(())
            }
            Step::Leave(Node::Expr(expr)) => self.expression(expr),
            Step::Leave(Node::Select(Select {
                selection: Some(condition),
                ..
            })) => self.rows_in_subqueries(condition),
            Step::Leave(Node::Query(query)) => {
                type_outputs(&mut query.body);
                Ok(())
            }
            Step::Leave(Node::Table(table)) => {
                type_generator(table);
                Ok(())
            }
            _ => Ok(()),
        })?;
        Ok(types)
    }

    /// Replaces each table of the catalog with its rows, and marks the subqueries for planning.
    pub(in crate::guard) fn expand_views(&self, query: &mut Query) -> Result<(), Error> {
        mark_unions(query)?;
        references::expand_comments(query, self)?;
        walk_query(query, &mut |step| {
            if let Step::Leave(Node::Table(table)) = step
                && let Some((view, alias)) = view_of(table)
                && let Some(source) = view.source
            {
                let items = view.select_list(self.words.as_ref());
                let rows = source_sql(source, self.tables(), &self.settings);
                let subquery = own_query(&format!("SELECT {items} FROM {rows}"))?;
                *table = derived(subquery, Some(alias));
            }
            Ok(())
        })
    }

    /// The tables that the caller may read.
    pub(super) fn tables(&self) -> &[Relation] {
        self.tables.get_or_init(|| relations((self.visible)()))
    }
}

fn table_alias(name: &str) -> TableAlias {
    TableAlias {
        explicit: true,
        name: Ident::new(name),
        columns: Vec::new(),
        at: None,
    }
}

fn mark_unions(query: &mut Query) -> Result<(), Error> {
    let mut depth = 0;
    // Names of objects are OIDs or strings here, so a result from the catalog may mix them.
    let mut reads_catalog = false;
    walk_query(query, &mut |step| {
        match step {
            Step::Enter(Node::Query(_)) => depth += 1,
            Step::Enter(Node::Table(table)) => reads_catalog |= is_of_catalog(table),
            Step::Leave(Node::Query(query)) => {
                depth -= 1;
                if (depth > 0 || !reads_catalog)
                    && matches!(*query.body, SetExpr::SetOperation { .. })
                {
                    mark_union(query)?;
                }
            }
            _ => {}
        }
        Ok(())
    })
}

fn mark_union(query: &mut Query) -> Result<(), Error> {
    let mut union = own_query("SELECT * FROM t")?;
    std::mem::swap(&mut union.body, &mut query.body);
    if let SetExpr::Select(select) = &mut *query.body {
        select.from[0].relation = derived(union, Some(table_alias(UNION_ALIAS)));
    }
    Ok(())
}

/// Gives PostgreSQL's types to the literals that are columns.
fn type_outputs(body: &mut SetExpr) {
    match body {
        SetExpr::SetOperation { left, right, .. } => {
            type_outputs(left);
            type_outputs(right);
        }
        SetExpr::Values(values) => {
            values
                .rows
                .iter_mut()
                .flat_map(|row| &mut row.content)
                .for_each(type_literal);
        }
        SetExpr::Select(select) => {
            for item in &mut select.projection {
                if let SelectItem::ExprWithAlias { expr, .. } = item {
                    type_literal(expr);
                }
            }
        }
        _ => {}
    }
}

/// Turns `generate_series` in FROM into the `unnest` of a marked call.
fn type_generator(table: &mut TableFactor) {
    const SERIES: &str = "generate_series";
    let (name, args, alias) = match table {
        TableFactor::Table {
            name,
            args: Some(args),
            alias,
            ..
        } => (name, &mut args.args, alias),
        TableFactor::Function {
            name, args, alias, ..
        } => (name, args, alias),
        TableFactor::UNNEST { array_exprs, .. } => {
            return array_exprs.iter_mut().for_each(type_literal);
        }
        _ => return,
    };
    if plain_name(name) == SERIES
        && let Some(bounds) = positional(args)
    {
        let mut bounds = Vec::from_iter(bounds.into_iter().map(take));
        bounds.iter_mut().for_each(type_literal);
        *args = vec![argument(marked(call(SERIES, bounds)))];
        *name = ObjectName::from(vec![Ident::new("unnest")]);
        alias.get_or_insert_with(|| table_alias(SERIES));
    }
}

/// The name and the OID of a column that is cast to a type of strings other than `text`.
fn string_type(item: &SelectItem) -> Option<(String, u32)> {
    let SelectItem::ExprWithAlias {
        expr: Expr::Cast { data_type, .. },
        ..
    } = item
    else {
        return None;
    };
    let name = match data_type {
        DataType::Varchar(_) | DataType::CharacterVarying(_) => "varchar",
        DataType::Char(_) | DataType::Character(_) => "bpchar",
        _ => return None,
    };
    Some((item_name(item)?, type_oid(name)?))
}

fn is_of_catalog(table: &TableFactor) -> bool {
    view_of(table).is_some()
        || matches!(table, TableFactor::Table { name, .. }
            if name.to_string().to_lowercase().contains("information_schema"))
}

fn selects_all_of_catalog(select: &Select) -> bool {
    let is_wildcard = |item: &SelectItem| item_name(item).is_none();
    let mut tables = select.from.iter().flat_map(|from| {
        let joined = from.joins.iter().map(|join| &join.relation);
        joined.chain([&from.relation])
    });
    select.projection.iter().any(is_wildcard)
        && tables.any(|own| is_of_catalog(own) || matches!(own, TableFactor::NestedJoin { .. }))
}

fn item_type(item: &SelectItem) -> Option<(String, u32)> {
    let expr: &Expr = match item {
        SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => expr,
        _ => return None,
    };
    let column = column_of(expr)?;
    let mut all = COLUMN_TYPES.iter();
    let (oid, _) = all.find(|(_, names)| names.split(' ').any(|name| name == column))?;
    Some((item_name(item)?, *oid))
}

/// `FETCH FIRST n ROWS ONLY` as `LIMIT n`.
fn fetch_as_limit(query: &mut Query) {
    let Some(fetch) = query.fetch.as_ref() else {
        return;
    };
    let clause = query.limit_clause.get_or_insert(LimitClause::LimitOffset {
        limit: None,
        offset: None,
        limit_by: Vec::new(),
    });
    if let LimitClause::LimitOffset { limit, .. } = clause
        && limit.is_none()
        && !fetch.with_ties
        && !fetch.percent
    {
        let quantity = query.fetch.take().and_then(|fetch| fetch.quantity);
        *limit = Some(quantity.unwrap_or_else(|| number(1)));
    }
}
