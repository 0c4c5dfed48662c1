//! Downloads that continue for as long as they make progress.
//!
//! `object_store` applies its timeout to a whole response and its retry budget to a whole download,
//! so a large object on a slow link would exhaust both.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use object_store::path::Path;
use object_store::{
    Error, GetOptions, GetResult, GetResultPayload, ObjectMeta, ObjectStore, Result,
};

/// As `get_opts`, but requests the rest of a body that fails after some bytes have arrived.
pub(super) async fn get(
    store: Arc<dyn ObjectStore>,
    location: &Path,
    options: GetOptions,
) -> Result<GetResult> {
    let mut found = store.get_opts(location, options).await?;
    if let GetResultPayload::Stream(body) = found.payload {
        let download = Download {
            store,
            location: location.clone(),
            meta: found.meta.clone(),
            requested_from: found.range.start,
            remaining: found.range.clone(),
            body,
        };
        let body = stream::try_unfold(download, Download::advance);
        found.payload = GetResultPayload::Stream(body.boxed());
    }
    Ok(found)
}

struct Download {
    store: Arc<dyn ObjectStore>,
    location: Path,
    meta: ObjectMeta,
    /// The offset in the object at which `body` started.
    requested_from: u64,
    remaining: Range<u64>,
    body: BoxStream<'static, Result<Bytes>>,
}

impl Download {
    async fn advance(mut self) -> Result<Option<(Bytes, Self)>> {
        loop {
            match self.body.try_next().await {
                Ok(Some(bytes)) => {
                    self.remaining.start += bytes.len() as u64;
                    return Ok(Some((bytes, self)));
                }
                Ok(None) => return Ok(None),
                Err(_) if self.remaining.is_empty() => return Ok(None),
                Err(error) if self.remaining.start == self.requested_from => return Err(error),
                Err(_) => self.resume().await?,
            }
        }
    }

    async fn resume(&mut self) -> Result<()> {
        let options = GetOptions {
            range: Some(self.remaining.clone().into()),
            ..GetOptions::default()
        };
        let rest = self.store.get_opts(&self.location, options).await?;
        if rest.meta != self.meta {
            return Err(Error::Precondition {
                path: self.location.to_string(),
                source: "the object was replaced during the download".into(),
            });
        }
        self.requested_from = self.remaining.start;
        self.body = rest.into_stream();
        Ok(())
    }
}
