//! Finds a source that is overdue, such as a stream that has stopped.
//!
//! It uses arrival times, because the event times in a nightly file look like those of a stream.

use std::collections::BTreeMap;

use arrow::{array::AsArray, datatypes::Int64Type};
use futures::TryStreamExt;
use parking_lot::Mutex;
use tagma_core::{RowSeq, catalog::Catalog, schema::Name, sql_text::quoted, time::MICROS_PER_DAY};

use super::{
    goals::{SEQ, add_arrival_column},
    people::PeopleReader,
};
use crate::{clock::now_micros, error::Result, service::Context};

const HOUR: i64 = MICROS_PER_DAY / 24;

/// A table that has had no rows for this many microseconds is considered retired, not stalled.
const RETIRED_AFTER: i64 = 2 * MICROS_PER_DAY;

/// By table: the hour in which its gap without rows was last checked, and whether it was unusual.
#[derive(Default)]
pub(super) struct Silences(Mutex<BTreeMap<Name, (i64, bool)>>);

impl Silences {
    /// As [`tagma_delivery::Host::silent_since`].
    pub(super) async fn silent_since(&self, context: &Context, name: &str) -> Result<Option<i64>> {
        let (catalog, now) = (context.catalog(), now_micros());
        let writes = last_writes(&catalog, &name.to_lowercase());
        if let Some((written, table)) = writes.last()
            && now - written >= HOUR
            && is_loaded(&catalog, table, *written)
        {
            return Ok(Some(*written));
        }
        for (written, table) in writes.iter().rev() {
            if (HOUR..RETIRED_AFTER).contains(&(now - written))
                && self.is_stalled(context, table, now / HOUR).await?
            {
                return Ok(Some(*written));
            }
        }
        Ok(None)
    }

    async fn is_stalled(&self, context: &Context, name: &Name, hour: i64) -> Result<bool> {
        let judged = self.0.lock().get(name).copied();
        if let Some((_, is_stalled)) = judged.filter(|judged| judged.0 == hour) {
            return Ok(is_stalled);
        }
        let catalog = context.catalog();
        let table = catalog.table_at(name.as_str(), catalog.applied);
        let Some(time) = table.and_then(|table| table.time.as_ref()).map(quoted) else {
            return Ok(false);
        };
        let is_stalled = silent_hours(context, name, &time).await?.is_some();
        self.0.lock().insert(name.clone(), (hour, is_stalled));
        Ok(is_stalled)
    }
}

/// When the table, or each table of the business event, last got rows, in ascending order.
fn last_writes(catalog: &Catalog, name: &str) -> Vec<(i64, Name)> {
    let tables = match catalog.business_event_at(name, catalog.applied) {
        Some(event) => Vec::from_iter(event.sources.iter().map(|one| one.table.clone())),
        None => Vec::from_iter(Name::new(name).ok()),
    };
    let writes = tables.into_iter();
    let writes = writes.filter_map(|table| Some((*catalog.last_writes.get(&table)?, table)));
    let mut writes = Vec::from_iter(writes);
    writes.sort_unstable();
    writes
}

/// Whether a table's last rows, written at the time `written`, came from a load and not a stream.
fn is_loaded(catalog: &Catalog, table: &Name, written: i64) -> bool {
    let mut loads = catalog.load_quality.get(table).into_iter().flatten();
    loads.any(|load| load.at >= written)
}

/// For how many hours no row has arrived in a table of people, if that is unusual for it. `time`
/// is its quoted time column.
pub(in crate::service) async fn silent_hours(
    context: &Context,
    name: &Name,
    time: &str,
) -> Result<Option<i64>> {
    let reader = PeopleReader::latest(context.clone()).await?;
    let Ok(mut table) = reader.people_table(name.as_str()) else {
        return Ok(None);
    };
    add_arrival_column(&mut table);
    let sql = format!(
        "SELECT max({SEQ}) AS arrival FROM {} WHERE {time} >= now() - INTERVAL '15 days' \
         GROUP BY date_trunc('hour', CAST({time} AS TIMESTAMP))",
        quoted(name)
    );
    let catalog = context.catalog();
    let mut hours = Vec::new();
    let mut batches = reader.select(&table, &sql).await?;
    while let Some(batch) = batches.try_next().await? {
        for arrival in batch.column(0).as_primitive::<Int64Type>().iter().flatten() {
            hours.extend(
                catalog
                    .arrival_time(RowSeq(arrival).index())
                    .map(|at| at.0 / HOUR),
            );
        }
    }
    Ok(unusual_silence(hours, now_micros() / HOUR))
}

/// The whole hours from the last of `hours`, those in which rows arrived, to `now`, if that gap is
/// unusual: on each of the source's last 1 to 7 days, at least two of the same hours had rows. So a
/// quiet night is normal, and a quiet morning is not.
fn unusual_silence(mut hours: Vec<i64>, now: i64) -> Option<i64> {
    hours.sort_unstable();
    hours.dedup();
    let silent = hours.last()? + 1..now;
    let was_busy = |days: i64| {
        let then = hours
            .iter()
            .filter(|&&hour| silent.contains(&(hour + 24 * days)));
        then.count() >= 2
    };
    let days = ((silent.start - hours[0]) / 24).min(7);
    (days > 0 && (1..=days).all(was_busy)).then_some(silent.end - silent.start)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_is_late_after_two_busy_hours_but_not_at_night() {
        let open = Vec::from_iter((0..240).filter(|hour| (9..22).contains(&(hour % 24))));
        assert_eq!(unusual_silence(open.clone(), 240 + 10), None);
        assert_eq!(unusual_silence(open, 240 + 11), Some(13));
        let young = Vec::from_iter(200..240);
        assert_eq!(unusual_silence(young, 240 + 2), Some(2));
        let nightly = Vec::from_iter((2..240).step_by(24));
        assert_eq!(unusual_silence(nightly, 240 + 5), None);
        assert_eq!(unusual_silence(vec![230, 231, 232], 260), None);
    }
}
