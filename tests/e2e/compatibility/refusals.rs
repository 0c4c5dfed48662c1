//! The customers who refused in 0.4.0 get no marketing during the upgrade, or after it.

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::wait_until;

use super::fixture::{Fixture, Origin};
use super::script::ScriptRunner;

/// m2 and m3 have withdrawn, and m4 has never agreed.
fn check_send(runner: &mut ScriptRunner<'_>) -> Result<()> {
    let send = runner.run_step(
        "tagma deliver \"number BETWEEN 2 AND 4\" --channel sms --content text=Hi --yes --wait",
    )?;
    let outcomes = &send["outcomes"];
    assert_eq!(outcomes[0]["reason"], "no_consent", "{send}");
    assert_eq!(outcomes[0]["people"], 3, "{send}");
    Ok(())
}

#[test]
fn the_refusals_of_v4_hold_at_level_7_and_then_survive_an_undo() -> Result<()> {
    let mut fixtures = Fixture::all()?.into_iter();
    let Some(fixture) = fixtures.find(|fixture| fixture.directory.ends_with("v4")) else {
        return Ok(());
    };
    let work = fixture.unpack()?;
    let flags = ["--hold-feature-level"];
    let mut runner = ScriptRunner::start(work.path(), Origin::DataDirectory, &flags)?;
    check_send(&mut runner)?;
    assert_eq!(runner.server.client().status()?["feature_level"], 7);

    runner.run_step("tagma cluster finalize")?;
    let loads = runner.run_step("tagma load list")?;
    let mut loads = super::script::items(&loads["loads"]);
    let changes = loads.find(|load| load["file"] == "members-changes.csv");
    let id = changes.map(|load| load["id"].clone()).unwrap_or_default();
    let undone = runner.run_step(&format!("tagma load undo {id}"))?;
    assert_eq!(undone["refusals_kept"], 2, "{undone}");
    runner.server.restart()?;
    check_send(&mut runner)?;
    wait_until("SQL shows the refusals", || {
        let found = runner.run_step(
            "tagma sql \"SELECT number FROM consent_history c JOIN people p ON p.oneid = c.oneid \
             WHERE refuses ORDER BY 1\"",
        );
        let rows = found.map(|found| found["rows"].clone()).unwrap_or_default();
        let is_shown = rows == json!([{"number": 2}, {"number": 3}]);
        Ok(is_shown.then_some(()).ok_or(rows.to_string()))
    })
}
