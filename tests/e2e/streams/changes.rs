//! Row changes from Kafka: after them, the table equals its source.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Process, Program, Server, wait_until};

use super::envelopes::{RowChange, SourceRow, SourceTable, SourceType, canal, debezium};
use super::kafka_double::{KafkaDouble, KafkaRecord};

const ORDERS: SourceTable<'static> = SourceTable {
    is_postgres: false,
    name: "orders",
    columns: &[
        ("id", SourceType::Int),
        ("card", SourceType::Text),
        ("amount", SourceType::Decimal(2)),
        ("day", SourceType::Date),
        ("paid_at", SourceType::DateTime),
    ],
};

const KEYED: &str = "kind: keyed\nkey: [id]\nidentifiers: {card: card}\nkeep_ids: true\n";

fn apply(server: &Server, documents: &str) -> Result<()> {
    server
        .apply(&format!("identifier: card\n---\n{documents}"))
        .map(drop)
}

#[track_caller]
fn assert_says(value: &Value, words: &str) {
    assert!(value.to_string().contains(words), "{value}");
}

/// Waits until a table has these rows: each row's card, and its `columns` as text.
fn has_rows(client: &Client, table: &str, columns: &[&str], expected: &[&str]) -> Result<()> {
    let text = |column: &&str| format!("coalesce(CAST(t.{column} AS VARCHAR), '-')");
    let sql = format!(
        "SELECT concat_ws(' ', card, {}) AS line FROM {table} t ORDER BY line",
        Vec::from_iter(columns.iter().map(text)).join(", ")
    );
    let expected = Value::from_iter(expected.iter().map(|line| json!({"line": line})));
    wait_until(&format!("{table} has {expected}"), || {
        let found = client.attempt(&["sql", &sql])?;
        let is_equal = found.as_ref().is_ok_and(|found| found["rows"] == expected);
        Ok(is_equal.then_some(()).ok_or(format!("{found:?}")))
    })
}

/// `ID CARD AMOUNT`; empty for no row.
fn order(text: &str) -> Option<SourceRow> {
    let values = text
        .split(' ')
        .chain(["1969-12-31", "2026-01-31 08:00:00.5"]);
    (!text.is_empty()).then(|| values.map(|value| Some(value.to_owned())).collect())
}

fn history() -> Vec<RowChange> {
    let steps = [
        ("", "1 a 900.00"),
        ("", "2 a 25.00"),
        ("", "3 b -0.05"),
        ("", "2026122900000100001 b 1.28"),
        ("1 a 900.00", "1 b 900.00"),
        ("2 a 25.00", "2 a 26.00"),
        ("2 a 26.00", "5 c 26.00"),
        ("3 b -0.05", ""),
        ("", "3 a -7.10"),
        ("", "6 c 1.00"),
        ("6 c 1.00", ""),
    ];
    let change = |(number, (before, after))| RowChange {
        number,
        before: order(before),
        after: order(after),
    };
    (0..).zip(steps).map(change).collect()
}

#[test]
fn inserts_updates_moves_deletes_and_repetitions_leave_the_sources_rows() -> Result<()> {
    let server = Server::start_with(&["--channel-hosts=127.0.0.1"])?;
    let client = server.client();
    for (table, envelope, scope) in [
        ("t1", "debezium", "table"),
        ("t2", "debezium", "person"),
        ("t3", "canal", "table"),
        ("t4", "canal", "person"),
    ] {
        let broker = KafkaDouble::start("orders", 3)?;
        let (changes, is_postgres) = (history(), scope == "person");
        let source = SourceTable {
            is_postgres,
            ..ORDERS
        };
        // Old changes come again, but the later ones do not.
        for change in changes.iter().chain([0, 5, 7, 9].map(|n| &changes[n])) {
            let records = match envelope {
                "canal" => vec![canal(&source, std::slice::from_ref(change))?],
                _ => debezium(&source, change)?,
            };
            records
                .into_iter()
                .for_each(|record| broker.publish(record));
        }
        let mut documents = format!(
            "table: {table}\n{KEYED}key_scope: {scope}\nversion: _version\nadd_columns: true\n\
             timezone: Asia/Shanghai\ncolumns: {{card: text, id: int, _version: text}}\n"
        );
        if scope == "table" {
            let kafka =
                json!({"brokers": [broker.address()], "topic": "orders", "envelope": envelope});
            documents += &format!("---\nconnector: {table}\ntable: {table}\nkafka: {kafka}\n");
            apply(&server, &documents)?;
        } else {
            apply(&server, &documents)?;
            let report =
                broker.stream(client, &format!("--table={table} --envelope={envelope}"))?;
            assert_eq!(report["rejected"], 0, "{report}");
        }
        let expected = [
            "a 3 -7.10",
            "b 1 900.00",
            "b 2026122900000100001 1.28",
            "c 5 26.00",
        ];
        has_rows(client, table, &["id", "amount"], &expected)?;
        let sql = format!(
            "SELECT count(*) AS n FROM {table} WHERE day = DATE '1969-12-31' \
             AND paid_at = CAST('2026-01-31T00:00:00.5Z' AS TIMESTAMP WITH TIME ZONE)"
        );
        assert_eq!(client.ask(&["sql", &sql])?["rows"][0]["n"], 4, "{table}");
    }
    Ok(())
}

/// A Debezium message without a schema, from PostgreSQL.
fn change(table: &str, op: &str, before: Value, after: Value) -> KafkaRecord {
    let source = json!({"connector": "postgresql", "db": "shop", "table": table, "ts_ms": 1});
    let key = json!({"id": after.get("id").or(before.get("id"))});
    KafkaRecord {
        key: Some(key.to_string()),
        ..KafkaRecord::new(json!({"op": op, "before": before, "after": after, "source": source}))
    }
}

#[test]
fn what_cannot_be_applied_says_so_and_a_replay_keeps_the_order() -> Result<()> {
    let server = Server::start()?;
    let (client, broker) = (server.client(), KafkaDouble::start("orders", 1)?);
    let declare = |amount: &str| {
        let columns = format!("columns: {{card: text, id: int, amount: 'decimal({amount})'}}");
        apply(
            &server,
            &format!("table: orders\n{KEYED}key_scope: table\n{columns}\n"),
        )
    };
    declare("4,2")?;
    let row = |id: u64, amount: &str| json!({"id": id, "card": "a", "amount": amount});
    for (table, op, after) in [
        ("orders", "r", row(1, "1.00")),
        ("orders", "c", row(2, "200.00")),
        ("orders", "c", row(3, "300.00")),
        ("orders", "u", row(3, "3.00")),
        ("orders", "c", row(4, "Opg=")),
        ("refunds", "c", row(9, "9.00")),
        ("orders", "t", Value::Null),
        ("orders", "c", row(5, "5.00")),
    ] {
        broker.send(0, change(table, op, Value::Null, after));
    }
    let read = |flags: &str| broker.stream(client, &format!("--table=orders{flags}"));
    assert_says(&read("")?, "--envelope debezium");
    assert_says(
        &read(" --envelope=debezium")?,
        "offset 5: the topic has changes of",
    );
    let named = " --envelope=debezium --source-table=shop.orders";
    assert_says(
        &read(named)?,
        "offset 6: source table `shop.orders` was truncated",
    );
    has_rows(
        client,
        "orders",
        &["id", "amount"],
        &["a 1 1.00", "a 3 3.00"],
    )?;
    assert_says(
        &read(&format!("{named} --skip-truncates"))?["warnings"],
        "has no version",
    );

    // Compaction leaves only the tombstone of a delete.
    let mut delete = change("orders", "d", row(1, ""), Value::Null);
    broker.send(0, delete.clone());
    delete.value = None;
    broker.send(0, delete);
    broker.compact(8);
    assert_eq!(read(" --envelope=debezium")?["rows"], 1);

    declare("6,2")?;
    client.ask(&["dead-letter", "replay", "--table", "orders"])?;
    has_rows(
        client,
        "orders",
        &["id", "amount"],
        &["a 2 200.00", "a 3 3.00", "a 5 5.00"],
    )?;
    let letters = client.ask(&["dead-letter", "list"])?;
    assert_eq!(
        letters["letters"].as_array().map(Vec::len),
        Some(1),
        "{letters}"
    );
    assert_says(&letters, "decimal.handling.mode=string");
    Ok(())
}

#[test]
fn plain_messages_delete_and_keep_long_integers_and_attributes_follow_changes() -> Result<()> {
    let server = Server::start()?;
    let (client, broker) = (server.client(), KafkaDouble::start("orders", 1)?);
    let members = "table: members\nkind: attributes\nidentifiers: {card: card}\n\
                   keep_ids: true\ncolumns: {card: text, id: int, city: text, _clear: text}\n";
    apply(
        &server,
        &format!("table: plain\n{KEYED}add_columns: true\ncolumns: {{card: text}}\n---\n{members}"),
    )?;
    let send = |message: Value| broker.send(0, KafkaRecord::new(message));
    send(json!({"id": "1", "card": "a", "order_no": 1001, "score": 1, "_deleted": false}));
    assert_eq!(broker.stream(client, "--table=plain")?["rows"], 1);
    let long = 2_026_122_900_000_100_001_i64;
    send(json!({"id": "2", "card": "a", "order_no": long}));
    send(json!({"id": "3", "card": "a", "score": long}));
    send(json!({"id": "1", "card": "a", "_deleted": true}));
    let key = Some("2".to_owned());
    broker.send(0, KafkaRecord { key, value: None });
    let report = broker.stream(client, "--table=plain --skip-tombstones")?;
    assert_eq!(
        [&report["rejected"], &report["skipped"]],
        [1, 1],
        "{report}"
    );
    has_rows(
        client,
        "plain",
        &["id", "order_no"],
        &["a 2 2026122900000100001"],
    )?;
    let shown = client.ask(&["table", "show", "plain"])?.to_string();
    assert!(!shown.contains("\"_deleted\""), "{shown}");

    let broker = KafkaDouble::start("orders", 1)?;
    let member = |id: u64, card: &str, city: Value| json!({"id": id, "card": card, "city": city});
    let [a, b, c] =
        [(1, "a"), (2, "b"), (3, "c")].map(|(id, card)| member(id, card, json!("Rome")));
    for row in [&a, &b, &c] {
        broker.send(0, change("members", "r", Value::Null, row.clone()));
    }
    broker.send(0, change("members", "u", a, member(1, "a", Value::Null)));
    broker.send(0, change("members", "u", b, member(2, "d", json!("Oslo"))));
    broker.send(0, change("members", "d", c, Value::Null));
    broker.stream(client, "--table=members --envelope=debezium")?;
    has_rows(client, "members", &["id", "city"], &["a 1 -", "d 2 Oslo"])
}

#[test]
fn a_running_stream_fills_a_column_that_is_added_to_its_table() -> Result<()> {
    let server = Server::start()?;
    let (client, broker) = (server.client(), KafkaDouble::start("orders", 1)?);
    let declare = |columns| {
        apply(
            &server,
            &format!("table: orders\n{KEYED}columns: {columns}\n"),
        )
    };
    let send = |id| broker.send(0, KafkaRecord::new(json!({"id": id, "card": "a", "n": 7})));
    declare("{card: text, id: int}")?;
    let line = format!(
        "stream kafka --brokers={} --topic=orders --table=orders --ignore-unknown \
         --discover-interval=1ms --endpoint={}",
        broker.address(),
        client.endpoint()
    );
    let arguments = line.split(' ').map(str::to_owned).collect();
    let log = server.folder().join("stream.log");
    let program = Program::new("tagma stream kafka", arguments, log);
    let mut process = Process::start(&program, None)?;
    send(1);
    has_rows(client, "orders", &["id"], &["a 1"])?;
    declare("{card: text, id: int, n: int}")?;
    send(2);
    has_rows(client, "orders", &["id", "n"], &["a 1 -", "a 2 7"])?;
    process.stop()?;
    Ok(())
}

#[test]
fn a_stream_counts_the_lines_that_wait_for_their_orders() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let documents = format!(
        "table: orders\n{KEYED}key_scope: table\ncolumns: {{card: text, id: int}}\n---\n\
         table: items\nkey: [id]\nparent: {{table: orders, on: [order_id]}}\n\
         columns: {{id: int, order_id: int}}\n"
    );
    apply(&server, &documents)?;
    let waiting = |rows: u64| {
        let items =
            json!({"table": "items", "parent": "orders", "rows": rows, "of_deleted_parents": 0});
        json!([items])
    };
    let items = KafkaDouble::start("items", 1)?;
    for (id, order_id) in [(1, 1), (2, 1), (3, 2)] {
        items.publish(KafkaRecord::new(json!({"id": id, "order_id": order_id})));
    }
    let report = items.stream(client, "--table=items")?;
    assert_eq!(report["waiting"], waiting(3), "{report}");
    let shown = client.ask(&["table", "show", "items"])?;
    assert_says(&shown, "3 rows waiting");

    let orders = KafkaDouble::start("orders", 1)?;
    orders.publish(KafkaRecord::new(json!({"id": 1, "card": "a"})));
    let report = orders.stream(client, "--table=orders")?;
    assert_eq!(report["waiting"], waiting(1), "{report}");
    let counted = client.ask(&["sql", "SELECT count(*) AS n FROM items"])?;
    assert_eq!(counted["rows"][0]["n"], 2);

    orders.publish(KafkaRecord::new(json!({"id": 2, "card": "b"})));
    let report = orders.stream(client, "--table=orders")?;
    assert_eq!(report["rows"], 1, "{report}");
    assert!(report["waiting"].is_null(), "{report}");
    Ok(())
}

#[test]
fn a_renamed_column_stops_every_start_of_a_stream_until_it_is_accepted() -> Result<()> {
    let server = Server::start()?;
    let (client, broker) = (server.client(), KafkaDouble::start("orders", 1)?);
    let columns = "add_columns: true\ncolumns: {card: text, id: int, amount: int, unused: text}";
    apply(
        &server,
        &format!("table: orders\n{KEYED}key_scope: table\n{columns}\n"),
    )?;
    let send = |op: &str, after: Value| broker.send(0, change("orders", op, Value::Null, after));
    let read = |flags: &str| {
        broker.stream(
            client,
            &format!("--table=orders --envelope=debezium{flags}"),
        )
    };
    send("c", json!({"id": 1, "card": "a", "amount": 10}));
    send("c", json!({"id": 2, "card": "b", "amount": 20}));
    assert_eq!(read("")?["rows"], 2);

    send("u", json!({"id": 1, "card": "a", "total": 11}));
    let held = "offset 2: the source no longer has `amount` (probably renamed: amount → total)";
    assert_says(&read("")?, held);
    assert_says(&read("")?, held);
    has_rows(client, "orders", &["id", "amount"], &["a 1 10", "b 2 20"])?;

    assert_eq!(read(" --allow-missing-columns")?["rows"], 1);
    send("u", json!({"id": 2, "card": "b", "total": 21}));
    assert_eq!(read("")?["rows"], 1);
    has_rows(client, "orders", &["id", "amount"], &["a 1 -", "b 2 -"])
}
