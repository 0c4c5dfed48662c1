//! The signatures of native functions, and how arguments select one of them.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use arrow::datatypes::{DataType, IntervalUnit, TimeUnit};
use tagma_core::time::Zone;

use super::row::{Outcome, Row};
use super::{
    conversions, dates, dialects, differences, json, math, postgres_times, postgres_values, series,
    spark_casts, text,
};
use crate::arrow_types::timestamp_type;
use crate::session::postgres::NUMERIC;
use crate::session::{Family, family};

/// Fractional digits of a `number` argument.
pub(super) const NUMBER_SCALE: i8 = 9;

/// One way to call a function. The result is NULL if any argument is.
#[derive(Debug)]
pub(in crate::session) struct Form {
    /// `name(parameter type, …[, parameter type]) -> type`.
    ///
    /// Parameters are `int`, `float`, `number` (exact), `text`, `interval` or `time` (a date, a
    /// timestamp, or a string that contains one). A `time` result is a date if the first argument
    /// is one, and otherwise a timestamp.
    ///
    /// For the dialect `postgres`, an `any` keeps its type, and `same` is that of the first
    /// argument. A `clock` is a timestamp without a zone, and a `daytime` is a time of day.
    pub(in crate::session) signature: &'static str,
    pub(in crate::session) about: &'static str,
    pub(super) run: fn(&Row) -> Outcome,
}

pub(super) const fn form(
    signature: &'static str,
    about: &'static str,
    run: fn(&Row) -> Outcome,
) -> Form {
    Form {
        signature,
        about,
        run,
    }
}

/// All forms, each table with its section of the function reference.
pub(in crate::session) const SECTIONS: [(&str, &[Form]); 11] = [
    ("Dates and times", dates::FORMS),
    ("Dates and times", differences::FORMS),
    ("Dates and times", conversions::FORMS),
    ("Math", math::FORMS),
    ("Strings", text::FORMS),
    ("JSON", json::FORMS),
    ("Arrays", series::FORMS),
    ("Translation of dialects", dialects::FORMS),
    ("Translation of dialects", spark_casts::FORMS),
    ("Translation of dialects", postgres_times::FORMS),
    ("Translation of dialects", postgres_values::FORMS),
];

/// A form with its signature parsed.
#[derive(Debug)]
pub(super) struct Overload {
    pub(super) form: &'static Form,
    parameters: Vec<&'static str>,
    required: usize,
    result: &'static str,
}

static OVERLOADS: LazyLock<BTreeMap<&'static str, Vec<Overload>>> = LazyLock::new(|| {
    let mut overloads: BTreeMap<&str, Vec<Overload>> = BTreeMap::new();
    for form in SECTIONS.iter().flat_map(|(_, forms)| forms.iter()) {
        let (name, overload) = parse(form).expect("the reference test parses every signature");
        overloads.entry(name).or_default().push(overload);
    }
    overloads
});

fn parse(form: &'static Form) -> Option<(&'static str, Overload)> {
    let (name, rest) = form.signature.split_once('(')?;
    let (list, result) = rest.split_once(") -> ")?;
    let parameters = list.split(", ").map(|parameter| {
        let (_, kind) = parameter.split_once(' ')?;
        Some(kind.trim_end_matches(['[', ']']))
    });
    let overload = Overload {
        form,
        parameters: parameters.collect::<Option<_>>()?,
        required: list.split('[').next()?.split(", ").count(),
        result,
    };
    Some((name, overload))
}

/// The names of all native functions.
pub(in crate::session) fn native_names() -> impl Iterator<Item = &'static str> {
    OVERLOADS.keys().copied()
}

pub(super) fn overloads(name: &str) -> &'static [Overload] {
    OVERLOADS.get(name).map_or(&[], Vec::as_slice)
}

/// The first form of `name` that accepts `types`, and the types that it casts them to. Strings and
/// numbers are converted into each other only if no form accepts them as they are.
pub(super) fn select(
    name: &str,
    types: &[DataType],
    zone: Zone,
) -> Option<(&'static Overload, Vec<DataType>)> {
    let attempt = |converts: bool| {
        overloads(name).iter().find_map(|overload| {
            let counts = overload.required..=overload.parameters.len();
            let pairs = overload.parameters.iter().zip(types);
            let cast = pairs.map(|(kind, found)| parameter_type(kind, found, converts, zone));
            let cast = cast.collect::<Option<Vec<DataType>>>()?;
            counts.contains(&types.len()).then_some((overload, cast))
        })
    };
    attempt(false).or_else(|| attempt(true))
}

fn parameter_type(kind: &str, found: &DataType, converts: bool, zone: Zone) -> Option<DataType> {
    use Family::{Date, Float, Instant, Interval, Null, Number, Text};
    let is_fraction = matches!(found, DataType::Decimal128(_, scale) if *scale != 0);
    let accepted = match (kind, family(found)) {
        ("any", Text | Null) => return Some(DataType::Utf8),
        ("any", _) => {
            return Some(match found {
                DataType::Timestamp(_, None) => data_type("clock", zone),
                DataType::Timestamp(..) => data_type("timestamp", zone),
                DataType::Time32(_) | DataType::Time64(_) => data_type("daytime", zone),
                other => other.clone(),
            });
        }
        ("time", Date | Null) => return Some(DataType::Date32),
        ("time", Text) => return Some(DataType::Utf8),
        ("int", Number) => !is_fraction,
        ("int" | "float" | "number", Text) | ("text", Number) => converts,
        ("float" | "number", Number | Float)
        | ("text", Text)
        | ("time", Instant)
        | ("interval", Interval)
        | (_, Null) => true,
        _ => false,
    };
    accepted.then(|| data_type(kind, zone))
}

fn data_type(kind: &str, zone: Zone) -> DataType {
    match kind {
        "bool" => DataType::Boolean,
        "int" => DataType::Int64,
        "float" => DataType::Float64,
        "number" => DataType::Decimal128(38, NUMBER_SCALE),
        "numeric" => NUMERIC,
        "clock" => DataType::Timestamp(TimeUnit::Microsecond, None),
        "daytime" => DataType::Time64(TimeUnit::Microsecond),
        "date" => DataType::Date32,
        "time" | "timestamp" => timestamp_type(zone.name()),
        "interval" => DataType::Interval(IntervalUnit::MonthDayNano),
        _ => DataType::Utf8,
    }
}

impl Overload {
    pub(super) fn result_type(&self, types: &[DataType], zone: Zone) -> DataType {
        let element = match self.result.trim_end_matches("[]") {
            "time" if types.first() == Some(&DataType::Date32) => DataType::Date32,
            "same" => types.first().cloned().unwrap_or(DataType::Null),
            kind => data_type(kind, zone),
        };
        if self.result.ends_with("[]") {
            DataType::new_list(element, true)
        } else {
            element
        }
    }
}
