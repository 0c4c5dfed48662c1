//! Watches a standing segment: streams the people who enter and leave it.
//!
//! A [`Moment`] is a log index and a value of `now()`, which together determine the members. So no
//! state is stored for a watcher: a client resumes from the last moment that it processed, on any
//! node, and receives no change twice. The watchers of one segment on this node share its polls
//! ([`SegmentPolls`]).

use std::sync::Arc;

use futures::{StreamExt, stream, stream::BoxStream};
use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId,
    schema::Name,
    segment::{Expr, SegmentDefinition},
};
use tagma_identity::members::without;
use tokio::{
    sync::watch::Receiver,
    time::{Instant, sleep_until, timeout_at},
};

use super::polls::{CLOCK_PACE, PACE, SegmentPoll, SegmentPolls, WatchPermit, WatchedSegment};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        read::point::{ReadPoint, ReadRequest},
        segment::{lists::members_of, queries::SegmentService},
    },
};

/// The snapshot at which a segment is evaluated: a log index and the value of `now()`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Moment {
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

/// The people who have entered and left since the previous moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Moved {
    pub(crate) moment: Moment,
    /// The people who have entered, in ascending order.
    pub(crate) entered: Vec<OneId>,
    /// The people who have left, in ascending order.
    pub(crate) left: Vec<OneId>,
}

/// The state of one client's watch.
struct Watcher {
    looks: Receiver<Option<Result<SegmentPoll>>>,
    last: Option<Moment>,
    /// The members at the last moment, ascending.
    people: Arc<Vec<OneId>>,
    /// The permit that counts this watcher against the limit, for the duration of the watch.
    _place: WatchPermit,
}

impl SegmentService {
    /// Streams the changes of a standing segment after `since`. Without it, all current members are
    /// first reported as entering.
    ///
    /// # Errors
    /// NotFound; Invalid for a segment that is not standing; Expired for a moment that is too old;
    /// Exhausted if there are too many watchers.
    pub(crate) async fn watch(
        &self,
        segment: &str,
        since: Option<Moment>,
    ) -> Result<BoxStream<'static, Result<Moved>>> {
        let segment = Name::new(segment).map_err(|e| Error::wrap(ErrorKind::Invalid, &e))?;
        self.check_standing(&segment).await?;
        let looks = &SegmentPolls::shared(self.context());
        let place = looks.place()?;
        let people = match since {
            Some(moment) => self.people_at(&segment, moment).await?,
            None => Vec::new(),
        };
        let service = self.clone();
        let looked_at = segment.clone();
        let look = move |last| {
            let (service, segment) = (service.clone(), looked_at.clone());
            async move { service.look(&segment, last).await }
        };
        let caller = &self.context().caller;
        caller.note("segment", &segment);
        let segment = WatchedSegment {
            name: segment,
            label_limit: caller.label_limit(),
            row_scope: caller.row_scope().map(str::to_owned),
        };
        let watcher = Watcher {
            looks: SegmentPolls::join(looks, segment, look)?,
            last: since,
            people: Arc::new(people),
            _place: place,
        };
        let moments = stream::try_unfold(watcher, |mut watcher| async move {
            let moved = watcher.next().await?;
            Ok::<_, Error>(Some((moved, watcher)))
        });
        // End the stream at shutdown. The client resumes on another node from its last moment.
        let leaving = self.context().leaving.clone();
        Ok(moments.take_until(leaving.cancelled_owned()).boxed())
    }

    /// Checks that the caller can see a standing segment of this name.
    pub(in crate::service) async fn check_standing(&self, segment: &Name) -> Result<()> {
        self.context().in_touch()?;
        let catalog = Arc::clone(self.context().view().await.visible());
        let found = catalog.segment_at(segment.as_str(), catalog.applied);
        let (kind, message) = match found {
            Some(SegmentDefinition { standing: true, .. }) => return Ok(()),
            Some(_) => {
                let what = "is not a standing segment: set `standing: true` in its document";
                (ErrorKind::Invalid, format!("segment `{segment}` {what}"))
            }
            None => (
                ErrorKind::NotFound,
                format!("segment `{segment}` does not exist"),
            ),
        };
        Err(Error::new(kind, message))
    }

    async fn people_at(&self, segment: &Name, moment: Moment) -> Result<Vec<OneId>> {
        let read = ReadRequest::at_moment(moment.index, moment.as_of);
        let point = ReadPoint::resolve(self.context(), &read).await?;
        let bound = point.bind(&[&Expr::Segment(segment.clone())])?;
        members_of(self.context(), &point, &bound).await
    }

    /// Waits until the poll after `last` is due, and evaluates the segment.
    async fn look(&self, segment: &Name, last: Option<(Moment, Instant)>) -> Result<SegmentPoll> {
        let moment = self.next_moment(last).await?;
        self.check_standing(segment).await?;
        let people = self.people_at(segment, moment).await?;
        let people = Arc::new(people);
        Ok(SegmentPoll { moment, people })
    }

    /// Waits for a write after the last poll, or for [`CLOCK_PACE`], and returns the new moment.
    async fn next_moment(&self, last: Option<(Moment, Instant)>) -> Result<Moment> {
        let Some((last, at)) = last else {
            // A node that has just started may have nothing to read yet.
            let ReadPoint { index, as_of, .. } =
                ReadPoint::resolve(self.context(), &ReadRequest::default()).await?;
            return Ok(Moment { index, as_of });
        };
        let mut served = self.context().served.watch();
        sleep_until(at + PACE).await;
        let newer = served.wait_for(|served| *served > last.index);
        // After a timeout there is still a new moment: the same index with a later `now()`.
        drop(timeout_at(at + CLOCK_PACE, newer).await);
        let index = *served.borrow();
        Ok(Moment {
            index: last.index.max(index),
            // Never go backwards, even if the clock was set back.
            as_of: last.as_of.max(AsOf(now_micros())),
        })
    }
}

impl Watcher {
    /// The next moment at which the members have changed, or an empty update after [`CLOCK_PACE`].
    async fn next(&mut self) -> Result<Moved> {
        let told = Instant::now();
        loop {
            let SegmentPoll { moment, people } = self.look().await?;
            let entered = without(&people, &self.people);
            let left = without(&self.people, &people);
            let is_first = self.last.replace(moment).is_none();
            self.people = people;
            let has_moved = !entered.is_empty() || !left.is_empty();
            if has_moved || is_first || told.elapsed() >= CLOCK_PACE {
                return Ok(Moved {
                    moment,
                    entered,
                    left,
                });
            }
        }
    }

    /// Waits for a poll that is later than the last moment. A moment from another node may be ahead
    /// of this node's index and clock.
    async fn look(&mut self) -> Result<SegmentPoll> {
        let last = self.last;
        let looked = self.looks.wait_for(|look| is_news(look.as_ref(), last));
        let look = looked.await.map(|look| look.clone());
        look.ok().flatten().unwrap_or_else(|| {
            let message = "this coordinator stopped polling the segment: restart the watch";
            Err(Error::new(ErrorKind::Unavailable, message))
        })
    }
}

/// Whether a poll is later than the moment `last`. An error always counts as new.
fn is_news(look: Option<&Result<SegmentPoll>>, last: Option<Moment>) -> bool {
    match (look, last) {
        (None, _) => false,
        (Some(Err(_)), _) | (Some(Ok(_)), None) => true,
        (Some(Ok(look)), Some(last)) => {
            let moment = look.moment;
            moment != last && moment.index >= last.index && moment.as_of >= last.as_of
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_look_that_is_behind_what_was_taken_is_no_news() {
        let moment = |index, as_of| Moment {
            index: LogIndex(index),
            as_of: AsOf(as_of),
        };
        let look = |index, as_of| {
            Ok(SegmentPoll {
                moment: moment(index, as_of),
                people: Arc::default(),
            })
        };
        let last = Some(moment(5, 50));
        for (index, as_of, expected) in [
            (5, 50, false),
            (4, 60, false),
            (6, 49, false),
            (5, 51, true),
            (6, 50, true),
        ] {
            assert_eq!(is_news(Some(&look(index, as_of)), last), expected);
        }
        assert!(is_news(Some(&look(1, 1)), None) && !is_news(None, None));
        let gone = Err(Error::new(ErrorKind::NotFound, "gone"));
        assert!(is_news(Some(&gone), last));
    }
}
