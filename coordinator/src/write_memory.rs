//! Limits the bytes of the write requests that a coordinator holds (ADR 132).
//!
//! No request waits for another client's memory: its unread bytes would fill the HTTP/2 window of
//! its connection, and stall the admitted requests on it.

use std::sync::Arc;

use metrics::Gauge;
use parking_lot::Mutex;
use tagma_core::{ErrorKind, ErrorReason, limits::BATCH_BYTES};
use tagma_proto::admission::GateMetrics;
use tokio::sync::watch;

use crate::error::{Error, Result};

/// The smallest memory limit. It exceeds what the sequencer buffers of out-of-order writes, so that
/// those cannot block their predecessors.
const LIMIT_BYTES_MIN: usize = 12 * BATCH_BYTES;

/// Requests up to this size are always admitted, so bulk loads cannot starve them.
const SMALL_REQUEST_BYTES: usize = 32 << 10;

const RETRY_MS: u64 = 500;

/// The encoded size of the write requests in progress.
#[derive(Debug, Clone)]
pub(crate) struct WriteMemory {
    limit_bytes: usize,
    used_bytes: Arc<Mutex<usize>>,
    gauge: Gauge,
}

/// The bytes of one request, which are released when this is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    memory: WriteMemory,
    bytes: usize,
    _stream: Option<watch::Receiver<()>>,
}

impl WriteMemory {
    pub(crate) fn new(limit_bytes: usize) -> Self {
        Self {
            limit_bytes: limit_bytes.max(LIMIT_BYTES_MIN),
            used_bytes: Arc::default(),
            gauge: metrics::gauge!("tagma_write_request_bytes"),
        }
    }

    /// Admits a request of any size while some memory is free, so that large ones do not starve. A
    /// small request is always admitted.
    ///
    /// # Errors
    /// Exhausted, with a retry delay.
    pub(crate) fn admit(&self, bytes: usize) -> Result<Reservation> {
        let mut used = self.used_bytes.lock();
        if *used < self.limit_bytes || bytes <= SMALL_REQUEST_BYTES {
            return Ok(self.reserve(&mut used, bytes, None));
        }
        GateMetrics::new("coordinator", "loads")
            .refused
            .increment(1);
        let limit = self.limit_bytes >> 20;
        let message = format!("this node already holds {limit} MiB of writes: retry shortly");
        let error = Error::new(ErrorKind::Exhausted, message).retry_after_ms(RETRY_MS);
        Err(error.because(ErrorReason::QueueFull))
    }

    /// Admits the next request of a stream. Once half of the memory is used, a request that is not
    /// small first waits for the stream's earlier ones, each of which holds a receiver of `stream`.
    pub(crate) async fn admit_next(&self, bytes: usize, stream: &watch::Sender<()>) -> Reservation {
        let is_scarce = *self.used_bytes.lock() >= self.limit_bytes / 2;
        if is_scarce && bytes > SMALL_REQUEST_BYTES {
            stream.closed().await;
        }
        self.reserve(&mut self.used_bytes.lock(), bytes, Some(stream.subscribe()))
    }

    fn reserve(
        &self,
        used: &mut usize,
        bytes: usize,
        stream: Option<watch::Receiver<()>>,
    ) -> Reservation {
        *used += bytes;
        self.gauge.increment(bytes as f64);
        Reservation {
            memory: self.clone(),
            bytes,
            _stream: stream,
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        *self.memory.used_bytes.lock() -= self.bytes;
        self.memory.gauge.decrement(self.bytes as f64);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn full_memory_admits_small_requests_and_one_large_request_per_stream() {
        let memory = WriteMemory::new(0);
        let stream = watch::Sender::new(());
        let next = || memory.admit_next(BATCH_BYTES, &stream).now_or_never();
        let pipelined = Vec::from_iter(std::iter::from_fn(next).take(16));
        assert_eq!(pipelined.len(), 6, "half of the limit");
        let _large = memory.admit(LIMIT_BYTES_MIN).expect("some memory is free");
        drop(pipelined);
        assert!(memory.admit(BATCH_BYTES).is_err() && memory.admit(100).is_ok());
        let _first = next().expect("a stream waits only for itself");
        assert!(next().is_none());
    }
}
