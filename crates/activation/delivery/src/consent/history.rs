//! The statements of one account or address, and how repeats are kept from growing it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Choice, Statement, statement::Rank};

/// Above this number of rows from one column, those that a later one repeats are dropped.
const USUAL_LENGTH_MAX: usize = 16;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct History {
    /// The second of the last change, since the Unix epoch.
    pub(super) changed_s: i64,
    /// Sorted by place, and then in the order of arrival.
    pub(super) statements: Vec<Statement>,
}

impl History {
    /// Adds a statement to those of its place. `locate` returns where it goes, if anywhere, and may
    /// remove one that it replaces. The new one then takes over its row in the table of consent.
    fn add(&mut self, new: &Statement, locate: impl FnOnce(&mut Vec<Statement>) -> Option<usize>) {
        let all = &mut self.statements;
        let start = all.partition_point(|one| one.place < new.place);
        let end = all.partition_point(|one| one.place <= new.place);
        let mut own = Vec::from_iter(all.drain(start..end));
        if let Some(index) = locate(&mut own) {
            let used = BTreeSet::from_iter(own.iter().map(|one| one.position));
            let position = (0..)
                .zip(&used)
                .take_while(|(free, one)| free == *one)
                .count();
            own.insert(index, new.clone());
            own[index].position = position as u32;
        }
        all.splice(start..start, own);
    }

    /// Adds an opt-in, an opt-out or a lift. It replaces the last one if it only repeats it.
    pub(super) fn push(&mut self, new: &Statement) {
        self.add(new, |own| {
            let is_repeated = |last: &mut Statement| {
                (last.choice, last.source, &last.topic) == (new.choice, new.source, &new.topic)
                    && (last.medium, last.person) == (new.medium, new.person)
                    && (new.choice != Choice::Lifted && !last.is_lifted && last.reason.is_empty())
            };
            own.pop_if(is_repeated);
            Some(own.len())
        });
    }

    /// Adds a statement from another copy of the record, unless it is there already.
    pub(super) fn merge(&mut self, new: &Statement) {
        self.add(new, |own| {
            let is_same = |one: &Statement| {
                (one.recorded, one.seq, one.source) == (new.recorded, new.seq, new.source)
                    && one.value == new.value
                    && (one.is_row() || one.choice == new.choice)
            };
            let index = own.iter().rposition(|one| one.recorded <= new.recorded);
            (!own.iter().any(is_same)).then(|| index.map_or(0, |index| index + 1))
        });
    }

    /// Adds the statement of a row. A row may be offered any number of times, and in any order.
    pub(super) fn add_row(&mut self, new: &Statement) {
        self.add(new, |own| locate_row(own, new));
    }
}

fn locate_row(all: &mut Vec<Statement>, new: &Statement) -> Option<usize> {
    let is_itself = |one: &&mut Statement| {
        let has_rank = one.rank == new.rank || one.rank == Rank::Unknown;
        (one.seq, &one.value) == (new.seq, &new.value) && has_rank && !new.follows(one)
    };
    if let Some(known) = all.iter_mut().find(is_itself) {
        // People can be resolved again, and a table can get another key or time.
        known.person = new.person.or(known.person);
        known.key = new.key;
        known.rank = new.rank.clone();
        known.day_end = new.day_end;
        known.occurred = new.occurred;
        known.is_dated = new.is_dated;
        return None;
    }
    // In a long history, all orders count as versions of one row.
    let is_long = all.len() >= USUAL_LENGTH_MAX && new.occurred != 0;
    let is_version = |one: &Statement| one.has_key_of(new) || is_long;
    let says_the_same = |one: &Statement| is_version(one) && one.value == new.value;
    if let Some(index) = all.iter().position(|one| !new.follows(one)) {
        // An undone statement stands only for its own row, but its lift also covered its repeats.
        let counts = |one: &Statement| !one.is_undone || one.is_lifted;
        let covers = |one: &Statement| says_the_same(one) && one.rank >= new.rank && counts(one);
        return (!all.iter().any(covers)).then_some(index);
    }
    let repeats = |one: &Statement| says_the_same(one) && !one.is_undone && !one.is_lifted;
    let contradicts = |one: &Statement| {
        let is_tied = new.rank == Rank::Unknown || one.rank == new.rank;
        one.has_key_of(new) && one.value != new.value && is_tied
    };
    let mut uncontradicted = all.iter().rev().take_while(|one| !contradicts(one));
    if uncontradicted.any(|one| repeats(one) && one.rank == new.rank) {
        return None;
    }
    // Of a run of equal values, as in exports that are dated by the night, the ends are kept.
    let own = Vec::from_iter((0..all.len()).filter(|index| is_version(&all[*index])));
    let is_replaced = |index: usize| repeats(&all[index]) && all[index].rank <= new.rank;
    let replaced = match own[..] {
        [.., before, last] if repeats(&all[before]) && is_replaced(last) => Some(last),
        _ if all.len() < USUAL_LENGTH_MAX => None,
        _ => own.iter().copied().filter(|one| is_replaced(*one)).nth(1),
    };
    if let Some(index) = replaced {
        all.remove(index);
    }
    Some(all.len())
}

#[cfg(test)]
mod tests {
    use tagma_core::{OneId, ShardId};

    use super::*;
    use crate::consent::{Medium, Source};

    #[test]
    fn the_stored_names_never_change() {
        let statement = Statement {
            choice: Choice::Agreed,
            source: Source::UnclearReply,
            place: "sms".into(),
            position: 1,
            medium: Some(Medium::Sms),
            topic: "news".into(),
            person: Some(OneId::new(ShardId::FIRST, 0)),
            is_inferred: true,
            recorded: 2,
            is_lifted: true,
            author: "amy".into(),
            reason: "why".into(),
            seq: 3,
            key: 4,
            value: "yes".into(),
            rank: Rank::Time(5),
            day_end: 6,
            occurred: 7,
            is_dated: true,
            is_undone: true,
        };
        let history = History {
            changed_s: 8,
            statements: vec![statement],
        };
        let stored = serde_json::json!({"changed_s": 8, "statements": [{
            "choice": "agreed", "source": "unclear_reply", "place": "sms", "position": 1,
            "medium": "sms", "topic": "news", "person": 1_i64 << 32, "is_inferred": true,
            "recorded": 2, "is_lifted": true, "author": "amy", "reason": "why", "seq": 3, "key": 4,
            "value": "yes", "rank": {"time": 5}, "day_end": 6, "occurred": 7, "is_dated": true,
            "is_undone": true,
        }]});
        let bytes = crate::codec::encode(&stored);
        assert_eq!(tagma_core::msgpack::from_slice(&bytes).ok(), Some(history));
    }
}
