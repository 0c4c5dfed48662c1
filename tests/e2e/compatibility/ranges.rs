//! Below level 9, a range deletes the rows that it lacks with a load of its own.

use std::fs;

use anyhow::{Context, Result};

use super::fixture::{Fixture, Origin};
use super::script::{ScriptRunner, items};

const TABLE: &str = "
table: receipts
kind: keyed
key: [number]
key_scope: table
time: at
identifiers: {member: member}
columns: {at: date, number: int}
next_file: range
";

fn numbers(runner: &mut ScriptRunner<'_>) -> Result<Vec<i64>> {
    let found = runner.run_step("tagma sql \"SELECT number FROM receipts ORDER BY number\"")?;
    Ok(items(&found["rows"])
        .filter_map(|row| row["number"].as_i64())
        .collect())
}

#[test]
fn a_range_of_level_8_is_undone_with_its_deletions_after_the_upgrade() -> Result<()> {
    let fixture = Fixture::named("v5")?;
    let work = fixture.context("no fixture v5")?.unpack()?;
    fs::write(work.path().join("receipts.yaml"), TABLE)?;
    for (name, last) in [("first.csv", 2), ("second.csv", 3), ("third.csv", 4)] {
        let csv = format!("member,at,number\nm1,2025-01-05,1\nm1,2025-01-05,{last}\n");
        fs::write(work.path().join(name), csv)?;
    }
    let flags = ["--hold-feature-level"];
    let mut runner = ScriptRunner::start(work.path(), Origin::DataDirectory, &flags)?;
    runner.run_step("tagma apply -f receipts.yaml")?;
    runner.run_step("tagma load first.csv --table receipts")?;
    runner.run_step("tagma load second.csv --table receipts")?;
    assert_eq!(numbers(&mut runner)?, [1, 3]);

    runner.run_step("tagma cluster finalize")?;
    runner.run_step("tagma load third.csv --table receipts")?;
    assert_eq!(numbers(&mut runner)?, [1, 4]);
    let listed = runner.run_step("tagma load list")?;
    for (file, expected) in [("second.csv", [1, 4]), ("third.csv", [1, 2])] {
        let load = items(&listed["loads"]).find(|load| load["file"] == file);
        runner.run_step(&format!(
            "tagma load undo {}",
            load.context("no load")?["id"]
        ))?;
        assert_eq!(numbers(&mut runner)?, expected);
    }
    Ok(())
}
