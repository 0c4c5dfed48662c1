//! Runs the tests in `peers/`, which use librdkafka, Debezium and tracking SDKs from PyPI.

use std::path::Path;

use anyhow::Result;
use tagma_tests::harness::{Authority, binary};

use crate::python::environment::{NEEDS, Python};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/streams/peers");

fn run(script: &str, pins: &str, environment: &str) -> Result<()> {
    let pins = Path::new(SCRIPTS).join(pins);
    let python = or_skip!(Python::with_pins(&pins, environment)?, NEEDS);
    let directory = tempfile::tempdir()?;
    let authority = Authority::new(directory.path(), "ca")?;
    authority.issue("broker")?;
    authority.issue("client")?;
    let (script, binary) = (
        format!("{SCRIPTS}/{script}"),
        binary()?.display().to_string(),
    );
    let output = python.run(&[&script, &binary, &directory.path().to_string_lossy()])?;
    print!("{output}");
    Ok(())
}

#[test]
fn kafka_transactions_codecs_security_and_errors() -> Result<()> {
    run("test_kafka.py", "requirements.txt", "stream-peers")
}

#[test]
fn debezium_keeps_tables_equal_to_their_databases() -> Result<()> {
    run("test_debezium.py", "debezium-requirements.txt", "debezium")
}

#[test]
fn events_from_unmodified_sdks() -> Result<()> {
    run("test_events.py", "requirements.txt", "stream-peers")
}
