//! Rewrites forms that DataFusion lacks, or would plan with another meaning or too deeply.

use sqlparser::ast::{BinaryOperator, Expr, Ident, Query, Select, SelectItem, UnaryOperator};
use tagma_core::limits::SEGMENT_NODES_MAX;

use super::aliases::{self, Alias};
use super::error::{Error, place_of};
use super::syntax::{arguments, binary, call, nested, null, number, plain_name, rename, take};
use super::walk::{Node, Step, walk_expr, walk_query};
use super::{calls, generators, grouping, operators, size};

/// Levels of expressions, chains of AND and OR balanced.
pub(super) const DEPTH_MAX: usize = 256;

/// Balances chains of AND and OR, turns `x BETWEEN a AND b` into `x >= a AND x <= b` and `-x`
/// into `0 - x`, and translates the functions and clauses of other dialects.
pub(super) fn rewrite(query: &mut Query) -> Result<(), Error> {
    let mut rewriter = Rewriter::default();
    walk_query(query, &mut |step| rewriter.step(step))
}

/// Only balances chains and checks the depth, which must precede a pass that copies expressions.
pub(super) fn limit_depth(query: &mut Query) -> Result<(), Error> {
    let mut rewriter = Rewriter::default();
    walk_query(query, &mut |step| {
        match step {
            Step::Enter(Node::Expr(expr)) => rewriter.enter_expr(expr)?,
            Step::Leave(Node::Expr(_)) => rewriter.depth -= 1,
            _ => {}
        }
        Ok(())
    })
}

#[derive(Default)]
pub(super) struct Rewriter {
    depth: usize,
    /// Nodes that exist twice now.
    copied: usize,
}

/// Names a column after the alias that was written, not after the SQL that replaces it.
fn name_columns(select: &mut Select) {
    for item in &mut select.projection {
        if let SelectItem::UnnamedExpr(expr) = item
            && let Expr::Function(function) = expr
            && aliases::TABLE.contains(&plain_name(&function.name))
        {
            let alias = Ident::with_quote('"', function.to_string());
            *item = SelectItem::ExprWithAlias {
                expr: take(expr),
                alias,
            };
        }
    }
}

impl Rewriter {
    fn step(&mut self, step: Step<'_>) -> Result<(), Error> {
        match step {
            Step::Enter(Node::Select(select)) => {
                grouping::check_distinct_keys(select)?;
                name_columns(select);
            }
            Step::Leave(Node::Select(select)) => {
                grouping::rewrite(select)?;
                grouping::resolve_positions(select, self)?;
                generators::rewrite(select, self)?;
            }
            Step::Enter(Node::Expr(expr)) => self.enter_expr(expr)?,
            Step::Leave(Node::Expr(expr)) => self.leave_expr(expr)?,
            _ => {}
        }
        Ok(())
    }

    fn enter_expr(&mut self, expr: &mut Expr) -> Result<(), Error> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(Error::TooDeep {
                max: DEPTH_MAX,
                place: Default::default(),
            });
        }
        balance(expr);
        Ok(())
    }

    fn leave_expr(&mut self, expr: &mut Expr) -> Result<(), Error> {
        self.depth -= 1;
        operators::as_call(expr);
        match expr {
            Expr::Between { .. } => self.between(expr),
            Expr::Function(_) => self.expand(expr),
            Expr::UnaryOp {
                op: UnaryOperator::Minus,
                expr: operand,
            } => {
                if !matches!(**operand, Expr::Value(_) | Expr::Interval(_)) {
                    *expr = nested(binary(number(0), BinaryOperator::Minus, take(operand)));
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// A copy of `expr`. Copies are limited, since nested ones grow exponentially.
    pub(super) fn copy(&mut self, expr: &Expr) -> Result<Expr, Error> {
        let mut copy = expr.clone();
        walk_expr(&mut copy, &mut |step| {
            if let Step::Enter(Node::Expr(part)) = step {
                self.copied += size::own_size(part);
            }
            Ok(())
        })?;
        if self.copied > SEGMENT_NODES_MAX {
            return Err(Error::TooDeep {
                max: DEPTH_MAX,
                place: place_of(expr),
            });
        }
        Ok(copy)
    }

    /// A rewritten call of `name` with arguments that are already rewritten.
    pub(super) fn call(&mut self, name: &str, args: Vec<Expr>) -> Result<Expr, Error> {
        let mut expr = call(name, args);
        self.expand(&mut expr)?;
        Ok(expr)
    }

    fn expand(&mut self, expr: &mut Expr) -> Result<(), Error> {
        let Expr::Function(function) = expr else {
            return Ok(());
        };
        calls::gather_arguments(function)?;
        let Some(count) = arguments(function).map(|args| args.len()) else {
            return Ok(());
        };
        let mut replacement = match aliases::TABLE.find(&plain_name(&function.name), count) {
            Some(Alias::Name(name)) => {
                rename(function, name);
                return self.expand(expr);
            }
            Some(Alias::Template(parameters, body)) => {
                let args = arguments(function).into_iter().flatten().map(take);
                self.fill(body, parameters, args.collect())?
            }
            None => match calls::specialize(function) {
                Some(replacement) => replacement,
                None => return Ok(()),
            },
        };
        if let Expr::Function(function) = take(expr) {
            calls::move_clauses(function, &mut replacement)?;
        }
        *expr = replacement;
        Ok(())
    }

    /// The rewritten `body` of an alias, with `args` in place of its parameters.
    pub(super) fn fill(
        &mut self,
        body: &Expr,
        parameters: &[&str],
        args: Vec<Expr>,
    ) -> Result<Expr, Error> {
        let mut body = body.clone();
        walk_expr(&mut body, &mut |step| self.step(step))?;
        let mut is_used = vec![false; args.len()];
        walk_expr(&mut body, &mut |step| {
            let Step::Leave(Node::Expr(part)) = step else {
                return Ok(());
            };
            let Expr::Identifier(name) = part else {
                return Ok(());
            };
            let Some(position) = parameters.iter().position(|own| *own == name.value) else {
                return Ok(());
            };
            let is_copy = std::mem::replace(&mut is_used[position], true);
            let arg = &args[position];
            let arg = if is_copy {
                self.copy(arg)
            } else {
                Ok(arg.clone())
            };
            arg.map(|arg| *part = arg)
        })?;
        Ok(body)
    }

    pub(super) fn between(&mut self, between: &mut Expr) -> Result<(), Error> {
        let Expr::Between {
            expr,
            negated,
            low,
            high,
        } = take(between)
        else {
            return Ok(());
        };
        let above = binary(self.copy(&expr)?, BinaryOperator::GtEq, *low);
        let below = binary(*expr, BinaryOperator::LtEq, *high);
        let both = nested(binary(above, BinaryOperator::And, below));
        *between = match negated {
            true => nested(Expr::UnaryOp {
                op: UnaryOperator::Not,
                expr: Box::new(both),
            }),
            false => both,
        };
        Ok(())
    }
}

/// A chain `a OR b OR c …`, which the parser nests to the left, as a balanced tree. Done again
/// for a part of such a tree it changes nothing.
fn balance(expr: &mut Expr) {
    let Expr::BinaryOp { op, .. } = expr else {
        return;
    };
    if !matches!(op, BinaryOperator::And | BinaryOperator::Or) {
        return;
    }
    let op = op.clone();
    let mut operands = Vec::new();
    let mut open = vec![take(expr)];
    while let Some(next) = open.pop() {
        match next {
            Expr::BinaryOp {
                left,
                op: same,
                right,
            } if same == op => open.extend([*right, *left]),
            other => operands.push(other),
        }
    }
    *expr = tree(operands, &op);
}

pub(super) fn tree(mut operands: Vec<Expr>, op: &BinaryOperator) -> Expr {
    if operands.len() > 1 {
        let right = operands.split_off(operands.len() / 2);
        return binary(tree(operands, op), op.clone(), tree(right, op));
    }
    operands.pop().unwrap_or_else(null)
}
