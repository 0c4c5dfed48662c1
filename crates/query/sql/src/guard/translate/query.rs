//! The pass over a query in a dialect, and its clauses: column names and the order of NULLs.

use sqlparser::ast::{
    Expr, Function, FunctionArgumentClause, FunctionArguments, Ident, NamedWindowExpr, OrderByExpr,
    OrderByKind, OrderByOptions, Query, Select, SelectItem, WindowType,
};
use sqlparser::tokenizer::Token;
use tagma_core::sql_text::SqlDialect;

use crate::guard::error::Error;
use crate::guard::rewrite::{Rewriter, limit_depth};
use crate::guard::syntax::{column_of, plain_name, take};
use crate::guard::walk::{Node, Step, walk_query};

/// Translates the expressions of one query.
pub(super) struct Translator {
    pub(super) dialect: SqlDialect,
    /// Fills templates, and limits the copies that they make.
    pub(super) rewriter: Rewriter,
}

/// Rewrites `query`, which is written in `dialect`, so that it has the same meaning in Tagma.
pub(in crate::guard) fn translate(query: &mut Query, dialect: SqlDialect) -> Result<(), Error> {
    limit_depth(query)?;
    let rewriter = Rewriter::default();
    let mut translator = Translator { dialect, rewriter };
    walk_query(query, &mut |step| {
        match step {
            Step::Enter(Node::Query(query)) => match query.order_by.as_mut().map(|by| &mut by.kind)
            {
                Some(OrderByKind::Expressions(keys)) => order_nulls(keys),
                Some(OrderByKind::All(options)) => nulls_are_smallest(options),
                None => {}
            },
            Step::Enter(Node::Select(select)) => enter_select(select, dialect),
            Step::Enter(Node::Expr(Expr::Function(function))) => order_nulls_in_call(function),
            Step::Leave(Node::Expr(expr)) => translator.expression(expr)?,
            _ => {}
        }
        Ok(())
    })
}

fn enter_select(select: &mut Select, dialect: SqlDialect) {
    // Planning needs the dialect of each SELECT, because a view can have another one.
    select.select_token.0.token = Token::make_word(dialect.name(), None);
    // A column is named after what was written, not after its translation.
    for item in &mut select.projection {
        if let SelectItem::UnnamedExpr(expr) = item
            && column_of(expr).is_none()
        {
            let alias = Ident::with_quote('"', expr.to_string());
            let expr = take(expr);
            *item = SelectItem::ExprWithAlias { expr, alias };
        }
    }
    for window in &mut select.named_window {
        if let NamedWindowExpr::WindowSpec(window) = &mut window.1 {
            order_nulls(&mut window.order_by);
        }
    }
}

fn order_nulls_in_call(function: &mut Function) {
    if let Some(WindowType::WindowSpec(window)) = &mut function.over {
        order_nulls(&mut window.order_by);
    }
    order_nulls(&mut function.within_group);
    // `last_value(x ORDER BY ts)` exists in neither dialect, and live tags need it unchanged.
    let name = plain_name(&function.name);
    if let FunctionArguments::List(list) = &mut function.args
        && !["first", "first_value", "last", "last_value"].contains(&name.as_str())
    {
        for clause in &mut list.clauses {
            if let FunctionArgumentClause::OrderBy(keys) = clause {
                order_nulls(keys);
            }
        }
    }
}

fn order_nulls(keys: &mut [OrderByExpr]) {
    for key in keys {
        nulls_are_smallest(&mut key.options);
    }
}

fn nulls_are_smallest(options: &mut OrderByOptions) {
    let is_ascending = options.asc.unwrap_or(true);
    options.nulls_first.get_or_insert(is_ascending);
}
