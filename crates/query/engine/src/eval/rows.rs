//! Leaves that have row subqueries. Their members are computed before the rest of the segment.
//!
//! The caller reads the rows chunk by chunk, in ascending order, and passes in each chunk's
//! subquery results. Every leaf is computed for every living person, and only the set of members is
//! kept (plus four bytes per person if the grouping key has a row subquery). So a query holds the
//! results of one chunk at a time, and errors do not depend on the order of conditions.

use std::sync::Arc;

use tagma_core::{
    Value,
    segment::{
        KeyCuts, Node, Predicate,
        scalar::{self, EvalError},
    },
};

use super::{
    Error,
    leaf::{leaves, slots_of},
    row_keys::RowKeys,
    row_numbers::{BLOCK_PEOPLE, Block},
    row_values::RowChunk,
};
use crate::{
    chunk::{CHUNK_ORDINALS, ChunkSet},
    section::TagSection,
};

/// The results of a plan's row subqueries for the people of one chunk.
pub trait RowAnswers {
    /// The people who have a row that some subquery selected. All others have the results of a
    /// person without rows.
    fn met(&self) -> &ChunkSet;

    /// For a subquery that has few distinct results and cannot fail, such as a funnel: a one-byte
    /// code of each position's result, 0 for people without rows. `None` for other subqueries.
    fn few(&self, _query: usize) -> Option<&[u8]> {
        None
    }

    /// For a subquery whose result is only TRUE or FALSE, such as EXISTS: the people for whom it is
    /// TRUE. `None` for other subqueries.
    fn exists(&self, _query: usize) -> Option<&ChunkSet> {
        None
    }

    /// The results at `positions`, if all are available as Int64 or NULL: bools as 0 and 1, days,
    /// microseconds, or unscaled decimals. Else `None`.
    fn numbers(&self, _query: usize, _positions: &[u16]) -> Option<Vec<Option<i64>>> {
        None
    }

    /// As [`Self::numbers`], if no result can be NULL, as for counts and sums. Else `None`.
    fn totals(&self, _query: usize, _positions: &[u16]) -> Option<Vec<i64>> {
        None
    }

    /// The result of subquery number `query` at a position; `None` means any person without rows.
    ///
    /// # Errors
    /// The subquery fails on the person's rows.
    fn answer(&self, query: usize, position: Option<u16>) -> Result<Value, EvalError>;
}

/// The leaves of a segment that have row subqueries, and the members of each.
#[derive(Debug, Clone, Default)]
pub struct RowLeaves {
    /// The distinct leaves, sorted by their `node`.
    leaves: Vec<RowLeaf>,
    /// The grouping key, if it has a row subquery.
    keys: Option<RowKeys>,
    /// The first chunk; not 0 only in a part that will be appended to another.
    first: u32,
    /// The number of chunks added so far.
    chunks: u32,
}

#[derive(Debug, Clone)]
struct RowLeaf {
    node: Node,
    /// The slots of the tags that it reads, ascending.
    slots: Vec<usize>,
    /// Its members by chunk, for the chunks added so far.
    people: Vec<ChunkSet>,
}

impl RowLeaves {
    /// Collects the leaves of `predicates` that have row subqueries, with no chunks yet.
    pub fn of(predicates: &[Predicate]) -> Self {
        let mut nodes = leaves(predicates);
        nodes.retain(|node| !node.row_queries().is_empty());
        nodes.sort_unstable();
        nodes.dedup();
        let leaf = |node: &Node| RowLeaf {
            slots: slots_of(node),
            node: node.clone(),
            people: Vec::new(),
        };
        Self {
            leaves: nodes.into_iter().map(leaf).collect(),
            ..Self::default()
        }
    }

    /// Adds the grouping key `keys`, if it has a row subquery.
    #[must_use]
    pub fn with_keys(self, keys: &KeyCuts) -> Self {
        let keys = RowKeys::of(keys);
        Self { keys, ..self }
    }

    /// Copies the leaves that occur in `predicates`, with the members computed so far.
    #[must_use]
    pub fn of_these(&self, predicates: &[Predicate]) -> Self {
        let mut some = Self::of(predicates);
        for leaf in &mut some.leaves {
            if let Some(known) = self.find(&leaf.node) {
                leaf.people.clone_from(&self.leaves[known].people);
            }
        }
        some.chunks = self.chunks;
        some
    }

    /// A copy that will compute the chunks from `first` on. `self` must not have chunks yet.
    #[must_use]
    pub fn starting_at(&self, first: u32) -> Self {
        let all = self.clone();
        Self { first, ..all }
    }

    /// Appends the results of `next`, which must start at the chunk after the last one of `self`.
    pub fn append(&mut self, next: Self) {
        debug_assert_eq!(self.first + self.chunks, next.first);
        for (leaf, more) in self.leaves.iter_mut().zip(next.leaves) {
            leaf.people.extend(more.people);
        }
        if let Some((keys, more)) = self.keys.as_mut().zip(next.keys) {
            keys.append(more);
        }
        self.chunks += next.chunks;
    }

    /// The lowest level from 1 to `max` of the funnel with number `query` that a leaf or key may
    /// treat differently from level 0. Lower levels need not be computed.
    pub fn min_level(&self, query: usize, max: u8) -> u8 {
        if self.keys.as_ref().is_some_and(|keys| keys.reads(query)) {
            return 1;
        }
        let reading = self.leaves.iter();
        let reading = reading.filter(|leaf| leaf.node.row_queries().contains(&query));
        reading.map(|leaf| leaf.min_level(max)).min().unwrap_or(max)
    }

    /// Whether neither a leaf nor the key has a row subquery.
    pub fn is_empty(&self) -> bool {
        self.leaves.is_empty() && self.keys.is_none()
    }

    /// The bytes of the results so far: a bit per person and leaf, and four per person for a key.
    pub fn bytes(&self) -> usize {
        let people = self.chunks as usize * CHUNK_ORDINALS as usize;
        let keys = self.keys.as_ref().map_or(0, |_| people * size_of::<u32>());
        self.leaves.len() * people / 8 + keys
    }

    pub(super) fn keys(&self) -> Option<&RowKeys> {
        self.keys.as_ref()
    }

    /// The number of the leaf `node`; `None` if it is not one of these leaves.
    pub(super) fn find(&self, node: &Node) -> Option<usize> {
        self.leaves
            .binary_search_by(|leaf| leaf.node.cmp(node))
            .ok()
    }

    /// Whether both have the same leaves.
    pub(super) fn are_those_of(&self, other: &Self) -> bool {
        let others = other.leaves.iter().map(|leaf| &leaf.node);
        self.leaves.iter().map(|leaf| &leaf.node).eq(others)
    }

    /// A leaf's members in a chunk; `None` if that chunk has not been added.
    pub(super) fn people(&self, leaf: usize, chunk: u32) -> Option<&ChunkSet> {
        self.leaves.get(leaf)?.people.get(chunk as usize)
    }

    /// Computes each leaf's members among `alive`, the living people of the next chunk.
    ///
    /// # Errors
    /// [`Error::Section`], and [`Error::Condition`] if a leaf fails for some person.
    pub fn add_chunk(
        &mut self,
        alive: &ChunkSet,
        sections: &[Option<Arc<TagSection>>],
        rows: &dyn RowAnswers,
    ) -> Result<(), Error> {
        let people = RowChunk {
            number: self.first + self.chunks,
            alive,
            sections,
            rows,
        };
        for leaf in &mut self.leaves {
            let inside = leaf.people_of(people)?;
            leaf.people.push(inside);
        }
        if let Some(keys) = &mut self.keys {
            keys.add_chunk(people)?;
        }
        self.chunks += 1;
        Ok(())
    }
}

impl RowLeaf {
    /// The subquery whose result alone decides the leaf, if there is one.
    fn only_query(&self) -> Option<usize> {
        match (&*self.slots, &*self.node.row_queries()) {
            ([], [query]) => Some(*query),
            _ => None,
        }
    }

    fn min_level(&self, max: u8) -> u8 {
        let holds = |level: u8| scalar::matches(&self.node, &mut |_| Value::Int(level.into())).ok();
        let Some(at_zero) = self.only_query().and_then(|_| holds(0)) else {
            return 1;
        };
        let differs = |level: &u8| holds(*level) != Some(at_zero);
        (1..max).find(differs).unwrap_or(max)
    }

    fn people_of(&self, people: RowChunk<'_>) -> Result<ChunkSet, Error> {
        let values = people.values(&self.slots)?;
        if let Some(query) = self.only_query() {
            let holds = |position| values.holds(&self.node, position);
            if let Some(found) = people.rows.exists(query) {
                return people.by_existence(found, holds);
            }
            if let Some(answers) = people.rows.few(query) {
                return people.by_answer(answers, holds);
            }
        }
        let (asked, mut inside) = people.apart(&self.slots);
        if !inside.is_empty() && !values.holds(&self.node, None)? {
            inside.clear();
        }
        let (rows, listed) = (people.rows, asked.list());
        for positions in listed.chunks(BLOCK_PEOPLE) {
            if (Block { rows, positions }).add_matching(&self.node, &mut inside) {
                continue;
            }
            for position in positions {
                if values.holds(&self.node, Some(*position))? {
                    inside.insert(*position);
                }
            }
        }
        Ok(inside)
    }
}
