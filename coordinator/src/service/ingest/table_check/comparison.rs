//! Reads the figures that the rules of `tagma_mapping::table_check` compare.

use std::collections::BTreeSet;

use tagma_core::{
    LogIndex, RowSeq, Value,
    catalog::{Catalog, DataObject, ProducerId},
    schema::{Column, ColumnType, Name, Sensitivity, TableKind, TableSchema},
    sql_text::{count_in, people_count, quoted, string_literal},
};
use tagma_load::events::SENSORS_PROJECT;
use tagma_mapping::{
    events::{VALUES_MAX, ValueCounts, value_filters},
    table_check::{
        FREQUENT_ONE_IN, REPEATS_MIN, ROWS_MIN, Totals, amount_column, category_columns,
        changed_mean, has_fallen, is_repeated, repeats_sql, respelling, sample_condition,
    },
};

use crate::{
    error::Result,
    service::{
        Context,
        ingest::load_notes::load_notes,
        read::{
            global_sql::SqlSnapshot,
            internal_sql::{Row, select_unscoped},
            point::ReadPoint,
            table_problems::{Cause, Finding, was_replaced},
        },
    },
};

/// The maximum number of loads, newest first, that one check searches for repeated rows.
const LOADS_MAX: usize = 4;

/// The maximum number of text columns that one check compares.
const COLUMNS_MAX: usize = 12;

/// Above this number of rows, the search for repeats samples people.
const COMPARED_ROWS_MAX: u64 = 200_000;

/// Above this number of earlier rows, values are not compared.
const COUNTED_ROWS_MAX: u64 = 20_000_000;

/// The new rows of an events table are compared with this many days before the first of them.
const EARLIER_DAYS: i64 = 90;

/// The number of days before the new rows that are searched for a second Sensors Analytics project.
const PROJECT_DAYS: i64 = 7;

/// A value shared by fewer people may be personal data. It is not stored in a finding, because an
/// erasure would not remove it from there.
const PEOPLE_MIN: u64 = 5;

const DAY_US: i64 = 86_400_000_000;

/// The SQL condition that all rows satisfy.
const ALL: &str = "TRUE";

/// The range of log entries whose rows a check treats as new.
pub(super) struct Span {
    /// The last entry before the span.
    pub(super) after: LogIndex,
    /// The last entry of the span.
    pub(super) through: LogIndex,
    /// The table's loads that ended in the span.
    pub(super) loads: Vec<ProducerId>,
    /// The number of rows that the table received in the span; `u64::MAX` if that is unknown.
    pub(super) rows: u64,
    /// Whether the span may also have rows from other sources than `loads`, such as streams.
    pub(super) has_streams: bool,
}

/// A count of rows in an events table, with their first and last time in days or microseconds.
struct Period {
    rows: u64,
    first: i64,
    last: i64,
}

/// A table before and after a [`Span`].
pub(super) struct Comparison<'a> {
    context: &'a Context,
    /// The snapshot at the end of the span.
    point: &'a ReadPoint,
    catalog: &'a Catalog,
    table: &'a TableSchema,
    span: &'a Span,
}

impl<'a> Comparison<'a> {
    /// Creates the comparison; `None` if the table does not exist at `point`.
    pub(super) fn new(
        context: &'a Context,
        point: &'a ReadPoint,
        table: &Name,
        span: &'a Span,
    ) -> Option<Self> {
        Some(Self {
            context,
            point,
            catalog: &point.catalog,
            table: point.catalog.table_at(table.as_str(), point.index)?,
            span,
        })
    }

    /// The problems that the span has caused.
    pub(super) async fn findings(&self) -> Result<Vec<Finding>> {
        // A merge of people marks a table as changed without adding rows, so there is nothing to
        // check.
        if self.span.rows == 0 && !self.is_replaced() {
            return Ok(Vec::new());
        }
        let mut found = Box::pin(self.repeats()).await?;
        found.extend(Box::pin(self.second_project()).await?);
        let old = self
            .catalog
            .table_at(self.table.name.as_str(), self.span.after);
        let loads = self.span.loads.iter();
        let loads = loads.filter_map(|id| self.catalog.producers.get(id));
        let loaded: u64 = loads.map(|load| load.rows).sum();
        // Do not compare across a change of kind or key, which changes the rows in effect.
        if let Some(old) =
            old.filter(|old| old.kind == self.table.kind && old.key == self.table.key)
            && self.catalog.rows_of(&self.table.name).rows >= loaded + ROWS_MIN
        {
            found.extend(Box::pin(self.changes(old)).await?);
        }
        Ok(found)
    }

    /// Whether the cause of an earlier finding is still in the table.
    pub(super) async fn remains(&self, finding: &Finding) -> Result<bool> {
        let now = self.span.through;
        let column = finding.column.as_ref();
        if column.is_some_and(|name| self.table.column(name.as_str()).is_none()) {
            return Ok(false);
        }
        Ok(match (&finding.cause, column) {
            (Cause::Repeats { .. }, _) if self.has_lost_rows(finding.through) => {
                let is_stream = finding.loads.is_empty();
                let rows = self.repeated_rows(finding.after, finding.through, is_stream);
                rows.await? >= REPEATS_MIN
            }
            (Cause::Respelling { old, new }, Some(column)) => {
                let is_later = self.arrived(finding.through);
                let is_back = format!("{} AND {is_later}", equals(column, old));
                self.totals(now, None, &equals(column, new)).await?.rows > 0
                    && self.totals(now, None, &is_back).await?.rows == 0
            }
            (Cause::Rows { before, .. }, _) => {
                let rows = self.totals(now, None, ALL).await?.rows;
                has_fallen(*before as f64, rows as f64)
            }
            (Cause::Sum { before, .. }, _) => {
                has_fallen(*before, self.totals(now, column, ALL).await?.sum)
            }
            _ => true,
        })
    }

    fn finding(&self, column: Option<&Name>, cause: Cause) -> Finding {
        Finding {
            after: self.span.after,
            through: self.span.through,
            loads: self.span.loads.clone(),
            column: column.cloned(),
            cause,
        }
    }

    /// Searches each load, and then the whole span, for rows that repeat earlier ones.
    async fn repeats(&self) -> Result<Vec<Finding>> {
        let span = self.span;
        let name = &self.table.name;
        let mut found = Vec::new();
        let Some(time) = self.event_time() else {
            return Ok(found);
        };
        if span.rows < REPEATS_MIN || self.is_replaced() {
            return Ok(found);
        }
        let received = self.catalog.rows_of(name).rows;
        for id in span.loads.iter().rev().take(LOADS_MAX) {
            let load = self.catalog.producers.get(id);
            let Some(load) = load.filter(|load| (REPEATS_MIN..received).contains(&load.rows))
            else {
                continue;
            };
            let after = LogIndex(load.first_index.0.saturating_sub(1));
            let rows = self.repeated_rows(after, load.last_index, false).await?;
            if is_repeated(rows, load.rows) {
                found.push(Finding {
                    after,
                    through: load.last_index,
                    loads: vec![*id],
                    column: None,
                    cause: Cause::Repeats { rows },
                });
            }
        }
        // With only a date, two real visits on one day are equal, so this needs a timestamp.
        if found.is_empty() && span.has_streams && time.column_type == ColumnType::Timestamp {
            let rows = self.repeated_rows(span.after, span.through, true).await?;
            let new = self.arrived(span.after);
            if rows > 0 && is_repeated(rows, self.totals(span.through, None, &new).await?.rows) {
                let mut finding = self.finding(None, Cause::Repeats { rows });
                finding.loads.clear();
                found.push(finding);
            }
        }
        Ok(found)
    }

    /// Estimates how many rows in the entries from `after` (exclusive) to `through` equal an
    /// earlier row; 0 if the sample has too few.
    async fn repeated_rows(
        &self,
        after: LogIndex,
        through: LogIndex,
        is_stream: bool,
    ) -> Result<u64> {
        let now = self.span.through;
        let arrivals = RowSeq::end_of(after).0..RowSeq::end_of(through).0;
        let new = format!("_seq >= {} AND _seq < {}", arrivals.start, arrivals.end);
        let Some(new) = self.period(&new).await? else {
            return Ok(0);
        };
        let within = self.between(new.first, new.last);
        // A stream can also repeat its own new rows.
        let until = if is_stream {
            arrivals.end
        } else {
            arrivals.start
        };
        let earlier = format!("_seq < {until} AND {within}");
        let Some(earlier) = self.period(&earlier).await? else {
            return Ok(0);
        };
        let one_in = (earlier.rows + new.rows).div_ceil(COMPARED_ROWS_MAX);
        let overlap = self.between(earlier.first, earlier.last);
        let condition = format!("{overlap} AND {}", sample_condition(self.table, one_in));
        let sql = repeats_sql(self.table, &arrivals, &condition, is_stream);
        let rows = self.select(now, &sql).await?;
        let sampled = rows.first().map_or(0, |row| count_in(row, 0));
        Ok(if sampled < REPEATS_MIN {
            0
        } else {
            sampled * one_in
        })
    }

    /// Finds rows from more than one Sensors Analytics project. NULL is the default project.
    async fn second_project(&self) -> Result<Option<Finding>> {
        let Some(column) = self.table.column(SENSORS_PROJECT) else {
            return Ok(None);
        };
        let Some(new) = self.period(&self.arrived(self.span.after)).await? else {
            return Ok(None);
        };
        let recent = self.with_days_before(&new, PROJECT_DAYS);
        let projects = self
            .values(self.span.through, &column.name, &recent)
            .await?;
        Ok((projects.len() > 1).then(|| self.finding(Some(&column.name), Cause::Projects)))
    }

    /// The findings about totals and spellings that changed in the span. `old` is the schema before
    /// it.
    async fn changes(&self, old: &TableSchema) -> Result<Vec<Finding>> {
        let span = self.span;
        let name = &self.table.name;
        let events = self.catalog.business_events_at(self.catalog.applied);
        let amount = amount_column(self.table, &events).filter(|one| self.is_unchanged(old, one));
        let amount = amount.as_ref();
        let may_delete = self.catalog.tables_with_deletions.contains(name) || self.is_replaced();
        if span.rows < ROWS_MIN && !may_delete {
            return Ok(Vec::new());
        }
        let only_appends = self.table.kind == TableKind::Events && !may_delete;
        let is_new = self.arrived(span.after);
        let mut is_earlier = ALL.to_owned();
        if only_appends && self.event_time().is_some() {
            let period = self.period(&is_new).await?;
            let Some(period) = period.filter(|period| period.rows >= ROWS_MIN) else {
                return Ok(Vec::new());
            };
            is_earlier = self.with_days_before(&period, EARLIER_DAYS);
        }
        let earlier = self.totals(span.after, amount, &is_earlier).await?;
        if earlier.rows < ROWS_MIN {
            return Ok(Vec::new());
        }
        let mut mean = None;
        let mut respellings = Vec::new();
        // If rows have no `_seq` of their own, all rows are compared, and a few new ones cannot
        // displace a frequent value.
        let is_minor = span.rows.saturating_mul(FREQUENT_ONE_IN) < earlier.rows;
        if span.rows >= ROWS_MIN && (!is_minor || self.has_arrivals()) {
            let new = self.totals(span.through, amount, &is_new).await?;
            mean = changed_mean(&earlier, &new)
                .map(|(before, after)| self.finding(amount, Cause::Mean { before, after }));
            if new.rows >= ROWS_MIN && earlier.rows <= COUNTED_ROWS_MAX {
                let mut columns = category_columns(self.table, &events);
                columns.retain(|one| self.is_unchanged(old, one) && self.may_have_few_values(one));
                respellings = self.respellings(columns, &is_earlier, &is_new).await?;
            }
        }
        // This comes last, because it updates the blocks from which the earlier rows are read.
        let mut fall = None;
        if !only_appends && (may_delete || amount.is_some()) && !self.has_lost_rows(span.after) {
            fall = self.fall(&earlier, amount, may_delete).await?;
        }
        Ok(fall.or(mean).into_iter().chain(respellings).collect())
    }

    /// The finding that the rows or their sum have fallen from the `earlier` totals.
    async fn fall(
        &self,
        earlier: &Totals,
        amount: Option<&Name>,
        may_delete: bool,
    ) -> Result<Option<Finding>> {
        let now = self.totals(self.span.through, amount, ALL).await?;
        // The share that is expected to remain. The remaining rows must still have amounts.
        let kept = if self.has_confirmed_deletions() {
            (now.rows as f64 / earlier.rows as f64).min(1.0)
        } else {
            1.0
        };
        if may_delete && has_fallen(earlier.rows as f64 * kept, now.rows as f64) {
            let cause = Cause::Rows {
                before: earlier.rows,
                after: now.rows,
            };
            return Ok(Some(self.finding(None, cause)));
        }
        let cause = Cause::Sum {
            before: earlier.sum,
            after: now.sum,
        };
        Ok(has_fallen(earlier.sum * kept, now.sum).then(|| self.finding(amount, cause)))
    }

    /// Finds values with a new spelling, in those `columns` that are neither sensitive nor
    /// identifying, since a finding stores the values in the catalog.
    async fn respellings(
        &self,
        mut columns: Vec<Name>,
        is_earlier: &str,
        is_new: &str,
    ) -> Result<Vec<Finding>> {
        let lineage = self.context.lineage_of(self.catalog).await;
        columns.retain(|column| {
            let label = lineage.label(&DataObject::Column(self.table.name.clone(), column.clone()));
            label.sensitivity <= Sensitivity::Internal && !label.identifying
        });
        columns.truncate(COLUMNS_MAX);
        let filters = value_filters(self.catalog, lineage.summaries(), self.table);
        let mut found = Vec::new();
        for column in &columns {
            let new = self.values(self.span.through, column, is_new).await?;
            if new.len() > VALUES_MAX {
                continue;
            }
            let earlier = self.values(self.span.after, column, is_earlier).await?;
            let own = filters.iter().filter(|filter| filter.column == *column);
            let named = BTreeSet::from_iter(own.flat_map(|filter| filter.strings.clone()));
            if let Some(values) = respelling(&earlier, &new, &named)
                && self.is_common(self.span.after, column, &values.old).await?
                && self
                    .is_common(self.span.through, column, &values.new)
                    .await?
            {
                let cause = Cause::Respelling {
                    old: values.old,
                    new: values.new,
                };
                found.push(self.finding(Some(column), cause));
            }
        }
        Ok(found)
    }

    /// Whether a value is safe to store: enough people share it, or the table is not about people.
    async fn is_common(&self, at: LogIndex, column: &Name, value: &str) -> Result<bool> {
        if !self.table.kind.is_of_people() {
            return Ok(true);
        }
        let sql = format!(
            "SELECT {} FROM {} WHERE {}",
            people_count(self.table),
            quoted(&self.table.name),
            equals(column, value)
        );
        let row = self.select(at, &sql).await?.pop().unwrap_or_default();
        Ok(count_in(&row, 0) >= PEOPLE_MIN)
    }

    /// Whether the table's whole contents were replaced in the span.
    fn is_replaced(&self) -> bool {
        let span = self.span;
        was_replaced(self.catalog, &self.table.name, span.after, span.through)
    }

    /// Whether the user has confirmed the deletions of a load or a replacement in the span.
    fn has_confirmed_deletions(&self) -> bool {
        let span = self.span;
        let name = &self.table.name;
        let notes = load_notes(self.catalog, name);
        let mut loads = span.loads.clone();
        for (at, replacement) in self.catalog.replacements.get(name).into_iter().flatten() {
            if span.after < *at && *at <= span.through {
                loads.extend(&replacement.loads);
            }
        }
        for (at, coverage) in self.catalog.coverages.get(name).into_iter().flatten() {
            if span.after < *at && *at <= span.through {
                loads.extend(&coverage.loads);
            }
        }
        let mut own = loads.iter().filter_map(|id| notes.get(&id.0));
        own.any(|note| note.confirms_deletions)
    }

    /// Whether `old` has the column, and the column has not changed between text and another type.
    fn is_unchanged(&self, old: &TableSchema, column: &Name) -> bool {
        let is_text = |table: &TableSchema| {
            let found = table.column(column.as_str());
            found.map(|one| one.column_type == ColumnType::Text)
        };
        is_text(old) == is_text(self.table)
    }

    /// False if the last file's profile shows that the column has many values, which saves a scan.
    fn may_have_few_values(&self, column: &Name) -> bool {
        let loads = self.catalog.load_quality.get(&self.table.name);
        let last = loads.and_then(|loads| loads.last());
        let profile = last.and_then(|last| last.profile.column(column.as_str()));
        profile.is_none_or(|profile| profile.distinct <= VALUES_MAX as u64)
    }

    /// Whether an undo, an erasure or an expiry may have removed rows after an entry.
    fn has_lost_rows(&self, after: LogIndex) -> bool {
        let name = &self.table.name;
        let parent = self.table.parent.as_ref().map(|parent| &parent.table);
        let producers = self.catalog.producers.values();
        let loads = producers.filter_map(|producer| producer.load.as_ref());
        let own = loads.filter(|load| load.table == *name || Some(&load.table) == parent);
        let undos = own.filter_map(|load| Some(load.undone?.index));
        let expiry = self.catalog.row_cutoffs.get(name).map(|one| one.index);
        self.catalog.erasures.last > after || undos.chain(expiry).any(|index| index > after)
    }

    /// The table's time column, if it is an events table.
    fn event_time(&self) -> Option<&'a Column> {
        let table = self.table;
        let time = table.column(table.time.as_ref()?.as_str());
        time.filter(|_| table.kind == TableKind::Events)
    }

    /// Whether each visible row has its own `_seq`, rather than combining several stored rows.
    fn has_arrivals(&self) -> bool {
        matches!(self.table.kind, TableKind::Events | TableKind::Keyed)
    }

    /// The SQL condition for the rows that arrived after an entry; for all rows if they have no
    /// `_seq`.
    fn arrived(&self, after: LogIndex) -> String {
        if self.has_arrivals() {
            format!("_seq >= {}", RowSeq::end_of(after).0)
        } else {
            ALL.to_owned()
        }
    }

    /// The SQL condition for the rows with a time from `first` to `last`, in days or microseconds.
    fn between(&self, first: i64, last: i64) -> String {
        let Some(time) = self.event_time() else {
            return ALL.to_owned();
        };
        let is_date = time.column_type == ColumnType::Date;
        let kind = if is_date { "DATE" } else { "TIMESTAMP" };
        let time = quoted(&time.name);
        format!("{time} >= CAST({first} AS {kind}) AND {time} <= CAST({last} AS {kind})")
    }

    /// The SQL condition for the rows of `period` and of the `days` before it.
    fn with_days_before(&self, period: &Period, days: i64) -> String {
        let time = self.event_time();
        let is_date = time.is_some_and(|time| time.column_type == ColumnType::Date);
        let length = if is_date { days } else { days * DAY_US };
        self.between(period.first.saturating_sub(length), period.last)
    }

    /// The period of the rows that satisfy `condition`; `None` if there are none, or no event time.
    async fn period(&self, condition: &str) -> Result<Option<Period>> {
        let Some(time) = self.event_time() else {
            return Ok(None);
        };
        let sql = format!(
            "SELECT count(*), min({time}), max({time}) FROM {table} WHERE {condition}",
            time = quoted(&time.name),
            table = quoted(&self.table.name)
        );
        let mut rows = self.select(self.span.through, &sql).await?;
        let row = rows.pop().unwrap_or_default();
        let time = |column: usize| match row.get(column)? {
            Value::Date(days) => Some(i64::from(*days)),
            Value::Timestamp(micros) => Some(*micros),
            _ => None,
        };
        Ok(time(1).zip(time(2)).map(|(first, last)| Period {
            rows: count_in(&row, 0),
            first,
            last,
        }))
    }

    async fn totals(&self, at: LogIndex, amount: Option<&Name>, condition: &str) -> Result<Totals> {
        let amounts = amount.map(|name| format!(", count({0}), sum({0})", quoted(name)));
        let sql = format!(
            "SELECT count(*){} FROM {} WHERE {condition}",
            amounts.unwrap_or_default(),
            quoted(&self.table.name)
        );
        let row = self.select(at, &sql).await?.pop().unwrap_or_default();
        let sum = row.get(2).and_then(|sum| sum.to_text().parse::<f64>().ok());
        Ok(Totals {
            rows: count_in(&row, 0),
            amounts: amount.map_or(0, |_| count_in(&row, 1)),
            sum: sum.filter(|sum| sum.is_finite()).unwrap_or_default(),
        })
    }

    /// The most frequent values of a column; at most one more than [`VALUES_MAX`].
    async fn values(&self, at: LogIndex, column: &Name, condition: &str) -> Result<ValueCounts> {
        let sql = format!(
            "SELECT {column} AS \"#value\", count(*) AS \"#rows\" FROM {table} WHERE {condition} \
             GROUP BY {column} ORDER BY \"#rows\" DESC, \"#value\" LIMIT {limit}",
            column = quoted(column),
            table = quoted(&self.table.name),
            limit = VALUES_MAX + 1
        );
        let rows = self.select(at, &sql).await?;
        let counts = rows.iter().map(|row| {
            let value = row.first().filter(|value| !value.is_null());
            (value.map(Value::to_text), count_in(row, 1))
        });
        Ok(counts.collect())
    }

    /// Runs SQL at an index, including guests' rows. It may read `_seq` if
    /// [`Self::has_arrivals`].
    async fn select(&self, index: LogIndex, sql: &str) -> Result<Vec<Row>> {
        let point = self.point;
        let mut snapshot = SqlSnapshot::at(self.catalog, (index, point.as_of), &point.cluster_zone);
        snapshot.published.clear();
        snapshot.manifests.clear();
        snapshot.reads_guests = true;
        // With the additional column, the table would not be read from the blocks in memory.
        let reads_arrivals = self.has_arrivals() && sql.contains("_seq");
        snapshot.show_arrivals(|table| table.name == self.table.name && reads_arrivals);
        let _permit = self.context.gates.insights.enter().await?;
        select_unscoped(self.context, point, &snapshot, sql).await
    }
}

/// The SQL condition that a text column equals `value`.
fn equals(column: &Name, value: &str) -> String {
    format!("{} = {}", quoted(column), string_literal(value))
}
