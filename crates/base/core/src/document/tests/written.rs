//! A definition that is written as YAML or JSON reads back as the same definition.

use proptest::prelude::*;
use serde_json::json;

use super::*;

const MORE: &str = "
table: orders
kind: keyed
key: [id]
version: at
event: status
identifiers: {phone: mobile}
add_columns: true
columns: {status: text, amount: 'decimal(12,2)'}
patterns: {status: '[a-z]{2,}'}
sensitivity: {amount: sensitive}
display_names: {mobile: 'No. #1'}
display: {zh: 订单}
column_display: {amount: {zh: 金额, en: 'Amount, net'}}
event_display: {'null': {en: 'no'}}
---
tag: layers
kind: set
history: 3
on_missing: keep_last
schedule: '0 3 * * *'
rules:
  - {when: \"a > 1\\n  AND b\", value: [x, '1.0']}
tests:
  - {accepted: [x, '1.0']}
  - {coverage: {min: 0, max: 0.5}}
  - {rows: {max: 9}}
  - {drift: {psi_max: 0.2}}
---
tag: total
live: true
aggregate: {table: orders, event: [a, b], where: amount > 1, function: sum, column: amount}
tests: [{range: {min: -1.5}}]
---
tag: classes
rfm: {table: orders, amount: amount, count: days, recency: 1.50, frequency: p5, non_buyers: '0'}
---
tag: of_lines
rfm: {table: orders, amount: amount, order: number, refunds: amount < 0}
---
tag: basket
aggregate: {table: orders, function: avg, column: amount, order: number, refunds: amount < 0}
---
tag: tail
kind: text
dialect: mysql
sql: SELECT oneid, substr(status, -4) AS value FROM orders
---
template: card
when: a > 1
sections: [{heading: Basics, tags: [a], segments: [b]}, {heading: Rows, tables: [orders]}]
---
view: back
retention:
  {first: EXISTS (SELECT 1 FROM a), again: EXISTS (SELECT 1 FROM b), period: day, periods: 2}
---
view: sundays
retention: {first: EXISTS (SELECT 1 FROM a), period: week, periods: 2, week_start: sunday}
---
view: new_and_returning
events: {metrics: purchase.sales, period: week, week_start: sunday, split_buyers: true}
";

/// A regular expression for short strings of the characters that YAML treats specially.
const TEXTS: &str = "[a-c'\"\\\\:#,|>%*&!?\\[\\]{} \n\r\t\u{0}\u{85}\u{a0}\u{2028}😀-]{0,9}";

fn written(document: &Document) -> Option<Node> {
    match document {
        Document::Identifier(_)
        | Document::Channel(_)
        | Document::Campaign(_)
        | Document::Policy(_)
        | Document::Message(_)
        | Document::Slot(_)
        | Document::Connector(_) => None,
        Document::Table(table) => Some(table.to_document()),
        Document::Tag(tag) => Some(tag.to_document()),
        Document::Segment(segment) => Some(segment.to_document()),
        Document::Template(template) => Some(template.to_document()),
        Document::BusinessEvent(event) => Some(event.to_document()),
        Document::Metric(metric) => Some(metric.to_document()),
        Document::View(view) => Some(view.to_document()),
        Document::Export(export) => Some(export.to_document()),
    }
}

fn assert_reads_back(document: Document) {
    let Some(node) = written(&document) else {
        return;
    };
    // The columns of a table have an order, which a JSON object does not keep.
    if !matches!(document, Document::Table(_)) {
        let json = serde_json::from_str(&node.to_json()).expect("JSON");
        assert_eq!(parse_json_document(json, &[]).as_ref(), Ok(&document));
    }
    let yaml = node.to_yaml();
    assert_eq!(
        parse_documents(&yaml, "a.yaml"),
        Ok(vec![document]),
        "{yaml}"
    );
}

#[test]
fn every_kind_of_document_reads_back() {
    for text in [GOOD, MORE] {
        let documents = parse_documents(text, "a.yaml").expect("valid");
        documents.into_iter().for_each(assert_reads_back);
    }
}

proptest! {
    #[test]
    fn any_text_reads_back(text in TEXTS) {
        let view = json!({
            "view": "v", "sql": text, "description": text, "options": {text.clone(): text},
        });
        assert_reads_back(parse_json_document(view, &[]).expect("valid"));
    }
}
