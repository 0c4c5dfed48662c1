//! Queries over shards: counts, tallies, members, lookups, and a person's rows and identifiers.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use bytes::Bytes;
use futures::future::join_all;
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::catalog::codec;
use tagma_core::insight::TallySpec;
use tagma_core::job::ShardPlan;
use tagma_core::journal::{IDENTITIES, MERGES};
use tagma_core::segment::{KeyCuts, LinePlan};
use tagma_core::{ErrorKind, OneId, ShardEpoch, ShardId, Value};
use tagma_engine::OrdinalSet;

use super::Service;
use super::admission::Address;
use super::error::{Error, Result};
use crate::exec::{
    self, Collect, Counts, FoundLetters, Letters, MemberStream, MembersOf, Moving, PersonAnswer,
    PersonSets, Recent, RecentRow, Tallied, Target, UndoneLoad, Unsettled,
};
use crate::tags::{Access, ReadKind};

/// The number of people whose rows are read concurrently.
const PEOPLE_AT_ONCE: usize = 32;

/// Up to this many values and memberships are read on the request's own thread, because waking
/// another one would cost about as much.
const INLINE_VALUES_MAX: usize = 512;

/// A request to evaluate a plan over some shards.
#[derive(Debug, Clone)]
pub struct Read {
    /// Cluster, index, deadline.
    pub address: Address,
    /// Shards and the epochs that the caller knows.
    pub shards: Vec<(ShardId, ShardEpoch)>,
    /// [`ShardPlan`] as bytes of the core's codec.
    pub plan: Bytes,
    /// The manifest key of each tag slot in the plan; empty if the tag was never published.
    pub tag_manifests: Vec<String>,
}

/// A person's identifiers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct IdentifiersAnswer {
    /// Whether the person is alive at the index.
    pub alive: bool,
    /// (type, value), by type, then latest first.
    pub identifiers: Vec<(String, String)>,
}

impl Service {
    /// Counts, for each predicate, the people who match it and all earlier ones.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn count(&self, read: Read) -> Result<Counts> {
        let targets = self.targets(&read, ReadKind::Count).await?;
        let _place = self.gates.counts.enter().await?;
        let targets = self.answered(&read, targets, None).await?;
        Ok(exec::count(&self.quick, &targets).await?)
    }

    /// Counts people of several sets by the values of tags; `spec` is a [`TallySpec`] as bytes of
    /// the core's codec.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn tally(&self, read: Read, spec: &[u8]) -> Result<Tallied> {
        let spec: TallySpec = codec::decode(spec, "tally").map_err(exec::Error::from)?;
        let targets = self.targets(&read, ReadKind::Scan).await?;
        let _place = self.gates.insights.enter().await?;
        if let Some(steps) = spec.keys.as_ref().and_then(|keys| keys.paths.as_deref()) {
            let targets = self.answered(&read, targets, None).await?;
            let _permit = in_time(&read.address, self.gates.rows.enter()).await??;
            let counted = exec::count_paths(&self.pool, &self.threads, &targets, steps);
            return Ok(in_time(&read.address, counted).await??);
        }
        if let Some(events) = spec.keys.as_ref().and_then(|keys| keys.events.as_deref()) {
            let targets = self.answered(&read, targets, None).await?;
            let _permit = in_time(&read.address, self.gates.rows.enter()).await??;
            let counted = exec::tally_events(&self.pool, &self.threads, &targets, events);
            return Ok(in_time(&read.address, counted).await??);
        }
        let targets = self.answered(&read, targets, spec.keys.as_ref()).await?;
        Ok(exec::tally(&self.pool, &self.tags, &targets, &read.tag_manifests, spec).await?)
    }

    /// Streams the members of one shard.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn members(&self, read: Read, of: MembersOf) -> Result<MemberStream> {
        let targets = self.targets(&read, ReadKind::Scan).await?;
        // The permit is released when the stream starts, because the client sets the pace after
        // that.
        let _place = self.gates.insights.enter().await?;
        let target = only(self.answered(&read, targets, None).await?)?;
        let (pool, threads) = (Arc::clone(&self.pool), Arc::clone(&self.threads));
        let (shard, epoch) = read.shards[0];
        let shard = self.open_shard(shard, epoch)?;
        Ok(exec::members(pool, threads, shard, target, of).await?)
    }

    /// The people of one shard who match the plan's one predicate, such as a row scope.
    pub(super) async fn ordinals(&self, read: Read) -> Result<OrdinalSet> {
        let target = only(self.targets(&read, ReadKind::Scan).await?)?;
        self.row_scope(&read, target).await
    }

    async fn row_scope(&self, read: &Read, target: Target) -> Result<OrdinalSet> {
        let evaluated = async {
            let target = self.with_rows(read, vec![target], None).await?;
            let parts = exec::spread(&self.pool, &target, |sets, chunks| sets.members(chunks));
            let mut people = OrdinalSet::new();
            parts.await?.iter().for_each(|part| people.or(part));
            Ok(people)
        };
        // An evaluation error quotes values, which a caller with a row scope may not be allowed to
        // see.
        evaluated.await.map_err(|error: Error| match error.kind() {
            ErrorKind::Invalid => {
                Error::Request("your row scope cannot be evaluated: ask an admin to correct it")
            }
            _ => error,
        })
    }

    /// Evaluates the plan's predicates and tags for one person.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn person(&self, read: Read, person: OneId) -> Result<PersonAnswer> {
        let target = only(self.targets(&read, ReadKind::Lookup(&[person])).await?)?;
        let _place = self.gates.counts.enter().await?;
        check_shard(target.snapshot().shard, person)?;
        let rows = exec::person_rows(&self.serving, &target, person.ordinal());
        let rows = in_time(&read.address, rows).await??;
        let answer = self
            .quick
            .run_one(move || exec::person(&target, person, &rows))
            .await;
        Ok(answer.map_err(exec::Error::from)??)
    }

    /// Tests each of `people` against the plan's sets, and returns the results in the same order.
    /// With `with_values`, it also returns their values of the plan's tags.
    ///
    /// # Errors
    /// See [`Error`]. A set that cannot be evaluated for a person is reported in the result
    /// instead.
    pub async fn people(
        &self,
        read: Read,
        people: &[OneId],
        with_values: bool,
    ) -> Result<Vec<PersonSets>> {
        let targets = self
            .targets(&read, ReadKind::Lookup(people))
            .await?
            .into_iter()
            .map(Arc::new);
        let _place = self.gates.counts.enter().await?;
        let by_shard = targets.map(|target| (target.snapshot().shard, target));
        let by_shard: BTreeMap<ShardId, Arc<Target>> = by_shard.collect();
        let homes = people.iter().map(|person| by_shard.get(&person.shard()));
        let homes = homes.map(|home| {
            home.cloned()
                .ok_or(Error::Request("the shard of a requested person is missing"))
        });
        let homes: Vec<Arc<Target>> = homes.collect::<Result<_>>()?;
        let Some(plan) = homes.first().map(|home| home.plan()) else {
            return Ok(Vec::new());
        };
        let values_per_person = plan.tags.len() + plan.predicates.len();
        let mut rows = vec![Vec::new(); people.len()];
        if !plan.rows.queries.is_empty() {
            let reads = people.iter().zip(&homes);
            let reads =
                reads.map(|(one, home)| exec::person_rows(&self.serving, home, one.ordinal()));
            let reads = stream::iter(Vec::from_iter(reads)).buffered(PEOPLE_AT_ONCE);
            rows = in_time(&read.address, reads.try_collect::<Vec<_>>()).await??;
        }
        let bytes = Arc::new(AtomicUsize::new(0));
        let pieces = people.iter().zip(homes).zip(rows);
        let pieces = pieces.map(|((person, home), rows)| {
            let person = *person;
            let bytes = Arc::clone(&bytes);
            move || exec::person_sets(&home, person, &rows, with_values, &bytes)
        });
        let pieces: Vec<_> = pieces.collect();
        let results = if people.len() * values_per_person <= INLINE_VALUES_MAX {
            pieces.into_iter().map(|piece| piece()).collect()
        } else {
            self.quick.run(pieces).await.map_err(exec::Error::from)?
        };
        Ok(results.into_iter().collect::<exec::Result<_>>()?)
    }

    /// The newest rows of one person, per table.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn recent_rows(
        &self,
        address: Address,
        shard: (ShardId, ShardEpoch),
        recent: Recent,
    ) -> Result<Vec<Vec<RecentRow>>> {
        check_shard(shard.0, recent.person)?;
        let snapshot = self.admit(&address, shard).await?;
        let rows = exec::recent_rows(&self.serving, &snapshot, recent);
        Ok(in_time(&address, rows).await??)
    }

    /// See [`exec::person_lines`].
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn person_lines(
        &self,
        address: Address,
        shard: (ShardId, ShardEpoch),
        plan: Arc<LinePlan>,
        person: OneId,
    ) -> Result<Option<Vec<Vec<Value>>>> {
        check_shard(shard.0, person)?;
        let snapshot = self.admit(&address, shard).await?;
        let lines = exec::person_lines(&self.serving, &snapshot, plan, person);
        Ok(in_time(&address, lines).await??)
    }

    /// The identifiers of one person.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn identifiers(
        &self,
        address: Address,
        shard: (ShardId, ShardEpoch),
        person: OneId,
    ) -> Result<IdentifiersAnswer> {
        check_shard(shard.0, person)?;
        let snapshot = self.admit(&address, shard).await?;
        let alive = snapshot
            .state
            .people
            .at(snapshot.index)
            .map_err(exec::Error::from)?;
        if !alive.contains(person.ordinal()) {
            return Ok(IdentifiersAnswer::default());
        }
        let blocks = self.threads.sql().reader();
        let identifiers = exec::identifiers(&snapshot, blocks, person.get()).await;
        Ok(IdentifiersAnswer {
            alive: true,
            identifiers: identifiers.map_err(exec::Error::from)?,
        })
    }

    /// Collects the rows that move after a merge or an unmerge; see [`exec::collect_rows`].
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn collect_rows(
        &self,
        address: Address,
        shard: (ShardId, ShardEpoch),
        collect: Collect,
    ) -> Result<Moving> {
        let leavers = &collect.leavers;
        if !leavers.is_sorted_by(|a, b| a.person < b.person) {
            return Err(Error::Request("people must be in ascending order"));
        }
        for leaver in leavers {
            check_shard(shard.0, leaver.person)?;
        }
        let snapshot = self.admit(&address, shard).await?;
        let blocks = self.threads.sql().reader().clone();
        // A read of one person's identity rows is for a profile, and must not wait for merges.
        let is_built_in = |table: &String| [IDENTITIES, MERGES].contains(&table.as_str());
        let is_point_read = collect.leavers.len() == 1
            && !collect.tables.is_empty()
            && collect.tables.iter().all(is_built_in);
        // A read with `known_at` needs no permit either: it runs behind a write barrier, of which
        // the cluster has one at a time.
        let _permit = if is_point_read || collect.known_at.is_some() {
            None
        } else {
            let permit = self.gates.collections.acquire().await;
            Some(permit.expect("the semaphore is never closed"))
        };
        // Decoding can take seconds, so it runs on SQL threads, in parallel with other shards.
        let moving = async move { exec::collect_rows(&snapshot, &blocks, &collect).await };
        let threads = if is_point_read {
            &self.serving
        } else {
            &self.threads
        };
        let moving = threads.run(moving).await.map_err(exec::Error::from)?;
        Ok(moving.map_err(exec::Error::from)?)
    }

    /// The dead letters of one shard; see [`exec::dead_letters`].
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn dead_letters(
        &self,
        address: Address,
        shard: (ShardId, ShardEpoch),
        letters: Letters,
    ) -> Result<FoundLetters> {
        let snapshot = self.admit(&address, shard).await?;
        let blocks = self.threads.sql().reader();
        let found = exec::dead_letters(&snapshot, blocks, &letters).await;
        Ok(found.map_err(exec::Error::from)?)
    }

    /// The people of one shard who may need repair after an undone load; see [`exec::unsettled`].
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn unsettled(
        &self,
        address: Address,
        shard: (ShardId, ShardEpoch),
        undone: UndoneLoad,
    ) -> Result<Unsettled> {
        let snapshot = self.admit(&address, shard).await?;
        let blocks = self.threads.sql().reader().clone();
        // Decodes up to millions of rows, so not on the threads that serve requests.
        let found = async move { exec::unsettled(&snapshot, &blocks, &undone).await };
        Ok(self.threads.run(found).await.map_err(exec::Error::from)??)
    }

    /// Limits the targets to the plan's row scope, and evaluates their row subqueries.
    async fn answered(
        &self,
        read: &Read,
        targets: Vec<Target>,
        keys: Option<&KeyCuts>,
    ) -> Result<Vec<Arc<Target>>> {
        let mut limited = Vec::with_capacity(targets.len());
        for target in targets {
            limited.push(match target.of_row_scope() {
                Some(scope) => target.within(self.row_scope(read, scope).await?),
                None => target,
            });
        }
        self.with_rows(read, limited, keys).await
    }

    /// Evaluates the targets' row subqueries, and bins people by `keys` if those are given.
    async fn with_rows(
        &self,
        read: &Read,
        targets: Vec<Target>,
        keys: Option<&KeyCuts>,
    ) -> Result<Vec<Arc<Target>>> {
        let reads_rows = keys.is_some() || targets.iter().any(|target| !target.rows().is_empty());
        let _place = match reads_rows {
            true => Some(in_time(&read.address, self.gates.rows.enter()).await??),
            false => None,
        };
        let answered = targets.into_iter().map(|target| async {
            let _span = reads_rows.then(|| exec::shard_span("shard.rows", target.snapshot().shard));
            let found = exec::find_people(&self.threads, &target, keys, read.shards.len()).await?;
            Ok::<_, exec::Error>(Arc::new(target.with_rows(found)))
        });
        let answered = in_time(&read.address, join_all(answered)).await?;
        Ok(answered.into_iter().collect::<Result<_, _>>()?)
    }

    async fn targets(&self, read: &Read, kind: ReadKind<'_>) -> Result<Vec<Target>> {
        let plan = self.plans.decode(&read.plan, &self.people)?;
        let targets = read
            .shards
            .iter()
            .map(|shard| self.target(read, &plan, *shard, kind));
        // Shards are opened concurrently. The error returned is that of the first shard in order.
        join_all(targets).await.into_iter().collect()
    }

    async fn target(
        &self,
        read: &Read,
        plan: &Arc<ShardPlan>,
        shard: (ShardId, ShardEpoch),
        kind: ReadKind<'_>,
    ) -> Result<Target> {
        let _span = exec::shard_span("shard.open", shard.0);
        let snapshot = self.admit(&read.address, shard).await?;
        let access = if matches!(kind, ReadKind::Lookup(_)) {
            Access::Mapped
        } else {
            Access::Loaded
        };
        // Updating live tags may require reading many rows, so the deadline applies.
        let manifests = &read.tag_manifests;
        let sections = snapshot.sections_for(&self.tags, &plan.tags, manifests, access, kind);
        let sections = in_time(&read.address, sections).await??;
        Ok(Target::new(snapshot, Arc::clone(plan), sections))
    }
}

/// The single target of a request that must name exactly one shard.
fn only<T>(mut targets: Vec<T>) -> Result<T> {
    match (targets.pop(), targets.is_empty()) {
        (Some(target), true) => Ok(target),
        _ => Err(Error::Request("this request must name exactly one shard")),
    }
}

/// Runs `work`, or cancels it and returns `Error::Late` at the request's deadline.
async fn in_time<F: Future>(address: &Address, work: F) -> Result<F::Output> {
    let answer = tokio::time::timeout_at(address.deadline.into(), work).await;
    answer.map_err(|_| Error::Late)
}

fn check_shard(shard: ShardId, person: OneId) -> Result<()> {
    match person.shard() == shard {
        true => Ok(()),
        false => Err(Error::Stranger { shard }),
    }
}
