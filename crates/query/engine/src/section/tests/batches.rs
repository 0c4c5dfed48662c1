//! Compares writing and reading in batches with the calls for single values.

use super::*;
use crate::testing::{Random, column::random_tag};

/// The section of a model, written in batches of random sizes.
fn in_batches(random: &mut Random, format: SectionFormat, kind: TagKind, model: &Model) -> Bytes {
    let mut builder = SectionBuilder::new(kind, 140_000).with_format(format);
    let (mut ordinals, mut raws) = (Vec::new(), Vec::new());
    let one_in = *random.pick(&[3, 5_000, 1_000_000]);
    for (ordinal, value) in model {
        ordinals.push(*ordinal);
        raws.push(match value {
            Value::Text(text) => builder.string_code(text).expect("fits").into(),
            value => kind::to_raw(kind, value).expect("fits"),
        });
        if random.one_in(one_in) {
            builder.push_raws(&ordinals, &raws).expect("in order");
            ordinals.clear();
            raws.clear();
        }
    }
    builder.push_raws(&ordinals, &raws).expect("in order");
    builder.finish().bytes
}

#[test]
fn batches_give_the_same_bytes_as_single_values() {
    for_seeds(6, |random| {
        let has_raws = |kind: &TagKind| !matches!(kind, TagKind::Set | TagKind::Text);
        for kind in KINDS.into_iter().filter(has_raws) {
            let (model, format) = (random_model(random, kind, 140_000), *random.pick(&FORMATS));
            let wanted = encode_in(format, kind, 140_000, &model).bytes;
            assert!(in_batches(random, format, kind, &model) == wanted, "{kind}");
        }
    });
}

#[test]
fn a_default_is_the_value_of_its_people_who_have_no_other() {
    const PEOPLE: u32 = 140_000;
    for_seeds(6, |random| {
        let has_raws = |kind: &TagKind| !matches!(kind, TagKind::Set | TagKind::Text);
        for kind in KINDS.into_iter().filter(has_raws) {
            let own = random_model(random, kind, PEOPLE);
            let Some(default) = own.values().next_back() else {
                continue;
            };
            let one_in = *random.pick(&[2, 100, 1_000_000]);
            let mut people = vec![ChunkSet::default(); chunk_count(PEOPLE) as usize];
            let mut all = own.clone();
            for ordinal in (0..PEOPLE).filter(|_| !random.one_in(one_in)) {
                people[(ordinal >> 16) as usize].insert(ordinal as u16);
                all.entry(ordinal).or_insert_with(|| default.clone());
            }
            let format = *random.pick(&FORMATS);
            let mut builder = SectionBuilder::new(kind, PEOPLE).with_format(format);
            let raw = builder.raw_of(default).expect("fits");
            builder.set_default(raw, people.into());
            for (ordinal, value) in &own {
                builder.push(*ordinal, value.clone()).expect("in order");
            }
            let filled = builder.finish();
            assert_eq!(filled.stats, encode_in(format, kind, PEOPLE, &all).stats);
            let section = TagSection::parse(filled.bytes, "tag").expect("valid");
            check(&section, &all).expect("readable");
        }
    });
}

#[test]
fn a_batch_reports_its_first_error() {
    let error = |kind, ordinals: &[u32], raws: &[i64]| {
        let mut builder = SectionBuilder::new(kind, 10);
        builder.push_raws(ordinals, raws).expect_err("invalid")
    };
    let (kind, ordinal) = (TagKind::Bool, 2);
    assert_eq!(
        error(kind, &[2, 2, 1], &[0; 3]),
        Error::DuplicateValue { ordinal }
    );
    assert_eq!(
        error(kind, &[3, 2], &[0; 2]),
        Error::OutOfOrder { ordinal, after: 3 }
    );
    assert_eq!(
        error(kind, &[1, 2, 2], &[1, 2, 0]),
        Error::DoesNotFit { ordinal, kind }
    );
    let outside = error(kind, &[1, 10], &[0; 2]);
    std::assert_matches!(outside, Error::OutsidePopulation { ordinal: 10, .. });
    std::assert_matches!(
        error(TagKind::Category, &[0], &[0]),
        Error::DoesNotFit { .. }
    );
    std::assert_matches!(error(TagKind::Text, &[0], &[0]), Error::WrongType { .. });
    let mut builder = SectionBuilder::new(kind, 10);
    builder.push_raws(&[1, 2], &[0, 1]).expect("in order");
    builder.push_raws(&[], &[]).expect("empty");
    assert_eq!(
        builder.push_raws(&[2], &[0]),
        Err(Error::DuplicateValue { ordinal })
    );
}

fn random_mask(random: &mut Random) -> ChunkSet {
    let mut mask = ChunkSet::default();
    match *random.pick(&[0, 0, 1, 2, 300]) {
        0 => mask.fill(*random.pick(&[0, 100, 65_536, 65_536])),
        one_in => {
            let positions = (1..=u16::MAX).filter(|_| random.one_in(one_in));
            positions.for_each(|position| mask.insert(position));
        }
    }
    mask
}

#[test]
fn decoded_chunks_hold_the_values_of_the_mask() {
    for_seeds(8, |random| {
        let mut out = DecodedChunk::default();
        for kind in KINDS {
            let (section, _) = random_tag(random, kind, 140_000);
            for chunk in 0..4 {
                let mask = random_mask(random);
                let column = section.chunk_values(chunk).expect("intact");
                let raw = |position| column.raw(position).filter(|_| kind != TagKind::Set);
                let wanted: Vec<_> = mask.iter().map(raw).collect();
                section.decode(chunk, &mask, &mut out).expect("intact");
                let is_valid = |slot: usize| out.validity[slot / 64] >> (slot % 64) & 1 == 1;
                let slots = out.raws.iter().enumerate();
                let found: Vec<_> = slots
                    .map(|(slot, raw)| is_valid(slot).then_some(*raw))
                    .collect();
                assert!(found == wanted, "{kind}, chunk {chunk}");
                assert_eq!(out.nulls, wanted.iter().filter(|raw| raw.is_none()).count());
                let min = section
                    .stored(chunk)
                    .bounds()
                    .map_or(0, |bounds| bounds.min);
                let mut slots = out.raws.iter().zip(&wanted);
                assert!(slots.all(|(raw, own)| own.is_some() || [0, min].contains(raw)));
                section
                    .decode_present(chunk, &mask, &mut out)
                    .expect("intact");
                assert!(out.raws.iter().eq(wanted.iter().flatten()), "{kind}");
            }
        }
    });
}
