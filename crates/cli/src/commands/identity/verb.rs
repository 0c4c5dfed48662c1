//! The verbs of the noun `identity`.

use clap::Subcommand;
use tagma_client::{Connection, Failure};

use super::{explain, lift, merge, release, repair, reresolve, resolve, types, unbind, unmerge};
use crate::console::Console;

/// Look up, merge, unmerge and re-resolve people
#[derive(Debug, Subcommand)]
pub(crate) enum IdentityVerb {
    Resolve(resolve::ResolveArgs),
    Explain(explain::ExplainArgs),
    Types(types::TypesArgs),
    Merge(merge::MergeArgs),
    Unmerge(unmerge::UnmergeArgs),
    Repair(repair::RepairArgs),
    Lift(lift::LiftArgs),
    Unbind(unbind::UnbindArgs),
    Release(release::ReleaseArgs),
    #[command(name = "re-resolve")]
    Reresolve(reresolve::ReresolveArgs),
}

/// Looks at people, or changes who is who.
///
/// # Errors
/// What the coordinator says.
pub(crate) async fn run(
    verb: &IdentityVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        IdentityVerb::Resolve(args) => resolve::run(args, connection, console).await,
        IdentityVerb::Explain(args) => explain::run(args, connection, console).await,
        IdentityVerb::Types(_) => types::run(connection, console).await,
        IdentityVerb::Merge(args) => merge::run(args, connection, console).await,
        IdentityVerb::Unmerge(args) => unmerge::run(args, connection, console).await,
        IdentityVerb::Repair(args) => repair::run(args, connection, console).await,
        IdentityVerb::Lift(args) => lift::run(args, connection, console).await,
        IdentityVerb::Unbind(args) => unbind::run(args, connection, console).await,
        IdentityVerb::Release(args) => release::run(args, connection, console).await,
        IdentityVerb::Reresolve(_) => reresolve::run(connection, console).await,
    }
}
