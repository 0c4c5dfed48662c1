//! The semantics below feature level 9, and the changes that an upgrade reports.

use std::collections::BTreeSet;

use super::world::{NOW, World};
use crate::{
    LogIndex,
    catalog::Catalog,
    document::{Document, parse_documents},
    meanings::{MeaningChange, changes_of_expr, changes_of_tag, differs_by_zero},
    schema::{Name, TagDefinition},
    segment::{Scope, bind_each, parse},
    sql_summary::SqlSummary,
};

fn tag(keys: &str) -> TagDefinition {
    let text = format!("tag: age\nkind: int\n{keys}");
    match parse_documents(&text, "f").expect(keys).pop() {
        Some(Document::Tag(tag)) => tag,
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_expression_has_another_plan_at_level_8_only_if_it_is_reported() {
    let world = World::empty();
    let before = world.at_level(8);
    for (text, is_changed) in [
        ("last_order <= '2026-03-31'", true),
        ("EXISTS (SELECT 1 FROM events WHERE ts = today())", true),
        ("last_order >= '2026-03-01' AND last_order < today()", false),
        ("birthday <= '2026-03-31' AND last_order <= now()", false),
        ("date_trunc('day', last_order) = '2026-03-31'", false),
    ] {
        let expr = parse(text).expect(text);
        let both = [(&expr, &before as &dyn Scope), (&expr, &world)];
        let sets = bind_each(&both, NOW, "UTC").expect(text).predicates;
        assert_eq!(sets[0] != sets[1], is_changed, "{text}");
        let changes = changes_of_expr(&expr, &world, "UTC");
        let expected = Vec::from_iter(is_changed.then_some(MeaningChange::WholeDays));
        assert_eq!(Vec::from_iter(changes), expected, "{text}");
    }
}

#[test]
fn a_form_has_other_sql_at_level_8_only_if_it_is_reported() {
    let world = World::empty();
    let summarize = |_: &str| SqlSummary::default();
    for (keys, change) in [
        ("function: count}", Some(MeaningChange::ZeroCount)),
        ("function: count, include_zero: true}", None),
        ("function: count, include_zero: false}", None),
        ("function: count}\non_missing: keep_last", None),
        (
            "function: sum, column: qty}",
            Some(MeaningChange::ZeroCount),
        ),
        ("function: sum, column: qty, include_zero: false}", None),
        ("function: max, column: qty, where: ts < today()}", None),
        (
            "function: max, column: qty, where: ts <= today()}",
            Some(MeaningChange::WholeDays),
        ),
    ] {
        let written = tag(&format!("aggregate: {{table: events, {keys}"));
        let (mut old, mut new) = (written.clone(), written.clone());
        old.expand_events(&[], &world.at_level(8), summarize)
            .expect(keys);
        new.expand_events(&[], &world, summarize).expect(keys);
        assert_eq!(old.sql, written.sql, "{keys}");
        assert_eq!(new.sql != old.sql, change.is_some(), "{keys}");
        assert_eq!(new.form, written.form, "{keys}");
        let changes = changes_of_tag(&written, &SqlSummary::default(), &world, "UTC");
        assert_eq!(Vec::from_iter(changes), Vec::from_iter(change), "{keys}");
    }
}

#[test]
fn a_tag_skips_blanks_by_default_only_if_it_did_or_at_level_8() {
    let last = |keys: &str| tag(&format!("last: {{table: events, column: qty{keys}}}"));
    let old = last(", skip_blanks: true");
    for (stored, level, skips) in [(None, 9, false), (Some(&old), 9, true), (None, 8, true)] {
        let mut omitted = last("");
        assert!(omitted.resolve_blanks(stored, level).is_none());
        assert_eq!(omitted.form == old.form, skips);
        let mut explicit = last(", skip_blanks: false");
        assert_eq!(explicit.resolve_blanks(stored, level).is_some(), level == 8);
        assert_ne!(explicit.form, old.form);
        assert_eq!(omitted.form == explicit.form, !skips);
    }
}

#[test]
fn sql_that_compares_a_column_changes_only_if_that_is_a_date() {
    let sql = tag("sql: SELECT oneid, 1 AS value FROM people");
    for (column, is_changed) in [("birthday", true), ("last_order", false)] {
        let columns = BTreeSet::from([Name::new(column).expect(column)]);
        let summary = SqlSummary {
            tables: BTreeSet::from([Name::new("people").expect("a name")]),
            columns: columns.clone(),
            day_columns: columns,
            ..SqlSummary::default()
        };
        let changes = changes_of_tag(&sql, &summary, &World::empty(), "UTC");
        assert_eq!(changes.contains(&MeaningChange::WholeDays), is_changed);
    }
}

#[test]
fn only_a_condition_that_tells_zero_from_null_differs() {
    let count = tag("aggregate: {table: events, function: count}");
    let mut catalog = Catalog::default();
    let state = catalog.tags.entry(count.name.clone()).or_default();
    state.definitions.set(LogIndex(1), Some(count));
    catalog.applied = LogIndex(1);
    for (text, differs) in [
        ("age = 0", true),
        ("is_vip AND age < 2", true),
        ("age IS NULL", true),
        ("age < ltv", true),
        ("age >= 2 AND ltv = 0", false),
        ("NOT age > 1", false),
        ("coalesce(age, 0) = 0", false),
    ] {
        let expr = parse(text).expect(text);
        let found = differs_by_zero(&expr, &catalog, &World::empty(), "UTC");
        assert_eq!(found, differs, "{text}");
    }
}
