//! A bucket connector through its whole life, from `plan` to `--prune`.

use std::fs::{self, File};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Result, ensure};
use tagma_tests::harness::{Client, Server, wait_until};

use super::project::{Project, check_rows, wait_for};
use crate::bucket::BucketServer;

const RUN: [&str; 3] = ["connector", "run", "drops"];

fn put(bucket: &BucketServer, name: &str, content: &str) -> Result<()> {
    Ok(fs::write(
        bucket.file(&format!("exports/in/{name}")),
        content,
    )?)
}

fn document(project: &Project, bucket: &BucketServer) -> Result<String> {
    let keys = BucketServer::variables();
    Ok(format!(
        "connector: drops\ntable: clicks\nschedule: '@yearly'\nbucket:\n  url: s3://exports/in/\n  \
         endpoint: {}\n  path_style: true\n  access_key_id: file:{}\n  \
         secret_access_key: file:{}\n",
        bucket.endpoint(),
        project.file("id", &keys[0].1)?,
        project.file("key", &keys[1].1)?
    ))
}

#[test]
fn each_object_is_loaded_once_and_errors_are_shown() -> Result<()> {
    let (project, bucket) = (Project::new()?, BucketServer::start("exports")?);
    fs::create_dir_all(bucket.file("exports/in"))?;
    let [hosts, secrets] = project.flags();
    let mut server = Server::start_with(&[&secrets])?;
    let (client, text) = (server.client().clone(), document(&project, &bucket)?);
    client.ask(&["apply", "-f", &project.documents(&text)?])?;
    client.fails_with(&RUN, "--channel-hosts")?;
    wait_until("the metrics show the failure", || {
        let is_shown = server.metric("tagma_connector_failing")? == 1.0
            && server.metric("tagma_connector_errors_total")? >= 1.0;
        Ok(is_shown.then_some(()).ok_or(String::new()))
    })?;

    client.ask(&["connector", "pause", "drops"])?;
    server.set_flags(&[&hosts, &secrets]);
    server.restart()?;
    client.fails_with(&RUN, "is paused")?;
    client.ask(&["connector", "resume", "drops"])?;
    assert_eq!(client.ask(&RUN)?["rows"], 0, "an empty prefix is no error");
    put(&bucket, "m.csv", "card,n\nc1,1\nc2,2\n")?;
    assert_eq!(client.ask(&RUN)?["position"], "s3://exports/in/m.csv");

    // Earlier keys are found, and an invalid object holds up no other.
    put(&bucket, "a.csv", "other,n\nx,3\n")?;
    put(&bucket, "b.ndjson", "{\"card\":\"c3\",\"n\":3}\n")?;
    client.fails_with(&RUN, "in/a.csv")?;
    wait_for(&client, "drops", |shown| shown["backlog"] == 1)?;
    check_rows(&client, "clicks", 3)?;
    put(&bucket, "a.csv", "card,n\nc4,4\n")?;
    assert_eq!(client.ask(&RUN)?["rows"], 4);

    // A load that a user has undone stays undone, also for a job that has not seen it.
    let undone = client.ask(&["load", "list"])?["loads"][0]["id"].to_string();
    client.ask(&["load", "undo", &undone])?;
    let often = project.documents(&text.replace("@yearly", "* * * * * *"))?;
    let plan = client.ask(&["plan", "-f", &often])?.to_string();
    ensure!(plan.contains("@yearly"), "{plan}");
    client.ask(&["apply", "-f", &often])?;
    assert_eq!(client.ask(&RUN)?["rows"], 3);
    put(&bucket, "_z.csv", "card,n\nc4,4\nc5,5\n")?;
    fs::rename(
        bucket.file("exports/in/_z.csv"),
        bucket.file("exports/in/z.csv"),
    )?;
    wait_for(&client, "drops", |shown| shown["rows"] == 5)?;
    check_rows(&client, "clicks", 5)?;
    check_documents(&client, &project, &text)
}

#[test]
fn an_object_or_file_that_has_lost_a_column_is_held() -> Result<()> {
    let (project, bucket) = (Project::new()?, BucketServer::start("exports")?);
    fs::create_dir_all(bucket.file("exports/in"))?;
    let [hosts, secrets] = project.flags();
    let server = Server::start_with(&[&hosts, &secrets])?;
    let client = server.client();
    let table = "table: sales\nkind: keyed\nkey: [id]\nkey_scope: table\nadd_columns: true\n\
                 identifiers: {card: card}\ncolumns: {id: int, n: int, unused: text}\n";
    let connector = document(&project, &bucket)?.replace("clicks", "sales");
    let text = format!("{table}---\n{connector}");
    put(&bucket, "a.csv", "card,id,n\nc1,1,1\nc2,2,2\n")?;
    client.ask(&["apply", "-f", &project.documents(&text)?])?;
    assert_eq!(client.ask(&RUN)?["rows"], 2);

    put(&bucket, "b.csv", "card,id\nc1,1\n")?;
    client.fails_with(&RUN, "no longer has `n`, so its rows are held")?;
    check_rows(client, "sales", 2)?;
    let accepted = project.documents(&format!("{text}  exclude: [n]\n"))?;
    client.ask(&["apply", "-f", &accepted])?;
    assert_eq!(client.ask(&RUN)?["rows"], 3);

    let renamed = project.file("renamed.csv", "card,id,total\nc1,1,1\nc3,3,3\n")?;
    let load = ["load", &renamed, "--table", "sales"];
    client.fails_with(&load, "--rename total=n")?;
    client.refused(&["sql", "SELECT total FROM sales"])?;
    client.ask(&[&load[..], &["--rename", "total=n"]].concat())?;
    check_rows(client, "sales", 3)
}

#[test]
fn an_older_range_is_held_until_its_deletions_are_allowed() -> Result<()> {
    let (project, bucket) = (Project::new()?, BucketServer::start("exports")?);
    fs::create_dir_all(bucket.file("exports/in"))?;
    let [hosts, secrets] = project.flags();
    let server = Server::start_with(&[&hosts, &secrets])?;
    let client = server.client();
    let table = "table: sales\nkind: keyed\nkey: [n]\nkey_scope: table\ntime: sold_on\n\
                 identifiers: {card: card}\ncolumns: {n: int, sold_on: date}\nnext_file: range\n";
    let connector = document(&project, &bucket)?.replace("clicks", "sales");
    let text = format!("{table}---\n{connector}");
    let evening = "card,n,sold_on\nc1,1,2026-03-01\nc2,2,2026-03-01\n";
    put(&bucket, "a.csv", evening)?;
    client.ask(&["apply", "-f", &project.documents(&text)?])?;
    client.ask(&RUN)?;

    put(&bucket, "b.csv", "card,n,sold_on\nc1,1,2026-03-01\n")?;
    client.fails_with(&RUN, "looks like an older export")?;
    check_rows(client, "sales", 2)?;
    client.ask(&[&RUN[..], &["--allow-deletions"]].concat())?;
    check_rows(client, "sales", 1)?;

    // The parts of a day replace it together.
    put(
        &bucket,
        "c-1.csv",
        "card,n,sold_on\nc2,2,2026-03-02\nc3,3,2026-03-02\n",
    )?;
    put(&bucket, "c-2.csv", "card,n,sold_on\nc4,4,2026-03-02\n")?;
    client.ask(&RUN)?;
    check_rows(client, "sales", 4)?;
    put(&bucket, "c-3.csv", "card,n,sold_on\nc5,5,2026-03-02\n")?;
    client.ask(&RUN)?;
    check_rows(client, "sales", 5)
}

#[test]
fn the_newest_dump_replaces_the_table() -> Result<()> {
    let (project, bucket) = (Project::new()?, BucketServer::start("exports")?);
    fs::create_dir_all(bucket.file("exports/in"))?;
    let [hosts, secrets] = project.flags();
    let server = Server::start_with(&[&hosts, &secrets])?;
    let (client, text) = (
        server.client(),
        document(&project, &bucket)? + "  replace: true\n",
    );
    client.fails_with(
        &["apply", "-f", &project.documents(&text)?],
        "is an events table",
    )?;
    // The content has the rows `first` to `last`, and was written on this day of 1970.
    let dump = |name: &str, first: u64, last: u64, day: u64| -> Result<()> {
        let rows = String::from_iter((first..=last).map(|n| format!("c{n},{n}\n")));
        put(&bucket, "_new.csv", &format!("card,n\n{rows}"))?;
        let path = bucket.file("exports/in/_new.csv");
        File::open(&path)?.set_modified(UNIX_EPOCH + Duration::from_secs(day * 86_400))?;
        Ok(fs::rename(
            path,
            bucket.file(&format!("exports/in/{name}")),
        )?)
    };
    dump("z.csv", 1, 500, 1)?;
    dump("m.csv", 2, 401, 2)?;
    let table = "table: cards\nkind: attributes\nidentifiers: {card: card}\ncolumns: {n: int}\n";
    let text = format!("{table}---\n{}", text.replace("clicks", "cards"));
    client.ask(&["apply", "-f", &project.documents(&text)?])?;
    assert_eq!(client.ask(&RUN)?["rows"], 400);
    dump("m.csv", 1, 399, 3)?;
    client.ask(&RUN)?;
    check_rows(client, "cards", 399)?;

    dump("n.csv", 1, 9, 4)?;
    let held = client.ask(&RUN)?;
    assert_eq!(held["held_deletions"], 390);
    ensure!(held["warnings"].to_string().contains("--allow-deletions"));
    check_rows(client, "cards", 399)?;
    let allowed = client.ask(&[&RUN[..], &["--allow-deletions"]].concat())?;
    assert_eq!(allowed["held_deletions"], 0);
    check_rows(client, "cards", 9)?;

    // An object is noticed even if it is overwritten with the same size.
    dump("n.csv", 0, 8, 5)?;
    client.ask(&[&RUN[..], &["--allow-deletions"]].concat())?;
    assert_eq!(
        client.count("EXISTS (SELECT 1 FROM cards WHERE n IN (0, 9))")?,
        1
    );
    assert_eq!(client.count("EXISTS (SELECT 1 FROM cards WHERE n = 0)")?, 1);
    let undone = client.ask(&["load", "list"])?["loads"][0]["id"].to_string();
    client.ask(&["load", "undo", &undone])?;
    client.ask(&RUN)?;
    check_rows(client, "cards", 9)?;
    client.ask(&["connector", "reset", "drops"])?;
    client.ask(&RUN)?;
    assert_eq!(client.count("EXISTS (SELECT 1 FROM cards WHERE n = 0)")?, 1);

    check_restart(client, &project, &text, "m: int", 77)?;

    // The second object is a copy, which has no load of its own.
    for (name, day) in [("o.csv", 6), ("p.csv", 7)] {
        dump(name, 1, 12, day)?;
        client.ask(&RUN)?;
        check_rows(client, "cards", 12)?;
    }
    check_restart(client, &project, &text, "m: int, k: int", 78)
}

/// A changed table restarts the job, which must not apply the last dump again over row `n`.
fn check_restart(
    client: &Client,
    project: &Project,
    text: &str,
    added: &str,
    n: u64,
) -> Result<()> {
    let later = project.file("later.csv", &format!("card,n\nc{n},{n}\n"))?;
    client.ask(&["load", &later, "--table", "cards"])?;
    let text = text.replace("{n: int}", &format!("{{n: int, {added}}}"));
    client.ask(&["apply", "-f", &project.documents(&text)?])?;
    client.ask(&RUN)?;
    let kept = client.count(&format!("EXISTS (SELECT 1 FROM cards WHERE n = {n})"))?;
    assert_eq!(kept, 1);
    Ok(())
}

fn check_documents(client: &Client, project: &Project, text: &str) -> Result<()> {
    for (verb, from, to, expected) in [
        ("validate", "id: file:", "id: ", "`access_key_id`"),
        ("apply", "clicks", "clickz", "did you mean `clicks`"),
        ("apply", "drops", "twin", "same source and table"),
    ] {
        let file = project.documents(&text.replace(from, to))?;
        client.fails_with(&[verb, "-f", &file], expected)?;
    }
    client.ask(&["apply", "--prune", "-f", &project.documents("")?])?;
    client.fails_with(&RUN, "does not exist")
}
