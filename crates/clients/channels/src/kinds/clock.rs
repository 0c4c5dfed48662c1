//! Times in the forms that services expect.

use std::time::SystemTime;

use chrono::{DateTime, NaiveDate, SecondsFormat, TimeDelta, Utc};

pub(crate) fn now() -> DateTime<Utc> {
    SystemTime::now().into()
}

pub(crate) fn from_micros(time_us: i64) -> DateTime<Utc> {
    DateTime::from_timestamp_micros(time_us).unwrap_or_default()
}

/// RFC 3339 in UTC, in whole seconds.
pub(crate) fn rfc3339(time: DateTime<Utc>) -> String {
    time.to_rfc3339_opts(SecondsFormat::Secs, true)
}

/// The date in China, by which Chinese services file their messages.
pub(super) fn china_date(time: DateTime<Utc>) -> NaiveDate {
    (time + TimeDelta::hours(8)).date_naive()
}
