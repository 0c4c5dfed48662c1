//! Journeys and goals on purchases that have lines, a total or guests.

use anyhow::Result;
use serde_json::json;
use tagma_core::time::{MICROS_PER_DAY, print_timestamp};

use super::{
    changing_rows::expect_counts,
    events::{expect_texts, now, undo_last_load},
    shop::{Shop, text},
};
use crate::source_quality::text_of;

const DOCUMENTS: &str = "
table: sales
kind: keyed
key: [id]
key_scope: table
time: at
identifiers: {member_no: member_no}
guests: {by: id}
columns: {id: text, at: timestamp, status: text, paid: int}
---
table: items
key: [item]
parent: {table: sales, on: {sale: id}}
columns: {item: int, sale: text, sku: text, price: int}
---
business_event: purchase
kind: purchase
sources:
  - table: sales
    status: {value: status, counted: [paid, shipped], pending: [new], cancelled: [void]}
    total: paid
    lines: {table: items, amount: price, properties: {sku: sku}}
";

/// As in an export, only the first row of an order has its status and its total.
const FLAT: &str = "
table: export
kind: keyed
key: [id, line]
key_scope: table
time: at
identifiers: {member_no: member_no}
columns: {id: text, line: int, at: timestamp, status: text, paid: int, sku: text}
---
business_event: flat
sources:
  - table: export
    occurrence: id
    status: {value: status, counted: [paid], pending: [new], cancelled: [void]}
    total: paid
    lines: {properties: {sku: sku}}
";

const TEA: &str = "table: purchase, where: sku = 'tea'";

/// Holds entries until their person has a row in `orders`.
const GATE: &str = "{wait_for: {table: orders, timeout: 1d, then: '2'}},";

fn with_shop(test: fn(&Shop) -> Result<()>) -> Result<()> {
    let (mut server, shop) = Shop::on_server(10)?;
    shop.channel("hook", "webhook", "")?;
    shop.apply(DOCUMENTS)?;
    test(&shop).map_err(|error| server.process().failure(&format!("{error:#}")))
}

/// Starts a journey that sends a message for each order, after the steps `first`.
fn start(shop: &Shop, event: &str, first: &str) -> Result<()> {
    let send = "{send: {channel: hook, content: {text: '{{ event.occurrence }} to {{ n }}'}}}";
    shop.apply(&format!(
        "{{campaign: j, start: {{event: {{{event}, key: occurrence}}}}, steps: [{first} {send}]}}"
    ))?;
    shop.run("campaign start j", &[]).map(drop)
}

/// Loads `rows`, which spaces separate, each with the time `at`.
fn load_at(shop: &Shop, table: &str, header: &str, at: i64, rows: &str) -> Result<()> {
    let at = print_timestamp(at);
    let rows = String::from_iter(rows.split(' ').map(|row| format!("{row},{at}\n")));
    shop.load(table, &format!("{header},at\n{rows}")).map(drop)
}

fn export(shop: &Shop, at: i64, rows: &str) -> Result<()> {
    let header = "member_no,id,line,status,paid,sku";
    load_at(shop, "export", header, at, rows)
}

fn sales(shop: &Shop, at: i64, rows: &str) -> Result<()> {
    load_at(shop, "sales", "member_no,id,status,paid", at, rows)
}

fn items(shop: &Shop, rows: &str) -> Result<()> {
    let rows = rows.replace(' ', "\n");
    shop.load("items", &format!("item,sale,sku,price\n{rows}\n"))
        .map(drop)
}

fn open_gate(shop: &Shop) -> Result<()> {
    shop.order(&Vec::from_iter(0..10), 1)
}

#[test]
fn a_payment_starts_a_journey_on_earlier_lines() -> Result<()> {
    with_shop(|shop| {
        let old = now()? - 30 * MICROS_PER_DAY;
        sales(shop, old, "M0,a,new,30 M1,b,new,30 M2,c,new,30")?;
        items(shop, "1,a,tea,10 2,a,cup,10 3,b,cup,10 4,c,tea,10")?;
        start(shop, TEA, "")?;
        sales(shop, old, "M1,b,paid,30 M0,a,paid,30")?;
        expect_texts(shop, &["a to 0"])?;
        expect_counts(shop, 1, 0)
    })
}

#[test]
fn a_late_line_starts_a_journey_once() -> Result<()> {
    with_shop(|shop| {
        let at = now()?;
        sales(shop, at, "M0,before,paid,10")?;
        items(shop, "1,before,tea,10")?;
        start(shop, TEA, "")?;
        sales(shop, at, "M1,late,paid,30 M3,last,paid,10")?;
        sales(shop, at - 30 * MICROS_PER_DAY, "M4,old,paid,10")?;
        items(
            shop,
            "1,before,tea,10 2,late,tea,10 3,early,tea,10 4,old,tea,10",
        )?;
        expect_texts(shop, &["late to 1"])?;
        sales(shop, at, "M2,early,paid,10")?;
        expect_texts(shop, &["early to 2"])?;
        items(shop, "2,late,tea,10 5,late,tea,10 6,last,tea,10")?;
        expect_texts(shop, &["last to 3"])?;
        expect_counts(shop, 3, 0)
    })
}

#[test]
fn a_moved_order_sends_no_second_message() -> Result<()> {
    with_shop(|shop| {
        let at = now()?;
        start(shop, TEA, "")?;
        items(shop, "1,a,tea,10 2,b,tea,10")?;
        sales(shop, at, "M0,a,paid,10")?;
        expect_texts(shop, &["a to 0"])?;
        sales(shop, at, "M1,a,paid,10")?;
        sales(shop, at, "M2,b,paid,10")?;
        expect_texts(shop, &["b to 2"])
    })
}

#[test]
fn an_order_starts_to_match_by_its_status_and_its_amount() -> Result<()> {
    with_shop(|shop| {
        let at = now()?;
        sales(shop, at, "M0,a,paid,600 M1,b,shipped,400 M2,c,paid,400")?;
        items(shop, "1,a,tea,300 2,a,cup,300 3,b,tea,400 4,c,tea,400")?;
        let event = "table: purchase, where: status = 'shipped' AND order_amount > 500";
        start(shop, event, "")?;
        sales(
            shop,
            at,
            "M2,c,shipped,400 M0,a,shipped,600 M1,b,shipped,700",
        )?;
        expect_texts(shop, &["a to 0", "b to 1"])?;
        expect_counts(shop, 2, 0)
    })
}

#[test]
fn an_entry_follows_its_order_and_its_lines() -> Result<()> {
    with_shop(|shop| {
        let at = now()?;
        start(shop, TEA, GATE)?;
        sales(
            shop,
            at,
            "M0,kept,paid,10 M1,void,paid,10 M2,deleted,paid,10",
        )?;
        sales(shop, at, "M3,moved,paid,10 M4,undone,paid,10")?;
        items(
            shop,
            "1,kept,tea,10 2,void,tea,10 3,deleted,tea,10 4,moved,tea,10",
        )?;
        items(shop, "5,undone,tea,10")?;
        expect_counts(shop, 5, 5)?;
        undo_last_load(shop)?;
        sales(shop, at, "M1,void,void,10 M9,moved,paid,10")?;
        shop.load("sales", "id,_deleted\ndeleted,true\n")?;
        open_gate(shop)?;
        expect_counts(shop, 5, 1)?;
        expect_texts(shop, &["kept to 0", "moved to 9"])?;
        items(shop, "5,undone,tea,10")?;
        expect_texts(shop, &["undone to 4"])
    })
}

#[test]
fn the_lines_of_a_flat_order_have_the_status_of_its_first_row() -> Result<()> {
    with_shop(|shop| {
        let at = now()?;
        let load = |rows| export(shop, at, rows);
        shop.apply(FLAT)?;
        start(shop, "table: flat, where: sku = 'tea'", GATE)?;
        load("M0,a,1,paid,20,cup M0,a,2,,,tea M1,b,1,paid,20,cup M1,b,2,,,tea")?;
        load("M2,c,1,new,20,cup M2,c,2,,,tea")?;
        expect_counts(shop, 2, 2)?;
        load("M1,b,1,void,20,cup M1,b,2,,,tea")?;
        open_gate(shop)?;
        expect_counts(shop, 2, 0)?;
        expect_texts(shop, &["a to 0"])
    })
}

#[test]
fn lines_in_a_log_start_a_journey_when_the_row_of_their_order_arrives() -> Result<()> {
    with_shop(|shop| {
        let at = now()?;
        let load = |rows| export(shop, at, rows);
        let keyed = "kind: keyed\nkey: [id, line]\nkey_scope: table";
        shop.apply(&FLAT.replace(keyed, "kind: events"))?;
        start(shop, "table: flat, where: sku = 'tea'", "")?;
        load("M0,a,2,,,tea M1,b,1,paid,20,tea")?;
        expect_texts(shop, &["b to 1"])?;
        load("M0,a,1,paid,20,cup M1,b,2,,,tea")?;
        expect_texts(shop, &["a to 0"])?;
        expect_counts(shop, 2, 0)
    })
}

#[test]
fn a_guest_enters_a_journey_only_as_a_customer() -> Result<()> {
    with_shop(|shop| {
        let at = now()?;
        start(shop, TEA, "")?;
        items(shop, "1,guest,tea,10 2,own,tea,10")?;
        sales(shop, at, ",guest,paid,10 M0,own,paid,10")?;
        expect_texts(shop, &["own to 0"])?;
        expect_counts(shop, 1, 0)?;
        sales(shop, at, "M1,guest,paid,10")?;
        expect_texts(shop, &["guest to 1"])
    })
}

#[test]
fn the_revenue_of_a_goal_is_the_total_of_orders_paid_after_the_message() -> Result<()> {
    with_shop(|shop| {
        let old = now()? - 30 * MICROS_PER_DAY;
        sales(shop, old, "M0,late,new,25 M1,before,paid,1000")?;
        items(shop, "1,late,tea,10 2,late,cup,10 3,before,tea,1000")?;
        let send = shop.run(
            "deliver TRUE --wait --channel=hook --content=text=Hi --goal=purchase",
            &[],
        )?;
        sales(shop, old, "M0,late,paid,25")?;
        sales(
            shop,
            now()?,
            "M2,new,paid,100 M3,bare,paid,7 ,guest,paid,500",
        )?;
        items(shop, "4,new,tea,40 5,new,cup,50 6,guest,tea,500")?;
        let id = text(&send["id"])?;
        let tea = ["--goal=purchase", "--goal-where=sku = 'tea'"];
        for (flags, expected) in [(&[][..], json!([3, 132.0])), (&tea[..], json!([2, 50.0]))] {
            let report = shop.run(&format!("delivery report {id}"), flags)?;
            let total = &report["total"];
            let found = json!([total["converted"]["count"], total["revenue"]]);
            assert_eq!(found, expected, "{report}");
        }
        Ok(())
    })
}

#[test]
fn the_refund_of_a_line_reduces_only_the_goal_of_its_product() -> Result<()> {
    with_shop(|shop| {
        let documents = DOCUMENTS.replace("price: int}", "price: int, back: int}");
        shop.apply(&documents.replace("amount: price,", "amount: price, refund: back,"))?;
        let send = shop.run("deliver TRUE --wait --channel=hook --content=text=Hi", &[])?;
        sales(shop, now()?, "M0,a,paid,20")?;
        let lines = "item,sale,sku,price,back\n1,a,tea,10,4\n2,a,cup,10,0\n";
        shop.load("items", lines)?;
        let report = format!("delivery report {} --goal=purchase", text(&send["id"])?);
        for (sku, net) in [("tea", 6.0), ("cup", 10.0)] {
            let found = shop.run(&report, &[&format!("--goal-where=sku = '{sku}'")])?;
            assert_eq!(found["total"]["net_revenue"], json!(net), "{found}");
        }
        Ok(())
    })
}

#[test]
fn a_report_without_amounts_has_no_column_for_revenue() -> Result<()> {
    let (server, shop) = Shop::on_server(2)?;
    shop.channel("hook", "webhook", "")?;
    let send = shop.run("deliver TRUE --wait --channel=hook --content=text=Hi", &[])?;
    let id = text(&send["id"])?;
    shop.order(&[0], 5)?;
    for command in [&["delivery", "report", id][..], &["delivery", "totals"]] {
        for value in [&[][..], &["--goal-value=amount"]] {
            let shown = text_of(&server, &[command, &["--goal=orders"], value].concat())?;
            let shown = shown.to_lowercase();
            assert!(shown.contains("converted"), "{shown}");
            assert_eq!(shown.contains("revenue"), !value.is_empty(), "{shown}");
        }
    }
    Ok(())
}
