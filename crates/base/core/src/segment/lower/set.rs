//! Lowers the set operations above the leaves.

use super::{call::kept_name, choice::choice, scalar::scalar};
use crate::segment::{
    parse::{Ast, AstKind, Chain, Parsed},
    tree::Expr,
};

/// Lowers a syntax tree to an expression, which is not yet normalized.
pub(in crate::segment) fn lower(ast: &Ast) -> Parsed<Expr> {
    match &ast.kind {
        AstKind::Bool(true) => Ok(Expr::All),
        AstKind::Bool(false) => Ok(Expr::Nothing),
        AstKind::Chain(chain, items) => {
            let items = items.iter().map(lower).collect::<Parsed<Vec<_>>>()?;
            Ok(match chain {
                Chain::And => Expr::And(items),
                Chain::Or => Expr::Or(items),
            })
        }
        AstKind::Not(inner) => Ok(Expr::Not(Box::new(lower(inner)?))),
        AstKind::Call(name, arguments) if name == "segment" => {
            kept_name(ast.at, "segment('name')", arguments).map(Expr::Segment)
        }
        AstKind::Call(name, arguments) if name == "list" => {
            kept_name(ast.at, "list('name')", arguments).map(Expr::List)
        }
        AstKind::Call(name, arguments) => match choice(ast.at, name, arguments) {
            Some(chosen) => chosen,
            None => scalar(ast).map(Expr::Leaf),
        },
        _ => scalar(ast).map(Expr::Leaf),
    }
}
