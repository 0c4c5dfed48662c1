//! Tests of the delivery crate.

#![allow(clippy::unwrap_used, reason = "a panic in a helper fails its test")]

mod approvals;
mod campaign_formats;
mod campaign_rules;
mod campaigns;
mod checks;
mod consent;
mod consent_model;
mod consent_record;
mod coupon_faults;
mod coupons;
mod crashes;
mod erasure;
mod events;
mod expiry;
mod formats;
mod holdout;
mod host;
mod lateness;
mod limits;
mod links;
mod model;
mod money;
mod partitioners;
mod purposes;
mod receipts;
mod refresh;
mod rejections;
mod replies;
mod reports;
mod sends;
mod shared_caps;
mod syncs;
mod tasks;
mod trial;
mod vendors;
mod visibility;
mod waves;
