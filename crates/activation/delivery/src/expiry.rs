//! Expiry of finished deliveries and campaigns, and of completed tasks.
//!
//! Nothing expires that a frequency cap, a rate limit, a goal's window or a running campaign still
//! reads. Consent, the members of outside sets and the outcome rows are not affected.

use tagma_core::{
    ErrorKind,
    catalog::{Expected, RETENTION_KEY, RecordChange, RetentionSettings},
};

use crate::{
    Engine, Result,
    campaign::{
        journal::unchanged,
        state::{CONVERSIONS_PREFIX, REPORT_GOAL_PREFIX, Run, TASKS_PREFIX},
    },
    codec::delete_record,
    delivery::{Delivery, header_key, progress_key},
    visibility::has_stored_label,
};

/// The retention settings, in microseconds. `None`: nothing expires.
#[derive(Clone, Copy)]
pub(crate) struct MaxAges {
    pub(crate) deliveries: Option<i64>,
    pub(crate) tasks: Option<i64>,
}

impl Engine {
    pub(crate) fn max_ages(&self) -> MaxAges {
        let settings = RetentionSettings::of(self.host.record(RETENTION_KEY).as_ref());
        MaxAges {
            deliveries: settings.deliveries.map(|age| age.micros()),
            tasks: settings.tasks.map(|age| age.micros()),
        }
    }

    pub(crate) async fn expire(&self, ages: MaxAges) -> Result<()> {
        if let Some(max_age) = ages.tasks {
            for (key, _) in self.host.records(TASKS_PREFIX) {
                unless_changed(self.expire_tasks(&key, max_age).await)?;
            }
        }
        let Some(max_age) = ages.deliveries else {
            return Ok(());
        };
        for name in self.started_campaigns(|run| run.has_ended() && !run.is_expired) {
            unless_changed(self.expire_campaign(&name, max_age).await)?;
        }
        for delivery in self.deliveries(|_| true)? {
            if self.has_expired(&delivery, max_age) && !self.is_step_of_campaign(&delivery)? {
                let _report = self.campaigns.report.lock().await;
                unless_changed(self.delete_deliveries(&[delivery], Vec::new()).await)?;
            }
        }
        Ok(())
    }

    /// False also for the step of a campaign that has been deleted.
    fn is_step_of_campaign(&self, delivery: &Delivery) -> Result<bool> {
        let Some(step) = &delivery.header.step else {
            return Ok(false);
        };
        let run = Run::read(&*self.host, &step.campaign)?;
        Ok(run.is_some_and(|(run, _)| run.deliveries().contains(&delivery.id)))
    }

    pub(crate) fn has_expired(&self, delivery: &Delivery, max_age: i64) -> bool {
        let Delivery {
            header, progress, ..
        } = delivery;
        let mut ages = vec![max_age];
        ages.extend(header.spec.goal.as_ref().map(|goal| goal.within.micros()));
        if let Ok(channel) = self.channel_view(&header.spec.channel) {
            ages.extend(channel.document.caps.iter().map(|cap| cap.per.micros()));
            ages.extend(channel.document.rate.iter().map(|rate| rate.per.micros()));
        }
        let Ok(policy) = self.delivery_policy() else {
            return false;
        };
        if policy.caps_apply_to(&header.spec.channel) {
            ages.extend(policy.caps.iter().map(|cap| cap.per.micros()));
        }
        let last_change = [progress.advanced_at, progress.last_sent_at];
        let last_change = last_change.into_iter().chain(header.cancelled_at);
        let age = self.host.now() - last_change.fold(header.created_at, i64::max);
        !delivery.has_work()
            && !progress.is_polling
            && ages.into_iter().all(|needed| age >= needed)
            && has_stored_label(&*self.host, &delivery.id)
    }

    /// Deletes deliveries unless they have changed, together with `changes`. The caller holds the
    /// lock of reports, which write conversions.
    pub(crate) async fn delete_deliveries(
        &self,
        deliveries: &[Delivery],
        mut changes: Vec<RecordChange>,
    ) -> Result<()> {
        let (mut ledgers, mut clicks) = (Vec::new(), Vec::new());
        for delivery in deliveries {
            let id = &delivery.id;
            changes.extend(self.stage_expired_coupons(id).await?);
            ledgers.push(self.unload_ledger(id).await?);
            let current = self.load_delivery(id)?;
            if current.revision != delivery.revision || current.progress != delivery.progress {
                return Ok(());
            }
            let conversions = format!("{CONVERSIONS_PREFIX}{id}");
            for key in [
                progress_key(id),
                conversions,
                format!("{REPORT_GOAL_PREFIX}{id}"),
            ] {
                let expected = unchanged(self.host.record(&key).as_ref());
                changes.push(delete_record(key, expected));
            }
            clicks.push(self.stage_link_deletion(id, &mut changes).await?);
            let expected = Expected::Revision(delivery.revision);
            changes.push(delete_record(header_key(id), expected));
        }
        self.host.commit(changes).await.map(drop)
    }
}

/// What has changed meanwhile is examined again in the next pass.
fn unless_changed(result: Result<()>) -> Result<()> {
    match result {
        Err(error) if error.kind() == ErrorKind::Conflict => Ok(()),
        other => other,
    }
}
