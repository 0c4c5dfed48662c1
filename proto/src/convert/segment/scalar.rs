//! Wire → tree: values.

use tagma_core::segment::{Scalar, VersionChoice};

use super::{
    enums::{arithmetic_from, compare_from, part_from, refused, unit_from},
    error::Result,
    from_wire::{name_from, wrong_count},
    literal::{interval_from, literal_from},
    place::Place,
    rows::{column_from, exists_from, subquery_from},
    timeline::{funnel_step_from, path_step_from, sequence_from},
};
use crate::pb::segment::v1::{
    self as pb, Function, LogicOperator, scalar::Kind, versioned_tag::Choice,
};

/// The value of a message that is within the limits.
pub(super) fn scalar_from(value: pb::Scalar, place: Place<'_>) -> Result<Scalar> {
    let operands = value.operands.into_iter().enumerate();
    let operands =
        operands.map(|(index, one)| scalar_from(one, Place::Item(&place, "operands", index)));
    let operands = Operands {
        all: operands.collect::<Result<Vec<Scalar>>>()?,
        place,
    };
    match value.kind {
        None => Err(place.says_nothing("kind")),
        Some(
            kind @ (Kind::Tag(_) | Kind::VersionedTag(_) | Kind::Literal(_) | Kind::Column(_)),
        ) => single(kind, operands),
        Some(Kind::Function(number)) => function(number, operands),
        Some(Kind::Logic(number)) => logic(number, operands),
        Some(Kind::InList(list)) => in_list(list, operands),
        Some(Kind::Subquery(query)) => subquery_from(query, operands.all, place),
        Some(Kind::Exists(rows)) => exists_from(rows, operands.all, place),
        Some(Kind::Sequence(sequence)) => sequence_from(&sequence, operands.all, place),
        Some(Kind::FunnelStep(funnel)) => funnel_step_from(&funnel, operands.all, place),
        Some(Kind::PathStep(path)) => path_step_from(&path, operands.all, place),
        Some(
            kind @ (Kind::Prefix(_)
            | Kind::Contains(_)
            | Kind::DateTrunc(_)
            | Kind::DatePart(_)
            | Kind::HasTexts(_)),
        ) => call(kind, operands),
        Some(
            kind @ (Kind::Compare(_)
            | Kind::Arithmetic(_)
            | Kind::Between(_)
            | Kind::Like(_)
            | Kind::IsNull(_)
            | Kind::Shift(_)
            | Kind::Growth(_)),
        ) => operation(kind, operands),
    }
}

/// The converted operands of a value, and where it stands.
struct Operands<'a> {
    all: Vec<Scalar>,
    place: Place<'a>,
}

impl Operands<'_> {
    /// Exactly as many operands as there are names.
    fn exactly<const N: usize>(self, what: &str, names: [&str; N]) -> Result<[Box<Scalar>; N]> {
        let found = self.all.len();
        let boxed: Vec<Box<Scalar>> = self.all.into_iter().map(Box::new).collect();
        boxed
            .try_into()
            .map_err(|_| wrong_count(self.place, what, &names, found))
    }
}

fn single(kind: Kind, operands: Operands<'_>) -> Result<Scalar> {
    let place = operands.place;
    let value = match kind {
        Kind::Tag(name) => Scalar::Tag(name_from(&name, place)?),
        Kind::VersionedTag(versioned) => {
            let choice = match versioned.choice {
                Some(Choice::Back(versions)) => VersionChoice::Back(versions),
                Some(Choice::Version(number)) => VersionChoice::Number(number),
                None => return Err(Place::Field(&place, "versioned_tag").says_nothing("choice")),
            };
            Scalar::VersionedTag(name_from(&versioned.tag, place)?, choice)
        }
        Kind::Literal(literal) => {
            Scalar::Literal(literal_from(literal, Place::Field(&place, "literal"))?)
        }
        Kind::Column(column) => column_from(&column, Place::Field(&place, "column"))?,
        _ => return Err(place.says_nothing("kind")),
    };
    let [] = operands.exactly("a tag or a literal", [])?;
    Ok(value)
}

/// Operators with one message or number of their own.
fn operation(kind: Kind, operands: Operands<'_>) -> Result<Scalar> {
    let place = operands.place;
    Ok(match kind {
        Kind::Compare(number) => {
            let op = compare_from(number, "compare", place)?;
            let [left, right] = operands.exactly("a comparison", ["left", "right"])?;
            Scalar::Compare { op, left, right }
        }
        Kind::Arithmetic(number) => {
            let op = arithmetic_from(number, "arithmetic", place)?;
            let [left, right] = operands.exactly("arithmetic", ["left", "right"])?;
            Scalar::Arithmetic { op, left, right }
        }
        Kind::Between(pb::Between { negated }) => {
            let [value, low, high] = operands.exactly("BETWEEN", ["value", "low", "high"])?;
            Scalar::Between {
                value,
                low,
                high,
                negated,
            }
        }
        Kind::Like(pb::Like { pattern, negated }) => {
            let [value] = operands.exactly("LIKE", ["value"])?;
            Scalar::Like {
                value,
                pattern,
                negated,
            }
        }
        Kind::IsNull(pb::IsNull { negated }) => {
            let [value] = operands.exactly("IS NULL", ["value"])?;
            Scalar::IsNull { value, negated }
        }
        Kind::Growth(pb::Growth { infinite }) => {
            let [current, base] = operands.exactly("growth", ["current", "base"])?;
            Scalar::Growth {
                current,
                base,
                infinite,
            }
        }
        Kind::Shift(by) => {
            let [value] = operands.exactly("an interval shift", ["value"])?;
            let by = interval_from(by);
            Scalar::Shift { value, by }
        }
        _ => return Err(place.says_nothing("kind")),
    })
}

/// Functions with a constant.
fn call(kind: Kind, operands: Operands<'_>) -> Result<Scalar> {
    let place = operands.place;
    Ok(match kind {
        Kind::Prefix(start) => {
            let [value] = operands.exactly("prefix", ["value"])?;
            Scalar::Prefix { value, start }
        }
        Kind::Contains(part) => {
            let [value] = operands.exactly("contains", ["value"])?;
            Scalar::Contains { value, part }
        }
        Kind::HasTexts(pb::HasTexts { texts, all }) => {
            let what = if all { "has_all" } else { "has_any" };
            let [value] = operands.exactly(what, ["set"])?;
            Scalar::Has { value, texts, all }
        }
        Kind::DateTrunc(number) => {
            let unit = unit_from(number, "date_trunc", place)?;
            let [value] = operands.exactly("date_trunc", ["value"])?;
            Scalar::DateTrunc { unit, value }
        }
        Kind::DatePart(number) => {
            let part = part_from(number, "date_part", place)?;
            let [value] = operands.exactly("date_part", ["value"])?;
            Scalar::DatePart { part, value }
        }
        _ => return Err(place.says_nothing("kind")),
    })
}

fn in_list(list: pb::InList, operands: Operands<'_>) -> Result<Scalar> {
    let parent = Place::Field(&operands.place, "in_list");
    let literals = list.literals.into_iter().enumerate();
    let literals =
        literals.map(|(index, one)| literal_from(one, Place::Item(&parent, "literals", index)));
    let list_of = literals.collect::<Result<Vec<_>>>()?;
    let [value] = operands.exactly("IN", ["value"])?;
    Ok(Scalar::In {
        value,
        list: list_of,
        negated: list.negated,
    })
}

fn logic(number: i32, operands: Operands<'_>) -> Result<Scalar> {
    match LogicOperator::try_from(number) {
        Ok(LogicOperator::And) => Ok(Scalar::And(operands.all)),
        Ok(LogicOperator::Or) => Ok(Scalar::Or(operands.all)),
        Ok(LogicOperator::Not) => {
            let [inner] = operands.exactly("NOT", ["condition"])?;
            Ok(Scalar::Not(inner))
        }
        Ok(LogicOperator::Unspecified) | Err(_) => Err(refused(number, "logic", operands.place)),
    }
}

fn function(number: i32, operands: Operands<'_>) -> Result<Scalar> {
    Ok(match Function::try_from(number) {
        Ok(Function::Now) => {
            let [] = operands.exactly("now", [])?;
            Scalar::Now
        }
        Ok(Function::Today) => {
            let [] = operands.exactly("today", [])?;
            Scalar::Today
        }
        Ok(Function::Lower) => {
            let [text] = operands.exactly("lower", ["text"])?;
            Scalar::Lower(text)
        }
        Ok(Function::DaysBetween) => {
            let [from, to] = operands.exactly("days_between", ["from", "to"])?;
            Scalar::DaysBetween { from, to }
        }
        Ok(Function::DaysUntilAnniversary) => {
            let [value] = operands.exactly("days_until_anniversary", ["value"])?;
            Scalar::DaysUntilAnniversary(value)
        }
        Ok(Function::Coalesce) => Scalar::Coalesce(operands.all),
        Ok(Function::Case) => case(operands.all),
        Ok(Function::Unspecified) | Err(_) => {
            return Err(refused(number, "function", operands.place));
        }
    })
}

/// Conditions and values in turn; an odd last one is that of ELSE.
fn case(operands: Vec<Scalar>) -> Scalar {
    let mut branches = Vec::with_capacity(operands.len() / 2);
    let mut rest = operands.into_iter();
    let otherwise = loop {
        match (rest.next(), rest.next()) {
            (Some(condition), Some(value)) => branches.push((condition, value)),
            (last, _) => break last,
        }
    };
    Scalar::Case {
        branches,
        otherwise: otherwise.map(Box::new),
    }
}
