//! The upgrade from 0.5.0 lists the definitions whose results change, and pauses what reads them.

use anyhow::Result;
use serde_json::Value;

use super::fixture::{Fixture, Origin};
use super::script::{ScriptRunner, items};

const NOVEMBER: &str = "@only /count tagma count \"segment('november')\"";

fn listed(finalized: &Value) -> Vec<String> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let changes = items(&finalized["changes"]);
    Vec::from_iter(changes.map(|one| format!("{} {}", text(&one["kind"]), text(&one["name"]))))
}

/// Of the campaign and the sync that read `november`, and of those that read `tea_buyers`.
fn states(runner: &mut ScriptRunner<'_>) -> Result<Vec<Value>> {
    let shown = [
        "campaign show november_buyers",
        "delivery show ${NOVEMBER_SYNC}",
        "campaign show tea_news",
        "delivery show ${TEA_SYNC}",
    ];
    let steps = shown.iter().map(|one| format!("@only /state tagma {one}"));
    steps.map(|step| runner.run_step(&step)).collect()
}

#[test]
fn what_would_reach_more_people_waits_until_it_is_resumed() -> Result<()> {
    let Some(fixture) = Fixture::named("v5")? else {
        return Ok(());
    };
    let work = fixture.unpack()?;
    let flags = ["--hold-feature-level"];
    let mut runner = ScriptRunner::start(work.path(), Origin::DataDirectory, &flags)?;
    let sync = runner.variables.expand("delivery ${NOVEMBER_SYNC}")?;
    let expected = [
        "tag bought",
        "tag spent",
        "tag tier",
        "segment never_bought",
        "segment november",
        "campaign november_buyers",
        &sync,
    ];

    // m2 has ordered in the afternoon of 30 November.
    let preview = runner.run_step("tagma cluster finalize --dry-run")?;
    assert_eq!(listed(&preview), expected);
    assert_eq!(preview["feature_level"], 8);
    assert_eq!(states(&mut runner)?, ["running"; 4]);
    assert_eq!(runner.run_step(NOVEMBER)?, 2);

    let finalized = runner.run_step("tagma cluster finalize")?;
    assert_eq!(finalized["changes"], preview["changes"]);
    assert_eq!(
        states(&mut runner)?,
        ["paused", "paused", "running", "running"]
    );
    runner.run_step("@idle")?;
    assert_eq!(runner.run_step(NOVEMBER)?, 3);

    runner.run_step("tagma campaign resume november_buyers")?;
    runner.run_step("tagma delivery resume ${NOVEMBER_SYNC}")?;
    runner.run_step("@restart")?;
    let again = runner.run_step("tagma cluster finalize")?;
    assert_eq!(again["changes"], preview["changes"]);
    assert_eq!(states(&mut runner)?, ["running"; 4]);
    Ok(())
}
