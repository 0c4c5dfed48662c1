//! Binding row subqueries: their columns, their types, and which conditions are evaluated first.

use super::world::{NOW, World, plan, refused};
use crate::{
    segment::{Node, NodeKind, RowFigure, RowQuery, bind_many, conjuncts, parse},
    value::ValueType,
};

#[track_caller]
fn query(text: &str) -> RowQuery {
    let mut rows = plan(text).rows;
    assert_eq!(rows.queries.len(), 1, "{text}");
    rows.queries.remove(0)
}

fn answer(select: &str, table: &str) -> ValueType {
    query(&format!("(SELECT {select} FROM {table}) IS NULL")).value_type
}

#[test]
fn answers_have_the_type_of_their_aggregate() {
    assert_eq!(answer("count(*)", "events"), ValueType::Int);
    assert_eq!(answer("count(DISTINCT sku)", "events"), ValueType::Int);
    assert_eq!(answer("sum(qty)", "events"), ValueType::Int);
    assert_eq!(answer("sum(amount * 0.5)", "events"), ValueType::Decimal(3));
    assert_eq!(answer("sum(price)", "events"), ValueType::Decimal(9));
    assert_eq!(answer("avg(qty)", "events"), ValueType::Decimal(6));
    assert_eq!(answer("avg(amount)", "events"), ValueType::Decimal(6));
    assert_eq!(answer("avg(price)", "events"), ValueType::Decimal(13));
    assert_eq!(answer("min(sku)", "events"), ValueType::Text);
    assert_eq!(answer("max(ts)", "events"), ValueType::Timestamp);
    assert_eq!(answer("max(day)", "orders"), ValueType::Date);
    assert_eq!(answer("last(paid)", "events"), ValueType::Bool);
    assert_eq!(
        query("EXISTS (SELECT 1 FROM profile)").figure,
        RowFigure::Exists
    );
}

#[test]
fn time_and_event_are_readable_by_two_names() {
    let plan = plan("EXISTS (SELECT 1 FROM events WHERE event = 'a' AND action = 'a' AND ts > at)");
    let columns = &plan.rows.sources[0].columns;
    let names: Vec<&str> = columns.iter().map(|column| column.name.as_str()).collect();
    assert_eq!(names, ["action", "at"]);
    // A date as `ts` is its midnight in the table's zone, or else in the expression's.
    let orders = query("(SELECT max(ts) FROM orders) > now()");
    assert_eq!(orders.value_type, ValueType::Timestamp);
    let RowFigure::Aggregate(_, Some(Node { kind, .. })) = orders.figure else {
        panic!("no argument");
    };
    std::assert_matches!(kind, NodeKind::LocalMidnight { zone, .. } if zone == "Asia/Shanghai");
}

#[test]
fn times_in_subqueries_are_local_to_the_segment_whatever_zone_the_table_has() {
    let asked = |condition: &str| {
        let query = query(&format!("EXISTS (SELECT 1 FROM abroad WHERE {condition})"));
        (query.tests, query.checks)
    };
    // The segment's zone is Shanghai, and the table's is New York.
    let instant = asked("ts >= TIMESTAMP '2024-05-17 10:00:00+08:00'");
    assert_eq!(asked("ts >= TIMESTAMP '2024-05-17 10:00:00'"), instant);
    assert_eq!(asked("ts >= '2024-05-17 10:00:00'"), instant);
    assert_eq!(
        asked("ts >= DATE '2024-05-17'"),
        asked("ts >= TIMESTAMP '2024-05-16 16:00:00Z'")
    );
}

#[test]
fn conditions_without_errors_come_first() {
    let query = query(
        "EXISTS (SELECT 1 FROM events WHERE qty * 2 > 3 AND event = 'pay' AND price > 1 \
         AND ts >= now() - INTERVAL '30 days' AND (sku IS NULL OR lower(sku) LIKE 'a%') AND TRUE)",
    );
    assert_eq!((query.tests.len(), query.checks.len()), (3, 2));
}

#[test]
fn questions_over_one_table_share_their_source() {
    let text = "(SELECT count(*) FROM events) > 1 AND (SELECT sum(qty) FROM events) > 2 \
                AND (SELECT count(*) FROM events) < 9 AND EXISTS (SELECT 1 FROM orders)";
    let tree = parse(text).expect("fits");
    let bound = bind_many(&conjuncts(&tree), &World::empty(), NOW, "UTC").expect("binds");
    assert_eq!((bound.rows.sources.len(), bound.rows.queries.len()), (2, 3));
    let joined = "(SELECT sum(products.price) FROM events \
                  JOIN products ON events.sku = products.sku \
                  WHERE brand = 'a' AND amount > 1) > 1";
    let source = &plan(joined).rows.sources[0];
    let joined: Vec<bool> = source.columns.iter().map(|column| column.joined).collect();
    assert_eq!(joined, [true, false, true]);
}

#[test]
fn names_are_looked_for_in_the_tables_only() {
    refused(
        "EXISTS (SELECT 1 FROM evnts)",
        &["table `evnts` does not exist", "did you mean `events`?"],
    );
    refused(
        "EXISTS (SELECT 1 FROM events WHERE amuont > 1)",
        &[
            "column `amuont` does not exist in `events`",
            "did you mean `amount`?",
        ],
    );
    refused(
        "EXISTS (SELECT 1 FROM events WHERE gender = 'f')",
        &["it is a tag, which a subquery cannot read"],
    );
    refused(
        "EXISTS (SELECT 1 FROM events WHERE orders.amount > 1)",
        &["unknown table qualifier"],
    );
    refused(
        "EXISTS (SELECT 1 FROM events JOIN products ON events.sku = products.sku WHERE price > 1)",
        &["is ambiguous", "as in events.price"],
    );
    refused(
        "EXISTS (SELECT 1 FROM products)",
        &["reference table", "JOIN it"],
    );
    refused(
        "EXISTS (SELECT 1 FROM events JOIN orders ON events.sku = orders.id)",
        &["`orders` is not a reference table"],
    );
    refused(
        "EXISTS (SELECT 1 FROM events JOIN products ON events.sku = products.brand)",
        &["does not match the key of `products`", "sku"],
    );
    refused(
        "EXISTS (SELECT 1 FROM events JOIN products ON events.qty = products.sku)",
        &["`qty` has type int but `sku` has type text"],
    );
}

#[test]
fn aggregates_take_what_they_can_compute() {
    refused(
        "(SELECT sum(sku) FROM events) > 1",
        &["`sku` has type text, but a number is required"],
    );
    refused(
        "(SELECT max(paid) FROM events)",
        &["boolean values cannot be ordered", "use EXISTS"],
    );
    refused(
        "(SELECT last(level) FROM profile) > 1",
        &["`profile` has no time column, which last() requires"],
    );
    refused(
        "(SELECT count(*) FROM events)",
        &["expected a condition but found type int"],
    );
}

#[test]
fn rows_in_order_have_conditions_of_their_own() {
    let text =
        "sequence('(?1)(?2)', events, event = 'a' AND qty + 1 > 2, price > 1, where => paid)";
    let query = query(text);
    assert_eq!((query.value_type, query.tests.len()), (ValueType::Bool, 1));
    let RowFigure::Sequence(_, conditions) = query.figure else {
        panic!("no sequence");
    };
    let parts = conditions
        .iter()
        .map(|one| (one.tests.len(), one.checks.len()));
    assert_eq!(parts.collect::<Vec<_>>(), [(1, 1), (0, 1)]);
    // The table is read once, and the funnel is computed once for both comparisons.
    let text = "funnel_step(60, events, event = 'a', event = 'b') >= 1 AND \
                funnel_step(60, events, event = 'a', event = 'b') < 2 AND \
                EXISTS (SELECT 1 FROM events)";
    let plan = plan(text);
    assert_eq!((plan.rows.sources.len(), plan.rows.queries.len()), (1, 2));
    assert_eq!(plan.rows.queries[0].value_type, ValueType::Int);
}

#[test]
fn rows_without_a_time_have_no_order() {
    let no_time = ["`profile` has no time", "table convert profile --time"];
    refused("sequence('(?1)', profile, level = 1)", &no_time);
    refused("funnel_step(60, profile, level = 1) > 0", &no_time);
    refused(
        "sequence('(?1)', products, brand = 'a')",
        &["from reference table"],
    );
    refused(
        "sequence('(?1)', events, gender = 'f')",
        &["column `gender` does not exist", "it is a tag"],
    );
    refused(
        "sequence('(?1)', events, qty)",
        &["expected a condition but found"],
    );
}
