//! Forms and SQL over the views of a business event, with the lines of [`super::order_lines`].

use tagma_core::Message;
use tagma_core::business_event::{Definitions, EventView};
use tagma_core::document::{Document, parse_documents_with};
use tagma_core::schema::{TableKind, TableSchema, TagDefinition};

use super::order_lines::{values_of, worlds};
use crate::analyse::{summarize, summarize_tag};
use crate::tag_run::outline_tags;
use crate::test_world::{block_on, name, table};

/// Its filter has the text that ends the declaration of a view.
const SOURCE: &str = r#"table: events, occurrence: qty, amount: amount, properties: {price: price},
  refunds: {where: amount < 0}, where: "coalesce(kind, '') <> ';\n'""#;

/// A tag over `purchase`, whose sources have the same rows.
fn tag(sources: usize, keys: &str) -> Result<TagDefinition, Message> {
    let tables = vec![table("events", TableKind::Events)];
    let sources = Vec::from_iter((0..sources).map(|n| format!("{{name: s{n}, {SOURCE}}}")));
    tag_over(tables, &sources.join(", "), keys)
}

/// A tag over the event `purchase` with these `sources`.
pub(super) fn tag_over(
    mut tables: Vec<TableSchema>,
    sources: &str,
    keys: &str,
) -> Result<TagDefinition, Message> {
    let text = format!("business_event: purchase\nsources: [{sources}]");
    let Document::BusinessEvent(event) = parse_documents_with(&text, "f", &tables)
        .expect("an event")
        .remove(0)
    else {
        panic!("not an event");
    };
    let stored = tables.clone();
    let scope = Definitions {
        tables: &stored,
        ..Definitions::default()
    };
    tables.push(event.view_schema(EventView::Lines, &scope).expect("a view"));
    let text = format!("tag: t\n{keys}");
    let Document::Tag(mut tag) = parse_documents_with(&text, "f", &tables)
        .expect(keys)
        .remove(0)
    else {
        panic!("not a tag");
    };
    tag.expand_events(&[*event], &scope, summarize)?;
    // As in a run, whose worker adds the zeros of a count or a sum.
    tag.resolve_form(&scope);
    tag.defer_zeros();
    Ok(tag)
}

fn values(sources: usize, keys: &str) -> String {
    let [(world, _), _] = worlds();
    values_of(&world, &tag(sources, keys).expect(keys))
}

#[test]
fn aggregates_count_occurrences_within_calendar_days() {
    for (sources, keys, expected) in [
        (1, "count", "1:2 2:1 3:2"),
        (2, "count", "1:4 2:2 3:4"),
        (1, "count, days: 9", "2:1 3:1"),
        (1, "count, days: 10", "2:1 3:2"),
        (1, "count, where: is_refund", "1:1 2:1 4:1"),
        (1, "count_days", "1:2 2:1 3:2"),
        (1, "sum, column: net_amount", "1:120 2:25 3:90 4:-15"),
        (1, "sum, column: amount", "1:150 2:30 3:90"),
        (1, "sum, column: refund", "1:30 2:5 3:0 4:15"),
        (2, "avg, column: net_amount", "1:60 2:25 3:45"),
        (1, "min, column: amount", "1:50 2:30 3:20"),
        (2, "max, column: net_amount", "1:70 2:30 3:70"),
    ] {
        let form = format!("kind: int\naggregate: {{table: purchase, function: {keys}}}");
        assert_eq!(values(sources, &form), expected, "{sources}: {keys}");
    }
}

#[test]
fn a_refund_is_neither_the_last_purchase_nor_a_preference() {
    let last = "last: {table: purchase, value: days_since}";
    assert_eq!(values(1, last), "1:20 2:5 3:8");
    let preference = "preference: {table: purchase, column: source}";
    assert_eq!(values(1, preference), "1:s0 2:s0 3:s0");
}

#[test]
fn rfm_is_net_unless_it_names_the_paid_amount() {
    let form = "table: purchase, recency: 10, frequency: 2, classes: [RFM, RM, FM, M, RF, R, F, x]";
    let rfm = |keys: &str| format!("rfm: {{{form}, {keys}}}");
    assert_eq!(values(1, &rfm("monetary: 130")), "1:F 2:R 3:RF");
    assert_eq!(
        values(1, &rfm("monetary: 130, amount: amount")),
        "1:FM 2:R 3:RF"
    );
    let relative = tag(1, &rfm("monetary: mean")).expect("valid");
    let fixed = relative.with_thresholds([None, None, Some("130".to_owned())]);
    assert_eq!(
        fixed.expect("valid"),
        tag(1, &rfm("monetary: 130")).expect("valid")
    );
}

#[test]
fn counts_of_occurrences_and_days_share_a_scan() {
    let [(world, _), _] = worlds();
    let specs = [1, 2].map(|sources| {
        ["count", "count, days: 90", "count_days"].map(|keys| {
            let form = format!("kind: int\naggregate: {{table: purchase, function: {keys}}}");
            let tag = tag(sources, &form).expect(keys);
            world.spec(tag.kind, tag.executed_sql())
        })
    });
    let specs = specs.concat();
    let tables = [table("events", TableKind::Events)];
    let no_tags = |_: &_| Vec::new();
    let outlines = block_on(outline_tags(&world.runtime, &specs, &tables, &no_tags));
    for (spec, outline) in specs.iter().zip(outlines) {
        assert!(outline.expect("valid").scan.is_some(), "{}", spec.sql);
    }
}

#[test]
fn tags_over_joined_lines_share_a_scan_with_or_without_a_lookup() {
    let [(world, _), _] = worlds();
    let lines = TableSchema {
        key: vec![name("kind")],
        ..table("lines", TableKind::Keyed)
    };
    let products = TableSchema {
        key: vec![name("qty")],
        time: None,
        ..table("products", TableKind::Reference)
    };
    let stored = vec![lines, products];
    let source = "{table: lines, occurrence: qty, total: amount, lines: {amount: amount, \
                  lookups: [{table: products, on: {qty: qty}}], \
                  properties: {category: products.kind}}}";
    let specs = ["sum, column: amount", "count_distinct, column: category"].map(|keys| {
        let form = format!("kind: int\naggregate: {{table: purchase, function: {keys}}}");
        let tag = tag_over(stored.clone(), source, &form).expect(keys);
        world.spec(tag.kind, tag.executed_sql())
    });
    let text = format!("business_event: purchase\nsources: [{source}]");
    let documents = parse_documents_with(&text, "f", &stored).expect("an event");
    let Document::BusinessEvent(event) = &documents[0] else {
        panic!("not an event");
    };
    let scope = Definitions {
        tables: &stored,
        ..Definitions::default()
    };
    let mut tables = event.derived_tables(&scope).expect("fits");
    tables.extend_from_slice(&stored);
    let no_tags = |_: &_| Vec::new();
    let outlines = block_on(outline_tags(&world.runtime, &specs, &tables, &no_tags));
    let scans = Vec::from_iter(outlines.into_iter().map(|own| own.expect("valid").scan));
    assert!(scans[0].is_some());
    assert_eq!(scans[0], scans[1]);
}

#[test]
fn views_resolve_like_tables() {
    let lines = "1:4 2:4 3:2 4:1";
    for (start, from, expected) in [
        ("", "Purchase p", lines),
        ("SET dialect = mysql;", "`purchase`", lines),
        (
            "",
            "public.purchase WHERE public.purchase.amount > 50",
            "1:1 3:1",
        ),
        ("", "purchase_occurrences WHERE net_amount = 70", "1:1 3:1"),
        ("", "(SELECT DISTINCT * FROM purchase) d", "1:4 2:2 3:2 4:1"),
        ("", "purchase WHERE NOT is_refund", "1:3 2:3 3:2"),
        ("", "purchase WHERE NOT is_refund OR refund > 0", lines),
        ("WITH events AS (SELECT 1)", "purchase", lines),
        (
            "WITH purchase AS (SELECT oneid FROM purchase WHERE refund > 20)",
            "purchase",
            "1:1",
        ),
    ] {
        let sql = format!("{start} SELECT oneid, count(*) AS value FROM {from} GROUP BY oneid");
        assert_eq!(
            values(1, &format!("kind: int\nsql: {sql}")),
            expected,
            "{sql}"
        );
    }
}

#[test]
fn the_summary_has_only_the_stored_columns_that_a_tag_needs() {
    let last = tag(1, "last: {table: purchase}").expect("valid");
    assert_eq!(Vec::from_iter(&last.events), [&name("purchase")]);
    assert!(!last.executed_sql().contains("UNION"));
    let summary = summarize_tag(&last);
    assert_eq!(Vec::from_iter(summary.tables), [name("events")]);
    assert!(summary.columns.contains("kind") && !summary.columns.contains("price"));
}

#[test]
fn a_tag_cannot_replace_the_definition_of_an_event() {
    for (keys, id) in [
        (
            "rfm: {table: purchase, order: price}",
            "form_overrides_event",
        ),
        (
            "kind: int\nsql: SET VIEW v = 'SELECT 1'; SELECT 1",
            "sql_declares_view",
        ),
        (
            "rfm: {table: purchase, amount: order_amount}",
            "events_sums_order_amount",
        ),
    ] {
        assert_eq!(tag(1, keys).expect_err(keys).diagnostic.id, id);
    }
}
