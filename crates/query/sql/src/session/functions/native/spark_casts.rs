//! The casts of text that Spark's operators imply.
//!
//! Text that Spark cannot parse is NULL. A time that only Spark may understand is an error.

use std::sync::LazyLock;

use chrono::NaiveDate;
use regex::Regex;
use tagma_core::time::{TimestampText, local_to_utc, parse_timestamp, print_date};

use super::form::{Form, form};
use super::row::{Failure, Outcome, Row, Value, days, int};

pub(super) const FORMS: &[Form] = &[
    form(
        "spark_int(s text, bytes int) -> int",
        "Spark's cast to an integer of that size; NULL if the string is invalid or out of range.",
        |row| {
            let whole = match row.text(0).trim_ascii().split_once('.') {
                Some((_, rest)) if !rest.bytes().all(|byte| byte.is_ascii_digit()) => "",
                Some(("" | "+" | "-", _)) => "0",
                parts => parts.map_or(row.text(0).trim_ascii(), |(whole, _)| whole),
            };
            let fits = |n: &i64| matches!(n >> (8 * row.int(1).clamp(1, 8) - 1), -1 | 0);
            whole.parse().ok().filter(fits).map_or(Ok(Value::Null), int)
        },
    ),
    form(
        "spark_double(s text) -> float",
        "Spark's cast to `DOUBLE`; NULL if the string is invalid.",
        |row| {
            let text = row.text(0).trim_ascii();
            let digits = text.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(text);
            let number = text.parse::<f64>().or_else(|_| digits.parse());
            Ok(number.map_or(Value::Null, Value::Float))
        },
    ),
    form(
        "spark_date(s text) -> date",
        "Spark's cast to `DATE`; NULL if the string is invalid.",
        |row| day(row.text(0).trim_ascii())?.map_or(Ok(Value::Null), |(day, _)| int(day)),
    ),
    form(
        "spark_timestamp(s text) -> timestamp",
        "Spark's cast to `TIMESTAMP`; NULL if the string is invalid.",
        timestamp,
    ),
];

/// A year, month, day and the rest; or a time that Spark reads by the clock.
static DATE: LazyLock<Regex> = LazyLock::new(|| {
    let date = r"([+-]?[0-9]{4,7})(?:-([0-9]{1,2})(?:-([0-9]{1,2})(?:[ T](.*))?)?)?";
    let relative = r"(?i:epoch|now|today|yesterday|tomorrow|T?[0-9]{1,2}:[0-9].*)";
    Regex::new(&format!("(?s)^(?:{date}|{relative})$")).expect("the pattern is valid")
});

/// The date that `text` starts with, and its time of day.
fn day(text: &str) -> Result<Option<(i32, &str)>, Failure> {
    let Some(fields) = DATE.captures(text) else {
        return Ok(None);
    };
    let field = |number, default| fields.get(number).map_or(default, |found| found.as_str());
    let Ok(year) = field(1, "").parse::<i32>() else {
        return Err(Failure(format!("'{text}' has no date: write YYYY-MM-DD")));
    };
    let [month, day] = [2, 3].map(|number| field(number, "1").parse().unwrap_or(0));
    match NaiveDate::from_ymd_opt(year.clamp(0, 10_000), month, day) {
        Some(date) => Ok(Some((days(Some(date))?, field(4, "00:00")))),
        None => Ok(None),
    }
}

fn timestamp(row: &Row) -> Outcome {
    let found = day(row.text(0).trim_ascii())?;
    let Some((day, time)) = found.filter(|(_, time)| time.starts_with(char::is_numeric)) else {
        return Ok(Value::Null);
    };
    let fields = Vec::from_iter(time.split(':').map(|field| format!("{field:0>2}")));
    match parse_timestamp(&format!("{} {}", print_date(day), fields.join(":")))? {
        TimestampText::Instant(instant) => int(instant),
        TimestampText::Local(local) => int(local_to_utc(local, row.zone)?),
    }
}
