//! Finds the rule, if any, that linking a record's identifiers would violate.
//!
//! Only detects violations; [`super::record_rules`] acts on them.

use tagma_core::OneId;

use super::batch::Batch;
use super::candidates::Candidates;
use super::{DropReason, Error, RecordIdentifier};

/// A rule violation, expressed as what to drop from the record.
pub(super) enum Objection {
    /// Drop the weakest identifier.
    Weakest(DropReason),
    /// Drop the identifiers of this person, who is separated from another person of the record.
    Person(OneId),
    /// Quarantine the candidate at this position.
    Quarantine(usize),
}

/// An identifier of a limited type that a person may have.
#[derive(Clone, Copy)]
struct Value {
    type_number: u16,
    /// Its position in the limit cache, where it may no longer be current; `None` if it is new in
    /// this batch.
    held: Option<usize>,
    /// The person who has it; `None` if it is a new identifier of the current record.
    person: Option<OneId>,
}

impl Value {
    fn new(type_number: u16, person: Option<OneId>) -> Self {
        Self {
            type_number,
            held: None,
            person,
        }
    }

    fn held((at, type_number): (usize, u16), person: OneId) -> Self {
        Self {
            type_number,
            held: Some(at),
            person: Some(person),
        }
    }
}

impl Batch<'_> {
    /// The first rule that the record's remaining identifiers violate, if any.
    pub(super) fn objection(
        &mut self,
        candidates: &Candidates,
    ) -> Result<Option<Objection>, Error> {
        let joins = candidates.joins();
        if joins && let Some(person) = self.kept_apart(candidates) {
            return Ok(Some(Objection::Person(person)));
        }
        let origins = match joins {
            true => self.origins_of(&candidates.people),
            false => 0,
        };
        if origins > self.rules.people_per_merge() {
            return Ok(Some(Objection::Weakest(DropReason::Guard)));
        }
        if let Some(reason) = self.violated_limit(candidates)? {
            return Ok(Some(Objection::Weakest(reason)));
        }
        let overused = joins.then(|| self.overused(candidates, origins)).flatten();
        Ok(overused.map(Objection::Quarantine))
    }

    /// Of two separated people in the record, the one whom it names by the weaker type. If the
    /// types are the same, it is the one who had been merged away.
    fn kept_apart(&self, candidates: &Candidates) -> Option<OneId> {
        let people = &candidates.people;
        if !people.iter().any(|person| self.separated.contains(person)) {
            return None;
        }
        let named = |(loser, survivor): &(OneId, OneId)| {
            let (loser, survivor) = (self.forest.root(*loser), self.forest.root(*survivor));
            loser != survivor && people.contains(&loser) && people.contains(&survivor)
        };
        // Choose among several by age, because OneIDs depend on the number of shards.
        let age = |(loser, survivor): &(OneId, OneId)| {
            (self.created_at(*loser), self.created_at(*survivor))
        };
        let pairs = self.forest.separations().filter(named);
        let (loser, survivor) = pairs.min_by_key(age)?;
        let weakness = |person: &OneId| {
            let named = candidates.list[candidates.strongest_of(*person)?].identifier;
            Some((named.priority, self.rules.plain_type(named.type_number)))
        };
        let pair = [survivor, loser].map(|origin| self.forest.root(origin));
        pair.into_iter().max_by_key(weakness)
    }

    fn origins_of(&self, people: &[OneId]) -> usize {
        let trees = people.iter().map(|person| self.forest.subtree(*person));
        trees.map(|tree| tree.len()).sum()
    }

    /// The limit or uniqueness rule that the resulting person would violate.
    ///
    /// Only the types of which a person gains values are checked. A person who already exceeds a
    /// limit, as after a manual merge, can therefore still be linked through other types.
    fn violated_limit(&mut self, candidates: &Candidates) -> Result<Option<DropReason>, Error> {
        if !self.has_limits {
            return Ok(None);
        }
        let new = candidates.new_values();
        let limited = new.filter(|identifier| self.rules.is_limited(identifier.type_number));
        let limited = limited.map(|identifier| Value::new(identifier.type_number, None));
        let mut counted: Vec<Value> = limited.collect();
        if counted.is_empty() && !candidates.joins() {
            return Ok(None);
        }
        let grows = |type_number| {
            let mut new = candidates.new_values();
            candidates.joins() || new.any(|identifier| identifier.type_number == type_number)
        };
        for person in &candidates.people {
            self.count_values(*person, &mut counted)?;
        }
        counted.retain(|value| grows(value.type_number));
        counted.sort_unstable_by_key(|value| value.type_number);
        let by_type = counted.chunk_by(|a, b| a.type_number == b.type_number);
        let mut verdicts = by_type.map(|values| self.violated_by(values));
        verdicts.find_map(Result::transpose).transpose()
    }

    /// Adds a person's values of limited types to `counted`, including ones that may be outdated.
    fn count_values(&mut self, person: OneId, counted: &mut Vec<Value>) -> Result<(), Error> {
        for origin in self.forest.subtree(person) {
            if !self.is_new(origin) {
                let held = self.held.of(origin)?;
                let held = held.filter(|(_, type_number)| self.rules.is_limited(*type_number));
                counted.extend(held.map(|held| Value::held(held, person)));
            }
            let new = self.created.limited_of(origin);
            counted.extend(new.map(|identifier| Value::new(identifier.type_number, Some(person))));
        }
        Ok(())
    }

    /// The limit or uniqueness rule, if any, that `values`, all of one type, violate.
    fn violated_by(&mut self, values: &[Value]) -> Result<Option<DropReason>, Error> {
        let Some(&Value { type_number, .. }) = values.first() else {
            return Ok(None);
        };
        // Within the limit even if all values are current and inside the window.
        let allowed = self.rules.values_allowed(type_number);
        if allowed.is_none_or(|allowed| values.len() <= allowed as usize) {
            return Ok(None);
        }
        let mut days = Vec::with_capacity(values.len());
        let (mut owner, mut grows) = (None, false);
        for value in values {
            let day = match value.held {
                Some(at) => self.held.attached_on(at)?,
                None => Some(self.day),
            };
            let Some(day) = day else { continue };
            days.push(day);
            grows |= value.person.is_none() || *owner.get_or_insert(value.person) != value.person;
        }
        if !grows {
            return Ok(None);
        }
        if self.rules.is_unique(type_number) && days.len() > 1 {
            return Ok(Some(DropReason::Unique { type_number }));
        }
        let exceeds = self.rules.exceeds(type_number, self.day, days.into_iter());
        Ok(exceeds.then_some(DropReason::Limit { type_number }))
    }

    /// Position of the weakest identifier that would link more people than its type allows.
    /// `origins` is the number of OneIDs that the merged person would consist of.
    fn overused(&self, candidates: &Candidates, origins: usize) -> Option<usize> {
        let survivor = self.oldest(&candidates.people)?;
        let losers = candidates.people.len() - 1;
        let decides = candidates.people.iter().filter_map(|person| {
            let links = if *person == survivor { losers } else { 1 };
            Some((candidates.strongest_of(*person)?, links))
        });
        let overused = decides.filter(|(at, links)| {
            let identifier = candidates.list[*at].identifier;
            let allowed = self.rules.quarantine(identifier.type_number);
            // A tree of `origins` OneIDs has `origins - 1` merges, which bounds the count.
            origins > allowed + 1
                && self.linked_by(&identifier, &candidates.people) + links > allowed
        });
        overused.map(|(at, _)| at).max()
    }

    /// The number of merges within these people's trees that an identifier has caused.
    fn linked_by(&self, identifier: &RecordIdentifier, people: &[OneId]) -> usize {
        let everybody = people
            .iter()
            .flat_map(|person| self.forest.subtree(*person));
        let edges = everybody.filter_map(|origin| self.forest.open_edge(origin));
        edges
            .filter(|edge| edge.evidence.names(identifier.hash))
            .count()
    }

    /// The one of `people` who was created first.
    pub(super) fn oldest(&self, people: &[OneId]) -> Option<OneId> {
        let people = people.iter().copied();
        people.min_by_key(|person| self.created_at(*person))
    }
}
