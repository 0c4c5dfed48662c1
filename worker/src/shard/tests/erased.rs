//! Erased people exist at no index, and a purge leaves only the rows that are in effect.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::AsOf;
use tagma_core::business_event::{Definitions, EventRead, Lines, expand};
use tagma_core::document::{Document, parse_documents_with};
use tagma_core::journal::DEAD_LETTERS;
use tagma_core::segment::{LinePlan, bind_lines};

use super::keyed::Sql;
use super::moved_rows::{holders, person};
use super::undone::{retraction, seq};
use super::*;
use crate::exec::{Letters, Recent, dead_letters, person_lines, recent_rows};

/// The distance between entries, which leaves indexes for the commits of manifests.
const STEP: u64 = 50;
const PEOPLE: u32 = 16;

/// A row of the model. Its amount is unique.
#[derive(Debug, Clone, Copy)]
struct Row {
    holder: u32,
    origin: u32,
    entry: u64,
    amount: i64,
}

/// The people and rows at one index.
#[derive(Debug, Clone, Default)]
struct Model {
    alive: BTreeSet<u32>,
    rows: Vec<Row>,
}

/// An owner and a replica, and what they must have at each readable index.
struct History {
    world: World,
    owner: Maintenance,
    replica: Arc<Shard>,
    models: BTreeMap<u64, Model>,
    now: Model,
    /// The survivor of each alias. No survivor is merged into another person.
    aliases: BTreeMap<u32, u32>,
    erased: BTreeSet<u32>,
    index: u64,
}

/// Reads the amount of each order, as a line of a business event.
fn amounts_plan() -> LinePlan {
    let tables = [orders()];
    let text = "{business_event: purchase, sources: [{table: orders, amount: amount}]}";
    let mut documents = parse_documents_with(text, "shop.yaml", &tables).expect("valid");
    let Document::BusinessEvent(event) = documents.remove(0) else {
        panic!("not an event");
    };
    let scope = Definitions {
        tables: &tables,
        ..Definitions::default()
    };
    let read = EventRead::new(&["amount"], Lines::All);
    let expansion = expand(&event, &scope, &read).expect("fits");
    let branch = &expansion.branches[0];
    bind_lines(branch, &expansion.columns, &scope, AsOf(0), "UTC").expect("binds")
}

fn request(through: u64, delete_objects: bool) -> PurgeRequest {
    let target = PurgeTarget {
        through: LogIndex(through),
        rows_through: LogIndex(through),
    };
    PurgeRequest {
        target,
        delete_objects,
    }
}

/// Requests a step of a purge and lets the owner work once. Returns whether the step is done.
async fn step(owner: &mut Maintenance, request: PurgeRequest) -> bool {
    owner.shard.request_purge(request).expect("no failure");
    let checked = &mut CheckedRuns::default();
    purge(owner, checked).await.expect("purges");
    owner.shard.request_purge(request).expect("no failure")
}

/// The keys of the runs in the store, and of those that the shard reads.
async fn runs(world: &World, shard: &Shard) -> [BTreeSet<String>; 2] {
    let listed = world.store.list("shard").await.expect("listed");
    let stored = listed.into_iter().map(|(key, _)| key);
    let state = shard.state();
    let read = state.tables.values().flat_map(|table| &table.runs);
    [
        stored.filter(|key| key.contains("/run-")).collect(),
        read.map(|run| run.key.clone()).collect(),
    ]
}

impl History {
    async fn new() -> Self {
        let world = World::new();
        let mut history = Self {
            owner: world.open(1).await,
            replica: world.open(1).await.shard,
            world,
            models: BTreeMap::new(),
            now: Model::default(),
            aliases: BTreeMap::new(),
            erased: BTreeSet::new(),
            index: 0,
        };
        history.now.alive.extend(0..PEOPLE);
        let created = entry(shard_id(1), STEP, (0, PEOPLE), &[], &[]);
        history.append(created).await;
        history
    }

    async fn append(&mut self, entry: TailEntry) {
        self.index = entry.index.0;
        self.models.insert(self.index, self.now.clone());
        self.world.home.append(shard_id(1), entry);
        for shard in [&self.owner.shard, &self.replica] {
            self.world.catch_up(shard, self.index).await;
        }
    }

    /// Appends an order for each of `people`, and one for each erased person, which the shard must
    /// drop.
    async fn load(&mut self, people: &[u32]) {
        let index = self.index + STEP;
        let mut rows = Vec::new();
        for (number, holder) in (0..).zip(people.iter().chain(&self.erased).copied()) {
            let amount = index.cast_signed() + number;
            rows.push(order(holder, amount, amount));
            self.now
                .rows
                .extend(self.now.alive.contains(&holder).then_some(Row {
                    holder,
                    origin: holder,
                    entry: index,
                    amount,
                }));
        }
        let entry = entry(shard_id(1), index, (0, 0), &rows, &[]);
        self.append(entry).await;
    }

    async fn undo(&mut self, load: u64) {
        self.now.rows.retain(|row| row.entry != load);
        let rows = vec![(seq(load, 0), seq(load + 1, 0))];
        self.append(retraction(self.index + STEP, rows)).await;
    }

    /// Merges `other` into `survivor`, or gives its rows back if it is an alias.
    async fn merge_or_unmerge(&mut self, other: u32, survivor: u32) {
        let holder = self.aliases.remove(&other);
        let (from, to) = holder.map_or((other, survivor), |holder| (holder, other));
        if holder.is_some() {
            self.now.alive.insert(other);
        } else {
            self.now.alive.remove(&other);
            self.aliases.insert(other, survivor);
        }
        for row in self.now.rows.iter_mut().filter(|row| row.origin == other) {
            row.holder = to;
        }
        let shard = &self.owner.shard;
        let next = self.index + STEP;
        let entry = self
            .world
            .merge_or_unmerge(shard, self.index, next, from, to, holder.is_some())
            .await;
        self.append(entry).await;
    }

    async fn erase(&mut self, who: u32) {
        let aliases = self.aliases.extract_if(.., |_, holder| *holder == who);
        let people = Vec::from_iter(aliases.map(|(alias, _)| alias).chain([who]));
        self.erased.extend(&people);
        for model in self.models.values_mut().chain([&mut self.now]) {
            model.alive.retain(|one| !people.contains(one));
            model.rows.retain(|row| !people.contains(&row.holder));
        }
        self.append(erasure(self.index + STEP, &people, &[])).await;
    }

    async fn restart(&mut self) {
        self.owner = self.world.open(1).await;
        self.world.catch_up(&self.owner.shard, self.index).await;
    }

    async fn adopt(&self) {
        let manifest = &self.owner.checkpoint.manifest;
        let replica = &self.replica;
        self.world.catch_up(replica, manifest.flushed.0).await;
        assert!(replica.adopt(manifest));
    }

    async fn maintain(&mut self) {
        self.owner.limits.runs_per_level = 2;
        flush(&mut self.owner).await.expect("flushes");
        while compact(&mut self.owner).await.expect("merges") {}
        self.adopt().await;
    }

    async fn purge(&mut self, restarts: bool) {
        let (rewrite, delete) = (request(self.index, false), request(self.index, true));
        assert!(!step(&mut self.owner, rewrite).await, "the floor is lower");
        self.models.retain(|index, _| *index == self.index);
        self.owner.shard.raise_floor(LogIndex(self.index));
        assert!(step(&mut self.owner, rewrite).await);
        assert_eq!(self.replica.request_purge(rewrite), Ok(false));
        self.adopt().await;
        assert_eq!(self.replica.request_purge(rewrite), Ok(true));
        if restarts {
            self.restart().await;
            assert_eq!(self.owner.shard.state().floor(), LogIndex(self.index));
        }
        assert!(step(&mut self.owner, delete).await);
        let mut expected = Vec::from_iter(self.now.rows.iter().map(|row| row.amount));
        expected.sort_unstable();
        for shard in [&self.owner.shard, &self.replica] {
            let (_, stored) = self.world.answer(shard, self.index).await;
            assert!(stored.iter().map(|(_, amount)| amount).eq(&expected));
            assert!(!shard.state().erased.hides_rows());
            let [stored, read] = runs(&self.world, shard).await;
            assert_eq!(stored, read);
        }
    }

    async fn check(&self, sql: &Sql, shard: &Shard, context: &str) {
        let plan = Arc::new(amounts_plan());
        let mut models = self.models.iter();
        // The oldest and the newest readable index, and one between them.
        let some = [
            models.next(),
            models.next_back(),
            models.nth(self.models.len() / 3),
        ];
        for (index, model) in some.into_iter().flatten() {
            let alive = shard.state().people.at(LogIndex(*index)).expect("readable");
            let found = BTreeSet::from_iter((0..PEOPLE).filter(|one| alive.contains(*one)));
            assert_eq!(found, model.alive, "{context}, index {index}");
            assert_eq!(alive.len(), model.alive.len() as u64, "{context}");
            let mut counts = BTreeMap::new();
            for row in &model.rows {
                *counts.entry(person(row.holder).get()).or_insert(0) += 1;
            }
            let sum = model.rows.iter().map(|row| row.amount).sum::<i64>();
            let found = holders(&self.world, shard, *index).await;
            assert_eq!(found, (counts.clone(), sum), "{context}, index {index}");
            for who in self.erased.iter().chain(model.alive.first()) {
                let recent = Recent {
                    person: person(*who),
                    tables: vec![orders()],
                    limit: 1_000,
                    before: None,
                    includes_trash: false,
                };
                let rows = recent_rows(&sql.threads, &snapshot(shard, *index), recent).await;
                let expected = counts.get(&person(*who).get()).copied().unwrap_or(0);
                assert_eq!(rows.expect("read")[0].len(), expected, "{context}, {who}");

                let at = snapshot(shard, *index);
                let lines = person_lines(&sql.threads, &at, plan.clone(), person(*who)).await;
                let lines = lines.expect("read").expect("few lines");
                let mut found = Vec::from_iter(lines.iter().map(|line| line[0].to_text()));
                let own = model.rows.iter().filter(|row| row.holder == *who);
                let mut expected = Vec::from_iter(own.map(|row| row.amount.to_string()));
                found.sort();
                expected.sort();
                assert_eq!(found, expected, "{context}, index {index}, lines of {who}");
            }
        }
    }
}

#[tokio::test]
async fn random_histories_equal_a_model_without_the_erased_people() {
    for seed in 0..4 {
        let (mut history, mut random) = (History::new().await, StdRng::seed_from_u64(seed));
        let (sql, mut loads) = (Sql::new(&history.world), Vec::new());
        for number in 1..=36 {
            let alive = Vec::from_iter(history.now.alive.iter().copied());
            let mut pick = || alive[random.random_range(0..alive.len())];
            let people = [pick(), pick(), pick(), pick(), pick()];
            // The lower half are survivors, and the upper half are merged into them.
            let (other, survivor) = (random.random_range(PEOPLE / 2..PEOPLE), alive[0]);
            match random.random_range(0..9) {
                _ if number % 6 == 0 => history.erase(people[0]).await,
                0 if !loads.is_empty() => history.undo(loads.swap_remove(loads.len() / 2)).await,
                1..=3 if !history.erased.contains(&other) && survivor < PEOPLE / 2 => {
                    history.merge_or_unmerge(other, survivor).await;
                }
                _ => {
                    history.load(&people).await;
                    loads.push(history.index);
                }
            }
            if random.random_bool(0.5) {
                history.maintain().await;
            }
            if random.random_bool(0.15) {
                history.restart().await;
            }
            if number % 14 == 0 || number == 36 {
                history.purge(random.random_bool(0.5)).await;
            }
            let context = format!("seed {seed}, step {number}");
            history.check(&sql, &history.owner.shard, &context).await;
            history.check(&sql, &history.replica, &context).await;
        }
    }
}

#[tokio::test]
async fn a_purge_rewrites_only_affected_runs_and_waits_for_readers_and_backups() {
    let mut history = History::new().await;
    for people in [[0, 9], [4, 5]] {
        history.load(&people).await;
        flush(&mut history.owner).await.expect("flushes");
    }
    history.erase(4).await;
    let through = history.index;
    history.erase(0).await;
    let (world, owner) = (&history.world, &mut history.owner);
    let query = owner.shard.state();
    let [untouched, affected] = [0, 1].map(|run| query.tables["orders"].runs[run].key.clone());
    owner.shard.raise_floor(LogIndex(through));
    assert!(!step(owner, request(through, false)).await, "a query reads");
    drop(query);
    assert!(step(owner, request(through, false)).await);
    let state = owner.shard.state();
    let [first, second] = state.tables["orders"].runs.as_slice() else {
        panic!("expected two runs");
    };
    assert_eq!((&first.key, second.rows), (&untouched, 1));
    assert_eq!(state.purge.bytes, second.bytes);
    let (rows, _) = holders(world, &owner.shard, through).await;
    let expected = [5, 9].map(|ordinal| (person(ordinal).get(), 1));
    assert_eq!(rows, BTreeMap::from(expected), "the later erasure hides");

    world.home.keep_objects(true);
    assert!(!step(owner, request(through, true)).await, "a backup reads");
    assert!(runs(world, &owner.shard).await[0].contains(&affected));
    world.home.keep_objects(false);
    let (orphan, nonce) = ("shard/00001/1/run-orders-0-x", tagma_store::Nonce::random());
    let object = tagma_store::encode_single(tagma_store::ObjectKind::Run, nonce, b"rows");
    let created = world.store.create(orphan, object, nonce).await;
    created.expect("stored");
    assert!(step(owner, request(through, true)).await);
    let [stored, read] = runs(world, &owner.shard).await;
    assert_eq!((stored.len(), stored), (2, read));
}

#[tokio::test]
async fn erased_and_replayed_dead_letters_leave_the_runs() {
    let mut history = History::new().await;
    let letters = rows_entry(100, DEAD_LETTERS, dead_letter_stream(0, &[1, 2, 3, 4]));
    let replayed = |row| SectionParts {
        reread: vec![(seq(100, row), seq(100, row + 1))],
        ..SectionParts::default()
    };
    history.append(letters).await;
    history.append(tail_entry(150, &replayed(0))).await;
    history.append(erasure(200, &[], &[seq(100, 1)])).await;
    history.append(tail_entry(250, &replayed(2))).await;
    let (world, owner) = (&history.world, &mut history.owner);
    let shown = async |shard: &Shard, index| {
        let all = Letters {
            limit: 10,
            ..Letters::default()
        };
        let found = dead_letters(&snapshot(shard, index), &world.blocks(), &all).await;
        let rows = tagma_sql::from_ipc(found.expect("readable").rows).expect("rows");
        let numbers = rows["source_row"].as_primitive::<Int64Type>();
        numbers.values().to_vec()
    };
    assert_eq!(shown(&owner.shard, 100).await, [1, 3, 4]);
    owner.shard.raise_floor(LogIndex(200));
    assert!(step(owner, request(200, false)).await);
    assert_eq!(owner.shard.state().tables[DEAD_LETTERS].rows(), 2);
    assert_eq!(shown(&owner.shard, 200).await, [3, 4]);
    assert_eq!(shown(&owner.shard, 250).await, [4]);
}
