//! Finds unresolved selections and lists in a predicate, and replaces them with their people.

use std::ops::RangeInclusive;

use super::{place::Selection, sampling_hash::lot};
use crate::{id::OneId, schema::Name, segment::plan::Predicate};

impl Predicate {
    /// An unresolved selection that contains no other, so it can be resolved next.
    pub fn selection(&self) -> Option<&Selection> {
        match self {
            Self::Selected(selection) => selection.within.selection().or(Some(selection)),
            Self::And(parts) | Self::Or(parts) => parts.iter().find_map(Self::selection),
            Self::Not(inner) => inner.selection(),
            Self::All
            | Self::Nothing
            | Self::Leaf(_)
            | Self::Below(_)
            | Self::Lots { .. }
            | Self::People(_)
            | Self::Held(_)
            | Self::Listed(_) => None,
        }
    }

    /// The name of a static list that is not resolved yet.
    pub fn list(&self) -> Option<&Name> {
        match self {
            Self::Listed(name) => Some(name),
            Self::Selected(selection) => selection.within.list(),
            Self::And(parts) | Self::Or(parts) => parts.iter().find_map(Self::list),
            Self::Not(inner) => inner.list(),
            _ => None,
        }
    }

    /// This set with every occurrence of `selection` replaced by `people`.
    #[must_use]
    pub fn decided(&self, selection: &Selection, people: &Self) -> Self {
        let is_it = |set: &Self| matches!(set, Self::Selected(own) if **own == *selection);
        self.with(&is_it, people)
    }

    /// This set with every occurrence of `list` replaced by `people`.
    #[must_use]
    pub fn with_list(&self, list: &Name, people: &Self) -> Self {
        let is_it = |set: &Self| matches!(set, Self::Listed(own) if own == list);
        self.with(&is_it, people)
    }

    /// The name of a [`Self::Held`] set in it: people who were sent to the worker in advance.
    pub fn held(&self) -> Option<&str> {
        match self {
            Self::Held(name) => Some(name),
            Self::And(parts) | Self::Or(parts) => parts.iter().find_map(Self::held),
            Self::Not(inner) => inner.held(),
            _ => None,
        }
    }

    /// This set with every [`Self::Held`] of that name replaced by `people`.
    #[must_use]
    pub fn with_held(&self, name: &str, people: &Self) -> Self {
        let is_it = |set: &Self| matches!(set, Self::Held(own) if own == name);
        self.with(&is_it, people)
    }

    fn with(&self, is_replaced: &dyn Fn(&Self) -> bool, people: &Self) -> Self {
        let inner = |set: &Self| set.with(is_replaced, people);
        match self {
            found if is_replaced(found) => people.clone(),
            Self::Selected(own) => Self::Selected(Box::new(Selection {
                within: inner(&own.within),
                ..(**own).clone()
            })),
            Self::And(parts) => Self::And(parts.iter().map(inner).collect()),
            Self::Or(parts) => Self::Or(parts.iter().map(inner).collect()),
            Self::Not(set) => Self::Not(Box::new(inner(set))),
            other => other.clone(),
        }
    }

    /// Specializes the set to one person: parts that depend only on the OneID become constants.
    #[must_use]
    pub fn about(&self, person: OneId) -> Self {
        let decided = |inside| if inside { Self::All } else { Self::Nothing };
        let inner = |set: &Self| set.about(person);
        match self {
            Self::Below(end) => decided(person.get() < *end),
            Self::People(people) => decided(people.contains(person)),
            Self::Lots { seed, first, last } => {
                let lots: RangeInclusive<u64> = *first..=*last;
                decided(lots.contains(&lot(*seed, person)))
            }
            Self::And(parts) => Self::And(parts.iter().map(inner).collect()),
            Self::Or(parts) => Self::Or(parts.iter().map(inner).collect()),
            Self::Not(set) => Self::Not(Box::new(inner(set))),
            other => other.clone(),
        }
    }
}
