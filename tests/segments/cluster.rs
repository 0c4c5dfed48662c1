//! A world laid out over shards, as the engine holds it: alive bitmaps and tag sections.
//!
//! People keep the OneIDs of the oracle's world to the outside; inside they have those of the
//! layout.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tagma_core::{
    LogIndex, OneId, ShardId, TagVersion, Value,
    id::PeopleList,
    insight::{Tally, TallySpec},
    schema::Name,
    segment::{
        Bound, Decision, Next, Plan, Predicate, RowPlan, Selection, TagSlot, scalar::EvalError,
    },
};
use tagma_engine::{
    aggregate::Tallier,
    alive::LiveBitmap,
    eval::{Error, Evaluator, LeafAnswer, Program, RowLeaves, Sections, ShardView},
    section::{SectionBuilder, TagSection},
};
use tagma_sql::{
    TableAt,
    person_rows::{self, ShardRows},
};
use tagma_tests::{
    generate::layout,
    oracle::{Tag, World},
};

use crate::rows::Sql;

/// Shards with all versions of all tags, and all rows.
pub(crate) struct Cluster {
    shards: Vec<Shard>,
    sql: Sql,
    /// OneID in the oracle's world → OneID here.
    ids: BTreeMap<OneId, OneId>,
    /// By name and index: who is in each list.
    lists: BTreeMap<Name, BTreeMap<LogIndex, PeopleList>>,
}

struct Shard {
    id: ShardId,
    alive: LiveBitmap,
    /// By ordinal: OneID in the oracle's world, index of birth.
    people: Vec<(OneId, LogIndex)>,
    sections: BTreeMap<(Name, TagVersion), Arc<TagSection>>,
    tables: Vec<TableAt>,
}

impl Cluster {
    pub(crate) fn new(world: &World, shards: u16) -> Self {
        let ids = layout(world, shards);
        let mut people = vec![Vec::new(); usize::from(shards)];
        for (person, id) in &ids {
            let shard = &mut people[usize::from(id.shard().get()) - 1];
            assert_eq!(shard.len(), id.ordinal() as usize, "ordinals are dense");
            shard.push((*person, world.people[person].from));
        }
        let sql = Sql::new();
        let shards = ShardId::all(shards).zip(people).map(|(number, people)| {
            let id = |person: OneId| ids.get(&person).filter(|id| id.shard() == number);
            let tables = sql.tables(world, number, &|person| Some(id(person)?.get()));
            Shard::new(world, number, people, tables)
        });
        Self {
            shards: shards.collect(),
            sql,
            lists: lists(world, &ids),
            ids,
        }
    }

    /// OneID in the oracle's world → OneID here.
    pub(crate) fn ids(&self) -> &BTreeMap<OneId, OneId> {
        &self.ids
    }

    /// The sets, with who is chosen in the place of every selection.
    pub(crate) fn decided(&self, mut sets: Bound, index: LogIndex) -> Result<Bound, Error> {
        sets.predicates = self.listed(&sets.predicates, index);
        while let Some(selection) = sets.predicates.iter().find_map(Predicate::selection) {
            let selection = selection.clone();
            let people = self.chosen(&sets, &selection, index)?;
            for set in &mut sets.predicates {
                *set = set.decided(&selection, &people);
            }
        }
        Ok(sets)
    }

    /// Who is in a selection, decided as a coordinator does.
    fn chosen(
        &self,
        sets: &Bound,
        selection: &Selection,
        index: LogIndex,
    ) -> Result<Predicate, Error> {
        let tally = |people, keys| {
            let spec = TallySpec {
                keys: Some(keys),
                ..TallySpec::default()
            };
            self.tally(&sets.asking(vec![people, Predicate::All]), &spec, index)
        };
        if let Some(keys) = selection.ranking_keys()
            && let Some(ranking) = tally(selection.within.clone(), keys)?.ranking
        {
            return Ok(selection.chosen(&ranking));
        }
        let mut decision = Decision::new(selection.clone());
        loop {
            match decision.next() {
                Next::Count(people, keys) => decision.take(&tally(people, keys)?.keys),
                Next::Chosen(people) => return Ok(people),
            }
        }
    }

    /// The sets, with people in the place of every list.
    fn listed(&self, sets: &[Predicate], index: LogIndex) -> Vec<Predicate> {
        let mut sets = sets.to_vec();
        while let Some(name) = sets.iter().find_map(Predicate::list).cloned() {
            let meant = self.lists[&name].range(..=index).next_back();
            let people = Predicate::People(meant.expect("it is there").1.clone());
            for set in &mut sets {
                *set = set.with_list(&name, &people);
            }
        }
        sets
    }

    /// The plan, with people in the place of every list.
    fn with_lists(&self, plan: &Plan, index: LogIndex) -> Plan {
        let mut root = self.listed(std::slice::from_ref(&plan.root), index);
        Plan {
            root: root.pop().expect("one set"),
            ..plan.clone()
        }
    }

    /// Number of shards.
    pub(crate) fn shards(&self) -> usize {
        self.shards.len()
    }

    /// Everybody who ever lived, newest last.
    pub(crate) fn people(&self) -> impl Iterator<Item = OneId> + '_ {
        self.ids.keys().copied()
    }

    /// Who is in the plan, counted and listed; both ways must agree.
    pub(crate) fn members(&self, plan: &Plan, index: LogIndex) -> Result<BTreeSet<OneId>, Error> {
        let plan = &self.with_lists(plan, index);
        let mut found = BTreeSet::new();
        for shard in &self.shards {
            let sections = shard.sections_of(&plan.tags);
            let leaves = RowLeaves::of(std::slice::from_ref(&plan.root));
            let rows = self.rows(shard, (&plan.rows, &sections), leaves, index)?;
            let program = Program::compile(plan, &sections)?.with_rows(rows)?;
            let view = shard.view(program, index);
            let mut evaluator = Evaluator::new(&view);
            let members = evaluator.members(0..view.chunks())?;
            // Again, chunk by chunk, on the same scratch memory.
            let mut count = 0;
            for chunk in 0..view.chunks() {
                count += evaluator.count(chunk..chunk + 1)?;
            }
            assert_eq!(count, members.len(), "count and members of one shard");
            found.extend(
                members
                    .iter()
                    .map(|ordinal| shard.people[ordinal as usize].0),
            );
        }
        Ok(found)
    }

    /// Whether one person is in the plan.
    pub(crate) fn contains(
        &self,
        plan: &Plan,
        index: LogIndex,
        person: OneId,
    ) -> Result<bool, Error> {
        let plan = &self.with_lists(plan, index);
        let (shard, ordinal) = self.place(person);
        let program = Program::compile(plan, &shard.sections_of(&plan.tags))?;
        let view = shard.view(program, index);
        let rows = self.rows_of(shard, &plan.rows, index, ordinal)?;
        Evaluator::new(&view).with_rows(&rows).contains(ordinal)
    }

    /// People left after each conjunct; the first number is the population.
    pub(crate) fn steps(
        &self,
        plan: &Plan,
        conjuncts: &[Predicate],
        index: LogIndex,
    ) -> Result<Vec<u64>, Error> {
        let conjuncts = &self.listed(conjuncts, index);
        let mut totals = vec![0; conjuncts.len() + 1];
        for shard in &self.shards {
            let sections = shard.sections_of(&plan.tags);
            let leaves = RowLeaves::of(conjuncts);
            let rows = self.rows(shard, (&plan.rows, &sections), leaves, index)?;
            let program = Program::compile_steps(conjuncts, &plan.tags, &sections)?;
            let program = program.with_rows(rows)?;
            let view = shard.view(program, index);
            let steps = Evaluator::new(&view).steps(0..view.chunks())?;
            for (total, step) in totals.iter_mut().zip(steps) {
                *total += step;
            }
        }
        Ok(totals)
    }

    /// People of the sets by the values of tags, over all shards.
    pub(crate) fn tally(
        &self,
        sets: &Bound,
        spec: &TallySpec,
        index: LogIndex,
    ) -> Result<Tally, Error> {
        let sets = &sets.asking(self.listed(&sets.predicates, index));
        let tallier = Tallier::new(spec);
        let mut total = Tally::default();
        for shard in &self.shards {
            let sections = shard.sections_of(&sets.tags);
            let leaves = RowLeaves::of(&sets.predicates);
            let leaves = match &spec.keys {
                Some(keys) => leaves.with_keys(keys),
                None => leaves,
            };
            let rows = self.rows(shard, (&sets.rows, &sections), leaves, index)?;
            let program = Program::compile_steps(&sets.predicates, &sets.tags, &sections)?;
            let view = shard.view(program.with_rows(rows)?, index);
            let mut evaluator = Evaluator::new(&view);
            let mut counts = evaluator.tally(&tallier, 0..1)?;
            for chunk in 1..view.chunks() {
                counts.add(&evaluator.tally(&tallier, chunk..chunk + 1)?);
            }
            total.add(counts.named(spec, &sections)?);
        }
        Ok(total)
    }

    /// What each leaf says about a person; `None` for people who are not alive.
    pub(crate) fn why(
        &self,
        plan: &Plan,
        leaves: &[Predicate],
        index: LogIndex,
        person: OneId,
    ) -> Result<Option<Vec<LeafAnswer>>, Error> {
        let plan = &self.with_lists(plan, index);
        let leaves = &self.listed(leaves, index);
        let (shard, ordinal) = self.place(person);
        let program = Program::compile(plan, &shard.sections_of(&plan.tags))?;
        let view = shard.view(program, index);
        let rows = self.rows_of(shard, &plan.rows, index, ordinal)?;
        Evaluator::new(&view).with_rows(&rows).why(ordinal, leaves)
    }

    /// What leaves and keys that ask about rows know of the shard's people.
    fn rows(
        &self,
        shard: &Shard,
        (plan, sections): (&RowPlan, &Sections),
        leaves: RowLeaves,
        index: LogIndex,
    ) -> Result<Arc<RowLeaves>, Error> {
        if leaves.is_empty() {
            return Ok(Arc::new(leaves));
        }
        let alive = shard.alive.at(index).expect("nothing has expired");
        let people = (&alive, sections);
        let found = self
            .sql
            .find_people(&shard.rows(index), plan, people, leaves);
        found.map(Arc::new).map_err(evaluated)
    }

    /// What one person's rows answer.
    fn rows_of(
        &self,
        shard: &Shard,
        plan: &RowPlan,
        index: LogIndex,
        ordinal: u32,
    ) -> Result<Vec<Result<Value, EvalError>>, Error> {
        if plan.queries.is_empty() {
            return Ok(Vec::new());
        }
        let answers = self.sql.ask_person(&shard.rows(index), plan, ordinal);
        answers.map_err(evaluated)
    }

    fn place(&self, person: OneId) -> (&Shard, u32) {
        let id = self.ids[&person];
        (
            &self.shards[usize::from(id.shard().get()) - 1],
            id.ordinal(),
        )
    }
}

impl Shard {
    fn new(
        world: &World,
        id: ShardId,
        people: Vec<(OneId, LogIndex)>,
        tables: Vec<TableAt>,
    ) -> Self {
        let alive = lives(world, &people);
        let mut shard = Self {
            id,
            alive,
            people,
            tables,
            sections: BTreeMap::new(),
        };
        for (name, tag) in &world.tags {
            for (number, index) in (1..).zip(tag.versions.keys()) {
                let section = shard.section(tag, *index);
                let key = (name.clone(), TagVersion(number));
                shard.sections.insert(key, Arc::new(section));
            }
        }
        shard
    }

    fn rows(&self, index: LogIndex) -> ShardRows {
        let at = |table: &TableAt| TableAt {
            index,
            ..table.clone()
        };
        ShardRows {
            shard: self.id,
            ordinals: self.population(index),
            tables: self.tables.iter().map(at).collect(),
        }
    }

    /// Ordinals given out up to an index.
    fn population(&self, index: LogIndex) -> u32 {
        self.people.partition_point(|(_, birth)| *birth <= index) as u32
    }

    fn section(&self, tag: &Tag, index: LogIndex) -> TagSection {
        let population = self.population(index);
        let mut builder = SectionBuilder::new(tag.kind, population);
        for (ordinal, (person, _)) in (0..population).zip(&self.people) {
            if let Some(value) = tag.versions[&index].get(person) {
                builder
                    .push(ordinal, value.clone())
                    .expect("a value of the kind");
            }
        }
        TagSection::parse(builder.finish().bytes, "a section").expect("own bytes")
    }

    fn sections_of(&self, tags: &[TagSlot]) -> Vec<Option<Arc<TagSection>>> {
        let section = |slot: &TagSlot| {
            let key = (slot.name.clone(), slot.version?);
            Some(Arc::clone(&self.sections[&key]))
        };
        tags.iter().map(section).collect()
    }

    fn view(&self, program: Program, index: LogIndex) -> ShardView {
        ShardView {
            shard: self.id,
            alive: self.alive.at(index).expect("nothing has expired"),
            population: self.population(index),
            program: Arc::new(program),
        }
    }
}

/// The error of a leaf; rows themselves are always there.
fn evaluated(error: person_rows::Error) -> Error {
    match error {
        person_rows::Error::Evaluate(error) => error,
        other => panic!("{other:?}"),
    }
}

/// Who is in each list of the world, by their OneIDs here.
fn lists(
    world: &World,
    ids: &BTreeMap<OneId, OneId>,
) -> BTreeMap<Name, BTreeMap<LogIndex, PeopleList>> {
    let people = |meant: &BTreeSet<OneId>| PeopleList::new(meant.iter().map(|id| ids[id]));
    let lists = world.lists.iter().map(|(name, history)| {
        let versions = history.iter();
        let versions = versions.filter_map(|(at, meant)| Some((*at, people(meant.as_ref()?))));
        (name.clone(), versions.collect())
    });
    lists.collect()
}

/// Births and deaths of a shard's people, in the order of the log.
fn lives(world: &World, people: &[(OneId, LogIndex)]) -> LiveBitmap {
    let mut events: BTreeMap<LogIndex, (Vec<u32>, Vec<u32>)> = BTreeMap::new();
    for (ordinal, (person, birth)) in (0..).zip(people) {
        events.entry(*birth).or_default().0.push(ordinal);
        if let Some(death) = world.people[person].until {
            events.entry(death).or_default().1.push(ordinal);
        }
    }
    let mut alive = LiveBitmap::new();
    for (index, (born, died)) in events {
        // Ordinals are given out in order of creation: those of one entry are one range.
        let range = born.first().map(|first| *first..*first + born.len() as u32);
        alive
            .apply(index, range, died)
            .expect("in order of the log");
    }
    alive
}
