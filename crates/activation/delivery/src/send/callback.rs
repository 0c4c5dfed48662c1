//! Callbacks of services: receipts, replies, opt-outs, bounces and complaints.
//!
//! An account has one callback URL, so each event is matched on all channels of the account.

use std::time::Duration;

use tagma_channels::{
    Callback, CallbackEvent, CallbackReply, ReceiptTarget, ReplyMeaning, Status,
    contact_source::ContactSource,
};
use tagma_core::ErrorKind;

use super::{ids, receipts::RECEIPT_PERIOD};
use crate::{
    Engine, Error, Outcome, Result,
    channel::{Notice, NoticeSubject, OpenChannel},
    erasure::is_placeholder,
    ledger::Ledger,
    spec::ChannelDocument,
};

const REFERENCE_DELAY: Duration = Duration::from_millis(500);

/// An event of a callback, in one form for all kinds of events.
struct Report {
    /// The messages that it is about.
    target: Option<ReceiptTarget>,
    address: Option<String>,
    status: Option<Status>,
    notice: Option<Notice>,
    /// Whether a ledger has the target.
    is_matched: bool,
    /// The recipient according to the ledger, if that differs from `address`. A provider can
    /// redact an address, or report the one to which a message was forwarded.
    recipient: Option<NoticeSubject>,
}

impl Report {
    fn new(event: CallbackEvent, channel: &OpenChannel) -> Self {
        let (target, address, status, notice) = match event {
            CallbackEvent::Receipt {
                target,
                address,
                status,
            } => {
                let notice = Notice::of_status(&status, channel);
                (Some(target), address, Some(status), notice)
            }
            CallbackEvent::OptOut { address } => (None, Some(address), None, Some(Notice::OptOut)),
            CallbackEvent::Reply(_)
            | CallbackEvent::Reachability { .. }
            | CallbackEvent::Welcome { .. } => (None, None, None, None),
            CallbackEvent::HardBounce { address, message } => (
                message.map(ReceiptTarget::Message),
                address,
                Some(Status::HardBounce),
                Some(Notice::Bounce),
            ),
            CallbackEvent::Complaint { address, message } => (
                message.map(ReceiptTarget::Message),
                address,
                None,
                Some(Notice::Complaint),
            ),
        };
        Self {
            target,
            address: address.map(|text| channel.client.normalize(&text).unwrap_or(text)),
            status,
            notice,
            is_matched: false,
            recipient: None,
        }
    }

    fn into_notice(self) -> Option<(Notice, NoticeSubject)> {
        let subject = self.recipient.or(self.address.map(NoticeSubject::Address));
        self.notice.zip(subject)
    }

    fn lacks_reference(&self) -> bool {
        !self.is_matched && matches!(self.target, Some(ReceiptTarget::Reference(_)))
    }
}

impl Engine {
    /// Verifies a request from a channel's service, and stores what it reports.
    #[tagma_macros::boxed]
    pub async fn receive_callback(&self, name: &str, request: &Callback) -> Result<CallbackReply> {
        // The caller is anonymous, and the error can name a secret's source or an internal host.
        let channel = self.open_channel(name).map_err(|error| {
            if error.kind() == ErrorKind::NotFound {
                return error;
            }
            tracing::warn!(channel = name, %error, "cannot open a channel for a callback");
            Error::new(
                ErrorKind::Unavailable,
                "the channel cannot receive callbacks now",
            )
        })?;
        let reply = channel.client.callback(request)?;
        if channel.client.calls_to_confirm(request) {
            channel.check_hold()?;
        }
        channel.client.confirm_subscription(request).await?;
        let account = channel.client.account().unwrap_or_default();
        let events = self.record_reachability(&account, &reply.events).await?;
        self.apply_events(&channel, &events).await?;
        Ok(reply)
    }

    /// Stores what a connector has received for a WeCom or WeChat account on its channels.
    #[tagma_macros::boxed]
    pub async fn receive_for_account(
        &self,
        source: &ContactSource,
        id: &str,
        events: &[CallbackEvent],
    ) -> Result<()> {
        let events = &self.record_reachability(&source.account(), events).await?;
        if events.is_empty() {
            return Ok(());
        }
        let mut result = Ok(());
        for document in self.wechat_channels(id)? {
            match self.open_channel(document.name.as_str()) {
                Ok(channel) => return self.apply_events(&channel, events).await,
                Err(error) => result = Err(error),
            }
        }
        let opt_outs = Vec::from_iter(events.iter().cloned().map(|event| match event {
            CallbackEvent::Reply(reply) if reply.meaning == ReplyMeaning::Refusal => {
                CallbackEvent::OptOut {
                    address: reply.address,
                }
            }
            other => other,
        }));
        self.record_account_opt_outs(&source.account(), &opt_outs)
            .await?;
        result
    }

    async fn apply_events(&self, channel: &OpenChannel, events: &[CallbackEvent]) -> Result<()> {
        let reports = events.iter();
        let reports = reports.map(|event| Report::new(event.clone(), channel));
        // Opt-outs need no ledger, and must not wait for one.
        let (mut reports, direct): (Vec<_>, Vec<_>) = reports.partition(|one| one.target.is_some());
        let notices =
            |all: Vec<Report>| Vec::from_iter(all.into_iter().filter_map(Report::into_notice));
        self.record_notices(channel, &notices(direct)).await?;
        let replies = Vec::from_iter(events.iter().filter_map(|event| match event {
            CallbackEvent::Reply(reply) => Some(reply),
            _ => None,
        }));
        self.receive_replies(channel, &replies).await?;
        if reports.is_empty() {
            return Ok(());
        }
        let documents = self.account_channels(channel)?;
        self.apply_reports(&documents, &mut reports).await?;
        if reports.iter().any(Report::lacks_reference) {
            // A receipt can overtake the response that carries its reference.
            tokio::time::sleep(REFERENCE_DELAY).await;
            self.apply_reports(&documents, &mut reports).await?;
        }
        self.record_notices(channel, &notices(reports)).await
    }

    async fn apply_reports(
        &self,
        channels: &[ChannelDocument],
        reports: &mut [Report],
    ) -> Result<()> {
        for channel in channels {
            for delivery in self.deliveries_on(channel.name.as_str())? {
                let tag = ids::delivery_tag(&delivery.id);
                let is_recent = self.host.now() - delivery.progress.last_sent_at < RECEIPT_PERIOD;
                let concerns = |report: &Report| match &report.target {
                    Some(ReceiptTarget::Message(id) | ReceiptTarget::Batch(id)) => {
                        id.starts_with(&tag)
                    }
                    Some(ReceiptTarget::Reference(_)) => is_recent,
                    None => false,
                };
                if delivery.header.is_sync || !reports.iter().any(concerns) {
                    continue;
                }
                let mut ledger = self.lock_ledger(&delivery.id).await?;
                let now = self.tick();
                for report in reports.iter_mut().filter(|report| concerns(report)) {
                    self.apply_report(channel, &mut ledger, report, now);
                }
                ledger.save(self).await?;
            }
        }
        Ok(())
    }

    fn apply_report(
        &self,
        channel: &ChannelDocument,
        ledger: &mut Ledger,
        report: &mut Report,
        now: i64,
    ) {
        let Some(target) = &report.target else { return };
        let address = report.address.as_ref();
        let address = address.map(|address| self.address_hash(channel, address));
        let names_message = matches!(target, ReceiptTarget::Message(_));
        for position in positions_of(ledger, target) {
            report.is_matched = true;
            let entry = ledger.entry(position);
            // A purged entry has no address, so a notice applies to the one that is reported.
            let is_purged = names_message && is_placeholder(entry.oneid);
            if address != Some(entry.address) && !is_purged {
                if names_message && (entry.may_arrive() || entry.outcome == Outcome::Failed) {
                    report.recipient = Some(NoticeSubject::Entry {
                        channel: channel.name.to_string(),
                        address: entry.address,
                        oneid: entry.oneid,
                    });
                } else if address.is_some() {
                    continue;
                }
            }
            if let Some(status) = &report.status {
                ledger.report(position, status, now);
                drop_delivered_batch(ledger, position);
            }
        }
    }
}

/// Keeps a ledger from holding a reference for each of its messages. No receipt overrules
/// `delivered`, and the poller drops its own batches.
fn drop_delivered_batch(ledger: &mut Ledger, position: u32) {
    let entry = ledger.entry(position);
    let batch = ledger.batches().get(&entry.time);
    let is_single = batch.is_some_and(|batch| batch.first == batch.last && !batch.is_polled);
    if is_single && entry.outcome == Outcome::Delivered {
        ledger.set_batch(entry.time, None);
    }
}

fn positions_of(ledger: &Ledger, target: &ReceiptTarget) -> Vec<u32> {
    let time = match target {
        ReceiptTarget::Message(id) => {
            let position = ids::parse_message_id(id).and_then(|(_, position, attempt)| {
                (ledger.entries().get(position as usize)?.attempt == attempt).then_some(position)
            });
            return Vec::from_iter(position);
        }
        ReceiptTarget::Batch(key) => ids::parse_batch_key(key).map(|(_, time)| time),
        ReceiptTarget::Reference(reference) => ledger.batch_of_reference(reference),
    };
    time.map(|time| ledger.members(time)).unwrap_or_default()
}
