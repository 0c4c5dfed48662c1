//! What partner audiences and lookalikes show to a caller without `reveal` or a high clearance.

use std::fmt::Write;

use anyhow::{Context, Result};
use ring::digest::{SHA256, digest};
use serde_json::json;
use tagma_tests::harness::words;

use super::store::{Customer, PEOPLE, Session, Store};

/// 200 customers of the north, 100 of the south and 3 of the east.
fn is_shared(customer: &Customer) -> bool {
    customer.0 < [600, 300, 9][(customer.0 % 3) as usize]
}

fn hashes(phones: &[String]) -> Result<String> {
    let mut text = "phone_sha256\n".to_owned();
    for (phone, prefix) in phones.iter().zip(["", "86", "+86"].iter().cycle()) {
        for byte in digest(&SHA256, format!("{prefix}{phone}").as_bytes()).as_ref() {
            write!(text, "{byte:02X}")?;
        }
        text.push('\n');
    }
    Ok(text)
}

#[test]
fn a_marketer_analyzes_a_partner_audience_but_cannot_list_it() -> Result<()> {
    let store = Store::open(&[])?;
    let marketer = store.session(&["--role", "marketer"])?;
    let mut phones: Vec<String> = Customer::all()
        .filter(is_shared)
        .map(Customer::phone)
        .collect();
    phones.push("13900001111".to_owned());
    let file = store.file("gym.csv", &phones.join("\n"))?;
    let import = ["partner", "import", "gym", &file, "--id", "phone"];
    assert!(
        marketer
            .fails("invalid", &import)?
            .contains("line 2 is not a hash")
    );
    store.file("gym.csv", &hashes(&phones[..49])?)?;
    assert!(
        marketer
            .fails("invalid", &import)?
            .contains("fewer than 50")
    );
    store.file("gym.csv", &hashes(&phones)?)?;
    marketer.fails(
        "invalid",
        &[&import[..], &["--min-group-size", "2"]].concat(),
    )?;
    let partner = marketer.ask(&import)?["partner"].clone();
    assert_eq!(
        (&partner["hashes"], &partner["matched"]),
        (&json!(304), &json!(303))
    );
    assert_eq!(
        marketer.ask(&words("partner list"))?["partners"],
        json!([partner])
    );

    let members = format!("members list('gym') --out {file}.jsonl");
    for command in [
        "count list('gym')",
        members.as_str(),
        "contains list('gym') --person phone:13800130000",
        "segment freeze list('gym') --as copy",
        "lookalike list('gym')",
    ] {
        let output = marketer.run(&words(command))?;
        assert!(
            output.error.is_some() && output.text.contains("`gym`"),
            "{output:?}"
        );
    }
    assert_eq!(store.admin.ask(&words("count list('gym')"))?["count"], 303);
    aggregates(&store, &marketer)?;
    lookalikes(&store, &marketer)?;
    manual_tags(&store, &marketer)?;

    store
        .admin
        .ask(&words("identity merge phone:13800130000 phone:13800130003"))?;
    assert_eq!(marketer.ask(&words("partner show gym"))?["count"], 302);
    marketer.fails("not_found", &words("partner delete illness_frozen"))?;
    marketer.ask(&words("partner delete gym"))?;
    marketer.fails("not_found", &words("partner show gym"))?;
    Ok(())
}

/// A manual tag does not inherit the label of its audience, so even an admin cannot copy this one.
fn manual_tags(store: &Store, marketer: &Session) -> Result<()> {
    store.apply("{tag: club, manual: true}")?;
    let set = words("tag set club gym --list gym");
    let rejection = store.admin.fails("invalid", &set)?;
    assert!(rejection.contains("without `reveal`"), "{rejection}");
    let output = marketer.run(&set)?;
    assert!(output.text.contains("`gym` does not exist"), "{output:?}");
    Ok(())
}

fn aggregates(store: &Store, marketer: &Session) -> Result<()> {
    let overlaps = "--overlap store='south' --overlap store='east' --overlap store<>'east'";
    let shown = marketer.ask(&words(&format!("partner show gym --tags store {overlaps}")))?;
    let both = [0_usize, 1, 2].map(|number| shown["overlaps"][number]["both"].as_u64());
    assert_eq!(both, [Some(100), None, None]);
    let values = shown["values"].as_array().context("no values")?;
    assert_eq!((values.len(), &shown["withheld"]), (1, &json!(2)));
    let tgi = values[0]["tgi"].as_f64().context("no TGI")?;
    assert!((tgi - 100.0 * (200.0 / 303.0) * 3.0).abs() < 1e-9, "{tgi}");
    marketer.fails("not_found", &words("partner show gym --tags wealth"))?;

    let north = store.session(&words("--role marketer --scope store='north'"))?;
    let shown = north.ask(&words("partner show gym"))?;
    assert_eq!(
        (&shown["count"], &shown["partner"]["matched"]),
        (&json!(200), &json!(null))
    );
    assert_eq!(
        north.ask(&words("lookalike --partner gym"))?["candidates"],
        400
    );
    let east = store.session(&words("--role marketer --scope store='east'"))?;
    east.fails("invalid", &words("partner show gym"))?;
    Ok(())
}

fn lookalikes(store: &Store, marketer: &Session) -> Result<()> {
    let found = marketer.ask(&words("lookalike --partner gym --features 999"))?;
    assert_eq!(found["tags"], json!(["hobby", "spent", "store"]));
    assert_eq!(found["features"][0]["value"], "north");
    assert!(!found.to_string().contains("east"), "{found}");
    // If the matched people were left out, the rest of the population would be their list.
    marketer.ask(&words("lookalike --partner gym --size 9999 --save wide"))?;
    assert_eq!(marketer.ask(&words("count list('wide')"))?["count"], PEOPLE);

    let save = "lookalike --size 9999 --save";
    let saved = store.admin.ask(&words(&format!(
        "{save} unmatched --partner gym --tags store"
    )))?;
    assert_eq!(saved["count"], PEOPLE - 303);
    store
        .admin
        .ask(&words(&format!("{save} rich spent>900 --tags wealth")))?;
    let document = "{tag: score, lookalike: {source: spent > 900, tags: [wealth]}}";
    store.apply(document)?;
    for hidden in ["list('unmatched')", "list('rich')", "score > 0"] {
        store.admin.ask(&["count", hidden])?;
        assert!(
            marketer.run(&["count", hidden])?.error.is_some(),
            "{hidden}"
        );
    }
    let blind = store.session(&words("--role marketer --deny lookup"))?;
    blind.fails(
        "permission_denied",
        &words("lookalike spent>900 --person phone:13800130001"),
    )?;
    Ok(())
}
