//! The rows that change the rows of children and of guests.

use serde_json::{Value, json};
use tagma_core::document::declared_tables;

use super::{
    super::{Message, position::Position},
    ChangeDecoder, ChangeOptions, Envelope,
};

const CHILD: &str = "table: items\nkey: [id]\nparent: {table: orders, on: [order_id]}\n\
                     columns: {id: int, order_id: int}";

/// The rows of one Debezium message.
fn rows(definition: &str, op: &str, before: Value, after: Value) -> Value {
    let table = declared_tables(definition).remove(0);
    let options = ChangeOptions {
        envelope: Envelope::Debezium,
        topic: "prod.shop.items".to_owned(),
        source_tables: None,
        skips_truncates: false,
        allows_missing_columns: false,
    };
    let source = json!({
        "connector": "postgresql", "name": "prod", "db": "shop", "schema": "public",
        "table": "items", "ts_ms": 1_767_225_600_000_i64, "lsn": 120,
        "sequence": r#"["99","120"]"#,
    });
    let value = json!({"op": op, "before": before, "after": after, "source": source, "ts_ms": 1});
    let position = Position::default();
    let message = Message {
        offset: position.offset,
        key: None,
        value: Some(value.to_string().into_bytes()),
    };
    let mut decoder = ChangeDecoder::new(options, false);
    let (entries, _) = decoder.decode(&table, &position, vec![message]);
    let row = |row: &Vec<u8>| serde_json::from_slice::<Value>(row).expect("JSON");
    entries[0].rows.iter().map(row).collect()
}

#[test]
fn a_child_is_deleted_by_its_key_and_when_it_loses_its_parent() {
    let deletion = json!({"id": 7, "_deleted": true});
    let key_only = json!({"id": 7, "order_id": null});
    let found = rows(CHILD, "d", key_only.clone(), Value::Null);
    assert_eq!(found, json!([deletion]));
    let moved = json!({"id": 7, "order_id": 2});
    let found = rows(CHILD, "u", Value::Null, moved.clone());
    assert_eq!(found, json!([moved]));
    for before in [Value::Null, moved] {
        let found = rows(CHILD, "u", before, key_only.clone());
        assert_eq!(found, json!([deletion, key_only]));
    }
}

#[test]
fn an_update_of_a_guest_order_deletes_nothing() {
    let orders = "table: orders\nkind: keyed\nkey: [id]\nkey_scope: table\n\
                  identifiers: {card: who}\nguests: {by: id}\ncolumns: {id: int}";
    let guest = json!({"id": 7, "who": null});
    let found = rows(orders, "u", Value::Null, guest.clone());
    assert_eq!(found, json!([guest]));
}
