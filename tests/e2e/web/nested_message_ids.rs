//! The message IDs of a marketer's mistakes, of warnings and of stored explanations, as they arrive
//! through the HTTP API of a coordinator that is not the leader.

use std::fs;

use anyhow::{Context, Result};
use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use tagma_tests::harness::Cluster;

use super::client::Browser;

const ORDERS: &str = "phone,amount\n13800138001,10\n13800138002,20\n13800138003,many\n\
                      138****8004,40\n,50\n13800138005,60,extra\n";

const DEFINITIONS: &str = "
identifier: phone
normalize: phone
region: CN
---
table: orders
kind: events
identifiers: {phone: phone}
columns: {amount: int}
---
tag: spend
kind: int
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
---
tag: checked
kind: int
sql: SELECT oneid, max(amount) AS value FROM orders GROUP BY oneid
tests: [{range: {max: 15}}]
---
tag: doubled
kind: int
sql: SELECT oneid, unnest([amount, amount + 1]) AS value FROM orders
---
channel: sandbox
kind: sandbox
";

#[tokio::test(flavor = "multi_thread")]
async fn message_ids_survive_nesting_storage_and_forwarding() -> Result<()> {
    let mut cluster = Cluster::start(3, 1)?;
    let folder = cluster.folder().to_owned();
    let (definitions, orders) = (folder.join("all.yaml"), folder.join("orders.csv"));
    fs::write(&definitions, DEFINITIONS)?;
    fs::write(&orders, ORDERS)?;
    let client = cluster.client();
    client.ask(&["apply", "-f", &definitions.to_string_lossy()])?;
    client.load_even_if_rejected(&["load", &orders.to_string_lossy(), "--table=orders"])?;
    client.ask(&["tag", "run", "spend"])?;

    let leader = client.status()?["leader"].as_u64().context("no leader")?;
    let follower = cluster.names()[leader as usize % 3].clone();
    let api = &mut Api(Browser::of(cluster.process(&follower)?)?);
    api.catch_up().await?;

    rejected_rows(api).await?;
    failed_tags(api).await?;
    upload_notes(api).await?;
    warnings(api).await?;
    definitions_and_people(api).await?;
    messaging(api).await
}

struct Api(Browser);

impl Api {
    async fn call(&mut self, method: &str, body: Value) -> Result<Value> {
        self.0.call(&format!("/api/tagma.{method}"), body).await
    }

    /// Waits until this coordinator has applied every acknowledged change.
    async fn catch_up(&mut self) -> Result<()> {
        let latest = json!({"expr": "TRUE", "at": {"linearizable": true}});
        self.call("segment.v1.SegmentService/Count", latest)
            .await
            .map(drop)
    }

    /// Asserts that each request fails with the diagnostic beside it.
    async fn rejects(&mut self, method: &str, cases: &[(Value, &str)]) -> Result<()> {
        for (body, expected) in cases {
            let path = format!("/api/tagma.{method}");
            let reply = self.0.post(&path, body.clone()).await?.json()?;
            let found = outline(&reply["details"][0]["debug"]["diagnostic"]);
            assert_eq!(found, *expected, "{method} {body}: {reply}");
        }
        Ok(())
    }
}

/// A diagnostic's ID, followed by those of its nested messages in parentheses.
fn outline(diagnostic: &Value) -> String {
    let id = diagnostic["id"].as_str().unwrap_or("no ID");
    let mut nested = Vec::from_iter(diagnostic["nested"].as_object().into_iter().flatten());
    nested.sort_by_key(|(name, _)| *name);
    let nested = Vec::from_iter(nested.into_iter().map(|(_, inner)| outline(inner)));
    if nested.is_empty() {
        id.to_owned()
    } else {
        format!("{id}({})", nested.join(", "))
    }
}

fn outlines(items: &Value, diagnostic: fn(&Value) -> &Value) -> Vec<String> {
    let items = items.as_array().into_iter().flatten();
    items.map(|item| outline(diagnostic(item))).collect()
}

fn document(keys: Value) -> Value {
    json!({"json": keys.to_string()})
}

async fn rejected_rows(api: &mut Api) -> Result<()> {
    const LIST: &str = "ingest.v1.DeadLetterService/ListDeadLetters";
    let letters = &api.call(LIST, json!({})).await?["letters"];
    let expected = [
        "row_invalid_value(bad_value(not_an_integer))",
        "row_unusable_identifier(bad_value(masked_identifier))",
        "row_no_identifier",
        "row_field_count",
    ];
    assert_eq!(
        outlines(letters, |letter| &letter["reasonDetail"]),
        expected
    );
    assert_eq!(
        letters[0]["reason"],
        "column `amount`: `many` is not a 64-bit integer"
    );
    assert_eq!(letters[0]["reasonDetail"]["arguments"]["column"], "amount");
    // The text filter must not see the stored diagnostic.
    for (filter, found) in [
        (json!({"reasonId": "row_no_identifier"}), &expected[2..3]),
        (
            json!({"reasonId": "row_no_identifier", "reason": "masked"}),
            &[],
        ),
        (json!({"reason": "MASKED"}), &expected[1..2]),
        (json!({"reason": "arguments"}), &[]),
    ] {
        let letters = &api.call(LIST, filter).await?["letters"];
        assert_eq!(outlines(letters, |letter| &letter["reasonDetail"]), found);
    }
    Ok(())
}

async fn failed_tags(api: &mut Api) -> Result<()> {
    const RUN: &str = "tag.v1.TagService/Run";
    const SHOW: &str = "tag.v1.TagService/Show";
    api.call(RUN, json!({"names": ["checked"]})).await?;
    api.rejects(RUN, &[(json!({"names": ["doubled"]}), "tag_two_values")])
        .await?;
    api.catch_up().await?;
    let shown = api.call(SHOW, json!({"name": "checked"})).await?;
    let test = &shown["failures"][0]["tests"][0];
    assert_eq!(
        test["found"],
        "1 of 2 values are out of range: the minimum is 10 and the maximum is 20"
    );
    assert_eq!(outline(&test["foundDetail"]), "test_out_of_range");
    let shown = api.call(SHOW, json!({"name": "doubled"})).await?;
    let failure = &shown["failures"][0];
    assert_eq!(
        outline(&failure["errorDetail"]),
        "tag_two_values",
        "{shown}"
    );
    let english = failure["error"].as_str().context("no error")?;
    assert!(!english.contains('\u{1f}'), "{english}");
    Ok(())
}

async fn upload_notes(api: &mut Api) -> Result<()> {
    let data = "phone,day\n13800138001,25/03/2026\n13800138002,26/03/2026\nTotal,\n";
    let announced = json!({"file": "days.csv", "sizeBytes": data.len()});
    let created = api
        .call("ingest.v1.UploadService/CreateUpload", announced)
        .await?;
    let id = &created["upload"]["id"];
    let early = [(json!({"id": id}), "upload_incomplete")];
    api.rejects("ingest.v1.UploadService/PreviewUpload", &early)
        .await?;
    let part = json!({"id": id, "data": STANDARD.encode(data)});
    api.call("ingest.v1.UploadService/PutUploadPart", part)
        .await?;
    let preview = api
        .call("ingest.v1.UploadService/PreviewUpload", json!({"id": id}))
        .await?;
    let notes = outlines(&preview["noteDetails"], |note| note);
    assert_eq!(
        notes,
        ["skipped_footer", "column_note(date_order)"],
        "{preview}"
    );
    Ok(())
}

async fn warnings(api: &mut Api) -> Result<()> {
    let sql = "SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid";
    let copy = document(json!({"tag": "copy", "kind": "int", "sql": sql}));
    let plan = api
        .call("catalog.v1.CatalogService/Plan", json!({"edits": [copy]}))
        .await?;
    assert_eq!(
        outlines(&plan["warningDetails"], |warning| warning),
        ["same_definition"]
    );
    Ok(())
}

async fn definitions_and_people(api: &mut Api) -> Result<()> {
    let segment = |name: &str| document(json!({"segment": name, "expr": "missing > 1"}));
    let text = "{tag: spend, kind: bool, sql: 'SELECT oneid, true AS value FROM people'}";
    let other_kind = json!({"name": "t.yaml", "text": text});
    let applied = [
        (json!({"edits": [segment("a")]}), "unknown_name"),
        (
            json!({"edits": [segment("a"), segment("b")]}),
            "list(in_definition(unknown_name), in_definition(unknown_name))",
        ),
        (json!({"files": [other_kind]}), "tag_kind_changed"),
    ];
    api.rejects("catalog.v1.CatalogService/Apply", &applied)
        .await?;
    let same = json!({"person": "phone:13800138001", "otherPerson": "phone:13800138001"});
    let invalid = json!({"person": "phone:12", "otherPerson": "phone:13800138001"});
    let merged = [
        (same, "same_person"),
        (invalid, "unusable_identifier(invalid_phone)"),
    ];
    api.rejects("identity.v1.IdentityService/Merge", &merged)
        .await?;
    let manual = json!({"tag": "spend", "audience": "TRUE", "values": ["1"]});
    let hashes = "0".repeat(64);
    let partner =
        json!({"name": "p", "identifierType": "phone", "minGroupSize": 1, "hashes": hashes});
    for (method, body, expected) in [
        (
            "segment.v1.ListService/FreezeSegment",
            json!({"name": "a b", "expr": "TRUE"}),
            "invalid_name",
        ),
        (
            "segment.v1.ListService/DeleteList",
            json!({"name": "missing"}),
            "unknown_name",
        ),
        (
            "tag.v1.TagService/Rollback",
            json!({"name": "spend"}),
            "no_earlier_version",
        ),
        (
            "tag.v1.ManualTagService/SetManualValue",
            manual,
            "not_manual",
        ),
        (
            "insight.v1.PartnerService/ImportPartner",
            partner,
            "group_size_too_small",
        ),
        (
            "ingest.v1.IngestService/UndoLoad",
            json!({"producer": 99}),
            "unknown_name",
        ),
        (
            "access.v1.AccessService/ListTokens",
            json!({}),
            "no_authentication",
        ),
    ] {
        api.rejects(method, &[(body, expected)]).await?;
    }
    Ok(())
}

async fn messaging(api: &mut Api) -> Result<()> {
    let hours = json!({"from": "08:00", "to": "08:00"});
    let channels = [
        (
            document(json!({"channel": "sandbox", "kind": "sandbox"})),
            "maintained_in_repository",
        ),
        (
            document(json!({"channel": "c", "kind": "webhook"})),
            "in_definition(missing_key)",
        ),
        (
            document(json!({"channel": "c", "kind": "sandbox", "quiet_hours": hours})),
            "in_definition(invalid_quiet_hours)",
        ),
    ];
    api.rejects("delivery.v1.ChannelService/SaveChannel", &channels)
        .await?;
    let send = |channel: &str, text: &str| json!({"channel": channel, "content": {"text": text}});
    let delivery = |mut keys: Value, holdout: u32| {
        (keys["audience"], keys["holdout"]) = (json!("TRUE"), json!(holdout));
        document(keys)
    };
    let deliveries = [
        (delivery(send("missing", "Hi"), 10), "unknown_name"),
        (
            delivery(send("sandbox", "Hi {{ spend"), 10),
            "template_syntax",
        ),
        (delivery(send("sandbox", "Hi"), 100), "invalid_holdout"),
    ];
    api.rejects("delivery.v1.DeliveryService/PlanDelivery", &deliveries)
        .await?;

    const SAVE: &str = "delivery.v1.CampaignService/SaveCampaign";
    let campaign = |steps: Value| {
        document(
            json!({"campaign": "c", "audience": "TRUE", "start": {"once": true}, "steps": steps}),
        )
    };
    let task = json!([{"task": {"assignee": "spend", "reason": ""}}]);
    let campaigns = [
        (campaign(json!([])), "step_count"),
        (campaign(task), "in_step(task_incomplete)"),
    ];
    api.rejects(SAVE, &campaigns).await?;
    api.call(SAVE, campaign(json!([{"send": send("sandbox", "Hi")}])))
        .await?;
    let pause = [(json!({"name": "c", "action": "pause"}), "campaign_state")];
    api.rejects("delivery.v1.CampaignService/ControlCampaign", &pause)
        .await?;
    let report = [(json!({"campaign": "c"}), "draft_has_no_report")];
    api.rejects("delivery.v1.DeliveryService/GetReport", &report)
        .await
}
