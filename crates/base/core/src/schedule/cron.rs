//! Cron in the calendar of a time zone.

use chrono::DateTime;
use croner::{
    Cron,
    parser::{CronParser, Seconds, Year},
};

use crate::time::{MICROS_PER_SECOND, Zone};

/// Maximum bytes of a schedule's text: enough to list every value of every field.
const TEXT_BYTES_MAX: usize = 1024;

/// A cron schedule in a time zone.
///
/// A fixed time of day that is skipped (clocks put forward) is due at the end of the gap, and one
/// that repeats (clocks put back) is due the first time. Steps, lists and wildcards follow the wall
/// clock.
#[derive(Debug, Clone)]
pub struct Schedule {
    cron: Cron,
    zone: Zone,
}

impl Schedule {
    /// Reads `minute hour day month weekday`, with seconds before them where there are six fields.
    ///
    /// # Errors
    /// A human-readable description of what is wrong with the text.
    pub fn new(text: &str, zone: Zone) -> Result<Self, String> {
        if text.len() > TEXT_BYTES_MAX {
            return Err(format!(
                "a schedule can have at most {TEXT_BYTES_MAX} bytes"
            ));
        }
        let parser = CronParser::builder()
            .seconds(Seconds::Optional)
            .year(Year::Disallowed)
            .build();
        let cron = parser.parse(text).map_err(|error| error.to_string())?;
        let schedule = Self { cron, zone };
        match schedule.next_after(0) {
            Some(_) => Ok(schedule),
            None => Err("the schedule never matches a date".to_owned()),
        }
    }

    /// The first scheduled instant after `micros`, if there is one.
    pub fn next_after(&self, micros: i64) -> Option<i64> {
        let next = self.cron.find_next_occurrence(&self.local(micros)?, false);
        next.ok().map(|next| next.timestamp_micros())
    }

    /// The last scheduled instant at or before `micros`, if there is one.
    pub fn last_until(&self, micros: i64) -> Option<i64> {
        let last = self
            .cron
            .find_previous_occurrence(&self.local(micros)?, true);
        last.ok().map(|last| last.timestamp_micros())
    }

    /// An instant in the schedule's zone, rounded down to a second.
    fn local(&self, micros: i64) -> Option<DateTime<chrono_tz::Tz>> {
        let seconds = micros.div_euclid(MICROS_PER_SECOND);
        let utc = DateTime::from_timestamp(seconds, 0)?;
        Some(utc.with_timezone(&self.zone.tz()))
    }
}
