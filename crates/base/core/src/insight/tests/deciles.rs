//! Compares deciles with those of the sorted values.

use crate::{
    insight::{GroupTally, Grouping, TagTally, Tally, Tenths, decile_ranks},
    job::TagStats,
    schema::TagKind,
    value::Value,
};

/// The combined response of the shards to a request.
fn count(values: &[Vec<i64>], spec: &[(usize, Grouping)]) -> Tally {
    let tags = spec.iter().map(|(slot, grouping)| {
        let Grouping::Cuts(cuts) = grouping else {
            panic!("{grouping:?}");
        };
        let mut groups = vec![0; cuts.len() + 1];
        for value in &values[*slot] {
            groups[cuts.partition_point(|cut| cut <= value)] += 1;
        }
        TagTally {
            present: vec![values[*slot].len() as u64],
            groups: GroupTally::Cuts(vec![groups]),
        }
    });
    Tally {
        tags: tags.collect(),
        ..Tally::default()
    }
}

#[test]
fn tenths_are_the_values_at_their_places() {
    let many = (0..1_237).map(|n| (n * n * 7_919) % 1_000_003 - 500_000);
    let wide = (0..20).flat_map(|n| [i64::MIN, 0].map(|from| from + n * (i64::MAX / 20)));
    let values = [
        vec![5],
        vec![3; 20],
        many.collect(),
        wide.collect(),
        vec![1, 2, 9],
    ];
    let mut tenths = Tenths::default();
    for (slot, values) in values.iter().enumerate() {
        let end = |end: Option<&i64>| Value::Int((*end.expect("a value")).into());
        let (min, max) = (end(values.iter().min()), end(values.iter().max()));
        tenths.add((slot, TagKind::Int), (&min, &max), values.len() as u64);
    }
    tenths.add((9, TagKind::Text), (&Value::Null, &Value::Null), 3);
    let mut rounds = 0;
    while let Some(spec) = tenths.ask() {
        tenths.take(&count(&values, &spec.tags));
        rounds += 1;
    }
    assert!(rounds < 12, "{rounds}");
    let found = tenths.finish();
    assert_eq!(found.len(), values.len());
    for (slot, found) in found {
        let mut sorted = values[slot].clone();
        sorted.sort_unstable();
        let places = (1..10).map(|tenth| (sorted.len() * tenth).div_ceil(10).max(1));
        let expected = places.map(|place| Value::Int(sorted[place - 1].into()));
        assert_eq!(found, Vec::from_iter(expected), "{slot}");
    }
}

fn stats(mut values: Vec<i64>) -> TagStats {
    values.sort_unstable();
    let at = |rank: u64| Some(Value::Int((*values.get(rank as usize - 1)?).into()));
    let rows = values.len() as u64;
    TagStats {
        rows,
        min: at(1),
        max: at(rows.max(1)),
        deciles: decile_ranks(rows).filter_map(at).collect(),
        ..TagStats::default()
    }
}

#[test]
fn the_deciles_of_shards_bound_those_of_all_people() {
    let spread = |count: i64, step: i64| (0..count).map(|n| n * n * step % 100_003).collect();
    let cases: [(Vec<Vec<i64>>, bool); 4] = [
        (vec![spread(999, 7), Vec::new(), spread(13, -911)], false),
        (vec![vec![i64::MIN], vec![i64::MAX; 3], vec![0, 1]], false),
        (vec![spread(500, 31)], true),
        (vec![vec![4; 9], vec![4; 70]], true),
    ];
    for ((shards, agree), has_old_worker) in cases.iter().flat_map(|c| [(c, false), (c, true)]) {
        let mut reported: Vec<TagStats> = shards.iter().cloned().map(stats).collect();
        if has_old_worker {
            reported[0].deciles.clear();
        }
        let (mut tenths, all) = (Tenths::default(), [shards.concat()]);
        tenths.add_shards((0, TagKind::Int), &reported);
        while let Some(spec) = tenths.ask() {
            assert!(has_old_worker || !agree, "the shards agree");
            tenths.take(&count(&all, &spec.tags));
        }
        assert_eq!(tenths.finish(), [(0, stats(shards.concat()).deciles)]);
    }
}
