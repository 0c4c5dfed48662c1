//! References between objects of the catalog, which PostgreSQL stores as OIDs: from types to their
//! functions, and from comments to their tables.

use sqlparser::ast::{Expr, Ident, ObjectName, Query, SelectItem, SetExpr, TableFactor};

use super::query::Translator;
use super::rows::{Relation, comment_case};
use super::views::view_of;
use crate::guard::error::{Error, place_of, refused};
use crate::guard::syntax::{arguments, column_of, own_query, plain_name, string, take};
use crate::guard::walk::{Node, Step, walk_query};

/// The columns of `pg_type` that hold the name of a function.
const FUNCTION_COLUMNS: [&str; 4] = ["typinput", "typoutput", "typreceive", "typsend"];

/// Each call becomes an expression with all comments.
const COMMENT_CALLS_MAX: usize = 16;

/// Adapts a query of the catalog to references by name.
pub(super) fn adapt(query: &mut Query) -> Result<(), Error> {
    let mut reads_receivers = false;
    walk_query(query, &mut |step| {
        if let Step::Enter(Node::Expr(expr)) = step {
            reads_receivers |= column_of(expr).is_some_and(|name| name == "typreceive");
            adapt_expression(expr);
        }
        Ok(())
    })?;
    // Other queries of `pg_proc` list the user's functions, with SQL that only runs without rows.
    walk_query(query, &mut |step| {
        if let Step::Leave(Node::Table(table)) = step
            && reads_receivers
            && let Some((_, known_as)) = view_of(table)
            && let TableFactor::Table { name, alias, .. } = table
            && plain_name(name) == "pg_proc"
        {
            *name = ObjectName::from(vec![Ident::new("pg_type_receivers")]);
            *alias = Some(known_as);
        }
        Ok(())
    })
}

fn adapt_expression(expr: &mut Expr) {
    match expr {
        Expr::BinaryOp { left, right, .. } => {
            let is_function =
                column_of(left).is_some_and(|name| FUNCTION_COLUMNS.contains(&name.as_str()));
            // PostgreSQL prints the OID 0, which means none, as `-`.
            if is_function && right.to_string() == "0" {
                **right = string("-");
            }
        }
        Expr::Function(function) if plain_name(&function.name).ends_with("_description") => {
            // A computed name cannot be cast to an OID, but comments are also found by name.
            if let Some(table) = arguments(function).and_then(|all| all.into_iter().next()) {
                while let Expr::Cast { expr: inner, .. } = &mut *table {
                    *table = take(inner);
                }
            }
        }
        _ => {}
    }
}

/// Replaces each `pg_comment(key)`, which `functions.txt` writes, with a lookup among all comments.
pub(super) fn expand_comments(query: &mut Query, translator: &Translator<'_>) -> Result<(), Error> {
    let mut count = 0;
    walk_query(query, &mut |step| {
        if let Step::Leave(Node::Expr(expr)) = step
            && matches!(&*expr, Expr::Function(own) if plain_name(&own.name) == "pg_comment")
        {
            count += 1;
            if count > COMMENT_CALLS_MAX {
                let what = "this number of description functions";
                return Err(refused(what, place_of(&*expr), "join pg_description"));
            }
            expand_comment(expr, translator.tables())?;
        }
        Ok(())
    })
}

fn expand_comment(expr: &mut Expr, tables: &[Relation]) -> Result<(), Error> {
    let mut query = own_query(&format!("SELECT {}", comment_case(tables)))?;
    if let Expr::Function(function) = expr
        && let Some(key) = arguments(function).and_then(|mut all| all.pop()).map(take)
        && let SetExpr::Select(select) = &mut *query.body
        && let Some(SelectItem::UnnamedExpr(mut case)) = select.projection.pop()
        && let Expr::Case { operand, .. } = &mut case
    {
        *operand = Some(Box::new(key));
        *expr = case;
    }
    Ok(())
}
