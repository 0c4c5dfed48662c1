//! Tables.

mod answer;
pub(crate) mod list;
mod load_answer;
mod sheet;
pub(crate) mod show;

use clap::Subcommand;

/// List and inspect tables
#[derive(Debug, Subcommand)]
pub(crate) enum TableVerb {
    List(list::ListArgs),
    Show(show::ShowArgs),
}

#[cfg(test)]
mod tests;
