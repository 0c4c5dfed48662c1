//! Grouping sets: Hive's modifiers in standard form, a limit on the number of sets, and positions
//! of columns.

use std::mem::take;

use sqlparser::ast::{
    Distinct, Expr, GroupByExpr, GroupByWithModifier, Ident, Select, SelectItem, UnaryOperator,
    Value,
};

use super::error::{Error, Place, place_of, refused};
use super::rewrite::Rewriter;
use super::syntax::{column_of, is_placeholder, normalized, shown};

/// Every set is another copy of each input row.
const SETS_MAX: usize = 256;

/// Rewrites `GROUP BY a, b WITH ROLLUP` and its like, whose modifier DataFusion would ignore.
pub(super) fn rewrite(select: &mut Select) -> Result<(), Error> {
    let place = Place::from(select.select_token.0.span);
    let unsupported = || {
        let instead = "write GROUP BY ROLLUP (a, b), CUBE (a, b) or GROUPING SETS ((a), (b))";
        refused("this GROUP BY modifier", place, instead)
    };
    let (keys, modifiers) = match &mut select.group_by {
        GroupByExpr::All(modifiers) if modifiers.is_empty() => return Ok(()),
        GroupByExpr::All(_) => return Err(unsupported()),
        GroupByExpr::Expressions(keys, modifiers) => (keys, modifiers),
    };
    if let Some(modifier) = modifiers.pop() {
        let columns = take(keys).into_iter().map(|key| vec![key]).collect();
        keys.push(match modifier {
            _ if !modifiers.is_empty() => return Err(unsupported()),
            GroupByWithModifier::Rollup => Expr::Rollup(columns),
            GroupByWithModifier::Cube => Expr::Cube(columns),
            GroupByWithModifier::GroupingSets(sets) => sets,
            GroupByWithModifier::Totals => return Err(unsupported()),
        });
    }
    if keys.iter().map(set_count).fold(1, usize::saturating_mul) > SETS_MAX {
        let what = format!("GROUP BY with more than {SETS_MAX} grouping sets");
        return Err(refused(
            what,
            place,
            "list the needed sets in GROUPING SETS",
        ));
    }
    Ok(())
}

/// Rejects a constant in DISTINCT ON that is not a position, which would select one row of all.
/// Call it before literals are translated.
pub(super) fn check_distinct_keys(select: &mut Select) -> Result<(), Error> {
    let Some(Distinct::On(keys)) = &mut select.distinct else {
        return Ok(());
    };
    for key in keys {
        let mut inner = &*key;
        let mut is_negated = false;
        while let Expr::Nested(expr)
        | Expr::UnaryOp {
            op: UnaryOperator::Minus,
            expr,
        } = inner
        {
            is_negated |= matches!(inner, Expr::UnaryOp { .. });
            inner = expr;
        }
        if !matches!(inner, Expr::Value(_)) || is_placeholder(inner) {
            continue;
        }
        if is_negated || position_of(inner).is_none() {
            let what = format!("the constant {} in DISTINCT ON", shown(key));
            let instead = "write a column, an expression over columns, or a position from 1";
            return Err(refused(what, place_of(inner), instead));
        }
        // A position in parentheses is still a position.
        *key = inner.clone();
    }
    Ok(())
}

/// Replaces each position in a grouping set or in DISTINCT ON with that column of the SELECT.
/// DataFusion would read it as a constant.
pub(super) fn resolve_positions(select: &mut Select, rewriter: &mut Rewriter) -> Result<(), Error> {
    let items = select.projection.as_slice();
    if let GroupByExpr::Expressions(keys, _) = &mut select.group_by {
        let sets = keys.iter_mut().filter_map(|key| match key {
            Expr::Rollup(sets) | Expr::Cube(sets) | Expr::GroupingSets(sets) => Some(sets),
            _ => None,
        });
        for key in sets.flatten().flatten() {
            if let Some(position) = position_of(key) {
                *key = rewriter.copy(expression_at(items, position, key)?)?;
            }
        }
    }
    let Some(Distinct::On(keys)) = &mut select.distinct else {
        return Ok(());
    };
    for key in keys {
        let Some(position) = position_of(key) else {
            continue;
        };
        let expr = expression_at(items, position, key)?;
        let resolved = match (&items[position - 1], expr) {
            // Here the column's own name could mean another column's alias.
            (SelectItem::ExprWithAlias { alias, .. }, Expr::Identifier(_)) => {
                Expr::Identifier(alias.clone())
            }
            _ => rewriter.copy(expr)?,
        };
        if let Expr::Identifier(name) = &resolved
            && names_another_column(items, name, expr)
        {
            let instead = "another column has the same name, so give each its own name with AS";
            let what = format!("the position {position}");
            return Err(refused(what, place_of(key), instead));
        }
        *key = resolved;
    }
    Ok(())
}

/// Whether `name` also names a column with another expression than `own`, unless neither has an
/// alias: `id` and `b.id` do not hide each other.
fn names_another_column(items: &[SelectItem], name: &Ident, own: &Expr) -> bool {
    let name = normalized(name);
    let is_alias = column_of(own).as_ref() != Some(&name);
    items.iter().any(|item| match item {
        SelectItem::ExprWithAlias { expr, alias } => expr != own && normalized(alias) == name,
        SelectItem::UnnamedExpr(expr) => is_alias && column_of(expr).as_ref() == Some(&name),
        _ => false,
    })
}

/// The position, from 1, that `key` is.
pub(super) fn position_of(key: &Expr) -> Option<usize> {
    if let Expr::Value(literal) = key
        && let Value::Number(digits, _) = &literal.value
    {
        return digits.parse().ok();
    }
    None
}

fn expression_at<'a>(
    items: &'a [SelectItem],
    position: usize,
    key: &Expr,
) -> Result<&'a Expr, Error> {
    let mut before_wildcards = items.iter().map_while(|item| match item {
        SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => Some(expr),
        _ => None,
    });
    let index = position.checked_sub(1);
    let found = index.and_then(|index| before_wildcards.nth(index));
    found.ok_or_else(|| {
        let instead = "it must count a column that SELECT lists before any `*`: write the name";
        refused(format!("the position {position}"), place_of(key), instead)
    })
}

fn set_count(key: &Expr) -> usize {
    match key {
        Expr::Rollup(columns) => columns.len() + 1,
        Expr::Cube(columns) => columns.iter().fold(1, |sets, _| sets.saturating_mul(2)),
        Expr::GroupingSets(sets) => sets.len(),
        _ => 1,
    }
}
