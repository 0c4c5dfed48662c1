//! Evaluates a tag's test, and describes a failure.

use crate::{
    Message,
    job::TagStats,
    message,
    quality::Share,
    schema::{Millionths, TagTest},
    value::Value,
};

/// Maximum number of unaccepted values that a failure message lists.
const VALUES_NAMED: usize = 3;

/// The figures about a tag's new values, over all shards, against which a test is evaluated.
#[derive(Debug, Clone, Copy)]
pub struct Evidence<'a> {
    /// The statistics of the new values.
    pub stats: &'a TagStats,
    /// The number of people, with or without a value.
    pub population: u64,
    /// How many people violate the test, if it is about individual people.
    pub offenders: u64,
    /// The population stability index; `None` if there is nothing to compare with.
    pub psi: Option<f64>,
}

/// A message that describes the failure; `None` if the test passes.
pub fn judge(test: &TagTest, evidence: &Evidence<'_>) -> Option<Message> {
    let rows = evidence.stats.rows;
    match test {
        TagTest::Range { .. } if evidence.offenders > 0 => {
            let text = |end: &Option<Value>| end.as_ref().map(Value::to_text).unwrap_or_default();
            let (min, max) = (text(&evidence.stats.min), text(&evidence.stats.max));
            let people = evidence.offenders;
            Some(message!(
                "test_out_of_range",
                "{people} of {rows} values are out of range: the minimum is {min} and the maximum \
                 is {max}",
                people,
                rows,
                min,
                max
            ))
        }
        TagTest::Accepted(accepted) if evidence.offenders > 0 => {
            let (people, examples) = (evidence.offenders, others(accepted, evidence.stats));
            Some(if examples.is_empty() {
                message!(
                    "test_not_accepted",
                    "{people} of {rows} people have a value that is not accepted",
                    people,
                    rows
                )
            } else {
                message!(
                    "test_not_accepted",
                    "{people} of {rows} people have a value that is not accepted, such as \
                     {examples}",
                    people,
                    rows,
                    examples
                )
            })
        }
        TagTest::Coverage { min, max } => {
            let part = u128::from(rows) * u128::from(Millionths::ALL.0);
            let bound = |bound: &Millionths| u128::from(evidence.population) * u128::from(bound.0);
            let people = evidence.population;
            (part < bound(min) || part > bound(max)).then(|| {
                let share = Share::new(rows, people);
                message!(
                    "test_coverage",
                    "{rows} of {people} people have a value: {share}",
                    rows,
                    people,
                    share
                )
            })
        }
        TagTest::Rows { min, max } => {
            let is_over = max.is_some_and(|max| rows > u64::from(max));
            (rows < u64::from(*min) || is_over)
                .then(|| message!("test_rows", "{rows} people have a value", rows))
        }
        TagTest::Drift { psi_max } => {
            let psi = evidence.psi.filter(|psi| *psi > limit(*psi_max))?;
            Some(message!(
                "test_drift",
                "the population stability index (PSI) is {psi}",
                psi = format!("{psi:.3}")
            ))
        }
        TagTest::Range { .. } | TagTest::Accepted(_) => None,
    }
}

fn limit(psi_max: Millionths) -> f64 {
    f64::from(psi_max.0) / f64::from(Millionths::ALL.0)
}

/// The most frequent values that are not accepted.
fn others(accepted: &[Value], stats: &TagStats) -> String {
    let others = stats.top.iter().map(|(value, _)| value);
    let others = others.filter(|value| accepted.binary_search(value).is_err());
    let others: Vec<String> = others.take(VALUES_NAMED).map(Value::to_text).collect();
    others.join(", ")
}
