//! Compares tallies over random shards with person-by-person counts.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tagma_core::{
    LogIndex, OneId, ShardId, TagVersion, Value, ValueType,
    insight::{GroupTally, Grouping, TagTally, Tally, TallySpec, VALUES_MAX, cells},
    schema::{Name, TagKind},
    segment::{Key, KeyCuts, Node, Predicate, Ranking, TagSlot},
};

use super::{Baseline, Tallier};
use crate::{
    alive::LiveBitmap,
    eval::{Evaluator, Program, ShardView},
    section::TagSection,
    testing::{
        Random,
        column::{KINDS, Model, POPULATIONS, encode, random_tag},
        for_seeds,
    },
};

/// A shard whose sets are bool tags. The people with ordinals below `dead` have been removed.
struct World {
    population: u32,
    dead: u32,
    tags: Vec<(TagKind, Option<Arc<TagSection>>, Model)>,
    sets: usize,
}

impl World {
    fn new(random: &mut Random, sets: usize) -> Self {
        let population = *random.pick(&POPULATIONS[..5]);
        Self::of_population(random, sets, population)
    }

    fn of_population(random: &mut Random, sets: usize, population: u32) -> Self {
        let mut tags = Vec::new();
        for kind in (0..sets).map(|_| TagKind::Bool).chain(KINDS) {
            let (section, model) = random_tag(random, kind, population);
            tags.push((kind, Some(section), model));
        }
        tags.push((TagKind::Int, None, Model::new()));
        tags.push(common_texts(random, population));
        let dead = random.below(u64::from(population / 2) + 1) as u32;
        Self {
            population,
            dead,
            tags,
            sets,
        }
    }

    fn holds(&self, set: usize, ordinal: u32) -> bool {
        match set.checked_sub(self.sets) {
            // The last set is the whole population.
            Some(_) => true,
            None => self.tags[set].2.get(&ordinal) == Some(&Value::Bool(true)),
        }
    }

    fn alive(&self) -> impl Iterator<Item = u32> {
        self.dead..self.population
    }

    fn view(&self) -> ShardView {
        let slots = self
            .tags
            .iter()
            .enumerate()
            .map(|(slot, (kind, section, _))| TagSlot {
                name: Name::new(&format!("tag_{slot}")).expect("a name"),
                kind: *kind,
                version: section.is_some().then_some(TagVersion(1)),
            });
        let slots: Vec<TagSlot> = slots.collect();
        let set = |slot| Predicate::Leaf(Node::tag(slot, ValueType::Bool));
        let sets = (0..self.sets).map(set).chain([Predicate::All]);
        let sets: Vec<Predicate> = sets.collect();
        let program = Program::compile_steps(&sets, &slots, &self.sections());
        let mut live = LiveBitmap::new();
        let born = live.apply(LogIndex(1), Some(0..self.population), 0..self.dead);
        born.expect("the first entry");
        ShardView {
            shard: ShardId::new(1).expect("inside"),
            alive: live.at(LogIndex(1)).expect("readable"),
            population: self.population,
            program: program.expect("compiles").into(),
        }
    }

    fn sections(&self) -> Vec<Option<Arc<TagSection>>> {
        self.tags
            .iter()
            .map(|(_, section, _)| section.clone())
            .collect()
    }

    /// For each set, the number of its living people whose value in `slot` satisfies `group`.
    fn people(&self, slot: usize, group: impl Fn(&Value) -> bool) -> Vec<u64> {
        let has = |ordinal: &u32| self.tags[slot].2.get(ordinal).is_some_and(&group);
        let people: Vec<u32> = self.alive().filter(has).collect();
        let of_set = |set| people.iter().filter(|one| self.holds(set, **one)).count() as u64;
        (0..self.sets).map(of_set).collect()
    }

    /// The number of people in each set by value, or by each string for a set tag.
    fn by_value(&self, slot: usize) -> BTreeMap<Value, Vec<u64>> {
        let mut values: BTreeMap<Value, Vec<u64>> = BTreeMap::new();
        for ordinal in self.alive() {
            for value in self.tags[slot].2.get(&ordinal).into_iter().flat_map(each) {
                let people = values.entry(value).or_insert_with(|| vec![0; self.sets]);
                for (set, people) in people.iter_mut().enumerate() {
                    *people += u64::from(self.holds(set, ordinal));
                }
            }
        }
        values.retain(|_, people| people.iter().any(|count| *count > 0));
        values
    }

    fn expected(&self, slot: usize, grouping: &Grouping) -> TagTally {
        let present = match grouping {
            Grouping::Bounds => vec![0; self.sets],
            _ => self.people(slot, |_| true),
        };
        let groups = match grouping {
            Grouping::Bounds => {
                let section = self.tags[slot].1.as_ref();
                let bounds = section.and_then(|section| section.exact_bounds().expect("intact"));
                GroupTally::Bounds(bounds)
            }
            Grouping::Values => {
                let different: BTreeSet<Value> =
                    self.tags[slot].2.values().flat_map(each).collect();
                if different.len() > VALUES_MAX {
                    return TagTally {
                        present: vec![0; self.sets],
                        groups: GroupTally::TooMany,
                    };
                }
                GroupTally::Values(self.by_value(slot))
            }
            Grouping::Cuts(cuts) => {
                let group = |value: &Value| cuts.partition_point(|cut| *cut <= raw(value));
                let people = (0..=cuts.len()).map(|at| self.people(slot, |own| group(own) == at));
                let people: Vec<Vec<u64>> = people.collect();
                let of_set = |set| people.iter().map(|of_group| of_group[set]).collect();
                GroupTally::Cuts((0..self.sets).map(of_set).collect())
            }
        };
        TagTally { present, groups }
    }
}

/// The groups in which a value is counted: itself, or each string of a set.
fn each(value: &Value) -> Vec<Value> {
    match value {
        Value::Set(texts) => texts.iter().cloned().map(Value::Text).collect(),
        other => vec![other.clone()],
    }
}

/// A category tag with few, frequent strings, so that its chunks may get a value index.
fn common_texts(random: &mut Random, population: u32) -> (TagKind, Option<Arc<TagSection>>, Model) {
    let texts = random.below(600) + 1;
    let value = |ordinal| (ordinal, Value::Text(format!("v{}", random.below(texts))));
    let model: Model = (0..population).map(value).collect();
    let bytes = encode(TagKind::Category, population, &model).bytes;
    let section = TagSection::parse(bytes, "common").expect("own bytes");
    (TagKind::Category, Some(section.into()), model)
}

fn raw(value: &Value) -> i64 {
    match value {
        Value::Int(raw) | Value::Decimal { unscaled: raw, .. } => *raw as i64,
        Value::Date(days) => i64::from(*days),
        Value::Timestamp(micros) => *micros,
        other => panic!("{other:?} is no number"),
    }
}

/// A random grouping for a tag. Bin boundaries are placed at some of its values.
fn grouping(random: &mut Random, world: &World, slot: usize) -> Grouping {
    let (kind, _, model) = &world.tags[slot];
    if matches!(
        kind,
        TagKind::Bool | TagKind::Category | TagKind::Set | TagKind::Text
    ) {
        return Grouping::Values;
    }
    if random.one_in(4) {
        return Grouping::Bounds;
    }
    let step = (model.len() / 6).max(1);
    let cuts = model
        .values()
        .step_by(step)
        .map(raw)
        .filter(|raw| *raw > i64::MIN);
    // A quantile search also puts a boundary at every value near such a point.
    let reach = *random.pick(&[0, 0, 3, 60]);
    let cuts = cuts.flat_map(|cut| cut..=cut.saturating_add(reach));
    let mut cuts: Vec<i64> = cuts.collect();
    cuts.sort_unstable();
    cuts.dedup();
    Grouping::Cuts(cuts)
}

#[test]
fn counts_are_those_of_people_one_by_one() {
    for_seeds(24, |random| {
        let sets = random.between(1, 4) as usize;
        let world = World::new(random, sets);
        let tags = (0..world.tags.len()).map(|slot| (slot, grouping(random, &world, slot)));
        let spec = TallySpec {
            tags: tags.collect(),
            ..TallySpec::default()
        };
        let found = tally(&world, &spec);
        for ((slot, grouping), found) in spec.tags.iter().zip(found.tags) {
            let kind = world.tags[*slot].0;
            assert_eq!(
                found,
                world.expected(*slot, grouping),
                "tag {slot} of kind {kind}"
            );
        }
        let size = |set| world.alive().filter(|one| world.holds(set, *one)).count() as u64;
        let sizes: Vec<u64> = (0..=sets).map(size).collect();
        assert_eq!(found.sizes, sizes);
    });
}

#[test]
fn baselines_are_corrected_for_who_is_alive() {
    for_seeds(12, |random| {
        let mut world = World::new(random, 2);
        let all = (0..world.population).map(|ordinal| (ordinal, Value::Bool(true)));
        let all: Model = all.collect();
        let bytes = encode(TagKind::Bool, world.population, &all).bytes;
        let section = TagSection::parse(bytes, "all").expect("own bytes");
        world.tags[0] = (TagKind::Bool, Some(section.into()), all);
        let tags = (0..world.tags.len()).map(|slot| (slot, grouping(random, &world, slot)));
        let spec = TallySpec {
            tags: tags.collect(),
            ..TallySpec::default()
        };
        let mut baselines = vec![None; spec.tags.len()];
        for dead in [world.dead, 0, world.population * 3 / 4, world.population] {
            world.dead = dead;
            let found = tally_with(&world, &spec, &mut baselines);
            assert_eq!(found, tally(&world, &spec), "{dead} people are removed");
            assert!(baselines[0].is_some());
        }
    });
}

#[test]
fn a_ranking_is_the_start_of_the_sorted_people() {
    for_seeds(10, |random| {
        let population = *random.pick(&[0, 1, 140_000, 140_000, 140_000]);
        let world = World::of_population(random, 1, population);
        let shard = ShardId::new(1).expect("inside");
        let ordered = world.tags.iter().enumerate();
        for (slot, (_, _, model)) in ordered.filter(|(_, tag)| tag.0.is_ordered()) {
            let limit = *random.pick(&[1, 2, 50, 1_000, 30_000]);
            let key = Key::Value(Node::tag(slot, ValueType::Int));
            let keys = KeyCuts {
                ranked: Some(limit),
                ..KeyCuts::new(key, Vec::new())
            };
            let spec = TallySpec {
                keys: Some(keys),
                ..TallySpec::default()
            };
            let people = world.alive().filter(|one| world.holds(0, *one));
            let people = people.filter_map(|one| Some((raw(model.get(&one)?), one)));
            let people = people.map(|(raw, one)| (raw, OneId::new(shard, one)));
            let expected = Some(Ranking::new(limit, people.collect()));
            assert_eq!(tally(&world, &spec).ranking, expected, "tag {slot}");
            let view = world.view();
            let whole = Evaluator::new(&view).tally(&Tallier::new(&spec), 0..view.chunks());
            let whole = whole.expect("no error").named(&spec, &world.sections());
            assert_eq!(whole.expect("own bytes").ranking, expected, "tag {slot}");
        }
    });
}

fn tally(world: &World, spec: &TallySpec) -> Tally {
    tally_with(world, spec, &mut [])
}

/// Counts chunk by chunk, and adds the counts up.
fn tally_with(world: &World, spec: &TallySpec, baselines: &mut [Option<Arc<Baseline>>]) -> Tally {
    let (view, tallier) = (world.view(), Tallier::new(spec));
    let mut evaluator = Evaluator::new(&view);
    let mut count = |chunk: u32| {
        let counts = evaluator.tally_with_baselines(&tallier, baselines, chunk..chunk + 1);
        counts.expect("no error")
    };
    // Descending, so that a ranking threshold from later chunks meets ties in earlier ones.
    let last = view.chunks().saturating_sub(1);
    let mut counts = count(last);
    for chunk in (0..last).rev() {
        counts.add(&count(chunk));
    }
    counts.apply_baselines(baselines);
    counts.named(spec, &world.sections()).expect("own bytes")
}

#[test]
fn overlaps_are_those_of_people_one_by_one() {
    for_seeds(12, |random| {
        // The first set is normally the population that contains the others; here it is random too.
        let sets = random.between(2, 10) as usize;
        let world = World::new(random, sets);
        let spec = TallySpec {
            overlaps: true,
            ..TallySpec::default()
        };
        let found = tally(&world, &spec).overlaps;
        let expected = cells(sets - 1).into_iter().map(|cell| {
            let inside = |one: &u32| {
                let is_in = |set: usize| world.holds(set + 1, *one);
                let all = cell.sets.iter().all(|set| is_in(*set));
                let others = (0..sets - 1).filter(|set| !cell.sets.contains(set));
                all && !(cell.exactly && others.into_iter().any(is_in))
            };
            match cell.sets.is_empty() {
                true => 0,
                false => world.alive().filter(inside).count() as u64,
            }
        });
        assert_eq!(found, expected.collect::<Vec<u64>>(), "{sets} sets");
    });
}
