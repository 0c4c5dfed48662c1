//! Tests of orders with lines and totals, refunds of orders, `yields_to` and guests.

use super::*;
use crate::{
    AsOf,
    document::{Declarations, Document, ToDocument, parse_documents},
    schema::{Derivation, LineLink, Name, TableSchema},
    segment::{RowPlan, Scope, Warning, bind, parse},
    sql_summary::SqlSummary,
    sql_views::{declare_guest_views, declare_views, split_views},
};

const TABLES: &str = "
identifier: member
---
table: orders
kind: keyed
key: [order_id]
key_scope: table
time: at
identifiers: {member: who}
guests: {by: order_id}
columns: {order_id: int, at: date, state: text, paid: 'decimal(9,2)'}
---
table: items
key: [item_id]
parent: {table: orders, on: {order_id: order_id}}
columns: {item_id: int, order_id: int, sku: text, units: int, price: 'decimal(9,2)'}
---
table: web
kind: events
time: at
identifiers: {member: who}
columns: {at: date, id: text, state: text, paid: int}
---
{table: products, kind: reference, key: [sku], columns: {sku: text, category_id: int}}
---
{table: categories, kind: reference, key: [id], columns: {id: int, name: text}}
";

const EVENT: &str = "\
business_event: purchase
sources:
  - table: orders
    status: {value: state, counted: [paid], cancelled: [closed]}
    total: coalesce(paid, 0)
    lines:
      table: items
      amount: price * units
      lookups:
        - {table: products, on: {sku: sku}}
        - {table: categories, on: {products.category_id: id}}
      properties: {category: categories.name, one: 1}
";

const FLAT: &str = "\
business_event: purchase
sources:
  - table: web
    occurrence: id
    amount: paid
    status: {value: state, counted: [paid], cancelled: [closed]}
    refunds: {where: paid < 0}
";

const SECOND_SOURCE: &str = "  - {table: web, occurrence: id, total: paid, yields_to: orders}\n";

fn expanded(event: &str, read: &EventRead) -> Expansion {
    let declared = Declarations::of(&[TABLES, event]);
    let scope = declared.scope();
    expand(&scope.events[0], &scope, read).unwrap()
}

fn bound(event: &str, segment: &str) -> (RowPlan, Vec<Warning>) {
    let declared = Declarations::of(&[TABLES, event]);
    let expr = parse(segment).unwrap();
    let (plan, warnings) = bind(&expr, &declared.scope(), AsOf(0), "UTC").unwrap();
    (plan.rows, warnings)
}

fn names(table: &TableSchema) -> Vec<&str> {
    table.columns.iter().map(|one| one.name.as_str()).collect()
}

#[test]
fn a_mistake_in_an_order_is_reported_with_its_line() {
    for (right, wrong, line, problem) in [
        ("total: coalesce", "amount: coalesce", 5, "`lines.amount`"),
        ("coalesce(paid, 0)", "state", 5, "has type text"),
        ("total: coalesce(paid, 0)", "occurrence: state", 5, "key of"),
        ("total: coalesce(paid, 0)", "yields_to: app", 5, "`app`"),
        (
            "total: coalesce(paid, 0)",
            "yields_to: orders",
            5,
            "another",
        ),
        (
            "total: coalesce(paid, 0)",
            "refunds: {where: paid < 0}",
            5,
            "`refunds.table`",
        ),
        ("table: items", "table: web", 7, "not a child of `orders`"),
        ("table: items", "where: paid > 0", 10, "`sku`"),
        ("products.category_id", "web.id", 11, "`lookups`"),
        ("one: 1", "status: 1", 12, "another name"),
    ] {
        let text = EVENT.replace(right, wrong);
        let checked = Declarations::of(&[TABLES, &text]).check(&text, "e.yaml");
        let error = parse_documents(&text, "e.yaml").and(checked).unwrap_err();
        assert_eq!(error.faults[0].line, line, "{error}");
        assert!(error.faults[0].problem.contains(problem), "{error}");
    }
    let text = "business_event: purchase\nsources:\n  - {table: web, total: paid}";
    let checked = Declarations::of(&[TABLES, text]).check(text, "e.yaml");
    let fault = &checked.unwrap_err().faults[0];
    assert_eq!(fault.line, 3);
    assert!(fault.problem.contains("need `occurrence`"));
}

#[test]
fn an_order_source_is_written_as_it_was_read() {
    for text in [format!("{EVENT}{SECOND_SOURCE}").as_str(), FLAT] {
        let declared = Declarations::of(&[TABLES, text]);
        declared.check(text, "e.yaml").unwrap();
        let event = declared.scope().events[0].clone();
        let written = parse_documents(&event.to_document().to_yaml(), "").unwrap();
        assert_eq!(written, [Document::BusinessEvent(Box::new(event))]);
    }
}

#[test]
fn events_without_the_new_keys_expand_as_before() {
    let text = FLAT.replace("where: paid < 0", "column: paid");
    let read = EventRead::new(&["amount"], Lines::WithRefunds);
    assert_eq!(
        expanded(&text, &read).sql(),
        "SELECT \"oneid\", \"paid\" AS \"amount\" FROM \"web\" \
         WHERE ((\"state\" IN ('paid')) AND (\"at\" IS NOT NULL))"
    );
}

#[test]
fn lines_are_read_through_the_join_and_a_chain_of_lookups() {
    let read = EventRead::new(&["category", "one", "amount"], Lines::Counted);
    let expansion = expanded(EVENT, &read);
    let branch = &expansion.branches[0];
    assert_eq!(branch.columns["amount"].to_string(), "_amount");
    assert!(branch.columns["one"].to_string().contains("_is_adjustment"));
    assert_eq!(branch.occurrence, [Name::new("order_id").unwrap()]);
    assert!(expansion.sql().contains(
        "FROM \"_order0_purchase\" \
         LEFT JOIN \"products\" ON \"_order0_purchase\".\"_line_sku\" = \"products\".\"sku\" \
         LEFT JOIN \"categories\" ON \"products\".\"category_id\" = \"categories\".\"id\""
    ));
    let Some(Derivation::Lines(join)) = branch.table.derivation.as_deref() else {
        panic!("not a join");
    };
    assert_eq!(join.link, LineLink::Child);
    assert!(join.total().is_some() && join.amount().is_some() && join.refund().is_none());
    assert!(names(&branch.table).contains(&"_line_units"));

    let tea = "EXISTS (SELECT 1 FROM purchase WHERE category = 'tea')";
    let (plan, _) = bound(EVENT, tea);
    let through = Vec::from_iter(plan.sources[0].lookups.iter().map(|one| one.through));
    assert_eq!(through, [None, Some(0)]);
}

#[test]
fn a_read_of_orders_alone_omits_the_child() {
    let nullable = EVENT.replace("coalesce(paid, 0)", "paid");
    for (event, query, table) in [
        (EVENT, "metric(purchase.count) FROM purchase", "orders"),
        (EVENT, "sum(amount) FROM purchase", "orders"),
        (EVENT, "max(order_amount) FROM purchase", "orders"),
        (EVENT, "count(*) FROM purchase", "orders"),
        (EVENT, "count(ts) FROM purchase", "_order0_purchase"),
        (EVENT, "max(amount) FROM purchase", "_order0_purchase"),
        (EVENT, "sum(one) FROM purchase", "_order0_purchase"),
        (
            EVENT,
            "sum(amount) FROM purchase WHERE amount > 5",
            "_order0_purchase",
        ),
        (
            nullable.as_str(),
            "sum(amount) FROM purchase",
            "_order0_purchase",
        ),
    ] {
        let (plan, _) = bound(event, &format!("(SELECT {query}) > 1"));
        assert_eq!(plan.sources[0].table.name.as_str(), table, "{query}");
    }
}

#[test]
fn a_condition_on_a_timestamp_is_always_evaluated_by_the_join() {
    let tables = TABLES.replace("order_id: int, at: date", "order_id: int, at: timestamp");
    for (condition, table) in [
        ("at >= '2026-01-01 00:00:00'", "_order0_purchase"),
        ("at IS NOT NULL", "orders"),
    ] {
        let event = EVENT.replace("    total:", &format!("    where: {condition}\n    total:"));
        let declared = Declarations::of(&[&tables, &event]);
        let scope = declared.scope();
        let mut read = EventRead::new(&["amount"], Lines::Counted);
        read.grain = Grain::Orders;
        let expansion = expand(&scope.events[0], &scope, &read).unwrap();
        assert_eq!(expansion.branches[0].table.name.as_str(), table);
    }
}

#[test]
fn the_status_selects_an_orders_row_if_its_total_is_hidden() {
    let text = FLAT.replace("amount: paid", "total: paid");
    let text = text.replace("    refunds: {where: paid < 0}\n", "");
    let declared = Declarations::of(&[TABLES, &text]);
    let scope = declared.scope();
    let amount = Name::new("amount").unwrap();
    let hidden = crate::catalog::DataObject::Column(scope.events[0].name.clone(), amount);
    let event = scope.events[0].hiding(&[hidden].into());
    let table = &event.derived_tables(&scope).unwrap()[0];
    let Some(Derivation::Lines(join)) = table.derivation.as_deref() else {
        panic!("not a join");
    };
    assert!(join.total().is_some() && !event.has_amount());
    let read = &join.orders.rows.sources[0].columns;
    assert_eq!(
        Vec::from_iter(read.iter().map(|one| one.name.as_str())),
        ["state"]
    );
}

#[test]
fn a_total_is_grouped_unless_each_row_is_an_order() {
    for (source, is_derived) in [
        ("table: orders, occurrence: order_id", false),
        ("table: web, occurrence: id", true),
    ] {
        let text = format!("{{business_event: purchase, sources: [{{{source}, total: paid}}]}}");
        let read = EventRead::new(&["amount", "order_amount"], Lines::Counted);
        let branch = &expanded(&text, &read).branches[0];
        assert_eq!(branch.table.derivation.is_some(), is_derived, "{source}");
        assert_eq!(branch.rows.table, branch.table.name);
    }
}

#[test]
fn refunds_and_yielding_sources_look_up_their_orders() {
    let all = expanded(FLAT, &EventRead::new(&["class"], Lines::All));
    assert_eq!(all.branches[0].table.name.as_str(), "web");
    assert_eq!(all.branches[1].table.name.as_str(), "_refund0_purchase");
    let class = all.branches[1].columns["class"].to_string();
    assert!(class.contains(ORDER_NOT_COUNTED), "{class}");

    let text = format!("{EVENT}{SECOND_SOURCE}");
    let web = &expanded(&text, &EventRead::new(&[], Lines::Counted)).branches[1];
    let filter = web.rows.filter.as_ref().unwrap().to_string();
    assert!(filter.contains("NOT _other_present"), "{filter}");
    let Some(Derivation::Facts { rows, facts }) = web.table.derivation.as_deref() else {
        panic!("no facts");
    };
    assert!(names(rows).contains(&"_amount"));
    let other = &facts[0].orders.as_ref().unwrap().rows.sources[0].table;
    assert_eq!(other.name.as_str(), "orders");
}

#[test]
fn a_condition_on_a_lines_amount_points_to_the_orders() {
    for (condition, table, warns) in [
        ("amount > 500", "web", true),
        ("amount > 0", "web", false),
        ("order_amount > 500", "_order0_purchase", false),
    ] {
        let segment = format!("EXISTS (SELECT 1 FROM purchase WHERE {condition})");
        let (plan, warnings) = bound(FLAT, &segment);
        assert_eq!(plan.sources[0].table.name.as_str(), table);
        let is_warning = |one: &Warning| matches!(one, Warning::TestsLineAmount { .. });
        assert_eq!(warnings.iter().any(is_warning), warns, "{condition}");
    }
}

#[test]
fn a_segment_cannot_add_up_order_amounts() {
    let declared = Declarations::of(&[TABLES, FLAT]);
    for (value, is_rejected) in [
        ("avg(2 * coalesce(order_amount, 0))", true),
        ("sum(CASE WHEN amount > 5 THEN order_amount END)", true),
        ("sum(CASE WHEN order_amount > 5 THEN amount END)", false),
        ("sum(amount / order_amount)", false),
    ] {
        let expr = parse(&format!("(SELECT {value} FROM purchase) > 1")).unwrap();
        let error = bind(&expr, &declared.scope(), AsOf(0), "UTC").err();
        let is_sum = error.map(|error| error.diagnostic().id == "events_sums_order_amount");
        assert_eq!(is_sum, is_rejected.then_some(true), "{value}");
    }
}

#[test]
fn sql_cannot_add_up_order_amounts() {
    let declared = Declarations::of(&[TABLES, FLAT]);
    let scope = declared.scope();
    let summary = SqlSummary {
        tables: [Name::new("purchase").unwrap()].into(),
        sums_order_amount: true,
        ..SqlSummary::default()
    };
    let error = declare_views("SELECT 1", &summary, scope.events, &scope).unwrap_err();
    assert_eq!(error.diagnostic.id, "events_sums_order_amount");
    assert!(declare_views("SELECT 1", &summary, scope.events, &scope.at_level(8)).is_ok());
}

#[test]
fn only_ad_hoc_sql_reads_guests() {
    let declared = Declarations::of(&[TABLES, EVENT]);
    let scope = declared.scope();
    let summary = SqlSummary {
        tables: ["purchase", "items", "web"]
            .map(|name| Name::new(name).unwrap())
            .into(),
        reads_unnamed_columns: true,
        ..SqlSummary::default()
    };
    let ad_hoc = declare_guest_views("SELECT 1", &summary, scope.events, &scope).unwrap();
    let (views, query) = split_views(&ad_hoc.sql);
    assert_eq!(query, "SELECT 1");
    assert_eq!(Vec::from_iter(views.keys().copied()), ["items", "purchase"]);
    assert!(views["items"].ends_with("FROM \"_guests_items\""));
    assert!(views["purchase"].contains("FROM \"_guests__order0_purchase\""));
    assert!(!views["purchase"].contains("order_amount"));
    let of_tag = declare_views("SELECT 1", &summary, scope.events, &scope).unwrap();
    assert!(!of_tag.sql.contains("_guests_"));

    let changed = Declarations::of(&[TABLES, &EVENT.replace("price * units", "price")]);
    let after = declare_views("SELECT 1", &summary, changed.scope().events, &scope).unwrap();
    assert_ne!(after.sql, of_tag.sql);
}
