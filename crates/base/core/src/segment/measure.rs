//! Size, depth and well-formedness of a tree, checked before anything else walks it.

use super::{
    rows::{Aggregate, Rows},
    tree::{Expr, Literal, Scalar},
};
use crate::{
    diagnostic::Diagnostic,
    error::ErrorKind,
    limits::{SEGMENT_DEPTH_MAX, SEGMENT_NODES_MAX, SEGMENT_TEXT_BYTES_MAX},
    number::Decimal,
    time::{check_date, check_timestamp},
};

/// Size of a tree.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Measure {
    /// The number of nodes: sets, values, each literal of an IN list, and each string of `has_any`
    /// and `has_all`.
    pub nodes: usize,
    /// The number of levels. A leaf and its top value share one level.
    pub depth: usize,
}

/// Why a tree cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TreeError {
    /// Too many nodes.
    #[error(
        "the expression has {nodes} nodes, the limit is {SEGMENT_NODES_MAX}; replace long lists of \
         values with a tag"
    )]
    Nodes {
        /// The tree's node count.
        nodes: usize,
    },
    /// Nested too deeply.
    #[error(
        "the expression is nested {depth} levels deep, the limit is {SEGMENT_DEPTH_MAX}; save \
         subexpressions as segments"
    )]
    Depth {
        /// The tree's depth.
        depth: usize,
    },
    /// Its text is too long.
    #[error("the expression text has {bytes} bytes, the limit is {SEGMENT_TEXT_BYTES_MAX}")]
    Bytes {
        /// The size of the text.
        bytes: usize,
    },
    /// A tree that the parser cannot produce, such as one with an out-of-range literal.
    #[error("the expression is malformed: {0}")]
    Malformed(&'static str),
}

impl TreeError {
    /// The error as a code with parameters, which clients can translate.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::Nodes { .. } => {
                Diagnostic::new("too_many_nodes").with("limit", SEGMENT_NODES_MAX)
            }
            Self::Depth { .. } => Diagnostic::new("too_deep").with("limit", SEGMENT_DEPTH_MAX),
            Self::Bytes { .. } => Diagnostic::new("too_long").with("limit", SEGMENT_TEXT_BYTES_MAX),
            Self::Malformed(_) => Diagnostic::default(),
        }
    }

    /// Always `Invalid`: the tree is at fault.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }
}

enum Item<'a> {
    Expr(&'a Expr),
    Scalar(&'a Scalar, Place),
}

/// The context in which a value appears.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Place {
    /// Outside subqueries, where it is evaluated per person.
    Leaf,
    /// Inside a subquery, where it is evaluated per row.
    Subquery,
    /// An `EXISTS` that is a step or the exclusion of a funnel, and selects rows of another table.
    FunnelStep,
}

/// Walks a tree without recursion; calls `visit` for each value.
fn walk<'a>(first: Item<'a>, visit: &mut dyn FnMut(&'a Scalar, Place)) -> Measure {
    let mut total = Measure::default();
    let mut open = vec![(first, 1)];
    while let Some((item, depth)) = open.pop() {
        total.depth = total.depth.max(depth);
        match item {
            Item::Expr(Expr::Leaf(scalar)) => {
                open.push((Item::Scalar(scalar, Place::Leaf), depth));
            }
            Item::Expr(expr) => {
                total.nodes += 1;
                if let Expr::Top { metric, .. } = expr {
                    open.push((Item::Scalar(metric, Place::Leaf), depth + 1));
                }
                expr.each_child(&mut |child| open.push((Item::Expr(child), depth + 1)));
            }
            Item::Scalar(scalar, place) => {
                total.nodes += 1;
                total.nodes += match scalar {
                    Scalar::In { list, .. } => list.len(),
                    Scalar::Has { texts, .. } => texts.len(),
                    _ => 0,
                };
                visit(scalar, place);
                let below = match scalar {
                    scalar if scalar.asks_about_rows() => Place::Subquery,
                    _ => place,
                };
                scalar.each_child(&mut |child| {
                    let place = match (scalar, child) {
                        (Scalar::FunnelStep(funnel), Scalar::Exists(_))
                            if funnel.conditions().any(|step| std::ptr::eq(step, child)) =>
                        {
                            Place::FunnelStep
                        }
                        _ => below,
                    };
                    open.push((Item::Scalar(child, place), depth + 1));
                });
            }
        }
    }
    total
}

impl Expr {
    /// The number of nodes and the depth, without expanding nested segments.
    pub fn measure(&self) -> Measure {
        walk(Item::Expr(self), &mut |_, _| {})
    }

    /// Checks that the tree is well-formed and within the limits on nodes and depth.
    ///
    /// # Errors
    /// [`TreeError`].
    pub fn check(&self) -> Result<Measure, TreeError> {
        let mut wrong = None;
        let measure = walk(Item::Expr(self), &mut |scalar, place| {
            wrong = wrong
                .or_else(|| misplaced(scalar, place))
                .or_else(|| scalar_problem(scalar));
        });
        if measure.nodes > SEGMENT_NODES_MAX {
            return Err(TreeError::Nodes {
                nodes: measure.nodes,
            });
        }
        if measure.depth > SEGMENT_DEPTH_MAX {
            return Err(TreeError::Depth {
                depth: measure.depth,
            });
        }
        match wrong.or_else(|| choice_problem(self)) {
            Some(problem) => Err(TreeError::Malformed(problem)),
            None => Ok(measure),
        }
    }

    /// Calls `visit` for each value in it, nested segments not expanded.
    pub(super) fn each_value<'a>(&'a self, visit: &mut dyn FnMut(&'a Scalar)) {
        walk(Item::Expr(self), &mut |scalar, _| visit(scalar));
    }

    /// Calls `visit` for each set directly below.
    pub(super) fn each_child<'a>(&'a self, visit: &mut dyn FnMut(&'a Self)) {
        match self {
            Self::All
            | Self::Nothing
            | Self::Segment(_)
            | Self::List(_)
            | Self::Leaf(_)
            | Self::Bucket { .. } => {}
            Self::And(items) | Self::Or(items) => items.iter().for_each(visit),
            Self::Not(inner) => visit(inner),
            Self::Top { within, .. } | Self::Sample { within, .. } => visit(within),
        }
    }
}

impl Scalar {
    /// Whether its operands are evaluated on the person's rows.
    fn asks_about_rows(&self) -> bool {
        matches!(
            self,
            Self::Subquery(_)
                | Self::Exists(_)
                | Self::Sequence(_)
                | Self::FunnelStep(_)
                | Self::PathStep(_)
        )
    }

    /// The value's number of nodes and its depth.
    pub fn measure(&self) -> Measure {
        walk(Item::Scalar(self, Place::Leaf), &mut |_, _| {})
    }
}

fn misplaced(scalar: &Scalar, place: Place) -> Option<&'static str> {
    match (scalar, place) {
        (Scalar::Column(_), Place::Leaf) => Some("columns can be used only inside a subquery"),
        (Scalar::Tag(_) | Scalar::VersionedTag(..), Place::Subquery) => {
            Some("tags cannot be used inside a subquery")
        }
        (scalar, Place::Subquery) if scalar.asks_about_rows() => {
            Some("subqueries cannot be nested")
        }
        _ => None,
    }
}

/// The first invalid argument of a `top`, `sample` or `bucket` anywhere in the expression.
fn choice_problem(expr: &Expr) -> Option<&'static str> {
    let mut open = vec![expr];
    while let Some(expr) = open.pop() {
        let problem = match expr {
            Expr::Top { amount, .. } | Expr::Sample { amount, .. } => amount.problem(),
            Expr::Bucket { number, of, .. } if number >= of => {
                Some("the bucket number must be less than the bucket count")
            }
            _ => None,
        };
        if problem.is_some() {
            return problem;
        }
        expr.each_child(&mut |child| open.push(child));
    }
    None
}

fn scalar_problem(scalar: &Scalar) -> Option<&'static str> {
    match scalar {
        Scalar::Subquery(query) => match (&query.argument, query.aggregate) {
            (None, aggregate) if aggregate != Aggregate::Count => {
                Some("aggregates other than count(*) require an argument")
            }
            _ => rows_problem(&query.rows),
        },
        Scalar::Exists(rows) => rows_problem(rows),
        Scalar::Sequence(sequence) => sequence.problem(),
        Scalar::FunnelStep(funnel) => funnel.problem(),
        Scalar::PathStep(path) => path.problem(),
        Scalar::VersionedTag(_, choice) => choice.problem(),
        Scalar::Literal(literal) => literal_problem(literal),
        Scalar::In { list, .. } if list.is_empty() => Some("an IN list must not be empty"),
        Scalar::In { list, .. } => list.iter().find_map(literal_problem),
        Scalar::Has { texts, .. } if texts.is_empty() => {
            Some("has_any and has_all require at least one string")
        }
        Scalar::Case { branches, .. } if branches.is_empty() => {
            Some("CASE requires at least one WHEN branch")
        }
        Scalar::Coalesce(items) if items.is_empty() => {
            Some("COALESCE requires at least one argument")
        }
        _ => None,
    }
}

fn rows_problem(rows: &Rows) -> Option<&'static str> {
    let join = rows.join.as_ref()?;
    join.on
        .is_empty()
        .then_some("JOIN requires at least one pair of columns")
}

fn literal_problem(literal: &Literal) -> Option<&'static str> {
    let fits = match literal {
        Literal::Null | Literal::Bool(_) | Literal::Text(_) => true,
        Literal::Int(value) => Decimal::new(*value, 0).is_ok(),
        Literal::Decimal { unscaled, scale } => Decimal::new(*unscaled, *scale).is_ok(),
        Literal::Date(days) => check_date(*days).is_ok(),
        Literal::Timestamp(micros) | Literal::LocalTimestamp(micros) => {
            check_timestamp(*micros).is_ok()
        }
    };
    (!fits)
        .then_some("numbers are limited to 38 digits, and dates and timestamps to years 1 to 9999")
}
