//! The pages behind an unsubscribe link, in Chinese and English.

use http::StatusCode;
use tagma_core::ErrorKind;
use tagma_proto::pb::delivery::v1::{
    GetUnsubscriptionRequest, GetUnsubscriptionResponse, UnsubscribeRequest, UnsubscribeResponse,
};

use crate::{
    callbacks::page,
    grpc::{Backend, Error, Result},
    response::Response,
};

const GET_UNSUBSCRIPTION: &str = "tagma.delivery.v1.CallbackService/GetUnsubscription";
const UNSUBSCRIBE: &str = "tagma.delivery.v1.CallbackService/Unsubscribe";

const TITLE: &str = "退订 Unsubscribe";

const DONE: &str = "<h1>已退订</h1><p lang=\"en\">You have been unsubscribed.</p>";

const INVALID: &str = "<h1>链接无效</h1><p>请使用消息中的完整链接。</p>\
    <p lang=\"en\">This link is not valid. Use the complete link from the message.</p>";

const FAILED: &str = "<h1>退订未成功</h1><p>请稍后重试。</p>\
    <p lang=\"en\">You have not been unsubscribed. Try again later.</p>";

/// Shows what the link leaves. It changes nothing, because mail scanners open links.
pub(crate) async fn ask(backend: &Backend, token: &str) -> Response {
    let token = token.to_owned();
    let request = GetUnsubscriptionRequest { token };
    let found: Result<GetUnsubscriptionResponse> = backend.unary(GET_UNSUBSCRIPTION, request).await;
    // A failure to describe the link must not keep the recipient from trying it.
    page(StatusCode::OK, TITLE, &form(&found.unwrap_or_default()))
}

/// Opts out of the message's topic, or with the query `medium` or `all`, of more.
///
/// The body is ignored: the page's form and one-click clients encode it differently.
pub(crate) async fn confirm(backend: &Backend, token: &str, query: Option<&str>) -> Response {
    use ErrorKind::{Invalid, NotFound, PermissionDenied, Unauthenticated};
    let request = UnsubscribeRequest {
        token: token.to_owned(),
        all_channels: query == Some("all"),
        all_topics: query == Some("medium"),
    };
    let called: Result<UnsubscribeResponse> = backend.unary(UNSUBSCRIBE, request).await;
    match called.as_ref().map_err(Error::kind) {
        Ok(_) => page(StatusCode::OK, TITLE, DONE),
        Err(Invalid | NotFound | PermissionDenied | Unauthenticated) => {
            page(StatusCode::NOT_FOUND, TITLE, INVALID)
        }
        Err(_) => page(StatusCode::SERVICE_UNAVAILABLE, TITLE, FAILED),
    }
}

/// One button for each choice, the narrowest first.
fn form(link: &GetUnsubscriptionResponse) -> String {
    let (chinese, english) = match link.medium.as_str() {
        "email" => ("邮件", "e-mails"),
        "sms" => ("短信", "text messages"),
        "call" => ("电话", "calls"),
        "wechat" => ("微信消息", "WeChat messages"),
        "push" => ("推送通知", "app notifications"),
        _ => ("消息（此渠道）", "messages on this channel"),
    };
    let mut buttons = String::new();
    if !link.topic.is_empty() {
        let topic = escape(&link.topic);
        buttons += &button(
            "topic",
            &format!("仅退订“{topic}”主题的{chinese}"),
            &format!("Stop only {english} about “{topic}”"),
        );
    }
    buttons += &button(
        "medium",
        &format!("退订全部营销{chinese}"),
        &format!("Stop all marketing {english}"),
    );
    buttons += &button("all", "退订所有渠道", "Stop on all channels");
    format!(
        "<h1>退订 <span lang=\"en\">Unsubscribe</span></h1>\
         <p>请选择您不想再收到的内容。</p>\
         <p lang=\"en\">Choose what you no longer want to receive.</p>\
         <form method=\"post\">{buttons}</form>"
    )
}

fn button(query: &str, chinese: &str, english: &str) -> String {
    format!(
        "<p><button formaction=\"?{query}\">{chinese}<br>\
         <span lang=\"en\">{english}</span></button></p>"
    )
}

/// Text for the content of an element.
fn escape(text: &str) -> String {
    let text = text.replace('&', "&amp;");
    text.replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn form_of(medium: &str, topic: &str) -> String {
        form(&GetUnsubscriptionResponse {
            medium: medium.to_owned(),
            topic: topic.to_owned(),
        })
    }

    #[test]
    fn the_page_offers_the_topic_the_medium_and_everything() {
        let page = form_of("email", "<b>R&D");
        assert!(
            page.contains("仅退订“&lt;b&gt;R&amp;D”主题的邮件"),
            "{page}"
        );
        assert!(page.contains("Stop only e-mails about “&lt;b&gt;R&amp;D”"));
        assert!(page.contains("Stop all marketing e-mails"));
        assert_eq!(page.matches("<button").count(), 3);

        let page = form_of("sms", "");
        assert!(page.contains("退订全部营销短信") && page.contains("?all"));
        assert_eq!(page.matches("<button").count(), 2);
    }
}
