//! The global control group: a random share of all people, who get no marketing.
//!
//! A hash of the current OneID decides, so the group is not stored, and new people join it too.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use tagma_core::{
    OneId,
    catalog::{Catalog, Expected},
    message,
    segment::{bucket_lots, lot},
};

use crate::{
    DeliveryState, DeliveryView, Engine, Error, Result,
    campaign::{CampaignSpec, Step},
    codec,
    spec::DeliverySpec,
};

const KEY: &str = "control-group";

/// One draw of the control group.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ControlGroup {
    /// Its share of all people.
    pub percent: f64,
    /// When it was drawn.
    pub started_at: i64,
}

impl ControlGroup {
    /// The current group, if there is one.
    pub fn of(catalog: &Catalog) -> Result<Option<Self>> {
        catalog.records.get(KEY).map(codec::from_record).transpose()
    }

    fn seed(&self) -> u32 {
        self.started_at.rem_euclid(1_000_003) as u32
    }

    fn thousandths(&self) -> u32 {
        ((self.percent * 10.0).round() as u32).max(1)
    }

    /// Whether a person is in the group.
    pub fn contains(&self, person: OneId) -> bool {
        lot(self.seed(), person) < *bucket_lots(self.thousandths(), 1_000).start()
    }

    /// The segment expression of its people.
    pub fn expr(&self) -> String {
        bucket_expr(self.seed(), 0..self.thousandths())
    }
}

/// The segment expression of the people whose lot is in a range of thousandths, which is not empty.
pub fn bucket_expr(seed: u32, thousandths: Range<u32>) -> String {
    let mut buckets = Vec::new();
    let mut start = thousandths.start;
    let fits =
        |start: u32, width: u32| 1_000_u32.is_multiple_of(width) && start.is_multiple_of(width);
    while let Some(width) = (1..=thousandths.end - start).rfind(|&one| fits(start, one)) {
        buckets.push(format!(
            "bucket({}, {}, {seed})",
            start / width,
            1_000 / width
        ));
        start += width;
    }
    format!("({})", buckets.join(" OR "))
}

/// The share of a group, rounded up to 0.1.
fn rounded_share(percent: f64) -> Result<f64> {
    if !(0.0..=50.0).contains(&percent) {
        return Err(Error::invalid(message!(
            "control_group_size",
            "the control group must be from 0 to 50 percent of all people"
        )));
    }
    Ok((percent * 10.0 - 1e-9).ceil() / 10.0)
}

impl Engine {
    pub(crate) fn control_group(&self) -> Result<Option<ControlGroup>> {
        ControlGroup::of(&self.host.node().catalog())
    }

    /// The group that a send or a sync omits: none for alerts to staff, and except for marketing.
    pub(crate) fn control_group_for(
        &self,
        spec: &DeliverySpec,
        is_alert: bool,
    ) -> Result<Option<ControlGroup>> {
        let is_marketing = !is_alert && spec.purpose().is_marketing();
        Ok(self.control_group()?.filter(|_| is_marketing))
    }

    /// The group for whom a step assigns no task and sets no tag. Setting a tag is marketing,
    /// unless the campaign looks after people: it has an alert or another purpose. The follow-up of
    /// a mere alert leaves no one out by chance.
    pub fn control_group_for_step(
        &self,
        spec: &CampaignSpec,
        step: &Step,
    ) -> Result<Option<ControlGroup>> {
        let has_alert = spec.steps.iter().any(|one| one.alert.is_some());
        let is_marketing = match &step.task {
            Some(task) => task.purpose().is_marketing() && !spec.is_alert_only(),
            None => step.set_tag.is_some() && !has_alert && !spec.has_service_messages(),
        };
        if !is_marketing {
            return Ok(None);
        }
        self.control_group()
    }

    /// The repeating syncs from whose sets [`Self::set_control_group`] would remove people, each
    /// with the expected number.
    pub fn control_group_removals(&self, percent: f64) -> Result<Vec<(DeliveryView, u64)>> {
        let percent = rounded_share(percent)?;
        let mut removals = Vec::new();
        if self.control_group()?.map_or(0.0, |group| group.percent) == percent {
            return Ok(removals);
        }
        for view in self.list_deliveries("", 0)? {
            let members = view.sync.as_ref().map_or(0, |progress| progress.members);
            let people = (members as f64 * percent / 100.0).ceil() as u64;
            let is_running = view.spec.every.is_some() && view.state != DeliveryState::Cancelled;
            if people > 0 && is_running && view.spec.purpose().is_marketing() {
                removals.push((view, people));
            }
        }
        Ok(removals)
    }

    /// Draws a new group unless the current one has this size, rounded up to 0.1. 0 ends it.
    #[tagma_macros::boxed]
    pub async fn set_control_group(&self, percent: f64) -> Result<()> {
        let percent = rounded_share(percent)?;

        let _serial = self.changing.lock().await;
        if self.control_group()?.map_or(0.0, |group| group.percent) == percent {
            return Ok(());
        }
        let change = if percent > 0.0 {
            let started_at = self.host.now();
            let group = ControlGroup {
                percent,
                started_at,
            };
            codec::put_record(KEY.to_owned(), Expected::Any, &group, Vec::new())
        } else {
            codec::delete_record(KEY.to_owned(), Expected::Any)
        };
        self.host.commit(vec![change]).await.map(drop)
    }
}
