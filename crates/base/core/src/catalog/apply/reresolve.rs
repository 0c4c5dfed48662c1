//! Re-resolution of people under the current identity rules: its start, its steps and its end.

use super::super::{
    change_people::PeopleOperation,
    outcome::{Outcome, Refusal},
    state::{Catalog, Reresolution},
};
use crate::{error::ErrorKind, id::LogIndex};

impl Catalog {
    /// The running re-resolution, if there is one.
    pub fn running_reresolution(&self) -> Option<&Reresolution> {
        let reresolution = self.reresolution.as_ref();
        reresolution.filter(|reresolution| reresolution.finished.is_none())
    }

    pub(super) fn begin_reresolution(&mut self, index: LogIndex) -> Outcome {
        if let Some(running) = self.running_reresolution() {
            let message = format!(
                "a re-resolution started at index {} is still running: wait for it to finish",
                running.begun
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        self.reresolution = Some(Reresolution {
            begun: index,
            ..Reresolution::default()
        });
        Outcome::Done
    }

    /// Rejects a re-resolution step that does not belong to the running re-resolution.
    pub(super) fn check_reresolution(
        &self,
        operation: Option<&PeopleOperation>,
    ) -> Result<(), Refusal> {
        match operation {
            Some(PeopleOperation::Reresolve { begun, .. }) => self.check_running(*begun),
            _ => Ok(()),
        }
    }

    /// Adds the counts of a step that [`Catalog::check_reresolution`] has accepted.
    pub(super) fn count_reresolved(&mut self, operation: Option<&PeopleOperation>) {
        if let (Some(PeopleOperation::Reresolve { people, .. }), Some(reresolution)) =
            (operation, &mut self.reresolution)
        {
            reresolution.people.add(people);
        }
    }

    pub(super) fn finish_reresolution(
        &mut self,
        index: LogIndex,
        (begun, kept, population): (LogIndex, u64, u64),
    ) -> Outcome {
        if let Err(refusal) = self.check_running(begun) {
            return Outcome::Refused(refusal);
        }
        if let Some(reresolution) = &mut self.reresolution {
            reresolution.finished = Some(index);
            reresolution.people.kept = kept;
            reresolution.population = population;
        }
        Outcome::Done
    }

    /// Rejects a change of an identifier type while a re-resolution is running.
    pub(super) fn check_rules_rest(&self, name: &str) -> Result<(), Refusal> {
        let Some(running) = self.running_reresolution() else {
            return Ok(());
        };
        Err(Refusal::new(
            ErrorKind::Unavailable,
            format!(
                "identifier type `{name}` cannot be changed during a re-resolution (started at \
                 index {}): try again when it has finished; see `tagma identity re-resolve`",
                running.begun
            ),
        ))
    }

    fn check_running(&self, begun: LogIndex) -> Result<(), Refusal> {
        let running = self.running_reresolution();
        if running.is_some_and(|reresolution| reresolution.begun == begun) {
            return Ok(());
        }
        Err(Refusal::new(
            ErrorKind::Conflict,
            format!("no running re-resolution was started at index {begun}"),
        ))
    }
}
