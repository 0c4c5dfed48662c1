//! Compares selections with sorting all people, and sampling hashes with fixed values.

use super::{Amount, Decision, Key, Next, Order, Selection, bucket_lots, lot};
use crate::{
    id::{OneId, ShardId},
    segment::{
        plan::{Node, Predicate},
        scalar::contains_person,
        tests::generate::Random,
    },
    value::{Value, ValueType},
};

/// A person with a value of the plan's only tag.
struct Person {
    id: OneId,
    value: Option<i128>,
}

fn id(shard: u16, ordinal: u32) -> OneId {
    OneId::new(ShardId::new(shard).expect("inside"), ordinal)
}

fn is_in(set: &Predicate, person: &Person) -> bool {
    let value = person.value.map_or(Value::Null, Value::Int);
    contains_person(&set.about(person.id), &mut |_| value.clone()).expect("no error")
}

fn decide(selection: &Selection, people: &[Person]) -> Predicate {
    let mut decision = Decision::new(selection.clone());
    for _ in 0..20 {
        let (set, spec) = match decision.next() {
            Next::Count(set, spec) => (set, spec),
            Next::Chosen(set) => return set,
        };
        let mut counts = vec![0; spec.cuts.len() + 1];
        for person in people.iter().filter(|person| is_in(&set, person)) {
            let key = match spec.key {
                Key::Value(_) => person.value,
                Key::Lot(seed) => Some(lot(seed, person.id).into()),
                Key::OneId => Some(person.id.get().into()),
            };
            if let Some(key) = key {
                counts[spec.cuts.partition_point(|cut| *cut <= key)] += 1;
            }
        }
        decision.take(&counts);
    }
    panic!("too many rounds");
}

fn draw(random: &mut Random) -> Vec<Person> {
    let (spread, people) = (random.below(120), random.below(300));
    let person = |number: usize| {
        let value = i128::from(random.next().cast_signed()) << 63 >> spread;
        Person {
            id: id(number as u16 % 5 * 3 + 1, number as u32 / 5),
            value: (random.below(5) > 0).then_some(value % 10_i128.pow(38)),
        }
    };
    (0..people).map(person).collect()
}

fn amount(random: &mut Random) -> Amount {
    match random.below(2) {
        0 => Amount::People(random.below(320) as u64 + 1),
        _ => Amount::Percent(random.below(Amount::WHOLE as usize) as u32 + 1),
    }
}

#[test]
fn the_first_are_those_of_a_sorted_list() {
    for seed in 0..400 {
        let random = &mut Random(seed);
        let people = draw(random);
        let value = Node::tag(0, ValueType::Int);
        let draw_seed = random.next() as u32;
        for by in [Order::Greatest(value.clone()), Order::Lot(draw_seed)] {
            let amount = amount(random);
            let within = match random.below(3) {
                0 => Predicate::All,
                _ => Predicate::Lots {
                    seed: 3,
                    first: 0,
                    last: random.next(),
                },
            };
            let selection = Selection { by, amount, within };
            let place = |person: &Person| match selection.by {
                Order::Greatest(_) => person.value.map(|value| -value),
                Order::Lot(seed) => Some(lot(seed, person.id).into()),
            };
            let asked = people.iter().filter(|p| is_in(&selection.within, p));
            let ranked = asked.filter_map(|person| Some((place(person)?, person.id)));
            let mut ranked: Vec<(i128, OneId)> = ranked.collect();
            ranked.sort_unstable();
            ranked.truncate(amount.of(ranked.len() as u64) as usize);
            let mut expected: Vec<OneId> = ranked.into_iter().map(|(_, id)| id).collect();
            expected.sort_unstable();
            let set = decide(&selection, &people);
            let chosen = people.iter().filter(|person| is_in(&set, person));
            let mut chosen: Vec<OneId> = chosen.map(|person| person.id).collect();
            chosen.sort_unstable();
            assert_eq!(chosen, expected, "seed {seed}: {selection:?}");
        }
    }
}

/// The expected values come from the formula. The sampling hash must never change.
#[test]
fn lots_are_fixed() {
    for (seed, person, expected) in [
        (7, id(1, 0), 0x7c8d_113d_2520_46e6),
        (7, id(1, 1), 0x9603_3a06_8512_3a86),
        (7, id(8, 41), 0x660c_0c28_4c49_d5ae),
        (0, id(1, 0), 0xf22c_6432_83da_3d1a),
        (u32::MAX, id(32_767, u32::MAX), 0x0b0f_b459_3ca7_7b56),
    ] {
        assert_eq!(lot(seed, person), expected, "{seed}, {person}");
    }
}

#[test]
fn buckets_are_all_lots_in_equal_parts() {
    for of in [1, 2, 3, 7, 10, 1_000, u32::MAX] {
        let numbers = [0, 1, of / 2, of.saturating_sub(2), of - 1];
        for number in numbers.into_iter().filter(|number| *number < of) {
            let lots = bucket_lots(number, of);
            for lot in [*lots.start(), *lots.end()] {
                let bucket = (u128::from(lot) * u128::from(of)) >> 64;
                assert_eq!(bucket, u128::from(number), "{lot} of {of}");
            }
            if number + 1 < of {
                assert_eq!(*bucket_lots(number + 1, of).start(), lots.end() + 1);
            }
        }
        assert_eq!(*bucket_lots(0, of).start(), 0);
        assert_eq!(*bucket_lots(of - 1, of).end(), u64::MAX);
    }
}

#[test]
fn parts_are_rounded_up_and_amounts_read_well() {
    let percent = |units| Amount::Percent(units);
    for (amount, of, people, text) in [
        (Amount::People(10), 7, 7, "n => 10"),
        (Amount::People(10), 70, 10, "n => 10"),
        (percent(10_000_000), 101, 11, "percent => 10"),
        (percent(12_500_000), 8, 1, "percent => 12.5"),
        (percent(1), 1, 1, "percent => 0.000001"),
        (percent(1), 0, 0, "percent => 0.000001"),
        (percent(Amount::WHOLE), u64::MAX, u64::MAX, "percent => 100"),
    ] {
        assert_eq!(amount.of(of), people, "{amount} of {of}");
        assert_eq!(amount.to_string(), text);
        assert_eq!(amount.problem(), None);
    }
    for wrong in [Amount::People(0), percent(0), percent(Amount::WHOLE + 1)] {
        assert!(wrong.problem().is_some(), "{wrong}");
    }
}
