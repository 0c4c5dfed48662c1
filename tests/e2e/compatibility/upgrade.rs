//! The current binary continues from the data directory, backup and store of every release.

use anyhow::{Context, Result, ensure};

use super::comparison::{HistoryEnd, differences};
use super::fixture::{Fixture, Origin, QUERY_RESPONSES, WRITE_RESPONSES, describe_backup};
use super::script::ScriptRunner;

#[test]
fn a_released_data_directory_gives_the_recorded_responses_and_accepts_writes() -> Result<()> {
    check_all_fixtures(Origin::DataDirectory)
}

#[test]
fn a_released_backup_gives_the_recorded_responses_and_accepts_writes() -> Result<()> {
    check_all_fixtures(Origin::Backup)
}

#[test]
fn a_cluster_recovered_from_a_released_store_gives_the_recorded_responses() -> Result<()> {
    check_all_fixtures(Origin::Store)
}

fn check_all_fixtures(origin: Origin) -> Result<()> {
    for fixture in Fixture::all()? {
        check_fixture(&fixture, origin).with_context(|| fixture.directory.display().to_string())?;
    }
    Ok(())
}

fn check_fixture(fixture: &Fixture, origin: Origin) -> Result<()> {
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
        ensure!(found.is_empty(), "{file}:\n{}", found.join("\n"));
    }
    Ok(())
}
