//! Reads a few people from their workers, and combines concurrent reads into one call.
//!
//! The first read of a plan opens a batch and yields to the runtime once. The reads that run in the
//! meantime join it, so batches grow with the load, and an idle coordinator waits for nothing. If a
//! batch fails or its first read is cancelled, each read calls the worker by itself, so one read's
//! shard or deadline never fails another.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use parking_lot::Mutex;
use tagma_core::{OneId, ShardEpoch, ShardId};
use tokio::{sync::oneshot, task::yield_now};

use super::{DEADLINE, Router};
use crate::{
    error::Result,
    query::{PersonSets, Question, ShardRead},
};

/// Maximum number of people in a batch.
const BATCH_PEOPLE_MAX: usize = 256;

/// One call to a worker.
struct PeopleCall {
    address: String,
    read: ShardRead,
    people: Vec<OneId>,
    with_values: bool,
}

/// A call that has joined a batch, and the channel for its results.
type Follower = (Arc<PeopleCall>, oneshot::Sender<Vec<PersonSets>>);

struct Batch {
    leader: Arc<PeopleCall>,
    followers: Vec<Follower>,
    people: usize,
}

/// The batches that calls can still join.
#[derive(Default)]
pub(super) struct PeopleBatches(Mutex<Vec<Batch>>);

/// Removes its call's batch when it is dropped, which releases the followers of a cancelled call.
struct BatchGuard<'a>(&'a PeopleBatches, &'a Arc<PeopleCall>);

impl Router {
    /// Evaluates the sets of a plan for each of `people`, with one call per worker. With
    /// `with_values`, it also returns their values of the plan's tags. Their shards must exist.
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
        let shards: BTreeSet<ShardId> = people.iter().map(|person| person.shard()).collect();
        let shards = shards.into_iter().collect();
        let found = self.ask_about(shards, question, DEADLINE, |address, read| {
            let is_held = |person: &OneId| read.shards.iter().any(|held| held.0 == person.shard());
            self.people_of_worker(Arc::new(PeopleCall {
                people: people.iter().copied().filter(is_held).collect(),
                address,
                read,
                with_values,
            }))
        });
        Ok(found.await?.into_iter().flatten().collect())
    }

    #[tagma_macros::boxed]
    async fn people_of_worker(&self, call: Arc<PeopleCall>) -> Result<Vec<(OneId, PersonSets)>> {
        let send = |call: Arc<PeopleCall>| async move {
            let (address, read) = (&call.address, call.read.clone());
            let sets = self
                .calls
                .people(address, read, &call.people, call.with_values);
            sets.await
        };
        let sets = self.batches.send(&call, send).await?;
        Ok(call.people.iter().copied().zip(sets).collect())
    }
}

impl PeopleCall {
    /// Whether two calls differ only in their people and shards.
    fn is_like(&self, other: &Self) -> bool {
        self.read.index == other.read.index
            && self.with_values == other.with_values
            && self.address == other.address
            && self.read.plan == other.read.plan
            && self.read.tag_manifests == other.read.tag_manifests
    }

    /// One call for the people of this one, and then those of each follower.
    fn combined(&self, followers: &[Follower]) -> Self {
        let (mut people, mut epochs) = (Vec::new(), BTreeMap::<ShardId, ShardEpoch>::new());
        let others = followers.iter().map(|(call, _)| &**call);
        for call in std::iter::once(self).chain(others) {
            people.extend_from_slice(&call.people);
            epochs.extend(call.read.shards.iter().copied());
        }
        Self {
            address: self.address.clone(),
            read: ShardRead {
                shards: epochs.into_iter().collect(),
                ..self.read.clone()
            },
            people,
            with_values: self.with_values,
        }
    }
}

impl PeopleBatches {
    /// The results of `call`. `send` makes a call, and returns one result per person.
    async fn send<F, R>(&self, call: &Arc<PeopleCall>, send: F) -> Result<Vec<PersonSets>>
    where
        F: Fn(Arc<PeopleCall>) -> R,
        R: Future<Output = Result<Vec<PersonSets>>>,
    {
        if let Some(results) = self.join(call) {
            return match results.await {
                Ok(results) => Ok(results),
                Err(_released) => send(Arc::clone(call)).await,
            };
        }
        let guard = BatchGuard(self, call);
        yield_now().await;
        let followers = self.close(call);
        drop(guard);
        if followers.is_empty() {
            return send(Arc::clone(call)).await;
        }
        let Ok(mut results) = send(Arc::new(call.combined(&followers))).await else {
            drop(followers);
            return send(Arc::clone(call)).await;
        };
        let mut rest = results.split_off(call.people.len()).into_iter();
        for (follower, reply) in followers {
            // The follower may have been cancelled.
            let _sent = reply.send(rest.by_ref().take(follower.people.len()).collect());
        }
        Ok(results)
    }

    /// Adds a call to an open batch. `None`: it has opened one, and must send it.
    fn join(&self, call: &Arc<PeopleCall>) -> Option<oneshot::Receiver<Vec<PersonSets>>> {
        let (mut batches, people) = (self.0.lock(), call.people.len());
        let has_space = |batch: &Batch| batch.people + people <= BATCH_PEOPLE_MAX;
        let mut open = batches.iter_mut();
        let Some(batch) = open.find(|batch| has_space(batch) && batch.leader.is_like(call)) else {
            batches.push(Batch {
                leader: Arc::clone(call),
                followers: Vec::new(),
                people,
            });
            return None;
        };
        let (reply, results) = oneshot::channel();
        batch.people += people;
        batch.followers.push((Arc::clone(call), reply));
        Some(results)
    }

    /// Removes the batch that `leader` has opened, if it is still there.
    fn close(&self, leader: &Arc<PeopleCall>) -> Vec<Follower> {
        let mut batches = self.0.lock();
        let is_own = |batch: &Batch| Arc::ptr_eq(&batch.leader, leader);
        let position = batches.iter().position(is_own);
        position.map_or_else(Vec::new, |position| batches.swap_remove(position).followers)
    }
}

impl Drop for BatchGuard<'_> {
    fn drop(&mut self) {
        self.0.close(self.1);
    }
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt, future::join_all};
    use tagma_core::{ErrorKind, LogIndex};

    use super::*;
    use crate::error::Error;

    const BROKEN_SHARD: u16 = 9;

    /// A worker that returns each person's ordinal as their value, and records each call's size.
    #[derive(Default)]
    struct Worker {
        batches: PeopleBatches,
        calls: Mutex<Vec<usize>>,
    }

    impl Worker {
        async fn values(&self, call: PeopleCall) -> Result<Vec<String>> {
            let send = |call: Arc<PeopleCall>| std::future::ready(self.respond(&call));
            let sets = self.batches.send(&Arc::new(call), send).await?.into_iter();
            Ok(sets.flat_map(|sets| sets.values).flatten().collect())
        }

        fn respond(&self, call: &PeopleCall) -> Result<Vec<PersonSets>> {
            self.calls.lock().push(call.people.len());
            let sets = call.people.iter().map(|person| {
                assert!(call.read.shards.iter().any(|one| one.0 == person.shard()));
                if person.shard().get() == BROKEN_SHARD {
                    return Err(Error::new(ErrorKind::Unavailable, "the shard is opening"));
                }
                Ok(PersonSets {
                    alive: true,
                    holds: Vec::new(),
                    values: vec![Some(person.ordinal().to_string())],
                })
            });
            sets.collect()
        }

        async fn all(&self, calls: Vec<PeopleCall>) -> Vec<String> {
            let results = join_all(calls.into_iter().map(|call| self.values(call))).await;
            let text = |values: Result<Vec<String>>| values.map_or("error".into(), |v| v.join(" "));
            results.into_iter().map(text).collect()
        }
    }

    fn call(shard: u16, ordinals: &[u32]) -> PeopleCall {
        let shard = ShardId::new(shard).expect("a shard");
        PeopleCall {
            address: "worker".to_owned(),
            read: ShardRead {
                cluster_id: "test".to_owned(),
                index: LogIndex(5),
                shards: vec![(shard, ShardEpoch(1))],
                plan: "plan".into(),
                tag_manifests: vec!["version-1".to_owned()],
            },
            people: ordinals.iter().map(|one| OneId::new(shard, *one)).collect(),
            with_values: true,
        }
    }

    #[tokio::test]
    async fn concurrent_calls_share_one_and_get_their_own_people() {
        let worker = Worker::default();
        let calls = vec![call(1, &[7, 8]), call(2, &[1]), call(1, &[3, 7, 9])];
        assert_eq!(worker.all(calls).await, ["7 8", "1", "3 7 9"]);
        assert_eq!(*worker.calls.lock(), [6]);
        assert!(worker.batches.0.lock().is_empty());
    }

    #[tokio::test]
    async fn calls_that_differ_or_do_not_fit_are_not_combined() {
        let differences: [fn(&mut PeopleCall); 6] = [
            |call| call.address.push('2'),
            |call| call.read.index = LogIndex(6),
            |call| call.read.plan = "another".into(),
            |call| call.read.tag_manifests.clear(),
            |call| call.with_values = false,
            |call| call.people = vec![call.people[0]; BATCH_PEOPLE_MAX],
        ];
        for change in differences {
            let (worker, mut other) = (Worker::default(), call(1, &[2]));
            change(&mut other);
            worker.all(vec![call(1, &[1]), other]).await;
            assert_eq!(worker.calls.lock().len(), 2);
        }
    }

    #[tokio::test]
    async fn a_failing_shard_fails_only_its_own_call() {
        let calls = vec![call(1, &[1]), call(BROKEN_SHARD, &[2]), call(1, &[3])];
        assert_eq!(Worker::default().all(calls).await, ["1", "error", "3"]);
    }

    #[tokio::test]
    async fn followers_outlive_a_cancelled_leader() {
        let worker = Worker::default();
        let mut leader = Box::pin(worker.values(call(1, &[1])));
        let mut follower = Box::pin(worker.values(call(1, &[2])));
        assert!(leader.as_mut().now_or_never().is_none());
        assert!(follower.as_mut().now_or_never().is_none());
        drop(leader);
        assert_eq!(follower.await, Ok(vec!["2".to_owned()]));
        assert_eq!(*worker.calls.lock(), [1]);
    }
}
