//! Reads whose answers are torn, short, late or missing.

use crate::bucket::{Dialect, Fault};
use anyhow::Result;
use futures::TryStreamExt;
use hyper::Method;
use tagma_core::ErrorKind;
use tagma_store::{ObjectKind, ObjectReader, Store, decode_single};

use super::site::{ATTEMPTS, LONG, Object, SHORT, Site, options};

const CONTENT: &str = "content that is long enough to be cut in several places";

async fn site_with(object: &Object, patience: std::time::Duration) -> Result<Site> {
    let site = Site::with("s3://tagma/folder", Dialect::S3, patience)?;
    site.create(object).await?;
    site.faults().reset();
    Ok(site)
}

#[tokio::test]
async fn an_answer_that_is_cut_off_is_fetched_again() -> Result<()> {
    let object = Object::new(CONTENT);
    let site = site_with(&object, LONG).await?;
    for length in [0, 1, 64, object.bytes.len() - 1] {
        site.faults().next(&Method::GET, [Fault::Torn(length)]);
        assert_eq!(
            site.store.read("a/b").await?,
            object.bytes,
            "cut at {length}"
        );
        site.faults().next(&Method::GET, [Fault::Torn(length)]);
        let range = site.store.read_range("a/b", 8..90).await?;
        assert_eq!(range, object.bytes.slice(8..90), "cut at {length}");
    }
    site.holds(&object).await
}

#[tokio::test]
async fn a_download_outlasts_its_timeout_while_it_makes_progress() -> Result<()> {
    let object = Object::new(CONTENT);
    let site = site_with(&object, LONG).await?;
    let mut options = options(&site.server, SHORT);
    options.patience.retries = 0;
    let store = Store::open_bucket(&"s3://tagma/folder".parse()?, &options)?;
    site.faults().next(&Method::GET, [Fault::Stalls(20); 2]);
    assert_eq!(
        store.read_range("a/b", 8..90).await?,
        object.bytes.slice(8..90)
    );
    site.faults().next(&Method::GET, [Fault::Stalls(0)]);
    store.read("a/b").await.expect_err("no progress");
    // Parts of two versions are never joined.
    site.faults().next(&Method::GET, [Fault::Stalls(20)]);
    let mut pieces = store.read_stream("a/b").await?;
    pieces.try_next().await?;
    site.store
        .write_file("a/b", Object::new(CONTENT).bytes)
        .await?;
    let error = pieces.try_collect::<Vec<_>>().await.expect_err("replaced");
    assert!(format!("{error:?}").contains("was replaced"), "{error:?}");
    Ok(())
}

#[tokio::test]
async fn answers_that_are_always_cut_off_are_unavailable() -> Result<()> {
    let object = Object::new(CONTENT);
    let site = site_with(&object, LONG).await?;
    site.faults().always(&Method::GET, Fault::Torn(0));
    let error = site.store.read("a/b").await.expect_err("torn");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error:?}");
    let error = site.store.read_range("a/b", 8..90).await.expect_err("torn");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error:?}");
    site.holds(&object).await
}

#[tokio::test]
async fn an_answer_that_is_too_short_and_does_not_say_so_is_damage() -> Result<()> {
    let object = Object::new(CONTENT);
    let site = site_with(&object, LONG).await?;
    let whole = ObjectReader::parse(object.bytes.clone(), ObjectKind::Run, "a/b")?;
    let id = whole.section_ids().next().expect("a section");
    let section = whole.section_ref(id).expect("there");
    for length in [0, 1, 40] {
        site.faults().next(&Method::GET, [Fault::Short(length)]);
        let read = site.store.read("a/b").await?;
        let error = decode_single(ObjectKind::Run, read, "a/b").expect_err("too short");
        assert_eq!(error.kind(), ErrorKind::Corrupt, "{length}: {error:?}");
        site.faults().next(&Method::GET, [Fault::Short(length)]);
        let error = site.store.read_section("a/b", &section).await;
        let error = error.expect_err("too short");
        assert_eq!(error.kind(), ErrorKind::Corrupt, "{length}: {error:?}");
    }
    assert_eq!(site.store.read_section("a/b", &section).await?, CONTENT);
    site.holds(&object).await
}

#[tokio::test]
async fn bytes_that_changed_in_the_bucket_are_damage() -> Result<()> {
    let object = Object::new(CONTENT);
    let site = site_with(&object, LONG).await?;
    let file = site.server.file("tagma/folder/a/b");
    for at in [0, 30, 70, object.bytes.len() - 1] {
        let mut damaged = object.bytes.to_vec();
        damaged[at] ^= 16;
        std::fs::write(&file, &damaged)?;
        let read = site.store.read("a/b").await?;
        let error = decode_single(ObjectKind::Run, read, "a/b").expect_err("damaged");
        assert_eq!(error.kind(), ErrorKind::Corrupt, "byte {at}: {error:?}");
    }
    std::fs::write(&file, &object.bytes)?;
    site.holds(&object).await
}

#[tokio::test]
async fn a_read_that_is_never_answered_is_tried_again_and_not_for_ever() -> Result<()> {
    let object = Object::new(CONTENT);
    let site = site_with(&object, SHORT).await?;
    site.faults().next(&Method::GET, [Fault::Silent]);
    assert_eq!(site.store.read("a/b").await?, object.bytes);
    site.faults().reset();
    site.faults().always(&Method::GET, Fault::Silent);
    let error = site.store.read("a/b").await.expect_err("no answer");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error:?}");
    site.holds(&object).await
}

#[tokio::test]
async fn a_busy_service_is_read_again_and_not_for_ever() -> Result<()> {
    let object = Object::new(CONTENT);
    let site = site_with(&object, LONG).await?;
    for fault in [Fault::SlowDown, Fault::Error, Fault::Cut] {
        site.faults().next(&Method::GET, [fault]);
        assert_eq!(site.store.read("a/b").await?, object.bytes, "{fault:?}");
        site.faults().reset();
        site.faults().next(&Method::GET, [fault; ATTEMPTS]);
        let error = site.store.read("a/b").await.expect_err("busy");
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{error:?}");
        assert_eq!(site.faults().count(&Method::GET), ATTEMPTS, "{fault:?}");
        site.faults().reset();
    }
    site.holds(&object).await
}

#[tokio::test]
async fn what_is_not_there_or_no_longer_is_not_found() -> Result<()> {
    let object = Object::new(CONTENT);
    let site = site_with(&object, LONG).await?;
    site.store.delete("a/b").await?;
    for outcome in [
        site.store.read("a/b").await.map(drop),
        site.store.read_range("a/b", 0..8).await.map(drop),
        site.store.head("a/b").await.map(drop),
    ] {
        let error = outcome.expect_err("gone");
        assert_eq!(error.kind(), ErrorKind::NotFound, "{error:?}");
    }
    assert_eq!(site.store.list("").await?, []);
    Ok(())
}

#[tokio::test]
async fn a_range_past_the_end_is_damage() -> Result<()> {
    let object = Object::new(CONTENT);
    let site = site_with(&object, LONG).await?;
    let size = object.bytes.len() as u64;
    assert_eq!(site.store.head("a/b").await?, size);
    for range in [size - 1..size + 1, size..size + 5, size + 10..size + 20] {
        let error = site.store.read_range("a/b", range.clone()).await;
        let error = error.expect_err("past the end");
        assert_eq!(error.kind(), ErrorKind::Corrupt, "{range:?}: {error:?}");
    }
    Ok(())
}
