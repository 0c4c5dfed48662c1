//! Request ids, error details and metrics, through the whole layer.

use std::{future::poll_fn, pin::Pin};

use futures::{StreamExt, executor::block_on, stream};
use http::{HeaderMap, Request, Response};
use http_body::Body as _;
use metrics_exporter_prometheus::PrometheusBuilder;
use prost::Message;
use tagma_core::ErrorKind;
use tagma_proto::{
    RemoteError,
    channel::{CallContext, REQUEST_ID},
    from_status,
    pb::common::v1::ErrorDetail,
    to_status,
};
use tonic::{
    Status,
    body::Body,
    codec::{Codec, EncodeBody},
};
use tonic_prost::ProstCodec;
use tower::ServiceExt;

use super::*;
use crate::testing::{COUNT, routes};

const MEMBERS: &str = "/tagma.segment.v1.SegmentService/Members";
const WATCH: &str = "/tagma.segment.v1.SegmentService/Watch";

fn not_leader() -> RemoteError {
    RemoteError {
        leader_address: Some("https://leader:7702".to_owned()),
        ..RemoteError::new(ErrorKind::NotLeader, "领导者 is elsewhere".to_owned())
    }
}

/// `Count` fails in the headers, `Members` in the trailers, and other streams succeed.
fn respond(request: Request<Body>) -> Response<Body> {
    let id = request.headers().get(REQUEST_ID).cloned();
    assert!(id.is_some());
    assert_eq!(CallContext::current().request_id, id);
    let last = match request.uri().path() {
        COUNT => return to_status(&not_leader()).into_http(),
        MEMBERS => Err(to_status(&not_leader())),
        _ => Ok(()),
    };
    let messages = stream::iter([Ok(()), last]);
    let messages = messages.inspect(move |_| assert_eq!(CallContext::current().request_id, id));
    let encoder = ProstCodec::<(), ()>::default().encoder();
    let body = EncodeBody::new_server(encoder, messages, None, Default::default(), None);
    Response::new(Body::new(body))
}

fn request(path: &str, headers: &[(&str, &str)]) -> Request<Body> {
    let mut request = Request::post(path);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    request.body(Body::empty()).expect("a request")
}

fn start(settings: CallSettings, request: Request<Body>) -> Response<Body> {
    let service = ObservedRoutes::new(routes(respond), settings);
    block_on(service.oneshot(request)).expect("infallible")
}

/// The headers and trailers of a response, together.
fn finish(response: Response<Body>) -> HeaderMap {
    let (mut head, mut body) = response.into_parts();
    while let Some(frame) = block_on(poll_fn(|cx| Pin::new(&mut body).poll_frame(cx))) {
        let trailers = frame.expect("a frame").into_trailers();
        head.headers.extend(trailers.unwrap_or_default());
    }
    head.headers
}

#[test]
fn a_request_id_is_kept_only_if_it_is_safe_to_log() {
    let id_for = |headers: &[(&str, &str)]| {
        let response = start(CallSettings::default(), request(COUNT, headers));
        response.headers()[REQUEST_ID].clone()
    };
    assert_eq!(id_for(&[("x-request-id", "job-7.a:b_C")]), "job-7.a:b_C");
    for bad in ["", "two words", "a\"b", &"x".repeat(129)] {
        assert_eq!(id_for(&[("x-request-id", bad)]).len(), 32, "{bad}");
    }
    assert_ne!(id_for(&[]), id_for(&[]));
}

#[test]
fn error_details_are_in_a_google_rpc_status() {
    for path in [COUNT, MEMBERS] {
        let trailers = finish(start(CallSettings::default(), request(path, &[])));
        let status = Status::from_header_map(&trailers).expect("a status");
        assert_eq!(from_status(&status), not_leader());
        assert!(ErrorDetail::decode(status.details()).is_err(), "{path}");
    }
}

#[test]
fn the_leader_address_can_be_hidden() {
    let settings = CallSettings {
        hides_leader_address: true,
        ..CallSettings::default()
    };
    let trailers = finish(start(settings, request(COUNT, &[])));
    let error = from_status(&Status::from_header_map(&trailers).expect("a status"));
    assert_eq!(error.kind, ErrorKind::NotLeader);
    assert_eq!(error.leader_address, None);
}

#[test]
fn every_outcome_is_counted_once_with_bounded_labels() {
    let recorder = PrometheusBuilder::new().build_recorder();
    metrics::with_local_recorder(&recorder, || {
        for path in [COUNT, MEMBERS, WATCH, "/a.B/C", "/d.E/F"] {
            finish(start(CallSettings::default(), request(path, &[])));
        }
        drop(start(CallSettings::default(), request(WATCH, &[])));
    });
    let text = recorder.handle().render();
    let text = text.replace("tagma.segment.v1.SegmentService", "S");
    let mut counts: Vec<&str> = text
        .lines()
        .filter_map(|line| line.strip_prefix("tagma_rpc_requests_total"))
        .collect();
    counts.sort_unstable();
    let expected = [
        r#"{service="S",method="Count",code="FailedPrecondition"} 1"#,
        r#"{service="S",method="Members",code="FailedPrecondition"} 1"#,
        r#"{service="S",method="Watch",code="Canceled"} 1"#,
        r#"{service="S",method="Watch",code="OK"} 1"#,
        r#"{service="unknown",method="unknown",code="Unimplemented"} 2"#,
    ];
    assert_eq!(counts, expected);
    let timed = r#"tagma_rpc_duration_seconds_count{service="S",method="Watch"} 2"#;
    assert!(text.contains(timed), "{text}");
}
