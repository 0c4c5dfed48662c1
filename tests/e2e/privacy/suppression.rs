//! Rows that arrive after an erasure: files, SDK events, and a load that resumes.

use anyhow::{Context, Result, ensure};
use base64::{Engine, engine::general_purpose::STANDARD};
use chrono::{Duration, Utc};
use serde_json::{Value, json};
use tagma_core::time::print_timestamp;
use tagma_proto::{
    channel::connect,
    pb::ingest::v1::{
        DeadLetter, OpenLoadRequest, WriteRequest, ingest_service_client::IngestServiceClient,
    },
};
use tagma_tests::harness::{Server, free_address, wait_until};

use super::{
    decode::marker,
    marked_shop::{MarkedShop, OTHERS, dump, marked},
    max_age::{VISITS, load, start},
};

#[test]
fn an_erased_person_stays_out_until_a_newer_row_arrives() -> Result<()> {
    let http = free_address()?;
    let mut server = Server::start_with(&[&format!("--http={http}")])?;
    let outcome = MarkedShop::fill(server.client()).and_then(|shop| {
        earlier_dead_letters_are_hidden_at_every_index(&shop)?;
        a_dump_is_loaded_without_the_person(&shop)?;
        let runtime = tokio::runtime::Runtime::new()?;
        runtime.block_on(a_load_resumes_after_its_dropped_rows(&shop))?;
        runtime.block_on(events_are_accepted_and_dropped(&shop, &http.to_string()))?;
        runtime.block_on(an_app_only_requests_an_erasure(&shop, &http.to_string()))?;
        the_person_returns(&shop)
    });
    outcome.map_err(|error| server.process().failure(&format!("{error:#}")))
}

fn earlier_dead_letters_are_hidden_at_every_index(shop: &MarkedShop) -> Result<()> {
    let rows = format!("M5,,2020-01-01,a\n{},,never,b\n", marker("member"));
    let index = shop.visits("undone", &rows)?["index"].to_string();
    shop.undo("undone")?;
    assert_eq!(shop.dead_letters(&["--at", &index])?.len(), 4);
    shop.run("privacy erase --yes", &[&marked()])?;
    for flags in [&["--at", index.as_str()][..], &[]] {
        let letters = shop.dead_letters(flags)?;
        let is_other = letters.len() == 1 && letters[0].contains("kept");
        ensure!(is_other, "{flags:?}: {letters:?}");
    }
    let described = shop.run("table show customers", &[])?.to_string();
    ensure!(!described.contains(&marker("name")), "{described}");
    Ok(())
}

fn counts(report: &Value) -> Value {
    json!(["rows", "rejected", "suppressed", "created"].map(|key| &report[key]))
}

fn a_dump_is_loaded_without_the_person(shop: &MarkedShop) -> Result<()> {
    let member = marker("member");
    let csv = dump(&marker("upload")) + &format!("{member},,zero,a,b,c\n{member},short\n");
    let path = shop.file("replacing.csv", &csv)?;
    let loaded = shop.run("load --table customers --replace", &[&path])?;
    assert_eq!(counts(&loaded["loads"][0]), json!([OTHERS, 0, 3, 0]));
    assert_eq!(loaded["replacement"]["deleted"], 0, "{loaded}");
    assert_eq!(shop.run("load list", &[])?["loads"][0]["suppressed"], 3);
    let described = shop.run("table show customers", &[])?.to_string();
    ensure!(!described.contains(&marker("upload")), "{described}");

    let shared = format!("member,email\nM7,{}@example.com\n", marker("email"));
    let loaded = shop.load("customers", "shared", &shared)?;
    assert_eq!(counts(&loaded), json!([1, 0, null, 0]));
    let emails = shop.run("sql", &["SELECT email FROM customers WHERE n = 7"])?;
    ensure!(emails.to_string().contains("u7@example.com"), "{emails}");
    shop.check_others(0)
}

/// Clients of every version skip `rows + rejected` rows of the file.
async fn a_load_resumes_after_its_dropped_rows(shop: &MarkedShop) -> Result<()> {
    let ingest = || anyhow::Ok(IngestServiceClient::new(connect(shop.client.endpoint())?));
    let open = OpenLoadRequest {
        table: "visits".to_owned(),
        mapping: "00".to_owned(),
        content: "01".to_owned(),
        file: "interrupted.csv".to_owned(),
        file_bytes: 9,
        ..OpenLoadRequest::default()
    };
    let load = ingest()?.open_load(open.clone()).await?.into_inner().load;
    let load = load.context("no load")?;
    let write = WriteRequest {
        producer: load.producer,
        epoch: load.epoch,
        sequence: 1,
        table: open.table.clone(),
        rejected: vec![DeadLetter {
            source_row: 1,
            reason: "too few fields".to_owned(),
            original: marker("member"),
            ..DeadLetter::default()
        }],
        ..WriteRequest::default()
    };
    for _attempt in 0..2 {
        let written = ingest()?.write(write.clone()).await?.into_inner();
        assert_eq!((written.rejected, written.suppressed), (0, 1));
    }
    let load = ingest()?.open_load(open).await?.into_inner().load;
    let load = load.context("no load")?;
    assert_eq!((load.last_sequence, load.rows + load.rejected), (1, 1));
    Ok(())
}

async fn events_are_accepted_and_dropped(shop: &MarkedShop, http: &str) -> Result<()> {
    let client = crate::http_client::builder().no_proxy().build()?;
    let send = async |id: &str| {
        let event = |user| {
            let id = format!("{id}{user}");
            json!({"type": "track", "event": "pay", "userId": user, "messageId": id})
        };
        let request = client.post(format!("http://{http}/v1/batch?token=app"));
        let request = request.header("content-type", "application/json");
        let body = json!([event("gone"), event("stays")]).to_string();
        request.body(body).send().await?.error_for_status()
    };
    send("first").await?;
    shop.run("privacy erase --yes --suppress permanent user_id:gone", &[])?;
    send("second").await?;
    let users = shop.count("EXISTS (SELECT 1 FROM app_events)", &["--linearizable"])?;
    let twice = shop.count("(SELECT count(*) FROM app_events) = 2", &["--linearizable"])?;
    assert_eq!((users, twice), (1, 1));
    Ok(())
}

async fn an_app_only_requests_an_erasure(shop: &MarkedShop, http: &str) -> Result<()> {
    let delete = |user| json!({"type": "profile_delete", "distinct_id": user, "login_id": user});
    let messages = json!([delete("stays"), delete("unknown"), delete("stays")]);
    let data = STANDARD.encode(messages.to_string()).replace('+', "%2B");
    let client = crate::http_client::builder().no_proxy().build()?;
    let request = client.post(format!("http://{http}/sa?token=app"));
    let request = request.header("content-type", "application/x-www-form-urlencoded");
    let request = request.body(format!("data_list={data}"));
    let repeated = request.try_clone().expect("the body is text");
    request.send().await?.error_for_status()?;

    let users = || shop.count("EXISTS (SELECT 1 FROM app_events)", &["--linearizable"]);
    assert_eq!(users()?, 1);
    let listed = shop.run("privacy requests", &[])?;
    assert_eq!(listed["requests"].as_array().map(Vec::len), Some(1));
    let person = format!("oneid:{}", listed["requests"][0]["oneid"]);
    assert_eq!(
        shop.run("privacy requests --dismiss", &[&person])?["requests"],
        json!([])
    );
    assert_eq!(users()?, 1);
    repeated.send().await?.error_for_status()?;
    shop.run("dead-letter replay --table app_events", &[])?;
    assert_eq!(
        shop.run("privacy requests", &[])?["requests"][0]["oneid"],
        listed["requests"][0]["oneid"]
    );
    shop.run("privacy erase --yes", &[&person])?;
    assert_eq!(users()?, 0);
    assert_eq!(shop.run("privacy requests", &[])?["requests"], json!([]));
    Ok(())
}

fn the_person_returns(shop: &MarkedShop) -> Result<()> {
    let now = i64::try_from(std::time::UNIX_EPOCH.elapsed()?.as_micros())?;
    let (member, now) = (marker("member"), print_timestamp(now));
    let rows = format!("{member},,2020-01-02,old\n{member},,{now},new\n");
    assert_eq!(counts(&shop.visits("back", &rows)?), json!([1, 0, 1, 1]));
    let visitors = "EXISTS (SELECT 1 FROM visits) AND NOT EXISTS (SELECT 1 FROM orders)";
    assert_eq!(shop.count(visitors, &["--linearizable"])?, 1);
    Ok(())
}

#[test]
fn an_appointment_does_not_bring_a_person_back_after_its_date() -> Result<()> {
    let server = start()?;
    let client = server.client();
    // A few minutes ahead count as the present, so these rows would be new visits if Tagma did not
    // know them.
    let at = |minutes| (Utc::now() + Duration::minutes(minutes)).to_rfc3339();
    let (soon, later) = (at(3), at(4));
    let booked = |member: &str, device: &str, at: &str| format!("{member},{device},{at},book,1,");
    let dump = [booked("ann", "", &soon), booked("bob", "", &soon)];
    load(&server, "visits", VISITS, &dump)?;
    let flushed = "the rows are in a run";
    wait_until(flushed, || {
        let runs = server.metric("tagma_worker_flush_seconds_count")?;
        Ok((runs > 0.0).then_some(()).ok_or(String::new()))
    })?;
    load(&server, "visits", VISITS, &[booked("", "phone", &later)])?;
    client.run("identity merge member:ann device:phone")?;
    client.run("privacy erase member:ann --yes --purge")?;

    let again = [
        booked("ann", "", &soon),
        booked("", "phone", &soon),
        booked("ann", "", &later),
        booked("cat", "", &soon),
    ];
    let loaded = load(&server, "visits", VISITS, &again)?;
    assert_eq!(counts(&loaded), json!([1, 0, 3, 1]));
    let tomorrow = [booked("ann", "", &at(24 * 60))];
    let loaded = load(&server, "visits", VISITS, &tomorrow)?;
    assert_eq!(counts(&loaded), json!([0, 0, 1, 0]));
    let came = [format!("ann,,{soon},visit,1,"), booked("ann", "", &soon)];
    let loaded = load(&server, "visits", VISITS, &came)?;
    assert_eq!(counts(&loaded), json!([1, 0, 1, 1]));
    Ok(())
}
