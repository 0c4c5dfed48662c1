//! The `email` kind: MIME messages with an unsubscribe link, sent over SMTP.

use std::sync::Arc;

use async_trait::async_trait;
use lettre::{
    Address,
    message::{
        Mailbox, MultiPart, SinglePart,
        header::{HeaderName, HeaderValue},
    },
};
use minijinja::HtmlEscape;

use super::smtp::SmtpClient;
use crate::{
    AddressType, Batch, Channel, ChannelError, Escape, FieldInfo, FieldType, KindInfo, Limits,
    Message, Mode, Sent, Status, settings::Settings, signature::sha256_hex,
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "email",
    title: "E-mail (SMTP)",
    mode: Mode::Send,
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
        FieldInfo::new("ca_certificate", "A further trusted certificate, in PEM").secret(),
        FieldInfo::new("from", "The sender, such as Shop <news@example.com>").required(),
        FieldInfo::new("reply_to", "The address for replies"),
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
            ChannelError::Invalid(format!(
                "`{name}` must be an e-mail address or NAME <ADDRESS>"
            ))
        })
    };
    Ok(Arc::new(Email {
        client: SmtpClient::new(settings)?,
        from: mailbox("from", settings.text("from")?)?,
        reply_to: settings
            .optional("reply_to")
            .map(|text| mailbox("reply_to", text))
            .transpose()?,
        label: settings
            .optional("unsubscribe_text")
            .unwrap_or_else(|| "Unsubscribe".to_owned()),
    }))
}

struct Email {
    client: SmtpClient,
    from: Mailbox,
    reply_to: Option<Mailbox>,
    label: String,
}

impl Email {
    fn compose(&self, message: &Message, to: &Address) -> Result<Vec<u8>, ChannelError> {
        let link = message.unsubscribe_url.as_deref().ok_or_else(|| {
            ChannelError::Fatal(
                "e-mail needs an unsubscribe link: start the coordinators with --http-url"
                    .to_owned(),
            )
        })?;
        let header = |name, value| HeaderValue::new(HeaderName::new_from_ascii_str(name), value);
        let id = sha256_hex(message.id.as_bytes());
        let mut builder = lettre::Message::builder()
            .from(self.from.clone())
            .to(Mailbox::new(None, to.clone()))
            .subject(message.content.text("subject"))
            .message_id(Some(format!(
                "<{}@{}>",
                &id[..32],
                self.from.email.domain()
            )))
            .raw_header(header("List-Unsubscribe", format!("<{link}>")))
            .raw_header(header(
                "List-Unsubscribe-Post",
                "List-Unsubscribe=One-Click".to_owned(),
            ));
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
            ChannelError::Invalid(format!("cannot compose the e-mail: {error}"))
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
        // Each message is a transaction of its own, which the server can defer by itself.
        Limits {
            people_per_call: 1,
            concurrent_calls: 8,
            ..Limits::default()
        }
    }

    fn normalize(&self, address: &str) -> Option<String> {
        let address = address.trim().to_ascii_lowercase();
        let plain = address
            .bytes()
            .all(|byte| byte.is_ascii_graphic() && !b"\"[".contains(&byte));
        let parsed = address.parse::<Address>().ok()?;
        (plain && parsed.domain().contains('.')).then_some(address)
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.client.test().await
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let [message] = batch.messages.as_slice() else {
            return Err(ChannelError::Invalid(
                "an e-mail batch must hold one message".to_owned(),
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
        let status = self.client.send(&self.from.email, to, &composed).await?;
        Ok(Sent::all(batch, status, None))
    }
}
