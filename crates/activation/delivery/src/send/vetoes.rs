//! Who is skipped for the sake of the control group, or because they have already converted.

use std::collections::HashMap;

use futures::TryStreamExt;

use crate::{Engine, Person, Result, reason};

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
        if let Some(goal) = header
            .spec
            .goal
            .as_ref()
            .filter(|_| header.spec.skip_converted)
        {
            converted.extend(people.iter().flatten().map(|person| (person.oneid, false)));
            let until = self.host.now().max(header.created_at) + 1;
            let mut pages = self
                .host
                .goal_events(&header.author, goal, header.created_at, until)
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
