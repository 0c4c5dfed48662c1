//! Errors in how a request groups a tag's values.

use crate::{
    diagnostic::Diagnostic,
    error::ErrorKind,
    schema::{Name, TagKind},
};

/// Maximum number of bins for one tag in one request.
pub(super) const BINS_MAX: usize = 1_000;

/// Maximum number of quantile bins.
pub(super) const QUANTILES_MAX: u32 = 100;

/// An invalid request for the distribution of a tag's values.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InsightError {
    /// Bins were requested for a tag whose values have no order.
    #[error(
        "tag `{tag}` is of kind {kind}, which cannot be binned: omit the bins to get a count for \
         each value"
    )]
    NoBins {
        /// The tag.
        tag: Name,
        /// Its kind.
        kind: TagKind,
    },
    /// An edge that is not a valid value for the tag.
    #[error("invalid bin edge `{text}` for tag `{tag}`: expected {form}")]
    Edge {
        /// The tag.
        tag: Name,
        /// The edge.
        text: String,
        /// The expected format.
        form: &'static str,
    },
    /// Edges that do not ascend.
    #[error("bin edges for tag `{tag}` must be in ascending order, but `{next}` follows `{edge}`")]
    Order {
        /// The tag.
        tag: Name,
        /// An edge.
        edge: String,
        /// The next edge, which is not greater.
        next: String,
    },
    /// The number of bins is 0 or above the limit.
    #[error("{asked} bins requested for tag `{tag}`: the number must be between 1 and {limit}")]
    Bins {
        /// The tag.
        tag: Name,
        /// The requested number.
        asked: usize,
        /// The maximum number.
        limit: usize,
    },
}

impl InsightError {
    /// The error as a code with parameters, which clients can translate.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::NoBins { tag, .. } => Diagnostic::new("no_bins").with("tag", tag),
            Self::Edge { text, .. } => Diagnostic::new("invalid_bin_edge").with("edge", text),
            Self::Order { edge, next, .. } => Diagnostic::new("bin_edges_unordered")
                .with("edge", edge)
                .with("next", next),
            Self::Bins { limit, .. } => Diagnostic::new("too_many_bins").with("limit", limit),
        }
    }

    /// Always `Invalid`: the request is at fault.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }
}
