//! Reminders: the messages that follow a wait until some time before a date, and expire at it.

use tagma_core::{
    OneId, Value,
    catalog::SAFE_DEFAULTS_LEVEL,
    time::{Zone, local_date},
};

use super::{
    Step, WaitUntil,
    events::MessageEvent,
    graph::{Graph, MISSING},
    state::Run,
};
use crate::{Field, Host, Result};

/// The wait that all paths to the step at `position` have just left, with a date.
fn last_wait(steps: &[Step], position: usize) -> Option<&WaitUntil> {
    let graph = Graph::of(steps).ok()?;
    // By step: the wait that each edge to it comes from, directly or through steps without a wait.
    let mut origins: Vec<Vec<Option<usize>>> = vec![Vec::new(); steps.len()];
    origins[0].push(None);
    for &from in &graph.order {
        origins[from].sort_unstable();
        origins[from].dedup();
        for edge in &graph.edges[from] {
            let passed = if steps[from].is_wait() {
                vec![(edge.name != MISSING).then_some(from)]
            } else {
                origins[from].clone()
            };
            if let Some(to) = edge.to {
                origins[to].extend(passed);
            }
        }
    }
    match origins[position][..] {
        [Some(wait)] => steps[wait].wait_until.as_ref(),
        _ => None,
    }
}

/// Whether a timestamp, or the whole day of a date, is over.
fn has_passed(date: &Value, now: i64, zone: Zone) -> bool {
    match *date {
        Value::Timestamp(time) => time < now,
        Value::Date(day) => local_date(now, zone).is_ok_and(|today| day < today),
        _ => false,
    }
}

impl Run {
    /// The wait whose date the step with this number reminds of, in the current version.
    fn reminded_wait(&self, number: usize) -> Option<&WaitUntil> {
        let step = self.step(number)?;
        let steps = &self.spec.steps;
        let position = steps.iter().position(|one| std::ptr::eq(one, step))?;
        last_wait(steps, position).filter(|wait| wait.before.is_some() && !wait.yearly)
    }
}

/// For each waiting message of step `number`, whether it is a reminder whose date has passed.
pub(super) async fn late_reminders(
    host: &dyn Host,
    run: &Run,
    number: usize,
    people: &[OneId],
    events: &[&MessageEvent],
) -> Result<Vec<bool>> {
    let applies = host.feature_level() >= SAFE_DEFAULTS_LEVEL && !people.is_empty();
    let Some(wait) = run.reminded_wait(number).filter(|_| applies) else {
        return Ok(vec![false; people.len()]);
    };
    let mut dates = Vec::from_iter(events.iter().map(|event| wait.date_in(&event.properties)));
    if let Some(tag) = &wait.tag {
        let fields = [Field::Tag(tag.clone())];
        let found = host.read(&run.author, people, &fields).await?.into_iter();
        dates = found.map(|person| person?.values.pop()).collect();
    }
    let is_late = |date: Value| has_passed(&date, host.now(), host.zone());
    Ok(dates
        .into_iter()
        .map(|date| date.is_some_and(is_late))
        .collect())
}
