//! Evaluates a live tag's SQL or rules at an index, for some people or for all.

use std::collections::BTreeSet;
use std::sync::Arc;

use tagma_core::job::RulePlan;
use tagma_core::schema::Name;
use tagma_core::time;
use tagma_core::{Ordinal, Value};
use tagma_engine::eval::{Evaluator, Program, Sections, ShardView};
use tagma_engine::section::{SectionFormat, TagSection};
use tagma_sql::person_rows::{ShardRows, subqueries_of_people};
use tagma_sql::tables::{EnginePeople, EngineTag};
use tagma_sql::tag_run::{PreparedTag, SectionTarget, TableRows};
use tagma_sql::{ShardAt, TableAt, TagPart, TagSpec};

use super::inputs::Step;
use super::rows::{RowReader, Wanted, widened};
use crate::exec::keep_last::fill;
use crate::exec::rules::by_rules;
use crate::exec::run_tags::{self, compute, parse};
use crate::exec::snapshot::Snapshot;
use crate::exec::{Result, SqlThreads};

/// The format of computed live sections. They are never stored, so the newest format can be used at
/// every feature level.
const FORMAT: SectionFormat = SectionFormat::Compact;

/// (ordinal, value) for the people who have a value, ascending by ordinal.
type Values = Vec<(Ordinal, Value)>;

/// The evaluation of one live tag at the index of a snapshot.
pub(super) struct Computation<'a> {
    pub(super) threads: &'a SqlThreads,
    pub(super) snapshot: &'a Snapshot,
    pub(super) step: &'a Step,
    /// The sections that the earlier steps have computed, which this tag may read.
    pub(super) values: &'a [Option<Arc<TagSection>>],
}

impl Computation<'_> {
    /// The values of some living people; `None`: they have too many rows.
    pub(super) async fn of_people(
        &self,
        people: &[Ordinal],
        rows: &mut RowReader<'_>,
        plan: &mut Option<PreparedTag>,
    ) -> Result<Option<Values>> {
        let (tag, recipe) = (&self.step.tag, &self.step.tag.recipe);
        let zone = time::zone(&recipe.zone)?;
        let wanted = tag.tables.iter().map(|table| Wanted {
            table,
            zone,
            people,
        });
        let wanted: Vec<Wanted<'_>> = wanted.collect();
        match &recipe.rules {
            Some(rules) => self.rules_of_people(rules, people, &wanted, rows).await,
            None => self.sql_of_people(people, &wanted, rows, plan).await,
        }
    }

    async fn sql_of_people(
        &self,
        people: &[Ordinal],
        wanted: &[Wanted<'_>],
        rows: &mut RowReader<'_>,
        plan: &mut Option<PreparedTag>,
    ) -> Result<Option<Values>> {
        let (sql, spec) = (self.threads.sql(), self.spec()?);
        let failed = |error| run_tags::Error::of_sql(&spec.name, error);
        let mut tables = Vec::with_capacity(wanted.len());
        for one in wanted {
            let table = rows.table(*one)?;
            tables.push(TableAt {
                hot: Vec::new(),
                runs: Vec::new(),
                inputs: Vec::new(),
                ..table.clone()
            });
        }
        let shard = self.shard(tables)?;
        let schemas = Vec::from_iter(shard.tables.iter().map(|at| Arc::clone(&at.schema)));
        let prepared = match plan.take().filter(|plan| plan.tables() == schemas) {
            Some(known) => plan.insert(known),
            None => {
                let new = PreparedTag::new(sql, &spec, &shard).await.map_err(failed)?;
                *self.step.tag.columns.lock() = Arc::new(new.columns().clone());
                plan.insert(new)
            }
        };
        let mut supplied = TableRows::new();
        for one in wanted {
            let name = one.table.name.as_str();
            let Some(columns) = prepared.columns().get(name) else {
                continue;
            };
            let Some(batches) = rows.exposed(*one, columns, spec.zone).await? else {
                return Ok(None);
            };
            supplied.insert(name.to_owned(), batches);
        }
        let values = prepared.values(sql, &shard, people, supplied).await;
        Ok(Some(values.map_err(failed)?))
    }

    async fn rules_of_people(
        &self,
        rules: &RulePlan,
        people: &[Ordinal],
        wanted: &[Wanted<'_>],
        rows: &mut RowReader<'_>,
    ) -> Result<Option<Values>> {
        let (snapshot, tag, plan) = (self.snapshot, &self.step.tag, &rules.conditions);
        let (columns, none) = (Arc::clone(&tag.columns.lock()), BTreeSet::new());
        let mut shard = ShardRows {
            shard: snapshot.shard,
            ordinals: snapshot.state.ordinals,
            tables: Vec::with_capacity(wanted.len()),
        };
        for one in wanted {
            let own = columns.get(one.table.name.as_str()).unwrap_or(&none);
            match rows.stored(*one, own).await? {
                Some(table) => shard.tables.push(table),
                None => return Ok(None),
            }
        }
        let mut results = Vec::new();
        if !plan.rows.queries.is_empty() {
            results = subqueries_of_people(self.threads.sql(), &shard, &plan.rows, people).await?;
        }
        // `Evaluator::holds` needs only the program's tag sections, so no predicate is compiled.
        let program = Program::compile_steps(&[], &plan.tags, &self.sections(rules))?;
        let view = ShardView {
            shard: snapshot.shard,
            alive: snapshot.state.people.at(snapshot.index)?,
            population: snapshot.state.ordinals,
            program: Arc::new(program),
        };
        let (mut evaluator, mut values) = (Evaluator::new(&view), Values::new());
        for (position, person) in people.iter().enumerate() {
            evaluator = evaluator.with_rows(results.get(position).map_or(&[], Vec::as_slice));
            let conditions = plan.predicates.iter().zip(&tag.recipe.tag.rules);
            for (number, (condition, rule)) in (1..).zip(conditions) {
                let holds = evaluator.holds(*person, condition);
                let holds = holds.map_err(|source| run_tags::Error::Rule {
                    tag: tag.key.tag.clone(),
                    rule: number,
                    source: Box::new(source),
                })?;
                if holds {
                    values.push((*person, rule.value.clone()));
                    break;
                }
            }
        }
        Ok(Some(values))
    }

    /// Computes the section of all people, as a tag run does.
    pub(super) async fn all_people(&self) -> Result<Arc<TagSection>> {
        let (snapshot, tag) = (self.snapshot, &self.step.tag);
        let (name, recipe, population) = (&tag.key.tag, &tag.recipe, snapshot.state.ordinals);
        tracing::debug!(shard = %snapshot.shard, tag = %name, "recomputing a whole live tag");
        let mut section = if let Some(rules) = &recipe.rules {
            let (own, sections) = ((&recipe.tag, rules), self.sections(rules));
            let computed = by_rules(self.threads, snapshot, own, &sections, FORMAT).await?;
            computed.section
        } else {
            let (zone, mut tables) = (time::zone(&recipe.zone)?, Vec::new());
            for table in &tag.tables {
                tables.push(widened(snapshot.table(Arc::clone(table), zone)?));
            }
            let (spec, shard) = (self.spec()?, self.shard(tables)?);
            let loaded: BTreeSet<String> = recipe.inputs.iter().map(Name::to_string).collect();
            let target = SectionTarget {
                population,
                format: FORMAT,
            };
            let computed = compute(self.threads.sql(), &spec, &shard, target, &loaded).await?;
            computed.0
        };
        if let Some(last) = &self.step.fallback {
            let people = (snapshot.state.people.at(snapshot.index)?, population);
            let filled = fill(name.as_str(), &section, last, &people);
            section = filled.map_err(|source| run_tags::Error::Values {
                tag: name.clone(),
                source,
            })?;
        }
        Ok(Arc::new(parse(name, section.bytes)?))
    }

    fn input(&self, name: &Name) -> Option<Arc<TagSection>> {
        self.step.inputs.get(name)?.section(self.values)
    }

    fn sections(&self, rules: &RulePlan) -> Sections {
        let slots = rules.conditions.tags.iter();
        slots.map(|slot| self.input(&slot.name)).collect()
    }

    fn spec(&self) -> Result<TagSpec> {
        let recipe = &self.step.tag.recipe;
        Ok(TagSpec {
            part: TagPart::Values,
            omits_unfit: true,
            default: None,
            ..TagSpec::of(&recipe.tag, &recipe.zone)?
        })
    }

    fn shard(&self, tables: Vec<TableAt>) -> Result<ShardAt> {
        let (snapshot, recipe) = (self.snapshot, &self.step.tag.recipe);
        let columns = recipe.columns.iter().map(|(name, kind)| EngineTag {
            name: name.clone(),
            kind: *kind,
            section: self.input(name),
        });
        let alive = snapshot.state.people.at(snapshot.index)?;
        Ok(ShardAt {
            shard: snapshot.shard,
            as_of: recipe.as_of,
            tables,
            people: Arc::new(EnginePeople::new(alive, columns.collect())),
        })
    }
}
