//! The signatures of the notifications of Amazon SNS, SendGrid and Mailgun.

use std::time::Duration;

use base64::{Engine, engine::general_purpose::STANDARD};
use parking_lot::Mutex;
use ring::{
    hmac,
    signature::{self, UnparsedPublicKey},
};
use serde_json::Value;
use tagma_core::message;
use url::Url;

use super::providers::{sns_url, text};
use crate::{
    Callback, ChannelError, Environment, FieldInfo, Secret, http::Http, kinds::clock,
    settings::Settings,
};

pub(super) const SNS_TOPIC: FieldInfo = FieldInfo::new(
    "sns_topic",
    "The ARN of the SNS topic whose signed notifications are accepted",
);
pub(super) const SENDGRID_KEY: FieldInfo = FieldInfo::new(
    "sendgrid_key",
    "The public verification key of SendGrid's signed Event Webhook",
);
pub(super) const MAILGUN_KEY: FieldInfo =
    FieldInfo::new("mailgun_key", "Mailgun's webhook signing key").secret();

/// SNS waits 15 seconds for the response to its request, which can need two calls.
const SNS_TIMEOUT: Duration = Duration::from_secs(7);
/// The fields that SNS signs if they are present, in this order.
const SNS_FIELDS: [&str; 8] = [
    "Message",
    "MessageId",
    "Subject",
    "SubscribeURL",
    "Timestamp",
    "Token",
    "TopicArn",
    "Type",
];
/// In DER: the identifier of an RSA key, and the start of the bit string that holds the key.
const RSA_KEY_PREFIX: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01\x05\x00\x03\x82";
/// In DER, a public key on the curve P-256 has a header of this length, and then its point.
const P256_HEADER_BYTES: usize = 26;
const P256_POINT_BYTES: usize = 65;
/// Mailgun does not sign the body, so a signature must expire. It retries for some hours.
const MAILGUN_AGE_MAX_SECONDS: u64 = 86_400;

/// The providers whose notifications a channel accepts. Without any, it accepts unsigned ones.
pub(super) struct Signers {
    sns_topic: Option<String>,
    /// The URL of the last certificate of SNS, and its key.
    sns_key: Mutex<Option<(Url, Vec<u8>)>>,
    sendgrid_point: Option<Vec<u8>>,
    mailgun_key: Option<Secret>,
}

impl Signers {
    pub(super) fn new(settings: &Settings<'_>) -> Result<Self, ChannelError> {
        let sendgrid_key = settings.optional(SENDGRID_KEY.name);
        Ok(Self {
            sns_topic: settings.optional(SNS_TOPIC.name),
            sns_key: Mutex::default(),
            sendgrid_point: sendgrid_key.as_deref().map(p256_point).transpose()?,
            mailgun_key: settings.optional_secret(MAILGUN_KEY.name)?,
        })
    }

    /// Checks a JSON notification. One from SNS must also pass [`Self::check_sns`].
    pub(super) fn check(&self, request: &Callback, body: &Value) -> Result<(), ChannelError> {
        if self.sns_topic.is_none() && self.sendgrid_point.is_none() && self.mailgun_key.is_none() {
            return Ok(());
        }
        require(if body.is_array() {
            let point = self.sendgrid_point.as_deref();
            point.is_some_and(|point| is_from_sendgrid(point, request))
        } else if body["event-data"].is_object() {
            let key = self.mailgun_key.as_ref();
            key.is_some_and(|key| is_from_mailgun(key, &body["signature"]))
        } else {
            // SNS signs the messages of every customer's topic with the same key.
            let topic = self.sns_topic.as_deref();
            body["Type"].is_string() && topic == Some(text(&body["TopicArn"]))
        })
    }

    /// Checks the signature of a message from SNS, if the channel names a topic.
    pub(super) async fn check_sns(
        &self,
        body: &Value,
        environment: &Environment,
    ) -> Result<(), ChannelError> {
        if self.sns_topic.is_none() || !body["Type"].is_string() {
            return Ok(());
        }
        let url = sns_url(text(&body["SigningCertURL"]), environment)?;
        require(url.path().ends_with(".pem") && url.query().is_none())?;
        let key = self.key_at(url).await?;
        let algorithm = match text(&body["SignatureVersion"]) {
            "1" => &signature::RSA_PKCS1_2048_8192_SHA1_FOR_LEGACY_USE_ONLY,
            _ => &signature::RSA_PKCS1_2048_8192_SHA256,
        };
        let line = |name: &&str| Some(format!("{name}\n{}\n", body[*name].as_str()?));
        let signed: String = SNS_FIELDS.iter().filter_map(line).collect();
        let given = decode(text(&body["Signature"]));
        let key = UnparsedPublicKey::new(algorithm, key);
        require(key.verify(signed.as_bytes(), &given).is_ok())
    }

    /// The certificate is trusted because of the host that serves it.
    async fn key_at(&self, url: Url) -> Result<Vec<u8>, ChannelError> {
        let cached = self.sns_key.lock().clone();
        if let Some((_, key)) = cached.filter(|(known, _)| *known == url) {
            return Ok(key);
        }
        let pem = get_from_sns(&url).await?;
        let key = rsa_key(&pem).ok_or_else(unsigned)?;
        *self.sns_key.lock() = Some((url, key.clone()));
        Ok(key)
    }
}

/// The body at a URL that [`sns_url`] has accepted.
pub(super) async fn get_from_sns(url: &Url) -> Result<String, ChannelError> {
    let http = Http::with_timeout(url.to_string(), SNS_TIMEOUT)?;
    let reply = http.call(http.get("")).await;
    let reply = reply.map_err(ChannelError::repeatable)?;
    reply.check_status().map_err(ChannelError::repeatable)?;
    Ok(String::from_utf8_lossy(&reply.body).into_owned())
}

fn unsigned() -> ChannelError {
    ChannelError::Invalid(message!(
        "notification_unsigned",
        "the notification has no valid signature: check `sns_topic`, `sendgrid_key` or \
         `mailgun_key`"
    ))
}

fn require(is_signed: bool) -> Result<(), ChannelError> {
    if is_signed { Ok(()) } else { Err(unsigned()) }
}

/// The bytes of Base64 or PEM. Empty if it is neither.
fn decode(encoded: &str) -> Vec<u8> {
    let lines = encoded.lines().filter(|line| !line.contains("-----"));
    let compact: String = lines.map(str::trim).collect();
    STANDARD.decode(compact).unwrap_or_default()
}

fn p256_point(key: &str) -> Result<Vec<u8>, ChannelError> {
    let der = decode(key);
    if der.len() != P256_HEADER_BYTES + P256_POINT_BYTES {
        return Err(ChannelError::Invalid(message!(
            "sendgrid_key_invalid",
            "`sendgrid_key` must be the verification key that SendGrid shows, in Base64"
        )));
    }
    Ok(der[P256_HEADER_BYTES..].to_vec())
}

/// The `RSAPublicKey` in a certificate.
fn rsa_key(pem: &str) -> Option<Vec<u8>> {
    let der = decode(pem);
    let mut windows = der.windows(RSA_KEY_PREFIX.len());
    let start = windows.position(|window| window == RSA_KEY_PREFIX)? + RSA_KEY_PREFIX.len();
    let (length, bits) = der[start..].split_first_chunk::<2>()?;
    // The first byte of a bit string counts its unused bits.
    let key = bits.get(1..usize::from(u16::from_be_bytes(*length)))?;
    Some(key.to_vec())
}

fn is_from_sendgrid(point: &[u8], request: &Callback) -> bool {
    let [time, given] = ["timestamp", "signature"].map(|name| {
        let value = request.header(&format!("x-twilio-email-event-webhook-{name}"));
        value.unwrap_or_default()
    });
    let signed = [time.as_bytes(), request.body.as_slice()].concat();
    let key = UnparsedPublicKey::new(&signature::ECDSA_P256_SHA256_ASN1, point);
    key.verify(&signed, &decode(given)).is_ok()
}

fn is_from_mailgun(key: &Secret, proof: &Value) -> bool {
    let time = text(&proof["timestamp"]);
    let age = clock::now().timestamp().abs_diff(time.parse().unwrap_or(0));
    let key = hmac::Key::new(hmac::HMAC_SHA256, key.expose().as_bytes());
    let signed = format!("{time}{}", text(&proof["token"]));
    let given = hex::decode(text(&proof["signature"])).unwrap_or_default();
    age <= MAILGUN_AGE_MAX_SECONDS && hmac::verify(&key, signed.as_bytes(), &given).is_ok()
}
