//! Metrics and identifiers in ad hoc SQL: values, clearance, row scopes and the audit log.

use anyhow::Result;
use serde_json::{Value, json};

use super::store::{Session, Store};

const DOCUMENTS: &str = "
{identifier: member, normalize: none}
---
{identifier: card, normalize: none}
---
table: lines
kind: events
time: at
identifiers: {member: who, card: card}
columns: {number: int, at: date, shop: text, paid: int, drug: text}
sensitivity: {drug: restricted}
---
business_event: purchase
kind: purchase
sources:
  - table: lines
    occurrence: number
    amount: paid
    refunds: {where: paid < 0}
    properties: {shop: shop, drug: drug}
---
{metric: large, of: purchase, sum: amount, where: amount > 50}
---
{metric: insulin, of: purchase, sum: amount, where: drug = 'insulin'}
";

const LINES: &str = "who,card,number,at,shop,paid,drug
ann,c1,1,2026-01-02,north,100,insulin
ann,c1,1,2026-01-02,north,20,aspirin
ann,c2,2,2026-01-03,north,60,aspirin
ann,c2,2,2026-01-04,north,-30,aspirin
bob,c3,3,2026-01-05,south,40,insulin
";

const SOUTH: &str = "EXISTS (SELECT 1 FROM lines WHERE shop = 'south')";

fn shop(flags: &[&str]) -> Result<Store> {
    let store = Store::empty(flags)?;
    let admin = &store.admin;
    store.apply(DOCUMENTS)?;
    admin.ask(&["load", &store.file("a.csv", LINES)?, "--table=lines"])?;
    Ok(store)
}

fn rows(session: &Session, sql: &str) -> Result<Value> {
    Ok(session.ask(&["sql", sql])?["rows"].take())
}

#[test]
fn sql_aggregates_the_metrics_that_the_caller_may_see() -> Result<()> {
    let store = shop(&[])?;
    let admin = &store.admin;
    let by_shop = "SELECT shop, metric(purchase.orders) AS orders, \
                   CAST(metric(purchase.net_sales) AS BIGINT) AS net, \
                   CAST(metric(purchase.average_order) AS BIGINT) AS average, \
                   CAST(metric(large) AS BIGINT) AS large \
                   FROM people JOIN purchase p USING (oneid) \
                   GROUP BY shop ORDER BY metric(purchase.sales) DESC";
    for dialect in ["", "SET dialect = postgres;"] {
        assert_eq!(
            rows(admin, &format!("{dialect}{by_shop}"))?,
            json!([
                {"shop": "north", "orders": 2, "net": 150, "average": 90, "large": 160},
                {"shop": "south", "orders": 1, "net": 40, "average": 40, "large": 0},
            ])
        );
    }
    let insulin = "SELECT CAST(metric(insulin) AS BIGINT) AS n FROM purchase";
    assert_eq!(rows(admin, insulin)?, json!([{"n": 140}]));
    let engineer = store.session(&["--role=engineer"])?;
    let hidden = engineer.fails("invalid", &["sql", insulin])?;
    assert!(hidden.contains("`insulin` does not exist"), "{hidden}");
    for (sql, words) in [
        ("SELECT metric(large) FROM lines", "name `purchase`"),
        (
            "SELECT metric(purchase.repeat_rate) FROM purchase",
            "tagma events",
        ),
    ] {
        let error = admin.fails("invalid", &["sql", sql])?;
        assert!(error.contains(words), "{error}");
    }
    Ok(())
}

#[test]
fn sql_shows_current_identifiers_only_with_reveal() -> Result<()> {
    let store = shop(&["--flush-rows", "2"])?;
    let admin = &store.admin;
    let cards = "SELECT string_agg(value, ',' ORDER BY value) AS cards \
                 FROM person_identifiers WHERE type = 'card'";
    assert_eq!(rows(admin, cards)?, json!([{"cards": "c1,c2,c3"}]));
    admin.ask(&["identity", "unbind", "card:c2"])?;
    assert_eq!(rows(admin, cards)?, json!([{"cards": "c1,c3"}]));
    let best = "SELECT i.value FROM purchase JOIN person_identifiers i USING (oneid) \
                WHERE i.type = 'member' GROUP BY 1 ORDER BY metric(purchase.sales) DESC LIMIT 1";
    assert_eq!(rows(admin, best)?, json!([{"value": "ann"}]));

    let scoped = store.session(&["--role=engineer", "--scope", SOUTH])?;
    assert_eq!(rows(&scoped, cards)?, json!([{"cards": "c3"}]));
    let marketer = store.session(&["--role=marketer", "--permit=sql"])?;
    let denied = marketer.fails("permission_denied", &["sql", cards])?;
    assert!(denied.contains("`reveal`"), "{denied}");
    for sql in [
        "SELECT value FROM identities",
        "SELECT 1 FROM person_identifiers JOIN identities USING (oneid)",
    ] {
        admin.fails("invalid", &["sql", sql])?;
    }
    let audit = admin.ask(&["audit", "list", "--action", "SqlService/Query"])?;
    let audit = audit.to_string();
    assert!(audit.contains(r#""identifiers":"raw""#), "{audit}");
    Ok(())
}

#[test]
fn an_error_about_a_very_long_name_reaches_the_client() -> Result<()> {
    let store = Store::empty(&[])?;
    let sql = format!("SELECT 1 FROM {}", "x".repeat(50_000));
    let error = store.admin.fails("invalid", &["sql", &sql])?;
    assert!(error.contains("xxx [...] xxx"), "{error}");
    Ok(())
}
