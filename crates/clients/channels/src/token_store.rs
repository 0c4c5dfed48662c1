//! Where a channel keeps a refresh token that its service replaces.

use std::{collections::BTreeMap, fmt, sync::Arc};

use async_trait::async_trait;
use parking_lot::Mutex;

use crate::{ChannelError, Secret, SecretValues, oauth::GrantState};

/// Identifies an authorization: a hash of the destination, the app and the token that was entered.
/// Channels share the current token only if all of these are equal.
pub type GrantId = [u8; 32];

/// One channel's access to the current refresh tokens. Calls for one grant are never concurrent.
#[async_trait]
pub trait TokenStore: Send + Sync {
    /// Records that the channel uses `grant`, and returns the token that has replaced the entered
    /// one. It fails if [`Self::replace`] would, so that no token is spent in vain.
    async fn claim(&self, grant: &GrantId) -> Result<Option<Secret>, ChannelError>;

    /// Durably replaces the token of `grant`, for all channels that use it. Safe to repeat.
    async fn replace(&self, grant: &GrantId, token: &Secret) -> Result<(), ChannelError>;
}

/// A store that lasts as long as the value, for tests.
#[derive(Default)]
struct MemoryTokenStore(Mutex<BTreeMap<GrantId, Secret>>);

#[async_trait]
impl TokenStore for MemoryTokenStore {
    async fn claim(&self, grant: &GrantId) -> Result<Option<Secret>, ChannelError> {
        Ok(self.0.lock().get(grant).cloned())
    }

    async fn replace(&self, grant: &GrantId, token: &Secret) -> Result<(), ChannelError> {
        self.0.lock().insert(*grant, token.clone());
        Ok(())
    }
}

/// The access tokens in memory, by grant. All channels of one store must use the same instance.
#[derive(Default)]
pub struct Grants(Mutex<BTreeMap<GrantId, Arc<tokio::sync::Mutex<GrantState>>>>);

impl Grants {
    pub(crate) fn state(&self, grant: &GrantId) -> Arc<tokio::sync::Mutex<GrantState>> {
        self.0.lock().entry(*grant).or_default().clone()
    }
}

/// What the cluster stores for one channel. The default keeps tokens in memory.
#[derive(Clone)]
pub struct StoredSecrets {
    /// The secrets of its `stored` settings.
    pub values: SecretValues,
    /// Its refresh tokens.
    pub tokens: Arc<dyn TokenStore>,
    /// Its access tokens.
    pub grants: Arc<Grants>,
}

impl Default for StoredSecrets {
    fn default() -> Self {
        Self {
            values: SecretValues::new(),
            tokens: Arc::new(MemoryTokenStore::default()),
            grants: Arc::default(),
        }
    }
}

impl fmt::Debug for StoredSecrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoredSecrets").finish_non_exhaustive()
    }
}
