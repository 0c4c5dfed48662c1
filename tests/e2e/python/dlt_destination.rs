//! Real dlt loads a paged API and a Delta table through the package's destination.

use std::path::Path;

use anyhow::Result;
use tagma_tests::harness::Server;

use super::environment::{NEEDS, Python};

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/python");

#[test]
fn tables_equal_a_paged_api_and_a_delta_table_after_interrupted_runs() -> Result<()> {
    let pins = Path::new(DIRECTORY).join("dlt_requirements.txt");
    let python = or_skip!(Python::with_pins(&pins, "python-dlt")?, NEEDS);
    let server = Server::start_with(&["--shards=2"])?;
    let python = python.with_tagma(server.folder())?;
    let script = format!("{DIRECTORY}/dlt_sources.py");
    python.run(&[&script, server.client().endpoint()])?;
    Ok(())
}
