//! Tree → wire.

use tagma_core::segment::{Amount, Expr, Scalar, VersionChoice};

use super::{
    enums::{arithmetic_to, compare_to, part_to, unit_to},
    literal::{interval_to, literal_to},
    rows::{column_to, rows_to, subquery_to},
    timeline::{funnel_step_to, path_step_to, sequence_to},
};
use crate::pb::segment::v1::{
    self as pb, Function, LogicOperator, SetOperator, amount, expression, scalar::Kind,
    versioned_tag::Choice,
};

/// The message of a tree; depth must be within the limits, as every tree that was checked is.
pub fn expr_to_wire(expr: &Expr) -> pb::Expression {
    let combined = |operator: SetOperator, operands: &[Expr]| pb::Expression {
        kind: Some(expression::Kind::Operator(operator.into())),
        operands: operands.iter().map(expr_to_wire).collect(),
    };
    let single = |kind| pb::Expression {
        kind: Some(kind),
        operands: Vec::new(),
    };
    match expr {
        Expr::All => combined(SetOperator::All, &[]),
        Expr::Nothing => combined(SetOperator::Nothing, &[]),
        Expr::And(items) => combined(SetOperator::And, items),
        Expr::Or(items) => combined(SetOperator::Or, items),
        Expr::Not(inner) => combined(SetOperator::Not, std::slice::from_ref(inner)),
        Expr::Segment(name) => single(expression::Kind::Segment(name.to_string())),
        Expr::List(name) => single(expression::Kind::List(name.to_string())),
        Expr::Leaf(value) => single(expression::Kind::Leaf(scalar_to(value))),
        Expr::Top {
            metric,
            amount,
            within,
        } => {
            let (metric, amount) = (Some(scalar_to(metric)), Some(amount_to(*amount)));
            chosen(expression::Kind::Top(pb::Top { metric, amount }), within)
        }
        Expr::Sample {
            amount,
            seed,
            within,
        } => {
            let (amount, seed) = (Some(amount_to(*amount)), *seed);
            chosen(
                expression::Kind::Sample(pb::Sample { amount, seed }),
                within,
            )
        }
        Expr::Bucket { number, of, seed } => single(expression::Kind::Bucket(pb::Bucket {
            number: *number,
            of: *of,
            seed: *seed,
        })),
    }
}

/// People out of a set; everybody is not said.
fn chosen(kind: expression::Kind, within: &Expr) -> pb::Expression {
    let operands = match within {
        Expr::All => Vec::new(),
        within => vec![expr_to_wire(within)],
    };
    pb::Expression {
        kind: Some(kind),
        operands,
    }
}

fn amount_to(amount: Amount) -> pb::Amount {
    pb::Amount {
        kind: Some(match amount {
            Amount::People(people) => amount::Kind::People(people),
            Amount::Percent(millionths) => amount::Kind::PercentMillionths(millionths),
        }),
    }
}

fn scalar_to(value: &Scalar) -> pb::Scalar {
    let (kind, operands) = parts(value);
    pb::Scalar {
        kind: Some(kind),
        operands: operands.into_iter().map(scalar_to).collect(),
    }
}

/// The operator of a value, and its operands in written order.
fn parts(value: &Scalar) -> (Kind, Vec<&Scalar>) {
    match value {
        Scalar::Tag(name) => (Kind::Tag(name.to_string()), vec![]),
        Scalar::VersionedTag(name, choice) => (versioned(name.to_string(), *choice), vec![]),
        Scalar::Literal(literal) => (Kind::Literal(literal_to(literal)), vec![]),
        Scalar::Compare { op, left, right } => (Kind::Compare(compare_to(*op)), vec![left, right]),
        Scalar::Arithmetic { op, left, right } => {
            (Kind::Arithmetic(arithmetic_to(*op)), vec![left, right])
        }
        Scalar::In {
            value,
            list,
            negated,
        } => {
            let literals = list.iter().map(literal_to).collect();
            let negated = *negated;
            (Kind::InList(pb::InList { literals, negated }), vec![value])
        }
        Scalar::Between {
            value,
            low,
            high,
            negated,
        } => {
            let between = pb::Between { negated: *negated };
            (Kind::Between(between), vec![value, low, high])
        }
        Scalar::Like {
            value,
            pattern,
            negated,
        } => {
            let (pattern, negated) = (pattern.clone(), *negated);
            (Kind::Like(pb::Like { pattern, negated }), vec![value])
        }
        Scalar::IsNull { value, negated } => {
            let negated = *negated;
            (Kind::IsNull(pb::IsNull { negated }), vec![value])
        }
        Scalar::Shift { value, by } => (Kind::Shift(interval_to(*by)), vec![value]),
        Scalar::DateTrunc { unit, value } => (Kind::DateTrunc(unit_to(*unit)), vec![value]),
        Scalar::DatePart { part, value } => (Kind::DatePart(part_to(*part)), vec![value]),
        Scalar::Prefix { value, start } => (Kind::Prefix(start.clone()), vec![value]),
        Scalar::Contains { value, part } => (Kind::Contains(part.clone()), vec![value]),
        Scalar::Subquery(_)
        | Scalar::Exists(_)
        | Scalar::Sequence(_)
        | Scalar::FunnelStep(_)
        | Scalar::PathStep(_)
        | Scalar::Column(_) => row_parts(value),
        Scalar::Has { value, texts, all } => {
            let (texts, all) = (texts.clone(), *all);
            (Kind::HasTexts(pb::HasTexts { texts, all }), vec![value])
        }
        Scalar::And(items) => (logic(LogicOperator::And), items.iter().collect()),
        Scalar::Or(items) => (logic(LogicOperator::Or), items.iter().collect()),
        Scalar::Not(inner) => (logic(LogicOperator::Not), vec![inner]),
        Scalar::Now
        | Scalar::Today
        | Scalar::Lower(_)
        | Scalar::DaysBetween { .. }
        | Scalar::DaysUntilAnniversary(_)
        | Scalar::Growth { .. }
        | Scalar::Coalesce(_)
        | Scalar::Case { .. } => function_parts(value),
    }
}

fn versioned(tag: String, choice: VersionChoice) -> Kind {
    let choice = Some(match choice {
        VersionChoice::Back(versions) => Choice::Back(versions),
        VersionChoice::Number(number) => Choice::Version(number),
    });
    Kind::VersionedTag(pb::VersionedTag { tag, choice })
}

/// The same for what speaks of rows.
fn row_parts(value: &Scalar) -> (Kind, Vec<&Scalar>) {
    match value {
        Scalar::Subquery(query) => {
            let (query, operands) = subquery_to(query);
            (Kind::Subquery(query), operands)
        }
        Scalar::Exists(rows) => (Kind::Exists(rows_to(rows)), rows.filter.iter().collect()),
        Scalar::Sequence(sequence) => {
            let (sequence, operands) = sequence_to(sequence);
            (Kind::Sequence(sequence), operands)
        }
        Scalar::FunnelStep(funnel) => {
            let (funnel, operands) = funnel_step_to(funnel);
            (Kind::FunnelStep(funnel), operands)
        }
        Scalar::PathStep(path) => (
            Kind::PathStep(path_step_to(path)),
            path.operands().collect(),
        ),
        Scalar::Column(column) => (Kind::Column(column_to(column)), vec![]),
        _ => function_parts(value),
    }
}

/// The same for functions.
fn function_parts(value: &Scalar) -> (Kind, Vec<&Scalar>) {
    let (function, operands): (Function, Vec<&Scalar>) = match value {
        Scalar::Growth {
            current,
            base,
            infinite,
        } => {
            let infinite = *infinite;
            return (Kind::Growth(pb::Growth { infinite }), vec![current, base]);
        }
        Scalar::Now => (Function::Now, vec![]),
        Scalar::Today => (Function::Today, vec![]),
        Scalar::Lower(text) => (Function::Lower, vec![text]),
        Scalar::DaysBetween { from, to } => (Function::DaysBetween, vec![from, to]),
        Scalar::DaysUntilAnniversary(value) => (Function::DaysUntilAnniversary, vec![value]),
        Scalar::Coalesce(items) => (Function::Coalesce, items.iter().collect()),
        Scalar::Case {
            branches,
            otherwise,
        } => {
            let pairs = branches.iter().flat_map(|(when, then)| [when, then]);
            (Function::Case, pairs.chain(otherwise.as_deref()).collect())
        }
        _ => (Function::Unspecified, vec![]),
    };
    (Kind::Function(function.into()), operands)
}

fn logic(operator: LogicOperator) -> Kind {
    Kind::Logic(operator.into())
}
