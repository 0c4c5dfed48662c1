//! Timestamps without a time zone, which PostgreSQL has and Tagma lacks.
//!
//! Such a value is represented by the instant at which the query's zone shows that time. Where the
//! text of an expression gives it the type `timestamp`, `AT TIME ZONE` and `epoch` read it as a
//! clock time.

use sqlparser::ast::{BinaryOperator, DataType, Expr, TimezoneInfo};

use crate::guard::syntax::{arguments, as_string, call, number, plain_name, string, take};

/// Rewrites `whole` if it depends on the zone of an operand that has none. The operands must not
/// be translated yet.
pub(super) fn read_clock_times(whole: &mut Expr) {
    let replacement = match whole {
        Expr::AtTimeZone {
            timestamp,
            time_zone,
        } => instant(timestamp, time_zone),
        Expr::Extract { field, expr, .. } => {
            read_as_utc(&field.to_string(), expr);
            None
        }
        Expr::Function(function) => {
            let name = plain_name(&function.name);
            match (name.as_str(), arguments(function).as_deref_mut()) {
                ("timezone", Some([zone, time])) => instant(time, zone),
                ("date_part", Some([part, time])) => {
                    read_as_utc(as_string(part).unwrap_or_default(), time);
                    None
                }
                _ => None,
            }
        }
        _ => None,
    };
    if let Some(replacement) = replacement {
        *whole = replacement;
    }
}

/// The instant at which `zone` shows the clock time `time`; `None` if `time` is an instant.
fn instant(time: &mut Expr, zone: &mut Expr) -> Option<Expr> {
    if !has_no_zone(time) {
        return None;
    }
    let in_utc = call("convert_tz", vec![take(time), take(zone), string("UTC")]);
    let clock = call("to_local_time", vec![in_utc]);
    let seconds = call("date_part", vec![string("epoch"), clock]);
    let seconds = call("round", vec![seconds, number(6)]);
    Some(call("to_timestamp", vec![seconds]))
}

fn read_as_utc(part: &str, time: &mut Expr) {
    if part.trim_matches('\'').eq_ignore_ascii_case("epoch") && has_no_zone(time) {
        *time = call("to_local_time", vec![take(time)]);
    }
}

/// Whether the text of `expr` shows that PostgreSQL gives it the type `timestamp`.
fn has_no_zone(expr: &mut Expr) -> bool {
    let data_type: &DataType = match expr {
        Expr::Nested(inner) => return has_no_zone(inner),
        Expr::AtTimeZone { timestamp, .. } => return !has_no_zone(timestamp),
        Expr::BinaryOp { left, op, right } => {
            let is_shift = *op == BinaryOperator::Plus || is_interval(right);
            return is_shift && (has_no_zone(left) || has_no_zone(right));
        }
        Expr::Function(function) => {
            let name = plain_name(&function.name);
            return match (name.as_str(), arguments(function).as_deref_mut()) {
                ("timezone", Some([_, time])) => !has_no_zone(time),
                ("date_trunc", Some([_, time]))
                | ("coalesce" | "max" | "min", Some([time, ..])) => has_no_zone(time),
                _ => false,
            };
        }
        Expr::Cast { data_type, .. } => data_type,
        Expr::TypedString(typed) => &typed.data_type,
        _ => return false,
    };
    matches!(
        data_type,
        DataType::Timestamp(_, TimezoneInfo::None | TimezoneInfo::WithoutTimeZone)
    )
}

fn is_interval(expr: &Expr) -> bool {
    match expr {
        Expr::Interval(_) => true,
        Expr::Nested(inner) => is_interval(inner),
        Expr::BinaryOp {
            left,
            op: BinaryOperator::Multiply,
            right,
        } => is_interval(left) || is_interval(right),
        Expr::Cast { data_type, .. } => matches!(data_type, DataType::Interval { .. }),
        _ => false,
    }
}
