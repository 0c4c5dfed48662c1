//! Which columns are proposed as a key.

use std::sync::Arc;

use arrow::array::StringArray;

use super::*;

type TestColumn = (&'static str, ColumnType, fn(usize) -> Option<String>);

const SERIAL: fn(usize) -> Option<String> = |row| Some(format!("A{row:05}"));
const PAIRED: fn(usize) -> Option<String> = |row| Some(format!("A{:05}", row / 2));
const ALTERNATING: fn(usize) -> Option<String> = |row| Some((row % 2).to_string());

fn key(rows: usize, columns: &[TestColumn]) -> String {
    let named = |(name, kind, _): &TestColumn| Some((Name::new(name).expect("a name"), *kind));
    let mut finder = KeyFinder::new(columns.iter().map(named).collect());
    for part in [0..rows / 2, rows / 2..rows] {
        let arrays = columns.iter().map(|(name, _, value)| {
            let values: StringArray = part.clone().map(value).collect();
            (name, Arc::new(values) as ArrayRef)
        });
        finder.add(&RecordBatch::try_from_iter(arrays).expect("equal lengths"));
    }
    let key: Vec<String> = finder.finish().iter().map(Name::to_string).collect();
    key.join(" ")
}

#[test]
fn a_unique_column_needs_a_plausible_name_or_many_codes() {
    use ColumnType::{Float, Int, Text, Timestamp};
    for name in [
        "order_id",
        "orderid",
        "customer_order_no",
        "订单编号",
        "流水号",
    ] {
        assert_eq!(key(3, &[(name, Int, SERIAL)]), name);
    }
    for name in [
        "customer_id",
        "phone_number",
        "sku",
        "会员卡号",
        "序号",
        "no",
        "amount",
    ] {
        assert_eq!(key(500, &[(name, Text, SERIAL)]), "", "{name}");
    }
    for (name, column_type) in [("paid", Int), ("order_id", Float), ("at", Timestamp)] {
        assert_eq!(key(500, &[(name, column_type, SERIAL)]), "", "{name}");
    }
    assert_eq!(key(5, &[("id", Int, SERIAL)]), "");
    assert_eq!(key(50, &[("id", Int, SERIAL)]), "id");
    assert_eq!(key(50, &[("beleg", Text, SERIAL)]), "");
    assert_eq!(key(500, &[("beleg", Text, SERIAL)]), "beleg");
    let prose: TestColumn = ("remark", Text, |row| Some(format!("call {row}")));
    assert_eq!(key(500, &[prose]), "");
    let both = [("id", Int, SERIAL), ("order_id", Int, SERIAL)];
    assert_eq!(key(50, &both), "order_id");
}

#[test]
fn a_key_is_unique_and_complete_across_chunks() {
    let text = ColumnType::Text;
    let repeated: TestColumn = ("order_id", text, |row| Some((row % 49).to_string()));
    let gap: TestColumn = ("order_id", text, |row| (row != 40).then(|| row.to_string()));
    assert_eq!(key(50, &[repeated]), "");
    assert_eq!(key(50, &[gap]), "");
}

#[test]
fn order_lines_have_a_pair() {
    let text = ColumnType::Text;
    let (orders, lines) = (("order_id", text, PAIRED), ("line_no", text, ALTERNATING));
    let items = ("sku", text, ALTERNATING);
    assert_eq!(key(50, &[orders, items, lines]), "order_id line_no");
    assert_eq!(key(50, &[orders, items]), "order_id sku");
    assert_eq!(key(50, &[orders, ("amount", text, SERIAL)]), "");
    let single = ("order_id", text, SERIAL);
    assert_eq!(key(50, &[single, lines]), "order_id line_no");
    assert_eq!(key(50, &[single, ("line", text, SERIAL)]), "order_id");
}

#[test]
fn order_lines_without_a_number_are_identified_by_their_product() {
    let text = ColumnType::Text;
    let orders = ("订单号", text, PAIRED);
    for name in ["商品名称", "品名", "product_name", "item_title"] {
        let found = key(50, &[orders, (name, text, ALTERNATING)]);
        assert_eq!(found, format!("订单号 {name}"));
    }
    assert_eq!(key(50, &[orders, ("客户名称", text, ALTERNATING)]), "");
}

#[test]
fn only_a_different_row_with_the_same_key_counts_as_replaced() {
    let replaced = |scope: &str| {
        let text = format!(
            "table: t\nkind: keyed\nkey: [id]\nkey_scope: {scope}\nidentifiers: {{phone: phone}}\n\
             columns: {{id: text, item: text}}"
        );
        let table = tagma_core::document::declared_tables(&text).remove(0);
        let column = |values: [&str; 7]| {
            let values = values.map(|value| Some(value).filter(|value| !value.is_empty()));
            Arc::new(StringArray::from_iter(values)) as ArrayRef
        };
        let batch = RecordBatch::try_from_iter([
            ("id", column(["1", "1", "1", "2", "2", "", ""])),
            ("phone", column(["a", "a", "a", "a", "b", "a", "a"])),
            ("item", column(["x", "x", "y", "x", "x", "x", "y"])),
        ]);
        let mut replaced = ReplacedRows::default();
        replaced.add(&table, &batch.expect("equal lengths"));
        replaced.count
    };
    assert_eq!((replaced("table"), replaced("person")), (2, 1));
}
