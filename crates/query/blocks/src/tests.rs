//! The forms of values and keys that small tables never have. `tagma-sql` compares the operators
//! with DataFusion's.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, StringArray};
use arrow::buffer::BooleanBuffer;
use arrow::compute::SortOptions;
use arrow::datatypes::DataType;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::numbering::Numbering;
use crate::order::{Buckets, order_keys};
use crate::{
    Block, Column, Frame, Groups, Kernel, NONE, Numbers, mask_where, person_order, set_rows,
};

type Integers = Vec<Option<i64>>;

fn column(values: &Integers) -> Column {
    let array: ArrayRef = Arc::new(Int64Array::from(values.clone()));
    Column::from_arrow(&array).unwrap().packed().unwrap()
}

/// Three columns with NULLs, whose values are adjacent, spread, or at the limits of the type.
fn random_keys(random: &mut StdRng, rows: usize) -> [Integers; 3] {
    [(); 3].map(|()| {
        let step = [1, 1, 90, 1_000_000_000, 1 << 40, i64::MAX / 4].choose(random);
        let step = *step.unwrap();
        let value = |_| {
            let value = step.saturating_mul(random.random_range(-5..6));
            random.random_bool(0.9).then_some(value)
        };
        (0..rows).map(value).collect()
    })
}

#[test]
fn the_rows_of_a_few_people_are_found_by_search() {
    let people = Numbers::new(vec![3, 3, 5, 8, 8, 8, 700]);
    for people in [people.packed(), people] {
        assert_eq!(
            people.rows_with(&[1, 3, 3, 4, 8, 700, 701]),
            [0, 1, 3, 4, 5, 6]
        );
        assert!(people.rows_with(&[]).is_empty());
    }
}

#[test]
fn packed_numbers_keep_their_values_at_the_limits_of_each_width() {
    let second = 1_000_000;
    let words = i64::from(u32::MAX);
    for (range, bytes) in [
        (0, 0),
        (255, 1),
        (256, 2),
        (65_535, 2),
        (65_536, 4),
        (words, 4),
        (words + 1, 8),
        (words * second, 4),
        (words * second - 1, 8),
        ((words + 1) * second, 8),
    ] {
        for min in [i64::MIN, -7, i64::MAX - range] {
            let values = [min + range, min, min + range];
            let packed = Numbers::new(values.to_vec()).packed();
            assert_eq!(
                (&packed.values()[..], packed.bytes()),
                (&values[..], 3 * bytes)
            );
            let near = |value: i64| [value.saturating_sub(1), value, value.saturating_add(1)];
            let limits = [near(min), near(min + range), [i64::MIN, 0, i64::MAX]].concat();
            for (low, high) in limits
                .iter()
                .flat_map(|low| limits.iter().map(|high| (*low, *high)))
            {
                let expected = mask_where(&values, |value| (low..=high).contains(&value));
                assert_eq!(
                    packed.within(low, high),
                    expected,
                    "{values:?}: {low}, {high}"
                );
            }
            let tripled: Option<Vec<i64>> = values.iter().map(|own| own.checked_mul(3)).collect();
            assert_eq!(packed.scaled(3).map(|own| own.values().to_vec()), tripled);
        }
    }
}

#[test]
fn sums_differences_and_cases_are_exact_on_both_sides_of_32_bits() {
    let words = i64::from(u32::MAX);
    let apply = |kernel: Kernel, arguments: &[Column]| {
        let result = kernel.apply(arguments, &DataType::Int64).unwrap().unwrap();
        let numbers = result.numbers().unwrap();
        let (min, max) = numbers.bounds();
        assert!(numbers.values().iter().all(|own| (min..=max).contains(own)));
        numbers.values().to_vec()
    };
    for (first, range) in [(-7, 100), (5, words - 10), (5, words - 9), (-words, words)] {
        let left = [first, first + range, first, first + range];
        let right = [-4, -4, 6, 6];
        let [l, r] = [left, right].map(|own| column(&own.map(Some).to_vec()));
        for sign in [1, -1] {
            let expected = [0, 1, 2, 3].map(|row| left[row] + sign * right[row]);
            let sums = apply(Kernel::Add([1, sign]), &[l.clone(), r.clone()]);
            assert_eq!(sums, expected);
        }
        let takes_left = Column::of_bools([false, true, true, false].into_iter().collect(), None);
        let chosen = apply(Kernel::Case, &[takes_left, l, r]);
        assert_eq!(chosen, [-4, first + range, first, 6]);
    }
}

#[test]
fn the_set_rows_of_a_slice_are_found_at_any_density() {
    let rows = Vec::from_iter(0..300_u32);
    for step in [1, 2, 7, 40, 400] {
        let mask = mask_where(&rows, |row| row % step == 0).slice(3, 200);
        let expected = (0..200).filter(|row| (row + 3) % step == 0);
        assert_eq!(set_rows(&mask), Vec::from_iter(expected));
    }
}

#[test]
fn rows_have_the_same_number_only_if_their_keys_are_equal() {
    for seed in 0..40 {
        let keys = random_keys(&mut StdRng::seed_from_u64(seed), 160);
        let key = |row: usize| keys.each_ref().map(|values| values[row]);
        let columns = keys.each_ref().map(column);
        let known = columns.each_ref().map(|own| own.slice(0, 80));
        let (numbering, numbers) = Numbering::new(&known, 80).unwrap();
        assert!(numbers.iter().all(|own| (*own as usize) < numbering.count));
        for matches_null in [true, false] {
            let found = numbering.find(&columns, 160, matches_null).unwrap();
            for (row, other) in (0..160).flat_map(|row| (0..80).map(move |other| (row, other))) {
                let is_equal =
                    key(row) == key(other) && (matches_null || !key(row).contains(&None));
                assert_eq!(found[row] == numbers[other], is_equal, "seed {seed}");
                assert_ne!(numbers[other], NONE);
            }
        }
    }
}

#[test]
fn order_keys_sort_as_their_columns_do_beyond_64_bits() {
    for seed in 0..100 {
        let random = &mut StdRng::seed_from_u64(seed);
        let keys = random_keys(random, 40);
        let options = [(); 3].map(|()| SortOptions::new(random.random(), random.random()));
        let columns = Vec::from_iter(keys.iter().map(column).zip(options));
        let numbers = order_keys(&columns, 40).unwrap();
        let key = |row: usize| {
            Vec::from_iter(keys.iter().zip(options).map(|(values, options)| {
                let sign = if options.descending { -1 } else { 1 };
                let value = values[row].map(|value| sign * i128::from(value));
                (value.is_none() != options.nulls_first, value)
            }))
        };
        for (a, b) in (0..40).flat_map(|a| (0..a).map(move |b| (a, b))) {
            assert_eq!(
                numbers[a].cmp(&numbers[b]),
                key(a).cmp(&key(b)),
                "seed {seed}"
            );
        }
    }
}

#[test]
fn rows_are_ordered_by_person_whether_people_are_near_or_far() {
    for step in [1, 1 << 40] {
        let people = Numbers::new([3, 1, 3, 2, 1].map(|person| person * step).to_vec());
        assert_eq!(person_order(&people), Some(vec![1, 4, 3, 0, 2]));
    }
}

/// A mask that starts within a byte.
fn random_mask(random: &mut StdRng, rows: usize) -> BooleanBuffer {
    let share = *[0.0, 0.01, 0.05, 0.5, 0.97, 1.0].choose(random).unwrap();
    BooleanBuffer::collect_bool(rows + 3, |_| random.random_bool(share)).slice(3, rows)
}

#[test]
fn two_filters_leave_the_same_rows_at_any_density_and_width() {
    let mut random = StdRng::seed_from_u64(5);
    for rows in [0, 1, 63, 64, 65, 128, 1_000].repeat(30) {
        let keys = random_keys(&mut random, rows);
        let people = Numbers::new(Vec::from_iter(0..rows as i64)).packed();
        let columns = keys.iter().map(column).collect();
        let mut frame = Frame::from(Block { people, columns });
        let mut kept = Vec::from_iter(0..rows);
        for _filter in 0..2 {
            let mask = random_mask(&mut random, kept.len());
            kept = mask.set_indices().map(|row| kept[row]).collect();
            frame = frame.filtered(&mask);
        }
        assert_eq!(frame.people().unwrap().map(|own| own as usize), kept);
        for (position, key) in keys.iter().enumerate() {
            let expected = Int64Array::from_iter(kept.iter().map(|row| key[*row]));
            let found = frame.column(position).unwrap().to_arrow().unwrap();
            assert_eq!(found.as_ref(), &expected);
        }
    }
}

#[test]
fn buckets_are_sorted_stably_whether_their_keys_ascend_descend_or_do_neither() {
    let mut random = StdRng::seed_from_u64(6);
    for (spread, slope) in [0, 3]
        .into_iter()
        .flat_map(|own| [(own, 1), (own, -1), (own, 0)])
    {
        let numbers =
            Vec::from_iter((0..500).map(|row| row / 4 * 2 + random.random_range(0..=spread)));
        let keys = (0..500_i64).map(|row| (1_000 + slope * row + random.random_range(0..2)) as u64);
        let keys = Vec::from_iter(keys);
        let mut buckets = Buckets::new(&numbers, 260);
        let (sorted_numbers, sorted_keys) = buckets.sort_by(&numbers, &keys);
        let mut expected = Vec::from_iter(
            (0..500_u32).map(|row| (numbers[row as usize], keys[row as usize], row)),
        );
        expected.sort_unstable();
        let found = (0..500).map(|at| (sorted_numbers[at], sorted_keys[at], buckets.rows[at]));
        assert_eq!(Vec::from_iter(found), expected);
    }
}

#[test]
fn a_persons_groups_are_the_same_whichever_keys_ascend() {
    let mut random = StdRng::seed_from_u64(0);
    for _ in 0..200 {
        let mut drawn = |end: i64| Vec::from_iter((0..40).map(|_| random.random_range(0..end)));
        let mut all = [drawn(6), drawn(4), drawn(9), drawn(3)];
        all[0].sort_unstable();
        all[1..]
            .iter_mut()
            .filter(|_| random.random())
            .for_each(|own| own.sort_unstable());
        let mut seen = Vec::new();
        let expected = Vec::from_iter((0..40).map(|row| {
            let key = all.each_ref().map(|own| own[row]);
            seen.extend(Some(key).filter(|key| !seen.contains(key)));
            seen.iter().position(|own| *own == key).unwrap() as u32
        }));
        let [people, keys @ ..] = all.map(Numbers::new);
        let keys = keys.map(Column::of_integers);
        assert_eq!(
            Groups::by_person_and(&people, &keys).unwrap().of_row,
            expected
        );
        assert_eq!(
            Groups::by_person(&people).divided(&keys).unwrap().of_row,
            expected
        );
    }
}

#[test]
fn appended_values_stay_packed_only_if_they_fit() {
    let numbers = |values: &[i64]| column(&values.iter().copied().map(Some).collect());
    let texts = |values: &[&str]| {
        let strings: ArrayRef = Arc::new(StringArray::from(values.to_vec()));
        Column::from_arrow(&strings).unwrap()
    };
    let seconds = numbers(&[0, 9_000_000_000]);
    for (own, later, fits) in [
        (numbers(&[10, 20]), column(&vec![Some(265), None]), true),
        (numbers(&[10, 20]), numbers(&[266]), false),
        (numbers(&[10, 20]), numbers(&[9]), false),
        (seconds.clone(), numbers(&[9_001_000_000]), true),
        (seconds, numbers(&[9_000_000_001]), false),
        (texts(&["a", "b"]), texts(&["b", "a"]), true),
        (texts(&["a", "b"]), texts(&["b", "c"]), false),
    ] {
        let found = own.packed().unwrap().appended(&later).unwrap();
        let expected = Column::concat(&[&own, &later]).unwrap();
        assert_eq!(&found.to_arrow().unwrap(), &expected.to_arrow().unwrap());
        assert_eq!(found.is_packed(), fits, "{found:?}");
        let bounds = |own: &Column| own.numbers().map(Numbers::bounds);
        assert_eq!(bounds(&found), bounds(&expected));
    }
}
