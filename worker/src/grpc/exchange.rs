//! The service for distributed SQL, whose tasks read shards through `ShardService.SqlPart`.

use std::sync::Arc;

use bytes::Bytes;
use futures::{StreamExt, TryFutureExt};
use prost::Message;
use tagma_core::ErrorKind;
use tagma_proto::MESSAGE_BYTES_MAX;
use tagma_proto::channel::{Connector, boxed, errors_as_status, in_process};
use tagma_proto::kind_of;
use tagma_proto::pb::shard::v1::{self as pb, shard_service_client::ShardServiceClient};
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;
use tonic::Status;

use super::shard::shard_service;
use crate::WorkerHandle;
use crate::service::{
    ExchangeServer, GatherError, GatheredRows, PartReader, Peers, ShardLocation, from_ipc,
};

/// The distributed SQL service of the worker at `address`, which reaches other workers through
/// `connector`.
pub fn exchange_service(
    worker: &WorkerHandle,
    address: &str,
    connector: Connector,
) -> ExchangeServer {
    let peers = Peers::new(move |address| {
        let channel = connector
            .connect(address)
            .map_err(|error| error.to_string())?;
        Ok(errors_as_status(channel))
    });
    let local = errors_as_status(in_process(shard_service(worker)));
    let (own_address, remote) = (address.trim_end_matches('/').to_owned(), peers.clone());
    let shards = Peers::new(move |address| {
        if address == own_address {
            return Ok(local.clone());
        }
        remote.channel(address).map_err(|error| error.message)
    });
    let threads = Arc::clone(&worker.service().threads);
    let runtime = Handle::current();
    ExchangeServer::new(threads, peers, Arc::new(ShardParts { shards, runtime }))
}

#[derive(Debug)]
struct ShardParts {
    shards: Peers,
    /// The I/O runtime on which shards are opened. Opening a local shard takes locks that lookups
    /// need, so it must not wait for a SQL thread.
    runtime: Handle,
}

impl PartReader for ShardParts {
    fn read(&self, location: &ShardLocation, request: Bytes) -> GatheredRows {
        let opening = open(self.shards.clone(), location.clone(), request);
        let runtime = self.runtime.clone();
        let opened = async move {
            let task = AbortOnDropHandle::new(runtime.spawn(opening));
            task.await
                .map_err(|error| failed(Status::internal(error.to_string())))?
        };
        opened.try_flatten_stream().boxed()
    }
}

async fn open(
    peers: Peers,
    location: ShardLocation,
    request: Bytes,
) -> Result<GatheredRows, GatherError> {
    let mut request = pb::SqlPartRequest::decode(request).map_err(undecodable)?;
    request.shard = Some(pb::ShardEpoch {
        shard: location.shard.get().into(),
        epoch: location.epoch.0,
    });
    let mut client = ShardServiceClient::new(boxed(peers.channel(&location.address)?))
        .max_decoding_message_size(MESSAGE_BYTES_MAX);
    let messages = client.sql_part(request).await.map_err(failed)?.into_inner();
    let rows =
        messages.map(|message| from_ipc(message.map_err(failed)?.rows_ipc).map_err(undecodable));
    Ok(rows.boxed())
}

fn failed(status: Status) -> GatherError {
    GatherError {
        kind: kind_of(status.code()),
        message: status.message().to_owned(),
    }
}

fn undecodable(error: impl std::error::Error) -> GatherError {
    GatherError {
        kind: ErrorKind::Internal,
        message: format!("a message of a distributed query cannot be decoded: {error}"),
    }
}
