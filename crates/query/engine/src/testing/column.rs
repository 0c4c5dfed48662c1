//! Random tags: values of every kind, dense and sparse, over full and partial chunks.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tagma_core::{Value, schema::TagKind};

use super::Random;
use crate::{
    chunk::{CHUNK_ORDINALS, chunk_count},
    section::{EncodedSection, SectionBuilder, SectionFormat, SectionUpdate, TagSection},
};

/// Values by ordinal: the naive model of a section.
pub(crate) type Model = BTreeMap<u32, Value>;

pub(crate) const KINDS: [TagKind; 9] = [
    TagKind::Bool,
    TagKind::Category,
    TagKind::Int,
    TagKind::Decimal {
        precision: 18,
        scale: 2,
    },
    TagKind::Decimal {
        precision: 6,
        scale: 6,
    },
    TagKind::Date,
    TagKind::Timestamp,
    TagKind::Set,
    TagKind::Text,
];

pub(crate) const FORMATS: [SectionFormat; 2] = [SectionFormat::Original, SectionFormat::Compact];

/// Populations at the edges of chunks.
pub(crate) const POPULATIONS: [u32; 6] = [0, 1, 65_535, 65_536, 65_537, 200_000];

/// A random model: each chunk is empty, very sparse, sparse, half or full, perhaps with long gaps.
/// The values of a tag need few or many bits, and numbers may have a common divisor.
pub(crate) fn random_model(random: &mut Random, kind: TagKind, population: u32) -> Model {
    let span = *random.pick(&[0, 1, 3, 15, 200, 255, 256, 5_000, 70_000, i64::MAX]);
    let low = random.between(-span.min(1 << 40), 1_000);
    let step = *random.pick(&[1, 1, 6, 100, 1_000_000]);
    let mut model = Model::new();
    for chunk in 0..chunk_count(population) {
        let one_in = *random.pick(&[0, 3_000, 20, 10, 2, 1]);
        if one_in == 0 {
            continue;
        }
        let first = chunk * CHUNK_ORDINALS;
        let end = population.min(first.saturating_add(CHUNK_ORDINALS));
        let has_gaps = random.one_in(3);
        for ordinal in (first..end).filter(|ordinal| !has_gaps || ordinal % 250 < 90) {
            if random.one_in(one_in) {
                let value = random_value(random, kind, low, span);
                model.insert(ordinal, rounded(value, step));
            }
        }
    }
    model
}

/// A number or a time, rounded towards zero to a multiple of `step`.
fn rounded(mut value: Value, step: i32) -> Value {
    match &mut value {
        Value::Int(raw) | Value::Decimal { unscaled: raw, .. } => *raw -= *raw % i128::from(step),
        Value::Date(days) => *days -= *days % step,
        Value::Timestamp(micros) => *micros -= *micros % i64::from(step),
        _ => {}
    }
    value
}

/// A value whose raw form is about `low` to `low + span`.
pub(crate) fn random_value(random: &mut Random, kind: TagKind, low: i64, span: i64) -> Value {
    let raw = random.between(low, low.saturating_add(span));
    let within = |limit: i64| raw.rem_euclid(2 * limit - 1) - (limit - 1);
    match kind {
        TagKind::Bool => Value::Bool(random.one_in(3)),
        TagKind::Category => Value::Text(format!("v{}", raw.rem_euclid(span.clamp(1, 1_200)))),
        TagKind::Int => Value::Int(i128::from(raw)),
        TagKind::Decimal { precision, scale } => Value::Decimal {
            unscaled: i128::from(within(10_i64.pow(u32::from(precision)))),
            scale,
        },
        TagKind::Date => Value::Date(within(700_000) as i32),
        TagKind::Timestamp => Value::Timestamp(within(60_000_000_000_000_000)),
        TagKind::Set => {
            let few = span.clamp(1, 1_200);
            let text = |random: &mut Random| format!("v{}", random.between(0, few));
            let texts = (0..*random.pick(&[1, 1, 2, 5])).map(|_| text(random));
            Value::Set(texts.collect::<BTreeSet<_>>().into_iter().collect())
        }
        TagKind::Text => Value::Text(format!("v{raw}")),
    }
}

/// The section of a model, in the newest format.
pub(crate) fn encode(kind: TagKind, population: u32, model: &Model) -> EncodedSection {
    encode_in(SectionFormat::Compact, kind, population, model)
}

/// The section of a model.
pub(crate) fn encode_in(
    format: SectionFormat,
    kind: TagKind,
    population: u32,
    model: &Model,
) -> EncodedSection {
    let mut builder = SectionBuilder::new(kind, population).with_format(format);
    for (ordinal, value) in model {
        builder
            .push(*ordinal, value.clone())
            .expect("a model is in order");
    }
    builder.finish()
}

/// A random tag: its section, and the model of it.
pub(crate) fn random_tag(
    random: &mut Random,
    kind: TagKind,
    population: u32,
) -> (Arc<TagSection>, Model) {
    let model = random_model(random, kind, population);
    let format = *random.pick(&FORMATS);
    (any_section(random, format, kind, population, &model), model)
}

/// A section with the values of a model: written as a whole, or the result of updates.
pub(crate) fn any_section(
    random: &mut Random,
    format: SectionFormat,
    kind: TagKind,
    population: u32,
    model: &Model,
) -> Arc<TagSection> {
    if random.one_in(2) {
        return updated_section(random, format, kind, population, model);
    }
    let bytes = encode_in(format, kind, population, model).bytes;
    Arc::new(TagSection::parse(bytes, "test").expect("own bytes"))
}

/// A section that got the values of a model through updates. Before them, it may have had fewer
/// people, and some people had no value, another person's, or one outside the model's range.
pub(crate) fn updated_section(
    random: &mut Random,
    format: SectionFormat,
    kind: TagKind,
    population: u32,
    model: &Model,
) -> Arc<TagSection> {
    let before = population.saturating_sub(*random.pick(&[0, 0, 2, 100, 70_000]));
    let mut old = model.clone();
    let mut changed: BTreeSet<u32> = old.split_off(&before).into_keys().collect();
    let value = |ordinal: u32| model.get(&ordinal).cloned().unwrap_or(Value::Null);
    for _ in 0..before.min(*random.pick(&[3, 200, 200, 900, 3_000])) {
        let [ordinal, other] = [0; 2].map(|_| random.below(before.into()) as u32);
        let earlier = match random.below(4) {
            0 => Value::Null,
            1 => random_value(random, kind, -1_500, 3_000),
            _ => value(other),
        };
        old.insert(ordinal, earlier);
        changed.insert(ordinal);
    }
    // The people who have the minimum or maximum often get it only by update, so that updates also
    // widen the bounds and add strings.
    for extreme in [model.values().min(), model.values().max()] {
        if random.one_in(2) {
            let holders = model.iter().filter(|(_, own)| Some(*own) == extreme);
            for (ordinal, _) in holders.take(100) {
                old.remove(ordinal);
                changed.insert(*ordinal);
            }
        }
    }
    let bytes = encode_in(format, kind, before, &old).bytes;
    let mut section = Arc::new(TagSection::parse(bytes, "test").expect("own bytes"));
    for step in [2, 5, 1] {
        let mut update = SectionUpdate::new(&section, population).expect("own bytes");
        for ordinal in changed.iter().filter(|ordinal| *ordinal % step == 0) {
            update.set(*ordinal, value(*ordinal)).expect("fits");
        }
        section = update.finish().expect("own bytes");
    }
    section
}
