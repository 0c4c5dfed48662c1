//! Actions on a delivery. Each only changes the header; the delivery's task carries it out.

use tagma_core::{
    Message,
    catalog::{Expected, RecordChange, copy_held},
    message,
};

use super::record::{Delivery, Header, header_key, restored};
use crate::{Action, DeliveryState, DeliveryView, Engine, Error, Outcome, Result, codec};

pub(super) fn replace_header(delivery: &Delivery, header: &Header) -> RecordChange {
    let expected = Expected::Revision(delivery.revision);
    codec::put_record(header_key(&delivery.id), expected, header, Vec::new())
}

impl Engine {
    /// Whether the cluster is a copy, which calls no service until it is promoted.
    pub(crate) fn is_copy(&self) -> bool {
        self.host.node().catalog().provenance().is_copy
    }

    /// Rejects a start or a resumption in a copy, or one that a restore has made unsafe.
    /// `started_at` is the start of the send or campaign that is resumed.
    pub(crate) fn check_restore(&self, started_at: Option<i64>) -> Result<()> {
        let provenance = self.host.node().catalog().provenance();
        if provenance.is_copy {
            return Err(Error::conflict(copy_held()));
        }
        if provenance.lacks_refusals {
            return Err(Error::conflict(message!(
                "sending_held",
                "sending is off, because this restored cluster may lack opt-outs: restore again \
                 with --erasures, or have an admin run `tagma backup accept-risk`"
            )));
        }
        if started_at.is_some() && started_at <= provenance.backed_up_at {
            return Err(Error::conflict(message!(
                "resume_held",
                "resuming could repeat the messages that were sent after the restored backup: \
                 cancel or end it, or have an admin run `tagma backup accept-risk`"
            )));
        }
        Ok(())
    }

    /// The change that carries out an action. `None`: there is nothing to change.
    pub fn stage_control(&self, id: &str, action: Action) -> Result<Option<RecordChange>> {
        let delivery = self.load_delivery(id)?;
        let (state, mut header) = (delivery.state(), delivery.header.clone());
        let reject = |problem: &str| {
            Err(Error::conflict(message!(
                "delivery_state",
                "delivery `{id}` {problem}",
                id,
                problem
            )))
        };
        let may_await_staff = || {
            let channel = self.channel_view(&delivery.header.spec.channel);
            let kind = channel.and_then(|channel| channel.document.kind_info());
            delivery.may_await_staff(kind.is_ok_and(|kind| kind.uses_staff()))
        };
        match action {
            Action::Cancel if state == DeliveryState::Completed && may_await_staff() => {
                header.cancelled_at = Some(self.host.now());
            }
            // The pause takes the tasks back from staff, which makes the send active again.
            Action::Pause | Action::Resume
                if state == DeliveryState::Completed
                    && !delivery.is_restored
                    && delivery.count(Outcome::AwaitingStaff) > 0 =>
            {
                header.paused = (action == Action::Pause).then(String::new);
                return Ok((header != delivery.header).then(|| replace_header(&delivery, &header)));
            }
            Action::Pause | Action::Resume | Action::Cancel if !state.is_active() => {}
            Action::Pause => header.paused = header.paused.or(Some(String::new())),
            Action::Resume => {
                match &header.step {
                    Some(step) => self.check_later_sends("campaign", &step.campaign)?,
                    None => self.check_later_sends("delivery", id)?,
                }
                self.check_restore((!header.is_sync).then_some(header.created_at))?;
                self.close_channel(&header.spec.channel);
                header.paused = None;
            }
            Action::Cancel => header.cancelled_at = Some(self.host.now()),
            Action::Close => header.is_open = false,
            _ if state == DeliveryState::Cancelled => return reject("is cancelled"),
            Action::RetryFailed if header.is_sync => return reject("is a sync: run it instead"),
            Action::RetryFailed if header.step.is_some() => {
                return reject(
                    "is the step of a campaign, which has moved on from its failed messages",
                );
            }
            Action::RetryFailed if delivery.count(Outcome::Failed) == 0 => {}
            Action::RetryFailed => header.requests += 1,
            _ if !header.is_sync => return reject("is not a sync"),
            Action::ConfirmRemovals if delivery.progress.sync.held_removals == 0 => {
                return reject("has no removals to confirm");
            }
            Action::ConfirmRemovals => {
                header.requests += 1;
                header.confirmed_removals = delivery.progress.sync.held_removals;
            }
            Action::RunSync => {
                self.check_set_is_free(id, &header)?;
                header.requests += 1;
                header.confirmed_removals = 0;
            }
        }
        if header == delivery.header {
            return Ok(None);
        }
        if !state.is_active() {
            // A pause that arrived during the last batch must not hold back a later retry.
            header.paused = delivery
                .is_restored
                .then(|| restored(self.host.feature_level()));
        }
        Ok(Some(replace_header(&delivery, &header)))
    }

    /// Carries out an action. Calls that have already started are completed.
    #[tagma_macros::boxed]
    pub async fn control_delivery(&self, id: &str, action: Action) -> Result<DeliveryView> {
        let _serial = self.changing.lock().await;
        if let Some(change) = self.stage_control(id, action)? {
            self.host.commit(vec![change]).await?;
            self.wake(id);
        }
        self.delivery(id)
    }

    /// Pauses a running delivery because of a problem that a user must fix.
    pub async fn pause_for(&self, id: &str, problem: &Message) -> Result<()> {
        let _serial = self.changing.lock().await;
        let delivery = self.load_delivery(id)?;
        if delivery.header.is_running() {
            let header = Header {
                paused: Some(problem.to_stored(self.host.feature_level())),
                ..delivery.header.clone()
            };
            self.host
                .commit(vec![replace_header(&delivery, &header)])
                .await?;
        }
        Ok(())
    }
}
