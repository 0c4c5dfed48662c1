//! Statuses that arrive after an event was defined: well-known ones count, and others hold a file.

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::Server;

use super::command::Shell;
use crate::streams::kafka_double::{KafkaDouble, KafkaRecord};

const SHOP: &str = "
identifier: member
---
{table: orders, kind: keyed, key: [id], key_scope: table, time: at, identifiers: {member: member},
  columns: {id: int, at: date, state: text, amount: int}}
---
business_event: purchase
kind: purchase
sources:
  - {table: orders, where: amount > 0, amount: amount, status: {value: state, counted: [paid]}}
";

#[test]
fn a_new_status_is_classified_by_its_wording_or_holds_its_file() -> Result<()> {
    let server = Server::start()?;
    let shell = Shell::anonymous(&server);
    let export = |rows: &[&str]| {
        let rows = String::from_iter(rows.iter().map(|row| format!("a,2026-03-01,{row}\n")));
        shell.write("orders.csv", &format!("member,at,id,state,amount\n{rows}"))
    };
    let load = "load orders.csv --table orders";
    shell.write("shop.yaml", SHOP)?;
    shell.notes("apply -f shop.yaml", 0)?;
    export(&["1,paid,100", "2,paid,20", "3,sample,0"])?;
    shell.notes(load, 0)?;

    export(&["1,shipped,100", "2,已取消,20"])?;
    let estimate = shell.json(&format!("{load} --dry-run"))?["effect"].to_string();
    assert!(estimate.contains(r#""after":"100""#), "{estimate}");
    shell.notes(load, 0)?;
    assert_eq!(shell.totals("purchase")?, "1,100");
    shell.notes("apply -f shop.yaml", 0)?;
    assert_eq!(shell.totals("purchase")?, "1,100");

    export(&["1,picked_up,100", "4,paid,5"])?;
    shell.says(load, 1, "no class for the status 'picked_up'")?;
    assert_eq!(shell.totals("purchase")?, "1,100");
    shell.notes(
        "event classify purchase --source orders --counted picked_up",
        0,
    )?;
    shell.notes(load, 0)?;
    assert_eq!(shell.totals("purchase")?, "2,105");

    let broker = KafkaDouble::start("orders", 1)?;
    for (id, state) in [(5, "delivered"), (6, "odd")] {
        let row = json!({"member": "a", "at": "2026-03-02", "id": id, "state": state, "amount": 1});
        broker.send(0, KafkaRecord::new(row));
    }
    assert_eq!(broker.stream(server.client(), "--table=orders")?["rows"], 2);
    assert_eq!(shell.totals("purchase")?, "3,106");
    Ok(())
}
