//! Converts a verified request to rows, with versions that order equal times and deletions.

use std::borrow::Cow;

use arrow::{array::AsArray, datatypes::TimestampMicrosecondType};
use serde_json::Value as Json;
use tagma_cells::{CellRules, ColumnBuilder, Members};
use tagma_client::Failure;
use tagma_core::{
    message,
    schema::{Column, ColumnType, DELETED_COLUMN, Name, TableSchema},
    time::{MICROS_PER_SECOND, Zone, print_timestamp},
};

use super::{
    fields::{Fields, checked_json, records, text},
    settings::{Change, WebhookSource},
};
use crate::connector::InboundRequest;

/// Maximum size of the rows of one request. Each can repeat a field of the body.
const ROWS_BYTES_MAX: usize = 4 << 20;

/// The version of a deletion that nothing undoes.
const FINAL_TIME: &str = "\"2200-01-01T00:00:00Z\"";

/// The maximum that an event's time adds to a version. A deletion adds 1 more, within the second.
const TIE_BREAK_MICROS_MAX: i64 = MICROS_PER_SECOND - 2;

/// The column that ranks the rows of one key.
pub(super) fn version_column(table: &TableSchema) -> Option<&Column> {
    table.column(table.rank_column()?.as_str())
}

/// The columns that a row can have.
pub(super) fn column_names(table: &TableSchema) -> Vec<&Name> {
    let mut names = Vec::from_iter(table.source_columns().map(|column| &column.name));
    for (_, column) in &table.identifiers {
        if !names.contains(&column) {
            names.push(column);
        }
    }
    names
}

/// One JSON object for each record whose event is not ignored.
pub(super) fn convert(
    source: &WebhookSource,
    request: &InboundRequest,
    table: &TableSchema,
    zone: Zone,
) -> Result<Vec<String>, Failure> {
    let json = checked_json(&request.body)?;
    let body = Vec::from_iter(Members::of(json));
    let names = column_names(table);
    let mut rows = Vec::new();
    let mut bytes = 0;
    for record in records(json, source.records.as_deref())? {
        let fields = Fields {
            request,
            body: &body,
            record: Members::of(record).collect(),
        };
        let change = change_of(source, &fields)?;
        if change == Change::Ignore {
            continue;
        }
        let mut members = Vec::new();
        let version = version_column(table);
        for &name in &names {
            let mut value = fields.get(source.path(name));
            if let Some(column) = version.filter(|column| column.name == *name) {
                value = ranked_version(source, &fields, change, column, value, zone)?;
            }
            // An object would become further columns, and leave this one null without an error.
            if let Some(object) = value.as_deref().filter(|value| value.starts_with('{')) {
                let column = table.column(name.as_str());
                if column.is_some_and(|column| column.column_type != ColumnType::Text) {
                    value = Some(Cow::Owned(Json::from(object).to_string()));
                }
            }
            members.extend(value.map(|value| format!("\"{name}\":{value}")));
        }
        if change == Change::Delete {
            members.push(format!("\"{DELETED_COLUMN}\":true"));
        }
        let row = format!("{{{}}}", members.join(","));
        bytes += row.len();
        if bytes > ROWS_BYTES_MAX {
            return Err(Failure::invalid(message!(
                "webhook_rows_too_large",
                "the rows of one request must have at most 4 MiB: send fewer records"
            )));
        }
        rows.push(row);
    }
    Ok(rows)
}

fn change_of(source: &WebhookSource, fields: &Fields<'_>) -> Result<Change, Failure> {
    let Some(path) = source.event_path() else {
        return Ok(Change::Write);
    };
    match fields.get(path) {
        Some(event) => Ok(source.change(&text(&event))),
        None => Err(Failure::invalid(message!(
            "webhook_no_event",
            "the request must name its event in `{path}`",
            path
        ))),
    }
}

/// The JSON of the version that is stored for a record whose own version is `own`.
fn ranked_version<'a>(
    source: &WebhookSource,
    fields: &Fields<'_>,
    change: Change,
    column: &Column,
    mut own: Option<Cow<'a, str>>,
    zone: Zone,
) -> Result<Option<Cow<'a, str>>, Failure> {
    if column.column_type == ColumnType::Timestamp
        && let Some(path) = source.event_time_path()
        && let Some(version) = own.as_deref().and_then(|own| instant(&text(own), zone))
        && version % MICROS_PER_SECOND == 0
    {
        // A microsecond for each millisecond of delay keeps the order of the events. It also keeps
        // the signed second, so a header that is not signed cannot outrank a later version.
        let micros = match fields
            .get(path)
            .and_then(|time| instant(&text(&time), zone))
        {
            Some(time) => ((time - version) / 1_000).clamp(0, TIE_BREAK_MICROS_MAX),
            None if change == Change::Delete => TIE_BREAK_MICROS_MAX,
            None => 0,
        };
        own = Some(Cow::Owned(quoted_time(version + micros)));
    }
    if change != Change::Delete {
        return Ok(own);
    }
    let version = deletion_version(source, fields.request, column, own.as_deref(), zone)?;
    Ok(Some(Cow::Owned(version)))
}

fn quoted_time(micros: i64) -> String {
    format!("\"{}\"", print_timestamp(micros))
}

/// The JSON of a deletion's version. Without one, any late request would bring the row back.
fn deletion_version(
    source: &WebhookSource,
    request: &InboundRequest,
    column: &Column,
    own: Option<&str>,
    zone: Zone,
) -> Result<String, Failure> {
    let is_time = column.column_type == ColumnType::Timestamp;
    let Some(own) = own else {
        return Ok(match (is_time, source.restores()) {
            (true, true) => quoted_time(request.time),
            (true, false) => FINAL_TIME.to_owned(),
            (false, _) => i64::MAX.to_string(),
        });
    };
    // No signature covers a header, so this may be the copy of an update with another topic.
    if source.preset().is_some() {
        return Err(Failure::invalid(message!(
            "webhook_whole_deletion",
            "a deletion from this sender must contain only an ID"
        )));
    }
    // A deletion often repeats the record's last version, and must outrank a late copy of that.
    let next = if is_time {
        instant(&text(own), zone).map(|micros| quoted_time(micros + 1))
    } else {
        let number = text(own).parse::<i64>().ok();
        number.map(|number| number.saturating_add(1).to_string())
    };
    // An invalid version makes a dead letter.
    Ok(next.unwrap_or_else(|| own.to_owned()))
}

/// Unix microseconds, read as a timestamp column reads them.
fn instant(text: &str, zone: Zone) -> Option<i64> {
    let mut builder = ColumnBuilder::new(CellRules::new(ColumnType::Timestamp, zone));
    builder.append(text).ok()?;
    let times = builder.finish();
    let mut times = times.as_primitive::<TimestampMicrosecondType>().iter();
    times.next().flatten()
}
