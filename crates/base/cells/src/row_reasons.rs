//! Reasons for rejecting a row that both the loader and the server give.

use std::fmt::Display;

use tagma_core::{Message, message};

/// The row's value of `column` has a `problem`.
pub fn invalid_value(column: &dyn Display, problem: Message) -> Message {
    message!(
        "row_invalid_value",
        "column `{column}`: {problem}",
        column,
        problem
    )
}

/// The row is no JSON object; `problem` is the parser's error.
pub fn not_an_object(problem: &str) -> Message {
    message!(
        "row_not_an_object",
        "the row is not a JSON object: {problem}",
        problem
    )
}
