//! Who is skipped for the sake of the control group, or because they have already converted.

use std::collections::HashMap;

use futures::TryStreamExt;
use tagma_core::catalog::SAFE_DEFAULTS_LEVEL;

use crate::{Engine, Person, Result, delivery::Header, reason};

impl Header {
    /// The time from which a row of the goal skips a person. A campaign has its own rule.
    fn converted_since(&self, level: u32) -> Option<i64> {
        if let Some(skips) = self.spec.skip_converted {
            return skips.then_some(self.created_at);
        }
        let is_marketing = self.spec.purpose().is_marketing();
        let skips = level >= SAFE_DEFAULTS_LEVEL && is_marketing && self.step.is_none();
        // The audience of a scheduled send is chosen at its start, with the purchases until then.
        skips.then(|| self.start.send_at.unwrap_or(0).max(self.created_at))
    }
}

impl Engine {
    /// For each of `people`, the reason not to send them the message of delivery `id`.
    pub(super) async fn measurement_vetoes(
        &self,
        id: &str,
        is_alert: bool,
        people: &[Option<Person>],
    ) -> Result<Vec<Option<&'static str>>> {
        let header = self.load_delivery(id)?.header;
        let control = self.control_group_for(&header.spec, is_alert)?;
        let mut converted = HashMap::new();
        let since = header.converted_since(self.host.feature_level());
        if let Some((goal, since)) = header.spec.goal.as_ref().zip(since) {
            converted.extend(people.iter().flatten().map(|person| (person.oneid, false)));
            let until = self.host.now().max(since) + 1;
            let mut pages = self
                .host
                .goal_events(&header.author, goal, since, until)
                .await?;
            while let Some(rows) = pages.try_next().await? {
                for row in rows {
                    converted
                        .entry(row.oneid)
                        .and_modify(|has| *has |= !row.is_refund);
                }
            }
        }
        let veto = |person: &Option<Person>| {
            let oneid = person.as_ref()?.oneid;
            if control.as_ref().is_some_and(|group| group.contains(oneid)) {
                return Some(reason::CONTROL_GROUP);
            }
            converted.get(&oneid)?.then_some(reason::GOAL)
        };
        Ok(people.iter().map(veto).collect())
    }
}
