//! Finding the leader, trying again, giving up.

use std::sync::atomic::Ordering;

use tagma_fake_cluster::Server;
use tagma_proto::pb::tag::v1 as tag;

use super::*;

fn line(endpoints: &str) -> Connection {
    Connection::new(endpoints, Some(Duration::from_secs(5))).expect("endpoints")
}

async fn count(line: &Connection) -> Result<u64, RemoteError> {
    let request = segment::CountRequest {
        expression: Some("TRUE".to_owned().into()),
        ..segment::CountRequest::default()
    };
    line.count(request).await.map(|counted| counted.count)
}

#[tokio::test(flavor = "multi_thread")]
async fn not_now_is_asked_again_until_it_is_answered() {
    let server = Server::start().await;
    server.fake.refusals.store(3, Ordering::SeqCst);
    assert_eq!(count(&line(&server.endpoint)).await, Ok(3_048));
    assert_eq!(server.fake.called("count"), 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_hint_is_followed_and_remembered() {
    let (follower, leader) = (Server::start().await, Server::start().await);
    *follower.fake.leader.lock().expect("not poisoned") = Some(leader.endpoint.clone());
    let line = line(&follower.endpoint);
    assert_eq!(count(&line).await, Ok(3_048));
    assert_eq!(count(&line).await, Ok(3_048));
    assert_eq!(
        (follower.fake.called("count"), leader.fake.called("count")),
        (1, 2)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_is_not_sent_to_an_unlisted_leader_without_tls() {
    let (follower, leader) = (Server::start().await, Server::start().await);
    *follower.fake.leader.lock().expect("not poisoned") = Some(leader.endpoint.clone());
    let unlisted = Connection::new(&follower.endpoint, Some(Duration::from_millis(500)));
    let unlisted = unlisted.and_then(|connection| connection.with_token("secret"));
    assert!(count(&unlisted.expect("a token")).await.is_err());
    assert_eq!(leader.fake.called("count"), 0);
    let listed = line(&format!("{},{}", follower.endpoint, leader.endpoint));
    let listed = listed.with_token("secret").expect("a token");
    assert_eq!(count(&listed).await, Ok(3_048));
}

#[test]
fn only_remote_plain_endpoints_are_unencrypted() {
    let safe = line("localhost:1,127.0.0.2:1,http://[::1]:1,https://tagma.test");
    assert_eq!(safe.unencrypted_endpoint(), None);
    let mixed = line("https://a.test,b.test:1");
    assert_eq!(mixed.unencrypted_endpoint(), Some("http://b.test:1"));
}

#[test]
fn a_malformed_token_is_rejected_without_being_printed() {
    for bad in ["", "top secret", "secret\nsecond", "secreté"] {
        let failure = line("localhost:1").with_token(bad).err().expect(bad);
        assert!(!failure.to_string().contains("secret"), "{failure}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn endpoints_are_tried_in_turn() {
    let server = Server::start().await;
    // Nobody listens on the discard port.
    let line = line(&format!("http://127.0.0.1:9, {}", server.endpoint));
    assert_eq!(count(&line).await, Ok(3_048));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_goes_past_an_endpoint_where_nobody_listens() {
    let server = Server::start().await;
    let line = line(&format!("http://127.0.0.1:9, {}", server.endpoint));
    let run = line.run_tags(tag::RunRequest::default()).await;
    assert!(run.is_ok(), "{run:?}");
    assert_eq!(server.fake.called("run"), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_is_sent_once() {
    let server = Server::start().await;
    server.fake.refusals.store(1, Ordering::SeqCst);
    let run = line(&server.endpoint)
        .run_tags(tag::RunRequest::default())
        .await;
    assert_eq!(run.map_err(|error| error.kind), Err(ErrorKind::Unavailable));
    assert_eq!(server.fake.called("run"), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn nobody_there_says_where_and_what_to_do() {
    let line =
        Connection::new("127.0.0.1:9", Some(Duration::from_millis(300))).expect("an address");
    let error = count(&line).await.expect_err("nobody");
    assert_eq!(error.kind, ErrorKind::Unavailable);
    assert!(
        error.message.contains("cannot reach http://127.0.0.1:9: "),
        "{}",
        error.message
    );
    assert!(error.message.contains("tagma up"), "{}", error.message);
}

#[test]
fn what_is_no_endpoint_is_wrong_usage() {
    for bad in ["", ",", "ftp://a:1", "http://", "unix:///a", "http://a b"] {
        let failure = Connection::new(bad, None).err().expect(bad);
        assert_eq!(failure.exit_code(), 2, "{bad}");
    }
}

#[test]
fn errors_lead_to_what_they_mean() {
    let error = |kind, leader: Option<&str>, retry_after_ms| RemoteError {
        leader_address: leader.map(str::to_owned),
        retry_after_ms,
        ..RemoteError::new(kind, String::new())
    };
    let hint = Some(Duration::from_millis(50));
    let cases = [
        (
            error(ErrorKind::NotLeader, Some("a"), None),
            Reaction::Redirect("a".to_owned()),
        ),
        (
            error(ErrorKind::NotLeader, None, None),
            Reaction::Again(None),
        ),
        (
            error(ErrorKind::Unavailable, None, Some(50)),
            Reaction::Again(hint),
        ),
        (error(ErrorKind::Timeout, None, None), Reaction::Again(None)),
        (
            error(ErrorKind::Exhausted, None, Some(50)),
            Reaction::Again(hint),
        ),
        (error(ErrorKind::Exhausted, None, None), Reaction::GiveUp),
        (error(ErrorKind::Conflict, None, None), Reaction::GiveUp),
        (
            error(ErrorKind::Unauthenticated, None, Some(50)),
            Reaction::GiveUp,
        ),
        (
            error(ErrorKind::PermissionDenied, None, None),
            Reaction::GiveUp,
        ),
        (error(ErrorKind::Invalid, None, Some(50)), Reaction::GiveUp),
    ];
    for (error, expected) in cases {
        assert_eq!(reaction(&error, Repeat::Freely), expected, "{error:?}");
    }
    let full = RemoteError {
        reason: Some(tagma_core::ErrorReason::QueueFull),
        ..error(ErrorKind::Exhausted, None, Some(50))
    };
    assert_eq!(reaction(&full, Repeat::Never), Reaction::Again(hint));
    let throttled = RemoteError {
        reason: Some(tagma_core::ErrorReason::LoginThrottled),
        ..full
    };
    assert_eq!(reaction(&throttled, Repeat::Freely), Reaction::GiveUp);
    let unknown = error(ErrorKind::Timeout, None, None);
    assert_eq!(reaction(&unknown, Repeat::Never), Reaction::GiveUp);
}

#[tokio::test]
async fn an_expired_deadline_names_the_flag() {
    let expired = |_, _| async {
        let status = Status::from_error(Box::new(tonic::TimeoutExpired(())));
        Err::<Response<()>, _>(status)
    };
    let connection = line("http://127.0.0.1:1");
    let error = connection.call((), Repeat::Never, expired).await;
    let message = error.expect_err("timed out").message;
    assert!(message.ends_with("increase --request-timeout"), "{message}");
}
