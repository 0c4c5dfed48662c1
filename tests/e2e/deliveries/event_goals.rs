//! A send and a journey whose goal is a business event report the same orders.

use std::fmt::Write;

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::{wait_for_value, wait_until};

use super::shop::{Shop, text};

const DOCUMENTS: &str = "
table: lines
kind: keyed
key: [number, sku]
time: day
identifiers: {member_no: member_no}
columns: {number: int, sku: text, day: date, state: text, paid: int, returned: int}
---
business_event: purchase
kind: purchase
sources:
  - table: lines
    occurrence: number
    amount: paid
    refunds: {column: returned}
    status: {value: state, counted: [done], pending: [unpaid], cancelled: [closed],
      refunded: [refunded]}
---
campaign: journey
audience: n >= 0
start: {once: true}
goal: {table: purchase}
steps: [{send: {channel: hook, content: {text: Hi}}}]
";

/// Loads an order of 200 in two lines for each customer, with a status and each line's refund.
fn order(shop: &Shop, orders: &[(std::ops::Range<u32>, &str, u32)]) -> Result<()> {
    let now = shop.run("count TRUE", &[])?;
    let day = &text(&now["as_of"])?[..10];
    let mut rows = "member_no,number,sku,day,state,paid,returned\n".to_owned();
    for (customers, state, returned) in orders {
        for n in customers.clone() {
            writeln!(rows, "M{n},{n},a,{day},{state},100,{returned}")?;
            writeln!(rows, "M{n},{n},b,{day},{state},100,{returned}")?;
        }
    }
    // One status is in no class.
    let file = shop.file("rows.csv", &rows)?;
    shop.run("load --table lines --no-duplicate-check", &[&file])
        .map(drop)
}

#[test]
fn a_send_and_a_journey_count_paid_orders_and_subtract_refunds() -> Result<()> {
    let (_server, shop) = Shop::on_server(50)?;
    shop.channel("hook", "webhook", "")?;
    shop.apply(DOCUMENTS)?;
    // These have today's date, but precede the messages.
    order(&shop, &[(40..45, "done", 0)])?;
    shop.run("campaign start journey", &[])?;
    let send = shop.run(
        "deliver TRUE --wait --channel=hook --content=text=Hi --goal=purchase",
        &[],
    )?;
    shop.wait_for_messages(100)?;
    order(
        &shop,
        &[
            (0..20, "done", 0),
            (20..25, "done", 50),
            (25..30, "refunded", 100),
            (30..35, "closed", 0),
        ],
    )?;
    for state in ["unpaid", "withdrawn"] {
        order(&shop, &[(35..40, state, 0)])?;
        for (kind, name) in [("delivery", text(&send["id"])?), ("campaign", "journey")] {
            let report = shop.run(kind, &["report", name])?;
            let total = &report["total"];
            assert_eq!(total["converted"]["count"], 25, "{report}");
            let amounts = ["paid_revenue", "net_revenue", "revenue"].map(|key| &total[key]);
            assert_eq!(json!(amounts), json!([5000.0, 4500.0, 4500.0]));
            let is_reported = report["warnings"].to_string().contains(state);
            assert_eq!(is_reported, state == "withdrawn", "{report}");
        }
    }
    for (flags, revenue) in [(&["--goal-value=amount"][..], 5000.0), (&[], 4500.0)] {
        shop.run("campaign report journey --save", flags)?;
        assert_eq!(
            shop.run("campaign report journey", &[])?["total"]["revenue"],
            revenue
        );
    }
    Ok(())
}

#[test]
fn long_conversions_are_recorded_although_no_one_reads_a_report() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    shop.channel("hook", "webhook", "")?;
    shop.apply(DOCUMENTS)?;
    shop.run("campaign start journey", &[])?;
    shop.run(
        "deliver TRUE --wait --channel=hook --content=text=Hi --goal=purchase",
        &[],
    )?;
    shop.wait_for_messages(8)?;
    order(&shop, &[(0..3, "done", 0)])?;
    let both = "(SELECT count(*) FROM delivery_outcomes WHERE event = 'converted') = 2";
    shop.client.wait_for_count(both, 3)
}

#[test]
fn staff_get_tasks_for_the_control_group_only_in_a_campaign_with_an_alert() -> Result<()> {
    let (_server, shop) = Shop::on_server(100)?;
    shop.apply("{channel: box, kind: sandbox}")?;
    shop.run("delivery control-group 50", &[])?;
    let plan = shop.run(
        "deliver TRUE --dry-run --channel=box --content=text=Hi",
        &[],
    )?;
    let others = plan["recipients"].as_u64().unwrap_or(0);
    assert!((20..80).contains(&others), "{plan}");
    let file = shop.file("people.csv", "")?;
    let written = shop.run("members TRUE --with mobile --overwrite --out", &[&file])?;
    assert_eq!(written["count"], others, "{written}");
    shop.apply("{tag: offered, kind: bool, manual: true}")?;
    let mark = json!({"set_tag": {"tag": "offered", "value": true}});
    let task = json!({"task": {"assignee": "tier", "reason": "Call"}});
    let alert = json!({"alert": {"channel": "box", "content": {"text": "Risk"}}});
    for (name, steps, total) in [
        ("offer", json!([mark, task]), others),
        ("care", json!([task, alert]), others + 100),
    ] {
        let start = json!({"once": true});
        let keys = json!({"campaign": name, "audience": "TRUE", "start": start, "steps": steps});
        shop.apply(&keys.to_string())?;
        shop.run("campaign start", &[name])?;
        wait_for_value("the tasks are assigned", total, || {
            Ok(shop.run("task list", &[])?["total"].take())
        })?;
    }
    assert_eq!(shop.run("count offered", &[])?["count"], others);
    Ok(())
}

const GIFT: &str = r#"
{tag: tier, kind: category, source: customers.tier, values: [{value: gold, display: {zh: 金卡}}]}
---
campaign: gift
audience: n >= 0
start: {once: true}
goal: {table: purchase}
steps:
  - {id: who, branch: [{name: first, if: n = 0, then: offer}], next: end}
  - {id: offer, send: {channel: hook, content: {text: "{{ coupon('gifts') }}"}}}
"#;

#[test]
fn a_redeemed_coupon_is_a_cost_of_its_branch_and_of_the_totals() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    shop.channel("hook", "webhook", "")?;
    shop.apply(&DOCUMENTS.replace("amount: paid", "amount: paid\n    properties: {code: sku}"))?;
    shop.run("coupon create gifts", &[])?;
    shop.run("coupon add gifts", &[&shop.file("codes.txt", "a\n")?])?;
    shop.fails("coupon value gifts 30 --column=absent", &[], "absent")?;
    shop.run("coupon value gifts 30 --column=code", &[])?;
    shop.apply(GIFT)?;
    let content = "--content=text={{ tier | label('zh') }} {{ tier | label('en') }} {{ tier }}";
    let preview = shop.run("deliver n=0 --preview --channel=hook", &[content])?;
    assert_eq!(preview["content"]["text"], "金卡 gold gold");
    shop.run("campaign start gift", &[])?;
    shop.wait_for_messages(1)?;
    for (state, cost, revenue) in [("done", 30.0, 200.0), ("closed", 0.0, 0.0)] {
        order(&shop, &[(0..1, state, 0)])?;
        wait_until("the report has both branches", || {
            let report = shop.run("campaign report gift", &[])?;
            let found = [0, 1].map(|n| {
                let row = &report["branches"][n];
                json!([
                    row["name"],
                    row["people"]["count"],
                    row["cost"],
                    row["revenue"]
                ])
            });
            let expected = [
                json!(["who/first", 1, cost, revenue]),
                json!(["who/next", 3, 0.0, 0.0]),
            ];
            Ok((found == expected).then_some(()).ok_or(report.to_string()))
        })?;
        let total = shop.run("delivery totals", &[])?["total"].take();
        assert_eq!(
            json!([total["cost"], total["revenue"]]),
            json!([cost, revenue])
        );
    }
    Ok(())
}
