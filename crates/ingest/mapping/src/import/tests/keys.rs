//! The keys that are guessed from files: none may repeat in a later row.

use serde_json::json;
use tagma_core::{
    document::{Document, parse_json_document},
    schema::Name,
};

use super::{TableSample, joined, model, propose_with, sample, summary};

const ORDERS: &str = "order_id,customer,ordered_at; 1,ann,2026-05-02; 2,bo,2026-05-03";
const LINES: &str = "order_id,sku,quantity,price; 1,A,1,10.5; 1,B,1,20.5; 2,A,1,10.5";

/// `key` is the key that a load detects or a database declares, separated by spaces.
fn keyed_sample(source: &str, csv: &str, key: &str) -> TableSample {
    let mut found = sample(source, csv);
    found.key = Vec::from_iter(key.split_whitespace().map(|name| Name::new(name).unwrap()));
    found
}

/// The proposed key of a child of [`ORDERS`].
fn child_key(child: TableSample) -> String {
    let is_file = child.source.contains('.');
    let orders = sample(if is_file { "orders.csv" } else { "orders" }, ORDERS);
    let found = model(&[orders, child]);
    let child = found.tables.iter().find(|table| table.parent.is_some());
    joined(&child.expect("one table is a child").key)
}

#[test]
fn an_order_can_have_a_product_twice() {
    for detected in ["", "order_id sku"] {
        let lines = keyed_sample("order_lines.csv", LINES, detected);
        assert_eq!(child_key(lines), "", "{detected}");
    }
}

#[test]
fn a_database_keeps_its_primary_key() {
    let lines = keyed_sample("order_lines", LINES, "order_id sku");
    assert_eq!(child_key(lines), "order_id,sku");
}

#[test]
fn a_column_that_is_unique_by_chance_is_no_key_of_a_child() {
    for (source, csv) in [
        ("order_lines.csv", "order_id,price; 1,5.0; 2,6.0"),
        ("order_lines.csv", "order_id,sku; 1,A; 1,B; 2,C"),
        ("order_lines.csv", "order_id,item_id; 1,7; 1,8; 2,9"),
        ("order_lines.csv", "order_id,item_id; 1,7; 1,8; 2,7"),
        ("order_lines.csv", "order_id,item; 1,tea; 1,cup; 2,tea"),
        ("order_lines.csv", "序号,order_id; 1,1; 2,1; 3,2"),
        ("payments.csv", "amount,order_id; 500,1; 600,1; 700,2"),
        ("payments.csv", "order_id,coupon_code; 1,X; 1,Y; 2,Z"),
        ("refunds.csv", "order_id,amount; 1,5.0; 2,6.0"),
    ] {
        assert_eq!(child_key(sample(source, csv)), "", "{csv}");
    }
}

#[test]
fn the_id_or_number_of_a_line_is_its_key() {
    for (csv, detected, expected) in [
        ("order_id,line_no; 1,1; 1,2; 2,1", "", "order_id,line_no"),
        ("order_id,line_no; 1,1; 2,1", "", "order_id,line_no"),
        (
            "order_id,order_item_id; 1,1; 1,2; 2,1",
            "",
            "order_id,order_item_id",
        ),
        ("id,order_id,sku; 1,1,A; 2,1,B; 3,2,A", "order_id sku", "id"),
        (
            "item_id,order_id,sku; 1,1,A; 2,1,B; 3,2,A",
            "order_id item_id",
            "order_id,item_id",
        ),
    ] {
        let lines = keyed_sample("order_lines.csv", csv, detected);
        assert_eq!(child_key(lines), expected, "{csv}");
    }
    let payments = sample("payments.csv", "order_id,payment_id; 1,P1; 2,P2");
    assert_eq!(child_key(payments), "payment_id");
}

#[test]
fn rows_with_a_customer_have_no_key_that_can_repeat() {
    for (source, column, values) in [
        ("sales.csv", "sku", ["A", "B"]),
        ("sales.csv", "amount", ["500", "600"]),
        ("sales.csv", "time", ["10:00", "10:05"]),
        ("refunds.csv", "order_id", ["A", "B"]),
        ("payments.csv", "order_id", ["A", "B"]),
    ] {
        let [first, second] = values;
        let csv = format!("{column},customer_id,day; {first},7,2026-01-01; {second},7,2026-01-02");
        let found = model(&[sample(source, &csv)]);
        assert_eq!(found.tables[0].kind.name(), "events", "{source}: {csv}");
    }
}

#[test]
fn lines_with_a_customer_and_a_status_can_be_updated_by_order_and_product() {
    let csv = "order_no,sku,customer_id,day,status; A,S1,7,2026-01-01,paid; \
        A,S2,7,2026-01-01,paid; B,S1,8,2026-01-02,unpaid";
    let found = model(&[keyed_sample("a.csv", csv, "order_no sku")]);
    assert_eq!(joined(&found.tables[0].key), "order_no,sku");
}

#[test]
fn undated_lines_do_not_become_one_row_per_customer() {
    let csv = "order_no,sku,customer_id; A,S1,7; A,S2,7; B,S1,8";
    let found = model(&[keyed_sample("a.csv", csv, "order_no sku")]);
    assert_eq!(summary(&found), ["a keyed() member=customer_id"]);
}

#[test]
fn a_file_that_repeats_the_key_of_its_table_keeps_that_key() {
    let document = json!({"table": "sales", "kind": "keyed", "key": ["order_id", "sku"],
        "key_scope": "table", "identifiers": {"member": "customer_id"},
        "columns": {"order_id": "int", "sku": "text"}});
    let Document::Table(table) = parse_json_document(document, &[]).unwrap() else {
        panic!("not a table");
    };
    let file = sample("sales.csv", "order_id,sku,customer_id; 3,A,7; 4,B,7; 4,B,7");
    let found = propose_with(&[file], &[], &[table]).unwrap();
    assert_eq!(joined(&found.tables[0].key), "order_id,sku");
}
