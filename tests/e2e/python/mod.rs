//! Clients of other languages: the package in Python, a script that knows nothing of Tagma, and
//! stubs for Java and Go.

mod daily_work;
mod dlt_destination;
pub(crate) mod environment;
mod package;
mod plugins;
mod reference;
mod secure;
mod stubs;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

use crate::shop::{Expected, define};

use environment::{NEEDS, Python};

/// The services that every client may find; those between the servers are not promised.
const SERVICES: [&str; 7] = [
    "grpc.health.v1.Health",
    "tagma.catalog.v1.CatalogService",
    "tagma.cluster.v1.ClusterService",
    "tagma.identity.v1.IdentityService",
    "tagma.ingest.v1.IngestService",
    "tagma.segment.v1.SegmentService",
    "tagma.tag.v1.TagService",
];

/// The question.
const BIG: &str = "segment('big')";

const TAGS: [&str; 4] = ["city", "frequency", "regular", "total"];

#[test]
fn python_asks_a_server_that_describes_itself() -> Result<()> {
    let python = or_skip!(Python::prepare()?, NEEDS);
    let server = Server::start()?;
    let client = server.client();
    define(client, server.folder())?;
    let address = client.endpoint().trim_start_matches("http://");
    for (person, contains) in one_in_one_out()? {
        let expected = expected(client, &person, contains)?;
        let question = [address, BIG, "--person", &person];
        let reflected = python.example("reflect.py", &question)?;
        check_services(&reflected)?;
        assert_eq!(reflected["count_by_tree"], expected["count"], "{person}");
        assert_eq!(reduced(reflected), expected, "{person}");
    }
    Ok(())
}

/// A big customer and another one, with whether they are.
fn one_in_one_out() -> Result<[(String, bool); 2]> {
    let rows = Expected::after(0).rows();
    let is_big =
        |row: &str| row.split(',').nth(3).and_then(|total| total.parse().ok()) >= Some(1e3);
    let find = |contains: bool| {
        let row = rows.iter().find(|row| is_big(row) == contains);
        let email = row.and_then(|row| row.split(',').next());
        let email = email.with_context(|| format!("nobody who is big: {contains}"))?;
        anyhow::Ok((format!("email:{email}"), contains))
    };
    Ok([find(true)?, find(false)?])
}

/// What the script has to print, from the orders; the OneID from the command line.
fn expected(client: &Client, person: &str, contains: bool) -> Result<Value> {
    let shop = Expected::after(0);
    let counts = shop.counts();
    let big = counts.iter().find(|(expr, _)| *expr == BIG);
    let (_, big) = big.context("the count of the big ones")?;
    let people = shop.people();
    let resolved = client.ask(&["identity", "resolve", person])?;
    let tags: serde_json::Map<String, Value> = TAGS
        .iter()
        .map(|tag| ((*tag).to_owned(), people.into()))
        .collect();
    Ok(json!({
        "count": big,
        "population": people,
        "contains": contains,
        "oneid": resolved["oneid"],
        "tags": tags,
    }))
}

#[test]
fn python_asks_in_sql_through_adbc() -> Result<()> {
    let python = or_skip!(Python::prepare()?, NEEDS);
    let server = Server::start()?;
    let client = server.client();
    define(client, server.folder())?;
    let sql = "SELECT city, count(*) AS n FROM people GROUP BY city ORDER BY city";
    let address = client.endpoint().trim_start_matches("http://");
    let answer = python.example("flight_sql.py", &[address, sql])?;
    assert_eq!(
        answer["tables"],
        json!(["orders", "people", "segment_big", "segment_big_regular"])
    );
    assert_eq!(answer["rows"], client.ask(&["sql", sql])?["rows"]);
    assert_eq!(answer["same"], true);
    Ok(())
}

fn check_services(answer: &Value) -> Result<()> {
    let services = answer["services"].as_array().context("no services")?;
    for service in SERVICES {
        assert!(
            services.contains(&service.into()),
            "no {service}: {services:?}"
        );
    }
    Ok(())
}

/// What it tells but for what is checked by itself.
fn reduced(mut answer: Value) -> Value {
    if let Some(object) = answer.as_object_mut() {
        object.retain(|key, _| !["services", "count_by_tree"].contains(&key.as_str()));
    }
    answer
}
