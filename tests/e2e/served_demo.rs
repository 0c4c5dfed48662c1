//! `tagma up --demo` and `tagma demo load`: current dates, history, one installation, no mixing.

use std::fs;

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_tests::harness::{Server, wait_until};

const DEMO: [&str; 4] = [
    "--demo",
    "--demo-people=2000",
    "--demo-history-weeks=3",
    "--http=127.0.0.1:0",
];

/// Waits until the server's log has `text` that many times.
fn wait_for(server: &mut Server, text: &str, times: usize) -> Result<()> {
    wait_until(&format!("the server prints `{text}`"), || {
        server.process().check_running()?;
        let log = server.process().log();
        Ok((log.matches(text).count() >= times)
            .then_some(())
            .ok_or(log))
    })
}

fn visitors(server: &Server, condition: &str) -> Result<u64> {
    let expr = format!("EXISTS (SELECT 1 FROM visits WHERE {condition})");
    server.client().count(&expr)
}

/// The name and state of each background step, as the console receives them.
fn steps(server: &mut Server) -> Result<Vec<String>> {
    let log = server.process().log();
    let (_, rest) = log.rsplit_once("\nconsole: ").context("no console")?;
    let url = format!("{}/auth/session", rest.lines().next().unwrap_or_default());
    let body = tokio::runtime::Runtime::new()?.block_on(async {
        let client = crate::http_client::builder().no_proxy().build()?;
        client.get(url).send().await?.bytes().await
    })?;
    let session: Value = serde_json::from_slice(&body)?;
    let steps = session["demoSteps"].as_array().context("no steps")?;
    let text = |step: &Value| format!("{} {}", step["name"], step["state"]).replace('"', "");
    Ok(steps.iter().map(text).collect())
}

/// Figures of today, which the background steps must not change.
fn figures(server: &Server) -> Result<Vec<u64>> {
    let expressions = [
        "TRUE",
        "lifecycle = '活跃'",
        "previous(lifecycle) = '活跃'",
        "lifetime_value > 5000",
        "recency <= 7",
    ];
    let counts = expressions.map(|expr| server.client().count(expr));
    counts.into_iter().collect()
}

/// Checks that the person whom the console lists first, by OneID, has purchases.
fn check_first_customer(server: &Server) -> Result<()> {
    let sql = "SELECT lifetime_value IS NOT NULL AS has_bought FROM people ORDER BY oneid LIMIT 1";
    let answer = server.client().ask(&["sql", sql])?;
    assert_eq!(answer["rows"][0]["has_bought"], true, "{answer}");
    Ok(())
}

/// Installs the demo despite two interruptions, a failing step and a user's deletion.
fn install_with_obstacles(server: &mut Server) -> Result<()> {
    wait_for(server, "(part 2 of 4)", 1)?;
    // A file in the place of its directory fails the replay of the history.
    let scratch = server.data().join("demo-history");
    fs::write(&scratch, "")?;
    server.relaunch(None)?;
    wait_for(server, "demo: adding the campaigns", 1)?;
    assert!(server.process().log().contains("\nready: "));
    let at_opening = figures(server)?;
    assert!(at_opening.iter().all(|count| *count > 0), "{at_opening:?}");
    check_first_customer(server)?;
    let delete = ["delete", "segment", "platform_to_wecom", "--yes"];
    server.client().ask(&delete)?;

    wait_for(server, "training the demo's predicted tags", 1)?;
    wait_for(server, "demo: incomplete", 1)?;
    let expected = [
        "campaigns done",
        "dashboards done",
        "history failed",
        "models done",
        "change done",
    ];
    assert_eq!(steps(server)?, expected);
    assert_eq!(figures(server)?, at_opening);

    fs::remove_file(&scratch)?;
    server.relaunch(None)?;
    wait_for(server, "(week 2 of 3)", 1)?;
    assert_eq!(figures(server)?, at_opening);
    server.restart()?;
    wait_for(server, "demo: complete", 1)?;
    assert_eq!(figures(server)?, at_opening);
    assert!(!scratch.exists());
    let segments = server.client().ask(&["segment", "list"])?.to_string();
    assert!(!segments.contains("platform_to_wecom"), "{segments}");
    // This segment reads a business event, whose version is a log index of each cluster.
    let trend = server.client().ask(&["trend", "segment", "keep_at_risk"])?;
    let points = trend["points"].as_array().context("points")?;
    assert_eq!(points.len(), 4, "{trend}");
    assert!(
        points.iter().all(|point| point["redefined"] != true),
        "{trend}"
    );
    Ok(())
}

fn loads(server: &Server) -> Result<Value> {
    Ok(server.client().ask(&["load", "list"])?["loads"].take())
}

/// Checks that each campaign has results, and that each number's expression selects its people.
fn check_campaigns(server: &Server) -> Result<()> {
    let client = server.client();
    for name in ["wake_up", "convert", "activate", "retain"] {
        let report = client.ask(&["campaign", "report", name])?;
        assert_eq!(report["simulated"], true);
        assert!(report["total"]["uplift"].is_object(), "{report}");
        assert!(report["total"]["revenue"].as_f64() > Some(0.0), "{report}");
        let rows = [
            &report["total"],
            &report["holdout"],
            &report["layers"][0],
            &report["variants"][0],
        ];
        let keys = ["people", "sent", "delivered", "converted"];
        for number in rows.iter().flat_map(|row| keys.map(|key| &row[key])) {
            let Some(expr) = number["expr"].as_str() else {
                continue;
            };
            wait_until("the expression selects the reported people", || {
                let count = client.count(expr)?;
                let is_equal = number["count"] == count;
                Ok(is_equal.then_some(()).ok_or(format!("{count}: {number}")))
            })?;
        }
    }
    let totals = client.ask(&["delivery", "totals"])?;
    assert!(totals["total"]["revenue"].as_f64() > Some(0.0), "{totals}");
    let sources = totals["sources"].as_array().context("no sources")?;
    for name in ["wake_up", "convert", "abandoned_booking", "birthday"] {
        let credited = sources.iter().find(|one| one["campaign"] == name);
        let own = client.ask(&["campaign", "report", name])?;
        assert_eq!(
            credited.context(name)?["revenue"].as_f64(),
            own["total"]["revenue"].as_f64(),
            "{name}"
        );
    }
    assert!(client.ask(&["task", "list"])?["total"].as_u64() > Some(0));
    Ok(())
}

/// Checks that both journeys have sent coupons, and have clicks, costs and revenue.
fn check_journeys(server: &Server) -> Result<()> {
    let client = server.client();
    for name in ["abandoned_booking", "birthday"] {
        let report = client.ask(&["campaign", "report", name])?;
        let total = &report["total"];
        assert!(total["revenue"].as_f64() > Some(0.0), "{report}");
        assert!(total["cost"].as_f64() > Some(0.0), "{report}");
        let clicks = client.count(total["clicked"]["expr"].as_str().context("no clicks")?)?;
        assert!(
            clicks > 0 && total["clicked"]["count"] == clicks,
            "{report}"
        );
    }
    let pools = client.ask(&["coupon", "list"])?;
    let issued = [0, 1].map(|index| pools["pools"][index]["issued"].as_u64());
    assert!(issued.iter().all(|codes| *codes > Some(0)), "{pools}");
    let preview = client.ask(&[
        "message",
        "preview",
        "booking_offer",
        "--channel=simulated_sms",
    ])?;
    assert_eq!(preview["sms"]["parts"], 2, "{preview}");
    Ok(())
}

/// Checks that each offer of the home page has people.
fn check_slot(server: &Server) -> Result<()> {
    let slot = server.client().ask(&["slot", "show", "home_banner"])?;
    let people = [0, 1, 2].map(|index| slot["offers"][index]["people"]["count"].as_u64());
    assert!(people.iter().all(|count| *count > Some(0)), "{slot}");
    Ok(())
}

/// Checks that each week was recorded once, from the rows known by then.
fn check_history(server: &Server) -> Result<()> {
    let client = server.client();
    let trend = client.ask(&["trend", "tag", "lifetime_value"])?;
    let points = trend["points"].as_array().context("points")?;
    let backfilled = Vec::from_iter(points.iter().map(|point| point["backfilled"] == true));
    assert_eq!(backfilled, [true, true, true, false], "{trend}");
    for pair in points.windows(2) {
        assert!(pair[0]["count"].as_u64() < pair[1]["count"].as_u64());
    }
    // Later rows merge or split a few people, so today's count of a period can differ slightly.
    for point in points {
        let day = point["day"].as_str().context("a day")?;
        let buyers = visitors(server, &format!("event = 'treatment' AND ts < '{day}'"))?;
        let recorded = point["count"].as_u64().context("a count")?;
        assert!(buyers.abs_diff(recorded) < 5, "{buyers}: {point}");
    }
    // A visit that was corrected to a no-show also makes a customer lapse.
    let lapsed =
        "previous(lifecycle) = '活跃' AND lifecycle = '流失预警' AND last_no_show_on IS NULL";
    let without_visit = format!("{lapsed} AND recency BETWEEN 91 AND 97");
    assert!(client.ask(&["tag", "show", "lifecycle"])?["tag"]["live_index"].is_u64());
    assert!(client.count(lapsed)? > 0);
    assert_eq!(client.count(lapsed)?, client.count(&without_visit)?);
    Ok(())
}

/// Checks the sends, the partner audience, the change request and the tags with findings.
fn check_examples(server: &Server) -> Result<()> {
    let client = server.client();
    let only = |arguments: &[&str], key: &str, length: usize| -> Result<Vec<Value>> {
        let listed = client.ask(arguments)?;
        let items = listed[key].as_array().context("a list")?;
        assert_eq!(items.len(), length, "{listed}");
        Ok(items.clone())
    };
    for send in only(&["delivery", "list"], "deliveries", 2)? {
        let report = client.ask(&["delivery", "report", send["id"].as_str().context("an ID")?])?;
        assert!(report["total"]["delivered"]["count"].as_u64() > Some(0));
    }
    let partner = only(&["partner", "list"], "partners", 1)?.remove(0);
    assert_eq!(partner["matched"], client.count("list('city_fitness')")?);
    let changes = only(&["change", "list"], "changes", 1)?;
    assert_eq!(changes[0]["state"], "draft");
    for (tag, reason) in [
        ("added_consultant", "duplicate"),
        ("recent_consultation", "outdated"),
    ] {
        let health = client.ask(&["tag", "health", tag])?.to_string();
        assert!(health.contains(&format!(r#""{reason}""#)), "{health}");
    }
    let unnamed = "member_level IS NOT NULL AND customer_name IS NULL";
    assert_eq!(client.count(unnamed)?, 0);
    Ok(())
}

/// Checks that each model has found what the generator put into the data.
fn check_predictions(server: &Server) -> Result<()> {
    let client = server.client();
    let potential = client.ask(&["tag", "model", "predicted_potential"])?;
    let occurred = potential["review"]["observed"]["auc"]["value"].as_f64();
    assert!(occurred > Some(0.7), "{potential}");
    let mean = |tag: &str, condition: &str| -> Result<f64> {
        let sql = format!("SELECT avg(CAST({tag} AS DOUBLE)) AS n FROM people WHERE {condition}");
        let answer = client.ask(&["sql", &sql])?;
        answer["rows"][0]["n"].as_f64().context(answer.to_string())
    };
    let churn = |stage| mean("predicted_churn", &format!("lifecycle = '{stage}'"));
    assert!(churn("沉睡")? > churn("活跃")? + 0.1);
    let effect = |level| mean("predicted_sensitivity", &format!("coupon_share {level}"));
    assert!(effect("> 0")? > effect("= 0")? + 0.1);
    Ok(())
}

#[test]
fn the_demo_ends_yesterday_and_is_loaded_once_even_if_it_was_interrupted() -> Result<()> {
    let mut server = Server::launch_with(&DEMO, None)?;
    install_with_obstacles(&mut server)?;

    assert!(visitors(&server, "ts >= now() - INTERVAL '7 days'")? > 0);
    assert_eq!(visitors(&server, "ts >= now()")?, 0);
    let sleeping = "lifecycle = '沉睡' AND city IN ('上海', '杭州') AND NOT EXISTS \
                    (SELECT 1 FROM visits WHERE ts >= now() - INTERVAL '90 days')";
    assert!(server.client().count(sleeping)? > 0);
    check_campaigns(&server)?;
    check_journeys(&server)?;
    check_slot(&server)?;
    check_history(&server)?;
    check_examples(&server)?;
    check_predictions(&server)?;
    let before = loads(&server)?;
    let mut files = Vec::from_iter(before.as_array().into_iter().flatten().map(|l| &l["file"]));
    let count = files.len();
    files.sort_by_key(|file| file.as_str().map(str::to_owned));
    files.dedup();
    // Two reference tables, four files of each source, the experiment, bookings and responses.
    assert_eq!((count, files.len()), (25, 25), "{before}");

    server.set_flags(&["--demo", "--demo-people", "5000"]);
    let completions = server.process().log().matches("demo: complete").count();
    server.relaunch(None)?;
    wait_for(&mut server, "demo: complete", completions + 1)?;
    assert_eq!(loads(&server)?, before);
    Ok(())
}

#[test]
fn the_demo_is_never_mixed_with_other_data() -> Result<()> {
    let mut server = Server::start_with(&["--shards", "1"])?;
    let file = server.file("a.csv", "id,n\na,1\n")?;
    let load = ["load", &file, "--table", "t", "--id", "id", "--create"];
    server.client().ask(&load)?;
    assert_eq!(server.client().refused(&["demo", "load"])?.kind, "conflict");

    server.set_flags(&DEMO);
    server.relaunch(None)?;
    assert_eq!(server.process().wait()?.code(), Some(1));
    let log = server.process().log();
    assert!(log.contains("the demo needs an empty cluster"), "{log}");
    assert!(!server.data().join("demo.json").exists());
    server.set_flags(&[]);
    server.restart()?;
    assert_eq!(server.client().count("TRUE")?, 1);
    Ok(())
}
