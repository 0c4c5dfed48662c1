//! Conditions on one number, date, timestamp or text, as sets of its raw values.
//!
//! A condition partitions the values (and "no value") into those for which it is TRUE, FALSE and
//! NULL. The partition is exact for comparisons with constants of any scale, IN, BETWEEN, IS NULL,
//! and three-valued AND, OR and NOT over them.

use tagma_core::{
    Value,
    segment::{CompareOp, Node, NodeKind},
};

use super::{interval::IntervalSet, ruler::Ruler};

/// A set of values of one tag, which may include "no value".
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ValueSet {
    /// Raw values in it.
    pub(super) raws: IntervalSet,
    /// Whether people without a value are in it.
    pub(super) null: bool,
}

impl ValueSet {
    pub(super) fn empty() -> Self {
        Self {
            raws: IntervalSet::empty(),
            null: false,
        }
    }

    /// The set for `IS NULL`, or for `IS NOT NULL` if `negated`.
    pub(super) fn absent(negated: bool) -> Self {
        let absent = Self {
            raws: IntervalSet::empty(),
            null: true,
        };
        match negated {
            true => absent.complement(),
            false => absent,
        }
    }

    pub(super) fn complement(&self) -> Self {
        Self {
            raws: self.raws.complement(),
            null: !self.null,
        }
    }

    fn union(&self, other: &Self) -> Self {
        Self {
            raws: self.raws.union(&other.raws),
            null: self.null || other.null,
        }
    }

    pub(super) fn intersection(&self, other: &Self) -> Self {
        Self {
            raws: self.raws.intersection(&other.raws),
            null: self.null && other.null,
        }
    }
}

/// The values for which a condition is TRUE, and those for which it is FALSE. It is NULL elsewhere.
struct Division {
    yes: ValueSet,
    no: ValueSet,
}

impl Division {
    /// A condition that is TRUE for the values in `yes`, FALSE for all others, and NULL without a
    /// value.
    fn of_values(yes: IntervalSet) -> Self {
        let no = yes.complement();
        let values = |raws| ValueSet { raws, null: false };
        Self {
            yes: values(yes),
            no: values(no),
        }
    }

    fn null() -> Self {
        Self {
            yes: ValueSet::empty(),
            no: ValueSet::empty(),
        }
    }

    fn negated(self, negated: bool) -> Self {
        match negated {
            true => Self {
                yes: self.no,
                no: self.yes,
            },
            false => self,
        }
    }

    fn and(self, other: &Self) -> Self {
        Self {
            yes: self.yes.intersection(&other.yes),
            no: self.no.union(&other.no),
        }
    }

    fn or(self, other: &Self) -> Self {
        Self {
            yes: self.yes.union(&other.yes),
            no: self.no.intersection(&other.no),
        }
    }
}

/// The values for which `node` is TRUE; `None` if it has an unsupported form. `node` must read only
/// one tag, and `ruler` must be that tag's.
pub(super) fn values_where(node: &Node, ruler: Ruler<'_>) -> Option<ValueSet> {
    divide(node, ruler).map(|division| division.yes)
}

fn divide(node: &Node, ruler: Ruler<'_>) -> Option<Division> {
    match &node.kind {
        NodeKind::Compare { op, left, right } => match (&left.kind, &right.kind) {
            (NodeKind::Tag(_), NodeKind::Literal(value)) => compare(*op, value, ruler),
            (NodeKind::Literal(value), NodeKind::Tag(_)) => compare(op.mirrored(), value, ruler),
            _ => None,
        },
        NodeKind::Between {
            value,
            low,
            high,
            negated,
        } => {
            let (NodeKind::Tag(_), NodeKind::Literal(low), NodeKind::Literal(high)) =
                (&value.kind, &low.kind, &high.kind)
            else {
                return None;
            };
            let above = compare(CompareOp::GtEq, low, ruler)?;
            let below = compare(CompareOp::LtEq, high, ruler)?;
            Some(above.and(&below).negated(*negated))
        }
        NodeKind::In {
            value,
            list,
            negated,
        } if matches!(value.kind, NodeKind::Tag(_)) => {
            one_of(list, ruler).map(|division| division.negated(*negated))
        }
        NodeKind::IsNull { value, negated } if matches!(value.kind, NodeKind::Tag(_)) => {
            Some(Division {
                yes: ValueSet::absent(*negated),
                no: ValueSet::absent(!*negated),
            })
        }
        NodeKind::Prefix { value, start } if matches!(value.kind, NodeKind::Tag(_)) => {
            ruler.starting_with(start).map(Division::of_values)
        }
        NodeKind::Not(inner) => Some(divide(inner, ruler)?.negated(true)),
        NodeKind::And(parts) => fold(parts, ruler, Division::and),
        NodeKind::Or(parts) => fold(parts, ruler, Division::or),
        _ => None,
    }
}

fn fold(
    parts: &[Node],
    ruler: Ruler<'_>,
    join: fn(Division, &Division) -> Division,
) -> Option<Division> {
    let (first, rest) = parts.split_first()?;
    rest.iter().try_fold(divide(first, ruler)?, |left, part| {
        Some(join(left, &divide(part, ruler)?))
    })
}

/// Partitions the tag's values by the comparison `tag op value`.
fn compare(op: CompareOp, value: &Value, ruler: Ruler<'_>) -> Option<Division> {
    if value.is_null() {
        return Some(Division::null());
    }
    let bound = ruler.bound(value)?;
    let (min, max) = (i128::MIN, i128::MAX);
    let range = IntervalSet::range;
    let equal = || range(bound.ceiling, bound.floor);
    Some(Division::of_values(match op {
        CompareOp::Eq => equal(),
        CompareOp::NotEq => equal().complement(),
        CompareOp::Lt => range(min, bound.ceiling - 1),
        CompareOp::LtEq => range(min, bound.floor),
        CompareOp::Gt => range(bound.floor + 1, max),
        CompareOp::GtEq => range(bound.ceiling, max),
    }))
}

/// `tag IN (list)`. If the list has a NULL, the result for unlisted values is NULL, not FALSE.
fn one_of(list: &[Value], ruler: Ruler<'_>) -> Option<Division> {
    let mut raws = Vec::with_capacity(list.len());
    let mut has_null = false;
    for value in list {
        if value.is_null() {
            has_null = true;
            continue;
        }
        let bound = ruler.bound(value)?;
        if bound.floor == bound.ceiling {
            raws.extend(i64::try_from(bound.floor).ok());
        }
    }
    let mut division = Division::of_values(IntervalSet::from_values(raws));
    if has_null {
        division.no = ValueSet::empty();
    }
    Some(division)
}

#[cfg(test)]
mod tests;
