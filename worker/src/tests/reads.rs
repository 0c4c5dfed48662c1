//! Tests reads over enough people for several chunks, pages and batches, against the loaded rows.

use tagma_core::insight::{GroupTally, Grouping, TallySpec};
use tagma_core::segment::{Amount, Order as RankOrder, Ranking, Selection};

use super::*;

const PEOPLE: u32 = 70_000;

/// The number of people that the first entry creates; the others follow at index 20.
const EARLY_PEOPLE: u32 = 40_000;

/// A person with more rows than a point read loads into memory.
const BUSY: u32 = 7;
const BUSY_ROWS: i64 = 3_000;

/// A person's total amount. Totals are spread over 32 bits, with ties.
fn total(ordinal: u32) -> i64 {
    i64::from((ordinal % 30_011).wrapping_mul(2_654_435_761)) + 3
}

fn id(ordinal: u32) -> OneId {
    OneId::new(shard_id(1), ordinal)
}

fn large_world() -> World {
    let world = World {
        home: FakeCoordinator::new(),
        ..World::new()
    };
    world.home.give(shard_id(1), 1);
    for (index, people) in [(10, 0..EARLY_PEOPLE), (20, EARLY_PEOPLE..PEOPLE)] {
        let created = (people.start, people.len() as u32);
        let orders = people.clone().map(|one| (one, 0, "pay", total(one)));
        let views = (0..BUSY_ROWS).map(|row| (BUSY, index * BUSY_ROWS + row, "view", 0));
        let orders: Vec<Order> = orders.chain(views).collect();
        let phones: Vec<(u32, String)> = people.map(|one| (one, one.to_string())).collect();
        let phones = phones.iter().map(|(one, text)| (*one, "phone", &**text));
        let phones: Vec<_> = phones.collect();
        let entry = entry(shard_id(1), index as u64, created, &orders, &phones);
        world.home.append(shard_id(1), entry);
    }
    world
}

/// A worker whose rows are all in runs.
async fn flushed(world: &World) -> WorkerHandle {
    let mut settings = world.settings();
    settings.upkeep.rows = 1;
    let worker = world.start(settings);
    world.home.flushed(shard_id(1), 20).await;
    world.home.served(shard_id(1), 1, 20).await;
    worker
}

async fn oneids(worker: &WorkerHandle, read: Read, of: MembersOf) -> Vec<i64> {
    let stream = worker.service().members(read, of).await.expect("streams");
    let mut oneids = Vec::new();
    for part in stream.try_collect::<Vec<Bytes>>().await.expect("batches") {
        let batch = tagma_sql::from_ipc(part).expect("a batch");
        let people = batch["oneid"].as_primitive::<Int64Type>().values();
        oneids.extend_from_slice(people);
        if let Some(phones) = batch.column_by_name("phone") {
            let phones = phones.as_list::<i32>().values().as_string::<i32>();
            let expected = people.iter().map(|oneid| (*oneid as u32).to_string());
            assert!(phones.iter().flatten().eq(expected));
        }
    }
    oneids
}

async fn check_members(worker: &WorkerHandle, manifest: &str) {
    let member = |one| (id(one).get(), Some(total(one)), vec![one.to_string()]);
    let expected: Vec<Member> = (0..PEOPLE).map(member).collect();
    assert!(members(worker, manifest, None).await == expected);
    let rest = members(worker, manifest, Some(id(65_535))).await;
    assert!(rest == expected[65_536..]);
    assert_eq!(members(worker, manifest, Some(id(u32::MAX))).await, []);
    for suffix in ["0042", "5535", "none"] {
        let of = MembersOf {
            identifier_suffix: suffix.to_owned(),
            ..MembersOf::default()
        };
        let found = oneids(worker, read(20, vec![at_least(0)], manifest), of).await;
        let expected = (0..PEOPLE).filter(|one| one.to_string().ends_with(suffix));
        assert_eq!(found, Vec::from_iter(expected.map(|one| id(one).get())));
    }
    // The thresholds match all people, about a quarter, a few and none.
    for low in [0, 3_000_000_000, 4_290_000_000, i64::MAX] {
        let expected = (0..PEOPLE).filter(|one| total(*one) >= low);
        let expected: Vec<i64> = expected.map(|one| id(one).get()).collect();
        for identifiers in [Vec::new(), vec!["phone".to_owned()]] {
            let read = read(20, vec![at_least(low.into())], manifest);
            let of = MembersOf {
                identifiers,
                ..MembersOf::default()
            };
            assert!(oneids(worker, read, of).await == expected, "from {low}");
        }
        check_packed(worker, manifest, low, &expected).await;
    }
}

/// Checks packed member lists. `expected` are the people with a total of at least `low`.
async fn check_packed(worker: &WorkerHandle, manifest: &str, low: i64, expected: &[i64]) {
    for after in [None, Some(id(99)), Some(id(65_535)), Some(id(u32::MAX))] {
        let of = MembersOf {
            packed: true,
            after,
            ..MembersOf::default()
        };
        let read = read(20, vec![at_least(low.into())], manifest);
        let stream = worker.service().members(read, of).await.expect("streams");
        let parts: Vec<Bytes> = stream.try_collect().await.expect("batches");
        let is_sent = |oneid: &i64| after.is_some_and(|last| *oneid <= last.get());
        let rest = &expected[expected.partition_point(is_sent)..];
        let first = tagma_sql::from_ipc(parts[0].clone()).expect("a batch");
        let is_packed = low <= 3_000_000_000 && !rest.is_empty();
        assert_eq!(first.column_by_name("oneid").is_none(), is_packed);
        let unpack = |part: &Bytes| tagma_sql::values::member_oneids(part).expect("OneIDs");
        let found = parts.iter().flat_map(unpack).map(|person| person.get());
        assert!(found.eq(rest.iter().copied()), "{low}, {after:?}");
    }
}

async fn newest_rows(worker: &WorkerHandle) -> Vec<Vec<RecentRow>> {
    let mut found = Vec::new();
    for index in [10, 20] {
        for person in [0, BUSY, 8_191, 8_192, EARLY_PEOPLE, PEOPLE - 1, PEOPLE] {
            let recent = Recent {
                person: id(person),
                tables: vec![orders()],
                limit: 3,
                before: None,
                includes_trash: false,
            };
            let shard = (shard_id(1), ShardEpoch(1));
            let rows = worker.service().recent_rows(address(index), shard, recent);
            found.push(rows.await.expect("rows").concat());
        }
    }
    found
}

#[tokio::test(flavor = "multi_thread")]
async fn members_and_newest_rows_are_the_same_in_memory_and_in_runs() {
    let world = large_world();
    let worker = world.started().await;
    let manifest = published(&world, &worker, 20).await;
    check_members(&worker, &manifest).await;
    let rows = newest_rows(&worker).await;
    let counts: Vec<usize> = rows.iter().map(Vec::len).collect();
    assert_eq!(counts, [1, 3, 1, 1, 0, 0, 0, 1, 3, 1, 1, 1, 1, 0]);
    worker.shutdown().await;

    let worker = flushed(&world).await;
    check_members(&worker, &manifest).await;
    assert_eq!(newest_rows(&worker).await, rows);
    worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn baselines_and_rankings_follow_the_people_of_the_index() {
    let world = large_world();
    let worker = world.started().await;
    let manifest = published(&world, &worker, 20).await;
    let tally = async |index, first: Predicate, spec: &TallySpec| {
        let read = read(index, vec![first, Predicate::All], &manifest);
        let tallied = worker.service().tally(read, &codec::encode(spec)).await;
        tallied.expect("counts").tally
    };
    let top = Selection {
        by: RankOrder::Greatest(Node::tag(0, ValueType::Int)),
        amount: Amount::People(100),
        within: Predicate::All,
    };
    // The baseline is counted at index 10, and then used for more people and for fewer.
    for (index, people) in [(10, EARLY_PEOPLE), (20, PEOPLE), (10, EARLY_PEOPLE)] {
        for cut in [1 << 31, 1 << 20] {
            let spec = TallySpec {
                tags: vec![(0, Grouping::Cuts(vec![cut])), (1, Grouping::Values)],
                keys: top.ranking_keys(),
                ..TallySpec::default()
            };
            let found = tally(index, Predicate::All, &spec).await;
            let without_baselines = tally(index, at_least(0), &spec).await;
            assert_eq!(found.tags, without_baselines.tags);
            let below = (0..people).filter(|one| total(*one) < cut).count() as u64;
            let groups = vec![vec![below, u64::from(people) - below]];
            assert_eq!(found.tags[0].groups, GroupTally::Cuts(groups));
            let all = (0..people).map(|one| (total(one), id(one))).collect();
            assert_eq!(found.ranking, Some(Ranking::new(100, all)));
        }
    }
    worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_point_read_verifies_its_own_pages_and_reads_no_others() {
    let world = large_world();
    let worker = world.started().await;
    let tags = total_and_last();
    let run = run(20, &spec(tags, Vec::new()), Vec::new());
    let pack = worker.service().run_tags(run).await.expect("runs");
    let kinds = [TagKind::Int, TagKind::Category];
    let manifest = world.publish(&pack, &kinds).await;
    // Each value takes four bytes, so the flipped bit is in the page of person 40,000.
    let path = world.directory.path().join("objects").join(&pack.key);
    let mut bytes = std::fs::read(&path).expect("the pack");
    bytes[pack.result.tags[0].section.offset as usize + 160_000] ^= 1;
    std::fs::write(&path, bytes).expect("written");

    let (service, read) = (worker.service(), || read(20, vec![at_least(3)], &manifest));
    for person in [0, PEOPLE - 1, 0] {
        let found = service.people(read(), &[id(person)], true).await;
        let values = found.expect("its pages are intact").remove(0).values;
        assert_eq!(values[0], Some(total(person).to_string()));
    }
    let corrupt = service.person(read(), id(40_000)).await;
    assert_eq!(corrupt.expect_err("corrupt").kind(), ErrorKind::Corrupt);
    let corrupt = service.count(read()).await;
    assert_eq!(corrupt.expect_err("corrupt").kind(), ErrorKind::Corrupt);
    worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_erasure_reaches_older_indexes_baselines_and_a_stream_under_way() {
    const ERASURE: LogIndex = LogIndex(500);
    let world = large_world();
    let worker = world.started().await;
    let manifest = published(&world, &worker, 20).await;
    let erased = [BUSY, PEOPLE - 1];
    let cut = total(BUSY) + 1;
    let spec = codec::encode(&TallySpec {
        tags: vec![(0, Grouping::Cuts(vec![cut]))],
        ..TallySpec::default()
    });
    let everybody = |removed| {
        let mut read = read(20, vec![Predicate::All, Predicate::All], &manifest);
        read.address.removed = removed;
        read
    };
    let service = worker.service();
    let baseline = service.tally(everybody(LogIndex::ZERO), &spec).await;
    assert_eq!(baseline.expect("counts").tally.sizes[0], u64::from(PEOPLE));
    let all = read(20, vec![Predicate::All], &manifest);
    let stream = service.members(all, MembersOf::default()).await;

    let mut early = everybody(ERASURE);
    early.address.deadline = Instant::now();
    let behind = service.count(early).await;
    assert!(matches!(behind, Err(Error::NotYet { .. })), "{behind:?}");
    let entry = crate::testing::erasure(ERASURE.0, &erased, &[]);
    world.home.append(shard_id(1), entry);
    let tallied = service.tally(everybody(ERASURE), &spec).await;
    let left = || (0..PEOPLE).filter(|one| !erased.contains(one));
    let below = left().filter(|one| total(*one) < cut).count() as u64;
    let groups = vec![vec![below, u64::from(PEOPLE) - 2 - below]];
    let found = tallied.expect("counts").tally.tags.remove(0).groups;
    assert_eq!(found, GroupTally::Cuts(groups));
    let batches: Vec<Bytes> = stream.expect("streams").try_collect().await.expect("read");
    let last = tagma_sql::from_ipc(batches[batches.len() - 1].clone()).expect("a batch");
    let last = last["oneid"].as_primitive::<Int64Type>().values().last();
    assert_eq!(last, Some(&id(PEOPLE - 2).get()));
    worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_drops_the_cached_sections() {
    let (world, worker, manifest) = with_tags_at(20).await;
    let tags = &worker.service().tags;
    let loaded = tags.section(&manifest, &name("last"), shard_id(1)).await;
    let section = Arc::downgrade(&loaded.expect("readable").expect("a section"));
    assert_eq!(section.strong_count(), 1);
    world.home.finish_purge();
    let deadline = Instant::now() + Duration::from_secs(60);
    let mut beats = world.home.beats();
    while section.strong_count() > 0 {
        assert!(Instant::now() < deadline, "it is still cached");
        beats.changed().await.expect("a heartbeat");
    }
    worker.shutdown().await;
}

#[tokio::test]
async fn a_purge_drops_the_plans_of_a_worker_that_has_only_replicas() {
    let world = World::new();
    world.home.lend(shard_id(1), true);
    let worker = world.start(world.settings());
    let service = worker.service();
    let query = read(20, vec![last_is("erased")], "");
    let decoded = service.plans.decode(&query.plan, &service.people);
    let plan = Arc::downgrade(&decoded.expect("a plan"));
    world.home.served(shard_id(1), 2, 20).await;
    assert_eq!(plan.strong_count(), 1);
    world.home.finish_purge();
    let mut beats = world.home.beats();
    while plan.strong_count() > 0 {
        assert!(
            Instant::now() < query.address.deadline,
            "it is still cached"
        );
        beats.changed().await.expect("a heartbeat");
    }
    worker.shutdown().await;
}
