//! What is an error for the oracle is one for Tagma, and nothing else is.

use tagma_core::{
    LogIndex, Value,
    segment::{Expr, parse},
};
use tagma_tests::{
    generate::{Coverage, Generator, Question, WorldShape, random_world},
    oracle::{OracleError, World},
};

use crate::{
    cluster::Cluster,
    scope::{Moment, plan},
    seeds::{Named, Run, command},
};

/// A world whose tags have values at its last index, and a question's surroundings there.
fn last_moment(world: &World) -> Question {
    let mut question = Generator::new(world, 1, Coverage::default()).question();
    question.index = LogIndex(WorldShape::SMALL.last_index);
    question
}

#[test]
fn errors_of_values_are_errors_if_somebody_alive_has_them() {
    let mut world = random_world(11, WorldShape::SMALL);
    let question = last_moment(&world);
    let dead = *world.people.keys().next().expect("somebody");
    world.kill(dead, question.index);
    let texts = [
        (
            "wide_int",
            Value::Int(i128::from(i64::MAX)),
            "wide_int * wide_int * 1000 > 0",
        ),
        (
            "wide_int",
            Value::Int(i128::from(i64::MIN)),
            "wide_int * 1000000000000000000000 < 0",
        ),
        (
            "date",
            Value::Date(2_932_896),
            "\"date\" + INTERVAL '1 day' > today()",
        ),
        (
            "timestamp",
            Value::Timestamp(0),
            "\"timestamp\" - INTERVAL '2000 years' < now()",
        ),
        (
            "date",
            Value::Date(2_932_896),
            "\"date\" + INTERVAL '1 day 1 hour' = now() OR age + 1 = 2",
        ),
    ];
    let alive = *world.population(question.index).last().expect("somebody");
    for (tag, value, text) in texts {
        let tag = tagma_core::schema::Name::new(tag).expect("a name");
        let expr = parse(text).expect("parses");
        for (who, fails) in [(dead, false), (alive, true)] {
            let values = [(who, value.clone())];
            world
                .publish(&tag, question.index, values)
                .expect("declared");
            let Question {
                index, as_of, zone, ..
            } = question;
            let expected = world.evaluate(&expr, index, as_of, zone);
            assert_eq!(expected.is_err(), fails, "{text}: {expected:?}");
            let plan = plan(Moment::of(&world, &question), &expr).expect("binds");
            for shards in [1, 3] {
                let found = Cluster::new(&world, shards).members(&plan, index);
                match (&expected, found) {
                    (Ok(expected), Ok(found)) => assert_eq!(&found, expected, "{text}"),
                    (Err(OracleError::Overflow | OracleError::OutOfTime), Err(_)) => {}
                    (expected, found) => panic!("{text}: {found:?}, the oracle: {expected:?}"),
                }
            }
        }
    }
}

#[test]
fn what_has_no_meaning_is_refused_before_it_is_evaluated() {
    let world = random_world(12, WorldShape::SMALL);
    let question = last_moment(&world);
    let refused = [
        "city < 'a'",
        "city BETWEEN 'a' AND 'b'",
        "interests = 'a'",
        "interests <> interests",
        "interests < 'a'",
        "interests IN ('a')",
        "interests LIKE 'a%'",
        "contains(interests, 'a')",
        "coalesce(interests, 'a') = 'a'",
        "interests",
        "has_any(city, 'a')",
        "has_all(age, '1')",
        "has_any(nickname, 'a')",
        "city = age",
        "is_vip = 1",
        "age = birthday",
        "birthday = '2024-02-30'",
        "nobody_knows_it = 1",
        "segment('nobody_knows_it')",
        "age",
        "age + city = 1",
        "birthday = '2024-02-01 10:00:00 or so'",
        "city + INTERVAL '1 day' = now()",
        "lower(age) = 'a'",
        "age LIKE 'a'",
    ];
    for text in refused {
        let expr: Expr = parse(text).expect("parses");
        let Question {
            index, as_of, zone, ..
        } = question;
        assert!(world.evaluate(&expr, index, as_of, zone).is_err(), "{text}");
        assert!(
            plan(Moment::of(&world, &question), &expr).is_err(),
            "{text}"
        );
    }
    for text in [
        "age = NULL",
        "NULL <> city",
        "age IN (NULL + 1)",
        "city LIKE city",
    ] {
        assert!(parse(text).is_err(), "{text}");
    }
}

#[test]
fn a_date_without_a_midnight_fails_only_where_it_is_evaluated() {
    let world = random_world(11, WorldShape::SMALL);
    let mut question = last_moment(&world);
    question.zone = chrono_tz::Asia::Shanghai;
    let cluster = Cluster::new(&world, 3);
    for test in [
        "= DATE '0001-01-01'",
        "IN (DATE '0001-01-01', DATE '2026-01-01')",
    ] {
        for (guard, fails) in [("age <> age", false), ("age = age", true)] {
            let text = format!("CASE WHEN {guard} THEN \"timestamp\" {test} ELSE FALSE END");
            let expr = parse(&text).expect("parses");
            let plan = plan(Moment::of(&world, &question), &expr).expect("is valid");
            let found = cluster.members(&plan, question.index);
            assert_eq!(found.is_err(), fails, "{text}");
            let expected = world.evaluate(&expr, question.index, question.as_of, question.zone);
            assert_eq!(found.ok(), expected.ok(), "{text}");
        }
    }
}

#[test]
fn a_constant_that_decides_a_set_skips_the_other_operands() {
    let world = random_world(11, WorldShape::SMALL);
    let mut question = last_moment(&world);
    question.zone = chrono_tz::Asia::Shanghai;
    let cluster = Cluster::new(&world, 3);
    let everybody = world.population(question.index).len();
    let failing = "\"timestamp\" = DATE '0001-01-01'";
    for (operator, other, expected) in [
        ("AND", "today() < DATE '1900-01-01'", Some(0)),
        ("OR", "today() > DATE '1900-01-01'", Some(everybody)),
        ("AND", "today() > DATE '1900-01-01'", None),
        ("OR", "today() < DATE '1900-01-01'", None),
        ("AND", "age <> age", None),
    ] {
        for (left, right) in [(failing, other), (other, failing)] {
            let text = format!("{left} {operator} {right}");
            let expr = parse(&text).expect("parses");
            let plan = plan(Moment::of(&world, &question), &expr).expect("binds");
            let found = cluster.members(&plan, question.index);
            assert_eq!(found.ok().map(|people| people.len()), expected, "{text}");
        }
    }
}

/// Whether a part of the set reads no tag, or may not.
fn has_constant(expr: &Expr) -> bool {
    match expr {
        Expr::And(parts) | Expr::Or(parts) => parts.iter().any(has_constant),
        Expr::Not(part) => has_constant(part),
        Expr::Leaf(scalar) => scalar.tags().is_empty(),
        _ => true,
    }
}

#[test]
fn random_errors_are_errors_and_branches_that_are_not_taken_do_no_harm() {
    let test = "random_errors_are_errors_and_branches_that_are_not_taken_do_no_harm";
    let run = Run::new(300);
    let _named = Named::new(command(test, run.seed));
    let mut asked = 0;
    for number in 0..run.questions / 20 {
        let seed = run.seed.wrapping_add(number);
        let world = random_world(seed, WorldShape::SMALL);
        let cluster = Cluster::new(&world, 3);
        let mut generator = Generator::new(&world, seed, Coverage::default());
        for _ in 0..20 {
            let Some((question, expected)) = generator.failing_question() else {
                break;
            };
            asked += 1;
            let expr = question.expr.normalized();
            let found = plan(Moment::of(&world, &question), &expr).map_err(|e| format!("{e:?}"));
            let found = found.and_then(|plan| {
                let members = cluster.members(&plan, question.index);
                members.map_err(|error| format!("{error:?}"))
            });
            match (&found, &expected) {
                (Ok(found), Some(expected)) if found == expected => {}
                (Err(_), None) => {}
                // Who is in TRUE OR x is known without x.
                (Ok(_), None) if has_constant(&expr) => {}
                _ => panic!("{expr}\n  found {found:?}\n  the oracle {expected:?}"),
            }
        }
    }
    assert!(asked >= run.questions / 4, "only {asked} errors found");
}
