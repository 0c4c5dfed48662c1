//! Golden sections. They must always read the same, and be written the same for as long as their
//! kind uses that format version. Files are added, never changed.

use bytes::Bytes;
use tagma_core::{Value, schema::TagKind};

use super::{Model, check};
use crate::{
    section::{SectionFormat, TagSection},
    testing::column::{KINDS, encode, encode_in},
};

/// The golden files, in the order of [`KINDS`]. The number in each name is its format version.
const FILES: [&[u8]; 9] = [
    include_bytes!("golden/1-bool.section"),
    include_bytes!("golden/1-category.section"),
    include_bytes!("golden/1-int.section"),
    include_bytes!("golden/1-decimal-18-2.section"),
    include_bytes!("golden/1-decimal-6-6.section"),
    include_bytes!("golden/1-date.section"),
    include_bytes!("golden/1-timestamp.section"),
    include_bytes!("golden/2-set.section"),
    include_bytes!("golden/2-text.section"),
];

/// The values of 65,540 people: every 997th of the first chunk, and three of the four in the
/// second.
fn model(kind: TagKind) -> Model {
    let ordinals = (0..65_536).step_by(997).chain([65_536, 65_537, 65_539]);
    let value = |n: u32| match kind {
        TagKind::Bool => Value::Bool(n.is_multiple_of(3)),
        TagKind::Category => Value::Text(format!("值 {}", n % 5)),
        TagKind::Int => Value::Int(i128::from(n) * 70_001 - 9),
        TagKind::Decimal { scale, .. } => Value::Decimal {
            unscaled: i128::from(n) - 700,
            scale,
        },
        TagKind::Date => Value::Date(n as i32 % 400 - 200),
        TagKind::Timestamp => Value::Timestamp(i64::from(n) * 1_000_000_007),
        TagKind::Set => Value::Set(
            (0..=n % 3)
                .map(|k| format!("值 {}", k * 2 + n % 2))
                .collect(),
        ),
        TagKind::Text => Value::Text(format!("名 {}", n % 50)),
    };
    ordinals.map(|ordinal| (ordinal, value(ordinal))).collect()
}

#[test]
fn sections_read_and_are_written_as_ever() {
    for (kind, file) in KINDS.into_iter().zip(FILES) {
        let model = model(kind);
        let section = TagSection::parse(Bytes::from_static(file), "golden").expect("reads");
        check(&section, &model).expect("reads");
        assert_eq!(section.kind(), kind);
        let written = encode_in(SectionFormat::Original, kind, 65_540, &model);
        assert_eq!(written.bytes, file, "{kind}");
    }
}

/// Timestamps that give two chunks of sparse codes: one with a presence bitmap and a step of a day,
/// and one with presence runs and a step of a second.
fn sparse_timestamps() -> Model {
    let at = |seconds: u32| Value::Timestamp((1_700_000_000 + i64::from(seconds)) * 1_000_000);
    let days = (0..65_536).step_by(15).map(|n| (n, at(n % 16 * 86_400)));
    let runs = (10..60).chain(200..250);
    let seconds = runs.map(|n| (65_536 + n, at((n - 10) * 1_000 + u32::from(n == 11))));
    days.chain(seconds).collect()
}

#[test]
fn version_3_reads_and_is_written_as_ever() {
    let flags = (0..3_300).map(|n| (n, Value::Bool(n % 3 == 0))).collect();
    let files: [&[u8]; 4] = [
        include_bytes!("golden/3-timestamp.section"),
        include_bytes!("golden/3-bool.section"),
        include_bytes!("golden/3-category.section"),
        include_bytes!("golden/3-set.section"),
    ];
    let cases = [
        (TagKind::Timestamp, 65_836, sparse_timestamps()),
        (TagKind::Bool, 3_300, flags),
        (TagKind::Category, 65_540, model(TagKind::Category)),
        (TagKind::Set, 65_540, model(TagKind::Set)),
    ];
    for ((kind, population, model), file) in cases.into_iter().zip(files) {
        let section = TagSection::parse(Bytes::from_static(file), "golden").expect("reads");
        check(&section, &model).expect("reads");
        assert!(encode(kind, population, &model).bytes == file, "{kind}");
    }
}
