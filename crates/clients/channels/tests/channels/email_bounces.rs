//! E-mail's rejections, bounces and complaints, against the SMTP double.

use std::{sync::Arc, time::Duration};

use serde_json::{Value, json};
use tagma_channels::{Callback, CallbackEvent, Channel, ChannelError, ReceiptTarget, Status};
use tagma_fake_channels::{
    Request, Response, Server, Service,
    smtp::{Mail, Mailboxes, SmtpServer, reports},
};

use crate::support::{batch, failed, open, post, rejected};

const ANN: &str = "ann@example.com";

fn channel(server: &SmtpServer, further: &[(&str, &str)]) -> Arc<dyn Channel> {
    let mut settings = json!({
        "host": "127.0.0.1", "port": server.port(), "security": "none",
        "from": "news@shop.example", "callback_token": "env:T",
    });
    for (name, value) in further {
        settings[*name] = (*value).into();
    }
    open("email", settings, &[("T", "t0+ken")])
}

async fn send(channel: &dyn Channel) -> Result<Status, ChannelError> {
    let mut batch = batch("k", &[ANN], &[("subject", "Hi"), ("text", "Hi")]);
    batch.messages[0].unsubscribe_url = Some("http://tagma.example/unsubscribe/x".to_owned());
    Ok(channel.send(&batch).await?.statuses.remove(0))
}

/// A channel, and the message `k-0` that it sent.
async fn sent_mail() -> (Arc<dyn Channel>, Mail) {
    let server = SmtpServer::start(Mailboxes::default());
    let channel = channel(&server, &[]);
    send(&*channel).await.expect("a working server");
    let mail = server.state().received.remove(0);
    (channel, mail)
}

fn owned(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

fn hard(address: &str, message: &str) -> Vec<CallbackEvent> {
    let (address, message) = (owned(address), owned(message));
    vec![CallbackEvent::HardBounce { address, message }]
}

fn complaint(address: &str, message: &str) -> Vec<CallbackEvent> {
    let (address, message) = (owned(address), owned(message));
    vec![CallbackEvent::Complaint { address, message }]
}

fn receipt(status: Status) -> Vec<CallbackEvent> {
    vec![CallbackEvent::Receipt {
        target: ReceiptTarget::Message("k-0".to_owned()),
        address: None,
        status,
    }]
}

#[tokio::test]
async fn the_greeting_names_a_host_and_one_click_needs_https() {
    let server = SmtpServer::start(Mailboxes::default());
    let named = [
        ("ehlo_name", "mx.shop.example"),
        ("bounce_to", "b@shop.example"),
    ];
    for further in [&[][..], &named] {
        assert_eq!(
            send(&*channel(&server, further)).await,
            Ok(Status::Accepted)
        );
    }
    let received = server.state().received.clone();
    let envelopes = Vec::from_iter(received.iter().map(|mail| (&*mail.client, &*mail.from)));
    assert_eq!(
        envelopes,
        [
            ("shop.example", "news@shop.example"),
            ("mx.shop.example", "b@shop.example")
        ]
    );
    assert!(received[0].header("List-Unsubscribe").is_some());
    assert_eq!(received[0].header("List-Unsubscribe-Post"), None);
}

#[tokio::test]
async fn only_a_missing_mailbox_is_a_hard_bounce() {
    let server = SmtpServer::start(Mailboxes::default());
    let channel = channel(&server, &[]);
    for (reply, expected) in [
        (
            "550 5.1.1 <ann@example.com> does not exist",
            "Ok(HardBounce",
        ),
        ("550 User not found: ann@example.com", "Ok(HardBounce"),
        ("552 5.2.2 mailbox full", "Ok(Failed(\"deferred"),
        ("550 5.2.1 mailbox disabled", "Ok(Failed(\"bad_address"),
        ("554 5.7.1 <ann@example.com> access denied", "Err(Rejected"),
        ("550 relay not permitted for 5.1.1.9", "Err(Rejected"),
        (
            "550 5.1.0 Sender address rejected: User unknown",
            "Err(Fatal",
        ),
        ("553 5.1.8 domain of sender does not exist", "Err(Fatal"),
        ("530 5.7.0 authentication required", "Err(Fatal"),
        ("450 4.1.8 domain of sender not found", "Err(Retry"),
        ("450 4.2.0 greylisted", "Err(Retry"),
    ] {
        server
            .state()
            .rcpt_replies
            .insert(ANN.to_owned(), reply.to_owned());
        let result = format!("{:?}", send(&*channel).await);
        assert!(
            result.starts_with(expected) && !result.contains('@'),
            "{reply}: {result}"
        );
    }
    // The greylisting never ends.
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(15 * 60)).await;
    tokio::time::resume();
    std::assert_matches!(send(&*channel).await, Err(ChannelError::Retry { .. }));
    assert_eq!(rejected(send(&*channel).await), "deferred");

    *server.state() = Mailboxes {
        data_reply: owned("554 Message rejected: Email address is not verified"),
        throttle: 1,
        ..Mailboxes::default()
    };
    std::assert_matches!(send(&*channel).await, Err(ChannelError::Retry { .. }));
    assert_eq!(rejected(send(&*channel).await), "rejected");
}

#[tokio::test]
async fn mailed_reports_name_their_message() {
    let (channel, mail) = sent_mail().await;
    let soft = || receipt(failed("undelivered"));
    let bounce = reports::dsn(&mail, "5.1.1");
    let forwarded = bounce.replace("rfc822; ann@example.com", "rfc822; ann@other.example");
    let generic = reports::dsn(&mail, "5.0.0").replace("550 5.0.0", "550 5.1.1\r\n gone");
    let bare = reports::dsn(
        &Mail {
            data: String::new(),
            ..mail.clone()
        },
        "5.1.1",
    );
    let wrapped = format!("Content-Type: multipart/mixed; boundary=x\n\n--x\n{bounce}\n--x--\n");
    let abuse = reports::arf(&mail);
    let nested = "Content-Type: message/rfc822\n\n".repeat(30_000);
    for (body, expected) in [
        (bounce.clone(), hard(ANN, "k-0")),
        (bounce.replace("\r\n", "\n"), hard(ANN, "k-0")),
        (
            format!("From MAILER-DAEMON Mon Mar  2 10:00:00 2026\n{bounce}"),
            hard(ANN, "k-0"),
        ),
        (forwarded, hard(ANN, "k-0")),
        (generic, hard(ANN, "k-0")),
        (wrapped, hard(ANN, "k-0")),
        (bare, vec![]),
        (reports::dsn(&mail, "5.2.2"), soft()),
        (reports::dsn(&mail, "5.7.1"), soft()),
        (
            reports::dsn(&mail, "4.4.7").replace("delayed", "failed"),
            soft(),
        ),
        (reports::dsn(&mail, "4.4.1"), vec![]),
        (reports::dsn(&mail, "2.0.0"), receipt(Status::Delivered)),
        (abuse.clone(), complaint("", "k-0")),
        (abuse.replace("abuse", "not-spam"), vec![]),
        // The signature belongs to another message.
        (abuse.replace("tagma.k-0", "tagma.k-1"), vec![]),
        ("Subject: Out of office\r\n\r\nBack soon".to_owned(), vec![]),
        (nested, vec![]),
    ] {
        assert_eq!(
            channel.callback(&post(&body)).unwrap().events,
            expected,
            "{body:.2000}"
        );
    }
    for query in ["", "token=other"] {
        let request = Callback {
            query: query.to_owned(),
            ..post(&bounce)
        };
        std::assert_matches!(channel.callback(&request), Err(ChannelError::Invalid(_)));
    }
    for body in ["{", "{}", "no report"] {
        assert!(
            matches!(channel.callback(&post(body)), Err(ChannelError::Invalid(_))),
            "{body}"
        );
    }
}

#[tokio::test]
async fn a_diagnosis_is_unfolded_and_overrules_the_status() {
    let (channel, mail) = sent_mail().await;
    for (status, diagnosis, is_hard) in [
        (
            "5.4.1",
            "Recipient address\r\n    rejected: Access denied",
            true,
        ),
        ("5.1.351", "The next server says: User\r\n\tunknown", true),
        ("5.1.1", "<blacklist@example.com> is gone", true),
        ("5.1.3", "see https://www.spamhaus.example/", false),
        ("5.1.1", "your IP address is blacklisted", false),
        ("5.1.1", "the user is over\r\n quota", false),
    ] {
        let bounce = reports::dsn(&mail, status);
        let bounce = bounce.replace(&format!("550 {status}"), &format!("550 {diagnosis}"));
        let expected = if is_hard {
            hard(ANN, "k-0")
        } else {
            receipt(failed("undelivered"))
        };
        let events = channel.callback(&post(&bounce)).unwrap().events;
        assert_eq!(events, expected, "{diagnosis}");
    }
}

#[tokio::test]
async fn providers_report_bounces_and_complaints() {
    let (channel, mail) = sent_mail().await;
    let id = mail.header("Message-ID").unwrap();
    let soft = || receipt(failed("undelivered"));
    let sendgrid = |event: &str, status: &str| {
        json!([{"email": ANN, "smtp-id": id, "event": event, "status": status}]).to_string()
    };
    let mailgun = |event: &str, severity: &str, reply: &str| {
        let message = json!({"headers": {"message-id": id.trim_matches(['<', '>'])}});
        let data = json!({
            "event": event, "severity": severity, "recipient": ANN, "message": message,
            "delivery-status": {"code": 550, "message": reply},
        });
        json!({"event-data": data}).to_string()
    };
    let permanent = reports::ses_bounce(&mail, "Permanent");
    let envelope: Value = serde_json::from_str(&permanent).unwrap();
    for (body, expected) in [
        (permanent, hard(ANN, "k-0")),
        (
            envelope["Message"].as_str().unwrap().to_owned(),
            hard(ANN, "k-0"),
        ),
        (reports::ses_bounce(&mail, "Transient"), soft()),
        (reports::ses_complaint(&mail), complaint(ANN, "k-0")),
        (sendgrid("bounce", "5.1.1"), hard(ANN, "k-0")),
        (sendgrid("bounce", "5.2.2"), soft()),
        (sendgrid("spamreport", ""), complaint(ANN, "k-0")),
        (sendgrid("open", ""), vec![]),
        (
            mailgun("failed", "permanent", "5.1.1 gone"),
            hard(ANN, "k-0"),
        ),
        (mailgun("failed", "permanent", "5.7.1 spam"), soft()),
        (mailgun("failed", "temporary", ""), vec![]),
        (mailgun("complained", "", ""), complaint(ANN, "k-0")),
    ] {
        assert_eq!(
            channel.callback(&post(&body)).unwrap().events,
            expected,
            "{body}"
        );
    }
}

struct Topic;

impl Service for Topic {
    fn handle(&mut self, request: &Request) -> Response {
        Response::empty(if request.parameter("Token") == "abc" {
            200
        } else {
            403
        })
    }
}

#[tokio::test]
async fn a_subscription_is_confirmed_only_for_a_caller_with_the_token() {
    let (channel, mail) = sent_mail().await;
    let topic = Server::start(Topic);
    let url = format!("{}/?Action=ConfirmSubscription&Token=abc", topic.url());
    let body = json!({"Type": "SubscriptionConfirmation", "SubscribeURL": url, "Message": "Hi"});
    let request = post(&body.to_string());
    assert_eq!(channel.callback(&request).unwrap().events, []);
    assert!(channel.calls_to_confirm(&request));
    assert!(!channel.calls_to_confirm(&post("{}")));
    let anonymous = Callback {
        query: String::new(),
        ..request.clone()
    };
    channel.confirm_subscription(&anonymous).await.unwrap_err();
    channel
        .confirm_subscription(&post(&reports::ses_complaint(&mail)))
        .await
        .unwrap();
    assert_eq!(topic.calls(), []);
    channel.confirm_subscription(&request).await.unwrap();
    assert_eq!(topic.calls().len(), 1);
}
