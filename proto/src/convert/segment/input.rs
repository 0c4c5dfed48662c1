//! Text or tree: the `oneof` that every question about people has.

use crate::pb::{
    catalog::v1::segment_document,
    insight::v1::{audience, funnel_request},
    segment::v1::{
        Expression, contains_request, count_request, explain_request, freeze_segment_request,
        members_request, segment_at,
    },
};

macro_rules! given {
    ($($request:ident),*) => {$(
        impl From<String> for $request::Expression {
            fn from(text: String) -> Self {
                Self::Expr(text)
            }
        }

        impl From<Expression> for $request::Expression {
            fn from(tree: Expression) -> Self {
                Self::Tree(tree)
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
    segment_document
);
