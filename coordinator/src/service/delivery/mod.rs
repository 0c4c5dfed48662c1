//! What the delivery engine needs from the cluster: the adapter behind `tagma_delivery::Host`.
//!
//! The logic of deliveries and campaigns is in `tagma_delivery`. This module only reads people for
//! it, and stores its records, objects and outcome rows.

mod addresses;
mod entries;
mod erased;
pub(crate) mod erasure;
mod events;
mod goals;
mod host;
mod input_changes;
mod leader_engine;
mod links;
mod outcomes;
mod people;
mod sample_event;
mod set_tag;
mod table_rows;
mod task_contacts;
pub(super) mod values;

pub(crate) use self::host::ClusterHost;
pub(crate) use self::leader_engine::LeaderEngine;
pub(crate) use self::links::resolve_link;
pub(crate) use self::sample_event::sample_event;
pub(crate) use self::task_contacts::{reveal_task_phone, task_contacts};
