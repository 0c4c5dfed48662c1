//! The data on which the oracle evaluates expressions: people, tags, tables, segments and lists.
//!
//! It holds their state at every log index, and must not know how an expression is evaluated.

use std::collections::{BTreeMap, BTreeSet};

use chrono_tz::Tz;
use tagma_core::{
    AsOf, LogIndex, OneId, Value,
    schema::{Name, TagKind},
    segment::{Expr, Rows, Scalar},
};

use super::{
    OracleError,
    eval::{Evaluator, Mode},
    explain::{self, LeafWhy, WaterfallStep},
    table::Table,
};

/// The lifetime of one person.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Person {
    /// First index at which the person is alive.
    pub from: LogIndex,
    /// First index at which the person is no longer alive, if any. Merges are in
    /// [`World::meanings`].
    pub until: Option<LogIndex>,
}

impl Person {
    /// Whether the person is alive at `index`.
    pub fn alive_at(&self, index: LogIndex) -> bool {
        self.from <= index && self.until.is_none_or(|until| index < until)
    }
}

/// A tag: its kind, and the values of every version by the index of its publication.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tag {
    /// What its values are.
    pub kind: TagKind,
    /// Publication index → values. Never holds `Value::Null`: no value is no entry.
    pub versions: BTreeMap<LogIndex, BTreeMap<OneId, Value>>,
    /// For a live tag: its values from each index on. They are visible once the tag has a published
    /// version.
    pub live: BTreeMap<LogIndex, BTreeMap<OneId, Value>>,
}

/// One definition of a saved segment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SegmentDefinition {
    /// The expression.
    pub expr: Expr,
    /// Its time zone; `None` means the cluster's.
    pub zone: Option<Tz>,
}

/// Everything that expressions can read, at every index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct World {
    /// The cluster's time zone.
    pub zone: Tz,
    /// Every person who was ever created.
    pub people: BTreeMap<OneId, Person>,
    /// For each person who was ever merged: their survivor from each index on. See
    /// [`World::meaning`].
    pub meanings: BTreeMap<OneId, BTreeMap<LogIndex, OneId>>,
    /// Declared tags.
    pub tags: BTreeMap<Name, Tag>,
    /// The tables, with every row that was ever loaded.
    pub tables: BTreeMap<Name, Table>,
    /// Saved segments: each one's definition from each index on; `None` once it is deleted.
    pub segments: BTreeMap<Name, BTreeMap<LogIndex, Option<SegmentDefinition>>>,
    /// Static lists: from each index on, the people their entries resolve to, whether alive or not;
    /// `None` once the list is deleted. Merges and new identifiers also add a version.
    pub lists: BTreeMap<Name, BTreeMap<LogIndex, Option<BTreeSet<OneId>>>>,
}

impl World {
    /// A world without people, tags and segments.
    pub fn new(zone: Tz) -> Self {
        Self {
            zone,
            people: BTreeMap::new(),
            meanings: BTreeMap::new(),
            tags: BTreeMap::new(),
            tables: BTreeMap::new(),
            segments: BTreeMap::new(),
            lists: BTreeMap::new(),
        }
    }

    /// Adds a person who is alive from index `from` on.
    pub fn add_person(&mut self, person: OneId, from: LogIndex) {
        self.people.insert(person, Person { from, until: None });
    }

    /// Removes a person from index `until` on. Does nothing if there is no such person.
    pub fn kill(&mut self, person: OneId, until: LogIndex) {
        if let Some(person) = self.people.get_mut(&person) {
            person.until = Some(until);
        }
    }

    /// From `index` on, `person` and their rows are merged into `meant`. Pass `person` itself to
    /// unmerge.
    pub fn mean(&mut self, person: OneId, index: LogIndex, meant: OneId) {
        self.meanings
            .entry(person)
            .or_default()
            .insert(index, meant);
    }

    /// The survivor into whom `person` is merged at `index`, or else `person` itself.
    pub fn meaning(&self, person: OneId, index: LogIndex) -> OneId {
        let history = self.meanings.get(&person);
        let last = history.and_then(|history| history.range(..=index).next_back());
        last.map_or(person, |(_, meant)| *meant)
    }

    /// Whether a person is in the population at `index`: alive, and not merged into another.
    pub fn lives(&self, person: OneId, index: LogIndex) -> bool {
        let life = self.people.get(&person);
        life.is_some_and(|life| life.alive_at(index)) && self.meaning(person, index) == person
    }

    /// Declares a tag, without versions. Declaring it again drops them.
    pub fn add_tag(&mut self, name: Name, kind: TagKind) {
        let tag = Tag {
            kind,
            versions: BTreeMap::new(),
            live: BTreeMap::new(),
        };
        self.tags.insert(name, tag);
    }

    /// Publishes a version of a tag at `index`; NULLs are left out.
    ///
    /// # Errors
    /// [`OracleError::UnknownTag`].
    pub fn publish(
        &mut self,
        name: &Name,
        index: LogIndex,
        values: impl IntoIterator<Item = (OneId, Value)>,
    ) -> Result<(), OracleError> {
        let unknown = || OracleError::UnknownTag(name.clone());
        let tag = self.tags.get_mut(name).ok_or_else(unknown)?;
        let values = values.into_iter().filter(|(_, value)| !value.is_null());
        tag.versions.insert(index, values.collect());
        Ok(())
    }

    /// Sets a live tag's values from `index` on. NULLs are omitted.
    ///
    /// # Errors
    /// [`OracleError::UnknownTag`].
    pub fn follow(
        &mut self,
        name: &Name,
        index: LogIndex,
        values: impl IntoIterator<Item = (OneId, Value)>,
    ) -> Result<(), OracleError> {
        let unknown = || OracleError::UnknownTag(name.clone());
        let tag = self.tags.get_mut(name).ok_or_else(unknown)?;
        let values = values.into_iter().filter(|(_, value)| !value.is_null());
        tag.live.insert(index, values.collect());
        Ok(())
    }

    /// Saves (or with `None` deletes) a segment at `index`.
    pub fn save_segment(
        &mut self,
        name: Name,
        index: LogIndex,
        definition: Option<SegmentDefinition>,
    ) {
        let history = self.segments.entry(name).or_default();
        history.insert(index, definition);
    }

    /// Sets the members of a static list from `index` on. `None` deletes the list.
    pub fn keep_list(&mut self, name: Name, index: LogIndex, people: Option<BTreeSet<OneId>>) {
        self.lists.entry(name).or_default().insert(index, people);
    }

    /// The people to whom a list's entries resolve at `index`.
    pub fn list(&self, name: &Name, index: LogIndex) -> Option<&BTreeSet<OneId>> {
        let history = self.lists.get(name)?;
        history.range(..=index).next_back()?.1.as_ref()
    }

    /// The names of the lists that exist at `index`.
    pub fn lists_at(&self, index: LogIndex) -> Vec<Name> {
        let there = self.lists.keys();
        let there = there.filter(|name| self.list(name, index).is_some());
        there.cloned().collect()
    }

    /// The people who are alive at `index` and not merged into another.
    pub fn population(&self, index: LogIndex) -> BTreeSet<OneId> {
        let people = self.people.keys().copied();
        people.filter(|id| self.lives(*id, index)).collect()
    }

    /// The publication index and values of the tag's newest version at or before `index`. For a
    /// live tag, those of its latest update.
    pub fn version(
        &self,
        tag: &Name,
        index: LogIndex,
    ) -> Option<(LogIndex, &BTreeMap<OneId, Value>)> {
        let tag = self.tags.get(tag)?;
        let published = tag.versions.range(..=index).next_back()?;
        let live = tag.live.range(..=index).next_back();
        let (at, values) = live.unwrap_or(published);
        Some((*at, values))
    }

    /// A person's value in the tag's newest version at `index`. `Null` for people who are not in
    /// the population then, are newer than the version, or have no value in it.
    pub fn value(&self, tag: &Name, person: OneId, index: LogIndex) -> Value {
        let life = self.people.get(&person);
        let alive = life.filter(|_| self.lives(person, index));
        let (Some(life), Some((at, values))) = (alive, self.version(tag, index)) else {
            return Value::Null;
        };
        if life.from > at {
            return Value::Null;
        }
        values.get(&person).cloned().unwrap_or(Value::Null)
    }

    /// The definition of a saved segment at `index`.
    pub fn segment(&self, name: &Name, index: LogIndex) -> Option<&SegmentDefinition> {
        let history = self.segments.get(name)?;
        history.range(..=index).next_back()?.1.as_ref()
    }

    /// The members of `expr` at `index`, with `as_of` as `now()` and `zone` as the time zone.
    ///
    /// # Errors
    /// The expression is invalid, or fails for a person in the population. Branches of CASE and
    /// COALESCE that are not taken cannot fail; every operand of AND and OR can.
    pub fn evaluate(
        &self,
        expr: &Expr,
        index: LogIndex,
        as_of: AsOf,
        zone: Tz,
    ) -> Result<BTreeSet<OneId>, OracleError> {
        Evaluator::new(self, index, as_of, zone, Mode::Lazy).members(expr)
    }

    /// Like [`Self::evaluate`], but fails also where a branch that is not taken would fail: an
    /// expression that passes has a result in any order of evaluation.
    ///
    /// # Errors
    /// As [`Self::evaluate`], and also if a branch that is not taken fails.
    pub fn audit(
        &self,
        expr: &Expr,
        index: LogIndex,
        as_of: AsOf,
        zone: Tz,
    ) -> Result<BTreeSet<OneId>, OracleError> {
        Evaluator::new(self, index, as_of, zone, Mode::Eager).members(expr)
    }

    /// The value of a scalar for one person in the population, NULL for anybody else.
    ///
    /// # Errors
    /// As [`Self::evaluate`], for this person alone.
    pub fn scalar(
        &self,
        scalar: &Scalar,
        person: OneId,
        index: LogIndex,
        as_of: AsOf,
        zone: Tz,
    ) -> Result<Value, OracleError> {
        let one = Evaluator::for_person(self, person, index, as_of, zone);
        Ok(one.values(scalar)?.pop().unwrap_or(Value::Null))
    }

    /// The values of a scalar for each of one person's rows in the source `rows`.
    ///
    /// # Errors
    /// As [`Self::evaluate`], for these rows alone.
    pub fn row_values(
        &self,
        rows: &Rows,
        scalar: &Scalar,
        person: OneId,
        (index, as_of, zone): (LogIndex, AsOf, Tz),
    ) -> Result<Vec<Value>, OracleError> {
        let one = Evaluator::for_person(self, person, index, as_of, zone);
        one.row_values(rows, scalar)
    }

    /// The conjuncts of the top-level AND in written order, with the size after each. Any other
    /// expression is one step.
    ///
    /// # Errors
    /// As [`Self::evaluate`].
    pub fn waterfall(
        &self,
        expr: &Expr,
        index: LogIndex,
        as_of: AsOf,
        zone: Tz,
    ) -> Result<Vec<WaterfallStep>, OracleError> {
        explain::waterfall(&Evaluator::new(self, index, as_of, zone, Mode::Lazy), expr)
    }

    /// Every leaf of `expr` in written order, with its result for `person`. A nested segment is one
    /// leaf.
    ///
    /// # Errors
    /// As [`Self::evaluate`], for this person alone; `NotInPopulation`.
    pub fn why(
        &self,
        expr: &Expr,
        person: OneId,
        index: LogIndex,
        as_of: AsOf,
        zone: Tz,
    ) -> Result<Vec<LeafWhy>, OracleError> {
        if !self.lives(person, index) {
            return Err(OracleError::NotInPopulation(person));
        }
        let one = Evaluator::for_person(self, person, index, as_of, zone);
        explain::why(&one, expr, person)
    }

    /// The same world with other OneIDs, e.g. spread over another number of shards.
    ///
    /// # Panics
    /// If `names` lacks a person, or gives two people the same OneID.
    pub fn renamed(&self, names: &BTreeMap<OneId, OneId>) -> Self {
        let people: BTreeMap<_, _> = self.people.iter().map(|(id, p)| (names[id], *p)).collect();
        assert_eq!(people.len(), self.people.len(), "two people with one OneID");
        let rename = |values: &BTreeMap<OneId, Value>| {
            let entries = values.iter().map(|(id, v)| (names[id], v.clone()));
            entries.collect::<BTreeMap<_, _>>()
        };
        let rename_all = |versions: &BTreeMap<LogIndex, BTreeMap<OneId, Value>>| {
            let versions = versions.iter().map(|(at, values)| (*at, rename(values)));
            versions.collect::<BTreeMap<_, _>>()
        };
        let tags = self.tags.iter().map(|(name, tag)| {
            let tag = Tag {
                kind: tag.kind,
                versions: rename_all(&tag.versions),
                live: rename_all(&tag.live),
            };
            (name.clone(), tag)
        });
        let meanings = self.meanings.iter().map(|(id, history)| {
            let history = history.iter().map(|(at, meant)| (*at, names[meant]));
            (names[id], history.collect::<BTreeMap<_, _>>())
        });
        let tables = self.tables.iter();
        let tables = tables.map(|(name, table)| (name.clone(), table.renamed(names)));
        Self {
            zone: self.zone,
            people,
            meanings: meanings.collect(),
            tags: tags.collect(),
            tables: tables.collect(),
            segments: self.segments.clone(),
            lists: self.renamed_lists(names),
        }
    }

    fn renamed_lists(
        &self,
        names: &BTreeMap<OneId, OneId>,
    ) -> BTreeMap<Name, BTreeMap<LogIndex, Option<BTreeSet<OneId>>>> {
        let people = |people: &BTreeSet<OneId>| people.iter().map(|id| names[id]).collect();
        let history = |history: &BTreeMap<LogIndex, Option<BTreeSet<OneId>>>| {
            let versions = history.iter();
            versions
                .map(|(at, meant)| (*at, meant.as_ref().map(people)))
                .collect()
        };
        let lists = self.lists.iter();
        lists
            .map(|(name, versions)| (name.clone(), history(versions)))
            .collect()
    }
}
