//! The syntax tree, in which set operations and three-valued logic are not yet distinguished.

use super::error::{Parsed, Problem};
use crate::{
    limits::SEGMENT_DEPTH_MAX,
    schema::Name,
    segment::{
        rows::{Aggregate, Join},
        tree::{ArithmeticOp, CompareOp, Interval},
    },
};

/// The maximum depth of a syntax tree. It is slightly above the limit for expression trees, in
/// which literal function arguments are not nodes.
const DEPTH_MAX: usize = SEGMENT_DEPTH_MAX + 2;

/// A syntax node with its position and depth. Bounded depth makes recursion and dropping safe.
#[derive(Debug)]
pub(in crate::segment) struct Ast {
    pub(in crate::segment) kind: AstKind,
    /// Byte offset of its first token, for errors.
    pub(in crate::segment) at: usize,
    depth: usize,
}

/// AND or OR.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::segment) enum Chain {
    And,
    Or,
}

/// The type of `DATE '…'` and `TIMESTAMP '…'`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::segment) enum Moment {
    Date,
    Timestamp,
}

#[derive(Debug)]
pub(in crate::segment) enum AstKind {
    Name(String),
    Number(String),
    Text(String),
    Bool(bool),
    Null,
    Moment(Moment, String),
    Interval(Interval),
    Chain(Chain, Vec<Ast>),
    Not(Box<Ast>),
    Negative(Box<Ast>),
    Arithmetic(ArithmeticOp, Box<Ast>, Box<Ast>),
    Compare(CompareOp, Box<Ast>, Box<Ast>),
    In(Box<Ast>, Vec<Ast>, bool),
    Between(Box<[Ast; 3]>, bool),
    Like(Box<Ast>, Box<Ast>, bool),
    IsNull(Box<Ast>, bool),
    Call(String, Vec<Ast>),
    Case {
        operand: Option<Box<Ast>>,
        branches: Vec<(Ast, Ast)>,
        otherwise: Option<Box<Ast>>,
    },
    /// `name => value`, an argument of a function.
    Named(String, Box<Ast>),
    /// `table.column`, in a subquery.
    Qualified(Name, String),
    /// `(SELECT aggregate FROM …)`, and without an aggregate `EXISTS (SELECT … FROM …)`.
    Select(Option<Aggregated>, Box<Source>),
}

/// `aggregate([DISTINCT] x)`; no argument is `*`.
#[derive(Debug)]
pub(in crate::segment) struct Aggregated {
    pub(in crate::segment) aggregate: Aggregate,
    pub(in crate::segment) argument: Option<Box<Ast>>,
}

/// `FROM table [JOIN …] [WHERE …]`.
#[derive(Debug)]
pub(in crate::segment) struct Source {
    pub(in crate::segment) table: Name,
    pub(in crate::segment) join: Option<Join>,
    pub(in crate::segment) filter: Option<Ast>,
}

impl Ast {
    /// Creates a node, and fails if it is nested too deeply.
    pub(super) fn new(at: usize, kind: AstKind) -> Parsed<Self> {
        let depth = 1 + kind.depth_below();
        if depth > DEPTH_MAX {
            return Err(too_deep().at(at));
        }
        Ok(Self { kind, at, depth })
    }
}

/// The error for excessive nesting, which the grammar also uses.
pub(super) fn too_deep() -> Problem {
    Problem::new(format!(
        "the expression is nested deeper than {SEGMENT_DEPTH_MAX} levels"
    ))
    .hint("save subexpressions as segments and refer to them with segment('…')")
}

impl AstKind {
    fn depth_below(&self) -> usize {
        let deepest = |list: &[Ast]| list.iter().map(|ast| ast.depth).max().unwrap_or(0);
        match self {
            Self::Name(_) | Self::Number(_) | Self::Text(_) | Self::Bool(_) | Self::Null => 0,
            Self::Moment(..) | Self::Interval(_) | Self::Qualified(..) => 0,
            // An argument's name adds no level.
            Self::Named(_, value) => value.depth - 1,
            Self::Select(aggregated, source) => {
                let argument = aggregated.as_ref().and_then(|a| a.argument.as_ref());
                let filter = source.filter.as_ref().map_or(0, |filter| filter.depth);
                argument.map_or(0, |argument| argument.depth).max(filter)
            }
            Self::Chain(_, items) | Self::Call(_, items) => deepest(items),
            Self::Not(inner) | Self::Negative(inner) | Self::IsNull(inner, _) => inner.depth,
            Self::Arithmetic(_, a, b) | Self::Compare(_, a, b) | Self::Like(a, b, _) => {
                a.depth.max(b.depth)
            }
            Self::In(value, list, _) => value.depth.max(deepest(list)),
            Self::Between(parts, _) => deepest(&parts[..]),
            Self::Case {
                operand,
                branches,
                otherwise,
            } => {
                let of_branches = branches.iter().map(|(c, v)| c.depth.max(v.depth)).max();
                let of_box = |ast: &Option<Box<Ast>>| ast.as_ref().map_or(0, |ast| ast.depth);
                let outer = of_box(operand).max(of_box(otherwise));
                outer.max(of_branches.unwrap_or(0))
            }
        }
    }
}
