//! The `email` kind: MIME messages with an unsubscribe link, sent over SMTP.

use std::{
    sync::{Arc, Once},
    time::Duration,
};

use async_trait::async_trait;
use lettre::{
    Address,
    message::{
        Mailbox, MultiPart, SinglePart,
        header::{HeaderName, HeaderValue},
    },
};
use minijinja::HtmlEscape;
use serde_json::Value;
use tagma_core::message;

use super::{
    feedback, mailed_reports,
    message_id::MessageIds,
    providers,
    signers::{self, Signers},
    smtp::SmtpClient,
};
use crate::{
    AddressType, Batch, Callback, CallbackReply, Channel, ChannelError, Environment, Escape,
    FieldInfo, FieldType, KindInfo, Limits, Medium, Message, Mode, Rate, Secret, Sent, Status,
    callback::URL_TOKEN, kinds::webhook, oauth, settings::Settings,
};

/// The hosts at which a mailbox of Microsoft 365 submits mail, and that mailbox's quota.
const MICROSOFT_HOSTS: [&str; 2] = ["smtp.office365.com", "smtp.partner.outlook.cn"];
const MICROSOFT_QUOTA: Rate = Rate {
    calls: 10_000,
    per: Duration::from_secs(86_400),
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "email",
    title: "E-mail (SMTP)",
    mode: Mode::Send,
    medium: Medium::Email,
    address: AddressType::Email,
    settings: &[
        FieldInfo::new("host", "The mail server; it must be an allowed host").required(),
        FieldInfo::new(
            "port",
            "The port; default 587, or 465 with tls, or 25 with none",
        )
        .of_type(FieldType::Integer),
        FieldInfo::new("security", "The encryption; default starttls")
            .one_of(&["starttls", "tls", "none"]),
        FieldInfo::new("username", "The user name"),
        FieldInfo::new("password", "The password").secret(),
        oauth::TOKEN_URL,
        oauth::CLIENT_ID,
        oauth::CLIENT_SECRET,
        oauth::REFRESH_TOKEN,
        oauth::SCOPE,
        FieldInfo::new(
            "ehlo_name",
            "The host name in the SMTP greeting; default the domain of `from`",
        ),
        FieldInfo::new("ca_certificate", "A further trusted certificate, in PEM").secret(),
        FieldInfo::new("from", "The sender, such as Shop <news@example.com>").required(),
        FieldInfo::new("reply_to", "The address for replies"),
        FieldInfo::new("bounce_to", "The address for bounces; default `from`"),
        FieldInfo::new(
            "concurrency",
            "Maximum connections, from 1 to 64; default 8, or 3 for Microsoft 365",
        )
        .of_type(FieldType::Integer),
        URL_TOKEN,
        signers::SNS_TOPIC,
        signers::SENDGRID_KEY,
        signers::MAILGUN_KEY,
        FieldInfo::new(
            "account",
            "A name that tells accounts with the same `host` and `username` apart",
        ),
        FieldInfo::new(
            "unsubscribe_text",
            "The label of the unsubscribe link; default Unsubscribe",
        ),
        FieldInfo::TIMEOUT,
    ],
    content: &[
        FieldInfo::new("subject", "The subject")
            .required()
            .at_most(900),
        FieldInfo::new("text", "The plain text")
            .required()
            .escaped(Escape::Text)
            .at_most(131_072),
        FieldInfo::new("html", "The HTML version")
            .escaped(Escape::Html)
            .at_most(262_144),
    ],
    open,
};

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    let mailbox = |name: &str, text: String| {
        let mailbox = text
            .parse::<Mailbox>()
            .ok()
            .filter(|parsed| parsed.email.to_string().is_ascii());
        mailbox.ok_or_else(|| {
            ChannelError::Invalid(message!(
                "invalid_mailbox",
                "`{name}` must be an e-mail address or NAME <ADDRESS>",
                name
            ))
        })
    };
    let optional = |name: &str| settings.optional(name).map(|text| mailbox(name, text));
    let from = mailbox("from", settings.text("from")?);
    let domain = from.as_ref().map_or("", |from| from.email.domain());
    let (client, from) = (SmtpClient::new(settings, domain)?, from?);
    let bounce_to = optional("bounce_to").transpose()?;
    let callback_token = settings.optional_secret(URL_TOKEN.name)?;
    let host = settings.text("host")?.to_lowercase();
    // Some providers have one user name for all accounts, such as SendGrid's `apikey`.
    let [user, name] =
        ["username", "account"].map(|key| settings.optional(key).unwrap_or_default());
    let is_microsoft = MICROSOFT_HOSTS.contains(&host.as_str());
    Ok(Arc::new(Email {
        client,
        // Each message is a transaction of its own, which the server can defer by itself.
        limits: Limits {
            people_per_call: 1,
            concurrent_calls: webhook::concurrency_or(settings, if is_microsoft { 3 } else { 8 })?,
            likely_rate: is_microsoft.then_some(MICROSOFT_QUOTA),
            ..Limits::default()
        },
        signers: Signers::new(settings)?,
        account: format!("smtp/{host}/{user}/{name}"),
        ids: MessageIds::new(callback_token.as_ref(), from.email.domain()),
        bounce_to: bounce_to.unwrap_or_else(|| from.clone()).email,
        from,
        reply_to: optional("reply_to").transpose()?,
        callback_token,
        environment: Environment {
            allowed_hosts: settings.environment.allowed_hosts.clone(),
            ..Environment::default()
        },
        plain_link_warning: Once::new(),
        label: settings
            .optional("unsubscribe_text")
            .unwrap_or_else(|| "Unsubscribe".to_owned()),
    }))
}

struct Email {
    client: SmtpClient,
    limits: Limits,
    signers: Signers,
    account: String,
    ids: MessageIds,
    from: Mailbox,
    bounce_to: Address,
    reply_to: Option<Mailbox>,
    label: String,
    callback_token: Option<Secret>,
    /// The hosts at which a subscription may be confirmed.
    environment: Environment,
    plain_link_warning: Once,
}

impl Email {
    fn compose(&self, message: &Message, to: &Address) -> Result<Vec<u8>, ChannelError> {
        let link = message.unsubscribe_url.as_deref().ok_or_else(|| {
            ChannelError::Fatal(message!(
                "no_unsubscribe_url",
                "e-mail needs an unsubscribe link: start the coordinators with --http-url"
            ))
        })?;
        let header = |name, value| HeaderValue::new(HeaderName::new_from_ascii_str(name), value);
        let mut builder = lettre::Message::builder()
            .from(self.from.clone())
            .to(Mailbox::new(None, to.clone()))
            .subject(message.content.text("subject"))
            .message_id(Some(self.ids.header(&message.id)))
            .raw_header(header("List-Unsubscribe", format!("<{link}>")));
        // RFC 8058 allows one-click only with HTTPS.
        if link.starts_with("https://") {
            let value = "List-Unsubscribe=One-Click".to_owned();
            builder = builder.raw_header(header("List-Unsubscribe-Post", value));
        } else {
            self.plain_link_warning.call_once(|| {
                tracing::warn!("e-mail has no one-click unsubscribe: --http-url must be https://");
            });
        }
        if let Some(reply_to) = &self.reply_to {
            builder = builder.reply_to(reply_to.clone());
        }
        let mut text = message.content.text("text").to_owned();
        if !text.contains(link) {
            text = format!("{text}\n\n{}: {link}", self.label);
        }
        let composed = match message.content.text("html") {
            "" => builder.singlepart(SinglePart::plain(text)),
            html => builder.multipart(MultiPart::alternative_plain_html(
                text,
                self.linked(html, link),
            )),
        };
        let composed = composed.map_err(|error| {
            ChannelError::Invalid(format!("cannot compose the e-mail: {error}").into())
        })?;
        Ok(composed.formatted())
    }

    /// `html` with the unsubscribe link at the end of its body, unless it has the link already.
    fn linked(&self, html: &str, link: &str) -> String {
        let mut html = html.to_owned();
        if !html.contains(link) {
            let end = html
                .to_ascii_lowercase()
                .rfind("</body>")
                .unwrap_or(html.len());
            let (link, label) = (HtmlEscape(link), HtmlEscape(&self.label));
            html.insert_str(end, &format!("<p><a href=\"{link}\">{label}</a></p>"));
        }
        html
    }
}

#[async_trait]
impl Channel for Email {
    fn limits(&self) -> Limits {
        self.limits.clone()
    }

    fn normalize(&self, address: &str) -> Option<String> {
        feedback::normalize(address)
    }

    fn account(&self) -> Option<String> {
        Some(self.account.clone())
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.client.test().await
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let [message] = batch.messages.as_slice() else {
            return Err(ChannelError::Invalid(
                "an e-mail batch must hold one message".into(),
            ));
        };
        let Ok(to) = message.address.parse::<Address>() else {
            return Ok(Sent::all(
                batch,
                Status::Failed("bad_address".to_owned()),
                None,
            ));
        };
        let composed = self.compose(message, &to)?;
        let status = self.client.send(&self.bounce_to, &to, &composed).await?;
        Ok(Sent::all(batch, status, None))
    }

    fn callback(&self, request: &Callback) -> Result<CallbackReply, ChannelError> {
        request.check_token(self.callback_token.as_ref())?;
        // SNS labels its JSON as plain text, so the body decides.
        let events = match request.body.trim_ascii_start().first() {
            None => Vec::new(),
            Some(b'{' | b'[') => {
                let invalid = |_| ChannelError::Invalid("the body is not valid JSON".into());
                let body: Value = serde_json::from_slice(&request.body).map_err(invalid)?;
                self.signers.check(request, &body)?;
                providers::events(&body)?
            }
            Some(_) => mailed_reports::events(&request.body, &self.ids)?,
        };
        Ok(CallbackReply {
            content_type: "application/json",
            body: "{}".to_owned(),
            events,
        })
    }

    fn calls_to_confirm(&self, request: &Callback) -> bool {
        // Only messages of SNS have this field.
        let body = serde_json::from_slice(&request.body).unwrap_or(Value::Null);
        body["Type"].is_string()
    }

    async fn confirm_subscription(&self, request: &Callback) -> Result<(), ChannelError> {
        request.check_token(self.callback_token.as_ref())?;
        let body = serde_json::from_slice(&request.body).unwrap_or(Value::Null);
        self.signers.check_sns(&body, &self.environment).await?;
        let Some(url) = providers::subscription_url(&body, &self.environment)? else {
            return Ok(());
        };
        signers::get_from_sns(&url).await.map(drop)
    }
}
