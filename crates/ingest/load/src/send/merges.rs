//! People whom rows have joined: waiting until all are one.

use tagma_client::{Connection, Failure, Progress};
use tagma_proto::pb::ingest::v1::{AwaitMergesRequest, WaitingRows};

use crate::{LoadProgress, LoadStep};

/// Waits until the merges that rows up to an index decided have landed, the people linked by
/// values that they quarantined are split, children are with their parents, and everything is
/// served. Returns the child tables that have rows without a parent. Children are awaited only if
/// `table` is a parent or a child, or is empty.
///
/// # Errors
/// Those of the server.
#[tagma_macros::boxed]
pub async fn merges_landed(
    connection: &Connection,
    progress: &dyn LoadProgress,
    table: &str,
    through: u64,
) -> Result<Vec<WaitingRows>, Failure> {
    let mut bar: Option<(Progress, u64)> = None;
    loop {
        let request = AwaitMergesRequest {
            log_index: through,
            report_producers: Vec::new(),
            table: table.to_owned(),
        };
        let answer = connection.await_merges(request).await?;
        if answer.pending == 0 {
            connection.wait_served(answer.settled_log_index).await?;
            return Ok(answer.waiting);
        }
        let (bar, left) = bar.get_or_insert_with(|| {
            let label = "merging people".to_owned();
            (
                progress.start(LoadStep::Merges(answer.pending), label),
                answer.pending,
            )
        });
        bar.advance(left.saturating_sub(answer.pending));
        *left = answer.pending;
    }
}
