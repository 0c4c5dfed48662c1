//! The launch check's findings about what a kind of channel declares: its limits on variables and
//! rate, and its callbacks.
//!
//! A channel that cannot be opened has none, because the launch itself reports that.

use std::collections::BTreeMap;

use futures::TryStreamExt;
use serde_json::Value as Json;
use tagma_channels::{Medium, Mode, VariableLimit};
use tagma_core::{Message, message};

use super::{Composer, PerMessage, preview::display};
use crate::{
    Engine, Result,
    spec::{ChannelDocument, DeliverySpec},
};

/// The members whose messages are checked against the limits of variables.
const VARIABLE_SAMPLE: usize = 2_000;

/// The numbers of people for whom each variable exceeds a limit.
#[derive(Default)]
struct UnfitVariables {
    rejected: BTreeMap<String, u64>,
    /// Those that are sent, because the limit may not apply.
    long: BTreeMap<String, u64>,
}

impl UnfitVariables {
    fn count(&mut self, limit: VariableLimit, name: &str, value: &str) {
        if limit.rejects(value) {
            *self.rejected.entry(name.to_owned()).or_default() += 1;
        } else if limit.is_exceeded_by(value) {
            *self.long.entry(name.to_owned()).or_default() += 1;
        }
    }

    fn warnings(self, limit: usize) -> Vec<Message> {
        let mut warnings = Vec::new();
        for (name, people) in self.rejected {
            warnings.push(message!(
                "launch_unfit_variable",
                "variable `{name}` is a URL or has more than {limit} characters for at least \
                 {people} people, and the service rejects that",
                name,
                limit,
                people
            ));
        }
        for (name, people) in self.long {
            warnings.push(message!(
                "launch_long_variable",
                "variable `{name}` has more than {limit} characters for at least {people} people, \
                 which the service may reject: set the channel's `variable_chars` to the limit of \
                 your account",
                name,
                limit,
                people
            ));
        }
        warnings
    }
}

fn has_callback_token(channel: &ChannelDocument) -> bool {
    let token = channel.settings.get("callback_token");
    token
        .and_then(Json::as_str)
        .is_some_and(|one| !one.is_empty())
}

impl Engine {
    /// Warns of the variables that the service may reject for the first members of the audience.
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
        let composer = Composer::new(&*self.host, "", spec, self.check_spec(spec)?)?;
        let mut pages = self
            .host
            .scan(author, &spec.audience, &composer.fields)
            .await?;
        let people = pages.try_next().await?.unwrap_or_default();
        let mut unfit = UnfitVariables::default();
        for person in people.iter().take(VARIABLE_SAMPLE) {
            let variant = composer.variant(person.oneid, &composer.layer(person));
            let content = display(&composer, variant, person, &PerMessage::default());
            for (name, value) in content.iter().flat_map(|one| one.entries("params")) {
                unfit.count(limit, name, value);
            }
        }
        let mut warnings = unfit.warnings(limit.chars_max);
        let has_link = !composer.inputs.links.is_empty();
        if let Some(limit) = limit.link_chars_max.filter(|_| has_link) {
            warnings.push(message!(
                "launch_long_link_code",
                "the service may limit a variable in a link to {limit} characters, and the code of \
                 a tracked link is longer: if a test message arrives, set the channel's \
                 `variable_chars`",
                limit
            ));
        }
        Ok(Some(warnings))
    }

    /// Warns if a send to `people` probably exceeds the service's rate. `None`: none is known.
    pub fn check_rate(&self, spec: &DeliverySpec, people: u64) -> Option<Vec<Message>> {
        let channel = self.open_channel(&spec.channel).ok()?;
        let rate = channel.limits.likely_rate?;
        let warning = message!(
            "launch_no_rate",
            "the service of channel `{channel}` may send only {limit} messages in {minutes} min: \
             set the channel's `rate` to the limit of your sender",
            channel = channel.name(),
            limit = rate.calls,
            minutes = rate.per.as_secs() / 60
        );
        let is_too_fast = channel.document.rate.is_empty() && people > rate.calls;
        Some(Vec::from_iter(is_too_fast.then_some(warning)))
    }

    /// Warns if the replies or complaints about a marketing SMS or e-mail cannot reach Tagma.
    pub fn check_callbacks(&self, spec: &DeliverySpec) -> Result<Option<Message>> {
        let Ok(channel) = self.open_channel(&spec.channel) else {
            return Ok(None);
        };
        let needs_callbacks = spec.purpose().is_marketing()
            && channel.kind.mode == Mode::Send
            && channel.kind.has_optional_callbacks()
            && matches!(channel.document.medium(), Medium::Sms | Medium::Email);
        if !needs_callbacks {
            return Ok(None);
        }
        let is_received = self
            .account_channels(&channel)?
            .iter()
            .any(has_callback_token);
        let warning = message!(
            "launch_no_callbacks",
            "channel `{channel}` receives no callbacks, so a reply such as STOP or a complaint \
             opts nobody out: set its `callback_token`, and turn them on at the service",
            channel = channel.name()
        );
        Ok((!is_received).then_some(warning))
    }
}
