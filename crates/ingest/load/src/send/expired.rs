//! The note about a file's rows that had already expired when they arrived.

use std::time::{SystemTime, UNIX_EPOCH};

use tagma_core::{schema::TableSchema, time::print_timestamp};
use tagma_proto::pb::ingest::v1::LoadQuality;

use crate::LoadReport;

/// Notes in `report` if the file has rows beyond the table's maximum age.
pub(super) fn add_note(
    report: &mut LoadReport,
    table: &TableSchema,
    quality: Option<&LoadQuality>,
) {
    if let Some(day) = expired_before(table, quality) {
        report.detected.extend(note(table, &day));
        report.expired_before = Some(day);
    }
}

/// The day on which the table's maximum age ends, if a loaded file has an earlier time.
fn expired_before(table: &TableSchema, quality: Option<&LoadQuality>) -> Option<String> {
    let (max_age, time, quality) = (table.max_age?, table.time.as_ref()?, quality?);
    let mut columns = quality.profile.as_ref()?.columns.iter();
    let column = columns.find(|one| one.name == time.as_str())?;
    // The log's time stays ahead after a wrong clock is corrected, but the cutoff does not.
    let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?;
    let now_us = i64::try_from(now.as_micros()).ok()?;
    let cutoff = print_timestamp(quality.finished_unix_us.min(now_us) - max_age.micros());
    // Printed dates and instants have the order of their values.
    let day = cutoff.split('T').next()?;
    let has_expired = match &column.min {
        Some(earliest) => earliest.as_str() < day,
        // The server removes a minimum that has expired.
        None => column.distinct > 0,
    };
    has_expired.then(|| day.to_owned())
}

/// The note about the rows before `day`.
fn note(table: &TableSchema, day: &str) -> Option<String> {
    Some(format!(
        "the rows whose `{}` is before {day} do not appear, because table `{}` has `max_age: {}`",
        table.time.as_ref()?,
        table.name,
        table.max_age?
    ))
}
