//! Rewrites a call's error for its client, with the details in a `google.rpc.Status`.

use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
use http::{HeaderMap, HeaderValue};
use tagma_proto::{detail_of, standard_details, trailer_message};
use tonic::Status;

const DETAILS_TRAILER: &str = "grpc-status-details-bin";

/// How the errors of one call are sent.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ErrorFormat {
    pub(crate) hides_leader_address: bool,
    pub(crate) shortens_message: bool,
}

impl ErrorFormat {
    /// Rewrites the details in `trailers`, if there are any. A handler sets a bare `ErrorDetail`,
    /// and a forwarded call ends with the leader's status.
    pub(crate) fn rewrite(self, trailers: &mut HeaderMap) {
        if !trailers.contains_key(DETAILS_TRAILER) {
            return;
        }
        let Some(mut status) = Status::from_header_map(trailers) else {
            return;
        };
        let Some(mut detail) = detail_of(&status) else {
            return;
        };
        if self.hides_leader_address {
            detail.leader_address.clear();
        }
        if self.shortens_message {
            let message = trailer_message(status.message(), &detail);
            status = Status::new(status.code(), message);
            let written = status.add_header(trailers);
            written.expect("the message is percent-encoded");
        }
        let details = standard_details(&status, &detail);
        let value = HeaderValue::try_from(STANDARD_NO_PAD.encode(details));
        trailers.insert(DETAILS_TRAILER, value.expect("base64 is ASCII"));
    }
}
