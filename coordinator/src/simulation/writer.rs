//! Simulated writers. Each sends one request at a time, and retries it until it is acknowledged.

use std::time::Duration;

use rand::RngExt;
use tagma_core::{
    LogIndex,
    catalog::{Batch, BatchRequest, Command, ObjectRef, Outcome, ProducerId, RequestId},
};
use tokio::time::sleep;

use super::{client::Client, history::Acknowledged};
use crate::{
    proposal::{propose, propose_accepted},
    service::Context,
    testing::empty_batch,
};

/// Writes until the run signals the end of writes.
pub(super) async fn write(client: Client) {
    let name = format!("writer-{}", client.number);
    let (producer, epoch) = client.ask(move |context| open(context, name.clone())).await;
    let mut dice = client.dice();
    let mut sequence = 0;
    while !client.history.is_over() {
        sequence += 1;
        let request = BatchRequest {
            producer,
            epoch,
            sequence,
            rows: 1,
            rejected: 0,
            created: 0,
        };
        let index = client.ask(move |context| take(context, request)).await;
        client.history.acknowledge(Acknowledged {
            producer,
            sequence,
            index,
        });
        sleep(Duration::from_millis(dice.random_range(5..80))).await;
    }
}

async fn open(context: Context, name: String) -> Option<(ProducerId, u64)> {
    // The request ID makes the call idempotent, so a retry does not start a new epoch.
    let request = RequestId(name.clone());
    let command = Command::OpenProducer { name };
    let opened = propose_accepted(&context.raft, command, Some(request)).await;
    match opened.ok()?.outcome {
        Outcome::Producer { id, epoch, .. } => Some((id, epoch)),
        _ => None,
    }
}

/// Imitates the sequencer for a write without rows: checks the catalog for a duplicate, then
/// proposes the batch, bound to the term of that check.
async fn take(context: Context, request: BatchRequest) -> Option<LogIndex> {
    let now = context.raft.leadership().borrow().clone();
    if !now.is_leader || now.first_index_of_term.is_none() {
        return None;
    }
    let catalog = context.catalog();
    let producer = catalog.producers.get(&request.producer)?;
    if request.sequence <= producer.last_sequence {
        let mut recorded = producer.recorded.iter();
        let known = recorded.find(|(sequence, _)| *sequence == request.sequence);
        return known.map(|(_, recorded)| recorded.index);
    }
    let batch = batch(catalog.chain + 1, request);
    let command = Command::Batch(Box::new(batch));
    let applied = propose(&context.raft, command, None, Some(now.term)).await;
    match applied.ok()?.outcome {
        Outcome::Batch(recorded) => recorded.first().map(|recorded| recorded.index),
        _ => None,
    }
}

/// A batch of one request.
fn batch(chain: u64, request: BatchRequest) -> Batch {
    let object = ObjectRef {
        key: format!("journal/{chain}"),
        bytes: 1,
    };
    Batch {
        requests: vec![request],
        ..empty_batch(chain, object)
    }
}
