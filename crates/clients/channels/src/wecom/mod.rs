//! Channels of a WeCom corporation, through one of its self-built apps.

mod app;
mod contacts;
pub(crate) mod message;
mod results;
pub(crate) mod sidebar;
pub(crate) mod source;
pub(crate) mod staff;
pub(crate) mod tags;
pub(crate) mod welcome;
