//! Debezium's envelope, as Kafka Connect's JSON converter writes it.

use serde_json::Value as Json;
use tagma_cells::elements;
use tagma_core::schema::ColumnType;

use super::{
    encoding::{Caveat, Encoding, Field, Fields, TimeUnit, decimal_type},
    event::{Action, Changes, Event, Object, RowChange},
};

/// The payload of a message or key, and its schema if it has one.
pub(super) fn unwrap(message: Object<'_>) -> (Option<Object<'_>>, Option<&str>) {
    if message.has("payload") && message.has("schema") {
        (message.object("payload"), message.get("schema"))
    } else {
        (Some(message), None)
    }
}

/// `None` for a message that changes no rows.
///
/// # Errors
/// The message is not in this envelope.
pub(super) fn parse(message: Object<'_>) -> Result<Option<Event<'_>>, String> {
    let (Some(payload), schema) = unwrap(message) else {
        return Ok(None);
    };
    let (Some(op), Some(source)) = (payload.text("op"), payload.object("source")) else {
        let is_heartbeat = payload.0.len() == 1 && payload.has("ts_ms");
        let is_transaction = payload.has("status") && payload.has("event_count");
        if is_heartbeat || is_transaction || payload.has("ddl") {
            return Ok(None);
        }
        let reason = "the message is not a Debezium envelope, which has `op` and `source`: remove \
                      the transformation that unwraps it";
        return Err(reason.to_owned());
    };
    if op == "m" {
        return Ok(None);
    }
    let change = || {
        let time_ms = source.time_ms("ts_ms").or(payload.time_ms("ts_ms"));
        Ok(Action::Change(Changes {
            rows: vec![row(&op, &payload)?],
            time_ms: time_ms.unwrap_or_default(),
            position: if op == "r" {
                Vec::new()
            } else {
                position(&source, &payload)
            },
            schema,
            sql_types: None,
            snapshot: (op == "r").then(|| source.text("snapshot").unwrap_or_default()),
            has_fillers: source
                .text("connector")
                .is_some_and(|name| name == "postgresql"),
        }))
    };
    Ok(Some(Event {
        table: source.names(&["db", "schema", "table", "collection"]),
        server: source.names(&["name"]).concat(),
        action: if op == "t" {
            Ok(Action::Truncate)
        } else {
            change()
        },
    }))
}

fn row<'a>(op: &str, payload: &Object<'a>) -> Result<RowChange<'a>, String> {
    match (op, payload.object("before"), payload.object("after")) {
        ("c" | "r", _, Some(after)) => Ok(RowChange::Insert(after)),
        ("u", before, Some(after)) => Ok(RowChange::Update { before, after }),
        ("d", Some(before), _) => Ok(RowChange::Delete(before)),
        ("d", None, _) => Err(
            "the delete has no old row: give the source table a primary key, or \
                               in PostgreSQL set REPLICA IDENTITY FULL"
                .to_owned(),
        ),
        ("c" | "r" | "u", ..) => {
            Err("`after` is not an object: only relational databases are supported".to_owned())
        }
        _ => Err("`op` is not one of c, r, u, d, t and m".to_owned()),
    }
}

/// The position of a change in its database's log, or else the time at which it was captured.
fn position(source: &Object<'_>, payload: &Object<'_>) -> Vec<u128> {
    let tidb = || Some(vec![source.number("commit_ts")?]);
    let mysql = || {
        let file = source.text("file")?.rsplit('.').next()?.parse().ok()?;
        // A compressed transaction has one `pos`, and `row` starts again in each of its statements.
        // Equal versions apply in the order of arrival.
        Some(vec![file, source.number("pos")?])
    };
    // The LSN alone is not in commit order. `sequence` starts with that of the previous commit.
    let postgres = || {
        let sequence = source.text("sequence").unwrap_or_default();
        let previous = elements(&sequence)
            .next()
            .and_then(|lsn| lsn.trim_matches('"').parse().ok());
        Some(vec![previous.unwrap_or(0), source.number("lsn")?])
    };
    let captured = || Vec::from_iter(payload.number("ts_ms"));
    tidb()
        .or_else(mysql)
        .or_else(postgres)
        .unwrap_or_else(captured)
}

/// The columns in the schema of an envelope, or of a key.
pub(super) fn fields(schema: &str, is_key: bool) -> Fields {
    let schema: Json = serde_json::from_str(schema).unwrap_or_default();
    let mut images = schema["fields"].as_array().into_iter().flatten();
    let image = images.find(|field| field["field"] == "after" || field["field"] == "before");
    let row = image.filter(|_| !is_key).unwrap_or(&schema);
    let columns = row["fields"].as_array().into_iter().flatten();
    let named = columns.filter_map(|one| Some((one["field"].as_str()?.to_owned(), field(one))));
    named.collect()
}

fn field(schema: &Json) -> Field {
    use ColumnType::{Bool, Date, Float, Int, Text, Timestamp};
    use TimeUnit::{Micros, Millis, Nanos};
    let parameter = |name: &str| {
        let value = &schema["parameters"][name];
        value.as_i64().or_else(|| value.as_str()?.parse().ok())
    };
    let name = schema["name"].as_str().unwrap_or_default();
    let is_logical = name.starts_with("io.debezium.") || name.starts_with("org.apache.kafka.");
    let name = name.rsplit('.').next().filter(|_| is_logical);
    let (encoding, column_type) = match (name.unwrap_or_default(), schema["type"].as_str()) {
        ("Decimal", _) => {
            let scale = parameter("scale");
            let precision = parameter("connect.decimal.precision");
            (Encoding::Decimal(scale), decimal_type(precision, scale))
        }
        ("VariableScaleDecimal", _) => (Encoding::VariableDecimal, decimal_type(None, None)),
        ("Date", _) => (Encoding::Days, Date),
        ("Timestamp", _) => (Encoding::Timestamp(Millis), Timestamp),
        ("MicroTimestamp", _) => (Encoding::Timestamp(Micros), Timestamp),
        ("NanoTimestamp", _) => (Encoding::Timestamp(Nanos), Timestamp),
        ("ZonedTimestamp", _) => (Encoding::Zoned, Timestamp),
        ("IsoDate", _) => (Encoding::LocalWithZ, Date),
        ("IsoTimestamp", _) => (Encoding::LocalWithZ, Timestamp),
        ("IsoTime", _) => (Encoding::LocalWithZ, Text),
        ("Time", _) => (Encoding::Time(Millis), Text),
        ("MicroTime", _) => (Encoding::Time(Micros), Text),
        ("NanoTime", _) => (Encoding::Time(Nanos), Text),
        ("Bits", _) => (Encoding::Bits, Int),
        (_, Some("array")) => (
            Encoding::Array(Box::new(field(&schema["items"]).encoding)),
            Text,
        ),
        (_, Some("bytes")) => (Encoding::Bytes, Text),
        (_, Some("boolean")) => (Encoding::Plain, Bool),
        (_, Some("int8" | "int16" | "int32" | "int64")) => (Encoding::Plain, Int),
        (_, Some("float" | "double" | "float32" | "float64")) => (Encoding::Plain, Float),
        _ => (Encoding::Plain, Text),
    };
    let hides_null = schema["optional"] == true && !schema["default"].is_null();
    Field {
        encoding,
        column_type,
        caveat: hides_null.then_some(Caveat::DefaultForNull),
    }
}

/// Whether a value is the placeholder for a large value that an update has not changed.
pub(super) fn is_unavailable(json: &str) -> bool {
    /// The placeholder as text, as bytes, as an array of integers, and as a UUID.
    const PLACEHOLDERS: [&str; 4] = [
        "\"__debezium_unavailable_value",
        "\"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==\"",
        "[95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,",
        "[\"b68a35a7-17ad-35b3-af2a-ae46edb4545a\"]",
    ];
    // A map or an array holds it as its only element.
    (30..120).contains(&json.len()) && PLACEHOLDERS.iter().any(|marker| json.contains(marker))
}
