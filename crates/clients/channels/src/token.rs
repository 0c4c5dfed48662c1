//! A cache for a service's access token.

use std::time::Duration;

use tokio::{sync::Mutex, time::Instant};

use crate::{ChannelError, Secret};

/// A token is renewed this long before it expires, or after half of a shorter lifetime.
const RENEWAL_MARGIN: Duration = Duration::from_secs(120);
const MAX_LIFETIME: Duration = Duration::from_secs(86_400);
/// How long a rejection of the credentials is cached. WeCom bans callers that repeat a wrong
/// secret, so concurrent calls must not each try it.
const REJECTION_LIFETIME: Duration = Duration::from_secs(10);

/// Holds one access token. Concurrent callers share one request for it.
#[derive(Default)]
pub(crate) struct TokenCache(Mutex<Option<(Result<Secret, ChannelError>, Instant)>>);

impl TokenCache {
    /// The cached token, or else the one from `fetch`, which returns it with its lifetime.
    ///
    /// Never returns `Unknown`, because a request for a token sends no message.
    pub(crate) async fn get(
        &self,
        fetch: impl Future<Output = Result<(Secret, Duration), ChannelError>>,
    ) -> Result<Secret, ChannelError> {
        let mut cached = self.0.lock().await;
        if let Some((result, _)) = cached.as_ref().filter(|(_, until)| Instant::now() < *until) {
            return result.clone();
        }
        let (result, lifetime) = match fetch.await {
            Ok((token, lifetime)) => (Ok(token), lifetime - RENEWAL_MARGIN.min(lifetime / 2)),
            Err(error @ ChannelError::Fatal(_)) => (Err(error), REJECTION_LIFETIME),
            Err(error) => return Err(error.repeatable()),
        };
        *cached = Some((result.clone(), Instant::now() + lifetime.min(MAX_LIFETIME)));
        result
    }

    /// Drops a token that the service rejected, unless another call has replaced it already.
    pub(crate) async fn invalidate(&self, rejected: &Secret) {
        let mut cached = self.0.lock().await;
        if matches!(&*cached, Some((Ok(token), _)) if token.expose() == rejected.expose()) {
            *cached = None;
        }
    }
}
