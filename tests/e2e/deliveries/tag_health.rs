//! Planted defects, alerts, usage and lineage, on three coordinators and through a leader change.

use std::{collections::BTreeMap, fmt::Write};

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{Cluster, wait_until};

use super::shop::{Shop, items, text};

const PEOPLE: usize = 600;

const VISITS: &str = "
table: visits
kind: attributes
identifiers: {member_no: member_no}
columns: {rank: int}
---
table: settings
kind: reference
key: [id]
columns: {id: int, broken: int}
";

/// Each tag's value and further keys. `broken` changes from 0 to 1 after the first run.
const TAGS: [(&str, &str, &str); 9] = [
    ("steady", "rank % 7", "schedule: '0 0 1 1 *'"),
    ("moving", "rank + 1000 + 5 * broken", ""),
    ("original", "rank % 13", ""),
    ("stale", "rank % 9", "schedule: '0 0 1 1 *'"),
    (
        "emptied",
        "CASE WHEN broken = 0 THEN rank % 5 END",
        "sensitivity: sensitive",
    ),
    ("drifted", "rank + 2000 + 300 * broken", ""),
    ("failing", "rank % 11 - 20 * broken", ""),
    ("undocumented", "rank % 17", ""),
    (
        "repeated",
        "CASE WHEN rank < 6 THEN 99 ELSE rank % 13 END",
        "",
    ),
];

const READERS: &str = "
segment: low
expr: steady <= 1
---
segment: middle
expr: steady BETWEEN 1 AND 2
---
channel: box
kind: sandbox
---
campaign: offer
audience: segment('low')
start: {once: true}
goal: {table: orders, within: 7d}
steps: [{send: {channel: box, content: {text: Hi}}}]
";

#[test]
fn six_planted_defects_are_flagged_alerted_and_traced() -> Result<()> {
    let (mut cluster, shop) = Shop::on_cluster(PEOPLE)?;
    let outcome = plant_defects(&shop)
        .and_then(|()| check_findings(&shop))
        .and_then(|()| check_new_tags(&shop))
        .and_then(|()| check_alerts(&shop))
        .and_then(|()| check_lineage(&shop))
        .and_then(|()| check_export(&shop))
        .and_then(|()| check_usage(&mut cluster, &shop));
    outcome.map_err(|error| cluster.failure(&error))
}

fn document(name: &str, value: &str) -> String {
    let sql = format!("SELECT oneid, {value} AS value FROM visits CROSS JOIN settings");
    format!("tag: {name}\nkind: int\nsql: {sql}\ntests: [{{range: {{min: 0}}}}]")
}

fn health(shop: &Shop, flags: &[&str]) -> Result<BTreeMap<String, Value>> {
    let report = shop.run("tag health", flags)?;
    let tags = items(&report["tags"]).iter();
    tags.map(|tag| Ok((text(&tag["tag"])?.to_owned(), tag.clone())))
        .collect()
}

/// Checks the error of a command that prints its result before it fails.
fn reports_and_fails(shop: &Shop, words: &str, expected: &str) -> Result<()> {
    let outcome = shop.client.run(words);
    let error = outcome.err().context("the command succeeded")?;
    assert!(error.to_string().contains(expected), "{error}");
    Ok(())
}

fn plant_defects(shop: &Shop) -> Result<()> {
    let mut documents = VISITS.to_owned();
    for (name, value, keys) in TAGS {
        writeln!(documents, "---\n{}\n{keys}", document(name, value))?;
        if name != "undocumented" {
            writeln!(documents, "owner: {name}_team\ndescription: A tag")?;
            writeln!(documents, "display: {{en: The {name}}}")?;
        }
    }
    shop.apply(&documents)?;
    let mut rows = "member_no,rank\n".to_owned();
    (0..PEOPLE).try_for_each(|n| writeln!(rows, "M{n},{n}"))?;
    shop.load("visits", &rows)?;
    shop.load("settings", "id,broken\n1,0\n")?;
    assert_eq!(
        health(shop, &[])?["steady"]["findings"][0]["reason"],
        "never_run"
    );
    shop.run("tag run stale --as-of 2020-06-01T00:00:00Z", &[])?;
    shop.run("tag run", &[])?;
    assert_eq!(health(shop, &[])?["drifted"]["score"], 100);
    shop.load("settings", "id,broken\n1,1\n")?;
    reports_and_fails(shop, "tag run", "failing")?;
    shop.run("tag rollback stale --version 1", &[]).map(drop)
}

fn check_findings(shop: &Shop) -> Result<()> {
    let tags = health(shop, &[])?;
    for (name, score, expected) in [
        ("steady", 100, ""),
        ("moving", 100, ""),
        ("original", 100, ""),
        ("stale", 55, "stale"),
        ("emptied", 40, "emptied"),
        ("drifted", 80, "drifted"),
        ("failing", 55, "tests_failed"),
        ("undocumented", 85, "undocumented"),
        ("repeated", 100, "duplicate"),
    ] {
        let tag = &tags[name];
        let reasons = items(&tag["findings"])
            .iter()
            .filter_map(|one| one["reason"].as_str());
        assert_eq!(Vec::from_iter(reasons).join(" "), expected, "{tag}");
        assert_eq!(tag["score"], score, "{tag}");
    }
    let pair = health(shop, &["--duplicates"])?;
    assert_eq!(Vec::from_iter(pair.keys()), ["original", "repeated"]);
    let expected = json!([{"tag": "original", "overlap": 0.99, "compared_people": PEOPLE}]);
    assert_eq!(pair["repeated"]["duplicates"], expected);
    reports_and_fails(
        shop,
        "tag health --fail-under 60",
        "emptied, failing, stale",
    )?;
    shop.fails("tag health stedy", &[], "did you mean `steady`")
}

fn check_new_tags(shop: &Shop) -> Result<()> {
    let rules = "tag: d\nkind: category\n\
                 rules: [{when: tier = 'gold', value: A}, {when: n >= 0, value: B}]";
    let new = [
        document("a", "rank % 7"),
        document("b", "(rank + 7) % 7"),
        document("c", "rank % 3"),
        rules.to_owned(),
    ];
    let plan = shop.run("plan -f", &[&shop.file("new.yaml", &new.join("\n---\n"))?])?;
    let expected = json!([
        "tag `a` repeats tag `steady`: they have the same definition",
        "tag `b` repeats tag `steady`: they agree for 600 of 600 compared people",
        "tag `d` repeats tag `tier`: they agree for 600 of 600 compared people",
    ]);
    assert_eq!(plan["warnings"], expected);
    Ok(())
}

fn check_alerts(shop: &Shop) -> Result<()> {
    shop.hook
        .state()
        .rejected_addresses
        .insert("ann".to_owned());
    shop.channel(
        "ops",
        "webhook",
        "tag_alerts: {owners: {stale_team: ann}, default: desk}",
    )?;
    reports_and_fails(shop, "tag health --check", "an alert was not sent")?;
    let content = shop.hook.state().received[0].content.clone();
    assert_eq!(content["data"], json!({"failing": "tests_failed"}));
    let lines = "failing: its new values failed a test\n(confidential tag): no person has a value";
    assert!(text(&content["text"])?.contains(lines), "{content}");
    assert!(!content.to_string().contains("emptied"), "{content}");
    assert_eq!(shop.take_addresses(), ["desk"]);
    shop.hook.state().rejected_addresses.clear();
    health(shop, &["--check"])?;
    assert_eq!(shop.take_addresses(), ["ann"]);
    shop.run("tag run stale", &[])?;
    assert_eq!(health(shop, &["--check"])?["stale"]["score"], 100);
    assert!(shop.take_addresses().is_empty());
    Ok(())
}

fn check_lineage(shop: &Shop) -> Result<()> {
    let people = |most: usize| (0..PEOPLE).filter(|n| n % 7 <= most).count();
    shop.apply(READERS)?;
    shop.run("campaign start offer", &[])?;
    wait_until("everyone has entered", || {
        let campaign = shop.run("campaign show offer", &[])?;
        Ok((campaign["entered"] == people(1))
            .then_some(())
            .ok_or(campaign.to_string()))
    })?;
    shop.order(&[0, 1, 2, 7], 50)?;
    let lineage = shop.run("lineage visits.rank", &[])?;
    let node = |id: &str| {
        items(&lineage["nodes"])
            .iter()
            .find(|node| node["id"] == id)
            .context(id.to_owned())
    };
    assert_eq!(node("tag:steady")?["inputs"], json!(["column:visits.rank"]));
    assert_eq!(node("segment:low")?["people"]["count"], people(1));
    let campaign = node("campaign:offer")?;
    assert_eq!(campaign["distance"], 3);
    assert_eq!(campaign["conversion"]["converted"]["count"], 3);
    assert_eq!(lineage["in_segments"]["count"], people(2));
    assert_eq!(lineage["tagged"]["count"], PEOPLE);
    assert!(node("tag:tier").is_err());
    let near = shop.run("lineage segment:low --depth 1 --no-counts", &[])?;
    let near = items(&near["nodes"])
        .iter()
        .map(|node| json!([node["id"], node["has_more"]]));
    let expected = json!([
        ["tag:steady", true],
        ["segment:low", false],
        ["campaign:offer", false]
    ]);
    assert_eq!(Value::from_iter(near), expected);
    shop.fails("lineage visits.rang", &[], "did you mean `visits.rank`")
}

fn check_export(shop: &Shop) -> Result<()> {
    let events = |job: &str| -> Result<Vec<Value>> {
        let export = shop.run("lineage --openlineage --namespace shop", &[])?;
        Ok(items(&export["events"])
            .iter()
            .filter(|event| event["job"]["name"] == job)
            .cloned()
            .collect())
    };
    let run = events("tag.tier")?;
    assert_eq!(
        Vec::from_iter(run.iter().map(|event| &event["eventType"])),
        ["START", "COMPLETE"]
    );
    let columns = &run[1]["outputs"][0]["facets"]["columnLineage"]["fields"];
    let expected = json!([{"namespace": "shop", "name": "table.customers", "field": "tier"}]);
    assert_eq!(columns["value"]["inputFields"], expected);
    assert_eq!(events("tag.tier")?, run);
    assert_eq!(
        events("campaign.offer")?[0]["inputs"][0]["name"],
        "segment.low"
    );
    Ok(())
}

fn check_usage(cluster: &mut Cluster, shop: &Shop) -> Result<()> {
    let unused = health(shop, &["--unused"])?;
    assert!(unused.contains_key("moving") && !unused.contains_key("steady"));
    for id in 1..=3 {
        cluster
            .client_of(id)?
            .count("moving > 1 AND moving < 1100")?;
    }
    shop.run("sql", &["SELECT max(moving) FROM people"])?;
    wait_until("the followers report their queries", || {
        let tag = &health(shop, &[])?["moving"];
        Ok((tag["queries"] == 4).then_some(()).ok_or(tag.to_string()))
    })?;
    health(shop, &["--check"])?;
    cluster.kill_coordinator(
        shop.client.status()?["leader"]
            .as_u64()
            .context("no leader")?,
    )?;
    let tag = &health(shop, &["moving", "--check"])?["moving"];
    assert_eq!(
        json!([tag["queries"], tag["unused"], tag["history"][0]["score"]]),
        json!([4, false, 100])
    );
    // The new leader alerts by itself, and only about the tag that is stale again.
    let sent = shop.hook.state().message_count;
    shop.run("tag rollback stale --version 1", &[])?;
    shop.wait_for_messages(sent + 1)?;
    assert_eq!(shop.take_addresses(), ["ann"]);
    Ok(())
}
