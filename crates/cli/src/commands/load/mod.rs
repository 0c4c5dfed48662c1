//! Loading files.

pub(super) mod effect;
pub(crate) mod files;
pub(crate) mod list;
mod next_file;
pub(super) mod review;
pub(super) mod summary;
#[cfg(test)]
mod tests;
pub(crate) mod undo;

use clap::Subcommand;

/// What there is beside loading itself.
#[derive(Debug, Subcommand)]
pub(crate) enum LoadVerb {
    List(list::ListArgs),
    Undo(undo::UndoArgs),
}
