//! PostgreSQL's types of expressions, and the casts between them.

use std::mem::take;

use arrow::datatypes::{DataType, IntervalUnit, TimeUnit};
use datafusion::common::{DFSchema, Result, plan_err};
use datafusion::logical_expr::{Expr, ExprSchemable, cast, lit};
use tagma_core::time::{Zone, parse_date};

use super::calls::call_of;
use super::intervals::interval_text;
use crate::arrow_types::timestamp_type;
use crate::session::allowance::Allowance;
use crate::session::functions::{call, midnight};
use crate::session::{Family, family};

/// The places of a `numeric` for which PostgreSQL chooses them by the value, as for a quotient.
pub(in crate::session) const NUMERIC_SCALE: u8 = 20;
/// A quotient, product or sum is an error if rounding to those places leaves fewer digits.
pub(in crate::session) const SIGNIFICANT_DIGITS_MIN: u8 = 12;
pub(in crate::session) const NUMERIC: DataType = DataType::Decimal128(38, NUMERIC_SCALE as i8);

/// A type. Among numbers and among dates and timestamps, each converts implicitly to later ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// NULL or a string literal, which takes the type of what it meets.
    Unknown,
    Int2,
    Int4,
    Int8,
    Numeric,
    Float4,
    Float8,
    Date,
    Timestamp,
    Timestamptz,
    Time,
    Interval,
    Bool,
    Text,
    Other,
}

use Kind::{
    Bool, Date, Float4, Float8, Int2, Int4, Int8, Interval, Numeric, Other, Text, Time, Timestamp,
    Timestamptz, Unknown,
};

impl Kind {
    /// Those to which a value can be cast.
    pub(super) const TARGETS: [Self; 13] = [
        Int2,
        Int4,
        Int8,
        Numeric,
        Float4,
        Float8,
        Date,
        Timestamp,
        Timestamptz,
        Time,
        Interval,
        Bool,
        Text,
    ];

    pub(super) fn is_exact(self) -> bool {
        (Int2..=Numeric).contains(&self)
    }

    pub(super) fn is_number(self) -> bool {
        (Int2..=Float8).contains(&self)
    }

    pub(super) fn has_date(self) -> bool {
        (Date..=Timestamptz).contains(&self)
    }

    /// The type to which both convert implicitly, or `Other`.
    pub(super) fn common(self, other: Self) -> Self {
        let fits = self == other
            || self.min(other) == Unknown
            || (self.is_number() && other.is_number())
            || (self.has_date() && other.has_date());
        if fits { self.max(other) } else { Other }
    }

    fn of(value: &Expr, data_type: &DataType) -> Self {
        match (family(data_type), data_type) {
            (Family::Null, _) => Unknown,
            (Family::Text, _) if literal_text(value).is_some() => Unknown,
            (Family::Text, _) => Text,
            (_, DataType::Int16) => Int2,
            (_, DataType::Int32) => Int4,
            (Family::Number, own) if own.is_integer() => Int8,
            (Family::Number, _) => Numeric,
            (_, DataType::Float32) => Float4,
            (Family::Float, _) => Float8,
            (Family::Date, _) => Date,
            (_, DataType::Timestamp(_, None)) => Timestamp,
            (Family::Instant, _) => Timestamptz,
            (_, DataType::Time32(_) | DataType::Time64(_)) => Time,
            (Family::Interval, _) => Interval,
            (Family::Bool, _) => Bool,
            (Family::Set | Family::Other, _) => Other,
        }
    }

    fn data_type(self, zone: Zone) -> DataType {
        match self {
            Int2 => DataType::Int16,
            Int4 => DataType::Int32,
            Int8 => DataType::Int64,
            Numeric => NUMERIC,
            Float4 => DataType::Float32,
            Float8 => DataType::Float64,
            Date => DataType::Date32,
            Timestamp => DataType::Timestamp(TimeUnit::Microsecond, None),
            Timestamptz => timestamp_type(zone.name()),
            Time => DataType::Time64(TimeUnit::Microsecond),
            Interval => DataType::Interval(IntervalUnit::MonthDayNano),
            Bool => DataType::Boolean,
            Unknown | Text | Other => DataType::Utf8,
        }
    }
}

pub(super) fn literal_text(expr: &Expr) -> Option<&str> {
    expr.as_literal()?.try_as_str()?
}

/// The decimal places of an exact number.
pub(super) fn places(data_type: &DataType) -> Option<i8> {
    match data_type {
        DataType::Decimal128(_, places) => Some(*places),
        other => other.is_integer().then_some(0),
    }
}

/// Marks a decimal whose places vary by row in PostgreSQL. The mark is a double negation, which
/// the dialect does not otherwise produce and the optimizer removes.
pub(super) fn mark_varying_places(value: Expr) -> Expr {
    Expr::Negative(Box::new(Expr::Negative(Box::new(value))))
}

/// The argument of [`mark_varying_places`].
pub(super) fn with_varying_places(marked: &Expr) -> Option<&Expr> {
    if let Expr::Negative(inner) = marked
        && let Expr::Negative(value) = &**inner
    {
        return Some(value);
    }
    None
}

/// Plans expressions over one schema.
pub(super) struct Typer<'a> {
    pub(super) zone: Zone,
    pub(super) allowance: &'a Allowance,
    pub(super) schema: &'a DFSchema,
}

impl Typer<'_> {
    pub(super) fn call(&self, name: &'static str, args: Vec<Expr>) -> Result<Expr> {
        call(name, args, self.zone, self.allowance)
    }

    pub(super) fn kind(&self, value: &Expr) -> Result<Kind> {
        Ok(Kind::of(value, &value.get_type(self.schema)?))
    }

    /// Converts alternatives to their common type, if they have one, and returns it. Exact numbers
    /// that are only compared stay as they are, so that a scan can use the condition.
    pub(super) fn unify(&self, values: Vec<&mut Expr>, is_compared: bool) -> Result<Kind> {
        let kinds: Vec<Kind> = values
            .iter()
            .map(|value| self.kind(value))
            .collect::<Result<_>>()?;
        let common = kinds.iter().copied().fold(Unknown, Kind::common);
        if matches!(common, Unknown | Text | Other) {
            let mut casts = ["postgres_uuid", "postgres_jsonb"].into_iter();
            if let Some(name) = casts.find(|name| values.iter().any(|own| call_of(own).0 == *name))
            {
                for value in values.into_iter().filter(|own| literal_text(own).is_some()) {
                    *value = self.call(name, vec![take(value)])?;
                }
            }
            return Ok(common);
        }
        for (value, kind) in values.into_iter().zip(kinds) {
            if !(is_compared && kind.is_exact() && common.is_exact()) {
                *value = self.convert(take(value), common)?;
            }
            // Arrow compares months, days and time separately.
            if is_compared && common == Interval {
                *value = self.call("interval_micros", vec![take(value)])?;
            }
        }
        Ok(common)
    }

    /// `value::to`.
    pub(super) fn convert(&self, value: Expr, to: Kind) -> Result<Expr> {
        let found = value.get_type(self.schema)?;
        let from = Kind::of(&value, &found);
        let target = to.data_type(self.zone);
        if found == target || (from == to && matches!(to, Numeric | Text)) {
            return Ok(value);
        }
        if let Some(text) = literal_text(&value) {
            return self.read(text.trim(), to);
        }
        let value = match (from, to) {
            (Unknown | Int2 | Int4 | Int8, Numeric) => {
                return Ok(cast(value, DataType::Decimal128(20, 0)));
            }
            (Unknown, _) | (Bool, Int2 | Int4 | Int8) | (Bool | Date, Text) => value,
            (Numeric, Text) if value.as_literal().is_none() => return self.text(value),
            (_, Text) if from.is_exact() && found != NUMERIC => value,
            (_, Text) => return self.text(value),
            (Float4 | Float8, Numeric) => {
                let digits: i64 = if from == Float4 { 6 } else { 15 };
                return self.call("postgres_numeric", vec![value, lit(digits)]);
            }
            // Unlike a cast to an integer, this one rounds.
            (Numeric, Int2 | Int4 | Int8) => cast(value, DataType::Decimal128(38, 0)),
            (Float4 | Float8, Int2 | Int4 | Int8) => {
                self.call("postgres_math", vec![lit("round"), value])?
            }
            // Arrow would round such a long number twice.
            (Numeric, Float4 | Float8) if matches!(found, DataType::Decimal128(_, 7..)) => {
                cast(value, DataType::Utf8)
            }
            (Date, Timestamptz) => return Ok(midnight(self.zone, value)),
            (Text | Date | Timestamp | Timestamptz, Date | Timestamp | Timestamptz)
            | (Timestamp | Timestamptz, Time) => return self.time(value, to),
            (Time, Interval) => {
                return self.call(
                    "postgres_elapsed",
                    vec![value, self.read("00:00:00", Time)?],
                );
            }
            (Text, _) => self.call("btrim", vec![value])?,
            _ if from == to || (from.is_number() && to.is_number()) => value,
            (Int4 | Int8, Bool) => value,
            _ => {
                return plan_err!(
                    "{}",
                    format!("cannot cast {from:?} to {to:?}").to_lowercase()
                );
            }
        };
        // Many functions require a literal.
        Ok(match value.as_literal() {
            Some(literal) => lit(literal.cast_to(&target)?),
            None => cast(value, target),
        })
    }

    /// The value as PostgreSQL prints it.
    pub(super) fn text(&self, value: Expr) -> Result<Expr> {
        // Each alternative keeps its own places.
        match with_varying_places(&value).cloned() {
            Some(Expr::Case(mut case)) => {
                let results = case.when_then_expr.iter_mut().map(|(_, then)| then);
                for result in results.chain(&mut case.else_expr) {
                    **result = self.text(take(&mut **result))?;
                }
                return Ok(Expr::Case(case));
            }
            Some(Expr::ScalarFunction(call)) if call.name() == "coalesce" => {
                let texts = call.args.into_iter().map(|own| self.text(own));
                return Ok(call.func.call(texts.collect::<Result<_>>()?));
            }
            _ => {}
        }
        if value.get_type(self.schema)? == NUMERIC {
            return plan_err!(
                "this number has no fixed decimal places: apply round(x, 2) before it becomes text"
            );
        }
        self.call("postgres_text", vec![value])
    }

    fn time(&self, value: Expr, to: Kind) -> Result<Expr> {
        let name = match to {
            Date => "postgres_date",
            Timestamp => "postgres_clock",
            Timestamptz => "postgres_instant",
            _ => "postgres_time",
        };
        self.call(name, vec![value])
    }

    /// A string literal as a value of a type.
    fn read(&self, text: &str, to: Kind) -> Result<Expr> {
        let target = to.data_type(self.zone);
        match to {
            _ if to.has_date() && parse_date(text).is_ok() => {
                self.convert(cast(lit(text), DataType::Date32), to)
            }
            _ if to.has_date() => self.time(lit(text), to),
            Interval => Ok(cast(lit(interval_text(text)), target)),
            Numeric if text.contains(['e', 'E']) => self.convert(self.read(text, Float8)?, to),
            Numeric => {
                let places = text.split_once('.').map_or(0, |(_, places)| places.len());
                let exact =
                    DataType::Decimal128(text.len().clamp(1, 38) as u8, places.min(38) as i8);
                Ok(cast(lit(text), exact))
            }
            _ => Ok(cast(lit(text), target)),
        }
    }
}
