//! Rows that went to no table.

mod chosen;
pub(crate) mod export;
pub(crate) mod list;
mod pages;
pub(crate) mod replay;

use clap::Subcommand;

/// List, replay and export dead letters (rejected rows)
#[derive(Debug, Subcommand)]
pub(crate) enum DeadLetterVerb {
    List(list::ListArgs),
    Replay(replay::ReplayArgs),
    Export(export::ExportArgs),
}
