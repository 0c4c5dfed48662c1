//! Starts and joins all the clients of a run.

use std::collections::BTreeSet;
use std::future::Future;
use std::sync::Arc;

use anyhow::{Context, Result};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use super::{Asker, Definer, Reader, Shared, Tagger, Writer};
use crate::chaos::cast::Cast;
use crate::chaos::check::Violation;
use crate::chaos::history::{Answer, History, Operation, Request, Version};
use crate::chaos::plan::Work;

/// The number of clients of each kind.
const WRITERS: u32 = 4;
const READERS: u32 = 2;
const ASKERS: u32 = 2;

/// The task of a running client.
type Client<T> = JoinHandle<Result<T>>;

/// A writer's result: its requests, and the contradictory responses that it saw.
type Written = (Vec<Request>, Vec<Violation>);

/// The running clients.
pub(in crate::chaos) struct Crew {
    writers: Vec<Client<Written>>,
    readers: Vec<Client<Vec<Answer>>>,
    definers: Vec<Client<Vec<(String, Operation)>>>,
    tagger: Client<BTreeSet<Version>>,
    askers: Vec<Client<Vec<Violation>>>,
}

impl Crew {
    /// Starts every client as a task on `runtime`.
    pub(in crate::chaos) fn start(
        runtime: &Runtime,
        shared: &Arc<Shared>,
        cast: &Arc<Cast>,
        work: Work,
        random: &mut StdRng,
    ) -> Self {
        let mut draw = || StdRng::seed_from_u64(random.random());
        let writers = (1..=WRITERS).map(|number| {
            let writer = Writer::new(Arc::clone(shared), number, work.request_rows, draw());
            spawn(runtime, shared, writer.run())
        });
        let writers = writers.collect();
        let readers = (0..READERS).map(|_| {
            let reader = Reader::new(Arc::clone(shared), draw());
            spawn(runtime, shared, reader.run())
        });
        let readers = readers.collect();
        let definers = (1..=work.definers).map(|number| {
            let definer = Definer::new(Arc::clone(shared), number, draw());
            spawn(runtime, shared, definer.run())
        });
        let definers = definers.collect();
        let tagger = Tagger::new(Arc::clone(shared), draw());
        let tagger = spawn(runtime, shared, async move { Ok(tagger.run().await) });
        let askers = (0..ASKERS).map(|_| {
            let asker = Asker::new(Arc::clone(shared), Arc::clone(cast), draw());
            spawn(runtime, shared, asker.run())
        });
        let askers = askers.collect();
        Self {
            writers,
            readers,
            definers,
            tagger,
            askers,
        }
    }

    /// Waits for all clients, which stop once the run has ended. Returns their history, and the
    /// violations that they found themselves.
    ///
    /// # Errors
    /// The error of the first failed client, in the order in which they are joined.
    pub(in crate::chaos) async fn join(self) -> Result<(History, Vec<Violation>)> {
        let mut history = History::default();
        let mut violations = Vec::new();
        for writer in self.writers {
            let (requests, contradictions) = ended(writer).await?;
            history.requests.extend(requests);
            violations.extend(contradictions);
        }
        for reader in self.readers {
            history.answers.extend(ended(reader).await?);
        }
        for definer in self.definers {
            for (key, operation) in ended(definer).await? {
                history.operations.entry(key).or_default().push(operation);
            }
        }
        history.versions.extend(ended(self.tagger).await?);
        for asker in self.askers {
            violations.extend(ended(asker).await?);
        }
        Ok((history, violations))
    }
}

/// Starts a client. If it fails, the error is recorded in `shared` immediately.
fn spawn<T: Send + 'static>(
    runtime: &Runtime,
    shared: &Arc<Shared>,
    client: impl Future<Output = Result<T>> + Send + 'static,
) -> Client<T> {
    let shared = Arc::clone(shared);
    runtime.spawn(async move {
        let outcome = client.await;
        if let Err(error) = &outcome {
            shared.fail(error);
        }
        outcome
    })
}

async fn ended<T>(client: Client<T>) -> Result<T> {
    client.await.context("a client panicked")?
}
