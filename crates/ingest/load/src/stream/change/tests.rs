//! Envelopes as their producers write them, and the plain rows that they become.

use serde_json::{Value, json};
use tagma_core::{
    document::{Document, parse_documents},
    schema::TableSchema,
};

use super::{
    super::{Message, position::Position},
    ChangeDecoder, ChangeOptions, Envelope, UnchangedState, UnchangedValues, is_flattened,
};

const BY_TABLE: &str = "kind: keyed\nkey: [id]\nkey_scope: table";
const BY_PERSON: &str = "kind: keyed\nkey: [id]";
const COLUMNS: &str = "id: int, amount: 'decimal(20,2)', day: date, at: timestamp, vip: bool, \
                       note: text, n: int";

/// A decoder and its table.
struct Stream {
    decoder: ChangeDecoder,
    table: TableSchema,
    position: Position,
}

fn table(kind: &str, more_columns: &str) -> TableSchema {
    let text = format!(
        "table: orders\nidentifiers: {{card: who}}\n{kind}\ncolumns: {{{COLUMNS}{more_columns}}}"
    );
    match parse_documents(&text, "t.yaml").expect("valid").remove(0) {
        Document::Table(table) => table,
        other => panic!("{other:?} is not a table"),
    }
}

fn options(envelope: Envelope) -> ChangeOptions {
    ChangeOptions {
        envelope,
        topic: "prod.shop.sales".to_owned(),
        source_tables: None,
        skips_truncates: false,
        allows_missing_columns: false,
    }
}

impl Stream {
    fn new(envelope: Envelope, kind: &str) -> Self {
        Self::with(options(envelope), table(kind, ""))
    }

    fn with(options: ChangeOptions, table: TableSchema) -> Self {
        Self {
            decoder: ChangeDecoder::new(options, false),
            table,
            position: Position::default(),
        }
    }

    /// The rows of a message that follows `gap` unused offsets; or `dead` or `stop` with a reason.
    fn read_after(&mut self, gap: i64, key: Option<&Value>, value: Option<&Value>) -> Value {
        let bytes = |json: &Value| json.to_string().into_bytes();
        let message = Message {
            offset: self.position.offset + gap,
            key: key.map(bytes),
            value: value.map(bytes),
        };
        let (mut entries, halt) = self
            .decoder
            .decode(&self.table, &self.position, vec![message]);
        let Some(entry) = entries.pop() else {
            return json!({"stop": halt.expect("a reason").1});
        };
        self.position.offset = entry.offset + 1;
        self.position.clock = entry.clock.expect("a clock");
        if let Some((reason, _)) = entry.undecodable {
            return json!({"dead": reason});
        }
        let row = |row: &Vec<u8>| serde_json::from_slice::<Value>(row).expect("JSON");
        entry.rows.iter().map(row).collect()
    }

    fn read(&mut self, value: &Value) -> Value {
        self.read_after(0, None, Some(value))
    }
}

#[track_caller]
fn assert_says(outcome: &Value, how: &str, words: &str) {
    let reason = outcome[how].as_str().unwrap_or_default();
    assert!(reason.contains(words), "{outcome}");
}

fn debezium(op: &str, before: Value, after: Value) -> Value {
    let source = json!({
        "connector": "postgresql", "name": "prod", "db": "shop", "schema": "public",
        "table": "orders", "ts_ms": 1_767_225_600_000_i64, "lsn": 120,
        "sequence": r#"["99","120"]"#,
    });
    json!({"op": op, "before": before, "after": after, "source": source, "ts_ms": 1})
}

fn canal(kind: &str, data: Value, old: Value) -> Value {
    json!({
        "type": kind, "isDdl": false, "database": "shop", "table": "orders", "data": data,
        "old": old, "es": 1_767_225_600_000_i64, "ts": 1_767_225_600_250_i64,
    })
}

/// Checks `[value, expected]` pairs for a column whose schema is `field`. Null is a dead letter.
#[track_caller]
fn assert_decodes(column: &str, mut field: Value, pairs: Value) {
    field["field"] = json!(column);
    for pair in pairs.as_array().expect("pairs") {
        let message = json!({
            "schema": {"fields": [{"field": "after", "fields": [field]}]},
            "payload": debezium("r", Value::Null, json!({column: pair[0]})),
        });
        let found = Stream::new(Envelope::Debezium, BY_TABLE).read(&message);
        match &pair[1] {
            Value::Null => assert_says(&found, "dead", column),
            expected => assert_eq!(found, json!([{column: expected}]), "{pair}"),
        }
    }
}

fn named(name: &str) -> Value {
    json!({"type": "int64", "name": format!("io.debezium.{name}")})
}

#[test]
fn a_schema_gives_encoded_numbers_their_meaning() {
    let decimal = |scale: &str| {
        let name = "org.apache.kafka.connect.data.Decimal";
        json!({"type": "bytes", "name": name, "parameters": {"scale": scale}})
    };
    let pairs = json!([
        ["Opg=", "150.00"],
        ["/w==", "-0.01"],
        ["AIA=", "1.28"],
        [1.5, 1.5],
        ["?", null]
    ]);
    assert_decodes("amount", decimal("2"), pairs);
    let pairs = json!([
        ["1234", "-2658824"],
        ["AQAAAAAAAAAA", "18446744073709551616"]
    ]);
    assert_decodes("amount", decimal("0"), pairs);
    assert_decodes("amount", decimal("-2"), json!([["DA==", "1200"]]));
    let pairs = json!([[{"scale": 1, "value": "MDk="}, "1234.5"],
        [{"scale": 3, "value": "MDk="}, "12.35"]]);
    assert_decodes("amount", named("data.VariableScaleDecimal"), pairs);
    let array = json!({"type": "array", "items": decimal("2")});
    assert_decodes("note", array, json!([[["AJY=", null], ["1.50", null]]]));
    let plain = |name: &str| json!({"type": name});
    assert_decodes("amount", plain("string"), json!([["1234", "1234"]]));
    assert_decodes("n", named("data.Bits"), json!([["AQI=", "513"]]));
    assert_decodes("n", plain("int64"), json!([[i64::MAX, i64::MAX]]));
    assert_decodes("n", plain("bytes"), json!([["1234", null]]));
    assert_decodes("vip", plain("int16"), json!([[1, true], [0, false]]));
}

#[test]
fn a_schema_gives_encoded_times_their_meaning() {
    let (micros, time) = (1_769_846_400_123_456_i64, "2026-01-31 08:00:00.123456");
    let (infinity, zoned) = (9_223_372_036_825_200_000_i64, "2026-01-31T08:00:00Z");
    for (column, name, pairs) in [
        ("day", "Date", json!([[-1, "1969-12-31"], [i32::MAX, null]])),
        ("day", "Timestamp", json!([[86_400_000, "1970-01-02"]])),
        ("day", "IsoDate", json!([["2026-01-31Z", "2026-01-31"]])),
        ("at", "Timestamp", json!([[-1, "1969-12-31 23:59:59.999"]])),
        (
            "at",
            "MicroTimestamp",
            json!([[micros, time], [infinity, "9999-12-31"]]),
        ),
        ("at", "NanoTimestamp", json!([[micros * 1_000 + 789, time]])),
        ("at", "ZonedTimestamp", json!([[zoned, zoned]])),
        (
            "note",
            "MicroTime",
            json!([[-90_000_500_000_i64, "-25:00:00.5"]]),
        ),
        ("note", "Time", json!([[600_000, "00:10:00"]])),
    ] {
        assert_decodes(column, named(&format!("time.{name}")), pairs);
    }
}

#[test]
fn without_a_schema_a_value_is_read_only_if_it_has_one_meaning() {
    let mut stream = Stream::new(Envelope::Debezium, BY_TABLE);
    let (scale, unit) = (
        Err("decimal.handling.mode=string"),
        Err("schemas.enable=true"),
    );
    for (column, value, expected) in [
        ("amount", json!("1200"), Ok("1200")),
        ("amount", json!("Opg="), scale),
        // Now known to be Base64.
        ("amount", json!("1200"), scale),
        ("amount", json!("12.50"), Ok("12.50")),
        ("amount", json!("1200"), Ok("1200")),
        ("amount", json!({"scale": 2, "value": "Opg="}), Ok("150.00")),
        ("day", json!(20_484), Ok("2026-01-31")),
        // 1975 in microseconds, or 6969 in milliseconds.
        ("at", json!(157_766_400_000_000_i64), unit),
        ("at", json!(20_484), unit),
        (
            "at",
            json!(1_769_846_400_000_i64),
            Ok("2026-01-31 08:00:00"),
        ),
        (
            "at",
            json!(253_402_300_799_000_i64),
            Ok("9999-12-31 23:59:59"),
        ),
        (
            "at",
            json!(1_769_846_400_000_001_i64),
            Ok("2026-01-31 08:00:00.000001"),
        ),
        (
            "at",
            json!(157_766_400_000_000_i64),
            Ok("1975-01-01 00:00:00"),
        ),
        ("at", json!(1_769_846_400_000_i64), unit),
        (
            "at",
            json!(1_769_846_400_000_000_000_i64),
            Ok("2026-01-31 08:00:00"),
        ),
    ] {
        let found = stream.read(&debezium("c", Value::Null, json!({column: value})));
        match expected {
            Ok(text) => assert_eq!(found, json!([{column: text}]), "{value}"),
            Err(advice) => assert_says(&found, "dead", advice),
        }
    }
}

#[test]
fn a_row_that_changes_its_key_or_person_is_deleted_first() {
    let row = |id: i64, who: &str| json!({"id": id, "who": who, "n": 7});
    let update = |before, after| debezium("u", before, after);
    let (mut person, mut whole) = (
        Stream::new(Envelope::Debezium, BY_PERSON),
        Stream::new(Envelope::Debezium, BY_TABLE),
    );
    let (of_a, of_any) = (
        json!({"id": 1, "who": "a", "_deleted": true}),
        json!({"id": 1, "_deleted": true}),
    );
    for (stream, deletion) in [(&mut person, &of_a), (&mut whole, &of_any)] {
        assert_eq!(
            stream.read(&update(row(1, "a"), row(1, "a"))),
            json!([row(1, "a")])
        );
        for after in [row(1, "b"), row(2, "a")] {
            assert_eq!(
                stream.read(&update(row(1, "a"), after.clone())),
                json!([deletion, after])
            );
        }
        assert_eq!(
            stream.read(&debezium("d", row(1, "a"), Value::Null)),
            json!([deletion])
        );
    }
    // PostgreSQL's default replica identity: no old row, or fillers beside the primary key.
    let (moved, orphan) = (
        update(Value::Null, row(1, "b")),
        update(Value::Null, row(1, "")),
    );
    let deleted = debezium("d", json!({"id": 1, "who": 0, "n": 0}), Value::Null);
    assert_eq!(whole.read(&moved), json!([row(1, "b")]));
    assert_eq!(whole.read(&orphan), json!([of_any, row(1, "")]));
    assert_eq!(whole.read(&deleted), json!([of_any]));
    assert_says(
        &person.read(&moved),
        "dead",
        "`key_scope: table`, or in PostgreSQL set REPLICA",
    );
    assert_says(&person.read(&deleted), "dead", "has no identifier");
    // The person cannot change if the source's primary key is the identifier.
    let key = json!({"who": "b"});
    assert_eq!(
        person.read_after(0, Some(&key), Some(&moved)),
        json!([row(1, "b")])
    );
    let deleted = debezium("d", json!({"id": 0, "who": "b"}), Value::Null);
    assert_says(
        &whole.read_after(0, Some(&key), Some(&deleted)),
        "dead",
        "key column `id`",
    );
}

#[test]
fn versions_come_from_the_source_or_from_the_new_row() {
    let versioned = table(
        &format!("{BY_TABLE}\nversion: _version"),
        ", _version: text",
    );
    let mut stream = Stream::with(options(Envelope::Debezium), versioned);
    let mut message = debezium("d", json!({"id": 1}), Value::Null);
    let expected = json!([{"id": 1, "_deleted": true, "_version": "1767225600000-b99.c120"}]);
    assert_eq!(stream.read(&message), expected);
    // A tombstone deletes only if compaction has removed the message before it.
    let key = json!({"schema": {"fields": []}, "payload": {"id": 1}});
    assert_eq!(stream.read_after(0, Some(&key), None), json!([]));
    assert_eq!(stream.read_after(1, Some(&key), None), expected);
    for (key, value) in [
        ("file", json!("bin.000100")),
        ("pos", json!(4)),
        ("row", json!(12)),
    ] {
        message["source"][key] = value;
    }
    assert_eq!(
        stream.read(&message)[0]["_version"],
        "1767225600000-c100.a4"
    );

    let mut own = Stream::new(Envelope::Debezium, &format!("{BY_TABLE}\nversion: n"));
    let (old, new) = (
        json!({"id": 1, "who": "a", "n": 5}),
        json!({"id": 2, "who": "a", "n": 6}),
    );
    let found = own.read(&debezium("u", old.clone(), new.clone()));
    assert_eq!(found, json!([{"id": 1, "n": 6, "_deleted": true}, new]));
    let found = own.read(&debezium("d", old, Value::Null));
    assert_eq!(found, json!([{"id": 1, "_deleted": true}]));
}

#[test]
fn an_unavailable_value_is_never_stored_and_null_clears_an_attribute() {
    let row = |note: Value| json!({"id": 1, "who": "a", "note": note, "n": null});
    let marker = "__debezium_unavailable_value";
    let mut keyed = Stream::new(Envelope::Debezium, BY_TABLE);
    let encoded = json!("X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==");
    for missing in [
        json!(marker),
        encoded,
        json!([marker]),
        json!(marker.as_bytes()),
    ] {
        let found = keyed.read(&debezium("u", Value::Null, row(missing.clone())));
        assert_eq!(found, json!([row(json!({"$unchanged": true}))]));
        let found = keyed.read(&debezium("u", row(json!("long")), row(missing)));
        assert_eq!(found, json!([row(json!("long"))]));
    }
    let members = table("kind: attributes", ", _clear: text");
    let mut members = Stream::with(options(Envelope::Debezium), members);
    let update = debezium("u", Value::Null, row(json!(marker)));
    let found = members.read_after(0, Some(&json!({"who": "a"})), Some(&update));
    assert_eq!(found, json!([{"id": 1, "who": "a", "n": {"$clear": true}}]));
}

const OMITTED: &str = "__debezium_unavailable_value";

fn versioned_table() -> TableSchema {
    let kind = format!("{BY_TABLE}\nversion: _version");
    table(&kind, ", _version: text")
}

/// Reads changes (LSN, operation, key, note) in fetches of `size` into an empty table. Returns the
/// note of each row, and the number of warnings of each fetch.
fn filled_notes(
    table: TableSchema,
    changes: &[(u32, &str, i64, &str)],
    size: usize,
) -> (Vec<Value>, Vec<usize>) {
    let messages = changes
        .iter()
        .zip(0..)
        .map(|(&(lsn, op, id, note), offset)| {
            let mut change = match op {
                "d" => debezium(op, json!({"id": id}), Value::Null),
                _ => debezium(op, Value::Null, json!({"id": id, "who": "a", "note": note})),
            };
            change["source"]["lsn"] = json!(lsn);
            let (key, value) = (None, Some(change.to_string().into_bytes()));
            Message { offset, key, value }
        });
    let mut decoder = ChangeDecoder::new(options(Envelope::Debezium), false);
    let (mut entries, _) = decoder.decode(&table, &Position::default(), messages.collect());
    let mut state = UnchangedState::default();
    let warnings = Vec::from_iter(entries.chunks_mut(size).map(|fetch| {
        let values = UnchangedValues::find(&table, fetch, &state).expect("some are missing");
        values.fill(fetch, None, &mut state).len()
    }));
    let rows = entries
        .iter()
        .map(|one| serde_json::from_slice::<Value>(&one.rows[0]));
    let notes = rows.map(|row| row.expect("JSON")["note"].take());
    (notes.collect(), warnings)
}

#[test]
fn an_unchanged_value_follows_its_row_to_a_new_key() {
    let changes = [
        (1, "c", 1, "long"),
        (2, "u", 1, OMITTED),
        (3, "d", 1, ""),
        (3, "c", 2, OMITTED),
        (4, "u", 3, OMITTED),
    ];
    // The first fetch ends between the delete and its insert.
    let (notes, warnings) = filled_notes(versioned_table(), &changes, 3);
    assert_eq!(json!(notes), json!(["long", "long", null, "long", null]));
    assert_eq!(warnings, [0, 1]);
    // Without versions, a repetition of the key change could not be recognized.
    let unversioned = filled_notes(table(BY_TABLE, ""), &changes, 3);
    assert_eq!(unversioned, (notes, vec![0, 2]));
}

#[test]
fn a_repeated_update_does_not_take_the_value_of_the_row_deleted_before_it() {
    let changes = [
        (1, "c", 1, "first"),
        (2, "c", 2, "second"),
        (3, "d", 1, ""),
        (4, "u", 2, OMITTED),
    ];
    let (notes, _) = filled_notes(table(BY_TABLE, ""), &changes.repeat(2), 8);
    assert_eq!([&notes[3], &notes[7]], ["second"; 2]);
}

#[test]
fn a_repeated_key_change_does_not_take_the_value_of_another_row_with_either_key() {
    let changes = [
        (1, "c", 2, "earlier"),
        (2, "d", 2, ""),
        (3, "c", 1, "moved"),
        (4, "d", 1, ""),
        (4, "c", 2, OMITTED),
        (5, "c", 1, "later"),
    ];
    let (notes, _) = filled_notes(versioned_table(), &[&changes, &changes[3..]].concat(), 9);
    assert_eq!([&notes[4], &notes[7]], ["moved"; 2]);
}

#[test]
fn flink_needs_no_ddl_flag_and_partial_rows_are_pointed_out() {
    let mut stream = Stream::new(Envelope::Canal, BY_TABLE);
    let data = json!([{"id": 1, "who": "a", "n": 5}]);
    assert_eq!(stream.read(&json!({"type": "INSERT", "data": data})), data);
    assert!(stream.decoder.warnings.is_empty());
    stream.read(&json!({"type": "UPDATE", "data": [{"id": 1, "who": "b"}]}));
    assert!(
        stream
            .decoder
            .warnings
            .iter()
            .any(|one| one.contains("omits columns"))
    );
    assert!(is_flattened(br#"{"id": 1, "__deleted": "false"}"#));
    assert!(!is_flattened(br#"{"note": "__deleted"}"#));
}

#[test]
fn canal_has_several_rows_with_strings_and_only_the_old_values_that_changed() {
    let mut stream = Stream::new(Envelope::Canal, BY_PERSON);
    let data = json!([
        {"id": "1", "who": "b", "vip": "0", "day": "0000-00-00", "note": "2", "tags": "5"},
        {"id": "2", "who": "c", "vip": "1", "day": "2026-01-31", "note": "1", "tags": "0"},
    ]);
    let mut message = canal("UPDATE", data, json!([{"who": "a"}, {"vip": null}]));
    message["mysqlType"] = json!({
        "id": "bigint(20) unsigned", "day": "date", "note": "enum('0','it''s, paid')",
        "tags": "set('x','y','z')", "price": "decimal(12,4)",
    });
    let expected = json!([
        {"id": "1", "who": "a", "_deleted": true},
        {"id": "1", "who": "b", "vip": false, "day": null, "note": "it's, paid", "tags": "x,z"},
        {"id": "2", "who": "c", "vip": true, "day": "2026-01-31", "note": "0", "tags": ""},
    ]);
    assert_eq!(stream.read(&message), expected);
    let declared = |key| stream.decoder.column_type(key).expect(key).to_string();
    assert_eq!(
        ["id", "price", "tags"].map(declared),
        ["decimal(20,0)", "decimal(12,4)", "text"]
    );

    // TiCDC omits the parameters of types, and can omit a large row.
    message["mysqlType"] = json!({"note": "enum"});
    assert_says(&stream.read(&message), "dead", "content-compatible=true");
    message["_tidb"] = json!({"commitTs": 429_918_007_904_436_226_u64, "onlyHandleKey": true});
    assert_says(&stream.read(&message), "dead", "max-message-bytes");
    let statement = canal("DELETE", Value::Null, Value::Null);
    assert_says(&stream.read(&statement), "dead", "binlog_format=ROW");
}

#[test]
fn messages_without_rows_are_skipped_but_a_truncate_stops_the_stream() {
    let ddl = |kind: &str, sql: &str| {
        let mut message = canal(kind, Value::Null, Value::Null);
        (message["isDdl"], message["sql"]) = (json!(true), json!(sql));
        message
    };
    for (envelope, skipped, truncates) in [
        (
            Envelope::Debezium,
            vec![
                json!({"ts_ms": 1}),
                json!({"status": "END", "id": "7", "event_count": 2}),
                json!({"source": {}, "ddl": "ALTER TABLE orders ADD n int"}),
                json!({"schema": null, "payload": null}),
                debezium("m", Value::Null, Value::Null),
            ],
            vec![debezium("t", Value::Null, Value::Null)],
        ),
        (
            Envelope::Canal,
            vec![
                ddl("ALTER", "alter table orders drop note"),
                canal("TIDB_WATERMARK", Value::Null, Value::Null),
            ],
            vec![
                ddl("TRUNCATE", ""),
                ddl("ERASE", ""),
                ddl("ALTER", "ALTER TABLE orders DROP\nPARTITION p1"),
            ],
        ),
    ] {
        let mut stream = Stream::new(envelope, BY_TABLE);
        assert_says(&stream.read(&json!({"id": 1})), "dead", "envelope");
        for message in &truncates {
            assert_says(&stream.read(message), "stop", "--skip-truncates");
        }
        let mut options = options(envelope);
        options.skips_truncates = true;
        let mut stream = Stream::with(options, stream.table);
        for message in skipped.iter().chain(&truncates) {
            assert_eq!(stream.read(message), json!([]), "{message}");
        }
    }
}

#[test]
fn only_the_named_source_tables_are_read() {
    let of = |database: &str, table: &str| {
        let mut message = canal("INSERT", json!([{"id": "1"}]), Value::Null);
        (message["database"], message["table"]) = (json!(database), json!(table));
        message
    };
    // By default, one table with the name of the destination or of the topic.
    for name in ["Orders", "sales"] {
        let mut stream = Stream::new(Envelope::Canal, BY_TABLE);
        assert_says(
            &stream.read(&of("shop", "refunds")),
            "stop",
            "`shop.refunds`",
        );
        assert_eq!(stream.read(&of("shop", name)), json!([{"id": "1"}]));
        assert_says(&stream.read(&of("test", name)), "stop", "--source-table");
    }
    let mut options = options(Envelope::Canal);
    options.source_tables = Some("shop_*.orders_*, old*".parse().expect("patterns"));
    let mut stream = Stream::with(options, table(BY_TABLE, ""));
    for (database, name, rows) in [
        ("shop_1", "orders_07", 1),
        ("any", "old_orders", 1),
        ("test", "orders_07", 0),
        ("old", "refunds", 0),
    ] {
        let found = stream.read(&of(database, name));
        assert_eq!(found.as_array().map(Vec::len), Some(rows), "{name}");
    }
}

#[test]
fn a_table_that_cannot_follow_its_source_is_rejected() {
    for (kind, advice) in [
        ("kind: events", "convert it to kind keyed"),
        ("kind: attributes", "`_clear: text`"),
        (
            "kind: keyed\nkey: [id]\nversion: _version",
            "`_version: text`",
        ),
    ] {
        let error = ChangeOptions::check(&table(kind, "")).expect_err(kind);
        assert!(error.contains(advice), "{error}");
    }
    assert_eq!(ChangeOptions::check(&table(BY_TABLE, "")), Ok(()));
    assert!(ChangeOptions::warning(&table(BY_TABLE, "")).is_some());
}
