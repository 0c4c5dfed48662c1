//! E-mail, against the SMTP server aiosmtpd.

use std::{fs, sync::Arc};

use serde_json::{Value, json};
use tagma_channels::{Batch, Channel, ChannelError, Environment, Status};
use tagma_fake_channels::{Server, ads};

use crate::{
    python::Script,
    support::{batch, failed, open, rejected, rejection},
};

const LINK: &str = "https://tagma.example/unsubscribe/\
                    0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef0123456789";

struct MailServer {
    script: Script,
    ports: Value,
    certificate: String,
}

impl MailServer {
    fn start() -> Option<Self> {
        let directory = tempfile::tempdir().expect("a directory");
        let pair = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a key");
        fs::write(directory.path().join("cert.pem"), pair.cert.pem()).expect("a file");
        fs::write(
            directory.path().join("key.pem"),
            pair.signing_key.serialize_pem(),
        )
        .expect("a file");
        let (script, ports) = Script::start("smtp_server.py", &directory.path().to_string_lossy())?;
        Some(Self {
            script,
            ports,
            certificate: pair.cert.pem(),
        })
    }

    /// A channel to the port for `security`, with further or replaced settings.
    fn channel(&self, security: &str, changes: Value) -> Arc<dyn Channel> {
        let mut settings = json!({
            "host": "127.0.0.1", "port": self.ports[security], "security": security,
            "from": "诊所 <news@example.com>", "unsubscribe_text": "退订", "ca_certificate": "env:CA",
        });
        for (name, value) in changes.as_object().expect("an object") {
            settings[name] = value.clone();
        }
        let variables = [
            ("CA", &*self.certificate),
            ("RIGHT", "correct horse"),
            ("WRONG", "hunter2"),
            ("CLIENT", ads::CLIENT_SECRET),
            ("REFRESH", ads::REFRESH_TOKEN),
        ];
        open("email", settings, &variables)
    }
}

fn mail(to: &str) -> Batch {
    let html = "<html><body><b>你好</b></body></html>";
    let mut batch = batch(
        "k",
        &[to],
        &[
            ("subject", "春季优惠"),
            ("text", "你好\n.\nbye"),
            ("html", html),
        ],
    );
    batch.messages[0].unsubscribe_url = Some(LINK.to_owned());
    batch
}

async fn send(channel: &Arc<dyn Channel>, to: &str) -> Result<Status, ChannelError> {
    channel
        .send(&mail(to))
        .await
        .map(|sent| sent.statuses[0].clone())
}

#[tokio::test]
async fn messages_arrive_with_an_unsubscribe_link_and_replies_are_classified() {
    let Some(mut server) = MailServer::start() else {
        return;
    };
    let channel = server.channel("none", json!({}));
    channel.test().await.unwrap();
    assert_eq!(send(&channel, "a@example.com").await, Ok(Status::Accepted));
    assert_eq!(
        send(&channel, "unknown@example.com").await,
        Ok(Status::HardBounce)
    );
    assert_eq!(
        send(&channel, "full@example.com").await,
        Ok(failed("deferred"))
    );
    assert_eq!(send(&channel, "b@example.com").await, Ok(Status::Accepted));
    assert_eq!(
        rejected(send(&channel, "spam@example.com").await),
        "rejected"
    );
    let busy = send(&channel, "busy@example.com").await.unwrap_err();
    let relay = send(&channel, "relay@example.com").await.unwrap_err();
    std::assert_matches!(
        (&busy, &relay),
        (ChannelError::Retry { .. }, ChannelError::Rejected(_))
    );
    assert!(!format!("{busy:?} {relay:?}").contains('@'));
    let lost = send(&channel, "disconnect@example.com").await;
    assert!(matches!(lost, Err(ChannelError::Unknown(_))), "{lost:?}");
    let unlinked = channel
        .send(&batch("k", &["c@example.com"], &[("text", "x")]))
        .await;
    std::assert_matches!(unlinked, Err(ChannelError::Fatal(_)));

    let received = server.script.received();
    let recipients: Vec<_> = received
        .iter()
        .map(|message| &message["recipient"])
        .collect();
    assert_eq!(
        recipients,
        ["a@example.com", "b@example.com", "disconnect@example.com"]
    );
    assert_eq!(
        received[0]["peer"], received[1]["peer"],
        "the connection is reused"
    );
    let headers = &received[0]["headers"];
    assert_eq!(headers["Subject"], "春季优惠");
    assert_eq!(headers["From"], "诊所 <news@example.com>");
    assert_eq!(headers["List-Unsubscribe"], format!("<{LINK}>"));
    assert_eq!(
        headers["List-Unsubscribe-Post"],
        "List-Unsubscribe=One-Click"
    );
    let text = received[0]["plain"].as_str().unwrap().replace('\r', "");
    assert_eq!(text.trim_end(), format!("你好\n.\nbye\n\n退订: {LINK}"));
    let html = received[0]["html"].as_str().unwrap().replace("&#x2f;", "/");
    assert!(
        html.contains(&format!("<a href=\"{LINK}\">退订</a></p></body>")),
        "{html}"
    );
}

#[tokio::test]
async fn encryption_and_passwords_are_checked() {
    let Some(mut server) = MailServer::start() else {
        return;
    };
    let signed_in = server.channel(
        "starttls",
        json!({"username": "tagma", "password": "env:RIGHT"}),
    );
    assert_eq!(
        send(&signed_in, "a@example.com").await,
        Ok(Status::Accepted)
    );
    let implicit = server.channel("tls", json!({}));
    assert_eq!(send(&implicit, "b@example.com").await, Ok(Status::Accepted));
    for changes in [
        json!({"username": "tagma", "password": "env:WRONG"}),
        json!({}),
        json!({"port": server.ports["none"]}),
    ] {
        let error = send(&server.channel("starttls", changes), "c@example.com")
            .await
            .unwrap_err();
        assert!(
            matches!(&error, ChannelError::Fatal(text) if !text.contains("hunter2")),
            "{error:?}"
        );
    }
    let untrusted = server
        .channel("starttls", json!({"ca_certificate": null}))
        .test()
        .await;
    assert!(untrusted.unwrap_err().to_string().contains("certificate"));
    assert_eq!(server.script.received().len(), 2);
}

#[tokio::test]
async fn a_rejected_oauth_token_is_replaced() {
    let Some(mut server) = MailServer::start() else {
        return;
    };
    let issuer = Server::start(ads::OAuthApp::default());
    let oauth = |username: &str| {
        json!({
            "username": username, "token_url": issuer.url(), "client_id": ads::CLIENT_ID,
            "client_secret": "env:CLIENT", "refresh_token": "env:REFRESH",
        })
    };
    // The mail server treats the first token as expired.
    let channel = server.channel("starttls", oauth("tagma"));
    assert_eq!(send(&channel, "a@example.com").await, Ok(Status::Accepted));
    channel.test().await.unwrap();
    assert_eq!(issuer.state().access_tokens.issued(), 2);
    assert_eq!(server.script.received().len(), 1);

    let mut settings = oauth("other");
    settings["refresh_token"] = Value::Null;
    let error = server
        .channel("starttls", settings)
        .test()
        .await
        .unwrap_err();
    assert!(
        matches!(&error, ChannelError::Fatal(text) if text.contains("XOAUTH2")),
        "{error}"
    );
}

#[test]
fn addresses_and_settings_are_checked() {
    let mut settings = json!({"host": "127.0.0.1", "security": "none", "from": "a@example.com"});
    let channel = open("email", settings.clone(), &[]);
    assert_eq!(
        channel.normalize(" Mary@Example.COM ").as_deref(),
        Some("mary@example.com")
    );
    for address in [
        "",
        "mary",
        "mary@host",
        "a@example.com\r\nBcc: b@example.com",
        "a b@example.com",
    ] {
        assert_eq!(channel.normalize(address), None, "{address}");
    }
    (settings["username"], settings["password"]) = (json!("tagma"), json!("env:P"));
    let error = rejection("email", settings, &Environment::loopback(&[("P", "x")]));
    assert!(error.contains("needs encryption"), "{error}");
}
