//! Whether the phone number of a task's person may be revealed.

use std::collections::BTreeSet;

use tagma_core::outbound::DeliveryPurpose;

use super::{Task, TaskViewer};
use crate::{Engine, Result, consent::Contact};

/// Whether a viewer may reveal the number of a task's person, or the first reason why not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum PhoneState {
    /// The task is no longer open.
    Completed,
    /// The person has no phone number.
    NotStored,
    /// The person has opted out on a channel that reaches them by phone number.
    OptedOut,
    /// The task is not the viewer's to carry out.
    NotAssignee,
    /// The number may be revealed.
    Available,
}

impl PhoneState {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl Engine {
    /// The state of each task that `viewer` may see. `phones` has all numbers of each one's person.
    #[tagma_macros::boxed]
    pub async fn phone_states(
        &self,
        viewer: &TaskViewer,
        tasks: &[Task],
        phones: &[Vec<String>],
    ) -> Result<Vec<PhoneState>> {
        let is_marketing = |task: &Task| task.purpose.is_none_or(DeliveryPurpose::is_marketing);
        let mut opted_out = BTreeSet::new();
        for marketing in [false, true] {
            let mut people = Vec::new();
            let mut numbers: Vec<&[String]> = Vec::new();
            for (task, phones) in tasks.iter().zip(phones) {
                let is_callable = task.completed.is_none() && !phones.is_empty();
                if is_callable && is_marketing(task) == marketing {
                    people.push(task.oneid);
                    numbers.push(phones);
                }
            }
            let contact = Contact::call(marketing);
            let found = self.refusing_at(contact, &people, &numbers).await?;
            opted_out.extend(found.into_keys().map(|oneid| (oneid, marketing)));
        }
        let states = tasks.iter().zip(phones).map(|(task, phones)| {
            if task.completed.is_some() {
                PhoneState::Completed
            } else if phones.is_empty() {
                PhoneState::NotStored
            } else if opted_out.contains(&(task.oneid, is_marketing(task))) {
                PhoneState::OptedOut
            } else if viewer.may_call(task) {
                PhoneState::Available
            } else {
                PhoneState::NotAssignee
            }
        });
        Ok(states.collect())
    }
}
