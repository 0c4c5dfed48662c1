//! `--raw` and `--bom`, for commands that export CSV.

use tagma_load::export::CsvOptions;

/// How CSV output is written.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct CsvArgs {
    /// In CSV, write text unchanged; by default, text that a spreadsheet would evaluate as a
    /// formula gets a leading apostrophe
    #[arg(long)]
    raw: bool,
    /// Start CSV with a byte order mark, so that Excel reads it as UTF-8
    #[arg(long)]
    bom: bool,
}

impl CsvArgs {
    pub(crate) fn options(self) -> CsvOptions {
        CsvOptions {
            raw: self.raw,
            bom: self.bom,
        }
    }
}
