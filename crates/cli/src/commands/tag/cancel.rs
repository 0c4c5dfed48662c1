//! `tagma tag cancel`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::tag::v1::CancelRunRequest;

use crate::console::Console;

/// End a run of tags: it publishes nothing and leaves nothing behind
///
/// A run that was due is not begun again for the same instant.
#[derive(Debug, clap::Args)]
pub(crate) struct CancelArgs {
    /// Its number, as `tagma tag runs` shows it
    run: u64,
}

#[derive(Debug, Serialize)]
struct Answer {
    run: u64,
    index: u64,
}

pub(crate) async fn run(
    args: &CancelArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = CancelRunRequest { run: args.run };
    let cancelled = connection.cancel_tag_run(request).await?;
    let answer = Answer {
        run: args.run,
        index: cancelled.log_index,
    };
    if !console.json(&answer)? {
        console.note(&format!("run {} is cancelled", args.run));
    }
    Ok(())
}
