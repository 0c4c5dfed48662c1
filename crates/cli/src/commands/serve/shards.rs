//! The `--shards` flag of `tagma up` and `tagma coordinator`.

use tagma_core::limits::{SHARDS_DEFAULT, SHARDS_MAX};

const HELP: &str = "Number of shards. If it is given, an existing cluster with fewer shards grows \
                    to it. It cannot be reduced";

// The default applies only to a new cluster, so clap must not fill it in.
#[derive(Debug, Clone, clap::Args)]
pub(super) struct ShardArgs {
    #[arg(long, value_name = "N",
        help = format!("{HELP} [default: {SHARDS_DEFAULT}]"),
        long_help = format!("{HELP}\n\n[default: {SHARDS_DEFAULT}]"),
        value_parser = clap::value_parser!(u16).range(1..=i64::from(SHARDS_MAX)))]
    pub(super) shards: Option<u16>,
}
