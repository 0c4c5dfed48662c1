//! The `sandbox` kind, which reports every message as delivered and sends nothing.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use serde_json::{Map, Value};

use super::webhook;
use crate::{
    AddressType, Batch, Channel, ChannelError, FieldInfo, FieldType, KindInfo, Limits, Medium,
    Mode, Sent, Status, settings::scalar, sms,
};

const REAL_COUPONS: FieldInfo = FieldInfo::new(
    "real_coupons",
    "Messages use up the codes of coupon pools, instead of showing a sample",
)
.of_type(FieldType::Bool);

pub(crate) static KIND: KindInfo = KindInfo {
    name: "sandbox",
    title: "Sandbox",
    mode: Mode::Send,
    medium: Medium::All,
    address: AddressType::Any,
    settings: &[sms::SMS, sms::SIGN_NAME, REAL_COUPONS],
    content: webhook::CONTENT,
    open: |_| Ok(Arc::new(Sandbox)),
};

/// Whether the messages of a channel of this kind and with these settings use up coupon codes.
pub fn issues_coupons(kind: &KindInfo, settings: &Map<String, Value>) -> bool {
    let setting = settings.get(REAL_COUPONS.name).and_then(scalar);
    !kind.is_simulated() || setting.as_deref() == Some("true")
}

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
