//! Due runs: fired once for each tag and instant, and again only where nobody could end them.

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

/// Runs for one instant that may break off; then the tag counts as failed.
const TRIES_MAX: u32 = 6;

/// Pause after the first run that broke off; each further one is four times as long.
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
        };
        self.jobs.insert(job, opened);
        Outcome::Job(job)
    }

    /// The definition of a tag that may run for an instant.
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

    /// A run has said what became of its tags.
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

    /// A due run ended without a result: whether it is over for its only tag. What broke off is
    /// tried again, and several tags that failed together run one by one.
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
