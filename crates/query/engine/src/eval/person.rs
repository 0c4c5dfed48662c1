//! Single-person evaluation, which computes the plan's predicates directly from the person's
//! values.

use tagma_core::{
    OneId, Value,
    segment::{
        Predicate,
        scalar::{self, Input},
    },
};

use super::{Error, Evaluator, leaf::slots_of_set};

/// The result of one leaf of a segment, or of a saved segment in it, for one person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeafAnswer {
    /// The slot of each tag that it reads, with the person's value, or NULL.
    pub values: Vec<(usize, Value)>,
    /// Whether the person matches it.
    pub holds: bool,
}

impl Evaluator<'_> {
    /// Whether the person is in the segment. False for a person who is not alive.
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`], [`Error::Rows`].
    pub fn contains(&self, ordinal: u32) -> Result<bool, Error> {
        if !self.is_alive(ordinal) {
            return Ok(false);
        }
        let mut inside = true;
        for predicate in &self.view.program.predicates {
            inside &= self.holds(ordinal, predicate)?;
        }
        Ok(inside)
    }

    /// For each of `leaves` (a leaf or a saved segment), in order: the person's values of its tags,
    /// and whether the person matches it. The leaves must use the program's tag slots. `None` if
    /// the person is not alive.
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`], [`Error::Rows`].
    pub fn why(
        &self,
        ordinal: u32,
        leaves: &[Predicate],
    ) -> Result<Option<Vec<LeafAnswer>>, Error> {
        if !self.is_alive(ordinal) {
            return Ok(None);
        }
        let answers = leaves.iter().map(|leaf| {
            let values = slots_of_set(leaf)
                .into_iter()
                .map(|slot| Ok((slot, self.value(slot, ordinal)?)))
                .collect::<Result<_, Error>>()?;
            Ok(LeafAnswer {
                values,
                holds: self.holds(ordinal, leaf)?,
            })
        });
        answers.collect::<Result<_, Error>>().map(Some)
    }

    /// The person's value of the tag in a slot; NULL without one.
    ///
    /// # Errors
    /// [`Error::Section`].
    pub fn value(&self, slot: usize, ordinal: u32) -> Result<Value, Error> {
        match self.view.program.section(slot) {
            Some(section) => Ok(section.value(ordinal)?),
            None => Ok(Value::Null),
        }
    }

    fn answer(&self, query: usize) -> Result<Value, Error> {
        match self.rows.get(query) {
            Some(answer) => Ok(answer.clone()?),
            None => Err(Error::Rows),
        }
    }

    /// Whether the person with this ordinal is alive at the view's index.
    pub fn is_alive(&self, ordinal: u32) -> bool {
        ordinal < self.view.population && self.view.alive.contains(ordinal)
    }

    /// Whether a living person is in `set`, which must use the program's tag slots. Every leaf is
    /// computed, so that an error does not depend on the order of conditions.
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`], [`Error::Rows`].
    pub fn holds(&self, ordinal: u32, set: &Predicate) -> Result<bool, Error> {
        let mut damage = None;
        let set = set.about(OneId::new(self.view.shard, ordinal));
        let inside = scalar::contains_person(&set, &mut |input| {
            let value = match input {
                Input::Tag(slot) => self.value(slot, ordinal),
                Input::Rows(query) => self.answer(query),
                Input::Column(_) => Ok(Value::Null),
            };
            value.unwrap_or_else(|error| {
                damage.get_or_insert(error);
                Value::Null
            })
        });
        match damage {
            Some(error) => Err(error),
            None => Ok(inside?),
        }
    }
}
