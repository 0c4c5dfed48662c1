//! `FileComparison`: compares the files of one export with the rows in effect, before any is sent.

use std::collections::BTreeMap;

use arrow::{
    array::{ArrayRef, RecordBatch, new_null_array},
    compute::cast,
    error::ArrowError,
    util::display::array_value_to_string,
};
use bytes::Bytes;
use tagma_core::{
    ErrorKind, Message,
    catalog::{Catalog, ProducerId},
    message,
    row_changes::{KeyScan, ScannedRows},
    schema::{ColumnType, DELETED_COLUMN, Name, TableSchema},
};

use super::{
    super::{
        row_keys::{ByKey, Cell, Column, KeyHash, KeySet, NumberColumn, RowKeys},
        scans::KeyReader,
    },
    hold::{DatedKey, FileChange, Hold, ScopeChange},
    rule::{Calendar, CoverRule, ValueRange},
    scanned::{StoredRows, range_with, without_deletions},
};
use crate::{Error, Result, write::prepare::table_zone};

/// The rules for holds compare rows by day. The lines of stored orders and of new orders get two
/// different placeholder days, so that new orders do not offset the loss of stored lines.
const REPEATED_ORDER_DAY: i32 = 0;
const NEW_ORDER_DAY: i32 = 1;
/// A file of changes is a whole export of its days if it repeats at least this many of their stored
/// rows, and this percentage of them.
const EXPORT_ROWS_MIN: usize = 20;
const EXPORT_PERCENT_MIN: usize = 90;

/// What the loader knows about the files of an export, besides their rows.
#[derive(Debug, Clone, Default)]
pub struct ExportFacts {
    /// The number of their rows that cannot be parsed.
    pub rejected: u64,
    /// Whether a name or a modification time shows that the table has a newer export.
    pub is_older: bool,
    /// Whether a name shows that the table has only older ones.
    pub is_newer: bool,
    /// Whether an interrupted command has already decided that they replace rows.
    pub awaits_cover: bool,
    /// The loads of other parts of the same export. Their rows stay.
    pub kept: Vec<ProducerId>,
}

/// Collects the rows of the files, and then reads the stored rows that they may replace.
pub struct FileComparison {
    table: TableSchema,
    rule: Option<CoverRule>,
    calendar: Option<Calendar>,
    facts: ExportFacts,
    kept: Vec<(i64, i64)>,
    /// Whether the parent table was written after this one.
    follows_parents: bool,
    today: i32,
    /// Rows with a lower `_seq` are replaced by a dump.
    from: i64,
    keys: KeySet,
    has_deletions: bool,
    scopes: BTreeMap<u64, Scope>,
    orders: ByKey<Order>,
    /// The files' rows that name an order, each with that order.
    lines: Vec<(KeyHash, KeyHash)>,
    stored_lines: Vec<DatedKey>,
    values: Option<ValueRange>,
    /// The number of rows in effect that have a key of the files.
    repeated: usize,
    deletions: Vec<RecordBatch>,
    is_scanned: bool,
}

/// The dated rows with the same values in the table's `range_scope`.
#[derive(Default)]
struct Scope {
    values: Vec<String>,
    /// The first and the last day of each file.
    days: BTreeMap<u32, (i32, i32)>,
    rows: Vec<DatedKey>,
    stored: Vec<DatedKey>,
    has_later_days: bool,
}

/// What the table has of an order that the files name.
#[derive(Default)]
struct Order {
    has_repeated_line: bool,
    /// The order's key as text, if the files lack one of its lines.
    lacking: Option<Box<str>>,
}

/// The first and the last day that the files have of one scope.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScopeDays {
    /// Its value in each column of the table's `range_scope`. Null is the empty string.
    pub values: Vec<String>,
    /// Days since 1970, in the table's zone.
    pub first: i32,
    /// Inclusive.
    pub last: i32,
}

/// What loading the files would do.
#[derive(Debug, Default)]
pub struct ComparedFiles {
    /// Whether they replace rows by the table's rule. Otherwise they only add theirs.
    pub covers: bool,
    /// Why they should not be loaded without a confirmation.
    pub hold: Option<Hold>,
    /// Whether they repeat none of the stored rows of their days, as a further part of an export.
    pub may_be_a_part: bool,
    /// The days that they replace.
    pub days: Vec<ScopeDays>,
    /// The number of rows in effect that they cover, or without a rule, that they overwrite.
    pub total: u64,
    /// The number of their rows with a new key.
    pub added: u64,
    /// The number of covered rows that they lack.
    pub deleted: u64,
    /// The keys of those rows, with a `_deleted` column.
    pub deletions: Vec<RecordBatch>,
    /// The key of an order that would lose lines, preferably all of them. Empty: there is none.
    pub example: String,
}

impl ComparedFiles {
    /// Why the files are held, if they are.
    pub fn reason(&self) -> Option<Message> {
        let reason = self.hold?.reason(&self.example);
        if !self.may_be_a_part {
            return Some(reason);
        }
        Some(message!(
            "range_may_be_a_part",
            "{reason}. It repeats none of the stored rows of its days: if it is a further part of \
             an export, only add its rows",
            reason
        ))
    }
}

impl FileComparison {
    /// Without a `rule`, it only looks for signs of an older export. `now_us` is the current time.
    ///
    /// # Errors
    /// Those of [`Catalog::rows_of_loads`].
    pub fn new(
        catalog: &Catalog,
        table: &TableSchema,
        rule: Option<CoverRule>,
        facts: ExportFacts,
        now_us: i64,
    ) -> Result<Self> {
        let calendar = Calendar::of(table, table_zone(catalog, table)?);
        let today = calendar.as_ref().map(|one| one.day_of_instant(now_us));
        let written = |name: &Name| catalog.last_writes.get(name);
        let parent = table.parent.as_ref();
        let columns = Self::rule_columns(table, rule.as_ref());
        Ok(Self {
            table: table.clone(),
            rule,
            today: today.transpose()?.unwrap_or_default(),
            calendar,
            kept: catalog.rows_of_loads(&table.name, &facts.kept)?,
            facts,
            follows_parents: parent.is_some_and(|one| written(&one.table) >= written(&table.name)),
            from: catalog.replaced_before(&table.name, None),
            keys: KeySet::default(),
            has_deletions: false,
            scopes: BTreeMap::new(),
            orders: ByKey::default(),
            lines: Vec::new(),
            stored_lines: Vec::new(),
            values: (!columns.is_empty()).then(|| ValueRange::new(table, &columns)),
            repeated: 0,
            deletions: Vec::new(),
            is_scanned: false,
        })
    }

    fn rule_columns(table: &TableSchema, rule: Option<&CoverRule>) -> Vec<Name> {
        let time = table.time.iter().filter(|_| table.parent.is_none());
        rule.map_or_else(|| time.cloned().collect(), |rule| rule.columns(table))
    }

    /// The columns of the files that it reads, besides `_deleted`.
    pub fn columns(&self) -> Vec<Name> {
        let mut columns = self.table.key.clone();
        columns.extend(Self::rule_columns(&self.table, self.rule.as_ref()));
        columns.sort();
        columns.dedup();
        columns
    }

    fn order_columns(&self) -> Option<&[Name]> {
        match &self.rule {
            Some(CoverRule::Orders { columns, .. }) => Some(columns),
            _ => None,
        }
    }

    /// Adds rows of the file with this number. A missing column is null.
    ///
    /// # Errors
    /// Invalid for a column of the wrong type.
    pub fn add_file(&mut self, file: u32, rows: &RecordBatch) -> Result<()> {
        let typed = self
            .typed(rows)
            .map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
        let mut keys = RowKeys::of_columns(&typed, &self.table.key, 0)?;
        self.keys
            .extend((0..typed.num_rows()).filter_map(|row| keys.hash(row)));
        let rows = without_deletions(&typed, DELETED_COLUMN)?;
        self.has_deletions |= rows.num_rows() < typed.num_rows();
        if let Some(values) = &mut self.values {
            let column = Column::named(&rows, values.column.as_str())?;
            (0..rows.num_rows()).for_each(|row| values.add(column.cell(row)));
        }
        let mut keys = RowKeys::of_columns(&rows, &self.table.key, 0)?;
        let orders = self
            .order_columns()
            .map(|names| RowKeys::of_columns(&rows, names, 0));
        let mut orders = orders.transpose()?;
        let scopes = RowKeys::of_columns(&rows, self.table.range_scope(), 0)?;
        let times = self.times(&rows)?;
        for row in 0..rows.num_rows() {
            let Some(key) = keys.hash(row) else { continue };
            if let Some(order) = orders.as_mut().and_then(|orders| orders.hash(row)) {
                self.orders.entry(order).or_default();
                self.lines.push((key, order));
            }
            let Some(dated) = self.dated(key, times.get(row))? else {
                continue;
            };
            let scope = self
                .scopes
                .entry(scopes.scope(row))
                .or_insert_with(|| Scope {
                    values: texts(&rows, self.table.range_scope(), row),
                    ..Scope::default()
                });
            let (first, last) = scope.days.entry(file).or_insert((dated.day, dated.day));
            *first = dated.day.min(*first);
            *last = dated.day.max(*last);
            scope.rows.push(dated);
        }
        Ok(())
    }

    /// [`Self::columns`] of `rows` in their stored types, and `_deleted` if it is among them.
    fn typed(&self, rows: &RecordBatch) -> std::result::Result<RecordBatch, ArrowError> {
        let mut columns: Vec<(String, ArrayRef)> = Vec::new();
        for column in self
            .columns()
            .iter()
            .filter_map(|name| self.table.column(name.as_str()))
        {
            let data_type = tagma_cells::column_data_type(column.column_type);
            let values = match rows.column_by_name(column.name.as_str()) {
                Some(values) => cast(values, &data_type)?,
                None => new_null_array(&data_type, rows.num_rows()),
            };
            columns.push((column.name.to_string(), values));
        }
        let flags = rows
            .column_by_name(DELETED_COLUMN)
            .filter(|_| self.table.accepts_deletions());
        columns.extend(flags.map(|flags| (DELETED_COLUMN.to_owned(), flags.clone())));
        RecordBatch::try_from_iter(columns)
    }

    fn times<'a>(&self, rows: &'a RecordBatch) -> Result<NumberColumn<'a>> {
        NumberColumn::new(rows, self.calendar.as_ref().map(|one| one.time.as_str()))
    }

    fn dated(&self, key: KeyHash, time: Option<i64>) -> Result<Option<DatedKey>> {
        let Some((calendar, time)) = self.calendar.as_ref().zip(time) else {
            return Ok(None);
        };
        let day = calendar.day(time)?;
        Ok(Some(DatedKey { key, day, time }))
    }

    /// Ends the files. The scan then starts with their first day, and goes on until today.
    ///
    /// # Errors
    /// Invalid for a day outside the calendar.
    pub fn end_files(&mut self) -> Result<()> {
        let (Some(calendar), Some(values)) = (&self.calendar, &mut self.values) else {
            return Ok(());
        };
        for (first, last) in self.scopes.values().flat_map(|scope| scope.days.values()) {
            values.add(Cell::Number(calendar.start(*first)?.into()));
            values.add(Cell::Number(
                (calendar.start(self.today.max(*last) + 1)? - 1).into(),
            ));
        }
        Ok(())
    }

    /// The result of the scan.
    pub fn finish(mut self) -> ComparedFiles {
        let mut change = FileChange {
            scopes: Vec::new(),
            rejected: self.facts.rejected,
            has_computed_key: self.table.has_computed_key(),
            has_only_dates: false,
            is_child: self.rule != Some(CoverRule::Dates),
            may_continue_parents: false,
        };
        let mut compared = ComparedFiles::default();
        match self.rule {
            None => {}
            Some(CoverRule::Dates) => {
                compared.covers = true;
                compared.may_be_a_part = self.repeated == 0
                    && self.scopes.values().any(|scope| !scope.stored.is_empty());
                change.has_only_dates = self.table.time_type() == Some(ColumnType::Date);
                for scope in self.scopes.values() {
                    let has_later_days = scope.has_later_days;
                    change.scopes.push(ScopeChange::new(
                        &scope.rows,
                        &self.keys,
                        &scope.stored,
                        has_later_days,
                    ));
                    compared.days.push(scope.span());
                }
                compared
                    .days
                    .sort_by(|one, other| one.values.cmp(&other.values));
            }
            Some(CoverRule::Orders { is_optional, .. }) => {
                compared.covers = self.compare_orders(is_optional, &mut change);
                let lacking = self
                    .orders
                    .values()
                    .filter_map(|order| Some((order.has_repeated_line, order.lacking.as_deref()?)));
                compared.example = lacking
                    .min()
                    .map(|(_, key)| key.to_owned())
                    .unwrap_or_default();
            }
        }
        compared.hold = self.older_export();
        if compared.covers {
            // The rows of an interrupted export look like stored ones, and can hide a reason.
            let is_unclear = self.facts.awaits_cover && change.deleted() > 0;
            let unclear = is_unclear.then_some(Hold::UnusualDeletions);
            compared.hold = compared.hold.or(change.hold()).or(unclear);
            compared.total = change.total();
            compared.added = change.added();
            compared.deleted = change.deleted();
            compared.deletions = std::mem::take(&mut self.deletions);
        } else {
            compared.total = self.repeated as u64;
            compared.added = self.keys.len().saturating_sub(self.repeated) as u64;
        }
        compared
    }

    /// Adds the lines to `change`, and returns whether the files have all lines of their orders.
    fn compare_orders(&self, is_optional: bool, change: &mut FileChange) -> bool {
        let lines = Vec::from_iter(self.lines.iter().map(|(key, order)| {
            let order = &self.orders[order];
            let is_stored = order.has_repeated_line || order.lacking.is_some();
            undated(
                *key,
                if is_stored {
                    REPEATED_ORDER_DAY
                } else {
                    NEW_ORDER_DAY
                },
            )
        }));
        let is_older = self.facts.is_older && self.table.parent.is_some();
        change.scopes.push(ScopeChange::new(
            &lines,
            &self.keys,
            &self.stored_lines,
            is_older,
        ));
        let repeats_most = 2 * change.deleted() < change.total();
        if is_optional {
            // A file that repeats few stored lines may have only the changed ones.
            change.may_continue_parents = change.deleted() > 0 && !repeats_most;
            let has_orders = self.follows_parents || (self.table.parent.is_none() && repeats_most);
            let is_whole = has_orders && change.total() > 0 && !self.has_deletions;
            return is_whole || self.facts.awaits_cover;
        }
        // Rows with dates of their own, such as payments, can be exported by those dates.
        let mut types = self.table.source_columns().map(|column| column.column_type);
        let has_dates = types.any(|one| matches!(one, ColumnType::Date | ColumnType::Timestamp));
        let is_emptied = |order: &Order| order.lacking.is_some() && !order.has_repeated_line;
        let may_continue =
            self.orders.values().any(is_emptied) && !(self.follows_parents && repeats_most);
        change.may_continue_parents =
            change.deleted() > 0 && (has_dates || self.has_deletions || may_continue);
        true
    }

    /// The hold of a file of changes that would overwrite rows, although it looks older than they.
    fn older_export(&self) -> Option<Hold> {
        let table = &self.table;
        let can_overwrite = table.version.is_none() && !table.has_computed_key();
        if !can_overwrite || self.rule == Some(CoverRule::Dates) || self.facts.is_newer {
            return None;
        }
        if self.facts.is_older && self.repeated > 0 {
            return Some(Hold::OlderFile);
        }
        let scope = self.scopes.values().next()?;
        let repeated = scope
            .stored
            .iter()
            .filter(|row| self.keys.contains(&row.key))
            .count();
        let is_whole = repeated >= EXPORT_ROWS_MIN
            && 100 * repeated >= EXPORT_PERCENT_MIN * scope.stored.len();
        (is_whole && scope.has_later_days).then_some(Hold::OlderExport)
    }
}

impl Scope {
    fn span(&self) -> ScopeDays {
        let days = || self.days.values();
        ScopeDays {
            values: self.values.clone(),
            first: days().map(|(first, _)| *first).min().unwrap_or_default(),
            last: days().map(|(_, last)| *last).max().unwrap_or_default(),
        }
    }

    /// Adds a stored row, and returns whether it is on one of the files' days. A date in the future
    /// may be mistyped, and is no sign of a newer export.
    fn add_stored(&mut self, row: DatedKey, today: i32) -> bool {
        let days = || self.days.values();
        let is_within = days().any(|(first, last)| (*first..=*last).contains(&row.day));
        self.has_later_days |= row.day <= today && days().all(|(_, last)| *last < row.day);
        self.stored.extend(is_within.then_some(row));
        is_within
    }
}

impl KeyReader for FileComparison {
    fn next_scan(&mut self) -> Option<KeyScan> {
        let is_first = !std::mem::replace(&mut self.is_scanned, true);
        (is_first && !self.keys.is_empty()).then(|| KeyScan {
            columns: self.columns(),
            within: self.values.as_ref().and_then(|one| one.bounds(&self.table)),
            ..KeyScan::new(self.table.clone(), self.from, ScannedRows::NotOutranked)
        })
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        let stored = StoredRows::decode(rows, &self.table)?;
        let rows = &stored.rows;
        let mut keys = RowKeys::of_columns(rows, &self.table.key, 0)?;
        let order_columns = self
            .order_columns()
            .map(<[Name]>::to_vec)
            .unwrap_or_default();
        let mut orders = RowKeys::of_columns(rows, &order_columns, 0)?;
        let scopes = RowKeys::of_columns(rows, self.table.range_scope(), 0)?;
        let times = self.times(rows)?;
        let mut is_lacking = vec![false; rows.num_rows()];
        for (row, arrival) in stored.arrivals.iter().enumerate() {
            let Some(key) = keys
                .hash(row)
                .filter(|_| range_with(&self.kept, *arrival).is_none())
            else {
                continue;
            };
            let is_repeated = self.keys.contains(&key);
            self.repeated += usize::from(is_repeated);
            let dated = self.dated(key, times.get(row))?;
            if let Some((scope, dated)) = self.scopes.get_mut(&scopes.scope(row)).zip(dated) {
                let is_covered =
                    scope.add_stored(dated, self.today) && self.rule == Some(CoverRule::Dates);
                is_lacking[row] = is_covered && !is_repeated;
            }
            if let Some(order) = orders
                .hash(row)
                .and_then(|order| self.orders.get_mut(&order))
            {
                self.stored_lines.push(undated(key, REPEATED_ORDER_DAY));
                order.has_repeated_line |= is_repeated;
                is_lacking[row] = !is_repeated;
                if !is_repeated && order.lacking.is_none() {
                    order.lacking = Some(texts(rows, &order_columns, row).join(", ").into());
                }
            }
        }
        self.deletions
            .extend(stored.deletions(&self.table, is_lacking)?);
        Ok(())
    }
}

fn undated(key: KeyHash, day: i32) -> DatedKey {
    DatedKey { key, day, time: 0 }
}

/// A row's values in some columns. Null is the empty string.
fn texts(rows: &RecordBatch, columns: &[Name], row: usize) -> Vec<String> {
    let columns = columns
        .iter()
        .filter_map(|name| rows.column_by_name(name.as_str()));
    columns
        .map(|column| array_value_to_string(column, row).unwrap_or_default())
        .collect()
}
