//! Defining a business event: errors, plans, permissions, approval and deletion.

use anyhow::Result;
use serde_json::{Value, json};

use super::store::Store;

const TABLES: &str = "
identifier: member
---
table: lines
kind: events
time: at
identifiers: {member: who}
columns: {at: date, num: int, state: text, paid: int, shop: text, drug: text}
sensitivity: {drug: restricted}
";

/// Ann has an order of two lines with a refund, and two orders without a number.
const ROWS: &str = "who,at,num,state,paid,shop,drug
ann,2026-01-01,1,paid,10,north,x
ann,2026-01-01,1,paid,20,north,x
ann,2026-01-05,1,paid,-5,north,x
ann,2026-01-06,,paid,1,south,x
ann,2026-01-06,,paid,1,south,x
bob,2026-01-02,2,sent,100,north,x
";

const EVENT: &str = "business_event: purchase
kind: purchase
sources:
  - table: lines
    occurrence: num
    amount: paid
    status: {value: state, counted: [paid]}
    refunds: {where: paid < 0}
    properties: {shop: shop}
";

const READERS: &str = "
{metric: north, of: purchase, sum: net_amount, where: shop = 'north'}
---
{segment: large, expr: (SELECT metric(north) FROM purchase) > 20}
---
{tag: vip, kind: bool, level: business, rules: [{when: segment('large'), value: true}]}
";

const POLICY: &str = "{policy: ours, rules: [{name: review, levels: [business], approval: true}]}";

fn assert_rejected(store: &Store, kind: &str, text: &str, part: &str) -> Result<()> {
    let file = store.file("e.yaml", text)?;
    let error = store.admin.fails(kind, &["apply", "-f", &file])?;
    assert!(error.contains(part), "{error}");
    Ok(())
}

fn assert_totals(plan: &Value) {
    for (name, before, after) in [
        ("purchase.sales", "32", "132"),
        ("purchase.net_sales", "27", "127"),
        ("purchase.orders", "3", "4"),
        ("purchase.repeat_rate", "1.000000000", "0.500000000"),
        ("north", "25", "125"),
    ] {
        let expected = json!({"name": name, "before": before, "after": after});
        let mut totals = plan["metrics"].as_array().into_iter().flatten();
        assert!(totals.any(|one| *one == expected), "{name}: {plan}");
    }
    assert_eq!(plan["segments"][0]["entered"], 1, "{plan}");
    assert!(plan["changes"][0]["readers"].to_string().contains("vip"));
}

fn check_deletions(store: &Store) -> Result<()> {
    let admin = &store.admin;
    for (command, reader) in [
        (&["table", "delete", "lines"][..], "business_event purchase"),
        (&["delete", "event", "purchase"], "metric north"),
        (&["delete", "metric", "north"], "segment large"),
    ] {
        let error = admin.fails("conflict", command)?;
        assert!(error.contains(reader), "{error}");
    }
    store.apply("{business_event: visit, sources: [{table: lines}]}")?;
    store.apply("{view: visitors, sql: SELECT count(*) FROM visit_occurrences}")?;
    let error = admin.fails("conflict", &["delete", "event", "visit"])?;
    assert!(error.contains("view visitors"), "{error}");
    store.apply("{view: visitors, sql: SELECT count(*) FROM lines}")?;
    admin.ask(&["delete", "event", "visit"])?;
    admin.fails("not_found", &["delete", "event", "visit"])?;
    Ok(())
}

#[test]
fn a_change_of_an_event_is_checked_planned_and_governed() -> Result<()> {
    let store = Store::empty(&[])?;
    let admin = &store.admin;
    store.apply(&[TABLES, EVENT, READERS].join("---\n"))?;
    // The status `sent` gets its class only in the change below.
    let rows = store.file("l.csv", ROWS)?;
    admin.ask(&["load", &rows, "--table", "lines", "--no-duplicate-check"])?;
    let orders = "SELECT net_amount AS n FROM purchase_occurrences ORDER BY ts";
    assert_eq!(
        admin.ask(&["sql", orders])?["rows"],
        json!([{"n": 25}, {"n": 1}, {"n": 1}])
    );

    let misspelled = EVENT.replace("amount: paid", "amount: payed");
    assert_rejected(&store, "invalid", &misspelled, "e.yaml:6:")?;
    let renamed = EVENT.replace("{shop:", "{branch:");
    assert_rejected(&store, "invalid", &renamed, "break metric `north`")?;
    let widened = TABLES.replace("paid: int", "paid: text");
    assert_rejected(
        &store,
        "invalid",
        &widened,
        "break business_event `purchase`",
    )?;
    check_deletions(&store)?;

    let changed = EVENT.replace("[paid]", "[paid, sent]");
    let file = store.file("changed.yaml", &changed)?;
    let engineer = store.session(&["--role", "engineer"])?;
    assert_totals(&engineer.ask(&["plan", "-f", &file])?);
    let marketer = store.session(&["--role", "marketer"])?;
    marketer.fails("permission_denied", &["apply", "-f", &file])?;
    store.apply(&EVENT.replace("{shop:", "{drug: drug, shop:"))?;
    engineer.fails("permission_denied", &["apply", "-f", &file])?;

    store.apply(POLICY)?;
    // No tag reads an event that can be deleted, so a deletion needs no approval.
    check_deletions(&store)?;
    assert_rejected(&store, "permission_denied", &changed, "needs approval")?;
    let request = admin.ask(&["change", "create", "Count sent orders", "-f", &file])?;
    assert_totals(&request["plan"]);
    engineer.fails("not_found", &["change", "show", &request["id"].to_string()])?;
    Ok(())
}
