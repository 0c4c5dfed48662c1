//! Child tables and guests that `tagma load --create` or an upload declares.

use anyhow::Result;
use serde_json::json;
use tagma_proto::pb::ingest::v1::UploadTarget;
use tagma_tests::harness::Server;

use super::{
    api::{Files, new_table, table},
    command::Shell,
};

const ORDERS: &str = "--table orders --kind keyed --key id --id customer --time day --create";

#[test]
fn a_load_creates_a_child_and_reports_guests_and_waiting_rows() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let shell = Shell::anonymous(&server);
    let header = "id,customer,day\n";
    let orders = "1,ann,2026-03-01\n2,,2026-03-02\nA3,bob,2026-03-03\n";
    shell.write("orders.csv", &format!("{header}{orders}"))?;
    let load = format!("load orders.csv {ORDERS} --type id=text --guests-by id");
    shell.says(&load, 0, "3 rows (1 of guests), 0 rejected")?;
    shell.says("load orders.csv --table ordres", 1, "did you mean `orders`")?;
    let load = "load orders.csv --table members --id customer --create";
    shell.says(load, 0, "add `guests: {by: ORDER_COLUMN}`")?;

    // The parent's key is text, although this file has only numbers.
    let items = "order_id,product_id,amount\n1,7,10\n1,8,20\n2,7,40\n4,7,80\n";
    shell.write("items.csv", items)?;
    let load = "load items.csv --table items --create";
    shell.says(load, 1, "use --parent orders --on order_id")?;
    let loaded = shell.json(&format!("{load} --parent orders --on order_id"))?;
    let waiting = json!({"table": "items", "parent": "orders", "rows": 1, "of_deleted_parents": 0});
    assert_eq!(loaded["waiting"], json!([waiting]));
    let table = shell.json("table show items")?;
    assert_eq!(table["key"], json!(["_row_key"]));
    assert_eq!(
        table["parent"],
        json!({"table": "orders", "on": ["order_id"]})
    );
    assert_eq!(table["columns"][0]["type"], "text");
    assert_eq!(shell.totals("items")?, "3,70");

    shell.write("late.csv", &format!("{header}4,ann,2026-03-04\n"))?;
    let loaded = shell.json("load late.csv --table orders")?;
    assert_eq!(loaded.get("waiting"), None);
    assert_eq!(shell.totals("items")?, "4,150");

    // The next file has one line fewer for an order, and one product twice in another.
    let next = "order_id,product_id,amount\n1,7,10\nA3,7,100\nA3,7,5\n";
    shell.write("next.csv", next)?;
    shell.notes("load next.csv --table items", 0)?;
    assert_eq!(shell.totals("items")?, "5,235");

    // A payment has a key of its own, and one payment for each order so far.
    shell.write("payments.csv", "id,order_id,amount\n5,1,10\n6,A3,20\n")?;
    let load = "load payments.csv --table payments --create --parent orders --on order_id";
    shell.says(load, 0, "the key is `id`, which")?;
    assert_eq!(shell.totals("payments")?, "2,30");
    shell.write("gone.csv", "id\n5\n")?;
    shell.notes("load gone.csv --table payments --delete", 0)?;
    assert_eq!(shell.totals("payments")?, "1,20");
    Ok(())
}

#[test]
fn a_detected_key_that_repeats_in_any_file_creates_no_table() -> Result<()> {
    let server = Server::start()?;
    let shell = Shell::anonymous(&server);
    shell.write("orders.csv", "id,customer,day\n1,ann,2026-03-01\n")?;
    shell.json(&format!("load orders.csv {ORDERS} --key-scope table"))?;
    let flags = "--table items --create --parent orders --on order_id";
    let error = "`order_id` with `line_no` cannot be the key, because 1 of its rows";
    let header = "order_id,line_no,amount\n";

    // Only the last row repeats a key.
    let rows = (0..250_000).map(|row| format!("{},{},1\n", row / 2 + 1, row % 2));
    let rows = String::from_iter(rows);
    shell.write("long.csv", &format!("{header}{rows}1,1,2\n"))?;
    shell.says(&format!("load long.csv {flags}"), 1, error)?;

    // The key is detected in the longer file.
    shell.write("first.csv", &format!("{header}1,7,10\n1,8,20\n2,7,40\n"))?;
    shell.write("second.csv", &format!("{header}1,9,80\n1,9,0\n"))?;
    shell.says(&format!("load first.csv second.csv {flags}"), 1, error)?;

    let key = "--key order_id --key line_no --key amount";
    shell.json(&format!("load first.csv second.csv {flags} {key}"))?;
    assert_eq!(shell.totals("items")?, "4,110");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn uploads_create_a_table_with_guests_and_its_child() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let files = Files::new(client.endpoint(), None)?;
    let orders = "id,mobile\n1,13800000001\nA2,\n";
    let id = files.stage("orders.csv", orders.as_bytes()).await?;
    let target = UploadTarget {
        kind: "keyed".to_owned(),
        key: vec!["id".to_owned()],
        guests_by: vec!["id".to_owned()],
        ..new_table("orders", "mobile")
    };
    assert_eq!(files.load(&id, target).await?.rows, 2);

    let items = "order_id,product_id,amount\n1,7,10\n1,8,20\n";
    let id = files.stage("items.csv", items.as_bytes()).await?;
    let target = UploadTarget {
        create: true,
        parent: "orders".to_owned(),
        parent_columns: vec!["order_id".to_owned()],
        ..table("items")
    };
    let preview = files.preview(&id, None, Some(target.clone())).await?;
    assert_eq!(preview.target_problem, None);
    assert_eq!(preview.replaced_count, 0);
    assert_eq!(files.load(&id, target).await?.rows, 2);
    let shown = client.ask(&["table", "show", "items"])?;
    assert_eq!(shown["key"], json!(["_row_key"]));
    let has_item = "EXISTS (SELECT 1 FROM items WHERE order_id = '1' AND amount = 20)";
    assert_eq!(client.count(has_item)?, 1);
    Ok(())
}
