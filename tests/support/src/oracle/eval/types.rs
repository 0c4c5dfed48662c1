//! Type checking: the type of each part of an expression, and which types are compatible.
//!
//! All numbers are compatible, as are all strings. Dates and timestamps are compatible, with
//! timestamp as the common type. A string literal or NULL takes the type of the other operand.

use tagma_core::{
    schema::TagKind,
    segment::{Literal, Scalar},
};

use super::{Evaluator, tree::scalar_parts};
use crate::oracle::OracleError;

/// Type of a part of an expression.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Type {
    Bool,
    /// Integers and decimals.
    Number,
    Text,
    Date,
    Timestamp,
    /// A set of strings, which is compatible with no type.
    Set,
    /// A string literal whose type is not yet determined by its context.
    Spelled,
    /// A bare NULL.
    Null,
}

impl Type {
    /// The common type of two operands, or an error if they are incompatible.
    pub(super) fn meet(self, other: Self) -> Result<Self, OracleError> {
        use Type::{Date, Null, Set, Spelled, Timestamp};
        match (self, other) {
            (Set, other) | (other, Set) => {
                Err(OracleError::Mismatch(format!("a set meets {other:?}")))
            }
            (a, b) if a == b => Ok(a),
            (Null, other) | (other, Null) => Ok(other),
            (Spelled, other) | (other, Spelled) => Ok(other),
            (Date, Timestamp) | (Timestamp, Date) => Ok(Timestamp),
            (a, b) => Err(OracleError::Mismatch(format!("{a:?} meets {b:?}"))),
        }
    }
}

impl Evaluator<'_> {
    pub(super) fn type_of(&self, scalar: &Scalar) -> Result<Type, OracleError> {
        Ok(match scalar {
            Scalar::Tag(name) | Scalar::VersionedTag(name, _) => {
                let unknown = || OracleError::UnknownTag(name.clone());
                kind_type(self.world.tags.get(name).ok_or_else(unknown)?.kind)
            }
            Scalar::Column(column) => self.column_type(column)?,
            Scalar::Subquery(query) => self.subquery_type(query)?,
            Scalar::Exists(rows) => {
                self.about_rows(rows, &[])?;
                Type::Bool
            }
            Scalar::Sequence(sequence) => {
                let conditions = scalar_parts(scalar);
                self.check_order(&sequence.table, &mut conditions.into_iter())?;
                Type::Bool
            }
            Scalar::FunnelStep(funnel) => {
                let conditions = scalar_parts(scalar);
                self.check_order(&funnel.table, &mut conditions.into_iter())?;
                Type::Number
            }
            Scalar::Literal(literal) => literal_type(literal),
            Scalar::Now => Type::Timestamp,
            Scalar::Today => Type::Date,
            Scalar::Arithmetic { .. }
            | Scalar::DaysBetween { .. }
            | Scalar::DatePart { .. }
            | Scalar::DaysUntilAnniversary(_)
            | Scalar::Growth { .. } => Type::Number,
            Scalar::Lower(_) | Scalar::PathStep(_) => Type::Text,
            Scalar::Shift { value, by } => match self.type_of(value)? {
                Type::Date if by.micros == 0 => Type::Date,
                Type::Date | Type::Timestamp => Type::Timestamp,
                other => return Err(OracleError::Mismatch(format!("{other:?} + INTERVAL"))),
            },
            Scalar::DateTrunc { value, .. } => match self.type_of(value)? {
                found @ (Type::Date | Type::Timestamp) => found,
                other => return Err(OracleError::Mismatch(format!("date_trunc of {other:?}"))),
            },
            Scalar::Case {
                branches,
                otherwise,
            } => {
                let values = branches.iter().map(|(_, value)| value);
                self.common(values.chain(otherwise.as_deref()))?
            }
            Scalar::Coalesce(parts) => self.common(parts.iter())?,
            Scalar::Compare { .. }
            | Scalar::In { .. }
            | Scalar::Between { .. }
            | Scalar::Like { .. }
            | Scalar::IsNull { .. }
            | Scalar::And(_)
            | Scalar::Or(_)
            | Scalar::Not(_)
            | Scalar::Prefix { .. }
            | Scalar::Contains { .. }
            | Scalar::Has { .. } => Type::Bool,
        })
    }

    /// The common type of all `parts`.
    pub(super) fn common<'s>(
        &self,
        mut parts: impl Iterator<Item = &'s Scalar>,
    ) -> Result<Type, OracleError> {
        parts.try_fold(Type::Null, |met, part| met.meet(self.type_of(part)?))
    }
}

pub(super) fn kind_type(kind: TagKind) -> Type {
    match kind {
        TagKind::Bool => Type::Bool,
        TagKind::Category | TagKind::Text => Type::Text,
        TagKind::Set => Type::Set,
        TagKind::Int | TagKind::Decimal { .. } => Type::Number,
        TagKind::Date => Type::Date,
        TagKind::Timestamp => Type::Timestamp,
    }
}

pub(super) fn literal_type(literal: &Literal) -> Type {
    match literal {
        Literal::Null => Type::Null,
        Literal::Bool(_) => Type::Bool,
        Literal::Int(_) | Literal::Decimal { .. } => Type::Number,
        Literal::Text(_) => Type::Spelled,
        Literal::Date(_) => Type::Date,
        Literal::Timestamp(_) | Literal::LocalTimestamp(_) => Type::Timestamp,
    }
}
