//! `Experiment`: the treated and the held-out people of a delivery or campaign.
//!
//! A person can have several entries after a merge. They are held out only if every entry is,
//! because one treated entry is enough to have reached them.

use std::collections::BTreeMap;

use tagma_core::{OneId, sql_text::string_literal};

use super::set::{PeopleSet, Rows};
use crate::reason::DUPLICATE_ADDRESS;

const HELD_OUT: &str = "event = 'held_out'";

/// One entry of a ledger or a campaign.
pub(super) struct Participation<'a> {
    /// The current OneID, and that of the entry.
    pub(super) person: OneId,
    pub(super) listed: OneId,
    /// When the goal's window opens.
    pub(super) time: i64,
    pub(super) layer: &'a str,
    pub(super) held_out: bool,
    /// The OneIDs whose draws decided `held_out`. Empty: `listed`.
    pub(super) draws: &'a [OneId],
}

/// Collects the entries of an [`Experiment`].
#[derive(Default)]
pub(super) struct Participations {
    treated: Vec<OneId>,
    held_out: Vec<OneId>,
    duplicates: Vec<OneId>,
    layers: BTreeMap<String, Vec<OneId>>,
    starts: Vec<(OneId, i64)>,
    /// The OneIDs of each person's entries.
    listed: OneIdsByPerson,
    draws: OneIdsByPerson,
}

/// A set of OneIDs for each person. Most have only their own, which is stored once.
#[derive(Default)]
struct OneIdsByPerson {
    /// The people whose set has their own OneID.
    own: Vec<OneId>,
    /// (person, another OneID).
    others: Vec<(OneId, OneId)>,
}

impl OneIdsByPerson {
    fn add(&mut self, person: OneId, oneid: OneId) {
        if oneid == person {
            self.own.push(person);
        } else {
            self.others.push((person, oneid));
        }
    }

    /// The methods below need this order.
    fn into_sorted(self) -> Self {
        Self {
            own: sorted(self.own),
            others: sorted(self.others),
        }
    }

    /// The number of a person's OneIDs, and the smallest.
    fn count_and_first(&self, person: OneId) -> (usize, Option<OneId>) {
        let rest = &self.others[self.others.partition_point(|pair| pair.0 < person)..];
        let others = rest.iter().take_while(|pair| pair.0 == person);
        let own = self.own.binary_search(&person).is_ok().then_some(person);
        let all = others.map(|pair| pair.1).chain(own);
        (all.clone().count(), all.min())
    }

    /// The people who have more than one OneID.
    fn people_with_several(&self) -> impl Iterator<Item = OneId> {
        let groups = self.others.chunk_by(|a, b| a.0 == b.0);
        let people = groups.map(|pairs| pairs[0].0);
        people.filter(move |&person| self.count_and_first(person).0 > 1)
    }
}

/// The people who are compared.
pub(super) struct Experiment {
    pub(super) rows: Rows,
    /// The condition on `rows` that selects the treated.
    pub(super) treated_rows: String,
    pub(super) treated: PeopleSet,
    pub(super) held_out: PeopleSet,
    /// The people of both groups by layer, without those whose layer is null.
    layers: BTreeMap<String, Vec<OneId>>,
    /// Each person, and a time at which a window of the goal opens. Sorted.
    pub(super) starts: Vec<(OneId, i64)>,
    /// The OneIDs whose draws count for each person. Sorted.
    draws: OneIdsByPerson,
    /// As in [`super::Report`].
    pub(super) merged_people: u64,
    pub(super) removed_from_holdout: u64,
}

fn sorted<T: Ord>(mut items: Vec<T>) -> Vec<T> {
    items.sort_unstable();
    items.dedup();
    items
}

impl Participations {
    /// Reserves the lists that have nearly everyone. Growing them would double their peak memory.
    pub(super) fn with_capacity(entries: usize) -> Self {
        let mut all = Self::default();
        all.treated.reserve_exact(entries);
        all.starts.reserve_exact(entries);
        all.listed.own.reserve_exact(entries);
        all.draws.own.reserve_exact(entries);
        all
    }

    pub(super) fn add(&mut self, entry: &Participation) {
        let person = entry.person;
        if entry.held_out {
            self.held_out.push(person);
        } else {
            self.treated.push(person);
        }
        match self.layers.get_mut(entry.layer) {
            Some(people) => people.push(person),
            None if entry.layer.is_empty() => {}
            None => drop(self.layers.insert(entry.layer.to_owned(), vec![person])),
        }
        self.starts.push((person, entry.time));
        self.listed.add(person, entry.listed);
        let own = entry.draws.is_empty().then_some(&entry.listed);
        for &draw in entry.draws.iter().chain(own) {
            self.draws.add(person, draw);
        }
    }

    /// Adds an entry that was skipped because another entry has its address. A held-out person who
    /// is merged with it may have been reached there, and is in neither group.
    pub(super) fn add_duplicate(&mut self, person: OneId, listed: OneId) {
        self.duplicates.push(person);
        self.listed.add(person, listed);
        self.draws.add(person, listed);
    }

    pub(super) fn finish(self, rows: Rows, treated_rows: String) -> Experiment {
        let treated = PeopleSet::new(self.treated, rows.any(&treated_rows));
        let duplicates = rows.any(&format!("reason = {}", string_literal(DUPLICATE_ADDRESS)));
        let duplicates = PeopleSet::new(self.duplicates, duplicates);
        let drawn = PeopleSet::new(self.held_out, rows.any(HELD_OUT));
        let held_out = drawn.without(&treated).without(&duplicates);
        let listed = self.listed.into_sorted();
        let merged = listed.people_with_several();
        let is_compared = |person: &OneId| treated.contains(*person) || drawn.contains(*person);
        let merged_people = merged.filter(is_compared).count() as u64;
        let layers = self.layers.into_iter();
        Experiment {
            merged_people,
            removed_from_holdout: (drawn.people().len() - held_out.people().len()) as u64,
            rows,
            treated_rows,
            treated,
            held_out,
            layers: layers.map(|(name, all)| (name, sorted(all))).collect(),
            starts: sorted(self.starts),
            draws: self.draws.into_sorted(),
        }
    }
}

impl Experiment {
    /// Each layer that has treated people, with them and with its held-out people.
    pub(super) fn layers(&self) -> Vec<(&str, PeopleSet, PeopleSet)> {
        let mut layers = Vec::new();
        for (name, people) in &self.layers {
            let among = |group: &PeopleSet, rows: &str| {
                let with = |rows: &str| format!("{rows} AND layer = {}", string_literal(name));
                let expr = if self.merged_people == 0 {
                    self.rows.any(&with(rows))
                } else {
                    // The layer can be that of a merged person's entry in the other group.
                    let either = format!("({} OR {HELD_OUT})", self.treated_rows);
                    format!("{} AND {}", group.expr(), self.rows.any(&with(&either)))
                };
                let people = people.iter().copied().filter(|&one| group.contains(one));
                PeopleSet::new(people.collect(), expr)
            };
            let treated = among(&self.treated, &self.treated_rows);
            if !treated.people().is_empty() {
                layers.push((name.as_str(), treated, among(&self.held_out, HELD_OUT)));
            }
        }
        layers
    }

    /// Whether a person's first window of the goal opens at `time` or earlier.
    pub(super) fn opens_by(&self, person: OneId, time: i64) -> bool {
        let first = self.starts.partition_point(|start| start.0 < person);
        let start = self.starts.get(first);
        start.is_some_and(|start| start.0 == person && start.1 <= time)
    }

    /// The number of draws that decided a person's group, and the first of them.
    pub(super) fn draws_of(&self, person: OneId) -> (usize, OneId) {
        let (count, first) = self.draws.count_and_first(person);
        (count, first.unwrap_or(person))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_person_has_each_distinct_oneid_once_whether_or_not_it_is_their_own() {
        let id = |ordinal: i64| OneId::try_from((1_i64 << 32) + ordinal).expect("a OneID");
        let mut oneids = OneIdsByPerson::default();
        let pairs = [
            (5, 5),
            (1, 1),
            (5, 2),
            (1, 1),
            (3, 4),
            (3, 4),
            (7, 9),
            (7, 8),
            (5, 6),
        ];
        for (person, oneid) in pairs {
            oneids.add(id(person), id(oneid));
        }
        let oneids = oneids.into_sorted();
        for (person, count, first) in [(1, 1, 1), (3, 1, 4), (5, 3, 2), (7, 2, 8)] {
            assert_eq!(oneids.count_and_first(id(person)), (count, Some(id(first))));
        }
        assert_eq!(oneids.count_and_first(id(4)), (0, None));
        assert_eq!(Vec::from_iter(oneids.people_with_several()), [5, 7].map(id));
    }
}
