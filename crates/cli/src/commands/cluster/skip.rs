//! `tagma cluster skip`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::cluster::v1::SkipEntryRequest;

use crate::console::Console;

/// Let shards go on without the rows of a damaged log entry
///
///     tagma cluster skip 48213              # the entry that `tagma cluster status` names
///     tagma cluster skip 48213 --settled    # its rows are loaded again
///
/// A shard stands still before an entry whose object is damaged: what came later cannot be read.
/// If the object cannot be put back from a backup, its rows are lost for these shards; the people
/// whom it created stay. Every answer warns of that, until you say that it is settled: undo the
/// loads of that time and load their files again, or accept the loss.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct SkipArgs {
    /// Index of the entry
    #[arg(value_name = "INDEX")]
    entry: u64,
    /// The rows are there again, or nobody misses them: answers warn no longer
    #[arg(long)]
    settled: bool,
}

#[derive(Debug, Serialize)]
struct Answer {
    entry: u64,
    settled: bool,
    shards: Vec<u32>,
    index: u64,
}

pub(crate) async fn run(
    args: &SkipArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = SkipEntryRequest {
        entry_log_index: args.entry,
        settled: args.settled,
    };
    let skipped = connection.skip_entry(request).await?;
    let answer = Answer {
        entry: args.entry,
        settled: args.settled,
        shards: skipped.shards,
        index: skipped.log_index,
    };
    if !console.json(&answer)? {
        console.note(&match args.settled {
            true => format!("answers warn of entry {} no longer", args.entry),
            false => format!(
                "{} shards go on without the rows of entry {}",
                answer.shards.len(),
                args.entry
            ),
        });
    }
    Ok(())
}
