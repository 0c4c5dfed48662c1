//! Applies the same actions to the engine and to the model, and compares them after each.

#![expect(clippy::print_stdout, reason = "a failed test shows its history")]

use std::{collections::BTreeSet, time::Duration};

use rand::RngExt;
use serde_json::json;
use tagma_core::Value;
use tagma_delivery::campaign::{CampaignInfo, CampaignState};
use tokio::time::sleep;

use super::{
    generate::{Action, Generator},
    journey::{HOUR, Kind, Start, Step, Time, name},
    observe::Observer,
    rules::{Fact, Model, Queued, Version},
    world::{PEOPLE, Row, has_phone},
};
use crate::{
    campaigns::{control, info},
    host::{Cluster, Faults, address, oneid},
};

/// The model's time at which a cluster starts, and that day in 2026 and in 1990.
const NOON: Time = 12 * HOUR;
const FIRST_DAY: i64 = 20_458;
const FIRST_BIRTHDAY: i64 = 7_309;

const SEEDS: u64 = 9;
/// A round is a wait of six hours and a few actions, five minutes apart.
const ROUNDS: i64 = 14;
const ACTION_INTERVAL: Time = 300;

const FAULTS: Faults = Faults {
    crashes: 0.01,
    crash_at: None,
    host_errors: 0.01,
    service_errors: 0.15,
};

/// One seed's engine and model.
struct Comparison {
    cluster: Cluster,
    /// The cluster's time at [`NOON`].
    noon: i64,
    generator: Generator,
    model: Model,
    observer: Observer,
    /// The messages that have arrived and were not clicked, with their links.
    links: Vec<(Queued, String)>,
    /// The kinds of things that have happened.
    covered: BTreeSet<String>,
}

/// The facts that only one side has.
#[derive(Debug, Default)]
struct Difference {
    missing: Vec<Fact>,
    unexpected: Vec<Fact>,
}

fn version(info: &CampaignInfo, steps: Vec<Step>) -> Version {
    let ids = Vec::from_iter(info.steps.iter().map(|step| step.id.clone()));
    assert_eq!(ids, Vec::from_iter(steps.iter().map(|step| name(step.id))));
    Version {
        number: info.version,
        numbers: info.steps.iter().map(|step| step.number).collect(),
        steps,
    }
}

impl Comparison {
    async fn start(seed: u64) -> Self {
        let cluster = Cluster::start(seed);
        let noon = cluster.now();
        cluster.people().add(0..PEOPLE);
        cluster.people().manual_tags.insert("flag".to_owned());
        for person in (0..PEOPLE).filter(|&person| has_phone(person)) {
            let phone = address(100 + person);
            cluster.people().set_text(person, "mobile", &phone);
        }
        cluster.channel("main", json!({"batch_size": 2})).await;
        cluster.channel("phone", json!({"address": "mobile"})).await;
        cluster.channel("staff", json!({"address": null})).await;
        let (engine, mut generator) = (cluster.engine(), Generator::new(seed));
        engine.create_coupon_pool("ann", "gifts", "").await.unwrap();
        let (steps, settings) = (generator.journey(), generator.settings);
        let document = settings.document(&steps, &|_| 0);
        println!("seed {seed}: {document}");
        engine.save_campaign("ann", &document, 0).await.unwrap();
        let started = control(&cluster, "start").await;
        let run = format!("c_{}", started.started.unwrap() / 1_000_000);
        let first = version(&started, steps);
        assert!(
            first
                .numbers
                .iter()
                .copied()
                .eq(1..=first.steps.len() as u32)
        );
        let mut comparison = Self {
            cluster,
            noon,
            generator,
            model: Model::new(settings, run, first),
            observer: Observer::default(),
            links: Vec::new(),
            covered: BTreeSet::new(),
        };
        for person in 0..PEOPLE {
            let date = Action::SetDate(person, comparison.generator.date(NOON));
            let vip = Action::SetTag(person, "vip", person % 3 == 0);
            comparison.apply(&date).await;
            comparison.apply(&vip).await;
        }
        comparison
    }

    fn micros(&self, time: Time) -> i64 {
        self.noon + (time - NOON) * 1_000_000
    }

    fn steps(&self) -> Vec<Step> {
        self.model.versions.last().unwrap().steps.clone()
    }

    async fn run(&mut self) {
        let coupons_round = self.generator.random.random_range(0..5);
        for round in 0..ROUNDS {
            let mut times = (1..).map(|n| NOON + round * 6 * HOUR + n * ACTION_INTERVAL);
            let mut now = || times.next().unwrap();
            self.compare(now(), Action::Wait).await;
            if round == coupons_round {
                self.compare(now(), Action::AddCoupons).await;
            }
            if self.model.is_paused && self.generator.random.random_bool(0.5) {
                self.compare(now(), Action::PauseOrResume).await;
            }
            let time = now();
            let load = self.generator.load(&self.model.world, time);
            self.compare(time, load).await;
            for _ in 0..3 {
                let (time, steps) = (now(), self.steps());
                let action = self.generator.action(&self.model.world, &steps, time);
                self.compare(time, action).await;
            }
            if round % 2 == 1 && self.model.versions.len() > 1 {
                self.compare(now(), Action::Move).await;
            }
        }
        let pool = self.cluster.engine().coupon_pool("gifts").unwrap();
        assert!(pool.counts.issued >= self.observer.codes.len() as u64);
        assert_eq!(pool.counts.issued + pool.counts.available, 500);
    }

    /// Performs an action while faults are injected, and waits until the engine has done what the
    /// model has. What the engine does beyond that is found then, or after the next action.
    async fn compare(&mut self, time: Time, mut action: Action) {
        self.model.now = time;
        if let Action::Load(rows, people) = &mut action {
            let may_enter = |person| !self.model.could_end_with_outcome(person);
            rows.iter_mut()
                .for_each(|row| row.is_open &= may_enter(row.person));
            people.retain(|&person| may_enter(person));
        }
        println!("{time}: {action:?}");
        let skipped = self.micros(time) - self.cluster.now();
        let skipped = Duration::from_micros(skipped.try_into().unwrap());
        self.cluster.jump(skipped, || ()).await;
        self.cluster.state().faults = FAULTS;
        self.apply(&action).await;
        sleep(Duration::from_millis(700)).await;
        // Few messages leave while the host fails, so the service must fail for longer.
        self.cluster.state().faults = Faults {
            service_errors: FAULTS.service_errors,
            ..Faults::default()
        };
        sleep(Duration::from_millis(1_700)).await;
        self.cluster.state().faults = Faults::default();
        match action {
            Action::Merge { .. } | Action::SetDate(..) | Action::Move | Action::PauseOrResume => {
                self.cluster.jump(Duration::from_secs(70), || ()).await;
                sleep(Duration::from_millis(500)).await;
            }
            Action::EditSteps(steps) => self.add_version(steps),
            _ => {}
        }
        self.model.run();
        for attempt in 0.. {
            self.observer.read(&self.cluster, &self.model.world).await;
            for fact in self.match_facts().0.unexpected {
                self.model.anticipate(&fact);
            }
            let (difference, links) = self.match_facts();
            let [found, expected] = self.counts();
            if difference.missing.is_empty() && difference.unexpected.is_empty() {
                if found == expected {
                    return self.finish_action(links);
                }
                assert!(attempt < 50, "counts {found:?}, expected {expected:?}");
            }
            assert!(
                attempt < 50 && difference.unexpected.is_empty(),
                "{difference:#?}\nproblem: {}",
                info(&self.cluster).problem
            );
            sleep(Duration::from_secs(1)).await;
        }
    }

    /// The difference between the facts since the last action, and the links that have arrived.
    fn match_facts(&self) -> (Difference, Vec<(Queued, String)>) {
        let (mut difference, mut links) = (Difference::default(), Vec::new());
        let mut found = self.observer.facts.clone();
        let mut unknown = self.observer.unknown.clone();
        for (fact, message) in &self.model.facts {
            let step = message.map_or(fact.step, |_| 0);
            let is_same = |(other, _): &(Fact, String)| {
                (other.person, other.step, &other.what) == (fact.person, step, &fact.what)
            };
            // A message whose outcome is unknown may be lost.
            let is_lost = |one: &(u32, u32)| message.is_some() && *one == (fact.person, fact.step);
            // Entries with different keys can set a tag in one change.
            let is_shared = self.model.settings.start == Start::KeyedEvent
                && fact.what.starts_with("flag")
                && self.observer.facts.iter().any(is_same);
            if let Some(position) = found.iter().position(is_same) {
                let link = found.remove(position).1;
                // The links of two entries with the same message cannot be told apart.
                let twins = self.model.facts.iter().filter(|one| one.0 == *fact);
                let message = message.filter(|_| !link.is_empty() && twins.count() == 1);
                links.extend(message.map(|one| (one, link)));
            } else if let Some(position) = unknown.iter().position(is_lost) {
                unknown.remove(position);
            } else if !is_shared {
                difference.missing.push(fact.clone());
            }
        }
        difference.unexpected = found.into_iter().map(|one| one.0).collect();
        (difference, links)
    }

    /// The engine's and the model's counts: the entries, those at each step and on each edge, and
    /// those in each version.
    fn counts(&self) -> [Vec<u64>; 2] {
        let (info, model) = (info(&self.cluster), &self.model);
        let active = (0..model.entries.len()).filter(|&one| model.entries[one].is_active());
        let count =
            |matches: &dyn Fn(&usize) -> bool| active.clone().filter(matches).count() as u64;
        let mut pairs = vec![
            (info.entered, model.entries.len() as u64),
            (info.active, count(&|_| true)),
        ];
        for step in &info.steps {
            pairs.push((
                step.waiting,
                count(&|&one| model.step(one).1 == step.number),
            ));
            for edge in &step.edges {
                let mut edges = model.edges.iter();
                let taken = edges.find(|one| *one.0 == (step.number, edge.name.as_str()));
                pairs.push((edge.people, taken.map_or(0, |one| *one.1)));
            }
        }
        for version in &info.versions {
            let number = |one: usize| model.versions[model.entries[one].version].number;
            pairs.push((version.active, count(&|&one| number(one) == version.number)));
        }
        <(Vec<_>, Vec<_>)>::from_iter(pairs).into()
    }

    fn finish_action(&mut self, links: Vec<(Queued, String)>) {
        self.links.extend(links);
        self.observer.facts.clear();
        let unknown = self.observer.unknown.drain(..);
        self.covered.extend(unknown.map(|_| "unknown".to_owned()));
        for (fact, _) in self.model.facts.drain(..) {
            println!("    {fact:?}");
            let words = fact.what.split(' ').map(str::to_owned);
            self.covered.extend(words);
        }
        let is_paused = info(&self.cluster).state == CampaignState::Paused;
        assert_eq!(is_paused, self.model.is_paused);
    }

    /// Adds the saved steps to the model, and checks the numbers that the engine has given them.
    fn add_version(&mut self, steps: Vec<Step>) {
        let new = version(&info(&self.cluster), steps);
        let (old, last) = (&self.model.versions, self.model.versions.len() - 1);
        if new.steps == old[last].steps {
            return assert_eq!(
                (new.number, &new.numbers),
                (old[last].number, &old[last].numbers)
            );
        }
        let is_used = |index| self.model.entries.iter().any(|one| one.version == index);
        let mut used = (0..=last).filter(|&index| is_used(index));
        assert!(used.all(|index| old[index].number < new.number));
        for (step, number) in new.steps.iter().zip(&new.numbers) {
            let is_split = matches!(step.kind, Kind::Split(_));
            let is_same = |one: &Step| one.id == step.id && (!is_split || one.kind == step.kind);
            match old[last].steps.iter().position(is_same) {
                Some(position) => assert_eq!(*number, old[last].numbers[position]),
                None => assert!(
                    (0..=last).all(|index| !is_used(index) || !old[index].numbers.contains(number))
                ),
            }
        }
        self.model.versions.push(new);
        self.model.is_moving = false;
    }

    async fn apply(&mut self, action: &Action) {
        let (cluster, world) = (&self.cluster, &mut self.model.world);
        match *action {
            Action::Wait => {}
            Action::Load(ref rows, ref people) => {
                rows.iter().for_each(|row| self.add_row(*row));
                let oneids = people.iter().copied().map(oneid);
                self.cluster.people().entered.extend(oneids);
                self.model.unread_people.extend(people);
            }
            Action::SetTag(person, tag, value) => {
                cluster.people().set(person, tag, Value::Bool(value));
                world.set(person, tag, value);
            }
            Action::SetDate(person, day) => {
                for (tag, first) in [("due", FIRST_DAY), ("born", FIRST_BIRTHDAY)] {
                    let date = day.map_or(Value::Null, |day| Value::Date((first + day) as i32));
                    cluster.people().set(person, tag, date);
                }
                world.dates.insert(person, day);
            }
            Action::Merge { loser, survivor } => {
                cluster.people().merge(loser, survivor);
                world.merged_into.insert(loser, survivor);
            }
            Action::Erase(person) => {
                cluster.people().erase(person);
                world.erased.insert(person);
            }
            Action::Click => self.click().await,
            Action::EditText(id) => {
                *self.model.revisions.entry(id).or_default() += 1;
                let version = info(cluster).version;
                self.save(&self.steps()).await;
                assert_eq!(info(&self.cluster).version, version);
            }
            Action::EditSteps(ref steps) => self.save(steps).await,
            Action::Move => {
                let request = async |engine: std::sync::Arc<tagma_delivery::Engine>| {
                    engine.move_to_current_version("c").await
                };
                cluster.retry(request).await;
                self.model.is_moving = true;
            }
            Action::PauseOrResume => {
                self.model.is_paused ^= true;
                control(
                    cluster,
                    if self.model.is_paused {
                        "pause"
                    } else {
                        "resume"
                    },
                )
                .await;
            }
            Action::AddCoupons => {
                let codes = Vec::from_iter((0..500).map(|code| format!("GIFT{code}")));
                while cluster
                    .engine()
                    .add_coupons("gifts", &codes, None)
                    .await
                    .is_err()
                {}
                self.model.has_coupons = true;
            }
        }
    }

    fn add_row(&mut self, row: Row) {
        self.model.world.rows.push(row);
        let (time, mut people) = (self.micros(row.time), self.cluster.people());
        if row.table == "orders" {
            return people.goal_events.push((oneid(row.person), time, 1.0));
        }
        let columns = json!({
            "id": self.model.world.rows.len(),
            "cart": row.cart,
            "is_open": row.is_open,
            "amount": if row.is_large { 501 } else { 500 },
        });
        people.add_event(row.person, row.table, time, columns);
    }

    async fn click(&mut self) {
        for (message, link) in std::mem::take(&mut self.links) {
            if self.generator.random.random_bool(0.5) {
                self.links.push((message, link));
                continue;
            }
            let token = link.rsplit('/').next().unwrap();
            let click = async |engine: std::sync::Arc<tagma_delivery::Engine>| {
                engine.record_click(token).await
            };
            self.cluster.retry(click).await;
            self.model.entries[message.entry].clicked.insert(message.id);
        }
    }

    /// Saves the steps with the model's texts. A save that timed out can make its retry conflict.
    async fn save(&self, steps: &[Step]) {
        let revision = |id| self.model.revisions.get(&id).copied().unwrap_or(0);
        let document = self.model.settings.document(steps, &revision);
        for attempt in 0.. {
            let (engine, revision) = (self.cluster.engine(), info(&self.cluster).revision);
            match engine.save_campaign("ann", &document, revision).await {
                Ok(_) => break,
                Err(error) => assert!(attempt < 1_000, "{error}"),
            }
        }
    }
}

/// Returns the kinds of things that have happened.
#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn compare_seed(seed: u64) -> BTreeSet<String> {
    let mut comparison = Comparison::start(seed).await;
    comparison.run().await;
    let has_kills = comparison.cluster.state().node.term > 10;
    comparison.covered.extend(has_kills.then(|| "kills".into()));
    comparison.covered
}

/// `TAGMA_SEED` names the first seed, and `TAGMA_SEEDS` their number.
fn seeds() -> std::ops::Range<u64> {
    let variable = |name| std::env::var(name).ok().map(|text| text.parse().unwrap());
    let first = variable("TAGMA_SEED");
    let count = variable("TAGMA_SEEDS").unwrap_or(first.map_or(SEEDS, |_| 1));
    let first = first.or(variable("TAGMA_RUN_SEED")).unwrap_or(0);
    first..first + count
}

#[test]
fn random_journeys_follow_the_model() {
    let covered = BTreeSet::from_iter(seeds().flat_map(compare_seed));
    let expected = "held_out then missing first second C merged goal exit condition fallback task \
                    flag unknown kills r1 v2 v3 moved_in";
    let absent = expected.split(' ').filter(|word| !covered.contains(*word));
    let absent = Vec::from_iter(absent.filter(|_| seeds() == (0..SEEDS)));
    assert!(absent.is_empty(), "no seed covers {absent:?}");
}

/// With this seed, the clock jumps during a review, and a merge then brings a click.
#[test]
fn a_stalled_review_does_not_postpone_the_next_one() {
    assert!(compare_seed(3_044_462_072).contains("merged"));
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bugs_of_journeys_are_found() {
    for bug in [
        "bug.keeps_merged_entries",
        "bug.waits_only_for_later_rows",
        "bug.reuses_unknown_coupons",
    ] {
        tagma_core::known_bug::is_found(bug, || {
            (0..SEEDS).for_each(|seed| drop(compare_seed(seed)))
        });
    }
}
