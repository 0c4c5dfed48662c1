//! Generated clients and servers, connected in process.

use futures::{StreamExt, stream};
use tonic::{Code, Request, Response, Status};

use super::{Client, ResponseStream};
use crate::{
    channel::in_process,
    pb::{
        ingest::v1::{
            CollectRequest, CollectResponse, ListProducersRequest,
            event_service_client::EventServiceClient,
            event_service_server::{EventService, EventServiceServer},
        },
        journal::v1::{
            TailRequest, TailResponse,
            journal_service_client::JournalServiceClient,
            journal_service_server::{JournalService, JournalServiceServer},
        },
    },
};

struct Echo;

#[tonic::async_trait]
impl EventService for Echo {
    async fn collect(
        &self,
        request: Request<CollectRequest>,
    ) -> Result<Response<CollectResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        if request.source.is_empty() {
            return Err(Status::invalid_argument("no source"));
        }
        let mut response = Response::new(CollectResponse {
            accepted: request.json.len() as u64,
            ..CollectResponse::default()
        });
        if let Some(note) = metadata.get("note") {
            response.metadata_mut().insert("note", note.clone());
        }
        Ok(response)
    }
}

#[tonic::async_trait]
impl JournalService for Echo {
    async fn tail(
        &self,
        request: Request<TailRequest>,
    ) -> Result<Response<ResponseStream<TailResponse>>, Status> {
        let first = TailResponse {
            through_log_index: request.get_ref().after_log_index,
            ..TailResponse::default()
        };
        let messages = stream::iter([Ok(first), Err(Status::aborted("fenced"))]);
        Ok(Response::new(messages.boxed()))
    }
}

fn events(bytes: usize) -> CollectRequest {
    CollectRequest {
        source: "app".to_owned(),
        json: vec![b' '; bytes].into(),
        ..CollectRequest::default()
    }
}

#[tokio::test]
async fn a_unary_call_carries_messages_metadata_and_errors() {
    let mut client = EventServiceClient::new(in_process(EventServiceServer::new(Echo)));
    let mut request = Request::new(events(7));
    let note = "kept".parse().expect("ASCII");
    request.metadata_mut().insert("note", note);
    let response = client.collect(request).await.expect("a response");
    assert_eq!(response.get_ref().accepted, 7);
    assert_eq!(response.metadata().get("note").expect("returned"), "kept");

    let error = client.collect(CollectRequest::default()).await;
    let error = error.expect_err("the handler rejects it");
    assert_eq!(error.code(), Code::InvalidArgument);
    assert_eq!(error.message(), "no source");
}

#[tokio::test]
async fn both_sides_enforce_their_size_limits() {
    let server = EventServiceServer::new(Echo).max_decoding_message_size(100);
    let mut client = EventServiceClient::new(in_process(server));
    assert!(client.collect(events(50)).await.is_ok());
    let error = client.collect(events(200)).await.expect_err("too large");
    assert_eq!(error.code(), Code::OutOfRange);

    let mut client = client.max_decoding_message_size(1);
    let error = client.collect(events(50)).await.expect_err("too large");
    assert_eq!(error.code(), Code::OutOfRange);
}

#[tokio::test]
async fn an_unknown_method_is_unimplemented() {
    let mut client = Client::new(in_process(EventServiceServer::new(Echo)));
    let error = client.call(Request::new(ListProducersRequest {})).await;
    assert_eq!(error.expect_err("not served").code(), Code::Unimplemented);
}

#[tokio::test]
async fn a_response_stream_ends_with_the_handlers_error() {
    let mut client = JournalServiceClient::new(in_process(JournalServiceServer::new(Echo)));
    let request = TailRequest {
        after_log_index: 9,
        ..TailRequest::default()
    };
    let mut messages = client.tail(request).await.expect("opens").into_inner();
    let first = messages.message().await.expect("no error yet");
    assert_eq!(first.expect("a message").through_log_index, 9);
    let error = messages.message().await.expect_err("the handler's error");
    assert_eq!(error.code(), Code::Aborted);
}
