//! Previews a rule tag: how many people match each rule, and how many get its value.

use tagma_core::{
    OneId, Value,
    insight::TallySpec,
    schema::TagDefinition,
    segment::{Bound, Expr, Predicate},
};

use super::{
    groups::{ValueCounter, ValueSummary},
    request::{Previewer, blocking},
};
use crate::{error::Result, service::read::selections};

/// How people match the rules of a tag.
#[derive(Debug)]
pub(crate) struct RuleSummary {
    /// Per rule: the number of people who match it.
    pub(crate) matched: Vec<u64>,
    /// Per rule: the number of people who match it and no earlier rule, and so get its value.
    pub(crate) assigned: Vec<u64>,
    pub(crate) unmatched: u64,
    pub(crate) overlapping: u64,
}

impl Previewer<'_> {
    pub(super) async fn rules(&self, tag: &TagDefinition) -> Result<(ValueSummary, RuleSummary)> {
        let conditions: Vec<&Expr> = tag.rules.iter().map(|rule| &rule.expr).collect();
        let bound = self.point.bind(&conditions)?;
        let _permit = self.context.gates.insights.enter().await?;
        // Each count is within the previous one: the people whom no rule so far has matched.
        let rest = bound.predicates.iter().map(complement).collect();
        let rest = selections::count(self.context, &self.point, &bound.asking(rest)).await?;
        let before = [rest.population].into_iter().chain(rest.counts.clone());
        let assigned = before.zip(&rest.counts);
        let assigned = assigned.map(|(before, after)| before.saturating_sub(*after));
        let assigned: Vec<u64> = assigned.collect();
        let mut matched = self.sizes(&bound).await?;
        let summary = RuleSummary {
            overlapping: matched.pop().unwrap_or(0),
            unmatched: rest.counts.last().copied().unwrap_or(rest.population),
            matched,
            assigned: assigned.clone(),
        };
        let people = self.examples(tag, &bound, &assigned).await?;
        let values: Vec<Value> = tag.rules.iter().map(|rule| rule.value.clone()).collect();
        let mut counter = ValueCounter::new(tag.kind);
        let values = blocking(move || {
            for (value, people) in values.into_iter().zip(assigned) {
                counter.add(value, people);
            }
            counter.finish(people)
        });
        Ok((values.await?, summary))
    }

    /// The size of each set, then the number of people who are in several.
    async fn sizes(&self, bound: &Bound) -> Result<Vec<u64>> {
        // A tally counts within its first set, and treats its last set as the population.
        let mut sets = vec![Predicate::All];
        sets.extend(bound.predicates.iter().cloned());
        sets.extend([in_several(&bound.predicates), Predicate::All]);
        let question = selections::question(self.context, &self.point, &bound.asking(sets)).await?;
        let spec = TallySpec::default();
        let sizes = self
            .context
            .router
            .tally(&question, &spec)
            .await?
            .tally
            .sizes;
        let sizes = sizes.into_iter().skip(1);
        Ok(sizes.take(bound.predicates.len() + 1).collect())
    }

    /// Example people, spread over the rules that assign a value to at least one person.
    async fn examples(
        &self,
        tag: &TagDefinition,
        bound: &Bound,
        assigned: &[u64],
    ) -> Result<Vec<(OneId, Value)>> {
        let mut used: Vec<usize> = (0..assigned.len()).filter(|r| assigned[*r] > 0).collect();
        used.truncate(self.sample);
        // Rules with few people come first, so that larger rules can fill their unused share.
        used.sort_by_key(|rule| assigned[*rule]);
        let mut people = Vec::new();
        for (done, rule) in used.iter().enumerate() {
            let share = (self.sample - people.len()).div_ceil(used.len() - done);
            let mut parts: Vec<_> = bound.predicates[..*rule].iter().map(complement).collect();
            parts.push(bound.predicates[*rule].clone());
            let set = bound.asking(vec![combined(parts, Predicate::And)]);
            let found = selections::first_people(self.context, &self.point, &set, share).await?;
            let value = &tag.rules[*rule].value;
            people.extend(found.into_iter().map(|person| (person, value.clone())));
        }
        people.sort();
        Ok(people)
    }
}

fn complement(set: &Predicate) -> Predicate {
    Predicate::Not(Box::new(set.clone()))
}

/// Combines `sets` with `operator` (`And` or `Or`), which needs at least two operands. A single set
/// is returned as it is.
fn combined(mut sets: Vec<Predicate>, operator: fn(Vec<Predicate>) -> Predicate) -> Predicate {
    match sets.len() {
        1 => sets.remove(0),
        _ => operator(sets),
    }
}

/// The people who are in at least two of the n sets. Splitting them in halves keeps the predicate's
/// size at O(n log n).
fn in_several(sets: &[Predicate]) -> Predicate {
    if sets.len() < 2 {
        return Predicate::Nothing;
    }
    let (left, right) = sets.split_at(sets.len() / 2);
    let in_both = [left, right].map(|half| combined(half.to_vec(), Predicate::Or));
    let in_both = Predicate::And(in_both.into());
    Predicate::Or(vec![in_both, in_several(left), in_several(right)])
}
