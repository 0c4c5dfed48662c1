//! The people whom unsent rows would create and merge, by a union-find over their identifiers.
//!
//! It keeps different values of a `unique` type apart if the rows show both. It ignores the other
//! limits of identifier types.

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::{AsArray, RecordBatch};
use tagma_core::{LogIndex, schema::TableSchema};

use crate::{
    error::Result,
    service::{Context, identity::lookup::IdentityService},
};

/// A usable identifier of a row.
#[derive(Debug, Clone, Copy)]
struct KnownIdentifier {
    hash: [u8; 16],
    /// The number of its identifier type, if that type is `unique`.
    unique_type: Option<u16>,
    /// The OneID of the person who has it now.
    person: Option<i64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Node {
    Person(i64),
    NewIdentifier([u8; 16]),
}

/// The people to whom the rows would belong.
#[derive(Debug, Default)]
pub(super) struct PeopleEstimate {
    /// For each row: a OneID, a negative number for a new person, or `None` for no person.
    pub(super) owners: Vec<Option<i64>>,
    /// For each existing person whom the rows name, the OneID that they would have after the
    /// merges.
    pub(super) survivors: BTreeMap<i64, i64>,
    /// The positions of the rows that need an identifier and have no usable one.
    pub(super) rejected: BTreeSet<usize>,
    pub(super) created: u64,
    /// The number of existing people who would be merged into another.
    pub(super) merges: u64,
}

/// Estimates the people of the rows in `batch` by looking up their identifiers at `index`, which
/// the identity map must have reached. It blocks the thread.
///
/// # Errors
/// Those of the identity map.
pub(super) fn resolve_people(
    context: &Context,
    table: &TableSchema,
    batch: &RecordBatch,
    deletions: &[bool],
    index: LogIndex,
) -> Result<PeopleEstimate> {
    let catalog = context.catalog();
    let identity = IdentityService::new(context.clone());
    let mut columns = Vec::new();
    for (name, column) in &table.identifiers {
        let texts = batch.column_by_name(column.as_str());
        let texts = texts.and_then(|texts| texts.as_string_opt::<i32>());
        if let Some(pair) = catalog.identifiers.get(name).zip(texts) {
            columns.push(pair);
        }
    }
    columns.sort_by_key(|(declared, _)| declared.priority);
    let mut rows = vec![Vec::new(); batch.num_rows()];
    for (declared, texts) in columns {
        for (row, text) in texts.iter().enumerate() {
            let forms = text.and_then(|text| identity.forms(declared.name.as_str(), text).ok());
            let Some(forms) = forms else {
                continue;
            };
            let person = identity.first_owner(&forms, index)?.map(i64::from);
            // A deletion creates no person.
            if person.is_some() || !deletions[row] {
                rows[row].push(KnownIdentifier {
                    hash: forms[0].hash.0,
                    unique_type: declared.unique.then_some(declared.number),
                    person,
                });
            }
        }
    }
    let mut estimate = group(&rows);
    if table.kind.is_of_people() && table.parent.is_none() && table.guests.is_none() {
        let is_rejected = |row: &usize| rows[*row].is_empty() && !deletions[*row];
        estimate.rejected = (0..rows.len()).filter(is_rejected).collect();
    }
    Ok(estimate)
}

/// Groups rows into people by their shared identifiers. Each row lists its identifiers by priority.
fn group(rows: &[Vec<KnownIdentifier>]) -> PeopleEstimate {
    let mut sets = DisjointSets::default();
    let mut nodes: Vec<Vec<usize>> = Vec::new();
    for row in rows {
        nodes.push(
            row.iter()
                .map(|identifier| sets.insert(identifier))
                .collect(),
        );
    }
    for row in &nodes {
        for other in row.iter().skip(1) {
            sets.union(row[0], *other);
        }
    }
    let mut estimate = PeopleEstimate::default();
    let mut owners: BTreeMap<usize, i64> = BTreeMap::new();
    // People sort before new identifiers, so a set is named after its first person.
    for (node, position) in sets.positions.clone() {
        let root = sets.root(position);
        let is_first = !owners.contains_key(&root);
        match node {
            Node::Person(person) => {
                let survivor = *owners.entry(root).or_insert(person);
                estimate.survivors.insert(person, survivor);
                estimate.merges += u64::from(!is_first);
            }
            Node::NewIdentifier(_) if is_first => {
                estimate.created += 1;
                owners.insert(root, -estimate.created.cast_signed());
            }
            Node::NewIdentifier(_) => {}
        }
    }
    for row in &nodes {
        let owner = row.first().map(|first| owners[&sets.root(*first)]);
        estimate.owners.push(owner);
    }
    estimate
}

#[derive(Default)]
struct DisjointSets {
    positions: BTreeMap<Node, usize>,
    parents: Vec<usize>,
    /// For each root node, its set's identifier hash for each `unique` identifier type.
    unique_values: Vec<BTreeMap<u16, [u8; 16]>>,
}

impl DisjointSets {
    /// Returns the position of the identifier's node. Call it before any union.
    fn insert(&mut self, identifier: &KnownIdentifier) -> usize {
        let new = Node::NewIdentifier(identifier.hash);
        let node = identifier.person.map_or(new, Node::Person);
        let next = self.parents.len();
        let position = *self.positions.entry(node).or_insert(next);
        if position == next {
            self.parents.push(next);
            self.unique_values.push(BTreeMap::new());
        }
        if let Some(number) = identifier.unique_type {
            self.unique_values[position].insert(number, identifier.hash);
        }
        position
    }

    fn root(&mut self, mut position: usize) -> usize {
        while self.parents[position] != position {
            let grandparent = self.parents[self.parents[position]];
            self.parents[position] = grandparent;
            position = grandparent;
        }
        position
    }

    /// Joins two sets, unless they have different values of a unique type.
    fn union(&mut self, left: usize, right: usize) {
        let left = self.root(left);
        let right = self.root(right);
        let own = &self.unique_values[left];
        let mut others = self.unique_values[right].iter();
        let differs = others.any(|(number, hash)| own.get(number).is_some_and(|own| own != hash));
        if left != right && !differs {
            self.parents[right] = left;
            let moved = std::mem::take(&mut self.unique_values[right]);
            self.unique_values[left].extend(moved);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plain(value: u8, person: Option<i64>) -> KnownIdentifier {
        KnownIdentifier {
            hash: [value; 16],
            unique_type: None,
            person,
        }
    }

    fn member(value: u8, person: Option<i64>) -> KnownIdentifier {
        KnownIdentifier {
            unique_type: Some(1),
            ..plain(value, person)
        }
    }

    #[test]
    fn a_new_identifier_can_link_two_existing_people() {
        let estimate = group(&[
            vec![plain(1, Some(7)), plain(2, None)],
            vec![plain(3, Some(9)), plain(2, None)],
            vec![plain(4, None), plain(5, None)],
            vec![plain(5, None)],
            Vec::new(),
        ]);
        assert_eq!((estimate.created, estimate.merges), (1, 1));
        assert_eq!(
            estimate.owners,
            [Some(7), Some(7), Some(-1), Some(-1), None]
        );
        assert_eq!(estimate.survivors[&9], 7);
    }

    #[test]
    fn two_member_numbers_with_one_phone_are_two_people() {
        let estimate = group(&[
            vec![member(1, None), plain(9, Some(7))],
            vec![member(2, Some(7)), plain(9, Some(7))],
        ]);
        assert_eq!((estimate.created, estimate.merges), (1, 0));
        assert_eq!(estimate.owners, [Some(-1), Some(7)]);
    }
}
