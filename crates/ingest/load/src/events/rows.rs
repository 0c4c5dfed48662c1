//! Builds one write from the records of several requests.

use std::borrow::Cow;

use arrow::{
    array::{AsArray, BooleanArray, RecordBatch},
    compute::filter_record_batch,
    datatypes::TimestampMicrosecondType,
};
use serde_json::Map;
use tagma_cells::{CellRules, ColumnBuilder, Spelling};
use tagma_core::{
    schema::{CLEAR_COLUMN, ColumnType, Name, NewColumn, TableKind, TableSchema},
    time::{TimestampText, Zone, parse_timestamp, print_timestamp},
};

use super::{
    clock::{Clock, corrected},
    message::Scope,
    records::{Key, Records, Value},
    rejected::stored_text,
    tables::{EventTable, ORIGINAL_TIME, RECEIVED_AT, TIME},
};

/// A float holds every whole number up to this one.
const FLOAT_EXACT_MAX: u64 = 1 << 53;

/// A message that becomes a dead letter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RejectedEvent {
    /// What is wrong with it.
    pub reason: String,
    /// The row as JSON, which can be replayed; or the message, if it could not be converted.
    pub original: String,
}

/// The content of one write.
pub struct EventWrite {
    /// The valid rows, if there are any.
    pub rows: Option<RecordBatch>,
    /// The dead letters.
    pub rejected: Vec<RejectedEvent>,
    /// For each request, the number of values that are stored in a column for unparsed values.
    pub unparsed: Vec<u64>,
    /// Columns for unparsed values and original times that the table lacks. Add them and build
    /// the write again: a message whose unparsed value has no column is a dead letter.
    pub missing: Vec<NewColumn>,
}

/// The rows of one write.
pub struct EventRows<'t> {
    table: &'t TableSchema,
    zone: Zone,
    received_at: String,
    /// Only the columns that are used.
    columns: Vec<Column>,
    is_valid: Vec<bool>,
    write: EventWrite,
}

struct Column {
    name: Name,
    builder: ColumnBuilder,
    rows: usize,
    /// The table's column for the values that do not fit this one.
    unparsed: Option<Name>,
}

/// What happens to the values of a key.
#[derive(Clone, Copy)]
enum Action {
    Store(usize),
    Clear,
    Ignore,
    Reject,
}

impl Column {
    /// Sets the value of a row, unless it has one. Returns whether it did.
    fn set(&mut self, row: usize, text: &str) -> Result<bool, String> {
        let column_type = self.builder.rules().column_type;
        if self.rows > row || (text.is_empty() && column_type != ColumnType::Text) {
            return Ok(false);
        }
        self.pad(row);
        self.rows += 1;
        let appended = if column_type == ColumnType::Float && is_code(text) {
            self.builder.append_null();
            Err("a float would not keep all digits of the value".into())
        } else {
            self.builder.append(text)
        };
        appended.map_err(|why| format!("column `{}`: {why}", self.name))?;
        Ok(true)
    }

    fn pad(&mut self, rows: usize) {
        (self.rows..rows).for_each(|_| self.builder.append_null());
        self.rows = rows;
    }
}

/// Whether a number has digits that a float would lose: a long order number, or the zeros of
/// `007`. The few long numbers that a float does hold count too, so that all are in one column.
fn is_code(text: &str) -> bool {
    let digits = text.trim().trim_start_matches(['-', '+']);
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    if whole.len() < 2 || !whole.bytes().all(|byte| byte.is_ascii_digit()) {
        return false;
    }
    let is_exact = whole.parse().is_ok_and(|n: u64| n <= FLOAT_EXACT_MAX);
    !is_exact || (whole.starts_with('0') && fraction.is_empty())
}

impl<'t> EventRows<'t> {
    /// `zone` applies to times without an offset. `received_us` is in Unix microseconds.
    pub fn new(table: &'t TableSchema, zone: Zone, received_us: i64) -> Self {
        Self {
            table,
            zone,
            received_at: print_timestamp(received_us),
            columns: Vec::new(),
            is_valid: Vec::new(),
            write: EventWrite {
                rows: None,
                rejected: Vec::new(),
                unparsed: Vec::new(),
                missing: Vec::new(),
            },
        }
    }

    /// Appends the records of one request.
    pub fn append(&mut self, records: &Records) {
        let actions: Vec<Action> = records.keys.iter().map(|key| self.action(key)).collect();
        let times = [TIME, RECEIVED_AT].map(|name| self.column(name));
        let mut unparsed = 0;
        for record in &records.records {
            let values = match &record.values {
                Ok(values) => values,
                Err(rejected) => {
                    self.write.rejected.push(RejectedEvent {
                        reason: rejected.reason.clone(),
                        original: stored_text(self.table, &rejected.original),
                    });
                    continue;
                }
            };
            let row = self.is_valid.len();
            let time = self.correct_time(row, records, values, &record.clock);
            let mut outcome = self.fill(row, records, values, &actions);
            for column in times.into_iter().flatten() {
                let set = self.columns[column].set(row, &self.received_at);
                outcome = outcome.and_then(|unparsed| set.map(|_| unparsed));
            }
            self.is_valid.push(outcome.is_ok());
            match outcome {
                Ok(count) => unparsed += count,
                Err(reason) => {
                    let original = self.original(records, values, &actions, time);
                    self.write.rejected.push(RejectedEvent { reason, original });
                }
            }
        }
        self.write.unparsed.push(unparsed);
    }

    /// The write with all appended records.
    pub fn finish(mut self) -> EventWrite {
        if !self.is_valid.contains(&true) {
            return self.write;
        }
        let rows = self.is_valid.len();
        let columns = self.columns.iter_mut().map(|column| {
            column.pad(rows);
            (column.name.to_string(), column.builder.finish(), true)
        });
        let batch = RecordBatch::try_from_iter_with_nullable(columns)
            .and_then(|all| filter_record_batch(&all, &BooleanArray::from(self.is_valid)))
            .expect("a checked table has a time column, and all columns have the same length");
        self.write.rows = Some(batch);
        self.write
    }

    /// Sets and returns the time of a row whose sender's clock is wrong.
    fn correct_time(
        &mut self,
        row: usize,
        records: &Records,
        values: &[Value],
        clock: &Clock,
    ) -> Option<String> {
        let is_event = records.table() == EventTable::Events;
        let sent_at = match clock {
            Clock::Server if is_event => return None,
            // A trait with a future time would override all changes until then.
            Clock::Server => None,
            Clock::Device { sent_at } => sent_at.as_deref(),
        };
        let mut values = values.iter();
        let (_, range) = values.find(|(key, _)| records.keys[*key].column.name.as_str() == TIME)?;
        let original = self.instant(&records.text[range.clone()])?;
        let sent = sent_at.and_then(|text| self.instant(text));
        let time = corrected(original, sent, records.arrived_us);
        if time == original {
            return None;
        }
        let (time, column) = (print_timestamp(time), self.column(TIME)?);
        self.columns[column].set(row, &time).ok()?;
        if is_event {
            self.keep_original_time(row, original);
        }
        Some(time)
    }

    fn keep_original_time(&mut self, row: usize, original: i64) {
        if let Some(column) = self.column(ORIGINAL_TIME) {
            // A user's column of another type stays null.
            let _unfit = self.columns[column].set(row, &print_timestamp(original));
        } else if self.table.add_columns {
            self.require(Name::new(ORIGINAL_TIME).ok().map(|name| NewColumn {
                name,
                column_type: ColumnType::Timestamp,
                display_name: None,
                is_personal: false,
            }));
        }
    }

    /// Unix microseconds, read as the time column reads them.
    fn instant(&self, text: &str) -> Option<i64> {
        if let Ok(TimestampText::Instant(micros)) = parse_timestamp(text) {
            return Some(micros);
        }
        let mut builder = ColumnBuilder::new(self.rules(TIME, ColumnType::Timestamp));
        builder.append(text).ok()?;
        let times = builder.finish();
        let mut times = times.as_primitive::<TimestampMicrosecondType>().iter();
        times.next().flatten()
    }

    /// Returns the number of unparsed values.
    fn fill(
        &mut self,
        row: usize,
        records: &Records,
        values: &[Value],
        actions: &[Action],
    ) -> Result<u64, String> {
        let clears = self.table.kind == TableKind::Attributes;
        let clears = clears && self.table.column(CLEAR_COLUMN).is_some();
        let (mut cleared, mut unparsed, mut outcome) = (Vec::<Cow<'_, str>>::new(), 0, Ok(()));
        for (key, range) in values {
            let Key { scope, column } = &records.keys[*key];
            let (name, text) = (&column.name, &records.text[range.clone()]);
            match actions[*key] {
                Action::Store(column) => match self.columns[column].set(row, text) {
                    // An earlier unparsed value is outdated.
                    Ok(true) if clears => {
                        let outdated = self.columns[column].unparsed.as_ref();
                        cleared.extend(outdated.map(|name| name.to_string().into()));
                    }
                    Ok(_) => {}
                    Err(reason) if *scope == Scope::Standard => return Err(reason),
                    // As every invalid identifier, it counts as absent.
                    Err(_) if self.identifier(name.as_str()).is_some() => {}
                    Err(_) if self.set_unparsed(row, column, text) => unparsed += 1,
                    // The other values may need columns too.
                    Err(reason) => outcome = outcome.and(Err(reason)),
                },
                Action::Clear => {
                    cleared.push(name.as_str().into());
                    cleared.extend(
                        self.unparsed_column(name)
                            .map(|name| String::from(name).into()),
                    );
                }
                Action::Ignore => {}
                Action::Reject => {
                    return Err(format!(
                        "key `{name}` is not a column of the table and cannot be added: its name \
                         is reserved or invalid, the table has too many columns, or the column \
                         would break a tag"
                    ));
                }
            }
        }
        outcome?;
        if !cleared.is_empty() {
            let column = self.column(CLEAR_COLUMN);
            let column =
                column.ok_or("to unset values, the table needs the column `_clear: text`")?;
            self.columns[column].set(row, &cleared.join(","))?;
        }
        Ok(unparsed)
    }

    /// Stores a value that does not fit `column`. Returns false if there is no place for it.
    fn set_unparsed(&mut self, row: usize, column: usize, text: &str) -> bool {
        let Column { name, unparsed, .. } = &self.columns[column];
        // Without its key or version, a row would replace the wrong rows.
        if self.table.structural_columns().any(|other| other == name) {
            return false;
        }
        let Some(unparsed) = unparsed.clone() else {
            self.require(NewColumn::unparsed(name));
            return false;
        };
        let column = self.column(unparsed.as_str());
        column.is_some_and(|column| self.columns[column].set(row, text) == Ok(true))
    }

    fn require(&mut self, column: Option<NewColumn>) {
        let missing = &mut self.write.missing;
        let is_new = |new: &NewColumn| !self.table.accepts(&new.name) && !missing.contains(new);
        let column = column.filter(is_new);
        missing.extend(column);
    }

    fn unparsed_column(&self, name: &Name) -> Option<Name> {
        let wanted = NewColumn::unparsed(name)?;
        let found = self.table.column(wanted.name.as_str())?;
        (found.column_type == wanted.column_type).then_some(wanted.name)
    }

    fn original(
        &self,
        records: &Records,
        values: &[Value],
        actions: &[Action],
        corrected_time: Option<String>,
    ) -> String {
        let mut row = Map::new();
        row.extend(corrected_time.map(|time| (TIME.to_owned(), time.into())));
        for (key, range) in values {
            let value = match actions[*key] {
                Action::Ignore => continue,
                _ if range.is_empty() => continue,
                Action::Clear => serde_json::json!({"$clear": true}),
                Action::Store(_) | Action::Reject => records.text[range.clone()].into(),
            };
            row.entry(records.keys[*key].column.name.as_str())
                .or_insert(value);
        }
        for name in [TIME, RECEIVED_AT] {
            row.entry(name)
                .or_insert_with(|| self.received_at.as_str().into());
        }
        serde_json::Value::Object(row).to_string()
    }

    fn action(&mut self, key: &Key) -> Action {
        let name = key.column.name.as_str();
        let otherwise = match key.scope {
            Scope::Unset if self.table.column(name).is_some() => return Action::Clear,
            Scope::Unset => return Action::Ignore,
            Scope::Identifier if self.identifier(name).is_none() => return Action::Ignore,
            Scope::Property if self.table.add_columns => Action::Reject,
            _ => Action::Ignore,
        };
        self.column(name).map_or(otherwise, Action::Store)
    }

    fn identifier(&self, name: &str) -> Option<&'t Name> {
        let mut columns = self.table.identifiers.iter().map(|(_, column)| column);
        columns.find(|column| column.as_str() == name)
    }

    /// The position of a column in `columns`; `None` if the table does not have it.
    fn column(&mut self, name: &str) -> Option<usize> {
        let mut used = self.columns.iter();
        if let Some(known) = used.position(|one| one.name.as_str() == name) {
            return Some(known);
        }
        let stored = self.table.column(name);
        let column_type = stored.map_or(ColumnType::Text, |one| one.column_type);
        let name = stored.map(|one| &one.name).or(self.identifier(name))?;
        self.columns.push(Column {
            name: name.clone(),
            builder: ColumnBuilder::new(self.rules(name.as_str(), column_type)),
            rows: 0,
            unparsed: self.unparsed_column(name),
        });
        Some(self.columns.len() - 1)
    }

    fn rules(&self, name: &str, column_type: ColumnType) -> CellRules {
        CellRules {
            column_type,
            zone: self.zone,
            has_compact_dates: name == TIME,
            is_identifier: self.identifier(name).is_some(),
            spelling: Spelling::default(),
        }
    }
}
