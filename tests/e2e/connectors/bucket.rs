//! A bucket connector through its whole life, from `plan` to `--prune`.

use std::fs;

use crate::bucket::BucketServer;
use anyhow::{Result, ensure};
use tagma_tests::harness::{Client, Server, wait_until};

use super::project::{Project, check_rows, wait_for};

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

fn fails(client: &Client, arguments: &[&str], expected: &str) -> Result<()> {
    let error = client.refused(arguments)?;
    ensure!(error.message.contains(expected), "{error:?}");
    Ok(())
}

#[test]
fn each_object_is_loaded_once_and_errors_are_shown() -> Result<()> {
    let (project, bucket) = (Project::new()?, BucketServer::start("exports")?);
    fs::create_dir_all(bucket.file("exports/in"))?;
    let [hosts, secrets] = project.flags();
    let mut server = Server::start_with(&[&secrets])?;
    let (client, text) = (server.client().clone(), document(&project, &bucket)?);
    client.ask(&["apply", "-f", &project.documents(&text)?])?;
    fails(&client, &RUN, "--channel-hosts")?;
    wait_until("the metrics show the failure", || {
        let is_shown = server.metric("tagma_connector_failing")? == 1.0
            && server.metric("tagma_connector_errors_total")? >= 1.0;
        Ok(is_shown.then_some(()).ok_or(String::new()))
    })?;

    client.ask(&["connector", "pause", "drops"])?;
    server.set_flags(&[&hosts, &secrets]);
    server.restart()?;
    fails(&client, &RUN, "is paused")?;
    client.ask(&["connector", "resume", "drops"])?;
    assert_eq!(client.ask(&RUN)?["rows"], 0, "an empty prefix is no error");
    put(&bucket, "m.csv", "card,n\nc1,1\nc2,2\n")?;
    assert_eq!(client.ask(&RUN)?["position"], "s3://exports/in/m.csv");

    // Earlier keys are found, and an invalid object holds up no other.
    put(&bucket, "a.csv", "other,n\nx,3\n")?;
    put(&bucket, "b.ndjson", "{\"card\":\"c3\",\"n\":3}\n")?;
    fails(&client, &RUN, "in/a.csv")?;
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

fn check_documents(client: &Client, project: &Project, text: &str) -> Result<()> {
    for (verb, from, to, expected) in [
        ("validate", "id: file:", "id: ", "`access_key_id`"),
        ("apply", "clicks", "clickz", "did you mean `clicks`"),
        ("apply", "drops", "twin", "same source and table"),
    ] {
        let file = project.documents(&text.replace(from, to))?;
        fails(client, &[verb, "-f", &file], expected)?;
    }
    client.ask(&["apply", "--prune", "-f", &project.documents("")?])?;
    fails(client, &RUN, "does not exist")
}
