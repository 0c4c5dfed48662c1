//! Warnings about SQL without a dialect whose author probably expects another meaning.
//!
//! An expression gets one if Spark gives another result, or if its spelling is MySQL's own and
//! MySQL does. Where only MySQL differs, as for `length`, the standard meaning is not in doubt.

use sqlparser::ast::{DataType, DateTimeField, Expr, Function, Query};

use crate::arrow_types::ONEID;
use crate::guard::error::Error;
use crate::guard::syntax::{arguments, as_string, column_of, plain_name, shown};
use crate::guard::walk::{Node, Step, walk_query};

/// The warnings about a query as it was parsed.
pub(in crate::guard) fn portability_warnings(query: &mut Query) -> Result<Vec<String>, Error> {
    let mut found = Vec::new();
    // The patterns of enclosing expressions, in which `\t` and its like are escapes anyway.
    let mut patterns: Vec<String> = Vec::new();
    walk_query(query, &mut |step| {
        if let Step::Enter(Node::Expr(expr)) = step {
            patterns.extend(pattern_of(expr));
            let is_pattern = as_string(expr).is_some_and(|s| patterns.iter().any(|p| p == s));
            if let Some(problem) = difference(expr, is_pattern) {
                found.push(format!("`{}` {problem}", shown(expr)));
            }
        }
        Ok(())
    })?;
    Ok(found)
}

/// The literal that `expr` uses as a regular expression.
fn pattern_of(expr: &mut Expr) -> Option<String> {
    use sqlparser::ast::BinaryOperator as Op;
    let pattern: &Expr = match expr {
        Expr::RLike { pattern, .. } => pattern,
        Expr::BinaryOp {
            op: Op::PGRegexMatch | Op::PGRegexNotMatch | Op::PGRegexIMatch | Op::PGRegexNotIMatch,
            right,
            ..
        } => right,
        Expr::Function(function) => {
            let name = plain_name(&function.name);
            let others = ["split", "rlike", "match"];
            if !name.contains("regexp") && !others.contains(&name.as_str()) {
                return None;
            }
            arguments(function)?.into_iter().nth(1)?
        }
        _ => return None,
    };
    as_string(pattern).map(str::to_owned)
}

/// The advice that ends a warning.
fn or_dialect(problem: &str, dialect: &str) -> Option<String> {
    Some(format!("{problem}, or set the dialect to {dialect}"))
}

/// How the meaning of `expr` differs, and what to write.
fn difference(expr: &mut Expr, is_pattern: bool) -> Option<String> {
    match expr {
        Expr::Function(function) => call_difference(function),
        Expr::Extract {
            field: DateTimeField::Dow,
            ..
        } => or_dialect(SUNDAY, "spark"),
        Expr::Cast {
            data_type:
                DataType::Signed
                | DataType::SignedInteger
                | DataType::Unsigned
                | DataType::UnsignedInteger,
            ..
        } => or_dialect(
            "drops a fraction, but MySQL rounds it: write round(x) or CAST(x AS BIGINT)",
            "mysql",
        ),
        _ => backslash_difference(as_string(expr)?, is_pattern),
    }
}

const SUNDAY: &str = "is 0 for Sunday, but 1 in Spark: write dayofweek(t) or dayofweek(t) - 1";

fn backslash_difference(text: &str, is_pattern: bool) -> Option<String> {
    let controls = [r"\n", r"\r", r"\t", r"\001", r"\u0001"];
    let problem = if is_pattern {
        // A final `\\` would be an invalid pattern in those dialects.
        text.trim_end_matches('\\').contains(r"\\").then_some(
            "matches a backslash where it has `\\\\`, which Spark and MySQL read as a single `\\`: \
             write a class, such as [0-9] for `\\\\d`, [.] for `\\\\.` or \\x5C for a backslash",
        )?
    } else if text.contains(r"\\") || controls.iter().any(|escape| text.contains(escape)) {
        "keeps its backslashes, but Spark and MySQL read them as escapes: write chr(9) for a tab, \
         chr(10) for a line break and chr(92) for a backslash"
    } else {
        return None;
    };
    or_dialect(problem, "spark or mysql")
}

fn call_difference(function: &mut Function) -> Option<String> {
    let name = plain_name(&function.name);
    let args = arguments(function)?;
    let (problem, dialect) = match (name.as_str(), args.as_slice()) {
        ("concat", all) if all.len() > 1 && !all.iter().all(|arg| is_never_null(arg)) => (
            "skips NULL, but is NULL in Spark and MySQL: write concat_ws('', a, b) to skip it or \
             a || b for NULL",
            "spark or mysql",
        ),
        ("left" | "right", [_, length]) if length.to_string().starts_with('-') => (
            "drops that many characters, but is '' in Spark and MySQL: write a length such as \
             length(s) - 2",
            "spark or mysql",
        ),
        _ => spelling_difference(&name, &args)?,
    };
    or_dialect(problem, dialect)
}

/// The problem and the dialect of a call that only one of the dialects reads differently.
fn spelling_difference(name: &str, args: &[&mut Expr]) -> Option<(&'static str, &'static str)> {
    let is_dow = |part: &Expr| as_string(part).is_some_and(|s| s.eq_ignore_ascii_case("dow"));
    Some(match (name, args) {
        ("date_part" | "datepart", [part, _]) if is_dow(part) => (SUNDAY, "spark"),
        ("position", [_, _]) => (
            "looks for its second argument, but Spark for the first: write position(part IN s)",
            "spark",
        ),
        ("week", _) => (
            "is the ISO week, but MySQL's weeks start on Sunday and at 0: write weekofyear(t)",
            "mysql",
        ),
        ("dayname" | "monthname", _) => (
            "has three letters, but is the full name in MySQL: write date_format(t, '%a') or one \
             of '%W', '%b' and '%M'",
            "mysql",
        ),
        ("group_concat", [_, _]) => (
            "reads its second argument as the separator, but MySQL appends it to the first: write \
             group_concat(x SEPARATOR s)",
            "mysql",
        ),
        _ => return None,
    })
}

pub(super) fn is_never_null(expr: &Expr) -> bool {
    match expr {
        Expr::Value(value) => value.to_string() != "NULL",
        Expr::Nested(inner) | Expr::Cast { expr: inner, .. } => is_never_null(inner),
        Expr::Function(function) => {
            let names = ["coalesce", "concat_ws", "count", "ifnull", "nvl"];
            names.contains(&plain_name(&function.name).as_str())
        }
        _ => column_of(expr).is_some_and(|name| name == ONEID),
    }
}
