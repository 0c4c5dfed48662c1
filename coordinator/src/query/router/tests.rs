//! Every shard is counted exactly once, even if workers are gone, slow or failing.

use arrow::{
    array::{ArrayRef, AsArray, Int64Array, RecordBatch},
    datatypes::Int64Type,
    ipc::writer::StreamWriter,
};
use async_trait::async_trait;
use futures::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use tagma_core::{
    AsOf, Value,
    catalog::{Command, FEATURE_LEVEL, ShardPlacement},
    insight::Grouping,
    job::{ShardPlan, SqlQuestion, Workload},
    segment::{LinePlan, Predicate},
};
use tagma_sql::global::{Gather, GatheredRows, PartRef};
use tokio::time::{advance, pause, timeout};

use super::*;
use crate::{
    lists::HeldPeople,
    query::{
        ShardRows,
        calls::{EncodedScan, MemberParts, MembersCall, PersonSets, SqlPartCall, SqlRows},
        people_of,
    },
    testing::{Alone, progress},
};

/// How a fake worker responds to calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Manner {
    Answers,
    Fails(ErrorKind),
    /// It rejects one call as overloaded.
    IsFull,
    Silent,
    /// It is killed while it sends members or SQL rows.
    BreaksOff,
    /// It is killed late in a tag run, and then restarts.
    DiesAtWork,
    /// It sends one batch of SQL rows, and then nothing more.
    Stalls,
}

/// Fake workers `a` and `b`, each of which can serve both shards.
struct Workers {
    manners: Mutex<[Manner; 2]>,
    asked: Mutex<Vec<(String, Vec<u16>)>>,
}

impl Workers {
    /// Records the call. Counts shard 1 as 1 and shard 2 as 10, so the sum shows which were read.
    async fn answer(&self, address: &str, shards: &[(ShardId, ShardEpoch)]) -> Result<u64> {
        let shards: Vec<u16> = shards.iter().map(|(shard, _)| shard.get()).collect();
        let sum = shards.iter().map(|shard| if *shard == 1 { 1 } else { 10 });
        let sum: u64 = sum.sum();
        self.asked.lock().push((address.to_owned(), shards));
        let manner = {
            let own = &mut self.manners.lock()[usize::from(address == "b")];
            let manner = *own;
            if manner == Manner::IsFull {
                *own = Manner::Answers;
            }
            manner
        };
        match manner {
            Manner::IsFull => {
                let full = Error::new(ErrorKind::Exhausted, format!("{address} is full"));
                Err(full.retry_after_ms(1))
            }
            Manner::Answers => Ok(sum),
            Manner::Fails(kind) => Err(Error::new(kind, format!("{address} fails"))),
            Manner::Silent => std::future::pending().await,
            Manner::BreaksOff | Manner::DiesAtWork | Manner::Stalls => Ok(sum),
        }
    }

    /// Whether the worker dies during this call. It survives the next one.
    fn dies(&self, address: &str) -> bool {
        let own = &mut self.manners.lock()[usize::from(address == "b")];
        let dies = *own == Manner::DiesAtWork;
        if dies {
            *own = Manner::Answers;
        }
        dies
    }

    fn asked(&self) -> Vec<(String, Vec<u16>)> {
        let mut asked = std::mem::take(&mut *self.asked.lock());
        asked.sort();
        asked
    }
}

/// The five people that every fake shard has.
fn everybody(shard: ShardId) -> Vec<OneId> {
    (0..5).map(|ordinal| OneId::new(shard, ordinal)).collect()
}

/// Encodes people as a part of a member stream.
fn part(people: &[OneId]) -> Bytes {
    let oneids = Int64Array::from_iter_values(people.iter().map(|person| person.get()));
    let columns: [(&str, ArrayRef); 1] = [("oneid", Arc::new(oneids))];
    let batch = RecordBatch::try_from_iter(columns).expect("a batch");
    let mut writer = StreamWriter::try_new(Vec::new(), &batch.schema()).expect("a writer");
    writer.write(&batch).expect("written");
    writer.into_inner().expect("finished").into()
}

fn unasked<T>() -> Result<T> {
    Err(Error::new(ErrorKind::Internal, "no test asks for it"))
}

#[async_trait]
impl ShardCalls for Workers {
    async fn purge_shard(
        &self,
        _: &str,
        _: (ShardId, ShardEpoch),
        _: &crate::query::PurgeCall,
    ) -> Result<tagma_core::catalog::PurgeProgress> {
        unasked()
    }

    async fn count(&self, address: &str, read: ShardRead) -> Result<CountAnswer> {
        let population = self.answer(address, &read.shards).await?;
        Ok(CountAnswer {
            population,
            counts: vec![population],
            warnings: Vec::new(),
        })
    }

    async fn identifiers(
        &self,
        address: &str,
        _: &str,
        _: LogIndex,
        shard: (ShardId, ShardEpoch),
        _: OneId,
    ) -> Result<Option<Vec<(String, String)>>> {
        self.answer(address, &[shard]).await?;
        Ok(Some(Vec::new()))
    }

    async fn tally(&self, _: &str, _: ShardRead, _: &TallySpec) -> Result<TallyAnswer> {
        sleep(DEADLINE + Duration::from_secs(5)).await;
        Ok(TallyAnswer::default())
    }

    async fn members(&self, address: &str, call: MembersCall) -> Result<MemberParts> {
        self.answer(address, &call.read.shards).await?;
        let all = everybody(call.read.shards[0].0);
        let left = all.into_iter().filter(|person| Some(*person) > call.after);
        let left: Vec<OneId> = left.collect();
        let own = &mut self.manners.lock()[usize::from(address == "b")];
        if *own != Manner::BreaksOff {
            return Ok(stream::iter([Ok(part(&left))]).boxed());
        }
        *own = Manner::Fails(ErrorKind::Unavailable);
        let broken = Err(Error::new(ErrorKind::Unavailable, "killed"));
        Ok(stream::iter([Ok(part(&left[..2])), broken]).boxed())
    }

    async fn person(&self, _: &str, _: ShardRead, _: OneId) -> Result<PersonAnswer> {
        unasked()
    }

    async fn people(
        &self,
        address: &str,
        read: ShardRead,
        people: &[OneId],
        _: bool,
    ) -> Result<Vec<PersonSets>> {
        self.answer(address, &read.shards).await?;
        let sets = people.iter().map(|_| PersonSets {
            ambiguous_sets: Vec::new(),
            alive: true,
            holds: Vec::new(),
            values: Vec::new(),
        });
        Ok(sets.collect())
    }

    async fn person_lines(
        &self,
        address: &str,
        _: &str,
        _: LogIndex,
        shard: (ShardId, ShardEpoch),
        _: &LinePlan,
        _: OneId,
    ) -> Result<Option<Vec<Vec<Value>>>> {
        self.answer(address, &[shard]).await?;
        Ok(None)
    }

    async fn recent_rows(
        &self,
        address: &str,
        _: &str,
        _: LogIndex,
        shard: (ShardId, ShardEpoch),
        _: &Recent,
    ) -> Result<Vec<Vec<RecentRow>>> {
        self.answer(address, &[shard]).await?;
        Ok(Vec::new())
    }

    async fn hold_people(&self, _: &str, _: &str, _: &HeldPeople) -> Result<()> {
        unasked()
    }

    async fn sql_part(
        &self,
        address: &str,
        shard: (ShardId, ShardEpoch),
        _: SqlPartCall,
    ) -> Result<SqlRows> {
        self.answer(address, &[shard]).await?;
        let first = stream::iter([Ok(part(&everybody(shard.0)))]);
        let broken = Err(Error::new(ErrorKind::Unavailable, "killed"));
        let manner = self.manners.lock()[usize::from(address == "b")];
        Ok(match manner {
            Manner::Stalls => first.chain(stream::pending()).boxed(),
            Manner::BreaksOff => first.chain(stream::iter([broken])).boxed(),
            _ => stream::empty().boxed(),
        })
    }

    async fn scan_keys(
        &self,
        _: &str,
        _: &str,
        _: LogIndex,
        _: (ShardId, ShardEpoch),
        _: EncodedScan,
    ) -> Result<SqlRows> {
        unreachable!("these tests scan no keys")
    }

    async fn scan_for_model(
        &self,
        _: &str,
        _: &str,
        _: LogIndex,
        _: (ShardId, ShardEpoch),
        _: Bytes,
    ) -> Result<SqlRows> {
        unasked()
    }

    async fn run_tags(&self, address: &str, call: RunTagsCall) -> Result<(String, Bytes)> {
        self.answer(address, &[call.shard]).await?;
        if self.dies(address) {
            advance(2 * DEADLINE).await;
            return Err(Error::new(ErrorKind::Unavailable, "killed"));
        }
        Ok((address.to_owned(), Bytes::new()))
    }

    async fn dead_letters(
        &self,
        _: &str,
        _: &str,
        _: LogIndex,
        _: (ShardId, ShardEpoch),
        _: &Letters,
    ) -> Result<(Bytes, bool)> {
        unasked()
    }

    async fn find_unsettled(
        &self,
        _: &str,
        _: &str,
        _: LogIndex,
        _: (ShardId, ShardEpoch),
        _: &UndoneLoad,
    ) -> Result<Unsettled> {
        unasked()
    }

    async fn collect_rows(
        &self,
        _: &str,
        _: &str,
        _: LogIndex,
        _: ShardEpoch,
        _: &Leavers,
    ) -> Result<CollectedRows> {
        unasked()
    }
}

/// Two shards: worker `a` owns the first, `b` the second, and each replicates the other's shard.
struct World {
    node: Alone,
    router: Router,
    workers: Arc<Workers>,
}

impl World {
    async fn new(manners: [Manner; 2]) -> Self {
        let node = Alone::start().await;
        let level = FEATURE_LEVEL;
        node.propose(Command::RaiseLevel { level }).await;
        for name in ["a", "b"] {
            node.propose(Command::RegisterWorker {
                name: name.to_owned(),
                address: name.to_owned(),
                zone: String::new(),
                capacity: 1,
            })
            .await;
        }
        let shards: Vec<ShardId> = node.raft.catalog().shards.keys().copied().collect();
        let workers = [NodeId(1), NodeId(2)];
        let placements = (0..).zip(&shards).map(|(at, shard)| ShardPlacement {
            shard: *shard,
            owner: workers[at],
            replicas: vec![workers[1 - at]],
            seen: LogIndex::ZERO,
        });
        let placements = placements.collect();
        node.propose(Command::PlaceShards { placements }).await;
        let served = Arc::new(Served::new());
        for worker in workers {
            let open = shards.iter().map(|shard| {
                let progress = progress(ShardEpoch(1), LogIndex(5));
                (*shard, progress)
            });
            served.report(worker, false, open, &node.raft.catalog());
        }
        let workers = Arc::new(Workers {
            manners: Mutex::new(manners),
            asked: Mutex::default(),
        });
        Self {
            router: Router::new(node.raft.clone(), served, workers.clone()),
            node,
            workers,
        }
    }

    fn question(&self) -> Question {
        let plan = ShardPlan::new(vec![Predicate::All], Vec::new(), AsOf(0));
        Question::new(&self.node.raft.catalog(), LogIndex(5), &plan)
    }

    async fn count(&self) -> Result<u64> {
        let counted = self.router.count(&self.question()).await?;
        Ok(counted.population)
    }
}

fn asked(of: &[(&str, &[u16])]) -> Vec<(String, Vec<u16>)> {
    let asked = of
        .iter()
        .map(|(who, what)| ((*who).to_owned(), what.to_vec()));
    asked.collect()
}

#[tokio::test]
async fn each_worker_is_asked_once_about_what_it_owns() {
    let world = World::new([Manner::Answers; 2]).await;
    assert_eq!(world.count().await, Ok(11));
    assert_eq!(world.workers.asked(), asked(&[("a", &[1]), ("b", &[2])]));
}

#[tokio::test]
async fn another_holder_answers_for_a_worker_that_fails() {
    for kind in [
        ErrorKind::Unavailable,
        ErrorKind::NotFound,
        ErrorKind::Conflict,
        ErrorKind::Corrupt,
    ] {
        let world = World::new([Manner::Fails(kind), Manner::Answers]).await;
        assert_eq!(world.count().await, Ok(11), "{kind}");
        let expected = asked(&[("a", &[1]), ("b", &[1]), ("b", &[2])]);
        assert_eq!(world.workers.asked(), expected, "{kind}");
    }
}

#[tokio::test]
async fn workers_with_too_much_to_do_are_asked_again() {
    let world = World::new([Manner::IsFull; 2]).await;
    assert_eq!(world.count().await, Ok(11));
}

#[tokio::test]
async fn an_expensive_query_is_hedged_only_when_heartbeats_stop() {
    let started = Instant::now();
    let world = World::new([Manner::Answers, Manner::Silent]).await;
    let mut question = world.question();
    question.is_expensive = true;
    let counted = world.router.count(&question).await.expect("hedged");
    assert_eq!(counted.population, 11);
    assert!((crate::served::WORKER_SILENCE..DEADLINE).contains(&started.elapsed()));
}

fn part_of_people() -> PartRef {
    PartRef {
        query: 0,
        number: 0,
        checksum: 0,
        of_people: true,
        is_full_scan: false,
        reads_tags: BTreeSet::new(),
        scalars: None,
        people_aggregate: Bytes::new(),
    }
}

fn shard_rows(world: &World) -> ShardRows {
    let question = SqlQuestion {
        sql: String::new(),
        zone: String::new(),
        cluster_zone: String::new(),
        as_of: AsOf(0),
        tables: Vec::new(),
        published: Vec::new(),
        tag: None,
        within: None,
        has_scan_fallback: false,
        segments: Vec::new(),
        comments: Default::default(),
        workload: Workload::Serving,
    };
    let at = (String::new(), LogIndex(5));
    ShardRows::new(world.router.clone(), at, &question, &[])
}

fn interleaved_rows(world: &World) -> GatheredRows {
    let mut shards = shard_rows(world);
    shards.interleave_shards();
    shards.tag_rows(part_of_people()).expect("one version")
}

#[tokio::test]
async fn the_rows_of_a_tag_do_not_wait_for_earlier_shards() {
    let world = World::new([Manner::Stalls; 2]).await;
    let batches = interleaved_rows(&world).take(2).try_collect::<Vec<_>>();
    let batches = timeout(DEADLINE, batches).await.expect("no shard waits");
    let mut found = Vec::new();
    for batch in batches.expect("rows") {
        found.extend_from_slice(batch["oneid"].as_primitive::<Int64Type>().values());
    }
    found.sort_unstable();
    let shards = world.router.shards(LogIndex(5)).into_iter();
    let expected = Vec::from_iter(shards.flat_map(everybody).map(OneId::get));
    assert_eq!(found, expected);
    assert_eq!(world.workers.asked(), asked(&[("a", &[1]), ("b", &[2])]));
}

#[tokio::test]
async fn a_shard_that_breaks_off_fails_the_rows_of_a_tag_and_repeats_none() {
    let world = World::new([Manner::Stalls, Manner::BreaksOff]).await;
    let batches = interleaved_rows(&world).try_collect::<Vec<_>>();
    let batches = timeout(DEADLINE, batches).await.expect("no shard waits");
    assert_eq!(batches.expect_err("killed").kind, ErrorKind::Unavailable);
    let calls = world.workers.asked();
    assert_eq!(calls.iter().filter(|(_, shards)| *shards == [2]).count(), 1);
}

#[tokio::test]
async fn sql_that_is_restricted_to_a_shard_reaches_no_other() {
    let world = World::new([Manner::Answers; 2]).await;
    let mut shards = shard_rows(&world);
    assert!(shards.rows(part_of_people()).next().await.is_none());
    assert_eq!(world.workers.asked(), asked(&[("a", &[1]), ("b", &[2])]));

    shards.restrict_to(world.router.shards(LogIndex(5))[1]);
    assert!(shards.rows(part_of_people()).next().await.is_none());
    assert_eq!(world.workers.asked(), asked(&[("b", &[2])]));
}

#[tokio::test]
async fn sql_over_hundreds_of_tags_is_hedged_only_when_heartbeats_stop() {
    let started = Instant::now();
    let world = World::new([Manner::Answers, Manner::Silent]).await;
    let call = SqlPartCall {
        cluster_id: String::new(),
        index: LogIndex(5),
        removed: LogIndex::ZERO,
        question: Bytes::new(),
        tag_manifests: vec!["tag/manifest".to_owned(); 800],
        part: part_of_people(),
    };
    let shard = world.router.shards(call.index)[1];
    let mut rows = world.router.clone().sql_part(shard, call).await;
    assert!(rows.next().await.is_none());
    assert!((crate::served::WORKER_SILENCE..DEADLINE).contains(&started.elapsed()));
}

#[tokio::test]
async fn another_holder_answers_for_a_worker_that_is_silent() {
    let world = World::new([Manner::Answers, Manner::Silent]).await;
    assert_eq!(world.count().await, Ok(11));
    let catalog = world.node.raft.catalog();
    let person = OneId::from_i64(2 << 32).expect("a OneID");
    let known = world.router.identifiers(&catalog, LogIndex(5), person);
    assert_eq!(known.await, Ok(Some(Vec::new())));
}

#[tokio::test]
async fn many_people_are_asked_about_where_they_are_and_of_another_holder_too() {
    let world = World::new([Manner::Fails(ErrorKind::Unavailable), Manner::Answers]).await;
    let shards = world.router.shards(LogIndex(5));
    let people = everybody(shards[0]);
    let question = world.question();
    let found = world.router.people(&question, &people, false);
    let found = found.await.expect("answered");
    assert_eq!(found.into_keys().collect::<Vec<_>>(), people);
    assert_eq!(world.workers.asked(), asked(&[("a", &[1]), ("b", &[1])]));
}

#[tokio::test]
async fn a_wrong_question_is_not_asked_again() {
    let world = World::new([Manner::Fails(ErrorKind::Invalid), Manner::Answers]).await;
    let error = world.count().await.expect_err("refused");
    assert_eq!(error.kind(), ErrorKind::Invalid);
    assert_eq!(world.workers.asked(), asked(&[("a", &[1]), ("b", &[2])]));
}

#[tokio::test]
async fn damage_that_every_holder_finds_is_told() {
    let world = World::new([Manner::Fails(ErrorKind::Corrupt); 2]).await;
    let error = world.count().await.expect_err("damaged");
    assert_eq!(error.kind(), ErrorKind::Corrupt);
}

#[tokio::test]
async fn a_shard_whose_owner_is_lost_after_a_long_time_at_a_tag_run_is_run_again() {
    let world = World::new([Manner::DiesAtWork, Manner::Answers]).await;
    pause();
    let call = |shard, epoch| RunTagsCall {
        cluster_id: String::new(),
        job: 1,
        index: LogIndex(5),
        as_of: AsOf(0),
        shard: (shard, epoch),
        spec: Bytes::new(),
        tag_manifests: Vec::new(),
        feature_level: 0,
    };
    let shards = world.router.shards(LogIndex(5));
    let ran = world.router.run_tags(shards, &call, &|| {}).await;
    assert_eq!(ran.expect("run again").len(), 2);
    let expected = asked(&[("a", &[1]), ("a", &[1]), ("b", &[2])]);
    assert_eq!(world.workers.asked(), expected);
}

#[tokio::test]
async fn members_go_on_after_the_last_one_where_a_worker_breaks_off() {
    let world = World::new([Manner::BreaksOff, Manner::Answers]).await;
    let parts = world
        .router
        .members(world.question(), Vec::new(), Vec::new(), None);
    let parts: Vec<Bytes> = parts.try_collect().await.expect("all parts");
    let people = parts
        .iter()
        .flat_map(|part| people_of(part).expect("people"));
    let shards = world.router.shards(LogIndex(5)).into_iter();
    assert_eq!(
        people.collect::<Vec<_>>(),
        shards.flat_map(everybody).collect::<Vec<_>>()
    );
}

#[tokio::test]
async fn counting_hundreds_of_tags_gets_more_time() {
    for (tags, expected) in [(1, Err(ErrorKind::Unavailable)), (800, Ok(()))] {
        let world = World::new([Manner::Answers; 2]).await;
        let spec = TallySpec {
            tags: vec![(0, Grouping::Values); tags],
            ..TallySpec::default()
        };
        pause();
        let counted = world.router.tally(&world.question(), &spec).await;
        tokio::time::resume();
        assert_eq!(counted.map(drop).map_err(|error| error.kind()), expected);
    }
}
