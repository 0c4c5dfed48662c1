//! ReplyService.

use tagma_channels::TextReply;
use tagma_delivery::channel::{ReplyDecision, ReplyQuery, ReplyViewer};
use tagma_proto::pb::delivery::v1::{self as pb, reply_service_server::ReplyService};

use super::{super::rpc_table::rpc_table, leader::person};
use crate::{
    error::Result,
    service::{Context, delivery::LeaderEngine},
};

rpc_table! { ReplyService for Context;
    quorum list_replies(pb::ListRepliesRequest) => list;
    quorum decide_reply(pb::DecideReplyRequest) => decide;
    quorum record_reply(pb::RecordReplyRequest) => record;
}

fn viewer(context: &Context) -> ReplyViewer {
    ReplyViewer {
        author: context.author(),
        is_scoped: context.caller.row_scope().is_some(),
    }
}

async fn list(
    context: &Context,
    request: pb::ListRepliesRequest,
) -> Result<pb::ListRepliesResponse> {
    let engine = LeaderEngine::get(context).await?;
    let oneid = Some(request.oneid).filter(|oneid| *oneid != 0);
    let query = ReplyQuery {
        channel: request.channel,
        person: oneid.map(person).transpose()?,
        pending_only: request.pending_only,
        limit: request.limit as usize,
    };
    let list = engine.list_replies(&viewer(context), &query).await?;
    let people = list.replies.iter().filter_map(|reply| reply.oneid);
    let people = Vec::from_iter(people.chain(query.person));
    context.spend_people(&people).await?;
    let replies = list.replies.into_iter().map(|reply| pb::Reply {
        id: reply.id,
        channel: reply.channel,
        address: reply.address,
        oneid: reply.oneid.map(|oneid| oneid.get()),
        text: reply.text,
        received_unix_us: reply.received,
        meaning: reply.meaning.name().to_owned(),
        decision: reply.decision.map_or("", ReplyDecision::name).to_owned(),
        decided_by: reply.decided_by,
    });
    Ok(pb::ListRepliesResponse {
        replies: replies.collect(),
        total: list.total,
        pending: list.pending,
    })
}

async fn decide(
    context: &Context,
    request: pb::DecideReplyRequest,
) -> Result<pb::DecideReplyResponse> {
    let engine = LeaderEngine::get(context).await?;
    let refuses = request.decision == ReplyDecision::Refusal.name();
    if !refuses && request.decision != ReplyDecision::NoRefusal.name() {
        let rule = "`decision` must be `refusal` or `no_refusal`";
        return Err(tagma_delivery::Error::invalid(rule).into());
    }
    engine
        .decide_reply(&viewer(context), &request.id, refuses)
        .await?;
    Ok(pb::DecideReplyResponse {})
}

async fn record(
    context: &Context,
    request: pb::RecordReplyRequest,
) -> Result<pb::RecordReplyResponse> {
    let engine = LeaderEngine::get(context).await?;
    context.authorize_addresses()?;
    let reply = TextReply::new(request.address, &request.text, Some(request.message_id));
    let meaning = engine.record_reply(&request.channel, reply).await?;
    Ok(pb::RecordReplyResponse {
        meaning: meaning.name().to_owned(),
    })
}
