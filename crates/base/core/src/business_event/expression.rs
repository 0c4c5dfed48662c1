//! Expressions over one row: parsing, traversal, and constructors for the expansion.

use crate::{
    Message, ToMessage,
    schema::Name,
    segment::{ArithmeticOp, ColumnRef, CompareOp, Literal, Scalar, parse_row_value},
};

pub(super) const NULL: Scalar = Scalar::Literal(Literal::Null);
pub(super) const ZERO: Scalar = Scalar::Literal(Literal::Int(0));

/// Parses an expression in which names are columns. A single name may be a keyword.
///
/// # Errors
/// The syntax error.
pub fn parse_expression(text: &str) -> Result<Scalar, Message> {
    parse_row_value(text).or_else(|error| match Name::new(text) {
        Ok(name) => Ok(column(&name)),
        Err(_) => Err(error.to_message()),
    })
}

/// An unqualified column.
pub fn column(name: &Name) -> Scalar {
    Scalar::Column(ColumnRef {
        table: None,
        name: name.clone(),
    })
}

impl Scalar {
    /// This value and every value within it.
    pub(super) fn descendants(&self) -> Vec<&Self> {
        let mut found = vec![self];
        self.each_child(&mut |child| found.extend(child.descendants()));
        found
    }

    /// The columns that a row expression reads, in written order.
    pub fn columns(&self) -> Vec<&ColumnRef> {
        let values = self.descendants().into_iter();
        let columns = values.filter_map(|value| match value {
            Self::Column(column) => Some(column),
            _ => None,
        });
        columns.collect()
    }

    /// A row expression with each column replaced.
    #[must_use]
    pub fn map_columns(&self, replace: &dyn Fn(&ColumnRef) -> Self) -> Self {
        let mut mapped = self.clone();
        replace_columns(&mut mapped, replace);
        mapped
    }
}

fn replace_columns(value: &mut Scalar, replace: &dyn Fn(&ColumnRef) -> Scalar) {
    match value {
        Scalar::Column(column) => *value = replace(column),
        _ => value.each_child_mut(&mut |child| replace_columns(child, replace)),
    }
}

/// A built-in name. Panics if it is invalid.
pub(super) fn fixed_name(text: &str) -> Name {
    Name::new(text).expect("a built-in name is valid")
}

pub(super) fn text(value: &str) -> Scalar {
    Scalar::Literal(Literal::Text(value.to_owned()))
}

pub(super) fn boolean(value: bool) -> Scalar {
    Scalar::Literal(Literal::Bool(value))
}

pub(super) fn is_null(value: Scalar) -> Scalar {
    Scalar::IsNull {
        value: Box::new(value),
        negated: false,
    }
}

pub(super) fn is_not_null(value: Scalar) -> Scalar {
    Scalar::IsNull {
        value: Box::new(value),
        negated: true,
    }
}

/// TRUE if the condition is FALSE or NULL.
pub(super) fn is_not_true(condition: &Scalar) -> Scalar {
    // For a comparison with a constant, avoid `coalesce`: scans are fastest at direct column tests.
    if let Scalar::Compare { left, right, .. } = condition
        && matches!(&**right, Scalar::Literal(literal) if *literal != Literal::Null)
    {
        let negated = Scalar::Not(Box::new(condition.clone()));
        return Scalar::Or(vec![negated, is_null((**left).clone())]);
    }
    let is_true = Scalar::Coalesce(vec![condition.clone(), boolean(false)]);
    Scalar::Not(Box::new(is_true))
}

pub(super) fn or_zero(value: Scalar) -> Scalar {
    Scalar::Coalesce(vec![value, ZERO])
}

pub(super) fn minus(left: Scalar, right: Scalar) -> Scalar {
    Scalar::Arithmetic {
        op: ArithmeticOp::Sub,
        left: Box::new(left),
        right: Box::new(right),
    }
}

pub(super) fn plus(left: Scalar, right: Scalar) -> Scalar {
    Scalar::Arithmetic {
        op: ArithmeticOp::Add,
        left: Box::new(left),
        right: Box::new(right),
    }
}

pub(super) fn not(condition: Scalar) -> Scalar {
    Scalar::Not(Box::new(condition))
}

pub(super) fn case(branches: Vec<(Scalar, Scalar)>, otherwise: Scalar) -> Scalar {
    if branches.is_empty() {
        return otherwise;
    }
    Scalar::Case {
        branches,
        otherwise: Some(Box::new(otherwise)),
    }
}

/// The absolute value; 0 for NULL.
pub(super) fn magnitude(value: &Scalar) -> Scalar {
    let is_negative = Scalar::Compare {
        op: CompareOp::Lt,
        left: Box::new(value.clone()),
        right: Box::new(ZERO),
    };
    let negated = minus(ZERO, value.clone());
    case(vec![(is_negative, negated)], or_zero(value.clone()))
}
