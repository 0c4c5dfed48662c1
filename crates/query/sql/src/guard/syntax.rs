//! Builds and inspects small parts of a syntax tree.

use std::mem::replace;

use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{
    BinaryOperator, CaseWhen, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArgumentList,
    FunctionArguments, Ident, ObjectName, ObjectNamePart, Query, Value,
};
use sqlparser::parser::Parser;

use super::dialect::TagmaDialect;
use super::error::{self, Error};
use super::walk::{Node, Step, walk_expr};

/// Parses a query that Tagma has written.
pub(super) fn own_query(sql: &str) -> Result<Box<Query>, Error> {
    let dialect = TagmaDialect::default();
    let parser = Parser::new(&dialect).try_with_sql(sql);
    let query = parser.and_then(|mut parser| parser.parse_query());
    query.map_err(error::syntax)
}

pub(super) fn binary(left: Expr, op: BinaryOperator, right: Expr) -> Expr {
    Expr::BinaryOp {
        left: Box::new(left),
        op,
        right: Box::new(right),
    }
}

pub(super) fn nested(expr: Expr) -> Expr {
    Expr::Nested(Box::new(expr))
}

pub(super) fn null() -> Expr {
    Expr::value(Value::Null)
}

pub(super) fn boolean(value: bool) -> Expr {
    Expr::value(Value::Boolean(value))
}

pub(super) fn number(value: u8) -> Expr {
    Expr::value(Value::Number(value.to_string(), false))
}

pub(super) fn string(text: impl Into<String>) -> Expr {
    Expr::value(Value::SingleQuotedString(text.into()))
}

/// `CASE WHEN condition THEN result END`.
pub(super) fn case_when(condition: Expr, result: Expr) -> Expr {
    Expr::Case {
        case_token: AttachedToken::empty(),
        end_token: AttachedToken::empty(),
        operand: None,
        conditions: vec![CaseWhen { condition, result }],
        else_result: None,
    }
}

/// A name as planning reads it: in lowercase unless it is quoted.
pub(crate) fn normalized(name: &Ident) -> String {
    match name.quote_style {
        Some(_) => name.value.clone(),
        None => name.value.to_ascii_lowercase(),
    }
}

/// The name of the column that `expr` is, without its table.
pub(crate) fn column_of(expr: &Expr) -> Option<String> {
    match expr {
        Expr::Identifier(name) => Some(normalized(name)),
        Expr::CompoundIdentifier(parts) => parts.last().map(normalized),
        Expr::Nested(inner) => column_of(inner),
        _ => None,
    }
}

/// The names of all columns in `expr`.
pub(crate) fn column_names(expr: &mut Expr) -> Result<Vec<String>, Error> {
    let mut names = Vec::new();
    walk_expr(expr, &mut |step| {
        if let Step::Enter(Node::Expr(part)) = step {
            names.extend(column_of(part));
        }
        Ok(())
    })?;
    Ok(names)
}

/// The beginning of an expression's text.
pub(super) fn shown(expr: &Expr) -> String {
    const CHARS: usize = 60;
    let text = expr.to_string();
    let mut shown: String = text.chars().take(CHARS).collect();
    if shown.len() < text.len() {
        shown.push('…');
    }
    shown
}

/// Moves an expression out, and leaves NULL in its place.
pub(super) fn take(expr: &mut Expr) -> Expr {
    replace(expr, null())
}

/// The text of a string literal.
pub(crate) fn as_string(expr: &Expr) -> Option<&str> {
    match expr {
        Expr::Value(value) => match &value.value {
            Value::SingleQuotedString(text) => Some(text),
            _ => None,
        },
        _ => None,
    }
}

pub(super) fn is_placeholder(expr: &Expr) -> bool {
    matches!(expr, Expr::Value(own) if matches!(own.value, Value::Placeholder(_)))
}

pub(super) fn argument(expr: Expr) -> FunctionArg {
    FunctionArg::Unnamed(FunctionArgExpr::Expr(expr))
}

pub(super) fn call(name: &str, args: Vec<Expr>) -> Expr {
    call_at(Ident::new(name), args)
}

/// A call whose name keeps its position in the text.
pub(super) fn call_at(name: Ident, args: Vec<Expr>) -> Expr {
    Expr::Function(Function {
        name: ObjectName::from(vec![name]),
        uses_odbc_syntax: false,
        parameters: FunctionArguments::None,
        args: FunctionArguments::List(FunctionArgumentList {
            duplicate_treatment: None,
            args: args.into_iter().map(argument).collect(),
            clauses: Vec::new(),
        }),
        filter: None,
        null_treatment: None,
        over: None,
        within_group: Vec::new(),
    })
}

/// An unqualified name in lowercase; empty for any other.
pub(crate) fn plain_name(name: &ObjectName) -> String {
    match name.0.as_slice() {
        [ObjectNamePart::Identifier(name)] => name.value.to_lowercase(),
        _ => String::new(),
    }
}

pub(super) fn rename(function: &mut Function, to: &str) {
    if let [ObjectNamePart::Identifier(name)] = function.name.0.as_mut_slice() {
        to.clone_into(&mut name.value);
    }
}

/// The arguments, if all are positional expressions.
pub(super) fn positional(args: &mut [FunctionArg]) -> Option<Vec<&mut Expr>> {
    let exprs = args.iter_mut().map(|arg| match arg {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Some(expr),
        _ => None,
    });
    exprs.collect()
}

/// The arguments of a call, if it has parentheses and all are positional expressions.
pub(crate) fn arguments(function: &mut Function) -> Option<Vec<&mut Expr>> {
    match &mut function.args {
        FunctionArguments::List(list) => positional(&mut list.args),
        _ => None,
    }
}
