//! What SQL may not do to a server: what asks too much is refused or stopped, says so, and leaves
//! nothing behind. How soon it is stopped is measured by `cargo xtask bench sql-limits`.

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::{Server, wait_until};

use crate::shop::{Expected, define};
use crate::tags::files;

/// Tags that no shard finishes, and one that the coordinator does not.
const ENDLESS: [&str; 2] = ["far", "pairs"];

#[test]
fn sql_that_is_no_question_is_refused() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    define(client, server.folder())?;
    let terms = vec!["1"; 20_000].join(" OR ");
    // 2^40 tables, if somebody planned it.
    let links = (1..=40).map(|n| format!("w{n} AS (SELECT 1 AS a FROM w{0} x, w{0} y)", n - 1));
    let links = links.collect::<Vec<String>>().join(", ");
    for (text, words) in [
        ("DELETE FROM orders", "only SELECT is allowed"),
        ("SELECT * FROM '/etc/passwd'", "not files"),
        ("COPY orders TO '/tmp/orders.csv'", "only SELECT is allowed"),
        ("SET x = 1", "only SELECT is allowed"),
        ("SELECT repeat('x', 1000000000)", "at most 1 MiB"),
        (
            &format!("SELECT 1 FROM orders WHERE {terms}"),
            "the maximum is",
        ),
        (
            &format!("WITH w0 AS (SELECT * FROM orders), {links} SELECT 1 FROM w40"),
            "more than 100 tables",
        ),
    ] {
        let refused = client.refused(&["sql", text])?;
        ensure!(refused.kind == "invalid", "{refused:?}");
        ensure!(refused.message.contains(words), "{refused:?}");
    }
    Ok(())
}

/// A server with little time and memory for queries, over the shop and tags that never end.
fn with_little() -> Result<Server> {
    let mut server = Server::start()?;
    define(server.client(), server.folder())?;
    // A function of the city alone would be computed once for each city.
    let long = |letter: &str| {
        let letters = letter.repeat(5_000);
        format!("concat(replace(city, 'h', '{letters}'), oneid, amount)")
    };
    let tags = format!(
        "tag: far\nkind: int\nlevel: base\nrefresh: manual\n\
         sql: SELECT oneid, max(levenshtein({}, {})) AS value FROM orders GROUP BY oneid\n\
         ---\n\
         tag: pairs\nkind: int\nlevel: base\nrefresh: manual\n\
         sql: SELECT a.oneid, count(*) AS value FROM orders a, \
         (SELECT 1 AS one FROM orders b, orders c, orders d) AS others GROUP BY a.oneid\n",
        long("x"),
        long("y")
    );
    server.apply(&tags)?;
    server.process().stop()?;
    server.set_flags(&["--sql-time", "2s", "--sql-memory", "64MiB"]);
    server.restart()?;
    Ok(server)
}

#[test]
fn sql_that_takes_too_much_is_stopped_and_leaves_nothing() -> Result<()> {
    let server = with_little()?;
    let client = server.client();
    let endless = [
        "SELECT count(*) FROM orders a, orders b, orders c, orders d",
        "SELECT count(*) FROM orders a, orders b, orders c \
         WHERE a.amount + b.amount + c.amount < 0",
        "SELECT sum(regexp_count(replace(a.city, 'h', b.city || a.city || b.city), '(h|ha|a)+z')) \
         FROM orders a, (SELECT b.city FROM orders b, orders c) AS b",
    ];
    for text in endless {
        let refused = client.refused(&["sql", text])?;
        ensure!(refused.kind == "timeout", "{text}: {refused:?}");
        let is_told = refused.message.contains("ran longer than 2 s");
        ensure!(is_told, "{text}: {refused:?}");
    }
    let growing = |times: usize| {
        let inner = "(SELECT city AS c FROM orders) AS t".to_owned();
        let grown = (0..times).fold(inner, |inner, _| {
            format!("(SELECT concat(c, c, c, c, c, c, c, c, c, c) AS c FROM {inner}) AS t")
        });
        format!("SELECT max(c) AS c FROM {grown}")
    };
    for text in [
        "SELECT a.city, ntile(3) OVER (ORDER BY a.amount, b.amount) AS n \
         FROM orders a JOIN orders b ON a.city = b.city",
        "SELECT a.city, b.city AS other FROM orders a, orders b, orders c \
         ORDER BY a.amount * b.amount - c.amount",
        &growing(9),
    ] {
        let refused = client.refused(&["sql", text])?;
        let says = match refused.kind.as_str() {
            "timeout" => "ran longer than 2 s",
            "exhausted" => "--sql-memory",
            _ => "another kind of error",
        };
        ensure!(refused.message.contains(says), "{text}: {refused:?}");
    }
    // A stopped query releases its memory a little later, and the tags need it.
    nothing_is_left(&server, endless.len()).context("before the tags")?;
    for tag in ENDLESS {
        let refused = client.refused(&["tag", "run", tag])?;
        ensure!(refused.kind == "exhausted", "{tag}: {refused:?}");
        let is_told = refused.message.contains(tag) && refused.message.contains("longer than 2 s");
        ensure!(is_told, "{tag}: {refused:?}");
    }
    let stopped = endless.len() + ENDLESS.len();
    nothing_is_left(&server, stopped).context("after queries that were stopped")?;
    // Everybody else is answered.
    ensure!(client.count("TRUE")? == Expected::after(0).people());
    Ok(())
}

/// Waits until no query holds anything; `stopped` of them at least outlived their time.
fn nothing_is_left(server: &Server, stopped: usize) -> Result<()> {
    wait_until("SQL holds nothing", || {
        let running = server.metric("tagma_sql_queries_running")?;
        let memory = server.metric("tagma_sql_memory_bytes")?;
        let spilled = server.metric("tagma_sql_spill_bytes")?;
        let ended = server.metric("tagma_sql_late_seconds_count")?;
        let held = format!(
            "{running} run and {ended} were stopped, {memory} bytes in memory, {spilled} on disk"
        );
        let is_free = running + memory + spilled == 0.0 && ended >= stopped as f64;
        Ok(if is_free { Ok(()) } else { Err(held) })
    })?;
    let spill = server.data().join("coordinator/spill");
    let left = files(&spill)?;
    ensure!(left == 0, "{left} files in {}", spill.display());
    Ok(())
}
