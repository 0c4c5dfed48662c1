//! `docs/reference/tags.md`, carried out: its files, its commands, its result.

use std::fs;

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::{Server, wait_until};

const PAGE: &str = include_str!("../../docs/reference/tags.md");

/// The text of the block that is opened by this line.
fn block(heading: &str) -> Result<&'static str> {
    let start = format!("\n```{heading}\n");
    let (_, rest) = PAGE
        .split_once(&start)
        .with_context(|| heading.to_owned())?;
    let (text, _) = rest.split_once("\n```").context("a block without an end")?;
    Ok(text)
}

/// The live tags of the page, through one more order.
fn live(server: &Server) -> Result<()> {
    let path = |name: &str| server.folder().join(name).display().to_string();
    let client = server.client();
    client.ask(&["apply", "-f", &path("live.yaml")])?;
    wait_until("all are live", || {
        let listed = client.ask(&["tag", "list"])?;
        let tags = listed["tags"].as_array().into_iter().flatten();
        let live = tags.filter(|tag| tag["live_index"].is_u64()).count();
        Ok(if live == 3 {
            Ok(())
        } else {
            Err(listed.to_string())
        })
    })?;
    let more = "customer,at,item,amount\nc3,2026-03-01,lipstick,1.00\n";
    fs::write(server.folder().join("more.csv"), more)?;
    client.ask(&["load", &path("more.csv"), "--table", "orders"])?;
    let found = client.count("orders_live = 2 AND stage_live = 'lapsed regular'")?;
    ensure!(found == 1, "{found} people");
    Ok(())
}

#[test]
fn the_page_about_tags_does_what_it_says() -> Result<()> {
    let server = Server::start()?;
    let file = |name: &str| server.folder().join(name);
    for (kind, name) in [
        ("csv", "orders.csv"),
        ("csv", "profile.csv"),
        ("yaml", "tags.yaml"),
        ("yaml", "live.yaml"),
    ] {
        let text = block(&format!("{kind} {name}"))?;
        fs::write(file(name), format!("{text}\n"))?;
    }
    for line in block("sh")?.lines() {
        let words = line.strip_prefix("tagma ").context("no command")?;
        let words = words.split(' ').map(|word| match word.rsplit_once('.') {
            Some((_, "csv" | "yaml")) => file(word).display().to_string(),
            _ => word.to_owned(),
        });
        let words: Vec<String> = words.collect();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        server
            .client()
            .ask(&words)
            .with_context(|| line.to_owned())?;
    }
    let found = fs::read_to_string(file("people.csv"))?;
    let rows = found
        .lines()
        .map(|row| row.split_once(',').map(|(_, rest)| rest));
    let mut rows: Vec<&str> = rows.collect::<Option<_>>().context("one column")?;
    // People come in the order of their OneIDs, which nobody chooses.
    rows[1..].sort_by_key(|row| row.rsplit_once(',').map(|(_, customer)| customer));
    let expected: Vec<&str> = block("csv expected")?.lines().collect();
    ensure!(rows == expected, "{rows:#?}");
    let shown = server.client().ask(&["tag", "show", "stage"])?;
    // The page's run is the oldest version, because a refresh for today follows it.
    let versions = shown["versions"].as_array().context("no versions")?;
    let rules = &versions.last().context("no version")?["rules"];
    ensure!(
        rules["unmatched"] == 1 && rules["overlapping"] == 2,
        "{shown}"
    );
    live(&server)?;
    let wrong = block("yaml tags.yaml")?.replace("when: last_order >=", "when: last_oder >=");
    fs::write(file("wrong.yaml"), wrong)?;
    let wrong = file("wrong.yaml").display().to_string();
    let refused = server.client().refused(&["apply", "-f", &wrong])?;
    let told = "rule 2 (line 34): tag `last_oder` does not exist; did you mean `last_order`?";
    ensure!(refused.message.contains(told), "{}", refused.message);
    Ok(())
}
