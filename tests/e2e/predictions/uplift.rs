//! Visits after the women's e-mail of Kevin Hillstrom's experiment, beside two-model baselines.

use std::env;

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::Peer;

use super::shop::{Shop, number};

/// Names the experiment's CSV file, which no package includes.
const FILE_VARIABLE: &str = "TAGMA_HILLSTROM";

/// The data has no dates. Its visits are from the two weeks after the e-mail.
const START: &str = "2008-03-01";
const TODAY: &str = "2008-03-15";

const SPLITS: usize = 10;

/// `line` numbers the people of the file, which is in random order.
const DEFINITIONS: &str = "
table: customers
kind: attributes
identifiers: {customer: customer}
columns: {line: int, arm: text, recency: int, history: float, mens: int, womens: int, newbie: int,
  zip_code: text, channel: text}
---
{table: visits, kind: events, time: at, identifiers: {customer: customer}, columns: {at: date}}
---
{tag: arm, kind: category, source: customers.arm}
---
{tag: line, source: customers.line}
---
{tag: fold, kind: int, sql: 'SELECT oneid, line % 10 AS value FROM customers'}
";

const FEATURES: &str = "[customers.recency, customers.history, customers.mens, customers.womens, \
                        customers.newbie, customers.zip_code, customers.channel]";

/// A tag that learns from the people who satisfy `condition`, and scores all.
fn document(tag: &str, condition: &str) -> String {
    format!(
        "tag: {tag}\nkind: decimal(10,9)\nuplift:\n  table: visits\n  horizon: 14\n  \
         treated: arm = 'mail' AND {condition}\n  control: arm = 'none' AND {condition}\n  \
         start: {START}\n  include: {FEATURES}\n"
    )
}

/// A server with the experiment, and the published tag `effect` of all its people.
fn open(peer: &mut Peer, file: &str, shards: u32) -> Result<Shop> {
    let shop = Shop::start(shards)?;
    shop.apply(&format!("{DEFINITIONS}---\n{}", document("effect", "TRUE")))?;
    let (customers, visits) = (shop.file("customers"), shop.file("visits"));
    peer.call(&json!(["write_hillstrom", file, START, customers, visits]))?;
    shop.load("customers")?;
    shop.load("visits")?;
    shop.publish(TODAY)?;
    Ok(shop)
}

/// The three folds that a split holds back.
fn tested_folds(split: usize) -> [usize; 3] {
    [0, 1, 2].map(|step| (split + step) % SPLITS)
}

fn mean_and_deviation(values: &[f64]) -> (f64, f64) {
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count;
    let squares = values.iter().map(|value| (value - mean).powi(2));
    (mean, (squares.sum::<f64>() / (count - 1.0)).sqrt())
}

#[test]
fn hillstrom_is_ranked_as_well_as_by_two_models_of_scikit_learn() -> Result<()> {
    let Ok(file) = env::var(FILE_VARIABLE) else {
        println!("skipped: needs Hillstrom's CSV file in {FILE_VARIABLE}");
        return Ok(());
    };
    let mut peer = or_skip!(Peer::predictions()?, Peer::NEEDS);
    let shop = open(&mut peer, &file, 3)?;
    let mut documents = vec![document("of_few", "line < 1500")];
    for split in 0..SPLITS {
        let [a, b, c] = tested_folds(split);
        let condition = format!("fold NOT IN ({a}, {b}, {c})");
        documents.push(document(&format!("split_{split}"), &condition));
    }
    shop.apply(&documents.join("---\n"))?;
    let reasons = shop.run(TODAY)?;
    assert_eq!(Vec::from_iter(reasons.keys()), ["of_few"], "{reasons:?}");
    assert!(reasons["of_few"].contains("too small"), "{reasons:?}");

    let mut results = [const { Vec::new() }; 3];
    for split in 0..SPLITS {
        let scores = shop.scores(&format!("split_{split}"))?;
        let found = peer.call(&json!(["qini", file, tested_folds(split), scores]))?;
        for (model, values) in results.iter_mut().enumerate() {
            values.push(number(&found, &format!("/{model}"))?);
        }
    }
    let [ours, logistic, boosted] = results.map(|values| mean_and_deviation(&values));
    println!(
        "Qini, mean and deviation: {ours:.5?}; logistic {logistic:.5?}; boosted {boosted:.5?}"
    );
    for (mean, deviation) in [logistic, boosted] {
        assert!(ours.0 >= mean - deviation);
    }

    let (model, scores) = (shop.model("effect")?, shop.scores("effect")?);
    println!("all people: {}", model["uplift"]["qini"]);
    // The published visit rates are 15.140% and 10.617%.
    assert!((number(&model, "/uplift/average_effect/value")? - 0.045_23).abs() < 1e-5);
    let interval = number(&model, "/uplift/qini/low")?..number(&model, "/uplift/qini/high")?;
    assert!(interval.contains(&ours.0));
    for shards in [1, 8] {
        let other = open(&mut peer, &file, shards)?;
        assert_eq!(other.model("effect")?["uplift"], model["uplift"]);
        assert!(other.scores("effect")? == scores, "{shards} shards");
    }
    Ok(())
}
