//! Sections from the rows of a global tag, whose categories arrive as dictionaries.

use std::sync::Arc;

use arrow::array::{ArrayRef, DictionaryArray, Int32Array, Int64Array, RecordBatch, StringArray};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use tagma_core::schema::TagKind;
use tagma_engine::section::{SectionBuilder, SectionFormat};

use crate::tag_run::{SectionTarget, section_of_rows};
use crate::test_world::{World, chain, person, row};

#[test]
fn a_dictionary_gives_the_section_and_the_errors_of_its_strings() {
    let world = World::events(&[row(0, 1, "pay")]);
    let spec = world.spec(TagKind::Category, "SELECT oneid, kind AS value FROM events");
    let target = SectionTarget {
        population: 10,
        format: SectionFormat::Compact,
    };
    let section = |values: ArrayRef| {
        let oneids = Int64Array::from_iter_values((0..5).map(|ordinal| person(ordinal).get()));
        let columns = [("oneid", Arc::new(oneids) as ArrayRef), ("value", values)];
        let rows = RecordBatch::try_from_iter(columns).expect("a batch");
        let section = section_of_rows(&spec, &world.shard_at(), &[rows], target);
        section.map(|own| own.bytes).map_err(|error| chain(&error))
    };
    let long = "x".repeat(2_000);
    let coded = |keys: [Option<i32>; 5]| -> ArrayRef {
        let strings = StringArray::from(vec!["low", long.as_str(), "high", "low"]);
        let keys = Int32Array::from(keys.to_vec());
        Arc::new(DictionaryArray::new(keys, Arc::new(strings)))
    };
    let mut expected = SectionBuilder::new(TagKind::Category, 10).with_format(target.format);
    for (ordinal, text) in [(0, "high"), (2, "low"), (3, "low"), (4, "high")] {
        expected.push_str(ordinal, text).expect("it fits");
    }
    let found = section(coded([Some(2), None, Some(0), Some(3), Some(2)]));
    assert_eq!(found, Ok(expected.finish().bytes));

    let too_long = coded([Some(2), None, Some(1), Some(3), Some(2)]);
    let plain = cast(&too_long, &DataType::Utf8).expect("strings");
    let error = section(plain).expect_err("the string is too long");
    assert_eq!(section(too_long), Err(error));
}
