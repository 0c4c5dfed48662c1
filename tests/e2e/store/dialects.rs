//! OSS, COS and OBS: another header, another answer, the same outcomes.

use crate::bucket::{Dialect, Fault};
use anyhow::Result;
use hyper::Method;
use tagma_core::ErrorKind;
use tagma_store::{Created, Error};

use super::site::{ATTEMPTS, LONG, Object, Site};

const SERVICES: [(&str, Dialect); 3] = [
    ("obs://tagma/folder", Dialect::Obs),
    ("oss://tagma/folder", Dialect::Oss),
    ("cos://tagma/folder", Dialect::Cos),
];

#[tokio::test]
async fn creates_are_create_only_there_too() -> Result<()> {
    for (url, dialect) in SERVICES {
        let site = Site::with(url, dialect, LONG)?;
        site.store.probe().await?;
        let (ours, theirs) = (Object::new("ours"), Object::new("theirs"));
        assert_eq!(site.create(&ours).await?, Created::Now);
        assert_eq!(site.create(&ours).await?, Created::Before);
        let error = site.create(&theirs).await.expect_err("taken");
        assert_eq!(error.kind(), ErrorKind::AlreadyExists, "{error:?}");
        site.holds(&ours).await?;
    }
    Ok(())
}

#[tokio::test]
async fn lost_answers_are_judged_by_the_nonce_there_too() -> Result<()> {
    for (url, dialect) in SERVICES {
        for faults in [vec![Fault::DoneButError], vec![Fault::DoneButCut; ATTEMPTS]] {
            let site = Site::with(url, dialect, LONG)?;
            let ours = Object::new("ours");
            site.faults().next(&Method::PUT, faults);
            assert_eq!(site.create(&ours).await?, Created::Before);
            site.holds(&ours).await?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_bucket_under_the_wrong_name_is_refused() -> Result<()> {
    // A service that knows the header of the other alone would overwrite.
    for (url, dialect) in [
        ("oss://tagma/folder", Dialect::Cos),
        ("cos://tagma/folder", Dialect::Oss),
    ] {
        let site = Site::with(url, dialect, LONG)?;
        let error = site.store.probe().await.expect_err("unfit");
        assert!(matches!(error, Error::NotCreateOnly { .. }), "{error:?}");
        assert!(error.to_string().contains(url), "{error}");
    }
    // One that does not know `If-None-Match` says so.
    let site = Site::with("s3://tagma/folder", Dialect::Oss, LONG)?;
    let error = site.store.probe().await.expect_err("unfit");
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error:?}");
    assert!(error.to_string().contains("oss://"), "{error}");
    Ok(())
}

#[tokio::test]
async fn a_listing_follows_its_marker_or_fails() -> Result<()> {
    let site = Site::with("obs://tagma/folder", Dialect::Obs, LONG)?;
    site.create(&Object::new("ours")).await?;
    site.faults().next(&Method::GET, [Fault::FirstPage]);
    let listed = site.store.list("").await?;
    let keys = Vec::from_iter(listed.iter().map(|(key, _)| key.as_str()));
    assert_eq!(keys, ["a/a&1", "a/b"]);

    site.faults().always(&Method::GET, Fault::FirstPage);
    let error = site.store.list("").await.expect_err("it never ends");
    let message = tagma_core::error::chain(&error);
    assert!(message.contains("the listing is incomplete"), "{message}");
    Ok(())
}
