//! The warnings about funnel steps that one row can fill.

use super::world::{NOW, World};
use crate::segment::{RowScope, Scope, Warning, bind_many, bind_within, parse};

/// The steps of a funnel with these arguments that overlap with the following step.
#[track_caller]
fn overlapping(arguments: &str) -> Vec<usize> {
    let text = format!("funnel_step(60, events, {arguments}) >= 2");
    let tree = parse(&text).unwrap_or_else(|error| panic!("{text}: {error}"));
    let bound = bind_many(&[&tree], &World::empty(), NOW, "UTC");
    let bound = bound.unwrap_or_else(|error| panic!("{text}: {error}"));
    match bound.warnings.as_slice() {
        [] => Vec::new(),
        [Warning::OverlappingSteps { steps, .. }] => steps.clone(),
        other => panic!("{text}: {other:?}"),
    }
}

#[test]
fn steps_that_exclude_each_other_have_no_warning() {
    for (a, b) in [
        ("event = 'view'", "event = 'pay'"),
        ("'view' = action", "event = 'pay'"),
        ("event = 'view' AND qty > 1", "qty > 1 AND event = 'pay'"),
        ("event IN ('view', 'cart')", "event IN ('pay', 'refund')"),
        ("event = 'view'", "event <> 'view'"),
        ("event = 'view'", "'view' <> event"),
        ("event = 'view'", "NOT event IN ('view', 'cart')"),
        ("event = 'view'", "event LIKE '%pay%'"),
        ("event LIKE 'view%'", "prefix(event, 'pay')"),
        ("lower(event) = 'view'", "lower(event) = 'pay'"),
        ("event = 'a' OR qty = 1", "event = 'b' AND qty = 2"),
        ("sku IS NULL", "sku IS NOT NULL"),
        ("sku IS NULL", "sku <> 'a'"),
        ("paid", "NOT paid"),
        ("paid", "paid = FALSE"),
        ("amount < 100", "amount >= 100.0"),
        ("amount BETWEEN 1 AND 9", "amount BETWEEN 9.5 AND 20"),
        ("amount = 5", "amount > 5.0"),
        ("ts < today()", "ts >= today()"),
        ("month(ts) = 1", "month(ts) IN (2, 3)"),
    ] {
        assert!(overlapping(&format!("{a}, {b}")).is_empty(), "{a}, {b}");
        assert!(overlapping(&format!("{b}, {a}")).is_empty(), "{b}, {a}");
    }
}

#[test]
fn steps_that_one_row_can_satisfy_have_a_warning() {
    for (a, b) in [
        ("event = 'pay'", "action = 'pay'"),
        ("event = 'pay'", "event = 'pay' AND amount > 100"),
        ("event = 'pay'", "sku = 'a'"),
        ("event = 'pay'", "event <> sku"),
        ("event = 'pay'", "TRUE"),
        ("event = 'PAY'", "lower(event) = 'pay'"),
        ("event IN ('view', 'pay')", "event IN ('pay', 'refund')"),
        ("event = 'view' OR qty = 1", "event = 'pay'"),
        ("event <> 'view'", "event <> 'pay'"),
        ("event LIKE 'p_y%'", "prefix(event, 'pay')"),
        ("event NOT LIKE 'view%'", "prefix(event, 'pay')"),
        ("sku IS NULL", "coalesce(sku, 'a') = 'a'"),
        ("paid", "paid"),
        ("amount <= 100", "amount >= 100.0"),
        ("amount IN (5, 6)", "amount IN (5.0, 7)"),
        ("amount < 100", "qty > 100"),
        ("amount NOT BETWEEN 1 AND 9", "amount > 20"),
    ] {
        assert_eq!(overlapping(&format!("{a}, {b}")), [1], "{a}, {b}");
        assert_eq!(overlapping(&format!("{b}, {a}")), [1], "{b}, {a}");
    }
}

#[test]
fn only_consecutive_steps_and_permissive_modes_matter() {
    assert!(overlapping("qty = 1, qty = 2, qty = 1").is_empty());
    assert_eq!(overlapping("qty = 1, qty = 1, qty = 2, qty = 2"), [1, 3]);
    assert_eq!(overlapping("paid, paid, mode => 'strict_order'"), [1]);
    assert!(overlapping("paid, paid, mode => 'once'").is_empty());
    assert!(overlapping("paid, paid, mode => 'strict_increase'").is_empty());
}

#[test]
fn a_row_scope_causes_no_warning() {
    let world = World::empty();
    let expr = parse("funnel_step(60, events, paid, paid) = 2").expect("valid");
    let row_scope = RowScope {
        expr: &expr,
        names: &world,
        as_of: NOW,
        zone: "UTC",
    };
    let query = parse("is_vip").expect("valid");
    let exprs = [(&query, &world as &dyn Scope)];
    let bound = bind_within(&exprs, Some(&row_scope), NOW, "UTC").expect("valid");
    assert!(bound.warnings.is_empty());
}
