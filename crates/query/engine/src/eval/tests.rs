//! Compares the evaluation of random plans over random shards with person-by-person evaluation.

mod calendar;
mod errors;
mod plans;
mod row_numbers;
mod world;

use tagma_core::schema::TagKind;
use tagma_core::segment::{
    Predicate,
    scalar::{self, Input},
};

use self::{
    plans::random_set,
    world::{World, listed_world, random_world},
};
use super::*;
use crate::testing::{Random, for_seeds};

/// The living people who match `set`, found by evaluating it for each person.
fn members(world: &World, set: &Predicate) -> Vec<u32> {
    let inside = |ordinal: &u32| {
        let set = set.about(world.one_id(*ordinal));
        scalar::contains_person(&set, &mut |input| world.input(input, *ordinal)).expect("no error")
    };
    world.alive.iter().copied().filter(inside).collect()
}

fn check(random: &mut Random, world: &World, set: &Predicate) {
    let plan = world.plan(set.clone());
    let view = world.view(Program::compile(&plan, &world.sections).expect("compiles"));
    let mut evaluator = Evaluator::new(&view);
    let wanted = members(world, set);
    let found = evaluator.members(0..view.chunks() + 1).expect("no error");
    assert!(found.iter().eq(wanted.iter().copied()), "{set:#?}");
    assert_eq!(
        evaluator.count(0..u32::MAX).expect("no error"),
        wanted.len() as u64
    );
    let parts: u64 = (0..view.chunks())
        .rev()
        .map(|chunk| evaluator.count(chunk..chunk + 1).expect("no error"))
        .sum();
    assert_eq!(parts, wanted.len() as u64, "chunk by chunk");
    for _ in 0..20 {
        let ordinal = random.below(u64::from(world.population) + 2) as u32;
        let inside = evaluator.contains(ordinal).expect("no error");
        assert_eq!(
            inside,
            wanted.binary_search(&ordinal).is_ok(),
            "{ordinal}: {set:#?}"
        );
    }
}

#[test]
fn members_are_those_of_the_definition() {
    for_seeds(24, |random| {
        let world = random_world(random);
        for _ in 0..8 {
            let set = random_set(random, &world, 3);
            check(random, &world, &set);
        }
    });
}

#[test]
fn lists_of_people_answer_as_codes_do() {
    for_seeds(6, |random| {
        let world = listed_world(random);
        for _ in 0..12 {
            let set = random_set(random, &world, 1);
            check(random, &world, &set);
        }
    });
}

#[test]
fn conditions_on_one_tag_are_merged_without_changing_the_result() {
    for_seeds(30, |random| {
        let kind = *random.pick(&[TagKind::Int, TagKind::Timestamp]);
        let world = world::world_of_one(random, kind);
        let mut leaf = || {
            let leaf = Predicate::Leaf(plans::between(random, &world, 0));
            if random.one_in(2) {
                leaf
            } else {
                Predicate::Not(Box::new(leaf))
            }
        };
        let (set, other) = (Predicate::And(vec![leaf(), leaf(), leaf()]), leaf());
        check(random, &world, &set);
        check(random, &world, &Predicate::Or(vec![set, other]));
    });
}

#[test]
fn views_are_shared_between_threads() {
    fn shared<T: Send + Sync + Clone>() {}
    shared::<ShardView>();
}

#[test]
fn constants_are_everybody_and_nobody() {
    for_seeds(3, |random| {
        let world = random_world(random);
        for set in [
            Predicate::All,
            Predicate::Nothing,
            Predicate::Not(Box::new(Predicate::All)),
            Predicate::And(vec![Predicate::All, Predicate::Nothing]),
            Predicate::Or(vec![Predicate::All, Predicate::Nothing]),
        ] {
            check(random, &world, &set);
        }
    });
}

#[test]
fn steps_follow_the_written_order() {
    for_seeds(10, |random| {
        let world = random_world(random);
        let conjuncts: Vec<_> = (0..4).map(|_| random_set(random, &world, 1)).collect();
        let mut left = world.alive.clone();
        let mut wanted = vec![left.len() as u64];
        for conjunct in &conjuncts {
            let inside = members(&world, conjunct);
            left.retain(|ordinal| inside.binary_search(ordinal).is_ok());
            wanted.push(left.len() as u64);
        }
        let tags = world.plan(Predicate::All).tags;
        let program = Program::compile_steps(&conjuncts, &tags, &world.sections);
        let view = world.view(program.expect("compiles"));
        assert_eq!(view.program.conjuncts(), 4);
        let mut evaluator = Evaluator::new(&view);
        let steps = evaluator.steps(0..view.chunks()).expect("no error");
        assert_eq!(steps, wanted);
        // A plan whose root is the AND of these conjuncts gives the same counts.
        let plan = world.plan(Predicate::And(conjuncts));
        let view = world.view(Program::compile(&plan, &world.sections).expect("compiles"));
        let steps = Evaluator::new(&view)
            .steps(0..view.chunks())
            .expect("no error");
        assert_eq!(steps, wanted);
    });
}

#[test]
fn why_gives_every_leaf_with_its_values() {
    for_seeds(10, |random| {
        let world = random_world(random);
        let leaves: Vec<_> = (0..5).map(|_| random_set(random, &world, 1)).collect();
        let program = Program::compile(&world.plan(Predicate::All), &world.sections);
        let view = world.view(program.expect("compiles"));
        let evaluator = Evaluator::new(&view);
        for _ in 0..30 {
            let ordinal = random.below(u64::from(world.population) + 2) as u32;
            let answers = evaluator.why(ordinal, &leaves).expect("no error");
            let alive = world.alive.binary_search(&ordinal).is_ok();
            assert_eq!(answers.is_some(), alive);
            for (leaf, answer) in leaves.iter().zip(answers.into_iter().flatten()) {
                let leaf = leaf.about(world.one_id(ordinal));
                let inside = scalar::contains_person(&leaf, &mut |input| {
                    let is_meant = |own: &usize| Input::Tag(*own) == input;
                    let shown = answer.values.iter().find(|(own, _)| is_meant(own));
                    shown
                        .map(|(_, value)| value.clone())
                        .expect("every tag is shown")
                });
                assert_eq!(Ok(answer.holds), inside);
                for (slot, value) in &answer.values {
                    assert_eq!(value, &world.value(*slot, ordinal));
                }
            }
        }
    });
}
