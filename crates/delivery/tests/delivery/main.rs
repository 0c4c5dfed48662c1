//! Tests of the delivery crate.

#![allow(clippy::unwrap_used, reason = "a panic in a helper fails its test")]

mod campaign_formats;
mod campaigns;
mod checks;
mod consent;
mod crashes;
mod formats;
mod host;
mod limits;
mod receipts;
mod reports;
mod sends;
mod syncs;
mod tasks;
