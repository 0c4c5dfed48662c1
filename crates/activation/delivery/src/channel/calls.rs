//! Consent for the phone calls of staff, which have no channel of their own: an opt-out applies to
//! them if it was recorded on a channel that reaches the person by phone number.

use std::collections::BTreeSet;

use tagma_channels::AddressType;
use tagma_core::OneId;

use crate::{Engine, Result, consent::Medium, spec::ChannelDocument};

impl Engine {
    /// Those of `people`, each given with all of their numbers, who must not be called.
    pub(crate) async fn phone_opt_outs(
        &self,
        people: &[(OneId, &[String])],
        is_marketing: bool,
    ) -> Result<BTreeSet<OneId>> {
        let oneids = Vec::from_iter(people.iter().map(|person| person.0));
        let mut opted_out = BTreeSet::new();
        if is_marketing {
            opted_out.extend(self.refusing(Medium::Call, &oneids).await?);
        }
        let mut channels = self.list_channels()?;
        channels.retain(|view| view.document.address.is_some());
        if people.is_empty() || channels.is_empty() {
            return Ok(opted_out);
        }
        let aliases = self.host.aliases(&oneids).await?;
        for view in &channels {
            let document = &view.document;
            let book = self.consent(document.name.as_str()).await?;
            // A channel that cannot be opened still has its opt-outs.
            let channel = self.open_channel(document.name.as_str()).ok();
            let is_number_out = |phone: &String| {
                let is_out = channel.as_ref().and_then(|channel| {
                    let address = channel.client.normalize(phone)?;
                    book.of_address(channel, &address)?;
                    Some(book.is_spelling_out(channel, &address, is_marketing))
                });
                let hash = self.address_hash(document, phone);
                is_out.unwrap_or_else(|| book.is_address_out(hash, is_marketing))
            };
            for (&(oneid, phones), aliases) in people.iter().zip(&aliases) {
                let all_oneids = aliases.iter().copied().chain([oneid]);
                let is_person_out = book.is_person_opted_out(all_oneids, is_marketing);
                if phones.iter().any(is_number_out)
                    || is_person_out && self.reaches_by_phone(document, oneid, phones).await?
                {
                    opted_out.insert(oneid);
                }
            }
        }
        Ok(opted_out)
    }

    /// Whether a channel's address for a person is a phone number. If a broken channel leaves that
    /// open, it counts as one.
    async fn reaches_by_phone(
        &self,
        document: &ChannelDocument,
        oneid: OneId,
        phones: &[String],
    ) -> Result<bool> {
        match document.kind_info()?.address {
            AddressType::Any => {}
            address => return Ok(address == AddressType::Phone),
        }
        let Ok(channel) = self.open_channel(document.name.as_str()) else {
            return Ok(true);
        };
        let people = match self.identities("", &channel, &[oneid]).await {
            Err(error) if error.is_permanent() => return Ok(true),
            people => people?,
        };
        let hashes = Vec::from_iter(phones.iter().map(|phone| channel.hash(phone)));
        Ok(people.iter().any(|person| hashes.contains(&person.address)))
    }
}
