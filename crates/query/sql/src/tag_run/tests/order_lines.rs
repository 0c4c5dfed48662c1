//! `aggregate` and `rfm` over order lines with refunds.

use tagma_core::document::{Document, parse_documents};
use tagma_core::schema::TagDefinition;

use crate::tag_run::{TagPart, TagSpec, check_tag};
use crate::test_world::{DAY, MARCH, World, block_on, chain, row};

/// The person, the order number (`qty`), the age in days, and the amount, negative for a refund.
const LINES: [(u32, Option<i64>, i64, i128); 11] = [
    // Two orders of 100 and 50; 30 of the first are refunded later.
    (1, Some(1), 40, 60),
    (1, Some(1), 40, 40),
    (1, Some(2), 20, 50),
    (1, Some(1), 1, -30),
    // One order of three lines, and a refund with its own number.
    (2, Some(3), 5, 10),
    (2, Some(3), 5, 10),
    (2, Some(3), 5, 10),
    (2, Some(4), 2, -5),
    // Two purchases without a number.
    (3, None, 9, 70),
    (3, None, 8, 20),
    // Only a refund.
    (4, Some(5), 3, -15),
];

/// The same lines with both conventions for refunds, each with its condition.
pub(super) fn worlds() -> [(World, &'static str); 2] {
    let world = |is_signed: bool| {
        let rows = (1..)
            .zip(LINES)
            .map(|(index, (person, order, age, amount))| {
                let amount = if is_signed { amount } else { amount.abs() };
                let is_refund = LINES[index as usize - 1].3 < 0;
                let mut line = row(person, index, if is_refund { "refund" } else { "pay" });
                // A condition that is NULL does not mark a refund.
                line.event = line.event.filter(|_| person != 3);
                (line.qty, line.at) = (order, Some(MARCH - age * DAY));
                (line.amount, line.price) = (Some(amount * 100), Some(amount as f64));
                line
            });
        let mut world = World::events(&rows.collect::<Vec<_>>());
        world.as_of = MARCH;
        world
    };
    [
        (world(true), "amount < 0"),
        (world(false), "event = 'refund'"),
    ]
}

fn tag(keys: &str) -> TagDefinition {
    match parse_documents(&format!("tag: t\n{keys}"), "f")
        .expect(keys)
        .pop()
    {
        Some(Document::Tag(tag)) => tag,
        other => panic!("{other:?}"),
    }
}

/// `person:value` for everyone who has a value.
fn values(world: &World, keys: &str) -> String {
    values_of(world, &tag(keys))
}

pub(super) fn values_of(world: &World, tag: &TagDefinition) -> String {
    let run = world.run(tag.kind, tag.executed_sql());
    let (values, _) = run.unwrap_or_else(|error| panic!("{}: {}", tag.sql, chain(&error)));
    let values = values
        .iter()
        .map(|(person, value)| format!("{person}:{}", value.to_text()));
    values.collect::<Vec<_>>().join(" ")
}

#[test]
fn aggregates_count_orders_and_subtract_refunds() {
    for (world, refunds) in worlds() {
        for (keys, expected) in [
            ("count", "1:3 2:3 3:2"),
            ("count, order: qty", "1:2 2:1 3:2"),
            ("count_days", "1:2 2:1 3:2"),
            ("count_distinct, column: qty", "1:2 2:1 3:0"),
            ("sum, column: amount", "1:120 2:25 3:90 4:-15"),
            ("sum, column: price", "1:120 2:25 3:90 4:-15"),
            ("avg, column: amount", "1:40 2:8 3:45"),
            ("avg, column: amount, order: qty", "1:60 2:25 3:45"),
            ("min, column: amount", "1:40 2:10 3:20"),
            ("min, column: price, order: qty", "1:50 2:30 3:20"),
            ("max, column: amount, order: qty", "1:70 2:30 3:70"),
        ] {
            let form = format!("{{table: events, refunds: {refunds}, function: {keys}}}");
            let found = values(&world, &format!("kind: int\naggregate: {form}"));
            assert_eq!(found, expected, "{form}");
        }
    }
}

#[test]
fn rfm_does_not_count_lines_or_refunds_as_purchases() {
    for (world, refunds) in worlds() {
        let classes = |keys: &str| {
            let form = "table: events, amount: amount, recency: 10, frequency: 2, monetary: 90, \
                        classes: [RFM, RM, FM, M, RF, R, F, none]";
            values(
                &world,
                &format!("rfm: {{{form}, refunds: {refunds}{keys}}}"),
            )
        };
        assert_eq!(classes(", order: qty"), "1:FM 2:R 3:RFM");
        assert_eq!(classes(", count: days"), "1:FM 2:R 3:RFM");
        assert_eq!(classes(""), "1:FM 2:RF 3:RFM");
    }
}

#[test]
fn a_net_sum_can_be_live_and_other_forms_keep_their_sql() {
    let [(world, _), _] = worlds();
    let tables = [world.tables[0].schema.as_ref().clone()];
    for keys in ["function: sum, column: amount", "function: count"] {
        let form = format!("aggregate: {{table: events, refunds: amount < 0, {keys}}}");
        let tag = tag(&format!("kind: decimal(18,2)\n{form}"));
        let spec = TagSpec {
            part: TagPart::Live,
            ..world.spec(tag.kind, &tag.sql)
        };
        let checked = block_on(check_tag(&world.runtime, &spec, &tables, Vec::new()));
        assert!(checked.expect(keys).live.is_some());
    }
    let buyers = "WITH buyers AS (\n  SELECT oneid, days_between(max(ts), now()) AS r, count(*) AS \
                  f,\n    coalesce(sum(\"a\"), 0) AS m\n  FROM \"t\"\n  WHERE ts <= now()\n  GROUP \
                  BY oneid\n)\n";
    assert!(tag("rfm: {table: t, amount: a}").sql.starts_with(buyers));
}
