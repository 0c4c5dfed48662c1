//! `tagma cluster replicate`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::cluster::v1::SetReplicationRequest;

use crate::console::Console;

/// Say how many workers hold each shard
///
///     tagma cluster replicate 2
///
/// With 2 or more, questions are answered without a break when a worker dies. All of them read the
/// same files: it takes memory on the workers, and no room in the object store.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct ReplicateArgs {
    /// Workers for each shard
    #[arg(value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    holders: u16,
}

#[derive(Debug, Serialize)]
struct Answer {
    replication: u16,
    index: u64,
}

pub(crate) async fn run(
    args: &ReplicateArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = SetReplicationRequest {
        holders: args.holders.into(),
    };
    let set = connection.set_replication(request).await?;
    let answer = Answer {
        replication: args.holders,
        index: set.log_index,
    };
    if !console.json(&answer)? {
        console.note(&format!(
            "each shard is to be held by {} workers: `tagma cluster status` shows how far that is",
            args.holders
        ));
    }
    Ok(())
}
