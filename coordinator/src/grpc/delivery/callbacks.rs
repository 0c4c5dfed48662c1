//! CallbackService. Its callers are anonymous: the delivery engine, or the connector that a
//! callback is for, verifies a signature or a token.

use tagma_channels::Callback;
use tagma_delivery::channel::UnsubscribeScope;
use tagma_proto::pb::delivery::v1 as pb;

use crate::{
    error::{Result, for_public},
    service::{Context, connector::inbound, delivery::LeaderEngine},
};

pub(super) async fn receive(
    context: &Context,
    request: pb::ReceiveRequest,
) -> Result<pb::ReceiveResponse> {
    let callback = Callback {
        method: request.method,
        query: request.query,
        headers: request.headers.into_iter().collect(),
        body: request.body.into(),
    };
    let reply = match request.channel.strip_prefix("connectors/") {
        Some(name) => inbound::receive(context, name, callback).await,
        None => {
            let engine = LeaderEngine::get(context).await.map_err(for_public)?;
            let received = engine.receive_callback(&request.channel, &callback).await;
            received.map_err(Into::into)
        }
    };
    let reply = reply.map_err(for_public)?;
    Ok(pb::ReceiveResponse {
        body: reply.body.into(),
        content_type: reply.content_type.to_owned(),
    })
}

pub(super) async fn get_unsubscription(
    context: &Context,
    request: pb::GetUnsubscriptionRequest,
) -> Result<pb::GetUnsubscriptionResponse> {
    let engine = LeaderEngine::get(context).await.map_err(for_public)?;
    let found = engine.unsubscription(&request.token);
    let found = found.map_err(|error| for_public(error.into()))?;
    Ok(pb::GetUnsubscriptionResponse {
        medium: found.medium.name().to_owned(),
        topic: found.topic,
    })
}

pub(super) async fn unsubscribe(
    context: &Context,
    request: pb::UnsubscribeRequest,
) -> Result<pb::UnsubscribeResponse> {
    let engine = LeaderEngine::get(context).await.map_err(for_public)?;
    let scope = if request.all_channels {
        UnsubscribeScope::Everything
    } else if request.all_topics {
        UnsubscribeScope::Medium
    } else {
        UnsubscribeScope::Topic
    };
    engine
        .unsubscribe(&request.token, scope)
        .await
        .map_err(|error| for_public(error.into()))?;
    Ok(pb::UnsubscribeResponse {})
}
