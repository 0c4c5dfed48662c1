//! Known values for tags, segments, replays, held replacements and rejected requests.

use anyhow::{Result, ensure};

use super::api::Api;

const ORDERS: &str = "identifier: crm
---
table: orders
kind: keyed
key: [k]
version: v
identifiers: {crm: who}
columns: {k: int, v: int, amount: int}
";

const SPENT: &str = "tag: spent
kind: int
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
";

/// (key, amount) of the rows in effect.
fn orders(api: &Api) -> Result<Vec<(i64, i64)>> {
    api.pairs("SELECT k AS a, amount AS b FROM orders", api.index()?)
}

/// The number of people who spent 500 or more, by a row subquery and by a tag.
fn big_spenders(api: &Api) -> Result<[u64; 2]> {
    api.ask(&["tag", "run", "spent"])?;
    let client = api.server.client();
    let by_rows = client.count("(SELECT sum(amount) FROM orders) >= 500")?;
    Ok([by_rows, client.count("spent >= 500")?])
}

fn fails<T: std::fmt::Debug>(outcome: Result<T>, text: &str) -> Result<()> {
    let message = format!("{outcome:?}");
    ensure!(outcome.is_err() && message.contains(text), "{message}");
    Ok(())
}

#[test]
fn an_order_that_changes_its_customer_counts_once() -> Result<()> {
    let mut api = Api::start()?;
    api.apply(&format!("{ORDERS}---\n{SPENT}"))?;
    api.load(
        "orders",
        &["who=a k=1 v=1 amount=900", "who=b k=2 v=1 amount=25"],
    )?;
    ensure!(api.ask(&["table", "show", "orders"])?["warnings"].is_null());
    api.load("orders", &["who=b k=1 v=2 amount=900"])?;
    ensure!(big_spenders(&api)? == [2, 2]);
    let unknown = api.load("orders", &["who=stranger k=1 _deleted=true"])?;
    ensure!((unknown.rows, unknown.created) == (1, 0), "{unknown:?}");

    api.apply(&format!("{ORDERS}key_scope: table\n"))?;
    ensure!(orders(&api)? == [(1, 900), (2, 25)] && big_spenders(&api)? == [1, 1]);
    let deleted = api.load("orders", &["who=stranger k=1 _deleted=true"])?;
    ensure!((deleted.rows, deleted.created) == (1, 0), "{deleted:?}");
    ensure!(orders(&api)? == [(2, 25)] && big_spenders(&api)? == [0, 0]);
    api.undo(deleted.producer)?;
    ensure!(big_spenders(&api)? == [1, 1] && api.server.client().count("TRUE")? == 2);

    replay_dead_letters(&mut api)?;
    api.restore_from_backup()?;
    replace(&mut api)?;
    api.ask(&["tag", "delete", "spent"])?;
    api.ask(&["table", "delete", "orders", "--purge"])?;
    api.apply(&format!("{ORDERS}key_scope: table\n"))?;
    api.load("orders", &["who=a k=1 v=0 amount=1"])?;
    ensure!(
        orders(&api)? == [(1, 1)],
        "nothing of the deleted table outranks it"
    );
    doubtful_versions(&api)?;
    convert_events(&mut api)
}

#[test]
fn a_replay_that_creates_people_warns_of_missed_deletions() -> Result<()> {
    let mut api = Api::start()?;
    api.apply(ORDERS)?;
    let rows = ["who=a k=1 amount=7.0", "who=a k=1 _deleted=true"];
    ensure!(api.load("orders", &rows)?.rejected == 1);
    api.apply(&ORDERS.replace("amount: int", "amount: 'decimal(21,0)'"))?;
    let replayed = api.ask(&["dead-letter", "replay"])?;
    let warnings = replayed["warnings"].to_string();
    ensure!(warnings.contains("send those deletions"), "{replayed}");
    api.load("orders", &rows[1..])?;
    ensure!(orders(&api)?.is_empty());
    ensure!(api.ask(&["dead-letter", "replay"])?["warnings"].is_null());
    Ok(())
}

fn doubtful_versions(api: &Api) -> Result<()> {
    api.apply(
        "table: stores\nkind: reference\nkey: [k]\nversion: v\ncolumns: {k: text, v: text}\n",
    )?;
    let file = api.server.folder().join("stores.csv");
    for (rows, expected) in [
        ("k,v\na,9\nb,10\n", "so 9 is higher than 10"),
        ("k,v\na,\nb,11\n", "`v` is empty in 1 of the rows"),
    ] {
        std::fs::write(&file, rows)?;
        let loaded = api.ask(&["load", &file.to_string_lossy(), "--table", "stores"])?;
        let warnings = &loaded["warnings"];
        ensure!(warnings[1].is_null(), "{loaded}");
        ensure!(warnings[0].to_string().contains(expected), "{loaded}");
    }
    Ok(())
}

/// A replayed row competes from its original place in the order of arrival.
fn replay_dead_letters(api: &mut Api) -> Result<()> {
    let rows = [
        "who=a k=2 v=5 amount=7.0",
        "who=a k=3 v=9 amount=8.0",
        "k=3 _deleted=true",
    ];
    ensure!(api.load("orders", &rows)?.rejected == 2);
    let wider = ORDERS.replace("amount: int", "amount: 'decimal(21,0)'");
    api.apply(&format!("{wider}key_scope: table\n"))?;
    api.ask(&["dead-letter", "replay", "--table", "orders"])?;
    let found = orders(api)?;
    ensure!(found == [(1, 900), (2, 7)], "{found:?}");
    Ok(())
}

fn replace(api: &mut Api) -> Result<()> {
    let dump = |keys: std::ops::Range<i64>| {
        Vec::from_iter(keys.map(|key| format!("who=a k={key} v=0 amount=1")))
    };
    let monday = api.load("orders", &dump(1..21))?.producer;
    let replaced = api.replace("orders", &[monday], false)?;
    ensure!((replaced.deleted, replaced.total) == (0, 2), "{replaced:?}");
    let all = Vec::from_iter((1..21).map(|key| (key, 1)));
    ensure!(
        orders(api)? == all,
        "the dump's lower versions are in effect"
    );

    let first = api.load("orders", &dump(1..6))?.producer;
    let second = api.load("orders", &dump(6..11))?.producer;
    let held = api.replace("orders", &[first, second], false)?;
    ensure!(
        held.log_index == 0 && held.held.contains("10 of 20 keys"),
        "{held:?}"
    );
    ensure!(orders(api)? == all);
    let done = api.replace("orders", &[second, first], true)?;
    let again = api.replace("orders", &[first, second], false)?;
    ensure!(
        again.was_replaced && again.log_index == done.log_index,
        "{again:?}"
    );
    ensure!(orders(api)? == all[..10] && again.deleted == 10);
    fails(api.replace("orders", &[monday], true), "already replaced")?;
    fails(api.replace("orders", &[first], true), "its rows would stay")?;
    fails(api.replace("orders", &[], true), "at least one load")?;
    api.undo(second)?;
    ensure!(orders(api)? == all);

    let mut rows = dump(1..20);
    rows.push("who=a k=20 v=0 amount=unknown".to_owned());
    let damaged = api.load("orders", &rows)?.producer;
    let held = api.replace("orders", &[damaged], false)?;
    ensure!(
        (held.log_index, held.deleted, held.rejected) == (0, 1, 1),
        "{held:?}"
    );
    Ok(())
}

/// An `events` table has no deletions. Once it is keyed, each row without a key stays in effect.
fn convert_events(api: &mut Api) -> Result<()> {
    let table = "table: visits\nidentifiers: {crm: who}\ncolumns: {k: int, n: int}\n";
    api.apply(&format!("{table}kind: events\n"))?;
    let rows = ["who=a k=1 n=1", "who=b k=1 n=2", "who=a n=3", "who=a n=4"];
    let load = api.load("visits", &rows)?.producer;
    fails(api.replace("visits", &[load], true), "convert")?;
    fails(api.load("visits", &["who=a _deleted=true"]), "convert")?;
    api.apply(&format!("{table}kind: keyed\nkey: [k]\nkey_scope: table\n"))?;
    let sql = "SELECT coalesce(k, 0) AS a, n AS b FROM visits";
    ensure!(api.pairs(sql, api.index()?)? == [(0, 3), (0, 4), (1, 2)]);
    Ok(())
}
