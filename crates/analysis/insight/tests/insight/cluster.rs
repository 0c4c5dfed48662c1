//! A [`Snapshot`] of people in memory. The tests of partners and lookalikes include this file.
//!
//! It evaluates tags one person at a time. Results of row queries and of SQL are scripted.

#![allow(dead_code, reason = "each test program uses a part")]

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use async_trait::async_trait;
use parking_lot::Mutex;
use tagma_core::{
    Message, OneId, ShardId, TagVersion, Value,
    access::Label,
    business_event::AmountRead,
    catalog::{Lineage, PeopleList},
    insight::{GroupTally, TagTally, Tally, TallySpec, cells, lookalike::Scores},
    schema::{Name, TableSchema},
    segment::{
        Bound, Expr, ExpressionInput, Predicate, TagSlot, Warning,
        scalar::{Input, contains_person},
    },
};
use tagma_fake_host::FakeNode;
use tagma_host::Snapshot as _;
use tagma_insight::{AudienceSql, ColumnVisitor, Error, PreparedQuery, Result, Snapshot};

/// A clone shares only `calls` and the node's log with the original.
#[derive(Clone, Default)]
pub(crate) struct Cluster {
    pub(crate) node: FakeNode,
    pub(crate) people: u32,
    /// The members of static lists.
    pub(crate) lists: BTreeMap<Name, Vec<OneId>>,
    /// By tag version, and then by ordinal.
    pub(crate) values: BTreeMap<(Name, Option<TagVersion>), Vec<Value>>,
    pub(crate) calls: Arc<Mutex<Calls>>,
}

/// The SQL that the use cases ran, and the scripted responses.
#[derive(Default)]
pub(crate) struct Calls {
    pub(crate) sql: Vec<String>,
    pub(crate) tallies: VecDeque<Result<(Tally, Vec<Warning>)>>,
    pub(crate) rows: VecDeque<Vec<Vec<Value>>>,
}

pub(crate) fn text(expr: &str) -> ExpressionInput {
    ExpressionInput::Text(expr.to_owned())
}

pub(crate) fn person(ordinal: u32) -> OneId {
    OneId::new(ShardId::new(1).unwrap(), ordinal)
}

impl Cluster {
    pub(crate) fn of(people: u32) -> Self {
        Self {
            node: FakeNode::new(0, "UTC"),
            people,
            ..Self::default()
        }
    }

    /// Publishes the next version of a tag, which it defines if needed.
    pub(crate) fn publish(&mut self, name: &str, kind: &str, value: impl Fn(u32) -> Value) {
        if !self.node.catalog.tags.contains_key(name) {
            let sql = "SELECT oneid, value FROM facts";
            self.node
                .define(&format!("tag: {name}\nkind: {kind}\nsql: {sql}\n"));
        }
        let version = self.node.publish(name).version;
        let key = (Name::new(name).unwrap(), Some(version));
        self.values
            .insert(key, (0..self.people).map(value).collect());
    }

    /// Publishes a category with one letter per person; `-` is NULL.
    pub(crate) fn publish_letters(&mut self, name: &str, letters: &str) {
        self.publish(name, "category", |at| match &letters[at as usize..][..1] {
            "-" => Value::Null,
            letter => Value::Text(letter.to_owned()),
        });
    }

    pub(crate) fn value(&self, tag: &TagSlot, person: OneId) -> Value {
        let values = self.values.get(&(tag.name.clone(), tag.version));
        values.map_or(Value::Null, |all| all[person.ordinal() as usize].clone())
    }

    /// The people of a set who are in the row scope.
    pub(crate) fn members(&self, bound: &Bound, set: &Predicate) -> Vec<OneId> {
        let scope = bound.within.clone().unwrap_or(Predicate::All);
        let mut set = Predicate::And(vec![scope, set.clone()]);
        for (name, people) in &self.lists {
            let people = PeopleList::new(people.iter().copied());
            set = set.with_list(name, &Predicate::People(people));
        }
        let is_member = |person: &OneId| {
            let mut value_of = |input| match input {
                Input::Tag(slot) => self.value(&bound.tags[slot], *person),
                _ => panic!("script the tally of a row query"),
            };
            contains_person(&set.about(*person), &mut value_of).unwrap()
        };
        (0..self.people).map(person).filter(is_member).collect()
    }

    fn next_rows(&self, sql: &str) -> Vec<Vec<Value>> {
        let mut calls = self.calls.lock();
        calls.sql.push(sql.to_owned());
        calls.rows.pop_front().expect("scripted rows")
    }
}

tagma_fake_host::impl_snapshot!(Cluster);

#[async_trait]
impl Snapshot for Cluster {
    fn named_table(&self, name: &str) -> Result<TableSchema> {
        let table = self.names().table(name);
        table.ok_or_else(|| Error::unknown("table", name, None))
    }

    async fn lineage(&self) -> Arc<Lineage> {
        Arc::new(Lineage::of(&self.node.catalog, &BTreeMap::new()))
    }

    fn bind(&self, exprs: &[&Expr]) -> Result<Bound> {
        self.bind_saved(exprs)
    }

    fn add_tags(&self, bound: &mut Bound, names: &[String]) -> Result<Vec<u32>> {
        let mut slots = Vec::new();
        for name in names {
            let unknown = || Error::unknown("tag", name, None);
            let tag = self.names().tag(name).ok_or_else(unknown)?;
            let known = bound.tags.iter().position(|known| *known == tag);
            slots.push(known.unwrap_or(bound.tags.len()) as u32);
            bound.tags.extend(known.is_none().then_some(tag));
        }
        Ok(slots)
    }

    async fn warnings(&self, bound: &Bound) -> Vec<Warning> {
        bound.warnings.clone()
    }

    async fn mixed_amounts(&self, _: &[AmountRead]) -> Result<Option<Message>> {
        Ok(None)
    }

    fn label_limit(&self) -> Label {
        Label::HIGHEST
    }

    fn note(&self, key: &str, value: &str) {
        self.node.log(format!("{key}={value}"));
    }

    fn note_tags(&self, tags: &mut dyn Iterator<Item = &Name>) {
        tags.for_each(|tag| self.node.log(format!("used {tag}")));
    }

    fn note_reveal(&self) {
        self.node.log("reveal");
    }

    fn note_shown(&self, _: &Bound) {}

    async fn size(&self, set: &Bound) -> Result<u64> {
        let all = Predicate::And(set.predicates.clone());
        Ok(self.members(set, &all).len() as u64)
    }

    async fn prepare(&self, sets: &Bound) -> Result<Box<dyn PreparedQuery>> {
        let (cluster, bound) = (self.clone(), sets.clone());
        Ok(Box::new(Query { cluster, bound }))
    }

    async fn select(&self, sql: &str) -> Result<Vec<Vec<Value>>> {
        Ok(self.next_rows(sql))
    }

    async fn select_with_guests(&self, sql: &str) -> Result<Vec<Vec<Value>>> {
        Ok(self.next_rows(sql))
    }

    async fn sql_within(&self, _: &Bound) -> Result<Box<dyn AudienceSql>> {
        Ok(Box::new(self.clone()))
    }
}

#[async_trait]
impl AudienceSql for Cluster {
    async fn strings(&self, sql: &str) -> Result<Vec<String>> {
        let rows = self.next_rows(sql);
        Ok(rows.iter().map(|row| row[0].to_text()).collect())
    }

    async fn integers(&self, sql: &str, visit: &mut ColumnVisitor<'_>) -> Result<()> {
        for row in self.next_rows(sql) {
            let row = Vec::from_iter(row.iter().map(|cell| cell.to_text().parse().unwrap()));
            visit(&Vec::from_iter(row.chunks(1)));
        }
        Ok(())
    }
}

struct Query {
    cluster: Cluster,
    bound: Bound,
}

#[async_trait]
impl PreparedQuery for Query {
    async fn tally(&self, spec: &TallySpec) -> Result<(Tally, Vec<Warning>)> {
        self.cluster.node.log("tally");
        if let Some(scripted) = self.cluster.calls.lock().tallies.pop_front() {
            return scripted;
        }
        let members = |set| self.cluster.members(&self.bound, set);
        let all = Vec::from_iter(self.bound.predicates.iter().map(members));
        let (sets, mut tally) = (&all[..all.len() - 1], Tally::default());
        if spec.scores.is_some() {
            tally.scores = Some(self.score(sets, spec));
            return Ok((tally, Vec::new()));
        }
        tally.sizes = all.iter().map(|set| set.len() as u64).collect();
        let tags = spec.tags.iter();
        tally.tags = tags.map(|(slot, _)| self.by_value(sets, *slot)).collect();
        if spec.overlaps {
            tally.overlaps = vec![0; cells(sets.len() - 1).len()];
            for person in &sets[0] {
                let bits = sets[1..]
                    .iter()
                    .map(|set| usize::from(set.contains(person)));
                tally.overlaps[bits.rev().fold(0, |cell, bit| cell * 2 + bit)] += 1;
            }
        }
        Ok((tally, Vec::new()))
    }
}

impl Query {
    fn by_value(&self, sets: &[Vec<OneId>], slot: usize) -> TagTally {
        let (mut present, mut groups) = (vec![0; sets.len()], BTreeMap::new());
        for (number, set) in sets.iter().enumerate() {
            let value = |person: &OneId| self.cluster.value(&self.bound.tags[slot], *person);
            for value in set.iter().map(value).filter(|value| !value.is_null()) {
                present[number] += 1;
                groups.entry(value).or_insert(vec![0; sets.len()])[number] += 1;
            }
        }
        let groups = GroupTally::Values(groups);
        TagTally { present, groups }
    }

    fn score(&self, sets: &[Vec<OneId>], spec: &TallySpec) -> Scores {
        let spec = spec.scores.as_ref().unwrap();
        let score = |person: OneId| {
            let weights = spec.model.features.iter().flat_map(|feature| {
                let value = self.cluster.value(&self.bound.tags[feature.slot], person);
                let groups = feature.groups.of(&value).into_iter();
                groups.map(|group| i64::from(feature.weights[group]))
            });
            weights.sum::<i64>()
        };
        let mut scores = Scores::default();
        scores.histograms.resize_with(sets.len(), Default::default);
        for (set, histogram) in sets.iter().zip(&mut scores.histograms) {
            for person in set {
                *histogram.0.entry(score(*person)).or_default() += 1;
            }
        }
        if let Some((low, _)) = spec.select {
            let chosen = sets[0].iter().filter(|person| score(**person) >= low);
            let listed = |person: &OneId| (score(*person), PeopleList::new([*person]));
            scores.selected = chosen.map(listed).collect();
        }
        scores
    }
}
