//! Whom the tasks of staff are about: names within the caller's clearance, and phone numbers.

use std::collections::BTreeMap;

use tagma_core::{ErrorKind, OneId, message, segment::Expr};
use tagma_delivery::{
    Engine,
    task::{PhoneState, Task, TaskViewer},
};
use tagma_insight::people_search::mask_phone;

use super::people::PeopleReader;
use crate::{
    error::{Error, Result},
    service::{
        Context,
        segment::person::{Contact, ContactSources},
    },
};

/// The person of a task, as its viewer may see them.
pub(crate) struct TaskContact {
    pub(crate) name: Option<String>,
    pub(crate) state: PhoneState,
    /// The raw phone number, which leaves this module unmasked only through [`reveal_task_phone`].
    phone: Option<String>,
}

impl TaskContact {
    pub(crate) fn masked_phone(&self) -> Option<String> {
        self.phone.as_deref().map(mask_phone)
    }
}

/// One contact for each task, whose people must have their current OneIDs.
///
/// # Errors
/// Those of the workers and of reading consent.
pub(crate) async fn task_contacts(
    context: &Context,
    engine: &Engine,
    viewer: &TaskViewer,
    tasks: &[Task],
) -> Result<Vec<TaskContact>> {
    let contacts = read_contacts(context, tasks).await?;
    let phones = tasks.iter().map(|task| match contacts.get(&task.oneid) {
        Some(contact) => contact.phones.clone(),
        None => Vec::new(),
    });
    let phones: Vec<Vec<String>> = phones.collect();
    let states = engine.phone_states(viewer, tasks, &phones).await?;
    let rows = tasks.iter().zip(phones).zip(states);
    let rows = rows.map(|((task, phones), state)| TaskContact {
        name: contacts.get(&task.oneid).and_then(|one| one.name.clone()),
        state,
        phone: phones.into_iter().next(),
    });
    Ok(rows.collect())
}

async fn read_contacts(context: &Context, tasks: &[Task]) -> Result<BTreeMap<OneId, Contact>> {
    let mut contacts = BTreeMap::new();
    if tasks.is_empty() {
        return Ok(contacts);
    }
    let reader = PeopleReader::latest(context.clone()).await?;
    let sources = ContactSources::of(&reader.point);
    let tags = Vec::from_iter(sources.tag_names().into_iter().map(String::from));
    let query = reader.query(&Expr::All, &tags, &sources.phone_types)?;
    let mut people = Vec::from_iter(tasks.iter().map(|task| task.oneid));
    people.sort_unstable();
    people.dedup();
    for batch in reader.among(&query, &people).await? {
        let found = sources.contacts(&batch)?.into_iter();
        contacts.extend(found.map(|contact| (contact.oneid, contact)));
    }
    Ok(contacts)
}

/// The person of an open task of the caller, and their unmasked number.
///
/// # Errors
/// NotFound for a task that the caller may not see, or without a number; Conflict if the task is
/// completed or the person has opted out; PermissionDenied for others than the assignee, and beyond
/// the daily budget.
pub(crate) async fn reveal_task_phone(
    context: &Context,
    engine: &Engine,
    viewer: &TaskViewer,
    id: &str,
) -> Result<(OneId, String)> {
    let task = engine.task(viewer, id).await?;
    let oneid = task.oneid;
    let contact = task_contacts(context, engine, viewer, &[task]).await?.pop();
    let (kind, message) = match contact.map(|contact| (contact.state, contact.phone)) {
        Some((PhoneState::Available, Some(phone))) => {
            context.spend_people(&[oneid]).await?;
            return Ok((oneid, phone));
        }
        Some((PhoneState::Completed, _)) => (
            ErrorKind::Conflict,
            message!(
                "task_phone_completed",
                "the task is completed: a phone number is shown only for an open task"
            ),
        ),
        Some((PhoneState::OptedOut, _)) => (
            ErrorKind::Conflict,
            message!(
                "task_phone_opted_out",
                "the person has opted out of being contacted by phone: dismiss the task"
            ),
        ),
        Some((PhoneState::NotAssignee, _)) => (
            ErrorKind::PermissionDenied,
            message!(
                "task_phone_not_assignee",
                "without the `reveal` permission, only the assignee may see the phone number, and \
                 not in a campaign that they started: ask an admin to assign tasks to your user \
                 name, or to give you the row scope of your store"
            ),
        ),
        Some((PhoneState::Available | PhoneState::NotStored, _)) | None => (
            ErrorKind::NotFound,
            message!(
                "task_phone_not_stored",
                "no phone number is stored for this person: load it as a `phone` identifier"
            ),
        ),
    };
    Err(Error::new(kind, message))
}
