//! The error of every use case.

pub use tagma_core::error::{ServiceError as Error, ServiceResult as Result};

/// The error for a caller on the internet. The cause of a failure can name buckets, paths and
/// nodes, so it is only logged.
pub(crate) fn for_public(error: Error) -> Error {
    use tagma_core::ErrorKind::{Corrupt, Exhausted, Incompatible, Internal, Timeout, Unavailable};
    let kind = error.kind();
    if !matches!(
        kind,
        Corrupt | Exhausted | Incompatible | Internal | Timeout | Unavailable
    ) {
        return error;
    }
    if kind != Exhausted {
        tracing::warn!(%error, "a public request failed");
    }
    let mut public = Error::new(
        kind,
        "the server cannot handle the request now: retry later",
    );
    if let Some(delay_ms) = error.retry_after() {
        public = public.retry_after_ms(delay_ms);
    }
    match error.reason() {
        Some(reason) => public.because(reason),
        None => public,
    }
}
