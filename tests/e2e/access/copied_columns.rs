//! A restriction also closes the other way to the same data: a tag's column, and SQL for exports.

use anyhow::Result;

use super::store::Store;

const TABLE: &str = "
{identifier: member}
---
{table: members, kind: attributes, identifiers: {member: id}, columns: {city: text, rank: int}}
";

const TAG: &str = "{tag: standing, source: members.rank, sensitivity: restricted}";
const RANKS: [&str; 2] = ["sql", "SELECT rank FROM members"];

#[test]
fn a_restricted_copy_hides_its_column_and_a_denied_export_withholds_sql() -> Result<()> {
    let store = Store::empty(&[])?;
    store.apply(TABLE)?;
    store.load("members", "m.csv", "id,city,rank\nann,Rome,1\n")?;
    let engineer = store.session(&["--role", "engineer"])?;
    engineer.ask(&RANKS)?;

    store.apply(TAG)?;
    // The table's document does not lower the column again.
    store.apply(TABLE)?;
    engineer.fails("invalid", &RANKS)?;
    engineer.ask(&["sql", "SELECT city FROM members"])?;
    let deletion = store.file("gone.csv", "id,_deleted\nann,true\n")?;
    let delete = ["load", &deletion, "--table", "members"];
    engineer.fails("permission_denied", &delete)?;
    store.apply(&TAG.replace("restricted", "internal"))?;
    engineer.ask(&RANKS)?;

    let limited = store.session(&["--role", "engineer", "--deny", "export"])?;
    limited.fails("permission_denied", &RANKS)?;
    Ok(())
}
