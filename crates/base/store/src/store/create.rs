//! Create-only puts, and the resolution of their ambiguous outcomes.
//!
//! A store may report "exists" to a writer whose own first attempt succeeded (a retried request on
//! S3), report "exists" although there is no object (a 409 during another writer's request), or
//! give no result (a timeout after the put succeeded). Reading back the nonce in the header
//! resolves all three.

use std::time::Duration;

use bytes::Bytes;
use object_store::path::Path as ObjectPath;
use object_store::{ObjectStore, ObjectStoreExt, PutMode, PutOptions};
use tagma_core::{ErrorKind, backoff::Backoff, known_bug};

use super::object_path;
use crate::error::{Error, Result};
use crate::object::{HEADER_LENGTH, Header, Nonce};

/// Maximum attempts while the store reports "exists" but has no such object.
const ATTEMPTS: u32 = 5;

/// The delays between those attempts.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_millis(400));

/// Which attempt created the object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Created {
    /// This call put the object.
    Now,
    /// An earlier attempt with the same nonce created it, or this one did and lost the response.
    Before,
}

/// See [`super::Store::create`].
pub(super) async fn create(
    store: &dyn ObjectStore,
    key: &str,
    object: Bytes,
    nonce: Nonce,
) -> Result<Created> {
    let location = object_path(key)?;
    if !Header::decode(&object, key).is_ok_and(|header| header.nonce == nonce) {
        return Err(Error::WrongNonce {
            key: key.to_owned(),
        });
    }
    let mut attempt: u32 = 1;
    loop {
        let options = PutOptions::from(PutMode::Create);
        let Err(error) = store
            .put_opts(&location, object.clone().into(), options)
            .await
        else {
            return Ok(Created::Now);
        };
        let taken = is_taken(&error);
        let error = Error::access("create", key, error);
        let is_known = is_definite(&error) || known_bug("bug.takes_silence_for_failure");
        if !taken && is_known {
            return Err(error);
        }
        match read_nonce(store, &location, key).await {
            Ok(found) if found == nonce => return Ok(Created::Before),
            Ok(_) => {
                return Err(Error::Exists {
                    key: key.to_owned(),
                });
            }
            Err(Error::NotFound { .. }) if !taken || attempt == ATTEMPTS => return Err(error),
            Err(Error::NotFound { .. }) => {
                tokio::time::sleep(BACKOFF.delay(attempt)).await;
                attempt += 1;
            }
            Err(damage @ (Error::Corrupt { .. } | Error::Version { .. })) => return Err(damage),
            Err(source) => {
                return Err(Error::OutcomeUnknown {
                    key: key.to_owned(),
                    source: Box::new(source),
                });
            }
        }
    }
}

/// Whether the error says that there is an object already.
pub(super) fn is_taken(error: &object_store::Error) -> bool {
    use object_store::Error as E;
    matches!(error, E::AlreadyExists { .. } | E::Precondition { .. })
}

/// Whether the error says that nothing was put.
fn is_definite(error: &Error) -> bool {
    use object_store::Error as E;
    let refused = matches!(
        error,
        Error::NotFound { .. }
            | Error::Access {
                source: E::PermissionDenied { .. },
                ..
            }
            | Error::Access {
                source: E::Unauthenticated { .. },
                ..
            }
    );
    let kinds = [
        ErrorKind::Exhausted,
        ErrorKind::Invalid,
        ErrorKind::Incompatible,
    ];
    refused || kinds.contains(&error.kind())
}

/// The nonce in the header of the stored object.
async fn read_nonce(store: &dyn ObjectStore, location: &ObjectPath, key: &str) -> Result<Nonce> {
    let header = store.get_range(location, 0..HEADER_LENGTH as u64).await;
    let header = match header {
        Ok(header) => header,
        // Each store has its own error for a range past the end, so check the size instead.
        Err(source) => match store.head(location).await {
            Ok(meta) if meta.size < HEADER_LENGTH as u64 => Bytes::new(),
            _ => return Err(Error::access("read back", key, source)),
        },
    };
    Ok(Header::decode(&header, key)?.nonce)
}
