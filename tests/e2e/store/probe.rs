//! What a bucket must do, and what is said of one that does not.

use crate::bucket::{BucketServer, Dialect, Fault};
use anyhow::Result;
use hyper::Method;
use tagma_core::ErrorKind;
use tagma_store::{BucketOptions, Credentials, Error, Store};
use tagma_tests::harness::{Cluster, Flags};

use super::site::{ATTEMPTS, LONG, SHORT, Site, options};

#[tokio::test]
async fn a_good_bucket_is_accepted_and_left_as_it_was() -> Result<()> {
    for url in ["s3://tagma", "s3://tagma/folder/below"] {
        let site = Site::with(url, Dialect::S3, LONG)?;
        site.store.probe().await?;
        assert_eq!(site.store.list("").await?, []);
        assert_eq!(format!("{:?}", site.store), format!("Store({url})"));
    }
    Ok(())
}

#[tokio::test]
async fn a_bucket_whose_conditional_puts_do_nothing_is_refused() -> Result<()> {
    let site = Site::new()?;
    site.faults().always(&Method::PUT, Fault::Overwrites);
    let error = site.store.probe().await.expect_err("unfit");
    assert!(matches!(error, Error::NotCreateOnly { .. }), "{error:?}");
    assert_eq!(error.kind(), ErrorKind::Incompatible);
    let message = error.to_string();
    let start = "s3://tagma/folder ignores create-only puts, so acknowledged data could be";
    assert!(message.starts_with(start), "{message}");
    site.faults().reset();
    assert_eq!(site.store.list("").await?, []);
    Ok(())
}

#[tokio::test]
async fn lost_answers_do_not_mislead_the_probe() -> Result<()> {
    for faults in [
        vec![Fault::DoneButError],
        vec![Fault::DoneButCut, Fault::SlowDown],
        vec![Fault::Nothing, Fault::DoneButError, Fault::DoneButCut],
        vec![Fault::Error, Fault::Cut, Fault::Nothing, Fault::SlowDown],
    ] {
        let site = Site::new()?;
        site.faults().next(&Method::PUT, faults.clone());
        let probed = site.store.probe().await;
        assert!(probed.is_ok(), "{faults:?}: {probed:?}");
    }
    let site = Site::with("s3://tagma/folder", Dialect::S3, SHORT)?;
    site.faults().next(&Method::PUT, [Fault::DoneButSilent]);
    Ok(site.store.probe().await?)
}

#[tokio::test]
async fn a_service_that_is_down_is_unavailable() -> Result<()> {
    let site = Site::new()?;
    site.faults().next(&Method::PUT, [Fault::Error; ATTEMPTS]);
    let error = site.store.probe().await.expect_err("down");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error:?}");

    let server = BucketServer::start("tagma")?;
    let options = options(&server, LONG);
    drop(server);
    let store = Store::open_bucket(&"s3://tagma".parse()?, &options)?;
    let error = store.probe().await.expect_err("nobody there");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error:?}");
    Ok(())
}

#[tokio::test]
async fn a_bucket_that_is_missing_is_named_with_what_to_do() -> Result<()> {
    let site = Site::with("s3://another/folder", Dialect::S3, LONG)?;
    let error = site.store.probe().await.expect_err("missing");
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error:?}");
    let message = error.to_string();
    let expected = "s3://another/folder rejected the request: the bucket does not exist: create it";
    assert!(message.starts_with(expected), "{message}");
    Ok(())
}

#[tokio::test]
async fn a_forbidden_public_endpoint_names_the_internal_one() -> Result<()> {
    let site = Site::with("oss://tagma/folder", Dialect::Oss, LONG)?;
    for method in [Method::HEAD, Method::GET, Method::PUT] {
        site.faults().always(&method, Fault::PublicEndpoint);
    }
    let message = site.store.probe().await.expect_err("public").to_string();
    assert!(message.contains("-internal.aliyuncs.com"), "{message}");
    Ok(())
}

#[tokio::test]
async fn only_a_lasting_denial_of_deletes_is_reported() -> Result<()> {
    let site = Site::new()?;
    site.faults().next(&Method::POST, [Fault::Denied]);
    site.store.probe().await?;
    assert!(!site.store.denies_deletes());
    site.faults().always(&Method::POST, Fault::Denied);
    site.store.probe().await?;
    assert!(site.store.denies_deletes());
    Ok(())
}

#[tokio::test]
async fn credentials_that_are_wrong_are_said_to_be_and_never_shown() -> Result<()> {
    let server = BucketServer::start("tagma")?;
    for (id, secret) in [("NOBODY", "no-key"), (crate::bucket::ACCESS_KEY, "no-key")] {
        let credentials = Credentials::Keys {
            id: id.to_owned(),
            secret: secret.to_owned(),
        };
        let options = BucketOptions {
            credentials,
            ..options(&server, LONG)
        };
        assert!(!format!("{options:?}").contains(secret));
        let store = Store::open_bucket(&"s3://tagma".parse()?, &options)?;
        let error = store.probe().await.expect_err("not let in");
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error:?}");
        let message = format!("{:?}", anyhow::Error::from(error));
        assert!(message.contains("AWS_SECRET_ACCESS_KEY"), "{message}");
        assert!(!message.contains(secret), "{message}");
    }
    Ok(())
}

#[test]
fn a_node_starts_although_its_first_probe_is_denied() -> Result<()> {
    let bucket = BucketServer::start("tagma")?;
    bucket.faults().next(&Method::PUT, [Fault::Denied]);
    let flags = Flags::default();
    let cluster = Cluster::start_adjusted((1, 1), flags, &|program| {
        program.arguments.extend(bucket.flags());
        program.variables.extend(BucketServer::variables());
        program.set_flag("--store", "s3://tagma");
    })?;
    assert_eq!(cluster.client().count("TRUE")?, 0);
    Ok(())
}
