//! MessageService, and the wire form of an SMS.

use tagma_channels::Sms;
use tagma_delivery::library::{MessageDocument, SavedMessage};
use tagma_proto::pb::delivery::v1::{self as pb, message_service_server::MessageService};

use super::super::rpc_table::rpc_table;
use crate::{
    error::Result,
    service::{Context, delivery::LeaderEngine},
};

rpc_table! { MessageService for Context;
    quorum list_saved_messages(pb::ListSavedMessagesRequest) => list;
    quorum save_message(pb::SaveMessageRequest) => save;
}

async fn list(
    context: &Context,
    _: pb::ListSavedMessagesRequest,
) -> Result<pb::ListSavedMessagesResponse> {
    let engine = LeaderEngine::get(context).await?;
    let access = context.delivery_access().await;
    let all = engine.saved_messages()?.into_iter();
    let visible = all.filter(|one| access.sees_message(one));
    let messages = visible.map(saved_message).collect();
    Ok(pb::ListSavedMessagesResponse { messages })
}

async fn save(
    context: &Context,
    request: pb::SaveMessageRequest,
) -> Result<pb::SaveMessageResponse> {
    let engine = LeaderEngine::get(context).await?;
    let document = MessageDocument::from_json(&request.json)?;
    if let Ok(known) = engine.saved_message(document.name.as_str()) {
        context.authorize_message_edit(&known).await?;
    }
    let (author, creator) = (context.author(), context.creator());
    let saved = engine.save_message(&author, creator, document, request.revision);
    let saved = Some(saved_message(saved.await?));
    Ok(pb::SaveMessageResponse { saved })
}

fn saved_message(saved: SavedMessage) -> pb::SavedMessage {
    pb::SavedMessage {
        origin: saved.origin().name().to_owned(),
        json: saved.document.to_json(),
        name: saved.document.name.to_string(),
        title: saved.document.title,
        kind: saved.document.kind,
        revision: saved.revision.0,
        creator: saved.creator.map(|one| one.actor).unwrap_or_default(),
    }
}

pub(super) fn sms(sms: Sms) -> pb::Sms {
    pb::Sms {
        text: sms.text,
        encoding: sms.encoding.name().to_owned(),
        length: sms.length,
        parts: sms.parts,
        capacity: sms.capacity,
    }
}
