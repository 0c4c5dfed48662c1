//! `cargo xtask proto`: the protos as a contract. Our own checks need nothing but Rust; buf, the
//! tool that other teams know, runs in addition where there is node.

use anyhow::Result;

use crate::cargo::{TEST_BUILD, Workspace};
use crate::npm;
use crate::stage::Stage;

/// The version of buf that the rules were compared with.
const BUF: &str = "@bufbuild/buf@1.75.0";

/// Tells the contract tests to write `proto/released.binpb` anew.
const UPDATE: &str = "TAGMA_PROTO_UPDATE";

/// What `cargo xtask proto` takes.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Save the current protos to proto/released.binpb, the baseline for breaking-change checks
    #[arg(long)]
    update: bool,
    /// Regenerate the call tables of docs/reference/api.md
    #[arg(long)]
    docs: bool,
}

/// Checks the protos; with `--update` writes `proto/released.binpb` first.
pub(crate) fn run(arguments: &Arguments) -> Result<()> {
    let workspace = Workspace::locate()?;
    let tests = [&["test"], TEST_BUILD, &["--test", "contract"]].concat();
    let mut contract = Stage::cargo(&workspace, "contract", &tests);
    if arguments.update {
        contract = contract.env(UPDATE, "1");
    }
    if arguments.docs {
        contract = contract.env("TAGMA_PROTO_DOCS", "1");
    }
    contract.run()?;
    if !npm::succeeds("npx", &["--version"]) {
        println!("skipped the buf checks: they need Node.js with npx");
        return Ok(());
    }
    let lint = ["--yes", "--package", BUF, "--", "buf", "lint", "proto"];
    Stage::program(&workspace, "buf lint", "npx", &lint).run()
}
