//! Compares two segments: how many people enter, leave and stay.

use tagma_core::{
    AsOf, ErrorKind, LogIndex,
    segment::{Bound, ExpressionInput},
};
use tagma_identity::{Entries, Meant};
use tagma_store::Nonce;

use crate::{
    error::{Error, Result},
    lists::{HeldPeople, ListPeople},
    service::{
        Context,
        read::{
            point::{ReadPoint, ReadRequest},
            selections,
        },
        segment::{lists::members_of, queries::SegmentService},
    },
};

/// The sizes of two sets and of their intersection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Difference {
    pub(crate) before: u64,
    pub(crate) after: u64,
    pub(crate) stayed: u64,
}

/// A segment expression, and the snapshot at which it is evaluated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SegmentAt {
    pub(crate) expr: ExpressionInput,
    pub(crate) read: ReadRequest,
}

/// A [`Difference`], with the index and time at which each side was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Diffed {
    pub(crate) sizes: Difference,
    pub(crate) before: (LogIndex, AsOf),
    pub(crate) after: (LogIndex, AsOf),
}

impl Difference {
    /// The number of people who are only in the second set.
    pub(crate) fn entered(&self) -> u64 {
        self.after - self.stayed
    }

    /// The number of people who are only in the first set.
    pub(crate) fn left(&self) -> u64 {
        self.before - self.stayed
    }

    /// Counts the two sets of `bound`. `held` has the sets of people that they refer to.
    ///
    /// # Errors
    /// Any error of counting; Internal if `bound` does not have exactly two sets.
    pub(in crate::service) async fn of(
        context: &Context,
        point: &ReadPoint,
        (bound, held): (&Bound, &[HeldPeople]),
    ) -> Result<Self> {
        let [before, after] = bound.predicates.as_slice() else {
            let message = "a comparison requires exactly two sets";
            return Err(Error::new(ErrorKind::Internal, message));
        };
        let alone = bound.asking(vec![after.clone()]);
        let alone = counts(context, point, (&alone, held)).await?;
        // Each count is of the set intersected with the earlier ones.
        let both = bound.asking(vec![before.clone(), after.clone()]);
        let both = counts(context, point, (&both, held)).await?;
        let size = |counts: &[u64], place: usize| counts.get(place).copied().unwrap_or(0);
        Ok(Self {
            before: size(&both, 0),
            after: size(&alone, 0),
            stayed: size(&both, 1),
        })
    }
}

async fn counts(
    context: &Context,
    point: &ReadPoint,
    (sets, held): (&Bound, &[HeldPeople]),
) -> Result<Vec<u64>> {
    let question = selections::question_naming(context, point, sets, held).await?;
    Ok(context.router.count(&question).await?.counts)
}

impl SegmentService {
    /// Counts the people who enter, leave and stay from `before` to `after`. The members of
    /// `before` are mapped to their OneIDs at the snapshot of `after`. If neither side names an
    /// index, both are read at the same one.
    ///
    /// # Errors
    /// As [`SegmentService::count`].
    pub(crate) async fn diff(&self, mut before: SegmentAt, after: SegmentAt) -> Result<Diffed> {
        let is_one_moment = before.read == after.read;
        let (second, read) = (after.expr.read()?, with_waits(after.read, &before.read));
        let point = ReadPoint::resolve(self.context(), &read).await?;
        let _place = self.context().gates.insights.enter().await?;
        if read.index.is_none() {
            before.read = at_index_of(before.read, (point.index, point.as_of));
        }
        if is_one_moment {
            let bound = point.bind(&[&before.expr.read()?, &second])?;
            let sizes = Difference::of(self.context(), &point, (&bound, &[])).await?;
            let when = (point.index, point.as_of);
            return Ok(Diffed {
                sizes,
                before: when,
                after: when,
            });
        }
        let mut bound = point.bind(&[&second])?;
        let (people, when) = self.earlier(before, &point).await?;
        bound.predicates.insert(0, people.predicate());
        let sizes = Difference::of(self.context(), &point, (&bound, &people.held)).await?;
        Ok(Diffed {
            sizes,
            before: when,
            after: (point.index, point.as_of),
        })
    }

    /// The members of a segment at its own snapshot, mapped to their OneIDs at `point`. Also
    /// returns that snapshot's index and time.
    ///
    /// # Errors
    /// As [`SegmentService::members`].
    pub(in crate::service) async fn earlier(
        &self,
        segment: SegmentAt,
        point: &ReadPoint,
    ) -> Result<(ListPeople, (LogIndex, AsOf))> {
        let then = ReadPoint::resolve(self.context(), &segment.read).await?;
        let bound = then.bind(&[&segment.expr.read()?])?;
        let people = members_of(self.context(), &then, &bound).await?;
        let directory = &self.context().directory;
        directory.reached_soon(point.index.max(then.index)).await?;
        let entries = Entries::new(Vec::new(), people);
        let meant = Meant::at(&directory.snapshot(), &entries, point.index);
        let meant = meant.map_err(|error| Error::wrap(error.kind(), &error))?;
        let (people, _) = meant.people(point.index).unwrap_or_default();
        let name = format!("diff/{}", Nonce::random());
        let people = ListPeople::new(&name, point.index, people);
        Ok((people, (then.index, then.as_of)))
    }
}

/// Adds the consistency requirements of `other` to `read`, unless either names an index.
fn with_waits(read: ReadRequest, other: &ReadRequest) -> ReadRequest {
    if read.index.is_some() || other.index.is_some() {
        return read;
    }
    ReadRequest {
        at_least: read.at_least.max(other.at_least),
        linearizable: read.linearizable || other.linearizable,
        ..read
    }
}

/// Pins a request without an index to the other side's snapshot, but keeps its own `as_of`.
fn at_index_of(read: ReadRequest, (index, as_of): (LogIndex, AsOf)) -> ReadRequest {
    if read.index.is_some() {
        return read;
    }
    ReadRequest {
        index: Some(index),
        as_of: read.as_of.or(Some(as_of)),
        at_least: None,
        linearizable: false,
        zone: read.zone,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_moments_without_an_index_are_read_at_one() {
        let side = |as_of, at_least: Option<u64>| ReadRequest {
            as_of: Some(AsOf(as_of)),
            at_least: at_least.map(LogIndex),
            ..ReadRequest::default()
        };
        let (before, after) = (side(1, Some(7)), side(2, None));
        assert_eq!(with_waits(after, &before).at_least, Some(LogIndex(7)));
        let decided = (LogIndex(9), AsOf(2));
        let both = at_index_of(before, decided);
        assert_eq!((both.index, both.as_of), (Some(LogIndex(9)), Some(AsOf(1))));
        assert_eq!(both.at_least, None, "that was waited for");
        let named = ReadRequest::at_index(LogIndex(3));
        assert_eq!(at_index_of(named.clone(), decided), named);
    }

    #[test]
    fn who_does_not_stay_enters_or_leaves() {
        let sizes = Difference {
            before: 7,
            after: 5,
            stayed: 3,
        };
        assert_eq!((sizes.entered(), sizes.left()), (2, 4));
    }
}
