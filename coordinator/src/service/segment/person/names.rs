//! The display names of many people in one request.

use tagma_core::{ErrorKind, OneId};

use super::{
    ProfileService,
    contacts::{ContactSources, display_name},
    person_sets::PersonSetQuery,
};
use crate::{
    error::{Error, Result},
    service::read::point::{ReadPoint, ReadRequest},
};

const PEOPLE_MAX: usize = 1_000;

/// The maximum number of OneIDs that one audit record lists.
const NOTED_PEOPLE_MAX: usize = 50;

impl ProfileService {
    /// The names of those people who have one and are in the caller's row scope. A merged OneID
    /// has its survivor's name.
    ///
    /// # Errors
    /// Invalid for too many people; PermissionDenied beyond the daily budget.
    pub(crate) async fn names(
        &self,
        people: &[OneId],
        read: &ReadRequest,
    ) -> Result<Vec<(OneId, String)>> {
        if people.len() > PEOPLE_MAX {
            let message = format!("a request can name at most {PEOPLE_MAX} people");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let context = &self.context;
        let point = ReadPoint::resolve(context, read).await?;
        let tags = ContactSources::of(&point).name_tags;
        let (mut names, mut shown) = (Vec::new(), Vec::new());
        if !tags.is_empty() {
            let _permit = context.gates.counts.enter().await?;
            context.directory.reached_soon(point.index).await?;
            let map = context.directory.snapshot();
            let survivor = |person: &OneId| map.forest().alias_at(*person, point.index);
            let survivors: Vec<OneId> = people.iter().map(survivor).collect();
            let query = PersonSetQuery::new(context, &point, &[], &tags).await?;
            let found = query.ask(context, &point, &survivors).await?;
            for (person, survivor) in people.iter().zip(survivors) {
                let values = found.get(&survivor).into_iter().flat_map(|one| &one.values);
                if let Some(name) = display_name(values.flatten().cloned()) {
                    names.push((*person, name));
                    shown.push(survivor);
                }
            }
        }
        if shown.is_empty() {
            // Skip the audit record: nothing is disclosed, and most console screens make this call.
            context.caller.skip_outcome();
        }
        self.disclose(&shown).await?;
        Ok(names)
    }

    /// Records the people whom a response is about to show, in the budget and the audit log.
    pub(super) async fn disclose(&self, people: &[OneId]) -> Result<()> {
        self.context.spend_people(people).await?;
        let noted = people.iter().take(NOTED_PEOPLE_MAX).map(OneId::to_string);
        let caller = &self.context.caller;
        caller.note("people", people.len());
        caller.note("oneids", Vec::from_iter(noted).join(","));
        Ok(())
    }
}
