//! The operators and special syntax of PostgreSQL.

use sqlparser::ast::{
    AccessExpr, BinaryOperator as Op, CeilFloorKind, DataType, DateTimeField, Expr, Subscript,
    UnaryOperator, Value, ValueWithSpan,
};

use super::calls::is_null_literal;
use super::names::is_current_schema;
use super::patterns::{check_matches, respell_regex};
use super::query::Translator;
use crate::guard::error::Error;
use crate::guard::operators::negated_if;
use crate::guard::parameters::array_elements;
use crate::guard::syntax::{as_string, binary, boolean, call, null, number, string, take};
use crate::session::SCHEMA;
use crate::session::postgres::{Kind, Mark, interval_text};

/// `expr::kind`.
pub(super) fn cast_to(expr: Expr, kind: Kind) -> Expr {
    binary(expr, Mark::Cast(kind).operator(), null())
}

/// `expr` with a mark, so that planning chooses its meaning by the types of its operands.
pub(super) fn marked(expr: Expr) -> Expr {
    binary(expr, Mark::Call.operator(), null())
}

pub(super) fn operation(mut left: Expr, op: Op, mut right: Expr) -> Expr {
    if matches!(
        op,
        Op::Plus | Op::Minus | Op::Multiply | Op::Divide | Op::Modulo
    ) {
        type_literal(&mut left);
        type_literal(&mut right);
    }
    binary(left, Mark::Operator(op).operator(), right)
}

/// Makes an integer literal an `int4`, if it fits and lacks the suffix `L`. This is not done
/// everywhere, because clauses such as `ORDER BY 1` require a plain literal.
pub(super) fn type_literal(expr: &mut Expr) {
    match bare(expr) {
        Expr::Array(array) => array.elem.iter_mut().for_each(type_literal),
        other if is_int4_literal(other) => *other = cast_to(take(other), Kind::Int4),
        _ => {}
    }
}

pub(super) fn is_int4_literal(expr: &Expr) -> bool {
    match expr {
        Expr::UnaryOp {
            op: UnaryOperator::Minus | UnaryOperator::Plus,
            expr,
        } => is_int4_literal(expr),
        Expr::Value(own) => {
            matches!(&own.value, Value::Number(text, false) if text.parse::<i32>().is_ok())
        }
        _ => false,
    }
}

/// Whether it is a parameter, or the NULL that takes its place while a statement is described.
pub(super) fn is_unbound(expr: &Expr) -> bool {
    match expr {
        Expr::Value(own) => matches!(own.value, Value::Null | Value::Placeholder(_)),
        Expr::Cast { expr, .. } | Expr::Nested(expr) => is_unbound(expr),
        other => is_null_literal(other),
    }
}

pub(super) fn integer(value: u64) -> Expr {
    Expr::value(Value::Number(value.to_string(), false))
}

/// `expr` without the parentheses around it.
pub(super) fn bare(expr: &mut Expr) -> &mut Expr {
    match expr {
        Expr::Nested(inner) => bare(inner),
        other => other,
    }
}

/// Rewrites what depends on the operands as they were written.
pub(super) fn enter(whole: &mut Expr) {
    match whole {
        // `-2 ^ 2` is 4.
        Expr::UnaryOp {
            op: UnaryOperator::Minus,
            expr,
        } => {
            if let Expr::BinaryOp {
                left,
                op: Op::PGExp,
                right,
            } = &mut **expr
            {
                let (op, expr) = (UnaryOperator::Minus, Box::new(take(left)));
                *whole = binary(Expr::UnaryOp { op, expr }, Op::PGExp, take(right));
            }
        }
        Expr::CompoundFieldAccess { root, access_chain } => {
            let is_json = matches!(
                bare(root),
                Expr::Cast {
                    data_type: DataType::JSON | DataType::JSONB,
                    ..
                }
            );
            if !is_json {
                return access_chain.iter_mut().for_each(count_from_one);
            }
            let mut args = vec![(**root).clone()];
            for access in access_chain {
                let AccessExpr::Subscript(Subscript::Index { index }) = access else {
                    return;
                };
                args.push(index.clone());
            }
            *whole = call("json_get_json", args);
        }
        Expr::Ceil {
            expr,
            field: CeilFloorKind::DateTimeField(DateTimeField::NoDateTime),
        } => *whole = call("ceil", vec![take(expr)]),
        Expr::Floor {
            expr,
            field: CeilFloorKind::DateTimeField(DateTimeField::NoDateTime),
        } => *whole = call("floor", vec![take(expr)]),
        Expr::BinaryOp {
            left,
            op: op @ (Op::PGLikeMatch | Op::PGNotLikeMatch),
            right,
        } => {
            *whole = Expr::Like {
                negated: *op == Op::PGNotLikeMatch,
                any: false,
                expr: Box::new(take(left)),
                pattern: Box::new(take(right)),
                escape_char: None,
            };
        }
        Expr::BinaryOp {
            left,
            op: op @ (Op::PGILikeMatch | Op::PGNotILikeMatch),
            right,
        } => {
            *whole = Expr::ILike {
                negated: *op == Op::PGNotILikeMatch,
                any: false,
                expr: Box::new(take(left)),
                pattern: Box::new(take(right)),
                escape_char: None,
            };
        }
        _ => {}
    }
}

fn count_from_one(access: &mut AccessExpr) {
    if let AccessExpr::Subscript(Subscript::Index { index }) = access
        && as_string(index).is_none()
    {
        *index = binary(take(index), Op::Minus, number(1));
    }
}

impl Translator<'_> {
    /// Translates one expression whose operands are already translated.
    pub(super) fn expression(&mut self, whole: &mut Expr) -> Result<(), Error> {
        if let Some(comparison) = self.comparison(whole)? {
            *whole = comparison;
            return Ok(());
        }
        let replacement = match whole {
            Expr::Function(_) => return self.function(whole),
            Expr::Cast { .. } => return self.cast(whole),
            Expr::TypedString(typed) => {
                Some(self.converted(Expr::Value(typed.value.clone()), typed.data_type.clone())?)
            }
            Expr::Identifier(_) => is_current_schema(whole).then(|| string(SCHEMA)),
            Expr::BinaryOp { .. } => operator(whole),
            Expr::UnaryOp {
                op: UnaryOperator::Minus,
                expr,
            } if !matches!(**expr, Expr::Value(_) | Expr::Interval(_)) => {
                Some(operation(take(expr), Op::Multiply, string("-1")))
            }
            // `1e3` is not an integer.
            Expr::Value(ValueWithSpan {
                value: Value::Number(text, _),
                ..
            }) if text.contains(['e', 'E']) && !text.contains('-') => {
                Some(cast_to(take(whole), Kind::Numeric))
            }
            Expr::Extract { field, expr, .. } => {
                let field = string(field.to_string().trim_matches('\''));
                Some(marked(call("date_part", vec![field, take(expr)])))
            }
            Expr::Substring {
                shorthand: false,
                expr,
                substring_from: Some(pattern),
                ..
            } => {
                respell_regex(bare(pattern), false);
                check_matches(expr, bare(pattern), "");
                Some(marked(take(whole)))
            }
            Expr::CompoundFieldAccess { root, .. } if self.has_subtypes => {
                type_literal(root);
                Some(marked(take(whole)))
            }
            Expr::AtTimeZone { .. }
            | Expr::InList { .. }
            | Expr::IsDistinctFrom(..)
            | Expr::IsNotDistinctFrom(..)
            | Expr::Substring {
                shorthand: false, ..
            } => Some(marked(take(whole))),
            Expr::Case {
                conditions,
                else_result,
                ..
            } => {
                let results = conditions.iter_mut().map(|when| &mut when.result);
                results
                    .chain(else_result.as_deref_mut())
                    .for_each(type_literal);
                Some(marked(take(whole)))
            }
            Expr::Between {
                expr,
                negated,
                low,
                high,
            } => {
                let above = operation(self.rewriter.copy(expr)?, Op::GtEq, take(low));
                let below = operation(take(expr), Op::LtEq, take(high));
                Some(negated_if(*negated, binary(above, Op::And, below)))
            }
            Expr::AnyOp {
                left,
                compare_op: Op::Eq,
                right,
                ..
            } => Some(membership(self, take(left), right, false)?),
            Expr::AllOp {
                left,
                compare_op: Op::NotEq,
                right,
            } => Some(membership(self, take(left), right, true)?),
            _ => {
                respell_literal(whole);
                None
            }
        };
        if let Some(replacement) = replacement {
            *whole = replacement;
        }
        Ok(())
    }
}

fn respell_literal(whole: &mut Expr) {
    match whole {
        Expr::Like {
            pattern,
            escape_char,
            ..
        }
        | Expr::ILike {
            pattern,
            escape_char,
            ..
        } => escape_with_backslash(bare(pattern), escape_char),
        Expr::CompoundFieldAccess { root, .. } => type_literal(root),
        Expr::Interval(interval) => {
            if let Some(text) = as_string(&interval.value)
                && interval.leading_field.is_none()
            {
                *interval.value = string(interval_text(text));
            } else if let Some((units, places)) =
                as_string(&interval.value).and_then(|own| own.split_once('.'))
                && places.parse::<u64>().is_ok()
                && interval.leading_field != Some(DateTimeField::Second)
                && interval.last_field.is_none()
            {
                // `INTERVAL '1.5' DAY` is one day.
                *interval.value = string(units);
            }
        }
        _ => {}
    }
}

fn operator(whole: &mut Expr) -> Option<Expr> {
    let Expr::BinaryOp { left, op, right } = whole else {
        return None;
    };
    let name = match op {
        // A constant pattern of LIKE can have any escape character.
        Op::StringConcat if as_string(left).and(as_string(right)).is_some() => {
            return Some(string([as_string(left)?, as_string(right)?].concat()));
        }
        Op::PGExp => return Some(marked(call("power", vec![take(left), take(right)]))),
        Op::BitwiseAnd | Op::BitwiseOr | Op::PGBitwiseShiftLeft | Op::PGBitwiseShiftRight => {
            type_literal(left);
            type_literal(right);
            return Some(marked(take(whole)));
        }
        Op::PGRegexMatch | Op::PGRegexNotMatch | Op::PGRegexIMatch | Op::PGRegexNotIMatch => {
            respell_regex(bare(right), false);
            return None;
        }
        Op::HashArrow => return json_path("json_get_json", left, right),
        Op::HashLongArrow => return json_path("json_as_text", left, right),
        Op::AtArrow => "array_has_all",
        Op::ArrowAt => {
            std::mem::swap(left, right);
            "array_has_all"
        }
        Op::PGOverlap => "array_has_any",
        other => {
            Mark::of(&Mark::Operator(other.clone()).operator())?;
            return Some(operation(take(left), other.clone(), take(right)));
        }
    };
    let mut operands = [left, right].map(|operand| match braced_elements(operand) {
        Some(elements) => call("make_array", elements),
        None => take(operand),
    });
    // NULL elements never match.
    if !operands.iter().any(is_unbound) {
        operands[0] = call("array_compact", vec![take(&mut operands[0])]);
    }
    Some(call(name, operands.into()))
}

/// `json #> path`, for a constant path in which a number is a position in an array.
fn json_path(function: &str, json: &mut Expr, path: &mut Expr) -> Option<Expr> {
    let keys = match bare(path) {
        Expr::Array(array) => std::mem::take(&mut array.elem),
        other => braced_elements(other)?,
    };
    let mut args = vec![take(json)];
    for key in keys {
        let position = as_string(&key).and_then(|text| text.parse().ok());
        args.push(position.map_or(key, integer));
    }
    Some(call(function, args))
}

/// The elements of a literal such as `'{a,b}'`.
pub(super) fn braced_elements(expr: &Expr) -> Option<Vec<Expr>> {
    let text = as_string(expr).filter(|text| text.starts_with('{'))?;
    let elements = array_elements(text)?.into_iter();
    Some(elements.map(|own| own.map_or_else(null, string)).collect())
}

/// `value = ANY (array)`, or `value <> ALL (array)` if it is negated.
fn membership(
    translator: &mut Translator<'_>,
    value: Expr,
    array: &mut Expr,
    negated: bool,
) -> Result<Expr, Error> {
    /// Without a match, it is NULL if an element is. For an empty array, it is always false.
    const ANY: &str = "((array_has(a, x) OR (CAST(NULL AS BOOLEAN) AND \
        cardinality(array_compact(a)) < cardinality(a))) AND cardinality(a) > 0)";
    if let Expr::Subquery(subquery) = array {
        return Ok(Expr::InSubquery {
            expr: Box::new(value),
            subquery: subquery.clone(),
            negated,
        });
    }
    let list = match bare(array) {
        Expr::Array(array) => Some(std::mem::take(&mut array.elem)),
        Expr::Cast { expr, .. } if is_empty_array(expr) => Some(Vec::new()),
        other => braced_elements(other),
    };
    Ok(match list {
        Some(list) if list.is_empty() => boolean(negated),
        Some(list) => marked(Expr::InList {
            expr: Box::new(value),
            list,
            negated,
        }),
        None if is_unbound(array) => {
            negated_if(negated, call("array_has", vec![take(array), value]))
        }
        None => negated_if(
            negated,
            translator.fill(ANY, &["a", "x"], vec![take(array), value])?,
        ),
    })
}

fn is_empty_array(expr: &Expr) -> bool {
    match expr {
        Expr::Array(array) => array.elem.is_empty(),
        Expr::Cast { expr, .. } => is_empty_array(expr),
        _ => false,
    }
}

/// Rewrites a constant pattern for the only escape character that DataFusion has.
fn escape_with_backslash(pattern: &mut Expr, escape: &mut Option<ValueWithSpan>) {
    let written = escape.as_ref().map(|escape| &escape.value);
    let (Some(text), Some(Value::SingleQuotedString(own))) = (as_string(pattern), written) else {
        return;
    };
    if own.chars().count() > 1 {
        return;
    }
    let (mut rewritten, mut letters) = (String::new(), text.chars());
    while let Some(mut letter) = letters.next() {
        let is_escaped = own.starts_with(letter);
        if is_escaped {
            letter = letters.next().unwrap_or(letter);
        }
        if letter == '\\' || (is_escaped && "%_".contains(letter)) {
            rewritten.push('\\');
        }
        rewritten.push(letter);
    }
    (*pattern, *escape) = (string(rewritten), None);
}
