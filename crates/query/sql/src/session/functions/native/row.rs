//! The arguments and the result of a native function for one row.

use std::cell::{RefCell, RefMut};
use std::rc::Rc;

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::{
    DataType, Date32Type, Decimal128Type, Float64Type, Int64Type, IntervalMonthDayNanoType,
    TimestampMicrosecondType,
};
use chrono::{DateTime, NaiveDate, NaiveDateTime};
use regex::Regex;
use regex_automata::meta;
use tagma_core::segment::Interval;
use tagma_core::time::{
    MICROS_PER_DAY, TimeError, TimestampText, Zone, check_date, local_midnight, local_to_utc,
    parse_timestamp, utc_to_local,
};

use super::identifier_search::IdentifierSearch;

/// The result for one row. Dates are days and timestamps are microseconds since 1970.
#[derive(Debug)]
pub(super) enum Value {
    Null,
    Bool(bool),
    Int(i64),
    /// Without its decimal point.
    Decimal(i128),
    Float(f64),
    Text(String),
    Interval(Interval),
    List(Vec<Value>),
}

/// Why a function has no result; the caller adds the function's name.
#[derive(Debug)]
pub(super) struct Failure(pub(super) String);

pub(super) type Outcome = Result<Value, Failure>;

impl From<TimeError> for Failure {
    fn from(error: TimeError) -> Self {
        Self(error.to_string())
    }
}

pub(super) fn out_of_range() -> Failure {
    Failure("the result is out of range".into())
}

pub(super) fn int(value: impl Into<i64>) -> Outcome {
    Ok(Value::Int(value.into()))
}

pub(super) fn text(value: Option<&str>) -> Value {
    value.map_or(Value::Null, |value| Value::Text(value.to_owned()))
}

/// A calendar date as days since 1970; `None` is an invalid date.
pub(super) fn days(date: Option<NaiveDate>) -> Result<i32, Failure> {
    let date = date.ok_or_else(|| Failure("there is no such date".into()))?;
    let days = (date - DateTime::UNIX_EPOCH.date_naive()).num_days();
    Ok(check_date(days.try_into().map_err(|_| out_of_range())?)?)
}

/// Microseconds of a wall clock as a date and time.
pub(super) fn naive(micros: i64) -> Result<NaiveDateTime, Failure> {
    let time = DateTime::from_timestamp_micros(micros).ok_or_else(out_of_range)?;
    Ok(time.naive_utc())
}

/// The arguments of a call, positioned at one row. Accessors take an argument's position, and
/// expect the type that the form's signature declares for it.
pub(super) struct Row {
    /// A constant argument has one value.
    columns: Vec<ArrayRef>,
    pub(super) number: usize,
    pub(super) zone: Zone,
    regex: RefCell<Option<Rc<Regex>>>,
    /// The last regular expression that was compiled to find its longest match.
    pub(super) longest: RefCell<Option<(String, meta::Regex)>>,
    /// The last date pattern and its translation.
    pattern: RefCell<Option<(String, Rc<str>)>>,
    /// The last list of identifiers, and its row in its column.
    identifiers: RefCell<Option<(usize, IdentifierSearch)>>,
}

impl Row {
    pub(super) fn new(columns: Vec<ArrayRef>, zone: Zone) -> Self {
        Self {
            columns,
            number: 0,
            zone,
            regex: RefCell::default(),
            longest: RefCell::default(),
            pattern: RefCell::default(),
            identifiers: RefCell::default(),
        }
    }

    /// The column of an argument, and the row in it.
    pub(super) fn cell(&self, position: usize) -> (&ArrayRef, usize) {
        let column = &self.columns[position];
        (column, if column.len() == 1 { 0 } else { self.number })
    }

    pub(super) fn has_null(&self) -> bool {
        let mut cells = (0..self.columns.len()).map(|position| self.cell(position));
        cells.any(|(column, row)| column.is_null(row))
    }

    /// Whether an optional argument was given.
    pub(super) fn has(&self, position: usize) -> bool {
        position < self.columns.len()
    }

    pub(super) fn int(&self, position: usize) -> i64 {
        let (column, row) = self.cell(position);
        column.as_primitive::<Int64Type>().value(row)
    }

    pub(super) fn int_or(&self, position: usize, default: i64) -> i64 {
        if self.has(position) {
            self.int(position)
        } else {
            default
        }
    }

    pub(super) fn int32(&self, position: usize) -> Result<i32, Failure> {
        self.int(position).try_into().map_err(|_| out_of_range())
    }

    pub(super) fn float(&self, position: usize) -> f64 {
        let (column, row) = self.cell(position);
        column.as_primitive::<Float64Type>().value(row)
    }

    /// A `number`, in units of 10⁻⁹.
    pub(super) fn billionths(&self, position: usize) -> i128 {
        let (column, row) = self.cell(position);
        column.as_primitive::<Decimal128Type>().value(row)
    }

    pub(super) fn text(&self, position: usize) -> &str {
        let (column, row) = self.cell(position);
        column.as_string::<i32>().value(row)
    }

    pub(super) fn interval(&self, position: usize) -> Interval {
        let (column, row) = self.cell(position);
        let value = column.as_primitive::<IntervalMonthDayNanoType>().value(row);
        Interval {
            months: value.months,
            days: value.days,
            micros: value.nanoseconds / 1_000,
        }
    }

    pub(super) fn is_date(&self, position: usize) -> bool {
        *self.columns[position].data_type() == DataType::Date32
    }

    /// A `time` as an instant; a date is its local midnight.
    pub(super) fn instant(&self, position: usize) -> Result<i64, Failure> {
        let (column, row) = self.cell(position);
        Ok(match column.data_type() {
            DataType::Date32 => local_midnight(self.date(position)?, self.zone)?,
            DataType::Utf8 => match parse_timestamp(self.text(position).trim())? {
                TimestampText::Instant(instant) => instant,
                TimestampText::Local(local) => local_to_utc(local, self.zone)?,
            },
            _ => column.as_primitive::<TimestampMicrosecondType>().value(row),
        })
    }

    /// A `time` as microseconds of the local wall clock.
    pub(super) fn local(&self, position: usize) -> Result<i64, Failure> {
        let (column, row) = self.cell(position);
        Ok(match column.as_primitive_opt::<Date32Type>() {
            Some(dates) => i64::from(check_date(dates.value(row))?) * MICROS_PER_DAY,
            None => utc_to_local(self.instant(position)?, self.zone)?,
        })
    }

    /// A `time` as its local date.
    pub(super) fn date(&self, position: usize) -> Result<i32, Failure> {
        let days = self.local(position)?.div_euclid(MICROS_PER_DAY);
        days.try_into().map_err(|_| out_of_range())
    }

    /// A `time` as its local date and time.
    pub(super) fn clock(&self, position: usize) -> Result<NaiveDateTime, Failure> {
        naive(self.local(position)?)
    }

    /// A `text` as a list of identifiers. A constant is parsed once.
    pub(super) fn identifiers(&self, position: usize) -> RefMut<'_, IdentifierSearch> {
        let (_, row) = self.cell(position);
        RefMut::map(self.identifiers.borrow_mut(), |last| {
            last.take_if(|(known, _)| *known != row);
            let parse = || (row, IdentifierSearch::new(self.text(position)));
            &mut last.get_or_insert_with(parse).1
        })
    }

    /// A `text` as a regular expression, compiled again only when it changes.
    pub(super) fn regex(&self, position: usize) -> Result<Rc<Regex>, Failure> {
        let (source, mut last) = (self.text(position), self.regex.borrow_mut());
        if let Some(regex) = last.as_ref().filter(|regex| regex.as_str() == source) {
            return Ok(Rc::clone(regex));
        }
        let regex = Regex::new(source).map_err(|error| Failure(error.to_string()))?;
        Ok(Rc::clone(last.insert(Rc::new(regex))))
    }

    /// A `text` as a strftime pattern, translated again only when it changes.
    pub(super) fn pattern(
        &self,
        position: usize,
        translate: fn(&str) -> Result<String, Failure>,
    ) -> Result<Rc<str>, Failure> {
        let (source, mut last) = (self.text(position), self.pattern.borrow_mut());
        if let Some((_, pattern)) = last.as_ref().filter(|(known, _)| known == source) {
            return Ok(Rc::clone(pattern));
        }
        let pattern: Rc<str> = translate(source)?.into();
        *last = Some((source.to_owned(), Rc::clone(&pattern)));
        Ok(pattern)
    }
}
