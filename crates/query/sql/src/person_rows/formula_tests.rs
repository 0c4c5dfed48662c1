//! Formulas on columns against the same nodes row by row.

use tagma_blocks::{Column, Numbers};
use tagma_core::Value;
use tagma_core::schema::TableKind;
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{Node, RowFigure};

use super::cells::cell_of;
use super::formula::encoded;
use super::references::References;
use super::row_exprs::RowExprs;
use super::tests::plan;
use crate::test_world::{DAY, MARCH, Row, World, batch, row, table};

/// They have a value for every row, so that they are computed a column at a time.
const CERTAIN: [&str; 34] = [
    "amount * qty + price",
    "coalesce(amount, 0) - coalesce(qty, amount, NULL)",
    "CASE WHEN amount < qty THEN 0 - amount WHEN event = 'pay' THEN qty END",
    "CASE WHEN qty IS NULL OR amount > 0 AND qty > 0 THEN 1.5 ELSE amount END",
    "CASE WHEN amount <> 0 THEN qty WHEN qty >= 2 THEN 1 END",
    "CASE WHEN qty > 0 THEN event ELSE 'none' END",
    "qty * 9223372036854775807 * 2",
    "qty + 9223372036854775807",
    "qty - 9223372036854775807",
    "amount / qty",
    "qty / amount",
    "lower(event)",
    "event = 'pay'",
    "event < 'pay'",
    "event NOT IN ('pay', 'cart')",
    "event IN ('pay', NULL)",
    "event NOT LIKE '%ay'",
    "prefix(event, 'Vi')",
    "contains(event, 'a')",
    "event LIKE 'p%' OR lower(event) = 'view'",
    "qty IN (2, 2.5, NULL)",
    "amount NOT IN (0, 19.99)",
    "amount NOT BETWEEN qty AND 19.985",
    "(qty > 0) = FALSE",
    "ts < TIMESTAMP '2026-03-08 12:00:00'",
    "ts >= TIMESTAMP '2026-03-08 12:00:00'",
    "ts <> TIMESTAMP '2026-03-01 00:00:00'",
    "hour(ts)",
    "day_of_week(ts) + month(ts)",
    "date_trunc('week', ts)",
    "date_trunc('day', ts)",
    "date_trunc('hour', ts)",
    "days_between(ts, now())",
    "ts + INTERVAL '1 month'",
];

/// They overflow where `qty` is -3, or would if it took the branch.
const FALLIBLE: [(&str, bool); 2] = [
    ("qty * 40000000000000000000000000000000000000", true),
    (
        "CASE WHEN qty > 0 THEN qty * 40000000000000000000000000000000000000 END",
        false,
    ),
];

fn lines() -> Vec<Row> {
    let mut rows = Vec::new();
    for amount in [None, Some(-250), Some(0), Some(1_999)] {
        for qty in [None, Some(-3), Some(2)] {
            for event in [None, Some("pay"), Some("View")] {
                let number = rows.len() as i64;
                rows.push(Row {
                    amount,
                    qty,
                    event,
                    price: Some(0.1),
                    at: (number % 7 != 3).then_some(MARCH + number * DAY / 24 * 23),
                    ..row(0, number as u64 + 1, "pay")
                });
            }
        }
    }
    rows
}

fn value(column: &Column, row: usize, node: &Node) -> Value {
    cell_of(column, row)
        .expect("a value")
        .value(node.value_type)
}

#[test]
fn columns_have_the_values_and_the_errors_of_single_rows() {
    let mut schema = table("lines", TableKind::Events);
    schema.timezone = Some("America/New_York".into());
    let rows = lines();
    let stored = batch(&schema, &rows);
    let mut world = World::new();
    world.add(schema, 1_000, &rows, &[]);
    let certain = CERTAIN.map(|text| (text, None));
    let fallible = FALLIBLE.map(|(text, fails)| (text, Some(fails)));
    for (text, fails) in certain.into_iter().chain(fallible) {
        let plan = plan(&world, &format!("(SELECT count({text}) FROM lines) > 0")).rows;
        let RowFigure::Aggregate(_, Some(node)) = &plan.queries[0].figure else {
            panic!("{text} is an argument");
        };
        let mut exprs = RowExprs::new(&plan.sources[0], &References::default());
        let formula = exprs.formula(node).expect("a formula");
        let frame = exprs.frame(Numbers::constant(0, rows.len()), Some(&stored));
        let frame = frame.expect("columns");
        assert_eq!(
            formula.expr.evaluate(&frame).is_err(),
            fails.is_some(),
            "{text}"
        );
        let mut errors: Vec<Option<EvalError>> = vec![None; rows.len()];
        let found = formula.evaluate(&frame, &mut |row, error| errors[row] = Some(error));
        let found = found.expect("values");
        assert_eq!(
            errors.iter().any(Option::is_some),
            fails == Some(true),
            "{text}"
        );
        let columns = formula
            .columns
            .iter()
            .map(|own| encoded(own.evaluate(&frame)?));
        let columns = columns.collect::<Result<Vec<_>, _>>().expect("columns");
        for (row, error) in errors.into_iter().enumerate() {
            let found = error.map_or_else(|| Ok(value(&found, row, node)), Err);
            assert_eq!(
                found,
                formula.scalar.value(&columns, row),
                "{text}, row {row}"
            );
        }
    }
}
