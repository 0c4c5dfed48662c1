//! Buffers writes that arrive before their predecessors. A producer may have several in flight,
//! which can be reordered. Buffering them briefly saves a retry.
//!
//! Owns the limits of the buffer. Must not validate sequence numbers: the sequencer does.

use std::{collections::BTreeMap, time::Duration};

use tagma_core::{catalog::ProducerId, limits::BATCH_BYTES};
use tagma_journal::PreparedWrite;
use tokio::time::Instant;

use super::pending::Reply;
use crate::error::Error;

/// How long a write waits for its predecessor, which may never arrive.
const PREDECESSOR_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum buffered bytes, over all producers.
const BYTES_MAX: usize = 8 * BATCH_BYTES;
/// Maximum number of buffered writes.
const WRITES_MAX: usize = 256;

/// Producer, epoch, sequence.
type Key = (ProducerId, u64, u64);

/// Writes that wait for their predecessors.
#[derive(Debug, Default)]
pub(super) struct OutOfOrderWrites {
    held: BTreeMap<Key, BufferedWrite>,
    bytes: usize,
}

/// A write that waits for its predecessor.
#[derive(Debug)]
pub(super) struct BufferedWrite {
    pub(super) write: PreparedWrite,
    /// The channels for the response. Each retry adds one.
    pub(super) replies: Vec<Reply>,
    /// The error to return if its predecessor does not arrive.
    pub(super) refusal: Error,
    until: Instant,
}

impl OutOfOrderWrites {
    /// Buffers a write, or returns it if the buffer is full.
    pub(super) fn hold(
        &mut self,
        write: PreparedWrite,
        replies: Vec<Reply>,
        refusal: Error,
    ) -> Option<BufferedWrite> {
        let key = (write.producer, write.epoch, write.sequence);
        if let Some(held) = self.held.get_mut(&key) {
            held.replies.extend(replies);
            return None;
        }
        let held = BufferedWrite {
            until: Instant::now() + PREDECESSOR_TIMEOUT,
            write,
            replies,
            refusal,
        };
        if self.held.len() >= WRITES_MAX || self.bytes + held.write.bytes > BYTES_MAX {
            return Some(held);
        }
        self.bytes += held.write.bytes;
        self.held.insert(key, held);
        None
    }

    /// Removes a write whose predecessor has been accepted. `last` returns a producer's last
    /// accepted sequence number.
    pub(super) fn take_ready(&mut self, last: impl Fn(ProducerId) -> u64) -> Option<BufferedWrite> {
        let mut keys = self.held.keys();
        let ready = *keys.find(|(producer, _, sequence)| *sequence <= last(*producer) + 1)?;
        self.take(ready)
    }

    /// Removes a write whose wait has timed out.
    pub(super) fn take_expired(&mut self, now: Instant) -> Option<BufferedWrite> {
        let expired = self.held.iter().find(|(_, held)| held.until <= now);
        self.take(*expired?.0)
    }

    /// Removes and returns any buffered write.
    pub(super) fn take_any(&mut self) -> Option<BufferedWrite> {
        let first = *self.held.keys().next()?;
        self.take(first)
    }

    /// The time of the earliest timeout.
    pub(super) fn expires_at(&self) -> Option<Instant> {
        self.held.values().map(|held| held.until).min()
    }

    fn take(&mut self, key: Key) -> Option<BufferedWrite> {
        let held = self.held.remove(&key)?;
        self.bytes -= held.write.bytes;
        Some(held)
    }
}

#[cfg(test)]
#[path = "out_of_order_tests.rs"]
mod tests;
