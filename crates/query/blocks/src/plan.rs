//! `Plan`: a tree of operators, which computes the rows of some people from their frames.

use crate::Result;
use crate::aggregate::Grouping;
use crate::block::Block;
use crate::expr::Expr;
use crate::frame::Frame;
use crate::join::{Join, LookupTable};
use crate::window::Window;

/// What a plan reads.
#[derive(Debug, Clone, Copy)]
pub struct Inputs<'a> {
    /// For each scan, all rows of the same people.
    pub frames: &'a [Frame],
    /// The tables of nobody.
    pub tables: &'a [LookupTable],
}

/// An operator with its inputs. Its rows are ordered by person.
#[derive(Debug, Clone)]
pub enum Plan {
    /// The frame at this position.
    Scan(usize),
    /// The rows for which all conditions are TRUE.
    Filter(Box<Self>, Vec<Expr>),
    /// A column for each expression.
    Project(Box<Self>, Vec<Expr>),
    /// Groups by person.
    Group(Box<Self>, Grouping),
    /// Windows by person.
    Window(Box<Self>, Window),
    /// A join with a second plan, which has these keys. They must imply the same person.
    Join(Box<Self>, Join, Box<Self>, Vec<Expr>),
    /// A join with the table at this position.
    Lookup(Box<Self>, Join, usize),
    /// The rows of at least one plan with the same types. A person has those of each in turn.
    Union(Vec<Self>),
}

impl Plan {
    /// Its rows for the people of `inputs`.
    ///
    /// # Errors
    /// A function has failed, or a result is too large.
    pub fn rows(&self, inputs: Inputs<'_>) -> Result<Frame> {
        match self {
            Self::Scan(position) => Ok(inputs.frames[*position].clone()),
            Self::Filter(input, conditions) => Expr::filter(conditions, input.rows(inputs)?),
            Self::Project(input, exprs) => Expr::project(exprs, &input.rows(inputs)?),
            Self::Group(input, grouping) => grouping.apply(&input.rows(inputs)?),
            Self::Window(input, window) => window.apply(&input.rows(inputs)?),
            Self::Join(left, join, right, keys) => {
                let right = LookupTable::new(right.rows(inputs)?, keys)?;
                join.apply(&left.rows(inputs)?, &right)
            }
            Self::Lookup(left, join, table) => {
                join.apply(&left.rows(inputs)?, &inputs.tables[*table])
            }
            Self::Union(plans) => {
                let frames = plans.iter().map(|plan| plan.rows(inputs));
                united(frames.collect::<Result<_>>()?)
            }
        }
    }
}

fn united(mut frames: Vec<Frame>) -> Result<Frame> {
    frames.sort_by_key(|frame| frame.rows() == 0);
    if frames.get(1).is_none_or(|second| second.rows() == 0) {
        return Ok(frames.swap_remove(0));
    }
    let blocks = frames.iter().map(Frame::to_block);
    Ok(Block::merged(&blocks.collect::<Result<Vec<_>>>()?)?.into())
}
