//! Evaluates expression trees, one column of values (a value per person) at a time.
//!
//! This file defines the meaning of `Expr`, as sets of people. `scalar` and the modules that it
//! calls define each person's values. Must not use a parser or binder.

mod calendar;
mod choice;
mod chosen;
mod growth;
mod history;
mod number;
mod order;
mod predicate;
mod read;
mod rows;
mod scalar;
mod scale;
mod subquery;
mod temporal;
mod text;
mod tree;
mod types;
mod wide;

use std::{collections::BTreeSet, rc::Rc};

use chrono_tz::Tz;
use tagma_core::{
    AsOf, LogIndex, OneId, Value,
    schema::Name,
    segment::{Expr, Scalar},
};

pub use self::tree::scalar_parts;
use self::{rows::RowSet, types::Type};
use super::{OracleError, World};

/// Whether an error in a branch that is not taken counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    /// Only branches that are taken can fail.
    Lazy,
    /// Every branch can fail.
    Eager,
}

/// The context in which one query is evaluated.
#[derive(Debug, Clone)]
pub(super) struct Evaluator<'w> {
    world: &'w World,
    index: LogIndex,
    as_of: AsOf,
    zone: Tz,
    mode: Mode,
    /// The people to evaluate: a subset of the population, ascending.
    people: Vec<OneId>,
    /// The stack of saved segments being evaluated, to detect cycles.
    reading: Vec<Name>,
    /// Inside a subquery: its rows, each of which is evaluated as if it were a person.
    rows: Option<Rc<RowSet>>,
}

impl<'w> Evaluator<'w> {
    pub(super) fn new(
        world: &'w World,
        index: LogIndex,
        as_of: AsOf,
        zone: Tz,
        mode: Mode,
    ) -> Self {
        let people = world.population(index).into_iter().collect();
        Self {
            mode,
            people,
            ..Self::about_nobody(world, index, as_of, zone)
        }
    }

    /// An evaluator for one person, or for no one if that person is not alive.
    pub(super) fn for_person(
        world: &'w World,
        person: OneId,
        index: LogIndex,
        as_of: AsOf,
        zone: Tz,
    ) -> Self {
        let people = world.lives(person, index).then_some(person);
        Self {
            people: people.into_iter().collect(),
            ..Self::about_nobody(world, index, as_of, zone)
        }
    }

    fn about_nobody(world: &'w World, index: LogIndex, as_of: AsOf, zone: Tz) -> Self {
        Self {
            world,
            index,
            as_of,
            zone,
            mode: Mode::Lazy,
            people: Vec::new(),
            reading: Vec::new(),
            rows: None,
        }
    }

    /// The evaluated people who are in `expr`.
    pub(super) fn members(&self, expr: &Expr) -> Result<BTreeSet<OneId>, OracleError> {
        let everybody = || self.people.iter().copied().collect::<BTreeSet<_>>();
        match expr {
            Expr::All => Ok(everybody()),
            Expr::Nothing => Ok(BTreeSet::new()),
            Expr::And(parts) => {
                let sets = self.member_sets(parts)?;
                let in_all = |p: &OneId| sets.iter().all(|set| set.contains(p));
                Ok(everybody().into_iter().filter(in_all).collect())
            }
            Expr::Or(parts) => Ok(self.member_sets(parts)?.into_iter().flatten().collect()),
            Expr::Not(part) => Ok(&everybody() - &self.members(part)?),
            Expr::Segment(name) => self.nested(name),
            Expr::List(name) => {
                let unknown = || OracleError::UnknownList(name.clone());
                let meant = self.world.list(name, self.index).ok_or_else(unknown)?;
                Ok(&everybody() & meant)
            }
            Expr::Top {
                metric,
                amount,
                within,
            } => self.top(metric, *amount, within),
            Expr::Sample {
                amount,
                seed,
                within,
            } => self.sample(*amount, *seed, within),
            Expr::Bucket { number, of, seed } => Ok(self.bucket(*number, *of, *seed)),
            Expr::Leaf(scalar) => {
                let truths = self.leaf(scalar)?;
                let pairs = self.people.iter().zip(truths);
                let inside = pairs.filter(|(_, truth)| *truth == Value::Bool(true));
                Ok(inside.map(|(person, _)| *person).collect())
            }
        }
    }

    fn member_sets(&self, parts: &[Expr]) -> Result<Vec<BTreeSet<OneId>>, OracleError> {
        parts.iter().map(|part| self.members(part)).collect()
    }

    /// The members of a saved segment, by its definition at the index and in its own time zone.
    fn nested(&self, name: &Name) -> Result<BTreeSet<OneId>, OracleError> {
        if self.reading.contains(name) {
            return Err(OracleError::Cycle(name.clone()));
        }
        let unknown = || OracleError::UnknownSegment(name.clone());
        let definition = self.world.segment(name, self.index).ok_or_else(unknown)?;
        let mut inner = self.clone();
        inner.zone = definition.zone.unwrap_or(self.world.zone);
        inner.reading.push(name.clone());
        inner.members(&definition.expr)
    }

    /// The three-valued truth of a leaf for each evaluated person.
    fn leaf(&self, scalar: &Scalar) -> Result<Vec<Value>, OracleError> {
        let found = self.type_of(scalar)?;
        if found != Type::Bool && found != Type::Null {
            let message = format!("a leaf is a boolean, not {found:?}");
            return Err(OracleError::Mismatch(message));
        }
        self.column(scalar, Type::Bool, &self.people)
    }

    /// The truth of a leaf for the single evaluated person; `None` is NULL.
    pub(super) fn truth(&self, scalar: &Scalar) -> Result<Option<bool>, OracleError> {
        let truths = self.leaf(scalar)?;
        Ok(match truths.first() {
            Some(Value::Bool(truth)) => Some(*truth),
            _ => None,
        })
    }

    /// The value of a scalar for each evaluated person.
    pub(super) fn values(&self, scalar: &Scalar) -> Result<Vec<Value>, OracleError> {
        self.column(scalar, self.type_of(scalar)?, &self.people)
    }

    /// The tag's name, paired with the person's value of it.
    pub(super) fn value(&self, tag: &Name, person: OneId) -> (Name, Value) {
        let value = self.world.value(tag, person, self.index);
        (tag.clone(), value)
    }
}
