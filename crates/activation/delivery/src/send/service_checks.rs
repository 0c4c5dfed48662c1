//! Compares a send with what its channel declares: limits on variables and rate, and callbacks.
//!
//! Only what the service is certain to reject is a warning of the launch check. Other limits are
//! suggestions, which a strict policy does not demand. A channel that cannot be opened has neither,
//! because the launch itself reports that.

use std::collections::BTreeMap;

use futures::TryStreamExt;
use serde_json::Value as Json;
use tagma_channels::{Medium, Mode, VariableLimit};
use tagma_core::{Message, catalog::SAFE_DEFAULTS_LEVEL, message};

use super::{Composer, PerMessage, preview::display};
use crate::{
    Engine, Error, Result,
    spec::{ChannelDocument, DeliverySpec},
};

/// The members whose messages are checked against the limits of variables.
const VARIABLE_SAMPLE: usize = 2_000;

fn has_callback_token(channel: &ChannelDocument) -> bool {
    let token = channel.settings.get("callback_token");
    token
        .and_then(Json::as_str)
        .is_some_and(|one| !one.is_empty())
}

impl Engine {
    /// Warns of the variables that the service would reject for the first members of the audience.
    /// `None`: the channel has no such limits.
    #[tagma_macros::boxed]
    pub async fn check_variables(
        &self,
        author: &str,
        spec: &DeliverySpec,
    ) -> Result<Option<Vec<Message>>> {
        let channel = self.open_channel(&spec.channel).ok();
        let Some(limit) = channel.and_then(|channel| channel.limits.variables) else {
            return Ok(None);
        };
        let unfit = self.unfit_variables(author, spec, limit, VariableLimit::rejects);
        let warnings = unfit.await?.into_iter().map(|(name, people)| {
            message!(
                "launch_unfit_variable",
                "variable `{name}` is a URL or has more than {limit} characters for at least \
                 {people} people, and the service rejects that",
                name,
                limit = limit.chars_max,
                people
            )
        });
        Ok(Some(warnings.collect()))
    }

    /// For how many of the first members each variable is unfit.
    async fn unfit_variables(
        &self,
        author: &str,
        spec: &DeliverySpec,
        limit: VariableLimit,
        is_unfit: fn(VariableLimit, &str) -> bool,
    ) -> Result<BTreeMap<String, u64>> {
        let composer = Composer::new(&*self.host, "", spec, self.check_spec(spec)?)?;
        let mut pages = self
            .host
            .scan(author, &spec.audience, &composer.fields)
            .await?;
        let people = pages.try_next().await?.unwrap_or_default();
        let mut unfit: BTreeMap<String, u64> = BTreeMap::new();
        for person in people.iter().take(VARIABLE_SAMPLE) {
            let variant = composer.variant(person.oneid, &composer.layer(person));
            let content = display(&composer, variant, person, &PerMessage::default());
            let variables = content.iter().flat_map(|one| one.entries("params"));
            for (name, _) in variables.filter(|&(_, value)| is_unfit(limit, value)) {
                *unfit.entry(name.to_owned()).or_default() += 1;
            }
        }
        Ok(unfit)
    }

    /// Proposes `rate` and `variable_chars` if a send to `people` exceeds a limit that may not
    /// apply to the channel's account.
    #[tagma_macros::boxed]
    pub async fn limit_suggestions(
        &self,
        author: &str,
        spec: &DeliverySpec,
        people: u64,
    ) -> Result<Vec<Message>> {
        let mut suggestions = Vec::new();
        let Ok(channel) = self.open_channel(&spec.channel) else {
            return Ok(suggestions);
        };
        if let Some(rate) = &channel.limits.likely_rate
            && channel.document.rate.is_empty()
            && people > rate.calls
        {
            suggestions.push(message!(
                "launch_no_rate",
                "the service of channel `{channel}` may send only {limit} messages in {minutes} \
                 min: set the channel's `rate` to the limit of your sender",
                channel = channel.name(),
                limit = rate.calls,
                minutes = rate.per.as_secs() / 60
            ));
        }
        let Some(limit) = channel.limits.variables else {
            return Ok(suggestions);
        };
        if !limit.is_certain {
            let long = self.unfit_variables(author, spec, limit, VariableLimit::may_reject);
            for name in long.await?.into_keys() {
                suggestions.push(message!(
                    "launch_long_variable",
                    "variable `{name}` has more than {limit} characters, which the service may \
                     reject: set the channel's `variable_chars` to the limit of your account",
                    name,
                    limit = limit.chars_max
                ));
            }
        }
        let has_link = !spec.inputs().links.is_empty();
        if let Some(limit) = limit.link_chars_max.filter(|_| has_link) {
            suggestions.push(message!(
                "launch_long_link_code",
                "the service may limit a variable in a link to {limit} characters, and the code of \
                 a tracked link is longer: if a test message arrives, set the channel's \
                 `variable_chars`",
                limit
            ));
        }
        Ok(suggestions)
    }

    /// Rejects a marketing SMS whose replies would opt nobody out. An e-mail needs no callbacks,
    /// because it has Tagma's link.
    ///
    /// # Errors
    /// Invalid, unless a channel of the account has callbacks or the vendor handles replies.
    pub fn check_replies_arrive(&self, spec: &DeliverySpec) -> Result<()> {
        let Ok(channel) = self.open_channel(&spec.channel) else {
            return Ok(());
        };
        let needs_callbacks = spec.purpose().is_marketing()
            && channel.kind.mode == Mode::Send
            && channel
                .kind
                .needs_callback_token(&channel.document.settings)
            && channel.document.medium() == Medium::Sms
            && self.host.feature_level() >= SAFE_DEFAULTS_LEVEL;
        if !needs_callbacks
            || self
                .account_channels(&channel)?
                .iter()
                .any(has_callback_token)
        {
            return Ok(());
        }
        Err(Error::invalid(message!(
            "sms_needs_replies",
            "channel `{channel}` receives no replies, so STOP would opt nobody out: set its \
             `callback_token` and turn callbacks on at the vendor, or set `vendor_handles_replies` \
             if the vendor stops messages to those who refuse",
            channel = channel.name()
        )))
    }
}
