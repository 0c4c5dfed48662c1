//! A row condition of the segment language as SQL.
//!
//! The SQL is printed from the syntax tree, so no text of a document reaches it unquoted.

use crate::{
    segment::{ArithmeticOp, ColumnRef, DatePart, DateUnit, Literal, Scalar, print_scalar},
    sql_text::{quoted, string_literal},
};

type Sql = Result<String, String>;

/// A function that prints a column reference as SQL.
type ColumnSql<'a> = &'a dyn Fn(&ColumnRef) -> String;

/// The value as an SQL operand: in parentheses if it has an operator.
///
/// # Errors
/// Names the part that SQL cannot express.
pub(super) fn operand(scalar: &Scalar) -> Sql {
    operand_with(scalar, &|column| quoted(&column.name))
}

/// As [`operand`], with the caller's SQL for each column.
pub(crate) fn operand_with(scalar: &Scalar, columns: ColumnSql<'_>) -> Sql {
    Ok(match operation(scalar, columns)? {
        Some(sql) => format!("({sql})"),
        None => primary(scalar, columns)?,
    })
}

fn joined(items: &[Scalar], separator: &str, columns: ColumnSql<'_>) -> Sql {
    let operand = |value: &Scalar| operand_with(value, columns);
    let items: Result<Vec<String>, String> = items.iter().map(operand).collect();
    Ok(items?.join(separator))
}

fn literal(literal: &Literal) -> String {
    print_scalar(&Scalar::Literal(literal.clone()))
}

/// The SQL of a value that has an operator, without parentheses; `None` for other values.
fn operation(scalar: &Scalar, columns: ColumnSql<'_>) -> Result<Option<String>, String> {
    let operand = |value: &Scalar| operand_with(value, columns);
    let not = |negated: &bool| if *negated { "NOT " } else { "" };
    Ok(Some(match scalar {
        Scalar::Compare { op, left, right } => {
            let (left, right) = (operand(left)?, operand(right)?);
            format!("{left} {} {right}", op.sign())
        }
        Scalar::Arithmetic { op, left, right } => {
            let (left, right) = (operand(left)?, operand(right)?);
            format!("{left} {} {right}", arithmetic(*op))
        }
        Scalar::In {
            value,
            list,
            negated,
        } => {
            let list: Vec<String> = list.iter().map(literal).collect();
            let (value, list) = (operand(value)?, list.join(", "));
            format!("{value} {}IN ({list})", not(negated))
        }
        Scalar::Between {
            value,
            low,
            high,
            negated,
        } => {
            let (value, low, high) = (operand(value)?, operand(low)?, operand(high)?);
            format!("{value} {}BETWEEN {low} AND {high}", not(negated))
        }
        Scalar::Like {
            value,
            pattern,
            negated,
        } => {
            let (value, pattern) = (operand(value)?, string_literal(pattern));
            format!("{value} {}LIKE {pattern}", not(negated))
        }
        Scalar::IsNull { value, negated } => format!("{} IS {}NULL", operand(value)?, not(negated)),
        Scalar::And(items) => joined(items, " AND ", columns)?,
        Scalar::Or(items) => joined(items, " OR ", columns)?,
        Scalar::Not(inner) => format!("NOT {}", operand(inner)?),
        Scalar::Shift { value, by } => {
            // SQL and the segment language spell intervals alike, so reuse the segment printer.
            let shifted = print_scalar(&Scalar::Shift {
                value: Box::new(Scalar::Now),
                by: *by,
            });
            shifted.replacen("now()", &operand(value)?, 1)
        }
        _ => return Ok(None),
    }))
}

fn primary(scalar: &Scalar, columns: ColumnSql<'_>) -> Sql {
    let operand = |value: &Scalar| operand_with(value, columns);
    Ok(match scalar {
        Scalar::Column(column) => columns(column),
        Scalar::Literal(value) => literal(value),
        Scalar::Now => "now()".to_owned(),
        Scalar::Today => "today()".to_owned(),
        Scalar::Lower(value) => format!("lower({})", operand(value)?),
        Scalar::Coalesce(items) => format!("coalesce({})", joined(items, ", ", columns)?),
        Scalar::Prefix { value, start } => {
            format!(
                "starts_with({}, {})",
                operand(value)?,
                string_literal(start)
            )
        }
        Scalar::Contains { value, part } => {
            format!("contains({}, {})", operand(value)?, string_literal(part))
        }
        Scalar::DaysBetween { from, to } => {
            format!("days_between({}, {})", operand(from)?, operand(to)?)
        }
        Scalar::DateTrunc { unit, value } => {
            format!("date_trunc('{}', {})", unit_name(*unit), operand(value)?)
        }
        Scalar::DatePart { part, value } => date_part(*part, &operand(value)?),
        Scalar::Case {
            branches,
            otherwise,
        } => {
            let mut sql = "CASE".to_owned();
            for (condition, value) in branches {
                sql += &format!(" WHEN {} THEN {}", operand(condition)?, operand(value)?);
            }
            if let Some(value) = otherwise {
                sql += &format!(" ELSE {}", operand(value)?);
            }
            sql + " END"
        }
        other => {
            let text = print_scalar(other);
            return Err(format!(
                "`{text}` is not supported in the row filter of a tag"
            ));
        }
    })
}

fn date_part(part: DatePart, value: &str) -> String {
    let function = match part {
        DatePart::Year => "year",
        DatePart::Quarter => "quarter",
        DatePart::Month => "month",
        DatePart::Day => "day",
        DatePart::DayOfWeek => "isodow",
        DatePart::Hour => "hour",
        DatePart::Dow => return format!("(dayofweek({value}) - 1)"),
    };
    format!("{function}({value})")
}

fn unit_name(unit: DateUnit) -> &'static str {
    match unit {
        DateUnit::Year => "year",
        DateUnit::Quarter => "quarter",
        DateUnit::Month => "month",
        DateUnit::Week => "week",
        DateUnit::Day => "day",
        DateUnit::Hour => "hour",
        DateUnit::Minute => "minute",
    }
}

fn arithmetic(op: ArithmeticOp) -> &'static str {
    match op {
        ArithmeticOp::Add => "+",
        ArithmeticOp::Sub => "-",
        ArithmeticOp::Mul => "*",
        ArithmeticOp::Div => "/",
    }
}
