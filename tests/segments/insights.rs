//! Distributions, the target group index and overlaps against the oracle.

use std::collections::BTreeSet;

use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_core::{
    OneId, Value,
    insight::{
        Against, Counted, Group, GroupBy, Inquiry, TagAsked, TagCounts, ValueTgi, cells, tgi,
    },
    schema::{Name, TagKind},
    segment::{Bound, Expr, Predicate, Scope},
    time::zone,
};
use tagma_tests::{
    generate::{Coverage, Generator, WorldShape, random_world},
    oracle::{Figures, Groups, Part, World, discovery_rates, figures},
};

use crate::{
    cluster::Cluster,
    scope::{Moment, plans},
    seeds::{Named, Run, command},
};

type People = BTreeSet<OneId>;

/// Some audiences at one moment, and the world that they are asked about over several shards.
struct Scene<'w> {
    world: &'w World,
    clusters: &'w [Cluster],
    moment: Moment<'w>,
    exprs: Vec<Expr>,
    members: Vec<People>,
}

/// Draws `questions` scenes of `audiences` audiences.
fn each_scene(test: &str, audiences: usize, check: impl Fn(&Scene<'_>, &mut StdRng)) {
    let run = Run::new(120);
    let _named = Named::new(command(test, run.seed));
    let mut rng = StdRng::seed_from_u64(run.seed);
    for number in 0..run.questions.div_ceil(12) {
        let seed = run.seed.wrapping_add(number);
        let world = random_world(seed, WorldShape::SMALL);
        let clusters = [1, 3, 8].map(|shards| Cluster::new(&world, shards));
        let mut generator = Generator::new(&world, seed, Coverage::default());
        for _ in 0..12 {
            let wanted = rng.random_range(2..=audiences);
            check(&scene(&world, &clusters, &mut generator, wanted), &mut rng);
        }
    }
}

fn scene<'w>(
    world: &'w World,
    clusters: &'w [Cluster],
    generator: &mut Generator<'_>,
    audiences: usize,
) -> Scene<'w> {
    let first = generator.question();
    let moment = Moment::of(world, &first);
    let (mut exprs, mut members) = (vec![first.expr.normalize()], vec![first.members]);
    while exprs.len() < audiences {
        // Drawn for another moment, where it may be an error now.
        let expr = generator.question().expr.normalize();
        if let Ok(people) = world.audit(&expr, moment.index, moment.as_of, moment.zone) {
            exprs.push(expr);
            members.push(people);
        }
    }
    Scene {
        world,
        clusters,
        moment,
        exprs,
        members,
    }
}

impl Scene<'_> {
    fn bound(&self) -> Bound {
        let exprs: Vec<&Expr> = self.exprs.iter().collect();
        plans(self.moment, &exprs).expect("binds")
    }

    /// The answer of each cluster to one inquiry, which must all be the same.
    fn count(&self, mut bound: Bound, tags: &[(Name, GroupBy)], overlaps: bool) -> Counted {
        let asked = tags.iter().map(|(name, by)| {
            bound
                .tags
                .push(self.moment.tag(name.as_str()).expect("known"));
            TagAsked {
                slot: bound.tags.len() - 1,
                tag: bound.tags[bound.tags.len() - 1].clone(),
                by: by.clone(),
            }
        });
        let asked: Vec<TagAsked> = asked.collect();
        bound.predicates.push(Predicate::All);
        let zone = zone(self.moment.zone.name()).expect("known");
        let answers = self.clusters.iter().map(|cluster| {
            let mut inquiry = Inquiry::new(&asked, overlaps, zone).expect("possible");
            while let Some(spec) = inquiry.ask() {
                let tally = cluster.tally(&bound, &spec, self.moment.index);
                inquiry.take(tally.expect("evaluates"));
            }
            inquiry.finish()
        });
        let mut answers: Vec<Counted> = answers.collect();
        let answer = answers.remove(0);
        for other in answers {
            assert_eq!(other, answer, "the number of shards shows");
        }
        let population = self.world.population(self.moment.index);
        assert_eq!(answer.population, population.len() as u64);
        answer
    }

    /// A tag, with groups as they are asked for and as the oracle understands them.
    fn tag(&self, rng: &mut StdRng) -> (Name, GroupBy, Groups) {
        let names: Vec<&Name> = self.world.tags.keys().collect();
        let name = names[rng.random_range(0..names.len())].clone();
        let kind = self.world.tags[&name].kind;
        if matches!(
            kind,
            TagKind::Bool | TagKind::Category | TagKind::Set | TagKind::Text
        ) {
            return (name, GroupBy::Auto, Groups::Each);
        }
        match rng.random_range(0..3) {
            0 => (name, GroupBy::Auto, Groups::FewOrTen),
            1 => {
                let bins = rng.random_range(1..=12);
                (
                    name,
                    GroupBy::Quantiles(bins),
                    Groups::Quantiles(bins as usize),
                )
            }
            _ => {
                let edges = self.edges(&name, rng);
                let texts = edges.iter().map(Value::to_text).collect();
                (name, GroupBy::Edges(texts), Groups::Edges(edges))
            }
        }
    }

    /// Two values of the tag or more, ascending.
    fn edges(&self, tag: &Name, rng: &mut StdRng) -> Vec<Value> {
        let people = self.world.people.keys();
        let values = people.map(|one| self.world.value(tag, *one, self.moment.index));
        let values: BTreeSet<Value> = values.filter(|value| !value.is_null()).collect();
        let mut edges: BTreeSet<Value> = BTreeSet::new();
        for value in &values {
            if rng.random_bool(0.1) {
                edges.insert(value.clone());
            }
        }
        let scale = match self.world.tags[tag].kind {
            TagKind::Decimal { scale, .. } => Some(scale),
            _ => None,
        };
        for raw in [3, 17] {
            edges.insert(match (self.world.tags[tag].kind, scale) {
                (_, Some(scale)) => Value::Decimal {
                    unscaled: raw,
                    scale,
                },
                (TagKind::Date, _) => Value::Date(raw as i32),
                (TagKind::Timestamp, _) => Value::Timestamp(raw as i64),
                _ => Value::Int(raw),
            });
        }
        edges.into_iter().collect()
    }

    fn check_counts(&self, tag: &(Name, GroupBy, Groups), counts: &TagCounts, sets: &[&People]) {
        let (name, by, groups) = tag;
        let index = self.moment.index;
        let all = |group: Option<&Group>| -> Vec<u64> {
            let sets = sets.iter();
            sets.map(|set| self.world.people_in(name, set, index, group))
                .collect()
        };
        let present: Vec<u64> = all(None);
        assert_eq!(counts.present, present, "{name} by {by:?}");
        let expected = self.world.groups(name, sets[0], index, groups);
        let expected = expected.into_iter().map(|group| {
            let people = all(Some(&group));
            (as_answered(group, by), people)
        });
        let expected: Vec<(Group, Vec<u64>)> = expected.collect();
        assert_eq!(counts.groups, expected, "{name} by {by:?}");
    }
}

/// Edges come back as the numbers that were written: an integer is a decimal without a point.
fn as_answered(group: Group, by: &GroupBy) -> Group {
    let written = |value: Value| match value {
        Value::Int(unscaled) => Value::Decimal { unscaled, scale: 0 },
        other => other,
    };
    match (group, by) {
        (Group::Bin { low, high, closed }, GroupBy::Edges(_)) => Group::Bin {
            low: written(low),
            high: written(high),
            closed,
        },
        (group, _) => group,
    }
}

#[test]
fn distributions_equal_the_oracle() {
    each_scene("distributions_equal_the_oracle", 2, |scene, rng| {
        let mut bound = scene.bound();
        bound.predicates.truncate(1);
        let tags = [scene.tag(rng), scene.tag(rng), scene.tag(rng)];
        let asked = tags.clone().map(|(name, by, _)| (name, by));
        let counted = scene.count(bound, &asked, false);
        assert_eq!(counted.sizes, [scene.members[0].len() as u64]);
        for (tag, counts) in tags.iter().zip(&counted.tags) {
            let counts = counts.as_ref().expect("not too many values");
            scene.check_counts(tag, counts, &[&scene.members[0]]);
        }
    });
}

#[test]
fn overlaps_equal_the_oracle() {
    each_scene("overlaps_equal_the_oracle", 8, |scene, rng| {
        let mut bound = scene.bound();
        bound
            .predicates
            .insert(0, Predicate::Or(bound.predicates.clone()));
        let tag = scene.tag(rng);
        let asked = [(tag.0.clone(), tag.1.clone())];
        let counted = scene.count(bound, &asked, true);
        let anybody: People = scene.members.iter().flatten().copied().collect();
        let sets: Vec<&People> = [&anybody].into_iter().chain(&scene.members).collect();
        let sizes: Vec<u64> = sets.iter().map(|set| set.len() as u64).collect();
        assert_eq!(counted.sizes, sizes);
        scene.check_counts(&tag, counted.tags[0].as_ref().expect("few values"), &sets);
        let expected = cells(scene.members.len()).into_iter().map(|cell| {
            let inside = |one: &&OneId| {
                let mut sets = scene.members.iter().enumerate();
                sets.all(
                    |(at, set)| match (cell.sets.contains(&at), set.contains(one)) {
                        (true, inside) => inside,
                        (false, inside) => !(cell.exactly && inside),
                    },
                )
            };
            anybody.iter().filter(inside).count() as u64
        });
        assert_eq!(counted.overlaps, expected.collect::<Vec<u64>>());
    });
}

#[test]
fn indices_and_their_figures_equal_the_oracle() {
    each_scene(
        "indices_and_their_figures_equal_the_oracle",
        2,
        |scene, rng| {
            let (target, others) = (&scene.members[0], &scene.members[1]);
            let population = scene.world.population(scene.moment.index);
            let against =
                [Against::Everybody, Against::Rest, Against::Others][rng.random_range(0..3)];
            let mut bound = scene.bound();
            let (union, baseline) = match against {
                Against::Everybody => (population.clone(), population.clone()),
                Against::Rest => (population.clone(), &population - target),
                Against::Others => (target | others, others.clone()),
            };
            let everybody = match against {
                Against::Others => Predicate::Or(bound.predicates.clone()),
                _ => {
                    bound.predicates.truncate(1);
                    Predicate::All
                }
            };
            bound.predicates.insert(0, everybody);
            let tags = [scene.tag(rng), scene.tag(rng)];
            let counted = scene.count(bound, &tags.clone().map(|(name, by, _)| (name, by)), false);
            let support_min = rng.random_range(0..60);
            let found = tgi(&counted, against, support_min);
            let rest = &baseline - target;
            let sizes = [target, &baseline, &rest].map(|people| people.len() as u64);
            assert_eq!([found.target, found.baseline, found.rest], sizes);
            let groups = tags.iter().map(|(name, _, groups)| {
                scene
                    .world
                    .groups(name, &union, scene.moment.index, groups)
                    .len()
            });
            assert_eq!(found.values.len(), groups.sum::<usize>());
            let mut tested = Vec::new();
            for value in &found.values {
                let tag = &tags[value.tag];
                let part = |people: &People| part(scene, tag, people, &value.group);
                let parts = [part(target), part(&baseline), part(&rest)];
                let expected = figures(parts[0], parts[1], parts[2]);
                check_figures(value, parts, expected);
                assert_eq!(value.supported, parts[0][0] + parts[2][0] >= support_min);
                tested.extend(
                    expected
                        .test
                        .filter(|_| value.supported)
                        .map(|test| (value.q, test[1])),
                );
            }
            let (q, p): (Vec<Option<f64>>, Vec<f64>) = tested.into_iter().unzip();
            for (found, expected) in q.into_iter().zip(discovery_rates(&p)) {
                assert!(close(found, Some(expected)), "{found:?}, not {expected}");
            }
            let order = found
                .values
                .iter()
                .map(|v| (v.supported, v.contrast.tgi().unwrap_or(-1.0)));
            assert!(order.rev().is_sorted_by(|a, b| a <= b));
        },
    );
}

fn part(scene: &Scene<'_>, tag: &(Name, GroupBy, Groups), people: &People, group: &Group) -> Part {
    let index = scene.moment.index;
    let is_same = |own: &&Group| as_answered((*own).clone(), &tag.1) == *group;
    let own = scene
        .world
        .groups(&tag.0, &scene.world.population(index), index, &tag.2);
    // Given edges lose how they were written; all others compare as they are.
    let group = own.iter().find(is_same).unwrap_or(group);
    let count = |group| scene.world.people_in(&tag.0, people, index, group);
    [count(Some(group)), count(None), people.len() as u64]
}

fn check_figures(value: &ValueTgi, parts: [Part; 3], expected: Figures) {
    let contrast = &value.contrast;
    let found = [contrast.target, contrast.baseline, contrast.rest];
    let found = found.map(|part| [part.value, part.present, part.all]);
    assert_eq!(found, parts, "{:?}", value.group);
    let (interval, test) = (contrast.interval(), contrast.significance());
    let pairs = [
        (contrast.tgi(), expected.tgi),
        (contrast.tgi_of_all(), expected.tgi_of_all),
        (
            interval.map(|i| i.ratio),
            expected.ratio.map(|ratio| ratio[0]),
        ),
        (
            interval.map(|i| i.low),
            expected.ratio.map(|ratio| ratio[1]),
        ),
        (
            interval.map(|i| i.high),
            expected.ratio.map(|ratio| ratio[2]),
        ),
        (test.map(|test| test.z), expected.test.map(|test| test[0])),
        (test.map(|test| test.p), expected.test.map(|test| test[1])),
    ];
    for (found, expected) in pairs {
        assert!(
            close(found, expected),
            "{found:?}, not {expected:?}: {value:?}"
        );
    }
}

/// Within 10⁻⁹ of the number; a difference of shares that is none may be a rounding error.
fn close(found: Option<f64>, expected: Option<f64>) -> bool {
    match (found, expected) {
        (None, None) => true,
        (Some(found), Some(expected)) => {
            (found - expected).abs() <= (1e-9 * expected.abs()).max(1e-12)
        }
        _ => false,
    }
}
