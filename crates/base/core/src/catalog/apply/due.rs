//! Scheduled tag runs: each starts once per tag and time, and is retried only if it did not finish.

use super::super::{
    command::{DueTag, JobEnd},
    outcome::{Outcome, Refusal},
    state::{Catalog, Due, Job, JobId, Owed},
};
use crate::{
    error::ErrorKind,
    id::{AsOf, LogIndex},
    schema::{Name, TagDefinition},
};

/// The maximum number of interrupted attempts for one scheduled time before the tag fails.
const TRIES_MAX: u32 = 6;

/// The delay after the first interrupted attempt. Each further delay is four times as long.
const PAUSE_MICROS: i64 = 1_000_000;

impl Catalog {
    pub(super) fn fire(&mut self, index: LogIndex, as_of: i64, tags: &[DueTag]) -> Outcome {
        let definitions: Result<Vec<TagDefinition>, Refusal> = tags
            .iter()
            .map(|tag| self.check_due(&tag.name, as_of))
            .collect();
        let definitions = match definitions {
            Ok(definitions) => definitions,
            Err(refusal) => return Outcome::Refused(refusal),
        };
        let job = JobId(index.0);
        for tag in tags {
            let state = self.tags.get_mut(&tag.name);
            let Some(due) = state.and_then(|state| state.due.as_mut()) else {
                continue;
            };
            let again = due.owed.filter(|_| due.last == as_of);
            *due = Due {
                last: as_of,
                missed: tag.missed,
                owed: Some(Owed {
                    job,
                    tries: again.map_or(0, |owed| owed.tries) + 1,
                    not_before: 0,
                    apart: again.is_some_and(|owed| owed.apart),
                }),
            };
        }
        let opened = Job {
            index,
            as_of: AsOf(as_of),
            tags: definitions,
            is_due: true,
            opened: self.stamp,
            spans_erasure: false,
            replaced_jobs: Default::default(),
            past_day: None,
        };
        self.jobs.insert(job, opened);
        Outcome::Job(job)
    }

    /// The current definition of a tag, or an error if it may not run for the scheduled time
    /// `as_of`.
    fn check_due(&self, name: &Name, as_of: i64) -> Result<TagDefinition, Refusal> {
        let conflict = |message: String| Refusal::new(ErrorKind::Conflict, message);
        let definition = self.current_tag(name)?.clone();
        let due = self.tags.get(name).and_then(|tag| tag.due.as_ref());
        let due = due.ok_or_else(|| conflict(format!("tag `{name}` has no schedule")))?;
        if due
            .owed
            .is_some_and(|owed| self.jobs.contains_key(&owed.job))
        {
            return Err(conflict(format!(
                "a scheduled run of tag `{name}` is still in progress"
            )));
        }
        let is_again = as_of == due.last && due.owed.is_some();
        match as_of > due.last || is_again || self.is_from_wrong_clock(due.last, as_of) {
            true => Ok(definition),
            false => Err(conflict(format!(
                "tag `{name}` has already run for this scheduled time"
            ))),
        }
    }

    /// Marks the scheduled run of `tags` as complete, once `job` has reported their results.
    pub(super) fn end_due(&mut self, job: JobId, tags: &[TagDefinition]) {
        for tag in tags {
            let state = self.tags.get_mut(&tag.name);
            if let Some(due) = state.and_then(|state| state.due.as_mut())
                && due.owed.is_some_and(|owed| owed.job == job)
            {
                due.owed = None;
            }
        }
    }

    /// Handles a scheduled run that ended without a result, and returns whether its only tag has
    /// finally failed. An interrupted run is retried, and tags that failed together rerun singly.
    pub(super) fn is_given_up(
        &mut self,
        (job, end): (JobId, JobEnd),
        tags: &[TagDefinition],
    ) -> bool {
        let (stamp, is_one) = (self.stamp, tags.len() == 1);
        let mut given_up = false;
        for tag in tags {
            let state = self.tags.get_mut(&tag.name);
            let Some(due) = state.and_then(|state| state.due.as_mut()) else {
                continue;
            };
            let Some(owed) = due.owed.as_mut().filter(|owed| owed.job == job) else {
                continue;
            };
            match end {
                JobEnd::Cancelled => due.owed = None,
                JobEnd::Lost if owed.tries < TRIES_MAX => {
                    owed.not_before = stamp + PAUSE_MICROS * 4_i64.pow(owed.tries - 1);
                }
                JobEnd::Lost | JobEnd::Failed if !is_one => {
                    (owed.apart, owed.tries) = (true, 0);
                }
                JobEnd::Lost | JobEnd::Failed => {
                    due.owed = None;
                    given_up = true;
                }
            }
        }
        given_up
    }
}
