//! The error of a request, and its form in the Connect protocol.

use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
use http::{StatusCode, header::RETRY_AFTER};
use prost::Message;
use serde_json::{Value, json};
use tagma_auth::AuthError;
use tagma_core::{ErrorKind, ErrorReason};
use tagma_proto::{code_of, detail_of, from_status, http_status_of, pb::common::v1::ErrorDetail};
use tonic::Status;

use crate::{
    api::to_json_value,
    response::{self, Response},
};

const DETAIL_TYPE: &str = "tagma.common.v1.ErrorDetail";

/// The start of prost's message for malformed bytes, which tonic reports as an internal error.
const DECODE_FAILURE: &str = "failed to decode Protobuf message";

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a request failed, in this crate or in the gRPC routes.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Error {
    kind: ErrorKind,
    message: String,
    detail: Box<ErrorDetail>,
    /// Replaces the kind's HTTP status.
    status: Option<StatusCode>,
}

impl Error {
    pub(crate) fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        let detail = ErrorDetail {
            kind: kind.name().to_owned(),
            ..ErrorDetail::default()
        };
        Self {
            kind,
            message: tagma_proto::bounded_message(message.into()),
            detail: Box::new(detail),
            status: None,
        }
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorKind::Invalid, message)
    }

    pub(crate) fn too_large(bytes_max: usize) -> Self {
        let mut error = Self::invalid(format!(
            "the request is larger than {bytes_max} bytes: send less in one message"
        ));
        ErrorReason::TooLarge
            .name()
            .clone_into(&mut error.detail.reason);
        error
    }

    pub(crate) fn overloaded() -> Self {
        let message = "too many requests are in progress: retry shortly";
        let mut error = Self::new(ErrorKind::Exhausted, message);
        ErrorReason::QueueFull
            .name()
            .clone_into(&mut error.detail.reason);
        error.detail.retry_after_ms = 1_000;
        error
    }

    pub(crate) fn interrupted() -> Self {
        let message = "the connection was lost during the call";
        Self::new(ErrorKind::Unavailable, message)
    }

    /// `expected` lists the accepted content types.
    pub(crate) fn wrong_content_type(expected: &str) -> Self {
        let error = Self::invalid(format!("the `Content-Type` header must be {expected}"));
        error.with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE)
    }

    pub(crate) fn with_status(mut self, status: StatusCode) -> Self {
        self.status = Some(status);
        self
    }

    pub(crate) fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// The Connect error object. `debug` repeats the detail for clients without protobuf.
    pub(crate) fn to_json(&self) -> Value {
        let detail = self.detail.encode_to_vec();
        json!({
            "code": connect_code(self.kind),
            "message": self.message,
            "details": [{
                "type": DETAIL_TYPE,
                "value": STANDARD_NO_PAD.encode(&detail),
                "debug": to_json_value(DETAIL_TYPE, &detail),
            }],
        })
    }

    pub(crate) fn response(&self) -> Response {
        let mut response = response::json(&self.to_json());
        let of_kind = StatusCode::from_u16(http_status_of(self.kind)).ok();
        let status = self.status.or(of_kind);
        *response.status_mut() = status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        if self.detail.retry_after_ms > 0 {
            let seconds = self.detail.retry_after_ms.div_ceil(1000);
            response::set(&mut response, RETRY_AFTER, &seconds.to_string());
        }
        response
    }
}

impl From<Status> for Error {
    fn from(status: Status) -> Self {
        let mut error = Self::new(from_status(&status).kind, status.message());
        match detail_of(&status) {
            Some(detail) => *error.detail = detail,
            None if error.message.starts_with(DECODE_FAILURE) => {
                return Self::invalid(error.message);
            }
            None => {}
        }
        error
    }
}

impl From<Error> for Status {
    fn from(error: Error) -> Self {
        let detail = error.detail.encode_to_vec();
        Self::with_details(code_of(error.kind), error.message, detail.into())
    }
}

impl From<AuthError> for Error {
    fn from(error: AuthError) -> Self {
        Self::new(error.kind(), error.to_string())
    }
}

/// Connect's name of the kind's gRPC code: `InvalidArgument` becomes `invalid_argument`.
fn connect_code(kind: ErrorKind) -> String {
    let mut name = String::new();
    for letter in format!("{:?}", code_of(kind)).chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}
