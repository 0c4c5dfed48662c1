//! When the waits of a campaign end.

use chrono::{NaiveTime, Timelike};
use tagma_core::{
    Value,
    time::{
        MICROS_PER_DAY, MICROS_PER_SECOND, Zone, local_date, local_midnight, local_to_utc,
        shift_date,
    },
};

use super::WaitUntil;
use crate::spec::Span;

const MINUTE: i64 = 60 * MICROS_PER_SECOND;

/// The microseconds after midnight of `HH:MM`.
pub(super) fn time_of_day(text: &str) -> Option<i64> {
    let time = NaiveTime::parse_from_str(text, "%H:%M").ok()?;
    Some(i64::from(time.num_seconds_from_midnight()) * MICROS_PER_SECOND)
}

/// A long wait ends on a whole minute, so that people who entered one by one advance together: each
/// advance reads the goal's rows.
pub(super) fn end_of_wait(now: i64, span: Span) -> i64 {
    let end = now + span.micros();
    if span.micros() < 60 * MINUTE {
        end
    } else {
        end + (-end).rem_euclid(MINUTE)
    }
}

/// When a wait that begins at `from` ends, for a person whose tag has `value`. It is before `from`
/// if that is later on the same day. `None`: there is no date, or it has passed.
pub(super) fn due_time(wait: &WaitUntil, value: &Value, from: i64, zone: Zone) -> Option<i64> {
    let time = wait.time.as_deref().and_then(time_of_day);
    let local = |day: i32| i64::from(day) * MICROS_PER_DAY + time.unwrap_or(0);
    let today = local_date(from, zone).ok()?;
    if !wait.has_date() {
        // An entry that is scheduled for this very time must not wait for a whole day.
        let mut times = (today..today + 3).filter_map(|day| local_to_utc(local(day), zone).ok());
        return times.find(|&time| time + MINUTE > from);
    }
    let offset = wait.after.map_or(0, Span::micros) - wait.before.map_or(0, Span::micros);
    let day = match *value {
        Value::Timestamp(instant) if time.is_none() && !wait.yearly => {
            return Some(instant + offset).filter(|&time| time >= from);
        }
        Value::Timestamp(instant) => local_date(instant, zone).ok()?,
        Value::Date(day) => day,
        _ => return None,
    };
    let midnight = local_midnight(today, zone).ok()?;
    let due = |day: i32| {
        let time = local_to_utc(local(day) + offset, zone).ok();
        time.filter(|&time| time >= midnight)
    };
    if !wait.yearly {
        return due(day);
    }
    // Shifting the original date each time gives 29 February in every leap year.
    let days = i64::from(today - day) - offset / MICROS_PER_DAY;
    let years = (days * 400).div_euclid(146_097) as i32;
    (years - 1..years + 3).find_map(|years| due(shift_date(day, 12 * years, 0).ok()?))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tagma_core::time::{TimestampText, parse_date, parse_timestamp, zone};

    use super::*;

    fn berlin(text: &str) -> i64 {
        match parse_timestamp(text).unwrap() {
            TimestampText::Local(time) => local_to_utc(time, zone("Europe/Berlin").unwrap()),
            TimestampText::Instant(time) => Ok(time),
        }
        .unwrap()
    }

    fn check(wait: &serde_json::Value, value: &Value, from: &str, expected: Option<&str>) {
        let parsed = serde_json::from_value(wait.clone()).unwrap();
        let due = due_time(&parsed, value, berlin(from), zone("Europe/Berlin").unwrap());
        assert_eq!(due, expected.map(berlin), "{wait} {value:?} from {from}");
    }

    fn date(text: &str) -> Value {
        Value::Date(parse_date(text).unwrap())
    }

    #[test]
    fn a_time_of_day_is_the_next_one_in_the_zone() {
        for (time, from, expected) in [
            ("10:00", "2027-01-05 09:00:00", "2027-01-05 09:00:00Z"),
            ("10:00", "2027-01-05 10:00:30", "2027-01-05 09:00:00Z"),
            ("10:00", "2027-01-05 10:01:00", "2027-01-06 09:00:00Z"),
            ("10:00", "2027-03-27 11:00:00", "2027-03-28 08:00:00Z"),
            ("02:30", "2027-03-27 11:00:00", "2027-03-28 01:30:00Z"),
        ] {
            check(&json!({"time": time}), &Value::Null, from, Some(expected));
        }
    }

    #[test]
    fn a_yearly_date_is_its_next_occurrence() {
        let wait = json!({"tag": "t", "before": "3d", "yearly": true, "time": "10:00"});
        for (born, from, expected) in [
            ("1990-06-10", "2027-01-05 09:00:00", "2027-06-07 10:00:00"),
            ("1990-06-10", "2027-06-07 23:00:00", "2027-06-07 10:00:00"),
            ("1990-06-10", "2027-06-08 00:00:00", "2028-06-07 10:00:00"),
            ("1990-01-02", "2027-12-01 00:00:00", "2027-12-30 10:00:00"),
            ("1990-01-02", "2027-12-31 00:00:00", "2028-12-30 10:00:00"),
            ("1992-02-29", "2027-01-05 09:00:00", "2027-02-25 10:00:00"),
            ("1992-02-29", "2027-03-05 09:00:00", "2028-02-26 10:00:00"),
            ("1990-03-29", "2027-01-05 09:00:00", "2027-03-26 09:00:00Z"),
            ("2090-06-10", "2027-01-05 09:00:00", "2027-06-07 10:00:00"),
        ] {
            check(&wait, &date(born), from, Some(expected));
        }
    }

    #[test]
    fn a_date_that_is_absent_or_has_passed_is_missing() {
        let (from, wait) = ("2027-01-05 09:00:00", json!({"tag": "t", "after": "1d"}));
        check(&wait, &Value::Null, from, None);
        check(&wait, &date("2027-01-03"), from, None);
        let today = Some("2027-01-05 00:00:00");
        check(&wait, &date("2027-01-04"), from, today);
        let wait = json!({"tag": "t", "before": "2h"});
        let at = |text| Value::Timestamp(berlin(text));
        check(&wait, &at("2027-01-05 10:59:00"), from, None);
        let due = Some("2027-01-05 09:30:00");
        check(&wait, &at("2027-01-05 11:30:00"), from, due);
        let wait = json!({"tag": "t", "before": "1d", "time": "18:00"});
        let due = Some("2027-01-06 18:00:00");
        check(&wait, &at("2027-01-07 00:30:00"), from, due);
    }
}
