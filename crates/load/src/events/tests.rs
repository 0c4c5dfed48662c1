//! From requests to rows of the default tables.

use std::collections::HashSet;

use serde_json::{Value, json};
use tagma_core::{document::declared_tables, schema::Name, time::Zone};

use super::{
    EventFormat::{self, Segment, Sensors},
    EventRows, decode,
};

/// The rows of both tables, and the reasons of the dead letters.
fn convert(format: EventFormat, request: &str) -> (Vec<Value>, Vec<String>) {
    let (mut rows, mut reasons) = (Vec::new(), Vec::new());
    for records in decode(format, request.as_bytes(), "").unwrap() {
        let documents = records.table().documents(&Name::new("shop").unwrap());
        let table = declared_tables(&documents).remove(0);
        records.table().check(&table).unwrap();
        let table = table.with_columns(&records.new_columns(&table)).unwrap();
        let mut builder = EventRows::new(&table, Zone::UTC, 0);
        builder.append(&records);
        let (batch, rejected) = builder.finish();
        reasons.extend(rejected.into_iter().map(|one| one.reason));
        let Some(batch) = batch else { continue };
        for row in 0..batch.num_rows() {
            rows.push(serde_json::from_str(&tagma_cells::original_of_row(&batch, row)).unwrap());
        }
    }
    (rows, reasons)
}

#[test]
fn an_invalid_message_does_not_affect_the_others() {
    let request = r#"{"context": {"locale": "zh", "os": {"name": "iOS"}}, "batch": [
        7, {"type": "track"}, {"type": "delete"},
        {"type": "track", "event": "a", "properties": {"x": "y"}, "timestamp": "soon"},
        {"type": "track", "event": "pay", "userId": 42, "context": {"locale": "en"},
         "properties": {"event": "sale", "order": 12345678901234567890123, "rate": NaN}}]}"#;
    let (rows, reasons) = convert(Segment, request);
    let expected = [
        "not a JSON object",
        "needs an `event`",
        "`delete`",
        "column `ts`",
    ];
    assert_eq!((rows.len(), reasons.len()), (1, 4), "{reasons:?}");
    for (reason, expected) in reasons.iter().zip(expected) {
        assert!(reason.contains(expected), "{reason}");
    }
    for (column, expected) in [
        ("event", json!("pay")),
        ("property_event", json!("sale")),
        ("user_id", json!("42")),
        ("order", json!("12345678901234567890123")),
        ("context_locale", json!("en")),
        ("context_os_name", json!("iOS")),
        ("x", Value::Null),
    ] {
        assert_eq!(rows[0][column], expected, "{column}");
    }
}

#[test]
fn a_malformed_request_is_rejected_as_a_whole() {
    let too_many = format!("[{}1]", "1,".repeat(10_000));
    for request in ["", "[{}", "7", r#"{"batch": {}}"#, too_many.as_str()] {
        assert!(
            decode(Segment, request.as_bytes(), "").is_err(),
            "{request}"
        );
    }
    assert!(
        decode(Segment, br#"{"batch": [ ]}"#, "")
            .unwrap()
            .is_empty()
    );
}

#[test]
fn sensors_retries_are_recognized_and_equal_events_of_a_batch_are_kept() {
    let mut seen = HashSet::new();
    let mut new_messages = |request: &str| {
        let mut records = decode(Sensors, request.as_bytes(), "").unwrap().remove(0);
        records.retain_new(|id| seen.insert(id));
        records.len()
    };
    let event = r#""type": "track", "event": "a", "distinct_id": "d", "time": 1700000000000"#;
    for (request, expected) in [
        (format!("[{{{event}}}, {{{event}}}]"), 2),
        (format!("[{{{event}}}, {{{event}}}]"), 0),
        (
            format!(r#"{{{event}, "_track_id": 1, "_flush_time": 5}}"#),
            1,
        ),
        (
            format!(r#"{{"_track_id": 1, {event}, "_flush_time": 6}}"#),
            0,
        ),
        (format!(r#"{{{event}, "_track_id": 2}}"#), 1),
    ] {
        assert_eq!(new_messages(&request), expected, "{request}");
    }
}
