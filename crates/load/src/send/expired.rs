//! The note about a file's rows that had already expired when they arrived.

use tagma_core::{schema::TableSchema, time::print_timestamp};
use tagma_proto::pb::ingest::v1::LoadQuality;

/// The note, if the earliest time in a loaded file is beyond the table's maximum age.
pub(super) fn note(table: &TableSchema, quality: Option<&LoadQuality>) -> Option<String> {
    let (max_age, time, quality) = (table.max_age?, table.time.as_ref()?, quality?);
    let mut columns = quality.profile.as_ref()?.columns.iter();
    let earliest = columns
        .find(|one| one.name == time.as_str())?
        .min
        .as_ref()?;
    let cutoff = print_timestamp(quality.finished_unix_us - max_age.micros());
    // Printed dates and instants have the order of their values.
    let day = cutoff.split('T').next()?;
    (earliest.as_str() < day).then(|| {
        format!(
            "the rows whose `{time}` is before {day} do not appear, because table `{}` has \
             `max_age: {max_age}`",
            table.name
        )
    })
}
