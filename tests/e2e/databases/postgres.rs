//! Rows of a real PostgreSQL server: loaded once each.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Server};

use super::{Postgres, loader::Loader};

const NEEDS: &str = Postgres::NEEDS;

const ORDERS: &str = "
CREATE TABLE orders (phone text, paid_at timestamptz, amount numeric(12,2), vip boolean, note text);
INSERT INTO orders VALUES
  ('0071', '2026-01-01 08:00+00', 10.5, true, ''),
  ('0072', '2026-01-02 08:00+08', NULL, false, NULL),
  ('0073', NULL, 7, NULL, E'a\\n\"b\", c');
";

const FLAGS: [&str; 7] = [
    "--table", "orders", "--id", "phone", "--time", "paid_at", "--create",
];

fn load(client: &Client, postgres: &Postgres, query: &str) -> Result<Value> {
    let url = postgres.url();
    let loaded = client.ask(&[&["load", &url, "--query", query][..], &FLAGS].concat())?;
    loaded["loads"].get(0).cloned().context("no load")
}

#[test]
fn a_query_is_loaded_once_with_its_types() -> Result<()> {
    let postgres = or_skip!(Postgres::start()?, NEEDS);
    postgres.run(ORDERS)?;
    let server = Server::start()?;
    let client = server.client();
    let first = load(client, &postgres, "orders")?;
    ensure!(
        first["rows"] == 3 && first["already_loaded"] == false,
        "{first}"
    );
    let name = first["file"].as_str().context("no name")?;
    ensure!(
        name.ends_with("#orders") && !name.contains("secret"),
        "{name}"
    );
    // The same rows, which lie elsewhere now.
    postgres.run("UPDATE orders SET vip = vip WHERE phone = '0071'")?;
    let again = load(client, &postgres, "SELECT * FROM orders")?;
    ensure!(again["already_loaded"] == true, "{again}");
    let shown = client.ask(&["table", "show", "orders"])?.to_string();
    for expected in ["decimal(12,2)", "bool", "timestamp"] {
        ensure!(shown.contains(expected), "no {expected} in {shown}");
    }
    // Nothing is one thing, an empty text another.
    let tag = "tag: notes\nkind: int\nlevel: base\n\
               sql: SELECT oneid, count(note) AS value FROM orders GROUP BY oneid\n";
    server.apply(tag)?;
    client.ask(&["tag", "run"])?;
    ensure!(client.count("notes = 1")? == 2 && client.count("notes = 0")? == 1);
    refusals(client, &postgres)
}

#[test]
fn settings_of_a_database_change_no_row_and_keep_their_meaning_for_the_query() -> Result<()> {
    let postgres = or_skip!(Postgres::start()?, NEEDS);
    // Where the clocks are put back, later is earlier by the hands of the clock.
    postgres.run(
        "CREATE TABLE orders AS SELECT 'p' AS phone, paid_at, 0.1::float8 + 0.2 AS weight, \
         interval '1 day 2 hours' AS took FROM unnest(ARRAY['2026-10-25 00:30+00', \
         '2026-10-25 01:15+00']::timestamptz[]) AS paid_at",
    )?;
    let server = Server::start()?;
    let client = server.client();
    let set = |zone: &str, style: &str, digits: u8| {
        let role = "ALTER ROLE ALL SET";
        postgres.run(&format!(
            "{role} timezone TO '{zone}'; {role} intervalstyle TO '{style}'; \
             {role} extra_float_digits TO {digits}"
        ))
    };
    set("UTC", "iso_8601", 0)?;
    let first = load(client, &postgres, "orders")?;
    ensure!(first["already_loaded"] == false, "{first}");
    set("Europe/Berlin", "sql_standard", 1)?;
    let again = load(client, &postgres, "orders")?;
    ensure!(again["already_loaded"] == true, "{again}");
    let today = "SELECT 'p' AS phone, current_date::timestamp AT TIME ZONE 'UTC' AS paid_at";
    // It is never the same day in both.
    for zone in ["Etc/GMT+12", "Pacific/Kiritimati"] {
        set(zone, "postgres", 1)?;
        let loaded = load(client, &postgres, today)?;
        ensure!(loaded["already_loaded"] == false, "{zone}: {loaded}");
    }
    Ok(())
}

#[test]
fn a_table_name_can_be_a_keyword_or_have_capitals() -> Result<()> {
    let postgres = or_skip!(Postgres::start()?, NEEDS);
    // Each name in `CREATE TABLE` and in `--query`. The nth table has n rows.
    let tables = [
        (r#""order""#, "order"),
        (r#""user""#, "user"),
        (r#""Member""#, "public.Member"),
        ("shops", "Shops"),
        (r#""Shops""#, r#""Shops""#),
        (r#""Order Details""#, r#""Order Details""#),
    ];
    for (rows, (created, _)) in (1..).zip(tables) {
        postgres.run(&format!(
            "CREATE TABLE {created} AS SELECT 'p' || n AS phone, now() AS paid_at \
             FROM generate_series(1, {rows}) AS n"
        ))?;
    }
    let server = Server::start()?;
    for (rows, (_, name)) in (1_u64..).zip(tables) {
        let loaded = load(server.client(), &postgres, name)?;
        ensure!(loaded["rows"] == rows, "{name}: {loaded}");
    }
    Ok(())
}

#[test]
fn an_answer_without_rows_is_no_load() -> Result<()> {
    let postgres = or_skip!(Postgres::start()?, NEEDS);
    postgres.run(ORDERS)?;
    let server = Server::start()?;
    let client = server.client();
    for _ in 0..2 {
        let none = load(client, &postgres, "SELECT * FROM orders WHERE phone = ''")?;
        ensure!(
            none["rows"] == 0 && none["already_loaded"] == false,
            "{none}"
        );
    }
    let listed = client.ask(&["load", "list"])?;
    ensure!(listed["loads"] == serde_json::json!([]), "{listed}");
    Ok(())
}

#[test]
fn plain_numeric_money_and_infinity_are_values() -> Result<()> {
    let postgres = or_skip!(Postgres::start()?, NEEDS);
    postgres.run(
        "CREATE TABLE members (phone text, note text, points numeric, ratio numeric, paid money, \
         due date, ends timestamp, expires timestamptz, score float8); \
         INSERT INTO members VALUES \
         ('a', 'x,y', 9, 1 / 3.0, -1234.5, 'infinity', 'infinity', 'infinity', 'infinity')",
    )?;
    let server = Server::start()?;
    let loader = Loader::new(server.client(), postgres.installation.directory());
    loader.load(&postgres.url(), "members", &[])?;
    loader.check_types(&["decimal(38,9)", "decimal(19,2)"])?;
    postgres.run(
        "INSERT INTO members VALUES \
         ('b', '', 9.5, 'NaN', 0, '-infinity', '-infinity', '-infinity', 1)",
    )?;
    loader.load(&postgres.url(), "members", &[])?;
    loader.check_rows(&[
        "points = 9 AND ratio > 0.333 AND paid = -1234.5 AND score IS NULL",
        "due = DATE '9999-12-31' AND year(ends) = 9999 AND year(expires) = 9999",
        "points = 9.5 AND ratio IS NULL AND year(due) = 1 AND year(ends) = 1 AND year(expires) = 1",
    ])
}

fn refusals(client: &Client, postgres: &Postgres) -> Result<()> {
    let url = postgres.url();
    let wrong = postgres.url().replace("secret", "guess");
    for (url, query, said) in [
        (
            &url,
            "SELECT * FROM nowhere",
            "relation \"nowhere\" does not exist at character 15",
        ),
        (&url, "DELETE FROM orders RETURNING *", "syntax error"),
        (&url, "SELECT $1::text", "without parameters"),
        (&wrong, "orders", "password authentication failed"),
    ] {
        let refused = client.refused(&["load", url, "--query", query, "--table", "orders"])?;
        ensure!(refused.message.contains(said), "{refused:?}");
        ensure!(!refused.message.contains("guess"), "{refused:?}");
    }
    Ok(())
}

#[test]
fn a_load_that_nobody_can_complete_is_in_the_way_until_it_is_undone() -> Result<()> {
    skip_without_crash_points!();
    let postgres = or_skip!(Postgres::start()?, NEEDS);
    let many = "CREATE TABLE orders AS SELECT 'p' || n AS phone, now() AS paid_at, n \
                FROM generate_series(1, 100000) AS n";
    postgres.run(many)?;
    let mut server = Server::start()?;
    server.process().stop()?;
    // The second batch of rows is in, and nobody is told.
    server.relaunch(Some("commit.before_ack=1*off->1*return"))?;
    server.wait_ready()?;
    let (client, url) = (server.client().clone(), postgres.url());
    let arguments = [&["load", &url, "--query", "orders"][..], &FLAGS].concat();
    let process = server.process();
    client.try_ask(&arguments, || Ok(process.ended()?.is_some()))?;
    server.restart()?;
    let listed = server.client().ask(&["load", "list"])?;
    let broken = &listed["loads"][0];
    ensure!(
        broken["finished"] == false && broken["rows"] != 0,
        "{listed}"
    );
    postgres.run("UPDATE orders SET n = 0 WHERE phone = 'p1'")?;
    let refused = server.client().refused(&arguments)?;
    let id = broken["id"].to_string();
    let advice = format!("`tagma load undo {id}`, then load again");
    ensure!(refused.message.contains(&advice), "{refused:?}");
    let tables = server.client().ask(&["table", "list"])?;
    ensure!(
        tables["tables"][0]["rows"] == broken["rows"],
        "{tables} beside {broken}"
    );
    server.client().ask(&["load", "undo", &id])?;
    let loaded = load(server.client(), &postgres, "orders")?;
    ensure!(loaded["rows"] == 100_000, "{loaded}");
    let tables = server.client().ask(&["table", "list"])?;
    ensure!(tables["tables"][0]["rows"] == 100_000, "{tables}");
    ensure!(server.client().count("TRUE")? == 100_000);
    Ok(())
}
