//! The layouts that format version 3 chooses, and their sizes.

use tagma_core::catalog::COMPACT_SECTIONS_LEVEL;

use super::*;
use crate::{section::step::Step, testing::Random};

/// Builds and verifies a section of one chunk in which about `percent`% of people have a value.
fn covering(kind: TagKind, percent: u64, value: impl Fn(u64) -> Value) -> TagSection {
    let mut random = Random::new(percent);
    let mut model = Model::new();
    for ordinal in 0..65_536 {
        if random.below(100) < percent {
            model.insert(ordinal, value(random.next()));
        }
    }
    let section = TagSection::parse(encode(kind, 65_536, &model).bytes, "t").expect("own bytes");
    check(&section, &model).expect("own bytes");
    section
}

#[test]
fn only_the_new_level_writes_version_3() {
    let levels = [0, COMPACT_SECTIONS_LEVEL - 1, COMPACT_SECTIONS_LEVEL];
    let versions = levels.map(|level| {
        encode_in(
            SectionFormat::at_level(level),
            TagKind::Int,
            0,
            &Model::new(),
        )
        .bytes[8]
    });
    assert_eq!(versions, [1, 1, 3]);
}

#[test]
fn codes_are_sparse_where_that_saves_enough() {
    for (percent, bits, is_sparse) in [
        (7, 24, true),
        (7, 4, true),
        (7, 2, false),
        (70, 8, true),
        (70, 4, false),
        (80, 32, false),
    ] {
        let value = |n: u64| Value::Int(i128::from(n >> (64 - bits)));
        let section = covering(TagKind::Int, percent, value);
        let data = section.stored(0).column().expect("own bytes").data;
        assert_eq!(
            matches!(data, ColumnData::Sparse(_)),
            is_sparse,
            "{percent}"
        );
        let codes = if is_sparse { section.rows() } else { 65_536 };
        assert!(section.stored_bytes() as u64 <= codes * bits / 8 + 8_192 + 400);
    }
}

#[test]
fn timestamps_are_stored_in_their_coarsest_exact_unit() {
    const DAY_US: u64 = 86_400_000_000;
    for (unit_us, width) in [(1, 48), (1_000_000, 24), (3_600_000_000, 16), (DAY_US, 8)] {
        let at = |n: u64| Value::Timestamp((n % (90 * DAY_US) / unit_us * unit_us) as i64 - 5);
        assert_eq!(
            covering(TagKind::Timestamp, 30, at).stored(0).code_width(),
            width
        );
    }
}

#[test]
fn a_value_index_is_stored_only_where_a_scan_is_slow() {
    let indexed = |percent| {
        let section = covering(TagKind::Category, percent, |n| {
            Value::Text(format!("{}", n % 260))
        });
        section
            .stored(0)
            .value_index()
            .expect("own bytes")
            .is_some()
    };
    assert_eq!([20, 40].map(indexed), [false, true]);
}

#[test]
fn the_step_is_the_greatest_common_divisor() {
    for_seeds(200, |random| {
        let unit = (random.next() >> (10 + random.below(54))).max(1);
        let raw = |multiple: u64| i64::MIN.wrapping_add_unsigned(multiple * unit);
        let raws = [0, 1_020, 510, 34, 15].map(raw);
        let step = Step::common(&raws, i64::MIN, 1_020 * unit);
        assert_eq!((step.value(), step.divide(34 * unit)), (unit, 34));
    });
    let extremes = Step::common(&[i64::MIN, i64::MAX], i64::MIN, u64::MAX);
    assert_eq!((extremes.value(), extremes.divide(u64::MAX)), (u64::MAX, 1));
}

#[test]
fn the_radix_sort_is_stable_over_several_passes() {
    for_seeds(32, |random| {
        let max = u32::MAX >> random.below(32);
        let pair = |position| (random.next() as u32 & max, position);
        let mut pairs: Vec<(u32, u16)> = (0..3_000).map(pair).collect();
        let sorted = value_index::sort_by_code(pairs.clone(), max);
        pairs.sort_unstable();
        assert_eq!(sorted, pairs);
    });
}
