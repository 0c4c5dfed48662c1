//! The customers who refused in 0.4.0 or 0.5.0 get no marketing during the upgrade, or after it.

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
fn the_refusals_of_v4_hold_at_level_8_and_then_survive_an_undo() -> Result<()> {
    let Some(fixture) = Fixture::named("v4")? else {
        return Ok(());
    };
    let work = fixture.unpack()?;
    let flags = ["--hold-feature-level"];
    let mut runner = ScriptRunner::start(work.path(), Origin::DataDirectory, &flags)?;
    check_send(&mut runner)?;
    assert_eq!(runner.server.client().status()?["feature_level"], 8);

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

/// Those of m1 to m5 whom marketing on a channel would reach.
fn reached(runner: &mut ScriptRunner<'_>, channel: &str) -> Result<Vec<u32>> {
    let mut reached = Vec::new();
    for number in 1..=5 {
        let recipients = runner.run_step(&format!(
            "@only /recipients tagma deliver \"number = {number}\" --channel {channel} \
             --content text=Hi --dry-run"
        ))?;
        reached.extend((recipients == 1).then_some(number));
    }
    Ok(reached)
}

/// m2 and m3 have refused in a column, m4 by a link on `mail`, and m5 by a reply to `gateway`,
/// which has the addresses of `sms`.
#[test]
fn the_refusals_of_v5_hold_and_an_opt_in_that_ends_one_waits_for_a_confirmation() -> Result<()> {
    let Some(fixture) = Fixture::named("v5")? else {
        return Ok(());
    };
    let work = fixture.unpack()?;
    let flags = ["--hold-feature-level"];
    let mut runner = ScriptRunner::start(work.path(), Origin::DataDirectory, &flags)?;
    runner.run_step("tagma consent set mail opted_out --person member:m1")?;
    runner.server.restart()?;
    runner.run_step("tagma consent set sms opted_in --person member:m3")?;
    assert_eq!(reached(&mut runner, "mail")?, [5]);
    assert_eq!(reached(&mut runner, "sms")?, [1, 4]);

    let m3 = runner.run_step("@only /oneid tagma identity resolve member:m3")?;
    let finalized = runner.run_step("tagma cluster finalize")?;
    let mut changes = super::script::items(&finalized["changes"]);
    let change = changes.find(|one| one["kind"] == "consent");
    let change = change.cloned().unwrap_or_default();
    assert_eq!(change["name"], "sms", "{finalized}");
    let oneid = m3.to_string().replace('"', "");
    let cause = change["cause"].as_str().unwrap_or_default();
    assert!(cause.ends_with(&format!("(1; up to 100 OneIDs: {oneid})")));
    let listed = "@only /count tagma count \"list('newly_reachable_sms') AND number = 3\"";
    assert_eq!(runner.run_step(listed)?, 1);
    let state = runner.run_step("@only /state tagma campaign show tea_news")?;
    assert_eq!(state, "paused");

    // The first save at level 9 replaces the records of 0.5.0.
    runner.run_step("tagma consent set gateway opted_out 19900000011")?;
    runner.server.restart()?;
    assert_eq!(reached(&mut runner, "mail")?, [5]);
    assert_eq!(reached(&mut runner, "sms")?, [1, 3, 4]);
    Ok(())
}
