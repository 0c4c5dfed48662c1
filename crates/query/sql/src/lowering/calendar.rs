//! Calendar functions of an instant. Most depend only on its local day, and a few years have few
//! days, so they are computed once for each.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray};
use arrow::compute::cast;
use arrow::compute::kernels::numeric::sub;
use arrow::datatypes::{DataType, Date32Type};
use datafusion::common::ScalarValue;
use datafusion::physical_expr::ScalarFunctionExpr;
use datafusion::physical_expr::expressions::{CastExpr, Literal};
use tagma_blocks::{self as blocks, Function, Kernel};
use tagma_core::time::{MICROS_PER_DAY, Zone};

use super::exprs::{Exprs, General, Physical};
use crate::arrow_types::timestamp_type;
use crate::blocks::{LocalTime, ShiftedTime};
use crate::tables::midnights;

/// Functions of one instant and of constants that read only its local day.
const DAY_FUNCTIONS: &str = "add_months day dayofweek dayofyear days_between isodow last_day month \
    next_day quarter to_date trunc_date unix_date weekday weekofyear year";

/// The units for which `date_part`, `date_trunc` and `datediff` do so.
const DAY_UNITS: &str = "day dow doy isodow isoyear month quarter week year";

/// The fields of a pattern that do so.
const DAY_FIELDS: [&str; 8] = ["%Y", "%m", "%d", "yyyy", "YYYY", "MM", "dd", "DD"];

/// What a call reads of its instant.
pub(super) enum CalendarRead {
    /// The local date is its result.
    Date(Zone),
    /// It has one result for a local day.
    Day(Zone),
    /// The local hour is its result.
    Hour(Zone),
}

/// A function of an instant, for the first one of a day.
#[derive(Debug)]
struct AtMidnight {
    zone: Zone,
    function: General,
}

/// The days from its second date to its first.
#[derive(Debug)]
struct DayDifference;

/// `node`, if it counts the calendar days between its two `operands`, which are lowered to
/// `arguments`.
pub(super) fn days_apart(
    exprs: &Exprs<'_>,
    node: &Physical,
    operands: &[Physical],
    arguments: &[blocks::Expr],
) -> Option<blocks::Expr> {
    let call = node.downcast_ref::<ScalarFunctionExpr>()?;
    let is_day = |unit: &Physical| {
        let unit = unit.downcast_ref::<Literal>();
        unit.is_some_and(|own| own.value().try_as_str() == Some(Some("day")))
    };
    let end_and_start = match (call.name(), call.args()) {
        _ if operands.len() != 2 || exprs.type_of(node)? != DataType::Int64 => return None,
        ("datediff", [_, _]) => [0, 1],
        ("datediff", [unit, _, _]) if is_day(unit) => [1, 0],
        ("days_between", [_, _]) => [1, 0],
        _ => return None,
    };
    let zone = exprs.zone()?;
    let days = end_and_start.into_iter().map(|position| {
        let time = arguments[position].clone();
        match exprs.type_of(&operands[position])? {
            DataType::Date32 => Some(time),
            own if own == timestamp_type(zone.name()) => {
                Some(LocalTime::call(zone, time, DataType::Date32))
            }
            _ => None,
        }
    });
    let kernel = Some(Kernel::Add([1, -1]));
    let days = days.collect::<Option<_>>()?;
    Some(blocks::Expr::call(
        Box::new(DayDifference),
        kernel,
        days,
        DataType::Int64,
    ))
}

/// `function` with a faster way, if `node` moves an instant by a constant number of days.
pub(super) fn shifting(exprs: &Exprs<'_>, node: &Physical, function: General) -> Box<dyn Function> {
    let micros = || {
        let call = node.downcast_ref::<ScalarFunctionExpr>()?;
        let (sign, by) = match (call.name(), call.args()) {
            ("after", [_, by]) => (1, by),
            ("before", [_, by]) => (-1, by),
            _ => return None,
        };
        let ScalarValue::IntervalMonthDayNano(Some(by)) = by.downcast_ref::<Literal>()?.value()
        else {
            return None;
        };
        let is_instant = exprs.type_of(node)? == timestamp_type(exprs.zone()?.name());
        let is_days = is_instant && by.months == 0 && by.nanoseconds == 0;
        MICROS_PER_DAY.checked_mul(is_days.then_some(sign * i64::from(by.days))?)
    };
    match micros().zip(exprs.zone()) {
        Some((micros, zone)) => Box::new(ShiftedTime::new(zone, micros, Box::new(function))),
        None => Box::new(function),
    }
}

/// What `node` reads of `operand`, its only one that is not constant.
pub(super) fn by_local_time(
    exprs: &Exprs<'_>,
    node: &Physical,
    operand: &Physical,
) -> Option<CalendarRead> {
    let zone = exprs.zone()?;
    if exprs.type_of(operand)? != timestamp_type(zone.name()) {
        return None;
    }
    let result = exprs.type_of(node)?;
    if node.is::<CastExpr>() {
        return (result == DataType::Date32).then_some(CalendarRead::Date(zone));
    }
    let call = node.downcast_ref::<ScalarFunctionExpr>()?;
    let constants = call
        .args()
        .iter()
        .filter_map(|own| own.downcast_ref::<Literal>());
    let text = constants.filter_map(|own| own.value().try_as_str()?).next();
    let unit = text.map(str::to_lowercase);
    let is_in = |names: &str, name: &str| names.split_whitespace().any(|own| own == name);
    let reads_day = match (call.name(), unit.as_deref()) {
        ("hour", None) | ("date_part", Some("hour")) => {
            let is_integer = matches!(result, DataType::Int32 | DataType::Int64);
            return is_integer.then_some(CalendarRead::Hour(zone));
        }
        ("date_part" | "date_trunc" | "datediff", Some(unit)) => is_in(DAY_UNITS, unit),
        ("datediff", None) => call.args().len() == 2,
        ("date_format" | "to_char", Some(_)) => {
            let remove = |pattern: String, field: &&str| pattern.replace(field, "-");
            let rest = DAY_FIELDS.iter().fold(text?.to_owned(), remove);
            !rest.contains(|own: char| own.is_ascii_alphabetic() || own == '%')
        }
        (name, _) => is_in(DAY_FUNCTIONS, name),
    };
    reads_day.then_some(CalendarRead::Day(zone))
}

impl CalendarRead {
    /// The call of `function` for `instant`.
    pub(super) fn call(
        self,
        function: General,
        instant: blocks::Expr,
        data_type: DataType,
    ) -> blocks::Expr {
        match self {
            Self::Date(zone) | Self::Hour(zone) => LocalTime::call(zone, instant, data_type),
            Self::Day(zone) => {
                let day = LocalTime::call(zone, instant, DataType::Date32);
                let function = Box::new(AtMidnight { zone, function });
                blocks::Expr::call(function, None, vec![day], data_type)
            }
        }
    }
}

impl Function for DayDifference {
    fn call(&self, arguments: Vec<ArrayRef>, _rows: usize) -> blocks::Result<ArrayRef> {
        let end = cast(&arguments[0], &DataType::Int64)?;
        sub(&end, &cast(&arguments[1], &DataType::Int64)?)
    }
}

impl Function for AtMidnight {
    fn call(&self, arguments: Vec<ArrayRef>, rows: usize) -> blocks::Result<ArrayRef> {
        let days = arguments[0].as_primitive::<Date32Type>();
        let instants = midnights(days, self.zone, self.zone)?;
        self.function.call(vec![Arc::new(instants)], rows)
    }
}
