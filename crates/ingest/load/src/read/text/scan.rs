//! The first pass over a text file.

use std::{collections::VecDeque, sync::Arc};

use tagma_client::Progress;
use tagma_core::{
    Message, message,
    schema::{ColumnType, DecimalMark},
};

use super::{Delimiter, RawRecord, TextReader, TextRules, fields, row_text, splitter::RowSplitter};
use crate::{
    LoadError,
    read::{
        layout::footer_rows,
        merged_amounts::MergedAmounts,
        scan::{Rows, Scan, ScanRules, ScannedColumn},
        source::{Digest, Source, open_bytes},
    },
    table::guess::{ColumnObservations, InferenceRules},
};

/// Last rows that can be detected as a footer.
const FOOTER_ROWS_MAX: usize = 12;
/// If no types are inferred, later rows are only looked at where they can change a notation.
const SAMPLE_ROWS: u64 = 1_000;
/// Rows below the header in a full sheet. Spreadsheets drop further rows when they open a file.
const FULL_SHEET_ROWS: u64 = 1_048_575;

/// Reads the whole file once.
///
/// # Errors
/// What makes the file as a whole unfit.
pub(crate) fn scan_text(
    source: &Source,
    rules: &ScanRules,
    progress: &Progress,
) -> Result<Scan, LoadError> {
    let mut digest = Digest::new(open_bytes(source, progress)?);
    let mut reader = TextReader::open(source, &rules.text, &mut digest)?;
    let splitter = RowSplitter::open(&mut reader, &source.path, rules)?;
    let encoding = reader.encoding();
    let mut columns = Columns::new(&splitter, rules);
    // The last rows are held back until it is known whether they are a footer.
    let held_back = rules.text.skip_footer.unwrap_or(FOOTER_ROWS_MAX) + 1;
    let (mut last, mut spare) = (VecDeque::new(), Line::default());
    while let Some((row, record)) = reader.next()? {
        spare.set(
            row,
            record,
            row_text(record, encoding).map_err(|e| e.reason),
        );
        last.push_back(std::mem::take(&mut spare));
        if last.len() > held_back
            && let Some(line) = last.pop_front()
        {
            columns.take(&line);
            spare = line;
        }
    }
    drop(reader);
    let footer = footer(last.make_contiguous(), &splitter.headers, &rules.text);
    let footer = last.split_off(last.len() - footer);
    last.iter().for_each(|line| columns.take(line));
    let (rows, columns) = columns.finish(source);
    let names = splitter.columns.iter().map(|column| column.name.clone());
    let fields = names.zip(splitter.positions()).collect();
    let is_full = rows.all == FULL_SHEET_ROWS && source.answer.is_none();
    let full = is_full.then(|| {
        message!(
            "full_sheet",
            "the file has exactly as many rows as a sheet can hold, so a spreadsheet may have \
             dropped the rest: compare the row count with the source"
        )
    });
    let scan = Scan::new(source, digest.hex(), rows.all, columns);
    Ok(Scan {
        spelling: rules.text.spelling,
        notes: rows.judge(source, encoding)?,
        decisions: describe_footer(&footer).into_iter().chain(full).collect(),
        merged: MergedAmounts::new(Arc::clone(&source.cells.merged), fields),
        excluded: splitter.excluded,
        ..scan
    })
}

/// A copy of a record.
#[derive(Default)]
struct Line {
    row: u64,
    text: String,
    /// Why the record is not text.
    error: Option<Message>,
    is_undecodable: bool,
    is_ended: bool,
}

impl Line {
    fn set(&mut self, row: u64, record: RawRecord<'_>, text: Result<&str, Message>) {
        self.row = row;
        self.is_ended = record.is_ended;
        self.is_undecodable = text.is_err() && record.too_long.is_none() && !record.is_unclosed;
        self.text.clear();
        self.error = text.map(|text| self.text.push_str(text)).err();
    }
}

/// How many of the last lines are a footer.
fn footer(last: &[Line], headers: &[String], rules: &TextRules) -> usize {
    match rules.skip_footer {
        Some(rows) => return rows.min(last.len()),
        None if !rules.detects => return 0,
        None => {}
    }
    let readable = last.iter().rev().take_while(|line| line.error.is_none());
    let mut rows: Vec<Vec<String>> = readable
        .map(|line| {
            let mut row = Vec::new();
            fields::split(&line.text, &rules.dialect, &mut row);
            row.into_iter().map(String::from).collect()
        })
        .collect();
    let previous = (rows.len() > FOOTER_ROWS_MAX).then(|| rows.pop()).flatten();
    rows.reverse();
    footer_rows(headers, &rows, previous.as_deref())
}

fn describe_footer(footer: &VecDeque<Line>) -> Option<Message> {
    let start: String = footer.front()?.text.chars().take(40).collect();
    Some(match footer.len() {
        1 => message!(
            "skipped_footer",
            "skipped the last row, a footer that starts `{start}` (--skip-footer)",
            start
        ),
        rows => message!(
            "skipped_footer",
            "skipped the last {rows} rows, a footer that starts `{start}` (--skip-footer)",
            rows,
            start
        ),
    })
}

/// Whether a line has a point between digits.
fn has_point(line: &str) -> bool {
    let bytes = line.as_bytes();
    let is_digit = |at: usize| bytes.get(at).is_some_and(u8::is_ascii_digit);
    memchr::memchr_iter(b'.', bytes).any(|at| is_digit(at.wrapping_sub(1)) && is_digit(at + 1))
}

/// The rows so far, and what their values look like.
struct Columns<'a> {
    splitter: &'a RowSplitter,
    infers: bool,
    rows: Rows,
    looks: Vec<ColumnObservations>,
    /// `None`: the column is no longer looked at.
    rules: Vec<Option<InferenceRules>>,
    is_looking: bool,
    /// In comma-delimited text, a number with a comma is quoted.
    looks_at_quoted: bool,
    /// Whether a later `1.200` would be ambiguous, because the sample shows no decimal point.
    looks_at_points: bool,
    /// Whether the decimal places of every row matter.
    widens: bool,
}

impl<'a> Columns<'a> {
    fn new(splitter: &'a RowSplitter, rules: &ScanRules) -> Self {
        let look_rules = splitter.columns.iter().map(|column| InferenceRules {
            is_time: Some(&column.name) == rules.time.as_ref(),
            spelling: rules.text.spelling,
        });
        Self {
            splitter,
            infers: rules.infers,
            rows: Rows::default(),
            looks: vec![ColumnObservations::default(); splitter.columns.len()],
            rules: look_rules.map(Some).collect(),
            is_looking: true,
            looks_at_quoted: rules.text.dialect.delimiter == Delimiter::default(),
            looks_at_points: rules.text.detects,
            widens: rules.table.widens,
        }
    }

    fn take(&mut self, line: &Line) {
        if line.row == SAMPLE_ROWS && !self.infers {
            self.end_sample();
        }
        let has_comma = || match self.looks_at_quoted {
            true => line.text.contains('"'),
            false => line.text.contains(','),
        };
        let is_looking =
            self.is_looking || has_comma() || self.looks_at_points && has_point(&line.text);
        let outcome = match &line.error {
            Some(reason) => Err(super::wrong_text::row_reason(reason)),
            None if is_looking || !self.rows.has_good() || !line.is_ended => self.see(line),
            None => Ok(()),
        };
        self.rows.count(line.row, line.is_undecodable, outcome);
        self.rows.is_ended = line.is_ended;
    }

    /// From here on, only columns without a known notation and numbers are looked at.
    fn end_sample(&mut self) {
        use ColumnType::{Decimal, Float, Int};
        self.is_looking = false;
        let mut marks = self.looks.iter().map(|l| l.evidence().decimal_mark());
        self.looks_at_points &= !marks.any(|mark| mark == Some(DecimalMark::Point));
        self.looks_at_points |= self.widens;
        for (rules, looks) in self.rules.iter_mut().zip(&self.looks) {
            let found = looks.guess().map(|guess| guess.column_type);
            let is_open = found.is_none() || looks.is_undecided();
            self.is_looking |= is_open;
            let is_numeric = matches!(found, Some(Int | Decimal { .. } | Float))
                || (self.widens && looks.is_mostly_numbers());
            *rules = rules.filter(|_| is_open || is_numeric);
        }
    }

    /// Rows that are wrong as a whole say nothing about types.
    fn see(&mut self, line: &Line) -> Result<(), Message> {
        let fields = self.splitter.split(&line.text)?;
        let columns = self.looks.iter_mut().zip(&self.rules);
        for (value, (looks, rules)) in self.splitter.values(&fields).zip(columns) {
            if let (Some(value), Some(rules)) = (value, rules) {
                looks.see(value, line.row, *rules);
            }
        }
        Ok(())
    }

    /// The types that a database declares take precedence over the values.
    fn finish(self, source: &Source) -> (Rows, Vec<ScannedColumn>) {
        let types = source.answer.as_deref();
        let mut columns = Vec::new();
        let named = self.splitter.columns.iter().zip(self.splitter.positions());
        for ((header, field), looks) in named.zip(self.looks) {
            let mut column = ScannedColumn::guessed(header.clone(), None, looks);
            column.cell_types = source.cells.types.get(field).copied().unwrap_or_default();
            columns.push(match types.and_then(|types| *types.get(field)?) {
                Some(declared) => column.with_type(declared),
                None => column,
            });
        }
        (self.rows, columns)
    }
}
