//! Creates whose answers are wrong, late, or missing.

use crate::bucket::{Dialect, Fault};
use anyhow::Result;
use hyper::Method;
use tagma_core::ErrorKind;
use tagma_store::{Created, Error};

use super::site::{ATTEMPTS, Object, SHORT, Site};

#[tokio::test]
async fn without_faults_an_object_is_created_once() -> Result<()> {
    let site = Site::new()?;
    let ours = Object::new("ours");
    assert_eq!(site.create(&ours).await?, Created::Now);
    assert_eq!(site.faults().count(&Method::PUT), 1);
    assert_eq!(site.create(&ours).await?, Created::Before);
    site.holds(&ours).await
}

#[tokio::test]
async fn a_put_that_was_done_but_answered_by_an_error_is_ours() -> Result<()> {
    for fault in [Fault::DoneButError, Fault::DoneButCut] {
        let site = Site::new()?;
        let ours = Object::new("ours");
        // The repetition finds the object of the first attempt: "exists", and it is our own.
        site.faults().next(&Method::PUT, [fault]);
        assert_eq!(site.create(&ours).await?, Created::Before, "{fault:?}");
        assert_eq!(site.faults().count(&Method::PUT), 2, "{fault:?}");
        site.holds(&ours).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_put_whose_every_answer_is_an_error_is_ours_if_it_was_done() -> Result<()> {
    for fault in [Fault::DoneButError, Fault::DoneButCut] {
        let site = Site::new()?;
        let ours = Object::new("ours");
        site.faults().next(&Method::PUT, [fault; ATTEMPTS]);
        assert_eq!(site.create(&ours).await?, Created::Before, "{fault:?}");
        assert_eq!(site.faults().count(&Method::PUT), ATTEMPTS, "{fault:?}");
        site.holds(&ours).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_put_that_is_never_answered_is_tried_again() -> Result<()> {
    let never = |fault: Fault, expected: Created| async move {
        let site = Site::with("s3://tagma/folder", Dialect::S3, SHORT)?;
        let ours = Object::new("ours");
        site.faults().next(&Method::PUT, [fault]);
        assert_eq!(site.create(&ours).await?, expected, "{fault:?}");
        site.holds(&ours).await
    };
    never(Fault::DoneButSilent, Created::Before).await?;
    never(Fault::Silent, Created::Now).await
}

#[tokio::test]
async fn puts_that_are_never_answered_end_as_unavailable() -> Result<()> {
    let site = Site::with("s3://tagma/folder", Dialect::S3, SHORT)?;
    let ours = Object::new("ours");
    site.faults().always(&Method::PUT, Fault::Silent);
    let error = site.create(&ours).await.expect_err("no answer");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error:?}");
    site.faults().reset();
    assert_eq!(site.store.list("").await?, []);
    // The same again, with the same nonce, is how a caller goes on.
    assert_eq!(site.create(&ours).await?, Created::Now);
    site.holds(&ours).await
}

#[tokio::test]
async fn without_any_answer_the_outcome_is_unknown() -> Result<()> {
    let site = Site::new()?;
    let ours = Object::new("ours");
    site.faults()
        .next(&Method::PUT, [Fault::DoneButCut; ATTEMPTS]);
    site.faults().always(&Method::GET, Fault::Error);
    site.faults().always(&Method::HEAD, Fault::Error);
    let error = site.create(&ours).await.expect_err("unknown");
    assert!(matches!(error, Error::OutcomeUnknown { .. }), "{error:?}");
    assert_eq!(error.kind(), ErrorKind::Timeout);
    site.faults().reset();
    assert_eq!(site.create(&ours).await?, Created::Before);
    site.holds(&ours).await
}

#[tokio::test]
async fn a_busy_service_is_asked_again_and_not_for_ever() -> Result<()> {
    let site = Site::new()?;
    let ours = Object::new("ours");
    for fault in [Fault::SlowDown, Fault::Error, Fault::Cut] {
        site.faults().next(&Method::PUT, [fault; ATTEMPTS]);
        let error = site.create(&ours).await.expect_err("busy");
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{error:?}");
        assert_eq!(site.faults().count(&Method::PUT), ATTEMPTS, "{fault:?}");
        site.faults().reset();
        assert_eq!(site.store.list("").await?, []);
    }
    let mixed = [Fault::SlowDown, Fault::Cut];
    site.faults().next(&Method::PUT, mixed);
    assert_eq!(site.create(&ours).await?, Created::Now);
    site.holds(&ours).await
}

#[tokio::test]
async fn a_conflict_of_two_requests_is_tried_again_and_not_for_ever() -> Result<()> {
    let site = Site::new()?;
    let ours = Object::new("ours");
    site.faults()
        .next(&Method::PUT, [Fault::Conflict, Fault::Conflict]);
    assert_eq!(site.create(&ours).await?, Created::Now);
    assert_eq!(site.faults().count(&Method::PUT), 3);
    site.holds(&ours).await?;

    let site = Site::new()?;
    site.faults().always(&Method::PUT, Fault::Conflict);
    let error = site.create(&ours).await.expect_err("no end of it");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error:?}");
    site.faults().reset();
    assert_eq!(site.store.list("").await?, []);
    Ok(())
}

#[tokio::test]
async fn a_conflict_with_somebody_who_was_faster_is_lost() -> Result<()> {
    let site = Site::new()?;
    let (ours, theirs) = (Object::new("ours"), Object::new("theirs"));
    site.create(&theirs).await?;
    site.faults().next(&Method::PUT, [Fault::Conflict]);
    let error = site.create(&ours).await.expect_err("theirs");
    assert_eq!(error.kind(), ErrorKind::AlreadyExists, "{error:?}");
    site.holds(&theirs).await
}

#[tokio::test]
async fn an_object_of_somebody_else_is_told_from_ours_and_kept() -> Result<()> {
    for faults in [
        vec![],
        vec![Fault::Error],
        vec![Fault::DoneButError],
        vec![Fault::DoneButCut; ATTEMPTS],
    ] {
        let site = Site::new()?;
        let (ours, theirs) = (Object::new("ours"), Object::new("theirs"));
        site.create(&theirs).await?;
        site.faults().next(&Method::PUT, faults);
        let error = site.create(&ours).await.expect_err("theirs");
        assert!(matches!(error, Error::Exists { .. }), "{error:?}");
        assert_eq!(error.kind(), ErrorKind::AlreadyExists);
        site.holds(&theirs).await?;
    }
    Ok(())
}

#[tokio::test]
async fn of_many_who_create_at_once_one_does() -> Result<()> {
    let site = Site::new()?;
    let objects: Vec<Object> = (0..8).map(|n| Object::new(&format!("of {n}"))).collect();
    let creates = objects.iter().map(|object| site.create(object));
    let outcomes = futures::future::join_all(creates).await;
    let won: Vec<usize> = (0..8).filter(|n| outcomes[*n].is_ok()).collect();
    assert_eq!(won.len(), 1, "{outcomes:?}");
    for error in outcomes.iter().filter_map(|outcome| outcome.as_ref().err()) {
        assert_eq!(error.kind(), ErrorKind::AlreadyExists, "{error:?}");
    }
    site.holds(&objects[won[0]]).await
}
