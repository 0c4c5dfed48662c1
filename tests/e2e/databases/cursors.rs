//! Every type of cursor column, through connectors: each run reads exactly the new rows.

use std::fs;

use anyhow::{Result, ensure};
use tagma_tests::harness::Server;

use super::{MariaDb, Postgres};

/// Each cursor column, and whether it is a time.
const CURSORS: [(&str, bool); 6] = [
    ("id", false),
    ("amount", false),
    ("code", false),
    ("due", true),
    ("wall", true),
    ("instant", true),
];

/// Rows that are inserted before a run, and the total after it without and with a time cursor.
/// Neighboring numbers are equal as floats.
const ROUNDS: [(&str, u64, u64); 3] = [
    ("('a', NULL, NULL, NULL, NULL, NULL, NULL)", 0, 0),
    (
        "('b', 9007199254740992, 9007199254740992.1, '上''a', '2025-01-01', \
          '2025-01-01 00:00:00.000001', '2025-01-01 00:00:00.000001')",
        1,
        1,
    ),
    (
        "('c', 9007199254740993, 9007199254740992.2, '上''b', '2025-01-02', \
          '2025-01-01 00:00:00.000002', '2025-01-01 00:00:00.000002'), \
         ('recent', 9007199254740993, 9007199254740992.2, '上''b', current_date, now(), now())",
        3,
        2,
    ),
];

#[test]
fn a_cursor_of_any_type_reads_each_row_once() -> Result<()> {
    let postgres = or_skip!(Postgres::start()?, Postgres::NEEDS);
    let mariadb = or_skip!(MariaDb::start()?, MariaDb::NEEDS);
    let create = "CREATE TABLE orders (card text, id bigint, amount decimal(20,1), code varchar(9)";
    postgres.run(&format!(
        "{create}, due date, wall timestamp, instant timestamptz)"
    ))?;
    mariadb.run(&format!(
        "{create} CHARACTER SET gbk, due date, wall datetime(6), instant timestamp(6) NULL)"
    ))?;
    check(&postgres.url(), &|sql| postgres.run(sql))?;
    check(&mariadb.url(), &|sql| mariadb.run(sql))
}

fn check(url: &str, run: &dyn Fn(&str) -> Result<String>) -> Result<()> {
    let directory = tempfile::tempdir()?;
    let (path, url) = (directory.path().display(), url.replace(":secret", ""));
    let mut documents = "identifier: card\n".to_owned();
    for (cursor, _) in CURSORS {
        documents += &format!(
            "---\ntable: by_{cursor}\nkind: events\nidentifiers: {{card: card}}\n\
             columns: {{id: int}}\nadd_columns: true\n\
             ---\nconnector: {cursor}\ntable: by_{cursor}\nschedule: '@daily'\n\
             database: {{url: '{url}', password: 'file:{path}/password', \
             query: 'SELECT * FROM orders', cursor: {cursor}, delay: 1h}}\n"
        );
    }
    fs::write(format!("{path}/password"), "secret")?;
    fs::write(format!("{path}/all.yaml"), documents)?;
    let secrets = format!("--channel-secret-dirs={path}");
    let server = Server::start_with(&["--channel-hosts=127.0.0.1", &secrets])?;
    let client = server.client();
    client.until_done(&["apply", "-f", &format!("{path}/all.yaml")])?;
    for (rows, by_value, by_time) in ROUNDS {
        run(&format!("INSERT INTO orders VALUES {rows}"))?;
        for (cursor, is_time) in CURSORS {
            let status = client.ask(&["connector", "run", cursor])?;
            let expected = if is_time { by_time } else { by_value };
            ensure!(status["rows"] == expected, "expected {expected}: {status}");
        }
    }
    Ok(())
}
