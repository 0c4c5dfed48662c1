//! `GoalTimes`: the times at which keyed rows started to match a goal, if not their own times.

use std::{collections::HashMap, ops::Range};

use futures::TryStreamExt;
use tagma_core::Value;
use tagma_delivery::{EventQuery, spec::Goal};

use super::{
    source::{Line, Source, TIME, Versions},
    starts::ADDED_COLUMNS,
};
use crate::{
    error::Result,
    service::delivery::{events::row_times, goals::SEQ, people::PeopleReader},
};

/// The corrected times of the conversions in one period: a keyed row converts when it starts to
/// match the goal, which can differ from its time column.
pub(in crate::service::delivery) struct GoalTimes {
    /// The earliest and the latest time of each conversion, by the arrival number (`_seq`) of its
    /// current row or order line.
    times: HashMap<i64, (i64, i64)>,
    /// The period, widened to include the time column of each row whose corrected time is in it.
    pub(in crate::service::delivery) span: Range<i64>,
}

impl GoalTimes {
    pub(in crate::service::delivery) async fn read(
        reader: &PeopleReader,
        goal: &Goal,
        period: Range<i64>,
    ) -> Result<Self> {
        let mut found = Self {
            times: HashMap::new(),
            span: period.clone(),
        };
        if period.is_empty() || !reader.has_changes(&goal.table) {
            return Ok(found);
        }
        let query = EventQuery {
            table: goal.table.clone(),
            filter: goal.filter.clone(),
            ..EventQuery::default()
        };
        for source in Source::all(reader, &query)? {
            let has_condition = source.is_business_event || goal.filter.is_some();
            if !source.is_keyed() || !(has_condition || source.is_timed_by_version()) {
                continue;
            }
            let sql = source.corrections_sql(reader, period.start).await?;
            let mut pages = source.lines(reader, Versions::All, &sql).await?;
            while let Some(lines) = pages.try_next().await? {
                lines
                    .iter()
                    .try_for_each(|line| found.add(&source, line, &period))?;
            }
        }
        Ok(found)
    }

    fn add(&mut self, source: &Source, line: &Line, period: &Range<i64>) -> Result<()> {
        let [Value::Int(newest), own, ..] = &line.cells[source.columns.len() + ADDED_COLUMNS..]
        else {
            return Ok(());
        };
        let newest = *newest as i64;
        let (own, _) = row_times(own, newest, source.zone, &source.catalog)?;
        let times = source.times(line)?;
        // A planned event, such as an appointment, does not happen when it is confirmed.
        if times.0 >= own || source.is_timed_by_version() {
            let derived = source.derived.as_ref();
            let arrival = derived
                .and_then(|rows| rows.arrival(line))
                .unwrap_or(newest);
            let last = self.times.entry(arrival).or_insert(times);
            *last = times.max(*last);
            if period.contains(&times.1) {
                self.span = self.span.start.min(own)..self.span.end.max(own + 1);
            }
        }
        Ok(())
    }

    /// The earliest and the latest corrected time of the current row with this `_seq`; `None` if
    /// the row's own time applies.
    pub(in crate::service::delivery) fn of(&self, arrival: i64) -> Option<(i64, i64)> {
        self.times.get(&arrival).copied()
    }
}

impl Source {
    /// Whether the time column is also the version column, so that every update changes the time.
    pub(super) fn is_timed_by_version(&self) -> bool {
        self.time.is_some() && self.time == self.table.version
    }

    /// A query for the row versions that start to match and may need a corrected time, among the
    /// rows changed since `since`. Each has the `_seq` and the time of its row's newest version.
    async fn corrections_sql(&self, reader: &PeopleReader, since: i64) -> Result<String> {
        let first = self.catalog.arrived_before(since);
        let all = format!(
            "OVER ({} ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING)",
            self.window()
        );
        let newest = format!(
            ", last_value(_arrival) {all} AS _newest, last_value(_c{TIME}) {all} AS _newest_time"
        );
        let among = self.related(reader, &format!("{SEQ} >= {first}")).await?;
        let starts = self.starts_sql(&among, &newest);
        let differs = if self.is_timed_by_version() {
            "(_is_change OR _newest <> _arrival)"
        } else {
            "_keeps_time"
        };
        Ok(format!("{starts} AND _newest >= {first} AND {differs}"))
    }
}
