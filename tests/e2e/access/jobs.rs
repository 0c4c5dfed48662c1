//! A job of the leader that always fails: who sees it, and what keeps working.

use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{binary, wait_for_ok, wait_for_value, wait_until};

use super::store::Store;

const DOCUMENTS: &str = "identifier: crm_id
normalize: none
priority: 1
---
table: visits
kind: events
identifiers: {crm_id: who}
columns: {page: text}
---
tag: visit_count
kind: int
live: true
sql: SELECT oneid, count(*) AS value FROM visits GROUP BY oneid
";

const STATUS: [&str; 2] = ["cluster", "status"];

fn failing_jobs(status: &Value) -> Vec<Value> {
    let jobs = status["jobs"].as_array().into_iter().flatten();
    jobs.filter(|job| job["state"] == "failing")
        .cloned()
        .collect()
}

#[test]
fn a_job_that_always_fails_is_visible_and_stops_no_other() -> Result<()> {
    skip_without_crash_points!();
    let mut store = Store::empty(&[])?;
    store.server.process().stop()?;
    store
        .server
        .relaunch(Some("job.fails=return(row_expiry)"))?;
    let admin = &store.admin;
    wait_for_ok("the server responds", || admin.ask(&["count", "TRUE"]))?;
    let job = wait_until("a job is failing", || {
        let status = admin.ask(&STATUS)?;
        Ok(failing_jobs(&status).pop().ok_or(status.to_string()))
    })?;
    ensure!(
        job["name"] == "row_expiry" && job["last_success"].is_null(),
        "{job}"
    );
    ensure!(job["last_error"]["message"] == "injected fault", "{job}");

    // Only the tag scheduler can give this tag its values.
    store.apply(DOCUMENTS)?;
    store.load("visits", "visits.csv", "who,page\nc1,home\nc2,pay\n")?;
    wait_until("the live tag is published", || {
        let counted = admin.ask(&["count", "visit_count = 1"]);
        let is_published = counted.as_ref().is_ok_and(|one| one["count"] == 2);
        Ok(is_published.then_some(()).ok_or(format!("{counted:?}")))
    })?;
    wait_for_value("the metrics show one failing job", 1.0, || {
        store.server.metric("tagma_job_failing")
    })?;

    let table = Command::new(binary()?)
        .args(STATUS)
        .args(["--endpoint", &admin.endpoint])
        .env("TAGMA_TOKEN", &admin.token)
        .output()?;
    let table = String::from_utf8(table.stdout)?;
    ensure!(
        table.contains("row_expiry\tfailing") && table.contains("injected fault"),
        "{table}"
    );

    let operator = store.session(&["--role", "admin", "--clearance", "internal"])?;
    let job = failing_jobs(&operator.ask(&STATUS)?)
        .pop()
        .unwrap_or_default();
    let error = &job["last_error"];
    ensure!(
        error["kind"] == "internal" && error["message"].is_null(),
        "{job}"
    );
    let engineer = store.session(&["--role", "engineer"])?;
    ensure!(engineer.ask(&STATUS)?["jobs"] == json!([]));
    Ok(())
}
