//! Previews: the readers of a change, and which tag values are known only after a run.

use std::collections::{BTreeMap, BTreeSet};

use super::{definitions::rule_of, *};
use crate::{
    schema::{OnMissing, TemplateDefinition},
    segment::{Scalar, parse},
};

fn reads(tag: &str) -> Expr {
    Expr::Leaf(Scalar::Tag(name(tag)))
}

fn of_rules(text: &str, when: Expr) -> TagDefinition {
    let rule = rule_of("", when);
    TagDefinition {
        sql: String::new(),
        rules: vec![rule],
        ..tag(text)
    }
}

/// `base` is read by the SQL of `sum` and the rules of `stage`, `stage` by `near`, `near` by `far`.
fn world() -> (Log, BTreeMap<Name, SqlReads>) {
    let mut log = Log::new();
    let template = TemplateDefinition {
        name: name("shown"),
        priority: 1,
        when: None,
        expr: Expr::Segment(name("far")),
        display: Default::default(),
        owner: None,
        description: None,
        sections: Vec::new(),
    };
    let documents = ApplyDocuments {
        tags: vec![
            tag("base"),
            tag("sum"),
            tag("alone"),
            of_rules("stage", reads("base")),
        ],
        segments: vec![
            segment("near", reads("stage")),
            segment("far", Expr::Not(Box::new(Expr::Segment(name("near"))))),
            segment("other", reads("alone")),
        ],
        templates: vec![template],
        ..Default::default()
    };
    assert!(!log.define(documents).is_refusal());
    let of_sum = SqlReads {
        tables: BTreeSet::from([name("orders")]),
        tags: BTreeSet::from([name("base")]),
        ..SqlReads::default()
    };
    (log, BTreeMap::from([(name("sum"), of_sum)]))
}

fn preview(changed: TagDefinition) -> Preview {
    let (log, sql) = world();
    let documents = ApplyDocuments {
        tags: vec![changed],
        ..Default::default()
    };
    let preview = log.catalog.preview(&documents, &sql);
    preview.expect("can be applied")
}

fn awaited(preview: &Preview, segment: &str) -> [Vec<String>; 2] {
    let Awaited { known, unknown } = preview.awaited(&name(segment));
    [known, unknown].map(|tags| tags.iter().map(Name::to_string).collect())
}

#[test]
fn readers_are_found_through_sql_rules_segments_and_templates() {
    let changed = TagDefinition {
        sql: "SELECT 2".to_owned(),
        ..tag("base")
    };
    let preview = preview(changed);
    let readers = preview.changes[0].readers.iter();
    let readers = readers.map(|reader| format!("{} {}", reader.kind.document(), reader.name));
    let readers: Vec<String> = readers.collect();
    let expected = [
        "tag stage",
        "tag sum",
        "segment far",
        "segment near",
        "template shown",
    ];
    assert_eq!(readers, expected);
    assert_eq!(preview.segments, [name("far"), name("near")]);
    assert_eq!(
        awaited(&preview, "far"),
        [vec!["stage".to_owned()], vec!["base".to_owned()]],
        "rules are known, the SQL behind them is not"
    );
}

#[test]
fn rules_are_known_before_they_run_and_what_gives_the_same_values_moves_nobody() {
    let preview_of_rules = preview(of_rules("stage", reads("alone")));
    assert_eq!(preview_of_rules.segments, [name("far"), name("near")]);
    let stage = [vec!["stage".to_owned()], Vec::new()];
    assert_eq!(awaited(&preview_of_rules, "near"), stage);
    let nothing = [Vec::<String>::new(), Vec::new()];
    assert_eq!(awaited(&preview_of_rules, "other"), nothing);

    let described = TagDefinition {
        description: Some("the same".to_owned()),
        ..tag("base")
    };
    assert!(preview(described).segments.is_empty());
    let keeping = TagDefinition {
        on_missing: OnMissing::KeepLast,
        ..tag("alone")
    };
    assert_eq!(preview(keeping).segments, [name("other")]);
}

#[test]
fn rules_that_read_their_tag_through_a_segment_are_not_known_before_they_run() {
    let own = preview(of_rules("stage", reads("stage")));
    let stage = vec!["stage".to_owned()];
    assert_eq!(awaited(&own, "near"), [stage.clone(), Vec::new()]);
    let through_near = preview(of_rules("stage", Expr::Segment(name("near"))));
    assert_eq!(awaited(&through_near, "near"), [Vec::new(), stage]);
}

/// A sum of rule tags expands to one case for each combination of their values.
#[test]
fn what_would_be_too_many_cases_only_the_run_can_tell() {
    let mut names: Vec<String> = (0..40).map(|number| format!("stage{number}")).collect();
    let sum = parse(&format!("{} > 3", names.join(" + "))).expect("an expression");
    let staged = |read: &str| -> Vec<TagDefinition> {
        let tags = names.iter().map(|name| of_rules(name, reads(read)));
        tags.collect()
    };
    let mut log = Log::new();
    let documents = ApplyDocuments {
        tags: [vec![tag("base"), tag("other")], staged("base")].concat(),
        segments: vec![segment("all", sum), segment("one", reads("stage7"))],
        ..Default::default()
    };
    assert!(!log.define(documents).is_refusal());
    let documents = ApplyDocuments {
        tags: staged("other"),
        ..Default::default()
    };
    let preview = log.catalog.preview(&documents, &BTreeMap::new());
    let preview = preview.expect("can be applied");
    assert_eq!(
        awaited(&preview, "one"),
        [vec!["stage7".to_owned()], Vec::new()]
    );
    names.sort_unstable();
    assert_eq!(awaited(&preview, "all"), [Vec::new(), names]);
}
