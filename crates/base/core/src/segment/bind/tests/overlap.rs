//! Which funnels have consecutive steps that one row can satisfy.

use super::world::{World, plan};
use crate::{
    meanings::{MeaningChange, changes_of_expr},
    segment::parse,
};

#[track_caller]
fn overlaps(arguments: &str) -> bool {
    let text = format!("funnel_step(60, events, {arguments}) >= 2");
    plan(&text);
    let tree = parse(&text).expect("it was bound");
    changes_of_expr(&tree, &World::empty(), "UTC").contains(&MeaningChange::FunnelOnce)
}

#[test]
fn steps_that_exclude_each_other_do_not_overlap() {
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
        assert!(!overlaps(&format!("{a}, {b}")), "{a}, {b}");
        assert!(!overlaps(&format!("{b}, {a}")), "{b}, {a}");
    }
}

#[test]
fn steps_that_one_row_can_satisfy_overlap() {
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
        assert!(overlaps(&format!("{a}, {b}")), "{a}, {b}");
        assert!(overlaps(&format!("{b}, {a}")), "{b}, {a}");
    }
}

#[test]
fn only_consecutive_steps_and_permissive_modes_matter() {
    assert!(!overlaps("qty = 1, qty = 2, qty = 1"));
    assert!(overlaps("qty = 1, qty = 1, qty = 2, qty = 2"));
    assert!(overlaps("paid, paid, mode => 'strict_order'"));
    assert!(!overlaps("paid, paid, mode => 'once'"));
    assert!(!overlaps("paid, paid, mode => 'strict_increase'"));
}
