//! Tests of the channels crate.

mod aliyun_sms;
mod email;
mod email_bounces;
mod email_signatures;
mod environment;
mod files;
mod gateway;
mod gateway_replies;
mod jpush;
mod kafka;
mod links;
mod message_values;
mod python;
mod replies;
mod support;
mod templates;
mod vendors;
mod webhook;
