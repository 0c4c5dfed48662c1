//! The `sandbox` kind, which reports every message as delivered and sends nothing.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;

use super::webhook;
use crate::{AddressType, Batch, Channel, ChannelError, KindInfo, Limits, Mode, Sent, Status, sms};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "sandbox",
    title: "Sandbox",
    mode: Mode::Send,
    address: AddressType::Any,
    settings: &[sms::SMS, sms::SIGN_NAME],
    content: webhook::CONTENT,
    open: |_| Ok(Arc::new(Sandbox)),
};

struct Sandbox;

#[async_trait]
impl Channel for Sandbox {
    fn limits(&self) -> Limits {
        let repeat_window = Some(Duration::from_secs(365 * 86_400));
        Limits {
            people_per_call: 10_000,
            repeat_window,
            ..Limits::default()
        }
    }

    async fn test(&self) -> Result<(), ChannelError> {
        Ok(())
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        Ok(Sent::all(batch, Status::Delivered, None))
    }
}
