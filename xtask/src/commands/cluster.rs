//! `cargo xtask cluster`: a real cluster on this machine, to try things on.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::cargo::Workspace;
use crate::demo::client::Client;
use crate::demo::interrupt::Interrupt;
use crate::demo::{clinic, cluster};
use crate::{program, scratch};

/// Flags of the cluster.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Run and check the clinic example on the cluster, as `cargo xtask demo` does on one process
    #[arg(long)]
    demo: bool,
    /// Number of people to generate for --demo
    #[arg(long, value_name = "N", default_value_t = 20_000, requires = "demo",
        value_parser = clap::value_parser!(u32).range(2_000..=20_000_000))]
    people: u32,
    /// Seed for the generated data of --demo
    #[arg(long, value_name = "N", default_value_t = 1, requires = "demo")]
    seed: u64,
    /// Exit after the summary of --demo instead of keeping the cluster running
    #[arg(long, requires = "demo")]
    exit: bool,
    /// Directory for data and logs; must be empty or new, and is removed at the end
    #[arg(long, value_name = "DIR", default_value = "target/cluster")]
    data: PathBuf,
    /// Existing `tagma` binary to run instead of building one
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
}

/// Starts it, serves until Ctrl-C, and leaves nothing behind.
pub(crate) fn run(arguments: &Arguments) -> Result<()> {
    let workspace = Workspace::locate()?;
    let program = program::find(&workspace, arguments.program.as_deref())?;
    let folder = workspace.root().join(&arguments.data);
    let interrupt = Interrupt::watch()?;
    let done = match arguments.demo {
        false => serve(&program, &folder, &interrupt),
        true => {
            let settings = clinic::Settings {
                program,
                folder: &folder,
                people: arguments.people,
                seed: arguments.seed,
                serves: !arguments.exit,
                processes: clinic::Processes::Cluster,
                interrupt: &interrupt,
            };
            clinic::run(&workspace, &settings)
        }
    };
    if !interrupt.is_set() {
        // After Ctrl-C, what broke off broke off for that reason.
        done.with_context(|| format!("the cluster run failed (logs: {})", folder.display()))?;
    }
    scratch::remove(&folder)?;
    println!("\nStopped; nothing is left behind.");
    Ok(())
}

/// An empty cluster.
fn serve(program: &Path, folder: &Path, interrupt: &Interrupt) -> Result<()> {
    let mut server = cluster::start(program, folder, &[])?;
    server.wait_until(|endpoint| {
        let client = Client::new(program, endpoint, folder);
        let asked = ["count", "TRUE", "--linearizable", "--request-timeout", "2s"];
        // Whoever has asked to end need not wait for it.
        interrupt.is_set() || client.ask_quietly(&asked).is_ok()
    })?;
    cluster::tell(&server, program);
    server.serve(interrupt)
}
