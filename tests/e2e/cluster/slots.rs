//! Slots through a follower: saving, deciding, and recording across a change of leader.

use std::fs;

use anyhow::{Context, Result};
use serde_json::json;
use tagma_proto::{
    channel::connect,
    pb::slot::v1::{
        DecideRequest, Decision, RecordSlotEventsRequest, SaveSlotRequest, Slot, SlotEvent,
        slot_service_client::SlotServiceClient,
    },
};
use tagma_tests::harness::{Client, Cluster, wait_until};
use tokio::runtime::Runtime;
use tonic::{Code, Status};

const DOCUMENTS: &str = "
{identifier: member_no, normalize: none}
---
{table: members, kind: attributes, identifiers: {member_no: member_no}, columns: {n: int}}
---
{tag: n, kind: int, source: members.n}
---
{segment: refusers, expr: n = 3}
---
{slot: from_file, offers: [{name: a, audience: n > 0}]}
";

/// An app's server that calls one coordinator.
struct App {
    runtime: Runtime,
    endpoint: String,
}

impl App {
    fn save(&self, name: &str, audience: &str, revision: u64) -> Result<Slot> {
        let _entered = self.runtime.enter();
        let mut client = SlotServiceClient::new(connect(&self.endpoint)?);
        let offer = json!({"name": "gift", "audience": audience, "content": {"text": "{{ n }}"}});
        let json = json!({"slot": name, "offers": [offer], "default": {"text": "New"}}).to_string();
        let saved = client.save_slot(SaveSlotRequest { json, revision });
        let saved = self.runtime.block_on(saved)?.into_inner();
        saved.slot.context("no slot")
    }

    /// Waits until the slot `home` has this text for a member.
    fn expect_text(&self, member: &str, text: &str) -> Result<Decision> {
        let _entered = self.runtime.enter();
        let mut client = SlotServiceClient::new(connect(&self.endpoint)?);
        let request = DecideRequest {
            person: format!("member_no:{member}"),
            slots: vec!["home".to_owned()],
        };
        wait_until(&format!("{member} sees {text}"), || {
            let decided = self.runtime.block_on(client.decide(request.clone()));
            let decided = decided.map(|response| response.into_inner().decisions.remove(0));
            Ok(match decided {
                Ok(decision) if decision.content["text"] == text => Ok(decision),
                other => Err(format!("{other:?}")),
            })
        })
    }

    /// Retries until there is a leader.
    fn record(&self, kind: &str, decision: &Decision) -> Result<String> {
        let _entered = self.runtime.enter();
        let mut client = SlotServiceClient::new(connect(&self.endpoint)?);
        let events = vec![SlotEvent {
            token: decision.token.clone(),
            kind: kind.to_owned(),
        }];
        let request = RecordSlotEventsRequest { events };
        wait_until("the event has a result", || {
            let recorded = client.record_slot_events(request.clone());
            let recorded = self.runtime.block_on(recorded);
            let result = recorded.map(|response| response.into_inner().results.remove(0));
            Ok(result.map_err(|status| status.to_string()))
        })
    }
}

fn with_file(client: &Client, command: &[&str], suffix: &str, text: &str) -> Result<()> {
    let file = tempfile::Builder::new().suffix(suffix).tempfile()?;
    fs::write(&file, text)?;
    let path = file.path().to_string_lossy();
    let mut arguments = command.to_vec();
    arguments.push(&path);
    client.until_done(&arguments).map(drop)
}

#[test]
fn a_follower_saves_decides_and_counts_a_token_once_across_leaders() -> Result<()> {
    let mut cluster = Cluster::start(3, 1)?;
    let client = cluster.client().clone();
    with_file(&client, &["apply", "-f"], ".yaml", DOCUMENTS)?;
    let members = "member_no,n\nM1,1\nM2,2\nM3,3\n";
    with_file(&client, &["load", "--table", "members"], ".csv", members)?;
    client.until_done(&["tag", "run"])?;
    let leader = client.status()?["leader"].as_u64().context("no leader")?;
    let app = App {
        runtime: Runtime::new()?,
        endpoint: cluster.client_of(leader % 3 + 1)?.endpoint().to_owned(),
    };

    let first = app.save("home", "n >= 2", 0)?;
    assert_eq!(first.origin, "console");
    app.expect_text("M2", "2")?;
    app.expect_text("M1", "New")?;
    let second = app.save("home", "n >= 1", first.revision)?;
    for (name, audience, revision, cause) in [
        ("home", "n >= 3", 0, "already exists"),
        ("home", "n >= 3", first.revision, "has changed"),
        ("from_file", "n >= 3", 0, "already exists"),
        ("home", "spnet > 1", second.revision, "spnet"),
    ] {
        let error = app.save(name, audience, revision).expect_err(cause);
        let status = error.downcast_ref::<Status>().context("no status")?;
        assert!(status.message().contains(cause), "{status}");
        assert_eq!(status.code() == Code::InvalidArgument, cause == "spnet");
    }
    let decision = app.expect_text("M1", "1")?;

    app.expect_text("M3", "3")?;
    client.until_done(&["privacy", "derive", "personalization", "refusers"])?;
    let refused = app.expect_text("M3", "New")?;
    assert_eq!(app.record("impression", &refused)?, "ignored");
    app.expect_text("M2", "2")?;

    assert_eq!(app.record("impression", &decision)?, "recorded");
    cluster.kill_coordinator(leader)?;
    assert_eq!(app.record("impression", &decision)?, "repeated");
    app.record("click", &decision)?;
    // Rows are written in order, so a second impression would precede the click.
    wait_until("the report has the click", || {
        let report = client.until_done(&["slot", "report", "home"])?;
        let total = &report["total"];
        let is_complete = total["clicks"] == 1 && total["impressions"] == 1;
        Ok(is_complete.then_some(()).ok_or(report.to_string()))
    })
}
