//! DuckDB reads a snapshot, and gets Tagma's counts.

use anyhow::{Result, ensure};
use tagma_tests::harness::Peer;

use super::{files::Snapshot, shop::Shop};

/// A shard then sends several batches.
const CUSTOMERS: u64 = 60_000;

/// Conditions that mean the same in a segment and in DuckDB.
const CONDITIONS: [&str; 8] = [
    "TRUE",
    "city = '北京'",
    "city IS NULL",
    "name LIKE 'Name 12%'",
    "age BETWEEN 20 AND 29 AND vip",
    "born >= DATE '1990-02-20'",
    "seen < TIMESTAMP '2000-01-10 00:00:00'",
    "spent > 41234.24",
];

#[test]
fn duckdb_gets_the_same_counts() -> Result<()> {
    let mut duckdb = or_skip!(Peer::duckdb()?, Peer::NEEDS);
    let shop = Shop::open(CUSTOMERS)?;
    shop.apply(&shop.export(""))?;
    shop.run("export run lake")?;
    shop.load("member,device,age\nlate,late,40\n")?;
    let newest = Snapshot::reported(&shop.run("export run lake")?)?;
    // The statements of the manual.
    duckdb.ask(&format!(
        "SET VARIABLE snapshot = (SELECT replace(max(file), '/manifest.json', '') \
         FROM glob('{}/lake/*/manifest.json'))",
        shop.out().display()
    ))?;
    for dataset in ["people", "segments", "identifiers", "aliases"] {
        duckdb.ask(&format!(
            "CREATE TABLE {dataset} AS \
             FROM read_parquet(getvariable('snapshot') || '/{dataset}/*.parquet')"
        ))?;
    }
    let mut compare = |from: &str, expr: &str| {
        let read: u64 = duckdb
            .ask(&format!("SELECT count(*) FROM {from}"))?
            .trim()
            .parse()?;
        let counted = shop.count(&newest.manifest, expr)?;
        ensure!(
            counted > 0 && read == counted,
            "{from}: {read}, not {counted}"
        );
        Ok(())
    };
    for condition in CONDITIONS {
        compare(&format!("people WHERE {condition}"), condition)?;
    }
    compare("people WHERE list_contains(places, 'online')", "vip")?;
    for segment in ["adults", "northern_vips", "recent"] {
        let from = format!("people JOIN segments USING (oneid) WHERE segment = '{segment}'");
        let expr = format!("segment('{segment}')");
        compare(&from, &expr)?;
        compare(
            &format!("{from} AND age > 30"),
            &format!("{expr} AND age > 30"),
        )?;
    }
    let named = "people JOIN identifiers USING (oneid) WHERE type = 'member'";
    compare(named, "TRUE")?;
    compare(
        &format!("{named} AND name = 'Name ' || value[2:]"),
        "name IS NOT NULL",
    )?;
    let merged = "SELECT alias, value FROM aliases JOIN identifiers USING (oneid) \
                  WHERE type = 'member' ORDER BY alias::TEXT";
    let mut expected = Vec::from_iter(shop.aliases.iter().map(|alias| format!("{alias}\tM1\n")));
    expected.sort();
    assert_eq!(duckdb.ask(merged)?, expected.concat());
    Ok(())
}
