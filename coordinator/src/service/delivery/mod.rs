//! What the delivery engine needs from the cluster: the adapter behind `tagma_delivery::Host`.
//!
//! The logic of deliveries and campaigns is in `tagma_delivery`. This module only reads people for
//! it, and stores its records, objects and outcome rows.

mod address_rules;
mod addresses;
mod changes;
mod consent_columns;
mod consent_host;
mod consent_refusals;
mod consent_rejected;
mod consent_review;
mod entries;
mod erased;
pub(crate) mod erasure;
mod event_goals;
mod events;
mod goals;
mod held_entries;
mod host;
pub(super) mod input_changes;
mod leader_engine;
mod links;
mod outcomes;
mod people;
mod person_consent;
pub(crate) mod program;
mod sample_event;
mod set_tag;
pub(super) mod silence;
mod slot_host;
mod table_rows;
mod task_contacts;
mod undone;
pub(super) mod values;

pub(in crate::service) use self::address_rules::IdentifierRules;
pub(crate) use self::address_rules::person_finder;
pub(in crate::service) use self::consent_columns::column_warnings;
pub(crate) use self::consent_columns::{
    consent_warnings, list_consent_columns, set_consent_column,
};
pub(in crate::service) use self::consent_refusals::record_refusals;
pub(crate) use self::consent_refusals::{Lifted, lift_refusals};
pub(crate) use self::consent_rejected::{record_rejected_refusals, record_unstored_refusals};
pub(crate) use self::consent_review::bind_clear_columns;
pub(crate) use self::event_goals::{goal_has_revenue, goal_notices};
pub(in crate::service) use self::held_entries::held_entry_warnings;
pub(crate) use self::host::ClusterHost;
pub(crate) use self::leader_engine::LeaderEngine;
pub(crate) use self::links::resolve_link;
pub(crate) use self::person_consent::{person_consent, person_history};
pub(crate) use self::sample_event::sample_event;
pub(in crate::service) use self::slot_host::SlotHost;
pub(crate) use self::task_contacts::{reveal_task_phone, task_contacts};
