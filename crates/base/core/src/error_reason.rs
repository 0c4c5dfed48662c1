//! Machine-readable error reasons, for the cases where a client needs more detail than the kind.
//!
//! Owns their stable names on the wire. Must not contain human-readable messages.

/// A machine-readable reason why a request was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum ErrorReason {
    /// The write's sequence number is not the producer's next one, `expected`. Kind Conflict.
    OutOfSequence {
        /// The producer's last sequence number plus 1, counting writes that are not yet committed.
        expected: u64,
    },
    /// The producer was reopened, so writes from this epoch are rejected. Kind Conflict.
    Fenced,
    /// Too many requests are queued: retry later. Kind Exhausted.
    QueueFull,
    /// A disk has too little free space: retry once space is freed. Kind Exhausted.
    DiskFull,
    /// The request, or a part of it, exceeds a size limit. Kind Invalid.
    TooLarge,
    /// The worker lacks a named set of people that the query uses: send it the set, and retry. Kind
    /// Unavailable.
    PeopleMissing,
    /// The request has no credentials. Kind Unauthenticated.
    CredentialsMissing,
    /// The token, user name or password is wrong. Kind Unauthenticated.
    CredentialsInvalid,
    /// The token has expired. Kind Unauthenticated.
    TokenExpired,
    /// The token was revoked, or its user is disabled. Kind Unauthenticated.
    TokenRevoked,
    /// Too many logins have failed: retry after the delay. Kind Exhausted.
    LoginThrottled,
}

impl ErrorReason {
    /// The stable name on the wire.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The expected sequence number of `OutOfSequence`; 0 for any other reason.
    pub fn expected_sequence(self) -> u64 {
        match self {
            Self::OutOfSequence { expected } => expected,
            _ => 0,
        }
    }

    /// The reason of a name; `None` for one that this version does not know.
    pub fn from_name(name: &str, expected: u64) -> Option<Self> {
        match name {
            "out_of_sequence" => Some(Self::OutOfSequence { expected }),
            "fenced" => Some(Self::Fenced),
            "queue_full" => Some(Self::QueueFull),
            "disk_full" => Some(Self::DiskFull),
            "too_large" => Some(Self::TooLarge),
            "people_missing" => Some(Self::PeopleMissing),
            "credentials_missing" => Some(Self::CredentialsMissing),
            "credentials_invalid" => Some(Self::CredentialsInvalid),
            "token_expired" => Some(Self::TokenExpired),
            "token_revoked" => Some(Self::TokenRevoked),
            "login_throttled" => Some(Self::LoginThrottled),
            _ => None,
        }
    }
}
