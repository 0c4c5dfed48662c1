//! `cargo xtask demo`: an example end to end, its figures checked, then served.

use std::io::IsTerminal;
use std::path::PathBuf;

use anyhow::{Context, Result};

use crate::cargo::Workspace;
use crate::demo::interrupt::Interrupt;
use crate::demo::{cdnow, clinic};
use crate::{program, scratch};

/// Flags of the demo.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Number of people to generate
    #[arg(long, value_name = "N", default_value_t = 200_000,
        value_parser = clap::value_parser!(u32).range(2_000..=20_000_000))]
    people: u32,
    /// Seed for the generated data
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Run the CDNOW example instead: real purchases from one source (needs python3 with pip)
    #[arg(long, conflicts_with_all = ["people", "seed"])]
    cdnow: bool,
    /// Exit after the summary. By default, the server keeps running if stdin is a terminal
    #[arg(long)]
    exit: bool,
    /// Data directory; must be empty or new, and is removed at the end
    #[arg(long, value_name = "DIR", default_value = "target/demo")]
    data: PathBuf,
    /// Existing `tagma` binary to run instead of building one
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
}

/// Runs the example, checks it, serves until Ctrl-C on a terminal, and leaves nothing behind.
pub(crate) fn run(arguments: &Arguments) -> Result<()> {
    let workspace = Workspace::locate()?;
    let program = program::find(&workspace, arguments.program.as_deref())?;
    let folder = workspace.root().join(&arguments.data);
    let serves = !arguments.exit && std::io::stdin().is_terminal();
    let interrupt = Interrupt::watch()?;
    let done = match arguments.cdnow {
        true => cdnow::run(&workspace, &program, &folder, serves, &interrupt),
        false => {
            let settings = clinic::Settings {
                program,
                folder: &folder,
                people: arguments.people,
                seed: arguments.seed,
                serves,
                processes: clinic::Processes::One,
                interrupt: &interrupt,
            };
            clinic::run(&workspace, &settings)
        }
    };
    if interrupt.is_set() {
        // What broke off broke off for that reason.
        scratch::remove(&folder)?;
        println!("\nStopped; nothing is left behind.");
        return Ok(());
    }
    let log = folder.join("server.log");
    match log.exists() {
        true => done.with_context(|| format!("the demo failed (server log: {})", log.display()))?,
        false => done?,
    }
    scratch::remove(&folder)
}
