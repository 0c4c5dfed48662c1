//! Computes rule tags. A rule is a condition in the segment language, and the first that holds
//! gives the value. A lookalike tag has one such condition, and the people who match it get their
//! scores.

use std::sync::Arc;

use tagma_core::Value;
use tagma_core::insight::lookalike::Model;
use tagma_core::job::{RulePlan, RuleStats, ShardPlan};
use tagma_core::schema::{Name, TagDefinition, TagKind};
use tagma_engine::chunk::{ChunkSet, chunk_count, join};
use tagma_engine::eval::{Evaluator, RowLeaves, Sections, ShardView};
use tagma_engine::section::{self, EncodedSection, SectionBuilder, SectionFormat};
use tagma_sql::SqlThreads;

use super::error::{Error, Result};
use super::rows::fill;
use super::run_tags::{self, Computed};
use super::snapshot::Snapshot;

/// Computes a rule tag over one shard. `sections` are those of the tags that its conditions read.
///
/// # Errors
/// See [`Error`].
pub(super) async fn by_rules(
    threads: &SqlThreads,
    snapshot: &Snapshot,
    (tag, plan): (&TagDefinition, &RulePlan),
    sections: &Sections,
    format: SectionFormat,
) -> Result<Computed> {
    let conditions = &plan.conditions;
    if plan.model.is_none() && conditions.predicates.len() != tag.rules.len() {
        return Err(Error::Request("each rule must have exactly one condition"));
    }
    // Rows are read once for all rules.
    let leaves = RowLeaves::of(&conditions.predicates);
    let known = fill(
        threads,
        (snapshot, sections),
        &conditions.rows,
        leaves,
        None,
    )
    .await?;
    if let Some(model) = plan.model.clone() {
        let view = snapshot.view(conditions, sections, &Arc::new(known))?;
        return threads
            .run(async move { score(&view, &model, format) })
            .await?;
    }
    let mut rules = Vec::with_capacity(tag.rules.len());
    for (predicate, rule) in conditions.predicates.iter().zip(&tag.rules) {
        let one = ShardPlan {
            predicates: vec![predicate.clone()],
            tags: conditions.tags.clone(),
            rows: conditions.rows.clone(),
            as_of: conditions.as_of,
            within: None,
        };
        let rows = Arc::new(known.of_these(&one.predicates));
        rules.push((snapshot.view(&one, sections, &rows)?, rule.value.clone()));
    }
    let (name, kind, population) = (tag.name.clone(), tag.kind, snapshot.population()?);
    threads
        .run(async move { decide((name, kind), &rules, population, format) })
        .await?
}

fn score(view: &ShardView, model: &Model, format: SectionFormat) -> Result<Computed> {
    let mut builder = SectionBuilder::new(TagKind::Int, view.population).with_format(format);
    Evaluator::new(view).write_scores(model, &mut builder)?;
    Ok(Computed::from(builder.finish()))
}

/// The first rule that holds for each person.
struct Matches {
    /// By chunk: the people who match a rule before the last. The last rule usually matches
    /// everyone else.
    earlier: Vec<ChunkSet>,
    /// By ordinal: the position of the first matching rule, for the people in `earlier`.
    numbers: Vec<u16>,
    /// By chunk: the people who match only the last rule.
    last: Vec<ChunkSet>,
    /// By rule: whether it is the first match of any person.
    is_used: Vec<bool>,
    /// The number of people for whom several rules hold.
    overlapping: u64,
}

fn decide(
    (name, kind): (Name, TagKind),
    rules: &[(ShardView, Value)],
    population: u64,
    format: SectionFormat,
) -> Result<Computed> {
    let ordinals = rules.first().map_or(0, |(view, _)| view.population);
    let matches = Matches::of(&name, rules, ordinals)?;
    let overlapping = matches.overlapping;
    let values = Vec::from_iter(rules.iter().map(|(_, value)| value));
    let builder = SectionBuilder::new(kind, ordinals).with_format(format);
    let section = matches.encode(&values, builder);
    let section = section.map_err(|source| run_tags::Error::Values { tag: name, source })?;
    let stats = RuleStats {
        unmatched: population - section.stats.rows,
        overlapping,
    };
    Ok(Computed {
        rules: Some(stats),
        ..Computed::from(section)
    })
}

impl Matches {
    fn of(tag: &Name, rules: &[(ShardView, Value)], ordinals: u32) -> Result<Self> {
        let nobody = vec![ChunkSet::default(); chunk_count(ordinals) as usize];
        let mut again = nobody.clone();
        let mut matches = Self {
            earlier: nobody.clone(),
            numbers: vec![0; ordinals as usize],
            last: nobody,
            is_used: vec![false; rules.len()],
            overlapping: 0,
        };
        let mut own = ChunkSet::default();
        for (number, (view, _)) in (0..u16::MAX).zip(rules) {
            let rule = usize::from(number);
            let visit = |chunk: u32, members: &ChunkSet| {
                let earlier = &mut matches.earlier[chunk as usize];
                own.assign(members);
                own.and(earlier);
                again[chunk as usize].or(&own);
                own.assign(members);
                own.and_not(earlier);
                matches.is_used[rule] |= !own.is_empty();
                if rule + 1 == rules.len() {
                    matches.last[chunk as usize].assign(&own);
                    return;
                }
                earlier.or(&own);
                for position in own.list() {
                    matches.numbers[join(chunk, position) as usize] = number;
                }
            };
            let visited = Evaluator::new(view).each_member_set(0..view.chunks(), visit);
            visited.map_err(|source| run_tags::Error::Rule {
                tag: tag.clone(),
                rule: number + 1,
                source: Box::new(source),
            })?;
        }
        matches.overlapping = again.iter().map(|set| u64::from(set.count())).sum();
        Ok(matches)
    }

    /// Encodes the section in which each person has the value of their first rule. `values` has one
    /// for each rule.
    fn encode(
        self,
        values: &[&Value],
        mut builder: SectionBuilder,
    ) -> Result<EncodedSection, section::Error> {
        // The last rule's value gets the first dictionary code, which costs nothing to write.
        let mut raws = vec![0; values.len()];
        for rule in (0..values.len()).rev().filter(|rule| self.is_used[*rule]) {
            match builder.raw_of(values[rule]) {
                Some(raw) => raws[rule] = raw,
                None => return self.encode_by_person(values, builder),
            }
        }
        if self.is_used.last() == Some(&true) {
            builder.set_default(raws[values.len() - 1], self.last.into());
        }
        for (chunk, people) in (0..).zip(&self.earlier) {
            let ordinals = Vec::from_iter(people.list().into_iter().map(|at| join(chunk, at)));
            let raw = |ordinal: &u32| raws[usize::from(self.numbers[*ordinal as usize])];
            builder.push_raws(&ordinals, &Vec::from_iter(ordinals.iter().map(raw)))?;
        }
        Ok(builder.finish())
    }

    fn encode_by_person(
        &self,
        values: &[&Value],
        mut builder: SectionBuilder,
    ) -> Result<EncodedSection, section::Error> {
        for (chunk, (earlier, last)) in (0..).zip(self.earlier.iter().zip(&self.last)) {
            let mut people = earlier.clone();
            people.or(last);
            for position in people.list() {
                let ordinal = join(chunk, position);
                let mut rule = usize::from(self.numbers[ordinal as usize]);
                if last.contains(position) {
                    rule = values.len() - 1;
                }
                builder.push(ordinal, values[rule].clone())?;
            }
        }
        Ok(builder.finish())
    }
}
