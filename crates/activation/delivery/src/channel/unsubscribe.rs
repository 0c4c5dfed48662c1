//! Signed unsubscribe links. A token holds no address and never expires.
//!
//! A token is the URL-safe Base64 of:
//!
//! | Bytes | Content |
//! | --- | --- |
//! | 16 | Keyed BLAKE3 hash of the rest |
//! | 8 | The address's hash |
//! | 8 | The OneID, big-endian; 0 in a test message |
//! | rest | The channel's name |

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use futures::future::{join, join_all};
use tagma_core::{OneId, message};

use super::ConsentChange;
use crate::{
    Consent, Engine, Error, Host, Result,
    consent::{Choice, Source, Statement},
    storage::AddressHash,
};

/// Creates the links of one channel.
pub(crate) struct UnsubscribeLinks {
    prefix: String,
    channel: String,
    key: [u8; 32],
}

fn signing_key(host: &dyn Host) -> [u8; 32] {
    host.keyed_hash("delivery.unsubscribe", &[])
}

impl UnsubscribeLinks {
    pub(crate) fn new(host: &dyn Host, channel: &str) -> Result<Self> {
        let url = host.public_url().ok_or_else(|| {
            Error::invalid(message!(
                "no_unsubscribe_url",
                "these messages need an unsubscribe link: start the server with `--http-url`, the \
                 URL at which recipients reach it"
            ))
        })?;
        Ok(Self {
            prefix: format!("{}/unsubscribe/", url.trim_end_matches('/')),
            channel: channel.to_owned(),
            key: signing_key(host),
        })
    }

    pub(crate) fn url(&self, address: AddressHash, oneid: Option<OneId>) -> String {
        let oneid = oneid.map_or(0, OneId::get).to_be_bytes();
        let signed = [&address.0[..], &oneid[..], self.channel.as_bytes()].concat();
        let signature = blake3::keyed_hash(&self.key, &signed);
        let token = URL_SAFE_NO_PAD.encode([&signature.as_bytes()[..16], &signed[..]].concat());
        format!("{}{token}", self.prefix)
    }
}

fn verify(key: &[u8; 32], token: &str) -> Option<(String, AddressHash, Option<OneId>)> {
    let bytes = URL_SAFE_NO_PAD.decode(token).ok()?;
    let (signature, signed) = bytes.split_first_chunk::<16>()?;
    let expected = blake3::keyed_hash(key, signed);
    // Hashes are compared in constant time.
    if blake3::hash(signature) != blake3::hash(&expected.as_bytes()[..16]) {
        return None;
    }
    let (address, rest) = signed.split_first_chunk::<8>()?;
    let (oneid, channel) = rest.split_first_chunk::<8>()?;
    let channel = String::from_utf8(channel.to_vec()).ok()?;
    Some((
        channel,
        AddressHash(*address),
        OneId::from_i64(i64::from_be_bytes(*oneid)),
    ))
}

impl Engine {
    /// Opts out the recipient of an unsubscribe link: only the address, if they have been erased.
    /// It covers the channels of the same account, or with `everywhere` all that reach customers.
    #[tagma_macros::boxed]
    pub async fn unsubscribe(&self, token: &str, everywhere: bool) -> Result<()> {
        let (channel, address, oneid) = verify(&signing_key(&*self.host), token)
            .ok_or_else(|| Error::invalid("this unsubscribe link is not valid"))?;
        let book = self.consent(&channel).await?;
        let erased = self.host.erased().await?;
        let oneid = oneid.filter(|oneid| !erased.contains(*oneid));
        book.set(address, &self.unsubscription(), oneid);
        // Concurrently, so that all channels apply it even while the store is down.
        let others = self.opt_out_elsewhere(&channel, oneid, everywhere);
        let (own, others) = join(book.save(&*self.host), others).await;
        own.and(others)?;
        self.host.archive_consent().await
    }

    fn unsubscription(&self) -> Statement {
        Statement::new(Choice::Refused, Source::Link, self.host.now(), "")
    }

    async fn opt_out_elsewhere(
        &self,
        channel: &str,
        oneid: Option<OneId>,
        everywhere: bool,
    ) -> Result<()> {
        let Some(oneid) = oneid else { return Ok(()) };
        let others = match self.open_channel(channel) {
            _ if everywhere => self
                .list_channels()?
                .into_iter()
                .map(|one| one.document)
                .collect(),
            Ok(own) => self.account_channels(&own)?,
            Err(_) => Vec::new(),
        };
        let mut opt_outs = Vec::new();
        for other in &others {
            if other.name.as_str() != channel && !other.kind_info()?.addresses_staff() {
                opt_outs.push(self.opt_out_person(other.name.as_str(), oneid));
            }
        }
        join_all(opt_outs).await.into_iter().collect()
    }

    async fn opt_out_person(&self, channel: &str, oneid: OneId) -> Result<()> {
        let people = [oneid];
        let change = ConsentChange {
            consent: Consent::OptedOut,
            source: Source::Link,
            overrides_refusals: false,
        };
        let recorded = self.change_consent("", channel, change, &[], &people).await;
        if recorded.is_ok_and(|counts| counts.recorded > 0) {
            return Ok(());
        }
        // The addresses cannot be read now, which must not lose the opt-out.
        let book = self.consent(channel).await?;
        book.set(
            self.placeholder(channel, oneid),
            &self.unsubscription(),
            Some(oneid),
        );
        book.save(&*self.host).await
    }
}
