//! What goes wrong on the way to a cluster, told apart from what a cluster says.

use std::{error::Error as _, time::Duration};

use tagma_core::ErrorKind;
use tagma_proto::RemoteError;
use tagma_transport::ConnectFailure;
use tonic::{Code, Status, TimeoutExpired};

/// Whether the status was made on this side because the line broke, rather than sent by a server.
pub(super) fn is_transport_trouble(status: &Status) -> bool {
    let code = matches!(
        status.code(),
        Code::Unavailable | Code::Unknown | Code::Internal
    );
    code && (status.source().is_some() || status.message().starts_with("Service was not ready"))
}

/// Whether tonic ended the call at its deadline, on either side. Its message gives no advice.
pub(super) fn is_deadline(status: &Status) -> bool {
    status.code() == Code::Cancelled && status.message() == TimeoutExpired(()).to_string()
}

/// The error for a failure to connect that a retry cannot fix, such as an untrusted certificate.
pub(super) fn tls_error(target: &str, status: &Status) -> Option<RemoteError> {
    let failure = ConnectFailure::find(status)?;
    let message = format!("cannot connect to {target}: {failure}");
    (failure.kind() == ErrorKind::Invalid).then(|| plain_error(ErrorKind::Invalid, message))
}

/// What went wrong first, in its own words.
pub(super) fn root_cause(status: &Status) -> String {
    let mut cause: &dyn std::error::Error = status;
    while let Some(deeper) = cause.source() {
        cause = deeper;
    }
    match cause.downcast_ref::<Status>() {
        Some(status) => status.message().to_owned(),
        None => cause.to_string(),
    }
}

/// An error that no coordinator has said.
pub(super) fn plain_error(kind: ErrorKind, message: String) -> RemoteError {
    RemoteError::new(kind, message)
}

/// No answer in time.
pub(super) fn silence(target: &str, limit: Duration) -> RemoteError {
    plain_error(
        ErrorKind::Timeout,
        format!("no response from {target} within {limit:?}: increase --request-timeout"),
    )
}
