//! `cargo xtask <verb>`: everything a developer or the continuous integration runs on this
//! workspace. Owns the list of verbs and the exit code. Depends on no other crate of the
//! workspace, so that it builds in seconds and still runs when they do not compile.
#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a terminal program"
)]

mod bench;
mod cargo;
mod commands;
mod compile_times;
mod demo;
mod npm;
mod package;
mod program;
mod random;
mod scratch;
mod stage;
mod testing;
mod tidy;
mod usage;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

use crate::commands::{
    bench as bench_command, chaos, check, ci, cluster, console, demo as demo_command, dist, proto,
    simulate, test, tidy as tidy_command,
};

/// Develop, test and check Tagma.
#[derive(Parser)]
#[command(
    name = "cargo xtask",
    bin_name = "cargo xtask",
    disable_help_subcommand = true
)]
struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// Run the clinic example from source files to audiences, check the results, and keep serving
    Demo(demo_command::Arguments),
    /// Run a local cluster of three coordinators and three workers for experiments
    Cluster(cluster::Arguments),
    /// Inject faults into a real cluster in a long run, and check that no data is lost
    Chaos(chaos::Arguments),
    /// Inject faults into thousands of simulated clusters, and check that no data is lost
    Simulate(simulate::Arguments),
    /// Benchmark loading, queries and identity resolution with a release build
    Bench(bench_command::Arguments),
    /// Check size limits, dependency rules and code conventions (a few seconds, builds nothing)
    Tidy,
    /// Run Clippy on the workspace or on one crate, tests included
    Check(check::Arguments),
    /// Lint the .proto files and check them for breaking changes
    Proto(proto::Arguments),
    /// Rebuild the web console's API client and assets (needs Node.js)
    Console,
    /// Build the release archive and the wheel `tagma-server` (needs Linux and Python)
    Dist(dist::Arguments),
    /// Run the tests: the default tier, every suite (--all), suites by name, or one crate (-p)
    Test(test::Arguments),
    /// Run what continuous integration runs: tidy, format, lints, the default test tier
    Ci,
}

fn main() -> ExitCode {
    let outcome = match Arguments::parse().verb {
        Verb::Demo(arguments) => demo_command::run(&arguments),
        Verb::Cluster(arguments) => cluster::run(&arguments),
        Verb::Chaos(arguments) => chaos::run(&arguments),
        Verb::Simulate(arguments) => simulate::run(&arguments),
        Verb::Bench(arguments) => bench_command::run(&arguments),
        Verb::Tidy => tidy_command::run(),
        Verb::Check(arguments) => check::run(&arguments),
        Verb::Proto(arguments) => proto::run(&arguments),
        Verb::Console => console::run(),
        Verb::Test(arguments) => test::run(&arguments),
        Verb::Dist(arguments) => dist::run(&arguments),
        Verb::Ci => ci::run(),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("xtask: {error:#}");
            ExitCode::FAILURE
        }
    }
}
