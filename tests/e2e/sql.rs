//! `tagma sql`, and tags whose SQL takes everybody.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

use crate::shop::{Expected, ORDERS_ARE_LOADED, define};

const RANKS: &str = "
tag: tenth
kind: int
sql: SELECT oneid, ntile(10) OVER (ORDER BY total DESC) AS value FROM people
---
tag: among_best
kind: bool
sql: SELECT oneid, tenth = 1 AS value FROM people
---
tag: best_spend
kind: decimal(18,2)
sql: |
  SELECT oneid, total AS value FROM people
  WHERE among_best AND total > (SELECT avg(total) FROM people WHERE among_best)
";

#[test]
fn questions_over_everybody() -> Result<()> {
    let server = Server::start_with(&["--shards", "3"])?;
    let client = server.client();
    define(client, server.folder())?;
    let expected = Expected::after(0);
    let people = expected.people();
    let found = client.ask(&["sql", "SELECT count(*) AS n FROM people"])?;
    ensure!(found["rows"] == json!([{"n": people}]), "{found}");
    ensure!(found["count"] == 1 && found["cut"] == false, "{found}");
    let orders = client.rows("SELECT count(*) AS n, count(DISTINCT oneid) AS p FROM orders")?;
    ensure!(
        orders == json!([{"n": ORDERS_ARE_LOADED, "p": people}]),
        "{orders}"
    );
    let text = "SELECT city, count(*) AS n FROM people GROUP BY city ORDER BY city";
    let cities = expected.cities(|_| true).into_iter();
    let cities: Vec<Value> = cities
        .map(|(city, n)| json!({"city": city, "n": n}))
        .collect();
    ensure!(client.rows(text)? == json!(cities));
    let cut = client.ask(&["sql", "SELECT oneid FROM orders", "--limit", "7"])?;
    ensure!(cut["count"] == 7 && cut["cut"] == true, "{cut}");
    // The same index has the same answer, to the last byte.
    let index = found["index"].as_u64().context("no index")?.to_string();
    let text = "SELECT * FROM orders ORDER BY city LIMIT 20";
    let asked = || client.ask(&["sql", text, "--at", &index]);
    ensure!(asked()?.to_string() == asked()?.to_string());
    ranks(client, &server, people)
}

/// Tags that read each other's new values, over everybody and not, in one run.
fn ranks(client: &Client, server: &Server, people: u64) -> Result<()> {
    let file = server.file("ranks.yaml", RANKS)?;
    client.ask(&["apply", "-f", &file])?;
    client.ask(&["tag", "run"])?;
    for tenth in 1..=10 {
        let size = people / 10 + u64::from(tenth <= people % 10);
        let found = client.count(&format!("tenth = {tenth}"))?;
        ensure!(found == size, "tenth {tenth}: {found} of {size}");
    }
    ensure!(client.count("among_best")? == people.div_ceil(10));
    let bounds = "SELECT min(total) FILTER (WHERE tenth = 1) AS low, \
                  max(total) FILTER (WHERE tenth = 2) AS high FROM people";
    let bounds = client.rows(bounds)?;
    let bound = |name: &str| bounds[0][name].as_f64().context("no bound");
    ensure!(bound("low")? >= bound("high")?, "{bounds}");
    let above = "SELECT count(*) AS n FROM people WHERE tenth = 1 \
                 AND total > (SELECT avg(total) FROM people WHERE tenth = 1)";
    let above = client.rows(above)?;
    let found = client.count("best_spend IS NOT NULL")?;
    ensure!(
        above == json!([{"n": found}]) && found > 0,
        "{above}, not {found}"
    );
    Ok(())
}

#[test]
fn one_shard_and_sixty_four_answer_alike() -> Result<()> {
    let [one, many] = ["1", "64"].map(|shards| Server::start_with(&["--shards", shards]));
    let (one, many) = (one?, many?);
    for server in [&one, &many] {
        define(server.client(), server.folder())?;
    }
    for text in [
        "SELECT city, count(*) AS n, count(DISTINCT oneid) AS people, sum(amount) AS total, \
         avg(amount) AS mean FROM orders GROUP BY city ORDER BY city",
        "SELECT count(*) AS n, count(DISTINCT city) AS cities, count(DISTINCT amount) AS amounts \
         FROM orders",
        "SELECT paid_at, amount, city FROM orders ORDER BY amount DESC, paid_at LIMIT 20",
        "SELECT city, quantile(total, 0.9) AS high FROM people GROUP BY city ORDER BY city",
        "SELECT total, rank() OVER (ORDER BY total DESC) AS place FROM people \
         ORDER BY place, total LIMIT 50",
        "SELECT count(*) AS n FROM people WHERE total > (SELECT avg(total) FROM people)",
        "SELECT a.city, count(*) AS pairs FROM people a JOIN people b ON a.frequency = b.frequency \
         AND a.total < b.total GROUP BY a.city ORDER BY a.city",
        "SELECT frequency, count(*) AS people FROM people GROUP BY frequency ORDER BY frequency",
    ] {
        let (one, many) = (one.client().rows(text)?, many.client().rows(text)?);
        ensure!(one == many, "{text}: {one} at one shard, {many} at 64");
        ensure!(
            one.as_array().is_some_and(|rows| !rows.is_empty()),
            "{text}"
        );
    }
    Ok(())
}
