//! The one gate that every message passes, in a send and in its dry run.
//!
//! The hold-out comes last, so that held-out people passed the same rules as the recipients.

use tagma_channels::Message;
use tagma_core::OneId;

use super::{Composer, PerMessage};
use crate::{
    Outcome, Person,
    channel::{AddressGate, Identity, Reachability, SharedCaps},
    is_held_out, reason,
    storage::AddressHash,
};

/// The rules of one delivery at one time.
pub(super) struct Gate<'a> {
    pub(super) composer: &'a Composer,
    pub(super) consent: &'a AddressGate,
    pub(super) reachability: &'a Reachability,
    pub(super) shared_caps: &'a SharedCaps,
    /// The delivery's ID, which determines its hold-out group.
    pub(super) id: &'a str,
    pub(super) holdout: f64,
    /// Whether messages go to staff, so that several can have the same address.
    pub(super) is_alert: bool,
    pub(super) now: i64,
}

/// Who already has the message.
pub(super) trait Earlier {
    fn has_person(&self, oneid: OneId, aliases: &[OneId]) -> bool;
    fn has_address(&self, address: AddressHash) -> bool;
}

/// A message that may be sent. Its ID is not yet set.
pub(super) struct Admitted {
    pub(super) message: Message,
    pub(super) identity: Identity,
    /// The pools whose codes it has.
    pub(super) coupons: Vec<String>,
}

/// What the gate decided for one person.
pub(super) struct Decision {
    pub(super) layer: String,
    pub(super) variant: u8,
    /// Set if the person passed all rules before the hold-out.
    pub(super) address: AddressHash,
    /// The message, or the outcome and its reason.
    pub(super) verdict: Result<Admitted, (Outcome, &'static str)>,
}

impl Decision {
    /// Applies a rule of the delivery's campaign, or a refusal. Having left the campaign and
    /// consent come before the gate's own reasons, and the others after them, because they let a
    /// fallback be sent.
    pub(super) fn unless(self, veto: Option<&'static str>) -> Self {
        let is_skipped = matches!(self.verdict, Err((Outcome::Skipped, _)));
        match veto {
            Some(reason::HELD_OUT_ADDRESS | reason::CONTROL_GROUP | reason::SHARING_REFUSED)
                if is_skipped =>
            {
                self
            }
            Some(veto) => Self {
                address: AddressHash::default(),
                verdict: Err((Outcome::Skipped, veto)),
                ..self
            },
            None => self,
        }
    }
}

impl Gate<'_> {
    /// Decides for the person whom the audience lists as `listed`. `aliases` are the other OneIDs
    /// of `person`.
    pub(super) fn decide(
        &self,
        listed: OneId,
        person: Option<&Person>,
        aliases: &[OneId],
        earlier: &impl Earlier,
        message: &PerMessage<'_>,
    ) -> Decision {
        let layer = person
            .map(|person| self.composer.layer(person))
            .unwrap_or_default();
        let variant = person.map_or(0, |_| self.composer.variant(listed, &layer));
        let person = person.ok_or(reason::GONE);
        let admit = |person| self.admit(person, aliases, variant, earlier, message);
        let admitted = person.and_then(admit);
        let address = admitted
            .as_ref()
            .map(|one| one.identity.address)
            .unwrap_or_default();
        let verdict = match admitted {
            Ok(_) if is_held_out(self.id, listed, self.holdout) => Err((Outcome::HeldOut, "")),
            Ok(admitted) => Ok(admitted),
            Err(reason) => Err((Outcome::Skipped, reason)),
        };
        Decision {
            layer,
            variant,
            address,
            verdict,
        }
    }

    fn admit(
        &self,
        person: &Person,
        aliases: &[OneId],
        variant: u8,
        earlier: &impl Earlier,
        message: &PerMessage<'_>,
    ) -> Result<Admitted, &'static str> {
        let channel = &self.composer.channel;
        if !self.is_alert && earlier.has_person(person.oneid, aliases) {
            return Err(reason::MERGED);
        }
        let (identity, recipient) = self.consent.admit(channel, person, aliases)?;
        let staff = recipient.staff.as_deref();
        if self
            .reachability
            .excludes(channel, &recipient.address, staff)
        {
            return Err(reason::UNREACHABLE);
        }
        if !self.is_alert && earlier.has_address(identity.address) {
            return Err(reason::DUPLICATE_ADDRESS);
        }
        let link = self.composer.link(identity.address, Some(person.oneid));
        let rendered = self
            .composer
            .render(variant, person, link.as_deref(), message)?;
        let limit = channel.limits.variables;
        if limit.is_some_and(|limit| limit.rejects_any(&rendered.content)) {
            return Err(reason::TOO_LONG);
        }
        let (caps, recent) = (&channel.document.caps, &channel.state.recent);
        let is_capped = recent.lock().is_capped(caps, &identity, self.now);
        if is_capped || (!self.is_alert && self.shared_caps.is_capped(channel, &identity, self.now))
        {
            return Err(reason::FREQUENCY_CAP);
        }
        let message = Message {
            id: String::new(),
            oneid: person.oneid,
            address: recipient.address,
            staff: recipient.staff,
            content: rendered.content,
            unsubscribe_url: link,
        };
        Ok(Admitted {
            message,
            identity,
            coupons: rendered.coupons,
        })
    }

    /// The reason for which consent forbids the message, if it does.
    pub(super) fn forbids(&self, person: &Identity) -> Option<&'static str> {
        self.consent.forbids(&self.composer.channel, person)
    }
}

/// For a single person: nobody has the message yet.
impl Earlier for () {
    fn has_person(&self, _: OneId, _: &[OneId]) -> bool {
        false
    }

    fn has_address(&self, _: AddressHash) -> bool {
        false
    }
}

impl Admitted {
    /// Equal for messages that can share a call on a channel that needs one content per call.
    pub(super) fn group(&self) -> u64 {
        use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
        let key = (&self.message.content, &self.message.staff);
        BuildHasherDefault::<DefaultHasher>::default().hash_one(key)
    }
}
