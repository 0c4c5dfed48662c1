//! What no client should send: refused, with the place and the reason.

use crate::convert::segment::expr_from_wire;
use crate::pb::segment::v1::{
    AggregateFunction, Between, ColumnRef, Expression, Function, HasTexts, InList, Literal,
    LogicOperator, Rows, Scalar, SetOperator, Subquery, expression, literal, scalar::Kind,
};

fn set(operator: i32, operands: Vec<Expression>) -> Expression {
    Expression {
        kind: Some(expression::Kind::Operator(operator)),
        operands,
    }
}

fn leaf(value: Scalar) -> Expression {
    Expression {
        kind: Some(expression::Kind::Leaf(value)),
        operands: vec![],
    }
}

fn value(kind: Kind, operands: Vec<Scalar>) -> Scalar {
    Scalar {
        kind: Some(kind),
        operands,
    }
}

fn constant(value: literal::Value) -> Scalar {
    let value = Some(value);
    self::value(Kind::Literal(Literal { value }), vec![])
}

fn tag() -> Scalar {
    value(Kind::Tag("age".to_owned()), vec![])
}

#[track_caller]
fn assert_told(tree: Expression, expected: &str) {
    let error = expr_from_wire(tree).expect_err("refused");
    let source = std::error::Error::source(&error).map(ToString::to_string);
    let told = match source {
        Some(source) => format!("{error}: {source}"),
        None => error.to_string(),
    };
    assert_eq!(told, expected);
    assert_eq!(error.kind(), tagma_core::ErrorKind::Invalid);
}

#[test]
fn messages_that_say_nothing() {
    let silent = "is not set, or has a value that this server does not support";
    assert_told(Expression::default(), &format!("tree: `kind` {silent}"));
    let not = set(SetOperator::Not.into(), vec![leaf(Scalar::default())]);
    assert_told(not, &format!("tree.operands[0].leaf: `kind` {silent}"));
    let literal = value(Kind::Literal(Literal::default()), vec![]);
    assert_told(
        leaf(literal),
        &format!("tree.leaf.literal: `value` {silent}"),
    );
    let null = leaf(constant(literal::Value::Null(false)));
    assert_told(
        null,
        "tree.leaf.literal: `null` must be true or unset, not false",
    );
    let literals = vec![Literal::default()];
    let list = value(
        Kind::InList(InList {
            literals,
            negated: false,
        }),
        vec![tag()],
    );
    assert_told(
        leaf(list),
        &format!("tree.leaf.in_list.literals[0]: `value` {silent}"),
    );
}

#[test]
fn unspecified_and_unknown_operators() {
    assert_told(set(0, vec![]), "tree: `operator` is unspecified");
    assert_told(
        set(77, vec![]),
        "tree: `operator` has the value 77, which this server does not support",
    );
    let kinds = [
        (Kind::Function(0), "function"),
        (Kind::Compare(0), "compare"),
        (Kind::Arithmetic(0), "arithmetic"),
        (Kind::Logic(0), "logic"),
        (Kind::DateTrunc(0), "date_trunc"),
        (Kind::DatePart(0), "date_part"),
    ];
    for (kind, field) in kinds {
        let tree = leaf(value(kind, vec![tag()]));
        assert_told(tree, &format!("tree.leaf: `{field}` is unspecified"));
    }
    assert_told(
        leaf(value(Kind::Compare(-1), vec![])),
        "tree.leaf: `compare` has the value -1, which this server does not support",
    );
}

#[test]
fn too_few_and_too_many_operands() {
    let everybody = || set(SetOperator::All.into(), vec![]);
    let cases = [
        (
            set(SetOperator::All.into(), vec![everybody()]),
            "tree: ALL takes no operands, not 1",
        ),
        (
            set(SetOperator::Not.into(), vec![everybody(), everybody()]),
            "tree: NOT takes one operand (set), not 2",
        ),
        (
            set(SetOperator::Not.into(), vec![]),
            "tree: NOT takes one operand (set), not 0",
        ),
        (
            leaf(value(
                Kind::Between(Between { negated: true }),
                vec![tag(), tag()],
            )),
            "tree.leaf: BETWEEN takes 3 operands (value, low, high), not 2",
        ),
        (
            leaf(value(Kind::Tag("age".to_owned()), vec![tag()])),
            "tree.leaf: a tag or a literal takes no operands, not 1",
        ),
        (
            leaf(value(Kind::Logic(LogicOperator::Not.into()), vec![])),
            "tree.leaf: NOT takes one operand (condition), not 0",
        ),
    ];
    for (tree, expected) in cases {
        assert_told(tree, expected);
    }
}

#[test]
fn subqueries_that_no_text_spells() {
    let rows = || Rows {
        table: "t".to_owned(),
        join: None,
    };
    let subquery = |aggregate: AggregateFunction, operands| {
        let query = Subquery {
            aggregate: aggregate.into(),
            rows: Some(rows()),
        };
        leaf(value(Kind::Subquery(query), operands))
    };
    let column = || {
        let column = ColumnRef {
            table: String::new(),
            name: "x".to_owned(),
        };
        value(Kind::Column(column), vec![])
    };
    let bad = "invalid segment tree: the expression is malformed: ";
    assert_told(
        subquery(AggregateFunction::Unspecified, vec![]),
        "tree.leaf.subquery: `aggregate` is unspecified",
    );
    assert_told(
        subquery(AggregateFunction::Sum, vec![]),
        &format!("{bad}aggregates other than count(*) require an argument"),
    );
    assert_told(
        subquery(AggregateFunction::Sum, vec![tag()]),
        &format!("{bad}tags cannot be used inside a subquery"),
    );
    assert_told(
        subquery(AggregateFunction::CountRows, vec![column(), column()]),
        "tree.leaf.subquery.rows: a WHERE clause takes one operand (condition), not 2",
    );
    assert_told(
        leaf(column()),
        &format!("{bad}columns can be used only inside a subquery"),
    );
    let inner = value(Kind::Exists(rows()), vec![]);
    assert_told(
        leaf(value(Kind::Exists(rows()), vec![inner])),
        &format!("{bad}subqueries cannot be nested"),
    );
    let nameless = leaf(value(Kind::Exists(Rows::default()), vec![]));
    assert!(expr_from_wire(nameless).is_err());
}

#[test]
fn names_and_constants_that_no_text_spells() {
    let named = leaf(value(Kind::Tag("a b".to_owned()), vec![]));
    assert_told(
        named,
        "tree.leaf: `a b` is not a valid name: use letters, digits and `_`, at most 128 bytes, \
         and do not start with a digit",
    );
    let number = |digits: &str| leaf(constant(literal::Value::Number(digits.to_owned())));
    for digits in ["", "1e5", "0x1f", "١", ".", "--1"] {
        assert!(expr_from_wire(number(digits)).is_err(), "{digits}");
    }
    assert!(expr_from_wire(number(&"9".repeat(39))).is_err());
    let bad = "invalid segment tree: the expression is malformed: ";
    let range = "numbers are limited to 38 digits, and dates and timestamps to years 1 to 9999";
    let far = leaf(constant(literal::Value::DateDays(i32::MAX)));
    assert_told(far, &format!("{bad}{range}"));
    let empty = value(Kind::InList(InList::default()), vec![tag()]);
    assert_told(leaf(empty), &format!("{bad}an IN list must not be empty"));
    let has = value(Kind::HasTexts(HasTexts::default()), vec![tag()]);
    assert_told(
        leaf(has),
        &format!("{bad}has_any and has_all require at least one string"),
    );
    let case = value(Kind::Function(Function::Case.into()), vec![tag()]);
    assert_told(
        leaf(case),
        &format!("{bad}CASE requires at least one WHEN branch"),
    );
}
