//! Channels of a WeChat Official Account or Mini Program.
//!
//! WeCom uses the same conventions, so [`api`], [`envelope`] and [`xml`] serve both.

mod account;
pub(crate) mod api;
pub(crate) mod envelope;
mod events;
mod followers;
pub(crate) mod mass;
pub(crate) mod source;
pub(crate) mod tags;
pub(crate) mod template;
pub(crate) mod xml;
