//! Tests that the generator is deterministic, covers every feature, and is seldom degenerate.

use super::*;
use crate::findings::test_seed;

#[test]
fn a_seed_always_gives_the_same_world_and_questions() {
    let questions = |seed| {
        let world = random_world(seed, WorldShape::SMALL);
        let mut generator = Generator::new(&world, seed, Coverage::default());
        let questions: Vec<_> = (0..20).map(|_| generator.question()).collect();
        (world.clone(), questions)
    };
    assert!(questions(7) == questions(7));
    assert!(questions(7) != questions(8));
}

/// It generates 1,000 queries, and more until every feature is covered often enough, up to 4,000.
#[test]
fn a_survey_of_a_thousand_shows_every_feature_and_is_seldom_degenerate() {
    let seed = test_seed();
    let mut coverage = Coverage::default();
    for number in 0..80 {
        if coverage.asked >= 1_000 && coverage.below(33).is_empty() {
            break;
        }
        let world = random_world(seed.wrapping_add(number), WorldShape::SMALL);
        let mut generator = Generator::new(&world, seed, coverage);
        for _ in 0..50 {
            generator.question();
        }
        coverage = generator.coverage().clone();
    }
    assert_eq!(coverage.below(33), [], "seed {seed}");
    assert!(
        coverage.degenerate <= coverage.asked / 10,
        "{} degenerate, seed {seed}",
        coverage.degenerate
    );
}

#[test]
fn a_layout_spreads_people_evenly_and_keeps_their_values() {
    let world = random_world(3, WorldShape::SMALL);
    for shards in [1, 3, 8] {
        let names = layout(&world, shards);
        let other = world.renamed(&names);
        let of = |shard| {
            other
                .people
                .keys()
                .filter(|id| id.shard().get() == shard)
                .count()
        };
        let counts: Vec<usize> = (1..=shards).map(of).collect();
        assert_eq!(counts.iter().sum::<usize>(), world.people.len());
        assert!(counts.iter().max() <= counts.iter().min().map(|least| least + 1).as_ref());
    }
}
