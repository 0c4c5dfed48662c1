//! CDNOW's sample of 2,357 customers: the published parameters, and the forecasts of `lifetimes`.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::Peer;

use super::shop::{Shop, number};

/// The published models use weeks.
const WEEK: f64 = 7.0;
const TODAY: &str = "1997-10-01";
const HORIZON_DAYS: u32 = 273;

/// Each model with its published r, α, a and b.
const MODELS: [(&str, &str); 2] = [
    ("bg_nbd", "0.243 4.414 0.793 2.426"),
    ("modified_bg_nbd", "0.525 6.183 0.891 1.614"),
];
const VALUES: [&str; 3] = ["purchases", "active", "spend"];

fn document(model: &str, value: &str) -> String {
    let amount = if value == "spend" {
        ", amount: amount"
    } else {
        ""
    };
    format!(
        "tag: {model}_{value}\nkind: decimal(18,8)\nlifetime_value: {{table: purchases, \
         model: {model}, value: {value}, horizon: {HORIZON_DAYS}{amount}}}\n"
    )
}

fn check_parameters(report: &Value, published: &str) -> Result<()> {
    let get = |pointer| number(report, pointer);
    let (r, alpha, a, b) = (
        get("/r")?,
        get("/alpha_days")? / WEEK,
        get("/a")?,
        get("/b")?,
    );
    assert_eq!(format!("{r:.3} {alpha:.3} {a:.3} {b:.3}"), published);
    let (p, q, gamma) = (get("/spend/p")?, get("/spend/q")?, get("/spend/gamma")?);
    assert_eq!(format!("{p:.2} {q:.2} {gamma:.2}"), "6.25 3.74 15.44");
    assert_eq!(report["customers"], 2_357);
    assert_eq!(report["repeat_buyers"], 946);
    Ok(())
}

#[test]
fn cdnow_has_the_published_parameters_and_the_forecasts_of_lifetimes() -> Result<()> {
    let mut peer = or_skip!(Peer::predictions()?, Peer::NEEDS);
    let shop = Shop::start(3)?;
    shop.load_purchases(&mut peer, "sample", TODAY, "kept")?;
    let documents = MODELS.map(|(model, _)| VALUES.map(|value| document(model, value)));
    shop.apply(&documents.concat().join("---\n"))?;
    shop.publish(TODAY)?;

    let expected = peer.call(&json!(["lifetimes", "1997-09-30", HORIZON_DAYS]))?;
    let mut largest = 0.0_f64;
    for (model, published) in MODELS {
        let report = shop.model(&format!("{model}_spend"))?["lifetime_value"].take();
        println!("{report}");
        check_parameters(&report, published)?;
        for tag in VALUES.map(|value| format!("{model}_{value}")) {
            let scores = shop.scores(&tag)?;
            assert_eq!(scores.len(), 2_357);
            for (customer, score) in scores {
                let theirs = number(&expected, &format!("/{tag}/{customer}"))?;
                // Values are rounded to eight decimals.
                let difference = ((score.parse::<f64>()? - theirs).abs() - 1e-8) / theirs;
                assert!(
                    difference < 1e-4,
                    "{tag} of {customer}: {score}, not {theirs}"
                );
                largest = largest.max(difference);
            }
        }
    }
    println!("largest relative difference from lifetimes: {largest:.1e}");
    Ok(())
}
