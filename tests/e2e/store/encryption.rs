//! Server-side encryption is requested with every put, and with no other request.

use anyhow::Result;
use hyper::Method;
use tagma_store::{BucketOptions, Encryption, Store};

use super::site::{LONG, options};
use crate::bucket::{BucketServer, Dialect};

#[tokio::test]
async fn every_put_requests_encryption_in_signed_headers() -> Result<()> {
    for (url, dialect, expected) in [
        ("s3://tagma", Dialect::S3, "aws:kms k1"),
        ("oss://tagma", Dialect::Oss, "KMS k1"),
        ("cos://tagma", Dialect::Cos, "cos/kms k1"),
    ] {
        let server = BucketServer::start_as(dialect, "tagma")?;
        let key = Some("k1".to_owned());
        let options = BucketOptions {
            encryption: Encryption::Kms { key },
            ..options(&server, LONG)
        };
        let store = Store::open_bucket(&url.parse()?, &options)?;
        store.probe().await?;
        store.write_file("export.csv", "a".into()).await?;
        assert_eq!(store.list("").await?.len(), 1);
        assert_eq!(server.faults().count(&Method::PUT), 3);
        for request in server.faults().seen() {
            let is_put = request.method == Method::PUT;
            let expected = if is_put { expected } else { "" };
            assert_eq!(request.encryption, expected, "{url}: {request:?}");
        }
    }
    Ok(())
}
