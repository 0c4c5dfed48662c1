//! Proposes `expires` for a send whose messages will wait.
//!
//! It is no finding of the launch check, because a strict policy must not demand it.

use tagma_channels::Mode;
use tagma_core::{Message, message, time::MICROS_PER_SECOND};

use crate::{Engine, Result, spec::DeliverySpec};

const HOUR: i64 = 3_600 * MICROS_PER_SECOND;
/// A shorter delay is not worth a setting.
const DELAY_MIN: i64 = HOUR / 2;

impl Engine {
    /// Proposes `expires` if quiet hours or a rate limit will delay a send.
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
        Ok(suggestions)
    }
}
