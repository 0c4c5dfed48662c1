//! The plans of subqueries over business events.

use super::world::{NOW, World};
use crate::{
    business_event::{BusinessEvent, Definitions, EventKind, EventSource, parse_expression},
    schema::{Name, TableSchema},
    segment::{RowPlan, Scope, bind, bind_each, parse},
};

fn purchase(tables: &[&str], filter: &str) -> [BusinessEvent; 1] {
    let name = |text: &str| Name::new(text).expect("a name");
    let sources = tables.iter().map(|table| EventSource {
        filter: parse_expression(filter).ok(),
        amount: parse_expression("amount").ok(),
        ..EventSource::new(name(table))
    });
    [BusinessEvent::new(
        name("purchase"),
        EventKind::Purchase,
        sources.collect(),
    )]
}

fn tables() -> [TableSchema; 2] {
    ["events", "orders"].map(|name| World::empty().table(name).expect("a table"))
}

fn plan(events: &[BusinessEvent], text: &str) -> RowPlan {
    let scope = Definitions {
        tables: &tables(),
        events,
        metrics: &[],
    };
    let bound = bind(&parse(text).expect("a segment"), &scope, NOW, "UTC");
    bound.expect("a plan").0.rows
}

#[test]
fn one_source_has_the_plan_of_the_condition_written_by_hand() {
    let events = purchase(&["events"], "action = 'pay'");
    for (start, end) in [("EXISTS (SELECT 1", ")"), ("(SELECT sum(amount)", ") > 9")] {
        let found = plan(
            &events,
            &format!("{start} FROM purchase WHERE amount > 5{end}"),
        );
        let filter = "amount > 5 AND action = 'pay' AND ts IS NOT NULL";
        let mut expected = plan(&events, &format!("{start} FROM events WHERE {filter}{end}"));
        expected.queries[0].text = found.queries[0].text.clone();
        expected.events.insert(events[0].name.clone());
        assert_eq!(found.amounts.len(), start.matches("sum").count());
        expected.amounts.clone_from(&found.amounts);
        assert_eq!(found, expected);
    }
}

#[test]
fn a_condition_removes_other_sources_and_bounds_a_date_column() {
    let events = purchase(&["events", "orders"], "amount > 0");
    let all = plan(&events, "EXISTS (SELECT 1 FROM purchase)");
    assert_eq!(all.parts(0).len(), 2);
    let one = plan(
        &events,
        "EXISTS (SELECT 1 FROM purchase WHERE source = 'orders' AND ts < now())",
    );
    assert_eq!(one.queries.len(), 1);
    assert!(one.sources[one.queries[0].source].has_only_dates());
    assert!(one.queries[0].checks.is_empty());
}

#[test]
fn only_equal_definitions_share_a_result() {
    let tables = tables();
    let definitions = ["qty > 1", "qty > 2"].map(|filter| purchase(&["events"], filter));
    let [before, after] = definitions.each_ref().map(|events| Definitions {
        tables: &tables,
        events,
        metrics: &[],
    });
    let expr = parse("EXISTS (SELECT 1 FROM purchase)").expect("a segment");
    let exprs = [&before, &after, &before].map(|scope| (&expr, scope as &dyn Scope));
    let sets = bind_each(&exprs, NOW, "UTC").expect("a plan").predicates;
    assert_ne!(sets[0], sets[1]);
    assert_eq!(sets[0], sets[2]);
}
