//! Compares the bins found by rounds of counting with bins computed directly from the values.

use std::collections::BTreeSet;

use crate::{
    id::TagVersion,
    insight::{
        Group, GroupBy, GroupTally, Grouping, Inquiry, InsightError, TagAsked, TagCounts, TagTally,
        Tally,
    },
    schema::{Name, TagKind},
    segment::TagSlot,
    time::zone,
    value::Value,
};

fn asked(kind: TagKind, by: GroupBy) -> TagAsked {
    let tag = TagSlot {
        name: Name::new("tag").expect("a name"),
        kind,
        version: Some(TagVersion(1)),
    };
    TagAsked { slot: 0, tag, by }
}

fn inquiry(kind: TagKind, by: GroupBy) -> Result<Inquiry, InsightError> {
    Inquiry::new(
        &[asked(kind, by)],
        false,
        zone("Asia/Shanghai").expect("known"),
    )
}

/// The shards' response for people with these values.
fn count(values: &[i64], grouping: &Grouping) -> GroupTally {
    match grouping {
        Grouping::Values => GroupTally::TooMany,
        Grouping::Bounds => {
            let least = values.iter().min().copied();
            GroupTally::Bounds(least.zip(values.iter().max().copied()))
        }
        Grouping::Cuts(cuts) => {
            assert!(cuts.is_sorted_by(|a, b| a < b), "{cuts:?}");
            let mut counts = vec![0; cuts.len() + 1];
            for value in values {
                counts[cuts.partition_point(|cut| cut <= value)] += 1;
            }
            GroupTally::Cuts(vec![counts])
        }
    }
}

/// The groups, and the number of rounds needed to find them.
fn grouped(values: &[i64], kind: TagKind, by: GroupBy) -> (TagCounts, u32) {
    grouped_with(values, kind, by, &[])
}

/// As [`grouped`], with workers that report these deciles.
fn grouped_with(values: &[i64], kind: TagKind, by: GroupBy, deciles: &[i64]) -> (TagCounts, u32) {
    let mut inquiry = inquiry(kind, by).expect("possible");
    let mut rounds = 0;
    while let Some(spec) = inquiry.ask() {
        rounds += 1;
        let people = values.len() as u64;
        let tags = spec.tags.iter().map(|(_, grouping)| TagTally {
            present: vec![people],
            groups: count(values, grouping),
        });
        inquiry.take(Tally {
            sizes: vec![people, people],
            tags: tags.collect(),
            deciles: vec![deciles.to_vec()],
            ..Tally::default()
        });
    }
    let counts = inquiry.finish().tags.remove(0);
    (counts.expect("numbers have groups"), rounds)
}

/// SplitMix64.
fn random(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let z = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

/// The smallest value that `max(1, ⌈end / bins · n⌉)` values do not exceed.
fn quantile(sorted: &[i64], end: usize, bins: usize) -> i64 {
    sorted[(end * sorted.len()).div_ceil(bins).max(1) - 1]
}

fn bins_of(sorted: &[i64], bins: usize) -> Vec<(Group, Vec<u64>)> {
    let ends: BTreeSet<i64> = (0..=bins).map(|end| quantile(sorted, end, bins)).collect();
    let ends: Vec<i64> = ends.into_iter().collect();
    let int = |raw: i64| Value::Int(raw.into());
    if let [only] = ends[..] {
        return vec![(Group::Value(int(only)), vec![sorted.len() as u64])];
    }
    let pairs = ends.windows(2).enumerate();
    let bin = |(index, pair): (usize, &[i64])| {
        let (low, high, closed) = (pair[0], pair[1], index + 2 == ends.len());
        let inside = |value: &&i64| **value >= low && (**value < high || closed);
        let people = sorted.iter().filter(inside).count() as u64;
        let (low, high) = (int(low), int(high));
        (Group::Bin { low, high, closed }, vec![people])
    };
    pairs.map(bin).collect()
}

#[test]
fn bins_of_equally_many_people_are_exact_whatever_the_values() {
    let mut state = 7;
    for round in 0..300_u64 {
        let people = random(&mut state) % 400 + 1;
        let bits = random(&mut state) % 64;
        let bins = (random(&mut state) % 100 + 1) as usize;
        let value = |state: &mut u64| match round % 7 {
            0 => [i64::MIN, i64::MAX, 0, -1][(random(state) % 4) as usize],
            _ => random(state).cast_signed() >> bits,
        };
        let mut values: Vec<i64> = (0..people).map(|_| value(&mut state)).collect();
        let (found, rounds) = grouped(&values, TagKind::Int, GroupBy::Quantiles(bins as u32));
        values.sort_unstable();
        assert_eq!(
            found.groups,
            bins_of(&values, bins),
            "{bins} bins of {values:?}"
        );
        assert!(rounds <= 12, "{rounds} rounds");
    }
}

#[test]
fn few_values_are_told_one_by_one_and_many_in_ten_bins() {
    for (different, step) in [
        (1, 1),
        (32, 1),
        (32, 1 << 50),
        (33, 1),
        (33, 1 << 50),
        (5_000, 7),
    ] {
        let mut values: Vec<i64> = (0..10_000).map(|n| n % different * step - 3).collect();
        let (found, _) = grouped(&values, TagKind::Int, GroupBy::Auto);
        values.sort_unstable();
        if different > 32 {
            assert_eq!(found.groups, bins_of(&values, 10));
            continue;
        }
        let single = values.chunk_by(|a, b| a == b);
        let single = single.map(|all| {
            let value = Value::Int(all[0].into());
            (Group::Value(value), vec![all.len() as u64])
        });
        assert_eq!(found.groups, single.collect::<Vec<_>>());
    }
    let (nobody, rounds) = grouped(&[], TagKind::Date, GroupBy::Auto);
    assert_eq!((nobody.groups, rounds), (Vec::new(), 1));
}

#[test]
fn published_deciles_save_rounds_and_never_change_the_groups() {
    let mut state = 11;
    for round in 0..200_u64 {
        let bits = random(&mut state) % 64;
        let distinct = [1, 5, 32, 33, 2_000][(round % 5) as usize];
        let value = |n: u64| match round % 7 {
            0 if n < 2 => [i64::MIN, i64::MAX][n as usize],
            _ => random(&mut (n % distinct + round)).cast_signed() >> bits,
        };
        let mut values: Vec<i64> = (0..2_000).map(value).collect();
        values.sort_unstable();
        let exact: Vec<i64> = (1..10).map(|end| quantile(&values, end, 10)).collect();
        let wrong = exact
            .iter()
            .map(|decile| decile ^ (random(&mut state) >> bits) as i64);
        let wrong: Vec<i64> = wrong.collect();
        for by in [GroupBy::Auto, GroupBy::Quantiles(5), GroupBy::Quantiles(7)] {
            let (expected, _) = grouped(&values, TagKind::Int, by.clone());
            for deciles in [&exact, &wrong] {
                let (found, _) = grouped_with(&values, TagKind::Int, by.clone(), deciles);
                assert_eq!(found, expected, "{by:?} with {deciles:?}");
            }
        }
        let (_, rounds) = grouped_with(&values, TagKind::Int, GroupBy::Quantiles(10), &exact);
        assert_eq!(rounds, 2, "the bounds, and one count");
    }
}

fn edges(texts: &[&str]) -> GroupBy {
    GroupBy::Edges(texts.iter().map(|text| (*text).to_owned()).collect())
}

#[test]
fn given_edges_mean_numbers_whatever_their_digits() {
    let cents = TagKind::Decimal {
        precision: 18,
        scale: 2,
    };
    let values = [-1, 0, 49, 50, 51, 100, 101, i64::MAX];
    let counts = |kind, texts: &[&str]| {
        let (found, rounds) = grouped(&values, kind, edges(texts));
        assert_eq!(rounds, 1);
        let people = found.groups.iter().map(|(_, people)| people[0]);
        people.collect::<Vec<u64>>()
    };
    assert_eq!(counts(cents, &["0", "0.5", "1"]), [2, 3]);
    assert_eq!(counts(cents, &["0", "0.505", "1.005"]), [3, 2]);
    assert_eq!(counts(cents, &["-0.005", "0.495", "0.499"]), [2, 0]);
    let huge = "99999999999999999999999999999999999999";
    assert_eq!(counts(cents, &["1", huge]), [3]);
    assert_eq!(
        counts(TagKind::Int, &["-0.5", "50.5", "9223372036854775807"]),
        [3, 4]
    );
    assert_eq!(counts(TagKind::Date, &["1970-01-01", "1970-02-20"]), [3]);
    // Midnight in Shanghai is eight hours earlier.
    assert_eq!(
        counts(
            TagKind::Timestamp,
            &["1970-01-01", "1970-01-01T00:00:00.00005Z"]
        ),
        [4]
    );
}

#[test]
fn impossible_groups_are_refused_with_what_to_write() {
    let cases = [
        (
            TagKind::Category,
            GroupBy::Quantiles(4),
            "which cannot be binned",
        ),
        (TagKind::Bool, edges(&["0", "1"]), "which cannot be binned"),
        (
            TagKind::Int,
            GroupBy::Quantiles(0),
            "0 bins requested for tag `tag`: the number must be between 1 and 100",
        ),
        (TagKind::Int, GroupBy::Quantiles(101), "between 1 and 100"),
        (
            TagKind::Int,
            edges(&["3"]),
            "0 bins requested for tag `tag`: the number must be between 1 and 1000",
        ),
        (
            TagKind::Int,
            edges(&["1", "x"]),
            "invalid bin edge `x` for tag `tag`: expected a number",
        ),
        (TagKind::Date, edges(&["1", "2"]), "a date as YYYY-MM-DD"),
        (
            TagKind::Int,
            edges(&["1", "3", "3.0"]),
            "for tag `tag` must be in ascending order, but `3.0` follows `3`",
        ),
    ];
    for (kind, by, told) in cases {
        let error = inquiry(kind, by).expect_err(told).to_string();
        assert!(error.contains(told), "{error}");
    }
}

#[test]
fn values_of_all_shards_are_few_enough_together_or_not_counted() {
    let shard = |first: i128| {
        let values = (first..first + 40_000).map(|value| (Value::Int(value), vec![1]));
        Tally {
            sizes: vec![40_000; 2],
            tags: vec![TagTally {
                present: vec![40_000],
                groups: GroupTally::Values(values.collect()),
            }],
            ..Tally::default()
        }
    };
    let with_another = |first| {
        let mut all = shard(0);
        all.add(shard(first));
        all.tags.remove(0).groups
    };
    let few = with_another(20_000);
    std::assert_matches!(few, GroupTally::Values(all) if all.len() == 60_000);
    assert_eq!(with_another(40_000), GroupTally::TooMany);
}
