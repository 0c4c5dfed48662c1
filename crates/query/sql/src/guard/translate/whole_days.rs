//! Marks the comparisons of the default dialect in which a date may meet a timestamp. Planning
//! knows the types, and gives such a date its whole day.

use sqlparser::ast::{Array, BinaryOperator as Op, DataType, Expr};
use tagma_core::meanings::MeaningChange;
use tagma_core::schema::Name;
use tagma_core::time::{parse_date, parse_timestamp};

use super::default_dialect::DialectChanges;
use super::expressions::convert;
use crate::guard::error::Error;
use crate::guard::operators::negated_if;
use crate::guard::rewrite::{Rewriter, tree};
use crate::guard::syntax::{
    arguments, as_string, binary, call, column_names, column_of, nested, null, plain_name, take,
};
use crate::session::{Conversion, TODAY_NAMES, whole_day_mark};

/// Functions whose result is a date, besides [`TODAY_NAMES`].
const DATE_FUNCTIONS: [&str; 7] = [
    "add_months",
    "date",
    "date_add",
    "date_sub",
    "last_day",
    "make_date",
    "to_date",
];

/// Marks `expr` if it is a comparison or a list of dates, and records what that can change.
pub(super) fn mark_days(expr: &mut Expr, found: &mut DialectChanges) -> Result<(), Error> {
    if is_list_of_days(expr)
        && let Expr::InList { expr, .. } = expr
    {
        convert(expr, Conversion::Day);
        found.changes.insert(MeaningChange::WholeDays);
    }
    if let Expr::InSubquery { expr: value, .. } = expr
        && may_be_time(value)
        && !matches!(**value, Expr::Tuple(_))
    {
        **value = binary(take(value), Conversion::SoughtDay.operator(), null());
    }
    let Expr::BinaryOp { left, op, right } = expr else {
        return Ok(());
    };
    // A day's midnight is the right bound of `ts < day` and `ts >= day`.
    let mut is_marked = false;
    if matches!(op, Op::Eq | Op::NotEq | Op::LtEq | Op::Gt) {
        is_marked |= may_meet(left, right, found)?;
    }
    if matches!(op, Op::Eq | Op::NotEq | Op::GtEq | Op::Lt) {
        is_marked |= may_meet(right, left, found)?;
    }
    if is_marked {
        *op = whole_day_mark(op);
    }
    Ok(())
}

/// Turns a range, an array, a `coalesce`, or a list in which only some items may be dates, into
/// comparisons for [`mark_days`].
pub(super) fn expand_comparisons(expr: &mut Expr, rewriter: &mut Rewriter) -> Result<(), Error> {
    if let Some(list) = array_of_days(expr)
        && let Expr::AnyOp { left, .. } = take(expr)
    {
        *expr = Expr::InList {
            expr: left,
            list,
            negated: false,
        };
    }
    if let Some(compared) = without_coalesce(expr, rewriter)? {
        *expr = compared;
    }
    if may_be_range_of_days(expr) {
        return rewriter.between(expr);
    }
    if may_list_days(expr)
        && let Expr::InList {
            expr: value,
            list,
            negated,
        } = take(expr)
    {
        let mut tests = Vec::new();
        for item in list {
            tests.push(binary(rewriter.copy(&value)?, Op::Eq, item));
        }
        *expr = negated_if(negated, nested(tree(tests, &Op::Or)));
    }
    Ok(())
}

/// The dates of `x = ANY(ARRAY[…])`.
fn array_of_days(expr: &Expr) -> Option<Vec<Expr>> {
    let Expr::AnyOp {
        compare_op: Op::Eq,
        right,
        ..
    } = expr
    else {
        return None;
    };
    let Expr::Array(Array { elem, .. }) = right.as_ref() else {
        return None;
    };
    (!elem.is_empty() && elem.iter().all(is_date)).then(|| elem.clone())
}

/// `x <= coalesce(DATE '…', y)` as `coalesce(x <= DATE '…', x <= y)`, in which `y` can be a
/// timestamp. The first test is NULL only if `x` is, and then both are.
fn without_coalesce(expr: &mut Expr, rewriter: &mut Rewriter) -> Result<Option<Expr>, Error> {
    let Expr::BinaryOp {
        left,
        op: op @ (Op::Eq | Op::NotEq | Op::Lt | Op::LtEq | Op::Gt | Op::GtEq),
        right,
    } = expr
    else {
        return Ok(None);
    };
    let is_left = values_after_day(left).is_some();
    let (values, other) = if is_left {
        (left, right)
    } else {
        (right, left)
    };
    let Some(values) = values_after_day(values) else {
        return Ok(None);
    };
    let mut tests = Vec::new();
    for value in values {
        let [value, other] = [take(value), rewriter.copy(other)?];
        let (left, right) = if is_left {
            (value, other)
        } else {
            (other, value)
        };
        tests.push(binary(left, op.clone(), right));
    }
    Ok(Some(call("coalesce", tests)))
}

/// The arguments of a `coalesce` whose first one is a `DATE` literal.
fn values_after_day(expr: &mut Expr) -> Option<Vec<&mut Expr>> {
    let Expr::Function(function) = expr else {
        return None;
    };
    let is_coalesce = plain_name(&function.name) == "coalesce";
    let values = arguments(function).filter(|_| is_coalesce)?;
    let first = values.first()?;
    (matches!(first, Expr::TypedString(_)) && is_date(first)).then_some(values)
}

fn may_list_days(expr: &Expr) -> bool {
    let Expr::InList {
        expr: value, list, ..
    } = expr
    else {
        return false;
    };
    let may_be_day = |item: &Expr| column_of(item).is_some() || is_date(item);
    may_be_time(value) && list.iter().any(may_be_day) && !is_list_of_days(expr)
}

fn may_be_range_of_days(expr: &Expr) -> bool {
    matches!(expr, Expr::Between { low, high, .. } if may_be_time(low) && may_be_time(high))
}

/// Whether `expr` is a range or a list of dates, whose text changes.
pub(super) fn is_rewritten_for_days(expr: &Expr) -> bool {
    is_list_of_days(expr)
        || array_of_days(expr).is_some()
        || may_list_days(expr)
        || matches!(expr, Expr::Between { high, .. } if is_date(high))
}

fn is_list_of_days(expr: &Expr) -> bool {
    let Expr::InList { expr, list, .. } = expr else {
        return false;
    };
    may_be_time(expr) && list.iter().all(is_date)
}

/// Whether `time` may be a timestamp and `day` a date.
fn may_meet(time: &Expr, day: &mut Expr, found: &mut DialectChanges) -> Result<bool, Error> {
    let may_meet = may_be_time(time) && may_be_time(day);
    if may_meet && !is_date(time) {
        if is_date(day) {
            found.changes.insert(MeaningChange::WholeDays);
        } else {
            let names = column_names(day)?;
            let names = names.iter().filter_map(|name| Name::new(name).ok());
            found.day_columns.extend(names);
        }
    }
    Ok(may_meet)
}

fn may_be_time(expr: &Expr) -> bool {
    match as_string(expr) {
        Some(text) => parse_timestamp(text).is_ok(),
        None => !matches!(expr, Expr::Value(_)),
    }
}

/// Whether `expr` is written like a date.
fn is_date(expr: &Expr) -> bool {
    match expr {
        Expr::Nested(inner) => is_date(inner),
        Expr::Cast { data_type, .. } => *data_type == DataType::Date,
        Expr::TypedString(literal) => literal.data_type == DataType::Date,
        Expr::Function(function) => {
            let name = plain_name(&function.name);
            TODAY_NAMES.contains(&name.as_str()) || DATE_FUNCTIONS.contains(&name.as_str())
        }
        Expr::BinaryOp {
            left,
            op: Op::Plus | Op::Minus,
            ..
        } => is_date(left),
        _ => as_string(expr).is_some_and(|text| parse_date(text).is_ok()),
    }
}
