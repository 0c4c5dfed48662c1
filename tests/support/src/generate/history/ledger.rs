//! Applies the changes of a history to the oracle's world.
//!
//! It defines the expected effect of loads and tag runs, and must not use randomness.

use std::collections::{BTreeMap, BTreeSet};

use chrono_tz::Tz;
use tagma_core::{AsOf, LogIndex, OneId, ShardId, Value, schema::Name, segment::Expr};

use super::{
    list::Listed,
    named,
    rows::{KnownBy, Row},
    table::Table,
    tag::{From, TagPlan},
};
use crate::oracle::{SegmentDefinition, TableRow, World};

/// The OneID in the oracle's world of the person with this number.
pub fn person(number: u32) -> OneId {
    OneId::new(ShardId::new(1).expect("1 is a shard"), number)
}

/// The rows and definitions so far, and the resulting world.
#[derive(Debug)]
pub(super) struct Ledger {
    pub(super) world: World,
    /// The world's index of the last change.
    last: LogIndex,
    /// For each table, its current rows of people in arrival order, with the index that added each.
    rows: Vec<Vec<(LogIndex, Row)>>,
    names: Vec<Name>,
    plans: BTreeMap<Name, TagPlan>,
    /// People whose email address is known.
    addressed: BTreeSet<u32>,
    lists: BTreeMap<Name, Listed>,
    /// The survivor of each merged person.
    merged: BTreeMap<OneId, OneId>,
    /// People who were separated by an unmerge.
    parted: BTreeSet<OneId>,
}

impl Ledger {
    pub(super) fn new(zone: Tz, tables: &[Table]) -> Self {
        let mut world = World::new(zone);
        let declared = |table: &Table| (named(table.name), table.declared());
        world.tables.extend(tables.iter().map(declared));
        Self {
            world,
            last: LogIndex::ZERO,
            rows: vec![Vec::new(); tables.len()],
            names: tables.iter().map(|table| named(table.name)).collect(),
            plans: BTreeMap::new(),
            addressed: BTreeSet::new(),
            lists: BTreeMap::new(),
            merged: BTreeMap::new(),
            parted: BTreeSet::new(),
        }
    }

    /// The world's index of the next change.
    pub(super) fn next(&self) -> LogIndex {
        LogIndex(self.last.0 + 1)
    }

    /// Defines or redefines tags.
    pub(super) fn define(&mut self, plans: impl IntoIterator<Item = TagPlan>) {
        self.last = self.next();
        for plan in plans {
            if !self.plans.contains_key(&plan.name) {
                self.world.add_tag(plan.name.clone(), plan.kind);
            }
            self.plans.insert(plan.name.clone(), plan);
        }
    }

    /// Publishes the first version of every live tag, and returns their names.
    pub(super) fn go_live(&mut self) -> Vec<Name> {
        self.last = self.next();
        let live = self.plans.values().filter(|plan| plan.is_live);
        let live: Vec<Name> = live.map(|plan| plan.name.clone()).collect();
        for name in &live {
            let published = self.world.publish(name, self.last, []);
            published.expect("the tag was declared");
        }
        self.follow_rows();
        live
    }

    /// Recomputes the live tags from the current rows.
    fn follow_rows(&mut self) {
        let live = self.plans.values().filter(|plan| plan.is_live);
        let live: Vec<TagPlan> = live.cloned().collect();
        for plan in live {
            let values = self.values(&plan, AsOf(0));
            let followed = self.world.follow(&plan.name, self.last, values);
            followed.expect("the tag was declared");
        }
    }

    /// Applies one write of rows to a table.
    pub(super) fn load(&mut self, table: usize, rows: &[Row]) {
        self.last = self.next();
        let name = &self.names[table];
        let is_of_people = self.world.tables[name].kind.is_of_people();
        for row in rows.iter().filter(|row| row.known_by != KnownBy::Nobody) {
            let stored = TableRow {
                person: is_of_people.then(|| person(row.person)),
                index: self.last,
                until: None,
                values: [Value::Timestamp(row.at)]
                    .into_iter()
                    .chain(row.values.iter().cloned())
                    .collect(),
            };
            let known = self.world.tables.get_mut(name);
            known.expect("declared").rows.push(stored);
            if !is_of_people {
                continue;
            }
            if !self.world.people.contains_key(&person(row.person)) {
                self.world.add_person(person(row.person), self.last);
            }
            if row.known_by == KnownBy::Both {
                self.addressed.insert(row.person);
            }
            self.rows[table].push((self.last, row.clone()));
        }
        self.follow_lists();
        self.follow_rows();
    }

    /// Removes the rows that were loaded at index `load`.
    pub(super) fn undo(&mut self, load: LogIndex) {
        self.last = self.next();
        let tables = self.world.tables.values_mut();
        let rows = tables.flat_map(|table| &mut table.rows);
        for row in rows.filter(|row| row.index == load) {
            row.until = Some(self.last);
        }
        for rows in &mut self.rows {
            rows.retain(|(change, _)| *change != load);
        }
        self.follow_rows();
    }

    /// Merges `loser` into `survivor`.
    pub(super) fn merge(&mut self, loser: OneId, survivor: OneId) {
        self.last = self.next();
        self.merged.insert(loser, survivor);
        self.follow_people();
    }

    /// Undoes the merge of `loser`.
    pub(super) fn unmerge(&mut self, loser: OneId) {
        self.last = self.next();
        self.parted.insert(loser);
        self.parted.extend(self.merged.remove(&loser));
        self.follow_people();
    }

    /// The living people who may be merged, because no unmerge has involved them.
    pub(super) fn joinable(&self) -> Vec<OneId> {
        let apart: BTreeSet<OneId> = self.parted.iter().map(|one| self.root(*one)).collect();
        let people = self.world.population(self.last);
        people.difference(&apart).copied().collect()
    }

    /// The people who are currently merged into another person.
    pub(super) fn merged_away(&self) -> Vec<OneId> {
        self.merged.keys().copied().collect()
    }

    fn root(&self, mut person: OneId) -> OneId {
        while let Some(survivor) = self.merged.get(&person) {
            person = *survivor;
        }
        person
    }

    fn follow_people(&mut self) {
        let people: Vec<OneId> = self.world.people.keys().copied().collect();
        for person in people {
            let meant = self.root(person);
            if self.world.meaning(person, self.last) != meant {
                self.world.mean(person, self.last, meant);
            }
        }
        self.follow_lists();
        self.follow_rows();
    }

    /// Creates or replaces a static list. Returns true if it is new.
    pub(super) fn keep(&mut self, name: &Name, entries: Listed) -> bool {
        self.last = self.next();
        let is_new = self.lists.insert(name.clone(), entries).is_none();
        self.follow_lists();
        is_new
    }

    /// Resolves each list's identifiers to the people who have them now.
    fn follow_lists(&mut self) {
        for (name, entries) in &self.lists {
            let by_email = entries.by_email.intersection(&self.addressed);
            let meant = entries
                .by_crm
                .iter()
                .chain(by_email)
                .map(|one| person(*one));
            let meant = meant.filter(|one| self.world.people.contains_key(one));
            let meant = Some(meant.map(|one| self.root(one)).collect());
            if self.world.list(name, self.last) != meant.as_ref() {
                self.world.keep_list(name.clone(), self.last, meant);
            }
        }
    }

    /// Runs tags in dependency order, so that each sees the new values of those that it reads.
    pub(super) fn run(&mut self, tags: &[Name], as_of: AsOf) {
        self.last = self.next();
        let plans = tags.iter().map(|name| self.plans[name].clone());
        let mut plans: Vec<TagPlan> = plans.collect();
        plans.sort_by_key(TagPlan::level);
        for plan in plans {
            let values = self.values(&plan, as_of);
            let published = self.world.publish(&plan.name, self.last, values);
            published.expect("the tag was declared");
        }
    }

    /// Saves a segment, or deletes it if `definition` is `None`.
    pub(super) fn save(&mut self, name: Name, definition: Option<SegmentDefinition>) {
        self.last = self.next();
        self.world.save_segment(name, self.last, definition);
    }

    /// Republishes a tag's previous version as its newest.
    pub(super) fn roll_back(&mut self, name: &Name) {
        self.last = self.next();
        let versions = &self.world.tags[name].versions;
        let before = versions.values().nth_back(1).cloned().unwrap_or_default();
        let published = self.world.publish(name, self.last, before);
        published.expect("the tag was declared");
    }

    /// The tags that can be rolled back, because they have at least two versions.
    pub(super) fn rolled_forward(&self) -> Vec<Name> {
        let tags = self.world.tags.iter();
        let many = tags.filter(|(_, tag)| tag.versions.len() > 1);
        many.map(|(name, _)| name.clone()).collect()
    }

    /// The existing segments that no other segment refers to.
    pub(super) fn unused_segments(&self) -> Vec<Name> {
        let names = self.world.segments.keys();
        let there: BTreeMap<&Name, &SegmentDefinition> = names
            .filter_map(|name| Some((name, self.world.segment(name, self.last)?)))
            .collect();
        let mut used = BTreeSet::new();
        for definition in there.values() {
            segments_in(&definition.expr, &mut used);
        }
        let unused = there.into_keys().filter(|name| !used.contains(*name));
        unused.cloned().collect()
    }

    fn values(&self, plan: &TagPlan, as_of: AsOf) -> Vec<(OneId, Value)> {
        match &plan.from {
            From::Tag(name) => {
                let people = self.world.population(self.last).into_iter();
                let value = |id| (id, self.world.value(name, id, self.last));
                people.map(value).collect()
            }
            From::Everybody(how) => {
                let people = self.world.population(self.last).into_iter();
                let age = named("age");
                let known = people.map(|id| (id, self.world.value(&age, id, self.last)));
                how.values(&known.collect::<Vec<_>>())
            }
            From::Rules(rules) => {
                let mut values = BTreeMap::new();
                for (condition, value) in rules {
                    let zone = self.world.zone;
                    let members = self.world.evaluate(condition, self.last, as_of, zone);
                    for person in members.expect("a condition without errors") {
                        let value = Value::Text(value.clone());
                        values.entry(person).or_insert(value);
                    }
                }
                values.into_iter().collect()
            }
            From::Rows {
                table,
                column,
                aggregate,
            } => {
                let mut people: BTreeMap<OneId, Vec<&Row>> = BTreeMap::new();
                for (_, row) in &self.rows[*table] {
                    let owner = self.root(person(row.person));
                    people.entry(owner).or_default().push(row);
                }
                let value = |(id, rows): (OneId, Vec<&Row>)| {
                    let value = aggregate.value(&rows, *column, as_of);
                    (id, value)
                };
                people.into_iter().map(value).collect()
            }
        }
    }
}

fn segments_in(expr: &Expr, found: &mut BTreeSet<Name>) {
    match expr {
        Expr::Segment(name) => {
            found.insert(name.clone());
        }
        Expr::And(parts) | Expr::Or(parts) => {
            parts.iter().for_each(|part| segments_in(part, found));
        }
        Expr::Not(part) | Expr::Top { within: part, .. } | Expr::Sample { within: part, .. } => {
            segments_in(part, found);
        }
        Expr::All | Expr::Nothing | Expr::List(_) | Expr::Leaf(_) | Expr::Bucket { .. } => {}
    }
}
