//! Decides by the rows' own times whether a table's new rows are ordinary business.
//!
//! How rows are cut into loads says nothing: one file can have a night, a weekend or a week.

use std::collections::{BTreeMap, BTreeSet};

use futures::TryStreamExt;
use tagma_core::{
    OneId, Value,
    schema::{ColumnType, TableKind, TableSchema},
    time::{MICROS_PER_DAY, ZoneOffsets, local_midnight},
};

use super::{
    runner::Runner,
    waves::{HISTORY, HOUR, LIMIT_MIN, USUAL_FACTOR},
};
use crate::{EventQuery, Field, Person, Result};

/// New rows of this many days before today are recent, so that a weekly file is.
const RECENT_DAYS: i64 = 8;
/// A file may have one late row for this many recent ones. With more, it is history.
const RECENT_PER_LATE_ROW: u64 = 4;
/// A day whose rows are spread over its hours may have this many times the usual rows.
const SALE_FACTOR: u64 = 6;

/// The rows that have caused a batch of entries.
pub(super) struct NewRows {
    /// Selects them together with the earlier ones. Rows before its `since` cause no entry.
    pub(super) query: EventQuery,
    pub(super) first_arrival: i64,
    /// The people who would enter, if a segment or an audience has selected them.
    pub(super) people: BTreeSet<OneId>,
}

/// The rows whose time is in one day of the cluster's time zone.
#[derive(Debug, Default)]
struct Day {
    rows: u64,
    new_by_hour: [u64; 24],
}

/// Counts a row by its local time.
fn add_row(days: &mut BTreeMap<i64, Day>, time: i64, is_new: bool) {
    let day = days.entry(time.div_euclid(MICROS_PER_DAY)).or_default();
    day.rows += 1;
    day.new_by_hour[(time.rem_euclid(MICROS_PER_DAY) / HOUR) as usize] += u64::from(is_new);
}

impl Day {
    fn new_rows(&self) -> u64 {
        self.new_by_hour.iter().sum()
    }

    /// The number of rows that it may have. Rows without a time, or with that of their export, are
    /// all in one hour. Those of a sale or of a new shop are not.
    fn limit(&self, usual: u64) -> u64 {
        let half = self.new_rows() / 2;
        if self.new_by_hour.iter().all(|&rows| rows <= half) {
            LIMIT_MIN.max(SALE_FACTOR * usual)
        } else {
            USUAL_FACTOR * usual
        }
    }
}

/// The upper quartile of the days without new rows. It includes weekends, but no single day, which
/// can be that of a wrong file.
fn usual_rows(days: &BTreeMap<i64, Day>) -> u64 {
    let others = days.values().filter(|day| day.new_rows() == 0);
    let mut rows = Vec::from_iter(others.map(|day| day.rows));
    if rows.len() < 2 {
        return 0;
    }
    rows.sort_unstable();
    rows[(rows.len() - 1) * 3 / 4]
}

/// The number of recent new rows, or 0 if the new rows are unusual.
fn ordinary_rows(days: &BTreeMap<i64, Day>, today: i64) -> u64 {
    let usual = usual_rows(days);
    let mut recent = 0;
    let mut late = 0;
    for (&number, day) in days.iter().filter(|(_, day)| day.new_rows() > 0) {
        if number < today - RECENT_DAYS {
            late += day.new_rows();
        } else if day.rows <= day.limit(usual) {
            recent += day.new_rows();
        } else {
            return 0;
        }
    }
    if late * RECENT_PER_LATE_ROW > recent {
        return 0;
    }
    recent
}

impl Runner {
    /// The number of entries that `new` rows explain as ordinary business.
    pub(super) async fn ordinary_entries(&self, new: &NewRows) -> Result<u64> {
        let host = &self.engine.host;
        let catalog = host.node().catalog();
        let table = catalog.table_at(&new.query.table, catalog.applied);
        if let Some(table) = table.filter(|table| table.kind == TableKind::Attributes) {
            return self.ordinary_people(table, &new.people).await;
        }
        let query = EventQuery {
            table: new.query.table.clone(),
            filter: new.query.filter.clone(),
            key: new.query.key.clone(),
            since: Some(self.now() - HISTORY),
            ..EventQuery::default()
        };
        let mut pages = match host.events(&self.run.author, &query, None).await {
            // The table behind a segment can have no events, or be closed to the author.
            Err(error) if error.is_permanent() => return Ok(0),
            other => other?,
        };
        let mut offsets = ZoneOffsets::new(host.zone());
        let mut local = |time: i64| offsets.utc_to_local(time).unwrap_or(time);
        let mut days: BTreeMap<i64, Day> = BTreeMap::new();
        while let Some(rows) = pages.try_next().await? {
            for row in rows {
                let may_enter = new.query.since.is_none_or(|since| row.time >= since);
                let is_new = may_enter && row.arrival >= new.first_arrival;
                add_row(&mut days, local(row.earliest), is_new);
            }
        }
        let today = local(self.now()).div_euclid(MICROS_PER_DAY);
        Ok(ordinary_rows(&days, today))
    }

    /// Each export of an `attributes` table repeats all rows, so the new ones are those of the
    /// `entering` people. Any of its times, such as that of a registration, can explain them.
    async fn ordinary_people(
        &self,
        table: &TableSchema,
        entering: &BTreeSet<OneId>,
    ) -> Result<u64> {
        let host = &self.engine.host;
        let zone = host.zone();
        let mut offsets = ZoneOffsets::new(zone);
        let mut local = |time: i64| offsets.utc_to_local(time).unwrap_or(time);
        let period = self.now() - HISTORY..self.now() + MICROS_PER_DAY;
        let time_of = |person: &Person| match person.values[..] {
            [Value::Timestamp(time)] => Some(time),
            [Value::Date(day)] => local_midnight(day, zone).ok(),
            _ => None,
        };
        let mut ordinary = 0;
        for column in &table.columns {
            if !matches!(column.column_type, ColumnType::Date | ColumnType::Timestamp) {
                continue;
            }
            let fields = [Field::Address(format!("{}.{}", table.name, column.name))];
            let mut pages = host.scan(&self.run.author, "TRUE", &fields).await?;
            let mut days = BTreeMap::new();
            while let Some(people) = pages.try_next().await? {
                let times = people
                    .iter()
                    .filter_map(|one| Some((one.oneid, time_of(one)?)));
                for (oneid, time) in times.filter(|one| period.contains(&one.1)) {
                    add_row(&mut days, local(time), entering.contains(&oneid));
                }
            }
            let today = local(self.now()).div_euclid(MICROS_PER_DAY);
            ordinary = ordinary.max(ordinary_rows(&days, today));
        }
        Ok(ordinary)
    }
}
