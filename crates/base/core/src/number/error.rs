//! Errors of parsing, converting and computing numbers.

use crate::error::ErrorKind;

/// Errors of exact arithmetic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NumberError {
    /// The exact result does not fit.
    #[error("the exact result has more than 38 digits")]
    Overflow,
    /// A scale outside 0 to 38.
    #[error("the scale of a decimal must be between 0 and 38, not {0}")]
    Scale(u32),
    /// The text is not a number.
    #[error("not a number: expected digits with an optional sign and at most one decimal point")]
    Text,
    /// NaN or an infinity.
    #[error("NaN and infinity are not supported")]
    NotFinite,
}

impl NumberError {
    /// Always `Invalid`: the input is at fault.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }
}
