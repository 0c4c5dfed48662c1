//! Tests the linearizability checker on fixed histories, and against brute force on small ones.

use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use super::*;
use Input::{Add, Create, Read, Write};

/// An operation that returned.
fn done(called: u64, returned: u64, input: Input, output: Output) -> Operation {
    Operation {
        called,
        input,
        returned: Some((returned, output)),
    }
}

fn write(called: u64, returned: u64, value: u64) -> Operation {
    done(called, returned, Write(value), Output::Done)
}

fn read(called: u64, returned: u64, value: u64) -> Operation {
    done(called, returned, Read, Output::Value(Some(value)))
}

/// An operation with an unknown outcome.
fn lost(called: u64, input: Input) -> Operation {
    Operation {
        called,
        input,
        returned: None,
    }
}

fn is_possible(operations: &[Operation]) -> bool {
    let told = not_linearizable("key", operations);
    assert!(!matches!(told, Some(Violation::Undecided(_))), "{told:?}");
    told.is_none()
}

#[test]
fn possible_histories_are_possible() {
    let nothing = done(0, 1, Read, Output::Value(None));
    let refused = |called, returned, input| done(called, returned, input, Output::Refused);
    for operations in [
        vec![],
        vec![nothing, write(2, 3, 1), read(4, 5, 1)],
        // Reads during a write may return either value, the old one first.
        vec![write(0, 1, 1), write(2, 9, 2), read(3, 4, 1), read(5, 6, 2)],
        // Two concurrent writes: readers agree on one order.
        vec![
            write(0, 9, 1),
            write(0, 9, 2),
            read(10, 11, 1),
            read(12, 13, 1),
        ],
        // A write with an unknown outcome may take effect late, or never.
        vec![
            write(0, 1, 1),
            lost(2, Write(2)),
            read(3, 4, 1),
            read(5, 6, 2),
        ],
        vec![write(0, 1, 1), lost(2, Write(2)), read(3, 4, 1)],
        // Of two concurrent creates, one succeeds and the other is rejected.
        vec![
            done(0, 5, Create(1), Output::Done),
            refused(1, 4, Create(7)),
            read(6, 7, 1),
        ],
        vec![
            refused(0, 1, Add(1)),
            write(2, 3, 4),
            done(4, 5, Add(1), Output::Done),
        ],
        // Concurrent additions.
        vec![
            write(0, 1, 0),
            done(2, 9, Add(1), Output::Done),
            done(2, 9, Add(1), Output::Done),
            lost(2, Add(1)),
            read(3, 4, 1),
            read(10, 11, 3),
        ],
    ] {
        assert!(is_possible(&operations), "{operations:?}");
    }
}

#[test]
fn impossible_histories_are_told() {
    let created = |called, returned, value| done(called, returned, Create(value), Output::Done);
    for operations in [
        // A value that nobody wrote.
        vec![write(0, 1, 1), read(2, 3, 9)],
        // An old value after a newer one was written.
        vec![write(0, 1, 1), write(2, 3, 2), read(4, 5, 1)],
        // A read returns the old value after an earlier read returned the new one.
        vec![write(0, 1, 1), write(2, 9, 2), read(3, 4, 2), read(5, 6, 1)],
        // Readers do not agree on the order.
        vec![
            write(0, 9, 1),
            write(0, 9, 2),
            read(10, 11, 1),
            read(12, 13, 2),
        ],
        // A read returns a value before its write was called.
        vec![read(0, 1, 1), write(2, 3, 1)],
        // Two creates both succeed.
        vec![created(0, 9, 1), created(0, 9, 2)],
        vec![done(0, 1, Create(1), Output::Refused)],
        vec![done(0, 1, Add(1), Output::Done)],
        // An update is lost.
        vec![
            write(0, 1, 0),
            done(2, 9, Add(1), Output::Done),
            done(2, 9, Add(1), Output::Done),
            read(10, 11, 1),
        ],
    ] {
        assert!(!is_possible(&operations), "{operations:?}");
    }
}

#[test]
fn long_histories_with_lost_answers_are_decided() {
    let mut operations = Vec::new();
    for round in 0..1_000 {
        let at = 10 * round;
        operations.push(write(at, at + 5, round));
        operations.push(read(at + 6, at + 8, round));
        if round % 20 == 0 {
            operations.push(lost(at + 9, Write(1_000_000 + round)));
        }
    }
    assert!(is_possible(&operations));
    operations.push(read(20_000, 20_001, 5));
    assert!(!is_possible(&operations));
}

/// An independent implementation of an operation: the new value and the result.
fn carry_out(value: Option<u64>, input: Input) -> (Option<u64>, Output) {
    match input {
        Read => (value, Output::Value(value)),
        Write(new) => (Some(new), Output::Done),
        Create(new) if value.is_none() => (Some(new), Output::Done),
        Create(_) => (value, Output::Refused),
        Add(more) => match value {
            Some(value) => (Some(value + more), Output::Done),
            None => (None, Output::Refused),
        },
    }
}

/// Whether some order explains the operations, by trying all of them.
fn has_an_order(operations: &[Operation], value: Option<u64>) -> bool {
    // Operations with an unknown outcome need not have happened at all.
    if operations
        .iter()
        .all(|operation| operation.returned.is_none())
    {
        return true;
    }
    let mut places = 0..operations.len();
    places.any(|place| {
        let mut others = operations.to_vec();
        let next = others.remove(place);
        let is_too_early = |other: &Operation| {
            let returned = other.returned;
            returned.is_some_and(|(at, _)| at < next.called)
        };
        let (after, told) = carry_out(value, next.input);
        let fits = next.returned.is_none_or(|(_, output)| output == told);
        fits && !others.iter().any(is_too_early) && has_an_order(&others, after)
    })
}

/// Up to five operations with random times and random results.
fn drawn(random: &mut StdRng) -> Vec<Operation> {
    let mut times: Vec<u64> = (0..10).collect();
    times.shuffle(random);
    let operation = |times: &[u64]| {
        let value = random.random_range(0..3);
        let (input, told) = match random.random_range(0..5) {
            0 => (Write(value), Output::Done),
            1 => (Create(value), Output::Done),
            2 => (Add(1), Output::Done),
            _ => (Read, Output::Value(Some(value).filter(|value| *value > 0))),
        };
        let told = match input {
            Create(_) | Add(_) if random.random_ratio(1, 3) => Output::Refused,
            _ => told,
        };
        let (called, returned) = (times[0].min(times[1]), times[0].max(times[1]));
        let is_lost = input != Read && random.random_ratio(1, 4);
        Operation {
            called,
            input,
            returned: (!is_lost).then_some((returned, told)),
        }
    };
    let mut operations: Vec<Operation> = times.chunks(2).map(operation).collect();
    operations.truncate(random.random_range(1..6));
    operations
}

#[test]
fn small_histories_are_judged_as_by_trying_every_order() {
    let mut possible = 0;
    for seed in 0..4_000 {
        let operations = drawn(&mut StdRng::seed_from_u64(seed));
        let expected = has_an_order(&operations, None);
        let judged = is_possible(&operations);
        assert_eq!(judged, expected, "seed {seed}: {operations:?}");
        possible += u64::from(expected);
    }
    assert!((500..3_500).contains(&possible), "{possible} are possible");
}
