//! The generated references and the commands of the guides match the binary and the examples.

use std::path::Path;

use anyhow::Result;
use tagma_tests::harness::binary;

use super::environment::{NEEDS, Python};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/reference");

#[test]
fn the_references_are_current_and_the_examples_match_the_schema() -> Result<()> {
    let pins = Path::new(SCRIPTS).join("requirements.txt");
    let python = or_skip!(Python::with_pins(&pins, "python-reference")?, NEEDS);
    let program = binary()?.to_string_lossy().into_owned();
    python.run(&[&format!("{SCRIPTS}/generate.py"), &program, "--check"])?;
    python.run(&[&format!("{SCRIPTS}/examples.py")])?;
    Ok(())
}

#[test]
fn the_commands_of_the_readmes_and_the_guides_work() -> Result<()> {
    let pins = Path::new(SCRIPTS).join("requirements.txt");
    let python = or_skip!(Python::with_pins(&pins, "python-reference")?, NEEDS);
    let program = binary()?.to_string_lossy().into_owned();
    python.run(&[&format!("{SCRIPTS}/guides.py"), &program])?;
    Ok(())
}
