//! Finds the people who have entered a standing segment since a position.
//!
//! A position is a log index and an `as_of`, which determine the members. A new leader therefore
//! continues from a stored position with no gap or duplicate. The members at the last position are
//! cached, so that a poll evaluates the segment at most once.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::TryStreamExt;
use parking_lot::Mutex;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId,
    catalog::Catalog,
    schema::Name,
    segment::{Expr, references},
};
use tagma_identity::members;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::people::PeopleReader;
use crate::{
    error::{Error, Result},
    service::{Context, read::point::ReadRequest, segment::queries::SegmentService},
};

/// How long one call waits for a new log entry.
const WAIT: Duration = Duration::from_secs(1);

/// The pause after an evaluation is at least this long, and at least as long as the evaluation.
const PAUSE_MIN: Duration = Duration::from_millis(200);

/// Age at which a position is replaced even without a write, because `now()` advances.
const POSITION_AGE_MAX: Duration = Duration::from_secs(60);

/// The last poll of each standing segment, by row scope, segment and position.
#[derive(Default)]
pub(super) struct EntryPolls {
    polls: Mutex<BTreeMap<(String, Name, String), Poll>>,
}

#[derive(Clone)]
struct Poll {
    /// The members at the position, ascending.
    members: Arc<Vec<OneId>>,
    /// The log index of the position.
    index: LogIndex,
    /// The last log index at which the members were found to be still the same.
    unchanged_through: LogIndex,
    created: Instant,
    next_evaluation: Instant,
}

impl EntryPolls {
    /// The people who entered after a position, and the new position. The position stays the same
    /// while the members do, so that an idle campaign has little to commit.
    pub(super) async fn entered(
        &self,
        context: Context,
        segment: &str,
        after: Option<&str>,
    ) -> Result<(Vec<OneId>, String)> {
        let segment = Name::new(segment).map_err(|e| Error::wrap(ErrorKind::Invalid, &e))?;
        let service = SegmentService::new(context.clone());
        service.check_standing(&segment).await?;
        let Some(after) = after else {
            return Ok((Vec::new(), position(&PeopleReader::latest(context).await?)));
        };
        // After a change of the row scope, the earlier members are evaluated again within it.
        let scope = context.caller.row_scope().unwrap_or_default().to_owned();
        let key = |position: &str| (scope.clone(), segment.clone(), position.to_owned());
        let cached = self.polls.lock().get(&key(after)).cloned();
        let last = match cached {
            Some(last) => last,
            None => poll(&reader_at(context.clone(), after).await?, &segment).await?,
        };
        self.remember(key(after), last.clone());
        if !is_due(&context, &last).await {
            return Ok((Vec::new(), after.to_owned()));
        }
        let reader = PeopleReader::latest(context).await?;
        let next = poll(&reader, &segment).await?;
        let is_redefined = is_redefined(&reader.point.catalog, &segment, last.index, next.index);
        let is_same = !is_redefined && next.members == last.members;
        if is_same && last.created.elapsed() < POSITION_AGE_MAX {
            let unchanged = Poll {
                unchanged_through: next.index,
                next_evaluation: next.next_evaluation,
                ..last
            };
            self.remember(key(after), unchanged);
            return Ok((Vec::new(), after.to_owned()));
        }
        let last = if is_redefined {
            poll(
                &at_redefinition(&reader, &segment, last.index).await?,
                &segment,
            )
            .await?
        } else {
            last
        };
        let entered = newcomers(&reader.context, &last, &next).await?;
        self.polls.lock().remove(&key(after));
        self.remember(key(&position(&reader)), next);
        Ok((entered, position(&reader)))
    }

    /// Caches a poll, and drops those of campaigns that have stopped.
    fn remember(&self, key: (String, Name, String), poll: Poll) {
        let mut polls = self.polls.lock();
        polls.retain(|_, poll| poll.created.elapsed() < 2 * POSITION_AGE_MAX);
        polls.insert(key, poll);
    }
}

/// Waits briefly for a reason to evaluate the segment again: a new log entry, or an old position.
/// Returns whether there is one.
async fn is_due(context: &Context, last: &Poll) -> bool {
    let deadline = Instant::now() + WAIT;
    let mut served = context.served.watch();
    let due = async {
        sleep_until(last.next_evaluation).await;
        if last.created.elapsed() >= POSITION_AGE_MAX {
            return true;
        }
        let written = served.wait_for(|index| *index > last.unchanged_through);
        written.await.is_ok()
    };
    timeout_at(deadline, due).await.unwrap_or(false)
}

async fn poll(reader: &PeopleReader, segment: &Name) -> Result<Poll> {
    let created = Instant::now();
    let windows = reader.windows(&Expr::Segment(segment.clone())).await?;
    Ok(Poll {
        members: Arc::new(windows.try_concat().await?),
        index: reader.point.index,
        unchanged_through: reader.point.index,
        created,
        next_evaluation: Instant::now() + created.elapsed().max(PAUSE_MIN),
    })
}

/// Whether the expression of a segment, or of one that it reads, differs between two indexes. The
/// members of a new definition are initial members: an edit must not send them all a message.
fn is_redefined(catalog: &Catalog, segment: &Name, before: LogIndex, after: LogIndex) -> bool {
    let expr_at = |index| Some(&catalog.segment_at(segment.as_str(), index)?.expr);
    let mut inputs = expr_at(after).into_iter().flat_map(references);
    expr_at(before) != expr_at(after)
        || inputs.any(|input| is_redefined(catalog, input, before, after))
}

/// The snapshot after `before` at which a segment got its current definition, with the reader's
/// `as_of`.
async fn at_redefinition(
    reader: &PeopleReader,
    segment: &Name,
    before: LogIndex,
) -> Result<PeopleReader> {
    let point = &reader.point;
    let (mut old, mut current) = (before.0, point.index.0);
    while old + 1 < current {
        let middle = old.midpoint(current);
        if is_redefined(&point.catalog, segment, LogIndex(middle), point.index) {
            old = middle;
        } else {
            current = middle;
        }
    }
    let read = ReadRequest::at_moment(LogIndex(current), point.as_of);
    PeopleReader::at(reader.context.clone(), &read).await
}

/// The new members, except those who result from a merge or unmerge of an earlier member.
async fn newcomers(context: &Context, last: &Poll, next: &Poll) -> Result<Vec<OneId>> {
    context.directory.reached_soon(next.index).await?;
    let map = context.directory.snapshot();
    let [last, next] = [last, next].map(|poll| (poll.members.as_slice(), poll.index));
    Ok(members::newcomers(map.forest(), last, next))
}

pub(super) fn position(reader: &PeopleReader) -> String {
    format!("{}@{}", reader.point.index.0, reader.point.as_of.0)
}

pub(super) fn parse_position(position: &str) -> Result<(LogIndex, AsOf)> {
    let parts = position.split_once('@');
    let parts = parts.and_then(|(index, as_of)| index.parse().ok().zip(as_of.parse().ok()));
    let (index, as_of) = parts.ok_or_else(|| {
        let message = format!("`{position}` is not a position in a standing segment");
        Error::new(ErrorKind::Corrupt, message)
    })?;
    Ok((LogIndex(index), AsOf(as_of)))
}

/// The snapshot of a position. Fails with Expired if its index is no longer readable.
async fn reader_at(context: Context, position: &str) -> Result<PeopleReader> {
    let (index, as_of) = parse_position(position)?;
    let read = ReadRequest {
        at_least: Some(index),
        ..ReadRequest::at_moment(index, as_of)
    };
    PeopleReader::at(context, &read).await
}
