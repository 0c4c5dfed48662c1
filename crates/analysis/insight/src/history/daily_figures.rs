//! Stored daily figures.
//!
//! The record `trend/YYYY-MM-DD` has the snapshot's `as_of` as its body. It names two objects, each
//! a [`DayFigures`] in MessagePack: that of the segments, and that of the tags.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind,
    access::Label,
    catalog::Catalog,
    schema::Name,
    time::{local_date, print_date, zone},
};

use crate::{Error, Result};

pub(super) const RECORD_PREFIX: &str = "trend/";

const HOUR_US: i64 = 3_600_000_000;

/// The figures of all segments, or of all tags, on one day.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DayFigures {
    pub(super) population: u64,
    pub(super) figures: BTreeMap<Name, Figures>,
    /// Whether they were recorded on a later day.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) backfilled: bool,
}

/// The figures of one segment or tag.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Figures {
    /// People in the segment, or with a value.
    pub people: u64,
    /// The values or bins of a tag; empty for a segment.
    pub groups: Vec<GroupSize>,
    /// Whether groups were omitted.
    pub truncated: bool,
    /// The version of a tag; 0 if there is none.
    pub version: u64,
    /// A digest of how it was computed.
    pub(super) definition: String,
    /// What a caller needed to see it then; it may have been redefined since.
    pub(super) label: Label,
    /// Whether they were added to a day that had been recorded on the day itself.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) backfilled: bool,
}

/// The people with one value, or in one bin.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupSize {
    /// The value or the bin's lower boundary, as text.
    pub value: String,
    /// A bin's upper boundary, and whether the bin includes it.
    pub high: Option<(String, bool)>,
    /// The number of people.
    pub people: u64,
}

impl Figures {
    pub(super) fn of_size(people: u64) -> Self {
        Self {
            people,
            groups: Vec::new(),
            truncated: false,
            version: 0,
            definition: String::new(),
            label: Label::LOWEST,
            backfilled: false,
        }
    }
}

impl DayFigures {
    /// Adds `later` figures for the same day. They replace none that were recorded on that day.
    pub(super) fn backfill(&mut self, later: Self) {
        if self.backfilled {
            self.population = later.population;
        }
        for (name, mut figures) in later.figures {
            if self.backfilled || self.figures.get(&name).is_none_or(|old| old.backfilled) {
                figures.backfilled = !self.backfilled;
                self.figures.insert(name, figures);
            }
        }
    }
}

pub(super) fn record_key(day: i32) -> String {
    format!("{RECORD_PREFIX}{}", print_date(day))
}

/// The day that contains an instant.
pub(super) fn day_of(unix_us: i64, zone_name: &str) -> Result<i32> {
    let day = zone(zone_name).and_then(|zone| local_date(unix_us, zone));
    day.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))
}

/// Whether to record today's figures: once as soon as possible, and again in the day's last hour.
pub fn is_snapshot_due(catalog: &Catalog, zone_name: &str, now_us: i64) -> bool {
    let Ok(today) = day_of(now_us, zone_name) else {
        return false;
    };
    let is_last_hour =
        |unix_us: i64| day_of(unix_us + HOUR_US, zone_name).is_ok_and(|day| day > today);
    let record = catalog.records.get(&record_key(today));
    let recorded = record.and_then(|record| record.body.parse::<i64>().ok());
    recorded.is_none_or(|recorded| is_last_hour(now_us) && !is_last_hour(recorded))
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        LogIndex,
        catalog::{Record, codec},
    };

    use super::*;

    #[test]
    fn a_day_is_recorded_at_first_and_in_its_last_hour() {
        let mut catalog = Catalog::default();
        let (zone, mut recorded) = ("Asia/Shanghai", Vec::new());
        for quarter in 0..44 * 4 {
            let now = quarter * HOUR_US / 4;
            if is_snapshot_due(&catalog, zone, now) {
                let record = Record {
                    revision: LogIndex(1),
                    body: now.to_string().into(),
                    objects: Default::default(),
                };
                catalog
                    .records
                    .insert(record_key(day_of(now, zone).unwrap()), record);
                recorded.push((now / HOUR_US + 8) % 24);
            }
        }
        assert_eq!(recorded, [8, 23, 0, 23, 0]);
    }

    #[test]
    fn stored_field_names_stay_readable() {
        let stored = serde_json::json!({"population": 9, "figures": {"age": {
            "people": 7, "truncated": false, "version": 3, "definition": "", "label": Label::LOWEST,
            "groups": [{"value": "18", "high": ["30", true], "people": 7}],
        }}});
        let day: DayFigures = codec::decode(&codec::encode(&stored), "daily figures").unwrap();
        assert_eq!(serde_json::to_value(day).unwrap(), stored);
    }
}
