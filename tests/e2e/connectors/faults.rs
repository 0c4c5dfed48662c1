//! The suite `connector-faults`: MariaDB and Kafka connectors while their server is killed.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::{Cluster, Flags, Server, wait_until};

use super::project::{Project, check_rows, wait_for};
use crate::databases::MariaDb;
use crate::python::environment::{NEEDS, Python};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/streams/peers");
const KILLS: u64 = 20;

/// More rows than one write holds.
const ROUND_ROWS: u64 = 20_000;

/// Creates the source table, and returns the document of its connector.
fn orders(project: &Project, database: &MariaDb, schedule: &str) -> Result<String> {
    database.run("CREATE TABLE orders (n INT PRIMARY KEY, card TEXT, batch INT, KEY (batch))")?;
    Ok(format!(
        "connector: orders\ntable: orders\nschedule: '{schedule}'\ndatabase:\n  \
         url: mysql://shop@{}/shop\n  password: file:{}\n  query: orders\n  cursor: batch\n",
        database.address(),
        project.file("password", "secret")?
    ))
}

/// The rows of an even round have one cursor value. Otherwise, seven rows share one.
fn insert(database: &MariaDb, round: u64) -> Result<()> {
    let (first, last) = (round * ROUND_ROWS + 1, (round + 1) * ROUND_ROWS);
    let ties = if round.is_multiple_of(2) {
        ROUND_ROWS
    } else {
        7
    };
    database.run(&format!(
        "INSERT INTO orders (n, card, batch) SELECT seq, concat('c', seq % 100), \
         {first} + (seq - {first}) DIV {ties} FROM seq_{first}_to_{last}"
    ))?;
    Ok(())
}

#[test]
fn each_row_arrives_once_through_twenty_kills_of_the_leader() -> Result<()> {
    let pins = Path::new(SCRIPTS).join("requirements.txt");
    let python = or_skip!(Python::with_pins(&pins, "stream-peers")?, NEEDS);
    let database = or_skip!(MariaDb::start()?, MariaDb::NEEDS);
    let project = Project::new()?;
    let [hosts, secrets] = project.flags();
    let flags = [hosts.as_str(), &secrets, "--http=off"];
    let mut cluster = Cluster::start_with(3, 1, Flags::of_coordinators(&flags))?;
    let mut script = python.program("python");
    script.arg(format!("{SCRIPTS}/busy_topic.py"));
    let mut topic = script
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    let mut lines = BufReader::new(topic.stdout.take().context("no output")?).lines();
    let documents = format!(
        "{}---\nconnector: clicks\ntable: clicks\nkafka: {{topic: clicks, brokers: {}}}\n",
        orders(&project, &database, "* * * * * *")?,
        lines.next().context("no brokers")??
    );
    let client = cluster.client().clone();
    client.until_done(&["apply", "-f", &project.documents(&documents)?])?;
    let interrupted = kill_leaders(&mut cluster, &database);
    let interrupted = interrupted.map_err(|error| cluster.failure(&error))?;
    writeln!(topic.stdin.as_mut().context("no input")?)?;
    let messages: u64 = lines.next().context("no count")??.parse()?;
    for (name, rows) in [("orders", KILLS * ROUND_ROWS), ("clicks", messages)] {
        wait_for(&client, name, |shown| shown["rows"].as_u64() >= Some(rows))?;
        assert_eq!(
            client.until_done(&["connector", "run", name])?["rows"],
            rows
        );
        check_rows(&client, name, rows)?;
        println!("{name}: {rows} rows, each once");
    }
    println!("{interrupted} of {KILLS} kills followed a partly loaded round");
    ensure!(topic.wait()?.success());
    Ok(())
}

/// Kills each leader once both connectors have made progress under it.
fn kill_leaders(cluster: &mut Cluster, database: &MariaDb) -> Result<u64> {
    let (client, mut interrupted) = (cluster.client().clone(), 0);
    for round in 0..KILLS {
        let before = wait_for(&client, "clicks", |_| true)?["rows"].as_u64();
        wait_for(&client, "clicks", |shown| shown["rows"].as_u64() > before)?;
        let leader = wait_until("a leader is known", || {
            let status = client.until_done(&["cluster", "status"])?;
            let leader = status["leader"].as_u64().filter(|id| *id > 0);
            Ok(leader.ok_or(status.to_string()))
        })?;
        insert(database, round)?;
        let before = Some(round * ROUND_ROWS);
        let shown = wait_for(&client, "orders", |shown| shown["rows"].as_u64() > before)?;
        cluster.kill_coordinator(leader)?;
        cluster.restart_coordinator(leader)?;
        interrupted += u64::from(shown["rows"] != (round + 1) * ROUND_ROWS);
    }
    Ok(interrupted)
}

#[test]
fn a_page_resumes_after_a_crash_between_its_writes() -> Result<()> {
    let database = or_skip!(MariaDb::start()?, MariaDb::NEEDS);
    let project = Project::new()?;
    let [hosts, secrets] = project.flags();
    let mut server = Server::start_with(&[&hosts, &secrets])?;
    let (client, text) = (
        server.client().clone(),
        orders(&project, &database, "* * * * * *")?,
    );
    let run = ["connector", "run", "orders"];
    client.ask(&["apply", "-f", &project.documents(&text)?])?;
    server.relaunch(Some("commit.before_ack=return"))?;
    insert(&database, 0)?;
    wait_until("the server crashes", || {
        Ok(server.process().check_running().err().ok_or(String::new()))
    })?;

    // Rows that differ from the committed ones are neither skipped nor sent twice.
    database.run("UPDATE orders SET card = concat(card, 'x')")?;
    server.restart()?;
    client.fails_with(&run, "resend_changed")?;
    database.run("UPDATE orders SET card = replace(card, 'x', '')")?;
    client.ask(&run)?;
    check_rows(&client, "orders", ROUND_ROWS)?;

    project.file("password", "wrong")?;
    client.fails_with(&run, "password")?;
    database.run("ALTER TABLE orders ADD paid DECIMAL(8, 2) DEFAULT 9.5")?;
    insert(&database, 1)?;
    project.file("password", "secret")?;
    client.ask(&run)?;
    check_rows(&client, "orders", 2 * ROUND_ROWS)?;
    let paid = client.count("EXISTS (SELECT 1 FROM orders WHERE paid = 9.5)")?;
    assert_eq!(paid, 100);

    let other = project.documents(&text.replace("cursor: batch", "cursor: n"))?;
    assert_eq!(client.refused(&["apply", "-f", &other])?.kind, "conflict");
    Ok(())
}
