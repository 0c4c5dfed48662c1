//! The package's methods for loads, definitions, tag runs, lists, exports and lookups.

use std::thread;

use anyhow::{Context, Result};
use tagma_tests::harness::Server;

use super::environment::{NEEDS, Python};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/python/daily_work.py");

#[test]
fn python_does_a_data_engineers_daily_work_and_loads_once_through_a_crash() -> Result<()> {
    let python = or_skip!(Python::prepare()?, NEEDS);
    let files = tempfile::tempdir()?;
    let directory = files.path().to_string_lossy().into_owned();
    let mut server = Server::start_with(&["--shards=2", "--channel-file-roots", &directory])?;
    let python = python.with_tagma(server.folder())?;
    let endpoint = server.client().endpoint().to_owned();
    python.run(&[SCRIPT, &endpoint, &directory, "day"])?;

    server.relaunch(Some("commit.before_ack=return"))?;
    server.wait_ready()?;
    let loading = thread::spawn(move || python.run(&[SCRIPT, &endpoint, &directory, "crash"]));
    server.process().wait()?;
    server.restart()?;
    loading
        .join()
        .ok()
        .context("the script's thread panicked")??;
    Ok(())
}
