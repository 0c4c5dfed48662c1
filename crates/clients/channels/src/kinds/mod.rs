//! The general-purpose kinds of channels, SMS and app push.

pub(crate) mod aliyun_sms;
pub(crate) mod clock;
pub(crate) mod email;
pub(crate) mod files;
pub(crate) mod jpush;
pub(crate) mod kafka;
pub(crate) mod phone;
pub(crate) mod sandbox;
pub(crate) mod webhook;
