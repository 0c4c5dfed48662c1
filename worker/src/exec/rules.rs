//! Tags of rules: conditions in the segment language, of which the first that holds gives the
//! value. A lookalike tag has one such condition, whose people get their scores.

use std::sync::Arc;

use tagma_core::Value;
use tagma_core::insight::lookalike::Model;
use tagma_core::job::{RulePlan, RuleStats, ShardPlan};
use tagma_core::schema::{Name, TagDefinition, TagKind};
use tagma_engine::eval::{Evaluator, RowLeaves, Sections, ShardView};
use tagma_engine::section::{EncodedSection, SectionBuilder, SectionFormat};
use tagma_sql::SqlThreads;

use super::error::{Error, Result};
use super::rows::fill;
use super::run_tags::{self, Computed};
use super::snapshot::Snapshot;

/// Computes a tag of rules over one shard; `sections` are those of the tags that they read.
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

/// The first rule of a person for whom none has held yet.
const NONE: u16 = u16::MAX;

fn decide(
    (name, kind): (Name, TagKind),
    rules: &[(ShardView, Value)],
    population: u64,
    format: SectionFormat,
) -> Result<Computed> {
    let ordinals = rules.first().map_or(0, |(view, _)| view.population);
    let mut first = vec![NONE; ordinals as usize];
    let mut again = vec![false; ordinals as usize];
    for (number, (view, _)) in (0..NONE).zip(rules) {
        let members = Evaluator::new(view).members(0..view.chunks());
        let members = members.map_err(|source| run_tags::Error::Rule {
            tag: name.clone(),
            rule: number + 1,
            source: Box::new(source),
        })?;
        for person in members.iter().map(|ordinal| ordinal as usize) {
            match first[person] {
                NONE => first[person] = number,
                _ => again[person] = true,
            }
        }
    }
    let section = encode(kind, ordinals, &first, rules, format);
    let section = section.map_err(|source| run_tags::Error::Values { tag: name, source })?;
    let stats = RuleStats {
        unmatched: population - section.stats.rows,
        overlapping: again.into_iter().filter(|again| *again).count() as u64,
    };
    Ok(Computed {
        rules: Some(stats),
        ..Computed::from(section)
    })
}

fn encode(
    kind: TagKind,
    ordinals: u32,
    first: &[u16],
    rules: &[(ShardView, Value)],
    format: SectionFormat,
) -> Result<EncodedSection, tagma_engine::section::Error> {
    let mut builder = SectionBuilder::new(kind, ordinals).with_format(format);
    for (ordinal, number) in (0..).zip(first) {
        match rules.get(usize::from(*number)) {
            Some((_, Value::Text(text))) if kind != TagKind::Set => {
                builder.push_str(ordinal, text)?;
            }
            Some((_, value)) => builder.push(ordinal, value.clone())?,
            None => {}
        }
    }
    Ok(builder.finish())
}
