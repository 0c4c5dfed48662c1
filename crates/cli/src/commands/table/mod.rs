//! Tables.

pub(crate) mod delete;
pub(crate) mod list;
mod load_response;
mod response;
mod sheet;
pub(crate) mod show;

use clap::Subcommand;

/// List, inspect and delete tables
#[derive(Debug, Subcommand)]
pub(crate) enum TableVerb {
    List(list::ListArgs),
    Show(show::ShowArgs),
    Delete(delete::DeleteArgs),
}

#[cfg(test)]
mod tests;
