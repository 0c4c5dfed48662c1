//! The list of channel kinds, and the way from a channel's settings to its client.

use std::sync::Arc;

use serde_json::{Map, Value};

use crate::{
    Channel, ChannelError, Environment, KindInfo, ads,
    gateway::{custom, presets},
    kinds::{aliyun_sms, email, files, jpush, kafka, sandbox, webhook},
    settings::{self, Settings},
    wechat, wecom,
};

static KINDS: &[&KindInfo] = &[
    &sandbox::KIND,
    &webhook::SEND,
    &custom::SEND,
    &email::KIND,
    &aliyun_sms::KIND,
    &presets::TENCENT_SMS,
    &presets::TWILIO_SMS,
    &jpush::KIND,
    &wecom::message::KIND,
    &wecom::welcome::KIND,
    &wecom::staff::KIND,
    &wechat::mass::KIND,
    &wechat::template::OFFICIAL_ACCOUNT,
    &wechat::template::MINI_PROGRAM,
    &presets::DINGTALK_ROBOT,
    &presets::FEISHU_ROBOT,
    &webhook::SYNC,
    &custom::SYNC,
    &kafka::KIND,
    &files::KIND,
    &wecom::tags::KIND,
    &wechat::tags::KIND,
    &ads::tencent::KIND,
    &ads::ocean_engine::KIND,
    &ads::meta::KIND,
];

/// All kinds of channels.
pub fn kinds() -> &'static [&'static KindInfo] {
    KINDS
}

/// The kind called `name`.
pub fn kind(name: &str) -> Result<&'static KindInfo, ChannelError> {
    KINDS
        .iter()
        .copied()
        .find(|kind| kind.name == name)
        .ok_or_else(|| {
            let names: Vec<_> = KINDS.iter().map(|kind| kind.name).collect();
            ChannelError::Invalid(
                format!("unknown channel kind `{name}`: use {}", names.join(", ")).into(),
            )
        })
}

/// Checks the keys and types of settings, and that secrets are references. Reads nothing.
pub fn validate_settings(name: &str, settings: &Map<String, Value>) -> Result<(), ChannelError> {
    let fields = kind(name)?.settings;
    settings::validate("setting", fields, settings)?;
    custom::validate(name, settings)?;
    ads::account::check_credentials(fields, settings)
}

/// Validates settings, reads their secrets and checks the allow-lists, without connecting.
///
/// Keep the channel: it caches tokens and connections. Open it again to read changed secrets.
pub fn open(
    name: &str,
    settings: &Map<String, Value>,
    environment: &Environment,
) -> Result<Arc<dyn Channel>, ChannelError> {
    validate_settings(name, settings)?;
    (kind(name)?.open)(&Settings {
        values: settings,
        environment,
    })
}
