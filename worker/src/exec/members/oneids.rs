//! Streams only the OneIDs of a segment's members, for a client that accepts packed batches.
//!
//! The members of a shard are listed by chunk, in two bytes each, which is how they are sent.

use std::collections::VecDeque;
use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch};
use arrow::datatypes::SchemaRef;
use bytes::Bytes;
use futures::stream::{self, StreamExt};
use tagma_core::{LogIndex, OneId};
use tagma_engine::chunk::join;
use tagma_sql::values::packed_members;

use super::{MemberStream, PLAIN_BATCH_PEOPLE, encoded};
use crate::exec::error::Result;
use crate::exec::pool::Pool;
use crate::exec::units::{Target, spread};
use crate::shard::Shard;

/// A packed batch ends after the chunk with which it reaches this many people, at which it has as
/// many bytes as an unpacked one.
pub(super) const PACKED_BATCH_PEOPLE: usize = 4 * PLAIN_BATCH_PEOPLE;

/// OneIDs are packed if at least one in so many people of the shard is a member. For fewer, a
/// client's calls to unpack them cost more than they save.
const PACKED_PEOPLE_PER_MEMBER: usize = 32;

/// The state of a OneID stream: the people who remain to be sent.
struct UnsentOneIds {
    /// The schema of a batch that is not packed.
    schema: SchemaRef,
    /// The current shard, for detecting erasures that happen after the members were found.
    shard: Arc<Shard>,
    /// The index of the last erasure when the members were found.
    last_erasure: LogIndex,
    after: Option<OneId>,
    /// The number of each chunk, and the positions of its members.
    chunks: VecDeque<(u32, Vec<u16>)>,
    is_packed: bool,
}

/// The members after `after`, in at least one batch.
pub(super) async fn oneid_batches(
    pool: &Pool,
    shard: Arc<Shard>,
    target: Arc<Target>,
    schema: SchemaRef,
    after: Option<OneId>,
) -> Result<MemberStream> {
    let state = Arc::clone(&target.snapshot().state);
    let targets = [target];
    let listing = spread(pool, &targets, |evaluator, chunks| {
        evaluator.member_positions(chunks)
    });
    let chunks = VecDeque::from_iter(listing.await?.into_iter().flatten());
    let count: usize = chunks.iter().map(|(_, positions)| positions.len()).sum();
    let mut unsent = UnsentOneIds {
        schema,
        shard,
        last_erasure: state.erased.last(),
        after,
        chunks,
        is_packed: count * PACKED_PEOPLE_PER_MEMBER >= state.ordinals as usize,
    };
    let mut is_first = true;
    let batches = std::iter::from_fn(move || {
        let chunks = unsent.next_chunks();
        let is_due = std::mem::take(&mut is_first) || !chunks.is_empty();
        is_due.then(|| unsent.batch(&chunks))
    });
    Ok(stream::iter(batches).boxed())
}

impl UnsentOneIds {
    /// The next people who have not been erased meanwhile; none at the end.
    fn next_chunks(&mut self) -> Vec<(u32, Vec<u16>)> {
        let size = if self.is_packed {
            PACKED_BATCH_PEOPLE
        } else {
            PLAIN_BATCH_PEOPLE
        };
        let (erased, shard) = (Arc::clone(&self.shard.state().erased), self.shard.id());
        let (mut chunks, mut total) = (Vec::new(), 0);
        while total < size
            && let Some((chunk, mut positions)) = self.chunks.pop_front()
        {
            if let Some(after) = self.after {
                let sent = positions.partition_point(|at| join(chunk, *at) <= after.ordinal());
                positions.drain(..sent);
            }
            if erased.last() > self.last_erasure {
                positions.retain(|at| !erased.contains(OneId::new(shard, join(chunk, *at))));
            }
            if !positions.is_empty() {
                total += positions.len();
                chunks.push((chunk, positions));
            }
        }
        chunks
    }

    fn batch(&self, chunks: &[(u32, Vec<u16>)]) -> Result<Bytes> {
        let base = OneId::new(self.shard.id(), 0).get();
        if self.is_packed && !chunks.is_empty() {
            return encoded(&packed_members(base, chunks)?);
        }
        let mut oneids: Vec<i64> = Vec::new();
        for (chunk, positions) in chunks {
            let oneid = |at: &u16| base | i64::from(join(*chunk, *at));
            oneids.extend(positions.iter().map(oneid));
        }
        let column: ArrayRef = Arc::new(Int64Array::from(oneids));
        let batch = RecordBatch::try_new(Arc::clone(&self.schema), vec![column])?;
        encoded(&batch)
    }
}
