//! `tagma template …`.

use clap::Subcommand;
use tagma_client::{Connection, Failure};

use super::{delete, list};
use crate::console::Console;

/// List and delete profile templates
#[derive(Debug, Subcommand)]
pub(crate) enum TemplateVerb {
    List(list::ListArgs),
    Delete(delete::DeleteArgs),
}

/// Runs the verb.
///
/// # Errors
/// Its own.
pub(crate) async fn run(
    verb: &TemplateVerb,
    line: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        TemplateVerb::List(_) => list::run(line, console).await,
        TemplateVerb::Delete(args) => delete::run(args, line, console).await,
    }
}
