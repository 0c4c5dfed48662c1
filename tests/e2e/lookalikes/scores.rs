//! Weights, scores and chosen people at 1, 3 and 8 shards.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
    fs,
};

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::Server;

use super::reference::{Customer, Reference, auc};

const SOURCE: &str = "segment('best')";
const HELD_OUT: &str = "bucket(0, 5, 1000003)";

const DEFINITIONS: &str = r#"
{tag: spend, kind: int, source: customers.spend}
---
{tag: visits, kind: int, source: customers.visits}
---
{tag: points, kind: int, source: customers.points}
---
{tag: city, kind: category, source: customers.city}
---
{tag: app, kind: bool, source: customers.app}
---
{tag: serial, kind: text, source: customers.serial}
---
tag: hobbies
kind: set
sql: SELECT oneid, h1 AS value FROM customers UNION ALL SELECT oneid, h2 FROM customers
---
{tag: vip, kind: bool, rules: [{when: spend >= 800, value: true}]}
---
{tag: doubled, kind: int, sql: "SELECT oneid, 2 * spend AS value FROM people"}
---
{segment: best, expr: vip}
---
tag: score
lookalike: {source: "segment('best')", tags: [visits, points, city, app, hobbies, doubled]}
"#;

struct Shop {
    server: Server,
    customers: Vec<Customer>,
}

/// A OneID, a customer's number, and a score.
type Member = (i64, usize, Option<i64>);

impl Shop {
    /// The first run computes the score together with its inputs.
    fn open(shards: &str, people: u64) -> Result<Self> {
        let server = Server::start_with(&["--shards", shards])?;
        let customers = (0..people).map(Customer::new).collect();
        let shop = Self { server, customers };
        let mut csv = "id,serial,spend,visits,points,city,app,h1,h2\n".to_owned();
        for (n, one) in shop.customers.iter().enumerate() {
            let points = one.points.map_or(String::new(), |all| all.to_string());
            let (city, hobbies) = (one.city.clone().unwrap_or_default(), one.hobbies.join(","));
            let (spend, visits, app) = (one.spend, one.visits, one.app);
            writeln!(
                csv,
                "p{n},s{n},{spend},{visits},{points},{city},{app},{hobbies}"
            )?;
        }
        let flags = "load --table customers --kind attributes --id id --create";
        shop.ask(flags, &shop.server.file("customers.csv", &csv)?)?;
        shop.apply(DEFINITIONS)?;
        shop.ask("tag", "run")?;
        Ok(shop)
    }

    fn ask(&self, words: &str, last: &str) -> Result<Value> {
        let arguments: Vec<&str> = words.split(' ').chain([last]).collect();
        self.server.client().ask(&arguments)
    }

    fn apply(&self, documents: &str) -> Result<Value> {
        self.server.apply(documents)
    }

    fn members(&self, expr: &str, score: &str) -> Result<Vec<Member>> {
        let (path, with) = (
            self.server.folder().join("out.jsonl"),
            format!("serial,{score}"),
        );
        let out = path.to_string_lossy();
        self.server
            .client()
            .ask(&["members", expr, "--with", &with, "--out", &out])?;
        let mut members = Vec::new();
        for line in fs::read_to_string(&path)?.lines() {
            let row: Value = serde_json::from_str(line)?;
            let number = row["serial"].as_str().context("no serial")?[1..].parse()?;
            members.push((
                row["oneid"].as_i64().context("no OneID")?,
                number,
                row[score].as_i64(),
            ));
        }
        fs::remove_file(&path)?;
        Ok(members)
    }

    fn numbers(&self, expr: &str) -> Result<BTreeSet<usize>> {
        Ok(self
            .members(expr, "score")?
            .iter()
            .map(|member| member.1)
            .collect())
    }
}

#[test]
fn weights_scores_and_people_equal_the_reference_at_1_3_and_8_shards() -> Result<()> {
    compare(&Shop::open("1", 2_500)?)?;
    let shop = Shop::open("8", 2_500)?;
    compare(&shop)?;
    boosted_tag(&shop)?;
    rejections(&shop)?;
    leakage(&shop)?;
    let shop = Shop::open("3", 50_000)?;
    compare(&shop)?;
    // With one boolean tag, half of all pairs are ties.
    for model in ["naive_bayes", "naive_bayes --tags app", "boosted"] {
        let found = shop.ask(
            &format!("lookalike --model {model}"),
            "sample(n => 20000, seed => 7)",
        )?;
        let auc = found["auc"].as_f64().context("no AUC")?;
        assert!((0.47..0.53).contains(&auc), "{model}: {auc}");
    }
    Ok(())
}

fn compare(shop: &Shop) -> Result<()> {
    let reference = Reference::train(&shop.customers, &shop.numbers(HELD_OUT)?);
    let found = shop.ask("lookalike --features 999 --person id:p7", SOURCE)?;
    let defines = "defines_source";
    let left_out = json!({"spend": defines, "vip": defines, "doubled": "derived_from_source"});
    assert_eq!(found["left_out"], left_out);
    let mut weights = BTreeMap::new();
    for feature in found["features"].as_array().context("no features")? {
        let text = |key: &str| feature[key].as_str().unwrap_or_default().to_owned();
        let weight = feature["weight"].as_i64().context("no weight")?;
        weights.insert((text("tag"), text("value") + &text("at_most")), weight);
    }
    assert_eq!(weights, reference.weights);
    assert_eq!(
        found["person"]["score"],
        reference.score(&shop.customers[7])
    );

    let mut ranked = shop.members("TRUE", "score")?;
    assert_eq!(ranked.len(), shop.customers.len());
    for (_, number, score) in &ranked {
        let customer = &shop.customers[*number];
        assert_eq!(
            *score,
            (!customer.is_source()).then(|| reference.score(customer))
        );
    }
    ranked.retain(|member| member.2.is_some());
    ranked.sort_by_key(|member| (Reverse(member.2), member.0));
    assert_eq!(found["candidates"], ranked.len());
    for point in found["curve"].as_array().context("no curve")? {
        assert_eq!(
            point["size"],
            ranked.partition_point(|one| one.2 >= point["score"].as_i64())
        );
    }
    let tie = (100..ranked.len()).find(|size| ranked[size - 1].2 == ranked[*size].2);
    for size in [1, tie.context("no tie")?, 99_999] {
        shop.ask(&format!("lookalike --size {size} --save top{size}"), SOURCE)?;
        let expected: BTreeSet<usize> = ranked.iter().take(size).map(|one| one.1).collect();
        assert_eq!(shop.numbers(&format!("list('top{size}')"))?, expected);
    }
    Ok(())
}

/// The printed document gives a tag whose scores have the reported AUC.
fn boosted_tag(shop: &Shop) -> Result<()> {
    let source = "top(spend, n => 500)";
    let document = shop.ask(
        "lookalike --model boosted --include-source --yaml boost",
        source,
    )?;
    shop.apply(&document.to_string())?;
    shop.ask("tag run", "boost")?;
    let scores = |people: &str| -> Result<Vec<i64>> {
        let members = shop.members(&format!("{HELD_OUT} AND {people}"), "boost")?;
        members
            .iter()
            .map(|one| one.2.context("no score"))
            .collect()
    };
    let expected = auc(&scores(source)?, &scores(&format!("NOT {source}"))?);
    let found = shop.ask("lookalike --score-tag", "boost")?;
    let found = found["auc"].as_f64().context("no AUC")?;
    assert!(
        found > 0.8 && (found - expected).abs() < 0.001,
        "{found}, not {expected}"
    );
    Ok(())
}

/// Lineage does not connect two tags that copy the same column.
fn leakage(shop: &Shop) -> Result<()> {
    shop.apply("{tag: copy, kind: int, source: customers.spend}")?;
    shop.ask("tag run", "copy")?;
    for command in ["lookalike", "lookalike --size 5 --save leaked"] {
        let warnings = shop.ask(command, "spend >= 800")?["warnings"].to_string();
        assert!(warnings.contains("check `copy` first"), "{warnings}");
    }
    let found = shop.ask("lookalike --tags app,hobbies", "spend >= 800")?;
    assert_eq!(found.get("warnings"), None);
    Ok(())
}

fn rejections(shop: &Shop) -> Result<()> {
    let fails = |result: Result<Value>, expected: &str| {
        let message = format!("{:#}", result.expect_err(expected));
        assert!(message.contains(expected), "{message}");
    };
    fails(shop.ask("lookalike", "spend > 995"), "at least 50 people");
    fails(shop.ask("lookalike", "TRUE"), "at least 50 people");
    fails(shop.ask("lookalike --tags spend", SOURCE), "no usable tag");
    fails(shop.ask("lookalike --tags serial", SOURCE), "of kind text");
    fails(shop.ask("lookalike --exclude citi", SOURCE), "`city`");
    fails(shop.ask("lookalike --size 1 --save top1", SOURCE), "exists");
    fails(
        shop.apply("{tag: x, lookalike: {source: vip, tags: [citi]}}"),
        "`city`",
    );
    fails(
        shop.apply("{tag: x, lookalike: {source: vip, tags: [x]}}"),
        "its own scores",
    );
    fails(shop.ask("tag delete", "hobbies"), "score");
    fails(shop.ask("delete segment", "best"), "score");

    // A source that has become too small keeps the last scores, and holds up no other tag.
    let scored = shop.members("TRUE", "score")?;
    shop.apply("{tag: vip, kind: bool, rules: [{when: spend > 995, value: true}]}")?;
    fails(shop.ask("tag", "run"), "values of score were not published");
    let failures = shop.ask("tag show", "score")?["failures"].to_string();
    assert!(failures.contains("at least 50 people"), "{failures}");
    assert_eq!(shop.numbers("vip")?, shop.numbers("spend > 995")?);
    assert_eq!(shop.members("TRUE", "score")?, scored);
    Ok(())
}
