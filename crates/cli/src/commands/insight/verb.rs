//! The verbs, which stand beside those without a noun.

use clap::Subcommand;
use tagma_client::{Connection, Failure};

use super::{compare, distribution, funnel, retention, tgi};
use crate::console::Console;

/// Questions about what audiences are like.
#[derive(Debug, Subcommand)]
pub(crate) enum InsightVerb {
    Distribution(distribution::DistributionArgs),
    Tgi(tgi::TgiArgs),
    Compare(compare::CompareArgs),
    Funnel(funnel::FunnelArgs),
    Retention(retention::RetentionArgs),
}

/// Answers a question.
///
/// # Errors
/// What the coordinator says; flags that do not fit together.
pub(crate) async fn run(
    verb: &InsightVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        InsightVerb::Distribution(args) => distribution::run(args, connection, console).await,
        InsightVerb::Tgi(args) => tgi::run(args, connection, console).await,
        InsightVerb::Compare(args) => compare::run(args, connection, console).await,
        InsightVerb::Funnel(args) => funnel::run(args, connection, console).await,
        InsightVerb::Retention(args) => retention::run(args, connection, console).await,
    }
}
