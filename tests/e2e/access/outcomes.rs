//! Outcome rows are as confidential as their campaign or delivery, on every path that reads them.

use anyhow::{Context, Result};
use arrow::array::RecordBatch;
use arrow_flight::sql::client::FlightSqlServiceClient;
use futures::TryStreamExt;
use serde_json::json;
use tagma_proto::channel::connect;

use super::{
    marked::{PEOPLE, Shop},
    store::{RAW_PHONE, Session},
};

const DENIED: &str = "permission_denied";

/// The people of the restricted campaign.
const RESTRICTED: u64 = PEOPLE / 3;

/// True for exactly these people, without naming the campaign.
const ENTERED_TWICE: &str = "(SELECT count(*) FROM delivery_outcomes WHERE event = 'entered') = 2";

const TAGS: &str = "
tag: entries
kind: int
sql: SELECT oneid, count(*) AS value FROM delivery_outcomes WHERE event = 'entered' GROUP BY 1
---
tag: all_entries
kind: int
sensitivity: restricted
sql: SELECT oneid, count(*) AS value FROM delivery_outcomes WHERE event = 'entered' GROUP BY 1
---
tag: named
kind: int
sql: >-
  SELECT oneid, count(*) AS value FROM delivery_outcomes
  WHERE campaign = 'mk3_campaign' GROUP BY 1
---
tag: global
kind: int
sql: >-
  SELECT oneid, count(*) + 0 * (SELECT count(*) FROM delivery_outcomes) AS value
  FROM delivery_outcomes WHERE event = 'entered' GROUP BY 1
---
tag: ruled
kind: int
rules: [{when: segment('twice'), value: 2}]
---
segment: twice
expr: (SELECT count(*) FROM delivery_outcomes WHERE event = 'entered') = 2
";

fn count(session: &Session, expr: &str) -> Result<u64> {
    let counted = session.ask(&["count", expr, "--linearizable"])?;
    counted["count"].as_u64().context("no count")
}

fn rows(condition: &str) -> String {
    format!("EXISTS (SELECT 1 FROM delivery_outcomes WHERE {condition})")
}

fn is_listed(session: &Session, kind: &str, name: &str) -> Result<bool> {
    let listed = session.ask(&[kind, "list"])?.to_string();
    Ok(listed.contains(&format!("\"{name}\"")))
}

async fn queries_omit_hidden_rows(shop: &Shop, analyst: &Session) -> Result<()> {
    let entered = "delivery_outcomes, event = 'entered', event = 'entered'";
    let funnel = "funnel_step(86400, delivery_outcomes, event = 'entered', layer = 'mk3_value')";
    for (expr, all, ordinary) in [
        (rows("campaign = 'mk1_campaign'"), PEOPLE, PEOPLE),
        (rows("campaign = 'mk3_campaign'"), RESTRICTED, 0),
        (rows("variant LIKE 'mk3%'"), RESTRICTED, 0),
        (rows("layer = 'mk3_value'"), RESTRICTED, 0),
        (rows("campaign IS NULL"), 2, 0),
        (ENTERED_TWICE.to_owned(), RESTRICTED, 0),
        (format!("{funnel} = 2"), RESTRICTED, 0),
        (format!("sequence('(?1).*(?2)', {entered})"), RESTRICTED, 0),
    ] {
        let counts = (count(&shop.store.admin, &expr)?, count(analyst, &expr)?);
        assert_eq!(counts, (all, ordinary), "{expr}");
    }
    let sql = "SELECT count(*) AS n FROM delivery_outcomes WHERE event = 'entered'";
    assert_eq!(analyst.ask(&["sql", sql])?["rows"], json!([{"n": PEOPLE}]));
    let mut driver = FlightSqlServiceClient::new(connect(&analyst.endpoint)?);
    driver.set_token(analyst.token.clone());
    let info = driver
        .execute(sql.replace("count(*) AS n", "*"), None)
        .await?;
    let ticket = info.endpoint[0].ticket.clone().context("no ticket")?;
    let batches: Vec<RecordBatch> = driver.do_get(ticket).await?.try_collect().await?;
    assert_eq!(
        batches.iter().map(RecordBatch::num_rows).sum::<usize>() as u64,
        PEOPLE
    );
    Ok(())
}

fn stored_results_inherit(shop: &Shop, analyst: &Session) -> Result<()> {
    let admin = &shop.store.admin;
    let applied = shop.apply(TAGS)?;
    assert!(
        applied.contains("tag `entries` omits the outcome rows"),
        "{applied}"
    );
    assert!(!applied.contains("`all_entries` omits") && !applied.contains("`named` omits"));
    admin.ask(&["tag", "run"])?;
    for (expr, expected) in [
        ("entries = 1", PEOPLE),
        ("global = 1", PEOPLE),
        ("ruled = 2", 0),
    ] {
        assert_eq!(count(analyst, expr)?, expected, "{expr}");
    }
    for expr in ["all_entries = 2", "named > 0"] {
        assert_eq!(count(admin, expr)?, RESTRICTED, "{expr}");
        assert!(analyst.run(&["count", expr])?.error.is_some(), "{expr}");
    }
    for (name, expr, is_visible) in [
        ("of_all", ENTERED_TWICE.to_owned(), false),
        (
            "of_ordinary",
            rows("campaign = 'mk1_campaign' AND step = 1"),
            true,
        ),
    ] {
        admin.ask(&["segment", "freeze", &expr, "--as", name])?;
        assert_eq!(is_listed(analyst, "list", name)?, is_visible, "{name}");
        let id = shop.deliver(&format!("n = 0 AND {expr}"))?;
        shop.await_rows(&format!("delivery = '{id}' AND event = 'delivered'"), 1)?;
        let seen = count(analyst, &rows(&format!("delivery = '{id}'")))?;
        assert_eq!(seen, u64::from(is_visible), "{name}");
        assert_eq!(is_listed(analyst, "delivery", &id)?, is_visible, "{name}");
    }
    let naming = rows("campaign = 'mk3_campaign'");
    analyst.fails(DENIED, &["segment", "save", "mine", &naming])?;
    analyst.fails(
        DENIED,
        &["deliver", &naming, "--channel=box", "--content=text=Hi"],
    )?;
    Ok(())
}

fn tasks_that_staff_cannot_see_cause_a_warning(shop: &Shop) -> Result<()> {
    for (audience, is_hidden) in [
        ("mk3_tag IS NOT NULL", true),
        (ENTERED_TWICE, true),
        ("mk1_tag IS NOT NULL", false),
    ] {
        let steps = json!([{"task": {"assignee": "store", "reason": "Call"}}]);
        let applied = shop.apply(&format!(
            "campaign: calls\naudience: \"{audience}\"\nstart: {{once: true}}\nsteps: {steps}\n"
        ))?;
        let warns = applied.contains("will not see the tasks");
        assert_eq!(warns, is_hidden, "{audience}: {applied}");
    }
    Ok(())
}

fn a_new_level_applies_at_once(shop: &Shop, analyst: &Session) -> Result<()> {
    let ordinary = rows("campaign = 'mk1_campaign'");
    let index = analyst.ask(&["count", "TRUE"])?["index"].to_string();
    let tag = "{tag: mk1_tag, source: members.mk1_column, sensitivity: LEVEL}";
    for (level, people) in [("sensitive", 0), ("internal", PEOPLE)] {
        shop.apply(&tag.replace("LEVEL", level))?;
        assert_eq!(count(analyst, &ordinary)?, people, "{level}");
        assert_eq!(
            analyst.ask(&["count", &ordinary, "--at", &index])?["count"],
            people
        );
        for (kind, name) in [("tag", "entries"), ("list", "of_ordinary")] {
            assert_eq!(
                is_listed(analyst, kind, name)?,
                people > 0,
                "{level}: {name}"
            );
        }
    }
    Ok(())
}

fn labels_outlive_their_definitions(shop: &mut Shop, analyst: &Session) -> Result<()> {
    let admin = shop.store.admin.clone();
    for campaign in ["mk1_campaign", "mk3_campaign"] {
        admin.ask(&["campaign", "end", campaign])?;
        admin.ask(&["delete", "campaign", campaign])?;
    }
    shop.store.server.relaunch(None)?;
    tagma_tests::harness::wait_until("the server answers", || {
        Ok(count(&admin, "TRUE").map_err(|error| error.to_string()))
    })?;
    assert_eq!(count(analyst, &rows("campaign = 'mk1_campaign'"))?, PEOPLE);
    assert_eq!(count(analyst, &rows("campaign <> 'mk1_campaign'"))?, 0);
    for (campaign, steps) in [("mk1_campaign", 1), ("mk3_campaign", 0)] {
        let listed = analyst.ask(&["delivery", "list", "--campaign", campaign])?;
        assert_eq!(listed["deliveries"].as_array().map(Vec::len), Some(steps));
    }
    let again = "{campaign: mk3_campaign, audience: n = 1, start: {once: true}, steps: [wait: 1d]}";
    let file = shop.store.file("again.yaml", again)?;
    analyst.fails(DENIED, &["apply", "-f", &file]).map(drop)
}

async fn a_test_send_hides_consent_from_a_row_scope(shop: &Shop) -> Result<()> {
    let scoped = shop
        .store
        .session(&["--role", "marketer", "--scope", "store = 'north'"])?;
    let [opted_out, other] = [1, 3].map(|n| format!("{RAW_PHONE}{n:04}"));
    shop.store
        .admin
        .ask(&["consent", "set", "box", "opted_out", &opted_out])?;
    let json = json!({"channel": "box", "content": {"text": "Hi"}}).to_string();
    let [opted_out, other] = [opted_out, other].map(|to| json!({"json": json, "address": to}));
    let send = |session, request| shop.call(session, "Delivery/SendTest", request);
    let (one, another) = futures::try_join!(send(&scoped, &opted_out), send(&scoped, &other))?;
    assert!(one.0 && one == another, "{one:?}, {another:?}");
    let (_, response) = send(&shop.store.admin, &opted_out).await?;
    assert!(response.contains("opted_out"), "{response}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn outcome_rows_inherit_the_sensitivity_of_their_source() -> Result<()> {
    // Some rows are read from runs with a timeline index here, and from memory in `narrower`.
    let mut shop = Shop::open(&["--flush-rows", "50"])?;
    let analyst = shop
        .store
        .session(&["--role", "marketer", "--permit", "sql"])?;
    queries_omit_hidden_rows(&shop, &analyst).await?;
    stored_results_inherit(&shop, &analyst)?;
    tasks_that_staff_cannot_see_cause_a_warning(&shop)?;
    a_new_level_applies_at_once(&shop, &analyst)?;
    a_test_send_hides_consent_from_a_row_scope(&shop).await?;
    labels_outlive_their_definitions(&mut shop, &analyst)
}
