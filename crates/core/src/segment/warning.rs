//! What is not wrong but probably not meant.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::schema::Name;

/// A hint beside an answer.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Warning {
    /// A category has no such value at its version: nobody equals it. Found by those who hold the
    /// dictionary, not by the binder.
    UnknownValue {
        /// The tag.
        tag: Name,
        /// The value that nobody has.
        value: String,
    },
    /// One row can satisfy consecutive steps of a funnel, and the funnel's modes allow that.
    OverlappingSteps {
        /// The funnel's table.
        table: Name,
        /// The steps, numbered from 1, that can share a row with the following step.
        steps: Vec<usize>,
    },
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownValue { tag, value } => {
                write!(f, "no person has the value '{value}' for tag `{tag}`")
            }
            Self::OverlappingSteps { table, steps } => {
                let pair = |step: &usize| format!("{step} and {}", step + 1);
                let pairs: Vec<String> = steps.iter().map(pair).collect();
                write!(
                    f,
                    "one row of `{table}` may satisfy funnel steps {}, and then counts for both; \
                     to require a separate row for each step, use `--mode once` in `tagma funnel` \
                     or `mode => 'once'` in funnel_step()",
                    pairs.join(", or ")
                )
            }
        }
    }
}
