//! Proposes the settings that keep a delayed message from being out of date.
//!
//! They are no findings of the launch check, because a strict policy must not demand them.

use tagma_channels::Mode;
use tagma_core::{Message, message, time::MICROS_PER_SECOND};

use crate::{
    Engine, Result,
    campaign::{CampaignSpec, Step},
    spec::DeliverySpec,
};

const HOUR: i64 = 3_600 * MICROS_PER_SECOND;
/// A shorter delay is not worth a setting.
const DELAY_MIN: i64 = HOUR / 2;

impl Engine {
    /// Proposes `expires` and `skip_converted` if quiet hours or a rate limit will delay a send.
    #[tagma_macros::boxed]
    pub async fn delay_suggestions(
        &self,
        author: &str,
        spec: &DeliverySpec,
    ) -> Result<Vec<Message>> {
        let channel = self.open_channel(&spec.channel)?;
        let mut suggestions = Vec::new();
        let can_wait = channel.document.quiet_hours.is_some() || !channel.windows.is_empty();
        if channel.kind.mode != Mode::Send || !can_wait {
            return Ok(suggestions);
        }
        let mut people = 1;
        if !channel.windows.is_empty() {
            people = self.count_people(author, &spec.audience).await?;
        }
        let calls = people.div_ceil(channel.limits.people_per_call as u64);
        let now = self.host.now();
        let start = self.send_time(spec)?.map_or(now, |time| time.max(now));
        let end = self.estimate_end(&channel, start, people, calls);
        let Some(delay) = end.map(|end| end - start).filter(|&one| one >= DELAY_MIN) else {
            return Ok(suggestions);
        };
        let hours = (delay + HOUR / 2) / HOUR;
        if spec.expires.is_none() {
            suggestions.push(message!(
                "delay_suggests_expires",
                "quiet hours or a rate limit delay messages by up to about {hours} h: if they can \
                 be out of date by then, set `expires`",
                hours
            ));
        }
        if !spec.skip_converted {
            suggestions.push(message!(
                "delay_suggests_skip_converted",
                "people who buy while their message waits still get it: to omit them, set \
                 `skip_converted` and a `goal`"
            ));
        }
        Ok(suggestions)
    }

    /// Proposes `expires` for each channel whose quiet hours can hold a reminder past its date.
    pub fn expiry_suggestions(&self, spec: &CampaignSpec) -> Vec<Message> {
        let mut waits = spec.steps.iter().flat_map(|step| &step.wait_until);
        if !waits.any(|wait| wait.before.is_some() && !wait.yearly) {
            return Vec::new();
        }
        let messages = spec.steps.iter().flat_map(Step::messages);
        let lasting = messages.filter(|message| message.expires.is_none());
        let mut channels = Vec::from_iter(lasting.map(|message| message.channel.as_str()));
        channels.sort_unstable();
        channels.dedup();
        channels.retain(|name| {
            let view = self.channel_view(name);
            view.is_ok_and(|view| view.document.quiet_hours.is_some())
        });
        let suggestion = |channel: &str| {
            message!(
                "reminder_suggests_expires",
                "the quiet hours of channel `{channel}` can delay a reminder until after its date: \
                 set `expires` on the message",
                channel
            )
        };
        channels.into_iter().map(suggestion).collect()
    }
}
