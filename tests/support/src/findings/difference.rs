//! A reported difference between Tagma and the oracle.

use std::fmt;

use tagma_core::segment::{Expr, print};

/// A query on which Tagma and the oracle disagree.
#[derive(Debug, Clone)]
pub struct Difference {
    /// The query's expression.
    pub expr: Expr,
    /// The context of the query, and the expected and actual results.
    pub what: String,
}

impl Difference {
    /// The phrase by which `what` reports a wrong list of members.
    pub const WRONG_ANSWER: &'static str = "the oracle has";

    /// Whether Tagma returned a result, but with the wrong people.
    pub fn is_wrong_answer(&self) -> bool {
        self.what.contains(Self::WRONG_ANSWER)
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = print(&self.expr);
        let what = &self.what;
        write!(f, "{what}\n  text: {text}\n  tree: {:?}", self.expr)
    }
}
