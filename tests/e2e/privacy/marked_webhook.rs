//! The marked customer in a webhook's request, which the leader keeps in memory.
//!
//! The marker `request` is in a field that no column has, so it must never be in a file.

use anyhow::{Context, Result, ensure};
use base64::{Engine, engine::general_purpose::STANDARD};
use ring::hmac;
use serde_json::json;
use tagma_proto::{
    channel::{self, GrpcChannel},
    pb::{
        delivery::v1::{ReceiveRequest, callback_service_client::CallbackServiceClient},
        ingest::v1::{
            ListConnectorRequestsRequest, connector_service_client::ConnectorServiceClient,
        },
    },
};
use tagma_tests::harness::wait_until;
use tonic::{Response, Status};

use super::{decode::marker, marked_shop::MarkedShop};

const SECRET: &str = "the secret of the shop";
const TABLE: &str = "{table: pushed, kind: keyed, key: [id], key_scope: table, \
    identifiers: {member: member}, columns: {id: int}}";

/// Declares the connector, and sends it an order of the marked customer.
pub(super) fn connect(shop: &MarkedShop) -> Result<()> {
    let secret = format!("file:{}", shop.file("hook", SECRET)?);
    let connector = json!({"connector": "hook", "table": "pushed", "webhook": {"secret": secret}});
    let documents = format!("{TABLE}\n---\n{connector}");
    shop.run("apply -f", &[&shop.file("hook.yaml", &documents)?])?;
    send_order(shop)?;
    let listed = recent_requests(shop)?;
    ensure!(listed.contains(&marker("request")), "{listed}");
    Ok(())
}

pub(super) fn send_order(shop: &MarkedShop) -> Result<()> {
    let body = json!({"id": 1, "member": marker("member"), "note": marker("request")}).to_string();
    let key = hmac::Key::new(hmac::HMAC_SHA256, SECRET.as_bytes());
    let signature = STANDARD.encode(hmac::sign(&key, body.as_bytes()));
    let request = ReceiveRequest {
        channel: "connectors/hook".to_owned(),
        method: "POST".to_owned(),
        query: String::new(),
        headers: [("x-hub-signature-256".to_owned(), signature)].into(),
        body: body.into(),
    };
    let request = &request;
    let received = call(shop, |channel| async move {
        let mut client = CallbackServiceClient::new(channel);
        client.receive(request.clone()).await
    });
    received.map(drop)
}

pub(super) fn check_erased(shop: &MarkedShop) -> Result<()> {
    let listed = recent_requests(shop)?;
    let has_marker = listed.contains(&marker("request")) || listed.contains(&marker("member"));
    ensure!(!has_marker, "the leader keeps the request: {listed}");
    Ok(())
}

fn recent_requests(shop: &MarkedShop) -> Result<String> {
    let listed = call(shop, |channel| async move {
        let name = "hook".to_owned();
        let mut client = ConnectorServiceClient::new(channel);
        let request = ListConnectorRequestsRequest { name };
        client.list_connector_requests(request).await
    })?;
    Ok(format!("{listed:?}"))
}

/// Repeats a call to the first coordinator until it succeeds.
fn call<T, F: Future<Output = Result<Response<T>, Status>>>(
    shop: &MarkedShop,
    attempt: impl Fn(GrpcChannel) -> F,
) -> Result<T> {
    let mut endpoints = shop.client.endpoint().split(',');
    let endpoint = endpoints.next().context("no endpoint")?;
    let runtime = tokio::runtime::Runtime::new()?;
    let _entered = runtime.enter();
    wait_until("the leader responds", || {
        let response = runtime.block_on(attempt(channel::connect(endpoint)?));
        let response = response.map(Response::into_inner);
        Ok(response.map_err(|status| status.to_string()))
    })
}
