//! `--overwrite`, for commands that write a file.

use tagma_load::export::Existing;

/// What happens to an output file that already exists.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct OverwriteArgs {
    /// Replace the output file if it already exists
    #[arg(long)]
    overwrite: bool,
}

impl OverwriteArgs {
    pub(crate) fn existing(self) -> Existing {
        Existing {
            overwrite: self.overwrite,
        }
    }
}
