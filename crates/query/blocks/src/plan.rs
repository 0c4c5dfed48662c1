//! `Plan`: a tree of operators, which computes the rows of some people from their frames.

use std::ops::Range;
use std::sync::Arc;

use arrow::compute::SortOptions;
use arrow::error::ArrowError;

use crate::Result;
use crate::aggregate::Grouping;
use crate::block::Block;
use crate::expr::Expr;
use crate::frame::Frame;
use crate::groups::Groups;
use crate::join::{Join, JoinKind, SharedTable};
use crate::people::{People, paired};
use crate::simd::mask_where;
use crate::window::{Window, ordered};

/// A join's right side reads only the people of its left side, if that has so many times fewer
/// rows, and their `oneid`s have at most this range.
const SPARSE_FACTOR: usize = 6;
const RANGE_MAX: u64 = 1 << 20;
/// With so many times fewer, each is searched for, and the other rows are not read.
const SEARCHED_FACTOR: usize = 48;

/// What a plan reads.
#[derive(Debug, Clone, Copy)]
pub struct Inputs<'a> {
    /// For each scan, all rows of the same people.
    pub frames: &'a [Frame],
    /// The tables of nobody.
    pub tables: &'a [SharedTable],
}

/// An operator with its inputs. Its rows are ordered by person.
#[derive(Debug, Clone)]
pub enum Plan {
    /// The frame at this position.
    Scan(usize),
    /// On the right side of a join, the rows of the people of its left side.
    People(Arc<dyn People>),
    /// The rows for which all conditions are TRUE.
    Filter(Box<Self>, Vec<Expr>),
    /// A column for each expression.
    Project(Box<Self>, Vec<Expr>),
    /// Groups by person.
    Group(Box<Self>, Grouping),
    /// Windows by person.
    Window(Box<Self>, Window),
    /// Each person's rows in this order.
    Sort(Box<Self>, Vec<(Expr, SortOptions)>),
    /// The rows at these positions. All rows must have the same `oneid`.
    Limit(Box<Self>, Range<usize>),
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
        self.rows_among(inputs, None)
    }

    /// The same, but the rows of other people than `among` may be missing.
    fn rows_among(&self, inputs: Inputs<'_>, among: Option<&Frame>) -> Result<Frame> {
        let rows = |plan: &Self| plan.rows_among(inputs, among);
        match self {
            Self::Scan(position) => of_people(&inputs.frames[*position], among),
            Self::People(table) => {
                let [_, rows] = paired(table, &distinct_people(among)?)?;
                Ok(rows)
            }
            Self::Filter(input, conditions) => Expr::filter(conditions, rows(input)?),
            Self::Project(input, exprs) => Expr::project(exprs, &rows(input)?),
            Self::Group(input, grouping) => grouping.apply(&rows(input)?),
            Self::Window(input, window) => window.apply(&rows(input)?),
            Self::Sort(input, order) => ordered(&rows(input)?, order),
            Self::Limit(input, kept) => {
                let all = rows(input)?;
                let kept = kept.start..kept.end.min(all.rows());
                Ok(all.selected(kept.map(|row| row as u32).collect()))
            }
            Self::Join(left, join, right, keys) => {
                let left = rows(left)?;
                if let Some(both) = right.joined_by_person(join, &left)? {
                    return Ok(both);
                }
                let right = right.rows_among(inputs, Some(&left))?;
                join.with_rows(&left, right, keys)
            }
            Self::Lookup(left, join, table) => {
                join.with_table(&rows(left)?, &inputs.tables[*table])
            }
            Self::Union(plans) => {
                let mut read = Vec::from_iter(plans.iter().filter(|own| own.reads_rows(inputs)));
                read.extend(plans.first().filter(|_| read.is_empty()));
                united(read.into_iter().map(rows).collect::<Result<_>>()?)
            }
        }
    }

    /// Whether a scan from which its rows come has any.
    fn reads_rows(&self, inputs: Inputs<'_>) -> bool {
        match self {
            Self::Scan(position) => inputs.frames[*position].rows() > 0,
            Self::People(_) => true,
            Self::Filter(input, _)
            | Self::Project(input, _)
            | Self::Group(input, _)
            | Self::Window(input, _)
            | Self::Sort(input, _)
            | Self::Limit(input, _)
            | Self::Join(input, ..)
            | Self::Lookup(input, ..) => input.reads_rows(inputs),
            Self::Union(plans) => plans.iter().any(|own| own.reads_rows(inputs)),
        }
    }

    /// `join` of `left` with it, if it reads only [`People`] and the only key is the person.
    fn joined_by_person(&self, join: &Join, left: &Frame) -> Result<Option<Frame>> {
        let ([key], JoinKind::Inner | JoinKind::Semi) = (join.keys.as_slice(), join.kind) else {
            return Ok(None);
        };
        let Some([found, right]) = self.paired_with(left, key)? else {
            return Ok(None);
        };
        let width = found.columns.len();
        let both = found.with_columns([found.columns.clone(), right.columns].concat());
        let mut both = Expr::filter(join.filter.as_slice(), both)?;
        if join.kind == JoinKind::Semi {
            both = both.with_columns(both.columns[..width].to_vec());
        }
        Ok(Some(both))
    }

    /// As [`paired`], for its own rows; `None` unless it reads only [`People`]. A row of `left` has
    /// no partner if its `key` is NULL, as after an outer join.
    fn paired_with(&self, left: &Frame, key: &Expr) -> Result<Option<[Frame; 2]>> {
        let (input, exprs) = match self {
            Self::People(table) => {
                let known = left.filtered(&key.evaluate(left)?.valid_rows());
                return paired(table, &known).map(Some);
            }
            Self::Filter(input, exprs) | Self::Project(input, exprs) => (input, exprs),
            _ => return Ok(None),
        };
        let Some([mut found, mut right]) = input.paired_with(left, key)? else {
            return Ok(None);
        };
        if matches!(self, Self::Project(..)) {
            return Ok(Some([found, Expr::project(exprs, &right)?]));
        }
        for condition in exprs {
            let passed = condition.evaluate(&right)?.true_rows();
            found = found.filtered(&passed);
            right = right.filtered(&passed);
        }
        Ok(Some([found, right]))
    }
}

/// The rows of `frame` whose people are also in `among`, or all of them if that saves little.
fn of_people(frame: &Frame, among: Option<&Frame>) -> Result<Frame> {
    let people = frame.people()?;
    if let Some(among) = among.filter(|own| own.rows() * SEARCHED_FACTOR < frame.rows()) {
        return Ok(frame.selected(people.rows_with(&among.people()?.values())));
    }
    let (min, max) = people.bounds();
    let range = max.abs_diff(min);
    let is_sparse = |own: &&Frame| own.rows() * SPARSE_FACTOR < frame.rows() && range < RANGE_MAX;
    let Some(among) = among.filter(is_sparse) else {
        return Ok(frame.clone());
    };
    let mut is_wanted = vec![false; range as usize + 1];
    for person in among.people()?.values().iter() {
        if let Some(own) = is_wanted.get_mut(person.wrapping_sub(min) as usize) {
            *own = true;
        }
    }
    let wanted = people.looked_up(&is_wanted, min);
    Ok(frame.filtered(&mask_where(&wanted, |is_wanted| is_wanted)))
}

fn distinct_people(rows: Option<&Frame>) -> Result<Frame> {
    let outside = || ArrowError::NotYetImplemented("people are looked up outside a join".into());
    Groups::first_rows(&rows.ok_or_else(outside)?.with_columns(Vec::new()), &[])
}

fn united(mut frames: Vec<Frame>) -> Result<Frame> {
    frames.sort_by_key(|frame| frame.rows() == 0);
    if frames.get(1).is_none_or(|second| second.rows() == 0) {
        return Ok(frames.swap_remove(0));
    }
    let blocks = frames.iter().map(Frame::to_block);
    Ok(Block::merged(&blocks.collect::<Result<Vec<_>>>()?)?.into())
}
