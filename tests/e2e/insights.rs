//! What audiences are like, from the command line; every figure is known.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

use crate::shop::{Expected, define};

/// Who has spent so much, in hundredths.
const BIG: u64 = 123_456;

#[test]
fn insights_are_those_of_the_orders() -> Result<()> {
    let server = Server::start_with(&["--shards", "3"])?;
    let client = server.client();
    define(client, server.folder())?;
    let expected = Expected::after(0);
    distributions(client, &expected)?;
    indices(client, &expected)?;
    comparisons(client, &expected)?;
    selections(client, &expected)?;
    errors(client)?;
    asked_again(client)
}

fn distributions(client: &Client, expected: &Expected) -> Result<()> {
    let big = expected.cities(|cents| cents >= BIG);
    let found = client.ask(&["distribution", "city", "total", "--in", "total >= 1234.56"])?;
    let people: u64 = big.values().sum();
    assert_eq!(found["count"], people);
    assert_eq!(found["population"], expected.people());
    assert_eq!(counts(&found["tags"][0]["groups"])?, named(&big));
    assert_eq!(found["tags"][0]["without_value"], 0);
    let bins = found["tags"][1]["groups"].as_array().context("no bins")?;
    let in_bins: u64 = bins.iter().filter_map(|bin| bin["count"].as_u64()).sum();
    assert_eq!((bins.len(), in_bins), (10, people), "{found}");
    let bins = ["--bins", "0,1234.56,2000", "--limit", "1"];
    let found = client.ask(&[&["distribution", "total"][..], &bins].concat())?;
    let total = &found["tags"][0];
    let below = expected.cities(|cents| cents < BIG).values().sum::<u64>();
    let above = expected
        .cities(|cents| cents > 200_000)
        .values()
        .sum::<u64>();
    let bin = json!({"value": "[0, 1234.56)", "low": "0", "high": "1234.56", "closed": false,
        "count": below, "share": below as f64 / expected.people() as f64});
    assert_eq!(
        (&total["groups"], &total["outside"]),
        (&json!([bin]), &json!(above))
    );
    Ok(())
}

fn indices(client: &Client, expected: &Expected) -> Result<()> {
    let (all, big) = (
        expected.cities(|_| true),
        expected.cities(|cents| cents >= BIG),
    );
    let people = |cities: &BTreeMap<&str, u64>| cities.values().sum::<u64>();
    for (against, is_rest) in [("all", false), ("rest", true), ("total < 1234.56", true)] {
        let tgi = [
            "tgi",
            "city",
            "--in",
            "total >= 1234.56",
            "--against",
            against,
        ];
        let found = client.ask(&tgi)?;
        let values = found["values"].as_array().context("no values")?;
        assert_eq!(values.len(), all.len(), "{found}");
        for value in values {
            let city = value["value"].as_str().context("no value")?;
            let (own, others) = (big.get(city).copied().unwrap_or(0), people(&big));
            let taken = if is_rest { (own, others) } else { (0, 0) };
            let base = (all[city] - taken.0, people(&all) - taken.1);
            assert_eq!(
                (&value["target"], &value["baseline"]),
                (&json!(own), &json!(base.0))
            );
            let index = 100.0 * (own as f64 / others as f64) / (base.0 as f64 / base.1 as f64);
            let told = value["tgi"].as_f64().context("no index")?;
            assert!((told - index).abs() < 1e-9 * index, "{told}, not {index}");
        }
    }
    let every_tag = client.ask(&["tgi", "--in", "total >= 1234.56"])?;
    let tags = every_tag["tags"].as_array().context("no tags")?;
    let tags: Vec<&str> = tags.iter().filter_map(|tag| tag["tag"].as_str()).collect();
    assert_eq!(tags, ["city", "frequency", "regular", "total"]);
    Ok(())
}

fn comparisons(client: &Client, expected: &Expected) -> Result<()> {
    let big = expected.cities(|cents| cents >= BIG);
    let all = expected.cities(|_| true);
    let audiences = ["total >= 1234.56", "city = 'suzhou'"];
    let tag = ["--tag", "city"];
    let found = client.ask(&[&["compare"], &audiences[..], &tag].concat())?;
    let (spenders, both) = (
        big.values().sum::<u64>(),
        big.get("suzhou").copied().unwrap_or(0),
    );
    let suzhou = all["suzhou"];
    let cell = |own: &[u32], count: u64| json!({"audiences": own, "exactly": true, "count": count});
    let cells = [
        cell(&[], expected.people() + both - spenders - suzhou),
        cell(&[0], spenders - both),
        cell(&[1], suzhou - both),
        cell(&[0, 1], both),
    ];
    assert_eq!(found["overlaps"], json!(cells));
    assert_eq!(found["audiences"][0]["count"], spenders);
    let groups = found["tags"][0]["groups"].as_array().context("no groups")?;
    let group = groups.iter().find(|group| group["value"] == "suzhou");
    assert_eq!(group.context("no suzhou")?["counts"], json!([both, suzhou]));
    Ok(())
}

/// People chosen by rank and by lot are an audience as any other.
fn selections(client: &Client, expected: &Expected) -> Result<()> {
    let count = |expr: &str| -> Result<u64> {
        let found = client.ask(&["count", expr])?;
        found["count"].as_u64().context("no count")
    };
    let big: u64 = expected.cities(|cents| cents >= BIG).values().sum();
    let top = format!("top(total, n => {big})");
    assert_eq!(count(&top)?, big);
    assert_eq!(count(&format!("{top} AND total >= 1234.56"))?, big);
    let first = "top(total, n => 7, within => city = 'suzhou')";
    assert_eq!(count(&format!("{first} AND city = 'suzhou'"))?, 7);
    let tenth = expected.people().div_ceil(10);
    assert_eq!(count("sample(percent => 10, seed => 7)")?, tenth);
    assert_eq!(
        count("sample(percent => 10, seed => 7) AND sample(percent => 5, seed => 7)")?,
        expected.people().div_ceil(20)
    );
    let halves = ["bucket(0, 2, 7)", "bucket(1, 2, 7)"];
    let halves = halves.map(count).into_iter().sum::<Result<u64>>()?;
    assert_eq!(halves, expected.people());
    let found = client.ask(&["distribution", "city", "--in", first])?;
    assert_eq!(found["tags"][0]["groups"][0]["count"], 7, "{found}");
    // The limit is that of the whole expression, not of each step.
    let tops: Vec<String> = (1..=17).map(|n| format!("top(total, n => {n})")).collect();
    client.fails_with(
        &["count", "--waterfall", &tops.join(" AND ")],
        "uses top() and sample() more than 16 times",
    )?;
    client.fails_with(&["count", "top(city, n => 7)"], "rank people by a number")?;
    Ok(())
}

fn errors(client: &Client) -> Result<()> {
    let cases: [(&[&str], &str, &str); 5] = [
        (
            &["distribution", "ctiy"],
            "not_found",
            "tag `ctiy` does not exist; did you mean `city`?",
        ),
        (
            &["distribution", "city", "--bins", "1,2"],
            "invalid",
            "which cannot be binned",
        ),
        (
            &["distribution", "city", "--in", "FALSE"],
            "not_found",
            "the audience is empty",
        ),
        (
            &["tgi", "--in", "total < 0"],
            "not_found",
            "the target is empty",
        ),
        (
            &["distribution", "total", "--quantiles", "101"],
            "invalid",
            "between 1 and 100",
        ),
    ];
    for (arguments, kind, told) in cases {
        let refused = client.refused(arguments)?;
        assert_eq!(refused.kind, kind, "{refused:?}");
        assert!(refused.message.contains(told), "{refused:?}");
    }
    Ok(())
}

/// The same question at the same index and instant has the same answer.
fn asked_again(client: &Client) -> Result<()> {
    let tgi = ["tgi", "--in", "total >= 1234.56"];
    let first = client.ask(&tgi)?;
    let index = first["index"].to_string();
    let as_of = first["as_of"].as_str().context("no as_of")?;
    let again = client.ask(&[&tgi[..], &["--at", &index, "--as-of", as_of]].concat())?;
    let timeless = |mut answer: Value| {
        answer
            .as_object_mut()
            .and_then(|fields| fields.remove("elapsed_ms"));
        answer
    };
    assert_eq!(timeless(first), timeless(again));
    Ok(())
}

fn named(cities: &BTreeMap<&str, u64>) -> BTreeMap<String, u64> {
    let cities = cities.iter();
    cities
        .map(|(city, people)| ((*city).to_owned(), *people))
        .collect()
}

fn counts(groups: &Value) -> Result<BTreeMap<String, u64>> {
    let groups = groups.as_array().context("no groups")?.iter();
    let count = |group: &Value| {
        let value = group["value"].as_str().context("no value")?;
        let count = group["count"].as_u64().context("no count")?;
        Ok((value.to_owned(), count))
    };
    groups.map(count).collect()
}
