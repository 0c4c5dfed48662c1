//! `cargo xtask test`: the default tier, every suite, suites by name, or one crate.

use anyhow::{Result, bail};
use clap::ValueEnum;

use crate::cargo::Workspace;
use crate::package::Package;
use crate::testing::{self, Mode, Selection, Suite, Totals};

/// What `cargo xtask test` takes.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Suites to run [default: unit e2e compatibility demo chaos-smoke chart console]
    #[arg(value_name = "SUITE")]
    suites: Vec<Suite>,
    /// Run every suite, or the named ones, with fresh seeds. Tests that have passed in such a run
    /// are not repeated until their programs or input files change
    #[arg(long)]
    all: bool,
    /// With --all: also run the tests that have passed before (also when the variable CI is set)
    #[arg(long, requires = "all")]
    no_reuse: bool,
    /// Build and run only the tests of this crate, e.g. `core` or `tagma-core`
    #[arg(short, long, value_name = "CRATE", conflicts_with = "suites")]
    package: Option<String>,
    /// Fail if a test is ignored or prints `skipped: …` (also when the variable CI is set)
    #[arg(long)]
    no_skip: bool,
    /// Run only the tests whose name contains one of these strings
    #[arg(last = true, value_name = "FILTER")]
    filters: Vec<String>,
}

/// Runs the tests and prints `N passed, M failed` as the last line.
pub(crate) fn run(arguments: &Arguments) -> Result<()> {
    let workspace = Workspace::locate()?;
    let is_ci = std::env::var_os("CI").is_some_and(|ci| !ci.is_empty());
    let mut suites = if !arguments.suites.is_empty() {
        arguments.suites.clone()
    } else if arguments.all {
        Suite::value_variants().to_vec()
    } else {
        Suite::DEFAULT.to_vec()
    };
    suites.sort();
    suites.dedup();
    let name = arguments.package.as_deref();
    let selection = Selection {
        suites: &suites,
        package: name
            .map(|name| Package::find(&workspace, name))
            .transpose()?,
        filters: &arguments.filters,
    };
    let mode = if arguments.all {
        let reuse = !arguments.no_reuse && !is_ci;
        Mode::All { reuse }
    } else {
        Mode::Plain
    };
    let totals = testing::run(&workspace, &selection, mode)?;
    refuse_gaps(&totals, arguments.no_skip || is_ci)?;
    println!("{totals}");
    Ok(())
}

/// Lists ignored and skipped tests; an error if they are not allowed here.
pub(super) fn refuse_gaps(totals: &Totals, strict: bool) -> Result<()> {
    for name in &totals.ignored_names {
        println!("ignored: {name}");
    }
    for line in &totals.skipped_lines {
        println!("{line}");
    }
    let skipped = totals.skipped_lines.len();
    if strict && (totals.ignored > 0 || skipped > 0) {
        println!("{totals}");
        bail!(
            "{} tests ignored, {skipped} skipped: here every test has to run",
            totals.ignored
        );
    }
    Ok(())
}
