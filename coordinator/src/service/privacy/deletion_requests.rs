//! The people whose erasure an app has requested.
//!
//! A request is stored as the dead letter of its message, so it needs no store of its own: the
//! erasure removes it, and it expires otherwise.

use std::collections::BTreeSet;

use tagma_core::{AsOf, OneId};
use tagma_load::events::{PROFILE_DELETE, profile_to_delete};
use tagma_privacy::Lookup;

use super::lookup::look_up;
use crate::{
    error::Result,
    service::{
        Context,
        ingest::dead_letters::{DeadLetter, DeadLetterFilter, DeadLetterService},
        read::point::{ReadPoint, ReadRequest},
    },
};

/// The maximum number of requests in a response.
const REQUESTS_MAX: usize = 1_000;

/// The first request for one person.
pub(crate) struct DeletionRequest {
    pub(crate) oneid: OneId,
    /// The events table of the write key.
    pub(crate) table: String,
    pub(crate) received: Option<AsOf>,
}

/// The oldest requests that name an existing person, and whether there are more.
///
/// # Errors
/// Unavailable if a shard cannot be read.
pub(crate) async fn deletion_requests(context: &Context) -> Result<(Vec<DeletionRequest>, bool)> {
    // No value of a dead letter is returned, so the caller need not see them.
    let context = &context.unrestricted();
    let read = ReadRequest {
        linearizable: true,
        ..ReadRequest::default()
    };
    let point = ReadPoint::resolve(context, &read).await?;
    let service = DeadLetterService::new(context.clone());
    let mut filter = DeadLetterFilter::default();
    PROFILE_DELETE.clone_into(&mut filter.letters.reason);
    let mut people = BTreeSet::new();
    let mut requests = Vec::new();
    loop {
        let page = service.list(filter.clone(), point.index).await?;
        let (names, letters): (Vec<String>, Vec<DeadLetter>) = page
            .letters
            .into_iter()
            .filter_map(|letter| Some((person_name(&point, &letter)?, letter)))
            .unzip();
        for (letter, forms) in letters.into_iter().zip(look_up(context, names).await?) {
            if let Some(Lookup::Person(person)) = forms.first()
                && people.insert(person.oneid)
            {
                requests.push(DeletionRequest {
                    oneid: person.oneid,
                    table: letter.table,
                    received: letter.at,
                });
            }
        }
        let has_more = requests.len() > REQUESTS_MAX;
        let Some(next) = page.next.filter(|_| !has_more) else {
            requests.truncate(REQUESTS_MAX);
            return Ok((requests, has_more));
        };
        filter.letters.after = next.0;
    }
}

/// `type:value`, by the identifier columns of the letter's table.
fn person_name(point: &ReadPoint, letter: &DeadLetter) -> Option<String> {
    let (column, value) = profile_to_delete(&letter.original)?;
    let table = point.catalog.table_at(&letter.table, point.index)?;
    let (kind, _) = table
        .identifiers
        .iter()
        .find(|(_, own)| own.as_str() == column)?;
    Some(format!("{kind}:{value}"))
}
