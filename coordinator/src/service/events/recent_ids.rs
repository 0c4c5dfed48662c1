//! The IDs of a table's recent SDK messages, in two generations, for deduplication.
//!
//! Only the start times of the generations are stored, as the producer's position. The IDs
//! themselves are a column of the rows, from which a new leader reads them.

use std::{collections::HashSet, time::Duration};

use arrow::{array::AsArray, compute::cast, datatypes::DataType};
use futures::TryStreamExt;
use tagma_core::{
    ErrorKind, LogIndex,
    schema::Name,
    time::{MICROS_PER_DAY, print_timestamp},
};
use tagma_load::events::{MESSAGE_ID, RECEIVED_AT, id_hash};

use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        Context,
        read::{
            global_sql::{SqlSnapshot, failed},
            point::{ReadPoint, ReadRequest},
        },
    },
};

/// A generation ends when it has this many IDs, or after a day.
const GENERATION_IDS: usize = 1_000_000;

#[derive(Default)]
struct Generation {
    /// The minimum `received_at` of its messages.
    start_us: i64,
    ids: HashSet<u64>,
}

#[derive(Default)]
pub(super) struct RecentIds {
    previous: Generation,
    current: Generation,
}

impl RecentIds {
    /// Reads the IDs of the generations with these start times, including all rows up to `index`.
    pub(super) async fn recover(
        context: &Context,
        table: &Name,
        starts_us: Option<(i64, i64)>,
        index: LogIndex,
    ) -> Result<Self> {
        let Some(mut recent) = starts_us.map(Self::at) else {
            let now_us = now_micros();
            return Ok(Self::at((now_us, now_us)));
        };
        let since = |generation: &Generation| {
            format!(
                "{RECEIVED_AT} >= '{}'",
                print_timestamp(generation.start_us)
            )
        };
        let sql = format!(
            "SELECT {MESSAGE_ID}, {} AS is_current FROM \"{table}\" WHERE {}",
            since(&recent.current),
            since(&recent.previous)
        );
        let read = ReadRequest::at_least(index);
        let point = ReadPoint::resolve(context, &read).await?;
        let at = (point.index, point.as_of);
        let snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
        let query = (sql.as_str(), point.zone.as_str(), None);
        let mut batches = snapshot.ask(context, query, Duration::MAX).await?.rows;
        while let Some(batch) = batches.try_next().await.map_err(failed)? {
            let ids = cast(batch.column(0), &DataType::Utf8);
            let ids = ids.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
            let rows = ids
                .as_string::<i32>()
                .iter()
                .zip(batch.column(1).as_boolean());
            for (id, is_current) in rows {
                let generation = match is_current {
                    Some(true) => &mut recent.current,
                    _ => &mut recent.previous,
                };
                generation.ids.extend(id.map(id_hash));
            }
        }
        Ok(recent)
    }

    /// The generations with these start times, without their IDs.
    fn at(starts_us: (i64, i64)) -> Self {
        let mut recent = Self::default();
        (recent.previous.start_us, recent.current.start_us) = starts_us;
        recent
    }

    pub(super) fn starts_us(&self) -> (i64, i64) {
        (self.previous.start_us, self.current.start_us)
    }

    /// Starts a generation if one is due, and returns the `received_at` of the next write. That is
    /// inside the current generation even if the last leader's clock was ahead.
    pub(super) fn advance(&mut self, now_us: i64) -> i64 {
        let age_us = now_us.saturating_sub(self.current.start_us);
        if self.current.ids.len() >= GENERATION_IDS || age_us >= MICROS_PER_DAY {
            self.previous = std::mem::take(&mut self.current);
            self.current.start_us = now_us.max(self.previous.start_us.saturating_add(1));
        }
        now_us.max(self.current.start_us)
    }

    pub(super) fn contains(&self, id: u64) -> bool {
        self.current.ids.contains(&id) || self.previous.ids.contains(&id)
    }

    /// Remembers the IDs of a committed write.
    pub(super) fn extend(&mut self, ids: HashSet<u64>) {
        self.current.ids.extend(ids);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_remembered_for_at_least_one_whole_generation() {
        let mut recent = RecentIds::at((5, 10));
        assert_eq!(recent.advance(7), 10);
        recent.extend((0..GENERATION_IDS as u64).collect());
        assert_eq!(recent.advance(20), 20);
        assert_eq!(recent.starts_us(), (10, 20));
        recent.advance(MICROS_PER_DAY + 19);
        assert!(recent.contains(1));
        recent.advance(MICROS_PER_DAY + 20);
        assert!(!recent.contains(1));
    }
}
