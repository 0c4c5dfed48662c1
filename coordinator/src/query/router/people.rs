//! Reads a few people from their workers, and combines concurrent reads into one call.
//!
//! The first read of a plan opens a batch and yields to the runtime. The reads that run in the
//! meantime join it, so batches grow with the load, and an idle coordinator waits for nothing. A
//! batch is routed once and never retried: if it fails or its first read is cancelled, each read
//! calls the worker by itself, so one read's shard or deadline never fails another.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::Duration,
};

use futures::future::try_join_all;
use parking_lot::Mutex;
use tagma_core::{NodeId, OneId, ShardId};
use tokio::{sync::oneshot, task::yield_now, time::Instant};

use super::{Attempts, DEADLINE, Router};
use crate::{
    error::Result,
    query::{PersonSets, Question, ShardRead},
};

/// Maximum number of people in a batch.
const BATCH_PEOPLE_MAX: usize = 256;

/// A batch that is still growing stays open while it has fewer people than this.
const BATCH_PEOPLE_WANTED: usize = 16;

/// How often at most the first read of a batch yields to the runtime so that others can join.
const TURNS_MAX: usize = 4;

type PeopleResults = Vec<(OneId, PersonSets)>;

/// What the reads of a batch have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
struct BatchKey {
    /// The memory address of the shared [`Question`], which the first read borrows until the batch
    /// closes.
    question: usize,
    /// The owner of the people's shards, so that a slow worker delays only its own people.
    worker: Option<NodeId>,
    with_values: bool,
}

/// A read that has joined a batch, and the channel for its result.
type Follower = (OneId, oneshot::Sender<PersonSets>);

struct Batch {
    key: BatchKey,
    number: u64,
    followers: Vec<Follower>,
}

/// The batches that reads can still join.
#[derive(Default)]
pub(super) struct PeopleBatches {
    open: Mutex<Vec<Batch>>,
    next_number: AtomicU64,
}

/// Removes its batch when it is dropped, which releases the followers of a cancelled read.
struct OpenBatch<'a> {
    batches: &'a PeopleBatches,
    number: u64,
}

enum Role<'a> {
    Leader(OpenBatch<'a>),
    Follower(oneshot::Receiver<PersonSets>),
}

impl Router {
    /// Evaluates the sets of a plan for each of `people`, with one call per worker. With
    /// `with_values`, it also returns their values of the plan's tags. Their shards must exist.
    /// Concurrent single-person reads share a call if they borrow the same `question`.
    ///
    /// # Errors
    /// As [`Router::count`]. A set that cannot be evaluated for a person is not an error.
    #[tagma_macros::boxed]
    pub(crate) async fn people(
        &self,
        question: &Question,
        people: &[OneId],
        with_values: bool,
    ) -> Result<BTreeMap<OneId, PersonSets>> {
        let (start, mut found) = (Instant::now(), BTreeMap::new());
        if let [person] = *people {
            let key = BatchKey {
                question: std::ptr::from_ref(question).addr(),
                worker: self.holders.owner_id(person.shard()),
                with_values,
            };
            let send = |people| self.people_once(question, people, with_values);
            if let Some(sets) = self.batches.read(key, person, send).await {
                found.insert(person, sets);
                return Ok(found);
            }
        }
        let time = DEADLINE.saturating_sub(start.elapsed());
        let results = self.people_with_retries(question, people, with_values, time);
        found.extend(results.await?);
        Ok(found)
    }

    #[tagma_macros::boxed]
    async fn people_with_retries(
        &self,
        question: &Question,
        people: &[OneId],
        with_values: bool,
        time: Duration,
    ) -> Result<PeopleResults> {
        let found = self.ask_about(shards_of(people), question, time, |address, read| {
            self.people_of_worker(address, read, people, with_values)
        });
        Ok(found.await?.into_iter().flatten().collect())
    }

    /// Reads `people` in one hedged attempt, without retries. `None` if it fails.
    #[tagma_macros::boxed]
    async fn people_once(
        &self,
        question: &Question,
        people: Vec<OneId>,
        with_values: bool,
    ) -> Option<PeopleResults> {
        let (attempts, people) = (Attempts::new(question.index, DEADLINE), people.as_slice());
        let shards = shards_of(people);
        let groups = self
            .holders
            .groups(&shards, question.index, &attempts.failed)?;
        let ask = |address: String, read: ShardRead| {
            self.people_of_worker(address, read, people, with_values)
        };
        let mut calls = Vec::with_capacity(groups.len());
        for group in groups {
            calls.push(self.ask_group(question, &attempts, group, &ask));
        }
        let found = try_join_all(calls).await.ok()?;
        Some(found.into_iter().flatten().flatten().collect())
    }

    /// Reads those of `people` who are in the shards of `read`.
    #[tagma_macros::boxed]
    async fn people_of_worker(
        &self,
        address: String,
        read: ShardRead,
        people: &[OneId],
        with_values: bool,
    ) -> Result<PeopleResults> {
        let people = people_in(&read, people);
        let sets = self.calls.people(&address, read, &people, with_values);
        let sets = sets.await?;
        Ok(people.into_iter().zip(sets).collect())
    }
}

fn shards_of(people: &[OneId]) -> Vec<ShardId> {
    let shards: BTreeSet<ShardId> = people.iter().map(|person| person.shard()).collect();
    shards.into_iter().collect()
}

fn people_in(read: &ShardRead, people: &[OneId]) -> Vec<OneId> {
    let is_held = |person: &OneId| read.shards.iter().any(|held| held.0 == person.shard());
    people.iter().copied().filter(is_held).collect()
}

impl PeopleBatches {
    /// Reads `person` as part of a batch, for which `send` calls the worker. `None`: the caller
    /// must read the person by itself, because no other read has joined, or the batch has failed or
    /// was cancelled.
    async fn read<F, R>(&self, key: BatchKey, person: OneId, send: F) -> Option<PersonSets>
    where
        F: FnOnce(Vec<OneId>) -> R,
        R: Future<Output = Option<PeopleResults>>,
    {
        let followers = match self.join(key, person) {
            Role::Follower(result) => return result.await.ok(),
            Role::Leader(batch) => batch.collect().await,
        };
        if followers.is_empty() {
            return None;
        }
        let mut people = Vec::from_iter(followers.iter().map(|follower| follower.0));
        people.push(person);
        let mut results = send(people).await?;
        for (follower, reply) in followers {
            // The follower may have been cancelled.
            let _sent = reply.send(take_result(&mut results, follower)?);
        }
        take_result(&mut results, person)
    }

    /// Adds a read to an open batch, or opens one.
    fn join(&self, key: BatchKey, person: OneId) -> Role<'_> {
        let mut open = self.open.lock();
        let fits =
            |batch: &&mut Batch| batch.key == key && batch.followers.len() + 1 < BATCH_PEOPLE_MAX;
        if let Some(batch) = open.iter_mut().find(fits) {
            let (reply, result) = oneshot::channel();
            batch.followers.push((person, reply));
            return Role::Follower(result);
        }
        let number = self.next_number.fetch_add(1, Relaxed);
        open.push(Batch {
            key,
            number,
            followers: Vec::new(),
        });
        Role::Leader(OpenBatch {
            batches: self,
            number,
        })
    }
}

/// Removes one result of `person`. A person who was read twice has two.
fn take_result(results: &mut PeopleResults, person: OneId) -> Option<PersonSets> {
    let position = results.iter().position(|result| result.0 == person)?;
    Some(results.swap_remove(position).1)
}

impl OpenBatch<'_> {
    /// Lets other reads join, and closes the batch.
    async fn collect(self) -> Vec<Follower> {
        let mut people = 1;
        for _ in 0..TURNS_MAX {
            yield_now().await;
            let before = std::mem::replace(&mut people, self.people());
            if people == before || people >= BATCH_PEOPLE_WANTED {
                break;
            }
        }
        self.close()
    }

    fn people(&self) -> usize {
        let open = self.batches.open.lock();
        let own = open.iter().find(|batch| batch.number == self.number);
        1 + own.map_or(0, |batch| batch.followers.len())
    }

    fn close(&self) -> Vec<Follower> {
        let mut open = self.batches.open.lock();
        let position = open.iter().position(|batch| batch.number == self.number);
        position.map_or_else(Vec::new, |position| open.swap_remove(position).followers)
    }
}

impl Drop for OpenBatch<'_> {
    fn drop(&mut self) {
        self.close();
    }
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt, future::join_all};

    use super::*;

    const BROKEN: u32 = 99;

    const KEY: BatchKey = BatchKey {
        question: 1,
        worker: None,
        with_values: true,
    };

    /// A worker that returns each person's ordinal as their value, and records each call's size.
    #[derive(Default)]
    struct Worker {
        batches: PeopleBatches,
        calls: Mutex<Vec<usize>>,
    }

    impl Worker {
        /// The person's value from a batch, or the text `alone` if no batch has returned it.
        async fn value(&self, key: BatchKey, ordinal: u32) -> String {
            let person = OneId::new(ShardId::new(1).expect("a shard"), ordinal);
            let send = |people: Vec<OneId>| std::future::ready(self.respond(&people));
            let sets = self.batches.read(key, person, send).await;
            let value = sets.and_then(|mut sets| sets.values.pop().flatten());
            value.unwrap_or_else(|| "alone".to_owned())
        }

        /// Returns the results in reverse order, because those of several workers are unordered
        /// too. `None` if the batch includes `BROKEN`.
        fn respond(&self, people: &[OneId]) -> Option<PeopleResults> {
            self.calls.lock().push(people.len());
            let results = people.iter().rev().map(|person| {
                let sets = PersonSets {
                    ambiguous_sets: Vec::new(),
                    alive: true,
                    holds: Vec::new(),
                    values: vec![Some(person.ordinal().to_string())],
                };
                (person.ordinal() != BROKEN).then_some((*person, sets))
            });
            results.collect()
        }

        async fn all(&self, ordinals: &[u32]) -> Vec<String> {
            join_all(ordinals.iter().map(|ordinal| self.value(KEY, *ordinal))).await
        }
    }

    #[tokio::test]
    async fn concurrent_reads_share_one_call_and_get_their_own_people() {
        let worker = Worker::default();
        assert_eq!(
            worker.all(&[7, 8, 1, 7, 3]).await,
            ["7", "8", "1", "7", "3"]
        );
        assert_eq!(worker.all(&[4]).await, ["alone"]);
        assert_eq!(*worker.calls.lock(), [5]);
        assert!(worker.batches.open.lock().is_empty());
    }

    #[tokio::test]
    async fn reads_that_differ_or_do_not_fit_are_not_combined() {
        let differences: [fn(&mut BatchKey); 3] = [
            |key| key.question = 2,
            |key| key.worker = Some(NodeId(2)),
            |key| key.with_values = false,
        ];
        for change in differences {
            let (worker, mut other) = (Worker::default(), KEY);
            change(&mut other);
            let values = join_all([worker.value(KEY, 1), worker.value(other, 2)]).await;
            assert_eq!(values, ["alone", "alone"]);
        }
        let batches = PeopleBatches::default();
        let person = OneId::new(ShardId::new(1).expect("a shard"), 1);
        let roles = Vec::from_iter((0..BATCH_PEOPLE_MAX + 2).map(|_| batches.join(KEY, person)));
        let sizes = roles.iter().filter_map(|role| match role {
            Role::Leader(batch) => Some(batch.people()),
            Role::Follower(_) => None,
        });
        assert_eq!(Vec::from_iter(sizes), [BATCH_PEOPLE_MAX, 2]);
    }

    #[tokio::test]
    async fn a_failed_batch_leaves_each_read_to_itself() {
        assert_eq!(Worker::default().all(&[1, BROKEN, 3]).await, ["alone"; 3]);
    }

    #[tokio::test]
    async fn followers_outlive_a_cancelled_leader() {
        let worker = Worker::default();
        let mut leader = Box::pin(worker.value(KEY, 1));
        let mut follower = Box::pin(worker.value(KEY, 2));
        assert!(leader.as_mut().now_or_never().is_none());
        assert!(follower.as_mut().now_or_never().is_none());
        drop(leader);
        assert_eq!(follower.await, "alone");
        assert!(worker.calls.lock().is_empty() && worker.batches.open.lock().is_empty());
    }
}
