//! Tests of documents, expansion, metrics and labels, on one shop's `purchase` business event.

use std::collections::BTreeMap;

use super::*;
use crate::{
    LogIndex, Value,
    access::Label,
    catalog::{ApplyDocuments, Catalog, DataObject, Lineage},
    document::{Declarations, Document, ToDocument, parse_documents, parse_json_document},
    schema::{Name, Sensitivity},
    time::{last_days, local_midnight, parse_date, zone},
};

const TABLES: &str = "
identifier: member
---
table: lines
kind: events
time: at
identifiers: {member: who}
columns: {at: date, num: text, sku: text, state: text, paid: 'decimal(9,2)', back: int}
---
table: web
kind: events
time: at
identifiers: {member: who}
columns: {at: date, id: int, total: int}
---
{table: products, kind: reference, key: [code], columns: {code: text, category: text}}
";

const EVENT: &str = "\
business_event: purchase
kind: purchase
sources:
  - table: lines
    occurrence: num
    amount: paid
    status:
      value: state
      counted: [done, 'done ', null]
      refunded: [returned]
    refunds: {column: back}
    lookups:
      - table: products
        on: {sku: code}
    properties: {category: products.category}
  - table: web
    occurrence: id
    amount: total * 0.001
    properties: {quantity: 1}
---
metric: food
of: purchase
sum: net_amount
where: category = 'food'
---
metric: share
formula: 100 * food / purchase.net_sales
";

fn documents(text: &str) -> ApplyDocuments {
    let mut documents = ApplyDocuments::default();
    for document in parse_documents(text, "shop.yaml").unwrap() {
        match document {
            Document::Identifier(one) => documents.identifiers.push(one.into_type(0, 1)),
            Document::Table(table) => documents.tables.push(table),
            Document::BusinessEvent(event) => documents.business_events.push(*event),
            Document::Metric(metric) => documents.metrics.push(*metric),
            Document::Segment(segment) => documents.segments.push(segment),
            other => panic!("unexpected {other:?}"),
        }
    }
    documents
}

fn applied(texts: &[&str]) -> Catalog {
    texts.iter().fold(Catalog::default(), |catalog, text| {
        catalog
            .preview(&documents(text), &BTreeMap::new())
            .unwrap()
            .after
    })
}

fn expanded(text: &str, columns: &[&str], lines: Lines) -> Expansion {
    let declared = Declarations::of(&[TABLES, text]);
    let scope = declared.scope();
    expand(&scope.events[0], &scope, &EventRead::new(columns, lines)).unwrap()
}

#[test]
fn a_mistake_is_reported_with_its_line() {
    for (right, wrong, line, problem) in [
        ("amount: paid", "amount: paidd", 6, "did you mean `paid`?"),
        ("amount: paid", "amount: sku", 6, "has type text"),
        ("amount: paid", "amount: paid / 100", 6, "multiply it"),
        ("amount: paid", "amount: paid +", 6, "`amount`"),
        ("[returned]", "[done]", 10, "both counted and refunded"),
        ("column: back", "where: back", 11, "expected: bool"),
        ("table: products", "table: web", 13, "kind reference"),
        ("sku: code", "sku: category", 14, "unique key"),
        ("sku: code", "back: code", 14, "has type int"),
        ("{category:", "{status:", 15, "another name"),
        ("products.category", "web.id", 15, "`lookups`"),
        ("table: web", "table: purchase", 16, "only tables"),
        ("table: web", "table: lines", 16, "two sources"),
        ("quantity: 1", "category: 1", 19, "expected: text"),
        ("event: purchase", "event: web", 1, "both a table"),
        ("sum: net_amount", "sum: category", 23, "has type text"),
        ("category = 'food'", "ts < now()", 24, "not supported"),
        ("100 * food", "share", 27, "share → share"),
        ("net_sales", "net_sale", 27, "`purchase.net_sales`?"),
    ] {
        let text = EVENT.replace(right, wrong);
        let checked = Declarations::of(&[TABLES, &text]).check(&text, "e.yaml");
        let error = parse_documents(&text, "e.yaml").and(checked).unwrap_err();
        assert_eq!(error.faults[0].line, line, "{error}");
        assert!(error.faults[0].problem.contains(problem), "{error}");
    }
}

#[test]
fn documents_survive_yaml_json_and_the_log() {
    for refunds in [
        "column: back",
        "where: paid < 0",
        "table: web, amount: total",
    ] {
        let text = format!(
            "confirmed: false\n{}",
            EVENT.replace("column: back", refunds)
        );
        for document in parse_documents(&text, "e.yaml").unwrap() {
            let node = match &document {
                Document::BusinessEvent(event) => event.to_document(),
                Document::Metric(metric) => metric.to_document(),
                other => panic!("unexpected {other:?}"),
            };
            let json = serde_json::from_str(&node.to_json()).unwrap();
            assert_eq!(parse_json_document(json, &[]).unwrap(), document);
            assert_eq!(parse_documents(&node.to_yaml(), "").unwrap(), [document]);
        }
        let entry = documents(&text);
        let bytes = rmp_serde::to_vec_named(&entry).unwrap();
        assert_eq!(
            crate::msgpack::from_slice::<ApplyDocuments>(&bytes).unwrap(),
            entry
        );
    }
}

#[test]
fn an_expansion_has_common_types_and_only_the_lookups_that_it_reads() {
    let plain = expanded(EVENT, &["amount", "occurrence"], Lines::Counted);
    let types = Vec::from_iter(plain.columns.iter().map(|one| one.column_type.to_string()));
    assert_eq!(types, ["text", "decimal(38,3)"]);
    assert!(plain.branches[0].lookups.is_empty());
    assert_eq!(plain.branches[0].columns["amount"].to_string(), "paid");
    let joined = expanded(EVENT, &["category"], Lines::Counted);
    assert_eq!(joined.branches[0].lookups.len(), 1);
    assert_eq!(joined.branches[1].columns["category"].to_string(), "NULL");
}

#[test]
fn a_refunded_status_counts_only_if_a_refund_line_offsets_it() {
    for (refunds, has_lines) in [("column: back", false), ("where: paid < 0", true)] {
        let text = EVENT.replace("column: back", refunds);
        let counted = expanded(&text, &[], Lines::Counted);
        assert_eq!(counted.sql().contains("'returned'"), has_lines);
        assert_eq!(counted.branches.len(), 2);
        let all = expanded(&text, &[], Lines::WithRefunds);
        assert_eq!(all.branches[1].is_refund, has_lines);
    }
}

#[test]
fn a_formula_divides_totals_and_has_no_value_without_a_divisor() {
    let declared = Declarations::of(&[TABLES, EVENT]);
    let resolve = |name| resolve_metric(&MetricRef::parse(name).unwrap(), &declared.scope());
    let share = resolve("share").unwrap();
    let value = |totals: [i128; 2]| share.evaluate(&totals.map(Value::Int)).unwrap().to_text();
    assert_eq!(value([1, 8]), "12.500000000");
    assert_eq!(value([0, 0]), "null");
    assert_eq!(resolve("food").unwrap().format, MetricFormat::Money);
    let sentence = resolve("purchase.average_order").unwrap().describe();
    assert!(sentence.contains("before refunds ÷ the number of orders"));
}

#[test]
fn a_sentence_gives_excluded_values_in_words() {
    let name = |text: &str| Name::new(text).unwrap();
    let mut source = EventSource::new(name("till"));
    let filter = "paid > 0 AND (method IS NULL OR method NOT IN ('Card', 'Wallet'))";
    source.filter = Some(parse_expression(filter).unwrap());
    let event = BusinessEvent::new(name("purchase"), EventKind::Purchase, vec![source]);
    let sentence = event.describe();
    let expected = "rows of `till` where paid > 0 (except where `method` is Card / Wallet)";
    assert!(sentence.contains(expected), "{sentence}");
}

#[test]
fn a_booking_has_a_no_show_rate_and_a_consumption_has_visits() {
    const EVENTS: &str = "\
business_event: booked
kind: booking
sources: [{table: lines, properties: {no_show: state = 'missed'}}]
---
business_event: given
kind: consumption
sources: [{table: lines, amount: paid}]
";
    let declared = Declarations::of(&[TABLES, EVENTS]);
    let resolve = |name| resolve_metric(&MetricRef::parse(name).unwrap(), &declared.scope());
    let rate = resolve("booked.no_show_rate").unwrap();
    assert!(rate.describe().contains("no_show"), "{}", rate.describe());
    let quarter = rate.evaluate(&[1, 4].map(Value::Int)).unwrap();
    assert_eq!(quarter.to_text(), "0.250000000");
    assert_eq!(
        resolve("given.consumed").unwrap().format,
        MetricFormat::Money
    );
    assert!(resolve("given.visits").is_ok() && resolve("given.sales").is_err());

    let paid_only = applied(&[TABLES, EVENT]);
    assert_eq!(paid_only.visit_event().unwrap().name.as_str(), "purchase");
    let with_services = applied(&[TABLES, EVENT, EVENTS]);
    assert_eq!(with_services.visit_event().unwrap().name.as_str(), "given");

    let mut wrong = documents(&EVENTS.replace("state = 'missed'", "state")).business_events;
    assert!(wrong.remove(0).check(&declared.scope()).is_err());
}

#[test]
fn a_restricted_input_hides_what_is_derived_from_it() {
    let segment = "{segment: fans, expr: (SELECT metric(food) FROM purchase) > 0}";
    for (table, column, expected) in [
        (
            "products",
            "category",
            Some("amount refund net_amount quantity"),
        ),
        ("lines", "sku", Some("amount refund net_amount quantity")),
        ("lines", "back", Some("category quantity")),
        ("lines", "state", None),
    ] {
        let mut entry = documents(&[TABLES, EVENT, segment].join("---\n"));
        let schema = entry
            .tables
            .iter_mut()
            .find(|one| one.name.as_str() == table);
        schema.unwrap().sensitivity = vec![(Name::new(column).unwrap(), Sensitivity::Restricted)];
        let whole = Catalog::default()
            .preview(&entry, &BTreeMap::new())
            .unwrap()
            .after;
        let hidden = Lineage::of(&whole, &BTreeMap::new()).above(Label::of(Sensitivity::Internal));
        assert!(hidden.contains(&DataObject::Segment(Name::new("fans").unwrap())));
        let visible = whole.hiding(&hidden);
        assert!(visible.metrics.is_empty(), "{column}");
        let columns = visible
            .table_or_view_at("purchase", visible.applied)
            .map(|view| {
                Vec::from_iter(view.columns[6..].iter().map(|one| one.name.as_str())).join(" ")
            });
        assert_eq!(columns.as_deref(), expected, "{column}");
    }
}

#[test]
fn only_a_change_makes_a_version_and_it_invalidates_earlier_checks() {
    let catalog = applied(&[TABLES, EVENT, EVENT, &EVENT.replace("done,", "sent,")]);
    let version = |at| catalog.business_event_version("purchase", LogIndex(at));
    assert_eq!(
        [1, 3, 4].map(version),
        [None, Some(LogIndex(2)), Some(LogIndex(4))]
    );
    let mut late = documents("{segment: buyers, expr: EXISTS (SELECT 1 FROM purchase)}");
    late.checked = Some(LogIndex(3));
    assert!(catalog.preview(&late, &BTreeMap::new()).is_err());
    let clash = documents(&TABLES.replace("table: web", "table: purchase_occurrences"));
    assert!(catalog.preview(&clash, &BTreeMap::new()).is_err());
}

#[test]
fn thirty_days_are_today_and_the_29_local_days_before() {
    let zone = zone("Asia/Shanghai").unwrap();
    let midnight = |day| local_midnight(parse_date(day).unwrap(), zone).unwrap();
    let range = last_days(30, midnight("2026-12-31") + 1, zone).unwrap();
    assert_eq!(range, midnight("2026-12-02")..midnight("2027-01-01"));
}
