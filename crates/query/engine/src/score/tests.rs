//! Compares the scoring kernels with a lookup per person, for every code width and density.

use tagma_core::{
    Value,
    insight::lookalike::{Feature, FeatureGroups},
    schema::TagKind,
};

use super::scorer::Scorer;
use crate::{
    section::SectionFormat,
    testing::{
        Random,
        column::{Model, any_section},
        for_seeds,
    },
};

fn draw(random: &mut Random, kind: TagKind, bits: u32, step: i64) -> Value {
    let number = random.next().cast_signed() >> (64 - bits);
    match kind {
        TagKind::Bool => Value::Bool(number < 0),
        TagKind::Category => Value::Text((number % 300).to_string()),
        TagKind::Set => Value::Set(vec![format!("a{}", number % 5), "b".to_owned()]),
        _ => Value::Int(number.wrapping_mul(step).into()),
    }
}

fn groups(kind: TagKind, mut values: Vec<Value>) -> (FeatureGroups, usize) {
    if kind == TagKind::Set {
        values = Vec::from(["a0", "a1", "b"].map(|text| Value::Text(text.to_owned())));
    }
    values.sort();
    values.dedup();
    let count = values.len();
    if kind != TagKind::Int {
        return (FeatureGroups::Values(values), count);
    }
    let ends = values.iter().map(|end| end.to_text().parse().unwrap());
    (FeatureGroups::Ranges(ends.collect()), count + 1)
}

#[test]
fn scores_equal_a_lookup_per_person() {
    use TagKind::{Bool, Category, Int, Set};
    for_seeds(200, |random| {
        let kind = *random.pick(&[Bool, Category, Set, Int, Int, Int, Int]);
        let bits = *random.pick(&[1, 2, 4, 8, 11, 16, 24, 32, 48, 64]);
        let (step, percent) = (
            *random.pick(&[0, 1, 1, 100]),
            *random.pick(&[3, 60, 97, 100]),
        );
        let population = *random.pick(&[5, 1_003, 1_003, 4_096, 66_001]);
        let (mut model, mut values) = (Model::new(), Vec::new());
        for ordinal in 0..population {
            let mut value = Value::Null;
            if random.next() % 100 < percent {
                value = draw(random, kind, bits, step);
                model.insert(ordinal, value.clone());
            }
            values.push(value);
        }
        let section = any_section(random, SectionFormat::Original, kind, population, &model);
        // With 20 boundaries, there are more ranges than the vector kernels support.
        let boundaries = *random.pick(&[5, 11, 20]);
        let mut known: Vec<Value> = (0..4).map(|_| draw(random, kind, bits, 1)).collect();
        known.extend(
            values
                .iter()
                .filter(|one| **one != Value::Null)
                .take(boundaries)
                .cloned(),
        );
        let (groups, count) = groups(kind, known);
        let weights = (0..count).map(|_| random.next() as i32 >> 10).collect();
        let feature = Feature {
            slot: 0,
            groups,
            weights,
        };
        let mut scorer = Scorer::new(&[(&feature, &*section)]).unwrap();
        // People who are newer than the section have no value.
        values.resize(values.len() + 100, Value::Null);
        for (chunk, values) in (0..).zip(values.chunks(1 << 16)) {
            scorer.load(chunk).unwrap();
            for (position, value) in values.iter().enumerate() {
                let own = feature.groups.of(value).into_iter();
                let expected: i32 = own.map(|group| feature.weights[group]).sum();
                assert_eq!(scorer.score(position), i64::from(expected), "{value:?}");
            }
        }
        scorer.load(2).unwrap();
        assert_eq!(scorer.score(0), 0);
    });
}
