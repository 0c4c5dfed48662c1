//! The verbs of the noun `list`.

use clap::Subcommand;
use tagma_client::{Connection, Failure};

use super::{all, delete, show, write};
use crate::console::Console;

/// Manage static lists of people, used as `list('name')` in segments
#[derive(Debug, Subcommand)]
pub(crate) enum ListVerb {
    Create(write::CreateArgs),
    Add(write::AddArgs),
    Remove(write::RemoveArgs),
    Replace(write::ReplaceArgs),
    Show(show::ShowArgs),
    List(all::AllArgs),
    Delete(delete::DeleteArgs),
}

/// Reads or changes lists.
///
/// # Errors
/// What the coordinator says; files that cannot be read.
pub(crate) async fn run(
    verb: &ListVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        ListVerb::Create(args) => write::create(args, connection, console).await,
        ListVerb::Add(args) => write::add(args, connection, console).await,
        ListVerb::Remove(args) => write::remove(args, connection, console).await,
        ListVerb::Replace(args) => write::replace(args, connection, console).await,
        ListVerb::Show(args) => show::run(args, connection, console).await,
        ListVerb::List(_) => all::run(connection, console).await,
        ListVerb::Delete(args) => delete::run(args, connection, console).await,
    }
}
