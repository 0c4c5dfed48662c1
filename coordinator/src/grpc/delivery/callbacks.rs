//! CallbackService. Its callers are anonymous: the engine verifies a signature or a token.

use tagma_channels::Callback;
use tagma_proto::pb::delivery::v1 as pb;

use crate::{
    error::Result,
    service::{Context, delivery::LeaderEngine},
};

pub(super) async fn receive(
    context: &Context,
    request: pb::ReceiveRequest,
) -> Result<pb::ReceiveResponse> {
    let engine = LeaderEngine::get(context).await?;
    let callback = Callback {
        method: request.method,
        query: request.query,
        headers: request.headers.into_iter().collect(),
        body: request.body.into(),
    };
    let reply = engine.receive_callback(&request.channel, &callback).await?;
    Ok(pb::ReceiveResponse {
        body: reply.body.into(),
        content_type: reply.content_type.to_owned(),
    })
}

pub(super) async fn unsubscribe(
    context: &Context,
    request: pb::UnsubscribeRequest,
) -> Result<pb::UnsubscribeResponse> {
    let engine = LeaderEngine::get(context).await?;
    engine.unsubscribe(&request.token).await?;
    Ok(pb::UnsubscribeResponse {})
}
