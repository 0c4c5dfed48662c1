//! Signed unsubscribe links. A token holds no address and never expires.
//!
//! A token is the URL-safe Base64 of:
//!
//! | Bytes | Content |
//! | --- | --- |
//! | 16 | Keyed BLAKE3 hash of the rest |
//! | 8 | The address's hash |
//! | 8 | The OneID, big-endian; 0 in a test message |
//! | rest | The channel's name; for a message with a topic, also a newline and the topic |

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use tagma_core::{OneId, message};

use crate::{
    Engine, Error, Host, Result,
    consent::{Choice, Contact, Medium, Source, Target},
    storage::AddressHash,
};

/// How much the recipient of a link leaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnsubscribeScope {
    /// The topic of the message, or the medium if it has none.
    Topic,
    /// All marketing by the medium of the message.
    Medium,
    /// All marketing.
    Everything,
}

/// What a link is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unsubscription {
    /// The medium of the message. `All`: it is unknown.
    pub medium: Medium,
    /// The topic of the message, or empty.
    pub topic: String,
}

/// The content of a token.
struct Token {
    channel: String,
    topic: String,
    address: AddressHash,
    oneid: Option<OneId>,
}

/// Creates the links of one channel and topic.
pub(crate) struct UnsubscribeLinks {
    prefix: String,
    /// The end of a token.
    subject: String,
    key: [u8; 32],
}

fn signing_key(host: &dyn Host) -> [u8; 32] {
    host.keyed_hash("delivery.unsubscribe", &[])
}

impl UnsubscribeLinks {
    pub(crate) fn new(host: &dyn Host, channel: &str, topic: Option<&str>) -> Result<Self> {
        let url = host.public_url().ok_or_else(|| {
            Error::invalid(message!(
                "no_unsubscribe_url",
                "these messages need an unsubscribe link: start the server with `--http-url`, the \
                 URL at which recipients reach it"
            ))
        })?;
        Ok(Self {
            prefix: format!("{}/unsubscribe/", url.trim_end_matches('/')),
            subject: topic.map_or(channel.to_owned(), |topic| format!("{channel}\n{topic}")),
            key: signing_key(host),
        })
    }

    pub(crate) fn url(&self, address: AddressHash, oneid: Option<OneId>) -> String {
        let oneid = oneid.map_or(0, OneId::get).to_be_bytes();
        let signed = [&address.0[..], &oneid[..], self.subject.as_bytes()].concat();
        let signature = blake3::keyed_hash(&self.key, &signed);
        let token = URL_SAFE_NO_PAD.encode([&signature.as_bytes()[..16], &signed[..]].concat());
        format!("{}{token}", self.prefix)
    }
}

fn verify(key: &[u8; 32], token: &str) -> Option<Token> {
    let bytes = URL_SAFE_NO_PAD.decode(token).ok()?;
    let (signature, signed) = bytes.split_first_chunk::<16>()?;
    let expected = blake3::keyed_hash(key, signed);
    // Hashes are compared in constant time.
    if blake3::hash(signature) != blake3::hash(&expected.as_bytes()[..16]) {
        return None;
    }
    let (address, rest) = signed.split_first_chunk::<8>()?;
    let (oneid, subject) = rest.split_first_chunk::<8>()?;
    let subject = str::from_utf8(subject).ok()?;
    let (channel, topic) = subject.split_once('\n').unwrap_or((subject, ""));
    Some(Token {
        channel: channel.to_owned(),
        topic: topic.to_owned(),
        address: AddressHash(*address),
        oneid: OneId::from_i64(i64::from_be_bytes(*oneid)),
    })
}

impl Engine {
    fn token(&self, text: &str) -> Result<Token> {
        verify(&signing_key(&*self.host), text)
            .ok_or_else(|| Error::invalid("this unsubscribe link is not valid"))
    }

    /// What the recipient of an unsubscribe link would leave.
    pub fn unsubscription(&self, token: &str) -> Result<Unsubscription> {
        let token = self.token(token)?;
        let channel = self.channel_view(&token.channel);
        Ok(Unsubscription {
            medium: channel.map_or(Medium::All, |view| view.document.medium()),
            topic: token.topic,
        })
    }

    /// Opts out the recipient of an unsubscribe link: only the address, if they have been erased.
    #[tagma_macros::boxed]
    pub async fn unsubscribe(&self, token: &str, scope: UnsubscribeScope) -> Result<()> {
        let token = self.token(token)?;
        let erased = self.host.erased().await?;
        let oneid = token.oneid.filter(|oneid| !erased.contains(*oneid));
        let writer = self.statement_writer(&token.channel, Choice::Refused, Source::Link);
        let mut writer = writer.await?;
        match scope {
            UnsubscribeScope::Topic => writer.limit_to(&token.topic),
            UnsubscribeScope::Medium => {}
            UnsubscribeScope::Everything => writer.extend_to_all_media(),
        }
        writer.write(Target::Hash(token.address), oneid, false);
        if scope == UnsubscribeScope::Everything {
            // The addresses keep the refusal if an undo removes the person. It holds without them.
            let rules = self.consent_rules(Contact::anywhere(true)).await?;
            let people = self.subjects(&rules, oneid.as_slice()).await;
            people
                .iter()
                .flatten()
                .for_each(|one| writer.write_person(one));
        }
        writer.finish().await
    }
}
