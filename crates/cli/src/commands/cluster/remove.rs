//! `tagma cluster remove`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::cluster::v1::RemoveWorkerRequest;

use crate::console::Console;

/// Forget a worker for ever
///
/// It must hold nothing: drain it first. One that is dead holds nothing once others have taken
/// over. Its name is refused from then on.
#[derive(Debug, clap::Args)]
pub(crate) struct RemoveArgs {
    /// The worker's name, as `tagma cluster status` shows it
    worker: String,
}

#[derive(Debug, Serialize)]
struct Answer<'a> {
    worker: &'a str,
    index: u64,
}

pub(crate) async fn run(
    args: &RemoveArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = RemoveWorkerRequest {
        worker: args.worker.clone(),
    };
    let removed = connection.remove_worker(request).await?;
    let answer = Answer {
        worker: &args.worker,
        index: removed.log_index,
    };
    if !console.json(&answer)? {
        console.note(&format!(
            "{} is no part of the cluster any more",
            args.worker
        ));
    }
    Ok(())
}
