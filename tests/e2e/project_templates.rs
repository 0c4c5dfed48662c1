//! Each project template, from `tagma init` through the commands of its README to sent messages.

use std::fs;

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_tests::harness::{Client, Server, wait_until};

/// Runs a template until each of `campaigns` has delivered a message to everyone who has agreed
/// and is not held out.
fn run(template: &str, flags: &[&str], campaigns: &[&str]) -> Result<Server> {
    let server = Server::start_with(&["--shards", "2"])?;
    let (client, root) = (server.client(), server.folder().join("project"));
    let path = |name: &str| root.join(name).display().to_string();
    let directory = path("");
    let init = ["init", "--template", template, directory.as_str()];
    let written = client.ask(&[&init[..], flags].concat())?;
    assert_eq!(client.refused(&init)?.kind, "already_exists");
    client.ask(&["validate", "-f", &directory])?;
    let readme = fs::read_to_string(root.join("README.md"))?;
    let commands = readme
        .lines()
        .filter_map(|line| line.strip_prefix("tagma "));
    for line in
        commands.filter(|line| written["installed"] == false || line.starts_with("campaign"))
    {
        let word = |word: &str| {
            if root.join(word).exists() {
                path(word)
            } else {
                word.to_owned()
            }
        };
        let words: Vec<String> = line.split(' ').map(word).collect();
        client.ask(&words.iter().map(String::as_str).collect::<Vec<_>>())?;
    }
    for campaign in campaigns {
        wait_until("the campaign is delivered", || {
            let report = client.ask(&["campaign", "report", campaign])?;
            let count = |key: &str| report["total"][key]["count"].as_u64();
            let mut outcomes = report["outcomes"].as_array().into_iter().flatten();
            let refusing = outcomes.find(|one| one["reason"] == "no_consent");
            let refusing = refusing.and_then(|one| one["people"].as_u64()).unwrap_or(0);
            let decided = count("delivered").map(|delivered| delivered + refusing);
            let is_done = count("delivered") > Some(5) && decided == count("people");
            Ok(is_done.then_some(()).ok_or_else(|| report.to_string()))
        })?;
    }
    assert_eq!(empty_tags(client)?, ["predicted_sensitivity"]);
    check_predictions(client)?;
    let again = client.refused(&[&init[..], &["--install"]].concat())?;
    assert_eq!(again.kind, "conflict");
    Ok(server)
}

/// The samples have enough signal for both models. The uplift waits for its campaign.
fn check_predictions(client: &Client) -> Result<()> {
    for tag in ["predicted_potential", "predicted_churn"] {
        let model = client.ask(&["tag", "model", tag])?;
        let auc = model["predict"]["model"]["auc"]["value"].as_f64();
        assert!(auc > Some(0.55), "{model}");
    }
    let shown = client.ask(&["tag", "show", "predicted_sensitivity"])?;
    let reason = shown["tag"]["failing"]["error"].as_str();
    assert!(
        reason.is_some_and(|text| text.contains("campaign")),
        "{shown}"
    );
    Ok(())
}

fn empty_tags(client: &Client) -> Result<Vec<Value>> {
    let listed = client.ask(&["tag", "list"])?;
    let tags = listed["tags"].as_array().context("tags")?.iter();
    let empty = tags.filter(|tag| tag["newest"]["rows"].as_u64() < Some(1));
    Ok(empty.map(|tag| tag["name"].clone()).collect())
}

fn wait_for_tasks(client: &Client, total: u64) -> Result<()> {
    assert!(total > 0);
    wait_until("the tasks are assigned", || {
        let found = client.ask(&["task", "list"])?["total"].take();
        Ok((found == total)
            .then_some(())
            .ok_or_else(|| format!("{found} of {total}")))
    })
}

#[test]
fn beauty_recommends_by_skin_type_and_reaches_lookalikes() -> Result<()> {
    let server = run("beauty", &[], &["recommend_products", "invite_lookalikes"])?;
    let count = |expr: &str| server.client().count(expr);
    let acne_care = |skin: &str| {
        count(&format!(
            "skin_type = '{skin}' AND has_any(next_products, '祛痘精华')"
        ))
    };
    assert!(acne_care("油性")? > 10 * acne_care("干性")?);
    assert!(count("contains(next_product_pitch, '「油性」')")? > 0);
    assert_eq!(count("segment('vip') AND segment('vip_lookalikes')")?, 0);
    Ok(())
}

#[test]
fn retail_combines_channels_and_assigns_follow_ups() -> Result<()> {
    let server = run("retail", &["--install"], &["follow_up", "online_to_store"])?;
    let client = server.client();
    assert_eq!(client.count("TRUE")?, 1_000);
    let only_together = "segment('high_value') AND store_spend < 2500 AND online_spend < 2500";
    assert!(client.count(only_together)? > 0);
    let report = client.ask(&["campaign", "report", "follow_up"])?;
    wait_for_tasks(
        client,
        report["total"]["people"]["count"]
            .as_u64()
            .context("people")?,
    )
}

#[test]
fn health_recommends_packages_and_alerts_on_a_new_risk() -> Result<()> {
    let server = run("health", &[], &["annual_package"])?;
    let client = server.client();
    let at_risk = client.count("systolic >= 140 OR diastolic >= 90 OR glucose >= 7")?;
    wait_for_tasks(client, at_risk)?;
    let fitting = client.count("pressure_band = '偏高' AND next_package = '心血管专项'")?;
    assert!(2 * fitting > client.count("pressure_band = '偏高'")?);
    let rows = "member_id,checked_at,systolic,diastolic,glucose,bmi\n\
                NEW,2024-01-01 09:00:00,120,80,6.0,22.0\n\
                NEW,2025-01-01 09:00:00,190,80,5.0,22.0\n";
    server.load("checkups", "new.csv", rows)?;
    client.ask(&["tag", "run"])?;
    let trends = "systolic = 190 AND systolic_trend = '上升' AND glucose_trend = '下降'";
    assert_eq!(client.count(trends)?, 1);
    wait_for_tasks(client, at_risk + 1)
}

#[test]
fn clinic_has_five_member_classes_and_grows_to_800_tags() -> Result<()> {
    let server = run("clinic", &[], &["wake_up", "convert", "activate", "retain"])?;
    let client = server.client();
    let classes = [
        ("新客", "new"),
        ("活跃", "active"),
        ("流失预警", "at_risk"),
        ("沉睡", "dormant"),
        ("流失", "lost"),
    ];
    for (class, template) in classes {
        let file = server.folder().join(format!("{template}.csv"));
        let members = format!("lifecycle = '{class}' AND NOT segment('care_first')");
        client.ask(&["members", &members, "--out", &file.display().to_string()])?;
        let members = fs::read_to_string(file)?;
        let oneid = members.lines().nth(1).context("a member")?;
        let profile = client.ask(&["profile", &format!("oneid:{oneid}")])?;
        let used = profile["template"].to_string();
        assert!(used.contains(&format!("{template}_member")), "{profile}");
    }
    let grown = client.with_timeout("10m").ask(&["demo", "--tags", "800"])?;
    assert_eq!(grown["tags"], 800);
    let listed = client.ask(&["tag", "list"])?;
    let tags = listed["tags"].as_array().context("tags")?.iter();
    let unpublished = tags.filter(|tag| !tag["newest"].is_object());
    let unpublished = Vec::from_iter(unpublished.map(|tag| &tag["name"]));
    assert_eq!(unpublished, ["predicted_sensitivity"]);
    // Of 1,000 people, none may have had a rare treatment in a short window.
    let empty = empty_tags(client)?;
    assert!(empty.len() < 80, "{empty:?}");
    Ok(())
}
