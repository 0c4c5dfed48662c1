//! Compares updated sections with sections that were written with the same values.
//!
//! The tests of evaluation, counts, groups and scores also run on updated sections: see
//! `testing::column::any_section`.

use std::sync::Arc;

use tagma_core::limits::SET_TEXTS_MAX;

use super::*;
use crate::{
    deciles::deciles,
    group::{Grouping, Measure},
    testing::{Random, column::random_value},
};

fn parsed(kind: TagKind, population: u32, model: &Model) -> Arc<TagSection> {
    let bytes = encode(kind, population, model).bytes;
    Arc::new(TagSection::parse(bytes, "test").expect("own bytes"))
}

fn updated(section: &Arc<TagSection>, population: u32, changes: &Model) -> Arc<TagSection> {
    let mut update = SectionUpdate::new(section, population).expect("own bytes");
    for (ordinal, value) in changes {
        let is_changed = update.set(*ordinal, value.clone()).expect("fits");
        assert_eq!(is_changed, section.value(*ordinal).as_ref() != Ok(value));
    }
    update.finish().expect("own bytes")
}

/// Random changes, few or many. They may be confined to the last ordinals, so that successive
/// updates hit the same people.
fn random_changes(random: &mut Random, kind: TagKind, population: u32) -> Model {
    let window = population.min(*random.pick(&[40, 1_000, u32::MAX]));
    let (low, span) = *random.pick(&[(0, 3), (-9_000, 20_000), (i64::MIN, i64::MAX)]);
    let removed_one_in = *random.pick(&[1, 4, 4, 50]);
    let mut changes = Model::new();
    for _ in 0..window.min(*random.pick(&[1, 30, 300, 2_500])) {
        let mut value = Value::Null;
        if !random.one_in(removed_one_in) {
            value = random_value(random, kind, low, span);
        }
        changes.insert(population - 1 - random.below(window.into()) as u32, value);
    }
    changes
}

fn assert_reads_as_rewritten(section: &TagSection, model: &Model) {
    let (kind, population) = (section.kind(), section.population());
    let rewritten = encode(kind, population, model);
    check(section, model).expect("own bytes");
    assert_eq!(section.rows(), rewritten.stats.rows);
    assert!(section.without(&[]).expect("own bytes").bytes == rewritten.bytes);
    if !matches!(kind, TagKind::Category | TagKind::Set | TagKind::Text) {
        let whole = TagSection::parse(rewritten.bytes, "test").expect("own bytes");
        let bounds = whole.all_bounds().map(|bounds| (bounds.min, bounds.max));
        assert_eq!(section.exact_bounds(), Ok(bounds));
        for chunk in 0..section.chunks() {
            let [own, exact] = [section, &whole].map(|section| section.bounds(chunk));
            assert_eq!(own.map(|own| own.rows), exact.map(|exact| exact.rows));
            let mut both = own.into_iter().zip(exact);
            assert!(both.all(|(own, exact)| own.min <= exact.min && own.max >= exact.max));
        }
        if let (Some(min), Some(max)) = (&rewritten.stats.min, &rewritten.stats.max) {
            assert_eq!(deciles(section, min, max), deciles(&whole, min, max));
        }
    }
}

#[test]
fn an_updated_section_reads_as_a_rewritten_one_and_earlier_states_stay() {
    for_seeds(5, |random| {
        for kind in KINDS {
            let mut population = *random.pick(&[0, 1, 900, 65_536, 70_000]);
            let mut model = random_model(random, kind, population);
            let mut section = parsed(kind, population, &model);
            let mut earlier = None;
            for round in 0..5 {
                population += *random.pick(&[0, 0, 1, 500, 66_000]);
                let changes = random_changes(random, kind, population);
                section = updated(&section, population, &changes);
                model.extend(changes);
                model.retain(|_, value| !value.is_null());
                assert_reads_as_rewritten(&section, &model);
                if round == 1 {
                    earlier = Some((Arc::clone(&section), model.clone()));
                }
            }
            let (section, model) = earlier.expect("there were two rounds");
            check(&section, &model).expect("own bytes");
        }
    });
}

#[test]
fn states_share_their_chunks_and_free_the_base_once_some_are_folded() {
    let values = |step: usize, add: u32| -> Model {
        let value = |ordinal: u32| (ordinal, Value::Text(format!("{}", ordinal % 200 + add)));
        (0..131_072).step_by(step).map(value).collect()
    };
    let base = parsed(TagKind::Category, 131_072, &values(1, 0));
    assert!(Arc::ptr_eq(&base, &updated(&base, 140_000, &values(9, 0))));

    let patched = updated(&base, 131_072, &values(1_000, 1));
    assert!(!patched.patches(0).is_empty() && !patched.patches(1).is_empty());
    let both = TagSection::memory_bytes([&*base, &*patched]);
    assert!(
        (1..10_000).contains(&(both - base.stored_bytes())),
        "{both}"
    );

    let mut changes = values(50, 2);
    changes.retain(|ordinal, _| *ordinal < 65_536);
    let folded = updated(&patched, 131_072, &changes);
    assert!(folded.patches(0).is_empty() && !folded.patches(1).is_empty());
    assert!((131_072..140_000).contains(&folded.stored_bytes()));
    let freed = Arc::downgrade(&base);
    drop((base, patched));
    assert!(freed.upgrade().is_none());
    let mut model = values(1, 0);
    model.extend(values(1_000, 1).into_iter().chain(changes));
    check(&folded, &model).expect("own bytes");
}

#[test]
fn strings_that_no_person_has_do_not_accumulate() {
    let values = |round: u32| -> Model {
        let value = |ordinal: u32| (ordinal, Value::Text(format!("{ordinal} {round}")));
        (0..30_000).map(value).collect()
    };
    for kind in [TagKind::Category, TagKind::Text] {
        let mut section = parsed(kind, 30_000, &values(0));
        let strings = [1, 2, 3].map(|round| {
            section = updated(&section, 30_000, &values(round));
            section.strings().expect("own bytes")
        });
        assert_eq!(strings, [60_000, 90_000, 30_000]);
        assert_reads_as_rewritten(&section, &values(3));
    }
}

#[test]
fn the_extremes_of_a_text_tag_are_not_taken_from_unordered_codes() {
    let text = |text: &str| Model::from([(0, Value::Text(text.to_owned()))]);
    let sorted = parsed(TagKind::Text, 1, &text("b"));
    let extended = updated(&sorted, 1, &text("a"));
    let is_supported = |section: &Arc<TagSection>, needs_extremes| {
        let measure = Measure {
            section: Some(Arc::clone(section)),
            needs_sum: false,
            needs_extremes,
        };
        Grouping::new(Vec::new(), vec![measure]).is_some()
    };
    assert!(is_supported(&sorted, true) && is_supported(&extended, false));
    assert!(!is_supported(&extended, true));
}

#[test]
fn invalid_values_and_ordinals_are_rejected() {
    let section = parsed(TagKind::Int, 70_000, &Model::new());
    let update = || SectionUpdate::new(&section, 70_000).expect("own bytes");
    let one = || Value::Int(1);
    let overflow = update().set(0, Value::Int(i128::from(i64::MAX) + 1));
    std::assert_matches!(overflow, Err(Error::DoesNotFit { .. }));
    let text = update().set(0, Value::Text("1".to_owned()));
    std::assert_matches!(text, Err(Error::WrongType { .. }));
    let outside = update().set(70_000, one());
    std::assert_matches!(outside, Err(Error::OutsidePopulation { .. }));
    let after_nine = |ordinal| {
        let mut update = update();
        update.set(9, one()).expect("in order");
        update.set(ordinal, one())
    };
    std::assert_matches!(after_nine(3), Err(Error::OutOfOrder { .. }));
    std::assert_matches!(after_nine(9), Err(Error::DuplicateValue { .. }));

    let sets = parsed(TagKind::Set, 1, &Model::new());
    let many = Value::Set((0..=SET_TEXTS_MAX).map(|n| n.to_string()).collect());
    let many = SectionUpdate::new(&sets, 1)
        .expect("own bytes")
        .set(0, many);
    std::assert_matches!(many, Err(Error::TooManyTexts { .. }));
}
