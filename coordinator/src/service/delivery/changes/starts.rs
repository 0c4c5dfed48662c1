//! Finds *starts*: the row versions with which rows start to match a query, and their times.
//!
//! A row's first version has the row's time or, without one, the value of its version column if
//! that is a date or timestamp. A later version that advances the time column has that time. Any
//! other has the value of its version column if that is a new timestamp. All remaining versions
//! have the time of their arrival.

use std::{
    collections::{HashMap, HashSet},
    ops::Range,
    sync::Arc,
};

use futures::{StreamExt, TryStreamExt, stream::BoxStream};
use tagma_core::{
    OneId, RowSeq, Value,
    limits::ROWS_PER_ENTRY_MAX,
    schema::{ColumnType, Name},
    sql_text::quoted,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND, local_date, print_date, print_timestamp},
};
use tagma_delivery::{EventQuery, EventRow, NEW_EVENTS_MAX, RowKey, RowOrigin};

use super::source::{ENTRY_KEY, LIST_MAX, Line, MATCHES, Source, TIME, VERSION, Versions};
use crate::{
    error::Result,
    service::delivery::{
        events::{row_times, time_error},
        goals::{SEQ, TIME_MAX, TIME_MIN},
        people::PeopleReader,
        table_rows::ranges,
        values::{cell, oneids},
    },
};

/// The columns that [`Source::starts_sql`] adds, by their position after the source's own.
const IS_CHANGE: usize = 0;
const KEEPS_TIME: usize = 1;
const IS_STAMPED: usize = 2;
pub(super) const ADDED_COLUMNS: usize = 3;

/// The precision of an arrival time whose log index is no longer readable.
const MINUTE: i64 = 60 * MICROS_PER_SECOND;

impl Source {
    /// The window over the versions of a row, from the oldest.
    pub(super) fn window(&self) -> String {
        let identity = Vec::from_iter(self.identity.iter().map(|number| format!("_c{number}")));
        let version = self
            .table
            .version
            .as_ref()
            .map(|_| format!("_c{VERSION} NULLS FIRST, "));
        format!(
            "PARTITION BY oneid, {} ORDER BY {}_arrival",
            identity.join(", "),
            version.unwrap_or_default()
        )
    }

    /// A condition that selects all versions of the rows that satisfy `condition` in any version.
    /// It lists ranges of people, by which shards skip the rest of the table.
    pub(super) async fn related(&self, reader: &PeopleReader, condition: &str) -> Result<String> {
        let table = quoted(&self.table.name);
        let sql = format!("SELECT oneid FROM {table} WHERE {condition}");
        self.among_people(reader, &sql).await
    }

    /// A condition that is true for the people whom the query `sql` returns.
    async fn among_people(&self, reader: &PeopleReader, sql: &str) -> Result<String> {
        Ok(match self.people_ranges(reader, sql).await? {
            Some(people) if people == "FALSE" => people,
            Some(people) => format!("{people} AND oneid IN ({sql})"),
            None => format!("oneid IN ({sql})"),
        })
    }

    /// A condition that selects the people whom `sql` returns, and few others; `None` if it returns
    /// too many.
    pub(super) async fn people_ranges(
        &self,
        reader: &PeopleReader,
        sql: &str,
    ) -> Result<Option<String>> {
        let mut batches = self.batches(reader, Versions::All, sql).await?;
        let mut people = Vec::new();
        while let Some(batch) = batches.try_next().await? {
            people.extend(oneids(&batch)?);
            if people.len() > NEW_EVENTS_MAX {
                return Ok(None);
            }
        }
        people.sort_unstable();
        Ok(Some(if people.is_empty() {
            "FALSE".to_owned()
        } else {
            format!("({})", ranges(&people))
        }))
    }

    /// A query for the versions that start to match, among the rows that `among` selects. `extra`
    /// continues its columns, and more conditions can follow with `AND`.
    pub(super) fn starts_sql(&self, among: &str, extra: &str) -> String {
        let matches = &self.columns[MATCHES];
        let mut lines = self.lines_sql(&format!("({among}) AND {matches}"));
        let mut added = ["FALSE"; ADDED_COLUMNS].map(str::to_owned);
        let before = |column: usize| format!("lag(_c{column}) OVER ({})", self.window());
        let mut matched = "FALSE".to_owned();
        if !self.identity.is_empty() {
            matched = format!("coalesce({}, FALSE)", before(MATCHES));
        }
        if self.is_keyed() {
            lines = self.lines_sql(among);
            let is_change = format!("({} IS NOT NULL)", before(MATCHES));
            added[KEEPS_TIME] = format!(
                "{is_change} AND coalesce(_c{TIME} <= {}, _c{TIME} IS NULL)",
                before(TIME)
            );
            added[IS_CHANGE] = is_change;
        }
        if self.is_stamped() {
            added[IS_STAMPED] = format!("coalesce(_c{VERSION} > {}, FALSE)", before(VERSION));
        }
        let [is_change, keeps_time, is_stamped] = added;
        format!(
            "SELECT * FROM (SELECT *, {is_change} AS _is_change, {keeps_time} AS _keeps_time, \
             {is_stamped} AS _is_stamped{extra}, {matched} AS _matched FROM ({lines}) AS versions) \
             AS changes WHERE _c{MATCHES} AND NOT _matched"
        )
    }

    fn is_stamped(&self) -> bool {
        self.type_of(self.table.version.as_ref()) == Some(ColumnType::Timestamp)
    }

    /// A time as a SQL literal of the time column's type; `None` without a time column.
    fn time_literal(&self, time: i64) -> Result<Option<String>> {
        self.literal_of(self.time.as_ref(), time)
    }

    /// The version column, if it holds dates or timestamps.
    fn dated_version(&self) -> Option<&Name> {
        let version = self.table.version.as_ref();
        let kind = self.type_of(version);
        version.filter(|_| matches!(kind, Some(ColumnType::Date | ColumnType::Timestamp)))
    }

    /// A time as a SQL literal of the type of `column`, a date or timestamp; `None` without a
    /// column.
    fn literal_of(&self, column: Option<&Name>, time: i64) -> Result<Option<String>> {
        let time = time.clamp(TIME_MIN, TIME_MAX);
        let day = local_date(time, self.zone).map_err(time_error)?;
        Ok(self.type_of(column).map(|kind| match kind {
            ColumnType::Date => format!("DATE '{}'", print_date(day)),
            _ => format!("TIMESTAMP '{}'", print_timestamp(time)),
        }))
    }

    /// A condition that selects the row versions that start to match from the time `since` on, and
    /// few others.
    fn recent(&self, since: Option<i64>) -> Result<String> {
        let Some(since) = since.map(|time| time.clamp(TIME_MIN, TIME_MAX)) else {
            return Ok("TRUE".to_owned());
        };
        let mut cases = Vec::new();
        if let Some(time) = self.time_literal(since)? {
            cases.push(format!(
                "CASE WHEN NOT _keeps_time THEN _c{TIME} >= {time} END"
            ));
        }
        if let Some(time) = self.literal_of(self.dated_version(), since)? {
            cases.push(format!(
                "CASE WHEN NOT _keeps_time THEN _c{VERSION} >= {time} END"
            ));
        }
        if self.is_stamped() {
            let time = print_timestamp(since);
            cases.push(format!(
                "CASE WHEN _is_stamped THEN _c{VERSION} >= TIMESTAMP '{time}' END"
            ));
        }
        cases.push(format!(
            "_arrival >= {}",
            self.catalog.arrived_before(since)
        ));
        Ok(format!("coalesce({})", cases.join(", ")))
    }

    /// As [`Self::recent`], for the result of [`Self::arrived_sql`]. It also excludes an undated
    /// change of an old row whose first version is in the same batch: that is imported history.
    fn recent_arrival(&self, since: Option<i64>) -> Result<String> {
        let recent = self.recent(since)?;
        let time = since.map(|time| self.time_literal(time)).transpose()?;
        let Some(time) = time.flatten().filter(|_| self.is_keyed()) else {
            return Ok(recent);
        };
        Ok(format!(
            "({recent} AND (_is_stamped OR coalesce(_c{TIME} >= {time}, TRUE) \
             OR _first < _arrival - _arrival % {ROWS_PER_ENTRY_MAX}))"
        ))
    }

    async fn arrived_sql(&self, reader: &PeopleReader, arrivals: &Range<i64>) -> Result<String> {
        let Range { start, end } = arrivals;
        let mut among = format!("{SEQ} >= {start}");
        if !self.identity.is_empty() || self.derived.is_some() {
            let people = self.arrived_people_sql(*start);
            among = self.among_people(reader, &people).await?;
        }
        let mut first = String::new();
        if self.is_keyed() {
            first = format!(", min(_arrival) OVER ({}) AS _first", self.window());
        }
        let starts = self.starts_sql(&among, &first);
        Ok(match self.positioned_sql(&starts, &among) {
            Some(sql) => format!("{sql} WHERE _position >= {start} AND _position < {end}"),
            None => format!("{starts} AND _arrival >= {start} AND _arrival < {end}"),
        })
    }

    /// A condition that skips old versions in a search for the earlier versions of new rows. A row
    /// keeps its time when it moves, unless that is the time of its last update.
    fn as_recent_as(&self, starts: &[Line]) -> Result<String> {
        let mut earliest = i64::MAX;
        for start in starts {
            let time = &start.cells[TIME];
            if time.is_null() || self.is_timed_by_version() {
                return Ok("TRUE".to_owned());
            }
            earliest = earliest.min(row_times(time, start.arrival, self.zone, &self.catalog)?.0);
        }
        let time = self.time_literal(earliest - MICROS_PER_DAY)?;
        Ok(time.map_or("TRUE".to_owned(), |time| {
            format!("{} >= {time}", self.columns[TIME])
        }))
    }

    /// The earliest and the latest time at which the row version `line` can have started to match.
    pub(super) fn times(&self, line: &Line) -> Result<(i64, i64)> {
        let holds = |added: usize| line.holds(self.columns.len() + added);
        let time = match (holds(KEEPS_TIME), holds(IS_STAMPED)) {
            (false, _) if line.cells[TIME].is_null() && self.dated_version().is_some() => {
                &line.cells[VERSION]
            }
            (false, _) => &line.cells[TIME],
            (true, true) => &line.cells[VERSION],
            (true, false) => &Value::Null,
        };
        let (earliest, mut latest) = row_times(time, line.arrival, self.zone, &self.catalog)?;
        // Rounds up, or a payment would later seem to precede an order of the same minute.
        let index = RowSeq(line.arrival).index();
        if time.is_null() && holds(IS_CHANGE) && self.catalog.stamps.get_prev(&index).is_none() {
            latest += MINUTE - 1 - latest.rem_euclid(MINUTE);
        }
        Ok((earliest, latest))
    }

    fn event(&self, line: &Line) -> Result<EventRow> {
        let (earliest, time) = self.times(line)?;
        let mut keys = self.keys.iter();
        let key = keys.find(|key| !line.cells[key.columns.clone()].contains(&Value::Null));
        let origin = key.or(self.keys.last()).map(|key| RowOrigin {
            key: RowKey {
                source: key.name.clone(),
                values: line.literals(&key.columns),
            },
            is_table_wide: self.is_table_wide(),
            line: self.line_name(line),
            is_change: line.holds(self.columns.len() + IS_CHANGE),
        });
        Ok(EventRow {
            oneid: line.oneid,
            arrival: line.arrival,
            time,
            earliest,
            key: line.cells[ENTRY_KEY].clone(),
            conditions: self.conditions.clone().map(|one| line.holds(one)).collect(),
            properties: line.cells[self.properties.clone()].to_vec(),
            origin,
        })
    }

    fn events_since(&self, lines: &[Line], since: Option<i64>) -> Result<Vec<EventRow>> {
        let mut rows = lines
            .iter()
            .map(|line| self.event(line))
            .collect::<Result<Vec<_>>>()?;
        rows.retain(|row| since.is_none_or(|since| row.time >= since));
        Ok(rows)
    }

    /// The events that match `query`, for all people, or for the ascending `people` and few others.
    pub(in crate::service::delivery) async fn events(
        self: Arc<Self>,
        reader: &PeopleReader,
        query: &EventQuery,
        people: Option<&[OneId]>,
    ) -> Result<BoxStream<'static, Result<Vec<EventRow>>>> {
        let since = query.since;
        let among = match (people, since) {
            (Some([]), _) => "FALSE".to_owned(),
            (Some(people), _) => ranges(people),
            (None, Some(since)) if !self.identity.is_empty() => {
                let mut condition = format!("{SEQ} >= {}", self.catalog.arrived_before(since));
                if let (Some(column), Some(time)) = (&self.time, self.time_literal(since)?) {
                    condition += &format!(" OR {} >= {time}", quoted(column));
                }
                self.related(reader, &condition).await?
            }
            (None, _) => "TRUE".to_owned(),
        };
        let sql = format!(
            "{} AND {}",
            self.starts_sql(&among, ""),
            self.recent(since)?
        );
        let versions = if query.is_current {
            Versions::Current
        } else {
            Versions::All
        };
        let pages = self.lines(reader, versions, &sql).await?;
        Ok(pages
            .map(move |lines| self.events_since(&lines?, since))
            .boxed())
    }

    /// The events whose arrival number (`_seq`) is in `arrivals`, at most [`NEW_EVENTS_MAX`], each
    /// with its [`Self::position`]. Shortens `arrivals` to the range that they cover.
    pub(in crate::service::delivery) async fn new_events(
        &self,
        reader: &PeopleReader,
        query: &EventQuery,
        arrivals: &mut Range<i64>,
    ) -> Result<Vec<(i64, EventRow)>> {
        let arrived = self.arrived_sql(reader, arrivals).await?;
        let sql = format!("{arrived} AND {}", self.recent_arrival(query.since)?);
        let mut pages = self.lines(reader, Versions::All, &sql).await?;
        let mut lines: Vec<Line> = Vec::new();
        while let Some(page) = pages.try_next().await? {
            let is_covered = |line: &Line| self.position(line) < arrivals.end;
            lines.extend(page.into_iter().filter(is_covered));
            if lines.len() > NEW_EVENTS_MAX {
                lines.select_nth_unstable_by_key(NEW_EVENTS_MAX, |line| self.position(line));
                arrivals.end = self.position(&lines[NEW_EVENTS_MAX]);
                lines.truncate(NEW_EVENTS_MAX);
            }
        }
        if query.omits_repeats && self.is_keyed() {
            let mut moved = HashSet::new();
            for chunk in lines.chunks(LIST_MAX) {
                moved.extend(self.moved(reader, chunk, arrivals.start).await?);
            }
            lines.retain(|line| !moved.contains(&self.position(line)));
        }
        let mut rows = Vec::with_capacity(lines.len());
        for line in &lines {
            let row = self.event(line)?;
            if query.since.is_none_or(|since| row.time >= since) {
                rows.push((self.position(line), row));
            }
        }
        Ok(rows)
    }

    /// The positions of those `starts` whose row, before the `_seq` `first`, last matched under
    /// another OneID: that of its former person, or an alias whose rows a merge has yet to move.
    async fn moved(&self, reader: &PeopleReader, starts: &[Line], first: i64) -> Result<Vec<i64>> {
        let directory = &reader.context.directory;
        directory.reached_soon(reader.point.index).await?;
        let map = directory.snapshot();
        let root = |line: &Line| (!self.is_table_wide()).then(|| map.forest().root(line.oneid));
        let key = |line: &Line| (root(line), line.literals(&self.line));
        let mut last: HashMap<_, Option<Line>> =
            starts.iter().map(|one| (key(one), None)).collect();
        let mut among = self.among(&self.line, &Vec::from_iter(last.keys().map(|key| &key.1)));
        if self.is_table_wide() {
            among += &format!(" AND {}", self.as_recent_as(starts)?);
        } else {
            let roots = starts.iter().filter_map(root);
            let people = roots.map(|root| Vec::from_iter(map.forest().subtree(root)));
            let mut merged = Vec::from_iter(people.filter(|oneids| oneids.len() > 1).flatten());
            if merged.is_empty() {
                return Ok(Vec::new());
            }
            merged.sort_unstable();
            among += &format!(" AND ({})", ranges(&merged));
        }
        let earlier = format!("{SEQ} < {first} AND {among}");
        let sql = self.lines_sql(&self.narrowed(reader, earlier).await?);
        let mut pages = self.lines(reader, Versions::All, &sql).await?;
        while let Some(page) = pages.try_next().await? {
            for line in page {
                if let Some(known) = last.get_mut(&key(&line))
                    && known
                        .as_ref()
                        .is_none_or(|known| known.arrival < line.arrival)
                {
                    *known = Some(line);
                }
            }
        }
        let moved = starts.iter().filter(|start| {
            let old = last[&key(start)].as_ref();
            // The former person no longer has the order's lines. A later line can be new, so that
            // case is left to the delivery engine, which knows which orders have already caused a
            // campaign entry.
            let has_matched = |old: &Line| match &self.derived {
                Some(derived) if derived.arrival(old).is_none() => {
                    derived.counts(old) && self.position(start) == start.arrival
                }
                _ => old.holds(MATCHES),
            };
            old.is_some_and(|old| has_matched(old) && old.oneid != start.oneid)
        });
        Ok(moved.map(|start| self.position(start)).collect())
    }

    /// The number of events whose arrival number (`_seq`) is in `arrivals`, and whose time is
    /// before `since`.
    pub(in crate::service::delivery) async fn count_old(
        &self,
        reader: &PeopleReader,
        since: Option<i64>,
        arrivals: &Range<i64>,
    ) -> Result<u64> {
        let arrived = self.arrived_sql(reader, arrivals).await?;
        let sql = format!(
            "SELECT count(*) FROM ({arrived} AND NOT {}) AS old_events",
            self.recent_arrival(since)?
        );
        let mut batches = self.batches(reader, Versions::All, &sql).await?;
        while let Some(batch) = batches.try_next().await? {
            if batch.num_rows() > 0
                && let Value::Int(count) = cell(batch.column(0), 0)?
            {
                return Ok(count as u64);
            }
        }
        Ok(0)
    }
}
