//! `tagma plan` tells whom a change moves, and `tagma apply --plan` does that or nothing.

use std::fs;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

use crate::shop::{Expected, define};

/// A tag as it is, `big` by another limit, and a new segment; told by kind, then as written.
const CHANGED: &str = "
segment: big
expr: total >= 500
---
segment: small
expr: NOT segment('big')
---
tag: total
kind: decimal(18,2)
level: derived
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
";

#[test]
fn a_plan_tells_whom_a_change_moves_and_is_applied_as_it_was_shown() -> Result<()> {
    let server = Server::start()?;
    define(server.client(), server.folder())?;
    let client = server.client();
    let documents = server.file("changed.yaml", CHANGED)?;
    let plan = server.folder().join("plan.json");
    let plan = plan.to_string_lossy();

    let regular = client.count("regular AND segment('big')")?;
    let people = Expected::after(0).people();
    let planned = client.ask(&["plan", "-f", &documents, "--out", &plan, "--sample", "3"])?;
    let changes = planned["changes"].as_array().context("changes")?;
    let of = |key| changes.iter().map(|c| c[key].clone()).collect::<Vec<_>>();
    assert_eq!(of("change"), ["unchanged", "changed", "added"]);
    assert_eq!(changes[1]["used_by"], json!(["big_regular", "small"]));
    let key = json!([{"key": "expr", "before": "total >= 1000", "after": "total >= 500"}]);
    assert_eq!(changes[1]["keys"], key);

    let [before, after] = [
        client.count("total >= 1000")?,
        client.count("total >= 500")?,
    ];
    let later = client.count("regular AND total >= 500")?;
    let sizes = |name: &str| effect(&planned, name);
    assert_eq!(
        sizes("big")?,
        [json!(before), json!(after), json!(after - before), json!(0)]
    );
    let moved = [
        json!(regular),
        json!(later),
        json!(later - regular),
        json!(0),
    ];
    assert_eq!(
        sizes("big_regular")?,
        moved,
        "through the segment that it names"
    );
    let small = people - after;
    assert_eq!(
        sizes("small")?,
        [json!(null), json!(small), json!(small), json!(0)]
    );
    assert_eq!(planned["population"], people);
    check_sample(client, &planned["segments"][0]["entered_sample"])?;
    check_values(client, &planned["segments"][0]["entered_values"])?;

    assert_eq!(
        client.count("segment('big')")?,
        before,
        "nothing has changed yet"
    );
    client.ask(&["apply", "--plan", &plan])?;
    assert_eq!(client.count("segment('big')")?, after);
    as_it_was(client, &planned)?;
    let refused = client.refused(&["apply", "--plan", &plan])?;
    assert_eq!(refused.kind, "conflict");
    assert!(
        refused.message.contains("plan again"),
        "{}",
        refused.message
    );
    Ok(())
}

/// Everybody named as coming into `big` is between the two limits.
fn check_sample(client: &Client, entered: &Value) -> Result<()> {
    let entered = entered.as_array().context("a sample")?;
    assert_eq!(entered.len(), 3);
    for person in entered {
        let person = format!("oneid:{person}");
        let between = "total < 1000 AND total >= 500";
        let asked = client.ask(&["contains", between, "--person", &person])?;
        assert_eq!(asked["contains"], true, "{person}");
    }
    Ok(())
}

/// What tells those who come into `big` from everybody is what the index of the same set says.
fn check_values(client: &Client, entered: &Value) -> Result<()> {
    let between = "total < 1000 AND total >= 500";
    let found = client.ask(&["tgi", "--in", between])?;
    let expected = found["values"].as_array().context("values")?;
    // A plan tells what they are, not what they are not.
    let expected = expected
        .iter()
        .filter(|value| value["tgi"].as_f64() > Some(100.0));
    let entered = entered.as_array().context("values")?;
    assert!(!entered.is_empty());
    for (value, expected) in entered.iter().zip(expected) {
        for key in ["tag", "value", "tgi"] {
            assert_eq!(value[key], expected[key], "{value}");
        }
        assert_eq!(value["people"], expected["target"], "{value}");
    }
    Ok(())
}

#[test]
fn a_plan_that_empties_a_segment_in_use_says_so_and_a_wrong_one_is_refused() -> Result<()> {
    let server = Server::start()?;
    define(server.client(), server.folder())?;
    let path = server.folder().join("a.yaml");
    let plan = |text: &str| -> Result<Vec<String>> {
        fs::write(&path, text)?;
        Ok(["plan", "-f", &path.to_string_lossy()]
            .map(str::to_owned)
            .to_vec())
    };
    let arguments = plan("segment: big\nexpr: total < 0\n")?;
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let planned = server.client().ask(&arguments)?;
    let warnings = planned["warnings"].to_string();
    for segment in ["big", "big_regular"] {
        let told = format!("segment `{segment}` would be empty: it currently has");
        assert!(warnings.contains(&told), "{warnings}");
    }
    let rules = "tag: size\nkind: category\nrules:\n- when: segment('big')\n  value: big\n";
    fs::write(&path, rules)?;
    server
        .client()
        .ask(&["apply", "-f", &path.to_string_lossy()])?;
    let arguments = plan(&format!("# The same, a line further down.\n{rules}"))?;
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let planned = server.client().ask(&arguments)?;
    assert_eq!(planned["changes"][0]["change"], "unchanged", "{planned}");
    for (text, expected) in [
        (
            "segment: big\nexpr: top(total, n => 3)\n",
            "these documents would break tag `size`",
        ),
        ("segment: big\nexpr: totl > 3\n", "did you mean `total`"),
        (
            "segment: big\nexpr: segment('big_regular')\n",
            "refers to itself: big → big_regular → big",
        ),
        (
            "tag: total\nkind: int\nsql: SELECT oneid, 1 AS value FROM orders\n",
            "use a new tag name",
        ),
    ] {
        let arguments = plan(text)?;
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        server.client().fails_with(&arguments, expected)?;
    }
    Ok(())
}

/// What is left of the shop's definitions.
const WHOLE: &str = "
tag: total
kind: decimal(18,2)
level: derived
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
---
segment: big
expr: total >= 1000
";

#[test]
fn what_no_document_defines_is_deleted_by_prune_unless_something_reads_it() -> Result<()> {
    let server = Server::start()?;
    define(server.client(), server.folder())?;
    let client = server.client();
    let path = server.folder().join("whole.yaml");
    let file = path.to_string_lossy();
    fs::write(&path, "segment: big\nexpr: total >= 1000\n")?;
    for verb in ["plan", "apply"] {
        let refused = client.refused(&[verb, "-f", &file, "--prune"])?;
        let told = "no document defines tag `total`, which pruning would remove";
        assert!(refused.message.contains(told), "{}", refused.message);
    }

    fs::write(&path, WHOLE)?;
    let plan = server.folder().join("prune.json");
    let plan = plan.to_string_lossy();
    let planned = client.ask(&["plan", "-f", &file, "--prune", "--out", &plan])?;
    let changes = planned["changes"].as_array().context("changes")?;
    let removed = changes.iter().filter(|c| c["change"] == "removed");
    let removed: Vec<Value> = removed.map(|c| c["name"].clone()).collect();
    assert_eq!(removed, ["city", "frequency", "regular", "big_regular"]);
    let breaking = planned["breaking"].as_array().context("breaking")?;
    assert_eq!(breaking.len(), 4, "{planned}");
    let both = ["segment('big')", "segment('big_regular')"];
    let [big, gone] = both.map(|expr| client.count(expr));
    let (big, gone) = (big?, gone?);
    let expected = [json!(gone), json!(0), json!(0), json!(gone)];
    assert_eq!(effect(&planned, "big_regular")?, expected);

    client.ask(&["apply", "--plan", &plan])?;
    assert_eq!(
        client.count("segment('big')")?,
        big,
        "what is defined stays"
    );
    for expr in ["regular", "segment('big_regular')"] {
        assert_eq!(client.refused(&["count", expr])?.kind, "invalid", "{expr}");
    }
    let again = client.ask(&["plan", "-f", &file, "--prune"])?;
    assert_eq!(again["breaking"], json!([]), "{again}");
    Ok(())
}

/// At the plan's index a person is told by the definitions of then: there is no `small` yet.
fn as_it_was(client: &Client, planned: &Value) -> Result<()> {
    let index = planned["index"].to_string();
    let entered = &planned["segments"][0]["entered_sample"][0];
    let person = format!("oneid:{entered}");
    let profile = client.ask(&["profile", &person, "--at", &index])?;
    assert_eq!(profile["index"], planned["index"], "{profile}");
    let big = [
        "explain",
        "segment('big')",
        "--person",
        &person,
        "--at",
        &index,
    ];
    let explained = client.ask(&big)?;
    assert_eq!(
        explained["leaves"][1]["expr"], "total >= 1000",
        "{explained}"
    );
    Ok(())
}

/// Size before and after, who enters, who leaves.
fn effect(planned: &Value, name: &str) -> Result<[Value; 4]> {
    let segments = planned["segments"].as_array().context("segments")?;
    let effect = segments.iter().find(|segment| segment["name"] == name);
    let effect = effect.with_context(|| format!("{name} is not in {planned}"))?;
    Ok(["before", "after", "entered", "left"].map(|key| effect[key].clone()))
}

const SIZES: &str = "
tag: size
kind: category
rules:
- {when: total >= 1000, value: big}
- {when: total >= 500, value: middle}
---
segment: middles
expr: size = 'middle'
---
segment: others
expr: size IS NULL AND NOT segment('middles')
---
template: everybody
priority: 1
sections: [{heading: All, segments: [others]}]
";

const OTHER_SIZES: &str = "
tag: size
kind: category
rules:
- {when: total >= 800, value: big}
- {when: total >= 300, value: middle}
";

const OTHER_TOTAL: &str = "
tag: total
kind: decimal(18,2)
level: derived
sql: SELECT oneid, sum(amount) * 2 AS value FROM orders GROUP BY oneid
";

#[test]
fn a_plan_tells_what_the_next_run_of_a_tag_does_to_segments_where_that_is_known() -> Result<()> {
    let server = Server::start()?;
    define(server.client(), server.folder())?;
    let client = server.client();
    let path = server.folder().join("sizes.yaml");
    let file = path.to_string_lossy();
    fs::write(&path, SIZES)?;
    client.ask(&["apply", "-f", &file])?;
    client.ask(&["tag", "run", "size"])?;

    fs::write(&path, OTHER_SIZES)?;
    let planned = client.ask(&["plan", "-f", &file])?;
    let reader = |document, name| json!({"document": document, "name": name});
    let readers = [
        reader("segment", "middles"),
        reader("segment", "others"),
        reader("template", "everybody"),
    ];
    assert_eq!(planned["changes"][0]["readers"], json!(readers));
    assert_eq!(planned["segments"][0]["awaited_tags"], json!(["size"]));
    let foretold = ["middles", "others"].map(|name| effect(&planned, name));
    client.ask(&["apply", "-f", &file])?;
    client.ask(&["tag", "run", "size"])?;
    for (name, foretold) in ["middles", "others"].into_iter().zip(foretold) {
        let [before, after, entered, left] = foretold?;
        let now = client.count(&format!("segment('{name}')"))?;
        assert_eq!(after, json!(now), "{name}");
        assert_ne!(before, after, "{name}");
        let [before, entered, left] = [before, entered, left].map(|n| n.as_u64());
        assert_eq!(
            before.zip(entered).map(|(a, b)| a + b),
            left.map(|n| n + now)
        );
    }

    fs::write(&path, OTHER_TOTAL)?;
    let planned = client.ask(&["plan", "-f", &file])?;
    let readers = planned["changes"][0]["readers"].to_string();
    assert!(
        readers.contains("size") && readers.contains("big_regular"),
        "{readers}"
    );
    let segments = planned["segments"].as_array().context("segments")?;
    assert_eq!(segments.len(), 4, "{planned}");
    for segment in segments {
        assert_eq!(segment["unknown_tags"], json!(["total"]), "{segment}");
    }
    Ok(())
}

#[test]
fn hundreds_of_errors_are_reported_as_errors() -> Result<()> {
    let server = Server::start()?;
    let path = server.folder().join("segments.yaml");
    let file = path.to_string_lossy();
    // The first cannot be parsed, and the second names an unknown tag.
    for expr in ["age >", "会员等级 = 1"] {
        let segments = (0..600).map(|number| format!("segment: s{number}\nexpr: {expr}\n"));
        fs::write(&path, Vec::from_iter(segments).join("---\n"))?;
        for command in ["plan", "apply"] {
            let refused = server.client().refused(&[command, "-f", &file])?;
            assert_eq!(refused.kind, "invalid", "{command}: {refused:?}");
            assert!(refused.message.lines().count() > 10, "{refused:?}");
        }
    }
    Ok(())
}
