//! The digest of how a file is read: with its content, it is what a load is known by.
//!
//! A function of the rules and of the file's own columns only, so that a table made by the first
//! load and found by the second one gives the same digest.

use std::collections::BTreeSet;

use encoding_rs::Encoding;
use serde::Serialize;
use tagma_cells::DateOrder;
use tagma_core::schema::ColumnType;

use super::{plan::FilePlan, target::Target};
use crate::{
    Format,
    read::{scan::Scan, text::TextRules},
};

/// Field order is part of the digest: add at the end, never change. What is added is left out of
/// the digest where it says the usual, so that older loads are known by theirs.
#[derive(Serialize)]
struct Mapping<'a> {
    delimiter: String,
    ids: Vec<(&'a str, &'a str)>,
    time: Option<&'a str>,
    event: Option<&'a str>,
    columns: Vec<(&'a str, String)>,
    null: &'a str,
    timezone: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<Unusual<'a>>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    null_clears: bool,
    #[serde(skip_serializing_if = "str::is_empty")]
    partition: &'a str,
    /// An interrupted load of a version that counted this row must not be resumed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    units_row: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    merged_amounts: bool,
}

/// How text is read where that is not the usual way.
#[derive(Serialize, Default, PartialEq)]
struct Unusual<'a> {
    encoding: Option<&'a str>,
    quote: Option<String>,
    escape: Option<u8>,
    nulls: &'a [String],
    no_heading: bool,
    skip_rows: u64,
    decimal_comma: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    thousands: Option<char>,
    #[serde(skip_serializing_if = "Option::is_none")]
    date_order: Option<&'a str>,
}

/// Hex digest of the mapping, by the types that columns had at first. Compression is no part of it:
/// `x.csv` and `x.csv.gz` say the same.
pub(crate) fn digest(scan: &Scan, target: &Target, plan: &FilePlan, null_clears: bool) -> String {
    let rules = &scan.rules.text;
    let table = &target.table;
    let ids = table
        .identifiers
        .iter()
        .map(|(id, column)| (id.as_str(), column.as_str()));
    // Priorities may change, and do not change what a row says.
    let mut ids: BTreeSet<_> = ids.collect();
    // A file that was loaded before the table gained an identifier must still be recognized.
    for (id, column) in &target.added_identifiers {
        ids.remove(&(id.as_str(), column.as_str()));
    }
    // Whether the table has a partition's column does not change which rows are loaded.
    let columns = plan.columns.iter();
    let columns = columns.filter(|c| !scan.partition_values.contains_key(&c.name));
    let columns = columns.map(|c| {
        let first = target.first_types.get(c.name.as_str()).cloned();
        let known_by = first.unwrap_or_else(|| c.rules.column_type.to_string());
        (c.name.as_str(), known_by)
    });
    let json = rules.for_json();
    let (delimiter, null, text) = match scan.format {
        // A sheet and the same text in a file are one load.
        Format::Text | Format::Workbook => {
            let null = rules.dialect.nulls.first().map_or("", String::as_str);
            (rules.dialect.delimiter.to_string(), null, unusual(rules))
        }
        Format::Json => ("ndjson".to_owned(), "", unusual(&json)),
        Format::Parquet => ("parquet".to_owned(), "", None),
    };
    let mapping = Mapping {
        delimiter,
        ids: ids.into_iter().collect(),
        time: table.time.as_ref().map(|name| name.as_str()),
        event: table.event.as_ref().map(|name| name.as_str()),
        columns: columns.collect(),
        null,
        timezone: zone_of_timestamps(plan, target),
        text,
        null_clears,
        partition: &scan.partition,
        units_row: rules.has_units_row,
        merged_amounts: scan.merged.is_used(),
    };
    let text = serde_json::to_vec(&mapping).expect("texts and lists are always JSON");
    blake3::hash(&text).to_hex().to_string()
}

fn unusual(rules: &TextRules) -> Option<Unusual<'_>> {
    let dialect = &rules.dialect;
    let quote = match dialect.quote {
        Some(b'"') => None,
        Some(quote) => Some(char::from(quote).to_string()),
        None => Some("none".to_owned()),
    };
    let unusual = Unusual {
        encoding: rules.encoding.map(Encoding::name),
        quote,
        escape: dialect.escape,
        nulls: dialect.nulls.get(1..).unwrap_or_default(),
        no_heading: !rules.has_heading,
        skip_rows: rules.skip_rows,
        decimal_comma: rules.spelling.decimal_comma,
        thousands: rules.spelling.thousands,
        date_order: rules.spelling.date_order.map(DateOrder::name),
    };
    Some(unusual).filter(|unusual| *unusual != Unusual::default())
}

/// The zone matters where there are timestamps, also those since widened to text; else it is empty.
fn zone_of_timestamps(plan: &FilePlan, target: &Target) -> &'static str {
    let timestamp = plan.columns.iter().find(|column| {
        let first = target.first_types.get(column.name.as_str());
        let first = first.and_then(|text| ColumnType::named(text));
        first.unwrap_or(column.rules.column_type) == ColumnType::Timestamp
    });
    timestamp.map_or("", |column| column.rules.zone.name())
}
