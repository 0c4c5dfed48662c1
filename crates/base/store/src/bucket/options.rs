//! The options for connecting to a bucket.

use std::fmt;
use std::time::Duration;

/// The connection settings of a bucket. Unset values come from the environment
/// (`AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, `AWS_REGION`) or from the provider's defaults.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BucketOptions {
    /// URL of the service, without the bucket.
    pub endpoint: Option<String>,
    /// Region, as the provider names it.
    pub region: Option<String>,
    /// Whether the bucket is in the URL's path (as for MinIO) instead of in the host name.
    pub path_style: bool,
    /// Whether an endpoint without TLS is accepted.
    pub allow_http: bool,
    /// The credentials that sign requests.
    pub credentials: Credentials,
    /// Timeouts and retries.
    pub patience: Patience,
    /// The server-side encryption that every write requests.
    pub encryption: Encryption,
}

/// Server-side encryption of new objects. Reads need no setting.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Encryption {
    /// Requests none, so the bucket's default applies.
    #[default]
    BucketDefault,
    /// AES-256 with keys that the storage service manages.
    Aes256,
    /// A key of the provider's key management service.
    Kms {
        /// The key's ID or ARN; `None`: the provider's default key.
        key: Option<String>,
    },
}

/// The credentials that sign requests. Never printed.
#[derive(Clone, PartialEq, Eq, Default)]
pub enum Credentials {
    /// The provider's standard sources. For S3 clients: `AWS_ACCESS_KEY_ID` and
    /// `AWS_SECRET_ACCESS_KEY` (`AWS_SESSION_TOKEN`), a web identity, or the role of a container or
    /// an instance.
    #[default]
    Environment,
    /// An explicit access key. The environment is ignored.
    Keys {
        /// The access key ID.
        id: String,
        /// The secret access key.
        secret: String,
    },
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Environment => "Environment",
            Self::Keys { .. } => "Keys",
        })
    }
}

/// Timeouts and retries of requests.
///
/// 5xx, 408, 429 and broken connections are retried with exponential backoff and jitter. A request
/// that times out is retried only if that is safe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Patience {
    /// Timeout for opening a connection.
    pub connect: Duration,
    /// Timeout for a whole request. A download that is making progress resumes with a new request.
    pub request: Duration,
    /// Maximum number of retries of a request.
    pub retries: usize,
    /// Delay before the first retry.
    pub first_pause: Duration,
    /// No retry starts later than this after the first attempt.
    pub retry_for: Duration,
}

impl Default for Patience {
    fn default() -> Self {
        Self {
            connect: Duration::from_secs(5),
            request: Duration::from_secs(60),
            // So high that `retry_for` is the effective limit.
            retries: 1_000,
            first_pause: Duration::from_millis(100),
            retry_for: Duration::from_secs(90),
        }
    }
}
