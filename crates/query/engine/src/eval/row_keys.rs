//! Grouping keys that have row subqueries: computes each person's bin, for counting by the key.

use tagma_core::segment::{Key, KeyCuts, Node};

use super::{Error, Program, leaf::slots_of, row_values::RowChunk};
use crate::chunk::CHUNK_ORDINALS;

/// The bin number that marks a person whose key is NULL.
const NONE: u32 = u32::MAX;

/// A grouping key that has row subqueries, and each person's bin.
#[derive(Debug, Clone)]
pub(super) struct RowKeys {
    keys: KeyCuts,
    /// The key's expression.
    node: Node,
    /// The slots of the tags that it reads, ascending.
    slots: Vec<usize>,
    /// Each person's bin, by chunk and position, for the chunks added so far.
    groups: Vec<Box<[u32]>>,
}

impl RowKeys {
    /// Creates the bins, with no chunks yet; `None` if the key has no row subquery.
    pub(super) fn of(keys: &KeyCuts) -> Option<Self> {
        let Key::Value(node) = &keys.key else {
            return None;
        };
        (!node.row_queries().is_empty()).then(|| Self {
            keys: keys.clone(),
            node: node.clone(),
            slots: slots_of(node),
            groups: Vec::new(),
        })
    }

    /// Computes the bins of the people of the next chunk.
    pub(super) fn add_chunk(&mut self, people: RowChunk<'_>) -> Result<(), Error> {
        let values = people.values(&self.slots)?;
        let group = |position| -> Result<u32, Error> {
            let group = self.keys.group(&values.eval(&self.node, position)?);
            Ok(group.map_or(NONE, |group| group as u32))
        };
        let mut groups = vec![NONE; CHUNK_ORDINALS as usize];
        let (asked, alike) = people.apart(&self.slots);
        if !alike.is_empty() {
            let common = group(None)?;
            alike.for_each(|position| groups[position] = common);
        }
        let few = match (&*self.slots, &*self.node.row_queries()) {
            ([], [query]) => people.rows.few(*query),
            _ => None,
        };
        // If the key depends only on a subquery with few results, such as a funnel's level, it is
        // computed once per result.
        let mut known = [None; 1 << u8::BITS];
        for position in asked.iter() {
            let place = usize::from(position);
            groups[place] = match few.map(|answers| &mut known[usize::from(answers[place])]) {
                Some(Some(group)) => *group,
                Some(unknown) => *unknown.insert(group(Some(position))?),
                None => group(Some(position))?,
            };
        }
        self.groups.push(groups.into());
        Ok(())
    }

    /// Whether the key reads the result of subquery number `query`.
    pub(super) fn reads(&self, query: usize) -> bool {
        self.node.row_queries().contains(&query)
    }

    /// Appends the bins of `next`, which has the chunks after those of `self`.
    pub(super) fn append(&mut self, next: Self) {
        self.groups.extend(next.groups);
    }

    fn chunk(&self, chunk: u32) -> Option<&[u32]> {
        self.groups.get(chunk as usize).map(|groups| &**groups)
    }
}

impl Program {
    /// For a key with row subqueries: a function from a position of the chunk to that person's bin.
    ///
    /// # Errors
    /// [`Error::Rows`] if the chunk's bins were not computed.
    pub(crate) fn row_groups(&self, chunk: u32) -> Result<impl Fn(u16) -> Option<usize>, Error> {
        let keys = self.rows.keys();
        let groups = keys.and_then(|keys| keys.chunk(chunk)).ok_or(Error::Rows)?;
        Ok(move |position: u16| {
            let group = groups[usize::from(position)];
            (group != NONE).then_some(group as usize)
        })
    }
}
