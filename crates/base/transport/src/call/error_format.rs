//! Which form of error details a client gets, and rewriting a status into it.

use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
use http::{HeaderMap, HeaderValue, header::USER_AGENT};
use prost::Message;
use tagma_proto::{detail_of, standard_details, trailer_message};
use tonic::Status;

/// Request header by which a client chooses the form.
const FORM_HEADER: &str = "tagma-error-details";
const DETAILS_TRAILER: &str = "grpc-status-details-bin";
const FLIGHT_PATH: &str = "/arrow.flight.protocol.FlightService/";

/// What the `grpc-status-details-bin` trailer contains.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ErrorDetailsForm {
    /// A bare `ErrorDetail`.
    #[default]
    Legacy,
    /// A `google.rpc.Status` that contains the `ErrorDetail`.
    Standard,
}

impl ErrorDetailsForm {
    /// The form for a request, with `self` as the server's default.
    pub(crate) fn for_request<B>(self, request: &http::Request<B>) -> Self {
        let header = |name: &str| request.headers().get(name)?.to_str().ok();
        // grpc-go replaces an error that has legacy details with an internal error of its own.
        let is_go = header(USER_AGENT.as_str()).is_some_and(|agent| agent.contains("grpc-go/"));
        match header(FORM_HEADER) {
            Some("legacy") => Self::Legacy,
            Some("standard") => Self::Standard,
            _ if is_go || request.uri().path().starts_with(FLIGHT_PATH) => Self::Standard,
            _ => self,
        }
    }
}

/// How the errors of one call are sent.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ErrorFormat {
    pub(crate) form: ErrorDetailsForm,
    pub(crate) hides_leader_address: bool,
    pub(crate) shortens_message: bool,
}

impl ErrorFormat {
    /// Rewrites the details in `trailers`, if there are any. They may be in either form, because a
    /// forwarded call ends with the leader's status.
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
            let is_repeated = self.form == ErrorDetailsForm::Standard;
            let message = trailer_message(status.message(), &detail, is_repeated);
            status = Status::new(status.code(), message);
            let written = status.add_header(trailers);
            written.expect("the message is percent-encoded");
        }
        let details = match self.form {
            ErrorDetailsForm::Legacy => detail.encode_to_vec(),
            ErrorDetailsForm::Standard => standard_details(&status, &detail),
        };
        let value = HeaderValue::try_from(STANDARD_NO_PAD.encode(details));
        trailers.insert(DETAILS_TRAILER, value.expect("base64 is ASCII"));
    }
}
