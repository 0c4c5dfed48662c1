//! Compares group tables with a person-by-person computation.

use std::{collections::BTreeMap, sync::Arc};

use tagma_core::{LogIndex, ShardId, Value, schema::TagKind};

use super::{GroupTable, Grouping, Measure, Summary};
use crate::{
    alive::LiveBitmap,
    chunk::split,
    eval::{Program, ShardView},
    section::{SectionBuilder, SectionFormat, TagSection},
    testing::{
        Random,
        column::{Model, any_section},
        for_seeds,
    },
};

/// The number of people: two full chunks and a part of a third.
const POPULATION: u32 = 140_000;

/// A section and its raw values by ordinal.
type Tag = (Option<Arc<TagSection>>, Vec<Option<i64>>);

/// A random tag whose coverage and minimum differ from chunk to chunk. Its section may be missing,
/// or cover only part of the population.
fn tag(random: &mut Random, spans: &[i64]) -> Tag {
    let mut raws = vec![None; POPULATION as usize];
    if random.one_in(12) {
        return (None, raws);
    }
    let kind = *random.pick(&[TagKind::Int, TagKind::Int, TagKind::Int, TagKind::Bool]);
    let population = *random.pick(&[POPULATION, POPULATION, 100_001]);
    let format = *random.pick(&[SectionFormat::Original, SectionFormat::Compact]);
    let mut model = Model::new();
    let (span, step) = (*random.pick(spans), *random.pick(&[1, 1, 2]));
    let chunks = [0; 3].map(|_| {
        (
            *random.pick(&[0, 2, 50, 95, 95, 100]),
            random.between(-2, 1),
        )
    });
    for ordinal in 0..population {
        let (percent, low) = chunks[split(ordinal).0 as usize];
        if random.below(100) >= percent {
            continue;
        }
        let raw = low + random.between(0, span) * step;
        let (raw, value) = match kind {
            TagKind::Bool => (raw & 1, Value::Bool(raw & 1 == 1)),
            _ => (raw, Value::Int(raw.into())),
        };
        raws[ordinal as usize] = Some(raw);
        model.insert(ordinal, value);
    }
    let section = any_section(random, format, kind, population, &model);
    (Some(section), raws)
}

/// A shard in which none, a few, some, most or all people of each chunk are alive.
fn view(random: &mut Random) -> ShardView {
    let percents = [0; 3].map(|_| *random.pick(&[0, 3, 30, 90, 100, 100]));
    let is_dead = |ordinal: &u32| random.below(100) >= percents[split(*ordinal).0 as usize];
    let dead: Vec<u32> = (0..POPULATION).filter(is_dead).collect();
    let mut live = LiveBitmap::new();
    let born = std::iter::once(0..POPULATION);
    live.apply(LogIndex(1), born, dead).expect("in order");
    ShardView {
        shard: ShardId::new(1).expect("a shard"),
        alive: live.at(LogIndex(1)).expect("readable"),
        population: POPULATION,
        program: Arc::new(Program::compile_steps(&[], &[], &[]).expect("no conditions")),
    }
}

/// The fields of a summary that a measure needs.
fn needed(measure: &Measure, summary: &Summary) -> (u32, Option<i128>, Option<(i64, i64)>) {
    let extremes = measure.needs_extremes.then_some((summary.min, summary.max));
    (
        summary.count,
        measure.needs_sum.then_some(summary.sum),
        extremes,
    )
}

#[test]
fn groups_and_their_order_match_a_person_by_person_computation() {
    for_seeds(60, |random| {
        let view = view(random);
        let spans: [&[i64]; 2] = [&[0, 1, 3, 15, 200, 700], &[0, 1, 3, 15, 40]];
        let count = *random.pick(&[0, 0, 1, 2, 2]);
        let keys: Vec<Tag> = spans[..count].iter().map(|own| tag(random, own)).collect();
        let (section, values) = tag(random, &[3, 70_000, i64::MAX / 4]);
        let measure = Measure {
            section,
            needs_sum: !random.one_in(3),
            needs_extremes: random.one_in(2),
        };

        let (mut numbers, mut expected) = (BTreeMap::new(), Vec::new());
        for ordinal in (0..POPULATION).filter(|ordinal| view.alive.contains(*ordinal)) {
            let key: Vec<_> = keys.iter().map(|key| key.1[ordinal as usize]).collect();
            let number = *numbers.entry(key.clone()).or_insert(expected.len());
            if number == expected.len() {
                expected.push((key, 0, Vec::new()));
            }
            expected[number].1 += 1;
            expected[number].2.extend(values[ordinal as usize]);
        }

        let sections = keys.iter().map(|key| key.0.clone()).collect();
        let grouping = Arc::new(Grouping::new(sections, vec![measure.clone()]).expect("few cells"));
        let middle = random.below(4) as u32;
        let [mut table, later] = [0..middle, middle..3].map(|chunks| {
            let mut table = GroupTable::new(Arc::clone(&grouping));
            table.add(&view, chunks).expect("readable");
            table
        });
        table.merge(&later);
        assert_eq!(table.occupied().len(), expected.len());
        for (cell, (key, people, raws)) in table.occupied().iter().zip(expected) {
            let found: Vec<_> = (0..count).map(|key| table.key(key, *cell)).collect();
            assert_eq!((found, table.people(*cell)), (key, people));
            let summary = Summary {
                count: raws.len() as u32,
                sum: raws.iter().copied().map(i128::from).sum(),
                min: raws.iter().copied().min().unwrap_or(i64::MAX),
                max: raws.iter().copied().max().unwrap_or(i64::MIN),
            };
            let found = table.summary(0, *cell);
            assert_eq!(needed(&measure, found), needed(&measure, &summary));
        }
    });
}

#[test]
fn keys_with_too_many_combinations_are_rejected() {
    let key = |values: [i64; 2]| {
        let mut builder = SectionBuilder::new(TagKind::Int, 2);
        for (ordinal, value) in (0..).zip(values) {
            builder
                .push(ordinal, Value::Int(value.into()))
                .expect("fits");
        }
        let section = TagSection::parse(builder.finish().bytes, "test").expect("own bytes");
        Some(Arc::new(section))
    };
    assert!(Grouping::new(vec![key([i64::MIN, i64::MAX])], Vec::new()).is_none());
    assert!(Grouping::new(vec![key([0, 70_000]); 2], Vec::new()).is_none());
    assert!(Grouping::new(vec![key([i64::MAX - 1, i64::MAX]); 2], Vec::new()).is_some());
}
