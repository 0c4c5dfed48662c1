//! Flags that choose letters.

/// Which letters.
#[derive(Debug, clap::Args)]
pub(super) struct Chosen {
    /// Only rows that were sent to this table
    #[arg(long, value_name = "TABLE")]
    pub(super) table: Option<String>,
    /// Only rows from this file (as shown by `tagma load list`) or producer
    #[arg(long, value_name = "SOURCE")]
    pub(super) source: Option<String>,
    /// Only rows from the load with this ID (as shown by `tagma load list`)
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) load: Option<u64>,
    /// Only rows whose rejection reason contains this text (case-insensitive)
    #[arg(long, value_name = "TEXT")]
    pub(super) reason: Option<String>,
}

impl Chosen {
    /// The table as it is called.
    pub(super) fn table(&self) -> String {
        let table = self.table.as_ref();
        table.map(|table| table.to_lowercase()).unwrap_or_default()
    }
}
