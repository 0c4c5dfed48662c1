//! Converts the segment expression of a request, which is either text or a tree.

use tagma_core::{
    ErrorKind,
    segment::{Expr, ExpressionInput},
};
use tagma_proto::{
    convert::segment::expr_from_wire,
    pb::{
        catalog::v1::segment_document,
        insight::v1::{audience, funnel_request},
        segment::v1::{
            Expression, contains_request, count_request, explain_request, freeze_segment_request,
            members_request, segment_at, segment_input,
        },
    },
};
use tonic::Status;

use super::convert::{invalid, status};
use crate::error::Error;

/// Converts a required expression.
pub(super) fn written<G: Given>(given: Option<G>) -> Result<ExpressionInput, Status> {
    match given.map(Given::parts) {
        Some(Parts::Text(text)) => Ok(ExpressionInput::Text(text)),
        Some(Parts::Tree(tree)) => Ok(ExpressionInput::Tree(tree_from(tree)?)),
        None => Err(invalid("the expression is missing: set `expr` or `tree`")),
    }
}

/// Converts an expression tree. The limits on its text form are checked later, where it is used.
pub(super) fn tree_from(tree: Expression) -> Result<Expr, Status> {
    expr_from_wire(tree).map_err(|error| status(Error::wrap(ErrorKind::Invalid, &error)))
}

/// The content of a request's expression `oneof`.
pub(super) enum Parts {
    Text(String),
    Tree(Expression),
}

/// Implemented by the expression `oneof` of each request type.
pub(super) trait Given {
    fn parts(self) -> Parts;
}

macro_rules! given {
    ($($request:ident),*) => {$(
        impl Given for $request::Expression {
            fn parts(self) -> Parts {
                match self {
                    Self::Expr(text) => Parts::Text(text),
                    Self::Tree(tree) => Parts::Tree(tree),
                }
            }
        }
    )*};
}

given!(
    audience,
    contains_request,
    count_request,
    explain_request,
    freeze_segment_request,
    funnel_request,
    members_request,
    segment_at,
    segment_input,
    segment_document
);
