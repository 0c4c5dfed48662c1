//! `Bucket`: an `ObjectStore` over a bucket, whose create-only puts work with every provider.
//!
//! Chooses the client for each put. Providers differ in the header that forbids overwriting. So
//! create-only puts to S3-compatible services go through a second client, which signs and sends
//! that header with every request, and are passed to it in overwrite mode. `object_store`'s own
//! create mode supports only the header of S3, and gives up after a timeout because it cannot know
//! that a retry is safe. Here the nonce in the object makes it safe (`store/create.rs`). The
//! startup probe checks that the header is honoured.

use std::fmt;
use std::sync::Arc;

use async_trait::async_trait;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use object_store::aws::AmazonS3;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta,
    ObjectStore, PutMode, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};

use super::download;
use super::meter::Meter;
use super::options::BucketOptions;
use super::url::BucketUrl;

/// The objects under one prefix of a bucket.
#[derive(Debug)]
pub(super) struct Bucket {
    url: BucketUrl,
    meter: Meter,
    plain: Arc<dyn ObjectStore>,
    /// The client for create-only puts; `None` if `plain` supports them.
    forbidding: Option<PrefixStore<AmazonS3>>,
    /// The client for overwriting puts, if server-side encryption is requested.
    encrypting: Option<PrefixStore<AmazonS3>>,
}

impl Bucket {
    pub(super) fn new(
        url: &BucketUrl,
        options: &BucketOptions,
        plain: Arc<dyn ObjectStore>,
        forbidding: Option<PrefixStore<AmazonS3>>,
        encrypting: Option<PrefixStore<AmazonS3>>,
    ) -> Self {
        Self {
            url: url.clone(),
            meter: Meter::new(options),
            plain,
            forbidding,
            encrypting,
        }
    }
}

impl fmt::Display for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.url.fmt(f)
    }
}

#[async_trait]
impl ObjectStore for Bucket {
    async fn put_opts(
        &self,
        location: &Path,
        payload: PutPayload,
        opts: PutOptions,
    ) -> Result<PutResult> {
        self.meter.request("put", Some(location));
        self.meter
            .bytes("put", location, payload.content_length() as u64);
        match (&opts.mode, &self.forbidding) {
            (PutMode::Create, Some(forbidding)) => {
                let mode = PutMode::Overwrite;
                let opts = PutOptions { mode, ..opts };
                forbidding.put_opts(location, payload, opts).await
            }
            _ => match &self.encrypting {
                Some(encrypting) => encrypting.put_opts(location, payload, opts).await,
                None => self.plain.put_opts(location, payload, opts).await,
            },
        }
    }

    async fn put_multipart_opts(
        &self,
        location: &Path,
        opts: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        // Nothing uses multipart uploads, and they would omit the requested encryption.
        if self.encrypting.is_some() {
            return Err(Error::NotImplemented {
                operation: "multipart upload with server-side encryption".to_owned(),
                implementer: self.to_string(),
            });
        }
        self.plain.put_multipart_opts(location, opts).await
    }

    async fn get_opts(&self, location: &Path, options: GetOptions) -> Result<GetResult> {
        let is_head = options.head;
        let operation = if is_head { "head" } else { "get" };
        self.meter.request(operation, Some(location));
        let found = download::get(Arc::clone(&self.plain), location, options).await?;
        if !is_head {
            self.meter
                .bytes(operation, location, found.range.end - found.range.start);
        }
        Ok(found)
    }

    fn delete_stream(
        &self,
        locations: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        let meter = self.meter;
        let counted = locations.inspect_ok(move |path| meter.request("delete", Some(path)));
        self.plain.delete_stream(counted.boxed())
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.meter.request("list", prefix);
        self.plain.list(prefix)
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.meter.request("list", prefix);
        self.plain.list_with_delimiter(prefix).await
    }

    async fn copy_opts(&self, _from: &Path, _to: &Path, _options: CopyOptions) -> Result<()> {
        Err(Error::NotImplemented {
            operation: "copy".to_owned(),
            implementer: self.to_string(),
        })
    }
}
