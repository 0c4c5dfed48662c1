//! The receipts and opt-outs in the callbacks of an Official Account or Mini Program.

use super::{
    api::opaque_id,
    envelope::{Envelope, reply},
    xml::XmlFields,
};
use crate::{
    Callback, CallbackEvent, CallbackReply, ChannelError, ReceiptTarget, ReplyMeaning, Status,
    TextReply,
};

/// Responds to the check of the URL, which is a GET, or decodes an event.
pub(super) fn receive(
    envelope: Option<&Envelope>,
    request: &Callback,
) -> Result<CallbackReply, ChannelError> {
    let envelope = Envelope::required(envelope)?;
    if request.method == "GET" {
        envelope.verify(request, "signature", "")?;
        return Ok(reply(
            request.parameter("echostr").unwrap_or_default(),
            Vec::new(),
        ));
    }
    Ok(reply(
        "success",
        decode(&envelope.event(request)?).into_iter().collect(),
    ))
}

fn decode(event: &XmlFields) -> Option<CallbackEvent> {
    let address = opaque_id(event.text("FromUserName"));
    if event.text("MsgType") == "text" {
        let id = event.text("MsgId").to_owned();
        let reply = TextReply::new(address?, event.text("Content"), Some(id));
        // Followers type the account's own keywords and chat with its service staff, so a text
        // that is not recognized is no reaction to marketing.
        let is_clear = matches!(reply.meaning, ReplyMeaning::Refusal | ReplyMeaning::OptIn);
        return is_clear.then(|| reply.into());
    }
    let failed = |reason: &str| Status::Failed(reason.to_owned());
    let status = match event.text("Event") {
        // Only a follower causes `SCAN` or uses the menu, which makes up for a missed `subscribe`.
        name @ ("subscribe" | "unsubscribe" | "SCAN" | "CLICK" | "VIEW") => {
            return Some(CallbackEvent::Reachability {
                address: address?,
                staff: None,
                is_reachable: name != "unsubscribe",
                time_seconds: event.text("CreateTime").parse().ok(),
            });
        }
        "subscribe_msg_change_event" => {
            event
                .all("SubscribeStatusString")
                .find(|status| *status == "reject")?;
            return Some(CallbackEvent::OptOut { address: address? });
        }
        "TEMPLATESENDJOBFINISH" => match event.text("Status") {
            "success" => Status::Delivered,
            status if status.contains("user block") => failed("blocked"),
            status if status.starts_with("failed") => failed("undelivered"),
            _ => return None,
        },
        "subscribe_msg_sent_event" => match event.text("ErrorCode") {
            "" => return None,
            "0" => Status::Delivered,
            _ => failed("undelivered"),
        },
        // The event has only totals, so it decides a person's outcome only if no message was sent.
        "MASSSENDJOBFINISH" if event.text("SentCount") == "0" => failed("undelivered"),
        _ => return None,
    };
    let target = ReceiptTarget::Reference(event.all("MsgID").next()?.to_owned());
    Some(CallbackEvent::Receipt {
        target,
        address: None,
        status,
    })
}
