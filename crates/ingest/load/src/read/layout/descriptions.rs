//! Finds a row of descriptions between the header and the data, such as Chinese labels below
//! English column names.

use std::collections::HashSet;

use super::{
    cell::{Kind, at, is_common_header, kind},
    header::usual_kind,
};
use crate::read::header_words::{Meaning, names_a_date};

/// How a record says that it lacks a value, as in `no phone` or `未付款`.
const NEGATIONS: [&str; 9] = [
    "no ", "not ", "unknown", "missing", "无", "未", "暂无", "没", "待",
];

/// Whether `row`, the first below the header, has a label for each column of the rows `below` it.
///
/// Nothing in it may be a value or occur again. That also holds for a record with words in place
/// of its numbers, so the labels must read as the names of columns too.
pub(crate) fn is_description_row(row: &[String], below: &[Vec<String>]) -> bool {
    let body: Vec<&[String]> = below.iter().map(Vec::as_slice).collect();
    let mut labels = HashSet::new();
    let mut names = 0;
    let mut above_values = 0;
    let mut has_name_above_values = false;
    for column in 0..row.len() {
        let cell = at(row, column);
        let usual = usual_kind(&body, column);
        let is_label = match kind(cell) {
            Kind::Missing if usual == Kind::Missing => continue,
            Kind::Word => true,
            // `近30天消费` and `Address line 1`, unlike `C1001`.
            Kind::Code => usual != Kind::Code && (!cell.is_ascii() || cell.contains(' ')),
            Kind::Missing | Kind::Number | Kind::Date | Kind::Email => false,
        };
        let recurs = body.iter().any(|other| at(other, column) == cell);
        if !is_label || recurs || !labels.insert(cell) {
            return false;
        }
        let is_name = is_column_name(cell);
        let is_above_values = !matches!(usual, Kind::Missing | Kind::Word);
        names += usize::from(is_name);
        above_values += usize::from(is_above_values);
        has_name_above_values |= is_name && is_above_values;
    }
    has_name_above_values && names >= 2 && (above_values >= 2 || names == labels.len())
}

fn is_column_name(cell: &str) -> bool {
    let lower = cell.to_lowercase();
    let is_negation = NEGATIONS.iter().any(|start| lower.starts_with(start));
    let is_known = is_common_header(cell) || names_a_date(cell);
    !is_negation && (is_known || Meaning::of(cell) != Meaning::Unknown)
}
