//! Error kinds ↔ gRPC codes ↔ HTTP statuses, in one place.
//!
//! The kind travels in the status details as `ErrorDetail`; a reply without details (from a proxy)
//! is mapped back from its code alone. The details are either the bare `ErrorDetail` (the legacy
//! form) or a `google.rpc.Status` that contains it (the standard form); both are read.

use prost::Message;
use prost_types::Any;
use tagma_core::{Diagnostic, ErrorKind, ErrorReason};
use tonic::{Code, Status};

use crate::pb::common::v1::{self as common, ErrorDetail};

/// Type URL of `ErrorDetail` inside a `google.rpc.Status`.
const DETAIL_TYPE_URL: &str = "type.googleapis.com/tagma.common.v1.ErrorDetail";

/// Maximum size of a status's message and details in the trailers. By default, tonic and grpcio
/// drop a response whose trailers, with their names and the other fields, exceed 16 KiB.
const TRAILER_BYTES_MAX: usize = 15_600;

/// Maximum size of an error's message in any protocol. Messages quote input, of any length.
const ERROR_BYTES_MAX: usize = 64 * 1024;

/// Maximum encoded size of an error's diagnostic. A larger one is omitted.
const DIAGNOSTIC_BYTES_MAX: usize = 3 * 1024;

/// Replaces the middle of a message that is too long.
const OMISSION: &str = " [...] ";

/// `google.rpc.Status`.
#[derive(Clone, PartialEq, Message)]
struct RpcStatus {
    #[prost(int32, tag = "1")]
    code: i32,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(message, repeated, tag = "3")]
    details: Vec<Any>,
}

/// An error that another process reported.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct RemoteError {
    /// What to do about it.
    pub kind: ErrorKind,
    /// The other process' words.
    pub message: String,
    /// Whom to ask instead, for `NotLeader`.
    pub leader_address: Option<String>,
    /// Milliseconds to wait before a retry.
    pub retry_after_ms: Option<u64>,
    /// What exactly is wrong, where a program can act on it.
    pub reason: Option<ErrorReason>,
    /// The message for translation.
    pub diagnostic: Option<Box<Diagnostic>>,
}

impl RemoteError {
    /// An error without details.
    pub fn new(kind: ErrorKind, message: String) -> Self {
        Self {
            kind,
            message,
            leader_address: None,
            retry_after_ms: None,
            reason: None,
            diagnostic: None,
        }
    }
}

/// The gRPC code of a kind.
pub fn code_of(kind: ErrorKind) -> Code {
    match kind {
        ErrorKind::Invalid => Code::InvalidArgument,
        ErrorKind::NotFound => Code::NotFound,
        ErrorKind::AlreadyExists => Code::AlreadyExists,
        ErrorKind::Conflict => Code::Aborted,
        ErrorKind::NotLeader => Code::FailedPrecondition,
        ErrorKind::Unavailable => Code::Unavailable,
        ErrorKind::Timeout => Code::DeadlineExceeded,
        ErrorKind::Exhausted => Code::ResourceExhausted,
        ErrorKind::Expired => Code::OutOfRange,
        ErrorKind::Incompatible => Code::Unimplemented,
        ErrorKind::Corrupt => Code::DataLoss,
        ErrorKind::Internal => Code::Internal,
        ErrorKind::Unauthenticated => Code::Unauthenticated,
        ErrorKind::PermissionDenied => Code::PermissionDenied,
    }
}

/// The kind of a gRPC code: the inverse of [`code_of`], and the nearest kind for other codes.
pub fn kind_of(code: Code) -> ErrorKind {
    match code {
        Code::InvalidArgument => ErrorKind::Invalid,
        Code::NotFound => ErrorKind::NotFound,
        Code::AlreadyExists => ErrorKind::AlreadyExists,
        Code::Aborted => ErrorKind::Conflict,
        Code::FailedPrecondition => ErrorKind::NotLeader,
        Code::Unavailable => ErrorKind::Unavailable,
        Code::DeadlineExceeded | Code::Cancelled => ErrorKind::Timeout,
        Code::ResourceExhausted => ErrorKind::Exhausted,
        Code::OutOfRange => ErrorKind::Expired,
        Code::Unimplemented => ErrorKind::Incompatible,
        Code::DataLoss => ErrorKind::Corrupt,
        Code::Ok | Code::Unknown | Code::Internal => ErrorKind::Internal,
        Code::Unauthenticated => ErrorKind::Unauthenticated,
        Code::PermissionDenied => ErrorKind::PermissionDenied,
    }
}

/// The HTTP status of a kind.
pub fn http_status_of(kind: ErrorKind) -> u16 {
    match kind {
        ErrorKind::Invalid => 400,
        ErrorKind::Unauthenticated => 401,
        ErrorKind::PermissionDenied => 403,
        ErrorKind::NotFound => 404,
        ErrorKind::AlreadyExists | ErrorKind::Conflict => 409,
        ErrorKind::Expired => 410,
        ErrorKind::NotLeader => 421,
        ErrorKind::Exhausted => 429,
        ErrorKind::Corrupt | ErrorKind::Internal => 500,
        ErrorKind::Incompatible => 501,
        ErrorKind::Unavailable => 503,
        ErrorKind::Timeout => 504,
    }
}

/// A diagnostic on the wire.
pub fn diagnostic_to_wire(diagnostic: &Diagnostic) -> common::Diagnostic {
    let offset = diagnostic.offset_bytes;
    let mut wire = common::Diagnostic {
        id: diagnostic.id.clone(),
        offset_bytes: offset.and_then(|offset| u32::try_from(offset).ok()),
        ..common::Diagnostic::default()
    };
    wire.arguments.extend(diagnostic.arguments.clone());
    for (name, nested) in &diagnostic.nested {
        wire.nested.insert(name.clone(), diagnostic_to_wire(nested));
    }
    wire
}

/// The inverse of [`diagnostic_to_wire`].
pub fn diagnostic_from_wire(wire: common::Diagnostic) -> Diagnostic {
    let mut diagnostic = Diagnostic {
        id: wire.id,
        offset_bytes: wire.offset_bytes.map(|offset| offset as usize),
        ..Diagnostic::default()
    };
    diagnostic.arguments.extend(wire.arguments);
    for (name, nested) in wire.nested {
        diagnostic.nested.insert(name, diagnostic_from_wire(nested));
    }
    diagnostic
}

/// The field that accompanies the text of `message` in a response; `None` if it has no ID.
pub fn message_detail(message: &tagma_core::Message) -> Option<common::Diagnostic> {
    (!message.diagnostic.is_empty()).then(|| diagnostic_to_wire(&message.diagnostic))
}

/// The two parallel fields of a response for `messages`: their texts and their diagnostics.
pub fn messages_to_wire(
    messages: &[tagma_core::Message],
) -> (Vec<String>, Vec<common::Diagnostic>) {
    let both = |one: &tagma_core::Message| (one.text.clone(), diagnostic_to_wire(&one.diagnostic));
    messages.iter().map(both).unzip()
}

/// The gRPC status of an error. A listener shortens its message with [`trailer_status`].
pub fn to_status(error: &RemoteError) -> Status {
    let diagnostic = error.diagnostic.as_deref().map(diagnostic_to_wire);
    let fits = |wire: &common::Diagnostic| wire.encoded_len() <= DIAGNOSTIC_BYTES_MAX;
    let detail = ErrorDetail {
        kind: error.kind.name().to_owned(),
        leader_address: error.leader_address.clone().unwrap_or_default(),
        retry_after_ms: error.retry_after_ms.unwrap_or_default(),
        reason: error.reason.map_or("", ErrorReason::name).to_owned(),
        expected_sequence: error.reason.map_or(0, ErrorReason::expected_sequence),
        diagnostic: diagnostic.filter(fits),
    };
    let code = code_of(error.kind);
    let message = bounded_message(error.message.clone());
    Status::with_details(code, message, detail.encode_to_vec().into())
}

/// An error's message, without its middle if it exceeds 64 KiB. [`to_status`] applies it to every
/// error of a call, and an interface applies it to the errors that it raises itself.
pub fn bounded_message(message: String) -> String {
    if message.len() <= ERROR_BYTES_MAX {
        return message;
    }
    shortened(&message, &char::len_utf8, ERROR_BYTES_MAX)
}

/// An error whose message and standard details fit in the trailers. A message that is too long
/// loses its middle. The details repeat the message, so they are omitted from a long error if
/// they contain only the kind `invalid`.
pub fn trailer_status(status: &Status, detail: &ErrorDetail) -> Status {
    // Sizes are in thirds of a byte, because base64 sends three bytes of the details as four.
    let twice = |character: char| 3 * trailer_bytes(character) + 4 * character.len_utf8();
    let details = 4 * (detail.encoded_len() + DETAIL_TYPE_URL.len());
    let available = (3 * TRAILER_BYTES_MAX).saturating_sub(details);
    let message = shortened(status.message(), &twice, available);
    let plain = ErrorDetail {
        kind: ErrorKind::Invalid.name().to_owned(),
        ..ErrorDetail::default()
    };
    if message != status.message() && *detail == plain {
        let message = shortened(status.message(), &trailer_bytes, TRAILER_BYTES_MAX);
        return Status::new(status.code(), message);
    }
    standard_status(&Status::new(status.code(), message), detail)
}

/// A message, or its start and its end, which usually says what to do, if it exceeds `available`.
fn shortened(message: &str, size: &dyn Fn(char) -> usize, available: usize) -> String {
    if fitting_bytes(message.chars(), size, available) == message.len() {
        return message.to_owned();
    }
    let omission: usize = OMISSION.chars().map(size).sum();
    let quarter = available.saturating_sub(omission) / 4;
    let head = fitting_bytes(message.chars(), size, 3 * quarter);
    let tail = message.len() - fitting_bytes(message.chars().rev(), size, quarter);
    format!("{}{OMISSION}{}", &message[..head], &message[tail..])
}

/// The UTF-8 length of the first `characters` whose sizes add up to at most `available`.
fn fitting_bytes(
    characters: impl Iterator<Item = char>,
    size: &dyn Fn(char) -> usize,
    available: usize,
) -> usize {
    let mut used = 0;
    let fitting = characters.take_while(|character| {
        used += size(*character);
        used <= available
    });
    fitting.map(char::len_utf8).sum()
}

/// The size of a character in `grpc-message`, which is percent-encoded.
fn trailer_bytes(character: char) -> usize {
    if character.is_ascii_graphic() && !"\"#%<>?`{}".contains(character) {
        1
    } else {
        3 * character.len_utf8()
    }
}

/// The `ErrorDetail` of a status, in either form; `None` if it has none.
pub fn detail_of(status: &Status) -> Option<ErrorDetail> {
    // Field 1 is a number in one form and a string in the other, so only one of them decodes.
    let detail = match RpcStatus::decode(status.details()) {
        Ok(standard) => {
            let mut details = standard.details.iter();
            let own = details.find(|any| any.type_url == DETAIL_TYPE_URL)?;
            ErrorDetail::decode(own.value.as_slice())
        }
        Err(_) => ErrorDetail::decode(status.details()),
    };
    detail.ok().filter(|detail| !detail.kind.is_empty())
}

/// `status` with the standard form of the details: a `google.rpc.Status` that contains `detail`.
pub fn standard_status(status: &Status, detail: &ErrorDetail) -> Status {
    let standard = RpcStatus {
        code: status.code().into(),
        message: status.message().to_owned(),
        details: vec![Any {
            type_url: DETAIL_TYPE_URL.to_owned(),
            value: detail.encode_to_vec(),
        }],
    };
    let details = standard.encode_to_vec().into();
    Status::with_details(status.code(), status.message(), details)
}

/// The error in a gRPC status.
pub fn from_status(status: &Status) -> RemoteError {
    let detail = detail_of(status).unwrap_or_default();
    // Expired always comes with a detail: without one it is a message that is too large to read.
    let bare = match (status.code(), detail.kind.is_empty()) {
        (Code::OutOfRange, true) => ErrorKind::Invalid,
        (code, _) => kind_of(code),
    };
    let told = ErrorKind::ALL
        .iter()
        .copied()
        .find(|kind| kind.name() == detail.kind);
    RemoteError {
        kind: told.unwrap_or(bare),
        message: status.message().to_owned(),
        leader_address: Some(detail.leader_address).filter(|address| !address.is_empty()),
        retry_after_ms: Some(detail.retry_after_ms).filter(|ms| *ms > 0),
        reason: ErrorReason::from_name(&detail.reason, detail.expected_sequence),
        diagnostic: detail.diagnostic.map(diagnostic_from_wire).map(Box::new),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_survives_the_wire() {
        for &kind in ErrorKind::ALL {
            let error = RemoteError {
                leader_address: Some("http://127.0.0.1:1".to_owned()),
                retry_after_ms: Some(50),
                ..RemoteError::new(kind, "what and why".to_owned())
            };
            assert_eq!(from_status(&to_status(&error)), error);
            assert_eq!(kind_of(code_of(kind)), kind);
            assert!((400..600).contains(&http_status_of(kind)));
        }
    }

    #[test]
    fn both_forms_of_the_details_give_the_same_error() {
        let inner = tagma_core::message!("inner", "{limit}", limit = 5);
        let error = RemoteError {
            kind: ErrorKind::Exhausted,
            message: "the queue is full".to_owned(),
            leader_address: None,
            retry_after_ms: Some(50),
            reason: Some(ErrorReason::QueueFull),
            diagnostic: Some(tagma_core::message!("outer", "{inner}", inner).diagnostic),
        };
        let legacy = to_status(&error);
        let standard = standard_status(&legacy, &detail_of(&legacy).expect("a detail"));
        assert_ne!(standard.details(), legacy.details());
        assert_eq!(from_status(&standard), error);
        assert_eq!(detail_of(&Status::internal("no details")), None);
    }

    #[test]
    fn many_problems_are_sent_only_as_text() {
        let problem = tagma_core::Message::unknown("column", &"amount").about("tag", &"spend");
        for (count, has_diagnostic) in [(5, true), (60, false)] {
            let list = tagma_core::Message::join(&vec![problem.clone(); count], "\n");
            let error = RemoteError {
                diagnostic: Some(list.diagnostic),
                ..RemoteError::new(ErrorKind::Invalid, list.text)
            };
            let received = from_status(&to_status(&error));
            assert_eq!(received.message, error.message);
            assert_eq!(received.diagnostic.is_some(), has_diagnostic, "{count}");
        }
    }

    #[test]
    fn an_error_that_quotes_a_long_name_fits_in_the_trailers() {
        let size = |status: &Status| {
            let mut trailers = tonic::metadata::MetadataMap::new().into_headers();
            status.add_header(&mut trailers).expect("valid headers");
            let values = trailers.values();
            values.map(|value| value.as_bytes().len()).sum::<usize>()
        };
        for (character, count) in [("x", 50_000), ("表", 50_000), (" ", 50_000), ("表", 900)] {
            let name = character.repeat(count);
            let error = RemoteError {
                diagnostic: Some(Box::new(
                    Diagnostic::new("unknown").with("name", name.clone()),
                )),
                ..RemoteError::new(
                    ErrorKind::Invalid,
                    format!("unknown table `{name}`: list the tables"),
                )
            };
            let whole = to_status(&error);
            let is_whole = error.message.len() <= 64 * 1024;
            assert_eq!(whole.message() == error.message, is_whole);
            let detail = detail_of(&whole).expect("a detail");
            let sent = trailer_status(&whole, &detail);
            assert!(sent.message().starts_with("unknown table `"));
            assert!(sent.message().ends_with("`: list the tables"));
            assert_eq!(from_status(&sent).kind, ErrorKind::Invalid);
            // A coordinator that forwards the error changes nothing.
            assert_eq!(trailer_status(&sent, &detail).message(), sent.message());
            assert!(size(&sent) < 16 * 1024 - 700, "{character}");
        }
    }

    #[test]
    fn a_list_of_problems_that_fits_in_sixteen_kibibytes_is_not_shortened() {
        let list = "tag `spend`: unknown column `amount`\n".repeat(270);
        let error = RemoteError::new(ErrorKind::Invalid, list);
        let whole = to_status(&error);
        let sent = trailer_status(&whole, &detail_of(&whole).expect("a detail"));
        assert_eq!(from_status(&sent), error);
    }

    #[test]
    fn every_reason_survives_the_wire() {
        for reason in [
            ErrorReason::OutOfSequence { expected: 7 },
            ErrorReason::Fenced,
            ErrorReason::QueueFull,
            ErrorReason::DiskFull,
            ErrorReason::TooLarge,
            ErrorReason::PeopleMissing,
            ErrorReason::CredentialsMissing,
            ErrorReason::CredentialsInvalid,
            ErrorReason::TokenExpired,
            ErrorReason::TokenRevoked,
            ErrorReason::LoginThrottled,
        ] {
            let error = RemoteError {
                reason: Some(reason),
                ..RemoteError::new(ErrorKind::Conflict, String::new())
            };
            assert_eq!(from_status(&to_status(&error)), error);
        }
    }

    #[test]
    fn a_message_that_is_too_large_has_not_expired() {
        let bare = from_status(&Status::out_of_range("message length too large"));
        assert_eq!(bare.kind, ErrorKind::Invalid);
    }

    #[test]
    fn no_error_echoes_megabytes_of_input() {
        let mut error = from_status(&Status::invalid_argument(""));
        error.message = format!("`{}` is no date: fix it", "表".repeat(1 << 20));
        let message = from_status(&to_status(&error)).message;
        assert!(message.len() <= 64 * 1024);
        assert!(message.starts_with("`表") && message.ends_with("表` is no date: fix it"));
        assert!(message.contains("表 [...] 表"));
        assert_eq!(bounded_message(message.clone()), message);
    }
}
