//! Deleting tables, and tables that add columns.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_proto::pb::ingest::v1::{
    self as ingest, ingest_service_client::IngestServiceClient, value::Kind,
};
use tagma_tests::harness::Server;
use tagma_tests::harness::open_channel;

const FLUSHING: [&str; 6] = [
    "--shards",
    "2",
    "--flush-rows",
    "1",
    "--flush-interval",
    "50ms",
];

/// The words of a command; `@NAME` is a file in the server's folder.
fn words(server: &Server, command: &str) -> Vec<String> {
    let word = |word: &str| match word.strip_prefix('@') {
        Some(name) => server.folder().join(name).display().to_string(),
        None => word.to_owned(),
    };
    command.split(' ').map(word).collect()
}

fn run(server: &Server, command: &str) -> Result<Value> {
    let words = words(server, command);
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    server.client().ask(&words)
}

/// The message of a command that must fail.
fn rejected(server: &Server, command: &str) -> Result<String> {
    let words = words(server, command);
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    Ok(server.client().refused(&words)?.message)
}

/// The number of people who have a row that matches `FROM …`.
fn people(server: &Server, from: &str) -> Result<u64> {
    let expr = format!("EXISTS (SELECT 1 FROM {from})");
    server.client().count(&expr)
}

/// Three members, and orders whose shared card joins two of them and adds a fourth person.
fn load_shop(server: &Server) -> Result<()> {
    server.file("member.yaml", "{identifier: member, unique: false}")?;
    run(server, "apply -f @member.yaml")?;
    server.file("members.csv", "member\na\nb\nc\n")?;
    run(
        server,
        "load @members.csv --table members --id member --create",
    )?;
    let orders = "member,card,amount\na,shop,1\nb,shop,2\nd,own,3\n,,4\n";
    server.file("orders.csv", orders)?;
    let load = "load @orders.csv --table orders --id card --id member --create";
    run(server, load).map(drop)
}

#[test]
fn a_wrong_first_load_is_replaced_after_its_table_is_deleted() -> Result<()> {
    let mut server = Server::start_with(&FLUSHING)?;
    load_shop(&server)?;
    assert_eq!(server.client().count("TRUE")?, 3);
    let readers = "tag: spent\nkind: int\nsql: SELECT oneid, sum(amount) AS value FROM orders \
                   GROUP BY oneid\n---\nsegment: buyers\nexpr: EXISTS (SELECT 1 FROM orders)\n";
    server.file("readers.yaml", readers)?;
    run(&server, "apply -f @readers.yaml")?;
    let in_use = rejected(&server, "table delete orders")?;
    assert!(in_use.contains("tag spent"), "{in_use}");
    assert!(in_use.contains("segment buyers"), "{in_use}");
    run(&server, "tag delete spent")?;
    run(&server, "delete segment buyers")?;

    let deleted = run(&server, "table delete orders --purge")?;
    let figures = ["rows", "people_removed", "people_split"].map(|name| deleted[name].as_u64());
    assert_eq!(figures, [3, 1, 1].map(Some), "{deleted}");
    assert_eq!(deleted["identifier_types"], json!(["card"]));
    assert_eq!(people(&server, "members")?, 3);
    assert_eq!(server.client().count("TRUE")?, 3);
    assert_eq!(run(&server, "dead-letter list")?["letters"], json!([]));
    assert!(people(&server, "orders").is_err());
    assert_eq!(
        run(&server, "table delete orders")?["already_deleted"],
        true
    );
    let missing = rejected(&server, "table delete nothing")?;
    assert!(missing.contains("does not exist"), "{missing}");

    // The same file, with another kind and other column types.
    let again = "load @orders.csv --table orders --kind attributes --id member --create --type \
                 amount=text";
    assert_eq!(run(&server, again)?["loads"][0]["rows"], 3);
    for _ in 0..2 {
        assert_eq!(people(&server, "orders WHERE card = 'shop'")?, 2);
        assert_eq!(people(&server, "orders WHERE amount = '3'")?, 1);
        assert_eq!(server.client().count("TRUE")?, 4);
        server.process().kill()?;
        server.restart()?;
    }
    Ok(())
}

#[test]
fn a_deletion_finishes_after_a_crash() -> Result<()> {
    skip_without_crash_points!();
    let mut server = Server::launch_with(&FLUSHING, Some("undo.after_settle=1*return"))?;
    server.wait_ready()?;
    load_shop(&server)?;
    let (client, process) = (server.client().clone(), server.process());
    let delete = ["table", "delete", "orders", "--purge"];
    let answer = client.try_ask(&delete, || Ok(process.ended()?.is_some()))?;
    assert_eq!(answer, None);
    server.process().wait()?;
    server.restart()?;
    let deleted = server.client().until_done(&delete)?;
    assert_eq!(deleted["already_deleted"], true);
    assert_eq!(people(&server, "members")?, 3);
    assert_eq!(server.client().count("TRUE")?, 3);
    Ok(())
}

/// Streams one good row and one without an identifier to `visits`.
async fn stream_visits(endpoint: String, name: &str) -> Result<ingest::WriteResponse> {
    let mut client = IngestServiceClient::new(open_channel(endpoint).await?);
    let name = name.to_owned();
    let opened = client.open_producer(ingest::OpenProducerRequest { name });
    let opened = opened.await?.into_inner();
    let row = |column: &str| {
        let kind = Some(Kind::TextValue("x".to_owned()));
        let values = [(column.to_owned(), ingest::Value { kind })];
        ingest::Row {
            values: values.into_iter().collect(),
        }
    };
    let request = ingest::WriteRequest {
        producer: opened.producer,
        epoch: opened.epoch,
        sequence: opened.last_sequence + 1,
        table: "visits".to_owned(),
        rows: vec![row("who"), row("page")],
        ..ingest::WriteRequest::default()
    };
    Ok(client.write(request).await?.into_inner())
}

#[test]
fn streamed_rows_are_deleted_with_their_table() -> Result<()> {
    let server = Server::start_with(&FLUSHING)?;
    let visits = "identifier: crm\nnormalize: none\npriority: 1\n---\ntable: visits\nkind: events\n\
                  identifiers: {crm: who}\ncolumns: {page: text}\n";
    server.file("visits.yaml", visits)?;
    run(&server, "apply -f @visits.yaml")?;
    let runtime = tokio::runtime::Runtime::new()?;
    let endpoint = server.client().endpoint();
    let written = runtime.block_on(stream_visits(endpoint.to_owned(), "backend"))?;
    assert_eq!((written.rows, written.rejected), (1, 1));
    let deleted = run(&server, "table delete visits --purge")?;
    assert_eq!(deleted["people_removed"], 1, "{deleted}");
    assert_eq!(deleted["identifier_types"], json!([]));
    let late = runtime.block_on(stream_visits(endpoint.to_owned(), "backend"));
    assert!(late.is_err(), "{late:?}");
    run(&server, "apply -f @visits.yaml")?;
    assert_eq!(people(&server, "visits")?, 0);
    assert_eq!(server.client().count("TRUE")?, 0);
    assert_eq!(run(&server, "dead-letter list")?["letters"], json!([]));
    // A Kafka stream's offsets belong to the deleted table.
    let stale = runtime.block_on(stream_visits(endpoint.to_owned(), "kafka/k/t/0/visits"));
    let stale = format!("{:#}", stale.err().context("a stale stream wrote rows")?);
    assert!(stale.contains("created again"), "{stale}");
    let written = runtime.block_on(stream_visits(endpoint.to_owned(), "backend"))?;
    let index = written.log_index;
    run(&server, &format!("count TRUE --at-least {index}"))?;
    assert_eq!(people(&server, "visits")?, 1);
    Ok(())
}

#[test]
fn an_added_column_changes_no_tag_and_loads_no_file_twice() -> Result<()> {
    let server = Server::start()?;
    server.file("e.csv", "who,amount\na,9\n")?;
    server.file("p.csv", "who,page,extra\na,home,\n")?;
    run(&server, "load @e.csv --table e --id who --create")?;
    run(
        &server,
        "load @p.csv --table p --id who --create --add-columns",
    )?;
    let tag = "tag: n\nkind: int\nsql: SELECT oneid, count(*) AS value FROM e WHERE EXISTS \
               (SELECT 1 FROM p WHERE p.oneid = e.oneid AND amount > 5) GROUP BY oneid\n";
    server.file("tag.yaml", tag)?;
    run(&server, "apply -f @tag.yaml")?;
    server.file("amount.csv", "who,amount\nb,1\n")?;
    let message = rejected(&server, "load @amount.csv --table p")?;
    assert!(message.contains("`amount` in tag `n`"), "{message}");

    server.file("extra.csv", "who,extra\nb,1\n")?;
    run(&server, "load @extra.csv --table p")?;
    let fixed = "table: p\nkind: events\nidentifiers: {who: who}\n\
                 columns: {page: text, extra: int}\n";
    server.file("p.yaml", fixed)?;
    run(&server, "apply -f @p.yaml")?;
    let again = run(&server, "load @p.csv --table p")?;
    assert_eq!(again["loads"][0]["already_loaded"], true, "{again}");
    Ok(())
}

#[test]
fn added_columns_keep_their_headers_and_survive_the_original_document() -> Result<()> {
    let server = Server::start()?;
    let events = "identifier: crm\nnormalize: none\npriority: 1\n---\ntable: events\nkind: events\n\
                  identifiers: {crm: who}\ncolumns: {page: text}\nadd_columns: true\n";
    server.file("events.yaml", events)?;
    run(&server, "apply -f @events.yaml")?;
    server.file("a.csv", "who,page\na,home\n")?;
    server.file("b.csv", "who,page,Item Count\nb,cart,2\n")?;
    run(&server, "load @a.csv --table events")?;
    run(&server, "load @b.csv --table events")?;
    let segment = "---\nsegment: carts\nexpr: EXISTS (SELECT 1 FROM events WHERE item_count = 2)\n";
    server.file("events.yaml", &format!("{events}{segment}"))?;
    run(&server, "apply -f @events.yaml")?;
    assert_eq!(server.client().count("segment('carts')")?, 1);
    assert_eq!(people(&server, "events WHERE item_count IS NULL")?, 1);
    let shown = run(&server, "table show events")?;
    assert_eq!(shown["add_columns"], true);
    let added = shown["columns"].get(1).context("a second column")?;
    let expected = json!({"name": "item_count", "type": "int", "display_name": "Item Count"});
    assert_eq!(*added, expected);
    let again = run(&server, "load @a.csv --table events")?;
    assert_eq!(again["loads"][0]["already_loaded"], true, "{again}");
    Ok(())
}
