//! The inputs of a scan: the SQL of each, and its rows of the people who are not complete yet.
//!
//! Every cell is stored as an `f64`, and NULL as NaN. A decimal stays unscaled, so that its sums
//! are exact.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use tagma_core::{
    OneId,
    business_event::{BusinessEvent, columns},
    schema::{ColumnType, Name, RowSelection, TableSchema},
    sql_text::{quoted, string_literal},
};

use super::{business_events::event_read, calendar::Calendar};
use crate::{
    Error, Result,
    features::{dating_column, find_table, is_activity},
    model::mix,
};

/// A column with more values is not a category.
pub(super) const DISTINCT_VALUES_MAX: usize = 10_000;

/// A longer text is not a category.
const VALUE_BYTES_MAX: usize = 200;

/// The number of texts whose codes are cached within a batch.
const RECENT_TEXTS: usize = 64;

/// The code of a text that no feature looks for.
const OTHER_VALUE: f64 = -1.0;

/// What the caller reads for one input.
#[derive(Debug, Clone)]
pub struct InputQuery {
    /// The only table that `sql` reads, or the business event.
    pub table: TableSchema,
    /// It selects `oneid`, then the time if `has_time`, and then numbers, dates and texts.
    pub sql: String,
    /// Whether the second column is a date or a timestamp.
    pub has_time: bool,
    /// If set, the table is read as it was before this value of its rank column.
    pub before: Option<i64>,
    /// For a business event: the tables that `sql` reads instead, each with its own `before`. A
    /// derived table has none: it reads its inputs as they are listed here.
    pub sources: Vec<(TableSchema, Option<i64>)>,
}

/// The next rows of an input, by person and then by time.
#[derive(Debug)]
pub struct RowBatch<'a> {
    /// The person of each row.
    pub oneids: &'a [i64],
    /// Days or microseconds; empty without [`InputQuery::has_time`].
    pub times: Vec<Option<i64>>,
    /// The further columns.
    pub columns: Vec<Cells<'a>>,
}

/// One column of a [`RowBatch`].
#[derive(Debug)]
pub enum Cells<'a> {
    /// Numbers, unscaled decimals, or dates as days. NaN is NULL.
    Numbers(Vec<f64>),
    /// Texts.
    Texts(Vec<Option<&'a str>>),
}

/// How a column's cells are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Encoding {
    /// A number, or a date as its day.
    Number,
    /// The code of one of the values that were given to [`Column::code`].
    KnownValue,
    /// The code of any value.
    AnyValue,
    /// A hash of 52 bits.
    Hash,
}

pub(super) struct Column {
    /// Its expression in SQL.
    sql: String,
    encoding: Encoding,
    /// Ten to the scale of a decimal; otherwise 1.
    pub(super) divisor: f64,
    pub(super) codes: BTreeMap<String, usize>,
    pub(super) cells: Vec<f64>,
}

impl Column {
    /// The code of a value, which is added if it is new.
    pub(super) fn code(&mut self, value: &str) -> f64 {
        let next = self.codes.len();
        *self.codes.entry(value.to_owned()).or_insert(next) as f64
    }

    fn encode(&mut self, text: &str) -> f64 {
        if self.encoding == Encoding::Hash {
            // FNV-1a.
            let step = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
            return (mix(text.bytes().fold(0xcbf2_9ce4_8422_2325, step)) >> 12) as f64;
        }
        if self.codes.len() > DISTINCT_VALUES_MAX || text.len() > VALUE_BYTES_MAX {
            return OTHER_VALUE;
        }
        match self.codes.get(text) {
            Some(code) => *code as f64,
            None if self.encoding == Encoding::AnyValue => self.code(text),
            None => OTHER_VALUE,
        }
    }

    fn extend(&mut self, cells: Cells<'_>) {
        let texts = match cells {
            Cells::Numbers(numbers) => return self.cells.extend(numbers),
            Cells::Texts(texts) => texts,
        };
        // A category has few values, which their length and first byte mostly tell apart.
        let mut recent = [(None, f64::NAN); RECENT_TEXTS];
        let slot = |text: &str| text.len() * 8 + usize::from(text.bytes().next().unwrap_or(0));
        for text in texts {
            let known = &mut recent[text.map_or(0, slot) % RECENT_TEXTS];
            if text != known.0 {
                *known = (text, text.map_or(f64::NAN, |text| self.encode(text)));
            }
            self.cells.push(known.1);
        }
    }
}

/// The buffered rows of one input.
pub(super) struct Input {
    table: TableSchema,
    /// What follows `FROM`.
    relation: String,
    /// See [`InputQuery::sources`].
    sources: Vec<(TableSchema, Option<i64>)>,
    /// The names of the columns that it selects or tests.
    names: BTreeSet<Name>,
    conditions: String,
    before: Option<i64>,
    /// The time of an activity or the version of attributes, and whether it is a date.
    time: Option<(Name, bool)>,
    pub(super) columns: Vec<Column>,
    oneids: Vec<i64>,
    /// The local day of each row; `i32::MAX` without a time, which sorts last in an activity.
    pub(super) days: Vec<i32>,
    /// Days or microseconds; `i64::MIN` without a time.
    pub(super) times: Vec<i64>,
    /// The rows of the current person.
    pub(super) rows: Range<usize>,
    has_ended: bool,
}

impl Input {
    pub(super) fn is_business_event(&self) -> bool {
        !self.sources.is_empty()
    }

    /// Makes the input of a business event read its refund lines too.
    pub(super) fn include_refunds(&mut self) {
        self.names.extend(Name::new(columns::IS_REFUND));
    }

    pub(super) fn has_dates(&self) -> bool {
        matches!(self.time, Some((_, true)))
    }

    /// The current person's rows before a cutoff; all of them if they are attributes.
    #[inline]
    pub(super) fn rows_before(&self, cutoff: i32, is_activity: bool) -> Range<usize> {
        let mut rows = self.rows.clone();
        while is_activity && !rows.is_empty() && self.days[rows.end - 1] >= cutoff {
            rows.end -= 1;
        }
        rows
    }

    /// The position of a column among [`Self::columns`], which is added if it is new.
    pub(super) fn column(&mut self, name: &Name, encoding: Encoding) -> Result<usize> {
        let declared = self.table.column(name.as_str());
        let declared = declared.ok_or_else(|| Error::UnknownColumn {
            table: self.table.name.clone(),
            column: name.clone(),
        })?;
        self.names.insert(name.clone());
        let (quoted, mut divisor) = (quoted(name), 1.0);
        let sql = match (declared.column_type, encoding) {
            (ColumnType::Timestamp, Encoding::Number) => format!("CAST({quoted} AS DATE)"),
            (ColumnType::Decimal { scale, .. }, Encoding::Number) => {
                divisor = libm::pow(10.0, scale.into());
                quoted
            }
            (ColumnType::Text, Encoding::Number) => {
                let (table, column) = (self.table.name.clone(), name.clone());
                return Err(Error::NotAnAmount { table, column });
            }
            (ColumnType::Text, _) | (_, Encoding::Number) => quoted,
            _ => format!("CAST({quoted} AS TEXT)"),
        };
        let mut known = self.columns.iter();
        let known = known.position(|one| one.sql == sql && one.encoding == encoding);
        Ok(known.unwrap_or_else(|| {
            self.columns.push(Column {
                sql,
                encoding,
                divisor,
                codes: BTreeMap::new(),
                cells: Vec::new(),
            });
            self.columns.len() - 1
        }))
    }

    pub(super) fn query(&self, person: Option<OneId>) -> InputQuery {
        let time = self.time.iter().map(|(name, _)| quoted(name));
        let columns = time.chain(self.columns.iter().map(|column| column.sql.clone()));
        let columns = columns.enumerate();
        let columns = columns.map(|(number, sql)| format!(", {sql} AS model_input_{number}"));
        let columns = String::from_iter(columns);
        let table = &self.relation;
        let people = person.map_or("TRUE".to_owned(), |one| format!("oneid = {}", one.get()));
        let conditions = &self.conditions;
        InputQuery {
            table: self.table.clone(),
            sql: format!("SELECT oneid{columns} FROM {table} WHERE {people}{conditions}"),
            has_time: self.time.is_some(),
            before: self.before,
            sources: self.sources.clone(),
        }
    }

    /// All rows of the people before this OneID have arrived; `None`: those of all people.
    pub(super) fn complete_before(&self) -> Option<i64> {
        (!self.has_ended).then(|| self.oneids.last().copied().unwrap_or(i64::MIN))
    }

    /// The person after the current one.
    #[inline]
    pub(super) fn next_person(&self) -> i64 {
        self.oneids.get(self.rows.end).copied().unwrap_or(i64::MAX)
    }

    /// Makes `oneid` the current person, who may have no rows.
    #[inline]
    pub(super) fn advance(&mut self, oneid: i64) {
        self.rows.start = self.rows.end;
        while self.oneids.get(self.rows.end) == Some(&oneid) {
            self.rows.end += 1;
        }
    }

    /// Drops the rows of earlier people, and adds a batch. `None` ends the input.
    pub(super) fn push(
        &mut self,
        batch: Option<RowBatch<'_>>,
        calendar: &mut Calendar,
    ) -> Result<()> {
        let Some(mut batch) = batch else {
            self.has_ended = true;
            return Ok(());
        };
        let done = std::mem::take(&mut self.rows).end;
        self.oneids.drain(..done);
        self.days.drain(..done);
        self.times.drain(..done);
        self.oneids.extend(batch.oneids);
        batch.times.resize(batch.oneids.len(), None);
        let has_dates = self.has_dates();
        self.days.extend(batch.times.iter().map(|time| match *time {
            Some(day) if has_dates => day as i32,
            Some(micros) => calendar.day(micros),
            None => i32::MAX,
        }));
        let times = batch.times.iter();
        self.times
            .extend(times.map(|time| time.unwrap_or(i64::MIN)));
        for (column, cells) in self.columns.iter_mut().zip(batch.columns) {
            column.cells.drain(..done);
            column.extend(cells);
        }
        let mut columns = self.columns.iter();
        if columns.any(|column| column.cells.len() != self.oneids.len()) {
            return Err(Error::Input(
                "a batch does not have the columns of its input",
            ));
        }
        Ok(())
    }
}

/// The inputs of a scan. Tasks that need the same rows share one.
pub(super) struct Inputs {
    tables: Vec<TableSchema>,
    events: Vec<BusinessEvent>,
    pub(super) calendar: Calendar,
    pub(super) all: Vec<Input>,
}

impl Inputs {
    pub(super) fn new(
        tables: Vec<TableSchema>,
        events: Vec<BusinessEvent>,
        calendar: Calendar,
    ) -> Self {
        Self {
            tables,
            events,
            calendar,
            all: Vec::new(),
        }
    }

    pub(super) fn table(&self, name: &Name) -> Result<&TableSchema> {
        find_table(name, &self.tables)
    }

    /// Replaces the names of business events by their SQL, once all their columns are known.
    pub(super) fn expand_events(&mut self) -> Result<()> {
        for input in &mut self.all {
            let Some(event) = self.events.iter().find(|one| one.name == input.table.name) else {
                continue;
            };
            let read = event_read(event, &self.tables, input.names.clone())?;
            input.relation = format!("({}) AS {}", read.sql(), quoted(&event.name));
            for table in read.branches.into_iter().map(|branch| branch.table) {
                if input.sources.iter().all(|(own, _)| own.name != table.name) {
                    input.sources.push((table, None));
                }
            }
        }
        Ok(())
    }

    /// The value of a table's rank column at a cutoff, if its rows replace each other.
    fn before(&self, table: &TableSchema, cutoff: Option<i32>) -> Option<i64> {
        Some(match dating_column(table)?.column_type {
            ColumnType::Date => i64::from(cutoff?),
            _ => self.calendar.midnight(cutoff?),
        })
    }

    /// The position of the input with these rows, without their window. If the table's rows
    /// replace each other, it is read as it was at `cutoff`; without one, as it is now.
    pub(super) fn input(&mut self, rows: &RowSelection, cutoff: Option<i32>) -> Result<usize> {
        let (table, conditions) = (
            self.table(&rows.table)?.clone(),
            row_conditions(rows, &self.tables)?,
        );
        let dating = dating_column(&table);
        let before = self.before(&table, cutoff);
        let known = self.all.iter().position(|one| {
            (&one.table.name, &one.conditions, one.before) == (&table.name, &conditions, before)
        });
        if let Some(position) = known {
            return Ok(position);
        }
        let time = table.time.as_ref().filter(|_| is_activity(&table));
        let time = time.and_then(|name| table.column(name.as_str())).or(dating);
        let event = self.events.iter().find(|one| one.name == table.name);
        let mut sources = Vec::new();
        for name in event.iter().flat_map(|event| event.tables()) {
            let source = self.table(name)?;
            let cutoff = cutoff.filter(|_| before.is_some() && source.kind.is_of_people());
            sources.push((source.clone(), self.before(source, cutoff)));
        }
        let filter = rows.filtered().ok().and_then(|rows| rows.filter);
        let tested = filter.iter().flat_map(|filter| filter.columns());
        let names = tested.map(|column| column.name.clone());
        self.all.push(Input {
            relation: quoted(&table.name),
            sources,
            names: names.chain(table.time.clone()).collect(),
            time: time.map(|one| (one.name.clone(), one.column_type == ColumnType::Date)),
            table,
            conditions,
            before,
            columns: Vec::new(),
            oneids: Vec::new(),
            days: Vec::new(),
            times: Vec::new(),
            rows: 0..0,
            has_ended: false,
        });
        Ok(self.all.len() - 1)
    }
}

/// The events and the condition of `rows` in SQL, each after ` AND `.
///
/// # Errors
/// [`Error::UnknownTable`], [`Error::NoEventColumn`], [`Error::Filter`].
pub fn row_conditions(rows: &RowSelection, tables: &[TableSchema]) -> Result<String> {
    let (mut sql, table) = (String::new(), || rows.table.clone());
    if !rows.events.is_empty() {
        let column = find_table(&rows.table, tables)?.event.as_ref();
        let column = column.ok_or_else(|| Error::NoEventColumn { table: table() })?;
        let events = Vec::from_iter(rows.events.iter().map(|event| string_literal(event)));
        sql += &format!(" AND {} IN ({})", quoted(column), events.join(", "));
    }
    let filter = rows.filter_sql().map_err(|problem| Error::Filter {
        table: table(),
        problem,
    })?;
    sql.extend(filter.map(|filter| format!(" AND {filter}")));
    Ok(sql)
}
