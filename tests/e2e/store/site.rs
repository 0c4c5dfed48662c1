//! A service with a bucket, and Tagma's store in it.

use std::time::Duration;

use crate::bucket::{ACCESS_KEY, BucketServer, Dialect, Faults, SECRET_KEY};
use anyhow::Result;
use bytes::Bytes;
use tagma_store::{
    BucketOptions, Created, Credentials, Nonce, ObjectKind, Patience, Store, encode_single,
};

/// Longer than any reply takes that comes at all.
pub(crate) const LONG: Duration = Duration::from_secs(60);
/// For replies that never come.
pub(crate) const SHORT: Duration = Duration::from_millis(1500);
/// Repetitions of a request.
pub(crate) const RETRIES: usize = 2;
/// All attempts of a request.
pub(crate) const ATTEMPTS: usize = RETRIES + 1;

/// A framed object and the nonce in it.
#[derive(Debug, Clone)]
pub(crate) struct Object {
    pub(crate) bytes: Bytes,
    pub(crate) nonce: Nonce,
}

impl Object {
    pub(crate) fn new(content: &str) -> Self {
        let nonce = Nonce::random();
        let bytes = encode_single(ObjectKind::Run, nonce, content.as_bytes());
        Self { bytes, nonce }
    }
}

pub(crate) struct Site {
    pub(crate) server: BucketServer,
    pub(crate) store: Store,
}

impl Site {
    pub(crate) fn new() -> Result<Self> {
        Self::with("s3://tagma/folder", Dialect::S3, LONG)
    }

    /// With another name of the store, kind of service, and patience with a request.
    pub(crate) fn with(url: &str, dialect: Dialect, request: Duration) -> Result<Self> {
        let server = BucketServer::start_as(dialect, "tagma")?;
        let store = Store::open_bucket(&url.parse()?, &options(&server, request))?;
        Ok(Self { server, store })
    }

    pub(crate) fn faults(&self) -> &Faults {
        self.server.faults()
    }

    pub(crate) async fn create(&self, object: &Object) -> tagma_store::Result<Created> {
        let bytes = object.bytes.clone();
        self.store.create("a/b", bytes, object.nonce).await
    }

    /// That the object is there, byte for byte, in the service's own folder and when read.
    pub(crate) async fn holds(&self, object: &Object) -> Result<()> {
        self.faults().reset();
        assert_eq!(self.server.stored("tagma/folder/a/b")?, object.bytes);
        assert_eq!(self.store.read("a/b").await?, object.bytes);
        let listed = self.store.list("").await?;
        assert_eq!(listed, [("a/b".to_owned(), object.bytes.len() as u64)]);
        Ok(())
    }
}

pub(crate) fn options(server: &BucketServer, request: Duration) -> BucketOptions {
    BucketOptions {
        endpoint: Some(server.endpoint()),
        path_style: true,
        allow_http: true,
        credentials: Credentials::Keys {
            id: ACCESS_KEY.to_owned(),
            secret: SECRET_KEY.to_owned(),
        },
        patience: Patience {
            request,
            retries: RETRIES,
            first_pause: Duration::from_millis(1),
            ..Patience::default()
        },
        ..BucketOptions::default()
    }
}
