//! Models and scores depend neither on the number of shards nor on rows after the cutoff.

use anyhow::Result;
use serde_json::Value;

use super::shop::{Later, PEOPLE, Shop};

const TAGS: [&str; 3] = ["will_buy", "spend", "effect"];

#[test]
fn models_and_scores_are_equal_at_1_3_and_8_shards_whatever_happens_after_the_cutoff() -> Result<()>
{
    let mut first = None;
    for (shards, later) in [
        ("1", Later::Nothing),
        ("3", Later::Rows),
        ("8", Later::Dump),
    ] {
        let shop = Shop::open(shards, later)?;
        let run = shop.ask(&shop.run_on(0, ""))?;
        assert_eq!(run["failures"], Value::Array(Vec::new()));
        let mut results = Vec::new();
        for tag in TAGS {
            let mut model = shop.ask(&format!("tag model {tag}"))?;
            model["review"] = Value::Null;
            let reasons = shop.ask(&format!("tag explain {tag} id:p5 --all"))?;
            let values = shop.values(tag)?;
            assert!(values.len() as u64 > PEOPLE / 2, "{tag}: {}", values.len());
            assert_eq!(reasons["score"], values[&5], "{tag}");
            results.push((model, reasons, values));
        }
        // The levels, which change at the cutoff, are among the features.
        assert!(
            results[0].0["features"]
                .to_string()
                .contains("attribute_is")
        );
        let expected = first.get_or_insert_with(|| results.clone());
        for (tag, (found, expected)) in TAGS.iter().zip(results.iter().zip(&*expected)) {
            assert_eq!(found.0, expected.0, "the model of {tag} at {shards} shards");
            assert_eq!(
                found.1, expected.1,
                "the features of {tag} at {shards} shards"
            );
            assert!(
                found.2 == expected.2,
                "the values of {tag} at {shards} shards"
            );
        }
    }
    Ok(())
}
