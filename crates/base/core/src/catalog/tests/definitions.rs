//! Applying definitions: which changes are rejected, and what is preserved.

use std::collections::BTreeMap;

use super::*;
use crate::{
    schema::{TagRule, TemplateDefinition, TemplateSection},
    value::Value,
};

impl Log {
    /// Applies `documents` as the next entry of the chain.
    pub(super) fn define(&mut self, documents: ApplyDocuments) -> Outcome {
        let chain = self.catalog.chain + 1;
        self.apply(Command::Apply(Box::new(ApplyDocuments {
            chain,
            ..documents
        })))
    }

    /// Defines tags, which must be accepted.
    pub(super) fn define_tags(&mut self, tags: Vec<TagDefinition>) {
        let outcome = self.define(ApplyDocuments {
            tags,
            ..Default::default()
        });
        assert!(!outcome.is_refusal(), "{outcome:?}");
    }
}

/// A rule that gives the value 1.
pub(super) fn rule_of(when: &str, expr: Expr) -> TagRule {
    TagRule {
        when: when.to_owned(),
        expr,
        value: Value::Int(1),
        line: 0,
    }
}

/// The command that defines segments as entry `chain` of the chain.
pub(super) fn with_segments(chain: u64, segments: Vec<SegmentDefinition>) -> Command {
    Command::Apply(Box::new(ApplyDocuments {
        chain,
        segments,
        ..Default::default()
    }))
}

#[test]
fn a_cycle_of_segments_is_refused_and_named_and_nothing_is_kept() {
    let mut log = Log::new();
    let to = |text: &str| Expr::Not(Box::new(Expr::Segment(name(text))));
    let outcome = log.apply(with_segments(
        1,
        vec![segment("a", to("b")), segment("b", to("a"))],
    ));
    let Outcome::Refused(refused) = outcome else {
        panic!("{outcome:?}")
    };
    assert!(refused.message.contains("a → b → a"), "{}", refused.message);
    assert!(log.catalog.segments.is_empty() && log.catalog.chain == 0);
    log.apply(with_segments(
        1,
        vec![segment("a", Expr::All), segment("b", to("a"))],
    ));
    let delete = Command::DeleteSegment { name: name("a") };
    assert_eq!(refusal(log.apply(delete)), ErrorKind::Conflict);
}

#[test]
fn a_segment_is_read_as_it_was_at_each_index() {
    let mut log = Log::new();
    let mut define = |chain, expr| {
        let command = with_segments(chain, vec![segment("a", expr)]);
        assert!(!log.apply(command).is_refusal());
        LogIndex(log.index)
    };
    let (all, nobody) = (define(1, Expr::All), define(2, Expr::Nothing));
    let at = |index| log.catalog.segment_at("a", index).map(|found| &found.expr);
    assert_eq!(at(LogIndex(all.0 - 1)), None);
    assert_eq!(at(all), Some(&Expr::All));
    assert_eq!(at(nobody), Some(&Expr::Nothing));
}

#[test]
fn a_template_keeps_the_segments_that_it_shows_and_can_be_deleted() {
    let mut log = Log::new();
    let template = |priority, text: &str| TemplateDefinition {
        name: name(text),
        priority,
        when: None,
        expr: Expr::All,
        display: Default::default(),
        owner: None,
        description: None,
        sections: vec![TemplateSection {
            heading: "All".to_owned(),
            tags: Vec::new(),
            tables: Vec::new(),
            segments: vec![name("a")],
        }],
    };
    let documents = ApplyDocuments {
        chain: 1,
        segments: vec![segment("a", Expr::All)],
        templates: vec![template(9, "first"), template(3, "second")],
        ..Default::default()
    };
    assert!(!log.apply(Command::Apply(Box::new(documents))).is_refusal());
    let defined = log.catalog.applied;
    let names = |log: &Log, index| -> Vec<String> {
        let templates = log.catalog.templates_at(index).into_iter();
        templates.map(|known| known.name.to_string()).collect()
    };
    assert_eq!(names(&log, defined), ["second", "first"]);
    let delete = |log: &mut Log| log.apply(Command::DeleteSegment { name: name("a") });
    assert_eq!(refusal(delete(&mut log)), ErrorKind::Conflict);
    for text in ["first", "second"] {
        let command = Command::DeleteTemplate { name: name(text) };
        assert_eq!(log.apply(command.clone()), Outcome::Done);
        assert_eq!(refusal(log.apply(command)), ErrorKind::NotFound);
    }
    assert_eq!(delete(&mut log), Outcome::Done);
    let now = log.catalog.applied;
    assert_eq!((names(&log, now).len(), names(&log, defined).len()), (0, 2));
    let bytes = codec::encode_catalog(&log.catalog);
    assert_eq!(
        codec::decode_catalog(&bytes).expect("round trip"),
        log.catalog
    );
}

#[test]
fn identifier_types_get_numbers_for_ever_and_cannot_be_hashed_anew() {
    let mut log = Log::new();
    let declared = |text: &str, normalize| IdentifierType::new(0, name(text), normalize);
    let apply = |chain, identifiers| {
        Command::Apply(Box::new(ApplyDocuments {
            chain,
            identifiers,
            ..Default::default()
        }))
    };
    let trim = Normalizer::Trim;
    log.apply(apply(1, vec![declared("a", trim), declared("b", trim)]));
    log.apply(apply(2, vec![declared("b", trim)]));
    assert_eq!(log.catalog.identifiers[&name("b")].number, 2);
    let lower = apply(3, vec![declared("b", Normalizer::Lower)]);
    assert_eq!(refusal(log.apply(lower)), ErrorKind::Conflict);
}

#[test]
fn identifier_types_that_exist_are_kept_where_that_is_asked_for() {
    let mut log = Log::new();
    let declared = |text: &str, normalize, priority| IdentifierType {
        priority,
        blocked: vec![format!("blocked-{priority}")],
        ..IdentifierType::new(0, name(text), normalize)
    };
    let apply = |chain, keep_identifiers, identifiers| {
        Command::Apply(Box::new(ApplyDocuments {
            chain,
            identifiers,
            keep_identifiers,
            ..Default::default()
        }))
    };
    log.apply(apply(1, true, vec![declared("a", Normalizer::Lower, 7)]));
    let before = log.catalog.identifiers[&name("a")].clone();
    let again = vec![
        declared("a", Normalizer::Trim, 1),
        declared("b", Normalizer::Trim, 2),
    ];
    let Outcome::Applied(changes) = log.apply(apply(2, true, again)) else {
        panic!("refused");
    };
    let changes: Vec<ChangeKind> = changes.iter().map(|change| change.change).collect();
    assert_eq!(changes, [ChangeKind::Unchanged, ChangeKind::Added]);
    assert_eq!(log.catalog.identifiers[&name("a")], before);
    log.apply(apply(3, false, vec![declared("a", Normalizer::Lower, 1)]));
    assert_eq!(log.catalog.identifiers[&name("a")].priority, 1);
}

#[test]
fn tables_of_tagmas_own_cannot_be_declared() {
    let mut log = Log::new();
    for own in ["people", "identities", "dead_letters"] {
        let table = TableSchema {
            ..TableSchema::new(name(own), TableKind::Events)
        };
        let documents = ApplyDocuments {
            chain: 1,
            tables: vec![table],
            ..Default::default()
        };
        let outcome = log.apply(Command::Apply(Box::new(documents)));
        assert_eq!(refusal(outcome), ErrorKind::Invalid, "{own}");
    }
}

#[test]
fn a_rule_that_stands_elsewhere_in_its_file_is_no_change() {
    let mut log = Log::new();
    let documents = |chain, line| {
        let rule = TagRule {
            line,
            ..rule_of("TRUE", Expr::All)
        };
        let stage = TagDefinition {
            rules: vec![rule],
            ..TagDefinition::new(name("stage"), TagKind::Int, "")
        };
        ApplyDocuments {
            chain,
            tags: vec![stage],
            ..Default::default()
        }
    };
    // Rules in the log have no line numbers.
    log.apply(Command::Apply(Box::new(documents(1, 0))));
    let preview = log.catalog.preview(&documents(0, 7), &BTreeMap::new());
    let changes = preview.expect("can be applied").changes;
    assert_eq!(changes[0].change.change, ChangeKind::Unchanged);
}

#[test]
fn a_preview_tells_what_differs_and_changes_nothing() {
    let mut log = Log::new();
    let apply = |chain, planned, segments| {
        Command::Apply(Box::new(ApplyDocuments {
            chain,
            planned,
            segments,
            ..Default::default()
        }))
    };
    let to = |text: &str| Expr::Not(Box::new(Expr::Segment(name(text))));
    let all = vec![
        segment("a", Expr::All),
        segment("b", to("a")),
        segment("c", to("b")),
        segment("other", Expr::All),
    ];
    log.apply(apply(1, None, all));
    let defined = log.catalog.defined;
    assert_eq!(defined, log.catalog.applied);

    let documents = ApplyDocuments {
        segments: vec![segment("a", Expr::Nothing), segment("new", to("other"))],
        ..Default::default()
    };
    let before = log.catalog.clone();
    let preview = log.catalog.preview(&documents, &BTreeMap::new());
    let preview = preview.expect("can be applied");
    assert_eq!(log.catalog, before);
    let names: Vec<&str> = preview.segments.iter().map(Name::as_str).collect();
    assert_eq!(
        names,
        ["a", "b", "c", "new"],
        "through whom they name, and not the other one"
    );
    let changes: Vec<ChangeKind> = preview.changes.iter().map(|c| c.change.change).collect();
    assert_eq!(changes, [ChangeKind::Changed, ChangeKind::Added]);
    let readers = preview.changes[0].readers.iter();
    let readers: Vec<&str> = readers.map(|reader| reader.name.as_str()).collect();
    assert_eq!(readers, ["b", "c"], "itself and through others");
    let cycle = ApplyDocuments {
        segments: vec![segment("a", to("c"))],
        ..Default::default()
    };
    assert!(log.catalog.preview(&cycle, &BTreeMap::new()).is_err());

    // A planned change applies only if the definitions are unchanged since the plan.
    let planned = apply(2, Some(defined), documents.segments.clone());
    assert!(!log.apply(planned).is_refusal());
    let again = apply(3, Some(defined), vec![segment("b", Expr::All)]);
    assert_eq!(refusal(log.apply(again)), ErrorKind::Conflict);
    let unchanged = apply(3, None, documents.segments);
    assert!(!log.apply(unchanged).is_refusal());
    assert!(
        log.catalog.defined < log.catalog.applied,
        "nothing differed"
    );
}
