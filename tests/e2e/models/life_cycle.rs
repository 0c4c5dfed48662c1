//! Reports, reasons, models that are not published, refusals, erasures and later versions.

use std::{collections::BTreeMap, fmt::Write};

use anyhow::{Context, Result};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::{Value, json};

use super::shop::{Later, PEOPLE, Shop, has_app};

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or(f64::NAN)
}

fn numbers(shop: &Shop, tag: &str) -> Result<BTreeMap<u64, f64>> {
    let values = shop.values(tag)?.into_iter();
    values
        .map(|(person, text)| Ok((person, text.parse()?)))
        .collect()
}

/// The share of pairs in which the person with the outcome has the higher score, to four digits.
fn auc(scores: &BTreeMap<u64, f64>, has_outcome: &dyn Fn(u64) -> bool) -> f64 {
    let of = |outcome: bool| {
        let own = scores
            .iter()
            .filter(|(person, _)| has_outcome(**person) == outcome);
        Vec::from_iter(own.map(|(_, score)| (score * 1e4).round()))
    };
    let (positive, negative, mut wins) = (of(true), of(false), 0.0);
    for one in &positive {
        let win = |other: &f64| f64::from(one > other) + f64::from(one == other) / 2.0;
        wins += negative.iter().map(win).sum::<f64>();
    }
    wins / (positive.len() * negative.len()) as f64
}

fn a_prediction_is_validated_and_reviewed(shop: &Shop) -> Result<()> {
    let (model, scores) = (shop.ask("tag model will_buy")?, numbers(shop, "will_buy")?);
    let (report, review) = (&model["predict"], &model["review"]);
    assert_eq!(report["validation_cutoff"], shop.date(-14));
    let reported = number(&report["model"]["auc"]["value"]);
    assert!(
        reported > number(&report["baseline"]["auc"]["value"]),
        "{report}"
    );
    let omitted = model["omitted"].as_array().context("no list")?;
    assert!(
        omitted.contains(&json!({"table": "profile", "column": "income", "reason": "sensitive"}))
    );
    assert!(omitted.contains(&json!({"table": "profile", "column": "app", "reason": "undated"})));

    let has_bought = |person: u64| {
        shop.orders[person as usize]
            .iter()
            .any(|day| (0..14).contains(day))
    };
    let (observed, occurred) = (&review["observed"], auc(&scores, &has_bought));
    assert_eq!(review["last_day"], shop.date(13));
    assert_eq!(observed["people"], scores.len());
    assert!(
        (number(&observed["auc"]["value"]) - occurred).abs() < 1e-6,
        "{review}"
    );
    assert!(
        occurred > 0.7 && number(&observed["calibration_error"]) < 0.07,
        "{review}"
    );
    let likely = scores.values().filter(|score| **score >= 0.5).count();
    assert_eq!(shop.server.client().count("likely")?, likely as u64);

    let explained = shop.ask("tag explain will_buy id:p5 --all")?;
    assert_eq!(explained["reasons"].as_array().map(Vec::len), Some(3));
    let days = &shop.orders[5];
    let last = days.iter().rfind(|day| **day < 0).context("no order")?;
    let facts = shop.ask("tag explain spend id:p5")?["reasons"].take();
    assert_eq!(
        facts[0]["text"],
        format!("days since the last activity in orders: {}", -last)
    );
    Ok(())
}

fn lifetime_value_and_uplift_find_their_causes(shop: &Shop) -> Result<()> {
    let report = shop.ask("tag model spend")?["lifetime_value"].take();
    let buyers = shop
        .orders
        .iter()
        .filter(|days| days.iter().any(|day| *day < 0));
    assert_eq!(report["customers"], buyers.count());
    for total in ["purchases", "spend"] {
        let [expected, actual] =
            ["expected", "actual"].map(|one| number(&report["check"][format!("{one}_{total}")]));
        assert!((expected / actual - 1.0).abs() < 0.2, "{report}");
    }

    // A random fifth of the customers would have a fifth of the spend.
    for share in ["top_share", "baseline_top_share"] {
        assert!(
            (0.3..0.7).contains(&number(&report["check"][share])),
            "{report}"
        );
    }

    let effects = numbers(shop, "effect")?;
    assert_eq!(effects.len() as u64, PEOPLE);
    assert!(auc(&effects, &has_app) > 0.99);
    let report = shop.ask("tag model effect --cost 1 --margin 5")?["uplift"].take();
    assert_eq!(
        json!([report["treated"], report["control"]]),
        json!([750, 750])
    );
    assert!(
        (0.4..=0.6).contains(&number(&report["best"]["share"])),
        "{report}"
    );
    assert!(
        shop.refused("tag model effect --cost 1 --margin 0")?
            .contains("margin")
    );
    Ok(())
}

const UNPUBLISHED: &str = "
{table: draws, kind: events, time: at, identifiers: {id: id}, columns: {at: date}}
---
{tag: noise, predict: {table: draws, horizon: 14}}
---
{tag: lucky, kind: bool, rules: [{when: noise > 0.5, value: true}]}
---
{tag: too_far, predict: {table: orders, horizon: 60}}
---
{tag: unsent, uplift: {table: replies, horizon: 2, campaign: hello}}
---
tag: alike
uplift: {table: draws, horizon: 14, treated: arm = 'email', control: arm = 'none', start: START}
";

fn noise_is_not_published_and_harms_no_other_tag(shop: &Shop) -> Result<()> {
    shop.apply(&UNPUBLISHED.replace("START", &shop.date(-30)))?;
    let (mut csv, mut random) = ("id,at\n".to_owned(), StdRng::seed_from_u64(2));
    for _ in 0..3_000 {
        let (person, day) = (random.random_range(0..PEOPLE), random.random_range(-80..0));
        writeln!(csv, "p{person},{}", shop.date(day))?;
    }
    shop.load("draws", &csv)?;
    let run = shop.ask(&shop.run_on(0, ""))?;
    let failures = run["failures"].as_array().context("no list")?;
    for (tag, reason) in [
        ("noise", "not reliably above the 0.5 of chance"),
        ("lucky", "noise"),
        (
            "too_far",
            "needs 180 days of history, but the event has only 90",
        ),
        ("unsent", "no person has entered campaign `hello`"),
        ("alike", "too small to tell people apart"),
    ] {
        let failure = failures.iter().find(|failure| failure["tag"] == tag);
        assert!(failure.context(tag)?.to_string().contains(reason), "{run}");
    }
    assert_eq!(failures.len(), 5, "{run}");
    assert_eq!(shop.ask("tag model will_buy")?["version"], 2);
    assert!(
        shop.refused("tag model noise")?
            .contains("no published model")
    );
    let named = shop.run_on(0, "noise");
    let named = Vec::from_iter(named.split(' '));
    assert_eq!(shop.server.client().try_ask(&named, || Ok(false))?, None);
    for (form, problem) in [
        (
            "table: profile, horizon: 7",
            "does not record when things happened",
        ),
        (
            "table: orders, horizon: 7, where: amont > 0",
            "did you mean `amount`",
        ),
        (
            "table: orders, horizon: 7, exclude: [level]",
            "table `level` does not exist",
        ),
    ] {
        let document = format!("{{tag: bad, predict: {{{form}}}}}");
        let path = shop.server.file("bad.yaml", &document)?;
        let message = shop.refused(&format!("apply -f {path}"))?;
        assert!(message.contains(problem), "{message}");
    }
    for tag in ["lucky", "noise", "too_far", "alike"] {
        shop.ask(&format!("tag delete {tag}"))?;
    }
    Ok(())
}

fn an_earlier_version_keeps_its_model(shop: &mut Shop) -> Result<()> {
    let before = shop.values("will_buy")?;
    // Without new rows, only a new day trains again.
    let run = shop.ask(&shop.run_on(0, ""))?;
    let mut versions = run["versions"].as_array().context("no list")?.iter();
    let version = versions.find(|one| one["tag"] == "will_buy");
    assert!(
        version.context("no version")?["reused_from"].is_u64(),
        "{run}"
    );
    shop.ask(&shop.run_on(10, ""))?;
    assert_ne!(shop.values("will_buy")?, before);
    shop.server.restart()?;
    let model = shop.ask("tag model will_buy")?;
    assert_eq!(model["cutoff"], shop.date(10));
    assert_eq!(model["review"]["cutoff"], shop.date(0));
    let pending = shop.ask(&format!(
        "tag model will_buy --tag-version {}",
        model["version"]
    ))?;
    assert_eq!(pending["review"]["complete"], false);
    let explained = shop.ask("tag explain will_buy id:p10 --tag-version 2")?;
    assert_eq!(explained["score"], before[&10]);
    Ok(())
}

fn refusing_and_erased_people_are_left_out(shop: &Shop) -> Result<()> {
    let (client, scored) = (shop.server.client(), "will_buy IS NOT NULL");
    let customers = || {
        Ok::<_, anyhow::Error>(shop.ask("tag model spend")?["lifetime_value"]["customers"].take())
    };
    let (people, before) = (client.count(scored)?, number(&customers()?));
    shop.ask("privacy refuse personalization id:p5")?;
    shop.ask("privacy erase id:p10 --yes --purge")?;
    // The published scores are removed.
    client.wait_for_count(scored, people - 2)?;
    assert!(
        shop.refused("tag explain will_buy id:p5")?
            .contains("refuses")
    );
    let explained = shop.ask("tag explain will_buy id:p15")?;
    assert_eq!(explained["score"], shop.values("will_buy")?[&15]);
    shop.ask(&shop.run_on(10, "will_buy spend"))?;
    assert_eq!(client.count(scored)?, people - 2);
    assert_eq!(number(&customers()?), before - 2.0);
    Ok(())
}

const BILLS: &str = "
table: bills
kind: keyed
key: [bill]
time: at
version: changed
identifiers: {id: id}
columns: {bill: text, at: date, changed: date, state: text}
---
{tag: billed, predict: {table: bills, horizon: 14, exclude: [orders]}}
";

/// Every row was changed yesterday, and its earlier version was never loaded.
fn a_table_without_earlier_versions_counts_as_undated(shop: &Shop) -> Result<()> {
    shop.apply(BILLS)?;
    let mut csv = "id,bill,at,changed,state\n".to_owned();
    for (person, days) in shop.orders.iter().enumerate().skip(11) {
        for day in days.iter().filter(|day| **day < 0) {
            let (at, changed) = (shop.date(*day), shop.date(-1));
            writeln!(csv, "p{person},b{day},{at},{changed},paid")?;
        }
    }
    shop.load("bills", &csv)?;
    shop.ask(&shop.run_on(5, "billed"))?;
    let model = shop.ask("tag model billed")?;
    let state = json!({"table": "bills", "column": "state", "reason": "no_history"});
    assert!(
        model["omitted"]
            .as_array()
            .context("no list")?
            .contains(&state),
        "{model}"
    );
    assert!(
        number(&model["predict"]["baseline"]["auc"]["value"]) > 0.55,
        "{model}"
    );
    assert_eq!(model["cutoff"], shop.date(0));
    shop.ask("tag delete billed").map(drop)
}

const CAMPAIGN: &str = "
{channel: box, kind: sandbox, address: profile.n}
---
campaign: hello
audience: 'TRUE'
start: {once: true}
holdout: 40
steps: [{send: {channel: box, content: {text: Hi}}}]
---
{tag: unsent, uplift: {table: replies, horizon: 3, campaign: hello, include: [profile.app]}}
";

fn a_campaign_is_an_experiment(shop: &Shop) -> Result<()> {
    shop.apply(CAMPAIGN)?;
    shop.ask("campaign start hello")?;
    let client = shop.server.client();
    let has = |events: &str| {
        format!("EXISTS (SELECT 1 FROM delivery_outcomes WHERE event IN ({events}))")
    };
    client.wait_for_count(&format!("NOT {}", has("'entered', 'held_out'")), 0)?;
    let run = shop.ask("tag run")?["failures"].to_string();
    assert!(
        run.contains("the horizon of the experiment has not passed"),
        "{run}"
    );
    let sql = "SELECT n FROM people WHERE oneid IN \
               (SELECT oneid FROM delivery_outcomes WHERE event = 'entered')";
    let rows = client.rows(sql)?;
    let treated = rows.as_array().context("no rows")?.iter();
    let treated = Vec::from_iter(treated.filter_map(|row| row["n"].as_u64()));
    let mut csv = "id,at\n".to_owned();
    for person in (0..PEOPLE).filter(|person| *person != 10) {
        if person % 7 < 2 || (treated.contains(&person) && !has_app(person)) {
            writeln!(csv, "p{person},{}", shop.date(31))?;
        }
    }
    shop.load("replies", &csv)?;
    shop.ask(&shop.run_on(35, "unsent"))?;
    assert!(auc(&numbers(shop, "unsent")?, &has_app) < 0.01);
    let report = shop.ask("tag model unsent")?["uplift"].take();
    let refusing = usize::from(treated.contains(&5));
    assert_eq!(report["treated"], treated.len() - refusing);
    Ok(())
}

#[test]
fn predicted_tags_are_trained_reported_explained_and_withheld() -> Result<()> {
    let mut shop = Shop::open("3", Later::Rows)?;
    shop.ask(&shop.run_on(0, ""))?;
    a_prediction_is_validated_and_reviewed(&shop)?;
    lifetime_value_and_uplift_find_their_causes(&shop)?;
    noise_is_not_published_and_harms_no_other_tag(&shop)?;
    an_earlier_version_keeps_its_model(&mut shop)?;
    refusing_and_erased_people_are_left_out(&shop)?;
    a_table_without_earlier_versions_counts_as_undated(&shop)?;
    a_campaign_is_an_experiment(&shop)
}
