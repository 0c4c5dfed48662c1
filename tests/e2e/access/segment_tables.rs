//! Saved segments as tables of SQL: members, row scopes, clearance and comments.

use anyhow::Result;
use serde_json::{Value, json};

use super::store::{Session, Store};

const DOCUMENTS: &str = "
{identifier: member}
---
table: members
kind: attributes
identifiers: {member: id}
columns: {shop: text, n: int, illness: int}
sensitivity: {illness: restricted}
---
{tag: shop, source: members.shop, display: {zh: 门店}, description: Home shop}
---
{tag: n, source: members.n}
---
{tag: illness, source: members.illness, sensitivity: restricted}
---
{segment: large, expr: n > 10, description: Large buyers}
---
{segment: unmatched, expr: n > 99}
---
{segment: ill, expr: illness = 1}
";

fn select(session: &Session, sql: &str) -> Result<Value> {
    Ok(session.ask(&["sql", sql])?["rows"][0]["v"].take())
}

#[test]
fn sql_reads_the_members_of_segments_that_the_caller_may_see() -> Result<()> {
    let store = Store::empty(&[])?;
    let admin = &store.admin;
    store.apply(DOCUMENTS)?;
    let mut rows = "id,shop,n,illness\n".to_owned();
    for n in 1..=20 {
        rows += &format!("m{n},{},{n},1\n", ["north", "south"][n % 2]);
    }
    admin.ask(&["load", &store.file("a.csv", &rows)?, "--table=members"])?;
    admin.ask(&["tag", "run"])?;
    let north = store.session(&[
        "--role=marketer",
        "--permit=sql",
        "--scope",
        "shop = 'north'",
    ])?;
    for (sql, all, own) in [
        ("count(*) AS v FROM Segment_Large", 10, 5),
        ("count(*) AS v FROM segment_unmatched", 0, 0),
        (
            "sum(n) AS v FROM members JOIN segment_large USING (oneid)",
            155,
            80,
        ),
        (
            "sum(n) AS v FROM people WHERE oneid NOT IN (SELECT * FROM segment_large)",
            55,
            30,
        ),
        (
            "count(*) AS v FROM information_schema.tables WHERE table_name LIKE 'seg%'",
            3,
            2,
        ),
    ] {
        let sql = format!("SELECT {sql}");
        assert_eq!(
            json!([select(admin, &sql)?, select(&north, &sql)?]),
            json!([all, own]),
            "{sql}"
        );
    }
    let listed = north.ask(&["table", "list"])?;
    assert_eq!(listed["tables"][0]["rows_in_effect"], 10, "{listed}");
    north.fails("invalid", &["sql", "SELECT * FROM segment_ill"])?;
    assert!(
        admin
            .fails("invalid", &["count", "large"])?
            .contains("segment('large')")
    );
    let sql = "SET dialect = postgres;\nSELECT description FROM pg_description ORDER BY 1";
    assert_eq!(
        admin.ask(&["sql", sql])?["rows"],
        json!([
            {"description": "Large buyers"},
            {"description": "standard public schema"},
            {"description": "门店 / Home shop"},
        ])
    );
    Ok(())
}
