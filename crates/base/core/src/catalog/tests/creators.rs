//! A definition keeps its creator until it is deleted, and a change affects its indirect readers.

use std::collections::BTreeSet;

use super::*;
use crate::{
    document::{Document, parse_documents},
    segment::parse,
};

fn account(actor: &str) -> Creator {
    Creator::new(&accounts::Accounts::default(), actor, None)
}

fn saved(text: &str, expr: &str) -> SegmentDefinition {
    segment(text, parse(expr).expect("an expression"))
}

fn define(log: &mut Log, actor: Option<&str>, documents: ApplyDocuments) {
    let documents = ApplyDocuments {
        author: Some(Author::default()),
        creator: actor.map(account),
        ..documents
    };
    let outcome = log.define(documents);
    assert!(!outcome.is_refusal(), "{outcome:?}");
}

fn save(log: &mut Log, actor: Option<&str>, segment: SegmentDefinition) {
    let documents = ApplyDocuments {
        segments: vec![segment],
        ..ApplyDocuments::default()
    };
    define(log, actor, documents);
}

fn creator(log: &Log, text: &str, index: u64) -> Option<String> {
    let definition = DefinitionRef::new(DefinitionKind::Segment, &name(text));
    Some(log.catalog.creator_at(&definition, LogIndex(index))?.actor)
}

#[test]
fn only_the_creation_of_a_definition_sets_its_creator() {
    let mut log = Log::new();
    save(&mut log, None, saved("old", "TRUE"));
    save(&mut log, Some("ann"), saved("old", "FALSE"));
    assert_eq!(creator(&log, "old", log.index), None);

    save(&mut log, Some("ann"), saved("a", "TRUE"));
    save(&mut log, Some("bo"), saved("a", "FALSE"));
    let before = log.index;
    assert_eq!(creator(&log, "a", before).as_deref(), Some("ann"));

    log.apply(Command::DeleteSegment { name: name("a") });
    save(&mut log, Some("bo"), saved("a", "TRUE"));
    assert_eq!(creator(&log, "a", log.index).as_deref(), Some("bo"));
    assert_eq!(creator(&log, "a", before), None);
}

#[test]
fn a_list_keeps_its_creator() {
    let keep = |actor: Option<&str>, replaces: Option<&str>, key: &str| {
        Command::KeepList(Box::new(KeepList {
            name: name("a"),
            replaces: replaces.map(str::to_owned),
            list: KeptList {
                creator: actor.map(account),
                ..KeptList::new(object(key), 0, 0)
            },
        }))
    };
    let mut log = Log::new();
    log.apply(keep(Some("ann"), None, "x"));
    assert_eq!(log.apply(keep(None, Some("x"), "y")), Outcome::Done);
    let list = log.catalog.list_at("a", LogIndex(log.index));
    assert_eq!(list.expect("a list").creator, Some(account("ann")));
}

#[test]
fn a_token_is_the_same_account_only_with_the_same_scope() {
    let of = |actor, scope| Creator::new(&accounts::Accounts::default(), actor, Some(scope));
    assert_eq!(of("token:crm", "north"), of("token:crm", "north"));
    assert_ne!(of("token:crm", "north"), of("token:crm", "south"));
    assert_eq!(of("oidc:ann", "north"), of("oidc:ann", "south"));
}

#[test]
fn tags_templates_and_the_standing_segments_of_others_read_for_all_people() {
    let chain = || {
        let mut log = Log::new();
        save(&mut log, Some("ann"), saved("a", "TRUE"));
        save(&mut log, Some("bo"), saved("b", "NOT segment('a')"));
        save(&mut log, Some("bo"), saved("c", "TRUE"));
        log
    };
    let segments = |names: [&str; 2]| BTreeSet::from(names.map(|n| DataObject::Segment(name(n))));
    let affected = chain().catalog.affected_by(&DataObject::Segment(name("a")));
    assert_eq!(affected, segments(["a", "b"]));

    let tag = "{tag: r, kind: bool, rules: [{when: segment('b'), value: true}]}";
    let chosen = "{template: r, when: segment('b'), sections: [{heading: H, segments: [c]}]}";
    let shown = "{template: r, when: 'TRUE', sections: [{heading: H, segments: [b]}]}";
    let standing = "{segment: r, expr: segment('b'), standing: true}";
    let unrelated = tag.replace("'b'", "'c'");
    for (actor, yaml, expected) in [
        ("bo", tag, Some(DataObject::Tag(name("r")))),
        ("bo", chosen, Some(DataObject::Template(name("r")))),
        ("bo", shown, Some(DataObject::Template(name("r")))),
        ("bo", standing, Some(DataObject::Segment(name("r")))),
        ("ann", standing, None),
        ("bo", unrelated.as_str(), None),
    ] {
        let (mut log, mut documents) = (chain(), ApplyDocuments::default());
        match parse_documents(yaml, "a.yaml").expect("valid").remove(0) {
            Document::Tag(tag) => documents.tags.push(tag),
            Document::Template(template) => documents.templates.push(template),
            Document::Segment(segment) => documents.segments.push(segment),
            other => panic!("{other:?}"),
        }
        define(&mut log, Some(actor), documents);
        let affected = log.catalog.affected_by(&DataObject::Segment(name("a")));
        let reader = log.catalog.unscoped_reader(&affected, &account("ann"));
        assert_eq!(reader, expected, "{yaml}");
    }
}
