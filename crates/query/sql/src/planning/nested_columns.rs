//! Gives Spark SQL the typed values of the lists and maps that columns store as JSON.
//!
//! A table with such columns becomes a subquery that converts them. JSON without a type is marked
//! with a [`JsonUse`], so that its numbers are never compared as text.

use std::collections::BTreeSet;
use std::mem::replace;
use std::sync::Arc;

use datafusion::execution::SessionState;
use sqlparser::ast::{AccessExpr, Expr, Query, Subscript, TableFactor, Value};
use sqlparser::{dialect::GenericDialect, parser::Parser};
use tagma_core::schema::TableSchema;
use tagma_core::sql_text::{quoted, string_literal};

use crate::guard::syntax::{arguments, column_of, normalized, plain_name};
use crate::guard::walk::{Node, Step, walk_query};
use crate::guard::{Error, WithScopes, is_spark};
use crate::session::JsonUse;

/// Rewrites a query that has a SELECT of Spark SQL.
pub(super) fn rewrite(state: &SessionState, query: &mut Query) -> Result<(), Error> {
    // A query that passes a column to a JSON function reads it as text.
    let mut as_json = BTreeSet::<String>::new();
    let mut named = BTreeSet::<String>::new();
    walk_query(query, &mut |step| {
        match step {
            Step::Enter(Node::Expr(Expr::Function(call)))
                if plain_name(&call.name).contains("json") =>
            {
                let args = arguments(call).into_iter().flatten();
                as_json.extend(args.filter_map(|arg| column_of(arg)));
            }
            Step::Enter(Node::Expr(expr)) => named.extend(column_of(expr)),
            _ => {}
        }
        Ok(())
    })?;
    let columns = &named - &as_json;
    let mut scopes = WithScopes::default();
    // Whether each enclosing SELECT is Spark's, and how each enclosing expression uses operands.
    let mut selects = Vec::new();
    let mut uses = vec![Some(JsonUse::Elements)];
    walk_query(query, &mut |step| {
        scopes.follow(&step);
        match step {
            Step::Enter(Node::Select(select)) => selects.push(is_spark(select)),
            Step::Leave(Node::Select(_)) => _ = selects.pop(),
            Step::Leave(Node::Table(table)) if selects.last() == Some(&true) => {
                if let Some(typed) = typed_table(state, table, &columns, &scopes) {
                    *table = typed;
                }
            }
            Step::Enter(Node::Expr(expr)) => uses.push(operand_use(expr, uses[uses.len() - 1])),
            Step::Leave(Node::Expr(expr)) => {
                uses.pop();
                if let Some(own) = uses[uses.len() - 1] {
                    mark_json(expr, own);
                }
            }
            _ => {}
        }
        Ok(())
    })
}

/// The subquery that replaces `table`, if one of its `columns` has a nested type.
fn typed_table(
    state: &SessionState,
    table: &TableFactor,
    columns: &BTreeSet<String>,
    scopes: &WithScopes,
) -> Option<TableFactor> {
    let TableFactor::Table { name, alias, .. } = table else {
        return None;
    };
    let bare = name
        .0
        .last()?
        .as_ident()
        .filter(|_| !scopes.defines(name))?;
    let own = normalized(bare);
    let tables = state.config().get_extension::<Vec<Arc<TableSchema>>>()?;
    let schema = tables.iter().find(|table| table.name.as_str() == own)?;
    let mut converted = Vec::new();
    for (column, nested) in &schema.nested_types {
        if columns.contains(column.as_str()) && schema.column(column.as_str()).is_some() {
            let column = quoted(column);
            let nested = string_literal(&nested.to_string());
            converted.push(format!("nested_value({column}, {nested}) AS {column}"));
        }
    }
    let converted = (!converted.is_empty()).then(|| converted.join(", "))?;
    let alias = alias
        .as_ref()
        .map_or(format!("AS {bare}"), ToString::to_string);
    let sql = format!("(SELECT * REPLACE ({converted}) FROM {name}) {alias}");
    let mut parser = Parser::new(&GenericDialect {}).try_with_sql(&sql).ok()?;
    parser.parse_table_factor().ok()
}

/// How `expr` uses an operand, if its own use is `own`. `None`: it casts the operand to a type.
fn operand_use(expr: &Expr, own: Option<JsonUse>) -> Option<JsonUse> {
    match expr {
        Expr::Cast { .. } => None,
        Expr::Nested(_) => own,
        // The mark of a conversion.
        Expr::BinaryOp { right, .. } if **right == Expr::value(Value::Null) => own,
        Expr::Function(call) => match plain_name(&call.name).as_str() {
            "to_array" => own,
            "size" | "cardinality" => Some(JsonUse::Size),
            _ => Some(JsonUse::Elements),
        },
        _ => Some(JsonUse::Elements),
    }
}

/// Marks `expr` if it reads a list or a map.
fn mark_json(expr: &mut Expr, own: JsonUse) {
    let marked = |value: &mut Expr, own: JsonUse| Expr::BinaryOp {
        left: Box::new(replace(value, Expr::value(Value::Null))),
        op: own.operator(),
        right: Box::new(Expr::value(Value::Null)),
    };
    if let Expr::CompoundFieldAccess { access_chain, .. } = expr
        && let Some(last) = access_chain.last_mut()
        && let AccessExpr::Dot(key) | AccessExpr::Subscript(Subscript::Index { index: key }) = last
    {
        let index = marked(key, JsonUse::Key);
        *last = AccessExpr::Subscript(Subscript::Index { index });
    } else if let Expr::Function(call) = expr
        && plain_name(&call.name) == "to_array"
        && let Some([json]) = arguments(call).as_deref_mut()
    {
        **json = marked(json, own);
    }
}
