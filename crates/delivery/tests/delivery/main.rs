//! Tests of the delivery crate.

#![allow(clippy::unwrap_used, reason = "a panic in a helper fails its test")]

mod campaign_formats;
mod campaign_rules;
mod campaigns;
mod checks;
mod consent;
mod crashes;
mod erasure;
mod expiry;
mod formats;
mod holdout;
mod host;
mod limits;
mod model;
mod partitioners;
mod purposes;
mod receipts;
mod refresh;
mod rejections;
mod reports;
mod sends;
mod syncs;
mod tasks;
mod trial;
mod vendors;
mod visibility;
mod waves;
