//! Every kind of live tag through random histories of a shard: at every index, its values are those
//! of a run at that index with the same `now()`.
//!
//! The histories have late rows, deletions, repeated, outranked and replaced rows, merges,
//! unmerges, undos, erasures, expiry, clock ticks, new versions of inputs, flushes, compactions and
//! restarts.

mod cached;
mod history;
mod repeats;
mod runs;

use std::collections::BTreeMap;
use std::sync::Arc;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::journal::SectionParts;
use tagma_core::live::LiveRecipe;
use tagma_core::schema::{Name, TagDefinition};
use tagma_core::segment::TagSlot;
use tagma_core::{AsOf, LogIndex, OneId, Value};
use tagma_engine::section::TagSection;

use self::history::{APART, DAY, History};
use self::runs::{Catalog, STORED, slot, store_manifest};
use super::keyed::Sql;
use crate::exec::{JobOf, keep_up_live, run_tags};
use crate::shard::flush;
use crate::tags::{Access, ReadKind, Tags};
use crate::testing::{name, order_stream, shard_id};

/// The default number of seeds. `TAGMA_SEEDS` overrides it, and `TAGMA_SEED` sets the first seed.
const SEEDS: u64 = 2;
const STEPS: usize = 24;

/// A tag's non-null values, by ordinal.
type Values = BTreeMap<u32, Value>;

struct Case {
    history: History,
    catalog: Catalog,
    sql: Sql,
    tags: Tags,
    /// The results of a run at each index, computed while that was the newest one.
    expected: BTreeMap<u64, BTreeMap<Name, Values>>,
    spoil: fn(&mut LiveRecipe),
    /// The random generator that chooses the lookups.
    random: StdRng,
}

impl Case {
    async fn new(seed: u64, spoil: fn(&mut LiveRecipe)) -> Self {
        let history = History::new(StdRng::seed_from_u64(seed)).await;
        let sql = Sql::new(&history.world);
        Self {
            tags: empty_cache(&history, &sql),
            history,
            catalog: Catalog::new(),
            sql,
            expected: BTreeMap::new(),
            spoil,
            random: StdRng::seed_from_u64(!seed),
        }
    }

    /// Runs a job at the newest index, and returns the key of its manifest.
    async fn compute(&self, job: &JobOf) -> String {
        let snapshot = self.history.snapshot(self.history.index);
        let (threads, store) = (&self.sql.threads, &self.history.world.store);
        let pack = run_tags(threads, store, &self.tags, &snapshot, job.clone()).await;
        store_manifest(store, job, &pack.expect("runs"), self.spoil).await
    }

    /// Runs and publishes about `share` of the tags, with today's `now()`.
    async fn run(&mut self, share: f64) {
        let (as_of, random) = (AsOf(self.history.now), &mut self.history.random);
        let chosen = self.catalog.tags.iter();
        let chosen = chosen.filter(|_| random.random_bool(share));
        let chosen = Vec::from_iter(chosen.map(|tag| (tag.clone(), as_of)));
        if chosen.is_empty() {
            return;
        }
        let job = self.catalog.job(chosen, self.history.index);
        let manifest = self.compute(&job).await;
        self.history.append(&SectionParts::default()).await;
        self.catalog.publish(&job, &manifest, self.history.index);
    }

    async fn record_expected(&mut self) {
        let job = self.catalog.reference_job(self.history.index);
        let (manifest, mut expected) = (self.compute(&job).await, BTreeMap::new());
        for tag in &job.spec.tags {
            let section = self.tags.section(&manifest, &tag.name, shard_id(1)).await;
            let section = section.expect("stored").expect("the shard has people");
            expected.insert(tag.name.clone(), self.values(&section));
        }
        self.expected.insert(self.history.index, expected);
    }

    /// The section's non-null values, except for erased people, whom no query can read.
    fn values(&self, section: &TagSection) -> Values {
        let people = 0..self.history.people.len() as u32;
        let people = people.filter(|ordinal| !self.history.erased.contains(ordinal));
        let values = people.map(|ordinal| (ordinal, section.value(ordinal).expect("readable")));
        values.filter(|(_, value)| !value.is_null()).collect()
    }

    /// Reads about `share` of the tags in one request, so that tags are at different indexes
    /// afterwards. Returns the first difference from a run's values.
    async fn difference(&mut self, index: u64, share: f64) -> Option<String> {
        let slots = some_tags(&self.catalog, &mut self.history.random, share);
        self.difference_in(&slots, index, ReadKind::Scan).await
    }

    /// Looks up a few tags of two people, who may be the same, no longer alive or unknown. Returns
    /// the first difference from a run's values.
    async fn lookup_difference(&mut self, index: u64) -> Option<String> {
        let slots = some_tags(&self.catalog, &mut self.random, 0.2);
        let end = self.history.people.len() as u32 + 1;
        let people = [(); 2].map(|()| OneId::new(shard_id(1), self.random.random_range(0..end)));
        self.difference_in(&slots, index, ReadKind::Lookup(&people))
            .await
    }

    /// Compares the values that a request of this kind may read with those of a run.
    async fn difference_in(
        &self,
        slots: &[TagSlot],
        index: u64,
        kind: ReadKind<'_>,
    ) -> Option<String> {
        let keys = Vec::from_iter(slots.iter().map(|slot| self.catalog.key(&slot.name, index)));
        let snapshot = self.history.snapshot(index);
        let sections = snapshot.sections_for(&self.tags, slots, &keys, Access::Loaded, kind);
        let is_read = |ordinal: &u32| match kind {
            ReadKind::Lookup(people) => people.iter().any(|one| one.ordinal() == *ordinal),
            ReadKind::Scan | ReadKind::Count => true,
        };
        for (slot, section) in slots.iter().zip(sections.await.expect("computes")) {
            let (tag, mut found) = (&slot.name, self.values(&section.expect("published")));
            found.retain(|ordinal, _| is_read(ordinal));
            let mut expected = self.expected[&index][tag].clone();
            expected.retain(|one, _| is_read(one) && !self.history.erased.contains(one));
            if found != expected {
                let read = format!("{kind:?} of `{tag}` at {index}");
                return Some(format!("{read}: {found:?}, not {expected:?}"));
            }
        }
        None
    }

    async fn first_difference(&mut self) -> Option<String> {
        self.history.rows().await;
        self.history.rows().await;
        self.run(1.0).await;
        for step in 1..=STEPS {
            self.history.change().await;
            if self.history.random.random_bool(0.5) {
                self.history.export().await;
            }
            if self.history.random.random_bool(0.2) {
                // Advance the clock by a day. The tags that are not run keep their `now()`, and get
                // newer inputs.
                self.history.now += DAY;
                self.run(0.4).await;
            }
            self.record_expected().await;
            if self.history.maintain().await {
                self.tags = empty_cache(&self.history, &self.sql);
            }
            if self.history.random.random_bool(0.3) {
                keep_up_live(&self.tags, &self.history.upkeep.shard).await;
            }
            self.expected = self.expected.split_off(&self.history.stable_from);
            let indexes = Vec::from_iter(self.expected.keys().copied());
            let any = indexes[self.history.random.random_range(0..indexes.len())];
            let share = if step == STEPS { 1.0 } else { 0.6 };
            for index in [self.history.index, any] {
                let looked_up = self.lookup_difference(index).await;
                if let Some(found) = looked_up.or(self.difference(index, share).await) {
                    return Some(format!("step {step}: {found}"));
                }
            }
        }
        None
    }
}

/// About `share` of the live tags.
fn some_tags(catalog: &Catalog, random: &mut StdRng, share: f64) -> Vec<TagSlot> {
    let is_chosen = |tag: &&TagDefinition| tag.name.as_str() != STORED && random.random_bool(share);
    catalog.tags.iter().filter(is_chosen).map(slot).collect()
}

fn empty_cache(history: &History, sql: &Sql) -> Tags {
    let store = history.world.store.clone();
    Tags::new(store, 8 << 20, Arc::clone(&sql.threads))
}

#[tokio::test]
async fn live_values_are_those_of_a_run_at_every_index() {
    let variable = |name| std::env::var(name).ok()?.parse::<u64>().ok();
    let first = variable("TAGMA_SEED").or(variable("TAGMA_RUN_SEED"));
    let first = first.unwrap_or(0);
    for seed in first..first + variable("TAGMA_SEEDS").unwrap_or(SEEDS) {
        let mut case = Case::new(seed, |_| ()).await;
        assert_eq!(case.first_difference().await, None, "TAGMA_SEED={seed}");
    }
}

#[tokio::test]
async fn only_the_people_with_new_rows_are_computed_again() {
    let marked = |recipe: &mut LiveRecipe| {
        recipe.tag.sql = "SELECT oneid, 777 AS value FROM orders GROUP BY oneid".to_owned();
    };
    let mut case = Case::new(0, marked).await;
    for _ in 0..4 {
        case.history.rows().await;
    }
    case.run(1.0).await;
    let (tag, tags) = (name("days_idle"), &case.catalog.tags);
    let slot = slot(tags.iter().find(|one| one.name == tag).expect("defined"));
    let key = case.catalog.key(&tag, case.history.index);
    let published = case.tags.section(&key, &tag, shard_id(1)).await;
    let mut expected = case.values(&published.expect("stored").expect("has people"));
    assert!(expected.len() > 2);
    for ordinal in [1, 0] {
        let order = order_stream(shard_id(1), 0, &[(ordinal, 0, "pay", 1)]);
        let parts = SectionParts {
            tables: vec![(name("orders"), order)],
            ..SectionParts::default()
        };
        case.history.append(&parts).await;
        flush(&mut case.history.upkeep).await.expect("flushes");
        expected.insert(ordinal, Value::Int(777));
        let snapshot = case.history.snapshot(case.history.index);
        let section = snapshot.section(&case.tags, &slot, &key).await;
        let section = section.expect("computes").expect("published");
        assert_eq!(case.values(&section), expected);
    }
}

/// Asserts that the comparison detects the bug that `spoil` injects.
async fn assert_found(spoil: fn(&mut LiveRecipe)) {
    for seed in 0..4 {
        let mut case = Case::new(seed, spoil).await;
        if case.first_difference().await.is_some() {
            return;
        }
    }
    panic!("the bug was not found");
}

#[tokio::test]
async fn known_bug_the_first_changes_after_a_run_are_missed() {
    assert_found(|recipe| recipe.index = LogIndex(recipe.index.0 + 2 * APART)).await;
}

#[tokio::test]
async fn known_bug_changed_people_get_another_now() {
    assert_found(|recipe| recipe.as_of.0 -= DAY).await;
}
