//! The verbs of the noun `cluster`.

use clap::Subcommand;
use tagma_client::{Connection, Failure};

use super::{
    add_coordinator, drain, finalize, integrity, promote, queries, recover, remove,
    remove_coordinator, replace_coordinator, replicate, scale, skip, status, timezone,
};
use crate::console::Console;

/// Show cluster status, and manage workers, replication and coordinators
#[derive(Debug, Subcommand)]
pub(crate) enum ClusterVerb {
    Status(status::StatusArgs),
    Queries(queries::QueriesArgs),
    CancelQuery(queries::CancelQueryArgs),
    Timezone(timezone::TimezoneArgs),
    Scale(scale::ScaleArgs),
    Drain(drain::DrainArgs),
    Remove(remove::RemoveArgs),
    Replicate(replicate::ReplicateArgs),
    Finalize(finalize::FinalizeArgs),
    Verify(integrity::VerifyArgs),
    Repair(Box<integrity::RepairArgs>),
    Skip(skip::SkipArgs),
    Recover(Box<recover::RecoverArgs>),
    Promote(promote::PromoteArgs),
    AddCoordinator(add_coordinator::AddArgs),
    RemoveCoordinator(remove_coordinator::RemoveArgs),
    ReplaceCoordinator(replace_coordinator::ReplaceArgs),
}

/// Looks at the cluster, or changes it.
///
/// # Errors
/// What the coordinator says.
pub(crate) async fn run(
    verb: &ClusterVerb,
    line: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        ClusterVerb::Status(_) => status::run(line, console).await,
        ClusterVerb::Queries(_) => queries::list(line, console).await,
        ClusterVerb::CancelQuery(args) => queries::cancel(args, line, console).await,
        ClusterVerb::Timezone(args) => timezone::run(args, line, console).await,
        ClusterVerb::Scale(args) => scale::run(args, line, console).await,
        ClusterVerb::Drain(args) => drain::run(args, line, console).await,
        ClusterVerb::Remove(args) => remove::run(args, line, console).await,
        ClusterVerb::Replicate(args) => replicate::run(args, line, console).await,
        ClusterVerb::Finalize(args) => finalize::run(args, line, console).await,
        ClusterVerb::Verify(_) => integrity::verify(line, console).await,
        ClusterVerb::Repair(args) => integrity::repair(args, line, console).await,
        ClusterVerb::Recover(args) => recover::run(args, console).await,
        ClusterVerb::Promote(_) => promote::run(line, console).await,
        ClusterVerb::Skip(args) => skip::run(args, line, console).await,
        ClusterVerb::AddCoordinator(args) => add_coordinator::run(args, line, console).await,
        ClusterVerb::RemoveCoordinator(args) => remove_coordinator::run(args, line, console).await,
        ClusterVerb::ReplaceCoordinator(args) => {
            replace_coordinator::run(args, line, console).await
        }
    }
}
