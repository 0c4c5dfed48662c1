//! Errors with their SQLSTATE, and the mapping of Tagma's errors to them.

use std::io;

use arrow::error::ArrowError;
use tagma_core::{Diagnostic, ErrorKind, ErrorReason};
use tagma_proto::{RemoteError, bounded_message};

/// SQLSTATE codes, named as in PostgreSQL's list.
pub(crate) mod code {
    pub(crate) const WARNING: &str = "01000";
    pub(crate) const CONNECTION_FAILURE: &str = "08006";
    pub(crate) const PROTOCOL_VIOLATION: &str = "08P01";
    pub(crate) const FEATURE_NOT_SUPPORTED: &str = "0A000";
    pub(crate) const CARDINALITY_VIOLATION: &str = "21000";
    pub(crate) const DATA_EXCEPTION: &str = "22000";
    pub(crate) const CHARACTER_NOT_IN_REPERTOIRE: &str = "22021";
    pub(crate) const INVALID_PARAMETER_VALUE: &str = "22023";
    pub(crate) const INVALID_BINARY_REPRESENTATION: &str = "22P03";
    pub(crate) const ACTIVE_TRANSACTION: &str = "25001";
    pub(crate) const READ_ONLY_TRANSACTION: &str = "25006";
    pub(crate) const NO_ACTIVE_TRANSACTION: &str = "25P01";
    pub(crate) const IN_FAILED_TRANSACTION: &str = "25P02";
    pub(crate) const INVALID_STATEMENT_NAME: &str = "26000";
    pub(crate) const INVALID_AUTHORIZATION: &str = "28000";
    pub(crate) const INVALID_PASSWORD: &str = "28P01";
    pub(crate) const INVALID_CURSOR_NAME: &str = "34000";
    pub(crate) const INVALID_SAVEPOINT: &str = "3B001";
    pub(crate) const SERIALIZATION_FAILURE: &str = "40001";
    pub(crate) const INVALID_STATEMENT: &str = "42000";
    pub(crate) const INSUFFICIENT_PRIVILEGE: &str = "42501";
    pub(crate) const SYNTAX_ERROR: &str = "42601";
    pub(crate) const AMBIGUOUS_COLUMN: &str = "42702";
    pub(crate) const UNDEFINED_COLUMN: &str = "42703";
    pub(crate) const UNDEFINED_OBJECT: &str = "42704";
    pub(crate) const GROUPING_ERROR: &str = "42803";
    pub(crate) const UNDEFINED_FUNCTION: &str = "42883";
    pub(crate) const UNDEFINED_TABLE: &str = "42P01";
    pub(crate) const DUPLICATE_CURSOR: &str = "42P03";
    pub(crate) const DUPLICATE_STATEMENT: &str = "42P05";
    pub(crate) const INSUFFICIENT_RESOURCES: &str = "53000";
    pub(crate) const TOO_MANY_CONNECTIONS: &str = "53300";
    pub(crate) const LIMIT_EXCEEDED: &str = "54000";
    pub(crate) const CANNOT_CHANGE_SETTING: &str = "55P02";
    pub(crate) const QUERY_CANCELED: &str = "57014";
    pub(crate) const ADMIN_SHUTDOWN: &str = "57P01";
    pub(crate) const CANNOT_CONNECT_NOW: &str = "57P03";
    pub(crate) const SNAPSHOT_TOO_OLD: &str = "72000";
    pub(crate) const INTERNAL_ERROR: &str = "XX000";
    pub(crate) const DATA_CORRUPTED: &str = "XX001";
}

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a statement or a connection failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Error {
    pub(crate) code: &'static str,
    message: String,
    /// Whether the connection ends.
    pub(crate) is_fatal: bool,
    routine: Option<&'static str>,
}

impl Error {
    pub(crate) fn new(code: &'static str, message: impl Into<String>) -> Self {
        Self {
            code,
            message: bounded_message(message.into()),
            is_fatal: false,
            routine: None,
        }
    }

    /// The same error, after which the connection is closed.
    pub(crate) fn fatal(mut self) -> Self {
        self.is_fatal = true;
        self
    }

    pub(crate) fn protocol(message: impl Into<String>) -> Self {
        Self::new(code::PROTOCOL_VIOLATION, message)
    }

    pub(crate) fn unsupported(message: impl Into<String>) -> Self {
        Self::new(code::FEATURE_NOT_SUPPORTED, message)
    }

    pub(crate) fn disconnected() -> Self {
        Self::new(code::CONNECTION_FAILURE, "the client closed the connection").fatal()
    }

    pub(crate) fn shutting_down() -> Self {
        let message = "the server is shutting down: connect again";
        Self::new(code::ADMIN_SHUTDOWN, message).fatal()
    }

    /// The columns differ from those that were announced. JDBC and asyncpg recognize the routine,
    /// and prepare the statement again.
    pub(crate) fn changed_result() -> Self {
        let message = "cached plan must not change result type: prepare the statement again";
        Self {
            routine: Some("RevalidateCachedQuery"),
            ..Self::unsupported(message)
        }
    }

    /// The error of a query that has started to run, so that its text is not at fault.
    pub(crate) fn while_running(mut self) -> Self {
        if self.code == code::INVALID_STATEMENT {
            self.code = code::DATA_EXCEPTION;
        }
        self
    }

    /// The fields of an `ErrorResponse` or a `NoticeResponse`.
    pub(crate) fn fields(&self, severity: &str) -> Vec<(u8, String)> {
        let mut fields = vec![
            (b'S', severity.to_owned()),
            (b'V', severity.to_owned()),
            (b'C', self.code.to_owned()),
            // A zero byte would end the field.
            (b'M', self.message.replace('\0', " ")),
        ];
        fields.extend(self.routine.map(|routine| (b'R', routine.to_owned())));
        fields
    }
}

impl From<RemoteError> for Error {
    fn from(remote: RemoteError) -> Self {
        let code = match (remote.kind, remote.reason) {
            (_, Some(ErrorReason::CredentialsInvalid)) => code::INVALID_PASSWORD,
            (_, Some(ErrorReason::LoginThrottled)) | (ErrorKind::Unauthenticated, _) => {
                code::INVALID_AUTHORIZATION
            }
            (ErrorKind::PermissionDenied, _) => code::INSUFFICIENT_PRIVILEGE,
            (ErrorKind::Invalid | ErrorKind::NotFound | ErrorKind::AlreadyExists, _) => {
                let diagnostic = remote.diagnostic.as_deref();
                diagnostic.map_or(code::INVALID_STATEMENT, code_of_diagnostic)
            }
            (ErrorKind::Conflict, _) => code::SERIALIZATION_FAILURE,
            (ErrorKind::NotLeader | ErrorKind::Unavailable, _) => code::CANNOT_CONNECT_NOW,
            (ErrorKind::Timeout, _) => code::QUERY_CANCELED,
            (ErrorKind::Exhausted, _) => code::INSUFFICIENT_RESOURCES,
            (ErrorKind::Expired, _) => code::SNAPSHOT_TOO_OLD,
            (ErrorKind::Incompatible, _) => code::FEATURE_NOT_SUPPORTED,
            (ErrorKind::Corrupt, _) => code::DATA_CORRUPTED,
            (ErrorKind::Internal, _) => code::INTERNAL_ERROR,
        };
        Self {
            // A connection cannot present other credentials, so a pool must replace it.
            is_fatal: remote.kind == ErrorKind::Unauthenticated,
            ..Self::new(code, remote.message)
        }
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Self::new(code::CONNECTION_FAILURE, error.to_string()).fatal()
    }
}

impl From<ArrowError> for Error {
    fn from(error: ArrowError) -> Self {
        let message = format!("the result cannot be sent in PostgreSQL's types: {error}");
        Self::new(code::DATA_EXCEPTION, message)
    }
}

fn code_of_diagnostic(diagnostic: &Diagnostic) -> &'static str {
    let kind = diagnostic.arguments.get("kind").map(String::as_str);
    match (diagnostic.id.as_str(), kind) {
        ("unknown_name", Some("table")) => code::UNDEFINED_TABLE,
        ("unknown_name", Some("column")) => code::UNDEFINED_COLUMN,
        ("unknown_name", _) => code::UNDEFINED_OBJECT,
        ("sql_syntax_error", _) => code::SYNTAX_ERROR,
        ("sql_unknown_function", _) => code::UNDEFINED_FUNCTION,
        ("sql_not_grouped", _) => code::GROUPING_ERROR,
        ("sql_ambiguous_column", _) => code::AMBIGUOUS_COLUMN,
        ("sql_several_rows", _) => code::CARDINALITY_VIOLATION,
        ("sql_not_one_select", _) => code::FEATURE_NOT_SUPPORTED,
        _ => code::INVALID_STATEMENT,
    }
}
