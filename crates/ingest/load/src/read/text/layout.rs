//! Detects the delimiter, the header rows and the exporter's marks from the first rows of a text.

use std::collections::BTreeMap;

use tagma_client::Progress;
use tagma_core::{Message, message};

use super::{Delimiter, Dialect, TextReader, TextRules, fields, row_text, unwrap::unwrapped};
use crate::read::{
    layout::{self, Layout},
    source::{Source, open_bytes},
};

const SAMPLE_ROWS: usize = 100;
const SAMPLE_BYTES: usize = 1 << 20;
/// Of a row of units or descriptions that is shown.
const UNITS_CHARS_MAX: usize = 80;
const DELIMITERS: [&str; 5] = [",", ";", "\t", "|", "，"];

type Rows = Vec<Vec<String>>;

impl TextRules {
    /// The rules with the delimiter that divides the first rows evenly, if the current one does
    /// not. That happens when the first line is a title.
    pub(crate) fn with_even_delimiter(mut self, source: &Source) -> Self {
        let rows = sample(source, &self);
        let mut best = evenness(&rows);
        if best.0 * 2 > rows.len() && rows[0].len() == best.1 {
            return self;
        }
        for delimiter in DELIMITERS {
            let dialect = Dialect {
                delimiter: Delimiter::Text(delimiter.to_owned()),
                ..self.dialect.clone()
            };
            let other = Self {
                dialect,
                ..self.clone()
            };
            let rows = sample(source, &other);
            let found = evenness(&rows);
            if found > best && rows[layout::detect(&rows).skip].len() == found.1 {
                (best, self) = (found, other);
            }
        }
        self
    }

    /// The rules with the marks around values and, if `finds_header`, the rows above the data.
    pub(crate) fn with_layout(mut self, source: &Source, finds_header: bool) -> Self {
        let rows = sample(source, &self);
        let mut above = usize::from(self.has_heading);
        if finds_header && !rows.is_empty() {
            let found = layout::detect(&rows);
            above = found.skip + found.header_rows;
            if above > 1 {
                self.decisions.extend(describe(&found));
                self.layout = Some(found);
            }
        }
        let mut data = rows.get(above..).unwrap_or_default();
        if let Some((first, below)) = data.split_first()
            && self.has_heading
            && let Some(decision) = skipped_below_header(first, below)
        {
            self.decisions.push(decision);
            (self.has_units_row, data) = (true, below);
        }
        let (_, width) = evenness(data);
        self.marks = (0..width.max(1)).map(|at| mark_of(data, at)).collect();
        let is_wrapped = |row: &Vec<String>| {
            let mut values = row.iter().zip(&self.marks);
            values.any(|(value, mark)| unwrapped(value, *mark) != value)
        };
        if data.iter().any(is_wrapped) {
            let decision = message!(
                "removed_padding",
                "removed the padding or the exporter's marks around values"
            );
            self.decisions.push(decision);
        }
        self
    }
}

/// The decision to skip `first`, if it describes the rows `below` it.
fn skipped_below_header(first: &[String], below: &[Vec<String>]) -> Option<Message> {
    let cells = first.iter().map(|cell| cell.trim());
    let cells: Vec<&str> = cells.filter(|cell| !cell.is_empty()).collect();
    let shown: String = cells.join(", ").chars().take(UNITS_CHARS_MAX).collect();
    if layout::is_description_row(first, below) {
        return Some(message!(
            "skipped_descriptions",
            "skipped a row of descriptions below the header: `{labels}` (--no-detect)",
            labels = shown
        ));
    }
    layout::is_units_row(first, below).then(|| {
        message!(
            "skipped_units",
            "skipped a row of units below the header: `{units}` (--no-detect)",
            units = shown
        )
    })
}

fn describe(layout: &Layout) -> impl Iterator<Item = Message> {
    let title = match layout.skip {
        0 => None,
        1 => Some(message!(
            "skipped_title",
            "skipped 1 row above the header (--skip-rows)",
            rows = 1
        )),
        rows => Some(message!(
            "skipped_title",
            "skipped {rows} rows above the header (--skip-rows)",
            rows
        )),
    };
    let joined =
        (layout.header_rows > 1).then(|| message!("joined_header", "joined two header rows"));
    title.into_iter().chain(joined)
}

/// The first rows, up to one that cannot be read. The scan reports that one.
fn sample(source: &Source, rules: &TextRules) -> Rows {
    let input = open_bytes(source, &Progress::hidden());
    let Ok(mut reader) = input.and_then(|input| TextReader::open(source, rules, input)) else {
        return Vec::new();
    };
    let encoding = reader.encoding();
    let (mut rows, mut bytes) = (Rows::new(), 0);
    while rows.len() < SAMPLE_ROWS
        && bytes < SAMPLE_BYTES
        && let Ok(Some((_, record))) = reader.next()
        && let Ok(text) = row_text(record, encoding)
    {
        bytes += text.len();
        let mut row = Vec::new();
        fields::split(text, &rules.dialect, &mut row);
        rows.push(row.into_iter().map(String::from).collect());
    }
    rows
}

/// How many rows have the most common number of fields above 1, and that number.
fn evenness(rows: &[Vec<String>]) -> (usize, usize) {
    let mut by_width = BTreeMap::new();
    for row in rows.iter().filter(|row| row.len() > 1) {
        *by_width.entry(row.len()).or_insert(0) += 1;
    }
    let counts = by_width.into_iter().map(|(width, count)| (count, width));
    counts.max().unwrap_or_default()
}

/// The backtick or apostrophe that precedes nearly all values of a column.
fn mark_of(rows: &[Vec<String>], column: usize) -> Option<char> {
    let values = rows.iter().filter_map(|row| Some(row.get(column)?.trim()));
    let values: Vec<&str> = values.filter(|value| !value.is_empty()).collect();
    ['`', '\''].into_iter().find(|mark| {
        let rests = values.iter().filter_map(|value| value.strip_prefix(*mark));
        // Two marks are quotes.
        let marked = rests.filter(|rest| !rest.contains(*mark)).count();
        let least = if *mark == '`' { 1 } else { 2 };
        marked >= least && marked * 2 >= values.len()
    })
}
