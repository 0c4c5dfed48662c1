//! Removing rows requires the clearance for every column of their table. Adding rows does not.

use anyhow::Result;

use super::store::Store;

const TABLES: &str = "
identifier: card
---
table: cases
kind: keyed
key: [id]
identifiers: {card: card}
columns: {id: int, note: text}
sensitivity: {note: restricted}
---
table: orders
kind: keyed
key: [id]
identifiers: {card: card}
keep_ids: true
columns: {card: text, id: int, note: text}
";

#[test]
fn rows_above_the_clearance_cannot_be_deleted_or_replaced() -> Result<()> {
    let store = Store::empty(&[])?;
    store.apply(TABLES)?;
    let service = store.session(&["--role", "service"])?;
    let rows = store.file("rows.csv", "card,id,note\na,1,x\na,2,x\na,3,x\n")?;
    let deletion = store.file("deletion.csv", "card,id,_deleted\na,1,true\n")?;
    let dump = store.file("dump.csv", "card,id,note\na,3,y\n")?;
    for (table, error, left) in [("cases", Some("permission_denied"), 3), ("orders", None, 1)] {
        let sql = format!("SELECT count(*) AS n FROM {table}");
        service.ask(&["load", &rows, "--table", table])?;
        let id = service.ask(&["load", "list"])?["loads"][0]["id"].to_string();
        for arguments in [
            &["load", &deletion, "--table", table][..],
            &[
                "load",
                &dump,
                "--table",
                table,
                "--replace",
                "--allow-deletions",
            ],
        ] {
            let output = service.run(arguments)?;
            assert_eq!(output.error.as_deref(), error, "{}", output.text);
        }
        let counted = store.admin.ask(&["sql", &sql, "--linearizable"])?;
        assert_eq!(counted["rows"][0]["n"], left, "{table}");
        service.ask(&["load", "undo", &id])?;
    }
    Ok(())
}
