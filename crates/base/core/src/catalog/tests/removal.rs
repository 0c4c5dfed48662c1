//! Pruning removes the definitions that a complete set of documents omits, and nothing else.

use std::collections::BTreeMap;

use super::*;

/// Documents with these tags and segments, which prune all other definitions. Each segment selects
/// all people.
fn whole(log: &Log, tags: &[&str], segments: &[&str]) -> ApplyDocuments {
    let everybody = |text: &&str| segment(text, Expr::All);
    let mut documents = ApplyDocuments {
        chain: log.catalog.chain + 1,
        tags: tags.iter().map(|text| tag(text)).collect(),
        segments: segments.iter().map(everybody).collect(),
        ..Default::default()
    };
    log.catalog.prune(&mut documents);
    documents
}

fn apply(log: &mut Log, documents: ApplyDocuments) -> Outcome {
    log.apply(Command::Apply(Box::new(documents)))
}

#[test]
fn what_a_whole_set_does_not_name_goes_with_it() {
    let mut log = Log::new();
    let first = whole(&log, &["a", "b"], &["s", "t"]);
    assert_eq!((first.removed.len(), first.planned), (0, None));
    assert!(!apply(&mut log, first).is_refusal());
    let before = log.catalog.applied;

    let second = whole(&log, &["a"], &["t"]);
    let preview = log.catalog.preview(&second, &BTreeMap::new());
    let preview = preview.expect("can be applied");
    let told = preview.changes.iter().map(|planned| {
        let Change { name, change, .. } = &planned.change;
        (name.as_str(), *change)
    });
    let told: Vec<(&str, ChangeKind)> = told.collect();
    let expected = [
        ("a", ChangeKind::Unchanged),
        ("t", ChangeKind::Unchanged),
        ("b", ChangeKind::Removed),
        ("s", ChangeKind::Removed),
    ];
    assert_eq!(told, expected);
    assert_eq!(preview.segments, [name("s")]);
    assert!(log.catalog.tag_at("b", before).is_some(), "nothing is done");

    assert!(!apply(&mut log, second).is_refusal());
    let now = log.catalog.applied;
    let is_there = |index| {
        let catalog = &log.catalog;
        let tags = ["a", "b"].map(|name| catalog.tag_at(name, index).is_some());
        let segments = ["s", "t"].map(|name| catalog.segment_at(name, index).is_some());
        [tags, segments].concat()
    };
    assert_eq!(
        is_there(before),
        [true; 4],
        "at an older index all is there"
    );
    assert_eq!(is_there(now), [true, false, false, true]);
    assert_eq!(log.catalog.defined, now);
}

#[test]
fn nothing_goes_where_definitions_have_changed_since_somebody_looked_who_reads_it() {
    let mut log = Log::new();
    let first = whole(&log, &["a", "b"], &[]);
    apply(&mut log, first);
    let late = whole(&log, &["a"], &[]);
    let reader = ApplyDocuments {
        chain: log.catalog.chain + 1,
        tags: vec![tag("reads_b")],
        ..Default::default()
    };
    apply(&mut log, reader);
    let late = ApplyDocuments {
        chain: log.catalog.chain + 1,
        ..late
    };
    assert_eq!(refusal(apply(&mut log, late)), ErrorKind::Conflict);
    assert!(log.catalog.tag_at("b", log.catalog.applied).is_some());
}
