//! Purchase and lapse on CDNOW and The Complete Journey, judged on the period after "today".

use anyhow::{Context, Result};
use serde::Serialize;
use serde_json::{Value, json};
use tagma_tests::harness::Peer;

use super::shop::{Shop, number};

/// The number of random events that are predicted on each data set.
const LOTTERIES: usize = 10;

#[derive(Debug, Clone, Copy, Serialize)]
struct Prediction {
    tag: &'static str,
    today: &'static str,
    horizon: u32,
    is_negated: bool,
    /// Eligible people bought within this many days.
    active_days: Option<u32>,
    /// Only purchases in this department count.
    department: Option<&'static str>,
}

const CDNOW_PURCHASE: Prediction = Prediction {
    tag: "will_buy",
    today: "1998-04-01",
    horizon: 60,
    is_negated: false,
    active_days: None,
    department: None,
};

const CDNOW_LAPSE: Prediction = Prediction {
    tag: "will_lapse",
    horizon: 90,
    is_negated: true,
    active_days: Some(180),
    ..CDNOW_PURCHASE
};

const JOURNEY_PURCHASE: Prediction = Prediction {
    today: "2017-11-01",
    horizon: 30,
    department: Some("MEAT"),
    ..CDNOW_PURCHASE
};

const JOURNEY_LAPSE: Prediction = Prediction {
    tag: "will_lapse",
    is_negated: true,
    active_days: Some(90),
    department: None,
    ..JOURNEY_PURCHASE
};

impl Prediction {
    fn document(self) -> String {
        let mut yaml = format!(
            "tag: {}\nkind: decimal(10,9)\npredict:\n  table: purchases\n  horizon: {}\n  \
             negate: {}\n",
            self.tag, self.horizon, self.is_negated
        );
        if let Some(name) = self.department {
            yaml += &format!("  where: department = '{name}'\n");
        }
        if let Some(days) = self.active_days {
            yaml += &format!("  eligible: {{table: purchases, days: {days}}}\n");
        }
        yaml
    }
}

/// Judges the published values by the outcomes that pandas finds, beside LightGBM.
fn compare(shop: &Shop, peer: &mut Peer, data: &str, prediction: Prediction) -> Result<()> {
    let (model, scores) = (shop.model(prediction.tag)?, shop.scores(prediction.tag)?);
    // LightGBM also trains on the validation period, which is the most recent one.
    let cutoffs = model["predict"]["training_cutoffs"].as_array();
    let mut cutoffs = cutoffs.context("cutoffs")?.clone();
    cutoffs.push(model["predict"]["validation_cutoff"].clone());
    let later = peer.call(&json!(["judge", data, prediction, cutoffs, scores]))?;
    let reported = number(&model, "/predict/model/auc/value")?;
    let recency = number(&model, "/predict/baseline/auc/value")?;
    let (occurred, lightgbm) = (number(&later, "/auc")?, number(&later, "/lightgbm_auc")?);
    let error = number(&later, "/calibration_error")?;
    println!(
        "{data} {prediction:?}\n  AUC reported {reported:.3}, occurred {occurred:.3}, LightGBM \
         {lightgbm:.3}; recency in validation {recency:.3}; calibration error {error:.3}"
    );
    assert!(occurred >= lightgbm - 0.02);
    assert!((reported - occurred).abs() <= 0.03);
    assert!(error <= 0.05);

    let reviewed = &model["review"]["observed"];
    assert_eq!(reviewed["people"], scores.len());
    assert!((number(reviewed, "/rate")? - number(&later, "/rate")?).abs() < 1e-6);
    assert!((number(reviewed, "/auc/value")? - occurred).abs() < 1e-3);
    assert!((number(reviewed, "/calibration_error")? - error).abs() < 5e-3);
    Ok(())
}

/// Predicts events that befall every customer with the same probability on every day.
fn check_random_labels(shop: &Shop, peer: &mut Peer, data: &str, today: &str) -> Result<()> {
    let table = "table: draws\nkind: events\ntime: at\nidentifiers: {customer: customer}\n\
                 columns: {at: date, lottery: int}\n";
    let tags = (0..LOTTERIES).map(|lottery| {
        format!(
            "tag: will_win_{lottery}\npredict: {{table: draws, where: lottery = {lottery}, \
             horizon: 30, eligible: {{table: purchases}}}}\n"
        )
    });
    shop.apply(&format!(
        "{table}---\n{}",
        Vec::from_iter(tags).join("---\n")
    ))?;
    peer.call(&json!(["write_draws", data, LOTTERIES, shop.file("draws")]))?;
    shop.load("draws")?;
    let reasons = shop.run(today)?;
    assert_eq!(reasons.len(), LOTTERIES, "{reasons:?}");
    for (tag, reason) in &reasons {
        assert!(
            tag.starts_with("will_win") && reason.contains("AUC"),
            "{reason}"
        );
        assert_eq!(
            shop.client.refused(&["tag", "model", tag])?.kind,
            "not_found"
        );
    }
    Ok(())
}

fn compare_all(data: &str, predictions: [Prediction; 2]) -> Result<()> {
    let mut peer = or_skip!(Peer::predictions()?, Peer::NEEDS);
    let (shop, today) = (Shop::start(3)?, predictions[0].today);
    shop.load_purchases(&mut peer, data, today, "kept")?;
    shop.apply(&predictions.map(Prediction::document).join("---\n"))?;
    shop.publish(today)?;
    for prediction in predictions {
        compare(&shop, &mut peer, data, prediction)?;
    }
    check_random_labels(&shop, &mut peer, data, today)
}

#[test]
fn cdnow_is_predicted_as_by_lightgbm_and_random_labels_are_not_published() -> Result<()> {
    compare_all("master", [CDNOW_PURCHASE, CDNOW_LAPSE])
}

#[test]
fn complete_journey_is_predicted_as_by_lightgbm_and_random_labels_are_not_published() -> Result<()>
{
    compare_all("journey", [JOURNEY_PURCHASE, JOURNEY_LAPSE])
}

/// A tag's model, all its values, and the features of some people.
fn results_of(shop: &Shop, tag: &str) -> Result<[Value; 3]> {
    let (mut model, scores) = (shop.model(tag)?, shop.scores(tag)?);
    // Only the review reads later rows.
    model["review"].take();
    assert!(scores.len() > 4_000, "{tag}: {}", scores.len());
    let mut explained = Vec::new();
    for (customer, score) in scores.iter().step_by(scores.len() / 10) {
        let person = format!("customer:{customer}");
        let found = shop
            .client
            .ask(&["tag", "explain", tag, &person, "--all"])?;
        assert_eq!(found["score"], *score, "{found}");
        assert!(found["reasons"][0].is_object(), "{found}");
        explained.push(json!([found["reasons"], found["features"]]));
    }
    Ok([model, explained.into(), json!(scores)])
}

#[test]
fn later_rows_and_the_number_of_shards_change_no_feature_and_no_score() -> Result<()> {
    let mut peer = or_skip!(Peer::predictions()?, Peer::NEEDS);
    let documents = [
        CDNOW_PURCHASE.document(),
        CDNOW_LAPSE.document(),
        "tag: spend\nkind: decimal(18,8)\nlifetime_value: {table: purchases, amount: amount}\n"
            .to_owned(),
    ];
    let (today, tags) = (CDNOW_PURCHASE.today, ["will_buy", "will_lapse", "spend"]);
    let mut results = Vec::new();
    for (shards, later_rows) in [(1, "kept"), (3, "dropped"), (8, "changed")] {
        let shop = Shop::start(shards)?;
        shop.load_purchases(&mut peer, "master", today, later_rows)?;
        shop.apply(&documents.join("---\n"))?;
        shop.publish(today)?;
        let found = tags.iter().map(|tag| results_of(&shop, tag));
        results.push(found.collect::<Result<Vec<_>>>()?);
    }
    for other in &results[1..] {
        for ((expected, found), tag) in results[0].iter().zip(other).zip(tags) {
            assert_eq!(found[..2], expected[..2], "{tag}");
            assert!(found[2] == expected[2], "the scores of {tag} differ");
        }
    }
    Ok(())
}
