//! Comparisons of row values, and with `ANY` or `ALL`, as comparisons of single values.
//!
//! The operands are already translated. The guard rejects the forms that remain.

use sqlparser::ast::{BinaryOperator as Op, Expr, Ident, Query, SetExpr, TableFactor};

use super::expressions::{bare, braced_elements, operation};
use super::query::Translator;
use super::views::derived;
use crate::guard::error::{Error, place_of, refused};
use crate::guard::operators::negated_if;
use crate::guard::syntax::{binary, boolean, own_query, take};

/// Bounds the depth of the comparison of two row values.
const ROW_VALUES_MAX: usize = 16;

/// The negation of a comparison.
fn opposite(op: &Op) -> Option<Op> {
    Some(match op {
        Op::Eq => Op::NotEq,
        Op::NotEq => Op::Eq,
        Op::Lt => Op::GtEq,
        Op::LtEq => Op::Gt,
        Op::Gt => Op::LtEq,
        Op::GtEq => Op::Lt,
        _ => return None,
    })
}

/// The conditions under OR, as a balanced tree.
fn any_of(mut conditions: Vec<Expr>) -> Expr {
    if conditions.len() < 2 {
        return conditions.pop().unwrap_or_else(|| boolean(false));
    }
    let rest = conditions.split_off(conditions.len() / 2);
    binary(any_of(conditions), Op::Or, any_of(rest))
}

fn elements(array: &mut Expr) -> Option<Vec<Expr>> {
    match bare(array) {
        Expr::Array(array) => Some(std::mem::take(&mut array.elem)),
        other => braced_elements(other),
    }
}

/// `SELECT item FROM (rows) AS __rows (columns) WHERE condition`.
fn select_from(
    item: &str,
    rows: &Query,
    columns: &str,
    condition: Option<Expr>,
) -> Result<Box<Query>, Error> {
    let mut query = own_query(&format!("SELECT {item} FROM t AS __rows ({columns})"))?;
    if let SetExpr::Select(select) = &mut *query.body {
        select.selection = condition;
        let relation = &mut select.from[0].relation;
        if let TableFactor::Table { alias, .. } = relation {
            *relation = derived(Box::new(rows.clone()), alias.take());
        }
    }
    Ok(query)
}

impl Translator<'_> {
    /// The replacement for `whole`, if it is such a comparison.
    pub(super) fn comparison(&mut self, whole: &mut Expr) -> Result<Option<Expr>, Error> {
        match whole {
            Expr::BinaryOp { left, op, right }
                if matches!(**left, Expr::Tuple(_)) && opposite(op).is_some() =>
            {
                self.compare_rows(take(left), op, take(right)).map(Some)
            }
            Expr::InList {
                expr,
                list,
                negated,
            } if matches!(**expr, Expr::Tuple(_)) => {
                let mut tests = Vec::new();
                for other in list {
                    let row = self.rewriter.copy(expr)?;
                    tests.push(self.compare_rows(row, &Op::Eq, take(other))?);
                }
                Ok(Some(negated_if(*negated, any_of(tests))))
            }
            Expr::AnyOp {
                left,
                compare_op,
                right,
                ..
            } if opposite(compare_op).is_some_and(|op| op != Op::NotEq) => {
                self.compare_with_any(left, compare_op, right)
            }
            Expr::AllOp {
                left,
                compare_op,
                right,
            } => {
                let Some(op) = opposite(compare_op).filter(|op| *op != Op::Eq) else {
                    return Ok(None);
                };
                let exception = self.compare_with_any(left, &op, right)?;
                Ok(exception.map(|own| negated_if(true, own)))
            }
            Expr::Like {
                any: true, pattern, ..
            }
            | Expr::ILike {
                any: true, pattern, ..
            } => {
                let patterns = elements(pattern);
                patterns.map(|own| self.like_any(whole, own)).transpose()
            }
            _ => Ok(None),
        }
    }

    fn like_any(&mut self, like: &mut Expr, patterns: Vec<Expr>) -> Result<Expr, Error> {
        let mut tests = Vec::new();
        for own in patterns {
            if let Expr::Like { any, pattern, .. } | Expr::ILike { any, pattern, .. } = like {
                *any = false;
                **pattern = own;
            }
            tests.push(self.rewriter.copy(like)?);
        }
        Ok(any_of(tests))
    }

    /// The first pair of values that are not equal decides an order.
    fn compare_rows(&mut self, left: Expr, op: &Op, right: Expr) -> Result<Expr, Error> {
        let place = place_of(&left);
        let pairs = match (left, right) {
            (Expr::Tuple(left), Expr::Tuple(right))
                if left.len() == right.len() && left.len() <= ROW_VALUES_MAX =>
            {
                left.into_iter().zip(right)
            }
            _ => {
                let instead =
                    format!("compare equally long lists of up to {ROW_VALUES_MAX} values");
                return Err(refused("this row value", place, &instead));
            }
        };
        let mut rest = None;
        for (left, right) in pairs.rev() {
            rest = Some(match (rest, op) {
                (None, _) => operation(left, op.clone(), right),
                (Some(rest), Op::Eq) => binary(operation(left, Op::Eq, right), Op::And, rest),
                (Some(rest), Op::NotEq) => binary(operation(left, Op::NotEq, right), Op::Or, rest),
                (Some(rest), _) => {
                    let strict = if matches!(op, Op::Lt | Op::LtEq) {
                        Op::Lt
                    } else {
                        Op::Gt
                    };
                    let equal = operation(
                        self.rewriter.copy(&left)?,
                        Op::Eq,
                        self.rewriter.copy(&right)?,
                    );
                    binary(
                        operation(left, strict, right),
                        Op::Or,
                        binary(equal, Op::And, rest),
                    )
                }
            });
        }
        Ok(rest.unwrap_or_else(|| boolean(true)))
    }

    /// `value op ANY (others)`, for a listed array, or for an order and a subquery.
    fn compare_with_any(
        &mut self,
        value: &mut Expr,
        op: &Op,
        others: &mut Expr,
    ) -> Result<Option<Expr>, Error> {
        if let Some(others) = elements(others) {
            let mut tests = Vec::new();
            for other in others {
                tests.push(operation(self.rewriter.copy(value)?, op.clone(), other));
            }
            return Ok(Some(any_of(tests)));
        }
        let (rows, bound) = match (&*others, op) {
            (Expr::Subquery(rows), Op::Lt | Op::LtEq) => (rows, "max(v)"),
            (Expr::Subquery(rows), Op::Gt | Op::GtEq) => (rows, "min(v)"),
            _ => return Ok(None),
        };
        let mut scalar = |item: &str| -> Result<Expr, Error> {
            self.rewriter
                .copy(&Expr::Subquery(select_from(item, rows, "v", None)?))
        };
        let holds = operation(take(value), op.clone(), scalar(bound)?);
        let args = vec![
            scalar("count(*) > 0")?,
            holds,
            scalar("count(v) < count(*)")?,
        ];
        let sql = "(has_rows AND (holds OR (CAST(NULL AS BOOLEAN) AND has_null)))";
        self.fill(sql, &["has_rows", "holds", "has_null"], args)
            .map(Some)
    }

    /// Turns `(a, b) IN (SELECT …)` into `EXISTS`, in a WHERE that treats its NULL as FALSE.
    pub(super) fn rows_in_subqueries(&mut self, condition: &mut Expr) -> Result<(), Error> {
        match bare(condition) {
            Expr::BinaryOp {
                left,
                op: Op::And | Op::Or,
                right,
            } => {
                self.rows_in_subqueries(left)?;
                self.rows_in_subqueries(right)?;
            }
            Expr::InSubquery {
                expr,
                subquery,
                negated,
            } => {
                let Expr::Tuple(values) = &**expr else {
                    return Ok(());
                };
                let names = Vec::from_iter((0..values.len()).map(|number| format!("__{number}")));
                let row = names.iter().map(|name| Expr::Identifier(Ident::new(name)));
                let mut equal =
                    self.compare_rows(take(expr), &Op::Eq, Expr::Tuple(row.collect()))?;
                if *negated {
                    equal = Expr::IsNotFalse(Box::new(equal));
                }
                *condition = Expr::Exists {
                    subquery: select_from("1", subquery, &names.join(", "), Some(equal))?,
                    negated: *negated,
                };
            }
            _ => {}
        }
        Ok(())
    }
}
