//! The verbs of the noun `bench`.

use clap::Subcommand;
use tagma_client::{Connection, Failure};

use super::{contains, count, live, outage};
use crate::console::Console;

/// Measure the latency and downtime of a running cluster
#[derive(Debug, Subcommand)]
pub(crate) enum BenchVerb {
    Count(count::BenchCountArgs),
    Contains(contains::BenchContainsArgs),
    Live(live::BenchLiveArgs),
    Outage(outage::BenchOutageArgs),
}

/// Measures.
///
/// # Errors
/// What the coordinator says; answers that cannot be right.
pub(crate) async fn run(
    verb: &BenchVerb,
    line: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        BenchVerb::Count(args) => count::run(args, line, console).await,
        BenchVerb::Contains(args) => contains::run(args, line, console).await,
        BenchVerb::Live(args) => live::run(args, line, console).await,
        BenchVerb::Outage(args) => outage::run(args, line, console).await,
    }
}
