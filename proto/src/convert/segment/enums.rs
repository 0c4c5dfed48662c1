//! Enumerations of the tree, one to one; zero and unknown numbers are refused.

use tagma_core::segment::{Aggregate, ArithmeticOp, CompareOp, DatePart, DateUnit, FunnelMode};

use super::{
    error::{Result, WireTreeError},
    place::Place,
};
use crate::pb::segment::v1 as pb;

/// The error that a number names no value of a field.
pub(super) fn refused(number: i32, field: &str, place: Place<'_>) -> WireTreeError {
    match number {
        0 => place.wrong(format!("`{field}` is unspecified")),
        _ => place.wrong(format!(
            "`{field}` has the value {number}, which this server does not support"
        )),
    }
}

/// Both directions between an enumeration of the wire and one of the domain.
macro_rules! pairs {
    ($wire:ident, $domain:ident, $from:ident, $to:ident, $($theirs:ident = $ours:ident),*) => {
        pub(super) fn $from(number: i32, field: &str, place: Place<'_>) -> Result<$domain> {
            match pb::$wire::try_from(number) {
                $(Ok(pb::$wire::$theirs) => Ok($domain::$ours),)*
                Ok(pb::$wire::Unspecified) | Err(_) => Err(refused(number, field, place)),
            }
        }

        pub(super) fn $to(value: $domain) -> i32 {
            match value {
                $($domain::$ours => pb::$wire::$theirs.into(),)*
            }
        }
    };
}

pairs!(
    CompareOperator,
    CompareOp,
    compare_from,
    compare_to,
    Eq = Eq,
    NotEq = NotEq,
    Lt = Lt,
    LtEq = LtEq,
    Gt = Gt,
    GtEq = GtEq
);

pairs!(
    ArithmeticOperator,
    ArithmeticOp,
    arithmetic_from,
    arithmetic_to,
    Add = Add,
    Subtract = Sub,
    Multiply = Mul,
    Divide = Div
);

pairs!(
    FunnelMode,
    FunnelMode,
    mode_from,
    mode_to,
    StrictOrder = StrictOrder,
    Reentry = Reentry,
    StrictIncrease = StrictIncrease,
    Once = Once
);

pairs!(
    DateUnit,
    DateUnit,
    unit_from,
    unit_to,
    Year = Year,
    Quarter = Quarter,
    Month = Month,
    Week = Week,
    Day = Day,
    Hour = Hour,
    Minute = Minute
);

pairs!(
    DatePart,
    DatePart,
    part_from,
    part_to,
    Year = Year,
    Quarter = Quarter,
    Month = Month,
    Day = Day,
    DayOfWeek = DayOfWeek,
    Dow = Dow,
    Hour = Hour
);

/// `count(*)` is [`Aggregate::Count`] without an argument, and handled where arguments are.
pub(super) fn aggregate_from(number: i32, field: &str, place: Place<'_>) -> Result<Aggregate> {
    Ok(match pb::AggregateFunction::try_from(number) {
        Ok(pb::AggregateFunction::Count | pb::AggregateFunction::CountRows) => Aggregate::Count,
        Ok(pb::AggregateFunction::CountDistinct) => Aggregate::CountDistinct,
        Ok(pb::AggregateFunction::Sum) => Aggregate::Sum,
        Ok(pb::AggregateFunction::Min) => Aggregate::Min,
        Ok(pb::AggregateFunction::Max) => Aggregate::Max,
        Ok(pb::AggregateFunction::Avg) => Aggregate::Avg,
        Ok(pb::AggregateFunction::First) => Aggregate::First,
        Ok(pb::AggregateFunction::Last) => Aggregate::Last,
        Ok(pb::AggregateFunction::Metric) => Aggregate::Metric,
        Ok(pb::AggregateFunction::Unspecified) | Err(_) => {
            return Err(refused(number, field, place));
        }
    })
}

pub(super) fn aggregate_to(aggregate: Aggregate) -> i32 {
    let function = match aggregate {
        Aggregate::Count => pb::AggregateFunction::Count,
        Aggregate::CountDistinct => pb::AggregateFunction::CountDistinct,
        Aggregate::Sum => pb::AggregateFunction::Sum,
        Aggregate::Min => pb::AggregateFunction::Min,
        Aggregate::Max => pb::AggregateFunction::Max,
        Aggregate::Avg => pb::AggregateFunction::Avg,
        Aggregate::First => pb::AggregateFunction::First,
        Aggregate::Last => pb::AggregateFunction::Last,
        Aggregate::Metric => pb::AggregateFunction::Metric,
    };
    function.into()
}
