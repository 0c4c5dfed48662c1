//! The state of the demo's background steps, as the console receives it.

use serde::Serialize;
use serde_json::{Value, json};
use tagma_client::Failure;
use tagma_core::ErrorKind;
use tokio::sync::watch;

use super::marker::Step;

/// How far a step is. The strings are error messages.
#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "state", content = "error")]
pub(super) enum StepState {
    Waiting,
    Running,
    Done,
    /// It does not fit what a user has changed, so it is not repeated.
    Skipped(String),
    /// It is repeated at the next start.
    Failed(String),
}

impl StepState {
    /// The state of a step that has ended.
    pub(super) fn after(step: Step, outcome: Result<(), Failure>) -> Self {
        let Err(failure) = outcome else {
            return Self::Done;
        };
        let is_rejected = match failure.kind() {
            ErrorKind::Conflict | ErrorKind::AlreadyExists => true,
            // Local failures of these kinds are those of files.
            ErrorKind::Invalid | ErrorKind::NotFound => matches!(failure, Failure::Remote(_)),
            _ => false,
        };
        // The history is computed in a cluster of its own, which no user can change.
        if is_rejected && step != Step::History {
            Self::Skipped(failure.to_string())
        } else {
            Self::Failed(failure.to_string())
        }
    }
}

/// Publishes a JSON list with the `name`, `state` and `error` of each step.
pub(in super::super) struct DemoProgress(watch::Sender<Value>);

impl DemoProgress {
    /// It has no steps, and publishes null.
    pub(in super::super) fn new() -> Self {
        Self(watch::channel(Value::Null).0)
    }

    pub(in super::super) fn subscribe(&self) -> watch::Receiver<Value> {
        self.0.subscribe()
    }

    /// Sets the state of a step, which is appended if it is new.
    pub(super) fn set(&self, step: Step, state: &StepState) {
        let mut entry = json!(state);
        entry["name"] = json!(step);
        let mut steps = self.0.borrow().as_array().cloned().unwrap_or_default();
        match steps
            .iter()
            .position(|known| known["name"] == entry["name"])
        {
            Some(position) => steps[position] = entry,
            None => steps.push(entry),
        }
        self.0.send_replace(Value::Array(steps));
    }
}

#[cfg(test)]
mod tests {
    use std::{io, path::Path};

    use super::*;

    #[test]
    fn the_console_gets_the_last_state_of_each_step_in_order() {
        let progress = DemoProgress::new();
        let steps = progress.subscribe();
        assert!(steps.borrow().is_null());
        progress.set(Step::History, &StepState::Running);
        progress.set(Step::Models, &StepState::Waiting);
        progress.set(Step::History, &StepState::Failed("no space".to_owned()));
        let expected = json!([
            {"name": "history", "state": "failed", "error": "no space"},
            {"name": "models", "state": "waiting"},
        ]);
        assert_eq!(*steps.borrow(), expected);
    }

    #[test]
    fn a_step_is_repeated_unless_it_conflicts_with_a_users_change() {
        let after = |outcome| StepState::after(Step::Campaigns, outcome);
        assert_eq!(after(Ok(())), StepState::Done);
        let paused = Failure::local(ErrorKind::Conflict, "paused");
        let skipped = StepState::Skipped("paused".to_owned());
        assert_eq!(after(Err(paused.clone())), skipped);
        let history = StepState::after(Step::History, Err(paused));
        assert_eq!(history, StepState::Failed("paused".to_owned()));
        let missing = io::Error::from(io::ErrorKind::NotFound);
        for failure in [
            Failure::file("cannot use", Path::new("tmp"), &missing),
            Failure::local(ErrorKind::Timeout, "late"),
        ] {
            let failed = StepState::Failed(failure.to_string());
            assert_eq!(after(Err(failure)), failed);
        }
    }
}
