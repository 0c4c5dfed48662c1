//! Growth is compared without dividing, and has no value without a base.

use super::world::{World, bound, plan, refused};
use crate::{
    segment::scalar::{Input, contains_person},
    value::Value,
};

/// Whether the text holds for a person with that `age` and `order`.
fn holds(text: &str, age: Option<i128>, order: Option<i128>) -> bool {
    let plan = plan(text);
    let number = |value: Option<i128>| value.map_or(Value::Null, Value::Int);
    let value = |input| match input {
        Input::Tag(slot) if plan.tags[slot].name.as_str() == "age" => number(age),
        Input::Tag(_) => number(order),
        _ => Value::Null,
    };
    contains_person(&plan.root, &mut { value }).expect("computes")
}

#[test]
fn growth_is_decided_by_a_product() {
    // 2 / 3 truncates to 0.666666666, but the comparison uses the exact ratio, which is larger.
    assert!(holds("growth(age, order) > 0.666666666", Some(2), Some(3)));
    assert!(!holds("growth(age, order) = 0.666666666", Some(2), Some(3)));
    assert!(holds("growth(age, order) >= 1.2", Some(12), Some(10)));
    assert!(holds("1.2 <= growth(age, order)", Some(12), Some(10)));
    assert!(holds(
        "growth(age, order) BETWEEN 1.2 AND 1.2",
        Some(6),
        Some(5)
    ));
    assert!(holds("growth(age, order) IN (7, 1.2)", Some(6), Some(5)));
    assert!(holds("growth(age, order) NOT IN (7)", Some(6), Some(5)));
    assert!(!holds(
        "growth(age, order) NOT IN (7, NULL)",
        Some(6),
        Some(5)
    ));
}

#[test]
fn growth_without_a_base_is_null_or_infinite() {
    for (base, current) in [(Some(0), 5), (Some(-1), 5), (None, 5), (Some(0), 0)] {
        let current = Some(current);
        assert!(!holds("growth(age, order) > 0", current, base));
        assert!(!holds("growth(age, order) <= 0", current, base));
        assert!(holds("growth(age, order) IS NULL", current, base));
    }
    let infinite = |op: &str, current| {
        let text = format!("growth(age, order, on_zero => 'infinite') {op}");
        holds(&text, current, Some(0))
    };
    assert!(infinite("> 1000000", Some(5)) && infinite("<> 1", Some(5)));
    assert!(!infinite("< 1", Some(5)) && !infinite("= 1", Some(5)));
    assert!(infinite("NOT BETWEEN 1 AND 2", Some(5)));
    assert!(!infinite("> 0", Some(0)) && !infinite("> 0", None));
}

#[test]
fn growth_in_growth_is_refused_before_it_is_large() {
    let nested = |times| {
        let base = (0..times).fold("age".to_owned(), |base, _| format!("growth(order, {base})"));
        bound(&World::empty(), &format!("{base} > 1"))
    };
    assert!(nested(3).is_ok());
    // Fully expanded, it would have 2^60 parts.
    let error = nested(60).expect_err("too large").to_string();
    assert!(
        error.contains("too large") && error.contains("tags"),
        "{error}"
    );
    let list: Vec<String> = (0..9_000).map(|number| number.to_string()).collect();
    let long = "x".repeat(100_000);
    let text = format!(
        "growth(CASE WHEN nickname = '{long}' THEN 1 END, age) IN ({})",
        list.join(", ")
    );
    let error = bound(&World::empty(), &text)
        .expect_err("too large")
        .to_string();
    assert!(error.contains("too large"), "{error}");
}

#[test]
fn growth_meets_numbers() {
    refused(
        "growth(age, order) > growth(order, age)",
        &["two growth() calls cannot be compared"],
    );
    refused(
        "growth(age, order, on_zero => 'infinite') + 1 > 2",
        &["'infinite' cannot be used as a number", "compare it"],
    );
    refused(
        "growth(city, age) > 1",
        &["`city` has type text, but a number is required"],
    );
}
