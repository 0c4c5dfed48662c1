//! The errors that the language's semantics define for an expression.

use tagma_core::{OneId, schema::Name};

/// An expression is invalid, or evaluating it fails for some person.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OracleError {
    /// No such tag.
    #[error("no tag `{0}`")]
    UnknownTag(Name),
    /// No such table.
    #[error("no table `{0}`")]
    UnknownTable(Name),
    /// The column is in neither table of a subquery, or is ambiguous.
    #[error("no column `{0}` is meant")]
    UnknownColumn(Name),
    /// No such saved segment at the index.
    #[error("no segment `{0}` at this index")]
    UnknownSegment(Name),
    /// No such list at the index.
    #[error("no list `{0}` at this index")]
    UnknownList(Name),
    /// A saved segment that reads itself.
    #[error("segment `{0}` reads itself")]
    Cycle(Name),
    /// The person is not alive at the index.
    #[error("{0} is not in the population")]
    NotInPopulation(OneId),
    /// The operands' types are incompatible, or the operator does not support them.
    #[error("types do not fit: {0}")]
    Mismatch(String),
    /// A string literal cannot be parsed as the type that its context requires.
    #[error("`{text}` is not a {wanted}")]
    BadLiteral {
        /// The string literal.
        text: String,
        /// The type that was required.
        wanted: &'static str,
    },
    /// A number of more than 38 digits.
    #[error("more than 38 digits")]
    Overflow,
    /// An instant or a day outside years 1 to 9999.
    #[error("outside years 1 to 9999")]
    OutOfTime,
}
