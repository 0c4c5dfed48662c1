//! The people whose erasure an app has requested.
//!
//! A request is stored as the dead letter of its message, so it needs no store of its own: the
//! erasure removes it, and it expires otherwise. A dismissal records the number of the person's
//! last such dead letter.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    AsOf, ErrorKind, OneId,
    catalog::{Catalog, Command, Expected, RecordChange},
    message,
};
use tagma_load::events::{PROFILE_DELETE, profile_to_delete};
use tagma_privacy::Lookup;

use super::lookup::look_up;
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    service::{
        Context,
        ingest::dead_letters::{DeadLetter, DeadLetterFilter, DeadLetterService},
        read::point::{ReadPoint, ReadRequest},
    },
};

/// The maximum number of requests in a response.
const REQUESTS_MAX: usize = 1_000;

/// The record with the numbers of the dead letters up to which a person's requests are dismissed.
const DISMISSED_KEY: &str = "privacy/dismissed-requests";

/// The first open request for one person.
pub(crate) struct DeletionRequest {
    pub(crate) oneid: OneId,
    /// The events table of the write key that sent the request.
    pub(crate) table: String,
    pub(crate) received: Option<AsOf>,
    letter: i64,
}

/// The requests for one person, by the numbers of their dead letters.
#[derive(Default)]
struct PersonRequests {
    open: Option<DeletionRequest>,
    dismissed: Option<i64>,
    last: i64,
}

/// The oldest open deletion requests that name an existing person, and whether there are more.
///
/// # Errors
/// Unavailable if a shard cannot be read.
pub(crate) async fn deletion_requests(context: &Context) -> Result<(Vec<DeletionRequest>, bool)> {
    context.read_index().await?;
    let people = by_person(context, &context.catalog()).await?;
    let mut requests = Vec::from_iter(people.into_values().filter_map(|person| person.open));
    requests.sort_by_key(|request| request.letter);
    let has_more = requests.len() > REQUESTS_MAX;
    requests.truncate(REQUESTS_MAX);
    Ok((requests, has_more))
}

/// Dismisses the deletion requests that have arrived for a person.
///
/// # Errors
/// NotFound if there are none; Conflict during another dismissal.
pub(crate) async fn dismiss_deletion_request(context: &Context, oneid: i64) -> Result<()> {
    context.leads().await;
    let catalog = context.catalog();
    let mut people = by_person(context, &catalog).await?;
    let Some(person) = people.get_mut(&oneid) else {
        let message = message!(
            "deletion_request_unknown",
            "OneID {oneid} has no deletion request: see `tagma privacy requests`",
            oneid
        );
        return Err(Error::new(ErrorKind::NotFound, message));
    };
    person.dismissed = Some(person.last);
    let dismissed = people.into_values().filter_map(|person| person.dismissed);
    let body = serde_json::Value::from_iter(dismissed).to_string();
    let expected = catalog
        .records
        .get(DISMISSED_KEY)
        .map_or(Expected::Absent, |record| {
            Expected::Revision(record.revision)
        });
    let change = RecordChange::put(DISMISSED_KEY, expected, body);
    propose_accepted(&context.raft, Command::ChangeRecords(vec![change]), None).await?;
    Ok(())
}

/// The requests by OneID, with the dismissals of `catalog`.
#[tagma_macros::boxed]
async fn by_person(context: &Context, catalog: &Catalog) -> Result<BTreeMap<i64, PersonRequests>> {
    let stored = catalog
        .records
        .get(DISMISSED_KEY)
        .map_or("[]", |record| &*record.body);
    let dismissed: BTreeSet<i64> =
        serde_json::from_str(stored).map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))?;
    // No value of a dead letter is returned, so the caller need not see them.
    let context = &context.unrestricted();
    let read = ReadRequest::linearizable();
    let point = ReadPoint::resolve(context, &read).await?;
    let service = DeadLetterService::new(context.clone());
    let mut filter = DeadLetterFilter::default();
    PROFILE_DELETE.clone_into(&mut filter.letters.reason);
    let mut people = BTreeMap::<i64, PersonRequests>::new();
    loop {
        let page = service.list(filter.clone(), point.index).await?;
        let (names, letters): (Vec<String>, Vec<DeadLetter>) = page
            .letters
            .into_iter()
            .filter_map(|letter| Some((person_name(&point, &letter)?, letter)))
            .unzip();
        for (letter, forms) in letters.into_iter().zip(look_up(context, names).await?) {
            let Some(Lookup::Person(person)) = forms.first() else {
                continue;
            };
            let requests = people.entry(person.oneid.get()).or_default();
            requests.last = letter.letter.0;
            if dismissed.contains(&requests.last) {
                requests.dismissed = Some(requests.last);
                requests.open = None;
            } else if requests.open.is_none() {
                requests.open = Some(DeletionRequest {
                    oneid: person.oneid,
                    table: letter.table,
                    received: letter.at,
                    letter: requests.last,
                });
            }
        }
        let Some(next) = page.next else {
            return Ok(people);
        };
        filter.letters.after = next.0;
    }
}

/// The person whom a dead letter asks to delete, as `type:value`, by the identifier columns of its
/// table.
fn person_name(point: &ReadPoint, letter: &DeadLetter) -> Option<String> {
    let (column, value) = profile_to_delete(&letter.original)?;
    let table = point.catalog.table_at(&letter.table, point.index)?;
    let (kind, _) = table
        .identifiers
        .iter()
        .find(|(_, own)| own.as_str() == column)?;
    Some(format!("{kind}:{value}"))
}
