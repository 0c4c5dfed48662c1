//! `DeliveryPolicy`: the rules for all sends and campaigns, in the record `delivery-policy`.

use serde::{Deserialize, Serialize};
use tagma_core::{
    LogIndex,
    catalog::{Expected, Record},
    message,
    schema::Name,
};

use crate::{Engine, Error, Result, codec, spec::Cap};

/// The key of the policy's record.
pub const DELIVERY_POLICY_KEY: &str = "delivery-policy";

const CAPS_MAX: usize = 10;

/// The rules that apply to all channels. The default has none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct DeliveryPolicy {
    /// Frequency caps per person, over the messages of all channels together.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub caps: Vec<Cap>,
    /// The channels whose messages `caps` neither limit nor count.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub exempt_channels: Vec<Name>,
    /// Sends and campaigns to more people than this need a second user's approval.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approve_above: Option<u64>,
    /// Whether the warnings of the launch check are errors.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[serde(deserialize_with = "tagma_core::document::flag")]
    pub strict: bool,
}

impl DeliveryPolicy {
    /// The policy in the record under [`DELIVERY_POLICY_KEY`].
    pub fn of(record: Option<&Record>) -> Result<Self> {
        let policy = record.map(codec::from_record).transpose()?;
        Ok(policy.unwrap_or_default())
    }

    /// Parses and validates a policy.
    pub fn from_json(json: &str) -> Result<Self> {
        let policy: Self = serde_json::from_str(json)
            .map_err(|error| Error::invalid_document("delivery policy", json, &error))?;
        policy.validate()?;
        Ok(policy)
    }

    /// The policy as a JSON object.
    pub fn to_json(&self) -> String {
        codec::to_json(self)
    }

    /// Whether the caps limit and count the messages of a channel to customers.
    pub(crate) fn caps_apply_to(&self, channel: &str) -> bool {
        let mut exempt = self.exempt_channels.iter();
        !self.caps.is_empty() && exempt.all(|name| name.as_str() != channel)
    }

    fn validate(&self) -> Result<()> {
        if self.caps.iter().any(|cap| cap.messages == 0) {
            let problem = message!("cap_too_low", "a cap must allow at least 1 message");
            return Err(Error::invalid(problem));
        }
        if self.caps.len() > CAPS_MAX {
            return Err(Error::invalid(message!(
                "too_many_caps",
                "the policy can have at most {limit} caps",
                limit = CAPS_MAX
            )));
        }
        Ok(())
    }
}

impl Engine {
    /// The current policy.
    pub fn delivery_policy(&self) -> Result<DeliveryPolicy> {
        Ok(self.versioned_delivery_policy()?.0)
    }

    /// The current policy and its revision, which is 0 if none was ever set.
    pub fn versioned_delivery_policy(&self) -> Result<(DeliveryPolicy, u64)> {
        let record = self.host.record(DELIVERY_POLICY_KEY);
        let revision = record.as_ref().map_or(0, |record| record.revision.0);
        Ok((DeliveryPolicy::of(record.as_ref())?, revision))
    }

    /// Replaces the policy, if it still has `revision` or that is `None`. It applies
    /// from each delivery's next batch.
    #[tagma_macros::boxed]
    pub async fn set_delivery_policy(
        &self,
        mut policy: DeliveryPolicy,
        revision: Option<u64>,
    ) -> Result<()> {
        policy.validate()?;
        policy.exempt_channels.sort();
        policy.exempt_channels.dedup();
        // A deleted channel may stay exempt, so that its messages do not start to count.
        let old = self.delivery_policy()?;
        for name in &policy.exempt_channels {
            if !old.exempt_channels.contains(name) {
                self.channel_view(name.as_str())?;
            }
        }
        let expected = match revision {
            None => Expected::Any,
            Some(0) => Expected::Absent,
            Some(revision) => Expected::Revision(LogIndex(revision)),
        };
        let key = DELIVERY_POLICY_KEY.to_owned();
        let change = codec::put_record(key, expected, &policy, Vec::new());
        self.host.commit(vec![change]).await.map(drop)
    }
}
