//! The segment language: the tree shared by text, proto and console, and its bound form.
//!
//! Text ⇄ [`Expr`] ([`parse`], [`print()`]) → [`Plan`] ([`bind`]: names resolved, literals typed,
//! nested segments expanded, simplified) → evaluated by the engine chunk by chunk, or for one
//! person by [`scalar`]. `docs/reference/segments.md` defines every operator.

mod admit;
mod bind;
mod calendar_field;
mod children;
mod conjuncts;
mod definition;
mod expression_input;
mod like;
mod lower;
mod measure;
mod nearest;
mod normalize;
mod parse;
mod plan;
mod position;
mod print;
mod reserved;
mod row_plan;
mod rows;
pub mod scalar;
mod selection;
mod stand_in;
mod timeline;
mod tree;
mod version;
mod warning;

pub(crate) use self::bind::meaning_changes;
pub use self::bind::{
    BindError, Bound, BoundBranch, LinePlan, RowScope, SavedSegment, Scope, bind, bind_branches,
    bind_each, bind_lines, bind_many, bind_order_branches, bind_within, rows_are_disjoint,
};
pub use self::calendar_field::{CalendarField, DatePart};
pub use self::conjuncts::{conjuncts, leaves, lists, references};
pub use self::definition::SegmentDefinition;
pub use self::expression_input::ExpressionInput;
pub use self::like::LikePattern;
pub use self::measure::{Measure, TreeError};
pub use self::nearest::nearest;
pub(crate) use self::parse::parse_row_value;
pub use self::parse::{ParseError, parse};
pub use self::plan::{Node, NodeKind, Plan, Predicate, TagSlot};
pub use self::position::Position;
pub use self::print::{print, print_scalar};
pub use self::row_plan::{
    FunnelPart, JoinedTable, OccurrenceKey, RowColumn, RowCondition, RowFigure, RowPath, RowPlan,
    RowQuery, RowSource,
};
pub use self::rows::{Aggregate, ColumnRef, Join, Rows, Subquery};
pub use self::selection::{
    Amount, Decision, Key, KeyCuts, Next, Order, Ranking, Selection, bucket_lots, lot,
};
pub use self::stand_in::StandIn;
pub use self::timeline::{
    Anchor, CONDITIONS_MAX, FunnelMode, FunnelRule, FunnelSearch, FunnelStep, InvalidPattern,
    Moment, PATH_STEPS_MAX, PathRule, PathStep, PatternItem, Sequence, SequencePattern,
    SequenceSearch,
};
pub use self::tree::{ArithmeticOp, CompareOp, DateUnit, Expr, Interval, Literal, Scalar};
pub use self::version::{VersionChoice, VersionLookup};
pub use self::warning::Warning;

#[cfg(test)]
mod tests;
