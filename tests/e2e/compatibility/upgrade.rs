//! The current binary continues from the data directory, backup and store of every release.

use anyhow::{Context, Result, ensure};
use tagma_core::catalog::FEATURE_LEVEL;
use tagma_tests::harness::wait_until;

use super::comparison::{HistoryEnd, differences};
use super::fixture::{Fixture, Origin, QUERY_RESPONSES, WRITE_RESPONSES, describe_backup};
use super::removals::{removals, unlisted};
use super::script::ScriptRunner;

/// One test, because the replays of a fixture share its fixed ports.
#[test]
fn the_newest_release_continues_from_its_data_directory_backup_and_store() -> Result<()> {
    let newest = Fixture::all()?.pop().context("no fixture")?;
    for origin in [Origin::DataDirectory, Origin::Backup, Origin::Store] {
        check_fixture(&newest, origin)?;
    }
    Ok(())
}

#[test]
fn older_releases_continue_from_their_data_directories() -> Result<()> {
    check_older_fixtures(Origin::DataDirectory)
}

#[test]
fn older_releases_continue_from_their_backups_and_stores() -> Result<()> {
    check_older_fixtures(Origin::Backup)?;
    check_older_fixtures(Origin::Store)
}

fn check_older_fixtures(origin: Origin) -> Result<()> {
    for fixture in Fixture::all()?.iter().rev().skip(1) {
        check_fixture(fixture, origin)?;
    }
    Ok(())
}

fn check_fixture(fixture: &Fixture, origin: Origin) -> Result<()> {
    let directory = fixture.directory.display();
    replay(fixture, origin).with_context(|| format!("{directory}, from {origin:?}"))
}

/// The level rises once the leader has reviewed the upgrade. It then gives stored tags their new
/// meanings in the background, and until that is done, a plan shows them as changed.
fn wait_for_upgrade(
    fixture: &Fixture,
    runner: &mut ScriptRunner<'_>,
    end: &HistoryEnd,
) -> Result<()> {
    runner.run_step(&format!(
        "@await /feature_level {FEATURE_LEVEL} tagma cluster status"
    ))?;
    let mut plans = fixture.responses(QUERY_RESPONSES)?;
    plans.retain(|response| {
        response.step.contains("tagma plan ") && !response.step.starts_with("@opened ")
    });
    plans.iter().try_for_each(|plan| {
        wait_until("the stored tags have their new meanings", || {
            let now = runner.run_step(&plan.step)?;
            let found = differences(&plan.step, &plan.output, &now, end);
            let found = unlisted("json", found, &removals());
            Ok(found.is_empty().then_some(()).ok_or(found.join("\n")))
        })
    })
}

/// Starts a server from `origin`. It must give the recorded responses to queries and writes.
fn replay(fixture: &Fixture, origin: Origin) -> Result<()> {
    let work = fixture.unpack()?;
    let work = work.path();
    // Releases below feature level 7 do not archive their log.
    if origin == Origin::Store && !work.join("data/objects/archive").exists() {
        return Ok(());
    }
    let backup = describe_backup(work)?;
    let end = HistoryEnd {
        index: backup["index"].as_u64().context("no index")?,
        time: backup["as_of"].as_str().context("no as_of")?.to_owned(),
    };
    let mut runner = ScriptRunner::start(work, origin, &[])?;
    wait_for_upgrade(fixture, &mut runner, &end)?;
    // A recovery skips OneIDs and coupon codes, so its writes have other results.
    let writes = (origin != Origin::Store).then_some(WRITE_RESPONSES);
    for file in [QUERY_RESPONSES].into_iter().chain(writes) {
        let recorded = fixture.responses(file)?;
        ensure!(!recorded.is_empty(), "{file} is empty");
        let mut found = Vec::new();
        for response in recorded {
            if origin != Origin::DataDirectory && response.step.starts_with("@opened ") {
                continue;
            }
            match runner.run_step(&response.step) {
                Ok(now) => found.extend(differences(&response.step, &response.output, &now, &end)),
                Err(error) => {
                    found.push(format!("{error:#}"));
                    break;
                }
            }
        }
        let found = unlisted("json", found, &removals());
        ensure!(found.is_empty(), "{file}:\n{}", found.join("\n"));
    }
    Ok(())
}
