//! An admin learns who will not see a tag, and a marketing lead does the weekly work alone.

use anyhow::Result;

use super::store::Store;

const DEFINITIONS: &str = "
identifier: card
---
table: members
kind: attributes
identifiers: {card: card}
columns: {balance: int}
sensitivity: {balance: sensitive}
---
tag: balance
kind: int
sql: SELECT oneid, balance AS value FROM members
";

const TIER: &str = "{tag: tier, kind: category, rules: [{value: high, when: balance >= 3000}]}";

#[test]
fn a_tier_over_a_sensitive_balance_is_marked_and_a_marketing_lead_maintains_it() -> Result<()> {
    let store = Store::empty(&[])?;
    let admin = &store.admin;
    store.apply(DEFINITIONS)?;
    store.load("members", "first.csv", "card,balance\nann,5000\nbob,0\n")?;

    let apply = ["apply", "-f", &store.file("tier.yaml", TIER)?];
    let warning = "marketers and staff will not see them unless their clearance is raised: tier";
    let saved = admin.run(&apply)?.text;
    assert!(saved.contains(warning), "{saved}");
    let unchanged = admin.run(&apply)?.text;
    assert!(!unchanged.contains(warning), "{unchanged}");
    let shown = admin.ask(&["tag", "show", "tier"])?;
    assert_eq!(shown["tag"]["sensitivity"], "internal");
    assert_eq!(shown["tag"]["inherited_sensitivity"], "sensitive");
    let marketer = store.session(&["--role", "marketer"])?;
    marketer.fails("not_found", &["tag", "show", "tier"])?;

    let flags = "--role marketer --permit load --clearance sensitive";
    let lead = store.session(&Vec::from_iter(flags.split(' ')))?;
    lead.ask(&["tag", "show", "tier"])?;
    let next = store.file("next.csv", "card,balance\nann,100\nbob,0\n")?;
    let replace = [
        "load",
        &next,
        "--table",
        "members",
        "--replace",
        "--allow-deletions",
    ];
    marketer.fails("permission_denied", &replace)?;
    lead.ask(&replace)?;
    let sql = "SELECT max(balance) AS most FROM members";
    let query = ["sql", sql, "--linearizable"];
    assert_eq!(admin.ask(&query)?["rows"][0]["most"], 100);
    let id = lead.ask(&["load", "list"])?["loads"][0]["id"].to_string();
    lead.ask(&["load", "undo", &id])?;
    assert_eq!(admin.ask(&query)?["rows"][0]["most"], 5000);
    Ok(())
}
