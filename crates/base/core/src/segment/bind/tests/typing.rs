//! Type checking: which types are compatible, and the error messages for those that are not.

use super::world::{plan, refused};
use crate::{
    segment::{Node, NodeKind, Predicate},
    value::{Value, ValueType},
};

#[track_caller]
fn leaf(text: &str) -> Node {
    match plan(text).root {
        Predicate::Leaf(node) => node,
        other => panic!("{text}: {other:?}"),
    }
}

#[track_caller]
fn right(text: &str) -> Node {
    match leaf(text).kind {
        NodeKind::Compare { right, .. } => *right,
        other => panic!("{text}: {other:?}"),
    }
}

#[track_caller]
fn left(text: &str) -> Node {
    match leaf(text).kind {
        NodeKind::Compare { left, .. } => *left,
        other => panic!("{text}: {other:?}"),
    }
}

#[track_caller]
fn list(text: &str) -> Vec<Value> {
    match leaf(text).kind {
        NodeKind::In { list, .. } => list,
        other => panic!("{text}: {other:?}"),
    }
}

fn day(days: i32) -> NodeKind {
    NodeKind::Literal(Value::Date(days))
}

fn instant(micros: i64) -> NodeKind {
    NodeKind::Literal(Value::Timestamp(micros))
}

#[test]
fn text_takes_the_type_of_what_it_meets() {
    assert_eq!(right("birthday = '1970-01-02'").kind, day(1));
    // Shanghai is eight hours ahead.
    assert_eq!(
        right("last_order >= '1970-01-01'").kind,
        instant(-28_800_000_000)
    );
    assert_eq!(right("last_order > '1970-01-01 08:00'").kind, instant(0));
    assert_eq!(
        right("last_order > '1970-01-01T00:00:01Z'").kind,
        instant(1_000_000)
    );
    let text = NodeKind::Literal(Value::Text("1970-01-01".to_owned()));
    assert_eq!(right("city = '1970-01-01'").kind, text);
    assert_eq!(left("'1970-01-02' = birthday").kind, day(1));
    let Predicate::Leaf(node) = plan("COALESCE(birthday, '1970-01-02') > '1970-01-03'").root else {
        panic!("no leaf");
    };
    let NodeKind::Compare { left, right, .. } = node.kind else {
        panic!("no comparison");
    };
    assert_eq!((left.value_type, right.kind), (ValueType::Date, day(2)));
    let case = left_of_case("CASE WHEN is_vip THEN '1970-01-02' END = birthday");
    assert_eq!(case, ValueType::Date);
    assert_eq!(
        list("birthday IN ('1970-01-03', '1970-01-02', '1970-01-02')").len(),
        2
    );
}

fn left_of_case(text: &str) -> ValueType {
    left(text).value_type
}

#[test]
fn dates_that_meet_timestamps_are_local_midnights() {
    let lifted = left("birthday < last_order");
    assert_eq!(lifted.value_type, ValueType::Timestamp);
    std::assert_matches!(
        &lifted.kind,
        NodeKind::LocalMidnight { zone, .. } if zone == "Asia/Shanghai"
    );
    assert_eq!(
        right("last_order < DATE '1970-01-01'").kind,
        instant(-28_800_000_000)
    );
    let NodeKind::In { value, list, .. } =
        leaf("date_trunc('day', last_order) IN (DATE '1970-01-01', TIMESTAMP '1970-01-01 08:00')")
            .kind
    else {
        panic!("no list");
    };
    assert_eq!(value.value_type, ValueType::Timestamp);
    assert_eq!(
        list,
        [Value::Timestamp(-28_800_000_000), Value::Timestamp(0)]
    );
    let case = left("CASE WHEN is_vip THEN birthday ELSE last_order END > now()");
    assert_eq!(case.value_type, ValueType::Timestamp);
}

#[test]
fn numbers_have_the_scale_of_their_operation() {
    let scale = |text: &str| left(&format!("{text} > 0")).value_type;
    assert_eq!(scale("age + 1"), ValueType::Int);
    assert_eq!(scale("age + 1.25"), ValueType::Decimal(2));
    assert_eq!(scale("ltv * 1.5"), ValueType::Decimal(3));
    assert_eq!(scale("age * 2"), ValueType::Int);
    assert_eq!(scale("age / 2"), ValueType::Decimal(9));
    assert_eq!(scale("COALESCE(age, ltv)"), ValueType::Decimal(2));
    assert_eq!(
        scale("CASE WHEN is_vip THEN 1 ELSE 0.5 END"),
        ValueType::Decimal(1)
    );
    assert_eq!(scale("days_between(birthday, now())"), ValueType::Int);
    // A constant expression is folded.
    assert_eq!(right("age > 2 * 3").kind, NodeKind::Literal(Value::Int(6)));
    // A constant expression that overflows stays unfolded, so that it fails only if it is
    // evaluated.
    let big = "9".repeat(38);
    std::assert_matches!(
        right(&format!("age > {big} * 10")).kind,
        NodeKind::Arithmetic { .. }
    );
}

#[test]
fn lists_of_numbers_have_the_type_of_their_value() {
    let decimal = |unscaled| Value::Decimal { unscaled, scale: 2 };
    assert_eq!(
        list("ltv IN (3, 1.5, 1.50, 0.001)"),
        [decimal(150), decimal(300)]
    );
    assert_eq!(list("age IN (2, 1.0, 1.5)"), [Value::Int(1), Value::Int(2)]);
    // No item fits the type, so the list is kept instead of becoming empty.
    assert_eq!(
        list("age NOT IN (1.5)"),
        [Value::Decimal {
            unscaled: 15,
            scale: 1
        }]
    );
    assert_eq!(list("age IN (2, NULL)"), [Value::Null, Value::Int(2)]);
}

#[test]
fn misfits_say_what_to_write() {
    refused(
        "age = '25'",
        &[
            "expected a number but found the string '25'",
            "without quotes",
        ],
    );
    refused(
        "is_vip AND age = city",
        &["incompatible types int and text"],
    );
    refused("is_vip = 1", &["only with another boolean"]);
    refused("is_vip < TRUE", &["boolean values cannot be ordered"]);
    refused("city < 'b'", &["category values cannot be ordered"]);
    refused("city BETWEEN 'a' AND 'b'", &["cannot be ordered"]);
    refused("COALESCE(city, 'x') >= 'b'", &["cannot be ordered"]);
    refused("age", &["expected a condition but found type int"]);
    refused(
        "age LIKE 'a%'",
        &["`age` has type int, but text is required"],
    );
    refused("prefix(birthday, 'a')", &["text is required"]);
    refused(
        "city + 1 > 2",
        &["`city` has type text, but a number is required"],
    );
    refused("last_order - first_order > 3", &["use days_between"]);
    refused("birthday + 1 > now()", &["add an INTERVAL"]);
    refused(
        "age + INTERVAL '1 day' > now()",
        &["`age` has type int, but a date or timestamp is required"],
    );
    refused(
        "date_trunc('day', city) = now()",
        &["a date or timestamp is required"],
    );
    refused("CASE WHEN age THEN 1 END = 1", &["expected a condition"]);
    refused(
        "CASE WHEN is_vip THEN 1 ELSE 'a' END = 1",
        &["expected a number but found the string"],
    );
    refused("COALESCE(age, is_vip) = 1", &["incompatible types"]);
    refused("city IN (1)", &["cannot compare text with int"]);
    refused(
        "last_order > 'yesterday'",
        &["invalid literal", "not a timestamp"],
    );
    refused("birthday = '2024-05-17 10:00'", &["not a date"]);
}

#[test]
fn sets_are_asked_by_functions_of_their_own() {
    let several = [
        "expected a single value but found the set `interests`",
        "use has_any(interests, ",
    ];
    for text in [
        "interests = 'a'",
        "age = 1 AND 'a' <> interests",
        "interests < 'a'",
        "interests IN ('a', 'b')",
        "interests BETWEEN 'a' AND 'b'",
        "interests LIKE 'a%'",
        "contains(interests, 'a')",
        "lower(interests) = 'a'",
        "coalesce(interests, 'a') = 'a'",
        "CASE WHEN is_vip THEN interests END IS NULL",
        "interests + 1 > 2",
        "interests",
    ] {
        refused(text, &several);
    }
    refused(
        "has_any(city, 'a')",
        &["`city` has type text", "use `=` or IN"],
    );
    refused(
        "has_all(age, 'a')",
        &["`age` has type int", "a tag of kind set"],
    );
    let NodeKind::Has { texts, all, .. } = leaf("has_all(interests, 'b', 'a', 'b')").kind else {
        panic!("no question about a set");
    };
    assert_eq!((texts, all), (vec!["a".to_owned(), "b".to_owned()], true));
    std::assert_matches!(leaf("interests IS NULL").kind, NodeKind::IsNull { .. });
    assert_eq!(plan("has_any(NULL, 'a')").root, Predicate::Nothing);
}

#[test]
fn unknown_tags_name_the_nearest() {
    refused(
        "is_vip AND  gendr = 'f'",
        &["tag `gendr` does not exist; did you mean `gender`?"],
    );
    refused(
        "is_vip AND \"Zzzzz\" = 'f'",
        &["tag `zzzzz` does not exist"],
    );
}

#[test]
fn order_of_text_that_is_no_category_is_allowed() {
    std::assert_matches!(leaf("lower(city) < 'b'").kind, NodeKind::Compare { .. });
    std::assert_matches!(
        leaf("nickname BETWEEN 'a' AND 'b'").kind,
        NodeKind::Between { .. }
    );
}

#[test]
fn null_meets_everything_but_comparison() {
    assert_eq!(left("COALESCE(NULL, age) = 1").value_type, ValueType::Int);
    assert_eq!(left("age + NULL = 1").value_type, ValueType::Int);
    assert_eq!(plan("COALESCE(NULL, NULL) = 1").root, Predicate::Nothing);
    assert_eq!(
        plan("age BETWEEN NULL AND 3 AND FALSE").root,
        Predicate::Nothing
    );
}
