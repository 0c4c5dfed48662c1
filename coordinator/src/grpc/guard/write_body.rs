//! Admits a `Write` by the length in its first bytes, before the message is buffered.

use std::{
    pin::Pin,
    sync::{Arc, OnceLock},
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use http_body::Frame;
use tagma_proto::MESSAGE_BYTES_MAX;
use tonic::{Status, body::Body};

use super::super::convert::status;
use crate::{
    error::Result,
    service::Caller,
    write_memory::{Reservation, WriteMemory},
};

/// The request extension that holds a write's memory reservation, or the error that rejected it.
pub(in crate::grpc) type WriteAdmission = Arc<OnceLock<Result<Reservation>>>;

pub(super) struct WriteBody {
    pub(super) inner: Body,
    pub(super) memory: WriteMemory,
    pub(super) caller: Arc<Caller>,
    pub(super) admission: WriteAdmission,
    /// What has arrived of the message's prefix: a flag byte and a big-endian length.
    pub(super) prefix: Vec<u8>,
}

impl http_body::Body for WriteBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = self.get_mut();
        loop {
            let frame = ready!(Pin::new(&mut this.inner).poll_frame(context)?);
            if let Some(data) = frame.as_ref().and_then(Frame::data_ref) {
                let missing = 5 - this.prefix.len();
                this.prefix.extend(data.iter().take(missing));
            }
            if let [_, a, b, c, d] = this.prefix[..] {
                let bytes = MESSAGE_BYTES_MAX.min(u32::from_be_bytes([a, b, c, d]) as usize);
                this.admission.get_or_init(|| this.memory.admit(bytes));
            }
            let Some(Err(rejection)) = this.admission.get() else {
                return Poll::Ready(frame.map(Ok));
            };
            // A rejected body is read and discarded, because many HTTP/2 stream resets would end
            // the connection.
            if frame.is_none() {
                this.caller.skip_outcome();
                return Poll::Ready(Some(Err(status(rejection.clone()))));
            }
        }
    }
}
